/* SPDX-License-Identifier: BSD-3-Clause */
/* Pacing of one session: the measured round trip, and the window that loss shrinks. Pure. */
#ifndef DATAPLANE_CLIENT_CLIENT_PACE_H
#define DATAPLANE_CLIENT_CLIENT_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* Loss leaves so many datagrams in flight: enough that a later reply usually reveals the next loss. */
#define CLIENT_WINDOW_MIN 4u

struct client_pace {
	uint64_t patience_us_min; /* retry_interval_ms */
	uint64_t patience_us_max; /* however long the round trip is */
	uint64_t round_trip_us;   /* smoothed */
	uint64_t deviation_us;
	uint32_t late_in_row; /* replies that came only after a time-out, and so measured nothing */

	uint32_t window; /* datagrams that may be in flight */
	uint32_t window_max;
	uint32_t replies; /* since the window changed */
	uint64_t shrunk_us;
};

void client_pace_init(struct client_pace *pace, uint64_t retry_interval_us, uint64_t timeout_us,
		      uint32_t in_flight_max);

/* Starts the estimate again from one round trip. */
void client_pace_assume(struct client_pace *pace, uint64_t round_trip_us);

/* A reply came 'elapsed_us' after the only transmission of its request. */
void client_pace_on_reply(struct client_pace *pace, uint64_t elapsed_us);

/* A reply ended a silence, 'elapsed_us' after the last of several transmissions. It may answer any of them. */
void client_pace_on_late_reply(struct client_pace *pace, uint64_t elapsed_us);

/* A request that was sent at 'sent_us' is lost. The losses of one flight halve the window once. */
void client_pace_on_loss(struct client_pace *pace, uint64_t sent_us, uint64_t now_us);

/* How long to wait for a reply after 'losses' waits in vain. */
uint64_t client_pace_patience_us(const struct client_pace *pace, uint32_t losses);

#endif
