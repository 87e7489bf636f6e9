/* SPDX-License-Identifier: BSD-3-Clause */
/* A window of batches at the source, and a ring of commands at the target. */
#include "controlplane/migration/window/window_sync.h"

#include <errno.h>
#include <rte_common.h>

#include "controlplane/util/token_bucket.h"

/* Batches of one full sync that a worker has at most. Those that wait here are left out when it ends. */
#define SUBMITTED_MAX 8u

struct window_sync {
	struct full_sync sync;
	union {
		struct {
			struct batch_scan scan;
			bool is_batch_due; /* the window and the rate allow the next one */
			struct token_bucket rate;
		} source;
		struct {
			/* by the batch's number, in turn */
			struct batch_buffer buffers[MIGRATION_WINDOW_MAX];
			struct partition_command commands[MIGRATION_WINDOW_MAX];
			uint64_t submitted; /* the last batch that the worker has got, */
			uint64_t finished;  /* and is done with */
			bool is_pressing;
		} target;
	};
};

static struct window_sync *window_of(const struct full_sync *sync)
{
	return (struct window_sync *)sync;
}

static uint64_t now_of(const struct full_sync *sync)
{
	return world_now_ms(sync->all->world);
}

/* ---- frames ---- */

static void send_frame(struct full_syncs *all, uint64_t node, const uint8_t *bytes, size_t size)
{
	all->counters.bytes_sent += size;
	all->send(all->context, node, bytes, size);
}

static void send_batch(struct full_sync *sync, uint64_t batch)
{
	const struct batch_frame *frame = batch_scan_frame(&window_of(sync)->source.scan, batch);

	send_frame(sync->all, sync->name.peer, frame->bytes, frame->size);
}

static void answer(struct full_syncs *all, struct full_sync_name name, uint64_t batch,
		   enum migration_reason reason)
{
	uint8_t bytes[SYNC_ACK_FRAME_SIZE];

	sync_ack_encode(&(struct sync_ack){ name.copy, batch, name.partition, reason }, bytes);
	send_frame(all, name.peer, bytes, sizeof(bytes));
}

/* ---- the source ---- */

static void begin_waiting(struct full_sync *sync)
{
	sync->waiting_ms = now_of(sync);
}

static void ask_for_batch(struct full_sync *sync)
{
	if (sync->state == FULL_SYNC_RUNNING && !window_of(sync)->source.is_batch_due &&
	    sync->batch_last - sync->batch_acked < sync->all->options->window &&
	    token_bucket_is_open(&window_of(sync)->source.rate, now_of(sync)))
		window_of(sync)->source.is_batch_due = true;
}

static void send_scanned(struct full_sync *sync, const struct scanned *scanned)
{
	if (scanned->is_last)
		full_sync_set_state(sync, FULL_SYNC_SCANNED);
	if (scanned->items == 0)
		return;
	if (sync->batch_last == sync->batch_acked)
		begin_waiting(sync);
	token_bucket_spend(&window_of(sync)->source.rate, scanned->bytes);
	sync->items += scanned->items;
	sync->bytes += scanned->bytes;
	sync->all->counters.items_sent += scanned->items;
	send_batch(sync, ++sync->batch_last);
}

static bool wants_scan(const struct full_sync *sync)
{
	const struct full_syncs *all = sync->all;

	return sync->is_source && window_of(sync)->source.is_batch_due &&
	       !(all->is_backlogged && all->is_backlogged(all->context, sync->name.peer));
}

static enum migration_pace poll_source(struct full_sync *sync, bool may_scan)
{
	if (may_scan && wants_scan(sync)) {
		const struct scanned scanned =
			batch_scan_step(&window_of(sync)->source.scan, sync->batch_last + 1);

		window_of(sync)->source.is_batch_due = false;
		sync->scanned_at = ++sync->all->scan_count;
		if (sync->state == FULL_SYNC_RUNNING)
			send_scanned(sync, &scanned);
	}
	if (sync->state <= FULL_SYNC_SCANNED && sync->batch_acked < sync->batch_last) {
		if (now_of(sync) >= sync->waiting_ms + sync->all->options->silence_ms_max)
			full_sync_fail(sync, MIGRATION_PEER_SILENT);
	} else if (sync->state == FULL_SYNC_SCANNED) {
		begin_waiting(sync);
		full_sync_set_state(sync, FULL_SYNC_APPLIED);
	}
	ask_for_batch(sync);
	if (sync->state == FULL_SYNC_ENDING)
		return MIGRATION_RESTS;
	return may_scan && wants_scan(sync) ? MIGRATION_HURRIES : MIGRATION_WAITS;
}

void full_syncs_take_ack(struct full_syncs *all, uint64_t sender, const struct sync_ack *ack)
{
	const struct full_sync_name name = { ack->partition, ack->job, sender };
	struct full_sync *sync = full_sync_find_end(all, name, true, false);

	if (!sync || sync->state > FULL_SYNC_SCANNED)
		return;
	if (ack->reason != MIGRATION_NO_REASON)
		full_sync_fail(sync, ack->reason);
	if (sync->state == FULL_SYNC_FAILED || ack->batch <= sync->batch_acked ||
	    ack->batch > sync->batch_last)
		return;
	sync->batch_acked = ack->batch;
	sync->all->counters.batches_acked++;
	batch_scan_release(&window_of(sync)->source.scan, ack->batch);
	begin_waiting(sync);
	ask_for_batch(sync);
	sync->pace = MIGRATION_HURRIES;
}

static void resend(struct full_sync *sync)
{
	for (uint64_t batch = sync->batch_acked + 1; batch <= sync->batch_last; batch++)
		send_batch(sync, batch);
}

void full_syncs_connected(struct full_syncs *all, uint64_t node)
{
	for (struct full_sync *sync = all->first; sync; sync = sync->next) {
		if (sync->way != SYNC_BY_WINDOW || sync->name.peer != node ||
		    sync->state == FULL_SYNC_ENDING)
			continue;
		if (sync->is_source)
			resend(sync);
		else if (sync->batch_acked > 0 || sync->state == FULL_SYNC_FAILED)
			answer(all, sync->name, sync->batch_acked, sync->reason);
	}
}

static void set_rate(struct full_sync *sync)
{
	uint64_t bytes_per_s = sync->all->options->bytes_per_s;

	token_bucket_init(&window_of(sync)->source.rate, bytes_per_s,
			  1 + bytes_per_s * MIGRATION_BURST_MS / 1000, now_of(sync));
}

void full_syncs_follow_rate(struct full_syncs *all)
{
	for (struct full_sync *sync = all->first; sync; sync = sync->next) {
		if (sync->way == SYNC_BY_WINDOW && sync->is_source)
			set_rate(sync);
	}
}

/* ---- the target ---- */

static struct partition_command *command_of(struct full_sync *sync, uint64_t batch)
{
	return &window_of(sync)->target.commands[batch % MIGRATION_WINDOW_MAX];
}

static void acknowledge(struct full_sync *sync, bool is_applied)
{
	sync->batch_acked += is_applied;
	if (!is_applied)
		full_sync_fail(sync, MIGRATION_OUT_OF_MEMORY);
	answer(sync->all, sync->name, sync->batch_acked, sync->reason);
}

static void apply(struct full_sync *sync, const struct sync_batch *batch)
{
	struct batch_buffer *buffer =
		&window_of(sync)->target.buffers[batch->first % MIGRATION_WINDOW_MAX];

	if (!batch_buffer_fill(buffer, batch)) {
		acknowledge(sync, false);
		return;
	}
	*command_of(sync, batch->first) =
		(struct partition_command){ .kind = PARTITION_APPLY,
					    .partition = sync->name.partition,
					    .records = buffer->records,
					    .record_count = batch->count,
					    .is_pressing = window_of(sync)->target.is_pressing };
	sync->batch_last++;
	sync->items += batch->count;
	sync->bytes += batch->records_size;
	sync->all->counters.records_received += batch->count;
	sync->pace = MIGRATION_HURRIES;
}

void full_syncs_take_batch(struct full_syncs *all, uint64_t sender, const struct sync_batch *batch)
{
	const struct full_sync_name name = { batch->partition, batch->job, sender };
	struct full_sync *sync = full_sync_find_end(all, name, false, false);

	if (!sync)
		answer(all, name, 0, MIGRATION_UNKNOWN_JOB);
	else if (sync->state == FULL_SYNC_RUNNING && batch->first == sync->batch_last + 1 &&
		 sync->batch_last - sync->batch_acked < MIGRATION_WINDOW_MAX)
		apply(sync, batch);
	else
		answer(all, name, sync->batch_acked, sync->reason);
}

/* What is not acknowledged holds the source back. */
static enum migration_pace poll_target(struct full_sync *sync, bool may_copy)
{
	uint64_t *submitted = &window_of(sync)->target.submitted,
		 *finished = &window_of(sync)->target.finished;

	while (may_copy && *finished < *submitted &&
	       partition_command_is_done(command_of(sync, *finished + 1))) {
		++*finished;
		if (sync->state == FULL_SYNC_RUNNING)
			acknowledge(sync, command_of(sync, *finished)->is_ok);
	}
	if (sync->state != FULL_SYNC_RUNNING)
		return *finished < *submitted ? MIGRATION_WAITS : MIGRATION_RESTS;
	while (may_copy && *submitted < RTE_MIN(sync->batch_last, *finished + SUBMITTED_MAX) &&
	       command_submit(sync->all->dataplane, command_of(sync, *submitted + 1)))
		++*submitted;
	return *finished < sync->batch_last ? MIGRATION_WAITS : MIGRATION_RESTS;
}

/* ---- both ends ---- */

bool full_syncs_take_frame(struct full_syncs *all, uint64_t sender, const uint8_t *bytes,
			   size_t size)
{
	struct sync_frame frame;
	struct sync_batch batch;
	struct sync_ack ack;
	const int result = sync_frame_decode(&frame, bytes, size);

	if (result != 0) {
		all->counters.malformed++;
		return result != -EBADMSG;
	}
	all->counters.bytes_received += size;
	if (sync_ack_decode(&ack, &frame) == 0)
		full_syncs_take_ack(all, sender, &ack);
	else if (sync_batch_decode(&batch, &frame) == 0 && batch.attempt == FULL_SYNC_ATTEMPT)
		full_syncs_take_batch(all, sender, &batch);
	else
		all->counters.malformed++;
	return true;
}

static enum migration_pace poll_window(struct full_sync *sync, struct sync_turn turn)
{
	if (sync->is_source)
		return poll_source(sync, turn.may_copy);
	window_of(sync)->target.is_pressing = turn.is_pressing;
	return poll_target(sync, turn.may_copy || sync->state == FULL_SYNC_ENDING);
}

static bool begin_window(struct full_sync *sync)
{
	const struct full_syncs *all = sync->all;
	const struct batch_scan_options options = {
		.partition = dataplane_partition(all->dataplane, sync->name.partition),
		.reader = all->reader,
		.job = sync->name.copy,
		.attempt = FULL_SYNC_ATTEMPT,
		.adds_flush = sync->adds_flush,
		.batch_size = all->options->batch_size,
		.window = all->options->window,
	};

	if (!sync->is_source)
		return true;
	set_rate(sync);
	ask_for_batch(sync);
	return batch_scan_init(&window_of(sync)->source.scan, &options);
}

static void end_window(struct full_sync *sync)
{
	if (sync->is_source)
		window_of(sync)->source.is_batch_due = false;
}

static void fini_window(struct full_sync *sync)
{
	if (sync->is_source)
		batch_scan_fini(&window_of(sync)->source.scan);
	for (uint32_t i = 0; !sync->is_source && i < MIGRATION_WINDOW_MAX; i++)
		batch_buffer_fini(&window_of(sync)->target.buffers[i]);
}

const struct sync_carrier window_carrier = {
	sizeof(struct window_sync), begin_window, poll_window, wants_scan, end_window, fini_window,
};
