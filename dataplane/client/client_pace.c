/* SPDX-License-Identifier: BSD-3-Clause */
/* Estimates a session's round trip and adjusts its congestion window, much as TCP does. */
#include "dataplane/client/client_pace.h"

#include <sys/param.h>

/* The retransmission time-out doubles with each loss, up to 2^3 retry intervals. */
#define DOUBLINGS_MAX 3u

void client_pace_init(struct client_pace *pace, uint64_t retry_interval_us, uint64_t timeout_us,
		      uint32_t in_flight_max)
{
	*pace = (struct client_pace){
		.patience_us_min = retry_interval_us,
		.patience_us_max = timeout_us / CLIENT_TRANSMISSIONS_MIN,
		.window = in_flight_max,
		.window_max = in_flight_max,
	};
}

void client_pace_assume(struct client_pace *pace, uint64_t round_trip_us)
{
	pace->round_trip_us = round_trip_us;
	pace->deviation_us = round_trip_us / 4;
	pace->late_in_row = 0;
}

/* Adds a sample to the round-trip estimate. The sample is capped, so that one pause of the caller
 * or the node does not delay later retransmissions much.
 */
static void measure(struct client_pace *pace, uint64_t elapsed_us)
{
	uint64_t sample_us = MIN(elapsed_us, 2 * client_pace_patience_us(pace, 0));
	uint64_t distance_us =
		MAX(sample_us, pace->round_trip_us) - MIN(sample_us, pace->round_trip_us);

	pace->deviation_us = (3 * pace->deviation_us + distance_us) / 4;
	pace->round_trip_us = (7 * pace->round_trip_us + sample_us) / 8;
}

void client_pace_on_reply(struct client_pace *pace, uint64_t elapsed_us)
{
	measure(pace, elapsed_us);
	pace->late_in_row = 0;
	if (pace->window < pace->window_max && ++pace->replies >= pace->window) {
		pace->window++;
		pace->replies = 0;
	}
}

void client_pace_on_late_reply(struct client_pace *pace, uint64_t elapsed_us)
{
	/* The time since the last transmission is only a lower bound of the round trip. */
	if (elapsed_us > pace->round_trip_us)
		measure(pace, elapsed_us);
	pace->late_in_row++;
}

void client_pace_on_loss(struct client_pace *pace, uint64_t sent_us, uint64_t now_us)
{
	if (sent_us < pace->shrunk_us)
		return;
	pace->window = MIN(MAX(pace->window / 2, CLIENT_WINDOW_MIN), pace->window_max);
	pace->replies = 0;
	pace->shrunk_us = now_us;
}

/* Returns the retransmission time-out. One reply after a time-out suggests a loss, but several in a
 * row may mean that the round trip has grown. The first wait of a request then grows until the
 * round trip can be measured again. Later waits do not grow with it, to leave time for
 * retransmissions.
 */
uint64_t client_pace_patience_us(const struct client_pace *pace, uint32_t losses)
{
	uint64_t doubled_us = pace->patience_us_min << MIN(losses, DOUBLINGS_MAX);
	uint64_t measured_us =
		pace->round_trip_us + MAX(4 * pace->deviation_us, pace->round_trip_us / 4);

	if (losses == 0)
		measured_us = MAX(measured_us, doubled_us)
			      << MIN(pace->late_in_row / 2, DOUBLINGS_MAX + 1);
	return MAX(MIN(measured_us, pace->patience_us_max), doubled_us);
}
