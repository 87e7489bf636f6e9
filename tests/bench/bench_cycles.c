/* SPDX-License-Identifier: BSD-3-Clause */
/* What a worker spends on an operation between receiving and transmitting: cycles, or under callgrind instructions.
 *
 * Usage: bench_cycles [KEYS [ROUNDS [TEST]]]
 *
 * One thread gives full bursts to this build, to the last release if that is linked in, and to an echo. They take turns of a few
 * milliseconds, so all meet the same moods of the machine. A turn has slices of one grace period, so each slice has its share of freeing. The
 * first ones fill the caches again, and the median of the others counts. Prints one line of JSON: medians of the turns' cycles per operation,
 * and medians of the ratios within a round.
 */
#include <rte_cycles.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include "dataplane/net/packet_format.h"
#include "dataplane/wire/wire_format.h"
#include "tests/bench/bench_node.h"
#include "tests/unit/unit.h"

#define SLICE_OPS 4096u
#define SLICES_TO_WARM 3u
#define SLICES_TIMED 5u
#define ROUNDS_MAX 100000u
#define KEYS_MAX 100000000u

extern const struct bench_node_calls bench_node_calls_of_release __attribute__((weak));

struct subject {
	const struct bench_node_calls *calls;
	struct bench_node node;
};

enum { NOW, ECHO, RELEASE, SUBJECTS };

static const struct {
	const char *name;
	struct bench_request request;
} tests[] = {
	{ "get1", { WIRE_GET, 1 } },
	{ "get16", { WIRE_GET, 16 } },
	{ "set1", { WIRE_SET, 1 } },
	{ "set16", { WIRE_SET, 16 } },
};

/* ---- the echo ---- */

static void do_nothing(struct bench_node *node)
{
	(void)node;
}

/* Swapping alone is too short to be timed. So each frame is copied in and out, as by a port. */
static uint32_t echo_turn(struct bench_node *node, struct rte_mbuf **mbufs)
{
	static uint8_t wire[BENCH_BURST][RTE_MBUF_DEFAULT_BUF_SIZE];
	uint32_t op_count = 0;

	(void)node;
	for (uint32_t i = 0; i < BENCH_BURST; i++)
		memcpy(wire[i], rte_pktmbuf_mtod(mbufs[i], void *), mbufs[i]->data_len);
	for (uint32_t i = 0; i < BENCH_BURST; i++) {
		bench_echo(mbufs[i]);
		op_count += wire[i][PACKET_AT_UDP_PAYLOAD + WIRE_AT_OP_COUNT];
	}
	for (uint32_t i = 0; i < BENCH_BURST; i++)
		memcpy(wire[i], rte_pktmbuf_mtod(mbufs[i], void *), mbufs[i]->data_len);
	return op_count;
}

static const struct bench_node_calls echo_calls = { do_nothing, echo_turn, do_nothing };

/* ---- measuring ---- */

/* Cycles per operation. */
static double run_slice(struct subject *subject, struct bench_request request)
{
	const uint32_t burst_ops = BENCH_BURST * request.op_count;
	struct rte_mbuf **mbufs = bench_burst();
	struct bench_node *node = &subject->node;
	uint64_t cycles = 0;

	for (uint32_t done = 0; done < SLICE_OPS; done += burst_ops) {
		uint64_t start;
		uint32_t ok_count;

		for (uint32_t i = 0; i < BENCH_BURST; i++) {
			bench_node_write(node, request, mbufs[i]);
			bench_node_renew(node, request, rte_pktmbuf_mtod(mbufs[i], uint8_t *));
		}
		start = rte_rdtsc_precise();
		CALLGRIND_TOGGLE_COLLECT;
		ok_count = subject->calls->turn(node, mbufs);
		CALLGRIND_TOGGLE_COLLECT;
		cycles += rte_rdtsc_precise() - start;
		if (ok_count != burst_ops)
			bench_fail("an operation was not answered OK");
	}
	subject->calls->pass_time(node);
	return (double)cycles / SLICE_OPS;
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a;
	double y = *(const double *)b;

	return (x > y) - (x < y);
}

/* Of values[i], or of values[i] / divisors[i]. */
static double median(const double *values, const double *divisors, uint32_t count)
{
	static double sorted[ROUNDS_MAX];

	for (uint32_t i = 0; i < count; i++)
		sorted[i] = divisors ? values[i] / divisors[i] : values[i];
	qsort(sorted, count, sizeof(sorted[0]), compare);
	return sorted[count / 2];
}

static void warm(struct subject *subject, struct bench_request request)
{
	for (uint32_t i = 0; i < SLICES_TO_WARM; i++)
		run_slice(subject, request);
}

static double take_turn(struct subject *subject, struct bench_request request)
{
	double cycles[SLICES_TIMED];

	warm(subject, request);
	for (uint32_t i = 0; i < SLICES_TIMED; i++)
		cycles[i] = run_slice(subject, request);
	return median(cycles, NULL, SLICES_TIMED);
}

static void measure(struct subject *subjects, uint32_t count, struct bench_request request,
		    uint32_t rounds)
{
	static double cycles[SUBJECTS][ROUNDS_MAX];

	for (uint32_t round = 0; round < rounds; round++) {
		for (uint32_t i = 0; i < count; i++)
			cycles[i][round] = take_turn(&subjects[i], request);
	}
	printf("{\"cycles\": %.1f, \"echo_cycles\": %.1f, \"ratio_to_echo\": %.2f",
	       median(cycles[NOW], NULL, rounds), median(cycles[ECHO], NULL, rounds),
	       median(cycles[NOW], cycles[ECHO], rounds));
	if (count > RELEASE)
		printf(", \"release_cycles\": %.1f, \"ratio_to_release\": %.3f",
		       median(cycles[RELEASE], NULL, rounds),
		       median(cycles[NOW], cycles[RELEASE], rounds));
	printf("}");
}

/* Callgrind writes a file for each test, which names it and its operations. */
static void count_instructions(struct subject *subject, const char *name,
			       struct bench_request request, uint32_t rounds)
{
	char label[64];

	snprintf(label, sizeof(label), "%s %u", name, rounds * SLICE_OPS);
	warm(subject, request);
	CALLGRIND_START_INSTRUMENTATION;
	CALLGRIND_ZERO_STATS;
	for (uint32_t round = 0; round < rounds; round++)
		run_slice(subject, request);
	CALLGRIND_DUMP_STATS_AT(label);
	printf("{}");
}

static uint64_t argument(int argc, char **argv, int i, uint64_t usual, uint64_t max)
{
	char *end = "";
	uint64_t number = argc > i ? strtoull(argv[i], &end, 10) : usual;

	if (*end || number == 0 || number > max)
		bench_fail("usage: bench_cycles [KEYS [ROUNDS [get1 | get16 | set1 | set16]]]");
	return number;
}

int main(int argc, char **argv)
{
	static struct subject subjects[SUBJECTS] = {
		[NOW] = { &bench_node_calls, { .name = "now" } },
		[ECHO] = { &echo_calls, { .name = "echo" } },
		[RELEASE] = { &bench_node_calls_of_release, { .name = "release" } },
	};
	const uint64_t keys = argument(argc, argv, 1, 1000000, KEYS_MAX);
	const uint32_t rounds = (uint32_t)argument(argc, argv, 2, 150, ROUNDS_MAX);
	const uint32_t count = RUNNING_ON_VALGRIND       ? 1
			       : subjects[RELEASE].calls ? SUBJECTS
							 : RELEASE;

	unit_eal_init();
	for (uint32_t i = 0; i < count; i++) {
		subjects[i].node.keys = keys;
		subjects[i].calls->start(&subjects[i].node);
	}
	printf("{\"keys\": %lu", keys);
	for (size_t t = 0; t < RTE_DIM(tests); t++) {
		if (argc > 3 && strcmp(argv[3], tests[t].name) != 0)
			continue;
		printf(", \"%s\": ", tests[t].name);
		if (RUNNING_ON_VALGRIND)
			count_instructions(&subjects[NOW], tests[t].name, tests[t].request, rounds);
		else
			measure(subjects, count, tests[t].request, rounds);
	}
	printf("}\n");
	return EXIT_SUCCESS;
}
