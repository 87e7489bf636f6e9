/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the datagrams of a busy handle fill. It reads no clock and does no I/O. It runs in the thread
 * that uses the handle.
 *
 * Each reply wakes some callers, and their next operations go to all nodes. If those were sent at
 * once, datagrams would become ever smaller, and a datagram costs far more than an operation in it.
 * So after a send, datagrams that are not full wait until its replies have come and were collected.
 * The callers then stay in step, and each node and replica wakes once for all of them.
 *
 * The wait ends after CLIENT_HOLD_US at the latest. It is worth its latency only if many operations
 * come in that time, so a handle with few callers or a low rate never waits.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_HOLD_H
#define DATAPLANE_CLIENT_CLIENT_HOLD_H

#include <stdint.h>

constexpr uint64_t CLIENT_HOLD_US = 500;
/* A busy handle has this many operations pending, and ends as many in each CLIENT_HOLD_US. */
constexpr uint32_t CLIENT_HOLD_OPERATIONS_MIN = 16;

struct client_hold {
	/* The present wait ends at this time at the latest. It is 0 if there is none. */
	uint64_t until_us;
	/* The rate is being measured since this time, when the handle had ended so many operations. */
	uint64_t counted_since_us;
	uint64_t operations_before;
	bool has_high_rate;
};

/* Notes that the handle sends all that it has, and begins the next wait if the handle is busy. It has
 * ended 'operations' since it was opened.
 */
void client_hold_on_send(struct client_hold *hold, uint64_t now_us, uint64_t operations,
			 uint32_t pending);

/* Returns whether the present wait is for the reply to a request that was sent at this time. Earlier
 * requests do not count, so a lost one delays only a single send.
 */
static inline bool client_hold_awaits(const struct client_hold *hold, uint64_t sent_us)
{
	return sent_us + CLIENT_HOLD_US >= hold->until_us;
}

static inline void client_hold_end(struct client_hold *hold)
{
	hold->until_us = 0;
}

#endif
