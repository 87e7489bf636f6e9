/* SPDX-License-Identifier: BSD-3-Clause */
/* Rounds of PINGs, and whether their answers make a majority. */
#include "controlplane/legacy/quorum.h"

/* PINGs of one millisecond. The answers of a large cluster would overrun the socket if they all came at once. */
#define BURST_MAX MEMBERSHIP_ACTION_COUNT_MAX
/* A round first asks this share of the members more than it needs, so that a few lost datagrams cost no second attempt. */
#define MARGIN_SHARE 16u
/* Between two attempts of a round. The second attempt comes sooner. */
#define ATTEMPT_MS 400u
#define SECOND_ATTEMPT_MS 100u

void quorum_renew(struct quorum *quorum, uint64_t now_ms, uint64_t seen_ms)
{
	quorum->seen_ms = seen_ms;
	quorum->attempts = 0;
	quorum->asks_left = 0;
	quorum->ask_at_ms = seen_ms + QUORUM_REFRESH_MS;
	quorum->round_ms = now_ms + 1;
	quorum->answers = 0;
}

/* Whether the answers of this round make a majority. '*since_ms' is when the PING of the oldest one was sent. */
static bool has_majority(const struct quorum *quorum, const struct member_table *table,
			 uint64_t *since_ms)
{
	uint32_t admitted = 1, silent = 0;

	for (uint32_t i = 1; i < table->end; i++) {
		const struct member *member = table->slots[i];

		if (!member || member_state(member) > MEMBER_DEAD)
			continue;
		if (member->answered_ms < quorum->round_ms) {
			silent++;
			continue;
		}
		admitted += member->is_admitted;
		if (member->answered_ms < *since_ms)
			*since_ms = member->answered_ms;
	}
	return admitted > silent;
}

void quorum_take_answer(struct quorum *quorum, const struct member_table *table, uint64_t now_ms,
			struct member *member, uint64_t sent_ms)
{
	uint64_t since_ms = sent_ms;

	if (sent_ms < quorum->round_ms || sent_ms <= member->answered_ms)
		return;
	quorum->answers += member->answered_ms < quorum->round_ms;
	member->answered_ms = sent_ms;
	/* The count spares a large cluster the walk over its table at each answer. */
	if (quorum->answers >= quorum_electorate(table) / 2 &&
	    has_majority(quorum, table, &since_ms))
		quorum_renew(quorum, now_ms, since_ms);
}

/* The next member in turn that is thought alive and has not answered in this round. NULL: there is none. */
static const struct member *next_unheard(struct quorum *quorum, const struct member_table *table)
{
	for (uint32_t tried = 0; tried < table->end; tried++) {
		const struct member *member;

		quorum->asked_last = (quorum->asked_last + 1) % table->end;
		member = table->slots[quorum->asked_last];
		if (quorum->asked_last != 0 && member && member_state(member) <= MEMBER_SUSPECT &&
		    member->answered_ms < quorum->round_ms)
			return member;
	}
	return NULL;
}

static uint32_t count_answers(const struct quorum *quorum, const struct member_table *table)
{
	uint32_t count = 0;

	for (uint32_t i = 1; i < table->end; i++)
		count += table->slots[i] && table->slots[i]->answered_ms >= quorum->round_ms;
	return count;
}

/* The first attempt asks about as many members as are needed. Each later one asks all that are missing. */
static void begin_attempt(struct quorum *quorum, const struct member_table *table, uint64_t now_ms)
{
	uint32_t living = member_table_live_others(table);
	uint32_t needed = quorum_electorate(table) / 2 + quorum_electorate(table) / MARGIN_SHARE;

	if (quorum->attempts++ == 0)
		quorum->round_ms = now_ms;
	/* A member may have answered a PING of this very millisecond, so even a new round can have answers. */
	quorum->answers = count_answers(quorum, table);
	if (quorum->attempts == 1)
		quorum->asks_left = needed < living ? needed : living;
	else
		quorum->asks_left = quorum->answers < living ? living - quorum->answers : 1;
}

void quorum_ask(struct quorum *quorum, struct prober *prober, uint64_t now_ms,
		struct membership_actions *actions)
{
	if (quorum->asks_left == 0)
		begin_attempt(quorum, prober->table, now_ms);
	for (uint32_t sent = 0; sent < BURST_MAX && quorum->asks_left > 0; sent++) {
		const struct member *member = next_unheard(quorum, prober->table);

		quorum->asks_left = member ? quorum->asks_left - 1 : 0;
		if (member)
			prober_ping(prober, now_ms, member, actions);
	}
	if (quorum->asks_left > 0)
		quorum->ask_at_ms = now_ms + 1;
	else
		quorum->ask_at_ms =
			now_ms + (quorum->attempts == 1 ? SECOND_ATTEMPT_MS : ATTEMPT_MS);
}
