/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes slots in groups, and writes their items as records. */
#include "controlplane/migration/sync/sync_scan.h"

#include <rte_common.h>
#include <rte_prefetch.h>

#include "storage/partition_databases.h"
#include "storage/partition_export.h"

static void add(struct sync_batch_writer *writer, struct record record)
{
	bool is_added = sync_batch_writer_add(writer, &record);

	assert(is_added);
	(void)is_added;
}

/* Fetches all but the lines of the first 64 bytes, which came with the group. A group of long items does not fit the first cache. */
static void prefetch_rest(const struct item *item)
{
	const uintptr_t end = (uintptr_t)item + item_size(item);

	for (uintptr_t at = RTE_ALIGN_CEIL((uintptr_t)item + 64, 64); at < end; at += 64)
		rte_prefetch1((const void *)at);
}

uint32_t sync_scan_room(const struct sync_batch_writer *writer, uint32_t batch_size)
{
	const size_t fitting = (RTE_MIN(writer->size_max, 2 * (size_t)batch_size) - writer->size) /
			       SYNC_RECORD_SIZE_MAX;

	return writer->size + SYNC_RECORD_SIZE_MAX <= batch_size
		       ? (uint32_t)RTE_MIN(fitting, (size_t)SYNC_SCAN_GROUP)
		       : 0;
}

void sync_scan_add(struct sync_batch_writer *writer, const struct item *const *items,
		   uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		prefetch_rest(items[i]);
	sync_batch_writer_add_items(writer, items, count);
}

void sync_scan_fill(struct sync_batch_writer *writer, struct partition *partition,
		    uint32_t batch_size)
{
	const struct item *items[SYNC_SCAN_GROUP];

	for (uint32_t slots = 0; slots < SYNC_SCAN_SLOTS && !partition_export_is_done(partition);) {
		const uint32_t room = sync_scan_room(writer, batch_size);

		if (room == 0)
			return;
		sync_scan_add(writer, items, partition_export_take(partition, room, items));
		slots += room;
	}
}

void sync_scan_add_flushes(struct sync_batch_writer *writer, const struct partition *partition)
{
	const uint64_t at_ms = partition_flush_at_ms(partition);
	struct record flushes[DATABASE_COUNT + 1];
	uint32_t count = partition_unswept_flushes(partition, flushes);

	if (at_ms != 0)
		flushes[count++] = record_of_flush(partition_version(partition), at_ms);
	for (uint32_t i = 0; i < count; i++)
		add(writer, flushes[i]);
}
