/* SPDX-License-Identifier: BSD-3-Clause */
/* What works on the data of partitions: for each machine its copy, and what drops data that no machine sees to. */
#include <stdlib.h>

#include "controlplane/migration/migrator_state.h"
#include "storage/item.h"

/* Between two looks for data that nobody sees to. */
#define SWEEP_MS 250u

struct migrator_task *migrator_find_task(const struct migrator *migrator,
					 enum migrator_task_kind kind, uint32_t partition)
{
	for (struct migrator_task *task = migrator->tasks; task; task = task->next) {
		if (task->kind == kind && task->partition == partition && !task->is_over)
			return task;
	}
	return NULL;
}

bool migrator_has_task(const struct migrator *migrator, uint32_t partition)
{
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next) {
		if (task->partition == partition)
			return true;
	}
	return false;
}

struct migrator_task *migrator_add_task(struct migrator *migrator, enum migrator_task_kind kind,
					uint32_t partition)
{
	struct migrator_task *task = calloc(1, sizeof(*task));

	if (!task)
		return NULL;
	task->migrator = migrator;
	task->kind = kind;
	task->partition = partition;
	task->sampled_ms = migrator_now(migrator);
	task->next = migrator->tasks;
	migrator->tasks = task;
	return task;
}

void migrator_end_task(struct migrator_task *task)
{
	task->is_over = true;
}

static void destroy_task(struct migrator_task *task)
{
	migration_export_destroy(task->export);
	migration_import_destroy(task->import);
	free(task);
}

void migrator_destroy_tasks(struct migrator *migrator)
{
	while (migrator->tasks) {
		struct migrator_task *task = migrator->tasks;

		migrator->tasks = task->next;
		destroy_task(task);
	}
}

void migrator_reap(struct migrator *migrator)
{
	struct migrator_task **link = &migrator->tasks;

	while (*link) {
		struct migrator_task *task = *link;

		if (task->is_over && task->pace == MIGRATION_RESTS) {
			*link = task->next;
			destroy_task(task);
		} else {
			link = &task->next;
		}
	}
}

/* ---- data that nobody sees to ---- */

static void ask_forget(struct migrator_task *task)
{
	const struct migration_target_action slice = { .kind = TARGET_DO_DROP };

	migration_import_do(task->import, &slice);
	task->pace = MIGRATION_HURRIES;
}

static void on_forgotten(struct migrator_task *task, const struct migration_target_event *event)
{
	bool is_wanted = partition_set_has(task->migrator->held, task->partition);

	if (event->is_done || is_wanted)
		migrator_end_task(task);
	else
		ask_forget(task);
}

uint64_t migrator_room(const struct migrator *migrator)
{
	const struct dataplane *dataplane = migrator->options.dataplane;
	uint64_t size = migrator->options.memory_size, used = 0;
	struct worker_status status;

	if (size == 0)
		return 0;
	for (uint32_t i = 0; i < dataplane_worker_count(dataplane); i++) {
		dataplane_worker_status(dataplane, i, &status);
		used += status.shard.item_bytes + status.shard.items * ITEM_HEADER_SIZE;
	}
	return used < size ? size - used : 1;
}

static void answer_import(void *context, const struct migration_target_event *answer)
{
	struct migrator_task *task = context;
	struct migrator_event event = {
		.event = { .kind = JOBS_ON_TARGET, .partition = task->partition }, .target = *answer
	};

	if (answer->kind == TARGET_ON_STAGED)
		event.target.room = migrator_room(task->migrator);
	if (task->kind == TASK_FORGET)
		on_forgotten(task, answer);
	else
		migrator_push(task->migrator, &event);
}

struct migrator_task *migrator_start_import(struct migrator *migrator, enum migrator_task_kind kind,
					    uint32_t partition)
{
	struct migrator_task *task = migrator_add_task(migrator, kind, partition);
	struct migration_import_options options = { .dataplane = migrator->options.dataplane,
						    .partition = partition,
						    .answer = answer_import,
						    .context = task };

	if (!task)
		return NULL;
	if (migration_import_create(&task->import, &options) == 0)
		return task;
	migrator_end_task(task);
	return NULL;
}

static bool is_orphan(const struct migrator *migrator, uint32_t partition)
{
	uint64_t owner = partition_map_owner(migrator->map, partition);

	return partition_set_has(migrator->held, partition) && owner != 0 &&
	       owner != migrator->self && !migrator_has_task(migrator, partition) &&
	       !migrator_is_kept(migrator, partition);
}

/* Somebody claimed what this node had, while it was cut off. */
static void forget(struct migrator *migrator, uint32_t partition)
{
	struct migrator_task *task = migrator_start_import(migrator, TASK_FORGET, partition);
	char name[NODE_NAME_SIZE];

	if (!task)
		return;
	migrator->counters.forgotten++;
	log_warning(migrator->options.log, "migration",
		    "another node took a partition of this one: its data is deleted here",
		    "partition=%u owner=%s epoch=%u", partition,
		    migrator_name(migrator, partition_map_owner(migrator->map, partition), name),
		    partition_map_epoch(migrator->map, partition));
	migrator_let_go(migrator, partition);
	ask_forget(task);
}

void migrator_forget_orphans(struct migrator *migrator)
{
	uint64_t now_ms = migrator_now(migrator);

	if (now_ms - migrator->swept_ms < SWEEP_MS || migrator->is_stopping)
		return;
	migrator->swept_ms = now_ms;
	for (uint32_t p = 0; p < migrator->map->partition_count; p++) {
		if (is_orphan(migrator, p))
			forget(migrator, p);
	}
}
