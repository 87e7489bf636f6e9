/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's couriers: which of them carries batches to or from which other node. */
#ifndef CONTROLPLANE_SYNC_COURIER_POOL_H
#define CONTROLPLANE_SYNC_COURIER_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/bus/bus_transport.h"
#include "controlplane/sync/courier.h"
#include "controlplane/sync/sync_links.h"

#define COURIER_POOL_SERVICE "batches"
#define COURIER_COUNT_MAX 8u
/* A channel that no job has used for so long is closed. After one was refused or has broken, none is opened to that node for as long. */
#define COURIER_IDLE_MS 2000u

struct courier_pool_options {
	uint32_t count; /* 1..COURIER_COUNT_MAX; each thread starts when it is first needed */
	struct event_base *base;
	struct bus_transport *transport; /* destroyed later, and handles no event in between */
	struct dataplane *dataplane;
	const struct world *world;
	struct sync_links_host host; /* 'connected' is not called */
	void (*wake)(
		void *context); /* with the host's context: a call is done, or a channel has opened */
};

/* The control thread opens and accepts each channel, then hands it to a courier. Only batches of scans go that way, in one direction;
 * new writes and all messages stay on the sync link, so they never queue behind a batch. A node that has no free courier, or is of a release
 * without any, refuses the channel. Then the job goes on without one, as it does when the channel breaks.
 *
 * Thread safety: none; the control thread owns it.
 */
struct courier_pool;

/* A courier and the node that it serves. */
struct courier_route;

/* 0 or -errno. */
int courier_pool_create(struct courier_pool **pool, const struct courier_pool_options *options);
/* Before what calls point to is freed. Accepts NULL. */
void courier_pool_destroy(struct courier_pool *pool);

/* A route to 'node' for one more job; NULL: there is none. */
struct courier_route *courier_pool_acquire(struct courier_pool *pool, uint64_t node);
/* When the job's calls are done. */
void courier_route_release(struct courier_route *route);

/* NULL while its channel opens, and when it is broken. */
struct courier *courier_route_courier(const struct courier_route *route);
bool courier_route_is_broken(const struct courier_route *route);

/* Ends the channels to and from a node that is dead, or lives anew. */
void courier_pool_reset(struct courier_pool *pool, uint64_t node);

/* Closes what is idle or has outdated keys; called every 100 ms or so. */
void courier_pool_tick(struct courier_pool *pool);

/* Of all couriers so far. */
uint64_t courier_pool_cpu_us(const struct courier_pool *pool);

#endif
