/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory for one index table that goes back to the system when the table is destroyed. */
#ifndef STORAGE_INDEX_MEMORY_H
#define STORAGE_INDEX_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/base/mapping.h"

/* One mapping, lent to a DPDK heap while the table lives. rte_free() returns nothing to the system without huge pages, and
 * the EAL's own heap is small then; a mapping per table has neither limit. The table decides which pages are resident.
 *
 * DPDK has 32 heaps per process, and takes one for each NUMA node, so all tables share the heap INDEX_MEMORY_HEAP. What a table leaves of its
 * mapping is taken out of the heap (index_memory_seal), so that no other table gets a piece of it and keeps it from being returned.
 *
 * When the mapping fails, 'socket_id' names the EAL's own memory and there is no 'mapping': slower to give back, otherwise the same.
 *
 * Thread safety: tables of one process are built and destroyed by one thread at a time.
 */
#define INDEX_MEMORY_HEAP "godwit-index"
/* Pieces that a table may leave. */
#define INDEX_MEMORY_PLUGS 8u

struct index_memory {
	int socket_id; /* for rte_hash_parameters and rte_malloc_socket() */
	struct mapping mapping;
	uint8_t *start; /* of the part of the mapping that DPDK gets */
	size_t size;
	size_t page_size; /* as DPDK is told */
	char name[32];
	void *plugs[INDEX_MEMORY_PLUGS]; /* what the table left */
};

/* Reserves 'size' bytes under the unique 'name', in whole pages of 'page_size' bytes: huge ones, or any smaller power of two. If
 * 'size' fills a huge page, the second page begins one. Never fails: falls back to the EAL's memory.
 */
void index_memory_init(struct index_memory *memory, const char *name, size_t size,
		       size_t page_size);

/* Makes the memory allocatable from 'socket_id'. Never fails: falls back to the EAL's memory. */
void index_memory_open(struct index_memory *memory);

/* The table has all it needs: nobody else gets what is left. */
void index_memory_seal(struct index_memory *memory);

/* Whether the 'size' bytes at 'start' lie in the mapping. */
bool index_memory_has(const struct index_memory *memory, const void *start, size_t size);

/* Gives the pages within 'size' bytes at 'start' back to the kernel, if they lie in the mapping: they will not be used. */
void index_memory_give_up(const struct index_memory *memory, void *start, size_t size);

/* Before what was allocated is freed. DPDK then clears all of it, also what was given up, and that takes less time in huge pages. */
void index_memory_before_free(const struct index_memory *memory);

/* Returns the memory, open or not. Everything allocated from it must have been freed. */
void index_memory_fini(struct index_memory *memory);

#endif
