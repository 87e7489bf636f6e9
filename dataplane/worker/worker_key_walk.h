/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the readable items of a partition, in short walks over its slots. */
#ifndef DATAPLANE_WORKER_WORKER_KEY_WALK_H
#define DATAPLANE_WORKER_WORKER_KEY_WALK_H

#include "storage/large_value.h"
#include "storage/partition.h"

/* Where the next walk begins. */
struct key_cursor {
	uint32_t partition;
	uint32_t slot;
	/* The partition had so many slots at the first walk. It is 0 before that. */
	uint32_t end;
	/* This was the partition's epoch at the first walk. At another one its keys are in other
	 * slots.
	 */
	uint32_t epoch;
};

/* Thread safety: any reader that is online from key_walk_open() to key_walk_close(). Items live as
 * long.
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

/* Stores up to 'item_max' items that a client could read, perhaps none; returns how many. */
uint32_t key_walk_next(struct key_walk *walk, const struct item **items, uint32_t item_max);

/* Moves the cursor, to the next partition at the end of this one. */
void key_walk_close(const struct key_walk *walk, struct key_cursor *cursor);

/* Bytes of the whole value, also of a large one. */
static inline uint32_t key_walk_value_size(const struct item *item)
{
	return item_is_manifest(item) ? large_manifest_of(item).size : item_value_size(item);
}

#endif
