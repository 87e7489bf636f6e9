/* SPDX-License-Identifier: BSD-3-Clause */
/* Entries of any size in the order in which they came, in blocks of memory that the queues of a worker borrow from one pool. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_BLOCK_QUEUE_H
#define DATAPLANE_REPLICATION_REPLICATION_BLOCK_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A queue fills the block that it has emptied last, so a short one stays in the cache. All blocks are resident: no write waits for the kernel.
 *
 * Thread safety: one thread, but for block_pool_grow().
 */
#define BLOCK_SIZE_BYTES 32768u

struct block_stack {
	struct block *top;
	uint32_t count;
};

/* All zero but 'count_max', it is an empty one. Counts are of blocks. */
struct block_pool {
	struct block_stack free;
	uint32_t count_max;
	uint32_t lent;
	uint32_t wanted;     /* naturally atomic */
	uint32_t made;       /* the growing thread's own */
	struct block *fresh; /* from that thread; naturally atomic */
};

/* For another thread: makes the blocks that the queues may soon want. True: it has made some. */
bool block_pool_grow(struct block_pool *pool);
void block_pool_free(struct block_pool *pool);

/* What each entry begins with. */
struct queued {
	struct queued *next;
};

struct block_queue {
	struct queued *first, *last;   /* NULL: it is empty */
	struct block *oldest, *newest; /* never NULL */
	uint32_t end;                  /* bytes that are taken of the newest */
	uint32_t usable;               /* bytes of a block that are filled at least */
	uint32_t own;                  /* blocks that it always has */
	uint32_t count;                /* and has now */
	struct block_stack free;
};

/* With about 'size' bytes of its own, for entries that are far smaller than a block. False: no memory; it is to be freed all the same. */
bool block_queue_init(struct block_queue *queue, uint32_t size, uint32_t entry_size_max);
void block_queue_free(struct block_queue *queue);

/* Borrows blocks or gives some back, so that it holds 'size' bytes. Returns how many it holds. 'pool' may be NULL. */
uint64_t block_queue_fit(struct block_queue *queue, struct block_pool *pool, uint64_t size);

/* Bytes of entries, each rounded up to 8, that are sure to find room. */
static inline uint64_t block_queue_room(const struct block_queue *queue)
{
	return (uint64_t)queue->free.count * queue->usable +
	       (queue->end < queue->usable ? queue->usable - queue->end : 0);
}

/* A new last entry. NULL: no room. */
void *block_queue_add(struct block_queue *queue, uint32_t size);
/* The last entry needs only so many bytes. */
void block_queue_trim(struct block_queue *queue, uint32_t size);
/* Removes the first one. */
void block_queue_pop(struct block_queue *queue);

#endif
