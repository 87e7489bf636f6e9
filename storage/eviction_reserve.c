/* SPDX-License-Identifier: BSD-3-Clause */
/* The reserve grows at once and shrinks slowly. */
#include "storage/eviction_reserve.h"

#include <sys/param.h>

#include "storage/memory/item_memory.h"

/* Bounds of the reserve: shares of what the shard holds, and bytes. */
#define BLOCKS_SHARE_MIN 64u
#define BLOCKS_SHARE_MAX 4u
#define BLOCKS_MIN_MAX ((uint64_t)16 << 20)
#define SLABS_SHARE_MAX 8u
#define ARRIVING_SHARE_MAX 16u

/* Each part doubles up to a share only, or to what one burst of writes can take. Beyond that, writes wait for a slow grace period: else
 * a few moments without a CPU would cost a cache a quarter of its items.
 */
#define BLOCKS_GROWN_SHARE_MAX 32u
#define SLABS_GROWN_SHARE_MAX 64u
#define BLOCKS_BURST_BYTES ((uint64_t)1 << 20)
#define SLABS_BURST_BYTES ((uint64_t)512 << 10)
#define SLABS_BURST_SHARE_MAX 32u

/* A shard that holds so much more than its share keeps as much free for the others. */
#define GIVE_SHARE 64u
/* A shard is poor if it lacks this part of its share. */
#define POOR_SHARE 8u

/* While the items owe memory to others, a shard frees its part of the debt, also without writes.
 * These bounds hold for the slabs that it frees at a time.
 */
#define DEBT_STEP_BYTES_MIN (4 * (uint64_t)ITEM_SLAB_SIZE)
#define DEBT_STEP_BYTES_MAX (32 * (uint64_t)ITEM_SLAB_SIZE)

/* Every so often the reserve shrinks by a share. */
#define SHRINK_PERIOD_MS 1000u
#define SHRINK_SHARE 16u

/* What is retired is free when so many grace periods have ended: one may have begun before. */
#define PERIODS_TO_FREE 2u

static uint64_t blocks_min(const struct eviction_memory *memory)
{
	return MIN(memory->held / BLOCKS_SHARE_MIN, BLOCKS_MIN_MAX);
}

static uint64_t blocks_max(const struct eviction_memory *memory)
{
	return memory->held / BLOCKS_SHARE_MAX;
}

static uint64_t blocks_grown_max(const struct eviction_memory *memory)
{
	return MAX(memory->held / BLOCKS_GROWN_SHARE_MAX,
		   MIN(blocks_max(memory), BLOCKS_BURST_BYTES));
}

static uint64_t slabs_grown_max(const struct eviction_memory *memory)
{
	return MAX(memory->held / SLABS_GROWN_SHARE_MAX,
		   MIN(memory->held / SLABS_BURST_SHARE_MAX, SLABS_BURST_BYTES));
}

static uint64_t doubled(uint64_t bytes, uint64_t bytes_max, const struct eviction_memory *memory)
{
	if (memory->is_arriving)
		bytes_max = memory->held / ARRIVING_SHARE_MAX;
	return MAX(bytes, MIN(2 * bytes, bytes_max));
}

uint32_t eviction_slabs_wanted(const struct eviction_reserve *reserve,
			       const struct eviction_memory *memory)
{
	uint64_t gift = MAX(memory->share / GIVE_SHARE, ITEM_SLAB_SIZE);
	uint64_t bytes = MAX(reserve->slab_bytes, MIN(reserve->debt_bytes, DEBT_STEP_BYTES_MAX));

	if (memory->held > memory->share + gift)
		bytes = MAX(bytes, gift);
	return (uint32_t)((bytes + ITEM_SLAB_SIZE / 2) / ITEM_SLAB_SIZE);
}

static void shrink(struct eviction_reserve *reserve, uint64_t now_ms)
{
	if (now_ms < reserve->shrunk_at_ms + SHRINK_PERIOD_MS)
		return;
	reserve->block_bytes -= reserve->block_bytes / SHRINK_SHARE;
	reserve->slab_bytes -= reserve->slab_bytes / SHRINK_SHARE;
	reserve->shrunk_at_ms = now_ms;
}

/* No size has free blocks for a whole slab, and what was evicted last has come back. */
static bool is_scattered(const struct eviction_reserve *reserve,
			 const struct eviction_memory *memory)
{
	return memory->lacking > 0 &&
	       (memory->underway == 0 ||
		memory->grace_periods >= reserve->grown_at_period + PERIODS_TO_FREE);
}

bool eviction_is_poor(const struct eviction_memory *memory)
{
	return memory->held < memory->share - memory->share / POOR_SHARE;
}

uint64_t eviction_deficit(struct eviction_reserve *reserve, const struct eviction_memory *memory,
			  uint64_t now_ms)
{
	uint64_t usable = memory->held_free + memory->node_free + memory->underway;
	uint64_t slabs = MIN((uint64_t)eviction_slabs_wanted(reserve, memory) * ITEM_SLAB_SIZE,
			     memory->held / SLABS_SHARE_MAX);
	uint64_t wanted;

	shrink(reserve, now_ms);
	/* With free blocks of its own, a poor shard would never take the slabs that others free for it. */
	if (memory->node_free > 0 && eviction_is_poor(memory))
		return 0;
	if (is_scattered(reserve, memory) && usable >= reserve->block_bytes + slabs) {
		uint64_t blocks = MIN(usable - slabs, memory->held_free + blocks_min(memory));

		reserve->block_bytes = MAX(reserve->block_bytes, blocks + ITEM_SLAB_SIZE);
		reserve->grown_at_period = memory->grace_periods;
	}
	reserve->block_bytes =
		MAX(MIN(reserve->block_bytes, blocks_max(memory)), blocks_min(memory));
	wanted = MIN(reserve->block_bytes + slabs, blocks_max(memory));
	return usable < wanted ? wanted - usable : 0;
}

/* A debt takes every slab that becomes free, so the reserve grows far beyond what writes need. */
void eviction_note_debt(struct eviction_reserve *reserve, uint64_t debt_bytes)
{
	if (debt_bytes > 0)
		reserve->slab_bytes = MAX(reserve->slab_bytes, DEBT_STEP_BYTES_MIN);
	else if (reserve->debt_bytes > 0)
		reserve->slab_bytes = reserve->block_bytes = 0;
	reserve->debt_bytes = debt_bytes;
}

static void want_blocks(struct eviction_reserve *reserve, const struct eviction_memory *memory)
{
	if (memory->grace_periods == reserve->grown_at_period)
		return;
	reserve->block_bytes = doubled(reserve->block_bytes, blocks_grown_max(memory), memory);
	reserve->grown_at_period = memory->grace_periods;
}

static void want_slabs(struct eviction_reserve *reserve, const struct eviction_memory *memory)
{
	uint64_t taken = (memory->slabs_taken - reserve->grown_at_slabs) * ITEM_SLAB_SIZE;

	if (taken >= reserve->slab_bytes) {
		reserve->slab_bytes = doubled(reserve->slab_bytes, slabs_grown_max(memory), memory);
		reserve->grown_at_slabs = memory->slabs_taken;
	}
	reserve->slab_bytes = MAX(reserve->slab_bytes, ITEM_SLAB_SIZE);
}

/* A shard with few slabs for each size may have more free blocks than any reserve, and no slab to spare. */
static bool has_no_slab_to_spare(const struct eviction_memory *memory)
{
	return memory->lacking > 0 && memory->held_free >= blocks_max(memory) &&
	       memory->underway <= ITEM_SLAB_SIZE;
}

bool eviction_note_shortage(struct eviction_reserve *reserve, const struct eviction_memory *memory,
			    uint64_t now_ms)
{
	uint64_t blocks = MAX(reserve->block_bytes, blocks_min(memory));

	reserve->shrunk_at_ms = now_ms;
	if (memory->held_free <= blocks / 2) {
		want_blocks(reserve, memory);
		return memory->underway <= blocks;
	}
	want_slabs(reserve, memory);
	return has_no_slab_to_spare(memory);
}

bool eviction_note_starved(struct eviction_reserve *reserve, const struct eviction_memory *memory)
{
	if (memory->held <= memory->share || memory->node_free > 0)
		return false;
	reserve->slab_bytes = MAX(reserve->slab_bytes, ITEM_SLAB_SIZE);
	return has_no_slab_to_spare(memory);
}
