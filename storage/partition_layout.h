/* SPDX-License-Identifier: BSD-3-Clause */
/* The inside of a partition, for partition.c and partition_export.c alone. */
#ifndef STORAGE_PARTITION_LAYOUT_H
#define STORAGE_PARTITION_LAYOUT_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/item.h"
#include "storage/slot_space.h"

struct partition_export;
struct partition_listener;

/* What is in a slot. Items are 8-byte aligned and their addresses have 48 bits, so the rest of a
 * word tells:
 *
 *      0                              never used
 *      next free slot << 2 | FREE     in the list of free slots, or it was when last used
 *      minute << 48 | item | EXPIRES  an item with an expiry, and about when
 *      item                           an item without
 *
 * 'minute' is the expiry in units of 65.5 seconds, modulo 2^16: the sweep for expired items reads
 * slot after slot, but only few items.
 */
#define SLOT_FREE ((uintptr_t)1)
#define SLOT_EXPIRES ((uintptr_t)2)
#define SLOT_ADDRESS ((((uintptr_t)1 << 48) - 1) & ~(SLOT_FREE | SLOT_EXPIRES))
#define SLOT_MINUTE_SHIFT 48
#define MINUTE_MS_BITS 16

static_assert(sizeof(uintptr_t) == 8, "a slot is a 64-bit word");

/* The first cache line is what every write touches, the second what few do. */
struct partition {
	uintptr_t **chunks;  /* by slot >> SLOT_CHUNK_BITS; those below 'slot_count' never change */
	uint64_t slot_count; /* released after the chunk pointer: a bound for who begins to read */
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
	uint32_t number;
	uint32_t
		chunk_count; /* of 'chunks'; later entries are NULL, or a chunk that never has items */
	uint32_t drop_next;    /* the first slot that dropping has not yet passed */
	uint8_t mode;          /* enum partition_mode */
	bool is_flushing;      /* flushed items may be in its slots */
	bool is_copy;          /* staging; another node owns it */
	bool is_merging;       /* see partition_begin_copy() */
	bool is_resting;       /* see partition_rest() */
	struct partition_export *export; /* NULL: it is not migrating */
	struct partition_listener *listener; /* NULL: nobody listens */
	uint64_t sequence_first;             /* see version_first_sequence() */
	uint64_t former_version; /* items up to this version expire by a clock that has reached at least ... */
	uint64_t former_clock_ms; /* ... this: that of the partition's former owner. Naturally atomic, as is that */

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

/* For the owner. */
static inline uintptr_t *partition_slot_at(const struct partition *partition, uint32_t slot)
{
	return &partition->chunks[slot >> SLOT_CHUNK_BITS][slot & (SLOT_CHUNK_SLOTS - 1)];
}

/* For any thread. 'slot' was below 'slot_count' at some time. */
static inline uintptr_t partition_slot_read(const struct partition *partition, uint32_t slot)
{
	const uintptr_t *chunk =
		__atomic_load_n(&partition->chunks[slot >> SLOT_CHUNK_BITS], __ATOMIC_CONSUME);

	return __atomic_load_n(&chunk[slot & (SLOT_CHUNK_SLOTS - 1)], __ATOMIC_CONSUME);
}

static inline bool slot_has_item(uintptr_t word)
{
	return word != 0 && !(word & SLOT_FREE);
}

static inline struct item *slot_item(uintptr_t word)
{
	return (struct item *)(word & SLOT_ADDRESS);
}

#endif
