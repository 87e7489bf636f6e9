/* SPDX-License-Identifier: BSD-3-Clause */
/* Moments to come, as the C library's waiting functions take them. */
#ifndef CONTROLPLANE_UTIL_DEADLINE_H
#define CONTROLPLANE_UTIL_DEADLINE_H

#include <stdint.h>
#include <time.h>

/* The moment in 'ms', of CLOCK_MONOTONIC. */
static inline struct timespec deadline_after_ms(uint32_t ms)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	time.tv_sec += ms / 1000;
	time.tv_nsec += ms % 1000 * 1000000;
	if (time.tv_nsec >= 1000000000) {
		time.tv_sec++;
		time.tv_nsec -= 1000000000;
	}
	return time;
}

/* Returns the next multiple of the interval. Timers that are set so share their wake-ups. */
static inline uint64_t deadline_next_beat_ms(uint64_t now_ms, uint32_t interval_ms)
{
	return now_ms - now_ms % interval_ms + interval_ms;
}

/* Milliseconds until 'deadline', 0 when it is over. */
static inline int deadline_ms_left(const struct timespec *deadline)
{
	struct timespec now;
	int64_t ms;

	clock_gettime(CLOCK_MONOTONIC, &now);
	ms = (deadline->tv_sec - now.tv_sec) * 1000 + (deadline->tv_nsec - now.tv_nsec) / 1000000;
	return ms > 0 ? (int)ms : 0;
}

#endif
