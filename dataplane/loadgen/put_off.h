/* SPDX-License-Identifier: BSD-3-Clause */
/* Operations that the server answered RETRY, NOT_OWNER or UNAVAILABLE, each waiting for its time. */
#ifndef LOADGEN_PUT_OFF_H
#define LOADGEN_PUT_OFF_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/loadgen/operation.h"

/* What a RETRY that names no time is taken for. */
#define PUT_OFF_US_DEFAULT 1000u

struct put_off_operation {
	struct operation operation;
	uint64_t planned; /* ticks: latency still counts from here */
	uint64_t due;     /* ticks: when it may be asked again */
};

/* First come, first served: who names a longer time holds up those behind it.
 *
 * Thread safety: one thread at a time.
 */
struct put_off_queue {
	uint32_t head;                        /* counts those put in; index modulo 'capacity' */
	uint32_t tail;                        /* counts those taken */
	uint32_t capacity;                    /* a power of two */
	struct put_off_operation *operations; /* so many; the creator's */
};

static inline uint32_t put_off_count(const struct put_off_queue *queue)
{
	return queue->head - queue->tail;
}

/* The one that has 'index' others before it. */
static inline struct put_off_operation *put_off_at(const struct put_off_queue *queue,
						   uint32_t index)
{
	return &queue->operations[(queue->tail + index) & (queue->capacity - 1)];
}

/* False when too many wait. */
static inline bool put_off_add(struct put_off_queue *queue, const struct operation *operation,
			       uint64_t planned, uint64_t due)
{
	if (put_off_count(queue) == queue->capacity)
		return false;
	*put_off_at(queue, put_off_count(queue)) =
		(struct put_off_operation){ *operation, planned, due };
	queue->head++;
	return true;
}

/* The one at 'index' when there is one and its time has come, or NULL. */
static inline const struct put_off_operation *put_off_due(const struct put_off_queue *queue,
							  uint32_t index, uint64_t now)
{
	const struct put_off_operation *one = put_off_at(queue, index);

	return index < put_off_count(queue) && (int64_t)(now - one->due) >= 0 ? one : NULL;
}

/* Removes the one at 'index'; the first one takes its place. */
static inline void put_off_take(struct put_off_queue *queue, uint32_t index)
{
	*put_off_at(queue, index) = *put_off_at(queue, 0);
	if (++queue->tail == queue->head) /* a short queue stays within a few pages */
		queue->head = queue->tail = 0;
}

#endif
