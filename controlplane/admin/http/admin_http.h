/* SPDX-License-Identifier: BSD-3-Clause */
/* The admin address: HTTP with JSON bodies or raw ones, routes in tables, errors that say what was expected. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_HTTP_H
#define CONTROLPLANE_ADMIN_ADMIN_HTTP_H

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/keyvalq_struct.h>
#include <jansson.h>
#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/log.h"
#include "dataplane/access/access_census.h"
#include "dataplane/access/access_gate.h"
#include "controlplane/util/secret_file.h"
#include "dataplane/core/counter_table.h"

struct tls_stream;
struct user;

enum admin_method {
	ADMIN_GET, /* also answers HEAD */
	ADMIN_POST,
	ADMIN_PUT,
	ADMIN_DELETE,
};

/* A request, borrowed for the time of the call. */
struct admin_request {
	enum admin_method method;
	const char *path;        /* decoded, "/v1/partitions/7" */
	size_t path_size;        /* bytes of 'path', which may hold zeros */
	const char *rest;        /* what stands for the route's '*'; "" when it has none */
	const json_t *body;      /* an object; NULL = no body */
	const struct user *user; /* of users.file, who has logged in; NULL = nobody, or the token */
	bool is_over_tls;
	/* The method was HEAD, which routes take for GET. */
	bool is_head;
	const struct evkeyvalq *headers; /* NULL = none */
	/* For raw routes alone: */
	size_t rest_size;  /* bytes of 'rest' */
	const char *query; /* as it came; NULL = none */
	const uint8_t *bytes;
	size_t size; /* of 'bytes', the body */
};

#define ADMIN_REPLY_HEADERS_MAX 4u

struct admin_reply_header {
	const char *name;
	const char *constant; /* NULL = 'value' */
	char value[64];
};

/* The reply; empty before the call. A handler sets 'json' (which is taken), or fills 'text' and sets its
 * type, or calls admin_reply_error(). One that cannot reply yet sets 'is_deferred', keeps the address,
 * fills the reply in later, and calls admin_reply_finish() exactly once.
 */
struct admin_reply {
	int status; /* HTTP; 0 = 200 */
	json_t *json;
	struct evbuffer *text;
	const char *content_type; /* of text */
	/* The reply to a HEAD may leave so many bytes out of 'text'. */
	uint32_t omitted_size;
	uint32_t header_count;
	struct admin_reply_header headers[ADMIN_REPLY_HEADERS_MAX];
	bool is_routine; /* an answer like any other, though an error to HTTP: not logged */
	bool is_constant; /* 'text' only refers to bytes that outlive the server, and takes no memory */
	bool is_deferred;
	/* For admin_reply_finish(); set by who made the reply. */
	void (*finished)(struct admin_reply *reply);
};

/* Only the status tells whether a request was refused: without memory, an error has no JSON. */
static inline bool admin_reply_is_error(const struct admin_reply *reply)
{
	return reply->status >= 400;
}

/* A path that ends with '*' matches one or more characters there. */
struct admin_route {
	enum admin_method method;
	const char *path;
	void (*handle)(void *context, const struct admin_request *request,
		       struct admin_reply *reply);
};

/* The row of 'routes' (terminated by a NULL path) for method and path, and what stands for its '*'; NULL
 * when there is none.
 */
const struct admin_route *admin_route_find(const struct admin_route *routes,
					   enum admin_method method, const char *path,
					   const char **rest);

/* Sends a reply that was deferred, which is gone afterwards; the asker may have gone before, and so may
 * the server. May be called by the handler itself. The handler needs a deadline of its own.
 */
void admin_reply_finish(struct admin_reply *reply);

/* Whether the connection of a deferred reply was reset. An orderly close does not count: it looks like an asker that has closed only its own
 * direction, and still waits.
 */
bool admin_reply_is_abandoned(const struct admin_reply *reply);

/* Asks for the memory of a deferred reply of 'size' bytes, before that is allocated. 0, or -ENOBUFS: finish the reply at once.
 * The server drops it, and calls the handler again when it has the memory. So this is only for reads.
 */
int admin_reply_reserve(struct admin_reply *reply, size_t size);

/* Adds a copy of the bytes to the reply's text. evbuffer_add() would round their memory up to a power of two. False without memory. */
bool admin_reply_add_bytes(struct admin_reply *reply, const void *bytes, size_t size);
/* Does the same without a copy: it takes 'bytes', which are from malloc(), also if it fails. */
bool admin_reply_give_bytes(struct admin_reply *reply, void *bytes, size_t size);

/* Makes the reply {"error": {"code": status, "message": ...}}. */
void admin_reply_error(struct admin_reply *reply, int status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Adds a header whose name outlives the reply. At most ADMIN_REPLY_HEADERS_MAX. */
void admin_reply_header(struct admin_reply *reply, const char *name, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The same with a value that outlives the reply, of any length. */
void admin_reply_constant_header(struct admin_reply *reply, const char *name, const char *value);

/* The HTTP status of an -errno: 400 for -EINVAL, 404 for -ENOENT, 409 for all others. */
int admin_status_of(int result);

/* After admin_reply_error(): the same request may succeed in so many seconds. */
void admin_reply_retry_after(struct admin_reply *reply, uint32_t wait_s);

#define ADMIN_BODY_SIZE_MIN (64u << 10) /* bytes of the smallest limit of a body */
#define ADMIN_TIMEOUT_S 10
#define ADMIN_TOKEN_SIZE_MIN 16u

/* Thread safety: control thread only; the one that runs the event loop. */
struct admin_http;

struct admin_http_options {
	struct node_address address; /* none: nothing is served in clear */
	const char *token_file;      /* "" = no token is asked for; outlives the server */
	const struct log *log;       /* outlives the server */
	struct gate gate;            /* says whether a request without a login is served */
	size_t value_size_max; /* bytes of an item's value: a body may have as many, or ADMIN_BODY_SIZE_MIN */
	uint64_t extra_memory; /* these two are for http_limits_of() */
	bool has_memory_limit;
};

/* Listens. On failure returns -errno and writes one line, what failed and what to do, into 'error'.
 */
int admin_http_create(struct admin_http **http, struct event_base *base,
		      const struct admin_http_options *options, char *error, size_t error_size);
/* Listens for HTTPS, too, and takes a reference of 'context'. Fails in the same way. */
int admin_http_listen_tls(struct admin_http *http, struct node_address address, SSL_CTX *context,
			  char *error, size_t error_size);
/* Clients that connect from now on are judged by 'context'. Does nothing without HTTPS. Accepts NULL. */
void admin_http_set_tls(struct admin_http *http, SSL_CTX *context);
/* Closes all connections, whatever is open. Accepts NULL. */
void admin_http_destroy(struct admin_http *http);

/* Reads the token in the file at 'path', and warns when others can read it too. 0, or -errno and one line in 'error'. */
int admin_token_read(struct secret_token *token, const char *path, uint32_t ms_max,
		     const struct log *log, char *error, size_t error_size);

/* Reads the token file again; the old token counts when that fails. 0 (also without a token file), or -errno and one line in 'error'. */
int admin_http_reload_token(struct admin_http *http, char *error, size_t error_size);

/* From now on a request needs the token or one of 'users', which are borrowed until the next call. */
struct users;
void admin_http_set_users(struct admin_http *http, const struct users *users);

/* Gives the server more memory while it is busy. 'borrow' is called often, and returns the bytes that may be used now. */
struct memory_gauge;
struct admin_lender {
	uint64_t (*borrow)(void *context, bool is_wanted);
	void *context;
	/* The server keeps within the room that this gauge finds. It outlives the server, and may be NULL. */
	struct memory_gauge *gauge;
};
void admin_http_set_lender(struct admin_http *http, struct admin_lender lender);
/* Returns how much to lend under that node.memory_max. */
uint64_t admin_http_loan_size(uint64_t memory_max);

/* Refuses new connections from here on, and ends those there are behind their next reply. Runs one turn
 * of the event loop, so that who has connected before is served. Accepts NULL.
 */
void admin_http_refuse(struct admin_http *http);

/* Runs the event loop until each request that has arrived is answered and its reply sent, for at most
 * 'ms_max'. Those that have arrived in part are not waited for. Accepts NULL.
 */
void admin_http_drain(struct admin_http *http, uint32_t ms_max);

/* Adds a table of routes (terminated by a NULL path), all called with 'context'; both outlive the
 * server. 0, or -ENOSPC.
 */
int admin_http_add_routes(struct admin_http *http, const struct admin_route *routes, void *context);

/* The same for routes that take parameters, headers, and any bytes for a body. */
int admin_http_add_raw_routes(struct admin_http *http, const struct admin_route *routes,
			      void *context);

/* Sets what makes the reply to a browser that opens the address: a GET of "/" that accepts HTML. A browser cannot send a token before
 * a page has asked for it, so this one is for everybody, and has nothing of the node in it. All others find nothing at "/".
 */
void admin_http_set_page(struct admin_http *http,
			 void (*page)(void *context, struct admin_reply *reply), void *context);

/* What the server would reply, without a connection: for tests. 'reply->text' must be there. 'host'
 * and 'authorization' are the headers, NULL = none; 'body' is 'body_size' bytes of the content type
 * 'content_type'.
 */
struct admin_call {
	enum admin_method method;
	bool is_method_known;
	bool is_head;
	const char *path;  /* decoded, without the query */
	size_t path_size;  /* bytes; 0 = to the first zero */
	const char *query; /* NULL = none */
	const char *host;
	const char *authorization;
	const char *content_type;
	const struct evkeyvalq *headers; /* all of them */
	const char *body;
	size_t body_size;
	const struct tls_stream *tls; /* of its connection; NULL = it came in clear */
};
void admin_http_call(const struct admin_http *http, const struct admin_call *call,
		     struct admin_reply *reply);

/* Ends the period of 'ms' milliseconds, at least 1, whose rates admin_http_read_clients() shows. */
void admin_http_end_client_period(struct admin_http *http, uint64_t ms);

/* Adds the open connections, and the requests of the last period, to 'table'. Probes and refused
 * requests do not count.
 */
void admin_http_read_clients(const struct admin_http *http, struct census_table table);

/* Fills the values of the table's rows. 'http' may be NULL: all are 0 then. */
extern const struct counter_table admin_http_counter_table;
void admin_http_counters(const struct admin_http *http, uint64_t *values);

#endif
