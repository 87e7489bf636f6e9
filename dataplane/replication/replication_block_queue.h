/* SPDX-License-Identifier: BSD-3-Clause */
/* A first-in, first-out queue keeps entries of any size in blocks of memory. The queues of a worker
 * borrow further blocks from one pool.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_BLOCK_QUEUE_H
#define DATAPLANE_REPLICATION_REPLICATION_BLOCK_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A queue fills the block that it has emptied last, so a short one stays in the cache. All blocks
 * are resident: no write waits for the kernel.
 *
 * Thread safety: one thread, but for block_pool_grow().
 */
#define BLOCK_SIZE_BYTES 32768u

struct block_stack {
	struct block *top;
	uint32_t count;
};

/* A pool lends blocks of memory to a worker's queues. It begins zeroed, except for 'count_max'. All
 * counts are of blocks.
 */
struct block_pool {
	struct block_stack free;
	uint32_t count_max;
	uint32_t lent;
	/* The worker asks for this total of blocks. It is naturally atomic. */
	uint32_t wanted;
	/* block_pool_grow() has allocated so many blocks. Only the housekeeping thread uses this.
	 */
	uint32_t made;
	/* block_pool_grow() hands new blocks to the worker here. It is naturally atomic. */
	struct block *fresh;
};

/* Makes the blocks that the queues may soon want, on the housekeeping thread. Returns whether it
 * has made any.
 */
bool block_pool_grow(struct block_pool *pool);
void block_pool_free(struct block_pool *pool);

/* Each entry of a block queue begins with this link to the next entry. */
struct queued {
	struct queued *next;
};

struct block_queue {
	/* These are the oldest and the newest entry. Both are NULL if the queue is empty. */
	struct queued *first, *last;
	/* These are the ends of the list of blocks in use, and are never NULL. */
	struct block *oldest, *newest;
	/* So many bytes of the newest block are taken. */
	uint32_t end;
	/* A block takes at least so many bytes before an entry no longer fits. */
	uint32_t usable;
	/* The queue always keeps so many blocks. */
	uint32_t own;
	/* The queue has so many blocks now, including borrowed ones. */
	uint32_t count;
	struct block_stack free;
};

/* Gives the queue about 'size' bytes of its own. Entries must be far smaller than a block. Returns
 * false without memory; call block_queue_free() even then.
 */
bool block_queue_init(struct block_queue *queue, uint32_t size, uint32_t entry_size_max);
void block_queue_free(struct block_queue *queue);

/* Borrows blocks from 'pool' or gives some back, so that the queue can hold 'size' bytes. Returns
 * its new capacity in bytes, which may be less. 'pool' may be NULL.
 */
uint64_t block_queue_fit(struct block_queue *queue, struct block_pool *pool, uint64_t size);

/* Returns how many more bytes of entries surely fit, if each is rounded up to a multiple of 8. */
static inline uint64_t block_queue_room(const struct block_queue *queue)
{
	return (uint64_t)queue->free.count * queue->usable +
	       (queue->end < queue->usable ? queue->usable - queue->end : 0);
}

/* Appends an entry of 'size' bytes. Returns NULL if there is no room. */
void *block_queue_add(struct block_queue *queue, uint32_t size);
/* Shrinks the last entry to 'size' bytes. */
void block_queue_trim(struct block_queue *queue, uint32_t size);
/* Removes the first entry, which must exist. */
void block_queue_pop(struct block_queue *queue);

#endif
