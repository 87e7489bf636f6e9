/* SPDX-License-Identifier: BSD-3-Clause */
/* How a thread copies in idle time: after each batch it offers its CPU to whoever else wants it. */
#ifndef CONTROLPLANE_MIGRATION_GIVE_WAY_H
#define CONTROLPLANE_MIGRATION_GIVE_WAY_H

#include <stdbool.h>
#include <stdint.h>

/* An offer that nobody takes costs one system call. Beside threads that never sleep, each offer would cost a whole turn of the scheduler. So
 * after it was away, the thread works for a part of that time before its next offer, and keeps this share of the CPU.
 */
#define GIVE_WAY_FLOOR_PERCENT 5u
/* A longer absence earns no more: the machine stalled. */
#define GIVE_WAY_ABSENCE_US_MAX 10000u

/* One offer gives another thread one turn of the scheduler, which is little more than a batch takes. So the thread repeats its offer as
 * long as it is taken. An offer that ends within the first time was not taken, and messages should not wait longer than the second.
 */
#define GIVE_WAY_UNTAKEN_US 50u
#define GIVE_WAY_REPEAT_US_MAX 5000u

/* All zero at the start. Thread safety: none. */
struct give_way {
	uint64_t due_us;
};

static inline bool give_way_is_due(const struct give_way *way, uint64_t now_us)
{
	return now_us >= way->due_us;
}

/* Whether to offer the CPU again. The first offer was made at 'left_us', and the last one lasted from 'offered_us' to 'back_us'. */
static inline bool give_way_goes_on(uint64_t left_us, uint64_t offered_us, uint64_t back_us)
{
	return back_us - offered_us > GIVE_WAY_UNTAKEN_US &&
	       back_us - left_us < GIVE_WAY_REPEAT_US_MAX;
}

/* The first offer was made at 'left_us', and the thread had its CPU back at 'back_us'. */
static inline void give_way_note(struct give_way *way, uint64_t left_us, uint64_t back_us)
{
	uint64_t away_us = back_us - left_us;

	if (away_us > GIVE_WAY_ABSENCE_US_MAX)
		away_us = GIVE_WAY_ABSENCE_US_MAX;
	way->due_us = back_us + away_us * GIVE_WAY_FLOOR_PERCENT / (100 - GIVE_WAY_FLOOR_PERCENT);
}

/* Offers the calling thread's CPU to others, if that is due. */
void give_way_offer(struct give_way *way);

#endif
