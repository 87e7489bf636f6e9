/* SPDX-License-Identifier: BSD-3-Clause */
/* Weighs a larger table against the items whose memory it takes. */
#include "storage/index/index_plan.h"

#include <sys/param.h>

#include "storage/index/index.h"
#include "storage/index/index_table.h"

/* A plan leaves this share of the budget to replication streams, to partly used slabs, and to the
 * items that come while a table waits for its turn.
 */
#define MARGIN_SHARE 8u
/* A cache evicts for a larger table only if it then holds more items by this part. */
#define GAIN_SHARE 8u

uint32_t index_plan_capacity(uint64_t entries)
{
	uint32_t capacity = INDEX_TABLE_ENTRY_MIN;

	while (capacity < entries && capacity < INDEX_TABLE_ENTRY_MAX)
		capacity = capacity * 2 + 1;
	return capacity;
}

uint64_t index_bytes_max(uint32_t capacity)
{
	return ((uint64_t)index_plan_capacity(capacity) + 1) * INDEX_BYTES_PER_ENTRY;
}

uint64_t index_build_bytes_max(uint32_t capacity)
{
	return index_table_bytes_to_build(index_plan_capacity(capacity));
}

static uint64_t items_held(struct index_budget budget, uint64_t item_size, uint32_t capacity)
{
	uint64_t shared = budget.shared_bytes ? budget.shared_bytes : UINT64_MAX;
	uint64_t bytes = MIN(budget.item_bytes, shared - MIN(shared, index_bytes_max(capacity)));

	return MIN(bytes / MAX(item_size, ITEM_HEADER_SIZE), capacity / 8 * 7);
}

uint32_t index_plan_last(struct index_budget budget, uint64_t item_size)
{
	uint32_t last = INDEX_TABLE_ENTRY_MIN;

	while (last < INDEX_TABLE_ENTRY_MAX &&
	       items_held(budget, item_size, last * 2 + 1) > items_held(budget, item_size, last))
		last = last * 2 + 1;
	return last;
}

uint32_t index_plan_next(struct index_budget budget, uint64_t item_size, uint32_t capacity)
{
	const uint32_t twice = capacity * 2 + 1;
	const uint32_t last = index_plan_last(budget, item_size);
	/* The next choice comes when the doubled table is three quarters full. */
	const uint64_t needed_then =
		twice / 4 * 3 * item_size + index_bytes_max(twice) + index_build_bytes_max(last);

	if (budget.shared_bytes == 0 ||
	    needed_then <= budget.shared_bytes - budget.shared_bytes / MARGIN_SHARE)
		return twice;
	return MAX(last, twice);
}

bool index_plan_is_worth_evicting(struct index_budget budget, uint64_t item_size, uint32_t capacity)
{
	const uint64_t held = items_held(budget, item_size, capacity);

	return items_held(budget, item_size, capacity * 2 + 1) > held + held / GAIN_SHARE;
}
