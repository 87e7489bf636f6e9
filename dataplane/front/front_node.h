/* SPDX-License-Identifier: BSD-3-Clause */
/* What the fronts of a node share: limits, settings, dialects and sums. */
#ifndef DATAPLANE_FRONT_FRONT_NODE_H
#define DATAPLANE_FRONT_FRONT_NODE_H

#include "dataplane/front/front_session.h"

struct front_limits {
	uint32_t connections_max; /* of the node */
	uint32_t idle_ms;         /* after which a connection is closed; 0 = never */
	uint32_t wait_ms;         /* see struct front_host */
	uint32_t line_size_max;
	uint32_t output_size_max; /* bytes of replies that may wait for one client to read them */
	uint64_t held_size_max;   /* bytes that may wait for all clients of a worker, or of them */
	bool spares_kernel;       /* the kernel's buffers count against a limit, too */
};

/* Bytes beyond 'output_size_max', for the replies to commands that were begun when their client stopped reading. */
#define FRONT_SETTLED_SIZE (512u << 10)

/* What clients may do, and what they are told about the node. */
#define FRONT_SERVERS_SIZE 4224u
struct front_settings {
	bool forbids_flush;
	bool forbids_listing;
	bool orders_connection[FRONT_DIALECTS]; /* see front_session.h */
	bool evicts;
	bool has_tls;
	bool uses_ring;       /* See front_ring.h. */
	uint16_t port;        /* of the first address; 0 = there is none */
	uint32_t socket_mode; /* of 'path' */
	uint32_t backlog;
	char address[NODE_ADDRESS_TEXT_SIZE];
	char path[108]; /* of the first Unix socket */
	char servers
		[FRONT_SERVERS_SIZE]; /* "NAME|ADDRESS|PORT ..."; empty: the one that was asked */
};

/* What "stats reset" makes 0 beside the counters. */
enum front_sum {
	FRONT_SUM_EXPIRED = FRONT_COUNTERS_MAX,
	FRONT_SUM_EVICTED,
	FRONT_SUM_COUNT,
};

/* A connection as "stats conns" shows it. Any thread reads it; the front that has its descriptor writes it. */
#define FRONT_PEERS_MAX 4096u
struct front_peer {
	struct address_cell client;
	struct address_cell server; /* the address that it has reached; a listener has only this */
	uint64_t active_ms;         /* to a second */
};

struct front;
struct front_handshakes;
struct reclaim;

/* That a front opens for itself. */
#define FRONT_DESCRIPTORS 4u

/* What the fronts of a node share. */
struct front_node {
	struct core_shared *shared;
	struct front_limits limits;
	struct network_list networks; /* who may connect from beyond this host; empty = all */
	struct front_settings settings;
	uint64_t memory_limit_bytes; /* of items */
	const struct users *users;   /* is read under RCU; see struct front_host */
	struct reclaim *old_users;   /* the control thread's */
	const struct front_dialect *dialects[FRONT_VARIANTS]; /* NULL: it is not served */
	void *states[FRONT_DIALECTS];        /* what each of them shares among the fronts */
	struct front_handshakes *handshakes; /* NULL: no listener has TLS */
	uint32_t front_count;
	uint32_t next; /* that gets the next connection; the accepting worker's */
	_Alignas(64) uint32_t connection_count; /* now; changed by all workers */
	struct front *fronts[WORKER_COUNT_MAX];
	const struct front_host *hosts
		[WORKER_COUNT_MAX]; /* of these; other threads read their counters and refusals */
	uint64_t sums_at_reset[FRONT_SUM_COUNT];  /* naturally atomic; any front */
	struct front_peer peers[FRONT_PEERS_MAX]; /* by descriptor */
};

/* All fronts and workers of a node together, since its start. */
struct front_totals {
	uint64_t sums[FRONT_SUM_COUNT]; /* the counters of one dialect, and enum front_sum */
	uint64_t items;
	uint64_t item_bytes;
};

/* Any thread may call these two. */
void front_node_add_up(const struct front_node *node, enum front_dialect_index dialect,
		       struct front_totals *totals);
uint64_t front_node_now_ms(const struct front_node *node);

#endif
