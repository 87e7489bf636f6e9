/* SPDX-License-Identifier: BSD-3-Clause */
/* The items that a list of keys shows, in short walks over the slots of a partition: for memcached's clients and for the admin address. */
#ifndef DATAPLANE_WORKER_WORKER_KEY_WALK_H
#define DATAPLANE_WORKER_WORKER_KEY_WALK_H

#include "storage/large_value.h"
#include "storage/partition.h"

/* Where the next walk begins. */
struct key_cursor {
	uint32_t partition;
	uint32_t slot;
	uint32_t end;   /* slots of the partition at the first walk over it; 0 = there was none */
	uint32_t epoch; /* of the partition then: at another one its keys are in other slots */
};

/* Thread safety: any reader that is online from key_walk_open() to key_walk_close(). Items live as long. */
struct key_walk {
	const struct partition *partition;
	struct partition_scan scan;
	uint32_t end; /* the slot at which this walk stops */
	uint64_t now_ms;
};

/* Of the cursor's partition, which this node owns at 'epoch', over 'slot_max' slots at most. 'now_ms' is by the item clock. */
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
