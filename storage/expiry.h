/* SPDX-License-Identifier: BSD-3-Clause */
/* The sweep that finds items whose time is over, so that they do not hold memory until somebody
 * asks for them.
 */
#ifndef STORAGE_EXPIRY_H
#define STORAGE_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/slot_walk.h"

/* Readers compare an item's expiry with their clock, to the millisecond; the sweep only gives
 * memory back. It passes all slots of the shard in EXPIRY_ROUND_MS; the slots tell about when their
 * items expire, so it reads few items. After a round in which no item with an expiry was added, it
 * pauses until one is, or until the first may expire: for about a minute at most.
 *
 * Thread safety: owner core only.
 */
#define EXPIRY_ROUND_MS 4000u

struct expiry {
	struct slot_walk walk;
	uint64_t swept_until_ms; /* the clock when the sweep last had its share */
	uint64_t slots_due;      /* to be passed now, times EXPIRY_ROUND_MS */
	uint64_t added;          /* items with an expiry, ever; the shard counts these two */
	uint64_t removed;
	uint64_t round_began_ms;
	/* The most slots that the shard has had in this round. Those that it frees do not slow it. */
	uint64_t round_slots;
	uint64_t round_added;     /* 'added' when the last round began */
	uint64_t round_clear_ms;  /* nothing that this round has passed expires earlier */
	uint64_t paused_until_ms; /* the same, once it has passed all; else 0 */
};

/* Until when the sweep has nothing to find, unless an item is added. */
static inline uint64_t expiry_paused_until_ms(const struct expiry *expiry)
{
	return expiry->added == expiry->round_added ? expiry->paused_until_ms : 0;
}

static inline bool expiry_has_items(const struct expiry *expiry)
{
	return expiry->added != expiry->removed;
}

/* Passes the slots that are due at 'now_ms', at most 'slot_max', in a shard of 'slot_count' slots;
 * stops at the first step that finds expired items in a partition that does not rest. Stores those in 'items' (room for
 * SLOT_WALK_ITEMS), their number in '*item_count', and returns the slots passed.
 */
uint32_t expiry_sweep(struct expiry *expiry, uint64_t now_ms, uint64_t slot_count,
		      uint32_t slot_max, struct item **items, uint32_t *item_count);

/* Whether slots were due at the last sweep that it did not pass. */
static inline bool expiry_is_behind(const struct expiry *expiry)
{
	return expiry->slots_due >= EXPIRY_ROUND_MS;
}

/* Whether it is behind, and this round has taken longer than it should. */
static inline bool expiry_is_late(const struct expiry *expiry)
{
	return expiry_has_items(expiry) && expiry_is_behind(expiry) &&
	       expiry->swept_until_ms > expiry->round_began_ms + EXPIRY_ROUND_MS;
}

/* Memory is short: makes one whole round due at once. */
void expiry_hurry(struct expiry *expiry, uint64_t slot_count);

#endif
