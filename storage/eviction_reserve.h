/* SPDX-License-Identifier: BSD-3-Clause */
/* How much a full shard keeps free: blocks for the sizes that it has, and whole slabs for others. */
#ifndef STORAGE_EVICTION_RESERVE_H
#define STORAGE_EVICTION_RESERVE_H

#include <stdbool.h>
#include <stdint.h>

/* Freed memory is usable only a grace period later, so eviction runs ahead of demand: a reserve is kept free or on its way to it. Both of its
 * parts start small, grow when a request found no memory all the same, and shrink slowly.
 *
 * Blocks: they double when a request finds few that are free. That happens once per grace period at most: what was evicted after the last time
 * cannot have come back before one is over. So a grace period that does not end costs the reserve and no more, however many requests are refused.
 * In a large shard they end at a 32nd of it: when grace periods are slower than that lasts, writes wait and the items stay.
 *
 * Slabs: a request that finds free blocks, but none of its size, asks for one slab, which compaction empties. Their number doubles only when as
 * many were taken since. So a write that is repeated while it waits costs no more than one that is not. A shard that holds more than its share
 * of the node keeps slabs free, too, and others take them: so the shards of a node become equal, whoever filled it first.
 *
 * Thread safety: owner core only.
 */
struct eviction_reserve {
	uint64_t block_bytes;
	uint64_t slab_bytes;
	uint64_t grown_at_period; /* grace periods there had been when the blocks last grew */
	uint64_t grown_at_slabs;  /* slabs that had been taken when the slabs last grew */
	uint64_t shrunk_at_ms;
	uint64_t debt_bytes; /* see eviction_note_debt() */
};

/* Memory of a shard, in bytes. */
struct eviction_memory {
	uint64_t share;         /* of the node's memory, if all shards had the same */
	uint64_t held;          /* by the shard */
	uint64_t held_free;     /* of that, in free blocks */
	uint64_t node_free;     /* held by no shard */
	uint64_t underway;      /* retired, free after a grace period */
	uint64_t lacking;       /* slabs that are wanted, and that compaction cannot empty */
	uint64_t grace_periods; /* completed so far: a count, not bytes */
	uint64_t slabs_taken;   /* so far: likewise */
	bool is_arriving;       /* partitions are: the reserve doubles up to a 16th */
};

/* The bytes to evict now to have the reserve. Called about once per loop turn. */
uint64_t eviction_deficit(struct eviction_reserve *reserve, const struct eviction_memory *memory,
			  uint64_t now_ms);

/* How many slabs of the node should be free. */
uint32_t eviction_slabs_wanted(const struct eviction_reserve *reserve,
			       const struct eviction_memory *memory);

/* Tells the shard's part of what the items owe to others. Called before eviction_deficit(). */
void eviction_note_debt(struct eviction_reserve *reserve, uint64_t debt_bytes);

/* A request found no memory. Returns whether to evict at once. */
bool eviction_note_shortage(struct eviction_reserve *reserve, const struct eviction_memory *memory,
			    uint64_t now_ms);

/* Whether the shard holds clearly less than its share. */
bool eviction_is_poor(const struct eviction_memory *memory);

/* Another shard is poor, and has refused a write. Returns whether this one should evict for it at once. */
bool eviction_note_starved(struct eviction_reserve *reserve, const struct eviction_memory *memory);

#endif
