/* SPDX-License-Identifier: BSD-3-Clause */
/* An endless walk over the slots of all partitions of a shard, for the sweep of expired items and
 * the eviction hand.
 */
#ifndef STORAGE_SLOT_WALK_H
#define STORAGE_SLOT_WALK_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/memory/item.h"
#include "storage/partition.h"

/* Items of one step, fetched from memory together. */
#define SLOT_WALK_ITEMS 16u

/* Thread safety: owner core only. */
struct slot_walk {
	struct partition *const *partitions; /* the shard's */
	uint32_t partition_count;
	uint32_t partition_next;     /* index of the one to be walked next */
	struct partition *partition; /* that the last step was in; NULL before the first */
	struct partition_scan scan;
	bool skips_frozen; /* passes partitions whose items must stay */
};

/* Whether the next step begins with the first partition. */
static inline bool slot_walk_is_between_rounds(const struct slot_walk *walk)
{
	return walk->partition_next == 0 && partition_scan_is_done(&walk->scan);
}

/* One step: goes on until SLOT_WALK_ITEMS items are found, 'slot_max' slots passed or the chunk
 * ends. Returns the slots passed, at least 1 when 'slot_max' is: an empty
 * partition, or one that is skipped, counts as one, and so do a few holes.
 * 'expired_at_ms' is 0 for all items, else leaves out those certain not to be expired then. The
 * items were prefetched.
 */
uint32_t slot_walk_step(struct slot_walk *walk, uint32_t slot_max, uint64_t expired_at_ms,
			struct item **items, uint32_t *item_count);

/* Takes one step that finds only the items whose entries are in the index's table of that name, and
 * returns their number. It goes on beyond a chunk, but stays in one partition. The items were
 * prefetched. 'item_max' is at most SHARD_BATCH_MAX.
 */
uint32_t slot_walk_step_in_table(struct slot_walk *walk, uint32_t slot_max, uint32_t name,
				 struct item **items, uint32_t item_max);

#endif
