/* SPDX-License-Identifier: BSD-3-Clause */
/* The one housekeeping thread of a node: it waits for grace periods, and does what takes long. */
#ifndef STORAGE_GRACE_THREAD_H
#define STORAGE_GRACE_THREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/bell.h"
#include "storage/memory/reclaim.h"

/* Each turn: the housekeeping callback, then one grace period if somebody wants one, then a sleep.
 * Cores raise period->wanted, which it reads. With an open bell it rests after a turn without work or a ring, until the next ring.
 *
 * A full cache has room for only a few milliseconds of writes without a grace period, and the
 * kernel can hold up the callback for hundreds. So while the callback runs for more than 2 ms, a
 * second thread ends the grace periods. It sleeps otherwise. The callback must therefore not read
 * anything that a grace period frees.
 *
 * It is not an RCU reader itself. A reader that stops passing quiescent states blocks it, and with
 * it housekeeping and the freeing of memory, until that reader goes on. The control thread reports
 * workers that stand still.
 *
 * Thread safety: one thread starts and stops it.
 */
struct grace_thread;

struct grace_thread_options {
	/* Called each turn; may be NULL. True = there was work: call again without sleep. */
	bool (*housekeeping)(void *context);
	/* Returns how long the callback can wait for a ring; may be NULL. No rest lasts over 2 s. */
	uint64_t (*patience_ms)(void *context);
	void *context;
	/* Between turns: bounds the rate of grace periods. 0 = GRACE_SLEEP_US_DEFAULT. */
	uint32_t sleep_us;
	/* Rung by all who raise period->wanted or make work for the callback; may be NULL. Outlives the thread. */
	struct bell *bell;
};

#define GRACE_SLEEP_US_DEFAULT 1000u

/* 0, or -errno without memory, a thread or a descriptor. 'period' outlives it. It blocks all signals. */
int grace_thread_start(struct grace_thread **thread, struct grace_period *period,
		       const struct grace_thread_options *options);

/* Waits for the thread's turn to end, so readers must pass quiescent states, be offline or gone.
 * Accepts NULL.
 */
void grace_thread_stop(struct grace_thread *thread);

#endif
