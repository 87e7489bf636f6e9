/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides what a handle sends to a node that cannot serve all of it, so that an overload costs only
 * the excess. It reads no clock and does no I/O. It runs in the thread that uses the handle.
 *
 * In a long queue the oldest operation has the least time left. If it were always sent first, it
 * would expire in flight, and the node would work only for callers that have given up. So:
 *
 *      time left                                   the operation
 *      what it needs, and a quarter of a time-out  is timely, and is sent in its order
 *      what it needs                               is late, and is sent when no timely one waits
 *      less                                        is hopeless, and is not sent
 *
 * An operation needs a little more than the measured round trip, and at most half of the time-out,
 * so a new one is always timely. A late one keeps its deadline. It thus waits through a failover,
 * and a batch that fits its time-out is sent whole. If a caller has said that it gives up earlier,
 * all of this counts its shorter time in place of the time-out.
 *
 * Many handles together could still build a long queue at the node, where nothing can be taken
 * back. So each session also limits its unanswered requests, by the node's delay, by its
 * refusals, and by requests that are given up.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_OVERLOAD_H
#define DATAPLANE_CLIENT_CLIENT_OVERLOAD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

/* These margins count eighths of the time-out. */
enum client_margin {
	CLIENT_MARGIN_LATE,
	/* Late operations that a busy node had no room for are the excess of an overload. With this
	 * margin, the end of an overload leaves no write in doubt.
	 */
	CLIENT_MARGIN_EXCESS,
	CLIENT_MARGIN_TIMELY,
};

/* A handle remembers an excess for one time-out. A new partition map may send those operations to
 * other sessions, which have measured no delay yet, and get them from all handles at once.
 */
struct client_excess {
	uint64_t until_us;
	/* The overloaded session has expected a request to take this long. */
	uint64_t expected_us;
};

/* A round lasts at least this long, so that most blocking calls take no sample. */
#define CLIENT_ROUND_US_MIN 1000u

/* Measures how long requests or transfers take, including their repetitions. It takes one sample in
 * each round, which ends when something that began in it has ended. A pause of the node or of the
 * caller lengthens only one round, so the shorter of the last two counts.
 */
struct client_duration {
	uint64_t round_began_us;
	uint64_t last_us;
	/* This is the shorter of the last two samples. */
	uint64_t usual_us;
};

/* Notes that something has taken from 'began_us' to 'now_us'. Returns whether that ends a round. */
static inline bool client_duration_note(struct client_duration *duration, uint64_t began_us,
					uint64_t now_us)
{
	if (began_us < duration->round_began_us)
		return false;
	duration->usual_us = MIN(duration->last_us, now_us - began_us);
	duration->last_us = now_us - began_us;
	duration->round_began_us = MAX(now_us, began_us + CLIENT_ROUND_US_MIN);
	return true;
}

/* This says how much time an operation must have left: what it needs, and a margin. */
struct client_demand {
	/* A request or a transfer is expected to take this long. */
	uint64_t expected_us;
	enum client_margin margin;
};

/* Returns that time for an operation whose caller waits 'patience_us' in all. */
static inline uint64_t client_demand_us(struct client_demand demand, uint64_t patience_us)
{
	return MIN(demand.expected_us + demand.expected_us / 4, patience_us / 2) +
	       patience_us / 8 * demand.margin;
}

struct client_round_trip {
	struct client_duration duration;
	uint64_t shortest_us;
	/* This counts as the round trip without a queue. It is the shortest one, but rises slowly
	 * while even a single request is delayed, because the path may have become longer.
	 */
	uint64_t base_us;
};

/* This is a session's view of its node's load. The congestion window of client_pace.h counts only
 * datagrams on the network, and shrinks only when a buffer has overflowed.
 */
struct client_overload {
	uint64_t timeout_us;
	/* Requests with a write are measured apart, because they also wait for a replica. */
	struct client_round_trip reads;
	struct client_round_trip writes;
	/* A request that is sent now is expected to take this long. */
	uint64_t expected_us;
	/* After slow writes, the limit does not grow before this time. */
	uint64_t held_until_us;
	/* The session last backed off for a refused or a given-up request at this time. */
	uint64_t backed_off_us;
	/* The last reply that was no refusal came at this time. */
	uint64_t served_us;
	/* The last reply for which no request waited came at this time. The session sets it. */
	uint64_t stale_us;
	/* This many requests may be unanswered, including those that the node has put off. */
	uint32_t limit;
	uint32_t limit_max;
	/* A pause after RETRY is doubled this many times. */
	uint32_t doublings;
};

/* A limit below its maximum shows that the node has a queue. */
static inline bool client_overload_sees_queue(const struct client_overload *overload)
{
	return overload->limit < overload->limit_max;
}

void client_overload_init(struct client_overload *overload, uint64_t timeout_us,
			  uint32_t in_flight_max);

/* This describes a request that has been served, or that its callers have given up. */
struct client_sample {
	bool has_write;
	/* This counts the session's unanswered requests, including this one. */
	uint32_t outstanding;
	uint64_t first_sent_us;
	/* The reply has arrived between these times. Only the delay until the first one counts
	 * against the node, because the caller may have been busy since.
	 */
	uint64_t missing_us;
	uint64_t now_us;
	/* The request's callers give up this long before the time-out. */
	uint32_t early_us;
	/* The session's round trips differ from their average by so much. */
	uint64_t deviation_us;
};

/* Adjusts the limit to a new sample. Only client_overload_on_served() calls it. */
void client_overload_end_round(struct client_overload *overload, const struct client_sample *reply);

/* Measures the round trip by a reply, and adjusts the limit once in each round. */
static inline void client_overload_on_served(struct client_overload *overload,
					     const struct client_sample *reply)
{
	struct client_round_trip *trip = reply->has_write ? &overload->writes : &overload->reads;

	overload->doublings = 0;
	overload->served_us = reply->now_us;
	if (client_duration_note(&trip->duration, reply->first_sent_us, reply->now_us))
		client_overload_end_round(overload, reply);
}

/* Backs off because a whole request, last sent at 'sent_us', got RETRY. A session that does not use
 * up its limit is not the cause, and keeps its pace.
 */
void client_overload_on_refused(struct client_overload *overload, uint64_t sent_us, uint64_t now_us,
				uint32_t outstanding);

/* Backs off because the last caller of an unanswered request has given up. Such a request frees its
 * place although it may still be queued, and its reply will be no sample. A queue that is longer
 * than the callers wait would therefore never shrink.
 */
void client_overload_on_given_up(struct client_overload *overload,
				 const struct client_sample *request);

/* Lengthens 'pause_us' after repeated refusals, but to no more than half of the time that is left.
 */
uint64_t client_overload_pause_us(const struct client_overload *overload, uint64_t pause_us,
				  uint64_t left_us);

#endif
