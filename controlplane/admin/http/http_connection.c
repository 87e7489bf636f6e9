/* SPDX-License-Identifier: BSD-3-Clause */
/* No step waits, and none closes or frees a connection. The server does that between the steps. */
#include "controlplane/admin/http/http_connection.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "controlplane/admin/http/http_reply.h"
#include "dataplane/access/access_tls_stream.h"

/* The rest of a refused request is discarded until it pauses for so long, and for so long at most. */
#define DISCARD_PAUSE_MS 500u
#define DISCARD_MS_MAX 60000u
/* Bytes of one read, and of one write. */
#define INPUT_SIZE (16u << 10)
#define WRITE_SIZE_MAX (128u << 10)
/* So many bytes of a body or a reply count as progress. */
#define PROGRESS_SIZE (64u << 10)
#define CONTINUE "HTTP/1.1 100 Continue\r\n\r\n"
/* See queue_of(). */
#define SHORT_BODY_SIZE 1024u
#define LIGHT_SIZE_MAX 8192u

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

/* Without events, poll() reports only POLLERR and POLLHUP. */
bool http_connection_is_broken(const struct connection *connection)
{
	return poll(&(struct pollfd){ .fd = connection->fd }, 1, 0) > 0;
}

/* ---- replies ---- */

/* To close a socket with unread input resets it, and a client that is still sending would lose its reply. So the last reply is followed
 * by lingering, which throws the input away.
 */
void http_connection_linger(struct connection *connection)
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
		http_connection_linger(connection);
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

void http_connection_begin_reply(struct connection *connection)
{
	struct http_server *server = connection->server;
	struct http_request *request = &connection->request;
	struct admin_reply *reply = &connection->reply;
	const bool is_constant = reply->is_constant, is_refused = reply->status == 503;
	bool is_written;

	server->counts.auth_errors += reply->status == 401;
	server->counts.removed_user_denials += connection->verdict.is_user_removed;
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
	http_connection_begin_reply(connection);
}

void http_connection_refuse_for_memory(struct connection *connection)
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
		http_connection_begin_reply(connection);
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
		http_connection_refuse_for_memory(connection);
}

struct census_client http_connection_client(const struct connection *connection)
{
	static const char protocol[] = "http";
	const struct users *users = connection->server->options.router->users;
	struct census_client client = { .address = connection->client, .protocol = protocol };

	if (users && connection->proof.kind != USER_BY_NOTHING)
		census_client_set_user(&client, users_find(users, &connection->proof));
	else if (connection->has_login)
		snprintf(client.user, sizeof(client.user), ADMIN_TOKEN_USER);
	return client;
}

static void count_request(struct connection *connection)
{
	struct census_client client;

	connection->proof = connection->verdict.proof;
	connection->has_login = connection->verdict.user[0] && !connection->verdict.is_user_removed;
	client = http_connection_client(connection);
	client.requests = 1;
	census_add(connection->server->census, client);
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
	if (connection->is_known)
		count_request(connection);
	if (connection->verdict.is_probe && connection->tls)
		options->note_prober(options->context, connection->client);
	if (has_body && !connection->is_admitted) {
		break_off(connection);
	} else if (request->announced_size > connection->verdict.body_size_max) {
		refuse_for_size(connection);
	} else if (connection->is_admitted &&
		   http_request_lacks_length(request, connection->input + connection->input_at,
					     connection->input_size - connection->input_at)) {
		admin_reply_error(&connection->reply, 411,
				  "nothing was done: send the body with a Content-Length");
		break_off(connection);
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
		http_connection_refuse_for_memory(connection);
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
		http_connection_begin_reply(connection);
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
		http_connection_begin_reply(connection);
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

	if (connection->request.call.method == ADMIN_GET && http_connection_is_broken(connection))
		enter(connection, CLOSED);
	else if (has_turn && (connection->queue || connection->is_put_off))
		call_handler(connection);
	else if (has_turn)
		read_body(connection, body_size_max_of(connection));
}

void http_connection_take_step(struct connection *connection)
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
