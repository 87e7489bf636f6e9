/* SPDX-License-Identifier: BSD-3-Clause */
/* What a worker spends on an operation between receiving and transmitting: cycles, or under callgrind instructions.
 *
 * Usage: bench_cycles [--sealed | --mixed | --arrival] [KEYS [ROUNDS]]
 *
 * One thread gives full bursts to this build, to the last release if that is linked in, and to an echo. They take turns of a few
 * milliseconds, so all meet the same moods of the machine. A turn has slices of one grace period, so each slice has its share of freeing. The
 * first ones fill the caches again, and the fastest of the others counts. Prints one line of JSON: medians of the cycles per operation, and of
 * the ratios within a round, over the third of the rounds that others disturbed least.
 *
 * With --sealed, two workers of this build take turns. Each has 1,000 sessions, which are in clear at one and sealed at the other.
 *
 * With --mixed, items have many sizes and an expiry. With --arrival, it measures waits instead: see bench_arrival.h.
 *
 * With BENCH_SLOTS=1 in the environment, this build places keys by Redis' slots.
 *
 * Under callgrind it also counts whole turns of 32 workers behind a card that spreads packets by a hash.
 */
#include <math.h>
#include <rte_cycles.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/wire/wire_format.h"
#include "dataplane/worker/core_burst.h"
#include "dataplane/worker/core_loop.h"
#include "storage/base/prng.h"
#include "tests/bench/bench_arrival.h"
#include "tests/bench/bench_median.h"
#include "tests/bench/bench_node.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_login.h"

#define SLICE_OPS 4096u
#define SLICES_TO_WARM 3u
#define SLICES_TIMED 5u
/* Of one test. Then the next test has some, so that each meets calm times. */
#define ROUNDS_IN_A_ROW 20u
#define ROUNDS_MAX 10000u
#define KEYS_MAX 100000000u

extern const struct bench_node_calls bench_node_calls_of_release __attribute__((weak));

struct subject {
	const struct bench_node_calls *calls;
	struct bench_node node;
	struct crowd_session *crowd; /* NULL: the node's one session asks */
};

enum { NOW, ECHO, RELEASE, SUBJECTS, SEALED = ECHO };

struct round {
	double cycles[SUBJECTS];
	double sum;
};

struct test {
	const char *name; /* NULL ends a list */
	struct bench_request request;
	bool has_new_keys; /* they are deleted after each slice */
};

#define TESTS_MAX 5u

static const struct test small_tests[TESTS_MAX + 1] = {
	{ "get1", { WIRE_GET, 1 }, false },  { "get16", { WIRE_GET, 16 }, false },
	{ "set1", { WIRE_SET, 1 }, false },  { "set16", { WIRE_SET, 16 }, false },
	{ "new16", { WIRE_SET, 16 }, true },
};

static const struct test mixed_tests[TESTS_MAX + 1] = {
	{ "get1", { WIRE_GET, 1 }, false },
	{ "get8", { WIRE_GET, 8 }, false },
	{ "set1", { WIRE_SET, 1 }, false },
	{ "set8", { WIRE_SET, 8 }, false },
};

static const struct test *tests_of(const struct subject *subject)
{
	return subject->node.is_mixed ? mixed_tests : small_tests;
}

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

static const struct bench_node_calls echo_calls = { .start = do_nothing,
						    .turn = echo_turn,
						    .pass_time = do_nothing };

/* ---- many sessions, in clear or sealed ---- */

#define CROWD_SIZE 1000u
#define CROWD_PORT_FIRST 10000u

struct crowd_session {
	uint32_t id;
	uint32_t sequence;
	uint64_t token;
	uint64_t counter;
	uint8_t key[WIRE_SEAL_KEY_SIZE];
};

static void send_from(struct rte_mbuf *mbuf, uint32_t session, size_t size)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);

	wire_put_u16(frame + PACKET_AT_UDP_SOURCE, (uint16_t)(CROWD_PORT_FIRST + session));
	mbuf->pkt_len = mbuf->data_len =
		(uint16_t)packet_build_resized(frame, size, UDP_CHECKSUM_ABSENT);
}

/* Returns the datagram that answers it. */
static uint8_t *greet(struct bench_node *node, uint32_t session, const uint8_t *hello, size_t size)
{
	struct rte_mbuf **mbufs = bench_burst();
	uint8_t *datagram = rte_pktmbuf_mtod_offset(mbufs[0], uint8_t *, PACKET_AT_UDP_PAYLOAD);

	bench_node_write(node, (struct bench_request){ WIRE_GET, 1 }, mbufs[0]);
	memcpy(datagram, hello, size);
	send_from(mbufs[0], session, size);
	node->core->now_ms++;
	core_process_burst(node->core, mbufs, 1);
	node->core->tx_count = 0;
	return datagram;
}

static void open_crowd(struct subject *subject, bool is_sealed)
{
	const struct user user = unit_user("all", USER_WRITE, NULL);
	struct bench_node *node = &subject->node;
	struct godwit_ticket ticket;
	struct client_key key = { 0 };

	unit_set_users(node->core->shared, node->period, &user, 1, 1, 0);
	ticket = unit_ticket(node->core, "all", TICKET_LIFETIME_S_MAX);
	subject->crowd = calloc(CROWD_SIZE, sizeof(*subject->crowd));
	for (uint32_t i = 0; subject->crowd && i < CROWD_SIZE; i++) {
		uint8_t hello[CLIENT_KEY_HELLO_SIZE_MAX];
		const uint8_t *reply =
			greet(node, i, hello, unit_sealed_hello(hello, &key, &ticket, i + 1, 0));
		size_t size = unit_sealed_hello(hello, &key, &ticket, i + 1,
						wire_get_u64(reply + WIRE_HEADER_SIZE + 8));
		const struct wire_client_seal_info info = wire_client_seal_info_of(hello);

		reply = greet(node, i, hello, is_sealed ? size : WIRE_HELLO_SIZE);
		subject->crowd[i] =
			(struct crowd_session){ .id = wire_get_u32(reply + WIRE_AT_SESSION_ID),
						.token = wire_get_u64(reply + WIRE_AT_TOKEN),
						.counter = key.counter };
		seal_derive(subject->crowd[i].key, ticket.secret, info.label, sizeof(info));
	}
	client_key_fini(&key, unit_security());
	if (!subject->crowd || session_count(node->core->sessions) != CROWD_SIZE + 1)
		bench_fail("the sessions were not granted");
}

/* Makes the frame one of a random session. The key is expanded each time, so that the clients' keys do not push the node's out of the caches. */
static void give_to_crowd(struct subject *subject, struct rte_mbuf *mbuf)
{
	static struct prng random = { 2 };
	const uint32_t index = (uint32_t)(prng_next(&random) % CROWD_SIZE);
	struct crowd_session *session = &subject->crowd[index];
	uint8_t *datagram = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	size_t size = mbuf->data_len - PACKET_HEADERS_SIZE;

	wire_put_u32(datagram + WIRE_AT_SESSION_ID, session->id);
	wire_put_u64(datagram + WIRE_AT_TOKEN, session->token);
	wire_put_u32(datagram + WIRE_AT_SEQUENCE, ++session->sequence);
	if (session->id & WIRE_SESSION_SEALED) {
		struct seal_key *key = seal_key_create(unit_cipher(), session->key);

		size = wire_client_seal_wrap(datagram, size, WIRE_CLIENT_SEALER,
					     wire_seal_stamp_of(subject->node.core->now_ms),
					     session->counter++);
		if (!key || !seal_encrypt_datagram(unit_cipher(), key, datagram, size))
			bench_fail("cannot encrypt a request");
		seal_key_destroy(key);
	}
	send_from(mbuf, index, size);
}

static uint32_t sealed_turn(struct bench_node *node, struct rte_mbuf **mbufs)
{
	const uint32_t ok_count = bench_node_calls.turn(node, mbufs);

	node->core->tx_count = BENCH_BURST; /* the replies are still there */
	client_seal_frames(node->core);
	node->core->tx_count = 0;
	return rte_pktmbuf_mtod(mbufs[0], uint8_t *)[PACKET_AT_UDP_PAYLOAD + WIRE_AT_VERSION] ==
			       WIRE_CLIENT_SEAL_VERSION
		       ? ok_count
		       : 0;
}

/* ---- measuring ---- */

/* Of those that took no more than three times the median: the others were interrupted. */
static double mean(double *bursts, uint32_t count)
{
	const double limit = 3 * bench_median(bursts, count);
	uint32_t taken = 0;
	double sum = 0;

	while (taken < count && bursts[taken] <= limit)
		sum += bursts[taken++];
	return sum / taken;
}

static void write_burst(struct subject *subject, struct bench_request request, uint64_t *next_key,
			struct rte_mbuf **mbufs)
{
	for (uint32_t i = 0; i < BENCH_BURST; i++) {
		bench_node_ask(&subject->node, request, next_key, mbufs[i]);
		if (subject->crowd)
			give_to_crowd(subject, mbufs[i]);
	}
}

static void delete_keys(struct subject *subject, uint64_t first, uint64_t end)
{
	while (first < end) {
		struct rte_mbuf **mbufs = bench_burst();

		write_burst(subject, (struct bench_request){ WIRE_DELETE, 16 }, &first, mbufs);
		subject->calls->turn(&subject->node, mbufs);
	}
}

/* Cycles per operation. */
static double run_slice(struct subject *subject, const struct test *test)
{
	const struct bench_request request = test->request;
	const uint64_t first_new = KEYS_MAX + (uint64_t)subject->node.sequence * SLICE_OPS;
	uint64_t next_key = first_new;
	const uint32_t burst_ops = BENCH_BURST * request.op_count;
	struct rte_mbuf **mbufs = bench_burst();
	struct bench_node *node = &subject->node;
	double bursts[SLICE_OPS / BENCH_BURST] = { 0 };

	for (uint32_t burst = 0; burst < SLICE_OPS / burst_ops; burst++) {
		uint64_t start;
		uint32_t ok_count;

		write_burst(subject, request, test->has_new_keys ? &next_key : NULL, mbufs);
		start = rte_rdtsc_precise();
		CALLGRIND_TOGGLE_COLLECT;
		ok_count = subject->calls->turn(node, mbufs);
		CALLGRIND_TOGGLE_COLLECT;
		bursts[burst] = (double)(rte_rdtsc_precise() - start);
		if (ok_count != burst_ops)
			bench_fail("an operation was not answered OK");
	}
	subject->calls->pass_time(node);
	delete_keys(subject, first_new, next_key);
	return mean(bursts, SLICE_OPS / burst_ops) / burst_ops;
}

static void warm(struct subject *subject, const struct test *test)
{
	for (uint32_t i = 0; i < SLICES_TO_WARM; i++)
		run_slice(subject, test);
}

static double take_turn(struct subject *subject, const struct test *test)
{
	double least = INFINITY;

	warm(subject, test);
	for (uint32_t i = 0; i < SLICES_TIMED; i++)
		least = fmin(least, run_slice(subject, test));
	return least;
}

static void run_rounds(struct subject *subjects, uint32_t subject_count, const struct test *test,
		       struct round *rounds, uint32_t count)
{
	for (struct round *round = rounds; round < rounds + count; round++) {
		for (uint32_t i = 0; i < subject_count; i++) {
			round->cycles[i] = take_turn(&subjects[i], test);
			round->sum += round->cycles[i];
		}
	}
}

static int compare_rounds(const void *a, const void *b)
{
	return bench_compare(&((const struct round *)a)->sum, &((const struct round *)b)->sum);
}

/* Of the subject's cycles, divided by those of 'other' unless that is SUBJECTS. */
static double median_of(const struct round *rounds, uint32_t count, uint32_t subject,
			uint32_t other)
{
	static double values[ROUNDS_MAX];

	for (uint32_t i = 0; i < count; i++)
		values[i] = rounds[i].cycles[subject] /
			    (other < SUBJECTS ? rounds[i].cycles[other] : 1);
	return bench_median(values, count);
}

static void print_test(const char *name, struct round *rounds, uint32_t count, bool has_release)
{
	const uint32_t calm = (count + 2) / 3;

	qsort(rounds, count, sizeof(rounds[0]), compare_rounds);
	printf(", \"%s\": {\"cycles\": %.1f, \"echo_cycles\": %.1f, \"ratio_to_echo\": %.2f", name,
	       median_of(rounds, calm, NOW, SUBJECTS), median_of(rounds, calm, ECHO, SUBJECTS),
	       median_of(rounds, calm, NOW, ECHO));
	if (has_release)
		printf(", \"release_cycles\": %.1f, \"ratio_to_release\": %.3f",
		       median_of(rounds, calm, RELEASE, SUBJECTS),
		       median_of(rounds, calm, NOW, RELEASE));
	printf("}");
}

static void print_sealed(const char *name, struct round *rounds, uint32_t count)
{
	const uint32_t calm = (count + 2) / 3;

	qsort(rounds, count, sizeof(rounds[0]), compare_rounds);
	printf(", \"%s\": {\"clear_cycles\": %.1f, \"sealed_cycles\": %.1f, \"ratio\": %.3f}", name,
	       median_of(rounds, calm, NOW, SUBJECTS), median_of(rounds, calm, SEALED, SUBJECTS),
	       median_of(rounds, calm, NOW, SEALED));
}

static void count_cycles(struct subject *subjects, uint32_t subject_count, uint32_t count)
{
	static struct round rounds[TESTS_MAX][ROUNDS_MAX];
	const struct test *tests = tests_of(subjects);

	for (uint32_t first = 0; first < count; first += ROUNDS_IN_A_ROW) {
		for (size_t t = 0; tests[t].name; t++)
			run_rounds(subjects, subject_count, &tests[t], &rounds[t][first],
				   RTE_MIN(count - first, ROUNDS_IN_A_ROW));
	}
	printf("{\"keys\": %lu", subjects[NOW].node.keys);
	for (size_t t = 0; tests[t].name; t++) {
		if (subjects[NOW].crowd)
			print_sealed(tests[t].name, rounds[t], count);
		else
			print_test(tests[t].name, rounds[t], count, subject_count > RELEASE);
	}
	printf("}\n");
}

/* Callgrind writes a file for each test, which names it and its operations. */
static void count_instructions(struct subject *subject, uint32_t slices)
{
	const struct test *tests = tests_of(subject);

	CALLGRIND_START_INSTRUMENTATION;
	for (size_t t = 0; tests[t].name; t++) {
		char label[64];

		snprintf(label, sizeof(label), "%s %u", tests[t].name, slices * SLICE_OPS);
		warm(subject, &tests[t]);
		CALLGRIND_ZERO_STATS;
		for (uint32_t i = 0; i < slices; i++)
			run_slice(subject, &tests[t]);
		CALLGRIND_DUMP_STATS_AT(label);
	}
}

/* ---- many workers behind a hash ---- */

#define HASHED_WORKERS 32u
#define HASHED_KEYS (512u * HASHED_WORKERS)
#define HASHED_ROUND_OPS (HASHED_WORKERS * BENCH_BURST)

/* One thread gives each worker a turn, with a full burst for random workers. The linker puts the next two functions in place of the port. */
static struct {
	struct bench_node workers[HASHED_WORKERS];
	struct rte_mempool *pool;
	struct rte_mbuf *received[BENCH_BURST];
	uint32_t received_count;
	struct rte_mbuf *sent[HASHED_ROUND_OPS];
	uint32_t sent_count;
} hashed;

__typeof__(port_datagrams_receive) __wrap_port_datagrams_receive;
__typeof__(port_datagrams_transmit) __wrap_port_datagrams_transmit;

uint16_t __wrap_port_datagrams_receive(struct port_datagrams *datagrams __rte_unused,
				       uint16_t queue __rte_unused, struct rte_mbuf **mbufs,
				       uint16_t count)
{
	count = (uint16_t)RTE_MIN((uint32_t)count, hashed.received_count);
	memcpy(mbufs, hashed.received, count * sizeof(struct rte_mbuf *));
	hashed.received_count = 0;
	return count;
}

uint16_t __wrap_port_datagrams_transmit(struct port_datagrams *datagrams __rte_unused,
					uint16_t queue __rte_unused, struct rte_mbuf **mbufs,
					uint16_t count)
{
	memcpy(hashed.sent + hashed.sent_count, mbufs, count * sizeof(struct rte_mbuf *));
	hashed.sent_count += count;
	return count;
}

static void start_hashed(void)
{
	static struct port port = { .queues = HASHED_WORKERS,
				    .transmit_queues = HASHED_WORKERS,
				    .rx_checks_checksums = true,
				    .tx_fills_checksums = true,
				    .datagrams = (struct port_datagrams *)&hashed };

	hashed.pool =
		rte_pktmbuf_pool_create("hashed", 2 * HASHED_ROUND_OPS, 0, sizeof(struct core_mail),
					RTE_MBUF_DEFAULT_BUF_SIZE, 0);
	if (!hashed.pool)
		bench_fail("no memory for packet buffers");
	port.pool = hashed.pool;
	hashed.workers[0] = (struct bench_node){ .name = "hashed", .keys = 3000, .port = &port };
	bench_workers_start(hashed.workers, HASHED_WORKERS);
	/* Keys are sampled by the clock, so their share would depend on how fast callgrind runs. */
	hashed.workers[0].core->shared->skips_samples = true;
	/* The workers' clocks stand still, or a slow run would also count the work of each second. */
	for (uint32_t i = 0; i < HASHED_WORKERS; i++) {
		hashed.workers[i].core->clock.anchor_ticks = UINT64_MAX;
		hashed.workers[i].core->clock.ns_per_tick_scaled = 0;
		hashed.workers[i].core->raw_ticks = UINT64_MAX;
	}
}

static void run_hashed_turn(struct core *core)
{
	CALLGRIND_TOGGLE_COLLECT;
	core_turn(core);
	CALLGRIND_TOGGLE_COLLECT;
	rte_pktmbuf_free_bulk(hashed.sent, hashed.sent_count);
	hashed.sent_count = 0;
}

/* Asks for 'count' keys, a multiple of HASHED_ROUND_OPS: random ones, or without 'random' each in turn. Some requests are still in mailboxes
 * in the end.
 */
static void run_hashed(uint8_t opcode, uint32_t count, struct prng *random)
{
	for (uint32_t first = 0; first < count; first += BENCH_BURST) {
		if (rte_pktmbuf_alloc_bulk(hashed.pool, hashed.received, BENCH_BURST) < 0)
			bench_fail("the workers hold too many packet buffers");
		for (uint32_t i = 0; i < BENCH_BURST; i++) {
			bench_workers_write(hashed.workers, opcode,
					    (random ? prng_next(random) : first + i) % HASHED_KEYS,
					    hashed.received[i]);
			hashed.received[i]->ol_flags =
				RTE_MBUF_F_RX_IP_CKSUM_GOOD | RTE_MBUF_F_RX_L4_CKSUM_GOOD;
		}
		hashed.received_count = BENCH_BURST;
		run_hashed_turn(hashed.workers[first / BENCH_BURST % HASHED_WORKERS].core);
	}
}

/* Lets the workers empty their mailboxes, and checks that 'count' operations were answered OK since the start. */
static void finish_hashed(uint64_t count)
{
	for (uint32_t i = 0; i < HASHED_WORKERS; i++) {
		struct core *core = hashed.workers[i].core;

		run_hashed_turn(core);
		count -= core_counter_read(&core->counters, COUNT_STATUS_OK);
	}
	if (count != 0)
		bench_fail("an operation was not answered OK");
}

/* The mailboxes are about as full at the start of the count as at its end. */
static void count_hashed_instructions(uint32_t slices)
{
	const uint32_t counted = slices * SLICE_OPS;
	struct prng random = { 1 };
	char label[64];

	CALLGRIND_STOP_INSTRUMENTATION;
	start_hashed();
	run_hashed(WIRE_SET, HASHED_KEYS, NULL);
	finish_hashed(HASHED_KEYS);
	run_hashed(WIRE_GET, HASHED_KEYS, NULL); /* the first read of an item marks it */
	CALLGRIND_START_INSTRUMENTATION;
	CALLGRIND_ZERO_STATS;
	run_hashed(WIRE_GET, counted, &random);
	snprintf(label, sizeof(label), "hashed_32 %u", counted);
	CALLGRIND_DUMP_STATS_AT(label);
	finish_hashed(2 * HASHED_KEYS + counted);
}

static uint64_t argument(int argc, char **argv, int i, uint64_t usual, uint64_t max)
{
	char *end = "";
	uint64_t number = argc > i ? strtoull(argv[i], &end, 10) : usual;

	if (*end || number == 0 || number > max)
		bench_fail("usage: bench_cycles [--sealed | --mixed | --arrival] [KEYS [ROUNDS]]");
	return number;
}

static void compare_sealed(uint64_t keys, uint32_t rounds)
{
	const struct bench_node_calls sealed_calls = { .start = bench_node_calls.start,
						       .turn = sealed_turn,
						       .pass_time = bench_node_calls.pass_time };
	struct subject subjects[] = {
		[NOW] = { .calls = &bench_node_calls, .node = { .name = "clear", .keys = keys } },
		[SEALED] = { .calls = &sealed_calls, .node = { .name = "sealed", .keys = keys } },
	};

	for (uint32_t i = 0; i < RTE_DIM(subjects); i++) {
		subjects[i].calls->start(&subjects[i].node);
		open_crowd(&subjects[i], i == SEALED);
	}
	if (RUNNING_ON_VALGRIND)
		count_instructions(&subjects[SEALED], rounds);
	else
		count_cycles(subjects, RTE_DIM(subjects), rounds);
}

static void compare_arrivals(const struct subject *subjects, uint64_t keys)
{
	printf("{");
	bench_arrival_print(subjects[NOW].calls, "now", keys);
	if (subjects[RELEASE].calls) {
		printf(", ");
		bench_arrival_print(subjects[RELEASE].calls, "release", keys);
	}
	printf("}\n");
}

int main(int argc, char **argv)
{
	static struct subject subjects[SUBJECTS] = {
		[NOW] = { .calls = &bench_node_calls, .node = { .name = "now" } },
		[ECHO] = { .calls = &echo_calls, .node = { .name = "echo" } },
		[RELEASE] = { .calls = &bench_node_calls_of_release,
			      .node = { .name = "release" } },
	};
	const bool is_sealed = argc > 1 && strcmp(argv[1], "--sealed") == 0;
	const bool is_mixed = argc > 1 && strcmp(argv[1], "--mixed") == 0;
	const bool is_arrival = argc > 1 && strcmp(argv[1], "--arrival") == 0;
	const int first = 1 + (is_sealed || is_mixed || is_arrival);
	const uint64_t keys = argument(argc, argv, first, 1000000, KEYS_MAX);
	const uint32_t rounds = (uint32_t)argument(argc, argv, first + 1, 150, ROUNDS_MAX);
	const uint32_t count = RUNNING_ON_VALGRIND       ? 1
			       : subjects[RELEASE].calls ? SUBJECTS
							 : RELEASE;

	unit_eal_init();
	if (is_arrival) {
		compare_arrivals(subjects, keys);
		return EXIT_SUCCESS;
	}
	if (is_sealed) {
		compare_sealed(keys, rounds);
		return EXIT_SUCCESS;
	}
	for (uint32_t i = 0; i < count; i++) {
		subjects[i].node.keys = keys;
		subjects[i].node.is_mixed = is_mixed;
		subjects[i].calls->start(&subjects[i].node);
	}
	if (RUNNING_ON_VALGRIND) {
		count_instructions(&subjects[NOW], rounds);
		count_hashed_instructions(rounds);
	} else {
		count_cycles(subjects, count, rounds);
	}
	return EXIT_SUCCESS;
}
