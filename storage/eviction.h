/* SPDX-License-Identifier: BSD-3-Clause */
/* Which item goes when memory is short: CLOCK over the slots of a shard. */
#ifndef STORAGE_EVICTION_H
#define STORAGE_EVICTION_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/slot_walk.h"

/* The hand passes slot after slot. An expired item goes. One that was found since the hand's last visit loses ITEM_VISITED and stays. So does a
 * young one: among the last eighth of the memory that was written. Any other goes.
 *
 * A partition that arrives from another node may need as much room as all that is there, within a second. The hand would go round twice, and
 * nobody would have read anything in between. So that room is made by a second walk, the picker. It changes no mark. It takes all items of the
 * lowest rank from all partitions before any of the next. Meanwhile the hand evicts only as much as clients write, until nothing but
 * visited items is left.
 *
 * How much is evicted, and when: eviction_reserve.h.
 *
 * Thread safety: owner core only.
 */
enum eviction_rank {
	RANK_UNUSED, /* never found since it was stored, or expired */
	RANK_YOUNG,  /* the same, but it has had little time */
	RANK_USED,   /* found, but not since the hand passed */
	RANK_VISITED,
};

/* What eviction knows of a partition. Items are young for so many steps, and for a part of one more. */
#define EVICTION_YOUNG_STEPS 2u
struct eviction_partition {
	uint64_t versions[EVICTION_YOUNG_STEPS +
			  1]; /* its newest at the last steps, the oldest first */
	uint8_t rank_min;     /* the picker has taken all below */
};

struct eviction_clock {
	struct slot_walk hand;
	struct slot_walk picker;
	struct eviction_partition *partitions; /* as in the walks */
	uint64_t written;                      /* bytes of new keys' items since the last step */
	int64_t hand_owes;                     /* bytes, while partitions arrive */
	uint64_t arrived_ms;
	uint32_t rank; /* that the picker takes now */
	bool is_arriving;
	bool is_picking;    /* in a partition, for its 'rank_min' */
	bool is_picked_out; /* only visited items are left */
	bool has_taken;     /* in this round of the hand */
	bool has_met_young; /* likewise */
};

/* For the partitions of 'walk'. 0 or -ENOMEM. */
int eviction_init(struct eviction_clock *clock, const struct slot_walk *walk);
/* Accepts a zeroed object. */
void eviction_fini(struct eviction_clock *clock);

/* A client has stored a new key, here or at the owner of a copy. */
static inline void eviction_note_insert(struct eviction_clock *clock, uint32_t size)
{
	clock->written += size;
	clock->hand_owes += size;
}

/* Items are arriving that were stored long ago: a partition or a new copy, here or at this shard's backup. */
void eviction_note_arrival(struct eviction_clock *clock, uint64_t now_ms);

/* The partition has arrived, and may be evicted from. */
void eviction_note_owned(struct eviction_clock *clock, const struct partition *partition,
			 uint64_t now_ms);

/* Once per loop turn. The shard holds 'held' bytes. */
void eviction_tick(struct eviction_clock *clock, uint64_t held, uint64_t now_ms);

/* Items to evict, all of one partition. */
struct eviction_choice {
	struct partition *partition;
	uint32_t count;
	/* On its way the hand has passed keys and values of so many bytes. */
	uint32_t passed_bytes;
	struct item *items[SLOT_WALK_ITEMS];
};

/* Walks until it finds items to evict or has looked at about 'work_max' items; some empty slots count as one. Returns how many. */
uint32_t eviction_sweep(struct eviction_clock *clock, uint64_t now_ms, uint32_t work_max,
			struct eviction_choice *choice);

#endif
