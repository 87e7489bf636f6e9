/* SPDX-License-Identifier: BSD-3-Clause */
/* One reservation: directories first, then words, then minutes. */
#include "storage/slot_space.h"

#include <errno.h>

/* Slots kept resident ahead of the owner, who takes some millions per second at most. */
#define SLOTS_LEAD ((size_t)32 << 10)

/* Directories begin at different places of their pages, or the first lines of all would share one set of the cache. */
#define DIRECTORY_SHIFT 128u
#define DIRECTORY_SHIFTS 16u

/* Slots up to the end of that chunk. */
static size_t slots_through(size_t chunk)
{
	return (chunk + 1) * SLOT_CHUNK_SLOTS;
}

static void plan_range(struct resident_range *range, void *start, size_t count, size_t size)
{
	resident_range_init(range, start, count * size, MAPPING_HUGE_PAGE_SIZE, SLOTS_LEAD * size);
}

int slot_space_init(struct slot_space *space, uint64_t slot_max, uint32_t partition_count)
{
	size_t chunk_max = slot_max / SLOT_CHUNK_SLOTS + partition_count;
	size_t count = slots_through(chunk_max);
	size_t directory_size = mapping_round_up(chunk_max * sizeof(uint32_t) +
							 DIRECTORY_SHIFT * DIRECTORY_SHIFTS,
						 MAPPING_PAGE_SIZE);
	size_t words_at =
		mapping_round_up(directory_size * partition_count, MAPPING_HUGE_PAGE_SIZE);
	size_t minutes_at =
		mapping_round_up(words_at + count * sizeof(uint32_t), MAPPING_HUGE_PAGE_SIZE);

	*space = (struct slot_space){ .directory_size = directory_size,
				      .chunk_max = (uint32_t)chunk_max,
				      .partition_count = partition_count };
	if (mapping_init(&space->mapping, minutes_at + count * sizeof(uint16_t)) != 0)
		return -ENOMEM;
	space->words = (void *)(space->mapping.start + words_at);
	space->minutes = (void *)(space->mapping.start + minutes_at);
	plan_range(&space->resident_words, space->words, count, sizeof(uint32_t));
	plan_range(&space->resident_minutes, space->minutes, count, sizeof(uint16_t));
	for (uint32_t i = 0; i < partition_count; i++) /* resident from the start */
		*(volatile uint32_t *)slot_space_directory(space, i) = SLOT_CHUNK_NONE;
	slot_space_prefault(space);
	return 0;
}

void slot_space_fini(struct slot_space *space)
{
	mapping_fini(&space->mapping);
}

uint32_t *slot_space_directory(const struct slot_space *space, uint32_t index)
{
	return (uint32_t *)(void *)(space->mapping.start + space->directory_size * index +
				    DIRECTORY_SHIFT * (index % DIRECTORY_SHIFTS));
}

static uint32_t *first_word(const struct slot_space *space, uint32_t chunk)
{
	return &space->words[(size_t)chunk * SLOT_CHUNK_SLOTS];
}

uint32_t slot_space_take_chunk(struct slot_space *space)
{
	uint32_t chunk = space->returned;

	if (chunk != SLOT_CHUNK_NONE) {
		space->returned = *first_word(space, chunk);
		*first_word(space, chunk) = 0;
	} else if (space->chunks_touched < space->chunk_max) {
		chunk = space->chunks_touched + 1;
		__atomic_store_n(&space->chunks_touched, chunk, __ATOMIC_RELAXED);
	} else {
		return SLOT_CHUNK_NONE;
	}
	__atomic_store_n(&space->chunk_count, space->chunk_count + 1, __ATOMIC_RELAXED);
	return chunk;
}

void slot_space_give_chunk(struct slot_space *space, uint32_t chunk)
{
	*first_word(space, chunk) = space->returned;
	space->returned = chunk;
	__atomic_store_n(&space->chunk_count, space->chunk_count - 1, __ATOMIC_RELAXED);
}

bool slot_space_prefault(struct slot_space *space)
{
	size_t used = slots_through(__atomic_load_n(&space->chunks_touched, __ATOMIC_RELAXED));

	return resident_range_advance(&space->resident_words, used * sizeof(uint32_t)) ||
	       (__atomic_load_n(&space->has_minutes, __ATOMIC_RELAXED) &&
		resident_range_advance(&space->resident_minutes, used * sizeof(uint16_t)));
}

size_t slot_space_resident_bytes(const struct slot_space *space)
{
	size_t words = resident_range_bytes(&space->resident_words);

	return words + resident_range_bytes(&space->resident_minutes) + words / SLOT_CHUNK_SLOTS +
	       space->partition_count * MAPPING_PAGE_SIZE;
}
