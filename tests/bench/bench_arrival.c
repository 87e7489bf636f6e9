/* SPDX-License-Identifier: BSD-3-Clause */
/* Single requests come at random times into a queue without a limit. Time is virtual: only the worker's own turns advance it. A twin of the
 * worker, which gets no items, measures the peak again and again, so that the load follows the pace of the machine.
 */
#include "tests/bench/bench_arrival.h"

#include <math.h>
#include <rte_cycles.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "dataplane/core/core_state.h"
#include "dataplane/wire/wire_format.h"
#include "storage/base/prng.h"
#include "tests/bench/bench_median.h"

#define PEAK_SHARE 0.8
#define REQUESTS_PER_SET 20u
#define REQUESTS_PER_PEAK 4096u
#define PEAK_BURSTS 9u
#define REQUESTS_BEFORE 400000u
#define RESIZE_MS_MAX 200000u
#define WAIT_US_MAX 4000000u
/* After a longer turn the kernel is asked whether the thread has lost its CPU. */
#define TURN_US_USUAL 30

/* Times are virtual microseconds. */
struct queue {
	const struct bench_node_calls *calls;
	struct bench_node node;
	struct bench_node twin;
	struct prng random;
	double now;
	double next_request;
	double next_tick;
	double mean_gap;
	double last_turn;
	long switches;
	double cpu_us; /* of the thread, at the last look */
	uint64_t served;
	uint64_t next_peak; /* by 'served' */
	uint32_t *waits;    /* requests, by microseconds */
};

static double us_since(uint64_t tsc)
{
	return (double)(rte_rdtsc() - tsc) * 1e6 / (double)rte_get_tsc_hz();
}

/* Whether another thread had the CPU since the last look, or the host had it during a turn that 'took' so long. */
static bool has_lost_cpu(struct queue *queue, double took)
{
	const long switches = queue->switches;
	const double cpu_us = queue->cpu_us;
	struct timespec used;
	struct rusage usage;

	getrusage(RUSAGE_THREAD, &usage);
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
	queue->switches = usage.ru_nivcsw;
	queue->cpu_us = (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
	return queue->switches != switches || queue->cpu_us - cpu_us < took;
}

static void write_request(struct queue *queue, struct bench_node *node, struct rte_mbuf *mbuf)
{
	bool is_set = prng_next(&queue->random) % REQUESTS_PER_SET == 0;

	bench_node_ask(node, (struct bench_request){ is_set ? WIRE_SET : WIRE_GET, 1 }, NULL, mbuf);
}

static void measure_peak(struct queue *queue, struct rte_mbuf **mbufs)
{
	double bursts[PEAK_BURSTS];

	for (uint32_t burst = 0; burst < PEAK_BURSTS; burst++) {
		uint64_t start;

		for (uint32_t i = 0; i < BENCH_BURST; i++)
			write_request(queue, &queue->twin, mbufs[i]);
		start = rte_rdtsc();
		queue->calls->turn(&queue->twin, mbufs);
		bursts[burst] = us_since(start);
	}
	queue->calls->pass_time(&queue->twin);
	queue->mean_gap = bench_median(bursts, PEAK_BURSTS) / BENCH_BURST / PEAK_SHARE;
	queue->next_peak = queue->served + REQUESTS_PER_PEAK;
}

/* A turn in which the thread has lost its CPU counts as the one before it. */
static void run_turn(struct queue *queue, struct rte_mbuf **mbufs)
{
	double planned[BENCH_BURST], took;
	uint32_t count = 0;
	uint64_t start;

	for (; count < BENCH_BURST && queue->next_request <= queue->now; count++) {
		write_request(queue, &queue->node, mbufs[count]);
		planned[count] = queue->next_request;
		queue->next_request -= queue->mean_gap *
				       log((double)(prng_next(&queue->random) >> 11 | 1) * 0x1p-53);
	}
	start = rte_rdtsc();
	if (queue->calls->turn_beside_move(&queue->node, mbufs, count, start) != count)
		bench_fail("an operation was not answered OK");
	took = (double)(rte_rdtsc() - start) * 1e6 / (double)rte_get_tsc_hz();
	if (took < TURN_US_USUAL || !has_lost_cpu(queue, took))
		queue->last_turn = took;
	queue->now += queue->last_turn;
	for (uint32_t i = 0; i < count; i++)
		queue->waits[(uint32_t)fmin(queue->now - planned[i], WAIT_US_MAX)]++;
	queue->served += count;
}

/* Serves at least 'count' requests, and goes on until all items have arrived and the index has grown. Returns their p99. */
static uint32_t serve(struct queue *queue, uint64_t count)
{
	struct rte_mbuf **mbufs = bench_burst();
	bool is_over = false;
	uint32_t p99_us = 0;

	queue->now = queue->next_request = queue->next_tick = 0;
	queue->served = queue->next_peak = 0;
	queue->waits = calloc(WAIT_US_MAX + 1, sizeof(*queue->waits));
	if (!queue->waits)
		bench_fail("no memory");
	while (!is_over) {
		if (queue->served >= queue->next_peak)
			measure_peak(queue, mbufs);
		run_turn(queue, mbufs);
		if (queue->now < queue->next_tick)
			continue;
		queue->next_tick = queue->now + 1000;
		queue->calls->pass_time(&queue->node);
		is_over = queue->served >= count && queue->calls->has_arrived(&queue->node);
		has_lost_cpu(queue, 0);
	}
	for (uint64_t seen = 0; seen * 100 < queue->served * 99; p99_us++)
		seen += queue->waits[p99_us];
	free(queue->waits);
	return p99_us;
}

/* Lets time pass until the index has two tables, and returns the p99 until it has one again. */
static uint32_t serve_while_resizing(struct queue *queue)
{
	for (uint32_t ms = 0; queue->calls->has_arrived(&queue->node); ms++) {
		if (ms == RESIZE_MS_MAX)
			bench_fail("the index keeps its size");
		queue->calls->pass_time(&queue->node);
		queue->calls->turn_beside_move(&queue->node, NULL, 0, rte_rdtsc());
	}
	return serve(queue, 1);
}

/* The index grows for items that never come, and so shrinks again with the same entries. */
static void print_resizing(struct queue *queue, uint64_t keys)
{
	shard_expect(queue->node.core->shard, room_need_of(4 * keys, keys));
	printf(", \"p99_growing_us\": %u", serve_while_resizing(queue));
	printf(", \"p99_shrinking_us\": %u", serve_while_resizing(queue));
}

void bench_arrival_print(const struct bench_node_calls *calls, const char *name, uint64_t keys)
{
	char twin_name[10];
	struct queue queue = {
		.calls = calls,
		.node = { .name = name, .keys = keys, .arriving = (uint32_t)keys },
		.twin = { .name = twin_name, .keys = keys, .arriving = (uint32_t)keys },
	};

	snprintf(twin_name, sizeof(twin_name), "%s_t", name);
	calls->start(&queue.twin);
	calls->start(&queue.node);
	printf("\"%s\": {\"p99_before_us\": %u", name, serve(&queue, REQUESTS_BEFORE));
	calls->begin_arrival(&queue.node);
	printf(", \"p99_during_us\": %u", serve(&queue, 1));
	printf(", \"keys_per_s\": %.0f", (double)keys * 1e6 / queue.now);
	if (calls == &bench_node_calls)
		print_resizing(&queue, keys);
	printf("}");
}
