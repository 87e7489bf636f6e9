/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when an index moves to a smaller table, and to which. docs/decisions/0004-index.md has
 * the reasons.
 */
#ifndef STORAGE_INDEX_SHRINK_H
#define STORAGE_INDEX_SHRINK_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/index/index_plan.h"

/* A table has to be too large for so long, unless the items need its memory. */
#define INDEX_SHRINK_PATIENCE_MS 10000u
/* Announced entries are awaited until none have come for so long. */
#define INDEX_SHRINK_AWAIT_MS 60000u
#define INDEX_SHRINK_AWAIT_LOAD_MS 3600000u

/* Thread safety: owner core only. */
struct index_shrink {
	uint32_t capacity_min;
	struct index_budget budget;
	bool owner_evicts;

	/* This is the mean size of the items for which the index has last grown. */
	uint64_t grown_item_size;
	/* The table is too large, and may shrink at this time. Otherwise this is 0. */
	uint64_t due_ms;
	/* The table keeps room for so many announced entries. */
	uint64_t announced;
	/* They come from a snapshot, in which other workers' items can keep them waiting. */
	bool is_loading;
	/* They have last advanced at this time, to so many entries. */
	uint64_t advanced_ms;
	uint64_t advanced_entries;
};

struct index_shrink_facts {
	uint32_t capacity;
	uint64_t entries;
	uint64_t item_size;
	/* The node has so much memory left for items. */
	uint64_t free_bytes;
	/* Tables take the items' memory, and that runs out. */
	bool is_short;
};

/* The index will soon have so many entries. */
void index_shrink_announce(struct index_shrink *shrink, uint64_t entries);

/* Returns the capacity that the index should move to now, or the one that it has. */
uint32_t index_shrink_step(struct index_shrink *shrink, uint64_t now_ms,
			   const struct index_shrink_facts *facts);

#endif
