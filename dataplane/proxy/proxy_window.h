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
	/* So many bytes may be under way now. */
	uint32_t size;
	uint32_t size_max;
	uint32_t used[PROXY_CLAIM_KINDS];
	uint32_t transfer_count;
	/* This is a moving average. */
	uint32_t round_trip_us;
	/* This is the shortest of the recent round trips. */
	uint32_t shortest_ms;
	/* Nothing has succeeded since the last refusal or loss. */
	bool is_doubtful;
	/* Datagrams are scarce, so stalled transfers keep their bytes for the full time. The caller
	 * sets it.
	 */
	bool spares_datagrams;
	/* The last answer came at this time. */
	uint64_t answered_ms;
	/* The longest recent round trip fades until this time. */
	uint64_t slow_until_ms;
	uint64_t shortest_until_ms;
	/* Until this time, a stalled claim loses its bytes sooner. */
	uint64_t hasty_until_ms;
	/* The window is not halved again before this time. */
	uint64_t calm_until_ms;
	struct proxy_claims held;
	struct proxy_claims waiting[PROXY_CLAIM_KINDS];
};

/* Sets the window's largest size. The first call initializes a zeroed window to that size. */
void proxy_window_limit(struct proxy_window *window, uint32_t size_max);

/* Returns whether the claim is granted at once. Otherwise it waits. */
bool proxy_window_claim(struct proxy_window *window, struct proxy_claim *claim, uint64_t now_ms);
/* A claim that was granted has made progress, and now wants 'size' bytes. It gets what there is
 * room for, ahead of those that wait.
 */
void proxy_window_renew(struct proxy_window *window, struct proxy_claim *claim, uint32_t size,
			uint64_t now_ms);
/* Ends a claim in any state. */
void proxy_window_release(struct proxy_window *window, struct proxy_claim *claim);
/* Grants the waiting claims that have room, and calls them with 'context'. Returns whether some
 * still wait.
 */
bool proxy_window_grant(struct proxy_window *window, uint64_t now_ms, void *context);

/* A datagram that was first sent at 'sent_ms' has moved 'size' bytes. */
void proxy_window_note_answer(struct proxy_window *window, uint32_t size, uint64_t sent_ms,
			      uint64_t now_ms);
/* A datagram got no answer in time. */
void proxy_window_note_silence(struct proxy_window *window, uint64_t now_ms);
/* A datagram was refused. */
void proxy_window_note_trouble(struct proxy_window *window, uint64_t now_ms);
/* The longest of the recent round trips. It fades with time. */
uint32_t proxy_window_longest_ms(const struct proxy_window *window, uint64_t now_ms);
/* How long an answer may take. */
uint32_t proxy_window_wait_ms(const struct proxy_window *window);

#endif
