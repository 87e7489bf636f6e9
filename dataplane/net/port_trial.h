/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds transmit queues that swallow frames: a driver may announce more queues than its card has.
 */
#ifndef DATAPLANE_NET_PORT_TRIAL_H
#define DATAPLANE_NET_PORT_TRIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/limits.h"

/* A queue is dead after this many checks in which only it was given frames and the card sent none.
 */
#define PORT_TRIAL_SILENT_LOOKS 10u
/* A queue is assumed to work after this many checks without a clear result. */
#define PORT_TRIAL_LOOKS_MAX 50u

/* Some drivers add only the first 16 queues to the card's count (bnxt), so later queues are not
 * tried.
 */
#define PORT_TRIAL_QUEUES_MAX 16u

/* These are running totals of frames. */
struct port_trial_counts {
	/* Each transmit queue was given this many frames. */
	uint64_t given[WORKER_COUNT_MAX];
	/* The card has sent this many frames from all queues together. */
	uint64_t sent;
};

/* One queue after the other:
 *
 *      give it a frame -> look: the card has sent more than the other queues were given
 *                                 -> it works: the next one
 *                               it has sent nothing, and no other queue was given any
 *                                 -> it is silent: again, or dead
 *                               others were given as many as were sent
 *                                 -> nobody can tell: again
 *
 * Frames of clients count as well. Thread safety: one thread.
 */
struct port_trial {
	uint16_t queues;
	/* This queue is being tested. It equals 'queues' once all have passed. */
	uint16_t queue;
	uint16_t looks;
	uint16_t silent_looks;
	struct port_trial_counts last;
};

enum port_trial_verdict {
	/* The caller must give queue 'queue' a frame, and look again. */
	PORT_TRIAL_GOES_ON,
	PORT_TRIAL_PASSED,
	/* Queue 'queue' is dead, and so are those behind it. */
	PORT_TRIAL_FAILED,
};

/* Begins with the present counts. */
void port_trial_start(struct port_trial *trial, uint16_t queues,
		      const struct port_trial_counts *counts);

/* Judges the tested queue by the new counts. After PASSED or FAILED, every call returns the same.
 */
enum port_trial_verdict port_trial_look(struct port_trial *trial,
					const struct port_trial_counts *counts);

#endif
