/* SPDX-License-Identifier: BSD-3-Clause */
/* One reservation: directories first, chunks after them. */
#include "storage/slot_space.h"

#include <errno.h>

#define CHUNK_SIZE (SLOT_CHUNK_SLOTS * sizeof(uintptr_t))

/* Bytes kept resident ahead of the owner, who takes some million slots per second at most. */
#define SLOTS_LEAD ((size_t)256 << 10)

/* Directories begin at different places of their pages, or the first lines of all would share one set of the cache. */
#define DIRECTORY_SHIFT 128u
#define DIRECTORY_SHIFTS 16u

int slot_space_init(struct slot_space *space, uint64_t slot_max, uint32_t partition_count)
{
	size_t chunk_max = slot_max / SLOT_CHUNK_SLOTS + partition_count;
	size_t directory_size = mapping_round_up(chunk_max * sizeof(uintptr_t *) +
							 DIRECTORY_SHIFT * DIRECTORY_SHIFTS,
						 MAPPING_PAGE_SIZE);
	size_t directories_size =
		mapping_round_up(directory_size * partition_count, MAPPING_HUGE_PAGE_SIZE);

	*space = (struct slot_space){ .directory_size = directory_size,
				      .chunk_max = (uint32_t)chunk_max,
				      .partition_count = partition_count };
	if (mapping_init(&space->mapping, directories_size + chunk_max * CHUNK_SIZE) != 0)
		return -ENOMEM;
	space->slots = (uintptr_t *)(void *)(space->mapping.start + directories_size);
	resident_range_init(&space->resident, (uint8_t *)space->slots, chunk_max * CHUNK_SIZE,
			    MAPPING_HUGE_PAGE_SIZE, SLOTS_LEAD);
	for (uint32_t i = 0; i < partition_count; i++) /* resident from the start */
		*(volatile uintptr_t *)slot_space_directory(space, i) = 0;
	slot_space_prefault(space);
	return 0;
}

void slot_space_fini(struct slot_space *space)
{
	mapping_fini(&space->mapping);
}

uintptr_t **slot_space_directory(const struct slot_space *space, uint32_t index)
{
	return (uintptr_t **)(void *)(space->mapping.start + space->directory_size * index +
				      DIRECTORY_SHIFT * (index % DIRECTORY_SHIFTS));
}

uintptr_t *slot_space_take_chunk(struct slot_space *space)
{
	uintptr_t *chunk = space->returned;

	if (chunk) {
		space->returned = (uintptr_t *)chunk[0];
		chunk[0] = 0;
	} else if (space->chunks_touched < space->chunk_max) {
		chunk = space->slots + (size_t)space->chunks_touched * SLOT_CHUNK_SLOTS;
		__atomic_store_n(&space->chunks_touched, space->chunks_touched + 1,
				 __ATOMIC_RELAXED);
	} else {
		return NULL;
	}
	__atomic_store_n(&space->chunk_count, space->chunk_count + 1, __ATOMIC_RELAXED);
	return chunk;
}

void slot_space_give_chunk(struct slot_space *space, uintptr_t *chunk)
{
	chunk[0] = (uintptr_t)space->returned;
	space->returned = chunk;
	__atomic_store_n(&space->chunk_count, space->chunk_count - 1, __ATOMIC_RELAXED);
}

bool slot_space_prefault(struct slot_space *space)
{
	size_t used = __atomic_load_n(&space->chunks_touched, __ATOMIC_RELAXED) * CHUNK_SIZE;

	return resident_range_advance(&space->resident, used);
}

size_t slot_space_resident_bytes(const struct slot_space *space)
{
	size_t slots = resident_range_bytes(&space->resident);

	return slots + slots / SLOT_CHUNK_SLOTS + space->partition_count * MAPPING_PAGE_SIZE;
}
