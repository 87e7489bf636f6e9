/* SPDX-License-Identifier: BSD-3-Clause */
/* One route for each courier; a bell tells the control thread when there is something to look at. */
#include "controlplane/sync/courier_pool.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

/*      FREE ---> OPENING ---> OPENED ---> CARRYING
 *       ^           |            |           |
 *       |           +------------+-----------+---> ENDED: until the courier has let go, no job uses it, and a pause is over
 *       +--------------------------------------------+
 */
enum route_state {
	COURIER_FREE,
	COURIER_OPENING,  /* the control thread has the channel */
	COURIER_OPENED,   /* likewise; it is handed over outside of its handlers */
	COURIER_CARRYING, /* the courier has it */
	COURIER_ENDED,
};

struct courier_route {
	struct courier_pool *pool;
	struct courier *courier; /* NULL: not started yet */
	enum route_state state;
	uint64_t node;
	bool is_outgoing;
	struct bus_channel *channel; /* while the control thread has it */
	uint64_t key_serial;         /* of the courier's keys */
	uint32_t job_count;
	uint64_t used_ms;
	uint64_t free_at_ms; /* once it has ended */
};

struct courier_pool {
	struct courier_pool_options options;
	int bell;
	struct event *rung;
	struct courier_route routes[COURIER_COUNT_MAX];
};

static uint64_t now_of(const struct courier_pool *pool)
{
	return world_now_ms(pool->options.world);
}

/* ---- a route's channel ---- */

static bool is_paused(const struct courier_pool *pool, uint64_t node)
{
	for (uint32_t i = 0; i < pool->options.count; i++) {
		const struct courier_route *route = &pool->routes[i];

		if (route->state == COURIER_ENDED && route->node == node &&
		    now_of(pool) < route->free_at_ms)
			return true;
	}
	return false;
}

/* No other channel to its node is opened for 'pause_ms'. One route is enough to remember that. */
static void end(struct courier_route *route, uint32_t pause_ms)
{
	if (route->state == COURIER_FREE || route->state == COURIER_ENDED)
		return;
	if (route->state == COURIER_CARRYING)
		courier_close_channel(route->courier);
	bus_channel_close(route->channel);
	route->channel = NULL;
	if (!route->is_outgoing || is_paused(route->pool, route->node))
		pause_ms = 0;
	route->state = COURIER_ENDED;
	route->free_at_ms = now_of(route->pool) + pause_ms;
	eventfd_write(route->pool->bell, 1);
}

static void on_opened(void *context, struct bus_channel *channel)
{
	struct courier_route *route = context;

	(void)channel;
	route->state = COURIER_OPENED;
	eventfd_write(route->pool->bell, 1);
}

/* The first frame shows that the other side has the answer. */
static void on_frame(void *context, struct bus_channel *channel, const uint8_t *bytes, size_t size)
{
	struct courier_route *route = context;
	const struct sync_links_host *host = &route->pool->options.host;

	on_opened(route, channel);
	host->frame(host->context, route->node, bytes, size);
}

static void on_closed(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	struct courier_route *route = context;

	(void)channel;
	(void)close;
	route->channel = NULL;
	end(route, COURIER_IDLE_MS);
}

static const struct bus_channel_handlers handlers = { .opened = on_opened,
						      .frame = on_frame,
						      .closed = on_closed };

static void hand_over(struct courier_route *route)
{
	struct bus_transport *transport = route->pool->options.transport;
	struct bus_crypto *crypto = bus_transport_create_crypto(transport);

	if (!crypto) {
		end(route, COURIER_IDLE_MS);
		return;
	}
	bus_channel_detach(route->channel);
	courier_take_channel(route->courier, route->channel, crypto);
	route->channel = NULL;
	route->key_serial = bus_transport_key_serial(transport);
	route->state = COURIER_CARRYING;
}

/* Passes one frame on, so that messages of the sync link do not wait for all of them. False: there was none. */
static bool deliver(struct courier_route *route)
{
	const struct sync_links_host *host = &route->pool->options.host;
	struct courier_frame *frame = route->courier ? courier_take_frame(route->courier) : NULL;

	if (!frame)
		return false;
	host->frame(host->context, route->node, frame->bytes, frame->size);
	free(frame);
	return true;
}

/* Returns whether there may be more to do. */
static bool look_after(struct courier_route *route)
{
	bool has_channel;

	if (route->state == COURIER_OPENED)
		hand_over(route);
	/* First: once the channel has ended, all its frames are in the list. */
	has_channel = route->courier && courier_has_channel(route->courier);
	if (deliver(route))
		return true;
	if (route->state == COURIER_CARRYING && !has_channel)
		end(route, COURIER_IDLE_MS);
	else if (route->state == COURIER_ENDED && !has_channel && route->job_count == 0 &&
		 now_of(route->pool) >= route->free_at_ms)
		route->state = COURIER_FREE;
	return false;
}

static void on_rung(evutil_socket_t fd, short events, void *context)
{
	struct courier_pool *pool = context;
	bool has_more = false;
	eventfd_t rings;

	(void)events;
	eventfd_read(fd, &rings);
	for (uint32_t i = 0; i < pool->options.count; i++)
		has_more |= look_after(&pool->routes[i]);
	if (has_more)
		eventfd_write(fd, 1);
	pool->options.wake(pool->options.host.context);
}

/* ---- who gets a courier ---- */

/* Sets a free route aside for 'node'; NULL: there is none, or no thread for it. */
static struct courier_route *begin(struct courier_pool *pool, uint64_t node, bool is_outgoing)
{
	for (uint32_t i = 0; i < pool->options.count; i++) {
		struct courier_route *route = &pool->routes[i];

		if (route->state != COURIER_FREE)
			continue;
		if (!route->courier)
			route->courier = courier_create(pool->options.dataplane, pool->bell);
		if (!route->courier)
			return NULL;
		route->state = COURIER_OPENING;
		route->node = node;
		route->is_outgoing = is_outgoing;
		route->used_ms = now_of(pool);
		return route;
	}
	return NULL;
}

static enum bus_refusal accept_route(void *context, struct bus_channel *channel,
				     const struct bus_peer *peer, char *detail)
{
	struct courier_route *route = begin(context, peer->id, false);

	(void)detail;
	if (!route)
		return BUS_REFUSED_BUSY;
	route->channel = channel;
	bus_channel_set_handlers(channel, &handlers, route);
	return BUS_ACCEPTED;
}

static struct courier_route *open_route(struct courier_pool *pool, uint64_t node)
{
	const struct sync_links_host *host = &pool->options.host;
	struct courier_route *route = NULL;
	struct node_address address;

	if (host->find_address(host->context, node, &address))
		route = begin(pool, node, true);
	if (!route)
		return NULL;
	route->channel = bus_transport_open(pool->options.transport, &address, COURIER_POOL_SERVICE,
					    &handlers, route);
	if (!route->channel)
		end(route, COURIER_IDLE_MS);
	return route->channel ? route : NULL;
}

/* A courier for each job while there are any; then jobs share those that go to their node. */
struct courier_route *courier_pool_acquire(struct courier_pool *pool, uint64_t node)
{
	struct courier_route *best = NULL, *opened = NULL;

	for (uint32_t i = 0; i < pool->options.count; i++) {
		struct courier_route *route = &pool->routes[i];

		if (route->state == COURIER_FREE || route->state == COURIER_ENDED ||
		    !route->is_outgoing || route->node != node)
			continue;
		if (!best || route->job_count < best->job_count)
			best = route;
	}
	if (!is_paused(pool, node) && (!best || best->job_count > 0))
		opened = open_route(pool, node);
	best = opened ? opened : best;
	if (best)
		best->job_count++;
	return best;
}

void courier_route_release(struct courier_route *route)
{
	assert(route->job_count > 0);
	route->job_count--;
	route->used_ms = now_of(route->pool);
}

struct courier *courier_route_courier(const struct courier_route *route)
{
	return route->state == COURIER_CARRYING ? route->courier : NULL;
}

bool courier_route_is_broken(const struct courier_route *route)
{
	return route->state == COURIER_ENDED;
}

void courier_pool_reset(struct courier_pool *pool, uint64_t node)
{
	for (uint32_t i = 0; i < pool->options.count; i++) {
		if (pool->routes[i].node == node)
			end(&pool->routes[i], 0);
	}
}

void courier_pool_tick(struct courier_pool *pool)
{
	struct bus_transport *transport = pool->options.transport;
	struct bus_channel_counters counters = { 0 };

	for (uint32_t i = 0; i < pool->options.count; i++) {
		struct courier_route *route = &pool->routes[i];
		bool is_idle = route->is_outgoing && route->job_count == 0 &&
			       now_of(pool) - route->used_ms >= COURIER_IDLE_MS;

		if (route->courier)
			courier_take_counts(route->courier, &counters);
		if (is_idle || (route->state == COURIER_CARRYING &&
				route->key_serial != bus_transport_key_serial(transport)))
			end(route, 0);
		if (route->state == COURIER_ENDED)
			eventfd_write(pool->bell, 1);
	}
	bus_transport_count_bytes(transport, &counters);
}

uint64_t courier_pool_cpu_us(const struct courier_pool *pool)
{
	uint64_t cpu_us = 0;

	for (uint32_t i = 0; i < pool->options.count; i++)
		cpu_us += pool->routes[i].courier ? courier_cpu_us(pool->routes[i].courier) : 0;
	return cpu_us;
}

/* ---- life ---- */

int courier_pool_create(struct courier_pool **pool, const struct courier_pool_options *options)
{
	struct courier_pool *new = calloc(1, sizeof(*new));

	assert(options->count >= 1 && options->count <= COURIER_COUNT_MAX);
	if (!new)
		return -ENOMEM;
	new->options = *options;
	for (uint32_t i = 0; i < options->count; i++)
		new->routes[i].pool = new;
	new->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (new->bell >= 0)
		new->rung = event_new(options->base, new->bell, EV_READ | EV_PERSIST, on_rung, new);
	if (!new->rung || event_add(new->rung, NULL) != 0 ||
	    bus_transport_serve(options->transport, COURIER_POOL_SERVICE, accept_route, new) != 0) {
		courier_pool_destroy(new);
		return -ENOMEM;
	}
	*pool = new;
	return 0;
}

void courier_pool_destroy(struct courier_pool *pool)
{
	if (!pool)
		return;
	for (uint32_t i = 0; i < pool->options.count; i++) {
		bus_channel_close(pool->routes[i].channel);
		courier_destroy(pool->routes[i].courier);
	}
	if (pool->rung)
		event_free(pool->rung);
	if (pool->bell >= 0)
		close(pool->bell);
	free(pool);
}
