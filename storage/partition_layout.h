/* SPDX-License-Identifier: BSD-3-Clause */
/* The inside of a partition, for the files partition*.c alone. */
#ifndef STORAGE_PARTITION_LAYOUT_H
#define STORAGE_PARTITION_LAYOUT_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/index/index_table.h"
#include "storage/memory/item.h"
#include "storage/partition_databases.h"
#include "storage/memory/slot_space.h"

struct partition_export;
struct partition_listener;

/* A slot's word:
 *
 *      locator << 1 | SLOT_USED       it has the item of that entry of the index: see index_table.h
 *      0                              it has none
 *
 * A slot's minute is a hint for the sweep of expired items, which reads minute after minute, but only few items. It is a time in units of
 * 65.5 seconds, modulo 2^16, before which the item does not expire; SLOT_MINUTE_NEVER says that it has no expiry. A write changes the
 * minute only if it shortens the key's life. The sweep corrects one that turns out to be too early. Only the owner uses minutes.
 */
#define SLOT_USED 1u
#define SLOT_MINUTE_NEVER 0u
#define MINUTE_MS_BITS 16
/* A minute that is further ahead than half a cycle would look like the past. This leaves 3 days for a clock that is set back. */
#define MINUTES_AHEAD_MAX 0x7000u

static_assert(INDEX_LOCATOR_MAX <= UINT32_MAX >> 1, "a word has room for a locator");

/* The first cache line is what every write touches, the second what few do. */
struct partition {
	uint32_t *chunks;    /* the directory: see partition_slots.c */
	uint64_t slot_count; /* released after the chunk's number: a bound for who begins to read */
	uint32_t vacant_first; /* the place of the first chunk with a free slot, or SLOT_NONE */
	uint32_t epoch;
	uint64_t version_last;
	uint64_t items; /* these three without tombstones, the first two without parts */
	uint64_t item_bytes;
	uint64_t digest;
	uint64_t is_watched; /* somebody is told of writes: 'export' or 'listener' */

	_Alignas(64) uint64_t tombstones; /* and flushed items */
	uint64_t parts;
	uint64_t manifests;
	uint64_t flushed;     /* items up to this version are: naturally atomic */
	uint64_t flush_at_ms; /* when all that it has then will be; 0 = never. Likewise */
	struct slot_space *space;
	const struct index_tables *tables;
	uint32_t number;
	uint32_t chunk_count;  /* in the directory */
	uint32_t drop_next;    /* the first slot that dropping has not yet passed */
	uint8_t mode;          /* enum partition_mode */
	bool is_flushing;      /* flushed items may be in its slots */
	bool is_copy;          /* staging; another node owns it */
	bool is_merging;       /* see partition_begin_copy() */
	bool is_resting;       /* see partition_rest() */
	bool is_tidying;       /* see partition_set_tidying() */
	struct partition_export *export; /* NULL: it is not migrating */
	struct partition_listener *listener; /* NULL: nobody listens */
	uint64_t sequence_first;             /* see version_first_sequence() */
	uint64_t former_version; /* items up to this version expire by a clock that has reached at least ... */
	uint64_t former_clock_ms; /* ... this: that of the partition's former owner. Naturally atomic, as is that */

	struct partition_databases databases;
	uint64_t scripts; /* This counts the stored scripts among 'items'. */
	uint32_t hole_min;       /* Every place below this has a chunk. */
	uint32_t places_touched; /* No place from here on has ever had one. */

	/* The scan of partition_export.h. */
	uint64_t scan_since;
	uint32_t scan_end;    /* the first slot that it leaves out */
	bool is_scan_flushed; /* naturally atomic */
	_Alignas(64) uint64_t shipped;
	_Alignas(64) uint32_t scan_cursor; /* the first slot not yet passed: naturally atomic, the scanner's */
};

static_assert(offsetof(struct partition, tombstones) == 64, "one cache line for writes");
static_assert(sizeof(struct partition) <= PARTITION_STATE_SIZE_MAX, "the memory plan counts it");

/* After 'export' or 'listener' has changed. */
static inline void partition_note_watchers(struct partition *partition)
{
	partition->is_watched = partition->export || partition->listener;
}

/* The number of the slot's chunk. Any thread. 'slot' was below 'slot_count' at some time. */
static inline uint32_t partition_slot_chunk(const struct partition *partition, uint32_t slot)
{
	return __atomic_load_n(&partition->chunks[slot >> SLOT_CHUNK_BITS], __ATOMIC_ACQUIRE);
}

static inline uint32_t *partition_slot_at(const struct partition *partition, uint32_t slot)
{
	return &partition->space->chunks[partition_slot_chunk(partition, slot)]
			.words[slot % SLOT_CHUNK_SLOTS];
}

static inline uint16_t *partition_minute_at(const struct partition *partition, uint32_t slot)
{
	return &partition->space
			->minutes[partition_slot_chunk(partition, slot)][slot % SLOT_CHUNK_SLOTS];
}

/* All slots are free: begin anew, so that walks do not pass what a partition once held. A scan that
 * is under way finds free slots up to its end, or keys inserted after its beginning.
 */
void partition_forget_slots(struct partition *partition);

/* The item of a slot's word, or NULL. Any reader. If a locator leads to no item, its entry has moved or gone, and the word tells which. */
static inline struct item *partition_word_item(const struct partition *partition, const uint32_t *at)
{
	uint32_t word = __atomic_load_n(at, __ATOMIC_ACQUIRE);

	while (word & SLOT_USED) {
		struct item *item = index_locator_item(partition->tables, word >> 1);
		uint32_t before = word;

		if (likely(item))
			return item;
		__atomic_thread_fence(__ATOMIC_ACQUIRE);
		word = __atomic_load_n(at, __ATOMIC_ACQUIRE);
		if (word == before)
			break;
	}
	return NULL;
}

static inline struct item *partition_slot_item(const struct partition *partition, uint32_t slot)
{
	return partition_word_item(partition, partition_slot_at(partition, slot));
}

#endif
