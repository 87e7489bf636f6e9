/* SPDX-License-Identifier: BSD-3-Clause */
/* When a majority of the members last answered this node. The node's right to serve is counted from that moment. */
#ifndef CONTROLPLANE_LEGACY_QUORUM_H
#define CONTROLPLANE_LEGACY_QUORUM_H

#include "controlplane/membership/prober.h"

/* When the last answer of a majority is this old, the node asks for a new one. */
#define QUORUM_REFRESH_MS (MEMBERSHIP_MAJORITY_WINDOW_MS / 2)

/* Only an ACK to this node's own PING is an answer, and it counts from when the PING was sent. It proves that the member heard this node after
 * that moment. Other packets prove nothing: a node that can only receive would take them for contact, while the others declare it dead.
 *
 * The answers make a majority if the admitted members among those who answered outnumber the members who did not answer.
 * This node counts as admitted. When all members are admitted, that is an ordinary majority. A member that is not admitted yet (see struct
 * member) never counts for this node, so nodes that join a minority cannot make it a majority. While it is silent it counts against this node,
 * because the others may have admitted it meanwhile.
 *
 * Answers are collected in rounds. In a small cluster the regular probes complete a round in time. Otherwise the node sends further PINGs.
 *
 * Thread safety: none; part of struct membership.
 */
struct quorum {
	uint64_t seen_ms;    /* a majority has answered PINGs that were sent then or later */
	uint64_t round_ms;   /* answers to PINGs sent since then belong to the present round */
	uint32_t answers;    /* members that have given one */
	uint32_t attempts;   /* to complete this round by further PINGs */
	uint32_t asks_left;  /* of the present attempt */
	uint32_t asked_last; /* index of that member */
	uint64_t ask_at_ms;
};

/* Members that count in majorities: all that did not leave and were not removed, this node among them. */
static inline uint32_t quorum_electorate(const struct member_table *table)
{
	const uint32_t *counts = table->state_counts;

	return counts[MEMBER_ALIVE] + counts[MEMBER_SUSPECT] + counts[MEMBER_DEAD];
}

/* A majority was there at 'seen_ms'. A new round begins. */
void quorum_renew(struct quorum *quorum, uint64_t now_ms, uint64_t seen_ms);

/* The member has answered a PING that was sent at 'sent_ms'. */
void quorum_take_answer(struct quorum *quorum, const struct member_table *table, uint64_t now_ms,
			struct member *member, uint64_t sent_ms);

/* Sends some of the further PINGs. To be called when 'ask_at_ms' has come. */
void quorum_ask(struct quorum *quorum, struct prober *prober, uint64_t now_ms,
		struct membership_actions *actions);

#endif
