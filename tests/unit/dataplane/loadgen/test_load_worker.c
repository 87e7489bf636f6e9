/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's loop against a reflector that answers at once into a ring, as a card does. Each call
 * reads one reply, as it does when the replies are spread over many sockets or queues.
 */
#include <rte_common.h>

#include "dataplane/loadgen/bench_options.h"
#include "dataplane/loadgen/load_worker.h"
#include "tests/unit/unit.h"

#define RING_SIZE 256u
#define PAYLOAD_SIZE 128u

struct reflector {
	struct transport transport;
	uint32_t head, tail, dropped;
	/* The next so many datagrams get no reply. */
	uint32_t to_lose;
	struct transport_datagram ring[RING_SIZE];
	uint8_t replies[RING_SIZE][PAYLOAD_SIZE];
	uint8_t requests[TRANSPORT_BURST_MAX][PAYLOAD_SIZE];
};

static int open_flow(struct transport *transport __rte_unused, uint32_t flow __rte_unused,
		     struct node_address node __rte_unused, char *error,
		     uint32_t error_size __rte_unused)
{
	error[0] = '\0';
	return 0;
}

static uint32_t acquire(struct transport *transport, struct transport_datagram *datagrams,
			uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		datagrams[i].payload = ((struct reflector *)transport)->requests[i];
	return count;
}

static void reflect(struct transport *transport, struct transport_datagram *datagrams,
		    uint32_t count)
{
	struct reflector *r = (struct reflector *)transport;

	for (; count > 0 && r->to_lose > 0; count--, datagrams++)
		r->to_lose--;
	for (; count > 0 && r->head - r->tail < RING_SIZE; count--, datagrams++) {
		const uint32_t at = r->head++ % RING_SIZE;

		r->ring[at] = *datagrams;
		r->ring[at].payload = memcpy(r->replies[at], datagrams->payload, datagrams->size);
	}
	r->dropped += count;
}

static uint32_t receive(struct transport *transport, struct transport_datagram *datagrams,
			uint32_t count __rte_unused)
{
	struct reflector *r = (struct reflector *)transport;

	if (r->tail == r->head)
		return 0;
	datagrams[0] = r->ring[r->tail++ % RING_SIZE];
	return 1;
}

static void release(struct transport *transport __rte_unused,
		    struct transport_datagram *datagrams __rte_unused, uint32_t count __rte_unused)
{
}

static void rest(struct transport *transport __rte_unused, uint32_t microseconds __rte_unused)
{
}

/* Returns a worker that has opened its flows. It keeps using 'reflector' and 'settings'. */
static struct load_worker *connect_worker(struct reflector *reflector,
					  struct load_settings *settings, double repeat_seconds)
{
	static const struct transport_ops ops = { .open_flow = open_flow,
						  .acquire = acquire,
						  .send = reflect,
						  .receive = receive,
						  .release = release,
						  .rest = rest };
	static const uint32_t stop = LOAD_GO_ON;
	char name[] = "godwit-bench", error[256];
	struct bench_options options;
	struct load_worker *worker;

	*reflector = (struct reflector){ .transport.ops = &ops };
	*settings = (struct load_settings){ .echo = true,
					    .spreads = true,
					    .worker_count = 1,
					    .flows_per_server_worker = 1000,
					    .ops_per_datagram = 1,
					    .outstanding_max = RING_SIZE };
	CU_ASSERT_EQUAL_FATAL(
		bench_options_parse(&options, 1, (char *[]){ name, NULL }, error, sizeof(error)),
		0);
	settings->workload = options.workload;
	clock_rate_measure(&settings->clock);
	settings->repeat_ticks = clock_ticks(&settings->clock, repeat_seconds);
	settings->timeout_ticks = settings->late_limit_ticks = clock_ticks(&settings->clock, 20);
	worker = load_worker_create(settings, 0, &reflector->transport, &stop);
	CU_ASSERT_PTR_NOT_NULL_FATAL(worker);
	CU_ASSERT_EQUAL(load_worker_run(worker, &(struct load_phase){ .kind = LOAD_CONNECT }), 0);
	return worker;
}

/* The phase has begun 50 ms ago, so an open loop has much to catch up on. */
static void expect_no_drop_or_repeat(double rate, double repeat_seconds)
{
	struct load_phase run = { .kind = LOAD_RUN, .datagrams_per_second = rate };
	struct load_settings settings;
	struct reflector reflector;
	struct load_worker *worker = connect_worker(&reflector, &settings, repeat_seconds);

	while (reflector.head < 10 * RING_SIZE) {
		run.start = run.measure_from = clock_now() - clock_ticks(&settings.clock, 0.05);
		run.until = run.start + clock_ticks(&settings.clock, 0.1);
		CU_ASSERT_EQUAL_FATAL(load_worker_run(worker, &run), 0);
	}
	CU_ASSERT_EQUAL(reflector.dropped, 0);
	CU_ASSERT_EQUAL(worker->measured->retried, 0);
	load_worker_destroy(worker);
}

static void an_open_loop_that_is_behind_reads_as_fast_as_it_asks(void)
{
	expect_no_drop_or_repeat(1e5, 0.02);
}

static void a_request_whose_reply_waits_is_not_repeated(void)
{
	expect_no_drop_or_repeat(0, 1e-6);
}

/* An overloaded open loop sends each request later than its time-out after the planned time. If that
 * ended its wait, the server would work only for requests that were given up.
 */
static void a_request_that_leaves_late_gets_its_whole_time_out(void)
{
	struct load_phase run = { .kind = LOAD_RUN, .datagrams_per_second = 1e4 };
	struct load_settings settings;
	struct reflector reflector;
	struct load_worker *worker = connect_worker(&reflector, &settings, 0.001);

	settings.timeout_ticks = clock_ticks(&settings.clock, 5);
	run.start = run.measure_from = clock_now() - clock_ticks(&settings.clock, 6);
	run.until = run.start + clock_ticks(&settings.clock, 0.01);
	reflector.to_lose = 10;
	CU_ASSERT_EQUAL(load_worker_run(worker, &run), 0);
	CU_ASSERT_EQUAL(worker->measured->retried, 10);
	CU_ASSERT_EQUAL(worker->measured->lost, 0);
	load_worker_destroy(worker);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_open_loop_that_is_behind_reads_as_fast_as_it_asks),
		UNIT_TEST(a_request_whose_reply_waits_is_not_repeated),
		UNIT_TEST(a_request_that_leaves_late_gets_its_whole_time_out),
		{ NULL, NULL },
	};

	return unit_run("load_worker", tests);
}
