/* SPDX-License-Identifier: BSD-3-Clause */
/* What a shard is made of: for the files that make it, shard.c and shard_*.c. Others take shard.h. All functions are the owner's. */
#ifndef STORAGE_SHARD_STATE_H
#define STORAGE_SHARD_STATE_H

#include "storage/eviction.h"
#include "storage/eviction_pace.h"
#include "storage/eviction_reserve.h"
#include "storage/expiry.h"
#include "storage/index/index.h"
#include "storage/memory/item_memory.h"
#include "storage/large_check.h"
#include "storage/large_read.h"
#include "storage/large_upload.h"
#include "storage/large_value.h"
#include "storage/shard.h"
#include "storage/shard_loan.h"
#include "storage/shard_shelf.h"
#include "storage/memory/slot_space.h"

/* The sweep of flushed items, partition by partition. */
struct flush_sweep {
	uint64_t due_ms;  /* when the next flush is; UINT64_MAX = none is to come */
	uint32_t left;    /* partitions that are flushing */
	uint32_t next;    /* index of the partition whose turn it is */
	bool is_open;     /* its scan has begun, */
	uint64_t version; /* for this flush */
	struct partition_scan scan;
	/* The clock of a partition's former owner was so far ahead; 0 = of none. */
	uint64_t former_clock_ms;
};

/* The sweep of the items that flushes of databases hide: see partition_databases.h. */
struct hidden_sweep {
	uint32_t left;       /* partitions to pass until none that is read hides any */
	uint32_t next;       /* index of the partition whose turn it is */
	uint32_t slots_left; /* before 'due_ms' */
	uint64_t due_ms;
};

struct shard {
	struct shard_head head; /* first: others read it */
	struct index *index;
	struct item_pool *pool;
	struct reclaim *reclaim;
	const struct grace_period *period;
	struct partition **by_number;  /* of the cluster's partitions; NULL: another worker's */
	struct partition **partitions; /* the shard's own, dense */
	uint32_t partition_count;      /* of the cluster */
	uint32_t owned_count;
	const struct key_secret *secret;
	uint32_t (*partition_of)(const void *key, size_t key_size, uint32_t partition_count);
	struct item_memory *memory;
	enum eviction policy;
	struct slot_space slots;
	struct expiry expiry;
	struct eviction_clock clock;
	struct eviction_reserve reserve;
	struct eviction_pace pace;
	struct flush_sweep flushes;
	struct hidden_sweep hidden;
	struct shard_loan loan;
	struct slot_walk moves;   /* over the items whose entries move to another table */
	uint32_t unmoved_inserts; /* since the last move of entries that an insert has made */
	bool has_timed_versions;  /* see version_first_sequence() */
	uint64_t now_ms;          /* of the last background slice */
	uint64_t item_shift_ms;   /* see shard_set_item_shift() */
	/* So many bytes of parts are no longer published, and are still held by replication
	 * streams.
	 */
	uint64_t held_bytes;
	uint64_t retired_bytes;  /* of items not yet free */
	uint32_t retired_lately; /* since the last background slice */
	uint64_t retired_ms;     /* when an item was last retired, by background slices */
	uint64_t memory_share;   /* of the node's limit, in bytes, if all its shards had the same */
	uint32_t shard_count;    /* of the node */
	uint64_t shortages;      /* allocations that found no free block at first */
	bool is_reserve_open;    /* naturally atomic */
	uint32_t refused_size;   /* bytes of the item that last found no memory */
	uint64_t full_until_ms;  /* it had to evict shortly before */
	bool is_asked_to_evict;  /* by a backup */
	int64_t asked_bytes;     /* that backup waits for the eviction of at least so much */
	uint64_t asked_written;  /* clock.written had this value at the last request */
	uint64_t quiet_from_ms;  /* the shard counts as quiet from then on, unless that changes */
	struct large_uploads *uploads;
	struct large_reads *reads;
	struct large_checks *large_checks;
	uint64_t expired;
	uint64_t evicted;
	uint64_t relocated;
	/* So many partitions have chunks of slots to evacuate, the last of them from this place on. */
	uint32_t evacuating;
	uint32_t evacuating_place;
	/* The size of the slots' space was last looked at then. */
	uint64_t reviewed_ms;
	/* These are in the order of 'partitions'. */
	struct shelf *shelves;
	/* These pages list items that are yet to be freed. */
	struct shelf_page *cleared_pages;
};

static_assert(offsetof(struct shard, head) == 0, "shard_may_be_flushed() finds it there");

static inline uint64_t shard_item_ms(const struct shard *shard)
{
	return shard->now_ms + shard->item_shift_ms;
}

/* Slots that the walks pass, about: whole chunks, the holes between them, and one for each partition. */
static inline uint64_t shard_slot_count(const struct shard *shard)
{
	return (uint64_t)shard->slots.chunk_count * SLOT_CHUNK_SLOTS +
	       shard->slots.directory_entries / SLOT_ENTRIES_PER_WORK + shard->owned_count;
}

static inline struct key_digest shard_digest_of(const struct shard *shard, const struct item *item)
{
	struct key_digest digest = key_digest(shard->secret, item_key(item), item->key_size);

	return item_flags(item) & ITEM_PART ? large_part_digest(digest) : digest;
}

/* --- shard.c: items come and go --- */

/* Frees 'item', which no reader can find any more, after a grace period. */
void shard_retire(struct shard *shard, struct item *item);
/* The same for chunks of slots that have left their partitions. Returns the work done. */
uint32_t shard_retire_chunks(struct shard *shard, uint32_t work_max);
/* 'version' is the removal's, or 0: see partition_slot_release(). */
void shard_unpublish(struct shard *shard, struct partition *partition, struct item *item,
		     struct key_digest digest, uint64_t version);
/* The same, but the caller retires it. */
void shard_unlink(struct shard *shard, struct partition *partition, struct item *item,
		  struct key_digest digest, uint64_t version);
/* Removes up to SLOT_WALK_ITEMS items that a walk has met. Returns how many were more than tombstones. */
uint32_t shard_remove_all(struct shard *shard, struct partition *partition, struct item **items,
			  uint32_t count);
/* Puts 'item' in the place of 'old', whose key is entry 'i' of the batch. */
void shard_replace_item(struct shard *shard, struct partition *partition,
			const struct shard_batch *batch, uint32_t i, struct item *item,
			struct item *old);
/* STATUS_OK, or STATUS_NO_SPACE and others of index_insert(), which also explains 'position': nothing changed then. */
enum status shard_insert_item(struct shard *shard, struct partition *partition,
			      const struct key_ref *key, int32_t position, struct item *item);

/* --- shard_migration.c --- */

/* An item for the record, not yet published; NULL without memory. */
struct item *shard_item_of_record(struct shard *shard, const struct key_ref *key,
				  const struct record *record);
/* Puts the record under key 'i' of the batch, unless that has a newer one. */
enum status shard_merge(struct shard *shard, struct shard_batch *batch, uint32_t i,
			const struct record *record);
/* Its key in the partition. */
static inline struct key_ref shard_key_of_record(const struct shard *shard,
						 const struct partition *partition,
						 const struct record *record)
{
	struct key_digest digest = key_digest(shard->secret, record->key, record->key_size);

	return (struct key_ref){
		.digest = record->large & ITEM_PART ? large_part_digest(digest) : digest,
		.bytes = record->key,
		.size = record->key_size,
		.partition = (uint16_t)partition_number(partition),
	};
}

/* --- shard_room.c --- */

/* The slabs of the node's item memory that 'use' must leave free. */
int64_t shard_reserve_slabs(const struct shard *shard, enum room_use use);

/* --- shard_flush.c --- */

/* Nothing was flushed yet. */
void shard_flush_init(struct shard *shard);
/* A partition flushes, or will, by another's word. */
void shard_note_flush(struct shard *shard, const struct partition *partition);
/* Removes flushed items from the next slots. Returns the slots passed. */
uint32_t shard_sweep_flushed(struct shard *shard, uint32_t slot_max);
/* The same for hidden items, at a pace that backups can follow. If memory is short, only their
 * replication streams limit it.
 */
uint32_t shard_sweep_hidden(struct shard *shard, uint32_t slot_max, bool is_urgent);

/* Whether a flush is about to free memory. */
static inline bool shard_is_sweeping(const struct shard *shard)
{
	return shard->flushes.left > 0 || shard->hidden.left > 0;
}

/* Turns a write's 'refusal' into STATUS_RETRY while a sweep may still make room for it. */
static inline enum status shard_retry_if_sweeping(const struct shard *shard, enum status refusal)
{
	return shard_is_sweeping(shard) ? STATUS_RETRY : refusal;
}

/* --- shard_background.c --- */

/* Moves at most SHARD_MOVE_ENTRIES entries of the index to their new table. Their cache misses overlap. */
#define SHARD_MOVE_ENTRIES 32u
void shard_move_entries(struct shard *shard);
/* Evicts what was not read lately among the next items. Returns the work done: see eviction_sweep(). */
uint32_t shard_evict(struct shard *shard, uint32_t work_max);
/* A write found no memory in a shard that evicts: the next one shall fare better. */
void shard_evict_for_write(struct shard *shard, uint32_t work_max);

#endif
