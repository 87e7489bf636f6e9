/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns a pipe's reports into the state of its full sync, and the migrator's turns into orders. */
#include "controlplane/migration/sync/pipe_sync.h"

#include <sys/param.h>

#include "controlplane/migration/sync/pipe_ends.h"

struct pipe_sync {
	struct full_sync sync;
	/* A source has no pipe while it has found nothing to send. */
	struct pipe *pipe;
	bool is_accepted;
	uint64_t table_size;
	struct pipe_orders orders;
	struct pipe_report seen;
};

static struct pipe_sync *end_of(const struct full_sync *sync)
{
	return (struct pipe_sync *)sync;
}

static struct partition *partition_of(const struct full_sync *sync)
{
	return dataplane_partition(sync->all->dataplane, sync->name.partition);
}

static struct pipe_end_options options_of(const struct full_sync *sync)
{
	return (struct pipe_end_options){ .host = sync->all->pipes,
					  .world = sync->all->world,
					  .dataplane = sync->all->dataplane,
					  .partition = sync->name.partition,
					  .batch_size = sync->all->options->batch_size,
					  .catches_up = sync->way == SYNC_BY_CATCH_UP,
					  .adds_flushes = sync->adds_flush,
					  .kept_version = sync->kept_version,
					  .table_size = end_of(sync)->table_size };
}

/* ---- the target ---- */

/* Whether the target fits the memory beside all earlier ones. So they begin in their order. */
static bool has_room(const struct full_sync *sync)
{
	uint64_t size = 0;

	for (const struct full_sync *at = sync; at; at = at->next) {
		if (!at->is_source && at->way != SYNC_BY_WINDOW && at->state != FULL_SYNC_ENDING)
			size += PIPE_TARGET_SIZE + end_of(at)->table_size;
	}
	return size <= sync->all->options->targets_size_max;
}

static bool begin_piped(struct full_sync *sync)
{
	struct pipe_end_options options;

	if (sync->is_source)
		return true;
	if (sync->way == SYNC_BY_CATCH_UP)
		end_of(sync)->table_size =
			MIN(catch_up_table_size(partition_of(sync)),
			    sync->all->options->targets_size_max - PIPE_TARGET_SIZE);
	options = options_of(sync);
	end_of(sync)->pipe = pipe_target_create(&options);
	return end_of(sync)->pipe != NULL;
}

struct pipe *pipe_sync_accept(struct full_syncs *all, uint64_t sender,
			      const struct pipe_ticket *ticket)
{
	const struct full_sync_name name = { ticket->partition, ticket->copy, sender };
	struct pipe_sync *end = end_of(full_sync_find_end(all, name, false, true));

	if (!end || end->is_accepted)
		return NULL;
	end->is_accepted = true;
	pipe_accept(end->pipe, ticket);
	return end->pipe;
}

static void watch_target(struct full_sync *sync, const struct pipe_report *report)
{
	struct pipe_sync *end = end_of(sync);

	if (end->orders.scan_count == 0 && has_room(sync)) {
		if (pipe_target_equip(end->pipe))
			end->orders.scan_count = 1;
		else
			full_sync_fail(sync, MIGRATION_AT_CAPACITY);
	}
	if (report->reason == MIGRATION_OUT_OF_MEMORY)
		full_sync_fail(sync, report->reason);
}

/* ---- the source ---- */

static void note_applied(struct full_sync *sync)
{
	sync->waiting_ms = world_now_ms(sync->all->world);
	full_sync_set_state(sync, FULL_SYNC_APPLIED);
}

/* A new cluster moves thousands of empty partitions, and those need no connection. */
static void open_source(struct full_sync *sync)
{
	const struct pipe_end_options options = options_of(sync);
	struct pipe_sync *end = end_of(sync);

	if (!options.catches_up && !options.adds_flushes &&
	    partition_export_is_done(partition_of(sync))) {
		note_applied(sync);
		return;
	}
	end->pipe = pipe_source_create(&options);
	if (end->pipe)
		pipe_open(end->pipe, sync->name.peer, sync->name.copy, sync->name.partition);
	else
		full_sync_fail(sync, MIGRATION_AT_CAPACITY);
}

static void watch_source(struct full_sync *sync, const struct pipe_report *report)
{
	const struct full_syncs *all = sync->all;
	const uint64_t now_ms = world_now_ms(all->world);
	struct pipe_sync *end = end_of(sync);

	/* A full sync that runs although all its scans were applied has got another export. */
	end->orders.scan_count = end->seen.scan_count + 1;
	if (sync->batch_acked == sync->batch_last || report->bytes_in != end->seen.bytes_in)
		sync->waiting_ms = now_ms;
	sync->batch_last = report->frames_sent;
	sync->batch_acked = report->frames_done;
	if (report->scan_count == end->orders.scan_count) {
		note_applied(sync);
	} else if (report->reason != MIGRATION_NO_REASON) {
		full_sync_fail(sync, report->reason);
	} else if (now_ms >= sync->waiting_ms + all->options->silence_ms_max) {
		full_sync_fail(sync, MIGRATION_PEER_SILENT);
		all->pipes->shorten(all->pipes->context, sync->name.peer);
	}
}

/* ---- both ends ---- */

static void count_report(struct full_sync *sync, const struct pipe_report *report)
{
	struct full_sync_counters *counters = &sync->all->counters;
	struct pipe_report *seen = &end_of(sync)->seen;

	counters->bytes_sent += report->bytes_out - seen->bytes_out;
	counters->bytes_by_pipes += report->bytes_out - seen->bytes_out;
	counters->bytes_received += report->bytes_in - seen->bytes_in;
	counters->malformed += report->is_malformed != seen->is_malformed;
	if (sync->is_source) {
		counters->items_sent += report->items - seen->items;
		/* The ticket is no batch, and passes a path that loses them. */
		counters->batches_acked += MAX(report->frames_done, 1) - MAX(seen->frames_done, 1);
	} else {
		counters->records_received += report->items - seen->items;
		counters->items_kept += report->items_kept - seen->items_kept;
	}
	sync->items = report->items + report->items_kept;
	sync->bytes = report->bytes;
	*seen = *report;
}

static bool wants_slice(const struct full_sync *sync)
{
	const struct pipe_sync *end = end_of(sync);

	return sync->state == FULL_SYNC_RUNNING && end->seen.wants_slice &&
	       end->orders.slice_max <= end->seen.slice_count;
}

static void pace_pipe(struct full_sync *sync, struct sync_turn turn, bool is_chosen)
{
	struct pipe_sync *end = end_of(sync);

	if (!turn.is_metered)
		end->orders.slice_max = UINT64_MAX;
	else if (is_chosen || end->orders.slice_max == UINT64_MAX)
		end->orders.slice_max = end->seen.slice_count + is_chosen;
	if (is_chosen)
		sync->scanned_at = ++sync->all->scan_count;
	end->orders.bytes_per_s = sync->all->options->bytes_per_s;
	end->orders.is_pressing = turn.is_pressing;
	end->orders.gives_way = turn.gives_way;
	pipe_give_orders(end->pipe, &end->orders);
}

/* A target takes no notice of a broken pipe, because the source also closes one that is done. */
static enum migration_pace poll_piped(struct full_sync *sync, struct sync_turn turn)
{
	const bool is_chosen = turn.may_copy && wants_slice(sync);
	struct pipe_sync *end = end_of(sync);
	struct pipe_report report;

	if (!end->pipe && sync->state == FULL_SYNC_RUNNING)
		open_source(sync);
	if (!end->pipe)
		return MIGRATION_RESTS;
	report = pipe_read_report(end->pipe);
	if (sync->state == FULL_SYNC_RUNNING && sync->is_source)
		watch_source(sync, &report);
	else if (sync->state == FULL_SYNC_RUNNING)
		watch_target(sync, &report);
	count_report(sync, &report);
	if (sync->state == FULL_SYNC_ENDING)
		return pipe_end(end->pipe) ? MIGRATION_RESTS : MIGRATION_WAITS;
	pace_pipe(sync, turn, is_chosen);
	return turn.is_metered ? MIGRATION_WAITS : MIGRATION_RESTS;
}

static void end_piped(struct full_sync *sync)
{
	pipe_end(end_of(sync)->pipe);
}

static void fini_piped(struct full_sync *sync)
{
	pipe_destroy(end_of(sync)->pipe);
}

const struct sync_carrier pipe_carrier = {
	sizeof(struct pipe_sync), begin_piped, poll_piped, wants_slice, end_piped, fini_piped,
};
