/* SPDX-License-Identifier: BSD-3-Clause */
/* Cycles of one polling core per packet, over a memif pair between two threads: what a turn of 32 packets costs beside an
 * echo of the same frames. The sender is as simple as can be and always ahead, so every turn is full, and the median of
 * the turns does not see what else runs on the machine.
 *
 *      lcore 1: core_turn(), or an echo        lcore 2: prepared frames out, answers thrown away
 *
 * Usage: bench_core EAL-ARGUMENTS -- [KEYS [TEST]]
 */
#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_launch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <urcu-qsbr.h>

#include "dataplane/worker/core_loop.h"
#include "storage/memory/grace_thread.h"
#include "tests/bench/bench_median.h"
#include "tests/bench/bench_node.h"

#define FRAMES 512u
#define SAMPLES_MAX (1u << 20)
#define ROUNDS 3

struct bench {
	struct bench_node node;
	uint32_t seconds;
	struct port *server;
	struct port *client;
	struct grace_thread *grace;
	struct reader_registry *readers;
	struct bench_request request;
	struct rte_mbuf *frames[FRAMES];
	bool sends; /* naturally atomic: whether the sender sends, and the server measures */
	bool ends;
	uint32_t *samples;
	uint32_t sample_count;
	uint64_t received; /* answers */
};

static struct port *open_side(bool server)
{
	struct port_options options = { .kind = PORT_MEMIF, .memif_server = server };
	struct port_needs needs = { .name = server ? "bs" : "bc",
				    .queues = 1,
				    .mbuf_private_size = sizeof(struct core_mail),
				    .mbufs_held = 1024 + (server ? 0 : FRAMES) };
	struct port *port = NULL;
	char error[256];

	options.ipv4 = server ? BENCH_SERVER_IPV4 : BENCH_CLIENT_IPV4;
	snprintf(options.device, sizeof(options.device), "/tmp/bench-core-%d.sock", (int)getpid());
	if (port_open(&port, &options, &needs, error, sizeof(error)) < 0)
		bench_fail(error);
	return port;
}

/* ---- the threads ---- */

static int run_sender(void *context)
{
	struct bench *b = context;
	struct rte_mbuf *mbufs[PORT_BURST_MAX];
	uint32_t at = 0;

	while (!__atomic_load_n(&b->ends, __ATOMIC_ACQUIRE)) {
		uint16_t n = port_receive(b->client, 0, mbufs, PORT_BURST_MAX);
		uint16_t sent;

		rte_pktmbuf_free_bulk(mbufs, n);
		b->received += n;
		if (!__atomic_load_n(&b->sends, __ATOMIC_ACQUIRE))
			continue;
		/* a second reference keeps the frames from being freed */
		for (uint32_t i = 0; i < PORT_BURST_MAX; i++) {
			mbufs[i] = b->frames[(at + i) % FRAMES];
			bench_node_renew(&b->node, b->request,
					 rte_pktmbuf_mtod(mbufs[i], uint8_t *));
			rte_mbuf_refcnt_set(mbufs[i], 2);
		}
		sent = port_transmit(b->client, 0, mbufs, PORT_BURST_MAX);
		at = (at + sent) % FRAMES;
	}
	return 0;
}

static void note(struct bench *b, uint64_t cycles)
{
	if (b->sample_count < SAMPLES_MAX)
		b->samples[b->sample_count++] = (uint32_t)cycles;
}

static int run_core(void *context)
{
	struct bench *b = context;
	struct core *core = b->node.core;

	core->reader = reader_register(b->readers, "bench");
	while (!__atomic_load_n(&b->ends, __ATOMIC_ACQUIRE)) {
		uint64_t frames = core_counter_read(&core->counters, COUNT_FRAMES_RECEIVED);
		uint64_t start = rte_rdtsc();

		core_turn(core);
		reader_quiescent(core->reader);
		if (core_counter_read(&core->counters, COUNT_FRAMES_RECEIVED) - frames ==
		    PORT_BURST_MAX)
			note(b, rte_rdtsc() - start);
	}
	reader_unregister(core->reader);
	return 0;
}

static int run_echo(void *context)
{
	struct bench *b = context;
	struct rte_mbuf *mbufs[PORT_BURST_MAX];

	while (!__atomic_load_n(&b->ends, __ATOMIC_ACQUIRE)) {
		uint64_t start = rte_rdtsc();
		uint16_t n = port_receive(b->server, 0, mbufs, PORT_BURST_MAX);
		uint16_t sent;

		for (uint16_t i = 0; i < n; i++)
			bench_echo(mbufs[i]);
		sent = n ? port_transmit(b->server, 0, mbufs, n) : 0;
		rte_pktmbuf_free_bulk(mbufs + sent, n - sent);
		if (n == PORT_BURST_MAX)
			note(b, rte_rdtsc() - start);
	}
	return 0;
}

struct test {
	const char *name;
	struct bench_request request;
	int (*run)(void *);
};

static const struct test tests[] = {
	{ "echo", { WIRE_GET, 1 }, run_echo },
	{ "get1", { WIRE_GET, 1 }, run_core },
	{ "get16", { WIRE_GET, 16 }, run_core },
	{ "set1", { WIRE_SET, 1 }, run_core },
};

/* Of the turns that took no more than four times the median: others were interrupted. */
static double mean_of(const struct bench *b)
{
	uint32_t limit = b->samples[b->sample_count / 2] * 4;
	uint64_t sum = 0;
	uint32_t count = 0;

	while (count < b->sample_count && b->samples[count] <= limit)
		sum += b->samples[count++];
	return (double)sum / count;
}

/* Prints cycles per packet: of the median turn, of the 10th percentile and on average. */
static void measure(struct bench *b, const struct test *test)
{
	double median, low, mean;

	b->request = test->request;
	for (uint32_t i = 0; i < FRAMES; i++)
		bench_node_write(&b->node, b->request, b->frames[i]);
	b->sample_count = 0;
	b->received = 0;
	__atomic_store_n(&b->ends, false, __ATOMIC_RELEASE);
	__atomic_store_n(&b->sends, true, __ATOMIC_RELEASE);
	if (rte_eal_remote_launch(run_sender, b, 2) < 0 ||
	    rte_eal_remote_launch(test->run, b, 1) < 0)
		bench_fail("needs lcores 1 and 2");
	sleep(b->seconds);
	__atomic_store_n(&b->sends, false, __ATOMIC_RELEASE);
	usleep(20000);
	__atomic_store_n(&b->ends, true, __ATOMIC_RELEASE);
	rte_eal_mp_wait_lcore();
	if (b->sample_count == 0)
		bench_fail("no full turn");
	qsort(b->samples, b->sample_count, sizeof(b->samples[0]), bench_compare_u32);
	median = (double)b->samples[b->sample_count / 2] / PORT_BURST_MAX;
	low = (double)b->samples[b->sample_count / 10] / PORT_BURST_MAX;
	mean = mean_of(b) / PORT_BURST_MAX;
	printf("%-8s median %7.1f p10 %7.1f mean %7.1f cycles per packet, %6.1f %6.1f %6.1f per "
	       "operation, %8u turns\n",
	       test->name, median, low, mean, median / b->request.op_count,
	       low / b->request.op_count, mean / b->request.op_count, b->sample_count);
}

static void prepare(struct bench *b)
{
	b->samples = malloc(SAMPLES_MAX * sizeof(b->samples[0]));
	b->server = open_side(true);
	b->client = open_side(false);
	for (int i = 0; i < 300 && !(port_link_is_up(b->server) && port_link_is_up(b->client)); i++)
		usleep(10000);
	if (!b->samples || !port_link_is_up(b->server) ||
	    rte_pktmbuf_alloc_bulk(b->client->pool, b->frames, FRAMES) < 0)
		bench_fail("no memif link, or no mbufs");
	b->node.port = b->server;
	memcpy(b->node.client_mac, b->client->mac, sizeof(b->node.client_mac));
	bench_node_calls.start(&b->node);
	if (reader_registry_create(&b->readers) < 0 ||
	    grace_thread_start(&b->grace, b->node.period, &(struct grace_thread_options){ 0 }) < 0)
		bench_fail("no thread for grace periods");
}

int main(int argc, char **argv)
{
	struct bench b = { .node = { .name = "bench", .keys = 1000000 }, .seconds = 1 };
	int used = rte_eal_init(argc, argv);

	if (used < 0)
		bench_fail("rte_eal_init failed");
	argc -= used;
	argv += used;
	if (argc > 1)
		b.node.keys = strtoull(argv[1], NULL, 10);
	prepare(&b);
	for (int round = 0; round < ROUNDS; round++) {
		for (size_t i = 0; i < RTE_DIM(tests); i++) {
			if (argc <= 2 || strcmp(argv[2], tests[i].name) == 0)
				measure(&b, &tests[i]);
		}
	}
	return 0;
}
