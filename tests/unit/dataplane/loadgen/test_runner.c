/* SPDX-License-Identifier: BSD-3-Clause */
/* Whole runs over kernel sockets against a server that misbehaves in a known way. */
#include <stdlib.h>
#include <string.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/loadgen/report.h"
#include "dataplane/loadgen/runner.h"
#include "dataplane/loadgen/transport_socket.h"
#include "tests/unit/dataplane/loadgen/responder.h"
#include "tests/unit/unit.h"

#define KEYS 2000u
/* This is half of the shortest time that a run measures. */
#define PAUSE_NS_MAX UINT64_C(150000000)
#define RUNS_MAX 4u

/* One run: its options, the server, and what came out. */
struct trial {
	struct bench_options options;
	struct load_settings settings;
	struct runner_plan plan;
	struct responder *responder;
	struct runner_result result;
	struct report report;
	int status;
};

/* A run of 0.3 s of 'mix' over KEYS keys, preloaded and verified, against a server without faults.
 */
static void trial_init(struct trial *trial, const char *mix)
{
	char *argv[] = { (char *)(uintptr_t) "godwit-bench", NULL };
	char error[256];

	memset(trial, 0, sizeof(*trial));
	trial->responder = responder_create();
	CU_ASSERT_PTR_NOT_NULL_FATAL(trial->responder);
	CU_ASSERT_EQUAL_FATAL(bench_options_parse(&trial->options, 1, argv, error, sizeof(error)),
			      0);
	CU_ASSERT_FATAL(workload_parse_mix(&trial->options.workload, mix, error, sizeof(error)));
	trial->options.workload.key_count = KEYS;
	trial->options.workload.counter_count = 100;
	trial->options.load = true;
	trial->options.verify = true;
	trial->options.outstanding = 32;
	trial->options.duration_seconds = 0.3;
	trial->options.warmup_seconds = 0.05;
	trial->options.ops = 4;
	trial->options.timeout_ms = 5000; /* on a busy machine both ends may wait for a CPU */
}

static void fill_settings(struct trial *trial)
{
	const struct bench_options *options = &trial->options;
	struct load_settings *settings = &trial->settings;

	clock_rate_measure(&settings->clock);
	settings->workload = options->workload;
	settings->server_port = trial->responder->port;
	settings->worker_count = options->worker_count;
	settings->flows_per_server_worker = options->sessions;
	settings->ops_per_datagram = options->ops;
	settings->load_ops_per_datagram = 8;
	settings->outstanding_max = options->outstanding;
	settings->datagrams_per_second = options->rate / options->ops / options->worker_count;
	settings->timeout_ticks = clock_ticks(&settings->clock, options->timeout_ms / 1e3);
	settings->retries = options->retries;
	settings->repeat_ticks = clock_ticks(&settings->clock, options->repeat_ms / 1e3);
	settings->late_limit_ticks = clock_ticks(&settings->clock, 0.01);
	settings->seed = options->seed;
	settings->follow_map = options->follow_map;
	settings->ledger =
		ledger_create(settings->workload.key_count, settings->workload.counter_count);
	CU_ASSERT_PTR_NOT_NULL_FATAL(settings->ledger);
	trial->plan = (struct runner_plan){
		.preload = options->load,
		.verify = options->verify,
		.warmup_seconds = options->warmup_seconds,
		.duration_seconds = options->duration_seconds,
		.interval_seconds = options->interval_seconds,
		.steps = trial->plan.steps,
		.steps_fd = trial->plan.steps_fd,
		.stop_fd = trial->plan.stop_fd ? trial->plan.stop_fd : -1,
	};
}

static void trial_run_once(struct trial *trial)
{
	const struct node_address server = node_address_ipv4(INADDR_LOOPBACK, 0);
	struct runner_pthreads pthreads = { 0 };
	const struct runner_threads threads = { runner_pthread_start, runner_pthread_join,
						&pthreads };
	struct transport *transports[LOAD_WORKERS_MAX];

	CU_ASSERT_FATAL(responder_start(trial->responder));
	fill_settings(trial);
	for (uint32_t i = 0; i < trial->settings.worker_count; i++)
		transports[i] = transport_socket_create(&server);
	trial->status =
		runner_run(&trial->settings, &trial->plan, transports, &threads, &trial->result);
	for (uint32_t i = 0; i < trial->settings.worker_count; i++)
		transports[i]->ops->destroy(transports[i]);
	responder_stop(trial->responder);
	report_init(&trial->report, &trial->options, &trial->settings, &trial->result);
}

static void trial_fini(struct trial *trial)
{
	ledger_destroy(trial->settings.ledger);
	runner_result_fini(&trial->result);
	responder_destroy(trial->responder);
}

struct pause_watch {
	_Atomic bool is_over;
	bool has_seen_pause;
};

static void *watch_for_pauses(void *context)
{
	struct pause_watch *watch = context;
	uint64_t now_ns = core_clock_read_ns(CLOCK_MONOTONIC);

	for (bool is_last = false; !is_last;) {
		const uint64_t before_ns = now_ns;

		usleep(10000);
		is_last = watch->is_over;
		now_ns = core_clock_read_ns(CLOCK_MONOTONIC);
		watch->has_seen_pause |= now_ns - before_ns > PAUSE_NS_MAX;
	}
	return NULL;
}

/* Runs the trial, and runs it anew if the machine has paused this process meanwhile. The generator
 * measures for a real time, which a pause can use up. A run that ends with an error stands.
 */
static void trial_run(struct trial *trial)
{
	struct trial next = *trial;

	for (uint32_t run = 1;; run++) {
		struct pause_watch watch = { false, false };
		pthread_t thread;

		CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, watch_for_pauses, &watch), 0);
		trial_run_once(trial);
		watch.is_over = true;
		pthread_join(thread, NULL);
		if (!watch.has_seen_pause || trial->status != 0 || run == RUNS_MAX)
			return;
		next.responder = responder_create_like(trial->responder);
		CU_ASSERT_PTR_NOT_NULL_FATAL(next.responder);
		trial_fini(trial);
		*trial = next;
	}
}

static uint64_t sum(const struct trial *trial, size_t counter)
{
	return *(const uint64_t *)((const uint8_t *)trial->result.measured + counter) +
	       *(const uint64_t *)((const uint8_t *)trial->result.rest + counter);
}
#define SUM(trial, counter) sum((trial), offsetof(struct tally, counter))

static bool blamed(const struct trial *trial, const char *why)
{
	for (unsigned i = 0; i < trial->report.reason_count; i++) {
		if (strstr(trial->report.reasons[i], why))
			return true;
	}
	return false;
}

static void expect_valid(const struct trial *trial)
{
	for (unsigned i = 0; i < trial->report.reason_count; i++)
		printf("reason: %s\n", trial->report.reasons[i]);
	CU_ASSERT_EQUAL(trial->status, 0);
	CU_ASSERT(report_is_valid(&trial->report));
}

static void test_a_good_server_gives_a_valid_result(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=50,set=20,cas=10,increment=10,delete=5,insert=5");
	trial_run(&trial);
	measured = trial.result.measured;
	expect_valid(&trial);
	CU_ASSERT_EQUAL(trial.result.preload_keys, KEYS);
	CU_ASSERT_EQUAL(trial.result.server.worker_count, 1);
	CU_ASSERT(measured->received_ops > 100);
	CU_ASSERT_EQUAL(measured->lost, 0);
	for (unsigned kind = OPERATION_GET; kind <= OPERATION_INCREMENT; kind++) {
		if (workload_has(&trial.options.workload, kind))
			CU_ASSERT(measured->statuses[kind][WIRE_OK] > 0);
		CU_ASSERT_EQUAL(tally_errors(measured, kind), 0);
		CU_ASSERT_EQUAL(histogram_count(&measured->latency[kind]),
				tally_ops(measured, kind));
	}
	/* the verify phase alone looks at every key and counter */
	CU_ASSERT(SUM(&trial, checked) >= KEYS + 100);
	CU_ASSERT_EQUAL(SUM(&trial, wrong) + SUM(&trial, stale) + SUM(&trial, missing), 0);
	CU_ASSERT(trial.responder->sessions_granted >= 4);
	trial_fini(&trial);
}

/* Retransmissions keep their sequence, so the server's window makes every increment count once. */
static void test_retries_hide_loss_and_lose_no_increment(void)
{
	struct trial trial;

	trial_init(&trial, "get=40,set=20,increment=40");
	trial.responder->drop_request_each = 23;
	trial.responder->drop_reply_each = 31;
	trial.options.timeout_ms = 10;
	trial.options.retries = 100;
	trial_run(&trial);
	expect_valid(&trial);
	CU_ASSERT(SUM(&trial, retried) > 0);
	CU_ASSERT(trial.responder->replayed > 0);
	CU_ASSERT_EQUAL(SUM(&trial, lost), 0);
	trial_fini(&trial);
}

static void test_loss_without_retries_makes_the_result_invalid(void)
{
	struct trial trial;

	trial_init(&trial, "get=50,increment=50");
	trial.responder->drop_reply_each = 29;
	trial.options.timeout_ms = 20;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT(trial.result.measured->lost > 0);
	CU_ASSERT(blamed(&trial, "got no reply"));
	/* increments of unknown outcome may or may not be there: that is no wrong value */
	CU_ASSERT_EQUAL(SUM(&trial, wrong), 0);
	trial_fini(&trial);
}

static void test_corrupted_values_are_found(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->corrupt_each = 500;
	trial_run(&trial);
	CU_ASSERT_EQUAL(SUM(&trial, wrong), trial.responder->gets / 500);
	CU_ASSERT(blamed(&trial, "never written to their key"));
	trial_fini(&trial);
}

static void test_forgotten_writes_are_found_as_stale(void)
{
	struct trial trial;

	trial_init(&trial, "get=50,set=50");
	trial.responder->forget_write_each = 50;
	trial_run(&trial);
	CU_ASSERT(SUM(&trial, stale) > 0);
	CU_ASSERT_EQUAL(SUM(&trial, wrong), 0);
	CU_ASSERT(blamed(&trial, "older than an acknowledged write"));
	trial_fini(&trial);
}

static void test_lost_keys_are_found_as_missing(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->lose_key_each = 100;
	trial.options.duration_seconds = 0;
	trial_run(&trial);
	CU_ASSERT_EQUAL(SUM(&trial, missing), KEYS / 100);
	CU_ASSERT(blamed(&trial, "keys are missing"));
	trial_fini(&trial);
}

static void test_a_load_that_is_refused_for_ever_ends(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->retry_each = 1;
	trial.settings.refused_seconds_max = 1;
	trial_run(&trial);
	CU_ASSERT_NOT_EQUAL(trial.status, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "nothing but 'retry' for 1 s"));
	trial_fini(&trial);
}

static void test_operations_answered_retry_are_loaded_again(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->retry_each = 7;
	trial.options.duration_seconds = 0;
	trial_run(&trial);
	expect_valid(&trial);
	CU_ASSERT(trial.result.rest->statuses[OPERATION_SET][WIRE_RETRY] > 0);
	CU_ASSERT_EQUAL(trial.result.rest->statuses[OPERATION_SET][WIRE_OK], KEYS);
	CU_ASSERT_EQUAL(SUM(&trial, checked), KEYS);
	trial_fini(&trial);
}

/* Each operation that was put off comes again, after the time that was named, and counts once, with all its latency. */
static void test_operations_answered_retry_are_asked_again(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=50,set=30,cas=10,increment=10");
	trial.responder->retry_each = 10;
	trial.responder->retry_us = 5000;
	trial_run(&trial);
	measured = trial.result.measured;
	expect_valid(&trial);
	CU_ASSERT(measured->put_off > 0);
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++) {
		CU_ASSERT_EQUAL(tally_errors(measured, kind), 0);
		CU_ASSERT_EQUAL(histogram_count(&measured->latency[kind]),
				tally_ops(measured, kind));
	}
	/* a tenth of all waited at least once */
	CU_ASSERT(histogram_percentile(&measured->latency[OPERATION_GET], 95) >= 5000000 * 100 / 101);
	trial_fini(&trial);
}

/* Whoever is asked learns in the end who owns a partition that moves. */
static void test_operations_of_moved_partitions_are_asked_again(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=50,set=50");
	trial.responder->disown_each = 10;
	trial_run(&trial);
	measured = trial.result.measured;
	expect_valid(&trial);
	CU_ASSERT(measured->put_off > 0);
	CU_ASSERT_EQUAL(tally_errors(measured, OPERATION_GET), 0);
	CU_ASSERT_EQUAL(tally_errors(measured, OPERATION_SET), 0);
	trial_fini(&trial);
}

static void test_who_is_put_off_too_long_is_an_error(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.timeout_ms = 60;
	trial.responder->retry_each = 1; /* all, for ever */
	trial.responder->retry_us = 20000;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT(SUM(&trial, put_off) > 0);
	CU_ASSERT_EQUAL(SUM(&trial, statuses[OPERATION_GET][WIRE_OK]), 0);
	CU_ASSERT(SUM(&trial, statuses[OPERATION_GET][WIRE_RETRY]) > 0);
	/* twice each at most; those that wait when the run ends have no status */
	CU_ASSERT(SUM(&trial, put_off) <=
		  2 * (SUM(&trial, statuses[OPERATION_GET][WIRE_RETRY]) +
		       trial.options.outstanding * trial.options.ops));
	trial_fini(&trial);
}

/* Only the first session hears of the copies: a node that has just started does not know of them. */
static void test_with_copies_unavailable_is_asked_again(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=50,set=30,increment=20");
	trial.options.sessions = 2;
	trial.responder->unavailable_each = 10;
	trial.responder->copy_sessions = 1;
	trial_run(&trial);
	measured = trial.result.measured;
	expect_valid(&trial);
	CU_ASSERT(measured->unavailable > 0);
	CU_ASSERT_EQUAL(measured->put_off, 0);
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++)
		CU_ASSERT_EQUAL(tally_errors(measured, kind), 0);
	trial_fini(&trial);
}

static void run_without_an_owner(struct trial *trial, bool follows_map)
{
	trial_init(trial, "get=1");
	trial->options.load = false;
	trial->options.verify = false;
	trial->options.follow_map = follows_map;
	trial->options.duration_seconds = 1;
	trial->responder->unavailable_each = 1;
	trial_run(trial);
	CU_ASSERT(SUM(trial, statuses[OPERATION_GET][WIRE_UNAVAILABLE]) > 0);
}

/* An operation is asked again every millisecond at most. That is 100 times in 0.1 s, and far more often until its time-out of 5 s. */
static void test_without_copies_unavailable_waits_only_for_a_newer_map(void)
{
	struct trial trial;

	run_without_an_owner(&trial, true);
	CU_ASSERT(SUM(&trial, unavailable) > 0);
	CU_ASSERT(SUM(&trial, unavailable) <=
		  100 * SUM(&trial, statuses[OPERATION_GET][WIRE_UNAVAILABLE]));
	CU_ASSERT(trial.responder->map_requests > 0);
	trial_fini(&trial);
	run_without_an_owner(&trial, false);
	CU_ASSERT_EQUAL(SUM(&trial, unavailable), 0);
	trial_fini(&trial);
}

static void test_a_full_server_ends_the_load_phase_with_a_reason(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->no_space = true;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, -1);
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "no_space"));
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "more memory"));
	trial_fini(&trial);
}

static void test_a_forgotten_session_is_opened_again(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.responder->forget_session_at = 100;
	trial.options.duration_seconds = 0;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT(trial.result.rest->need_hello > 0);
	CU_ASSERT(trial.responder->sessions_granted > 4);
	CU_ASSERT_EQUAL(SUM(&trial, missing), 0);
	trial_fini(&trial);
}

static void test_every_key_goes_to_the_server_worker_that_owns_it(void)
{
	struct trial trial;

	trial_init(&trial, "get=50,set=30,cas=20");
	trial.responder->worker_count = 3;
	trial.options.sessions = 2;
	trial_run(&trial);
	expect_valid(&trial);
	CU_ASSERT_EQUAL(trial.responder->misrouted, 0);
	CU_ASSERT(trial.responder->sessions_granted >= 6);
	CU_ASSERT_EQUAL(trial.result.server.worker_count, 3);
	CU_ASSERT(trial.result.measured->statuses[OPERATION_CAS][WIRE_OK] > 0);
	trial_fini(&trial);
}

static void test_several_workers_share_the_load(void)
{
	struct trial trial;

	trial_init(&trial, "get=50,set=50");
	trial.options.worker_count = 3;
	trial_run(&trial);
	expect_valid(&trial);
	CU_ASSERT(trial.responder->sessions_granted >= 12);
	CU_ASSERT_EQUAL(trial.result.rest->statuses[OPERATION_SET][WIRE_OK] +
				trial.result.measured->statuses[OPERATION_SET][WIRE_OK] +
				trial.result.rest->statuses[OPERATION_GET][WIRE_OK] +
				trial.result.measured->statuses[OPERATION_GET][WIRE_OK],
			trial.responder->executed);
	trial_fini(&trial);
}

static void test_the_open_loop_keeps_its_plan(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=1");
	trial.options.ops = 1;
	trial.options.rate = 4000;
	trial.options.duration_seconds = 0.5;
	trial.options.late_share_percent = 100; /* other processes may take the CPU from us */
	trial_run(&trial);
	measured = trial.result.measured;
	CU_ASSERT_EQUAL(trial.status, 0);
	/* a Poisson count of 2,000 within five deviations */
	CU_ASSERT(measured->planned > 2000 - 5 * 45 && measured->planned < 2000 + 5 * 45);
	/* whatever was not sent counts as late */
	CU_ASSERT(measured->sent + measured->late >= measured->planned);
	trial_fini(&trial);
}

/* The server stands still for 0.2 s of 1 s. A generator that waits for it would see one slow
 * request; planned times show what every tenth request would have waited.
 */
static void test_a_stall_shows_in_the_percentiles(void)
{
	struct trial trial;
	const struct histogram *latency;

	trial_init(&trial, "get=1");
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.ops = 1;
	trial.options.rate = 2000;
	trial.options.duration_seconds = 1.0;
	trial.responder->stall_at = 800;
	trial.responder->stall_ms = 200;
	trial_run(&trial);
	latency = &trial.result.measured->latency[OPERATION_GET];
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT(histogram_percentile(latency, 90.0) > 50 * 1000000);
	CU_ASSERT(latency->max > 180 * 1000000);
	trial_fini(&trial);
}

/* The same stall over time: every reply is in one interval, and not all intervals show the stall. */
static void test_a_stall_shows_where_it_was(void)
{
	struct trial trial;
	const struct timeline *timeline;
	uint64_t ops = 0;
	uint32_t stalled = 0;

	trial_init(&trial, "get=1");
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.ops = 1;
	trial.options.rate = 2000;
	trial.options.duration_seconds = 1.0;
	trial.options.interval_seconds = 0.1;
	trial.responder->stall_at = 800;
	trial.responder->stall_ms = 200;
	trial_run(&trial);
	timeline = trial.result.timeline;
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(timeline);
	CU_ASSERT(timeline->count >= 2 && timeline->count <= 10);
	for (uint32_t i = 0; i < timeline->count; i++) {
		ops += timeline->points[i].ops;
		stalled += timeline->points[i].max_ns > 150 * 1000000;
	}
	CU_ASSERT_EQUAL(ops, histogram_count(&trial.result.measured->latency[OPERATION_GET]));
	CU_ASSERT(stalled >= 1 && stalled < timeline->count);
	trial_fini(&trial);
}

static void test_a_rate_nobody_can_hold_is_invalid(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.ops = 1;
	trial.options.rate = 50e6;
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.timeout_ms = 50;
	trial_run(&trial);
	CU_ASSERT_FALSE(report_is_valid(&trial.report));
	CU_ASSERT(blamed(&trial, "sent late or never"));
	trial_fini(&trial);
}

static void test_a_signal_ends_the_run_early(void)
{
	struct trial trial;
	int fds[2];

	CU_ASSERT_EQUAL_FATAL(pipe(fds), 0);
	CU_ASSERT_EQUAL_FATAL(write(fds[1], "", 1), 1);
	trial_init(&trial, "get=1");
	trial.plan.stop_fd = fds[0];
	trial.options.duration_seconds = 3600;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, -1);
	CU_ASSERT(trial.result.interrupted);
	CU_ASSERT(blamed(&trial, "interrupted"));
	trial_fini(&trial);
	close(fds[0]);
	close(fds[1]);
}

static void test_datagrams_too_large_for_the_server_are_refused(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.ops = 64;
	trial_run(&trial);
	CU_ASSERT_EQUAL(trial.status, -1);
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "the server's limit is 1472"));
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "--ops"));
	trial_fini(&trial);
}

static void test_operations_of_one_datagram_are_asked_again_together(void)
{
	struct trial trial;
	const struct tally *measured;

	trial_init(&trial, "get=1");
	trial.options.ops = 16;
	trial.responder->retry_each = 2;
	trial_run(&trial);
	measured = trial.result.measured;
	CU_ASSERT(report_is_valid(&trial.report));
	CU_ASSERT_EQUAL(tally_errors(measured, OPERATION_GET), 0);
	/* 16, then 8, 4, 2, 1 ...: about six datagrams for 16 refusals */
	CU_ASSERT(measured->sent > 0 && measured->sent < measured->put_off / 2);
	trial_fini(&trial);
}

/* Over 5,000 wait at a time. */
static void test_no_retry_is_an_error_because_many_wait(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.ops = 24;
	trial.options.rate = 500e3;
	trial.options.repeat_ms = 20;
	trial.options.timeout_ms = 20000;
	trial.options.load = false;
	trial.options.verify = false;
	trial.responder->retry_each = 8;
	trial.responder->retry_us = 100000;
	trial_run(&trial);
	CU_ASSERT(trial.result.measured->put_off > 0);
	CU_ASSERT_EQUAL(SUM(&trial, statuses[OPERATION_GET][WIRE_RETRY]), 0);
	trial_fini(&trial);
}

static void test_repeats_go_on_until_the_timeout(void)
{
	struct trial trial;

	trial_init(&trial, "get=50,increment=50");
	trial.responder->drop_reply_each = 5;
	trial.options.repeat_ms = 2;
	trial_run(&trial);
	CU_ASSERT(report_is_valid(&trial.report));
	CU_ASSERT(trial.result.measured->retried > 0);
	CU_ASSERT_EQUAL(SUM(&trial, lost), 0);
	trial_fini(&trial);
}

/* Sent at 0, 20, 60 and 140 ms at the earliest; at 300 ms it is too late. */
static void test_repeats_slow_down_and_end_as_loss(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.repeat_ms = 20;
	trial.options.timeout_ms = 250;
	trial.responder->drop_reply_each = 1;
	trial_run(&trial);
	CU_ASSERT(SUM(&trial, sent) > 0);
	CU_ASSERT_EQUAL(SUM(&trial, lost), SUM(&trial, sent));
	CU_ASSERT(SUM(&trial, retried) <= 3 * SUM(&trial, sent));
	CU_ASSERT_FALSE(report_is_valid(&trial.report));
	trial_fini(&trial);
}

/* Runs the steps of 'input'; returns how many lines they wrote into 'output'. */
static unsigned trial_run_steps(struct trial *trial, const char *input, char *output, size_t size)
{
	unsigned lines = 0;
	int fds[2];

	CU_ASSERT_EQUAL_FATAL(pipe(fds), 0);
	CU_ASSERT_EQUAL_FATAL(write(fds[1], input, strlen(input)), (ssize_t)strlen(input));
	close(fds[1]);
	trial->plan.steps = fmemopen(output, size, "w");
	trial->plan.steps_fd = fds[0];
	trial_run_once(trial);
	fclose(trial->plan.steps);
	close(fds[0]);
	for (; *output; output++)
		lines += *output == '\n';
	return lines;
}

static void test_each_step_is_answered_and_all_keys_are_verified(void)
{
	struct trial trial;
	char output[8192];

	trial_init(&trial, "get=50,set=50");
	/* the load, four steps, the end of the input, the verification */
	CU_ASSERT_EQUAL(
		trial_run_steps(&trial, "peak\nmark\nrate 1k\npause\n", output, sizeof(output)), 7);
	CU_ASSERT_EQUAL(trial.status, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(output, "\"checked\":2000,\"wrong\":0,"));
	trial_fini(&trial);
}

static void test_a_wrong_step_ends_the_run(void)
{
	struct trial trial;
	char output[8192];

	trial_init(&trial, "get=1");
	CU_ASSERT_EQUAL(trial_run_steps(&trial, "fast\npeak\n", output, sizeof(output)), 1);
	CU_ASSERT_EQUAL(trial.status, -1);
	CU_ASSERT_PTR_NOT_NULL(strstr(trial.result.failure, "not 'fast'"));
	trial_fini(&trial);
}

/* A flow gives up after 50 HELLOs, so these flows would send about 5,000 if all of them repeated theirs. */
static void a_slow_server_is_not_flooded_with_hellos(void)
{
	struct trial trial;

	trial_init(&trial, "get=1");
	trial.options.sessions = 100;
	trial.responder->grants_one_session = true;
	trial_run(&trial);
	CU_ASSERT_NOT_EQUAL(trial.status, 0);
	CU_ASSERT(trial.responder->hellos_ignored >= 100);
	CU_ASSERT(trial.responder->hellos_ignored < 1000);
	trial_fini(&trial);
}

static void test_errors_are_no_throughput(void)
{
	struct trial trial;
	uint64_t misses, ops = 0;

	trial_init(&trial, "get=1,set=4");
	trial.options.load = false;
	trial.options.verify = false;
	trial.options.interval_seconds = 0.1;
	trial.responder->no_space = true;
	trial_run(&trial);
	CU_ASSERT(blamed(&trial, "got an error"));
	misses = tally_ops(trial.result.measured, OPERATION_GET);
	CU_ASSERT(misses > 0);
	CU_ASSERT_EQUAL(SUM(&trial, received_ops),
			misses + tally_ops(trial.result.rest, OPERATION_GET));
	for (uint32_t i = 0; i < trial.result.timeline->count; i++)
		ops += trial.result.timeline->points[i].ops;
	CU_ASSERT_EQUAL(ops, misses);
	trial_fini(&trial);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_a_good_server_gives_a_valid_result),
		UNIT_TEST(test_retries_hide_loss_and_lose_no_increment),
		UNIT_TEST(test_loss_without_retries_makes_the_result_invalid),
		UNIT_TEST(test_corrupted_values_are_found),
		UNIT_TEST(test_forgotten_writes_are_found_as_stale),
		UNIT_TEST(test_lost_keys_are_found_as_missing),
		UNIT_TEST(test_a_load_that_is_refused_for_ever_ends),
		UNIT_TEST(test_operations_answered_retry_are_loaded_again),
		UNIT_TEST(test_operations_answered_retry_are_asked_again),
		UNIT_TEST(test_operations_of_moved_partitions_are_asked_again),
		UNIT_TEST(test_who_is_put_off_too_long_is_an_error),
		UNIT_TEST(test_with_copies_unavailable_is_asked_again),
		UNIT_TEST(test_without_copies_unavailable_waits_only_for_a_newer_map),
		UNIT_TEST(test_a_full_server_ends_the_load_phase_with_a_reason),
		UNIT_TEST(test_a_forgotten_session_is_opened_again),
		UNIT_TEST(test_every_key_goes_to_the_server_worker_that_owns_it),
		UNIT_TEST(test_several_workers_share_the_load),
		UNIT_TEST(test_the_open_loop_keeps_its_plan),
		UNIT_TEST(test_a_stall_shows_in_the_percentiles),
		UNIT_TEST(test_a_stall_shows_where_it_was),
		UNIT_TEST(test_a_rate_nobody_can_hold_is_invalid),
		UNIT_TEST(test_a_signal_ends_the_run_early),
		UNIT_TEST(test_datagrams_too_large_for_the_server_are_refused),
		UNIT_TEST(test_operations_of_one_datagram_are_asked_again_together),
		UNIT_TEST(test_no_retry_is_an_error_because_many_wait),
		UNIT_TEST(test_repeats_go_on_until_the_timeout),
		UNIT_TEST(test_repeats_slow_down_and_end_as_loss),
		UNIT_TEST(test_each_step_is_answered_and_all_keys_are_verified),
		UNIT_TEST(test_a_wrong_step_ends_the_run),
		UNIT_TEST(a_slow_server_is_not_flooded_with_hellos),
		UNIT_TEST(test_errors_are_no_throughput),
		{ NULL, NULL },
	};

	return unit_run("runner", tests);
}
