/* SPDX-License-Identifier: BSD-3-Clause */
/* A window of batches at the source, and a queue of commands at the target. */
#include "controlplane/sync/full_sync.h"

#include <string.h>

/* What the balance of a rate may save up. */
#define RATE_BURST_MS 20u

static uint64_t now_of(const struct full_sync *sync)
{
	return world_now_ms(sync->all->world);
}

static void set_state(struct full_sync *sync, enum full_sync_state state)
{
	sync->state = state;
	sync->all->has_news |= state >= FULL_SYNC_APPLIED;
}

static void fail(struct full_sync *sync, enum migration_reason reason)
{
	sync->reason = reason;
	set_state(sync, FULL_SYNC_FAILED);
}

/* ---- frames ---- */

void full_syncs_send(struct full_syncs *all, uint64_t node, const uint8_t *bytes, size_t size)
{
	all->counters.bytes_sent += size;
	all->send(all->context, node, bytes, size);
}

void full_syncs_send_batch(struct full_syncs *all, struct batch_scan *scan, uint64_t batch)
{
	const struct kept_frame *frame = batch_scan_frame(scan, batch);

	assert(frame);
	if (!batch_scan_send(scan, batch)) {
		full_syncs_send(all, scan->options.target, frame->bytes, frame->size);
		return;
	}
	all->counters.bytes_sent += frame->size;
	all->counters.bytes_by_couriers += frame->size;
}

/* ACK, or ABORT if there is a reason. */
static void answer(struct full_syncs *all, struct full_sync_name name, uint64_t batch,
		   enum migration_reason reason)
{
	const struct sync_message message = {
		.kind = reason == MIGRATION_NO_REASON ? SYNC_ACK : SYNC_ABORT,
		.partition = name.partition,
		.job = name.copy,
		.attempt = FULL_SYNC_ATTEMPT,
		.sender = all->self->id,
		.generation = all->self->generation,
		.batch = batch,
		.reason = reason,
	};
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];

	full_syncs_send(all, name.peer, bytes, sync_message_encode(&message, bytes));
}

struct full_sync *full_sync_find(const struct full_syncs *all, uint32_t partition)
{
	struct full_sync *sync = all->first;

	while (sync && sync->name.partition != partition)
		sync = sync->next;
	return sync;
}

/* The end that a frame is for; NULL: it is not here, or is ending. */
static struct full_sync *find_end(struct full_syncs *all, struct full_sync_name name,
				  bool is_source)
{
	struct full_sync *sync = full_sync_find(all, name.partition);

	if (sync && sync->name.copy == name.copy && sync->name.peer == name.peer &&
	    sync->is_source == is_source && sync->state != FULL_SYNC_ENDING)
		return sync;
	all->counters.unknown++;
	return NULL;
}

/* ---- the source ---- */

static void begin_waiting(struct full_sync *sync)
{
	sync->source.waiting_ms = now_of(sync);
	sync->source.resend_at_ms = now_of(sync) + sync->all->options->retry_ms;
	sync->source.resendings = 0;
}

static void ask_for_batch(struct full_sync *sync)
{
	if (sync->state == FULL_SYNC_RUNNING && sync->source.scan.asked == 0 &&
	    sync->batch_last - sync->batch_acked < sync->all->options->window &&
	    token_bucket_is_open(&sync->source.rate, now_of(sync)))
		batch_scan_ask(&sync->source.scan, sync->batch_last + 1);
}

static void send_scanned(struct full_sync *sync, const struct scanned *scanned)
{
	if (scanned->is_last)
		set_state(sync, FULL_SYNC_SCANNED);
	if (scanned->items == 0)
		return;
	if (sync->batch_last == sync->batch_acked)
		begin_waiting(sync);
	token_bucket_spend(&sync->source.rate, scanned->bytes);
	sync->items += scanned->items;
	sync->bytes += scanned->bytes;
	sync->all->counters.items_sent += scanned->items;
	full_syncs_send_batch(sync->all, &sync->source.scan, ++sync->batch_last);
}

static void resend(struct full_sync *sync)
{
	const struct migration_options *options = sync->all->options;

	if (now_of(sync) >= sync->source.waiting_ms + options->silence_ms_max) {
		fail(sync, MIGRATION_PEER_SILENT);
		return;
	}
	if (now_of(sync) < sync->source.resend_at_ms)
		return;
	for (uint64_t batch = sync->batch_acked + 1; batch <= sync->batch_last; batch++)
		full_syncs_send_batch(sync->all, &sync->source.scan, batch);
	sync->source.resend_at_ms =
		now_of(sync) + migration_backoff_ms(options->retry_ms, ++sync->source.resendings,
						    options->retry_ms_max);
}

static enum migration_pace poll_source(struct full_sync *sync, bool may_scan)
{
	struct batch_scan *scan = &sync->source.scan;
	struct scanned scanned;

	if (may_scan && batch_scan_is_here(scan))
		sync->scanned_at = ++sync->all->scan_count;
	if (batch_scan_poll(scan, may_scan, &scanned) && sync->state == FULL_SYNC_RUNNING)
		send_scanned(sync, &scanned);
	if (sync->state <= FULL_SYNC_SCANNED && sync->batch_acked < sync->batch_last)
		resend(sync);
	else if (sync->state == FULL_SYNC_SCANNED)
		set_state(sync, FULL_SYNC_APPLIED);
	ask_for_batch(sync);
	if (sync->state == FULL_SYNC_ENDING && batch_scan_is_idle(scan))
		return MIGRATION_RESTS;
	return may_scan && batch_scan_is_here(scan) ? MIGRATION_HURRIES : MIGRATION_WAITS;
}

void full_syncs_take_message(struct full_syncs *all, const struct sync_message *message)
{
	const struct full_sync_name name = { message->partition, message->job, message->sender };
	struct full_sync *sync = find_end(all, name, true);

	if (!sync || sync->state > FULL_SYNC_SCANNED)
		return;
	if (message->kind == SYNC_ABORT)
		fail(sync, message->reason);
	if (message->kind != SYNC_ACK || message->batch <= sync->batch_acked ||
	    message->batch > sync->batch_last)
		return;
	sync->batch_acked = message->batch;
	batch_scan_release(&sync->source.scan, message->batch);
	begin_waiting(sync);
	ask_for_batch(sync);
	sync->pace = MIGRATION_HURRIES;
}

void full_syncs_connected(struct full_syncs *all, uint64_t node)
{
	for (struct full_sync *sync = all->first; sync; sync = sync->next) {
		if (sync->is_source && sync->name.peer == node)
			sync->source.resend_at_ms = 0;
	}
}

static void set_rate(struct full_sync *sync)
{
	uint64_t bytes_per_s = sync->all->options->bytes_per_s;

	token_bucket_init(&sync->source.rate, bytes_per_s, 1 + bytes_per_s * RATE_BURST_MS / 1000,
			  now_of(sync));
}

void full_syncs_follow_rate(struct full_syncs *all)
{
	for (struct full_sync *sync = all->first; sync; sync = sync->next) {
		if (sync->is_source)
			set_rate(sync);
	}
}

bool full_sync_scans_here(const struct full_sync *sync)
{
	return sync->is_source && batch_scan_is_here(&sync->source.scan);
}

void full_sync_scan_again(struct full_sync *sync)
{
	assert(sync->state == FULL_SYNC_APPLIED);
	set_state(sync, FULL_SYNC_RUNNING);
	sync->pace = MIGRATION_HURRIES;
}

/* ---- the target ---- */

static void apply(struct full_sync *sync, const struct sync_batch *batch)
{
	struct batch_buffer *buffer = &sync->target.buffers[batch->first % MIGRATION_WINDOW_MAX];
	struct queued_command *added =
		command_queue_add(&sync->target.commands, 0, PARTITION_APPLY);

	added->is_skipped = !batch_buffer_fill(buffer, batch);
	added->command.records = buffer->records;
	added->command.record_count = batch->count;
	added->command.is_pressing = sync->target.is_pressing;
	sync->batch_last++;
	sync->items += batch->count;
	sync->bytes += batch->records_size;
	sync->all->counters.records_received += batch->count;
	sync->pace = MIGRATION_HURRIES;
}

void full_syncs_take_batch(struct full_syncs *all, uint64_t sender, const struct sync_batch *batch)
{
	const struct full_sync_name name = { batch->partition, batch->job, sender };
	struct full_sync *sync = find_end(all, name, false);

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
	struct command_queue *commands = &sync->target.commands;
	const struct queued_command *done;

	while (may_copy && (done = command_queue_poll(commands))) {
		if (sync->state == FULL_SYNC_RUNNING) {
			sync->batch_acked += done->command.is_ok;
			if (!done->command.is_ok)
				fail(sync, MIGRATION_OUT_OF_MEMORY);
			answer(sync->all, sync->name, sync->batch_acked, sync->reason);
		}
		command_queue_remove(commands);
	}
	return command_queue_is_waiting(commands) ? MIGRATION_WAITS : MIGRATION_RESTS;
}

/* ---- life ---- */

void full_sync_poll(struct full_sync *sync, bool may_copy, bool is_pressing)
{
	if (sync->is_source) {
		sync->pace = poll_source(sync, may_copy);
		return;
	}
	sync->target.is_pressing = is_pressing;
	sync->pace = poll_target(sync, may_copy || sync->state == FULL_SYNC_ENDING);
}

static struct full_sync *create(struct full_syncs *all, struct full_sync_name name)
{
	struct full_sync *sync =
		full_sync_find(all, name.partition) ? NULL : calloc(1, sizeof(*sync));

	if (!sync)
		return NULL;
	sync->next = all->first;
	sync->all = all;
	sync->name = name;
	sync->pace = MIGRATION_HURRIES;
	all->first = sync;
	return sync;
}

bool full_sync_send(struct full_syncs *all, struct full_sync_name name, bool adds_flush)
{
	const struct batch_scan_options options = {
		.partition = dataplane_partition(all->dataplane, name.partition),
		.reader = all->reader,
		.couriers = all->couriers,
		.target = name.peer,
		.job = name.copy,
		.attempt = FULL_SYNC_ATTEMPT,
		.marks = ITEM_MARKS,
		.adds_flush = adds_flush,
		.batch_size = all->options->batch_size,
		.window = all->options->window,
	};
	struct full_sync *sync = create(all, name);

	if (!sync)
		return false;
	sync->is_source = true;
	if (!batch_scan_init(&sync->source.scan, &options))
		full_sync_end(all, name.partition);
	set_rate(sync);
	ask_for_batch(sync);
	return sync->state == FULL_SYNC_RUNNING;
}

bool full_sync_receive(struct full_syncs *all, struct full_sync_name name)
{
	struct full_sync *sync = create(all, name);

	if (sync)
		command_queue_init(&sync->target.commands, all->dataplane, name.partition);
	return sync != NULL;
}

void full_sync_end(struct full_syncs *all, uint32_t partition)
{
	struct full_sync *sync = full_sync_find(all, partition);

	if (!sync || sync->state == FULL_SYNC_ENDING)
		return;
	sync->state = FULL_SYNC_ENDING;
	sync->pace = MIGRATION_HURRIES;
	if (sync->is_source)
		batch_scan_stop(&sync->source.scan);
	else
		command_queue_skip(&sync->target.commands, PARTITION_APPLY);
}

static void destroy(struct full_sync **link)
{
	struct full_sync *sync = *link;

	if (sync->is_source)
		batch_scan_fini(&sync->source.scan);
	for (uint32_t i = 0; !sync->is_source && i < MIGRATION_WINDOW_MAX; i++)
		batch_buffer_fini(&sync->target.buffers[i]);
	*link = sync->next;
	free(sync);
}

void full_syncs_reap(struct full_syncs *all)
{
	struct full_sync **link = &all->first;

	while (*link) {
		if ((*link)->state == FULL_SYNC_ENDING && (*link)->pace == MIGRATION_RESTS) {
			destroy(link);
			all->has_news = true;
		} else {
			link = &(*link)->next;
		}
	}
}

void full_syncs_fini(struct full_syncs *all)
{
	while (all->first)
		destroy(&all->first);
}
