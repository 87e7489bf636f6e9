/* SPDX-License-Identifier: BSD-3-Clause */
/* Adjusts how many requests a session leaves at its node, by the node's delay and its refusals. */
#include "dataplane/client/client_overload.h"

/* Queues may delay a read by the time-out divided by this. A write may take twice that delay,
 * because it also waits in the queue of its replica.
 */
#define DELAY_SHARE 16u
/* Callers with less patience count as if they had this much. Ordinary jitter would otherwise look like a queue, and lower the limit for all callers. */
#define PATIENCE_US_MIN 16000u
/* A delay within so many deviations of the round trip is the path's jitter, and no queue. A queue also
 * varies, so that holds only up to a fixed time and a share of the callers' patience, and the limit
 * does not grow meanwhile.
 */
#define JITTER_DEVIATIONS 8u
#define JITTER_US_MAX 30000u
#define JITTER_SHARE 4u
/* In each round, the base of a delayed single request rises by the delay divided by this. */
#define BASE_SHARE 16u
/* With a limit of 1, an operation needs time for this many further delays. */
#define CROWD_DELAYS 8u
#define DOUBLINGS_MAX 3u

void client_overload_init(struct client_overload *overload, uint64_t timeout_us,
			  uint32_t in_flight_max)
{
	const struct client_round_trip unknown = { .shortest_us = UINT64_MAX,
						   .base_us = UINT64_MAX };

	*overload = (struct client_overload){ .timeout_us = timeout_us,
					      .reads = unknown,
					      .writes = unknown,
					      .limit = in_flight_max,
					      .limit_max = in_flight_max };
}

static void halve(struct client_overload *overload, uint32_t outstanding)
{
	overload->limit = MAX(MIN(overload->limit, outstanding) / 2, 1);
}

/* Adds time for further delays if the limit is low. A delay beside few requests of this session is
 * a queue of other clients, which varies much and may overflow.
 */
static uint64_t expected_us_of(const struct client_overload *overload,
			       const struct client_round_trip *trip)
{
	const uint64_t usual_us = trip->duration.usual_us;

	if (!client_overload_sees_queue(overload) || usual_us <= trip->shortest_us)
		return usual_us;
	return usual_us + (usual_us - trip->shortest_us) * (CROWD_DELAYS / overload->limit);
}

static uint64_t patience_us_of(const struct client_overload *overload,
			       const struct client_sample *sample)
{
	return MAX(overload->timeout_us - sample->early_us,
		   MIN(overload->timeout_us, PATIENCE_US_MIN));
}

static uint64_t delay_us_max_of(const struct client_overload *overload,
				const struct client_sample *sample)
{
	return patience_us_of(overload, sample) / DELAY_SHARE << sample->has_write;
}

static uint64_t jitter_us_of(const struct client_overload *overload,
			     const struct client_sample *sample)
{
	return MIN(MIN(JITTER_DEVIATIONS * sample->deviation_us, JITTER_US_MAX),
		   patience_us_of(overload, sample) / JITTER_SHARE);
}

static void adjust_limit(struct client_overload *overload, struct client_round_trip *trip,
			 const struct client_sample *reply)
{
	const uint64_t delay_us_max = delay_us_max_of(overload, reply);
	const uint64_t queue_us_min = MAX(delay_us_max, jitter_us_of(overload, reply));
	const uint64_t due_us = reply->first_sent_us + trip->base_us;
	const uint64_t delay_us = MAX(reply->missing_us, due_us) - due_us;

	if (delay_us <= delay_us_max / 2) {
		if (overload->limit < overload->limit_max &&
		    reply->now_us >= overload->held_until_us)
			overload->limit++;
		return;
	}
	if (delay_us > queue_us_min && trip->duration.usual_us > trip->base_us + queue_us_min) {
		halve(overload, reply->outstanding);
		/* Reads end their rounds sooner, and would undo this before writes show its effect. */
		if (reply->has_write)
			overload->held_until_us = reply->now_us + 2 * trip->duration.usual_us;
	}
	if (overload->limit == 1)
		trip->base_us += delay_us / BASE_SHARE;
}

void client_overload_end_round(struct client_overload *overload, const struct client_sample *reply)
{
	struct client_round_trip *trip = reply->has_write ? &overload->writes : &overload->reads;
	const struct client_round_trip *other =
		reply->has_write ? &overload->reads : &overload->writes;

	trip->shortest_us = MIN(trip->shortest_us, trip->duration.last_us);
	trip->base_us = MIN(trip->base_us, trip->duration.last_us);
	adjust_limit(overload, trip, reply);
	overload->expected_us = expected_us_of(overload, trip);
	if (reply->now_us < other->duration.round_began_us + overload->timeout_us)
		overload->expected_us = MAX(overload->expected_us, expected_us_of(overload, other));
}

void client_overload_on_refused(struct client_overload *overload, uint64_t sent_us, uint64_t now_us,
				uint32_t outstanding)
{
	if (outstanding < overload->limit || sent_us < overload->backed_off_us)
		return;
	overload->backed_off_us = now_us;
	if (overload->limit > 1)
		halve(overload, outstanding);
	else if (overload->doublings < DOUBLINGS_MAX)
		overload->doublings++;
}

/* While other requests are served, their samples decide. A few callers that wait for less than a
 * round trip then do not slow down the others. Only stale replies tell a queue from a node that is
 * paused or cut off, which may get all requests at once when it is back.
 */
void client_overload_on_given_up(struct client_overload *overload,
				 const struct client_sample *request)
{
	if (request->first_sent_us < MAX(overload->served_us, overload->backed_off_us) ||
	    overload->stale_us <= request->first_sent_us ||
	    request->missing_us <= request->first_sent_us + delay_us_max_of(overload, request))
		return;
	overload->backed_off_us = request->now_us;
	halve(overload, overload->limit);
}

uint64_t client_overload_pause_us(const struct client_overload *overload, uint64_t pause_us,
				  uint64_t left_us)
{
	return MAX(pause_us, MIN(pause_us << overload->doublings, left_us / 2));
}
