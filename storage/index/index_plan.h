/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the size of an index's next table. All functions are pure. */
#ifndef STORAGE_INDEX_PLAN_H
#define STORAGE_INDEX_PLAN_H

#include <rte_config.h>
#include <stdbool.h>
#include <stdint.h>

/* One worker's share of the node's memory. Keys spread evenly, so all workers need their shares at about the same time. */
struct index_budget {
	uint64_t item_bytes;   /* for items alone */
	uint64_t shared_bytes; /* for items and index together; 0 = any */
};

/* Returns the capacity of the smallest table that has 'entries' places, or of the largest table. */
uint32_t index_plan_capacity(uint64_t entries);

/* Returns the capacity with which the budget holds the most items of 'item_size' bytes. */
uint32_t index_plan_last(struct index_budget budget, uint64_t item_size);

/* Returns the capacity that follows 'capacity' in a cache. That is twice as much, or at once the last table if the items would otherwise
 * take the memory that is needed to build it.
 */
uint32_t index_plan_next(struct index_budget budget, uint64_t item_size, uint32_t capacity);

/* Whether a cache would hold so many more items with the next larger table that it should evict
 * some to build it.
 */
bool index_plan_is_worth_evicting(struct index_budget budget, uint64_t item_size,
				  uint32_t capacity);

/* The most that a table for 'capacity' entries takes, with a slot for each. That also covers the moment when the one before it, which
 * has borrowed half as much, is destroyed: DPDK then writes to all that it has reserved.
 */
#define INDEX_BYTES_PER_ENTRY (RTE_CACHE_LINE_SIZE > 64 ? 32u : 24u)
uint64_t index_bytes_max(uint32_t capacity);
/* While that table is built. */
uint64_t index_build_bytes_max(uint32_t capacity);

#endif
