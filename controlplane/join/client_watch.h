/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when the clients of a leaving node have gone: when they have been silent for as long as
 * ten of their requests used to take. redis-py reads the map again only after ten redirections.
 * Clients that sent fewer than that in the last seconds could not follow in time anyway.
 *
 * It is a pure machine, which starts zeroed. Thread safety: none.
 */
#ifndef CONTROLPLANE_JOIN_CLIENT_WATCH_H
#define CONTROLPLANE_JOIN_CLIENT_WATCH_H

#include <stdint.h>

/* Clients count as gone after a silence of at least the first time, and at most the second. */
constexpr uint32_t CLIENT_QUIET_MS_MIN = 200;
constexpr uint32_t CLIENT_QUIET_MS_MAX = 5000;

/* The node had got so many requests at this time. */
struct request_sample {
	uint64_t count;
	uint64_t at_ms;
};

struct client_watch {
	/* The node samples every CLIENT_QUIET_MS_MAX while it stays. */
	struct request_sample older, newer;
	/* While it leaves, this is the last sample that had a new request. */
	struct request_sample last;
	uint32_t quiet_ms; /* It is 0 while the node stays. */
};

/* Whether a node that stays should call client_watch_stay() now. */
static inline bool client_watch_is_due(const struct client_watch *watch, uint64_t now_ms)
{
	return watch->quiet_ms != 0 || watch->newer.at_ms == 0 ||
	       now_ms >= watch->newer.at_ms + CLIENT_QUIET_MS_MAX;
}

void client_watch_stay(struct client_watch *watch, struct request_sample now);

/* A leaving node calls this at each tick. Returns when its clients count as gone, unless they send more. */
uint64_t client_watch_leave(struct client_watch *watch, struct request_sample now);

#endif
