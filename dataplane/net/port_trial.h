/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds transmit queues that swallow frames: a driver may announce more queues than its card has.
 */
#ifndef DATAPLANE_NET_PORT_TRIAL_H
#define DATAPLANE_NET_PORT_TRIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/limits.h"

/* A queue is dead after this many checks in which only it was given frames and the card sent none.
 */
#define PORT_TRIAL_SILENT_LOOKS 10u
/* A queue is assumed to work after this many checks without a clear result. */
#define PORT_TRIAL_LOOKS_MAX 50u

/* Some drivers add only the first 16 queues to the card's count (bnxt), so later queues are not
 * tried.
 */
#define PORT_TRIAL_QUEUES_MAX 16u

/* These are running totals of the frames that a card was given to send, and has sent. */
struct port_trial_counts {
	/* Each transmit queue was given this many frames. */
	uint64_t given[WORKER_COUNT_MAX];
	/* The card has sent this many frames from all queues together. */
	uint64_t sent;
};

/* This tests a card's transmit queues one by one, by giving each frames. A queue works if the card
 * sends more than the other queues were given. It is dead if the card repeatedly sends nothing
 * while only this queue gets frames. Frames for clients count as well. One thread uses it.
 */
struct port_trial {
	uint16_t queues;
	/* This queue is being tested. It equals 'queues' once all have passed. */
	uint16_t queue;
	uint16_t looks;
	uint16_t silent_looks;
	struct port_trial_counts last;
};

enum [[nodiscard]] port_trial_verdict {
	/* The caller must send a frame on trial->queue, and call port_trial_look() again. */
	PORT_TRIAL_GOES_ON,
	PORT_TRIAL_PASSED,
	/* The transmit queue trial->queue sends nothing, and later queues count as dead too. */
	PORT_TRIAL_FAILED,
};

/* Begins a test of 'queues' transmit queues, with the present counts of frames as its baseline. */
void port_trial_start(struct port_trial *trial, uint16_t queues,
		      const struct port_trial_counts *counts);

/* Judges the transmit queue under test by the new counts of frames. Returns GOES_ON until all
 * queues have PASSED or one has FAILED, and that verdict from then on.
 */
enum port_trial_verdict port_trial_look(struct port_trial *trial,
					const struct port_trial_counts *counts);

#endif
