/* SPDX-License-Identifier: BSD-3-Clause */
/* A walk paced by the clock. */
#include "storage/expiry.h"

#include <sys/param.h>

/* The share of a round that the time since the last call makes due. */
static void accrue(struct expiry *expiry, uint64_t now_ms, uint64_t slot_count)
{
	uint64_t round = slot_count * EXPIRY_ROUND_MS;
	uint64_t elapsed_ms = 0;

	if (now_ms > expiry->swept_until_ms && expiry->swept_until_ms != 0)
		elapsed_ms = now_ms - expiry->swept_until_ms;
	if (elapsed_ms > EXPIRY_ROUND_MS)
		elapsed_ms = EXPIRY_ROUND_MS;
	expiry->swept_until_ms = now_ms;
	expiry->slots_due += elapsed_ms * slot_count;
	if (expiry->slots_due > round)
		expiry->slots_due = round;
}

/* The items of a resting partition stay. They are looked at all the same: it may stop resting during a pause. */
static uint32_t keep_expired(struct expiry *expiry, struct item **items, uint32_t count,
			     uint64_t now_ms)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < count; i++) {
		expiry->round_clear_ms = MIN(expiry->round_clear_ms, item_expires_at_ms(items[i]));
		if (item_is_expired(items[i], now_ms))
			items[kept++] = items[i];
	}
	return kept > 0 && partition_is_resting(expiry->walk.partition) ? 0 : kept;
}

static uint32_t step(struct expiry *expiry, uint64_t now_ms, uint32_t slot_max, struct item **items,
		     uint32_t *item_count)
{
	uint32_t passed;

	if (slot_walk_is_between_rounds(&expiry->walk)) {
		expiry->round_began_ms = now_ms;
		expiry->round_slots = 0;
		expiry->round_added = expiry->added;
		expiry->round_clear_ms = UINT64_MAX;
		expiry->paused_until_ms = 0;
	}
	passed = slot_walk_step(&expiry->walk, slot_max, now_ms, items, item_count);
	expiry->round_clear_ms = MIN(expiry->round_clear_ms, partition_scan_horizon_ms(now_ms));
	*item_count = keep_expired(expiry, items, *item_count, now_ms);
	if (slot_walk_is_between_rounds(&expiry->walk))
		expiry->paused_until_ms = expiry->round_clear_ms;
	return passed;
}

uint32_t expiry_sweep(struct expiry *expiry, uint64_t now_ms, uint64_t slot_count,
		      uint32_t slot_max, struct item **items, uint32_t *item_count)
{
	uint64_t due;
	uint32_t passed = 0;

	expiry->round_slots = MAX(expiry->round_slots, slot_count);
	accrue(expiry, now_ms, expiry->round_slots);
	due = expiry->slots_due / EXPIRY_ROUND_MS;
	if (slot_max > due)
		slot_max = (uint32_t)due;
	*item_count = 0;
	while (passed < slot_max && *item_count == 0 && now_ms >= expiry_paused_until_ms(expiry))
		passed += step(expiry, now_ms, slot_max - passed, items, item_count);
	expiry->slots_due -= (uint64_t)passed * EXPIRY_ROUND_MS;
	if (now_ms < expiry_paused_until_ms(expiry))
		expiry->slots_due = 0;
	return passed;
}

void expiry_hurry(struct expiry *expiry, uint64_t slot_count)
{
	expiry->slots_due = MAX(slot_count, expiry->round_slots) * EXPIRY_ROUND_MS;
}
