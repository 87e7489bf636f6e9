/* SPDX-License-Identifier: BSD-3-Clause */
/* One core's allocator of items over the node's item memory. */
#ifndef STORAGE_ITEM_POOL_H
#define STORAGE_ITEM_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/memory/item.h"
#include "storage/memory/item_memory.h"

/* Blocks by size class, cut from slabs that the node's item memory lends:
 *
 *      class --> cache: the blocks freed last, handed out first
 *            `-> current slab, which fills the cache when it is empty
 *            `-> slabs by how full they are, in eighths: the fullest becomes current next
 *      being emptied (compaction): allocated from no more
 *
 * A slab whose last block comes back goes to the node, and can serve any size and any core. Cached
 * blocks and an empty current slab stay while the node has slabs; when it has none, they are given
 * up too: before this pool answers NULL, and bit by bit in item_pool_compact_next(). That function
 * always takes them from a class without items.
 *
 * Thread safety: owner core only, except item_pool_stats (any thread; naturally atomic counters).
 */
struct item_pool;

struct item_pool_stats {
	uint64_t items;           /* blocks handed out */
	uint64_t bytes_requested; /* sum of item sizes */
	uint64_t bytes_allocated; /* sum of block sizes */
	uint64_t bytes_in_blocks; /* the same with the free blocks of its slabs */
	uint64_t slabs_taken;     /* from the node, ever */
	uint64_t slabs;           /* slabs this core holds */
	uint64_t slabs_emptied;   /* slabs that compaction gave back */
};

/* 0 or -ENOMEM. 'memory' outlives the pool. */
int item_pool_create(struct item_pool **pool, struct item_memory *memory);

/* Gives all memory back to the node, also that of items not freed. Accepts NULL. */
void item_pool_destroy(struct item_pool *pool);

/* A block of at least 'size' bytes (ITEM_HEADER_SIZE..ITEM_SIZE_MAX), 8-byte aligned,
 * its header zero. NULL when the node's memory limit is reached.
 * The caller lays the item out, so that its item_size() is 'size', before it frees it.
 */
struct item *item_pool_alloc(struct item_pool *pool, uint32_t size);

/* The pool prefetches blocks of up to this size in groups. Larger ones have many classes, each of
 * which gives out only a few blocks between two frees, so they are prefetched one at a time.
 */
#define ITEM_POOL_SMALL_SIZE_MAX 192u

/* Tells that a block of 'size' bytes is probably allocated now, and then one of 'next_size', which
 * must not be small. The second one is prefetched. By itself the pool expects the same size twice.
 */
void item_pool_prefetch(struct item_pool *pool, uint32_t size, uint32_t next_size);

/* While this is allowed, item_pool_alloc() goes beyond the node's limit: see item_memory_overdraw(). */
void item_pool_allow_overdraft(struct item_pool *pool, bool is_allowed);

/* Gives back a block from this pool, not another core's. In a free one ITEM_RETIRED is set. */
void item_pool_free(struct item_pool *pool, struct item *item);

/* The same for an item of 'size' bytes that has ITEM_RETIRED, long after anybody used it: does not wait for its memory. It
 * keeps its flags until its block is handed out again.
 */
void item_pool_free_retired(struct item_pool *pool, struct item *item, uint32_t size);

/* The bytes a request for 'size' bytes really takes. */
uint32_t item_pool_block_size(uint32_t size);

/* Slabs that it holds. */
uint64_t item_pool_slabs(const struct item_pool *pool);

void item_pool_stats(const struct item_pool *pool, struct item_pool_stats *stats);

/* --- Compaction, so that half-empty slabs of one size never starve another ---
 *
 * Names the next live item of a sparse slab that is worth emptying: the caller (shard) copies it
 * with item_pool_alloc, publishes the copy and retires the original (or frees it, when nobody can
 * hold it), before it calls again. An item that was named and is neither retired nor freed at the
 * next call was refused: its slab goes back into service.
 *
 * A slab is worth emptying when the node has lent more than a quarter of its memory, and the items
 * of its class fit into one slab fewer with a sixteenth to spare. So all free blocks but about a
 * sixteenth of each class are usable for any size. A class that then needs the slab back at once
 * (its free blocks were only waiting for a grace period) rests for a while.
 *
 * Before all those come the slabs beyond item_memory_end(), however full they are. One that has an
 * item without a slot is pinned, and is tried again much later.
 *
 * NULL when nothing was found among 'block_max' blocks; the next call may find more. Call it once
 * per loop turn or more, also when there is nothing to do. Items not yet published are named too:
 * call between requests, not within one.
 */
struct item *item_pool_compact_next(struct item_pool *pool, uint32_t block_max);

/* While fewer than 'count' slabs of the node are free or being emptied, any slab is worth emptying whose items fit into the rest of its class. */
void item_pool_want_slabs(struct item_pool *pool, uint32_t count);
/* Whether fewer are free than are wanted, or a debt waits for the slab that is being emptied. */
bool item_pool_is_pressed(const struct item_pool *pool);

/* A class with more bytes in free blocks than this is compacted although it rests. A new pool has no such limit. */
void item_pool_limit_rests(struct item_pool *pool, uint64_t bytes);

/* Whether compaction is emptying a slab, or is about to begin with one. */
bool item_pool_will_free_slab(struct item_pool *pool);

/* Whether item_pool_compact_next() has returned NULL only because it had passed enough blocks or slabs for one call. */
bool item_pool_is_searching(const struct item_pool *pool);
/* How many of them compaction cannot empty unless items go. */
uint32_t item_pool_slabs_lacking(const struct item_pool *pool);

#endif
