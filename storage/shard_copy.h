/* SPDX-License-Identifier: BSD-3-Clause */
/* The copy of a partition that another node owns: each of the owner's writes is done again. */
#ifndef STORAGE_SHARD_COPY_H
#define STORAGE_SHARD_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/record.h"
#include "storage/shard.h"

/* A copy begins by merging what partition_export.h scans and ships. Once it is equal to its partition, the owner's worker tells each write in order
 * (partition_listener.h). Whoever does them in that order, each once, has the owner's partition: the last word about a key is the truth. In between
 * nothing happens to a copy by itself: it neither expires nor evicts.
 *
 * Thread safety: the owner core of the shard alone.
 */

enum copied_kind {
	COPIED_PUT, /* the key has the record's item */
	COPIED_TOUCH, /* the key's item has the record's version and attributes, and keeps its value */
	COPIED_REMOVE, /* the key has none */
	COPIED_FLUSH,  /* all items are flushed: now, or at 'expires_at_ms' when that is not 0 */
	COPIED_DATABASE_FLUSH, /* see record_of_database_flush() */
	COPIED_PARTS,          /* parts 0..part_count-1 of the value 'part_id' are gone */
	COPIED_MARK,           /* nothing but the version */
	COPIED_USE,            /* the key's item was used; no write, and without a version */
};

struct copied_write {
	enum copied_kind kind;
	uint16_t partition;   /* a copy: see partition_begin_copy() */
	struct record record; /* its key has 1..KEY_SIZE_MAX bytes, whatever the kind */
	union {
		uint64_t part_id;
		/* The value of a PUT may stand in a blank part. If the shard keeps that part, it
		 * sets '*blank' to NULL.
		 */
		struct item **blank;
	};
	uint32_t part_count;
};

/* Does up to SHARD_BATCH_MAX writes in order. Returns how many were done; when fewer than 'count', '*status' tells why the next one was not:
 * STATUS_RETRY and STATUS_NO_SPACE as from shard_refusal(); STATUS_NOT_FOUND for a touch of what is not there and STATUS_BAD_REQUEST for a write that
 * comes too late, when the copy is not what the owner has.
 */
uint32_t shard_copy_writes(struct shard *shard, const struct copied_write *writes, uint32_t count,
			   enum status *status);

/* Drops the item of each record's key from a merging copy, if it still has the record's version. No
 * tombstone is left, so an older item can take its place. 'count' is at most SHARD_BATCH_MAX.
 */
void shard_forget(struct shard *shard, struct partition *partition, const struct record *records,
		  uint32_t count);

/* The copy has all batches of the scan, and takes writes in order from now on. Its tombstones are swept in the background. */
void shard_end_merging(struct shard *shard, struct partition *partition);

/* Does a write for which shard_copy_writes() found no room, beyond the node's limits. A backup tells its owners when only its reserve is left (room.h),
 * but what they have executed by then can be more: large values, or items of many sizes. Outcomes as above; STATUS_RETRY while a larger index is built.
 */
enum status shard_copy_overdraw(struct shard *shard, const struct copied_write *write);

/* Whether the room may grow by itself soon: flushed or removed items are not free yet. */
bool shard_is_freeing(const struct shard *shard);
/* Whether it is about to remove the items of a flushed database, which gives its backups room, too. */
bool shard_hides_items(const struct shard *shard);

/* The node's memory for items, from which replication streams borrow. */
struct item_memory *shard_memory(const struct shard *shard);

/* A shard can evict only what it owns. Left alone, the fullest node would give up all of that for the copies of others. So owners evict for it. */

bool shard_evicts(const struct shard *shard);
/* Whether it had to evict just now or, while partitions arrive, within the last seconds. A cache that owes memory and has no free
 * slab is full too.
 */
bool shard_is_full(const struct shard *shard);
/* Bytes of keys and values: the mean of the partitions in use that are no copies. */
uint64_t shard_mean_owned_bytes(const struct shard *shard);
/* The next background slice evicts, if the policy allows it, although there may be room here. While no new keys come, the following
 * slices go on until a small share of the items is gone. Requests do not add up.
 */
void shard_ask_to_evict(struct shard *shard);

/* The partition, just finalized, expires what it has by a clock that is not behind 'clock_ms', that of its owner up to now. */
void shard_keep_clock(struct shard *shard, struct partition *partition, uint64_t clock_ms);

/* The partition's writes carry 'epoch', and are numbered from the present time. A node that started together with this one may have used the same epoch,
 * if a majority has crashed since.
 */
void shard_begin_epoch(const struct shard *shard, struct partition *partition, uint32_t epoch);

/* While the reserve is open, shard_find_limit() keeps only a quarter of it free for ROOM_FOR_WRITES. Any thread. */
void shard_open_reserve(struct shard *shard, bool is_open);

/* Whether a use of the item would be news for copies that evict. Any reader may ask. */
bool shard_copy_awaits_use(const struct shard *shard, const struct item *item);

#endif
