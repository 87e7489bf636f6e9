/* SPDX-License-Identifier: BSD-3-Clause */
/* The connections of one core: sockets in, sockets out. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_FRONT_H
#define DATAPLANE_MEMCACHED_MEMCACHED_FRONT_H

#include "dataplane/memcached/memcached_session.h"
#include "dataplane/worker/core_bell.h"

struct memcached_limits {
	uint32_t connections_max; /* of the node */
	uint32_t idle_ms;         /* after which a connection is closed; 0 = never */
	uint32_t line_size_max;
	uint32_t output_size_max; /* bytes of replies that may wait for one client to read them */
	uint64_t held_size_max;   /* bytes that may wait for all clients of a worker, or of them */
};

/* Who may connect from beyond this host; all may where 'count' is 0. */
#define MEMCACHED_NETWORKS_MAX 16u
struct memcached_networks {
	uint32_t count;
	struct memcached_network {
		uint32_t ipv4; /* host byte order */
		uint32_t mask;
	} items[MEMCACHED_NETWORKS_MAX];
};

struct memcached_front;

/* That a front opens for itself. */
#define MEMCACHED_FRONT_DESCRIPTORS 4u

/* What the fronts of a node share. */
struct memcached_node {
	struct core_shared *shared;
	struct memcached_limits limits;
	struct memcached_networks networks;
	uint64_t memory_limit_bytes;         /* of items */
	const struct memcached_users *users; /* any thread; see memcached_host */
	uint32_t front_count;
	uint32_t next; /* that gets the next connection; the accepting worker's */
	_Alignas(64) uint32_t connection_count; /* now; changed by all workers */
	struct memcached_front *fronts[WORKER_COUNT_MAX];
	struct core_bell bells[WORKER_COUNT_MAX]; /* of workers that sleep and have no front */
};

/* Makes the node's next front, as the guest of 'core'. 0 or -errno. */
int memcached_front_create(struct memcached_node *node, struct core *core);
/* Closes its connections. The core does not run. Accepts NULL. */
void memcached_front_destroy(struct memcached_front *front);

/* Accepts what connects to the listening socket 'fd', which stays the caller's, and deals it out to all workers. Any thread. 0 or -errno. */
int memcached_front_listen(struct memcached_front *front, int fd);

const struct memcached_counters *memcached_front_counters(const struct memcached_front *front);

/* Writes what "stats ARGUMENT" answers; see struct memcached_host. */
uint8_t *memcached_stats_write(const struct memcached_node *node, const char *argument,
			       uint8_t *at);

#endif
