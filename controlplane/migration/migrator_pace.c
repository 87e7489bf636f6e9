/* SPDX-License-Identifier: BSD-3-Clause */
/* When a node's migrations have their turn, and how much they copy then: requests have the right of way. */
#include "controlplane/migration/migrator_state.h"

/* Over which the bytes per second of a job are measured. */
#define RATE_MS 500u
/* Timer steps before other events have their turn. */
#define TIMER_STEPS_MAX 64u
/* While a worker has something to do for it: what is done is acknowledged, and that makes room for more. */
#define WORKER_WAIT_US 250u
/* The same while requests are served: to look costs time, too. While the budget is used up there is little else to do than to send new
 * writes.
 */
#define WORKER_WAIT_SERVING_US 1000u
#define WORKER_WAIT_CLOSED_US 5000u
/* While requests are parked until a worker has done something. To look without a pause would keep it from its CPU. */
#define PARKED_WAIT_US 200u

/* Bytes of the slices of all jobs together while requests are served: some 100 microseconds of work. */
#define SLICES_SIZE_SERVING (64u * 1024u)

/* Whether requests are parked here until a partition has been handed over: nothing may delay that. */
static bool is_handing_over(const struct migrator *migrator)
{
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next) {
		const struct migration_source *source =
			migration_jobs_source(migrator->jobs, task->partition);

		if (task->pace == MIGRATION_PRESSES || (source && source->is_parking))
			return true;
	}
	return false;
}

/* Bytes that a source may copy now. */
static uint32_t slice_size(struct migrator *migrator)
{
	uint32_t jobs = migration_jobs_count(migrator->jobs);

	if (!copy_budget_is_serving(&migrator->budget))
		return UINT32_MAX;
	if (is_handing_over(migrator) ||
	    !copy_budget_is_open(&migrator->budget, migrator_now(migrator)))
		return 0;
	return SLICES_SIZE_SERVING / (jobs > 0 ? jobs : 1);
}

/* What a target does not acknowledge holds its source back. */
static bool may_acknowledge(const struct migrator_task *task)
{
	struct migrator *migrator = task->migrator;
	const struct migration_target *target =
		migration_jobs_target(migrator->jobs, task->partition);

	return task->kind != TASK_TARGET || !target ||
	       migration_target_state(target) != TARGET_RECEIVING ||
	       copy_budget_is_open(&migrator->budget, migrator_now(migrator));
}

/* Whether the source has parked requests, or may do so at any moment. */
static bool is_awaited(const struct migrator_task *task)
{
	const struct migration_target *target =
		migration_jobs_target(task->migrator->jobs, task->partition);

	return copy_budget_is_serving(&task->migrator->budget) && task->kind == TASK_TARGET &&
	       target && migration_target_state(target) >= TARGET_VERIFIED &&
	       migration_target_state(target) <= TARGET_FINALIZING;
}

static void poll_import(struct migrator_task *task)
{
	if (!may_acknowledge(task)) {
		task->pace = MIGRATION_WAITS;
		return;
	}
	task->pace = migration_import_poll(task->import);
	if (task->pace == MIGRATION_WAITS && is_awaited(task))
		task->pace = MIGRATION_PRESSES;
}

static void poll_export(struct migrator_task *task)
{
	migration_export_limit(task->export, slice_size(task->migrator));
	task->pace = migration_export_poll(task->export);
}

static void poll_task(struct migrator_task *task)
{
	if (task->export)
		poll_export(task);
	else if (task->import)
		poll_import(task);
	else
		task->pace = MIGRATION_RESTS;
}

/* Bytes that the task's machine has seen to. */
static uint64_t bytes_of(const struct migrator_task *task)
{
	const struct migration_source *source;
	const struct migration_target *target;

	if (task->kind == TASK_SOURCE) {
		source = migration_jobs_source(task->migrator->jobs, task->partition);
		return source ? source->progress.bytes : 0;
	}
	target = migration_jobs_target(task->migrator->jobs, task->partition);
	return target ? target->progress.bytes : 0;
}

static void measure(struct migrator_task *task)
{
	uint64_t now_ms = migrator_now(task->migrator), bytes = bytes_of(task);

	if (now_ms - task->sampled_ms < RATE_MS)
		return;
	/* A new attempt counts from 0. */
	task->bytes_per_s = bytes < task->sampled_bytes ? 0
							: (bytes - task->sampled_bytes) * 1000 /
								  (now_ms - task->sampled_ms);
	task->sampled_ms = now_ms;
	task->sampled_bytes = bytes;
}

static void run_timers(struct migrator *migrator)
{
	const struct migration_jobs_event event = { .kind = JOBS_ON_TIMER };

	for (uint32_t i = 0; i < TIMER_STEPS_MAX; i++) {
		if (migration_jobs_deadline_ms(migrator->jobs) > migrator_now(migrator))
			break;
		migrator_push_news(migrator, &event);
		migrator_take_turn(migrator, NULL);
	}
}

/* All that the control thread does while partitions are copied counts: it does little else, and cannot tell the kernel's part in sending and
 * receiving from the rest.
 */
static void charge(struct migrator *migrator)
{
	const struct migrator_host *host = &migrator->options.host;
	struct copy_load load;

	if (!host->load)
		return;
	host->load(host->context, &load);
	if (migrator->tasks)
		copy_budget_charge(&migrator->budget, &load, migrator_now(migrator));
	else
		copy_budget_rest(&migrator->budget, &load, migrator_now(migrator));
}

void migrator_run(struct migrator *migrator)
{
	migrator_follow_majority(migrator);
	charge(migrator);
	migrator_follow_generation(migrator);
	migrator_take_turn(migrator, NULL);
	for (struct migrator_task *task = migrator->tasks; task; task = task->next) {
		poll_task(task);
		measure(task);
		migrator_take_turn(migrator, NULL);
	}
	run_timers(migrator);
	migrator_reap(migrator);
	migrator_run_copies(migrator);
	migrator_forget_orphans(migrator);
}

/* Until the budget allows something, but not so long that much is left to do when a partition is handed over. */
static uint64_t wait_serving_us(const struct migrator *migrator)
{
	uint64_t closed_us =
		copy_budget_closed_ms(&migrator->budget, migrator_now(migrator)) * 1000;

	if (closed_us > WORKER_WAIT_CLOSED_US)
		return WORKER_WAIT_CLOSED_US;
	return closed_us > WORKER_WAIT_SERVING_US ? closed_us : WORKER_WAIT_SERVING_US;
}

static uint64_t pace_us(const struct migrator *migrator, enum migration_pace pace)
{
	bool is_serving = copy_budget_is_serving(&migrator->budget);

	switch (pace) {
	case MIGRATION_HURRIES:
		return 0;
	case MIGRATION_PRESSES:
		return is_serving ? PARKED_WAIT_US : 0;
	case MIGRATION_WAITS:
		return is_serving ? wait_serving_us(migrator) : WORKER_WAIT_US;
	default:
		return UINT64_MAX;
	}
}

uint64_t migrator_wait_us(const struct migrator *migrator)
{
	uint64_t deadline_ms = migration_jobs_deadline_ms(migrator->jobs);
	uint64_t now_ms = migrator_now(migrator);
	uint64_t wait_us = MIGRATOR_TICK_MS * 1000u;
	uint64_t keeper_us = keeper_wait_us(migrator->keeper);

	if (deadline_ms < now_ms + MIGRATOR_TICK_MS)
		wait_us = deadline_ms > now_ms ? (deadline_ms - now_ms) * 1000 : 0;
	wait_us = keeper_us < wait_us ? keeper_us : wait_us;
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next) {
		uint64_t task_us = pace_us(migrator, task->pace);

		wait_us = task_us < wait_us ? task_us : wait_us;
	}
	return wait_us;
}
