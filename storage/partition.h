/* SPDX-License-Identifier: BSD-3-Clause */
/* One partition inside a shard: slots, version counter, counts. */
#ifndef STORAGE_PARTITION_H
#define STORAGE_PARTITION_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/memory/item.h"
#include "storage/base/key.h"
#include "storage/base/status.h"

/* A partition's items by slot: slot -> entry of the index -> item, under RCU. A key keeps its slot from its insertion to
 * its removal; scans walk slots, never the index (cuckoo displacement moves entries behind an index
 * cursor).
 *
 * Thread safety: functions marked (owner) are called by the worker that owns the partition. Any
 * registered RCU reader may call the others meanwhile.
 */
struct partition;

/* The struct takes at most so many bytes, with the counters of its databases. */
#define PARTITION_STATE_SIZE_MAX 1024u

struct partition_stats {
	uint64_t items;        /* without the parts of large values */
	/* Users see this number, which leaves stored scripts out. 'items' has them, because copies compare it. */
	uint64_t client_items;
	uint64_t item_bytes;   /* keys and values */
	uint64_t slots;        /* none from here on is used: the bound of a scan */
	uint64_t version_last; /* of the newest write */
	uint64_t digest;       /* sum of version_digest() over the items: equal for equal copies */
	uint64_t tombstones;   /* left by an import or a flush, in none of the above; swept within seconds */
	uint64_t parts;        /* of large values; in the digest, too */
	uint64_t manifests;    /* items that have a large value */
};

/* What may happen to the items: expiry and eviction remove them from a LIVE partition only. */
enum partition_mode {
	PARTITION_LIVE,
	PARTITION_FROZEN,  /* handed over, or about to be: it must not change behind a snapshot */
	PARTITION_STAGING, /* an import: written by shard_apply() alone, asked by nobody */
};

uint32_t partition_number(const struct partition *partition);
/* The owner gets numbers of one moment between two writes; others each number by itself. */
void partition_stats(const struct partition *partition, struct partition_stats *stats);

/* The epoch that the versions of new writes carry. (owner) sets it; it only grows. */
uint32_t partition_epoch(const struct partition *partition);
/* The version of the newest write. Any reader. */
uint64_t partition_version(const struct partition *partition);
void partition_set_epoch(struct partition *partition, uint32_t epoch);

/* A finite walk in slot order. 'end' is fixed when the scan opens, so a scan ends whatever the
 * write rate.
 *
 * A key that was there all along is returned exactly once: it keeps one slot all that time,
 * overwritten or not, and the cursor passes every slot below 'end' once. A key inserted meanwhile
 * is returned once, or not at all when its slot is behind the cursor or past the end. A key removed
 * and inserted again meanwhile is a new key in a new slot: it may be returned once for each life.
 * That a removed key's slot is given to another key at once does no harm: the slot is one word,
 * which names the old key's entry, none, or the new key's.
 */
struct partition_scan {
	uint32_t next; /* the first slot not yet visited */
	uint32_t end;
};

void partition_scan_open(const struct partition *partition, struct partition_scan *scan);

/* Stores up to 'item_max' live items in 'items', visiting at most 'slot_max' slots, and returns how
 * many. The scan is over when partition_scan_is_done(). The items live until the caller's next
 * quiescent state. Expired items are returned.
 */
uint32_t partition_scan_next(const struct partition *partition, struct partition_scan *scan,
			     uint32_t slot_max, const struct item **items, uint32_t item_max);

static inline bool partition_scan_is_done(const struct partition_scan *scan)
{
	return scan->next >= scan->end;
}

/* --- Migration: modes. All (owner); see partition_export.h for the way out. --- */

bool partition_is_frozen(const struct partition *partition); /* or staging */

/* From LIVE to FROZEN and back; the partition is not importing. */
void partition_freeze(struct partition *partition);
void partition_thaw(struct partition *partition);

/* From LIVE to STAGING. The partition is empty; what it once held is forgotten. */
void partition_begin_import(struct partition *partition);
bool partition_is_importing(const struct partition *partition);

/* From STAGING to LIVE: what was applied is the partition from now on, as a whole. New writes are
 * of 'epoch', and come after 'version', the highest ever given by the source, and every version
 * applied. Tombstones are left to the sweep of expired items, which they look like.
 */
void partition_finalize_import(struct partition *partition, uint32_t epoch, uint64_t version);

/* --- Copies of other nodes' partitions: see shard_copy.h. All (owner). --- */

/* From LIVE to STAGING, for a copy. The partition is empty. partition_finalize_import() ends it, too. While it 'is_merging', the batches of a scan and
 * the owner's writes come in any order: the newer version of a key wins, and removals leave tombstones.
 */
void partition_begin_copy(struct partition *partition, bool is_merging);
/* The same for a copy that keeps its items, and forgets its flushes and its version. It must not be
 * flushing, and each write that the owner ships must be newer than all these items.
 */
void partition_reopen_copy(struct partition *partition);
/* An import or a copy keeps its items, and is a merging copy from now on, so that nobody reads it. */
void partition_begin_merging(struct partition *partition);
bool partition_is_merging(const struct partition *partition);
/* To be called through shard_end_merging(). */
void partition_end_merging(struct partition *partition);
/* The same for a partition that this node has owned: it keeps its items. */
void partition_become_copy(struct partition *partition);
bool partition_is_copy(const struct partition *partition);

/* A copy that was finalized expires what it has by a clock that is not behind 'clock_ms', that of its owner up to now: nothing comes back. To be called
 * through shard_keep_clock().
 */
void partition_keep_clock(struct partition *partition, uint64_t clock_ms);

/* While a partition rests nothing is removed from it unasked: no item expires from memory, none is evicted. Those on the move rest, too. */
void partition_rest(struct partition *partition, bool is_resting);
bool partition_is_resting(const struct partition *partition);

/* --- Flushes: see shard_flush(). --- */

/* Whether the item counts as absent, because it was there when its partition or database was flushed, or would have been by now. Any reader. */
bool partition_is_flushed(const struct partition *partition, const struct item *item,
			  uint64_t now_ms);

/* The version of the last flush, 0 = none; when the next falls due, 0 = never. Any reader. */
uint64_t partition_flushed(const struct partition *partition);
uint64_t partition_flush_at_ms(const struct partition *partition);

/* --- For the shard: how a write changes a partition. All (owner). --- */

struct index_tables;
struct slot_space;

/* 'number' is the cluster's, 'index' the shard's own count. NULL when there is no memory. */
struct partition *partition_create(uint32_t number, uint32_t index, struct slot_space *space,
				   const struct index_tables *tables);
/* Accepts NULL. The items are the caller's. */
void partition_destroy(struct partition *partition);

/* The version of the next write: greater than every earlier one and than every version of an
 * earlier epoch.
 */
uint64_t partition_version_next(struct partition *partition);
/* The first write of each epoch gets the sequence after this one; 0 at first. */
void partition_set_sequence_first(struct partition *partition, uint64_t sequence);

/* A free slot, or SLOT_NONE when the address space reserved for slots is used up. It stays empty
 * for readers.
 */
uint32_t partition_slot_take(struct partition *partition);

/* Calls slot_space_evacuate() for this place of the directory. Returns STATUS_RETRY if that has to
 * wait, and STATUS_NOT_FOUND behind the last place.
 */
enum status partition_evacuate_chunk(struct partition *partition, uint32_t place);

/* Moves the scan past slots that have no chunk. Returns the work that this took, in slots. Any reader may call it. */
uint32_t partition_scan_skip_holes(const struct partition *partition, struct partition_scan *scan,
				   uint32_t work_max);

/* Fetches the word of 'slot' from memory, for a partition_slot_release() soon. */
void partition_slot_prefetch(const struct partition *partition, uint32_t slot);
/* Fetches the chunk that partition_slot_take() uses next, if there is one. */
void partition_slot_prefetch_free(const struct partition *partition);

/* Lets the item's slot name its entry of the index: a new one, or one that has moved. */
void partition_slot_link(struct partition *partition, const struct item *item, uint32_t locator);

/* Counts 'item', which the entry in its slot has just got, and tells those who watch the partition. 'old' is the item that it
 * replaces, or NULL.
 */
void partition_note_put(struct partition *partition, const struct item *item,
			const struct item *old);

/* Takes the slot's item away from readers and makes the slot free. 'version' is the removal's; 0
 * when the item is dropped without a removal, because the partition is another node's.
 */
void partition_slot_release(struct partition *partition, const struct item *item, uint64_t version);

/* Makes a slot free that was taken and never published. */
void partition_slot_return(struct partition *partition, uint32_t slot);

/* The write 'version' flushes the partition: now, or at 'at_ms' when that is not 0. */
void partition_flush(struct partition *partition, uint64_t version, uint64_t at_ms);

/* Between a flush and the end of its sweep items may be in their slots that are flushed. */
bool partition_is_flushing(const struct partition *partition);
void partition_end_flushing(struct partition *partition);

/* Of an item that leaves its slot while the partition is flushing: it is not counted as one. */
void partition_note_flushed(const struct partition *partition, struct item *item);

/* The same for an import, which has newer items by then. Returns whether no item is left that is older than 'version'; else the walk that
 * began with partition_drop_open() goes on.
 */
bool partition_flush_import(struct partition *partition, const struct partition_scan *scan,
			    uint64_t version, uint64_t at_ms);

/* The partition has a write of 'version', made elsewhere. */
void partition_note_version(struct partition *partition, uint64_t version);

/* The walk of a drop goes on where the last slice ended. partition_drop_close() tells whether
 * the partition is empty, and then makes it LIVE.
 */
void partition_drop_open(const struct partition *partition, struct partition_scan *scan);
bool partition_drop_close(struct partition *partition, const struct partition_scan *scan);

/* Like partition_scan_next(), but leaves out items that are certain not to be expired at 'now_ms',
 * which is not 0; the caller looks at the others (owner). Those it returns too early are within two minutes of
 * their expiry.
 */
uint32_t partition_scan_next_expired(const struct partition *partition, struct partition_scan *scan,
				     uint64_t now_ms, uint32_t slot_max, const struct item **items,
				     uint32_t item_max);
/* Like partition_scan_next(), but only for the items whose entries are in the index's table of that name (owner). */
uint32_t partition_scan_next_in_table(const struct partition *partition, struct partition_scan *scan,
				      uint32_t name, uint32_t slot_max, const struct item **items,
				      uint32_t item_max);
/* The items that partition_scan_next_expired() leaves out at 'now_ms' do not expire before this time. Pure. */
uint64_t partition_scan_horizon_ms(uint64_t now_ms);

#endif
