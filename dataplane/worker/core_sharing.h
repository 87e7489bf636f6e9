/* SPDX-License-Identifier: BSD-3-Clause */
/* How a worker shares its CPU while its partitions move and requests come. */
#ifndef DATAPLANE_WORKER_CORE_SHARING_H
#define DATAPLANE_WORKER_CORE_SHARING_H

#include <stdbool.h>
#include <stdint.h>

/* Threads that copy need the CPU then. So the worker does not poll: it sleeps after each turn without a packet, also between the slices of
 * a copy. In return it is urgent: it gets the CPU as soon as it wakes up. A worker that is too busy to sleep is not urgent, or it would
 * starve the others.
 *
 * All zero at the start. Thread safety: none.
 */
struct core_sharing {
	bool is_on;
	bool is_urgent;
	uint64_t moving_until_ms;
	uint64_t asked_until_ms;
	uint64_t requests;
	uint64_t period_ms; /* when the present period began */
	uint64_t slept_ns;  /* in it; the worker adds to this */
};

#define CORE_SHARING_SLEEP_NS 100000u
/* Sharing goes on for so long after a move, for the data that is dropped and the next partition; and so long after a request. */
#define CORE_SHARING_AFTER_MOVE_MS 200u
#define CORE_SHARING_AFTER_REQUEST_MS 1000u
/* A worker is urgent for one period when it slept for a quarter of the period before. */
#define CORE_SHARING_PERIOD_MS 10u

/* After each turn. 'requests' is how many the worker has had since its start. */
void core_sharing_step(struct core_sharing *sharing, uint64_t now_ms, bool is_moving,
		       uint64_t requests);

#endif
