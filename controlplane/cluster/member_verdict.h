/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the one verdict on a member, from gossip's probes and from the work that it gets done.
 *
 * Placement, takeovers, stops, recovery and health ask the questions below, and never gossip's own
 * state. contract.h adds what the table and the proofs of ended processes say.
 *
 * Every 'member' may be NULL, and the answer to each question is then no. All functions are pure.
 */
#ifndef CONTROLPLANE_CLUSTER_MEMBER_VERDICT_H
#define CONTROLPLANE_CLUSTER_MEMBER_VERDICT_H

#include "controlplane/membership/membership.h"

/* A member gets the last verdict that applies to it. */
enum [[nodiscard]] member_verdict {
	MEMBER_VERDICT_SERVING,
	/* It gives its partitions away, because it stops or leaves. */
	MEMBER_VERDICT_LEAVING,
	/* It answers probes, but its real traffic does not pass: see health/sickness.h. */
	MEMBER_VERDICT_SICK,
	/* Gossip has given it up. It may only be cut off, and still serve. */
	MEMBER_VERDICT_UNREACHED,
	/* It has said good-bye, or was removed. */
	MEMBER_VERDICT_GONE,
};

static inline enum member_verdict member_verdict(const struct member *member)
{
	if (!member || member_state(member) > MEMBER_DEAD)
		return MEMBER_VERDICT_GONE;
	if (member_state(member) == MEMBER_DEAD)
		return MEMBER_VERDICT_UNREACHED;
	if (member->node.health.is_sick)
		return MEMBER_VERDICT_SICK;
	return member->node.state == NODE_ACTIVE ? MEMBER_VERDICT_SERVING : MEMBER_VERDICT_LEAVING;
}

/* --- Is it there? --- */

/* Whether it can be asked. A suspected member can, because most suspicions are wrong. */
static inline bool member_is_present(const struct member *member)
{
	return member && member_verdict(member) < MEMBER_VERDICT_UNREACHED;
}

/* Returns NULL if the member is not known, or is not present. */
static inline const struct member *member_find_present(const struct membership *members,
						       uint64_t id)
{
	const struct member *member = membership_find(members, id);

	return member_is_present(member) ? member : NULL;
}

static inline bool member_is_absent(const struct member *member)
{
	return member && !member_is_present(member);
}

/* Whether it is present, but has missed a probe. */
static inline bool member_is_suspected(const struct member *member)
{
	return member && member_state(member) == MEMBER_SUSPECT;
}

static inline bool member_is_heard(const struct member *member)
{
	return member && member_is_present(member) && !member_is_suspected(member);
}

static inline bool member_is_unreached(const struct member *member)
{
	return member && member_verdict(member) == MEMBER_VERDICT_UNREACHED;
}

/* --- Does it belong to the cluster? --- */

/* Whether majorities count it. */
static inline bool member_is_counted(const struct member *member)
{
	return member && member_verdict(member) != MEMBER_VERDICT_GONE;
}

static inline bool member_is_gone(const struct member *member)
{
	return member && !member_is_counted(member);
}

static inline bool member_is_removed(const struct member *member)
{
	return member && member_state(member) == MEMBER_REMOVED;
}

static inline bool member_has_left(const struct member *member)
{
	return member && member_is_gone(member) && !member_is_removed(member);
}

/* A sick member stays too, and serves again if the others cannot do without it. */
static inline bool member_stays(const struct member *member)
{
	return member && member_is_present(member) && member->node.state == NODE_ACTIVE;
}

static inline bool member_is_leaving(const struct member *member)
{
	return member && member_is_present(member) && member->node.state == NODE_LEAVING;
}

/* --- Does it get its work done? --- */

/* Whether it may be given partitions and copies. */
static inline bool member_is_serving(const struct member *member)
{
	return member && member_verdict(member) == MEMBER_VERDICT_SERVING;
}

static inline bool member_is_sick(const struct member *member)
{
	return member_verdict(member) == MEMBER_VERDICT_SICK;
}

/* Whether the node says that it cannot work: it has no link, a worker stalls, or it is sick. */
static inline bool node_is_unfit(const struct node *node)
{
	return node->health.is_sick ||
	       (node->health.troubles & (NODE_TROUBLE_PORT_DOWN | NODE_TROUBLE_STALLED));
}

/* Whether there is any reason to doubt it. */
static inline bool member_is_troubled(const struct member *member)
{
	return member && (!member_is_heard(member) || node_is_unfit(&member->node));
}

#endif
