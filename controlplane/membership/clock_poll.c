/* SPDX-License-Identifier: BSD-3-Clause */
/* Collects the members' answers about their item clocks. item_clock.c draws the conclusion. */
#include "controlplane/membership/clock_poll.h"

#include <sys/param.h>

/* An older answer says too little, and an ACK of the prober could be taken for one. */
#define ROUND_TRIP_MS_MAX 5000

void clock_poll_open(struct clock_poll *poll, int64_t now_ms, uint32_t nonce)
{
	*poll = (struct clock_poll){ .is_open = true,
				     .nonce = nonce,
				     .opened_ms = now_ms,
				     .asked_ms = MIN(poll->asked_ms, now_ms) };
}

static uint32_t sequence_at(const struct clock_poll *poll, int64_t now_ms)
{
	return poll->nonce + (uint32_t)(now_ms - poll->opened_ms);
}

bool clock_poll_ask(struct clock_poll *poll, int64_t now_ms, uint32_t *sequence)
{
	if (!poll->is_open || now_ms < poll->asked_ms + CLOCK_POLL_ROUND_MS)
		return false;
	poll->asked_ms = now_ms;
	*sequence = sequence_at(poll, now_ms);
	return true;
}

void clock_poll_hear(struct clock_poll *poll, int64_t now_ms, uint32_t sequence,
		     struct clock_vote vote)
{
	const int64_t round_trip_ms = (uint32_t)(sequence_at(poll, now_ms) - sequence);
	uint32_t i = 0;

	while (i < poll->vote_count && poll->votes[i].member != vote.member)
		i++;
	if (!poll->is_open || i == CLOCK_POLL_VOTES_MAX ||
	    round_trip_ms > MIN(now_ms - poll->opened_ms, ROUND_TRIP_MS_MAX))
		return;
	if (poll->vote_count == 0)
		poll->answered_ms = now_ms;
	vote.most_ms = vote.least_ms + round_trip_ms;
	poll->votes[i] = vote;
	poll->vote_count = MAX(poll->vote_count, i + 1);
}

bool clock_poll_is_answered(const struct clock_poll *poll, int64_t now_ms, uint32_t other_count,
			    int64_t wait_ms)
{
	return poll->vote_count > 0 &&
	       (poll->vote_count >= MIN(other_count, CLOCK_POLL_VOTES_MAX) ||
		now_ms >= poll->answered_ms + wait_ms);
}

struct clock_side clock_poll_ahead(const struct clock_poll *poll, int64_t lead_ms)
{
	struct clock_side side = { 0 };

	for (uint32_t i = 0; i < poll->vote_count; i++) {
		const struct clock_vote *vote = &poll->votes[i];

		if (vote->least_ms > lead_ms &&
		    (side.count++ == 0 || vote->least_ms < side.nearest->least_ms))
			side.nearest = vote;
	}
	return side;
}

struct clock_side clock_poll_behind(const struct clock_poll *poll, int64_t lead_ms)
{
	struct clock_side side = { 0 };

	for (uint32_t i = 0; i < poll->vote_count; i++) {
		const struct clock_vote *vote = &poll->votes[i];

		if (vote->most_ms < lead_ms &&
		    (side.count++ == 0 || vote->least_ms > side.nearest->least_ms))
			side.nearest = vote;
	}
	return side;
}
