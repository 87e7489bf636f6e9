/* SPDX-License-Identifier: BSD-3-Clause */
/* The target of a pipe opens each batch where it has arrived, and gives its records to the worker. */
#include <stdlib.h>

#include "controlplane/migration/sync/command_submit.h"
#include "controlplane/migration/sync/pipe_ends.h"
#include "dataplane/wire/wire_codec.h"

/* The worker has so many batches of one pipe at most. */
#define BUFFER_COUNT 4u
/* A target that advances says so after this time at the latest. */
#define PROGRESS_MS 250u

enum target_phase {
	PHASE_WAITING,
	PHASE_INDEXING,
	PHASE_COMPARING,
	PHASE_FORGETTING,
	PHASE_MERGING,
};

struct target_buffer {
	struct partition_command command;
	uint8_t frame[PIPE_OVERHEAD + PIPE_BATCH_SIZE_MAX];
	struct record records[PIPE_RECORD_COUNT_MAX];
};

struct pipe_target {
	struct pipe pipe;
	struct pipe_end_options options;
	enum target_phase phase;
	struct catch_up_copy catch_up;
	struct target_buffer *buffers;
	/* So many commands were made, given to the worker, and finished by it. */
	uint64_t made;
	uint64_t submitted;
	uint64_t finished;
	bool is_out_of_memory;
	/* This frame waits for a slice, unless its payload is NULL. */
	struct pipe_frame frame;
	uint64_t frames_done;
	/* The last answer was sent at this time, and at these counts of frames and of progress. */
	uint64_t told_ms;
	uint64_t told_frames;
	uint64_t told_progress;

	uint8_t answer[PIPE_OVERHEAD + CATCH_UP_ANSWER_SIZE_MAX];
};

static struct target_buffer *buffer_of(struct pipe_target *target, uint64_t command)
{
	return &target->buffers[command % BUFFER_COUNT];
}

/* ---- the worker ---- */

/* Returns false if the records are malformed. No part of them is used then. */
static bool make_command(struct pipe_target *target, enum partition_command_kind kind,
			 const uint8_t *bytes, size_t size, uint32_t count)
{
	struct target_buffer *buffer = buffer_of(target, target->made);

	if (count > PIPE_RECORD_COUNT_MAX ||
	    !sync_records_read(bytes, size, buffer->records, count))
		return false;
	buffer->command =
		(struct partition_command){ .kind = kind,
					    .partition = target->options.partition,
					    .records = buffer->records,
					    .record_count = count,
					    .is_pressing = target->pipe.orders.is_pressing };
	target->made++;
	return true;
}

static void submit_commands(struct pipe_target *target)
{
	while (target->submitted < target->made &&
	       pipe_submit(&target->pipe, target->options.dataplane,
			   &buffer_of(target, target->submitted)->command))
		target->submitted++;
}

/* Takes the worker's answers. Returns whether it still has commands. */
static bool collect_commands(struct pipe *pipe)
{
	struct pipe_target *target = (struct pipe_target *)pipe;

	for (; target->finished < target->submitted; target->finished++) {
		const struct partition_command *command =
			&buffer_of(target, target->finished)->command;

		if (!partition_command_is_done(command))
			return true;
		target->is_out_of_memory |= !command->is_ok;
		target->frames_done +=
			command->kind == PARTITION_APPLY && !target->is_out_of_memory;
	}
	return false;
}

/* ---- answers ---- */

/* A target waits only for earlier ones, which advance or are ended. */
static uint64_t measure_progress(const struct pipe_target *target)
{
	if (target->phase == PHASE_WAITING)
		return target->pipe.now_ms;
	return target->pipe.wire.bytes_in + target->pipe.report.slice_count + target->finished;
}

static void send_answer(struct pipe_target *target, enum pipe_frame_kind kind, size_t size)
{
	target->told_ms = target->pipe.now_ms;
	target->told_frames = target->frames_done;
	target->told_progress = measure_progress(target);
	pipe_wire_send(&target->pipe.wire, kind, target->answer, size);
}

static void acknowledge(struct pipe_target *target)
{
	uint8_t *payload = target->answer + PIPE_HEADER_SIZE;
	struct pipe *pipe = &target->pipe;

	if (target->is_out_of_memory)
		pipe->report.reason = MIGRATION_OUT_OF_MEMORY;
	else if (target->frames_done == target->told_frames &&
		 (pipe->now_ms < target->told_ms + PROGRESS_MS ||
		  measure_progress(target) == target->told_progress))
		return;
	if (pipe->wire.unsent_size > 0)
		return;
	wire_put_u64(payload, target->frames_done);
	wire_put_u16(payload + sizeof(uint64_t), (uint16_t)pipe->report.reason);
	payload[PIPE_ACK_SIZE - 1] = pipe->orders.total_bytes_per_s != 0;
	send_answer(target, PIPE_ACK, PIPE_ACK_SIZE);
}

/* ---- frames: each function returns false for a malformed one ---- */

static bool take_batch(struct pipe_target *target, const struct pipe_frame *frame)
{
	if (frame->size <= PIPE_COUNT_SIZE ||
	    !make_command(target, PARTITION_APPLY, frame->payload + PIPE_COUNT_SIZE,
			  frame->size - PIPE_COUNT_SIZE, wire_get_u32(frame->payload)))
		return false;
	target->pipe.report.items += wire_get_u32(frame->payload);
	target->pipe.report.bytes += frame->size - PIPE_COUNT_SIZE;
	return true;
}

static bool take_list(struct pipe_target *target, const struct pipe_frame *frame)
{
	size_t size;

	reader_online(target->pipe.reader);
	size = catch_up_answer(&target->catch_up, frame->payload, frame->size,
			       target->answer + PIPE_HEADER_SIZE);
	reader_offline(target->pipe.reader);
	if (size == 0)
		return false;
	target->frames_done++;
	send_answer(target, PIPE_HAVE, size);
	return true;
}

static bool take_listed(struct pipe_target *target, const struct pipe_frame *frame)
{
	if (frame->size == 0)
		return false;
	if (frame->payload[0])
		catch_up_distrust(&target->catch_up);
	target->pipe.report.items_kept = target->catch_up.kept_count;
	target->phase = PHASE_FORGETTING;
	return true;
}

static bool take_frame(struct pipe_target *target, const struct pipe_frame *frame)
{
	if (target->phase == PHASE_MERGING)
		return frame->kind == PIPE_BATCH && take_batch(target, frame);
	if (frame->kind == PIPE_LIST)
		return take_list(target, frame);
	return frame->kind == PIPE_LISTED && take_listed(target, frame);
}

/* ---- phases: each function returns whether it has advanced ---- */

static bool end_waiting(struct pipe_target *target)
{
	if (target->pipe.orders.scan_count == 0)
		return false;
	target->phase = target->options.catches_up ? PHASE_INDEXING : PHASE_MERGING;
	target->frames_done = !target->options.catches_up;
	return true;
}

static bool index_copy(struct pipe_target *target)
{
	if (!pipe_take_slice(&target->pipe))
		return false;
	reader_online(target->pipe.reader);
	catch_up_index(&target->catch_up);
	reader_offline(target->pipe.reader);
	if (partition_scan_is_done(&target->catch_up.indexing)) {
		target->phase = PHASE_COMPARING;
		target->frames_done = 1;
	}
	return true;
}

/* No batch is merged before this is done. A kept write that was never acknowledged can be newer
 * than the owner's item, and would win. And a full node needs the room.
 */
static bool forget_unlisted(struct pipe_target *target)
{
	struct sync_batch_writer writer = pipe_batch_writer(buffer_of(target, target->made)->frame);

	if (partition_scan_is_done(&target->catch_up.sweep)) {
		if (target->finished < target->made)
			return false;
		target->frames_done++;
		target->phase = PHASE_MERGING;
		return true;
	}
	if (!pipe_take_slice(&target->pipe))
		return false;
	reader_online(target->pipe.reader);
	catch_up_add_unlisted(&target->catch_up, &writer, target->options.batch_size);
	reader_offline(target->pipe.reader);
	if (writer.count > 0 &&
	    !make_command(target, PARTITION_FORGET, writer.bytes, writer.size, writer.count))
		pipe_wire_refuse(&target->pipe.wire);
	return true;
}

static bool receive_frame(struct pipe_target *target)
{
	struct target_buffer *buffer = buffer_of(target, target->made);
	struct pipe_wire *wire = &target->pipe.wire;

	if (!target->frame.payload &&
	    !pipe_wire_receive(wire, buffer->frame, sizeof(buffer->frame), &target->frame))
		return false;
	if (wire->unsent_size > 0 || !pipe_take_slice(&target->pipe))
		return false;
	if (!take_frame(target, &target->frame))
		pipe_wire_refuse(wire);
	target->frame.payload = NULL;
	return true;
}

static bool advance_target(struct pipe_target *target)
{
	if (target->is_out_of_memory || target->made - target->finished == BUFFER_COUNT)
		return false;
	if (target->phase == PHASE_WAITING)
		return end_waiting(target);
	if (target->phase == PHASE_INDEXING)
		return index_copy(target);
	return target->phase == PHASE_FORGETTING ? forget_unlisted(target) : receive_frame(target);
}

static uint32_t step_target(struct pipe *pipe)
{
	struct pipe_target *target = (struct pipe_target *)pipe;
	bool has_advanced;

	collect_commands(pipe);
	has_advanced = advance_target(target);
	submit_commands(target);
	acknowledge(target);
	if (has_advanced)
		return 0;
	if (target->phase == PHASE_WAITING)
		return PROGRESS_MS * 1000;
	return target->finished < target->made ? COMMAND_WAIT_US : MOVER_NO_WAIT_LIMIT;
}

static void fini_target(struct pipe *pipe)
{
	struct pipe_target *target = (struct pipe_target *)pipe;

	catch_up_copy_fini(&target->catch_up);
	free(target->buffers);
}

struct pipe *pipe_target_create(const struct pipe_end_options *options)
{
	static const struct pipe_role role = { step_target, collect_commands, fini_target };
	struct pipe_target *target =
		pipe_create(&role, options->host, options->world, sizeof(*target),
			    offsetof(struct pipe_target, answer));

	if (!target)
		return NULL;
	target->options = *options;
	return &target->pipe;
}

bool pipe_target_equip(struct pipe *pipe)
{
	struct pipe_target *target = (struct pipe_target *)pipe;
	const struct pipe_end_options *options = &target->options;

	target->buffers = malloc(BUFFER_COUNT * sizeof(*target->buffers));
	return target->buffers &&
	       (!options->catches_up ||
		catch_up_copy_init(&target->catch_up,
				   dataplane_partition(options->dataplane, options->partition),
				   options->kept_version, options->table_size));
}
