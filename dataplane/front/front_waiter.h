/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the queues in which commands wait for memory or time. Each queue is ordered by age.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_FRONT_FRONT_WAITER_H
#define DATAPLANE_FRONT_FRONT_WAITER_H

#include "dataplane/front/front_host.h"

enum waiter_state {
	WAITER_QUEUED,
	WAITER_WOKEN,
	/* The waiter was woken, and gets its memory or time when it asks again. */
	WAITER_GRANTED,
};

struct front_waiter {
	TAILQ_ENTRY(front_waiter) link;
	struct front_waker waker;
	uint64_t ticket;
	uint64_t end_ms;
	uint64_t size;
	uint8_t kind;
	uint8_t state;
};

static_assert(sizeof(struct front_waiter) + sizeof(size_t) <= FRONT_WAITER_SIZE, "it is counted");

static inline struct front_waiter *head_of(const struct front_pools *pools, uint32_t kind)
{
	return TAILQ_FIRST(&pools->queues[kind].waiters);
}

static inline bool is_granted(struct front_waker waker, uint8_t kind)
{
	return waker.waiter && *waker.waiter && (*waker.waiter)->state == WAITER_GRANTED &&
	       (*waker.waiter)->kind == kind;
}

/* Queues the caller for 'size' bytes, or for time. One that waits already keeps its age. Returns
 * false if malloc() fails.
 */
bool front_waiter_enqueue(struct front_host *host, struct front_waker waker, uint8_t kind,
			  uint64_t size);

void front_waiter_wake(struct front_pools *pools, struct front_waiter *waiter,
		       enum waiter_state state);

#endif
