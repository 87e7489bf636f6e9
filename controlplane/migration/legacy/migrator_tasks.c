/* SPDX-License-Identifier: BSD-3-Clause */
/* What works on the data of partitions: for each machine its copy. */
#include <stdlib.h>

#include "controlplane/migration/legacy/legacy_state.h"

struct migrator_task *migrator_find_task(const struct migrator *migrator,
					 enum migrator_task_kind kind, uint32_t partition)
{
	for (struct migrator_task *task = migrator->legacy->tasks; task; task = task->next) {
		if (task->kind == kind && task->partition == partition && !task->is_over)
			return task;
	}
	return NULL;
}

bool legacy_has_task(const struct migrator *migrator, uint32_t partition)
{
	for (const struct migrator_task *task = migrator->legacy->tasks; task; task = task->next) {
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
	task->rate.sampled_ms = migrator_now(migrator);
	task->next = migrator->legacy->tasks;
	migrator->legacy->tasks = task;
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
	while (migrator->legacy->tasks) {
		struct migrator_task *task = migrator->legacy->tasks;

		migrator->legacy->tasks = task->next;
		destroy_task(task);
	}
}

void migrator_reap(struct migrator *migrator)
{
	struct migrator_task **link = &migrator->legacy->tasks;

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

static void answer_import(void *context, const struct migration_target_event *answer)
{
	struct migrator_task *task = context;
	struct migrator_event event = {
		.event = { .kind = JOBS_ON_TARGET, .partition = task->partition }, .target = *answer
	};

	if (answer->kind == TARGET_ON_STAGED)
		event.target.room = migrator_room(task->migrator);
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
