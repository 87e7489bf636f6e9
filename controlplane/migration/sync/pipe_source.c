/* SPDX-License-Identifier: BSD-3-Clause */
/* The source of a pipe scans, seals and sends one frame in a step, as window, rate and orders allow. */
#include <sys/param.h>

#include "controlplane/migration/sync/pipe_ends.h"
#include "controlplane/util/token_bucket.h"
#include "dataplane/dataplane.h"
#include "dataplane/wire/wire_codec.h"

enum source_phase { PHASE_LISTING, PHASE_SENDING_LACKING, PHASE_SCANNING, PHASE_SCANNED };

struct pipe_source {
	struct pipe pipe;
	struct pipe_end_options options;
	struct partition *partition;
	enum source_phase phase;
	/* This counts the exports that the pipe has begun to scan. */
	uint32_t scan_count;
	struct token_bucket rate;
	struct catch_up_owner catch_up;

	uint8_t answer[PIPE_OVERHEAD + CATCH_UP_ANSWER_SIZE_MAX];
	uint8_t frame[PIPE_OVERHEAD + PIPE_BATCH_SIZE_MAX];
	/* A catch-up has a window of these, by the number of their frame. */
	struct catch_up_list lists[];
};

/* ---- answers ---- */

static bool take_ack(struct pipe_source *source, const struct pipe_frame *frame)
{
	struct pipe_report *report = &source->pipe.report;
	uint64_t done;

	if (frame->size < PIPE_ACK_SIZE)
		return false;
	done = wire_get_u64(frame->payload);
	/* Only its HAVE acknowledges a list. */
	if (done < report->frames_done ||
	    done > (source->phase == PHASE_LISTING ? MAX(report->frames_done, 1)
						   : report->frames_sent))
		return false;
	report->frames_done = done;
	report->is_target_limited = frame->payload[PIPE_ACK_SIZE - 1];
	report->reason = migration_read_reason(wire_get_u16(frame->payload + sizeof(done)));
	return true;
}

static bool take_have(struct pipe_source *source, const struct pipe_frame *frame)
{
	struct pipe_report *report = &source->pipe.report;

	return source->phase == PHASE_LISTING && report->frames_done > 0 &&
	       report->frames_done < report->frames_sent &&
	       catch_up_take_answer(&source->catch_up,
				    &source->lists[report->frames_done++ % PIPE_WINDOW],
				    frame->payload, frame->size);
}

/* Returns false if more answers may be waiting. */
static bool take_answers(struct pipe_source *source)
{
	struct pipe *pipe = &source->pipe;
	struct pipe_frame frame;

	for (uint32_t i = 0; i <= PIPE_WINDOW && pipe->report.reason == MIGRATION_NO_REASON; i++) {
		if (!pipe_wire_receive(&pipe->wire, source->answer, sizeof(source->answer), &frame))
			return !pipe->wire.is_broken;
		if (frame.kind == PIPE_ACK ? !take_ack(source, &frame)
					   : frame.kind != PIPE_HAVE || !take_have(source, &frame))
			pipe_wire_refuse(&pipe->wire);
	}
	return false;
}

/* ---- frames ---- */

static void send_numbered(struct pipe_source *source, enum pipe_frame_kind kind, size_t size)
{
	source->pipe.report.frames_sent++;
	token_bucket_spend(&source->rate, size);
	pipe_wire_send(&source->pipe.wire, kind, source->frame, size);
}

static void send_list(struct pipe_source *source)
{
	struct pipe *pipe = &source->pipe;
	size_t size;

	reader_online(pipe->reader);
	size = catch_up_list(&source->catch_up,
			     &source->lists[pipe->report.frames_sent % PIPE_WINDOW],
			     source->frame + PIPE_HEADER_SIZE, source->options.batch_size);
	reader_offline(pipe->reader);
	if (size > 0)
		send_numbered(source, PIPE_LIST, size);
}

static void end_list(struct pipe_source *source)
{
	const struct catch_up_owner *catch_up = &source->catch_up;

	source->pipe.report.items_kept = catch_up->has_wrong_sum ? 0 : catch_up->kept_count;
	source->frame[PIPE_HEADER_SIZE] = catch_up->has_wrong_sum;
	send_numbered(source, PIPE_LISTED, 1);
	source->phase = PHASE_SENDING_LACKING;
}

/* Returns whether that was the last batch. */
static bool fill_batch(struct pipe_source *source, struct sync_batch_writer *writer)
{
	if (source->options.adds_flushes)
		sync_scan_add_flushes(writer, source->partition);
	source->options.adds_flushes = false;
	if (source->phase == PHASE_SCANNING) {
		sync_scan_fill(writer, source->partition, source->options.batch_size);
		return partition_export_is_done(source->partition);
	}
	catch_up_add_lacking(&source->catch_up, writer, source->options.batch_size);
	return partition_scan_is_done(&source->catch_up.scan);
}

static void send_batch(struct pipe_source *source)
{
	struct sync_batch_writer writer = pipe_batch_writer(source->frame);
	struct pipe *pipe = &source->pipe;

	reader_online(pipe->reader);
	if (fill_batch(source, &writer))
		source->phase = PHASE_SCANNED;
	reader_offline(pipe->reader);
	if (writer.count == 0)
		return;
	assert(writer.count <= PIPE_RECORD_COUNT_MAX);
	pipe->report.items += writer.count;
	pipe->report.bytes += writer.size;
	wire_put_u32(source->frame + PIPE_HEADER_SIZE, writer.count);
	send_numbered(source, PIPE_BATCH, PIPE_COUNT_SIZE + writer.size);
}

/* ---- steps ---- */

static void follow_orders(struct pipe_source *source)
{
	const struct pipe_orders *orders = &source->pipe.orders;

	if (source->rate.rate_per_s != orders->bytes_per_s)
		token_bucket_init(&source->rate, orders->bytes_per_s,
				  1 + orders->bytes_per_s * MIGRATION_BURST_MS / 1000,
				  source->pipe.now_ms);
	if (source->phase == PHASE_SCANNED && source->scan_count < orders->scan_count) {
		source->scan_count++;
		source->phase = PHASE_SCANNING;
	}
}

static bool has_window(const struct pipe *pipe)
{
	return pipe->report.frames_done > 0 && pipe->wire.unsent_size == 0 &&
	       pipe->report.frames_sent - pipe->report.frames_done < PIPE_WINDOW;
}

static uint32_t step_source(struct pipe *pipe)
{
	struct pipe_source *source = (struct pipe_source *)pipe;
	bool is_answered;

	follow_orders(source);
	if (!take_answers(source))
		return 0;
	is_answered = pipe->report.frames_done == pipe->report.frames_sent;
	if (source->phase == PHASE_SCANNED && is_answered)
		pipe->report.scan_count = source->scan_count;
	if (source->phase == PHASE_SCANNED || !has_window(pipe))
		return MOVER_NO_WAIT_LIMIT;
	if (source->phase == PHASE_LISTING && partition_export_is_done(source->partition)) {
		if (!is_answered)
			return MOVER_NO_WAIT_LIMIT;
		end_list(source);
		return 0;
	}
	if (!token_bucket_is_open(&source->rate, pipe->now_ms))
		return MIGRATION_BURST_MS * 1000 / 4;
	if (!pipe_take_slice(pipe))
		return MOVER_NO_WAIT_LIMIT;
	if (source->phase == PHASE_LISTING)
		send_list(source);
	else
		send_batch(source);
	return 0;
}

static void fini_source(struct pipe *pipe)
{
	catch_up_owner_fini(&((struct pipe_source *)pipe)->catch_up);
}

struct pipe *pipe_source_create(const struct pipe_end_options *options)
{
	static const struct pipe_role role = { .step = step_source, .fini = fini_source };
	const size_t lists_size =
		options->catches_up ? PIPE_WINDOW * sizeof(struct catch_up_list) : 0;
	struct pipe_source *source =
		pipe_create(&role, options->host, options->world, sizeof(*source) + lists_size,
			    offsetof(struct pipe_source, answer));

	if (!source)
		return NULL;
	source->options = *options;
	source->partition = dataplane_partition(options->dataplane, options->partition);
	source->phase = options->catches_up ? PHASE_LISTING : PHASE_SCANNING;
	source->scan_count = 1;
	if (!options->catches_up || catch_up_owner_init(&source->catch_up, source->partition))
		return &source->pipe;
	pipe_destroy(&source->pipe);
	return NULL;
}
