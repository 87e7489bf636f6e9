/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes a session's datagrams rarer while its node does not answer. It reads no clock and does no
 * I/O. It runs in the thread that uses the handle.
 *
 * A timeout can repeat a request or a HELLO, ask for the map, or send PINGs. If each kind kept its
 * own pace, a node would get more datagrams the slower it is, and many handles could keep it from
 * ever catching up. So all kinds share one pause, which doubles until the node answers, and which
 * outlasts the operation that began it.
 *
 * A datagram that falls into the pause counts as lost, and its timer runs on. So the handle takes
 * a node for silent, and asks the others for its successor, as early as without a pause.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_BACKOFF_H
#define DATAPLANE_CLIENT_CLIENT_BACKOFF_H

#include <stdint.h>

/* So many datagrams in a row may be lost by chance, and need no pause. */
constexpr uint32_t CLIENT_BACKOFF_FREE = 3;
/* The pause begins at one retry interval, and doubles this many times. */
constexpr uint32_t CLIENT_BACKOFF_DOUBLINGS_MAX = 4;

struct client_backoff {
	/* Timeouts have sent this many datagrams since the node last answered in time. */
	uint32_t unanswered;
	uint64_t paused_until_us;
};

static inline void client_backoff_reset(struct client_backoff *backoff)
{
	*backoff = (struct client_backoff){ 0 };
}

static inline bool client_backoff_has_begun(const struct client_backoff *backoff)
{
	return backoff->unanswered > CLIENT_BACKOFF_FREE;
}

/* Allows one more datagram, for a new operation that has to wait for an unanswered one. A busy
 * handle thus notices at once that its node is back, and sends no more than its callers ask for.
 */
static inline void client_backoff_end_pause(struct client_backoff *backoff)
{
	backoff->paused_until_us = 0;
}

static inline bool client_backoff_is_paused(const struct client_backoff *backoff, uint64_t now_us)
{
	return now_us < backoff->paused_until_us;
}

/* Counts a datagram that is sent now, and begins the next pause. 'random' varies it by a quarter
 * either way, so that handles do not stay in step.
 */
void client_backoff_on_send(struct client_backoff *backoff, uint64_t now_us,
			    uint64_t retry_interval_us, uint64_t random);

#endif
