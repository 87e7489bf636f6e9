/* SPDX-License-Identifier: BSD-3-Clause */
/* Limits the bytes of large values that are on their way to one node, by a congestion window. It
 * reads no clock and sends nothing.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_WINDOW_H
#define DATAPLANE_PROXY_PROXY_WINDOW_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/proxy/proxy.h"

/* A datagram with large values, or a value in parts, claims bytes of its owner's window before it
 * is sent. Claims that find no room wait in their order. Each kind has its own queue and leaves a
 * quarter of the window to the other, so a datagram never waits behind megabytes.
 *
 *      event                                   the window
 *      an answer                               grows by a quarter of its bytes, up to a limit
 *      a refusal, or no answer in time         is halved, at most once in that time
 *      a claim makes no progress in time       gets the claim's bytes back
 *
 * The last rule keeps an owner's window open while some of its answers wait for a silent backup.
 * After a missing answer that time is short, so that a queue of such claims moves almost as fast as
 * if they were answered.
 */
#define PROXY_WINDOW_SIZE_MIN (64u << 10)
/* A window admits so many transfers at most, however short they are, because an owner has few
 * places for uploads.
 */
#define PROXY_WINDOW_TRANSFERS_MAX 32u

enum proxy_claim_kind {
	PROXY_CLAIM_DATAGRAM,
	PROXY_CLAIM_TRANSFER,
	PROXY_CLAIM_KINDS,
};

enum proxy_claim_state {
	PROXY_CLAIM_NONE,
	PROXY_CLAIM_WAITING,
	PROXY_CLAIM_HELD,
};

TAILQ_HEAD(proxy_claims, proxy_claim);

struct proxy_window {
	/* This many bytes of large values may be under way between the proxy and the node. */
	uint32_t size;
	uint32_t size_max;
	uint32_t used[PROXY_CLAIM_KINDS];
	uint32_t transfer_count;
	/* This is a moving average of the time that the node takes to answer a datagram. */
	uint32_t round_trip_us;
	/* This is the shortest of the recent round trips. */
	uint32_t shortest_ms;
	/* The node has answered no datagram successfully since the last refusal or loss. */
	bool is_doubtful;
	/* The proxy sets this while datagrams are scarce. Stalled transfers then keep their share
	 * of the window for the full timeout.
	 */
	bool spares_datagrams;
	/* The last answer came at this time. */
	uint64_t answered_ms;
	/* A request has last timed out at this time, without tcp.wait_ms and without any answer. */
	uint64_t given_up_ms;
	/* This encodes the longest recent round trip, which is the time left until then divided by
	 * LONGEST_FADE_MS.
	 */
	uint64_t slow_until_ms;
	uint64_t shortest_until_ms;
	/* Until this time, a sender without progress loses its share of the window sooner, because
	 * an answer was missed.
	 */
	uint64_t hasty_until_ms;
	/* The window is not halved again before this time. */
	uint64_t calm_until_ms;
	struct proxy_claims held;
	struct proxy_claims waiting[PROXY_CLAIM_KINDS];
};

/* Sets the window's largest size. The first call initializes a zeroed window to that size. */
void proxy_window_limit(struct proxy_window *window, uint32_t size_max);

/* Asks for 'claim->size' bytes of the window. Returns true if bytes are granted at once. Otherwise
 * the claim waits for a call of its granted().
 */
bool proxy_window_claim(struct proxy_window *window, struct proxy_claim *claim, uint64_t now_ms);
/* Gives a sender that has made progress a new share of the window: 'size' bytes as far as there is
 * room, ahead of the senders that wait.
 */
void proxy_window_renew(struct proxy_window *window, struct proxy_claim *claim, uint32_t size,
			uint64_t now_ms);
/* Returns the bytes of 'claim' to the window, or removes it from the queue if it still waits. */
void proxy_window_release(struct proxy_window *window, struct proxy_claim *claim);
/* Gives the window's free bytes to waiting senders, and calls their granted() with 'context'.
 * Returns whether some still wait.
 */
bool proxy_window_grant(struct proxy_window *window, uint64_t now_ms, void *context);

/* Grows the window and updates its round trips, after the answer to a datagram that was first sent
 * at 'sent_ms' and has moved 'size' bytes.
 */
void proxy_window_note_answer(struct proxy_window *window, uint32_t size, uint64_t sent_ms,
			      uint64_t now_ms);
/* Shrinks the window because a datagram got no answer in time. For a while, stalled senders then
 * lose their share sooner.
 */
void proxy_window_note_silence(struct proxy_window *window, uint64_t now_ms);
/* Halves the window because a datagram was refused, but at most once within an answer's timeout. */
void proxy_window_note_trouble(struct proxy_window *window, uint64_t now_ms);
/* Returns the longest of the recent round trips. The result shrinks as time passes. */
uint32_t proxy_window_longest_ms(const struct proxy_window *window, uint64_t now_ms);
/* Returns how long to wait for the answer to a datagram before repeating it. */
uint32_t proxy_window_wait_ms(const struct proxy_window *window);

#endif
