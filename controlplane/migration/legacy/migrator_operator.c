/* SPDX-License-Identifier: BSD-3-Clause */
/* What operators ask of these moves, and what they see of them. */
#include <errno.h>

#include "controlplane/migration/legacy/legacy_state.h"

/* ---- commands ---- */

/* The machine may have been named by now, or not yet: the task is known by its partition. */
int legacy_import(struct migrator *migrator, uint32_t partition, uint64_t generation)
{
	struct migrator_task *task;
	struct migration_jobs_actions actions;
	int result;

	if (migrator->legacy->is_in_turn)
		return -EBUSY;
	migrator_take_turn(migrator, NULL);
	task = migrator_start_import(migrator, TASK_TARGET, partition);
	if (!task)
		return -ENOMEM;
	result = migration_jobs_import(migrator->legacy->jobs, migrator_now(migrator), partition,
				       generation, &actions);
	if (result != 0) {
		migrator_end_task(task);
		return result;
	}
	task->job = migration_jobs_target(migrator->legacy->jobs, partition)->job.job;
	migrator->counters.in_started++;
	migrator_take_turn(migrator, &actions);
	return 0;
}

static void tell(struct migrator *migrator, enum migration_jobs_event_kind kind, uint32_t partition)
{
	const struct migrator_event event = { .event = { .kind = kind, .partition = partition } };

	migrator_push(migrator, &event);
	migrator_take_turn(migrator, NULL);
}

static const struct migration_source *open_source(const struct migrator *migrator,
						  uint32_t partition)
{
	const struct migration_source *source =
		migration_jobs_source(migrator->legacy->jobs, partition);

	return source && migration_source_state(source) != SOURCE_DONE ? source : NULL;
}

static const struct migration_target *open_target(const struct migrator *migrator,
						  uint32_t partition)
{
	const struct migration_target *target =
		migration_jobs_target(migrator->legacy->jobs, partition);

	return target && migration_target_state(target) != TARGET_DONE ? target : NULL;
}

int legacy_cancel(struct migrator *migrator, uint32_t partition)
{
	const struct migration_source *source = open_source(migrator, partition);
	const struct migration_target *target = open_target(migrator, partition);

	if (!source && !target)
		return -ENOENT;
	if (source ? source->epoch_decided != 0 || source->outcome != SOURCE_UNDECIDED
		   : target->epoch_taken != 0)
		return -EALREADY;
	tell(migrator, JOBS_ON_CANCEL, partition);
	return 0;
}

int legacy_claim(struct migrator *migrator, uint32_t partition)
{
	const struct migration_source *source = open_source(migrator, partition);
	const struct migration_target *target = open_target(migrator, partition);

	if (!source && !target)
		return -ENOENT;
	if (source ? !migration_source_can_be_claimed(source)
		   : !migration_target_can_be_claimed(target))
		return -EBUSY;
	tell(migrator, JOBS_ON_CLAIM, partition);
	return 0;
}

bool legacy_has_unfenced_copy(const struct migrator *migrator, uint32_t partition)
{
	const struct migration_target *target = open_target(migrator, partition);

	return target && migration_target_can_be_claimed(target) &&
	       migration_target_state(target) != TARGET_READY;
}

void legacy_set_rate(struct migrator *migrator)
{
	migration_jobs_set_rate(migrator->legacy->jobs, migrator_now(migrator),
				migrator->options.migration.bytes_per_s);
	migrator_take_turn(migrator, NULL);
}

/* ---- views ---- */

static void view_source(const struct migrator *migrator, const struct migration_source *source,
			struct migration_view *view)
{
	const struct migration_source_progress *progress = &source->progress;

	view->is_source = true;
	view->job = source->job.job;
	view->attempt = source->job.attempt;
	view->peer = source->job.target;
	view->phase = migration_source_state(source);
	view->is_in_doubt = migration_source_is_in_doubt(source);
	view->reason = source->reason;
	view->items_expected = progress->items_expected;
	view->bytes_expected = progress->bytes_expected;
	view->items = progress->items;
	view->bytes = progress->bytes;
	view->deltas = progress->deltas;
	view->started_ms = migrator_now(migrator) - progress->started_at_ms;
}

static void view_target(const struct migrator *migrator, const struct migration_target *target,
			struct migration_view *view)
{
	const struct migration_target_progress *progress = &target->progress;

	view->job = target->job.job;
	view->attempt = target->job.attempt;
	view->peer = target->job.source;
	view->phase = migration_target_state(target);
	view->is_in_doubt = migration_target_state(target) == TARGET_READY &&
			    target->peer != MIGRATION_PEER_ALIVE;
	view->reason = target->reason;
	view->items_expected = progress->items_expected;
	view->bytes_expected = progress->bytes_expected;
	view->items = progress->records;
	view->bytes = progress->bytes;
	view->deltas = target->delta_applied;
	view->started_ms = migrator_now(migrator) - progress->started_at_ms;
}

bool migrator_view_task(const struct migrator_task *task, struct migration_view *view)
{
	const struct migrator *migrator = task->migrator;
	const struct migration_source *source =
		migration_jobs_source(migrator->legacy->jobs, task->partition);
	const struct migration_target *target =
		migration_jobs_target(migrator->legacy->jobs, task->partition);

	*view = (struct migration_view){ .partition = task->partition,
					 .bytes_per_s = task->rate.bytes_per_s };
	if (task->kind == TASK_SOURCE && source)
		view_source(migrator, source, view);
	else if (task->kind == TASK_TARGET && target)
		view_target(migrator, target, view);
	else
		return false;
	return !task->is_over;
}

uint32_t legacy_list(const struct migrator *migrator, struct migration_view *views,
		     uint32_t view_max)
{
	uint32_t count = 0;

	for (const struct migrator_task *task = migrator->legacy->tasks; task && count < view_max;
	     task = task->next)
		count += migrator_view_task(task, &views[count]);
	return count;
}

uint32_t legacy_count(const struct migrator *migrator)
{
	return migration_jobs_count(migrator->legacy->jobs);
}

void legacy_add_counters(const struct migrator *migrator, struct migrator_counters *counters)
{
	const struct migration_jobs_counters *jobs =
		migration_jobs_counters(migrator->legacy->jobs);

	counters->syncs.unknown += jobs->unknown;
	counters->copies.refused_busy += jobs->refused_busy;
	counters->copies.refused_owner += jobs->refused_owner;
	counters->copies.deltas_sent += migrator->legacy->deltas_sent;
	counters->lost += jobs->lost;
}

const struct migration_jobs *legacy_jobs(const struct migrator *migrator)
{
	return migrator->legacy->jobs;
}
