/* SPDX-License-Identifier: BSD-3-Clause */
/* Mappings in external DPDK heaps. */
#include "storage/index/index_memory.h"

#include <rte_lcore.h>
#include <rte_malloc.h>
#include <rte_memory.h>
#include <stdint.h>
#include <stdio.h>

void index_memory_init(struct index_memory *memory, const char *name, size_t size, size_t page_size)
{
	const size_t skipped =
		size < MAPPING_HUGE_PAGE_SIZE ? 0 : MAPPING_HUGE_PAGE_SIZE - page_size;

	*memory = (struct index_memory){ .socket_id = SOCKET_ID_ANY,
					 .size = size,
					 .page_size = page_size };
	snprintf(memory->name, sizeof(memory->name), "%s", name);
	if (mapping_init(&memory->mapping, skipped + size) == 0)
		memory->start = memory->mapping.start + skipped;
}

static int add_to_heap(struct index_memory *memory)
{
	unsigned int pages = (unsigned int)(memory->size / memory->page_size);

	if (rte_malloc_heap_get_socket(INDEX_MEMORY_HEAP) < 0 &&
	    rte_malloc_heap_create(INDEX_MEMORY_HEAP) != 0)
		return -1;
	return rte_malloc_heap_memory_add(INDEX_MEMORY_HEAP, memory->start, memory->size, NULL,
					  pages, memory->page_size);
}

void index_memory_open(struct index_memory *memory)
{
	if (!memory->mapping.start)
		return;
	if (add_to_heap(memory) != 0) {
		mapping_fini(&memory->mapping);
		return;
	}
	memory->socket_id = rte_malloc_heap_get_socket(INDEX_MEMORY_HEAP);
}

/* DPDK counts the header of a piece as free. */
#define PIECE_HEADER_SIZE 128u

void index_memory_seal(struct index_memory *memory)
{
	struct rte_malloc_socket_stats stats;
	size_t size;

	for (uint32_t i = 0; memory->socket_id != SOCKET_ID_ANY && i < INDEX_MEMORY_PLUGS; i++) {
		if (rte_malloc_get_socket_stats(memory->socket_id, &stats) != 0 ||
		    stats.greatest_free_size <= PIECE_HEADER_SIZE)
			return;
		size = stats.greatest_free_size - PIECE_HEADER_SIZE;
		memory->plugs[i] = rte_malloc_socket(NULL, size, 0, memory->socket_id);
		index_memory_give_up(memory, memory->plugs[i], size);
	}
}

bool index_memory_has(const struct index_memory *memory, const void *start, size_t size)
{
	size_t offset = (uintptr_t)start - (uintptr_t)memory->mapping.start;

	return memory->mapping.start && offset < memory->mapping.size &&
	       size <= memory->mapping.size - offset;
}

void index_memory_give_up(const struct index_memory *memory, void *start, size_t size)
{
	if (!index_memory_has(memory, start, size))
		return;
	mapping_use_small_pages(start, size);
	mapping_discard(start, size);
}

void index_memory_before_free(const struct index_memory *memory)
{
	if (memory->mapping.start)
		mapping_use_huge_pages(memory->start, memory->size);
}

/* DPDK would log an error for one that has the memory of other tables. */
static void destroy_empty_heap(const struct index_memory *memory)
{
	struct rte_malloc_socket_stats stats;

	if (rte_malloc_get_socket_stats(memory->socket_id, &stats) == 0 &&
	    stats.heap_totalsz_bytes == 0)
		rte_malloc_heap_destroy(INDEX_MEMORY_HEAP);
}

void index_memory_fini(struct index_memory *memory)
{
	if (!memory->mapping.start)
		return;
	for (uint32_t i = 0; i < INDEX_MEMORY_PLUGS; i++)
		rte_free(memory->plugs[i]);
	if (memory->socket_id != SOCKET_ID_ANY) {
		/* should another table have a piece of it after all, the heap keeps it for tables to come */
		if (rte_malloc_heap_memory_remove(INDEX_MEMORY_HEAP, memory->start, memory->size) !=
		    0) {
			mapping_abandon(&memory->mapping);
			return;
		}
		destroy_empty_heap(memory);
	}
	mapping_fini(&memory->mapping);
}
