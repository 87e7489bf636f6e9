/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds transmit queues that swallow frames: a driver may announce more queues than its card has. */
#ifndef DATAPLANE_NET_PORT_TRIAL_H
#define DATAPLANE_NET_PORT_TRIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/limits.h"

/* A queue is dead when the card has sent nothing in so many looks in which it alone was given frames. */
#define PORT_TRIAL_SILENT_LOOKS 10u
/* One that is never alone is believed after so many. */
#define PORT_TRIAL_LOOKS_MAX 50u

/* Some drivers add only the first 16 queues to the card's count (bnxt), so later queues are not tried. */
#define PORT_TRIAL_QUEUES_MAX 16u

/* What was counted up to now. */
struct port_trial_counts {
	uint64_t given[WORKER_COUNT_MAX]; /* frames, by queue */
	uint64_t sent;                    /* by the card, of all queues */
};

/* One queue after the other:
 *
 *	give it a frame -> look: the card has sent more than the other queues were given -> it works: the next one
 *	                         it has sent nothing, and no other queue was given any   -> it is silent: again, or dead
 *	                         others were given as many as were sent                  -> nobody can tell: again
 *
 * Frames of clients count as well. Thread safety: one thread.
 */
struct port_trial {
	uint16_t queues;
	uint16_t queue; /* under trial; = queues: it is over */
	uint16_t looks;
	uint16_t silent_looks;
	struct port_trial_counts last;
};

enum port_trial_verdict {
	PORT_TRIAL_GOES_ON, /* give queue 'queue' a frame, and look again */
	PORT_TRIAL_PASSED,
	PORT_TRIAL_FAILED, /* queue 'queue' is dead, and so are those behind it */
};

/* Begins with the present counts. */
void port_trial_start(struct port_trial *trial, uint16_t queues,
		      const struct port_trial_counts *counts);

/* Pure. After PASSED and FAILED it says the same again. */
enum port_trial_verdict port_trial_look(struct port_trial *trial,
					const struct port_trial_counts *counts);

#endif
