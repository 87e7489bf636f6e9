/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the queues in which commands wait for memory or time. A waiter keeps its age and its
 * deadline when it changes its queue.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_waiter.h"

#include <stdlib.h>

void front_pools_init(struct front_pools *pools)
{
	TAILQ_INIT(&pools->woken);
	for (uint32_t kind = 0; kind < FRONT_KINDS; kind++)
		TAILQ_INIT(&pools->queues[kind].waiters);
}

static void unlist(struct front_pools *pools, struct front_waiter *waiter)
{
	struct front_queue *queue = &pools->queues[waiter->kind];

	if (waiter->state == WAITER_QUEUED) {
		TAILQ_REMOVE(&queue->waiters, waiter, link);
		pools->wanted -= waiter->size;
		return;
	}
	TAILQ_REMOVE(&pools->woken, waiter, link);
	if (waiter->state == WAITER_GRANTED) {
		queue->promised -= waiter->size;
		pools->promised -= waiter->size;
	}
}

static void insert_by_age(struct front_waiters *waiters, struct front_waiter *waiter)
{
	struct front_waiter *other = TAILQ_LAST(waiters, front_waiters);

	if (!other || other->ticket < waiter->ticket) {
		TAILQ_INSERT_TAIL(waiters, waiter, link);
		return;
	}
	for (other = TAILQ_FIRST(waiters); other->ticket < waiter->ticket;)
		other = TAILQ_NEXT(other, link);
	TAILQ_INSERT_BEFORE(other, waiter, link);
}

bool front_waiter_enqueue(struct front_host *host, struct front_waker waker, uint8_t kind,
			  uint64_t size)
{
	struct front_pools *pools = &host->pools;
	struct front_waiter *waiter = *waker.waiter;

	if (waiter && waiter->state == WAITER_QUEUED && waiter->kind == kind &&
	    waiter->size == size)
		return true;
	if (waiter) {
		unlist(pools, waiter);
	} else {
		*waker.waiter = waiter = malloc(sizeof(*waiter));
		if (!waiter)
			return false;
		waiter->waker = waker;
		waiter->ticket = ++pools->tickets;
		waiter->end_ms = host->core->now_ms + PROXY_DEADLINE_MS;
		pools->waiter_count++;
	}
	waiter->kind = kind;
	waiter->size = size;
	waiter->state = WAITER_QUEUED;
	insert_by_age(&pools->queues[kind].waiters, waiter);
	pools->wanted += size;
	pools->is_busy = true;
	return true;
}

void front_waiter_wake(struct front_pools *pools, struct front_waiter *waiter,
		       enum waiter_state state)
{
	assert(waiter->state == WAITER_QUEUED && state != WAITER_QUEUED);
	unlist(pools, waiter);
	waiter->state = (uint8_t)state;
	TAILQ_INSERT_TAIL(&pools->woken, waiter, link);
	if (state == WAITER_GRANTED) {
		pools->queues[waiter->kind].promised += waiter->size;
		pools->promised += waiter->size;
	}
	waiter->waker.wake(waiter->waker.context);
}

void front_waiter_cancel(struct front_host *host, struct front_waiter **waiter)
{
	if (!waiter || !*waiter)
		return;
	unlist(&host->pools, *waiter);
	host->pools.waiter_count--;
	free(*waiter);
	*waiter = NULL;
}

static void wake_session(void *context)
{
	struct front_session *session = context;

	session->host->ready(session);
}

struct front_waker front_waker_of_slot(struct front_session *session)
{
	return (struct front_waker){ &session->waiter, wake_session, session };
}

/* Returns the waker with which the session's next command queues for memory or time. A session that
 * has reply slots does not queue, because their answers will wake it.
 */
struct front_waker front_waker_of_command(struct front_session *session)
{
	return session->first ? FRONT_NO_WAKER : front_waker_of_slot(session);
}

void front_waiters_drop_woken(struct front_host *host)
{
	while (!TAILQ_EMPTY(&host->pools.woken)) {
		const struct front_waker waker = TAILQ_FIRST(&host->pools.woken)->waker;

		front_waiter_cancel(host, waker.waiter);
		waker.wake(waker.context);
	}
}
