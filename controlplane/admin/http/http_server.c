/* SPDX-License-Identifier: BSD-3-Clause */
/* An edge-triggered epoll puts connections into a line. The first one takes one step, and goes to the line's end if it has more to do. */
#include "controlplane/admin/http/http_server.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "controlplane/admin/http/http_connection.h"
#include "controlplane/admin/http/http_reply.h"
#include "dataplane/access/access_tls_stream.h"
#include "dataplane/front/front.h"

#define EVENTS_MAX 256
#define LOOK_MS 250
/* A request waits so long for the large pool, if no holder stalls meanwhile. */
#define PATIENCE_MS 60000u
#define LAST_WAIT_MS 500u /* once the server winds down */
/* A pipeline that gets 503 while values wait for memory rests, and each look lets only a few go on. Otherwise its refused requests would
 * take all places of the handlers.
 */
#define REST_MS 1000u
#define WAKES_MAX 16u
#define LOAN_KEPT_MS 10000u
/* What libevent's buffers and the allocator take for a connection. */
#define OVERHEAD_SIZE 1024u

static struct connection *connection_of(struct http_share *share)
{
	return (struct connection *)(void *)((char *)share - offsetof(struct connection, share));
}

/* A timer, unlike an event that is made active, lets the loop look at its other sockets first. */
static void plan_turn(const struct http_server *server)
{
	if (!event_pending(server->turn, EV_TIMEOUT, NULL))
		event_add(server->turn, &(struct timeval){ 0 });
}

static void leave_line(struct http_server *server, struct connection *connection)
{
	if (connection->is_ready)
		TAILQ_REMOVE(&server->ready, connection, in_line);
	connection->is_ready = false;
	server->new_count -= connection->is_new;
	connection->is_new = false;
	assert(TAILQ_FIRST(&server->ready) != connection);
}

static void unblock_queues(struct http_server *server)
{
	for (uint32_t i = 0; i < QUEUES; i++)
		server->queues[i].is_blocked = false;
}

/* ---- memory ---- */

static void free_connection(struct connection *connection)
{
	http_request_fini(&connection->request);
	json_decref(connection->reply.json);
	if (connection->reply.text)
		evbuffer_free(connection->reply.text);
	if (connection->output)
		evbuffer_free(connection->output);
	free(connection->input);
	free(connection);
}

/* If a handler has the reply, admin_reply_finish() frees the connection. */
static void close_connection(struct http_server *server, struct connection *connection)
{
	leave_line(server, connection);
	leave_queue(connection);
	http_memory_leave(&server->memory, &connection->share);
	tls_stream_destroy(connection->tls);
	epoll_ctl(server->epoll, EPOLL_CTL_DEL, connection->fd, NULL);
	close(connection->fd);
	connection->server = NULL;
	if (connection->state != WORKING)
		free_connection(connection);
}

static bool waits_for_node(const struct connection *connection)
{
	return connection->state == WAITING || connection->state == QUEUED;
}

/* The node's control group pays for these bytes. A handler's time is short and limited, so its connection is not charged for a pipeline. */
static size_t measure_socket(const struct connection *connection)
{
	int unread = 0, unsent = 0;

	if (connection->state == WORKING)
		return 0;
	if (waits_for_node(connection) || connection->state == SENDING || connection->is_resting)
		ioctl(connection->fd, SIOCINQ, &unread);
	ioctl(connection->fd, SIOCOUTQNSD, &unsent);
	return (size_t)unread + (size_t)unsent;
}

static void count_memory(struct connection *connection)
{
	enum http_standing standing =
		connection->is_admitted || connection->is_known ? HTTP_ADMITTED : HTTP_UNKNOWN;
	size_t size = sizeof(*connection) + OVERHEAD_SIZE + connection->input_size +
		      http_request_head_memory(&connection->request);

	if (!connection->is_ready)
		connection->socket_size = measure_socket(connection);
	size += connection->socket_size;
	if (connection->tls)
		size += tls_stream_shrink(connection->tls);
	if (connection->share.large_size == 0)
		size += connection->request.body_size_allowed + connection->reply_size;
	http_memory_set_small(&connection->server->memory, &connection->share, size,
			      connection->state == WORKING ? HTTP_WORKING : standing);
}

/* A request that was admitted and has not begun is told so. Its connection then holds next to nothing. */
static void give_way(struct http_server *server, struct connection *connection)
{
	char client[FRONT_CLIENT_TEXT_SIZE];

	if (connection->state == BODY || waits_for_node(connection)) {
		http_connection_refuse_for_memory(connection);
		count_memory(connection);
		return;
	}
	server->counts.memory_full++;
	log_warning(server->options.log, "admin",
		    "closed a slow or idle connection, whose memory others needed",
		    "option=admin.extra_memory client=%s bytes=%" PRIu64,
		    front_client_text(connection->client, client),
		    connection->share.small_size + connection->share.large_size);
	/* After an orderly close, the kernel would keep what is unsent. */
	if (measure_socket(connection) > 0)
		setsockopt(connection->fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = 1 },
			   sizeof(struct linger));
	close_connection(server, connection);
}

static void grant_memory(struct http_server *server)
{
	for (struct http_share *next;
	     (next = http_memory_grant(&server->memory, now_ms_of(server)));)
		make_ready(connection_of(next));
}

/* Returns the size of the loan. */
static uint64_t adjust_loan(struct http_server *server)
{
	const struct admin_lender *lender = &server->lender;

	if (!lender->borrow)
		return 0;
	if (http_memory_wants_loan(&server->memory))
		server->loan_until_ms = now_ms_of(server) + LOAN_KEPT_MS;
	else if (server->loan_until_ms <= now_ms_of(server))
		server->loan_until_ms = 0;
	return lender->borrow(lender->context, server->loan_until_ms != 0);
}

/* A question wakes the housekeeper, so the server asks at most once in a millisecond. */
static struct memory_reading read_gauge(struct http_server *server)
{
	const struct http_memory *memory = &server->memory;
	struct memory_gauge *gauge = server->lender.gauge;
	const uint64_t now_ms = now_ms_of(server);

	if (!gauge || now_ms == server->gauged_ms)
		return memory->reading;
	server->gauged_ms = now_ms;
	memory_gauge_note_held(gauge, &server->held_size_max,
			       memory->small_size + memory->large_size);
	return memory_gauge_ask(gauge);
}

static void share_memory_out(struct http_server *server)
{
	struct http_share *excess;

	http_memory_resize(&server->memory, adjust_loan(server), read_gauge(server));
	while ((excess = http_memory_find_excess(&server->memory, now_ms_of(server))))
		give_way(server, connection_of(excess));
	grant_memory(server);
}

/* ---- for handlers ---- */

/* This may run within another connection's step, so it closes no connection. */
static void on_finished(struct admin_reply *reply)
{
	struct connection *connection = (struct connection *)reply;

	assert(connection->state == WORKING);
	if (!reply->json && !reply->content_type)
		admin_reply_error(reply, 500, "out of memory");
	reply->is_deferred = false;
	if (!connection->server) {
		free_connection(connection);
	} else if (!connection->is_in_handler) {
		if (connection->is_put_off) {
			http_reply_clear(reply);
			enter(connection, WAITING);
		} else {
			http_connection_begin_reply(connection);
		}
		count_memory(connection);
		unblock_queues(connection->server);
		plan_turn(connection->server);
	}
}

bool http_server_put_off(struct admin_reply *reply)
{
	struct connection *connection = (struct connection *)reply;

	if (reply->finished != on_finished)
		return false;
	assert(connection->is_in_handler);
	connection->is_put_off = reply->is_deferred = true;
	return true;
}

bool admin_reply_is_abandoned(const struct admin_reply *reply)
{
	const struct connection *connection = (const struct connection *)reply;

	if (reply->finished != on_finished)
		return false;
	return !connection->server || http_connection_is_broken(connection);
}

int admin_reply_reserve(struct admin_reply *reply, size_t size)
{
	struct connection *connection = (struct connection *)reply;
	struct http_server *server = reply->finished == on_finished ? connection->server : NULL;

	if (!server || size <= server->memory.limits.small_value_size_max ||
	    size <= connection->share.large_size)
		return 0;
	assert(!connection->is_in_handler);
	/* A value that has grown since the last try gets spare room, so that the tries end. */
	if (connection->share.large_size > 0)
		size *= 2;
	http_memory_release(&server->memory, &connection->share);
	http_memory_ask(&server->memory, &connection->share, size, now_ms_of(server));
	grant_memory(server);
	plan_turn(server);
	connection->is_put_off = connection->share.large_size == 0;
	return connection->is_put_off ? -ENOBUFS : 0;
}

/* ---- turns ---- */

static void take_news(const struct http_server *server)
{
	struct epoll_event events[EVENTS_MAX];
	const int count = epoll_wait(server->epoll, events, EVENTS_MAX, 0);

	for (int i = 0; i < count; i++)
		make_ready(events[i].data.ptr);
}

/* Queued requests come first, so that no new one takes a place before them. */
static struct connection *next_connection(const struct http_server *server)
{
	for (uint32_t i = 1; i <= QUEUES; i++) {
		const struct queue *queue = &server->queues[(server->last_queue + i) % QUEUES];

		if (!queue->is_blocked && !TAILQ_EMPTY(&queue->connections))
			return TAILQ_FIRST(&queue->connections);
	}
	return TAILQ_FIRST(&server->ready);
}

static void on_turn(evutil_socket_t fd, short events, void *context)
{
	struct http_server *server = context;
	const uint64_t end_ms = now_ms_of(server) + HTTP_TURN_MS;
	struct connection *connection;

	(void)fd, (void)events;
	take_news(server);
	while ((connection = next_connection(server))) {
		leave_line(server, connection);
		http_connection_take_step(connection);
		if (connection->state == CLOSED)
			close_connection(server, connection);
		else
			count_memory(connection);
		share_memory_out(server);
		if (now_ms_of(server) >= end_ms) {
			plan_turn(server);
			return;
		}
	}
}

/* Handlers have deadlines of their own. Behind a stalled holder, more of its kind may wait, so that line is cleared sooner. */
static uint64_t deadline_ms_of(const struct connection *connection)
{
	const struct http_server *server = connection->server;

	if (connection->state == WAITING && server->is_winding_down)
		return server->wind_down_ms + LAST_WAIT_MS;
	if (connection->state == WAITING && server->stall_ms <= connection->share.asked_ms)
		return connection->share.asked_ms + PATIENCE_MS;
	return connection->state == WORKING ? UINT64_MAX : connection->deadline_ms;
}

static void end_if_late(struct http_server *server, struct connection *connection, uint64_t now_ms)
{
	const bool is_late = now_ms >= deadline_ms_of(connection);
	const bool is_stalled =
		!waits_for_node(connection) &&
		http_memory_is_in_the_way(&server->memory, &connection->share, now_ms);

	if (is_stalled)
		server->stall_ms = now_ms;
	if (connection->socket_size > 0)
		count_memory(connection);
	if (is_late && connection->state == DISCARDING)
		http_connection_linger(connection);
	else if (is_late && !waits_for_node(connection))
		close_connection(server, connection);
	else if (is_late || is_stalled)
		give_way(server, connection);
}

static bool end_rest(struct connection *connection, uint64_t now_ms)
{
	if (!connection->is_resting || now_ms < connection->share.progress_ms + REST_MS)
		return false;
	connection->is_resting = false;
	make_ready(connection);
	return true;
}

static void on_look(evutil_socket_t fd, short events, void *context)
{
	struct http_server *server = context;
	const uint64_t now_ms = now_ms_of(server);
	uint32_t wakes = 0;

	unblock_queues(server);
	/* A connection may only have waited for this thread. */
	on_turn(fd, events, server);
	for (struct http_share *share = TAILQ_FIRST(&server->memory.all), *next; share;
	     share = next) {
		next = TAILQ_NEXT(share, among_all);
		wakes += wakes < WAKES_MAX && end_rest(connection_of(share), now_ms);
		end_if_late(server, connection_of(share), now_ms);
	}
	share_memory_out(server);
	if (!TAILQ_EMPTY(&server->ready))
		plan_turn(server);
	if (TAILQ_EMPTY(&server->memory.all) && server->loan_until_ms == 0)
		event_del(server->look);
}

/* ---- life ---- */

void http_server_adopt(struct http_server *server, int fd, struct tls_stream *tls)
{
	struct connection *connection = malloc(sizeof(*connection));
	struct epoll_event event = { EPOLLIN | EPOLLOUT | EPOLLET, { .ptr = connection } };

	if (!connection) {
		tls_stream_destroy(tls);
		close(fd);
		return;
	}
	*connection = (struct connection){
		.reply = { .text = evbuffer_new(), .finished = on_finished },
		.server = server,
		.fd = fd,
		.tls = tls,
		.is_new = true,
		.share = { .has_tls = tls != NULL },
		.client = front_client_at(fd),
		.output = evbuffer_new(),
	};
	server->new_count++;
	http_request_init(&connection->request);
	http_memory_join(&server->memory, &connection->share);
	enter(connection, HEAD);
	if (!connection->reply.text || !connection->output ||
	    epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
		close_connection(server, connection);
		return;
	}
	count_memory(connection);
	if (!event_pending(server->look, EV_TIMEOUT, NULL))
		event_add(server->look, &(struct timeval){ 0, LOOK_MS * 1000L });
}

uint32_t http_server_new_count(const struct http_server *server)
{
	return server->new_count;
}

struct http_server *http_server_create(struct event_base *base,
				       const struct http_server_options *options)
{
	struct http_server *server = calloc(1, sizeof(*server));

	if (!server)
		return NULL;
	server->options = *options;
	TAILQ_INIT(&server->ready);
	for (uint32_t i = 0; i < QUEUES; i++)
		TAILQ_INIT(&server->queues[i].connections);
	http_memory_init(&server->memory, options->limits);
	server->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (server->epoll >= 0)
		server->news =
			event_new(base, server->epoll, EV_READ | EV_PERSIST, on_turn, server);
	server->turn = evtimer_new(base, on_turn, server);
	server->look = event_new(base, -1, EV_PERSIST, on_look, server);
	server->census = census_create();
	if (server->news && server->turn && server->look && server->census &&
	    event_add(server->news, NULL) == 0)
		return server;
	http_server_destroy(server);
	return NULL;
}

void http_server_destroy(struct http_server *server)
{
	if (!server)
		return;
	while (!TAILQ_EMPTY(&server->memory.all))
		close_connection(server, connection_of(TAILQ_FIRST(&server->memory.all)));
	if (server->news)
		event_free(server->news);
	if (server->turn)
		event_free(server->turn);
	if (server->look)
		event_free(server->look);
	if (server->epoll >= 0)
		close(server->epoll);
	census_destroy(server->census);
	free(server);
}

void http_server_set_lender(struct http_server *server, struct admin_lender lender)
{
	server->lender = lender;
}

void http_server_wind_down(struct http_server *server)
{
	server->is_winding_down = true;
	server->wind_down_ms = now_ms_of(server);
	unblock_queues(server);
	plan_turn(server);
}

bool http_server_is_busy(const struct http_server *server)
{
	struct http_share *share;

	TAILQ_FOREACH (share, &server->memory.all, among_all) {
		const struct connection *connection = connection_of(share);

		if (connection->state <= SENDING &&
		    (connection->is_ready || connection->state >= WAITING))
			return true;
	}
	return false;
}

void http_server_end_client_period(struct http_server *server, uint64_t ms)
{
	census_publish(server->census, now_ms_of(server), ms);
}

void http_server_read_clients(const struct http_server *server, struct census_table table)
{
	const uint64_t now_ms = now_ms_of(server);
	struct http_share *share;

	census_read(server->census, now_ms, table);
	TAILQ_FOREACH (share, &server->memory.all, among_all) {
		struct census_client client;

		if (!connection_of(share)->is_known)
			continue;
		client = http_connection_client(connection_of(share));
		client.connection_count = 1;
		client.held_size = share->small_size + share->large_size;
		client.idle_ms = now_ms - share->progress_ms;
		census_table_add(table, client);
	}
}

struct http_counts http_server_counts(const struct http_server *server)
{
	return server->counts;
}
