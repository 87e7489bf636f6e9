/* SPDX-License-Identifier: BSD-3-Clause */
/* One reservation: directories first, then chunks, then minutes. */
#include "storage/memory/slot_space.h"

#include <errno.h>
#include <string.h>

#include "storage/base/counter.h"

/* Chunks kept resident ahead of the owner, who takes some millions of slots per second at most. */
#define CHUNKS_LEAD 512u
/* Fewer free chunks than this are not worth a change of the half. They have about 256 KiB. */
#define CHUNKS_TO_DISCARD_MIN 1024u

/* Directories begin at different places of their pages, or the first lines of all would share one set of the cache. */
#define DIRECTORY_SHIFT 128u
#define DIRECTORY_SHIFTS 16u

static void plan_range(struct resident_range *range, void *start, size_t count, size_t size)
{
	resident_range_init(range, start, count * size, MAPPING_HUGE_PAGE_SIZE, CHUNKS_LEAD * size);
}

int slot_space_init(struct slot_space *space, uint64_t slot_max, uint64_t key_max,
		    uint32_t partition_count)
{
	size_t chunk_max = slot_max / SLOT_CHUNK_SLOTS + partition_count;
	/* With this many chunks in each half, the second one begins at a page. */
	size_t count = mapping_round_up(chunk_max + 1, MAPPING_PAGE_SIZE);
	size_t directory_size =
		mapping_round_up((key_max / SLOT_CHUNK_SLOTS + 1) * sizeof(uint32_t) +
					 DIRECTORY_SHIFT * DIRECTORY_SHIFTS,
				 MAPPING_PAGE_SIZE);
	size_t chunks_at =
		mapping_round_up(directory_size * partition_count, MAPPING_HUGE_PAGE_SIZE);
	size_t minutes_at = mapping_round_up(chunks_at + 2 * count * sizeof(*space->chunks),
					     MAPPING_HUGE_PAGE_SIZE);

	*space = (struct slot_space){ .directory_size = directory_size,
				      .chunk_max = (uint32_t)chunk_max,
				      .partition_count = partition_count,
				      .second_first = (uint32_t)count };
	if (mapping_init(&space->mapping, minutes_at + 2 * count * sizeof(*space->minutes)) != 0)
		return -ENOMEM;
	space->chunks = (void *)(space->mapping.start + chunks_at);
	space->minutes = (void *)(space->mapping.start + minutes_at);
	for (size_t i = 0; i < 2; i++) {
		plan_range(&space->halves[i].resident_chunks, space->chunks + i * count, count,
			   sizeof(*space->chunks));
		plan_range(&space->halves[i].resident_minutes, space->minutes + i * count, count,
			   sizeof(*space->minutes));
	}
	for (uint32_t i = 0; i < partition_count; i++) /* resident from the start */
		*(volatile uint32_t *)slot_space_directory(space, i) = SLOT_CHUNK_NONE;
	slot_space_housekeeping(space);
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

uint32_t slot_space_places(const struct slot_space *space)
{
	return (uint32_t)((space->directory_size - DIRECTORY_SHIFT * DIRECTORY_SHIFTS) /
			  sizeof(uint32_t));
}

/* --- Chunks --- */

static void push(struct slot_space *space, uint32_t *stack, uint32_t chunk)
{
	space->chunks[chunk].next = *stack;
	*stack = chunk;
}

static uint32_t pop(const struct slot_space *space, uint32_t *stack)
{
	const uint32_t chunk = *stack;

	if (chunk != SLOT_CHUNK_NONE)
		*stack = space->chunks[chunk].next;
	return chunk;
}

uint32_t slot_space_take_chunk(struct slot_space *space)
{
	struct slot_half *half = &space->halves[space->current];
	uint32_t chunk = pop(space, &space->returned);

	if (chunk == SLOT_CHUNK_NONE) {
		if (half->touched >= space->chunk_max)
			return SLOT_CHUNK_NONE;
		__atomic_store_n(&half->touched, half->touched + 1, __ATOMIC_RELAXED);
		chunk = space->current * space->second_first + half->touched;
	}
	__atomic_store_n(&space->chunk_count, space->chunk_count + 1, __ATOMIC_RELAXED);
	return chunk;
}

void slot_space_note_removed(struct slot_space *space, uint32_t chunk)
{
	push(space, &space->removed, chunk);
}

uint32_t slot_space_next_removed(struct slot_space *space)
{
	return pop(space, &space->removed);
}

static bool is_left_behind(const struct slot_space *space, uint32_t chunk)
{
	return chunk != SLOT_CHUNK_NONE && (chunk >= space->second_first) != (space->current == 1);
}

static void set_left_behind(struct slot_space *space, uint32_t count)
{
	space->left_behind = count;
	if (count == 0)
		__atomic_store_n(&space->must_discard, true, __ATOMIC_RELEASE);
}

void slot_space_give_chunk(struct slot_space *space, uint32_t chunk)
{
	if (is_left_behind(space, chunk))
		set_left_behind(space, space->left_behind - 1);
	else
		push(space, &space->returned, chunk);
	__atomic_store_n(&space->chunk_count, space->chunk_count - 1, __ATOMIC_RELAXED);
}

/* --- Halves --- */

bool slot_space_change_half(struct slot_space *space)
{
	if (space->halves[space->current].touched <
		    2 * space->chunk_count + CHUNKS_TO_DISCARD_MIN ||
	    space->left_behind > 0 || __atomic_load_n(&space->must_discard, __ATOMIC_ACQUIRE))
		return false;
	__atomic_store_n(&space->current, 1 - space->current, __ATOMIC_RELAXED);
	space->returned = SLOT_CHUNK_NONE;
	set_left_behind(space, space->chunk_count);
	return true;
}

bool slot_space_evacuate(struct slot_space *space, uint32_t *entry)
{
	const struct slot_half *half = &space->halves[space->current];
	const uint32_t old = *entry;
	uint32_t copy = SLOT_CHUNK_NONE;

	if (!is_left_behind(space, old))
		return true;
	if ((half->touched + 2) * sizeof(*space->chunks) <=
	    resident_range_bytes(&half->resident_chunks))
		copy = slot_space_take_chunk(space);
	if (copy == SLOT_CHUNK_NONE)
		return false;
	space->chunks[copy] = space->chunks[old];
	if (space->has_minutes)
		memcpy(space->minutes[copy], space->minutes[old], sizeof(*space->minutes));
	__atomic_store_n(entry, copy, __ATOMIC_RELEASE);
	slot_space_note_removed(space, old);
	return true;
}

/* --- Housekeeping --- */

static void discard_range(struct resident_range *range)
{
	const size_t size = range->size;

	resident_range_resize(range, 0);
	mapping_discard(range->start, size);
	resident_range_forget(range, 0);
	resident_range_resize(range, size);
}

/* The owner does not change the half while 'must_discard' is set, so that is read first. */
bool slot_space_housekeeping(struct slot_space *space)
{
	const bool must_discard = __atomic_load_n(&space->must_discard, __ATOMIC_ACQUIRE);
	const uint32_t current = __atomic_load_n(&space->current, __ATOMIC_RELAXED);
	struct slot_half *half = &space->halves[current], *other = &space->halves[1 - current];
	const size_t used = __atomic_load_n(&half->touched, __ATOMIC_RELAXED) + 1;

	if (must_discard) {
		discard_range(&other->resident_chunks);
		discard_range(&other->resident_minutes);
		other->touched = 0;
		__atomic_store_n(&space->must_discard, false, __ATOMIC_RELEASE);
		return true;
	}
	return resident_range_advance(&half->resident_chunks, used * sizeof(*space->chunks)) ||
	       (__atomic_load_n(&space->has_minutes, __ATOMIC_RELAXED) &&
		resident_range_advance(&half->resident_minutes, used * sizeof(*space->minutes)));
}

size_t slot_space_grown_bytes(const struct slot_space *space)
{
	size_t bytes = counter_read(&space->directory_entries) * sizeof(uint32_t);

	for (uint32_t i = 0; i < 2; i++)
		bytes += resident_range_bytes(&space->halves[i].resident_chunks) +
			 resident_range_bytes(&space->halves[i].resident_minutes);
	return bytes;
}

size_t slot_space_resident_bytes(const struct slot_space *space)
{
	return slot_space_grown_bytes(space) + space->partition_count * MAPPING_PAGE_SIZE;
}
