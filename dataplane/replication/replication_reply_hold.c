/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps held replies in a block queue. A removed reply is only marked, and its memory is reused
 * once all older ones have left.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_reply_hold.h"

#include <stdlib.h>
#include <string.h>

struct reply_hold *reply_hold_create(uint32_t size, uint32_t frame_size_max)
{
	struct reply_hold *hold = calloc(1, sizeof(*hold));

	if (!hold)
		return NULL;
	if (block_queue_init(&hold->queue, size, reply_hold_entry_size(frame_size_max)))
		return hold;
	reply_hold_destroy(hold);
	return NULL;
}

void reply_hold_destroy(struct reply_hold *hold)
{
	if (hold)
		block_queue_free(&hold->queue);
	free(hold);
}

void reply_hold_fit(struct reply_hold *hold, struct block_pool *pool, uint64_t size_max)
{
	const struct block_queue *queue = &hold->queue;
	uint64_t size = 4 * (uint64_t)(queue->count - queue->free.count) * queue->usable;

	block_queue_fit(&hold->queue, pool, size < size_max ? size : size_max);
}

struct held_reply *reply_hold_add(struct reply_hold *hold, uint32_t frame_size)
{
	struct held_reply *held =
		block_queue_add(&hold->queue, (uint32_t)sizeof(*held) + frame_size);

	if (!held)
		return NULL;
	held->size = (uint16_t)frame_size;
	held->has_left = false;
	hold->count++;
	return held;
}

void reply_hold_remove(struct reply_hold *hold, struct held_reply *held)
{
	held->has_left = true;
	hold->count--;
	while ((held = reply_hold_first(hold)) && held->has_left)
		block_queue_pop(&hold->queue);
}
