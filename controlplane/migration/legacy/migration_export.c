/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands to the partition's worker; a scan, by a courier if there is one; a ring that the control thread reads; frames kept until they are acknowledged. */
#include "controlplane/migration/legacy/migration_export.h"

#include <assert.h>
#include <errno.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/migration/legacy/command_queue.h"
#include "controlplane/migration/legacy/delta_ring.h"

/* Slots dropped by one command. */
#define DROP_SLOTS_MAX 65536u

struct migration_export {
	struct migration_export_options options;
	struct command_queue commands;
	struct delta_ring *ring;
	enum partition_access access; /* wanted */
	bool is_access_set;           /* no: there was no memory for it yet */

	bool is_begun;  /* the worker watches writes */
	bool is_marked; /* from MARK to UNMARKED */
	bool is_told;   /* the machine knows that the mark stands: it may hear of deltas */
	bool is_loss_told;
	uint64_t delta_told;
	uint64_t delta_taken; /* from the ring */

	bool may_scan;
	uint32_t drain_size; /* bytes; 0 = no block is asked for */
	struct batch_scan scan;
	struct frame_window deltas;
};

/* ---- beginning and end ---- */

static bool options_are_valid(const struct migration_export_options *options)
{
	return options->batch_size >= SYNC_BATCH_FRAME_SIZE_MIN &&
	       options->batch_size <= SYNC_FRAME_SIZE_MAX && options->window >= 1 &&
	       options->window <= MIGRATION_WINDOW_MAX;
}

static bool take_frames(struct migration_export *export)
{
	const struct migration_export_options *options = &export->options;
	const struct batch_scan_options scan = {
		.partition = dataplane_partition(options->dataplane, options->partition),
		.reader = options->reader,
		.couriers = options->couriers,
		.target = options->target,
		.job = options->job,
		.attempt = options->attempt,
		.marks = options->marks,
		.batch_size = options->batch_size,
		.window = options->window,
	};

	return batch_scan_init(&export->scan, &scan) &&
	       frame_window_init(&export->deltas, options->window, options->batch_size);
}

int migration_export_create(struct migration_export **result,
			    const struct migration_export_options *options)
{
	struct migration_export *export;
	int error;

	*result = NULL;
	if (!options_are_valid(options))
		return -EINVAL;
	export = calloc(1, sizeof(*export));
	if (!export)
		return -ENOMEM;
	export->options = *options;
	export->is_access_set = true;
	export->may_scan = true;
	command_queue_init(&export->commands, options->dataplane, options->partition);
	error = delta_ring_create(&export->ring, options->ring_size);
	if (error == 0 && !take_frames(export))
		error = -ENOMEM;
	if (error != 0) {
		migration_export_destroy(export);
		return error;
	}
	*result = export;
	return 0;
}

void migration_export_destroy(struct migration_export *export)
{
	if (!export)
		return;
	delta_ring_destroy(export->ring);
	batch_scan_fini(&export->scan);
	frame_window_fini(&export->deltas);
	free(export);
}

/* ---- frames ---- */

struct batch_scan *migration_export_scan(struct migration_export *export)
{
	return &export->scan;
}

const uint8_t *migration_export_deltas(struct migration_export *export, uint64_t last, size_t *size)
{
	const struct kept_frame *frame =
		last != 0 ? frame_window_find(&export->deltas, last) : NULL;

	if (!frame)
		return NULL;
	*size = frame->size;
	return frame->bytes;
}

/* ---- the scan and the ring ---- */

static void answer(const struct migration_export *export,
		   const struct migration_source_event *event)
{
	export->options.answer(export->options.context, event);
}

/* What left the ring must not be left behind: there is room for any record before one is taken. */
static void do_drain(struct migration_export *export)
{
	const struct migration_export_options *options = &export->options;
	struct kept_frame *frame = frame_window_find(&export->deltas, 0);
	struct migration_source_event event = { .kind = SOURCE_ON_DRAINED };
	struct sync_batch_writer writer;
	struct record record;

	sync_batch_writer_init(&writer, frame->bytes, options->batch_size);
	writer.marks = options->marks;
	export->drain_size = 0;
	while (writer.size_max - writer.size >= SYNC_RECORD_SIZE_MAX &&
	       delta_ring_take(export->ring, &record))
		sync_batch_writer_add(&writer, &record);
	delta_ring_release(export->ring);
	event.first = export->delta_taken + 1;
	event.last = export->delta_taken + writer.count;
	event.bytes = writer.size - SYNC_FRAME_HEADER_SIZE - SYNC_BATCH_HEADER_SIZE;
	export->delta_taken = event.last;
	if (writer.count > 0) {
		frame->last = event.last;
		frame->size = sync_batch_writer_finish(
			&writer, &(struct sync_batch){ .kind = SYNC_FRAME_DELTA,
						       .job = options->job,
						       .attempt = options->attempt,
						       .partition = options->partition,
						       .first = event.first });
	}
	answer(export, &event);
}

/* The machine knows what was written, but for what came since the last look. */
static void tell_deltas(struct migration_export *export)
{
	const struct delta_ring *ring = export->ring;
	struct migration_source_event event = { .kind = SOURCE_ON_DELTAS,
						.last = delta_ring_last(ring) };

	if (delta_ring_is_dirty(ring) && !export->is_loss_told) {
		export->is_loss_told = true;
		event.kind = SOURCE_ON_DELTAS_LOST;
	} else if (event.last == export->delta_told) {
		return;
	}
	export->delta_told = event.last;
	answer(export, &event);
}

/* ---- commands that are done ---- */

static void set_access(struct migration_export *export, enum partition_access access)
{
	export->access = access;
	export->is_access_set = dataplane_set_access(export->options.dataplane,
						     export->options.partition, access) == 0;
}

/* What the machine is told when an action's command is done; SOURCE_ON_START: nothing. */
static const enum migration_source_event_kind answers[] = {
	[SOURCE_DO_BARRIER] = SOURCE_ON_BARRIER_DONE,
	[SOURCE_DO_SNAPSHOT] = SOURCE_ON_SNAPSHOT,
	[SOURCE_DO_FENCE_WRITES] = SOURCE_ON_SNAPSHOT,
	[SOURCE_DO_FENCE_READS] = SOURCE_ON_READS_FENCED,
	[SOURCE_DO_DROP] = SOURCE_ON_DROPPED,
	[SOURCE_DO_UNMARK] = SOURCE_ON_UNMARKED,
};

static void answer_done(const struct migration_export *export, const struct queued_command *done)
{
	const struct partition_command *command = &done->command;
	const struct migration_source_event event = {
		.kind = answers[done->action],
		.is_ok = !delta_ring_is_dirty(export->ring),
		.is_done = command->is_done,
		.fence = done->fence,
		.last = command->shipped,
		.items = command->stats.items,
		.digest = command->stats.digest,
		.version = command->stats.version_last,
	};

	if (event.kind != SOURCE_ON_START)
		answer(export, &event);
}

/* A partition whose writes cannot be watched: what it loses is told as such. */
static void on_marked(struct migration_export *export, const struct partition_command *command)
{
	const struct migration_source_event event = { .kind = SOURCE_ON_DELTAS_LOST };

	export->is_begun = command->is_ok;
	if (!command->is_ok)
		answer(export, &event);
}

static void on_unmarked(struct migration_export *export)
{
	export->is_begun = false;
	export->is_marked = false;
	batch_scan_release(&export->scan, UINT64_MAX);
	frame_window_release(&export->deltas, UINT64_MAX);
}

static void conclude(struct migration_export *export, const struct queued_command *done)
{
	switch ((enum migration_source_action_kind)done->action) {
	case SOURCE_DO_MARK:
		on_marked(export, &done->command);
		break;
	case SOURCE_DO_BARRIER:
		export->is_told = export->is_begun;
		break;
	case SOURCE_DO_REFUSE_PARKED:
		/* What was parked has been refused: go by the routes again. */
		if (export->access == PARTITION_REFUSED)
			set_access(export, PARTITION_BY_ROUTE);
		break;
	case SOURCE_DO_UNMARK:
		on_unmarked(export);
		break;
	default:
		break;
	}
	answer_done(export, done);
}

/* ---- actions ---- */

static struct queued_command *command(struct migration_export *export,
				      const struct migration_source_action *action,
				      enum partition_command_kind kind)
{
	struct queued_command *added = command_queue_add(&export->commands, action->kind, kind);

	added->fence = action->fence;
	return added;
}

static void mark(struct migration_export *export, const struct migration_source_action *action)
{
	assert(!export->is_marked);
	command(export, action, PARTITION_BEGIN_EXPORT)->command.export =
		delta_ring_export(export->ring);
	export->is_marked = true;
}

static void unmark(struct migration_export *export, const struct migration_source_action *action)
{
	export->is_told = false;
	batch_scan_stop(&export->scan);
	command(export, action, export->is_begun ? PARTITION_END_EXPORT : PARTITION_BARRIER);
}

bool migration_export_do(struct migration_export *export,
			 const struct migration_source_action *action)
{
	switch (action->kind) {
	case SOURCE_DO_MARK:
		mark(export, action);
		return true;
	case SOURCE_DO_BARRIER:
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_SCAN:
		batch_scan_ask(&export->scan, action->batch);
		return true;
	case SOURCE_DO_RELEASE_BATCHES:
		batch_scan_release(&export->scan, action->batch);
		return true;
	case SOURCE_DO_DRAIN:
		export->drain_size = action->size;
		return true;
	case SOURCE_DO_RELEASE_DELTAS:
		frame_window_release(&export->deltas, action->last);
		return true;
	case SOURCE_DO_SNAPSHOT:
		command(export, action, PARTITION_STATS);
		return true;
	case SOURCE_DO_FENCE_WRITES:
		set_access(export, PARTITION_WRITES_FENCED);
		command(export, action, PARTITION_FREEZE);
		return true;
	case SOURCE_DO_FENCE_READS:
		set_access(export, PARTITION_ALL_FENCED);
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_UNFENCE:
		set_access(export, PARTITION_BY_ROUTE);
		command(export, action, PARTITION_THAW);
		return true;
	case SOURCE_DO_FORWARD_PARKED:
		set_access(export, PARTITION_BY_ROUTE);
		return true;
	case SOURCE_DO_REFUSE_PARKED:
		set_access(export, PARTITION_REFUSED);
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_DROP:
		batch_scan_stop(&export->scan);
		command(export, action, PARTITION_DROP)->command.slot_max = DROP_SLOTS_MAX;
		return true;
	case SOURCE_DO_UNMARK:
		unmark(export, action);
		return true;
	default:
		return false;
	}
}

/* ---- time ---- */

static enum migration_pace pace(const struct migration_export *export)
{
	bool is_waiting = command_queue_is_waiting(&export->commands);

	if ((export->may_scan && batch_scan_is_here(&export->scan)) || export->drain_size > 0)
		return MIGRATION_HURRIES;
	if (is_waiting &&
	    (export->access == PARTITION_WRITES_FENCED || export->access == PARTITION_ALL_FENCED))
		return MIGRATION_PRESSES;
	return is_waiting || export->is_marked || !batch_scan_is_idle(&export->scan) ||
			       !export->is_access_set
		       ? MIGRATION_WAITS
		       : MIGRATION_RESTS;
}

/* No command goes ahead of the access that it is to find, and none takes the partition from a courier that scans it. One is forgotten before
 * it is answered, for the answer may bring new ones.
 */
static void conclude_commands(struct migration_export *export)
{
	struct queued_command *oldest;

	while (export->is_access_set && !export->scan.frame &&
	       (oldest = command_queue_poll(&export->commands))) {
		struct queued_command done = *oldest;

		command_queue_remove(&export->commands);
		conclude(export, &done);
	}
}

void migration_export_allow(struct migration_export *export, bool may_scan)
{
	export->may_scan = may_scan;
}

enum migration_pace migration_export_poll(struct migration_export *export)
{
	struct scanned scanned;

	if (!export->is_access_set)
		set_access(export, export->access);
	conclude_commands(export);
	if (batch_scan_poll(&export->scan, export->may_scan, &scanned))
		answer(export, &(struct migration_source_event){ .kind = SOURCE_ON_SCANNED,
								 .items = scanned.items,
								 .bytes = scanned.bytes,
								 .is_done = scanned.is_last });
	if (export->drain_size > 0)
		do_drain(export);
	if (export->is_told)
		tell_deltas(export);
	return pace(export);
}
