/* SPDX-License-Identifier: BSD-3-Clause */
/* What a machine's moves mean for the log, the counters and the list of jobs that ended. */
#include <inttypes.h>

#include "controlplane/migration/legacy/legacy_state.h"

/* The machine of 'task', if it still has one, is in the state 'phase' now. */
static void note_phase(const struct migrator *migrator, struct migrator_task *task,
		       struct migrator_phase *phases, uint32_t phase)
{
	if (task)
		migrator_note_phase(migrator, &task->stay, phases, phase);
}

/* ---- source ---- */

static void log_source_start(const struct migrator *migrator, const struct migration_source *source)
{
	char name[NODE_NAME_SIZE];

	log_info(migrator->options.log, "migration", "a partition is being given away",
		 "partition=%u to=%s job=%016" PRIx64 " attempt=%u items=%" PRIu64
		 " bytes=%" PRIu64,
		 source->job.partition, migrator_name(migrator, source->job.target, name),
		 source->job.job, source->job.attempt, source->progress.items_expected,
		 source->progress.bytes_expected);
}

static void log_source_end(const struct migrator *migrator, const struct migration_source *source,
			   uint64_t took_ms)
{
	static const char *const messages[] = {
		[SOURCE_UNDECIDED] = "a partition stays here",
		[SOURCE_MIGRATED] = "a partition was given away",
		[SOURCE_ABORTED] = "a partition stays here",
		[SOURCE_RECLAIMED] = "took a partition back: its new owner had lost it",
		[SOURCE_SUPERSEDED] = "another node took a partition of this one",
	};
	bool has_reason = source->reason != MIGRATION_NO_REASON;
	char name[NODE_NAME_SIZE];

	log_info(migrator->options.log, "migration", messages[source->outcome],
		 "partition=%u to=%s job=%016" PRIx64 " attempt=%u items=%" PRIu64
		 " deltas=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64 " fences=%u%s%s%s",
		 source->job.partition, migrator_name(migrator, source->job.target, name),
		 source->job.job, source->job.attempt, source->progress.items,
		 source->progress.deltas, source->progress.bytes, took_ms, source->fences,
		 has_reason ? " reason=\"" : "",
		 has_reason ? migration_reason_text(source->reason) : "", has_reason ? "\"" : "");
}

static void end_source(struct migrator *migrator, const struct migration_source *source)
{
	struct migrator_task *task =
		migrator_find_task(migrator, TASK_SOURCE, source->job.partition);
	uint64_t now_ms = migrator_now(migrator);
	const struct migration_past past = {
		.partition = source->job.partition,
		.is_source = true,
		.job = source->job.job,
		.peer = source->job.target,
		.is_ok = source->outcome == SOURCE_MIGRATED,
		.reason = source->reason,
		.items = source->progress.items,
		.bytes = source->progress.bytes,
		.took_ms = now_ms - source->progress.started_at_ms,
		.ended_ms = now_ms,
	};

	if (!task)
		return;
	migrator_end_task(task);
	migrator_remember(migrator, &past);
	log_source_end(migrator, source, past.took_ms);
}

void migrator_report_source(struct migrator *migrator, uint32_t partition)
{
	const struct migration_source *source =
		migration_jobs_source(migrator->legacy->jobs, partition);

	log_debug(migrator->options.log, "migration", "source", "partition=%u state=%s", partition,
		  migration_source_state_name(migration_source_state(source)));
	note_phase(migrator, migrator_find_task(migrator, TASK_SOURCE, partition),
		   migrator->phases.source, migration_source_state(source));
	if (migration_source_state(source) == SOURCE_MARKING) {
		migrator->counters.out_started++;
		log_source_start(migrator, source);
	} else if (migration_source_state(source) == SOURCE_DONE) {
		end_source(migrator, source);
	}
}

/* ---- target ---- */

static void log_target_start(const struct migrator *migrator, const struct migration_target *target)
{
	char name[NODE_NAME_SIZE];

	log_info(migrator->options.log, "migration", "a partition is being taken over",
		 "partition=%u from=%s job=%016" PRIx64 " attempt=%u items=%" PRIu64
		 " bytes=%" PRIu64,
		 target->job.partition, migrator_name(migrator, target->job.source, name),
		 target->job.job, target->job.attempt, target->progress.items_expected,
		 target->progress.bytes_expected);
}

static void log_target_served(const struct migrator *migrator,
			      const struct migration_target *target)
{
	char name[NODE_NAME_SIZE];

	log_info(migrator->options.log, "migration",
		 target->outcome == TARGET_CLAIMED
			 ? "took over a partition without its owner, which is dead"
			 : "a partition was taken over",
		 "partition=%u from=%s job=%016" PRIx64 " epoch=%u items=%" PRIu64
		 " records=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64,
		 target->job.partition, migrator_name(migrator, target->job.source, name),
		 target->job.job, target->epoch_taken, target->items, target->progress.records,
		 target->progress.bytes, migrator_now(migrator) - target->progress.started_at_ms);
}

static void log_target_failed(const struct migrator *migrator,
			      const struct migration_target *target)
{
	char name[NODE_NAME_SIZE];

	/* What the operator wanted is no reason to look. */
	log_write(migrator->options.log,
		  target->reason == MIGRATION_CANCELLED ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
		  "migration", "a partition could not be taken over",
		  " partition=%u from=%s job=%016" PRIx64 " attempts=%u ms=%" PRIu64
		  " reason=\"%s\"",
		  target->job.partition, migrator_name(migrator, target->job.source, name),
		  target->job.job, target->job.attempt,
		  migrator_now(migrator) - target->progress.started_at_ms,
		  migration_reason_text(target->reason));
}

/* An attempt is over, and another one will follow. */
static void log_target_waits(const struct migrator *migrator, const struct migration_target *target)
{
	log_info(migrator->options.log, "migration", "tries again to take over a partition",
		 "partition=%u job=%016" PRIx64 " attempt=%u reason=\"%s\"", target->job.partition,
		 target->job.job, target->job.attempt, migration_reason_text(target->reason));
}

static void end_target(struct migrator *migrator, const struct migration_target *target)
{
	struct migrator_task *task =
		migrator_find_task(migrator, TASK_TARGET, target->job.partition);
	uint64_t now_ms = migrator_now(migrator);
	const struct migration_past past = {
		.partition = target->job.partition,
		.job = target->job.job,
		.peer = target->job.source,
		.is_ok = target->outcome != TARGET_FAILED,
		.reason = target->reason,
		.items = target->items,
		.bytes = target->progress.bytes,
		.took_ms = now_ms - target->progress.started_at_ms,
		.ended_ms = now_ms,
	};

	/* Two moves of one step are both reported after the second. */
	if (!task)
		return;
	migrator_end_task(task);
	migrator_remember(migrator, &past);
	if (!past.is_ok)
		log_target_failed(migrator, target);
}

void migrator_report_target(struct migrator *migrator, uint32_t partition)
{
	const struct migration_target *target =
		migration_jobs_target(migrator->legacy->jobs, partition);

	log_debug(migrator->options.log, "migration", "target", "partition=%u state=%s", partition,
		  migration_target_state_name(migration_target_state(target)));
	note_phase(migrator, migrator_find_task(migrator, TASK_TARGET, partition),
		   migrator->phases.target, migration_target_state(target));
	switch (migration_target_state(target)) {
	case TARGET_RECEIVING:
		log_target_start(migrator, target);
		break;
	case TARGET_CONFIRMING:
		log_target_served(migrator, target);
		break;
	case TARGET_WAITING:
		log_target_waits(migrator, target);
		break;
	case TARGET_DONE:
		end_target(migrator, target);
		break;
	default:
		break;
	}
}
