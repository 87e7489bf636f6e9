/* SPDX-License-Identifier: BSD-3-Clause */
/* Does what the machines decide. An action is done in the cluster and towards the other node here, then on the partition's data:
 * migration_export.c and migration_import.c turn it into a command to the partition's worker. What is answered becomes an event.
 */
#include <assert.h>

#include "controlplane/migration/legacy/legacy_state.h"
#include "storage/partition.h"

/* ---- for both ends ---- */

static void send_message(struct migrator *migrator, uint64_t to, const struct sync_message *message)
{
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];

	full_syncs_send(&migrator->syncs, to, bytes, sync_message_encode(message, bytes));
}

static void record_owner(const struct migrator *migrator, uint32_t partition, uint64_t owner,
			 uint32_t epoch)
{
	const struct partition_owner entry = { .partition = partition,
					       .epoch = epoch,
					       .owner = owner };

	cluster_learn(migrator->options.cluster, &entry);
}

static void announce(struct migrator *migrator, uint32_t partition)
{
	partition_set_add(&migrator->legacy->announcing, partition);
	cluster_confirm(migrator->options.cluster, partition);
}

static void migrator_let_go(struct migrator *migrator, uint32_t partition)
{
	if (!partition_set_has(migrator->held, partition))
		return;
	cluster_hold(migrator->options.cluster, partition, false);
	cluster_publish(migrator->options.cluster);
}

/* ---- source ---- */

static void push_source(const struct migrator_task *task,
			const struct migration_source_event *answer)
{
	const struct migrator_event event = {
		.event = { .kind = JOBS_ON_SOURCE, .partition = task->partition },
		.job = task->job,
		.attempt = task->attempt,
		.source = *answer,
	};

	migrator_push(task->migrator, &event);
}

static void answer_export(void *context, const struct migration_source_event *answer)
{
	const struct migrator_task *task = context;

	if (answer->kind == SOURCE_ON_SCANNED)
		task->migrator->syncs.counters.items_sent += answer->items;
	push_source(task, answer);
}

/* The task of an attempt, with all the memory that it needs; NULL when there is none. */
static struct migrator_task *start_export(struct migrator *migrator,
					  const struct migration_job *job)
{
	const struct migrator_options *options = &migrator->options;
	struct migrator_task *task = migrator_add_task(migrator, TASK_SOURCE, job->partition);
	const struct migration_export_options export_options = {
		.dataplane = options->dataplane,
		.reader = options->reader,
		.couriers = migrator->syncs.couriers,
		.target = job->target,
		.job = job->job,
		.attempt = job->attempt,
		.partition = job->partition,
		.marks = job->marks,
		.ring_size = options->ring_size,
		.batch_size = options->migration.batch_size,
		.window = options->migration.window,
		.answer = answer_export,
		.context = task,
	};

	if (!task)
		return NULL;
	task->job = job->job;
	task->attempt = job->attempt;
	if (migration_export_create(&task->export, &export_options) == 0)
		return task;
	migrator_end_task(task);
	return NULL;
}

static void check_capacity(struct migrator *migrator, uint32_t partition)
{
	const struct migration_job *job =
		&migration_jobs_source(migrator->legacy->jobs, partition)->job;
	/* What an earlier attempt left may still be on its way out. */
	bool is_free = !legacy_has_task(migrator, partition) &&
		       keeper_view(migrator->keeper, partition).role == KEEPER_IDLE &&
		       !full_sync_find(&migrator->syncs, partition);
	struct migrator_event event = { .event = { .kind = JOBS_ON_SOURCE, .partition = partition },
					.job = job->job,
					.attempt = job->attempt,
					.source = { .kind = SOURCE_ON_CAPACITY } };
	struct partition_stats stats;

	event.source.is_ok = is_free && start_export(migrator, job);
	if (event.source.is_ok) {
		partition_stats(dataplane_partition(migrator->options.dataplane, partition),
				&stats);
		event.source.items = stats.items + stats.parts;
		event.source.bytes = stats.item_bytes;
	}
	migrator_push(migrator, &event);
}

static void send_deltas(struct migrator *migrator, const struct migrator_task *task, uint64_t to,
			const struct migration_source_action *action)
{
	size_t size;
	const uint8_t *frame = migration_export_deltas(task->export, action->last, &size);

	assert(frame);
	migrator->legacy->deltas_sent += action->last - action->first + 1;
	full_syncs_send(&migrator->syncs, to, frame, size);
}

static void do_source(struct migrator *migrator, uint32_t partition, uint64_t to,
		      const struct migration_source_action *action)
{
	struct migrator_task *task = migrator_find_task(migrator, TASK_SOURCE, partition);

	switch (action->kind) {
	case SOURCE_DO_CHECK_CAPACITY:
		check_capacity(migrator, partition);
		break;
	case SOURCE_DO_MARK:
	case SOURCE_DO_UNMARK:
		migrator_mark(migrator, &migrator->migrating, partition,
			      action->kind == SOURCE_DO_MARK);
		break;
	case SOURCE_DO_SEND_BATCH:
		full_syncs_send_batch(&migrator->syncs, migration_export_scan(task->export),
				      action->batch);
		break;
	case SOURCE_DO_SEND_DELTAS:
		send_deltas(migrator, task, to, action);
		break;
	case SOURCE_DO_SEND:
		send_message(migrator, to, &action->message);
		break;
	case SOURCE_DO_RECORD_OWNER:
		record_owner(migrator, partition, action->owner, action->epoch);
		break;
	case SOURCE_DO_ANNOUNCE:
		announce(migrator, partition);
		break;
	case SOURCE_DO_PUBLISH_MAP:
		cluster_publish(migrator->options.cluster);
		break;
	case SOURCE_DO_DROP:
		migrator_let_go(migrator, partition);
		break;
	case SOURCE_DO_REPORT:
		migrator_report_source(migrator, partition);
		break;
	default:
		break;
	}
	if (task && migration_export_do(task->export, action))
		task->pace = MIGRATION_HURRIES;
}

/* ---- target ---- */

/* Another's is shown to the workers at once: nothing is to be made ready first, and gossip that tells the same is no news any
 * more.
 */
static void record_new_owner(const struct migrator *migrator, uint32_t partition,
			     const struct migration_target_action *action)
{
	record_owner(migrator, partition, action->owner, action->epoch);
	if (action->owner != migrator->self)
		cluster_publish(migrator->options.cluster);
}

/* What is published and this node's is served from here on. */
static void publish(const struct migrator *migrator, uint32_t partition)
{
	if (partition_map_owner(migrator->map, partition) == migrator->self)
		cluster_hold(migrator->options.cluster, partition, true);
	cluster_publish(migrator->options.cluster);
}

static void do_target(struct migrator *migrator, uint32_t partition, uint64_t to,
		      const struct migration_target_action *action)
{
	struct migrator_task *task = migrator_find_task(migrator, TASK_TARGET, partition);

	switch (action->kind) {
	case TARGET_DO_MARK:
	case TARGET_DO_UNMARK:
		migrator_mark(migrator, &migrator->importing, partition,
			      action->kind == TARGET_DO_MARK);
		break;
	case TARGET_DO_APPLY:
		migrator->syncs.counters.records_received += action->batch->count;
		break;
	case TARGET_DO_SEND:
		send_message(migrator, to, &action->message);
		break;
	case TARGET_DO_RECORD_OWNER:
		record_new_owner(migrator, partition, action);
		break;
	case TARGET_DO_ANNOUNCE:
		announce(migrator, partition);
		break;
	case TARGET_DO_PUBLISH_MAP:
		publish(migrator, partition);
		break;
	case TARGET_DO_DROP:
		migrator_let_go(migrator, partition);
		break;
	case TARGET_DO_REPORT:
		migrator_report_target(migrator, partition);
		break;
	default:
		break;
	}
	if (task && migration_import_do(task->import, action))
		task->pace = MIGRATION_HURRIES;
}

/* ---- all ---- */

static void give_back(const struct migrator *migrator, const struct migration_jobs_action *action)
{
	record_owner(migrator, action->partition, action->to, action->epoch);
	cluster_publish(migrator->options.cluster);
}

void migrator_execute(struct migrator *migrator, const struct migration_jobs_actions *actions)
{
	for (uint32_t i = 0; i < actions->count; i++) {
		const struct migration_jobs_action *action = &actions->items[i];

		if (action->kind == JOBS_SOURCE)
			do_source(migrator, action->partition, action->to, action->source);
		else if (action->kind == JOBS_TARGET)
			do_target(migrator, action->partition, action->to, action->target);
		else if (action->kind == JOBS_GIVE_BACK)
			give_back(migrator, action);
		else
			send_message(migrator, action->to, &action->message);
	}
}
