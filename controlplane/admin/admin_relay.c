/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes requests to other members over channels of the bus, and answers theirs. */
#include "controlplane/admin/admin_relay.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A peer that asks has this long to do so, and its answer to be made. */
#define SERVE_MS (4u * ADMIN_RELAY_MS)
/* A channel stays open after an answer only up to this age, and then waits as long for a request. */
static constexpr uint32_t REUSE_MS = 1000;
static_assert(2 * REUSE_MS + ADMIN_RELAY_MS < SERVE_MS, "the last request has time for its answer");

/* One request under way. */
struct passage {
	/* of what is answered here; the first member, see on_finished() */
	struct admin_reply reply;
	struct admin_relay *owner;
	struct passage *next;
	struct passage **link; /* NULL = the relay is gone */
	struct bus_channel *channel;
	struct event *clock;
	bool is_handling;
	/* The channel is open, and waits for another request. */
	bool is_idle;
	/* The channel stays open after an answer of this node until this time. */
	uint64_t stays_until_ms;
	/* Asked here: */
	json_t *request;
	bool is_sent;
	bool is_reused;
	struct node_address to;
	char name[NODE_NAME_SIZE]; /* of whom is asked */
	admin_relay_done_fn *done;
	void *context;
};

/* Routes and the context of their handlers. */
struct relay_table {
	const struct admin_route *routes;
	void *context;
};

struct admin_relay {
	struct admin_relay_options options;
	struct relay_table tables[ADMIN_RELAY_TABLES_MAX];
	uint32_t table_count;
	struct passage *passages;
	uint32_t count;
};

static const char *const method_names[] = { "GET", "POST", "PUT", "DELETE" };
#define METHOD_COUNT (sizeof(method_names) / sizeof(method_names[0]))

/* ---- life of a passage ---- */

static void unlink_passage(struct passage *passage)
{
	if (!passage->link)
		return;
	*passage->link = passage->next;
	if (passage->next)
		passage->next->link = passage->link;
	passage->link = NULL;
	passage->owner->count--;
}

static void clear_reply(struct admin_reply *reply)
{
	if (reply->text)
		evbuffer_free(reply->text);
	json_decref(reply->json);
	*reply = (struct admin_reply){ .finished = reply->finished };
}

static void destroy_passage(struct passage *passage)
{
	unlink_passage(passage);
	bus_channel_close(passage->channel);
	if (passage->clock)
		event_free(passage->clock);
	clear_reply(&passage->reply);
	json_decref(passage->request);
	free(passage);
}

/* Returns an idle passage that this node has opened to 'to', or any idle one if that is nullptr. */
static struct passage *find_idle(const struct admin_relay *relay, const struct node_address *to)
{
	struct passage *passage = relay->passages;

	while (passage && !(passage->is_idle && (!to || node_address_equals(&passage->to, to))))
		passage = passage->next;
	return passage;
}

static void start_clock(struct passage *passage, uint32_t ms)
{
	const struct timeval time = { ms / 1000, ms % 1000 * 1000 };

	event_add(passage->clock, &time);
}

static struct passage *create_passage(struct admin_relay *relay, event_callback_fn on_clock)
{
	struct passage *passage;

	if (relay->count == ADMIN_RELAY_COUNT_MAX && (passage = find_idle(relay, nullptr)))
		destroy_passage(passage);
	if (relay->count == ADMIN_RELAY_COUNT_MAX) {
		bus_transport_count_full(relay->options.transport, BUS_LIMIT_RELAYS);
		return NULL;
	}
	passage = calloc(1, sizeof(*passage));
	if (!passage)
		return NULL;
	passage->owner = relay;
	passage->next = relay->passages;
	passage->link = &relay->passages;
	if (passage->next)
		passage->next->link = &passage->next;
	relay->passages = passage;
	relay->count++;
	passage->clock = evtimer_new(relay->options.base, on_clock, passage);
	if (passage->clock)
		return passage;
	destroy_passage(passage);
	return NULL;
}

/* 'bytes' is a string that follows the JSON, or nullptr. */
static int send_json(struct bus_channel *channel, const json_t *json, const json_t *bytes)
{
	char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	const size_t text_size = text ? strlen(text) : 0;
	const size_t size = text_size + (bytes ? 1 + json_string_length(bytes) : 0);
	char *frame = text ? realloc(text, size + 1) : nullptr;
	int result = -ENOMEM;

	if (frame && bytes)
		memcpy(frame + text_size + 1, json_string_value(bytes), json_string_length(bytes));
	if (frame)
		result = size <= BUS_FRAME_SIZE_MAX ? bus_channel_send(channel, frame, size)
						    : -EMSGSIZE;
	free(frame ? frame : text);
	return result;
}

/* ---- asking ---- */

/* Ends what was asked here. 'body' must not belong to the passage. */
static void finish(struct passage *passage, int status, const json_t *body, bool stays_open)
{
	admin_relay_done_fn *done = passage->done;
	void *context = passage->context;

	if (stays_open) {
		json_decref(passage->request);
		passage->request = nullptr;
		passage->done = nullptr;
		passage->is_idle = true;
		start_clock(passage, REUSE_MS);
	} else {
		destroy_passage(passage);
	}
	done(context, status, body);
}

/* An idle passage ends silently, because nobody waits for it. */
static void fail(struct passage *passage, const char *why)
{
	struct admin_reply error = { 0 };

	if (passage->is_idle) {
		destroy_passage(passage);
		return;
	}
	if (passage->is_sent)
		admin_reply_error(&error, 504, "%s was asked but did not answer: %s", passage->name,
				  why);
	else
		admin_reply_error(&error, 503, "%s cannot be asked: %s", passage->name, why);
	finish(passage, error.status, error.json, false);
	json_decref(error.json);
}

static void on_no_answer(evutil_socket_t fd, short events, void *context)
{
	(void)fd;
	(void)events;
	fail(context, "no answer in time; run godwitctl nodes to see whether it is alive");
}

static void on_opened(void *context, struct bus_channel *channel)
{
	struct passage *passage = context;

	if (send_json(channel, passage->request, nullptr) != 0)
		fail(passage, "out of memory");
	else
		passage->is_sent = true;
}

/* Returns the answer with ADMIN_RELAY_BYTES in its body again, or nullptr. */
static json_t *read_answer(const char *frame, size_t size)
{
	const size_t text_size = strnlen(frame, size);
	json_t *answer = json_loadb(frame, text_size, JSON_REJECT_DUPLICATES, NULL);

	if (text_size == size ||
	    json_object_set_new(
		    json_object_get(answer, "body"), ADMIN_RELAY_BYTES,
		    json_stringn_nocheck(frame + text_size + 1, size - text_size - 1)) == 0)
		return answer;
	json_decref(answer);
	return nullptr;
}

static void on_answer(void *context, struct bus_channel *channel, const uint8_t *bytes, size_t size)
{
	struct passage *passage = context;
	json_t *answer = read_answer((const char *)bytes, size);
	const json_t *body = json_object_get(answer, "body");
	json_int_t status = json_integer_value(json_object_get(answer, "status"));

	(void)channel;
	if (!passage->is_idle && json_is_object(body) && status >= 100 && status <= 599)
		finish(passage, (int)status, body,
		       json_is_true(json_object_get(answer, "stays_open")));
	else
		fail(passage, "its answer is not valid; does it run another version?");
	json_decref(answer);
}

static void open_channel(struct passage *passage);

static void on_refused(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	struct passage *passage = context;
	char text[BUS_CLOSE_TEXT_SIZE];

	(void)channel;
	passage->channel = NULL;
	if (passage->is_reused && !passage->is_idle)
		open_channel(passage);
	else
		fail(passage, bus_close_text(close, text));
}

static void open_channel(struct passage *passage)
{
	static const struct bus_channel_handlers handlers = { .opened = on_opened,
							      .frame = on_answer,
							      .closed = on_refused };

	passage->is_reused = passage->is_sent = false;
	passage->channel = bus_transport_open(passage->owner->options.transport, &passage->to,
					      ADMIN_RELAY_SERVICE, &handlers, passage);
	if (!passage->channel)
		fail(passage, "too many channels are open");
}

void admin_relay_ask(struct admin_relay *relay, const struct node *to, enum admin_method method,
		     const char *path, const json_t *body, admin_relay_done_fn *done, void *context)
{
	struct passage *idle = method == ADMIN_GET ? find_idle(relay, &to->control) : nullptr;
	struct passage *passage = idle ? idle : create_passage(relay, on_no_answer);
	struct admin_reply error = { 0 };

	if (!passage) {
		admin_reply_error(&error, 503, "too many requests are under way: try again");
		done(context, error.status, error.json);
		json_decref(error.json);
		return;
	}
	strcpy(passage->name, to->name);
	passage->to = to->control;
	passage->is_idle = false;
	passage->is_reused = idle;
	passage->done = done;
	passage->context = context;
	passage->request = json_pack("{ss ss sO?}", "method", method_names[method], "path", path,
				     "body", body);
	start_clock(passage, ADMIN_RELAY_MS);
	passage->is_sent = idle && send_json(passage->channel, passage->request, nullptr) == 0;
	if (passage->is_sent)
		return;
	bus_channel_close(passage->channel);
	open_channel(passage);
}

/* ---- answering ---- */

static void answer(struct passage *passage)
{
	struct admin_reply *reply = &passage->reply;
	json_t *bytes = json_incref(json_object_get(reply->json, ADMIN_RELAY_BYTES));
	const bool stays_open = passage->channel && world_now_ms(passage->owner->options.world) <
							    passage->stays_until_ms;
	json_t *json = json_pack("{si sO sb}", "status", reply->status ? reply->status : 200,
				 "body", reply->json, "stays_open", stays_open);

	assert(!bytes || json_is_string(bytes));
	json_object_del(reply->json, ADMIN_RELAY_BYTES);
	/* If the answer cannot be sent, the end of the channel tells the asker. */
	passage->is_idle =
		passage->channel && send_json(passage->channel, json, bytes) == 0 && stays_open;
	json_decref(json);
	json_decref(bytes);
	if (passage->is_idle)
		clear_reply(reply);
	else
		destroy_passage(passage);
}

static void on_finished(struct admin_reply *reply)
{
	struct passage *passage = (struct passage *)reply;

	if (!reply->json)
		admin_reply_error(reply, 500, "out of memory");
	if (passage->is_handling)
		reply->is_deferred = false;
	else
		answer(passage);
}

static bool find_method(const char *name, enum admin_method *method)
{
	for (size_t i = 0; name && i < METHOD_COUNT; i++) {
		*method = (enum admin_method)i;
		if (strcmp(name, method_names[i]) == 0)
			return true;
	}
	return false;
}

/* Whether a table has a route for the request, whose handler has replied then. */
static bool serve(const struct admin_relay *relay, struct admin_request *request,
		  struct admin_reply *reply)
{
	for (uint32_t i = 0; i < relay->table_count; i++) {
		const struct relay_table *table = &relay->tables[i];
		const struct admin_route *route = admin_route_find(
			table->routes, request->method, request->path, &request->rest);

		if (!route)
			continue;
		route->handle(table->context, request, reply);
		return true;
	}
	return false;
}

static void handle(struct passage *passage, const json_t *asked)
{
	const json_t *body = json_object_get(asked, "body");
	struct admin_request request = {
		.path = json_string_value(json_object_get(asked, "path")),
		.body = json_is_object(body) ? body : NULL,
	};

	if (!request.path ||
	    !find_method(json_string_value(json_object_get(asked, "method")), &request.method) ||
	    !serve(passage->owner, &request, &passage->reply))
		admin_reply_error(
			&passage->reply, 501,
			"this node does not know the request; does it run an older version?");
}

static void on_asked(void *context, struct bus_channel *channel, const uint8_t *bytes, size_t size)
{
	struct passage *passage = context;
	json_t *asked;

	(void)channel;
	if (passage->reply.is_deferred)
		return; /* one request at a time */
	passage->is_idle = false;
	asked = json_loadb((const char *)bytes, size, JSON_REJECT_DUPLICATES, NULL);
	passage->is_handling = true;
	handle(passage, asked);
	passage->is_handling = false;
	json_decref(asked);
	if (passage->reply.is_deferred)
		return;
	if (!passage->reply.json)
		admin_reply_error(&passage->reply, 500, "out of memory");
	answer(passage);
}

/* A deferred reply keeps its passage until it is finished. */
static void give_up(struct passage *passage)
{
	if (!passage->reply.is_deferred) {
		destroy_passage(passage);
		return;
	}
	bus_channel_close(passage->channel);
	passage->channel = NULL;
}

static void on_asker_gone(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	struct passage *passage = context;

	(void)channel;
	(void)close;
	passage->channel = NULL;
	give_up(passage);
}

static void on_served_too_long(evutil_socket_t fd, short events, void *context)
{
	(void)fd;
	(void)events;
	give_up(context);
}

static enum bus_refusal accept_passage(void *context, struct bus_channel *channel,
				       const struct bus_peer *peer, char *detail)
{
	static const struct bus_channel_handlers handlers = { .frame = on_asked,
							      .closed = on_asker_gone };
	struct passage *passage = create_passage(context, on_served_too_long);

	(void)peer;
	(void)detail;
	if (!passage)
		return BUS_REFUSED_BUSY;
	passage->reply.finished = on_finished;
	passage->channel = channel;
	passage->stays_until_ms = world_now_ms(passage->owner->options.world) + REUSE_MS;
	bus_channel_set_handlers(channel, &handlers, passage);
	start_clock(passage, SERVE_MS);
	return BUS_ACCEPTED;
}

/* ---- life ---- */

int admin_relay_create(struct admin_relay **relay, const struct admin_relay_options *options)
{
	struct admin_relay *new = calloc(1, sizeof(*new));
	int result;

	if (!new)
		return -ENOMEM;
	new->options = *options;
	result = bus_transport_serve(options->transport, ADMIN_RELAY_SERVICE, accept_passage, new);
	if (result != 0) {
		free(new);
		return result;
	}
	admin_relay_add_routes(new, options->routes, options->context);
	*relay = new;
	return 0;
}

void admin_relay_add_routes(struct admin_relay *relay, const struct admin_route *routes,
			    void *context)
{
	assert(relay->table_count < ADMIN_RELAY_TABLES_MAX);
	relay->tables[relay->table_count++] = (struct relay_table){ routes, context };
}

void admin_relay_destroy(struct admin_relay *relay)
{
	if (!relay)
		return;
	while (relay->passages) {
		struct passage *passage = relay->passages;

		if (passage->done) {
			fail(passage, "this node is stopping");
		} else if (passage->reply.is_deferred) {
			give_up(passage);
			event_free(passage->clock);
			passage->clock = NULL;
			unlink_passage(passage);
		} else {
			destroy_passage(passage);
		}
	}
	free(relay);
}
