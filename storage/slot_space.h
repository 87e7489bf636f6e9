/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of one shard's slots, handed to its partitions in chunks. */
#ifndef STORAGE_SLOT_SPACE_H
#define STORAGE_SLOT_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/mapping.h"
#include "storage/resident_range.h"

/* Slots per chunk: 4 KiB, so that 4,096 nearly empty partitions cost little. A slot has a word and a minute;
 * partition_layout.h says what is in them.
 */
#define SLOT_CHUNK_BITS 10u
#define SLOT_CHUNK_SLOTS (1u << SLOT_CHUNK_BITS)
#define SLOT_BYTES (sizeof(uint32_t) + sizeof(uint16_t))
/* Chunks are known by their numbers. This one is never handed out, and has no items. */
#define SLOT_CHUNK_NONE 0u

/* Address space for every chunk a shard can ever need and for each partition's directory of chunks.
 * It is reserved at creation. The kernel makes pages resident when they are first written, which
 * the housekeeper does ahead of the owner. For the minutes it begins when the first item has an expiry. A partition that has
 * become empty gives its chunks back, except for the first, and those are taken before any new one.
 *
 * Thread safety: owner core only, but for the last two functions. The words themselves are read by
 * anyone: they stay mapped until slot_space_fini().
 */
struct slot_space {
	uint32_t *words;   /* of all chunks, by their numbers */
	uint16_t *minutes; /* likewise */
	bool has_minutes;  /* the owner has written one; naturally atomic */
	struct mapping mapping;
	size_t directory_size;   /* bytes, of one partition */
	uint32_t chunk_count;    /* handed out at present: written by the owner, naturally atomic */
	uint32_t chunks_touched; /* handed out ever; likewise */
	uint32_t returned;       /* a stack of chunks, linked by their first words */
	uint32_t unvisited; /* partitions with an index below this may have chunks to give back */
	uint32_t chunk_max;
	uint32_t partition_count;
	struct resident_range resident_words; /* (housekeeper) */
	struct resident_range resident_minutes;
};

/* Reserves room for 'slot_max' slots spread in any way over 'partition_count' partitions. 0 or
 * -ENOMEM.
 */
int slot_space_init(struct slot_space *space, uint64_t slot_max, uint32_t partition_count);
/* Accepts a zeroed object. */
void slot_space_fini(struct slot_space *space);

/* The directory of the 'index'-th partition: room for the number of every chunk of the space, all
 * SLOT_CHUNK_NONE.
 */
uint32_t *slot_space_directory(const struct slot_space *space, uint32_t index);

/* A chunk without items; SLOT_CHUNK_NONE when the reservation is used up. */
uint32_t slot_space_take_chunk(struct slot_space *space);
/* Takes back a chunk without items, which no reader can reach any more. */
void slot_space_give_chunk(struct slot_space *space, uint32_t chunk);

/* Makes the chunks resident that will be taken next (housekeeper: one thread, while the owner
 * works). Returns whether there was anything to do.
 */
bool slot_space_prefault(struct slot_space *space);

/* Of slots and directories. Any thread. */
size_t slot_space_resident_bytes(const struct slot_space *space);

#endif
