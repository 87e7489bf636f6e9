/* SPDX-License-Identifier: BSD-3-Clause */
/* What workers share: cache lines that move between them for each operation, by access_trace.h.
 *
 * Two workers of one node take turns in one thread, whole turns of the polling loop with 32 datagrams each. The port hands out buffers that
 * stay with their worker, and takes them back from whoever transmits: so neither the device nor DPDK's pool of buffers is in the result,
 * both of which have a queue or a cache for each worker.
 *
 * Exits 1 when a worker that serves its own keys takes more than LIMIT lines from others for each operation.
 */
#include <rte_cycles.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <urcu-qsbr.h>

#include "dataplane/wire/wire_partition.h"
#include "dataplane/worker/core_loop.h"
#include "tests/bench/access_trace.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_node.h"
#include "tests/unit/unit_session.h"

#define WORKERS 2u
#define CONTROL 2u /* the thread that counts grace periods */
#define KEYS 4096u
#define TURNS 400u
#define TURNS_PER_PERIOD 50u
#define FRAMES PORT_BURST_MAX
#define LIMIT 0.05

/* One worker's queue: what comes next, and buffers for it. */
struct queue {
	struct rte_mbuf *ready[FRAMES];
	uint32_t ready_count;
	struct rte_mbuf *free[4 * FRAMES];
	uint32_t free_count;
};

static struct bench {
	struct unit_node node;
	struct unit_client clients[WORKERS];
	struct port port;
	struct queue queues[WORKERS];
	uint64_t random;
	uint64_t answers;
} bench;

__attribute__((noreturn)) static void fail(const char *what)
{
	fprintf(stderr, "bench_sharing: %s\n", what);
	exit(EXIT_FAILURE);
}

/* ---- the port ---- */

uint16_t __wrap_port_datagrams_receive(struct port_datagrams *datagrams, uint16_t queue,
				       struct rte_mbuf **mbufs, uint16_t count);
uint16_t __wrap_port_datagrams_transmit(struct port_datagrams *datagrams, uint16_t queue,
					struct rte_mbuf **mbufs, uint16_t count);

uint16_t __wrap_port_datagrams_receive(struct port_datagrams *datagrams, uint16_t queue,
				       struct rte_mbuf **mbufs, uint16_t count)
{
	struct queue *from = &bench.queues[queue];
	uint32_t ready = from->ready_count;

	(void)datagrams;
	if (ready > count)
		fail("a burst is larger than was asked for");
	for (uint32_t i = 0; i < ready; i++)
		mbufs[i] = from->ready[i];
	from->ready_count = 0;
	return (uint16_t)ready;
}

/* Buffers go back to the worker whose pool they are of. */
uint16_t __wrap_port_datagrams_transmit(struct port_datagrams *datagrams, uint16_t queue,
					struct rte_mbuf **mbufs, uint16_t count)
{
	(void)datagrams;
	(void)queue;
	for (uint16_t i = 0; i < count; i++) {
		struct queue *owner = &bench.queues[mbufs[i]->port];

		owner->free[owner->free_count++] = mbufs[i];
	}
	bench.answers += count;
	return count;
}

/* ---- requests ---- */

static uint64_t next_random(void)
{
	bench.random ^= bench.random << 13;
	bench.random ^= bench.random >> 7;
	bench.random ^= bench.random << 17;
	return bench.random;
}

/* A key that 'worker' owns. */
static void choose_key(char key[17], uint32_t worker)
{
	const struct core_shared *shared = bench.node.shared;

	do
		snprintf(key, 17, "key of %09u", (unsigned)(next_random() % KEYS));
	while (shared->worker_of[wire_partition_of((const uint8_t *)key, 16,
						   shared->partition_count)] != worker);
}

static void write_request(struct rte_mbuf *mbuf, uint32_t worker, uint8_t opcode, uint32_t owner)
{
	struct unit_datagram datagram;
	struct wire_request_op op;
	char key[17];

	choose_key(key, owner);
	op = unit_operation(opcode, key,
			    opcode == WIRE_SET ? "0123456789abcdef0123456789abcdef" : NULL);
	unit_request_begin(&datagram, &bench.clients[worker]);
	unit_request_add(&datagram, &op);
	rte_pktmbuf_reset(mbuf);
	mbuf->port = (uint16_t)worker;
	mbuf->data_len = (uint16_t)unit_frame(rte_pktmbuf_mtod(mbuf, uint8_t *),
					      &bench.clients[worker], worker, &datagram);
	mbuf->pkt_len = mbuf->data_len;
}

/* A turn of 'worker' with a burst of requests for keys of 'owner'. */
static void turn(uint32_t worker, uint8_t opcode, uint32_t owner)
{
	struct queue *queue = &bench.queues[worker];

	while (queue->ready_count < FRAMES) {
		struct rte_mbuf *mbuf = queue->free[--queue->free_count];

		write_request(mbuf, worker, opcode, owner);
		queue->ready[queue->ready_count++] = mbuf;
	}
	access_trace_begin(worker);
	core_turn(bench.node.cores[worker]);
	access_trace_end();
}

/* What grace_thread.c does, a thousand times a second. */
static void pass_period(void)
{
	struct grace_period *period = bench.node.period;

	access_trace_begin(CONTROL);
	access_trace_note(&period->started, true);
	access_trace_note(&period->wanted, false);
	access_trace_end();
	period->started++;
	period->completed = period->started;
	rcu_quiescent_state();
}

static void run(uint8_t opcode, bool is_own, uint32_t turns)
{
	for (uint32_t i = 0; i < turns; i++) {
		for (uint32_t worker = 0; worker < WORKERS; worker++)
			turn(worker, opcode, is_own ? worker : (worker + 1) % WORKERS);
		if (i % TURNS_PER_PERIOD == 0)
			pass_period();
	}
}

/* Lines that move for each operation. */
static double measure(const char *name, uint8_t opcode, bool is_own)
{
	uint64_t operations = UINT64_C(1) * TURNS * WORKERS * FRAMES;
	uint64_t answers;
	double moves;

	run(opcode, is_own, TURNS);
	access_trace_reset();
	answers = bench.answers;
	run(opcode, is_own, TURNS);
	if (bench.answers - answers < operations / 2)
		fail("requests were not answered");
	moves = (double)access_trace_moves() / (double)operations;
	printf("%-32s %7.3f lines moved between workers for each operation\n", name, moves);
	access_trace_print(stdout, operations);
	return moves;
}

/* ---- the node ---- */

static void create_port(void)
{
	bench.port.queues = WORKERS;
	bench.port.transmit_queues = WORKERS;
	bench.port.datagrams = (struct port_datagrams *)&bench; /* only handed back to us */
	bench.port.pool = bench.node.shared->pool;
	bench.node.shared->port = &bench.port;
}

static void create_buffers(uint32_t worker)
{
	struct queue *queue = &bench.queues[worker];

	queue->free_count = 4 * FRAMES;
	if (rte_pktmbuf_alloc_bulk(bench.node.shared->pool, queue->free, queue->free_count) < 0)
		fail("no buffers");
	for (uint32_t i = 0; i < queue->free_count; i++)
		queue->free[i]->port = (uint16_t)worker;
}

/* Grants a session without packets. */
static void open_session(struct core *core, struct unit_client *client)
{
	struct session_greeting greeting = { .ipv4 = UNIT_NODE_IPV4 + 9,
					     .port = 4000,
					     .client_nonce = 1 };
	struct session_answer answer = { 0 };

	session_hello(core->sessions, &greeting, core->now_ms, &answer);
	greeting.challenge = answer.challenge;
	if (session_hello(core->sessions, &greeting, core->now_ms, &answer) != SESSION_GRANTED)
		fail("no session");
	*client = (struct unit_client){ .ipv4 = greeting.ipv4,
					.port = greeting.port,
					.session_id = answer.session_id,
					.token = answer.token };
}

static void create(void)
{
	const struct unit_node_options options = { .worker_count = WORKERS };
	uint64_t epoch_ns = core_clock_epoch();

	unit_node_create(&bench.node, &options);
	bench.random = 88172645463325252u;
	for (uint32_t i = 0; i < WORKERS; i++) {
		struct core *core = bench.node.cores[i];

		core_clock_init(&core->clock, CLOCK_MONOTONIC, epoch_ns, rte_rdtsc(),
				rte_get_tsc_hz());
		core->now_ms = core_clock_now_ms(&core->clock, rte_rdtsc());
		open_session(core, &bench.clients[i]);
	}
	for (uint32_t i = 0; i < WORKERS; i++)
		create_buffers(i);
	create_port();
}

int main(void)
{
	double own_get, own_set;

	unit_eal_init();
	create();
	run(WIRE_SET, true, 20 * TURNS); /* every key is there */
	own_get = measure("GET of the worker's own keys", WIRE_GET, true);
	own_set = measure("SET of the worker's own keys", WIRE_SET, true);
	measure("GET of another worker's keys", WIRE_GET, false);
	measure("SET of another worker's keys", WIRE_SET, false);
	return own_get > LIMIT || own_set > LIMIT ? EXIT_FAILURE : EXIT_SUCCESS;
}
