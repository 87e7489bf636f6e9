/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether this node sees a majority, and when it last did. */
#include "controlplane/membership/membership_parts.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static uint32_t electorate(const struct membership *membership)
{
	return quorum_electorate(&membership->table);
}

static bool is_majority_alive(const struct membership *membership)
{
	return 2 * membership->table.state_counts[MEMBER_ALIVE] > electorate(membership);
}

/* A node with a stalled worker hears the others, who do not hear it: they think it dead, and may claim what it has. */
static bool is_among_majority(const struct membership *membership)
{
	return is_majority_alive(membership) &&
	       (!membership->is_stalled || electorate(membership) == 1);
}

void membership_end_quorum(struct membership *membership)
{
	membership->has_no_quorum = true;
}

void membership_note_alone(struct membership *membership, uint64_t now_ms)
{
	if (electorate(membership) <= 1)
		quorum_renew(&membership->quorum, now_ms, now_ms);
}

/* An ACK that a helper passes on shows only that the helper reaches the member. */
void membership_note_answer(struct membership *membership, uint64_t now_ms,
			    const struct membership_event *event)
{
	struct member *member = member_table_find(&membership->table, event->sender, NULL);

	if (member && event->sender == event->target && is_among_majority(membership))
		quorum_take_answer(&membership->quorum, &membership->table, now_ms, member,
				   prober_sent_ms(event->sequence, now_ms));
}

uint64_t membership_majority_seen_ms(const struct membership *membership, uint64_t now_ms)
{
	return electorate(membership) <= 1 ? now_ms : membership->quorum.seen_ms;
}

bool membership_sees_majority(const struct membership *membership, uint64_t now_ms)
{
	return is_among_majority(membership) &&
	       now_ms - membership_majority_seen_ms(membership, now_ms) <=
		       MEMBERSHIP_MAJORITY_WINDOW_MS;
}

uint32_t membership_stopped_count(const struct membership *membership)
{
	uint32_t count = 0;

	for (uint32_t i = 1; i < membership->table.end; i++) {
		const struct member *member = membership->table.slots[i];

		count += member && member_state(member) == MEMBER_LEFT && member->node.is_returning;
	}
	return count;
}

/* Members that stop pass their votes on, so at least one must have lost its memory. Of one that is new nothing is known: it may have voted in
 * an earlier life.
 */
bool membership_may_have_forgotten(const struct membership *membership, uint64_t since_ms)
{
	uint32_t changed = 0, steady = 1;
	bool has_crash = false;

	for (uint32_t i = 1; i < membership->table.end; i++) {
		const struct member *member = membership->table.slots[i];
		bool is_counted;

		if (!member)
			continue;
		is_counted = member_state(member) <= MEMBER_DEAD;
		if ((is_counted ? member->life_ms : member->since_ms) <= since_ms) {
			steady += is_counted;
			continue;
		}
		changed++;
		has_crash |=
			member->crashed_ms > since_ms || member_state(member) == MEMBER_REMOVED;
	}
	return has_crash && changed > steady;
}

uint64_t membership_lives(const struct membership *membership)
{
	uint64_t lives = 0;

	for (uint32_t i = 0; i < membership->table.end; i++) {
		const struct member *member = membership->table.slots[i];
		uint64_t words[2];

		if (!member || member_state(member) > MEMBER_DEAD)
			continue;
		words[0] = member->node.id;
		words[1] = member->node.generation;
		lives ^= XXH3_64bits(words, sizeof(words));
	}
	return lives;
}
