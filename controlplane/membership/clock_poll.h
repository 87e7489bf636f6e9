/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks members for the time on their item clocks, and counts who is ahead of this node or behind.
 *
 * An ordinary message may be late or replayed, so it cannot show that its sender's clock is behind.
 * The answer to a PING can: it was written between the sending of the PING and its own arrival.
 * All times of this node are its uptime, and a lead is the distance of an item time from that.
 */
#ifndef CONTROLPLANE_MEMBERSHIP_CLOCK_POLL_H
#define CONTROLPLANE_MEMBERSHIP_CLOCK_POLL_H

#include <stdbool.h>
#include <stdint.h>

/* So many members are asked at a time, and their answers are enough in a cluster of any size. */
#define CLOCK_POLL_VOTES_MAX 4u
/* Rounds of PINGs are at least so far apart. */
#define CLOCK_POLL_ROUND_MS 100
/* After the first answer, a poll normally waits so long for the others. */
#define CLOCK_POLL_WAIT_MS 200

struct clock_vote {
	uint64_t member;
	int64_t origin_ms;
	/* The lead of the member's clock lies between these two. */
	int64_t least_ms, most_ms;
	/* The member has watched all that time pass, or other clocks have confirmed it. */
	bool is_steady;
};

struct clock_poll {
	bool is_open;
	/* A PING's sequence is this random number plus the milliseconds since 'opened_ms'. */
	uint32_t nonce;
	int64_t opened_ms, asked_ms, answered_ms;
	uint32_t vote_count;
	struct clock_vote votes[CLOCK_POLL_VOTES_MAX];
};

/* The members whose clocks are on one side of this node's. 'nearest' is NULL if there is none. */
struct clock_side {
	uint32_t count;
	const struct clock_vote *nearest;
};

/* Begins a poll. Answers to earlier ones no longer count. */
void clock_poll_open(struct clock_poll *poll, int64_t now_ms, uint32_t nonce);
/* Returns whether a round of PINGs is due, and the sequence for them. */
bool clock_poll_ask(struct clock_poll *poll, int64_t now_ms, uint32_t *sequence);
/* Counts an ACK if it answers this poll, and works out its 'most_ms'. */
void clock_poll_hear(struct clock_poll *poll, int64_t now_ms, uint32_t sequence,
		     struct clock_vote vote);
/* Whether all have answered of the 'other_count' members that may run, or the first answer came
 * 'wait_ms' ago.
 */
bool clock_poll_is_answered(const struct clock_poll *poll, int64_t now_ms, uint32_t other_count,
			    int64_t wait_ms);

/* These return the members that are surely ahead of 'lead_ms', or surely behind it. */
struct clock_side clock_poll_ahead(const struct clock_poll *poll, int64_t lead_ms);
struct clock_side clock_poll_behind(const struct clock_poll *poll, int64_t lead_ms);

#endif
