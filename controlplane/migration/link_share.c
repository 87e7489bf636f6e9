/* SPDX-License-Identifier: BSD-3-Clause */
/* Measures the rate of arriving copies in rounds, and books the total rate in small portions. */
#include "controlplane/migration/link_share.h"

#include <assert.h>
#include <sys/param.h>

#include "controlplane/migration/sync/migration.h"

/* A round lasts at least so long, and until twice the window has arrived, so that each busy pipe
 * has received bytes in it. The upper limit lets a window that is much too large shrink soon.
 */
#define ROUND_MS_MIN 10u
#define ROUND_MS_MAX 200u
/* Until the first round ends, the link is taken to carry 1 Gbit/s. */
#define FIRST_BYTES_PER_MS 125000u
/* After this time without copies their queue is empty, so round trips are measured anew. */
#define PAUSE_MS 2000u
/* A flow books as many bytes at once as the total rate allows in this time. */
#define PORTION_MS 4u

/* ---- the window ---- */

/* A new connection measures its round trip through the queue of the others. If that counted, the
 * window and the queue would enlarge each other. So the shortest one of each source is kept.
 */
static uint32_t shortest_round_trip(struct link_share *link, uint64_t node, uint32_t round_trip_us)
{
	for (uint32_t i = 0; i < link->source_count; i++) {
		struct link_source *source = &link->sources[i];

		if (source->node == node) {
			source->round_trip_us = MIN(source->round_trip_us, round_trip_us);
			return source->round_trip_us;
		}
	}
	if (link->source_count == LINK_SOURCE_COUNT_MAX)
		link->source_count = 0;
	link->sources[link->source_count++] = (struct link_source){ node, round_trip_us };
	return round_trip_us;
}

static void begin_round(struct link_share *link, uint64_t now_ms)
{
	link->round++;
	link->round_began_ms = now_ms;
	link->round_bytes = 0;
	link->flows_before = link->flows_now;
	link->flows_now = 0;
}

/* The peak falls slowly, because a round in which pipes have waited says little about the link. */
static void end_round(struct link_share *link, uint64_t now_ms)
{
	assert(now_ms > link->round_began_ms);
	link->peak_bytes_per_ms = MAX(link->round_bytes / (now_ms - link->round_began_ms),
				      link->peak_bytes_per_ms * 7 / 8);
	begin_round(link, now_ms);
}

static void end_pause(struct link_share *link, uint64_t now_ms)
{
	link->peak_bytes_per_ms = MAX(link->peak_bytes_per_ms, FIRST_BYTES_PER_MS);
	link->source_count = 0;
	begin_round(link, now_ms);
}

static void uncount_flow(struct link_share *link, const struct link_flow *flow)
{
	if (flow->round == 0)
		return;
	link->flows_now -= flow->round == link->round;
	link->flows_before -= flow->round + 1 == link->round;
}

/* Returns half of what is on the wire. A rate that has fallen by chance would then stay low, so the
 * least headroom does not depend on the rate, but only on the length of the path.
 */
static uint64_t find_headroom(const struct link_share *link, uint64_t round_trip_us)
{
	return MAX(link->peak_bytes_per_ms * round_trip_us / 2000,
		   MIN(FIRST_BYTES_PER_MS * round_trip_us / 1000, LINK_HEADROOM_SIZE));
}

/* Returns whether the flow has lately seen less of a queue than the window makes on a full link. A
 * connection tells only its shortest round trip of all time, so that counts only while it is young.
 */
static bool has_found_room(const struct link_flow *flow, uint64_t round_trip_us,
			   uint64_t shortest_us, uint64_t now_ms)
{
	return round_trip_us <= shortest_us * 3 / 2 + LINK_SLACK_US &&
	       now_ms < flow->began_ms + LINK_YOUNG_MS;
}

uint32_t link_share_receive(struct link_share *link, struct link_flow *flow, uint64_t size,
			    uint32_t round_trip_us, uint64_t now_ms)
{
	uint64_t shortest_us, window;

	pthread_mutex_lock(&link->lock);
	if (link->round == 0 || now_ms >= link->arrived_ms + PAUSE_MS)
		end_pause(link, now_ms);
	link->arrived_ms = now_ms;
	link->round_bytes += size;
	shortest_us = shortest_round_trip(link, flow->node, round_trip_us);
	window = link->peak_bytes_per_ms * (shortest_us + LINK_SLACK_US) / 1000 + LINK_QUEUE_SIZE +
		 find_headroom(link, shortest_us);
	if (now_ms >=
	    link->round_began_ms + (link->round_bytes >= 2 * window ? ROUND_MS_MIN : ROUND_MS_MAX))
		end_round(link, now_ms);

	uncount_flow(link, flow);
	if (flow->round == 0)
		flow->began_ms = now_ms;
	flow->round = link->round;
	link->flows_now++;
	window /= link->flows_now + link->flows_before;
	pthread_mutex_unlock(&link->lock);
	if (has_found_room(flow, round_trip_us, shortest_us, now_ms))
		window *= LINK_ROOM_FACTOR;
	return (uint32_t)MIN(window, INT32_MAX);
}

void link_share_leave(struct link_share *link, const struct link_flow *flow)
{
	pthread_mutex_lock(&link->lock);
	uncount_flow(link, flow);
	pthread_mutex_unlock(&link->lock);
}

/* ---- the total rate ---- */

/* Spends the bytes at once, and returns the time at which the rate has paid for them. */
static uint64_t book_portion(struct token_bucket *rate, uint64_t bytes_per_s, size_t size,
			     uint64_t now_ms)
{
	if (rate->rate_per_s != bytes_per_s)
		token_bucket_init(rate, bytes_per_s, 1 + bytes_per_s * MIGRATION_BURST_MS / 1000,
				  now_ms);
	/* This call refills the bucket. */
	token_bucket_is_open(rate, now_ms);
	token_bucket_spend(rate, size);
	return MAX(token_bucket_full_at_ms(rate), MIGRATION_BURST_MS) - MIGRATION_BURST_MS;
}

size_t link_share_book(struct link_share *link, struct link_flow *flow,
		       enum link_direction direction, uint64_t bytes_per_s, size_t size,
		       uint64_t now_ms)
{
	assert(bytes_per_s > 0 && size > 0);
	if (flow->booked == 0) {
		flow->booked = MIN(size, 1 + bytes_per_s * PORTION_MS / 1000);
		pthread_mutex_lock(&link->lock);
		flow->due_ms =
			book_portion(&link->rates[direction], bytes_per_s, flow->booked, now_ms);
		pthread_mutex_unlock(&link->lock);
	}
	return now_ms >= flow->due_ms ? MIN(size, flow->booked) : 0;
}
