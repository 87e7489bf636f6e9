/* SPDX-License-Identifier: BSD-3-Clause */
/* Two data planes with their full syncs, for the tests of pipes. The test is the pipes' host. */
#ifndef TESTS_UNIT_CONTROLPLANE_MIGRATION_SYNC_SYNC_SIDES_H
#define TESTS_UNIT_CONTROLPLANE_MIGRATION_SYNC_SYNC_SIDES_H

#include "controlplane/migration/sync/pipe_ends.h"
#include "controlplane/migration/sync/full_sync.h"
#include "dataplane/dataplane_copies.h"
#include "storage/shard_copy.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define COPY 77u
#define SOURCE_ID 1u
#define TARGET_ID 2u
#define SIDE_PARTITIONS 4u
#define RECORD_SIZE UINT64_C(100)
#define VALUE_SIZE (RECORD_SIZE - SYNC_RECORD_HEADER_SIZE - UNIT_KEY_SIZE)

static struct side {
	struct unit_dataplane data;
	struct pipe_host host;
	struct full_syncs syncs;
} source, target;

static struct migration_options sync_options;

/* This stands for a partition's stream, which writes to the target at once. */
static struct side_stream {
	struct partition_export export;
	uint16_t partition;
	/* It leaves items out, as one with a backlog does. */
	bool is_full;
} streams[SIDE_PARTITIONS];

static inline struct partition *partition_at(const struct side *side, uint32_t p)
{
	return unit_dataplane_partition(&side->data, p);
}

static inline struct shard *shard_at(const struct side *side, uint32_t p)
{
	return side->data.node.cores[p % 2]->shard;
}

static inline void ship_to_target(struct partition_export *export, const struct record *record)
{
	const struct side_stream *stream = (struct side_stream *)export;
	struct copied_write write = { .partition = stream->partition, .record = *record };
	enum status status;

	if (record->is_flush || record->is_tombstone)
		write.kind = record->is_flush ? COPIED_FLUSH : COPIED_REMOVE;
	else if (stream->is_full)
		return;
	while (shard_copy_writes(shard_at(&target, write.partition), &write, 1, &status) == 0) {
		CU_ASSERT_EQUAL_FATAL(status, STATUS_RETRY);
		shard_housekeeping(shard_at(&target, write.partition));
		shard_background(shard_at(&target, write.partition),
				 target.data.node.cores[0]->now_ms, 32);
	}
}

static inline void open_side(struct side *side, const struct world *clocks, size_t memory_bytes)
{
	migration_options_default(&sync_options);
	unit_dataplane_create(&side->data,
			      &(struct unit_node_options){ .worker_count = 2,
							   .partition_count = SIDE_PARTITIONS,
							   .memory_limit_bytes = memory_bytes,
							   .number = side == &target });
	CU_ASSERT_EQUAL_FATAL(dataplane_keep_copies(&side->data.dataplane,
						    &(struct copy_settings){ .lease_ms = 1500 },
						    false),
			      0);
	side->syncs = (struct full_syncs){ .options = &sync_options,
					   .dataplane = &side->data.dataplane,
					   .world = clocks,
					   .pipes = &side->host };
}

static inline void close_side(struct side *side)
{
	for (uint32_t p = 0; p < SIDE_PARTITIONS; p++)
		partition_end_export(partition_at(side, p));
	full_syncs_fini(&side->syncs);
	rcu_thread_online();
	unit_dataplane_destroy(&side->data);
}

/* Both sides give the same versions to the same series of writes. */
static inline void put_keys(struct side *side, uint32_t p, uint32_t first, uint32_t end,
			    uint64_t write)
{
	for (uint32_t i = first; i < end; i++) {
		unit_dataplane_turn(&side->data);
		CU_ASSERT_FATAL(unit_dataplane_put(&side->data, p, i, write, VALUE_SIZE, 0));
	}
}

/* A target that has items catches up. */
static inline void begin_sync(uint32_t p)
{
	const uint64_t kept = partition_version(partition_at(&target, p));
	const enum sync_way way = kept != 0 ? SYNC_BY_CATCH_UP : SYNC_BY_PIPE;
	struct partition_command command = { .kind = PARTITION_BEGIN_COPY,
					     .partition = p,
					     .copy = COPY,
					     .token = 1,
					     .keeps_items = kept != 0 };

	if (kept != 0)
		partition_begin_merging(partition_at(&target, p));
	CU_ASSERT_EQUAL_FATAL(dataplane_submit(&target.data.dataplane, &command), 0);
	while (!partition_command_is_done(&command))
		unit_dataplane_turn(&target.data);
	CU_ASSERT_FATAL(command.is_ok);
	streams[p] =
		(struct side_stream){ .export.ship = ship_to_target, .partition = (uint16_t)p };
	partition_begin_export(partition_at(&source, p), &streams[p].export, 0);
	CU_ASSERT_FATAL(full_sync_receive(
		&target.syncs, (struct full_sync_name){ p, COPY, SOURCE_ID }, way, kept));
	CU_ASSERT_FATAL(full_sync_send(&source.syncs, (struct full_sync_name){ p, COPY, TARGET_ID },
				       way, false));
}

static inline struct pipe *accept_ticket(void *context __rte_unused, uint64_t node,
					 const uint8_t *bytes, size_t size)
{
	struct pipe_ticket ticket;

	return pipe_ticket_decode(&ticket, bytes, size)
		       ? full_sync_accept(&target.syncs, node, &ticket)
		       : NULL;
}

static inline void poll_side(struct side *side, struct sync_turn turn)
{
	for (struct full_sync *sync = side->syncs.first; sync; sync = sync->next)
		full_sync_poll(sync, turn);
	full_syncs_reap(&side->syncs);
}

/* Compares the counts, and the items of the first 'count' keys. */
static inline void expect_equal_sides(uint32_t p, uint32_t count)
{
	struct partition_stats here, there;

	partition_stats(partition_at(&source, p), &here);
	partition_stats(partition_at(&target, p), &there);
	CU_ASSERT(here.items == there.items && here.digest == there.digest);
	for (uint32_t i = 0; i < count; i++) {
		const struct item *item = unit_dataplane_get(&source.data, p, i);
		const struct item *copy = unit_dataplane_get(&target.data, p, i);

		if (item && item->version > partition_flushed(partition_at(&source, p)))
			CU_ASSERT_FATAL(copy && item_size(item) == item_size(copy) &&
					memcmp(item->bytes, copy->bytes,
					       item_size(item) - ITEM_HEADER_SIZE) == 0);
	}
}

#endif
