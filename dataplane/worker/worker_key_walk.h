/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the readable items of a partition, in short walks over its slots. */
#ifndef DATAPLANE_WORKER_WORKER_KEY_WALK_H
#define DATAPLANE_WORKER_WORKER_KEY_WALK_H

#include "storage/large_value.h"
#include "storage/partition.h"

/* Holds the position at which a listing of keys continues. */
struct key_cursor {
	uint32_t partition;
	uint32_t slot;
	/* The listing ends at this slot, the partition's size when it began. It is 0 before that.
	 */
	uint32_t end;
	/* The partition had this epoch when the listing began. At another, its keys are in other
	 * slots.
	 */
	uint32_t epoch;
};

/* Holds one short scan over a partition's slots. Any RCU reader may use it that stays online from
 * key_walk_open() to key_walk_close(). The items that it finds are valid for that time.
 */
struct key_walk {
	const struct partition *partition;
	struct partition_scan scan;
	/* This is the slot at which this walk stops. */
	uint32_t end;
	uint64_t now_ms;
};

/* Begins a walk over at most 'slot_max' slots of the cursor's partition, which this node owns at
 * 'epoch'. 'now_ms' is by the item clock.
 */
void key_walk_open(struct key_walk *walk, const struct partition *partition, uint32_t epoch,
		   struct key_cursor *cursor, uint32_t slot_max, uint64_t now_ms);

static inline bool key_walk_is_over(const struct key_walk *walk)
{
	return walk->scan.next >= walk->end || partition_scan_is_done(&walk->scan);
}

/* Puts the scan's next readable items into 'items'. Returns their number, from 0 to 'item_max'. */
uint32_t key_walk_next(struct key_walk *walk, const struct item **items, uint32_t item_max);

/* Saves the scan's position in 'cursor'. After the last slot, that is the next partition's start.
 */
void key_walk_close(const struct key_walk *walk, struct key_cursor *cursor);

/* Returns the size of the item's whole value in bytes, even if it is stored in parts. */
static inline uint32_t key_walk_value_size(const struct item *item)
{
	return item_is_manifest(item) ? large_manifest_of(item).size : item_value_size(item);
}

#endif
