/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks each kind of background work. */
#include "storage/shard_rest.h"

#include <sys/param.h>

#include "storage/item_class.h"
#include "storage/shard_state.h"

#define SLICE_WORK 256u

/* Another number after an insert, a removal, or when something was freed. */
static uint64_t mark_of(const struct shard *shard)
{
	struct item_pool_stats pool;

	item_pool_stats(shard->pool, &pool);
	return pool.items + (pool.slabs_taken << 32) + (reclaim_pending(shard->reclaim) << 48);
}

bool shard_rest_wants_housekeeping(struct shard_rest *rest, const struct shard *shard)
{
	uint64_t told = rest->told;

	rest->told = mark_of(shard);
	return rest->told != told || reclaim_pending(shard->reclaim) > 0 ||
	       index_retries_build(shard->index) || index_is_urgent(shard->index);
}

bool shard_rest_is_behind(const struct shard *shard)
{
	return index_is_moving(shard->index) ||
	       (expiry_has_items(&shard->expiry) && expiry_is_behind(&shard->expiry));
}

/* Compaction looks at one class of sizes in each slice. */
static bool finds_work(struct shard_rest *rest, struct shard *shard, uint64_t now_ms)
{
	uint64_t mark = mark_of(shard) + ((uint64_t)item_memory_slabs_free(shard->memory) << 16);
	uint32_t slices = mark == rest->settled ? 1 : ITEM_CLASS_COUNT;

	while (slices-- > 0) {
		if (shard_background(shard, now_ms, SLICE_WORK) > 0)
			return true;
	}
	rest->settled = mark;
	return false;
}

/* Returns the shard's time when the item clock will show 'item_ms'. UINT64_MAX stands for never. */
static uint64_t when_item_clock_shows(const struct shard *shard, uint64_t item_ms)
{
	return item_ms == UINT64_MAX ? item_ms
				     : MAX(item_ms, shard_item_ms(shard)) - shard->item_shift_ms;
}

uint64_t shard_rest_due_ms(struct shard_rest *rest, struct shard *shard, uint64_t now_ms)
{
	uint64_t due_ms;

	if (finds_work(rest, shard, now_ms) || reclaim_pending(shard->reclaim) > 0)
		return now_ms;
	due_ms = MIN(large_uploads_due_ms(shard), large_reads_due_ms(shard));
	if (expiry_has_items(&shard->expiry))
		due_ms = MIN(due_ms, MAX(when_item_clock_shows(
						 shard, expiry_paused_until_ms(&shard->expiry)),
					 now_ms + SHARD_REST_EXPIRY_MS));
	return MIN(due_ms, when_item_clock_shows(shard, shard->flushes.due_ms));
}
