/* SPDX-License-Identifier: BSD-3-Clause */
/* An edge-triggered epoll puts connections into a line. The first one takes one step, and goes to the line's end if it has more to do. */
#include "controlplane/admin/http_server.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "controlplane/admin/http_reply.h"
#include "dataplane/access/tls_stream.h"
#include "dataplane/front/front_refusal.h"

#define EVENTS_MAX 256
#define LOOK_MS 250
#define TIMEOUT_MS (ADMIN_TIMEOUT_S * UINT64_C(1000))
/* A request waits so long for the large pool, if no holder stalls meanwhile. */
#define PATIENCE_MS 60000u
#define LAST_WAIT_MS 500u /* once the server winds down */
/* The rest of a refused request is discarded until it pauses for so long, and for so long at most. */
#define DISCARD_PAUSE_MS 500u
#define DISCARD_MS_MAX 60000u
/* A pipeline that gets 503 while values wait for memory rests, and each look lets only a few go on. Otherwise its refused requests would
 * take all places of the handlers.
 */
#define REST_MS 1000u
#define WAKES_MAX 16u
#define LOAN_KEPT_MS 10000u
/* Bytes of one read, and of one write. */
#define INPUT_SIZE (16u << 10)
#define WRITE_SIZE_MAX (128u << 10)
/* So many bytes of a body or a reply count as progress. */
#define PROGRESS_SIZE (64u << 10)
/* What libevent's buffers and the allocator take for a connection. */
#define OVERHEAD_SIZE 1024u
#define CONTINUE "HTTP/1.1 100 Continue\r\n\r\n"
/* See queue_of(). */
#define SHORT_BODY_SIZE 1024u
#define LIGHT_SIZE_MAX 8192u

enum state { HEAD, BODY, WAITING, QUEUED, WORKING, SENDING, DISCARDING, LINGERING, CLOSED };

enum { QUEUE_LIGHT, QUEUE_HEAVY, QUEUE_LIGHT_BODY, QUEUE_HEAVY_BODY, QUEUES };

/* Requests that wait for the handlers, by age. The queues take turns. */
struct queue {
	TAILQ_HEAD(, connection) connections;
	bool is_blocked; /* no request has ended since one of this queue found no place */
};

struct connection {
	struct admin_reply reply; /* first, so that it leads to the connection */
	struct http_share share;
	struct http_server *server; /* NULL: it has ended while a handler had the request */
	int fd;
	struct tls_stream *tls; /* NULL: in clear, or lingering */
	struct node_address client;
	enum state state;
	bool is_ready; /* it is in the line */
	bool is_in_handler;
	bool is_put_off; /* its request is whole, and a handler will get it again */
	bool is_admitted;
	bool is_known;      /* its last request was admitted, and was no probe */
	bool was_heavy;     /* its last reply was large, or found no room */
	bool is_broken_off; /* the rest of its request may still come */
	bool is_resting;
	bool is_last; /* it ends behind this reply */
	TAILQ_ENTRY(connection) in_line;
	struct queue *queue; /* NULL: it is in none */
	TAILQ_ENTRY(connection) in_queue;
	uint64_t deadline_ms;
	size_t moved_size; /* since its last progress */
	char *input;       /* NULL: all that was read has been taken */
	size_t input_at, input_size;
	struct http_request request;
	struct admin_verdict verdict;
	struct evbuffer *output;
	size_t reply_size;  /* its memory is freed only with its last byte */
	size_t socket_size; /* unread and unsent bytes in the kernel, when it last had to wait */
};

struct http_server {
	struct http_server_options options;
	int epoll;
	struct event *news; /* of the epoll */
	struct event *turn;
	struct event *look; /* at the deadlines; runs while there are connections or a loan */
	TAILQ_HEAD(, connection) ready;
	struct queue queues[QUEUES];
	uint32_t last_queue; /* whose request got the last place */
	struct http_memory memory;
	struct http_counts counts;
	struct admin_lender lender;
	uint64_t loan_until_ms; /* 0: none is wanted */
	uint64_t stall_ms;      /* when a holder of the large pool last had to give way */
	uint64_t wind_down_ms;
	bool is_winding_down;
};

static uint64_t now_ms_of(const struct http_server *server)
{
	return world_now_ms(server->options.log->world);
}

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

static void make_ready(struct connection *connection)
{
	if (!connection->is_ready)
		TAILQ_INSERT_TAIL(&connection->server->ready, connection, in_line);
	connection->is_ready = true;
}

static void leave_line(struct http_server *server, struct connection *connection)
{
	if (connection->is_ready)
		TAILQ_REMOVE(&server->ready, connection, in_line);
	connection->is_ready = false;
	assert(TAILQ_FIRST(&server->ready) != connection);
}

static void leave_queue(struct connection *connection)
{
	if (connection->queue)
		TAILQ_REMOVE(&connection->queue->connections, connection, in_queue);
	connection->queue = NULL;
}

static void enter(struct connection *connection, enum state state)
{
	leave_queue(connection);
	connection->state = state;
	connection->share.progress_ms = now_ms_of(connection->server);
	connection->deadline_ms = connection->share.progress_ms + TIMEOUT_MS;
	connection->moved_size = 0;
	make_ready(connection);
}

/* ---- bytes ---- */

static void note_moved(struct connection *connection, size_t size)
{
	const uint64_t now_ms = now_ms_of(connection->server);

	connection->deadline_ms = now_ms + TIMEOUT_MS;
	connection->moved_size += size;
	if (connection->moved_size >= PROGRESS_SIZE) {
		connection->moved_size = 0;
		connection->share.progress_ms = now_ms;
	}
}

static void drop_input(struct connection *connection)
{
	free(connection->input);
	connection->input = NULL;
	connection->input_at = connection->input_size = 0;
}

/* Returns whether there is input afterwards. */
static bool receive(struct connection *connection)
{
	char bytes[INPUT_SIZE];
	const ssize_t size = connection->tls
				     ? tls_stream_read(connection->tls, bytes, sizeof(bytes))
				     : recv(connection->fd, bytes, sizeof(bytes), MSG_DONTWAIT);

	if (size < 0 && errno == EAGAIN) {
		if (connection->tls && tls_stream_has_more(connection->tls))
			make_ready(connection);
		return false;
	}
	connection->input = size > 0 ? malloc((size_t)size) : NULL;
	if (!connection->input) {
		enter(connection, CLOSED);
		return false;
	}
	memcpy(connection->input, bytes, (size_t)size);
	connection->input_size = (size_t)size;
	return true;
}

/* Writes once, and returns whether the output is empty afterwards. A head and a small body leave together. */
static bool transmit(struct connection *connection)
{
	struct evbuffer *output = connection->output;
	const size_t left = evbuffer_get_length(output);
	const void *bytes;
	ssize_t sent = 0;
	size_t size;

	if (left == 0)
		return true;
	bytes = evbuffer_pullup(output, (ssize_t)MIN(left, INPUT_SIZE));
	size = MIN(evbuffer_get_contiguous_space(output), WRITE_SIZE_MAX);
	if (bytes)
		sent = connection->tls
			       ? tls_stream_write(connection->tls, bytes, size)
			       : send(connection->fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (sent > 0) {
		evbuffer_drain(output, (size_t)sent);
		note_moved(connection, (size_t)sent);
		make_ready(connection);
	} else if (sent == 0 || errno != EAGAIN) {
		enter(connection, CLOSED);
	}
	return (size_t)sent == left;
}

/* ---- replies ---- */

/* To close a socket with unread input resets it, and a client that is still sending would lose its reply. So the last reply is followed
 * by lingering, which throws the input away.
 */
static void linger(struct connection *connection)
{
	enter(connection, LINGERING);
	tls_stream_destroy(connection->tls);
	connection->tls = NULL;
	shutdown(connection->fd, SHUT_WR);
}

/* Some clients do not read their reply if the connection ends while they still send. */
static void end_reply(struct connection *connection)
{
	http_memory_release(&connection->server->memory, &connection->share);
	connection->reply_size = connection->socket_size = 0;
	connection->is_admitted = false;
	if (!connection->is_last) {
		enter(connection, HEAD);
		return;
	}
	drop_input(connection);
	if (!connection->is_broken_off) {
		linger(connection);
		return;
	}
	enter(connection, DISCARDING);
	connection->deadline_ms = connection->share.progress_ms + DISCARD_PAUSE_MS;
}

static void discard_input(struct connection *connection)
{
	if (!receive(connection))
		return;
	drop_input(connection);
	make_ready(connection);
	if (connection->state == DISCARDING)
		connection->deadline_ms = MIN(now_ms_of(connection->server) + DISCARD_PAUSE_MS,
					      connection->share.progress_ms + DISCARD_MS_MAX);
}

static void begin_reply(struct connection *connection)
{
	struct http_server *server = connection->server;
	struct http_request *request = &connection->request;
	struct admin_reply *reply = &connection->reply;
	const bool is_constant = reply->is_constant, is_refused = reply->status == 503;
	bool is_written;

	server->counts.auth_errors += reply->status == 401;
	connection->is_resting =
		is_refused && connection->input && !TAILQ_EMPTY(&server->memory.line);
	server->counts.denied += reply->status == 403;
	http_reply_log(reply, request, &connection->verdict, connection->client,
		       server->options.log);
	connection->is_last |= !request->keeps_alive || server->is_winding_down;
	is_written = http_reply_write(reply, request, connection->is_last, connection->output);
	http_request_fini(request);
	http_request_init(request);
	connection->verdict = (struct admin_verdict){ 0 };
	connection->is_put_off = false;
	connection->reply_size = is_constant ? INPUT_SIZE : evbuffer_get_length(connection->output);
	connection->was_heavy = is_refused || connection->reply_size > LIGHT_SIZE_MAX;
	http_memory_hold_reply(&server->memory, &connection->share, connection->reply_size);
	enter(connection, is_written ? SENDING : CLOSED);
	if (is_written && transmit(connection))
		end_reply(connection);
}

/* Sends the error in 'reply' without reading the request to its end, so no other request can follow. */
static void break_off(struct connection *connection)
{
	http_request_drop_body(&connection->request);
	connection->is_last = connection->is_broken_off = true;
	begin_reply(connection);
}

static void refuse_for_memory(struct connection *connection)
{
	struct admin_reply *reply = &connection->reply;
	const bool is_read = connection->request.call.method == ADMIN_GET;

	connection->server->counts.memory_full++;
	admin_reply_error(
		reply, 503,
		"nothing was done: other requests hold the memory for HTTP; try again, or "
		"raise admin.extra_memory");
	json_object_set_new(json_object_get(reply->json, "error"), "outcome",
			    json_string(is_read ? "not read" : "not applied"));
	admin_reply_retry_after(reply, 1);
	/* A request that was read to its end keeps its connection. */
	if (connection->state == QUEUED || connection->is_put_off)
		begin_reply(connection);
	else
		break_off(connection);
}

static void refuse_for_size(struct connection *connection)
{
	admin_router_refuse_body(connection->server->options.router, &connection->verdict,
				 &connection->reply);
	break_off(connection);
}

/* ---- requests ---- */

static uint64_t body_size_max_of(const struct connection *connection)
{
	return connection->request.is_chunked ? connection->verdict.body_size_max
					      : connection->request.announced_size;
}

static void read_body(struct connection *connection, uint64_t size)
{
	if (http_request_allow_body(&connection->request, size))
		enter(connection, BODY);
	else
		refuse_for_memory(connection);
}

/* A refused request without a body is read to its end, so that its connection can stay. */
static void judge_head(struct connection *connection)
{
	const struct http_server_options *options = &connection->server->options;
	struct http_request *request = &connection->request;
	const bool has_body = request->is_chunked || request->announced_size > 0;

	request->call.tls = connection->tls;
	connection->is_admitted = admin_router_judge(options->router, &request->call,
						     &connection->verdict, &connection->reply);
	connection->is_known = connection->is_admitted && !connection->verdict.is_probe;
	if (connection->verdict.is_probe && connection->tls)
		options->note_prober(options->context, connection->client);
	if (has_body && !connection->is_admitted) {
		break_off(connection);
	} else if (request->announced_size > connection->verdict.body_size_max) {
		refuse_for_size(connection);
	} else {
		if (has_body && request->awaits_continue)
			evbuffer_add(connection->output, CONTINUE, strlen(CONTINUE));
		read_body(connection, MIN(body_size_max_of(connection), INPUT_SIZE));
	}
}

/* A body gets its room only when its first part has come, so a client that just announces one takes little. Chunks begin as a small body. */
static void enlarge_body(struct connection *connection)
{
	const struct http_request *request = &connection->request;
	struct http_memory *memory = &connection->server->memory;
	const uint64_t small_size = memory->limits.small_value_size_max;
	const uint64_t size = body_size_max_of(connection);

	if (request->call.body_size > connection->verdict.body_size_max) {
		refuse_for_size(connection);
	} else if (request->announced_size <= small_size && request->call.body_size <= small_size) {
		read_body(connection, MIN(size, small_size));
	} else {
		http_memory_ask(memory, &connection->share,
				size * (connection->verdict.is_json ? ADMIN_JSON_COPIES : 1),
				now_ms_of(connection->server));
		enter(connection, WAITING);
	}
}

/* Bodies that no datagram carries need other places than reads. Nobody knows the size of a reply yet, so the last one stands for it. */
static uint32_t queue_of(const struct connection *connection)
{
	const size_t body_size = connection->request.call.body_size;

	if (body_size > SHORT_BODY_SIZE)
		return body_size > LIGHT_SIZE_MAX ? QUEUE_HEAVY_BODY : QUEUE_LIGHT_BODY;
	return connection->was_heavy || connection->input ? QUEUE_HEAVY : QUEUE_LIGHT;
}

/* A request that waits already keeps its place and its deadline. */
static void wait_for_handler(struct connection *connection)
{
	if (connection->server->is_winding_down) {
		refuse_for_memory(connection);
		return;
	}
	if (!connection->queue) {
		enter(connection, QUEUED);
		connection->queue = &connection->server->queues[queue_of(connection)];
		TAILQ_INSERT_TAIL(&connection->queue->connections, connection, in_queue);
	}
	connection->state = QUEUED;
	connection->queue->is_blocked = true;
}

static void unblock_queues(struct http_server *server)
{
	for (uint32_t i = 0; i < QUEUES; i++)
		server->queues[i].is_blocked = false;
}

/* Returns whether a handler has taken the request. */
static bool offer_request(struct connection *connection)
{
	const struct http_server *server = connection->server;

	if (!connection->verdict.is_probe && !http_memory_may_work(&server->memory))
		return false;
	connection->state = WORKING;
	connection->is_put_off = false;
	connection->is_in_handler = true;
	admin_router_call(server->options.router, &connection->request.call, &connection->reply);
	connection->is_in_handler = false;
	connection->reply.is_deferred &= !connection->is_put_off;
	return !connection->is_put_off;
}

/* A handler that defers its reply has copied a large body, so the body's share of the pool stays until the reply. */
static void call_handler(struct connection *connection)
{
	struct http_server *server = connection->server;

	if (!offer_request(connection)) {
		wait_for_handler(connection);
		return;
	}
	if (connection->queue)
		server->last_queue = (uint32_t)(connection->queue - server->queues);
	enter(connection, WORKING);
	if (!connection->verdict.is_command)
		http_request_drop_body(&connection->request);
	if (!connection->reply.is_deferred)
		begin_reply(connection);
	else
		http_reply_log(&connection->reply, &connection->request, &connection->verdict,
			       connection->client, server->options.log);
}

/* Only the first byte of a head moves its deadline, so a head cannot trickle for ever. */
static enum http_step parse(struct connection *connection)
{
	struct http_request *request = &connection->request;
	const size_t body_size = request->call.body_size;
	const bool is_first = request->head_size == 0;
	size_t taken;
	const enum http_step step =
		http_request_take(request, connection->input + connection->input_at,
				  connection->input_size - connection->input_at, &taken);

	connection->input_at += taken;
	if (connection->input_at == connection->input_size)
		drop_input(connection);
	if (is_first || request->call.body_size > body_size)
		note_moved(connection, request->call.body_size - body_size);
	return step;
}

/* Reads once, and begins at most one request. */
static void take_input(struct connection *connection)
{
	enum http_step step;

	if (!connection->input && !receive(connection))
		return;
	make_ready(connection);
	do {
		step = parse(connection);
		if (step == HTTP_STEP_HEAD)
			judge_head(connection);
	} while (step <= HTTP_STEP_HEAD && connection->state <= BODY && connection->input);
	if (step == HTTP_STEP_FULL) {
		enlarge_body(connection);
	} else if (step == HTTP_STEP_END && connection->is_admitted) {
		call_handler(connection);
	} else if (step == HTTP_STEP_END) {
		begin_reply(connection);
	} else if (step == HTTP_STEP_BAD) {
		admin_reply_error(&connection->reply, 400, "cannot read the request: %s",
				  connection->request.problem);
		break_off(connection);
	}
}

static void go_on_waiting(struct connection *connection)
{
	const bool has_turn = connection->queue ? !connection->queue->is_blocked
						: connection->share.large_size > 0;

	if (connection->request.call.method == ADMIN_GET &&
	    admin_reply_is_abandoned(&connection->reply))
		enter(connection, CLOSED);
	else if (has_turn && (connection->queue || connection->is_put_off))
		call_handler(connection);
	else if (has_turn)
		read_body(connection, body_size_max_of(connection));
}

static void take_step(struct connection *connection)
{
	switch (connection->state) {
	case HEAD:
	case BODY:
		if (!connection->is_resting && transmit(connection))
			take_input(connection);
		break;
	case WAITING:
	case QUEUED:
		go_on_waiting(connection);
		break;
	case SENDING:
		if (transmit(connection))
			end_reply(connection);
		break;
	case DISCARDING:
	case LINGERING:
		discard_input(connection);
		break;
	case WORKING:
	case CLOSED:
		break;
	}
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
		refuse_for_memory(connection);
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

static void adjust_loan(struct http_server *server)
{
	const struct admin_lender *lender = &server->lender;

	if (!lender->borrow)
		return;
	if (http_memory_wants_loan(&server->memory))
		server->loan_until_ms = now_ms_of(server) + LOAN_KEPT_MS;
	else if (server->loan_until_ms <= now_ms_of(server))
		server->loan_until_ms = 0;
	http_memory_set_loan(&server->memory,
			     lender->borrow(lender->context, server->loan_until_ms != 0));
}

static void share_memory_out(struct http_server *server)
{
	struct http_share *excess;

	adjust_loan(server);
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
			begin_reply(connection);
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
	/* Without events, poll() reports only POLLERR and POLLHUP. */
	return !connection->server || poll(&(struct pollfd){ .fd = connection->fd }, 1, 0) > 0;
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
		take_step(connection);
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
		linger(connection);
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
		.client = front_client_at(fd),
		.output = evbuffer_new(),
	};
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
	if (server->news && server->turn && server->look && event_add(server->news, NULL) == 0)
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

struct http_counts http_server_counts(const struct http_server *server)
{
	return server->counts;
}
