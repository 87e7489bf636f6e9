/* SPDX-License-Identifier: BSD-3-Clause */
/* The connections of one core: sockets in, sockets out. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_FRONT_H
#define DATAPLANE_MEMCACHED_MEMCACHED_FRONT_H

#include "dataplane/memcached/memcached_session.h"

struct memcached_limits {
	uint32_t connections_max; /* of the node */
	uint32_t idle_ms;         /* after which a connection is closed; 0 = never */
	uint32_t line_size_max;
	uint32_t output_size_max; /* bytes of replies that may wait for one client to read them */
	uint64_t held_size_max;   /* bytes that may wait for all clients of a worker, or of them */
	bool spares_kernel;       /* the kernel's buffers count against a limit, too */
};

/* Bytes beyond 'output_size_max', for the replies to commands that were begun when their client stopped reading. */
#define MEMCACHED_SETTLED_SIZE (512u << 10)

/* Who may connect from beyond this host; all may where 'count' is 0. */
#define MEMCACHED_NETWORKS_MAX 16u
struct memcached_networks {
	uint32_t count;
	struct memcached_network {
		uint32_t ipv4; /* host byte order */
		uint32_t mask;
	} items[MEMCACHED_NETWORKS_MAX];
};

/* What clients may do, and what they are told about the node. */
#define MEMCACHED_SERVERS_SIZE 1280u
struct memcached_settings {
	bool forbids_flush;
	bool forbids_listing;
	bool evicts;
	uint16_t port;        /* of the first address; 0 = there is none */
	uint32_t socket_mode; /* of 'path' */
	uint32_t backlog;
	char address[16];
	char path[108]; /* of the first Unix socket */
	char servers
		[MEMCACHED_SERVERS_SIZE]; /* "NAME|ADDRESS|PORT ..."; empty: the one that was asked */
};

/* What "stats reset" makes 0 beside the counters. */
enum memcached_sum {
	MEMCACHED_SUM_EXPIRED = MEMCACHED_COUNTER_COUNT,
	MEMCACHED_SUM_EVICTED,
	MEMCACHED_SUM_COUNT,
};

/* A connection as "stats conns" shows it. Naturally atomic; written by the front that has its descriptor. */
#define MEMCACHED_PEERS_MAX 4096u
struct memcached_peer {
	uint64_t client;    /* 0 = none */
	uint64_t active_ms; /* to a second */
};

struct memcached_front;

/* That a front opens for itself. */
#define MEMCACHED_FRONT_DESCRIPTORS 3u

/* What the fronts of a node share. */
struct memcached_node {
	struct core_shared *shared;
	struct memcached_limits limits;
	struct memcached_networks networks;
	struct memcached_settings settings;
	uint64_t memory_limit_bytes;         /* of items */
	const struct memcached_users *users; /* any thread; see memcached_host */
	uint32_t front_count;
	uint32_t next; /* that gets the next connection; the accepting worker's */
	_Alignas(64) uint32_t connection_count; /* now; changed by all workers */
	struct memcached_front *fronts[WORKER_COUNT_MAX];
	uint64_t sums_at_reset[MEMCACHED_SUM_COUNT];      /* naturally atomic; any front */
	struct memcached_peer peers[MEMCACHED_PEERS_MAX]; /* by descriptor */
};

/* Makes the node's next front, as the guest of 'core'. 0 or -errno. */
int memcached_front_create(struct memcached_node *node, struct core *core);
/* Closes its connections. The core does not run. Accepts NULL. */
void memcached_front_destroy(struct memcached_front *front);

/* Accepts what connects to the listening socket 'fd', which stays the caller's, and deals it out to all workers. Any thread. 0 or -errno. */
int memcached_front_listen(struct memcached_front *front, int fd);

const struct memcached_counters *memcached_front_counters(const struct memcached_front *front);

/* MEMCACHED_REFUSAL_KINDS of them. */
const struct memcached_refusal *memcached_front_refusals(const struct memcached_front *front);

/* Writes what "stats ARGUMENT" answers; see struct memcached_host. */
uint8_t *memcached_stats_write(struct memcached_node *node, const char *argument, uint8_t *at);

/* The same for "config get cluster", asked at the address 'asked', which has the form of a client's. */
uint8_t *memcached_servers_write(const struct memcached_node *node, uint64_t asked, uint8_t *at);

#endif
