/* SPDX-License-Identifier: BSD-3-Clause */
/* The admin addresses: listeners that pass their connections to one server with one router. */
#include "controlplane/admin/http/admin_http.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/admin/http/admin_tls.h"
#include "controlplane/admin/http/http_server.h"
#include "controlplane/util/listener_guard.h"

#define LISTEN_BACKLOG 4096
/* After so many connections, a listener lets the event loop do its other work. */
#define ACCEPTS_MAX 64u
/* The kernel would otherwise keep megabytes for each client that does not read, and charge them to the node's control group. */
#define UNSENT_SIZE_MAX (64 << 10)
/* It would also take the whole of each body that waits for memory, so few could wait under a limit. The kernel doubles this number. */
#define UNREAD_SIZE_MAX (64 << 10)
#define LOAN_SHARE 32u
#define LOAN_SIZE_MAX (UINT64_C(128) << 20)

/* An address at which the server listens. */
struct door {
	struct admin_http *http;
	struct evconnlistener *listener; /* NULL = closed */
	struct listener_guard guard;
	struct event *resume;
	uint32_t accepts;
	struct admin_tls *tls; /* NULL = in clear */
};

enum { DOOR_CLEAR, DOOR_TLS, DOOR_COUNT };

struct admin_http {
	struct event_base *base;
	struct door doors[DOOR_COUNT];
	bool is_refusing;
	bool has_memory_limit;
	const struct log *log;
	const char *token_file; /* "" = none */
	struct admin_router router;
	struct http_server *server;
};

/* ---- connections ---- */

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address,
		      int size, void *context)
{
	struct door *door = context;

	(void)listener, (void)address, (void)size;
	listener_guard_leave_reserve(&door->guard);
	if (door->tls)
		admin_tls_accept(door->tls, fd);
	else
		http_server_adopt(door->http->server, fd, NULL);
	if (++door->accepts % (door->http->is_refusing ? LISTEN_BACKLOG : ACCEPTS_MAX) == 0 &&
	    event_add(door->resume, &(struct timeval){ 0 }) == 0)
		listener_guard_pause(&door->guard, true);
}

/* The kernel charges the node for a socket's input from its accept on, and the pools count that input
 * only once the server has read from it. So clients wait in the backlog while the server is behind.
 */
static void on_resume(evutil_socket_t fd, short events, void *context)
{
	struct door *door = context;

	(void)fd, (void)events;
	if (http_server_new_count(door->http->server) <= ACCEPTS_MAX ||
	    event_add(door->resume, &(struct timeval){ 0 }) != 0)
		listener_guard_pause(&door->guard, false);
}

static void on_handshake(void *server, int fd, struct tls_stream *stream)
{
	http_server_adopt(server, fd, stream);
}

static void note_prober(void *context, struct node_address client)
{
	const struct admin_http *http = context;

	admin_tls_note_prober(http->doors[DOOR_TLS].tls, client);
}

/* ---- life ---- */

static int read_token(struct admin_http *http, uint32_t ms_max, char *error, size_t error_size)
{
	struct secret_token token;
	int result;

	if (!http->token_file[0])
		return 0;
	result = admin_token_read(&token, http->token_file, ms_max, http->log, error, error_size);
	if (result == 0)
		http->router.token = token;
	sodium_memzero(&token, sizeof(token));
	return result;
}

int admin_http_reload_token(struct admin_http *http, char *error, size_t error_size)
{
	return read_token(http, SECRET_FILE_RUNNING_MS, error, error_size);
}

/* Connections inherit the listener's options. */
static int open_door(struct admin_http *http, struct door *door, struct node_address address,
		     char *error, size_t error_size)
{
	const char *key = door->tls ? "admin.tls_listen" : "admin.listen";
	char text[NODE_ADDRESS_TEXT_SIZE];
	int result;

	door->http = http;
	door->resume = evtimer_new(http->base, on_resume, door);
	if (!door->resume)
		return -ENOMEM;
	result = listener_open(&door->listener, http->base, &address, LISTEN_BACKLOG, on_accept, door);
	if (result == 0) {
		const int fd = evconnlistener_get_fd(door->listener);

		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
		setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){ UNSENT_SIZE_MAX }, sizeof(int));
		if (http->has_memory_limit)
			setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){ UNREAD_SIZE_MAX }, sizeof(int));
		return listener_guard_init(&door->guard, door->listener, "admin", http->log);
	}
	node_address_format(&address, text);
	if (result == -EADDRINUSE)
		snprintf(error, error_size,
			 "admin address %s is in use: is another godwitd running? Set "
			 "%s to another port, or off",
			 text, key);
	else
		snprintf(error, error_size,
			 "cannot listen on the admin address %s (%s): set %s to an "
			 "address of this machine, or off",
			 text, strerror(-result), key);
	return result;
}

static void close_door(struct door *door)
{
	listener_guard_fini(&door->guard);
	if (door->listener)
		evconnlistener_free(door->listener);
	if (door->resume)
		event_free(door->resume);
	door->listener = NULL;
	door->resume = NULL;
}

static bool create_server(struct admin_http *http, const struct admin_http_options *options)
{
	const struct http_server_options wanted = {
		.router = &http->router,
		.log = http->log,
		.limits = http_limits_of(MAX(options->value_size_max, ADMIN_BODY_SIZE_MIN),
					 options->extra_memory, options->has_memory_limit),
		.note_prober = note_prober,
		.context = http,
	};

	http->server = http_server_create(http->base, &wanted);
	return http->server != NULL;
}

int admin_http_create(struct admin_http **http, struct event_base *base,
		      const struct admin_http_options *options, char *error, size_t error_size)
{
	struct admin_http *h = calloc(1, sizeof(*h));
	int result = -ENOMEM;

	snprintf(error, error_size, "out of memory or file descriptors");
	if (h) {
		h->base = base;
		h->log = options->log;
		h->has_memory_limit = options->has_memory_limit;
		h->token_file = options->token_file;
		h->router.is_loopback = node_address_is_loopback(&options->address);
		h->router.gate = options->gate;
		h->router.value_size_max = options->value_size_max;
		if (create_server(h, options))
			result = read_token(h, SECRET_FILE_START_MS, error, error_size);
	}
	if (result == 0 && !node_address_is_none(&options->address))
		result = open_door(h, &h->doors[DOOR_CLEAR], options->address, error, error_size);
	if (result != 0) {
		admin_http_destroy(h);
		return result;
	}
	*http = h;
	return 0;
}

int admin_http_listen_tls(struct admin_http *http, struct node_address address, SSL_CTX *context,
			  char *error, size_t error_size)
{
	struct door *door = &http->doors[DOOR_TLS];

	snprintf(error, error_size, "out of memory, threads or file descriptors");
	door->tls = admin_tls_create(http->base, context, on_handshake, http->server, http->log);
	return door->tls ? open_door(http, door, address, error, error_size) : -ENOMEM;
}

void admin_http_set_lender(struct admin_http *http, struct admin_lender lender)
{
	http_server_set_lender(http->server, lender);
}

uint64_t admin_http_loan_size(uint64_t memory_max)
{
	return MIN(memory_max / LOAN_SHARE, LOAN_SIZE_MAX);
}

void admin_http_set_users(struct admin_http *http, const struct users *users)
{
	http->router.users = users;
}

void admin_http_set_tls(struct admin_http *http, SSL_CTX *context)
{
	if (http && http->doors[DOOR_TLS].tls)
		admin_tls_set_context(http->doors[DOOR_TLS].tls, context);
}

void admin_http_refuse(struct admin_http *http)
{
	if (!http || http->is_refusing)
		return;
	http->is_refusing = true;
	for (struct door *door = http->doors; door < http->doors + DOOR_COUNT; door++) {
		door->accepts = 0;
		listener_guard_pause(&door->guard, false);
	}
	event_base_loop(http->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
	http_server_wind_down(http->server);
	for (struct door *door = http->doors; door < http->doors + DOOR_COUNT; door++)
		close_door(door);
}

static void on_time_over(evutil_socket_t fd, short what, void *context)
{
	bool *is_over = context;

	(void)fd;
	(void)what;
	*is_over = true;
}

void admin_http_drain(struct admin_http *http, uint32_t ms_max)
{
	const struct timeval time = { ms_max / 1000, (ms_max % 1000) * 1000 };
	bool is_over = false;
	struct event *timer;

	if (!http)
		return;
	timer = event_new(http->base, -1, EV_TIMEOUT, on_time_over, &is_over);
	if (timer && event_add(timer, &time) == 0) {
		event_base_loop(http->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
		while (http_server_is_busy(http->server) && !is_over)
			event_base_loop(http->base, EVLOOP_ONCE);
	}
	if (timer)
		event_free(timer);
}

void admin_http_destroy(struct admin_http *http)
{
	if (!http)
		return;
	for (struct door *door = http->doors; door < http->doors + DOOR_COUNT; door++) {
		close_door(door);
		admin_tls_destroy(door->tls);
	}
	http_server_destroy(http->server);
	sodium_memzero(&http->router.token, sizeof(http->router.token));
	free(http);
}

void admin_http_set_page(struct admin_http *http,
			 void (*page)(void *context, struct admin_reply *reply), void *context)
{
	http->router.page = page;
	http->router.page_context = context;
}

static int add_table(struct admin_http *http, const struct admin_route_table *table)
{
	if (http->router.table_count == ADMIN_ROUTE_TABLES_MAX)
		return -ENOSPC;
	http->router.tables[http->router.table_count++] = *table;
	return 0;
}

int admin_http_add_routes(struct admin_http *http, const struct admin_route *routes, void *context)
{
	return add_table(http, &(struct admin_route_table){ routes, context, false });
}

int admin_http_add_raw_routes(struct admin_http *http, const struct admin_route *routes,
			      void *context)
{
	return add_table(http, &(struct admin_route_table){ routes, context, true });
}

void admin_http_call(const struct admin_http *http, const struct admin_call *call,
		     struct admin_reply *reply)
{
	admin_router_call(&http->router, call, reply);
}

static const struct counter_row counter_rows[] = {
	{ "http_connections_full", 0,
	  "Half seconds in which no HTTP connection was accepted for lack of file descriptors." },
	{ "http_tls_errors", 0, "TLS handshakes of HTTPS that have failed, or took too long." },
	{ "http_auth_errors", 0, "HTTP requests refused for lack of a token or a user's secret." },
	{ "http_denied", 0,
	  "HTTP requests refused for their user's rights, or for their Host header." },
	{ "http_memory_full", 0,
	  "HTTP requests refused and connections closed because others needed the memory." },
	{ "http_removed_user_denials", 0,
	  "HTTP requests refused because their secret or user was removed." },
};

const struct counter_table admin_http_counter_table = { counter_rows, sizeof(counter_rows) / sizeof(counter_rows[0]) };

void admin_http_end_client_period(struct admin_http *http, uint64_t ms)
{
	http_server_end_client_period(http->server, ms);
}

void admin_http_read_clients(const struct admin_http *http, struct census_table table)
{
	http_server_read_clients(http->server, table);
}

void admin_http_counters(const struct admin_http *http, uint64_t *values)
{
	const struct http_counts counts =
		http ? http_server_counts(http->server) : (struct http_counts){ 0 };

	values[0] = http ? MAX(http->doors[DOOR_CLEAR].guard.rests, http->doors[DOOR_TLS].guard.rests) : 0;
	values[1] = http ? admin_tls_errors(http->doors[DOOR_TLS].tls) : 0;
	values[2] = counts.auth_errors;
	values[3] = counts.denied;
	values[4] = counts.memory_full;
	values[5] = counts.removed_user_denials;
}
