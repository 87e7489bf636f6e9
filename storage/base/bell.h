/* SPDX-License-Identifier: BSD-3-Clause */
/* Wakes a thread that sleeps, and costs no system call while it is awake. */
#ifndef STORAGE_BELL_H
#define STORAGE_BELL_H

#include <stdbool.h>
#include <stdint.h>

/*      who has work for it             the sleeper
 *      publishes the work              looks for work, and finds none
 *      bell_ring()                     if (bell_begin_sleep()) waits until 'fd' is readable
 *                                      bell_reset(), and from the top
 *
 * No work is missed. A ring before bell_reset() is followed by a look that sees its work: both have a full fence. A later one makes
 * bell_begin_sleep() fail, or finds the thread asleep and writes to 'fd'. While the sleeper is busy its bell stays rung, and others only read it.
 *
 * Thread safety: any thread rings. One thread sleeps. Opened and closed while nobody else uses it.
 */
struct bell {
	_Alignas(64) uint32_t state; /* enum bell_state; naturally atomic */
	bool is_open;                /* false: its thread never sleeps, and a ring does nothing */
	int fd;                      /* an eventfd */
};

enum bell_state {
	BELL_QUIET,
	BELL_RUNG,
	BELL_ASLEEP,
};

/* 0 or -errno. */
int bell_open(struct bell *bell);
/* Accepts one that is all zeros. */
void bell_close(struct bell *bell);

/* For bell_ring(). */
void bell_ring_open(struct bell *bell);

static inline void bell_ring(struct bell *bell)
{
	if (bell->is_open)
		bell_ring_open(bell);
}

/* False: it was rung since bell_reset(), so the thread must not sleep. */
bool bell_begin_sleep(struct bell *bell);

/* After 'fd' was found readable, so that it is not any more. */
void bell_read(const struct bell *bell);

/* The thread looks for work next. Returns whether the bell was rung. */
bool bell_reset(struct bell *bell);

/* This replaces bell_reset() and bell_begin_sleep() for a thread whose event loop always watches
 * 'fd'. The thread looks for work next, and the first ring from now on makes 'fd' readable.
 */
void bell_arm(struct bell *bell);

#endif
