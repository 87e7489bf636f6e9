/* SPDX-License-Identifier: BSD-3-Clause */
/* Limits the bytes of large values that are on their way to one node, by a congestion window.
 * Waiting claims of one kind are granted in their order.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_window.h"

#include <assert.h>
#include <sys/param.h>

#include "dataplane/core/request_local.h"

#define SHORTEST_KEPT_MS 1000u
/* The remembered longest round trip shrinks by one millisecond every LONGEST_FADE_MS. */
#define LONGEST_FADE_MS 16u
/* A stalled sender keeps its share of the window for at least this time. The clock counts whole
 * milliseconds, so a difference of two means that at least one has passed.
 */
#define HASTY_MS_MIN 2u

/* ---- its size ---- */

void proxy_window_limit(struct proxy_window *window, uint32_t size_max)
{
	window->size_max = MAX(size_max, PROXY_WINDOW_SIZE_MIN);
	if (window->size == 0) {
		window->size = window->size_max;
		TAILQ_INIT(&window->held);
		for (uint32_t kind = 0; kind < PROXY_CLAIM_KINDS; kind++)
			TAILQ_INIT(&window->waiting[kind]);
	}
	window->size = MIN(window->size, window->size_max);
}

/* Returns how long to wait for an answer: three average round trips, within fixed bounds, because a
 * write also waits for the owner's replica.
 */
uint32_t proxy_window_wait_ms(const struct proxy_window *window)
{
	uint32_t wait_ms = MAX(3 * window->round_trip_us / 1000, REQUEST_LOCAL_REPEAT_MS);

	return MIN(wait_ms, REQUEST_LOCAL_REPEAT_MS_MAX);
}

uint32_t proxy_window_longest_ms(const struct proxy_window *window, uint64_t now_ms)
{
	return (uint32_t)(MAX(window->slow_until_ms, now_ms) - now_ms) / LONGEST_FADE_MS;
}

void proxy_window_note_answer(struct proxy_window *window, uint32_t size, uint64_t sent_ms,
			      uint64_t now_ms)
{
	uint32_t ms = (uint32_t)MIN(now_ms - sent_ms, REQUEST_LOCAL_REPEAT_MS_MAX);

	window->round_trip_us = (7 * window->round_trip_us + 1000 * ms) / 8;
	if (ms <= window->shortest_ms || now_ms >= window->shortest_until_ms) {
		/* The average caps the new shortest round trip, because one late answer after a
		 * pause says little about the network.
		 */
		window->shortest_ms = MIN(ms, window->round_trip_us / 1000);
		window->shortest_until_ms = now_ms + SHORTEST_KEPT_MS;
	}
	window->size = MIN(window->size + size / 4, window->size_max);
	window->is_doubtful = false;
	window->answered_ms = now_ms;
	window->slow_until_ms = MAX(window->slow_until_ms, now_ms + (uint64_t)ms * LONGEST_FADE_MS);
	/* A late answer shows that the owner was only slow, so stalled senders keep their share of
	 * the window for the full timeout again.
	 */
	if (ms >= REQUEST_LOCAL_REPEAT_MS)
		window->hasty_until_ms = 0;
}

void proxy_window_note_trouble(struct proxy_window *window, uint64_t now_ms)
{
	window->is_doubtful = true;
	if (now_ms < window->calm_until_ms)
		return;
	window->calm_until_ms = now_ms + proxy_window_wait_ms(window);
	window->size = MAX(window->size / 2, PROXY_WINDOW_SIZE_MIN);
}

void proxy_window_note_silence(struct proxy_window *window, uint64_t now_ms)
{
	window->hasty_until_ms = now_ms + REQUEST_LOCAL_REPEAT_MS_MAX;
	proxy_window_note_trouble(window, now_ms);
}

/* ---- claims ---- */

static uint32_t room_for(const struct proxy_window *window, uint8_t kind)
{
	uint32_t others = window->used[kind == PROXY_CLAIM_DATAGRAM ? PROXY_CLAIM_TRANSFER
								    : PROXY_CLAIM_DATAGRAM];
	uint32_t taken = window->used[kind] + MAX(others, window->size / 4);

	return window->size - MIN(taken, window->size);
}

/* Returns how many bytes of the window must be free to admit 'claim'. A transfer to a node that may
 * be silent begins with one part, so that it ties up only one datagram.
 */
static uint32_t first_size_of(const struct proxy_window *window, const struct proxy_claim *claim)
{
	uint32_t size = window->is_doubtful ? 0 : MIN(claim->size, window->size / 4);

	return MAX(size, claim->size_min);
}

static bool admits(const struct proxy_window *window, const struct proxy_claim *claim)
{
	if (claim->kind == PROXY_CLAIM_TRANSFER &&
	    window->transfer_count >= PROXY_WINDOW_TRANSFERS_MAX)
		return false;
	return window->used[claim->kind] == 0 ||
	       first_size_of(window, claim) <= room_for(window, claim->kind);
}

void proxy_window_release(struct proxy_window *window, struct proxy_claim *claim)
{
	if (claim->state == PROXY_CLAIM_WAITING) {
		TAILQ_REMOVE(&window->waiting[claim->kind], claim, link);
	} else if (claim->state == PROXY_CLAIM_HELD) {
		assert(window->used[claim->kind] >= claim->size);
		TAILQ_REMOVE(&window->held, claim, link);
		window->used[claim->kind] -= claim->size;
		window->transfer_count -= claim->kind == PROXY_CLAIM_TRANSFER;
	}
	claim->state = PROXY_CLAIM_NONE;
}

void proxy_window_renew(struct proxy_window *window, struct proxy_claim *claim, uint32_t size,
			uint64_t now_ms)
{
	proxy_window_release(window, claim);
	size = MIN(size, room_for(window, claim->kind));
	size = MIN(size, window->size / 2);
	claim->size = MAX(size, claim->size_min);
	claim->state = PROXY_CLAIM_HELD;
	claim->since_ms = now_ms;
	TAILQ_INSERT_TAIL(&window->held, claim, link);
	window->used[claim->kind] += claim->size;
	window->transfer_count += claim->kind == PROXY_CLAIM_TRANSFER;
}

static void admit(struct proxy_window *window, struct proxy_claim *claim, uint64_t now_ms)
{
	proxy_window_renew(window, claim, window->is_doubtful ? 0 : claim->size, now_ms);
}

bool proxy_window_claim(struct proxy_window *window, struct proxy_claim *claim, uint64_t now_ms)
{
	assert(claim->state == PROXY_CLAIM_NONE && claim->size_min > 0);
	if (TAILQ_EMPTY(&window->waiting[claim->kind]) && admits(window, claim)) {
		admit(window, claim, now_ms);
		return true;
	}
	claim->state = PROXY_CLAIM_WAITING;
	TAILQ_INSERT_TAIL(&window->waiting[claim->kind], claim, link);
	return false;
}

/* Takes the window's bytes back from senders that make no progress. While datagrams are scarce,
 * transfers keep theirs for the full timeout, because each new transfer would use another datagram.
 */
static void release_stalled(struct proxy_window *window, uint64_t now_ms)
{
	const uint32_t wait_ms = proxy_window_wait_ms(window);
	uint32_t held_ms = wait_ms;

	if (now_ms < window->hasty_until_ms)
		held_ms = MIN(2 * window->round_trip_us / 1000 + HASTY_MS_MIN, wait_ms);
	for (struct proxy_claim *claim = TAILQ_FIRST(&window->held), *next;
	     claim && now_ms >= claim->since_ms + held_ms; claim = next) {
		const bool is_overdue = now_ms >= claim->since_ms + wait_ms;

		next = TAILQ_NEXT(claim, link);
		/* A sender without progress for the full timeout counts as a missing answer. An
		 * upload's final write bypasses the window, so nothing else would show that.
		 */
		if (is_overdue)
			window->hasty_until_ms = now_ms + REQUEST_LOCAL_REPEAT_MS_MAX;
		if (is_overdue || claim->kind == PROXY_CLAIM_DATAGRAM || !window->spares_datagrams)
			proxy_window_release(window, claim);
	}
}

bool proxy_window_grant(struct proxy_window *window, uint64_t now_ms, void *context)
{
	struct proxy_claim *claim;
	bool has_waiting = false;

	release_stalled(window, now_ms);
	for (uint32_t kind = 0; kind < PROXY_CLAIM_KINDS; kind++) {
		while ((claim = TAILQ_FIRST(&window->waiting[kind])) && admits(window, claim)) {
			admit(window, claim, now_ms);
			claim->granted(claim, context);
		}
		has_waiting |= claim != NULL;
	}
	return has_waiting;
}
