/* SPDX-License-Identifier: BSD-3-Clause */
/* What is known of the migrations, for people. */
#include "controlplane/migration/migrator_state.h"

#include <rte_common.h>

/* A small partition is almost copied before its rate is first measured. Until then its mean counts. The first batch does not wait for
 * migration.rate, but the next one waits in its place, so that limit bounds the mean.
 */
static uint64_t find_rate(const struct migrator *migrator, const struct migrator_job *job,
			  uint64_t bytes)
{
	uint64_t ms = migrator_now(migrator) - RTE_MAX(job->rate.empty_ms, job->started_ms);
	uint64_t limit = migrator->options.migration.bytes_per_s;
	uint64_t mean = bytes * 1000 / (ms + 1);

	if (job->rate.is_measured)
		return job->rate.bytes_per_s;
	return limit > 0 ? RTE_MIN(mean, limit) : mean;
}

/* Adds what the replica manager does not know: times, the name of the phase, and whether the job gives way to requests. */
static void complete(const struct migrator *migrator, struct migration_view *view)
{
	const struct migrator_job *job = migrator_find_job(migrator, view);

	if (job) {
		view->bytes_per_s = find_rate(migrator, job, view->bytes);
		view->started_ms = migrator_now(migrator) - job->started_ms;
	}
	if (view->is_source) {
		view->state = migration_source_state_name((enum migration_source_state)view->phase);
		view->is_held_back = view->phase == SOURCE_COPYING &&
				     migrator_is_held_back(migrator, migrator->self);
	} else {
		view->state = migration_target_state_name((enum migration_target_state)view->phase);
		view->is_held_back = view->phase == TARGET_RECEIVING &&
				     migrator_is_held_back(migrator, view->peer);
	}
}

uint32_t migrator_list(const struct migrator *migrator, struct migration_view *views,
		       uint32_t view_max)
{
	const struct partition_set *due = manager_due(migrator->manager);
	uint32_t count = 0;

	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		if (count < view_max && migrator_view_move(migrator, p, &views[count]))
			complete(migrator, &views[count++]);
		if (count < view_max && manager_view_backup(migrator->manager, p, &views[count]))
			complete(migrator, &views[count++]);
	}
	return count;
}

uint32_t migrator_arriving_permille(const struct migrator *migrator)
{
	struct migration_view views[2 * MIGRATION_JOBS_MAX];
	const uint32_t count = migrator_list(migrator, views, RTE_DIM(views));
	uint64_t sum = 0;

	for (const struct migration_view *view = views; view < views + count; view++) {
		if (!view->is_source && view->bytes_expected > 0 &&
		    cluster_own_entry(migrator->options.cluster, view->partition)->epoch == 0)
			sum += 1000 * RTE_MIN(view->bytes, view->bytes_expected) /
			       view->bytes_expected;
	}
	return (uint32_t)sum;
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
	{ "migration_bytes_sent", offsetof(struct migrator_counters, syncs.bytes_sent),
	  "Bytes of migrations sent to other nodes, before encryption." },
	{ "migration_bytes_received", offsetof(struct migrator_counters, syncs.bytes_received),
	  "Bytes of migrations received from other nodes, after decryption." },
	{ "migration_items_sent", offsetof(struct migrator_counters, syncs.items_sent),
	  "Items copied from partitions that this node sends." },
	{ "migration_deltas_sent", offsetof(struct migrator_counters, copies.deltas_sent),
	  "Writes to items that the scan of their partition had passed." },
	{ "migration_records_received", offsetof(struct migrator_counters, syncs.records_received),
	  "Items of scans that came over the bus." },
	{ "migration_items_kept", offsetof(struct migrator_counters, syncs.items_kept),
	  "Items that this node was not sent, because it had kept them from an earlier copy." },
	{ "migration_malformed", offsetof(struct migrator_counters, syncs.malformed),
	  "Migration frames that could not be decoded, or came from the wrong node." },
	{ "migration_unknown", offsetof(struct migrator_counters, syncs.unknown),
	  "Messages of migrations that have ended, or that this node does not know." },
	{ "migration_refused_busy", offsetof(struct migrator_counters, copies.refused_busy),
	  "Requests of other nodes that were put off because this node was busy." },
	{ "migration_refused_owner", offsetof(struct migrator_counters, copies.refused_owner),
	  "Requests of other nodes for a partition that this node does not own." },
	{ "migration_forgotten", offsetof(struct migrator_counters, copies.forgotten),
	  "Partitions dropped because another node claimed them." },
	{ "backups_begun", offsetof(struct migrator_counters, copies.begun),
	  "Copies of a whole partition that this node began to send to a replica." },
	{ "backups_resumed", offsetof(struct migrator_counters, copies.resumed),
	  "Replicas that stayed in step without copying when this node took a partition over." },
	{ "backups_failed", offsetof(struct migrator_counters, copies.failed),
	  "Replicas that this node gave up: they died, were silent, or refused. A node that is not ready for a few seconds does not count." },
	{ "copies_differed", offsetof(struct migrator_counters, copies.differed),
	  "Copies that were found to differ from their partition, and were not used. Please report them." },
	{ "failovers", offsetof(struct migrator_counters, copies.failovers),
	  "Partitions that this node took over because their owner had failed." },
	/* clang-format on */
};

const struct counter_table migrator_counter_table = { rows, sizeof(rows) / sizeof(rows[0]) };

void migrator_counters(const void *context, uint64_t *values)
{
	const struct migrator *migrator = context;
	struct migrator_counters counters = migrator->counters;

	counters.syncs = migrator->syncs.counters;
	counters.copies = *manager_counters(migrator->manager);
	counter_table_read(&migrator_counter_table, &counters, values);
}
