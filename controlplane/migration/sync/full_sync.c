/* SPDX-License-Identifier: BSD-3-Clause */
/* A window of batches at the source, and a ring of commands at the target. */
#include "controlplane/migration/sync/full_sync.h"

#include <rte_common.h>
#include <stdlib.h>

/* What the balance of a rate may save up. */
#define RATE_BURST_MS 20u
/* Batches of one full sync that a worker has at most. Those that wait here are left out when it ends. */
#define SUBMITTED_MAX 8u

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

static void send_frame(struct full_syncs *all, uint64_t node, const uint8_t *bytes, size_t size)
{
	all->counters.bytes_sent += size;
	all->send(all->context, node, bytes, size);
}

static void send_batch(struct full_sync *sync, uint64_t batch)
{
	const struct batch_frame *frame = batch_scan_frame(&sync->source.scan, batch);

	send_frame(sync->all, sync->name.peer, frame->bytes, frame->size);
}

static void answer(struct full_syncs *all, struct full_sync_name name, uint64_t batch,
		   enum migration_reason reason)
{
	uint8_t bytes[SYNC_ACK_FRAME_SIZE];

	sync_ack_encode(&(struct sync_ack){ name.copy, batch, name.partition, reason }, bytes);
	send_frame(all, name.peer, bytes, sizeof(bytes));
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
}

static void ask_for_batch(struct full_sync *sync)
{
	if (sync->state == FULL_SYNC_RUNNING && !sync->source.is_batch_due &&
	    sync->batch_last - sync->batch_acked < sync->all->options->window &&
	    token_bucket_is_open(&sync->source.rate, now_of(sync)))
		sync->source.is_batch_due = true;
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
	send_batch(sync, ++sync->batch_last);
}

static enum migration_pace poll_source(struct full_sync *sync, bool may_scan)
{
	if (may_scan && full_sync_wants_scan(sync)) {
		const struct scanned scanned =
			batch_scan_step(&sync->source.scan, sync->batch_last + 1);

		sync->source.is_batch_due = false;
		sync->scanned_at = ++sync->all->scan_count;
		if (sync->state == FULL_SYNC_RUNNING)
			send_scanned(sync, &scanned);
	}
	if (sync->state <= FULL_SYNC_SCANNED && sync->batch_acked < sync->batch_last) {
		if (now_of(sync) >= sync->source.waiting_ms + sync->all->options->silence_ms_max)
			fail(sync, MIGRATION_PEER_SILENT);
	} else if (sync->state == FULL_SYNC_SCANNED) {
		begin_waiting(sync);
		set_state(sync, FULL_SYNC_APPLIED);
	}
	ask_for_batch(sync);
	if (sync->state == FULL_SYNC_ENDING)
		return MIGRATION_RESTS;
	return may_scan && full_sync_wants_scan(sync) ? MIGRATION_HURRIES : MIGRATION_WAITS;
}

void full_syncs_take_ack(struct full_syncs *all, uint64_t sender, const struct sync_ack *ack)
{
	const struct full_sync_name name = { ack->partition, ack->job, sender };
	struct full_sync *sync = find_end(all, name, true);

	if (!sync || sync->state > FULL_SYNC_SCANNED)
		return;
	if (ack->reason != MIGRATION_NO_REASON)
		fail(sync, ack->reason);
	if (sync->state == FULL_SYNC_FAILED || ack->batch <= sync->batch_acked ||
	    ack->batch > sync->batch_last)
		return;
	sync->batch_acked = ack->batch;
	sync->all->counters.batches_acked++;
	batch_scan_release(&sync->source.scan, ack->batch);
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
		if (sync->name.peer != node || sync->state == FULL_SYNC_ENDING)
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

bool full_sync_wants_scan(const struct full_sync *sync)
{
	const struct full_syncs *all = sync->all;

	return sync->is_source && sync->source.is_batch_due &&
	       !(all->is_backlogged && all->is_backlogged(all->context, sync->name.peer));
}

void full_sync_scan_again(struct full_sync *sync)
{
	assert(sync->state == FULL_SYNC_APPLIED);
	set_state(sync, FULL_SYNC_RUNNING);
	sync->pace = MIGRATION_HURRIES;
}

/* ---- the target ---- */

static struct partition_command *command_of(struct full_sync *sync, uint64_t batch)
{
	return &sync->target.commands[batch % MIGRATION_WINDOW_MAX];
}

static void acknowledge(struct full_sync *sync, bool is_applied)
{
	sync->batch_acked += is_applied;
	if (!is_applied)
		fail(sync, MIGRATION_OUT_OF_MEMORY);
	answer(sync->all, sync->name, sync->batch_acked, sync->reason);
}

static void apply(struct full_sync *sync, const struct sync_batch *batch)
{
	struct batch_buffer *buffer = &sync->target.buffers[batch->first % MIGRATION_WINDOW_MAX];

	if (!batch_buffer_fill(buffer, batch)) {
		acknowledge(sync, false);
		return;
	}
	*command_of(sync, batch->first) =
		(struct partition_command){ .kind = PARTITION_APPLY,
					    .partition = sync->name.partition,
					    .records = buffer->records,
					    .record_count = batch->count,
					    .is_pressing = sync->target.is_pressing };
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
	uint64_t *submitted = &sync->target.submitted, *finished = &sync->target.finished;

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
		.job = name.copy,
		.attempt = FULL_SYNC_ATTEMPT,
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
	return create(all, name) != NULL;
}

void full_sync_end(struct full_syncs *all, uint32_t partition)
{
	struct full_sync *sync = full_sync_find(all, partition);

	if (!sync || sync->state == FULL_SYNC_ENDING)
		return;
	sync->state = FULL_SYNC_ENDING;
	sync->pace = MIGRATION_HURRIES;
	if (sync->is_source)
		sync->source.is_batch_due = false;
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
