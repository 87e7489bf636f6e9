/* SPDX-License-Identifier: BSD-3-Clause */
/* One worker with keys and a session, and requests for it. The same source is compiled against the last release, too. */
#ifndef TESTS_BENCH_BENCH_NODE_H
#define TESTS_BENCH_BENCH_NODE_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

#define BENCH_SERVER_IPV4 0x0a4d0001u
#define BENCH_CLIENT_IPV4 0x0a4d0002u
#define BENCH_BURST 32u

struct core;
struct port;

/* What a program needs of a node, whichever release it is of. */
struct bench_node {
	const char *name; /* at most 10 characters, unique in the process */
	uint64_t keys;
	bool is_mixed;     /* keys have 20 to 44 bytes, values 16 to 160, and items expire */
	uint32_t arriving; /* items for begin_arrival(); the first table has no room for them */
	struct port *port; /* NULL: bursts come by turn() */
	uint8_t client_mac[6];
	uint32_t worker; /* its number; 0 unless bench_workers_start() made it */

	/* Filled by start(). */
	uint8_t mac[6];
	struct core *core;
	struct grace_period *period;
	struct item_memory *memory;
	uint32_t session_id;
	uint64_t token;
	uint32_t sequence;
	uint64_t random;
	struct partition_command *arrival;
};

/* The only symbol that is left of the release's copy of this module and of all that it calls. */
struct bench_node_calls {
	/* Makes the worker, and stores its keys: 16 bytes, with values of 32, unless they are mixed. */
	void (*start)(struct bench_node *node);
	/* A turn without a port: the answers stand in the mbufs. Returns how many operations were answered OK. */
	uint32_t (*turn)(struct bench_node *node, struct rte_mbuf **mbufs);
	/* For a node without other threads: a millisecond passes, and a grace period. */
	void (*pass_time)(struct bench_node *node);
	/* Gives the worker the commands of a move into a partition that gets no requests. */
	void (*begin_arrival)(struct bench_node *node);
	/* A turn with 'count' requests, which may be 0, and with the worker's share of the move. The time since the last one does not count. */
	uint32_t (*turn_beside_move)(struct bench_node *node, struct rte_mbuf **mbufs,
				     uint32_t count, uint64_t now_tsc);
	/* Whether no items are arriving, and the index has one table. */
	bool (*has_arrived)(const struct bench_node *node);
};

extern const struct bench_node_calls bench_node_calls;

/* A datagram of 'op_count' GETs or SETs. */
struct bench_request {
	uint8_t opcode;
	uint32_t op_count;
};

/* Writes its frame into the mbuf. bench_node_renew() makes it one that can be sent. */
void bench_node_write(const struct bench_node *node, struct bench_request request,
		      struct rte_mbuf *mbuf);

/* Gives the frame the next sequence and new random keys. */
void bench_node_renew(struct bench_node *node, struct bench_request request, uint8_t *frame);

/* Writes a frame that can be sent, with the node's sizes. It has random keys, or those from number '*next_key' on if that is not NULL. */
void bench_node_ask(struct bench_node *node, struct bench_request request, uint64_t *next_key,
		    struct rte_mbuf *mbuf);

/* Makes 'count' workers of one node, each with a session and with room for workers[0].keys keys. They have no keys yet. */
void bench_workers_start(struct bench_node *workers, uint32_t count);

/* Writes a request for key number 'key' into the mbuf. It goes to the UDP port of the worker that owns the key. */
void bench_workers_write(struct bench_node *workers, uint8_t opcode, uint64_t key,
			 struct rte_mbuf *mbuf);

/* BENCH_BURST mbufs of no pool, always the same: nobody may free them. */
struct rte_mbuf **bench_burst(void);

/* What testpmd's 5tswap does. */
void bench_echo(struct rte_mbuf *mbuf);

__attribute__((noreturn)) void bench_fail(const char *what);

#endif
