/* SPDX-License-Identifier: BSD-3-Clause */
/* The connections of HTTP and HTTPS: their states, their deadlines, and their turns on the control thread. */
#ifndef CONTROLPLANE_ADMIN_HTTP_SERVER_H
#define CONTROLPLANE_ADMIN_HTTP_SERVER_H

#include "controlplane/admin/http/admin_router.h"
#include "controlplane/admin/http/http_memory.h"

/*                       WAITING (for the large pool)
 *                         ^ |
 *                         | v
 *      HEAD --admitted--> BODY --> WORKING --> SENDING --> HEAD, or DISCARDING --> LINGERING
 *        |                 |                      ^
 *        +-----refused-----+----------------------+
 *
 * A whole request for which the handlers have no place is QUEUED between BODY and WORKING.
 * A connection reads only in HEAD and BODY, so a pipeline waits in the kernel, and there is one reply at a time.
 *
 * Thread safety: the event loop's thread.
 */
struct http_server;

/* After so long, the server lets the event loop do its other work. */
#define HTTP_TURN_MS 2u

/* All is borrowed for the server's life. */
struct http_server_options {
	const struct admin_router *router;
	const struct log *log; /* its world has the clock */
	struct http_limits limits;
	/* Is told of each probe that has come with TLS. */
	void (*note_prober)(void *context, struct node_address client);
	void *context;
};

struct http_counts {
	uint64_t auth_errors;
	uint64_t denied;
	uint64_t memory_full;
	uint64_t removed_user_denials;
};

/* NULL without memory or a descriptor. */
struct http_server *http_server_create(struct event_base *base,
				       const struct http_server_options *options);
/* Closes all connections. Deferred replies may be finished afterwards. Accepts NULL. */
void http_server_destroy(struct http_server *server);

/* Takes a connected socket, and its stream unless that is NULL. */
void http_server_adopt(struct http_server *server, int fd, struct tls_stream *tls);

/* Returns how many connections the server has taken and not yet read from. */
uint32_t http_server_new_count(const struct http_server *server);

void http_server_set_lender(struct http_server *server, struct admin_lender lender);

/* For a handler that has no place for its request, and has not touched 'reply'. It is called again when another request has ended.
 * False: the request cannot wait, so the handler must answer it.
 */
bool http_server_put_off(struct admin_reply *reply);

/* From now on each connection ends behind its next reply. */
void http_server_wind_down(struct http_server *server);
/* Returns whether input may be unread, or a request is not answered to its last byte. */
bool http_server_is_busy(const struct http_server *server);

/* admin_http.h describes these two. */
void http_server_end_client_period(struct http_server *server, uint64_t ms);
void http_server_read_clients(const struct http_server *server, struct census_table table);

struct http_counts http_server_counts(const struct http_server *server);

#endif
