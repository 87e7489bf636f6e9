/* SPDX-License-Identifier: BSD-3-Clause */
/* The inside of a partition, for the files partition*.c alone. */
#ifndef STORAGE_PARTITION_LAYOUT_H
#define STORAGE_PARTITION_LAYOUT_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/index_table.h"
#include "storage/item.h"
#include "storage/partition_databases.h"
#include "storage/slot_space.h"

struct partition_export;
struct partition_listener;

/* A slot's word:
 *
 *      locator << 1 | SLOT_USED       it has the item of that entry of the index: see index_table.h
 *      (next free slot + 1) << 1      it has none, and is in the list of free slots, or was when last used
 *
 * A slot's minute is a hint for the sweep of expired items, which reads minute after minute, but only few items. It is a time in units of
 * 65.5 seconds, modulo 2^16, before which the item does not expire; SLOT_MINUTE_NEVER says that it has no expiry. A write changes the
 * minute only if it shortens the key's life. The sweep corrects one that turns out to be too early. Only the owner uses minutes.
 */
#define SLOT_USED 1u
#define SLOT_COUNT_MAX (UINT32_MAX >> 1)
#define SLOT_MINUTE_NEVER 0u
#define MINUTE_MS_BITS 16
/* A minute that is further ahead than half a cycle would look like the past. This leaves 3 days for a clock that is set back. */
#define MINUTES_AHEAD_MAX 0x7000u

static_assert(INDEX_LOCATOR_MAX <= UINT32_MAX >> 1, "a word has room for a locator");

/* The first cache line is what every write touches, the second what few do. */
struct partition {
	uint32_t *chunks;    /* by slot >> SLOT_CHUNK_BITS; those below 'slot_count' never change */
	uint64_t slot_count; /* released after the chunk's number: a bound for who begins to read */
	uint32_t free_first; /* SLOT_NONE: no free slot */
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
	uint32_t chunk_count;  /* of 'chunks'; later entries are SLOT_CHUNK_NONE */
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

	/* The scan of partition_export.h. */
	uint64_t scan_since;
	uint32_t scan_end;    /* the first slot that it leaves out */
	bool is_scan_flushed; /* naturally atomic */
	_Alignas(64) uint64_t shipped;
	_Alignas(64) uint32_t scan_cursor; /* the first slot not yet passed: naturally atomic, the scanner's */
};

static_assert(offsetof(struct partition, tombstones) == 64, "one cache line for writes");

/* After 'export' or 'listener' has changed. */
static inline void partition_note_watchers(struct partition *partition)
{
	partition->is_watched = partition->export || partition->listener;
}

/* Where the slot is in the arrays of the space. Any thread. 'slot' was below 'slot_count' at some time. */
static inline size_t partition_slot_place(const struct partition *partition, uint32_t slot)
{
	size_t chunk = __atomic_load_n(&partition->chunks[slot >> SLOT_CHUNK_BITS], __ATOMIC_ACQUIRE);

	return chunk << SLOT_CHUNK_BITS | (slot & (SLOT_CHUNK_SLOTS - 1));
}

static inline uint32_t *partition_slot_at(const struct partition *partition, uint32_t slot)
{
	return &partition->space->words[partition_slot_place(partition, slot)];
}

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
