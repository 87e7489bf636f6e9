/* SPDX-License-Identifier: BSD-3-Clause */
/* Halves the capacity while the entries leave enough of the smaller table free. */
#include "storage/index/index_shrink.h"

#include <sys/param.h>

/* The smaller table may be so many 32nds full. An index grows from 24 on if it has the memory, and
 * a cache whose index cannot grow keeps it at 28.
 */
#define FILL_USUAL 16u
#define FILL_TIGHT_STORE 22u
#define FILL_TIGHT_CACHE 27u

void index_shrink_announce(struct index_shrink *shrink, uint64_t entries)
{
	shrink->announced = MAX(shrink->announced, entries);
	shrink->advanced_ms = 0;
}

static void await_announced(struct index_shrink *shrink, uint64_t now_ms, uint64_t entries)
{
	const uint64_t await_ms =
		shrink->is_loading ? INDEX_SHRINK_AWAIT_LOAD_MS : INDEX_SHRINK_AWAIT_MS;

	if (shrink->advanced_ms == 0 ||
	    entries > shrink->advanced_entries + shrink->announced / 1024) {
		shrink->advanced_ms = now_ms;
		shrink->advanced_entries = entries;
	}
	if (entries >= shrink->announced - shrink->announced / 8 ||
	    now_ms >= shrink->advanced_ms + await_ms) {
		shrink->announced = 0;
		shrink->is_loading = false;
	}
}

/* A tight table could soon have to grow again. So it is only for items that have become larger
 * since the last growth, which cannot happen again and again.
 */
static uint32_t fill_max(const struct index_shrink *shrink, const struct index_shrink_facts *facts)
{
	if (!facts->is_short || facts->item_size <= shrink->grown_item_size * 9 / 8)
		return FILL_USUAL;
	return shrink->owner_evicts ? FILL_TIGHT_CACHE : FILL_TIGHT_STORE;
}

/* A cache will fill its memory again, and would then have to evict to build a table. But a worker
 * whose share has gone to the others will not get it back soon.
 */
static uint32_t capacity_when_full(struct index_budget budget,
				   const struct index_shrink_facts *facts)
{
	budget.item_bytes =
		MIN(budget.item_bytes, facts->free_bytes + 4 * facts->entries * facts->item_size);
	return index_plan_last(budget, facts->item_size);
}

static uint32_t choose_capacity(const struct index_shrink *shrink,
				const struct index_shrink_facts *facts)
{
	const uint64_t entries = MAX(facts->entries, shrink->announced);
	uint32_t capacity = index_plan_capacity(entries * 32 / fill_max(shrink, facts));

	capacity = MAX(capacity, shrink->capacity_min);
	if (shrink->owner_evicts && shrink->budget.shared_bytes != 0)
		capacity = MAX(capacity, capacity_when_full(shrink->budget, facts));
	return MIN(capacity, facts->capacity);
}

uint32_t index_shrink_step(struct index_shrink *shrink, uint64_t now_ms,
			   const struct index_shrink_facts *facts)
{
	uint32_t capacity;

	await_announced(shrink, now_ms, facts->entries);
	capacity = choose_capacity(shrink, facts);
	if (capacity == facts->capacity)
		shrink->due_ms = 0;
	else if (shrink->due_ms == 0)
		shrink->due_ms = now_ms + INDEX_SHRINK_PATIENCE_MS;
	return facts->is_short || now_ms >= shrink->due_ms ? capacity : facts->capacity;
}
