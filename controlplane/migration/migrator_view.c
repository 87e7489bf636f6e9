/* SPDX-License-Identifier: BSD-3-Clause */
/* What is known of the migrations, for people. */
#include <stdlib.h>
#include <string.h>

#include "controlplane/migration/migrator_state.h"

static void view_source(const struct migrator *migrator, const struct migration_source *source,
			struct migration_view *view)
{
	const struct migration_source_progress *progress = &source->progress;

	view->is_source = true;
	view->job = source->job.job;
	view->attempt = source->job.attempt;
	view->peer = source->job.target;
	view->state = migration_source_state_name(migration_source_state(source));
	view->is_held_back = migration_source_state(source) == SOURCE_COPYING &&
			     migrator_is_held_back(migrator, source->job.source);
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
	view->state = migration_target_state_name(migration_target_state(target));
	view->is_held_back = migration_target_state(target) == TARGET_RECEIVING &&
			     migrator_is_held_back(migrator, target->job.source);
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

/* False: no machine works on it any more. */
static bool view_task(const struct migrator_task *task, struct migration_view *view)
{
	const struct migrator *migrator = task->migrator;
	const struct migration_source *source =
		migration_jobs_source(migrator->jobs, task->partition);
	const struct migration_target *target =
		migration_jobs_target(migrator->jobs, task->partition);

	*view = (struct migration_view){ .partition = task->partition,
					 .bytes_per_s = task->bytes_per_s };
	if (task->kind == TASK_SOURCE && source)
		view_source(migrator, source, view);
	else if (task->kind == TASK_TARGET && target)
		view_target(migrator, target, view);
	else
		return false;
	return !task->is_over;
}

static int compare(const void *a, const void *b)
{
	const struct migration_view *left = a, *right = b;

	return (left->partition > right->partition) - (left->partition < right->partition);
}

uint32_t migrator_list(const struct migrator *migrator, struct migration_view *views,
		       uint32_t view_max)
{
	uint32_t count = 0;

	for (const struct migrator_task *task = migrator->tasks; task && count < view_max;
	     task = task->next)
		count += view_task(task, &views[count]);
	for (uint32_t i = 0; i < migrator->move_count && count < view_max; i++)
		migrator_view_move(migrator, &migrator->moves[i], &views[count++]);
	qsort(views, count, sizeof(*views), compare);
	return count;
}

uint32_t migrator_past(const struct migrator *migrator, struct migration_past *past,
		       uint32_t past_max)
{
	uint32_t count =
		migrator->past_count < MIGRATOR_PAST_MAX ? migrator->past_count : MIGRATOR_PAST_MAX;
	uint64_t now_ms = migrator_now(migrator);

	if (count > past_max)
		count = past_max;
	for (uint32_t i = 0; i < count; i++) {
		past[i] = migrator->past[(migrator->past_count - 1 - i) % MIGRATOR_PAST_MAX];
		past[i].ended_ms = now_ms - past[i].ended_ms;
	}
	return count;
}

uint32_t migrator_count(const struct migrator *migrator)
{
	return migration_jobs_count(migrator->jobs) + migrator->move_count;
}

const struct migrator_phases *migrator_phases(const struct migrator *migrator)
{
	return &migrator->phases;
}

/* ---- counters ---- */

static const struct counter_row rows[] = {
	/* clang-format off */
	{ "migrations_out_started", offsetof(struct migrator_counters, out_started),
	  "Attempts of this node to send a partition to another node." },
	{ "migrations_out_done", offsetof(struct migrator_counters, out_done),
	  "Partitions that this node sent to other nodes." },
	{ "migrations_out_failed", offsetof(struct migrator_counters, out_failed),
	  "Attempts to send a partition that failed." },
	{ "migrations_in_started", offsetof(struct migrator_counters, in_started),
	  "Migrations of a partition to this node that started." },
	{ "migrations_in_done", offsetof(struct migrator_counters, in_done),
	  "Partitions that this node took over." },
	{ "migrations_in_failed", offsetof(struct migrator_counters, in_failed),
	  "Partitions that this node could not take over." },
	{ "migration_bytes_sent", offsetof(struct migrator_counters, bytes_sent),
	  "Bytes of migrations sent to other nodes, before encryption." },
	{ "migration_bytes_by_threads", offsetof(struct migrator_counters, bytes_by_couriers),
	  "Of the bytes sent, those that migration.threads scanned, encrypted and sent." },
	{ "migration_bytes_received", offsetof(struct migrator_counters, bytes_received),
	  "Bytes of migrations received from other nodes, after decryption." },
	{ "migration_items_sent", offsetof(struct migrator_counters, items_sent),
	  "Items copied from partitions that this node sends." },
	{ "migration_deltas_sent", offsetof(struct migrator_counters, deltas_sent),
	  "Writes sent after the copy of their item, including repeated ones." },
	{ "migration_records_received", offsetof(struct migrator_counters, records_received),
	  "Items, writes and removals received." },
	{ "migration_malformed", offsetof(struct migrator_counters, malformed),
	  "Migration frames that could not be decoded, or came from the wrong node." },
	{ "migration_unknown", offsetof(struct migrator_counters, jobs.unknown),
	  "Messages of migrations that have ended, or that this node does not know." },
	{ "migration_refused_busy", offsetof(struct migrator_counters, jobs.refused_busy),
	  "Requests of other nodes that were put off because this node was busy." },
	{ "migration_refused_owner", offsetof(struct migrator_counters, jobs.refused_owner),
	  "Requests of other nodes for a partition that this node does not own." },
	{ "migration_lost", offsetof(struct migrator_counters, jobs.lost),
	  "Partitions that went back to their source because this node had restarted." },
	{ "migration_forgotten", offsetof(struct migrator_counters, forgotten),
	  "Partitions dropped because another node claimed them." },
	{ "backups_begun", offsetof(struct migrator_counters, copies.begun),
	  "Copies of a whole partition that this node began to send to a backup." },
	{ "backups_resumed", offsetof(struct migrator_counters, copies.resumed),
	  "Backups that stayed in step without copying when this node took a partition over." },
	{ "backups_failed", offsetof(struct migrator_counters, copies.failed),
	  "Backups that this node gave up: they died, were silent, or refused." },
	{ "failovers", offsetof(struct migrator_counters, copies.failovers),
	  "Partitions that this node took over because their owner had failed." },
	/* clang-format on */
};

const struct counter_table migrator_counter_table = { rows, sizeof(rows) / sizeof(rows[0]) };

void migrator_counters(const void *context, uint64_t *values)
{
	const struct migrator *migrator = context;
	struct migrator_counters counters = migrator->counters;

	counters.jobs = *migration_jobs_counters(migrator->jobs);
	counters.copies = *keeper_counters(migrator->keeper);
	counters.out_started += counters.copies.handovers;
	counters.out_done += counters.copies.handovers;
	counter_table_read(&migrator_counter_table, &counters, values);
}

const struct migration_jobs *migrator_jobs(const struct migrator *migrator)
{
	return migrator->jobs;
}
