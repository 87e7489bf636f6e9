/* SPDX-License-Identifier: BSD-3-Clause */
/* From an HTTP request to the node's client and back. */
#include "controlplane/admin/routes/item_routes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/http/http_server.h"
#include "controlplane/admin/routes/item_flush.h"
#include "controlplane/admin/routes/item_http.h"
#include "dataplane/proxy/proxy.h"
#include "storage/base/bell.h"

struct item_service {
	const struct world *world;
	struct proxy_control *client;
	struct item_flushes *flushes;
	struct bell *bell;
	struct event *news; /* This watches the bell. */
	struct event *timer;
};

/* While requests are open, their repetitions and deadlines are checked at this interval. */
static constexpr struct timeval TIMER_INTERVAL = { .tv_usec = 1000 };

static_assert(PROXY_CONTROL_LARGE_MS_MAX + PROXY_TRANSFER_LAST_MS < ADMIN_TIMEOUT_S * 1000,
	      "no request waits longer for its reply than the server waits for a client");

/* An open request. */
struct item_request {
	struct admin_reply *reply;
	enum wire_opcode opcode;
	uint32_t value_size; /* without client flags */
};

/* The bell is armed before the look, so each answer is either seen by it or rings again. */
static void on_news(evutil_socket_t fd, short what, void *context)
{
	struct item_service *service = context;
	uint64_t now_ms = world_now_ms(service->world);
	bool is_open;

	(void)fd;
	if (what & EV_READ)
		bell_read(service->bell);
	bell_arm(service->bell);
	is_open = proxy_control_poll(service->client, now_ms);
	if (!item_flushes_poll(service->flushes, service->client, now_ms) && !is_open)
		event_del(service->timer);
}

struct item_service *item_service_create(struct event_base *base, const struct world *world,
					 struct proxy_control *client, struct bell *bell)
{
	struct item_service *service = calloc(1, sizeof(*service));

	if (!service)
		return NULL;
	service->world = world;
	service->bell = bell;
	service->news = event_new(base, bell->fd, EV_READ | EV_PERSIST, on_news, service);
	service->timer = event_new(base, -1, EV_PERSIST, on_news, service);
	service->flushes = item_flushes_create(proxy_control_partition_count(client),
					       proxy_control_has_slots(client));
	if (!service->news || !service->timer || !service->flushes ||
	    event_add(service->news, NULL) != 0) {
		item_service_destroy(service);
		return NULL;
	}
	service->client = client;
	bell_arm(bell);
	return service;
}

void item_service_destroy(struct item_service *service)
{
	if (!service)
		return;
	proxy_control_destroy(service->client);
	item_flushes_destroy(service->flushes);
	if (service->news)
		event_free(service->news);
	if (service->timer)
		event_free(service->timer);
	free(service);
}

static void on_answer(void *context, const struct proxy_control_answer *answer)
{
	struct item_request *request = context;

	item_http_answer(request->opcode, answer, request->reply);
	admin_reply_finish(request->reply);
	free(request);
}

static bool has_gone(void *context)
{
	const struct item_request *request = context;

	return admin_reply_is_abandoned(request->reply);
}

static int reserve(void *context, uint32_t size)
{
	const struct item_request *request = context;

	return admin_reply_reserve(request->reply, size);
}

/* An upload and a flush begin only with a poll, which runs when the handler has returned. */
static void start_polling(struct item_service *service)
{
	if (!event_pending(service->timer, EV_TIMEOUT, NULL))
		event_add(service->timer, &TIMER_INTERVAL);
	event_active(service->news, EV_TIMEOUT, 0);
}

static void send_request(struct item_service *service, const struct wire_request_op *op,
			 struct item_request *request, bool is_head)
{
	struct admin_reply *reply = request->reply;
	const struct proxy_control_caller caller = { on_answer, has_gone, request, reserve,
						     is_head };

	switch (proxy_control_send(service->client, op, world_now_ms(service->world), &caller)) {
	case 0:
		reply->is_deferred = true;
		start_polling(service);
		return;
	case -EMSGSIZE:
		item_http_too_large(request->value_size,
				    proxy_control_value_size_max(service->client, op->key_size),
				    reply);
		break;
	case -EAGAIN:
		if (!http_server_put_off(reply))
			item_http_too_many(request->opcode, reply);
		break;
	default:
		item_http_too_many(request->opcode, reply);
		break;
	}
	free(request);
}

/* Puts client flags behind the value, in a copy that the caller frees. NULL without memory. */
static uint8_t *append_client_flags(struct wire_request_op *op, uint32_t client_flags)
{
	uint8_t *value = malloc((size_t)op->value_size + WIRE_CLIENT_FLAGS_SIZE);

	if (!value)
		return NULL;
	if (op->value_size > 0)
		memcpy(value, op->value, op->value_size);
	wire_put_u32(value + op->value_size, client_flags);
	op->flags |= WIRE_CLIENT_FLAGS;
	op->value = value;
	op->value_size += WIRE_CLIENT_FLAGS_SIZE;
	return value;
}

/* An empty reply tells that memory is out. */
static void handle_item(void *context, const struct admin_request *admin_request,
			struct admin_reply *reply)
{
	struct item_request *request;
	struct wire_request_op op;
	uint32_t client_flags;
	uint8_t *copy = NULL;

	if (!item_http_read(admin_request, &op, &client_flags, reply))
		return;
	request = malloc(sizeof(*request));
	if (!request)
		return;
	*request = (struct item_request){ reply, (enum wire_opcode)op.opcode, op.value_size };
	if (client_flags != 0)
		copy = append_client_flags(&op, client_flags);
	if (client_flags == 0 || copy)
		send_request(context, &op, request, admin_request->is_head);
	else
		free(request);
	free(copy);
}

static void handle_flush(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	struct item_service *service = context;

	if (item_flushes_start(service->flushes, request, world_now_ms(service->world), reply))
		start_polling(service);
}

const struct admin_route item_routes[] = {
	{ ADMIN_GET, "/v1/items/*", handle_item },
	{ ADMIN_PUT, "/v1/items/*", handle_item },
	{ ADMIN_DELETE, "/v1/items/*", handle_item },
	{ ADMIN_GET, "/v1/items/", handle_item },
	{ ADMIN_PUT, "/v1/items/", handle_item },
	{ ADMIN_DELETE, "/v1/items/", handle_item },
	{ ADMIN_GET, NULL, NULL },
};

const struct admin_route item_order_routes[] = {
	{ ADMIN_POST, "/v1/flush", handle_flush },
	{ ADMIN_GET, NULL, NULL },
};
