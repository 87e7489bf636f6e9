/* SPDX-License-Identifier: BSD-3-Clause */
/* How a thread copies in idle time: after each batch it offers its CPU to whoever else wants it. */
#ifndef CONTROLPLANE_UTIL_GIVE_WAY_H
#define CONTROLPLANE_UTIL_GIVE_WAY_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_move_share.h"

/* An offer that nobody takes costs one system call. Beside threads that never sleep, each offer would cost a whole turn of the scheduler. So
 * the thread earns time while it is away, as a busy worker does (MOVE_TICKS_PER_EARNED), and makes its next offer when it has used that.
 * Only its own CPU time counts as used, because on a busy CPU the time by the clock passes before the thread runs.
 */
/* A longer absence earns no more: the machine stalled. */
#define GIVE_WAY_ABSENCE_US_MAX 10000u

/* One offer gives another thread one turn of the scheduler, which is little more than a batch takes. So the thread repeats its offer as
 * long as it is taken. An offer that ends within the first time was not taken, and messages should not wait longer than the second.
 */
#define GIVE_WAY_UNTAKEN_US 50u
#define GIVE_WAY_REPEAT_US_MAX 5000u

/* All zero at the start. Thread safety: none. */
struct give_way {
	/* The next offer is due when the thread has used so much CPU time. */
	uint64_t due_cpu_us;
};

static inline bool give_way_is_due(const struct give_way *way, uint64_t cpu_us)
{
	return cpu_us >= way->due_cpu_us;
}

/* Whether to offer the CPU again. The first offer was made at 'left_us', and the last one lasted from 'offered_us' to 'back_us'. */
static inline bool give_way_goes_on(uint64_t left_us, uint64_t offered_us, uint64_t back_us)
{
	return back_us - offered_us > GIVE_WAY_UNTAKEN_US &&
	       back_us - left_us < GIVE_WAY_REPEAT_US_MAX;
}

/* Notes that the thread was away for 'away_us' after it had used 'cpu_us' of CPU time. */
static inline void give_way_note(struct give_way *way, uint64_t cpu_us, uint64_t away_us)
{
	way->due_cpu_us = cpu_us + MIN(away_us, GIVE_WAY_ABSENCE_US_MAX) / MOVE_TICKS_PER_EARNED;
}

/* Offers the calling thread's CPU to others, if that is due. */
void give_way_offer(struct give_way *way);

#endif
