/* SPDX-License-Identifier: BSD-3-Clause */
/* What one job asks of a partition's worker, in order: each command waits until all workers go by the routes of its time. */
#ifndef CONTROLPLANE_MIGRATION_LEGACY_COMMAND_QUEUE_H
#define CONTROLPLANE_MIGRATION_LEGACY_COMMAND_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/sync/command_submit.h"
#include "controlplane/sync/migration.h"

/* More than the machines of a job ever have under way. */
#define COMMAND_QUEUE_MAX (2u * MIGRATION_WINDOW_MAX + 16u)

/* Commands of one job that a worker has at most. It does them one after the other; what waits here can still be skipped. */
#define COMMAND_QUEUE_SUBMITTED_MAX 8u

struct queued_command {
	struct partition_command command;
	bool is_skipped; /* no worker gets it: it is done once the barrier has passed, with 'is_ok' false */
	uint32_t action; /* of the machine that asked for it; the caller's, as are these */
	uint32_t fence;
	uint32_t frame;
	uint64_t last;
};

/* Thread safety: none; the control thread owns it. It never blocks. It must not move or go while command_queue_is_waiting(),
 * unless the workers are stopped.
 */
struct command_queue {
	struct dataplane *dataplane;
	uint32_t partition;
	uint64_t added; /* these three count for ever */
	uint64_t submitted;
	uint64_t removed;
	struct queued_command commands[COMMAND_QUEUE_MAX];
};

void command_queue_init(struct command_queue *queue, struct dataplane *dataplane,
			uint32_t partition);

/* Adds a command, which is done after all workers go by the routes and accesses of the next command_queue_poll(), at least. The
 * caller fills in the rest of it before that.
 */
struct queued_command *command_queue_add(struct command_queue *queue, uint32_t action,
					 enum partition_command_kind kind);

/* Hands over what can be. Returns the oldest command if it is done, else NULL. */
struct queued_command *command_queue_poll(struct command_queue *queue);

/* Forgets the oldest command, which is done. */
void command_queue_remove(struct command_queue *queue);

/* Skips the commands of that kind that no worker has got yet. */
void command_queue_skip(struct command_queue *queue, enum partition_command_kind kind);

static inline bool command_queue_is_waiting(const struct command_queue *queue)
{
	return queue->added > queue->removed;
}

#endif
