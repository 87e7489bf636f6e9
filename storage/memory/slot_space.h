/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of one shard's slots, handed to its partitions in chunks. */
#ifndef STORAGE_SLOT_SPACE_H
#define STORAGE_SLOT_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/base/mapping.h"
#include "storage/memory/resident_range.h"

/* A chunk is small, because a single key that stays keeps all of it. A slot has a word and a minute;
 * partition_layout.h says what is in them.
 */
#define SLOT_CHUNK_BITS 6u
#define SLOT_CHUNK_SLOTS (1u << SLOT_CHUNK_BITS)
/* Chunks are known by their numbers. This one is never handed out, and has no items. */
#define SLOT_CHUNK_NONE 0u
/* To pass so many entries of a directory is as much work as to look at one slot. */
#define SLOT_ENTRIES_PER_WORK 8u

/* Readers use only the words. */
struct slot_chunk {
	/* This has a bit for each free slot. */
	uint64_t vacant;
	/* In a partition, these are the places of its neighbours among the chunks with a free slot.
	 * Otherwise 'next' is the number of the next chunk in a stack.
	 */
	uint32_t previous;
	uint32_t next;
	uint32_t words[SLOT_CHUNK_SLOTS];
};

struct slot_half {
	/* So many of its chunks were handed out since it was last discarded. Naturally atomic. */
	uint32_t touched;
	struct resident_range resident_chunks; /* (housekeeper) */
	struct resident_range resident_minutes;
};

/* Address space for every chunk a shard can ever need and for each partition's directory of chunks.
 * It is reserved at creation. The kernel makes pages resident when they are first written, which
 * the housekeeper does ahead of the owner. For the minutes it begins when the first item has an expiry. A partition gives a chunk back
 * when all its slots are free, and such chunks are taken before any new one.
 *
 * The space has two halves, of which one is in use. When most chunks there are free, the owner
 * copies the others to the second half, and the housekeeper gives the first one to the kernel.
 *
 * Thread safety: owner core only, but for the last three functions. The words themselves are read by
 * anyone: they stay mapped until slot_space_fini().
 */
struct slot_space {
	struct slot_chunk *chunks; /* by their numbers */
	uint16_t (*minutes)[SLOT_CHUNK_SLOTS];
	bool has_minutes; /* the owner has written one; naturally atomic */
	struct mapping mapping;
	size_t directory_size; /* bytes, of one partition */
	/* All directories together have ever used so many entries. Naturally atomic. */
	uint64_t directory_entries;
	uint32_t chunk_count; /* handed out at present: written by the owner, naturally atomic */
	uint32_t returned;    /* a stack of free chunks */
	uint32_t removed;     /* a stack of chunks that have yet to begin their grace period */
	uint32_t chunk_max;   /* of one half */
	uint32_t partition_count;

	uint32_t second_first; /* the first number of the second half */
	uint32_t current;      /* the half in use; naturally atomic */
	uint32_t left_behind;  /* chunks of the other half that are still handed out */
	bool must_discard;     /* the other half: set by the owner, cleared by the housekeeper */
	struct slot_half halves[2];
};

/* Reserves room for 'slot_max' slots in 'partition_count' partitions, each with up to 'key_max'
 * keys. 0 or -ENOMEM.
 */
int slot_space_init(struct slot_space *space, uint64_t slot_max, uint64_t key_max,
		    uint32_t partition_count);
/* Accepts a zeroed object. */
void slot_space_fini(struct slot_space *space);

/* The directory of the 'index'-th partition. It has slot_space_places() entries, all
 * SLOT_CHUNK_NONE.
 */
uint32_t *slot_space_directory(const struct slot_space *space, uint32_t index);
uint32_t slot_space_places(const struct slot_space *space);

/* A chunk without items; SLOT_CHUNK_NONE when the reservation is used up. */
uint32_t slot_space_take_chunk(struct slot_space *space);
/* The chunk has left its directory, but readers may still have its number. */
void slot_space_note_removed(struct slot_space *space, uint32_t chunk);
/* Returns such a chunk, or SLOT_CHUNK_NONE. The caller gives it back after a grace period. */
uint32_t slot_space_next_removed(struct slot_space *space);
void slot_space_give_chunk(struct slot_space *space, uint32_t chunk);

/* Changes to the other half if most of this one is free, and returns whether it did. The caller
 * then passes every entry of all directories to slot_space_evacuate().
 */
bool slot_space_change_half(struct slot_space *space);
/* Replaces a chunk of the other half by a copy. Returns false if there is no resident chunk yet. */
bool slot_space_evacuate(struct slot_space *space, uint32_t *entry);

/* Makes the chunks resident that will be taken next, and discards an empty half (housekeeper: one
 * thread, while the owner works). Returns whether there was anything to do.
 */
bool slot_space_housekeeping(struct slot_space *space);

/* Any thread may call these. The first one leaves out the first page of each directory. */
size_t slot_space_grown_bytes(const struct slot_space *space);
size_t slot_space_resident_bytes(const struct slot_space *space);

#endif
