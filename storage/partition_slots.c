/* SPDX-License-Identifier: BSD-3-Clause */
/* Hands out a partition's slots, and gives each chunk back when all its slots are free.
 *
 * Slot s lies in the chunk at the place s / SLOT_CHUNK_SLOTS of the directory. A place without a
 * chunk is a hole, in which scans find nothing. The chunks with a free slot form a list, and new
 * keys go to its head. A full chunk joins it there, so nearly empty ones sink to its end and drain.
 */
#include <rte_prefetch.h>

#include "storage/base/counter.h"
#include "storage/partition.h"
#include "storage/partition_layout.h"

#define ALL_VACANT UINT64_MAX

static struct slot_chunk *chunk_at(const struct partition *partition, uint32_t place)
{
	return &partition->space->chunks[partition->chunks[place]];
}

static void list_chunk(struct partition *partition, uint32_t place)
{
	chunk_at(partition, place)->next = partition->vacant_first;
	if (partition->vacant_first != SLOT_NONE)
		chunk_at(partition, partition->vacant_first)->previous = place;
	partition->vacant_first = place;
}

/* The head's 'previous' means nothing. */
static void unlist_chunk(struct partition *partition, uint32_t place)
{
	const struct slot_chunk *chunk = chunk_at(partition, place);

	if (place == partition->vacant_first) {
		partition->vacant_first = chunk->next;
		return;
	}
	chunk_at(partition, chunk->previous)->next = chunk->next;
	if (chunk->next != SLOT_NONE)
		chunk_at(partition, chunk->next)->previous = chunk->previous;
}

/* Fills the lowest hole, so that scans stay short. */
static __rte_noinline bool add_chunk(struct partition *partition)
{
	struct slot_space *space = partition->space;
	uint32_t place = partition->hole_min, chunk;

	if (partition->chunk_count == slot_space_places(space))
		return false;
	chunk = slot_space_take_chunk(space);
	if (chunk == SLOT_CHUNK_NONE)
		return false;
	if ((uint64_t)partition->chunk_count * SLOT_CHUNK_SLOTS == partition->slot_count)
		place = partition->chunk_count;
	while (partition->chunks[place] != SLOT_CHUNK_NONE)
		place++;
	if (place == partition->places_touched) {
		partition->places_touched++;
		counter_add(&space->directory_entries, 1);
	}
	partition->hole_min = place + 1;
	partition->chunk_count++;
	space->chunks[chunk].vacant = ALL_VACANT;
	__atomic_store_n(&partition->chunks[place], chunk, __ATOMIC_RELEASE);
	list_chunk(partition, place);
	return true;
}

/* A scan that is under way goes on to its old end. It finds a hole here, and never another
 * partition's slots, because the chunk is used again only after a grace period.
 */
static __rte_noinline void remove_chunk(struct partition *partition, uint32_t place)
{
	uint64_t end = partition->slot_count;

	unlist_chunk(partition, place);
	slot_space_note_removed(partition->space, partition->chunks[place]);
	__atomic_store_n(&partition->chunks[place], SLOT_CHUNK_NONE, __ATOMIC_RELEASE);
	partition->chunk_count--;
	partition->hole_min = RTE_MIN(partition->hole_min, place);
	while (end > 0 && partition_slot_chunk(partition, (uint32_t)end - 1) == SLOT_CHUNK_NONE)
		end = RTE_ALIGN_FLOOR(end - 1, SLOT_CHUNK_SLOTS);
	__atomic_store_n(&partition->slot_count, end, __ATOMIC_RELEASE);
}

uint32_t partition_slot_take(struct partition *partition)
{
	struct slot_chunk *chunk;
	uint32_t slot;

	if (unlikely(partition->vacant_first == SLOT_NONE) && !add_chunk(partition))
		return SLOT_NONE;
	chunk = chunk_at(partition, partition->vacant_first);
	slot = partition->vacant_first * SLOT_CHUNK_SLOTS +
	       (uint32_t)__builtin_ctzll(chunk->vacant);
	chunk->vacant &= chunk->vacant - 1;
	if (chunk->vacant == 0)
		unlist_chunk(partition, partition->vacant_first);
	if (slot >= partition->slot_count)
		__atomic_store_n(&partition->slot_count, slot + 1, __ATOMIC_RELEASE);
	return slot;
}

/* The only chunk with free slots stays, or a key that comes and goes would use up a chunk each time. */
void partition_slot_return(struct partition *partition, uint32_t slot)
{
	const uint32_t place = slot / SLOT_CHUNK_SLOTS;
	struct slot_chunk *chunk = chunk_at(partition, place);

	__atomic_store_n(&chunk->words[slot % SLOT_CHUNK_SLOTS], 0, __ATOMIC_RELAXED);
	if (chunk->vacant == 0)
		list_chunk(partition, place);
	chunk->vacant |= UINT64_C(1) << slot % SLOT_CHUNK_SLOTS;
	if (chunk->vacant == ALL_VACANT &&
	    (place != partition->vacant_first || chunk->next != SLOT_NONE))
		remove_chunk(partition, place);
}

void partition_forget_slots(struct partition *partition)
{
	assert(partition->chunk_count == 1);
	__atomic_store_n(&partition->slot_count, 0, __ATOMIC_RELEASE);
	if (partition->vacant_first != 0)
		remove_chunk(partition, partition->vacant_first);
}

void partition_slot_prefetch(const struct partition *partition, uint32_t slot)
{
	rte_prefetch0(chunk_at(partition, slot / SLOT_CHUNK_SLOTS));
	rte_prefetch0(partition_slot_at(partition, slot));
}

void partition_slot_prefetch_free(const struct partition *partition)
{
	if (partition->vacant_first != SLOT_NONE)
		rte_prefetch0(chunk_at(partition, partition->vacant_first));
}

uint32_t partition_scan_skip_holes(const struct partition *partition, struct partition_scan *scan,
				   uint32_t work_max)
{
	uint32_t holes = 0;

	while (holes / SLOT_ENTRIES_PER_WORK < work_max && !partition_scan_is_done(scan) &&
	       partition_slot_chunk(partition, scan->next) == SLOT_CHUNK_NONE) {
		scan->next = RTE_MIN((scan->next | (SLOT_CHUNK_SLOTS - 1)) + 1, scan->end);
		holes++;
	}
	return (holes + SLOT_ENTRIES_PER_WORK - 1) / SLOT_ENTRIES_PER_WORK;
}

enum status partition_evacuate_chunk(struct partition *partition, uint32_t place)
{
	if (place >= partition->places_touched)
		return STATUS_NOT_FOUND;
	return slot_space_evacuate(partition->space, &partition->chunks[place]) ? STATUS_OK
										: STATUS_RETRY;
}
