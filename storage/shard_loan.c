/* SPDX-License-Identifier: BSD-3-Clause */
/* The slabs come from the overdraft of the node's item memory. */
#include "storage/shard_loan.h"

#include <sys/param.h>

#include "storage/index/room.h"
#include "storage/shard_state.h"

/* While so many bytes wait for their grace period, a write waits for them instead of borrowing more. */
#define RETIRED_BYTES_MAX (4 * (uint64_t)ITEM_SLAB_SIZE)
/* Labels stay, so they get only so many slabs. The others are left for writes that give a block back. */
#define LABEL_SLABS 16u
#define SCRIPTS_PER_DAY 16u
#define DAY_MS 86400000u
#define PARTS_PER_SLAB (ITEM_SLAB_SIZE / (LARGE_PART_SIZE + LARGE_PART_OVERHEAD))

void shard_loan_allow(struct shard *shard, enum item_change change)
{
	if (shard->policy == EVICTION_ON)
		return;
	shard->loan.change = change;
	index_allow_overdraft(shard->index, change != ITEM_GROWS); /* each part takes an entry */
}

bool shard_loan_is_open(const struct shard *shard)
{
	return shard->loan.is_open;
}

/* These are the sizes of the items, as in retired_bytes, and not those of their blocks. */
static uint64_t bytes_requested(const struct shard *shard)
{
	struct item_pool_stats stats;

	item_pool_stats(shard->pool, &stats);
	return stats.bytes_requested;
}

/* The shard has not grown during its loan while it has at most so many bytes of items. */
static uint64_t bytes_allowed(const struct shard *shard)
{
	return shard->loan.bytes_before + shard->retired_bytes + shard->held_bytes;
}

static bool is_restoring(const struct shard *shard)
{
	return shard->policy != EVICTION_ON &&
	       __atomic_load_n(&shard->is_reserve_open, __ATOMIC_RELAXED);
}

enum status shard_loan_room(const struct shard *shard, uint32_t size)
{
	if (!shard->loan.is_open || bytes_requested(shard) + size <= bytes_allowed(shard))
		return STATUS_OK;
	if (is_restoring(shard) &&
	    bytes_requested(shard) + size <= bytes_allowed(shard) + SHARD_LOAN_RESTORE_BYTES)
		return STATUS_OK;
	return shard_retry_if_sweeping(shard, STATUS_NO_SPACE);
}

bool shard_loan_admit_script(struct shard *shard)
{
	struct shard_loan *loan = &shard->loan;

	if (loan->script_day != shard->now_ms / DAY_MS)
		loan->script_count = 0;
	loan->script_day = shard->now_ms / DAY_MS;
	return loan->script_count < SCRIPTS_PER_DAY;
}

void shard_loan_count_script(struct shard *shard)
{
	shard->loan.script_count++;
}

/* Several uploads may have begun before the loan. Later ones take turns: see large_upload.c. The
 * shard also grows by the uploads of owners whose replica it is, which must not use up the loan.
 * That growth includes what has arrived of its own uploads.
 */
static uint64_t slabs_max(const struct shard *shard)
{
	const uint64_t bytes = bytes_requested(shard);
	const uint64_t growth = bytes - MIN(bytes, bytes_allowed(shard));
	struct large_upload_stats uploads;

	if (shard->loan.change == ITEM_GROWS)
		return SHARD_LOAN_RESTORE_BYTES / ITEM_SLAB_SIZE;
	if (shard->loan.change == ITEM_IS_LABELED)
		return LABEL_SLABS;
	if (shard->loan.change == ITEM_IS_SCRIPT)
		return LABEL_SLABS / 2;
	large_uploads_stats(shard->uploads, &uploads);
	return LABEL_SLABS + ITEM_CLASS_COUNT +
	       MAX(uploads.bytes, growth) / LARGE_PART_SIZE / PARTS_PER_SLAB;
}

/* A snapshot loads only if its items exceed storage.memory by less than the reserve. Labels are saved, so all workers share half of that. */
static bool would_label_load(const struct shard *shard)
{
	return item_memory_slabs_left(shard->memory) >
	       -shard_reserve_slabs(shard, ROOM_FOR_WRITES) / 2;
}

struct item *shard_loan_allocate(struct shard *shard, uint32_t size)
{
	struct shard_loan *loan = &shard->loan;
	struct item *item;

	loan->awaits_compaction = false;
	if ((loan->change == ITEM_GROWS && !is_restoring(shard)) ||
	    shard->retired_bytes >= RETIRED_BYTES_MAX)
		return NULL;
	if (loan->change != ITEM_FITS && !would_label_load(shard))
		return NULL;
	if (!loan->is_open) {
		loan->is_open = true;
		loan->slabs_before = item_pool_slabs(shard->pool);
		loan->bytes_before = bytes_requested(shard);
	}
	if (item_pool_slabs(shard->pool) >= loan->slabs_before + slabs_max(shard)) {
		loan->awaits_compaction = loan->change == ITEM_FITS;
		return NULL;
	}
	item_pool_allow_overdraft(shard->pool, true);
	item = item_pool_alloc(shard->pool, size);
	item_pool_allow_overdraft(shard->pool, false);
	return item;
}

void shard_loan_repay(struct shard *shard)
{
	int64_t left;

	if (shard->policy == EVICTION_ON)
		return;
	left = item_memory_slabs_left(shard->memory);
	shard->loan.is_open &= left < 0;
	item_pool_want_slabs(shard->pool,
			     left < 0 ? (uint32_t)(item_memory_slabs_free(shard->memory) - left)
				      : 0);
}
