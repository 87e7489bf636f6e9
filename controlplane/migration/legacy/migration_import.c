/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands to the partition's worker; batches copied into buffers that are used again. */
#include "controlplane/migration/legacy/migration_import.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/sync/batch_buffer.h"
#include "controlplane/migration/legacy/command_queue.h"

/* Slots dropped by one command. */
#define DROP_SLOTS_MAX 65536u

struct migration_import {
	struct migration_import_options options;
	struct command_queue commands;
	struct partition_stats staged; /* after the latest command that was done */
	enum partition_access access;  /* what requests meet here: wanted */
	bool is_access_set;            /* no: there was no memory for it yet */
	bool is_pressing;
	/* Used in turn: applies begin and end in the same order. */
	uint64_t apply_begun;
	uint64_t apply_ended;
	struct batch_buffer buffers[MIGRATION_TARGET_APPLY_MAX];
};

int migration_import_create(struct migration_import **result,
			    const struct migration_import_options *options)
{
	struct migration_import *import = calloc(1, sizeof(*import));

	*result = import;
	if (!import)
		return -ENOMEM;
	import->options = *options;
	import->is_access_set = true;
	command_queue_init(&import->commands, options->dataplane, options->partition);
	return 0;
}

void migration_import_destroy(struct migration_import *import)
{
	if (!import)
		return;
	for (uint32_t i = 0; i < MIGRATION_TARGET_APPLY_MAX; i++)
		batch_buffer_fini(&import->buffers[i]);
	free(import);
}

/* ---- commands that are done ---- */

/* What the machine is told when an action's command is done. */
static const enum migration_target_event_kind answers[] = {
	[TARGET_DO_STAGE] = TARGET_ON_STAGED,
	[TARGET_DO_APPLY] = TARGET_ON_APPLIED,
	[TARGET_DO_FINALIZE] = TARGET_ON_FINALIZED,
	[TARGET_DO_DROP] = TARGET_ON_DROPPED,
};

static void answer(const struct migration_import *import, const struct queued_command *done)
{
	const struct migration_target_event event = {
		.kind = answers[done->action],
		.is_ok = done->command.is_ok,
		.is_done = done->command.is_done,
		.frame = (enum sync_frame_kind)done->frame,
		.last = done->last,
		.items = import->staged.items,
		.digest = import->staged.digest,
		.version = import->staged.version_last,
	};

	import->options.answer(import->options.context, &event);
}

static void conclude(struct migration_import *import, const struct queued_command *done)
{
	if (!done->is_skipped)
		import->staged = done->command.stats;
	if (done->action == TARGET_DO_APPLY) {
		import->apply_ended++;
		/* After a failure nothing more is tried: those to come would only wait for memory, too. */
		if (!done->command.is_ok)
			command_queue_skip(&import->commands, PARTITION_APPLY);
	}
	/* Leftovers were dropped: the import begins next, and is answered. */
	if (done->action == TARGET_DO_STAGE && done->command.kind == PARTITION_DROP)
		return;
	answer(import, done);
}

/* ---- actions ---- */

static void set_access(struct migration_import *import, enum partition_access access)
{
	if (access == import->access && import->is_access_set)
		return;
	import->access = access;
	import->is_access_set = dataplane_set_access(import->options.dataplane,
						     import->options.partition, access) == 0;
}

static struct queued_command *command(struct migration_import *import,
				      enum migration_target_action_kind action,
				      enum partition_command_kind kind)
{
	return command_queue_add(&import->commands, action, kind);
}

static void stage(struct migration_import *import)
{
	command(import, TARGET_DO_STAGE, PARTITION_DROP)->command.slot_max = UINT32_MAX;
	command(import, TARGET_DO_STAGE, PARTITION_BEGIN_IMPORT);
}

static void apply(struct migration_import *import, const struct sync_batch *batch)
{
	struct batch_buffer *buffer =
		&import->buffers[import->apply_begun++ % MIGRATION_TARGET_APPLY_MAX];
	struct queued_command *added = command(import, TARGET_DO_APPLY, PARTITION_APPLY);

	assert(import->apply_begun - import->apply_ended <= MIGRATION_TARGET_APPLY_MAX);
	added->frame = batch->kind;
	added->last = batch->kind == SYNC_FRAME_BATCH ? batch->first : sync_batch_last(batch);
	if (!batch_buffer_fill(buffer, batch)) {
		added->is_skipped = true;
		return;
	}
	added->command.records = buffer->records;
	added->command.record_count = batch->count;
	added->command.is_pressing = import->is_pressing;
}

/* From the word of the owner until this node serves, requests that know of it already wait. */
static void finalize(struct migration_import *import, const struct migration_target_action *action)
{
	struct queued_command *added = command(import, TARGET_DO_FINALIZE, PARTITION_FINALIZE);

	added->command.epoch = action->epoch;
	added->command.version = action->version;
	set_access(import, PARTITION_ALL_FENCED);
}

bool migration_import_do(struct migration_import *import,
			 const struct migration_target_action *action)
{
	switch (action->kind) {
	case TARGET_DO_STAGE:
		stage(import);
		return true;
	case TARGET_DO_APPLY:
		apply(import, action->batch);
		return true;
	case TARGET_DO_FINALIZE:
		finalize(import, action);
		return true;
	case TARGET_DO_DROP:
		set_access(import, PARTITION_BY_ROUTE);
		command(import, TARGET_DO_DROP, PARTITION_DROP)->command.slot_max = DROP_SLOTS_MAX;
		return true;
	case TARGET_DO_ANNOUNCE:
		/* That may take as long as there is no majority: nobody is made to wait for it. */
	case TARGET_DO_PUBLISH_MAP:
		set_access(import, PARTITION_BY_ROUTE);
		return false;
	default:
		return false;
	}
}

void migration_import_press(struct migration_import *import, bool is_pressing)
{
	import->is_pressing = is_pressing;
}

/* One is forgotten before it is answered, for the answer may bring new ones. */
enum migration_pace migration_import_poll(struct migration_import *import)
{
	struct queued_command *oldest;

	set_access(import, import->access);
	while ((oldest = command_queue_poll(&import->commands))) {
		struct queued_command done = *oldest;

		command_queue_remove(&import->commands);
		conclude(import, &done);
	}
	return command_queue_is_waiting(&import->commands) || !import->is_access_set
		       ? MIGRATION_WAITS
		       : MIGRATION_RESTS;
}
