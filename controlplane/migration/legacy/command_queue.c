/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring of commands: removed <= submitted <= added. */
#include "controlplane/migration/legacy/command_queue.h"

#include <assert.h>
#include <string.h>

void command_queue_init(struct command_queue *queue, struct dataplane *dataplane,
			uint32_t partition)
{
	memset(queue, 0, sizeof(*queue));
	queue->dataplane = dataplane;
	queue->partition = partition;
}

static struct queued_command *command_at(struct command_queue *queue, uint64_t number)
{
	return &queue->commands[number % COMMAND_QUEUE_MAX];
}

struct queued_command *command_queue_add(struct command_queue *queue, uint32_t action,
					 enum partition_command_kind kind)
{
	struct queued_command *added = command_at(queue, queue->added);

	assert(queue->added - queue->removed < COMMAND_QUEUE_MAX);
	queue->added++;
	memset(added, 0, sizeof(*added));
	added->action = action;
	added->is_skipped = kind == PARTITION_BARRIER;
	added->command.kind = kind;
	added->command.partition = queue->partition;
	return added;
}

static bool submit(struct command_queue *queue, struct queued_command *next)
{
	return next->is_skipped ? command_is_due(queue->dataplane, &next->command)
				: command_submit(queue->dataplane, &next->command);
}

struct queued_command *command_queue_poll(struct command_queue *queue)
{
	struct queued_command *oldest = command_at(queue, queue->removed);

	while (queue->submitted < queue->added &&
	       queue->submitted - queue->removed < COMMAND_QUEUE_SUBMITTED_MAX &&
	       submit(queue, command_at(queue, queue->submitted)))
		queue->submitted++;
	if (queue->removed == queue->submitted)
		return NULL;
	return oldest->is_skipped || partition_command_is_done(&oldest->command) ? oldest : NULL;
}

void command_queue_remove(struct command_queue *queue)
{
	assert(queue->removed < queue->submitted);
	queue->removed++;
}

void command_queue_skip(struct command_queue *queue, enum partition_command_kind kind)
{
	for (uint64_t number = queue->submitted; number < queue->added; number++) {
		struct queued_command *waiting = command_at(queue, number);

		if (waiting->command.kind == kind)
			waiting->is_skipped = true;
	}
}
