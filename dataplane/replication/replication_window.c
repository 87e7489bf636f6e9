/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes a stream's window and retransmission time-out from round trips and losses. The window is
 * never less than one COPY.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_window.h"

#include <rte_common.h>

#define WINDOW_FIRST 64u
#define WINDOW_MAX 512u
/* A loss does not shrink the window below so many frames while queueing delays are short. */
#define WINDOW_QUICK 8u
/* A queueing delay is short below QUEUE_SHORT_MS, and long from QUEUE_LONG_MS on. */
#define QUEUE_SHORT_MS 25u
#define QUEUE_LONG_MS 200u

/* These bound the retransmission time-out on a quick link. The minimum is 2, because a single tick
 * of the millisecond clock may pass at once.
 */
#define WAIT_MS_MIN 2u
#define WAIT_MS_QUICK 50u
#define PATIENCE_MAX 5u
/* On a slow link the time-out doubles at most SLOW_PATIENCE_MAX times, and up to WAIT_MS_DOUBLED,
 * because a few losses in a row must not cost the lease.
 */
#define SLOW_PATIENCE_MAX 2u
#define WAIT_MS_DOUBLED 400u
/* A measured round trip counts as at most twice the recent estimate plus RISE_MS. Otherwise one
 * pause of the receiver would make the next retransmission very late.
 */
#define RISE_MS 200u
#define ROUND_TRIP_MS_MAX 1500u
/* The estimate of the longest round trip falls by an eighth at this interval. */
#define FORGET_MS 250u
/* If the delay stays long for ALONE_MS with one COPY in flight, the path may have become longer.
 * 'shortest_ms' then rises, but only to LONGER_WAY_MS_MAX, because other streams may be the cause.
 */
#define ALONE_MS 3000u
#define LONGER_WAY_MS_MAX 300u

void replication_window_begin(struct replication_window *window)
{
	*window = (struct replication_window){ .size = WINDOW_FIRST, .shortest_ms = UINT32_MAX };
}

static void note_round_trip(struct replication_window *window, uint32_t ms, uint64_t now_ms)
{
	bool may_rise = now_ms >= window->risen_ms + QUEUE_SHORT_MS;

	ms = RTE_MIN(ms, may_rise ? 2 * window->recent_ms + RISE_MS
				  : RTE_MAX(window->recent_ms, RISE_MS));
	ms = RTE_MIN(ms, ROUND_TRIP_MS_MAX);
	if (ms > window->recent_ms)
		window->risen_ms = now_ms;
	window->recent_ms = RTE_MAX(ms, window->recent_ms * 3 / 4);
	window->longest_ms = RTE_MAX(ms, window->longest_ms);
	if (now_ms < window->forgotten_ms + FORGET_MS)
		return;
	window->forgotten_ms = now_ms;
	window->longest_ms -= (window->longest_ms + 7) / 8;
}

static uint32_t queued_ms(const struct replication_window *window, uint32_t round_trip_ms)
{
	return round_trip_ms > window->shortest_ms ? round_trip_ms - window->shortest_ms : 0;
}

static void note_shortest(struct replication_window *window, const struct copy_progress *progress,
			  uint64_t now_ms)
{
	if (window->size > 1 || queued_ms(window, progress->last_ms) < QUEUE_LONG_MS)
		window->alone_ms = 0;
	else if (window->alone_ms == 0)
		window->alone_ms = now_ms;
	else if (now_ms >= window->alone_ms + ALONE_MS && !progress->is_repeated)
		window->shortest_ms = RTE_MAX(window->shortest_ms, LONGER_WAY_MS_MAX);
	window->shortest_ms = RTE_MIN(window->shortest_ms, progress->first_ms);
}

static void resize(struct replication_window *window, uint32_t size)
{
	uint32_t size_max = RTE_MAX(window->size_max, WINDOW_MAX);

	window->size = size == 0 ? 1 : RTE_MIN(size, size_max);
	window->credit = 0;
}

void replication_window_advance(struct replication_window *window,
				const struct copy_progress *progress, uint64_t now_ms)
{
	uint32_t ms = progress->last_ms;

	note_shortest(window, progress, now_ms);
	window->doubtful_ms = progress->is_repeated ? progress->first_ms : 0;
	note_round_trip(window, ms, now_ms);
	if (progress->is_single && !progress->is_repeated) {
		window->single_ms = ms;
		window->way_ms += ms / 8;
	}
	window->way_ms = RTE_MIN(window->way_ms, progress->first_ms);
	window->way_ms = RTE_MAX(window->way_ms, window->shortest_ms);
	window->patience = 0;
	window->credit += progress->count;
	if (queued_ms(window, ms) >= QUEUE_LONG_MS)
		resize(window, RTE_MIN(window->size, progress->underway) / 2);
	else if (RTE_MAX(ms, window->recent_ms) <
		 RTE_MAX(window->shortest_ms, window->single_ms) + QUEUE_SHORT_MS)
		resize(window, window->size + progress->count);
	else if (window->credit >= window->size)
		resize(window, RTE_MIN(window->size, progress->underway) + 1);
}

/* Counts the round trip from a repeated datagram's first sending, which the duplicate shows to have
 * arrived. Otherwise a stream whose time-out is too short would repeat every datagram for ever.
 */
void replication_window_note_double(struct replication_window *window, uint64_t now_ms)
{
	if (window->doubtful_ms != 0)
		note_round_trip(window, window->doubtful_ms, now_ms);
	window->doubtful_ms = 0;
}

void replication_window_note_gap(struct replication_window *window, uint32_t underway)
{
	if (queued_ms(window, window->recent_ms) >= QUEUE_SHORT_MS)
		resize(window, RTE_MIN(window->size, underway) / 2);
	else if (window->size > WINDOW_QUICK)
		resize(window, RTE_MAX(window->size / 2, WINDOW_QUICK));
}

void replication_window_time_out(struct replication_window *window)
{
	window->patience += window->patience < PATIENCE_MAX;
	resize(window, 1);
}

bool replication_window_is_jammed(const struct replication_window *window)
{
	return queued_ms(window, window->recent_ms) >= QUEUE_LONG_MS;
}

uint32_t replication_window_wait_ms(const struct replication_window *window)
{
	uint32_t quick_ms = (2 * window->longest_ms + WAIT_MS_MIN) << window->patience;
	uint32_t doubled_ms = 2 * window->recent_ms << RTE_MIN(window->patience, SLOW_PATIENCE_MAX);
	uint32_t slow_ms = 2 * window->recent_ms;

	quick_ms = RTE_MIN(quick_ms, WAIT_MS_QUICK);
	doubled_ms = RTE_MIN(doubled_ms, WAIT_MS_DOUBLED);
	slow_ms = RTE_MAX(slow_ms, doubled_ms);
	return RTE_MAX(quick_ms, slow_ms);
}
