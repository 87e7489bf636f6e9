/* SPDX-License-Identifier: BSD-3-Clause */
/* When a node's migrations have their turn, and how much they copy then: requests have the right of way. */
#include "controlplane/migration/migrator_state.h"

#include <rte_common.h>

/* Over which the bytes per second of a job are measured. */
#define RATE_MS 500u
/* Timer steps before other events have their turn. */
#define TIMER_STEPS_MAX 64u
/* While a worker has something to do for it: what is done is acknowledged, and that makes room for more. */
#define WORKER_WAIT_US 250u
/* The same at most while migration.cpu is used up: there is little else to do than to send new writes. */
#define WORKER_WAIT_CLOSED_US 5000u
/* While requests are parked until a worker has done something. To look without a pause would keep it from a CPU that it shares. */
#define PARKED_WAIT_US 15u
/* A hand-over takes a millisecond. One that stays in a phase for so long waits for something that hurrying does not help. */
#define HANDOVER_PHASE_MS_MAX 20u

/* Its items are lost unless they are handed over in time. */
static bool is_stopping(const struct migrator *migrator, uint64_t node)
{
	const struct gossip *gossip = cluster_gossip(migrator->options.cluster);
	const struct member *member = membership_find(gossip_membership(gossip), node);

	return member && node_is_stopping(&member->node);
}

bool migrator_is_held_back(const struct migrator *migrator, uint64_t source)
{
	return copy_budget_is_limited(&migrator->budget) && !is_stopping(migrator, source);
}

/* NULL unless the task is that of a target machine. */
static const struct migration_target *target_of(const struct migrator_task *task)
{
	return task->kind == TASK_TARGET
		       ? migration_jobs_target(task->migrator->jobs, task->partition)
		       : NULL;
}

static bool is_hurried(const struct migrator_task *task)
{
	const struct migration_target *target = target_of(task);

	if (task->kind == TASK_SOURCE)
		return is_stopping(task->migrator, task->migrator->self);
	return target && is_stopping(task->migrator, target->job.source);
}

/* Whether its source has parked requests, or is about to. */
static bool is_handing_over(const struct migrator_task *task)
{
	if (migrator_now(task->migrator) - task->phase_since_ms >= HANDOVER_PHASE_MS_MAX)
		return false;
	if (task->kind == TASK_SOURCE)
		return task->phase >= SOURCE_VERIFYING && task->phase <= SOURCE_COMMITTING;
	return task->kind == TASK_TARGET && task->phase >= TARGET_VERIFIED &&
	       task->phase <= TARGET_FINALIZING;
}

static bool has_task(const struct migrator *migrator, bool (*is)(const struct migrator_task *task))
{
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next) {
		if (is(task))
			return true;
	}
	return false;
}

bool migrator_gives_way(const struct migrator *migrator)
{
	return copy_budget_is_serving(&migrator->budget) && !has_task(migrator, is_handing_over) &&
	       !has_task(migrator, is_hurried);
}

static bool has_budget(const struct migrator_task *task)
{
	struct migrator *migrator = task->migrator;

	return copy_budget_is_open(&migrator->budget, migrator_now(migrator)) || is_hurried(task);
}

/* The job whose batch the control thread scans in this run: one, so that messages wait for no more, and each job in turn.
 *
 * None while requests are served and a partition is handed over. That begins with a FINAL, which follows all batches on the link. So when
 * READY comes back and the fence goes up, no batch is left that its messages would queue behind. A node that stops has no time for that.
 */
static struct migrator_task *choose_scan(const struct migrator *migrator)
{
	struct migrator_task *chosen = NULL;

	if (copy_budget_is_serving(&migrator->budget) && has_task(migrator, is_handing_over) &&
	    !has_task(migrator, is_hurried))
		return NULL;
	for (struct migrator_task *task = migrator->tasks; task; task = task->next) {
		if (task->export && migration_export_scans_here(task->export) &&
		    (!chosen || task->scanned_at <= chosen->scanned_at))
			chosen = task;
	}
	return chosen && has_budget(chosen) ? chosen : NULL;
}

/* What a target does not acknowledge holds its source back. */
static void poll_import(struct migrator_task *task)
{
	bool is_receiving = target_of(task) && task->phase <= TARGET_RECEIVING;

	migration_import_press(task->import, !is_receiving || is_hurried(task));
	if (task->phase == TARGET_RECEIVING && is_receiving && !has_budget(task))
		task->pace = MIGRATION_WAITS;
	else
		task->pace = migration_import_poll(task->import);
}

/* During the scan new writes are gathered for a millisecond: each block of them costs as much as a hundred items. */
static void poll_export(struct migrator_task *task, bool is_chosen)
{
	uint64_t now_ms = migrator_now(task->migrator);
	bool may_scan = migration_export_scans_here(task->export) ? is_chosen : has_budget(task);

	migration_export_allow(task->export, may_scan,
			       task->phase != SOURCE_COPYING || now_ms != task->polled_ms);
	task->polled_ms = now_ms;
	if (is_chosen)
		task->scanned_at = ++task->migrator->scan_count;
	task->pace = migration_export_poll(task->export);
}

static void poll_task(struct migrator_task *task, bool is_chosen)
{
	if (task->export)
		poll_export(task, is_chosen);
	else if (task->import)
		poll_import(task);
	else
		task->pace = MIGRATION_RESTS;
	if (task->pace == MIGRATION_WAITS && is_handing_over(task))
		task->pace = MIGRATION_PRESSES;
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

static void measure_speed(struct migrator *migrator)
{
	const struct handover_load sent = { .bytes = migrator->counters.bytes_sent,
					    .items = migrator->counters.items_sent };

	handover_speed_look(&migrator->speed, &sent, migrator_now(migrator),
			    migrator->options.migration.bytes_per_s == 0 &&
				    !copy_budget_is_serving(&migrator->budget));
}

uint64_t migrator_handover_ms(const struct migrator *migrator)
{
	const struct migrator_options *options = &migrator->options;
	struct handover_load held = { 0 };

	for (uint32_t p = partition_set_next(migrator->held, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(migrator->held, p + 1)) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(options->dataplane, p), &stats);
		held.bytes += stats.item_bytes;
		held.items += stats.items + stats.parts;
		held.partitions++;
	}
	if (held.items == 0)
		return 0;
	return handover_time_ms(&migrator->speed, &held,
				options->migration.bytes_per_s *
					RTE_MIN(held.partitions, options->target_max));
}

void migrator_run(struct migrator *migrator)
{
	const struct migrator_task *chosen;

	migrator_follow_majority(migrator);
	charge(migrator);
	migrator_follow_generation(migrator);
	migrator_take_turn(migrator, NULL);
	chosen = choose_scan(migrator);
	for (struct migrator_task *task = migrator->tasks; task; task = task->next) {
		poll_task(task, task == chosen);
		measure(task);
		migrator_take_turn(migrator, NULL);
	}
	measure_speed(migrator);
	/* A job that was passed over has its turn next. */
	for (struct migrator_task *task = migrator->tasks; chosen && task; task = task->next) {
		if (task->export && migration_export_scans_here(task->export))
			task->pace = MIGRATION_HURRIES;
	}
	run_timers(migrator);
	migrator_reap(migrator);
	migrator_run_copies(migrator);
	migrator_forget_orphans(migrator);
}

/* Until the budget allows something, but not so long that much is left to do when a partition is handed over. */
static uint64_t worker_wait_us(const struct migrator *migrator)
{
	uint64_t closed_us =
		copy_budget_closed_ms(&migrator->budget, migrator_now(migrator)) * 1000;

	if (closed_us > WORKER_WAIT_CLOSED_US)
		return WORKER_WAIT_CLOSED_US;
	return closed_us > WORKER_WAIT_US ? closed_us : WORKER_WAIT_US;
}

static uint64_t pace_us(const struct migrator_task *task)
{
	switch (task->pace) {
	case MIGRATION_HURRIES:
		return 0;
	case MIGRATION_PRESSES:
		return PARKED_WAIT_US;
	case MIGRATION_WAITS:
		return is_hurried(task) ? WORKER_WAIT_US : worker_wait_us(task->migrator);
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
		uint64_t task_us = pace_us(task);

		wait_us = task_us < wait_us ? task_us : wait_us;
	}
	return wait_us;
}
