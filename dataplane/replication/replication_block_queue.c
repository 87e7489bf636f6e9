/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements block queues and their pool. Entries never move, and adding one never calls malloc.
 *
 * Thread safety: a worker uses them, and the housekeeping thread makes the blocks.
 */
#include "dataplane/replication/replication_block_queue.h"

#include <assert.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

/* A pool grows to twice the number of blocks that it has lent, plus so many. */
#define POOL_AHEAD 32u

struct block {
	struct block *next;
	uint8_t bytes[BLOCK_SIZE_BYTES];
};

static void push(struct block_stack *stack, struct block *block)
{
	block->next = stack->top;
	stack->top = block;
	stack->count++;
}

static struct block *take(struct block_stack *stack)
{
	struct block *block = stack->top;

	assert(block);
	stack->top = block->next;
	stack->count--;
	block->next = NULL;
	return block;
}

/* Allocates and touches 'count' blocks, or fewer if memory runs out. */
static struct block_stack make_blocks(uint32_t count)
{
	struct block_stack stack = { 0 };
	struct block *block;

	while (stack.count < count && (block = malloc(sizeof(*block))))
		push(&stack, memset(block, 0xff, sizeof(*block)));
	return stack;
}

static void free_blocks(struct block *block)
{
	for (struct block *next; block; block = next) {
		next = block->next;
		free(block);
	}
}

bool block_pool_grow(struct block_pool *pool)
{
	uint32_t lacking = __atomic_load_n(&pool->wanted, __ATOMIC_RELAXED) - pool->made;
	struct block_stack fresh;

	if (lacking == 0 || __atomic_load_n(&pool->fresh, __ATOMIC_ACQUIRE))
		return false;
	fresh = make_blocks(RTE_MIN(lacking, POOL_AHEAD));
	pool->made += fresh.count;
	__atomic_store_n(&pool->fresh, fresh.top, __ATOMIC_RELEASE);
	return fresh.count > 0;
}

void block_pool_free(struct block_pool *pool)
{
	free_blocks(pool->free.top);
	free_blocks(pool->fresh);
}

/* Collects newly made blocks, and asks for more. Returns whether one is free now. */
static bool has_block(struct block_pool *pool)
{
	struct block_stack fresh = { .top = __atomic_load_n(&pool->fresh, __ATOMIC_ACQUIRE) };
	uint32_t wanted = RTE_MIN(2 * pool->lent + POOL_AHEAD, pool->count_max);

	if (wanted > pool->wanted)
		__atomic_store_n(&pool->wanted, wanted, __ATOMIC_RELAXED);
	if (fresh.top)
		__atomic_store_n(&pool->fresh, NULL, __ATOMIC_RELEASE);
	while (fresh.top)
		push(&pool->free, take(&fresh));
	return pool->free.top;
}

/* Returns the bytes that surely fit. The oldest block is left out, as it may be nearly used up. */
static uint64_t capacity(const struct block_queue *queue)
{
	return (uint64_t)(queue->count - 1) * queue->usable;
}

/* Resizes the queue, and returns its capacity in bytes. It gives a block back only while at least
 * queue->own blocks are free, because callers count on that room.
 */
uint64_t block_queue_fit(struct block_queue *queue, struct block_pool *pool, uint64_t size)
{
	while (pool && capacity(queue) < size && has_block(pool)) {
		push(&queue->free, take(&pool->free));
		queue->count++;
		pool->lent++;
	}
	while (pool && queue->free.count >= queue->own && capacity(queue) >= size + queue->usable) {
		push(&pool->free, take(&queue->free));
		queue->count--;
		pool->lent--;
	}
	return capacity(queue);
}

bool block_queue_init(struct block_queue *queue, uint32_t size, uint32_t entry_size_max)
{
	uint32_t count = size / BLOCK_SIZE_BYTES + 1;

	assert(entry_size_max < BLOCK_SIZE_BYTES);
	*queue = (struct block_queue){ .usable = BLOCK_SIZE_BYTES - RTE_ALIGN(entry_size_max, 8),
				       .own = count,
				       .count = count,
				       .free = make_blocks(count) };
	if (queue->free.count < count)
		return false;
	queue->oldest = queue->newest = take(&queue->free);
	return true;
}

void block_queue_free(struct block_queue *queue)
{
	free_blocks(queue->oldest);
	free_blocks(queue->free.top);
}

void block_queue_trim(struct block_queue *queue, uint32_t size)
{
	queue->end = (uint32_t)((uint8_t *)queue->last - queue->newest->bytes) + RTE_ALIGN(size, 8);
}

void *block_queue_add(struct block_queue *queue, uint32_t size)
{
	struct queued *entry;

	if (queue->end + size > BLOCK_SIZE_BYTES) {
		if (!queue->free.top)
			return NULL;
		queue->newest->next = take(&queue->free);
		queue->newest = queue->newest->next;
		queue->end = 0;
	}
	entry = (struct queued *)(void *)(queue->newest->bytes + queue->end);
	entry->next = NULL;
	*(queue->last ? &queue->last->next : &queue->first) = entry;
	queue->last = entry;
	queue->end += RTE_ALIGN(size, 8);
	return entry;
}

void block_queue_pop(struct block_queue *queue)
{
	struct block *oldest = queue->oldest;

	queue->first = queue->first->next;
	if (!queue->first) {
		queue->last = NULL;
		queue->end = 0;
	} else if (oldest->next && (void *)queue->first == oldest->next->bytes) {
		queue->oldest = oldest->next;
		push(&queue->free, oldest);
	}
}
