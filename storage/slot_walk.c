/* SPDX-License-Identifier: BSD-3-Clause */
/* Partition after partition, round and round. */
#include "storage/slot_walk.h"

#include <sys/param.h>

#include "storage/memory/slot_space.h"

static void enter_next_partition(struct slot_walk *walk)
{
	walk->partition = walk->partitions[walk->partition_next];
	partition_scan_open(walk->partition, &walk->scan);
	walk->partition_next = (walk->partition_next + 1) % walk->partition_count;
}

/* Passes what has no items, and returns the work done. It is 0 if the walk stands at slots to look at. */
static uint32_t pass_gap(struct slot_walk *walk, uint32_t slot_max)
{
	if (partition_scan_is_done(&walk->scan)) {
		enter_next_partition(walk);
		if (partition_scan_is_done(&walk->scan))
			return 1;
	}
	if (walk->skips_frozen && partition_is_resting(walk->partition)) {
		walk->scan.next = walk->scan.end;
		return 1;
	}
	return partition_scan_skip_holes(walk->partition, &walk->scan, slot_max);
}

uint32_t slot_walk_step(struct slot_walk *walk, uint32_t slot_max, uint64_t expired_at_ms,
			struct item **items, uint32_t *item_count)
{
	const struct item **found = (const struct item **)items;
	uint32_t start, work;

	*item_count = 0;
	if (walk->partition_count == 0 || slot_max == 0)
		return 0;
	work = pass_gap(walk, slot_max);
	if (work > 0)
		return work;
	start = walk->scan.next;
	slot_max = MIN(slot_max, SLOT_CHUNK_SLOTS - start % SLOT_CHUNK_SLOTS);
	if (expired_at_ms != 0)
		*item_count =
			partition_scan_next_expired(walk->partition, &walk->scan, expired_at_ms,
						    slot_max, found, SLOT_WALK_ITEMS);
	else
		*item_count = partition_scan_next(walk->partition, &walk->scan, slot_max, found,
						  SLOT_WALK_ITEMS);
	for (uint32_t i = 0; i < *item_count; i++)
		__builtin_prefetch(items[i], 1);
	return walk->scan.next - start;
}

uint32_t slot_walk_step_in_table(struct slot_walk *walk, uint32_t slot_max, uint32_t name,
				 struct item **items, uint32_t item_max)
{
	uint32_t count;

	if (walk->partition_count == 0 || pass_gap(walk, slot_max) > 0)
		return 0;
	count = partition_scan_next_in_table(walk->partition, &walk->scan, name, slot_max,
					     (const struct item **)items, item_max);
	for (uint32_t i = 0; i < count; i++)
		item_prefetch(items[i]);
	return count;
}
