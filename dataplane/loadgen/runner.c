/* SPDX-License-Identifier: BSD-3-Clause */
/* Phases, one after the other, for all workers at once. */
#include "dataplane/loadgen/runner.h"

#include <errno.h>
#include <math.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dataplane/loadgen/load_steps.h"
#include "dataplane/loadgen/bench_step.h"

/* Time for all workers to be at their posts before the clock of a run starts. */
#define RUN_LEAD_SECONDS 0.02
#define BEGIN_SECONDS_MAX 86400
#define POLL_MS 20
#define POLL_FINISHING_MS 1

struct runner {
	const struct load_settings *settings;
	const struct runner_plan *plan;
	const struct runner_threads *threads;
	struct runner_result *result;
	struct load_worker *workers[LOAD_WORKERS_MAX];
	uint32_t created;
	struct load_phase phase;
	uint32_t stop;    /* atomic: enum load_stop */
	uint32_t running; /* atomic: workers still in the phase */
	uint64_t progress_ops;
	/* These are the latencies that earlier progress lines have covered. */
	struct histogram *progress_latency;
	uint64_t progress_at; /* ticks */
	uint64_t point_at;    /* ticks: when the timeline gets its next point */
	bool reads_steps;     /* until one asks for another load */
	struct step_reader reader;
	struct step step;   /* that one */
	struct tally *told; /* all that was counted when the last step ended */
	uint64_t told_at;   /* ticks */
};

/* One worker's thread body for one phase. */
struct post {
	struct runner *runner;
	struct load_worker *worker;
};

static int run_post(void *argument)
{
	struct post *post = argument;
	struct runner *runner = post->runner;
	int result = load_worker_run(post->worker, &runner->phase);

	if (result < 0)
		__atomic_store_n(&runner->stop, LOAD_ABORT, __ATOMIC_RELAXED);
	__atomic_fetch_sub(&runner->running, 1, __ATOMIC_RELEASE);
	while (__atomic_load_n(&runner->running, __ATOMIC_ACQUIRE))
		load_worker_serve(post->worker);
	return result;
}

static void merge(struct runner *runner, struct tally *measured, struct tally *rest)
{
	for (uint32_t i = 0; i < runner->created; i++) {
		tally_merge(measured, runner->workers[i]->measured);
		tally_merge(rest, runner->workers[i]->rest);
	}
}

static const char *phase_name(const struct runner *runner, uint64_t now)
{
	switch (runner->phase.kind) {
	case LOAD_CONNECT:
		return "connect";
	case LOAD_PRELOAD:
		return "load";
	case LOAD_VERIFY:
		return "verify";
	case LOAD_PAUSE:
		return "pause";
	case LOAD_RUN:
		break;
	}
	return now < runner->phase.measure_from ? "warm-up" : "run";
}

static void erase_progress(const struct runner_plan *plan)
{
	if (plan->progress && plan->progress_in_place)
		fprintf(plan->progress, "\r%78s\r", "");
}

static void print_progress(struct runner *runner, uint64_t now, const struct tally *all,
			   const struct histogram *latency)
{
	const struct clock_rate *clock = &runner->settings->clock;
	double seconds = clock_seconds(clock, now - runner->progress_at);
	uint64_t ops = all->received_ops;

	erase_progress(runner->plan);
	fprintf(runner->plan->progress, "%-7s %5.1f s %9.3f M ops/s", phase_name(runner, now),
		clock_seconds(clock, now - runner->phase.start),
		(double)(ops - runner->progress_ops) / seconds / 1e6);
	if (latency->max)
		fprintf(runner->plan->progress, "  p50 %.1f  p99 %.1f us",
			(double)histogram_percentile(latency, 50.0) / 1e3,
			(double)histogram_percentile(latency, 99.0) / 1e3);
	fprintf(runner->plan->progress, "  lost %llu%s", (unsigned long long)all->lost,
		runner->plan->progress_in_place ? "" : "\n");
	fflush(runner->plan->progress);
	runner->progress_ops = ops;
	runner->progress_at = now;
}

/* Of all workers, whatever they asked for; without the load and the warm-up. */
static void merge_measured_latencies(const struct runner *runner, struct histogram *latency)
{
	for (uint32_t i = 0; i < runner->created; i++)
		tally_merge_latencies(latency, runner->workers[i]->measured);
}

/* While no worker runs. */
static void begin_progress(struct runner *runner)
{
	runner->progress_at = clock_now();
	runner->progress_ops = 0;
	for (uint32_t i = 0; i < runner->created; i++)
		runner->progress_ops += runner->workers[i]->measured->received_ops +
					runner->workers[i]->rest->received_ops;
}

/* Reads the workers' counters while they count. */
static void show_progress(struct runner *runner, uint64_t now)
{
	struct tally *all = tally_create();
	struct histogram *latency = calloc(1, sizeof(*latency));

	if (all && latency) {
		merge(runner, all, all);
		if (runner->phase.kind == LOAD_RUN) {
			merge_measured_latencies(runner, latency);
			histogram_take_interval(latency, runner->progress_latency);
		}
		print_progress(runner, now, all, latency);
	}
	free(all);
	free(latency);
}

static void add_point(struct runner *runner, uint64_t now)
{
	const struct clock_rate *clock = &runner->settings->clock;
	struct histogram *latency = calloc(1, sizeof(*latency));
	uint64_t errors = 0;

	runner->point_at += clock_ticks(clock, runner->plan->interval_seconds);
	if (!latency)
		return;
	merge_measured_latencies(runner, latency);
	for (uint32_t i = 0; i < runner->created; i++) {
		for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++)
			errors += tally_errors(runner->workers[i]->measured, kind);
	}
	timeline_add(runner->result->timeline, latency, errors,
		     clock_seconds(clock, now - runner->phase.measure_from));
	free(latency);
}

/* Writes what was counted since the last time, and begins the next step. */
static void tell_step(struct runner *runner)
{
	const struct clock_rate *clock = &runner->settings->clock;
	struct tally *step = tally_create();
	uint64_t now = clock_now();
	bool is_told = false;

	if (step) {
		merge(runner, step, step);
		tally_take_interval(step, runner->told);
		is_told = step_write(runner->plan->steps, step,
				     clock_seconds(clock, now - runner->told_at),
				     clock_ns(clock, runner->settings->timeout_ticks));
	}
	free(step);
	runner->told_at = now;
	if (is_told)
		return;
	snprintf(runner->result->failure, sizeof(runner->result->failure),
		 "cannot write the figures of a step: %s", strerror(errno));
	__atomic_store_n(&runner->stop, LOAD_ABORT, __ATOMIC_RELAXED);
}

static void take_step(struct runner *runner)
{
	uint32_t going_on = LOAD_GO_ON;

	runner->step = step_read(&runner->reader, runner->result->failure,
				 sizeof(runner->result->failure));
	if (runner->step.kind == STEP_MARK) {
		tell_step(runner);
	} else if (runner->step.kind != STEP_NONE) {
		runner->reads_steps = false;
		__atomic_compare_exchange_n(&runner->stop, &going_on, LOAD_FINISH, false,
					    __ATOMIC_RELAXED, __ATOMIC_RELAXED);
	}
}

/* Sleeps a little; stops the run, or takes the next step, when asked to. */
static void watch(struct runner *runner)
{
	bool is_finishing = __atomic_load_n(&runner->stop, __ATOMIC_RELAXED) == LOAD_FINISH;
	struct pollfd inputs[] = {
		{ .fd = runner->plan->stop_fd, .events = POLLIN },
		{ .fd = runner->reads_steps ? runner->reader.fd : -1, .events = POLLIN },
	};

	if (poll(inputs, 2, is_finishing ? POLL_FINISHING_MS : POLL_MS) <= 0)
		return;
	if (inputs[0].revents) {
		runner->result->interrupted = true;
		__atomic_store_n(&runner->stop, LOAD_ABORT, __ATOMIC_RELAXED);
	} else {
		take_step(runner);
	}
}

static void watch_until_done(struct runner *runner)
{
	uint64_t gap = clock_ticks(&runner->settings->clock, runner->plan->progress_seconds);

	while (__atomic_load_n(&runner->running, __ATOMIC_ACQUIRE)) {
		uint64_t now;

		watch(runner);
		now = clock_now();
		if (runner->plan->progress && now >= runner->progress_at + gap &&
		    now > runner->phase.start)
			show_progress(runner, now);
		if (runner->result->timeline && runner->phase.kind == LOAD_RUN &&
		    now >= runner->point_at && now < runner->phase.until)
			add_point(runner, now);
	}
}

static void take_failure(struct runner *runner)
{
	for (uint32_t i = 0; i < runner->created && runner->result->failure[0] == '\0'; i++)
		memcpy(runner->result->failure, runner->workers[i]->failure,
		       sizeof(runner->result->failure));
}

/* Runs one phase on all workers; returns its seconds, or -1 when it failed or was stopped. */
static double run_phase(struct runner *runner, const struct load_phase *phase)
{
	struct post posts[LOAD_WORKERS_MAX];
	uint64_t begun = clock_now();
	uint32_t started = 0;

	runner->phase = *phase;
	runner->running = runner->created;
	begin_progress(runner);
	while (started < runner->created) {
		posts[started] = (struct post){ runner, runner->workers[started] };
		if (runner->threads->start(runner->threads->context, started, run_post,
					   &posts[started]) < 0)
			break;
		started++;
	}
	if (started < runner->created) {
		snprintf(runner->result->failure, sizeof(runner->result->failure),
			 "cannot start worker %u", started);
		__atomic_store_n(&runner->stop, LOAD_ABORT, __ATOMIC_RELAXED);
		__atomic_fetch_sub(&runner->running, runner->created - started, __ATOMIC_RELEASE);
	}
	watch_until_done(runner);
	for (uint32_t i = 0; i < started; i++)
		runner->threads->join(runner->threads->context, i);
	take_failure(runner);
	if (runner->result->failure[0] != '\0' || runner->stop == LOAD_ABORT)
		return -1.0;
	runner->stop = LOAD_GO_ON;
	return clock_seconds(&runner->settings->clock, clock_now() - begun);
}

static double unix_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void begin_timeline(struct runner *runner, const struct load_phase *phase)
{
	const struct clock_rate *clock = &runner->settings->clock;
	const struct runner_plan *plan = runner->plan;

	runner->result->measured_from =
		unix_seconds() + clock_seconds(clock, phase->measure_from - clock_now());
	if (plan->interval_seconds <= 0)
		return;
	runner->point_at = phase->measure_from + clock_ticks(clock, plan->interval_seconds);
	runner->result->timeline =
		timeline_create((uint32_t)(plan->duration_seconds / plan->interval_seconds) + 1);
}

static int run_mix(struct runner *runner, double warmup_seconds)
{
	const struct clock_rate *clock = &runner->settings->clock;
	const struct runner_plan *plan = runner->plan;
	uint64_t start = clock_now() + clock_ticks(clock, RUN_LEAD_SECONDS);
	struct load_phase phase = {
		.kind = LOAD_RUN,
		.start = start,
		.measure_from = start + clock_ticks(clock, warmup_seconds),
		.until = start + clock_ticks(clock, warmup_seconds + plan->duration_seconds),
		.datagrams_per_second = runner->settings->datagrams_per_second,
	};
	uint64_t ended;

	begin_timeline(runner, &phase);
	if (run_phase(runner, &phase) >= 0) {
		if (runner->result->timeline) /* the last interval, and replies that came after it */
			add_point(runner, phase.until);
		runner->result->measured_seconds = plan->duration_seconds;
		return 0;
	}
	/* what was measured until it was interrupted is still told */
	ended = clock_now();
	if (ended > phase.measure_from)
		runner->result->measured_seconds = fmin(
			clock_seconds(clock, ended - phase.measure_from), plan->duration_seconds);
	return -1;
}

static int run_mix_on_time(struct runner *runner)
{
	const double left = runner->plan->begin_at - unix_seconds() - RUN_LEAD_SECONDS;

	if (runner->plan->begin_at <= 0)
		return run_mix(runner, runner->plan->warmup_seconds);
	if (left >= 0 && left <= BEGIN_SECONDS_MAX)
		return run_mix(runner, left);
	snprintf(runner->result->failure, sizeof(runner->result->failure),
		 "--begin-at is %.0f s %s: give a time within the next day that leaves room for "
		 "--load",
		 fabs(left), left < 0 ? "ago" : "ahead");
	return -1;
}

/* The load of 'step', until another step asks for a different one. */
static double run_step(struct runner *runner, struct step step)
{
	const struct load_settings *settings = runner->settings;
	uint64_t now = clock_now();
	const struct load_phase phase = {
		.kind = step.kind == STEP_PAUSE ? LOAD_PAUSE : LOAD_RUN,
		.start = now,
		.measure_from = now,
		.until = INT64_MAX,
		.datagrams_per_second =
			step.ops_per_second / settings->ops_per_datagram / settings->worker_count,
	};

	runner->reads_steps = true;
	return run_phase(runner, &phase);
}

static int run_steps(struct runner *runner)
{
	runner->reader.fd = runner->plan->steps_fd;
	runner->step.kind = STEP_PAUSE;
	runner->result->measured_from = unix_seconds();
	tell_step(runner);
	while (runner->step.kind != STEP_END) {
		bool is_measured = runner->step.kind != STEP_PAUSE;
		double seconds = run_step(runner, runner->step);

		if (seconds < 0)
			return -1;
		runner->result->measured_seconds += is_measured ? seconds : 0;
		tell_step(runner);
	}
	return runner->stop == LOAD_ABORT ? -1 : 0;
}

/* A phase that takes as long as it takes. */
static double run_simple(struct runner *runner, enum load_phase_kind kind)
{
	const struct load_phase phase = { .kind = kind, .start = clock_now() };

	return run_phase(runner, &phase);
}

static int run_phases(struct runner *runner)
{
	const struct runner_plan *plan = runner->plan;
	struct runner_result *result = runner->result;

	if (run_simple(runner, LOAD_CONNECT) < 0)
		return -1;
	result->server = runner->workers[0]->server;
	if (plan->preload) {
		result->preload_seconds = run_simple(runner, LOAD_PRELOAD);
		if (result->preload_seconds < 0)
			return -1;
		result->preload_keys = runner->settings->workload.key_count;
	}
	if (plan->steps && run_steps(runner) < 0)
		return -1;
	if (!plan->steps && plan->duration_seconds > 0 && run_mix_on_time(runner) < 0)
		return -1;
	if (plan->verify) {
		result->verify_seconds = run_simple(runner, LOAD_VERIFY);
		if (result->verify_seconds < 0)
			return -1;
		if (plan->steps)
			tell_step(runner);
	}
	return 0;
}

static int create_workers(struct runner *runner, struct transport *const *transports)
{
	struct runner_result *result = runner->result;

	result->measured = tally_create();
	result->rest = tally_create();
	runner->told = tally_create();
	runner->told_at = clock_now();
	runner->progress_latency = calloc(1, sizeof(*runner->progress_latency));
	while (result->measured && result->rest && runner->told && runner->progress_latency &&
	       runner->created < runner->settings->worker_count) {
		struct load_worker *worker =
			load_worker_create(runner->settings, runner->created,
					   transports[runner->created], &runner->stop);

		if (!worker)
			break;
		runner->workers[runner->created++] = worker;
	}
	if (runner->created == runner->settings->worker_count)
		return 0;
	snprintf(result->failure, sizeof(result->failure), "no memory for %u workers",
		 runner->settings->worker_count);
	return -1;
}

int runner_run(const struct load_settings *settings, const struct runner_plan *plan,
	       struct transport *const *transports, const struct runner_threads *threads,
	       struct runner_result *result)
{
	struct runner runner = {
		.settings = settings, .plan = plan, .threads = threads, .result = result
	};
	int status;

	memset(result, 0, sizeof(*result));
	status = create_workers(&runner, transports);
	if (status == 0)
		status = run_phases(&runner);
	erase_progress(plan);
	if (status == 0 || runner.created == settings->worker_count)
		merge(&runner, result->measured, result->rest);
	for (uint32_t i = 0; i < runner.created; i++) {
		result->unexpected += transports[i]->unexpected;
		result->send_errors += transports[i]->send_errors;
		result->handed_over += transports[i]->handed_over;
		result->sessions_each = load_connect_flows_per_place(runner.workers[i]);
		result->sessions = runner.workers[i]->flow_count;
		load_connect_leave(runner.workers[i]);
		load_worker_destroy(runner.workers[i]);
	}
	free(runner.told);
	free(runner.progress_latency);
	return status;
}

void runner_result_fini(struct runner_result *result)
{
	free(result->measured);
	free(result->rest);
	free(result->timeline);
	result->measured = NULL;
	result->rest = NULL;
	result->timeline = NULL;
}

/* ---- plain threads ---- */

struct runner_pthread {
	pthread_t thread;
	int (*body)(void *);
	void *argument;
};

static void *run_pthread(void *argument)
{
	struct runner_pthread *thread = argument;

	thread->body(thread->argument);
	return NULL;
}

/* A CPU that is not there leaves the thread where it is. */
static void pin(struct runner_pthreads *threads, uint32_t worker)
{
	cpu_set_t set;

	if (threads->cpu_count == 0)
		return;
	CPU_ZERO(&set);
	CPU_SET(threads->cpus[worker], &set);
	if (pthread_setaffinity_np(threads->threads[worker]->thread, sizeof(set), &set) == EINVAL)
		threads->is_unpinned = true;
}

int runner_pthread_start(void *context, uint32_t worker, int (*body)(void *), void *argument)
{
	struct runner_pthreads *threads = context;
	struct runner_pthread *thread = calloc(1, sizeof(*thread));
	int result;

	if (!thread)
		return -ENOMEM;
	thread->body = body;
	thread->argument = argument;
	result = pthread_create(&thread->thread, NULL, run_pthread, thread);
	if (result != 0) {
		free(thread);
		return -result;
	}
	threads->threads[worker] = thread;
	pin(threads, worker);
	return 0;
}

void runner_pthread_join(void *context, uint32_t worker)
{
	struct runner_pthreads *threads = context;

	pthread_join(threads->threads[worker]->thread, NULL);
	free(threads->threads[worker]);
	threads->threads[worker] = NULL;
}
