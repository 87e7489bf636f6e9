/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes a session's congestion window and its retransmission time-out, here called patience. It
 * reads no clock and does no I/O. It runs in the thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_PACE_H
#define DATAPLANE_CLIENT_CLIENT_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* Losses shrink the window no further than this, so that a later reply usually reveals the next
 * loss.
 */
#define CLIENT_WINDOW_MIN 4u
/* The wait for a reply is capped so that this many transmissions fit an operation's time-out. */
#define CLIENT_TRANSMISSIONS_MIN 3u

struct client_pace {
	/* The shortest wait for a reply is the handle's retry_interval_ms. */
	uint64_t patience_us_min;
	/* This caps the retransmission time-out that is derived from the round trip. */
	uint64_t patience_us_max;
	/* This is a moving average of the measured round-trip times. */
	uint64_t round_trip_us;
	uint64_t deviation_us;
	/* This many replies in a row came only after a retransmission, so their round-trip times
	 * are unknown.
	 */
	uint32_t late_in_row;

	/* This many datagrams may be in flight. */
	uint32_t window;
	uint32_t window_max;
	/* This many replies have come since the congestion window last changed. */
	uint32_t replies;
	uint64_t shrunk_us;
};

void client_pace_init(struct client_pace *pace, uint64_t retry_interval_us, uint64_t timeout_us,
		      uint32_t in_flight_max);

/* Resets the estimate of the round-trip time to 'round_trip_us'. */
void client_pace_assume(struct client_pace *pace, uint64_t round_trip_us);

/* Updates the round-trip estimate and the congestion window for a reply that came 'elapsed_us'
 * after the only transmission of its request.
 */
void client_pace_on_reply(struct client_pace *pace, uint64_t elapsed_us);

/* Notes a reply that came 'elapsed_us' after the last of several transmissions of its request. It
 * may answer any of them.
 */
void client_pace_on_late_reply(struct client_pace *pace, uint64_t elapsed_us);

/* Halves the congestion window for a lost request that was sent at 'sent_us', unless the window has
 * shrunk since that time.
 */
void client_pace_on_loss(struct client_pace *pace, uint64_t sent_us, uint64_t now_us);

/* Returns how long to wait for a reply after 'losses' time-outs. */
uint64_t client_pace_patience_us(const struct client_pace *pace, uint32_t losses);

#endif
