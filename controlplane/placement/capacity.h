/* SPDX-License-Identifier: BSD-3-Clause */
/* Predicts whether the members have room for the copies that a command, a stop or a death would
 * move.
 *
 * The prediction makes a plan with the room that each member has announced. Members that evict, and
 * those whose record tells no room, count as having room for everything.
 */
#ifndef CONTROLPLANE_PLACEMENT_CAPACITY_H
#define CONTROLPLANE_PLACEMENT_CAPACITY_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/facts.h"
#include "storage/index/room.h"

/* Names a member that would be full, and the limit that it would reach. 'node' is NULL if
 * everything fits, or if that is not known.
 */
struct placement_lack {
	const struct node *node;
	enum room_limit limit;
	bool is_unknown; /* This node had no memory for the prediction. */
};

#define PLACEMENT_TEXT_UNKNOWN "this node has no memory to check whether the items fit: try again"

static inline bool placement_fits(struct placement_lack lack)
{
	return !lack.node && !lack.is_unknown;
}

/* Predicts which member would be full if the member 'id' gave all its partitions and backups away.
 * The prediction is best at that member itself, which knows the exact size of its copies.
 */
struct placement_lack placement_find_lack_without(const struct cluster *cluster, uint64_t id);

/* Notes in 'health' which member would be full if this node stopped and handed over. It does so
 * only in a cluster without backups, where this node has the only copies.
 */
void placement_collect_lack(const struct cluster *cluster, struct node_health *health);

/* Predicts which member would be full if every partition had 'backups' backups. */
struct placement_lack placement_find_lack_for(const struct cluster *cluster, uint32_t backups);

struct placement_outlook {
	/* This member is full first as the items grow. It is NULL if all members evict. */
	const struct node *first;
	/* This says how full 'first' is. */
	uint32_t fill_percent;
	/* This share of all members' memory is in use when 'first' is full. */
	uint32_t usable_percent;
};

/* Predicts which member fills up first. The copies count where they are, or with 'is_rebalanced'
 * where a rebalance would put them. 'draft' comes from placement_begin_present_draft(); if it is
 * NULL, the result is all zero.
 */
struct placement_outlook placement_find_outlook(const struct cluster *cluster,
						struct placement_draft *draft, bool is_rebalanced);

/* Returns a member whose copies the others could not take, or NULL. It tries only the member that
 * uses most bytes, and the one with most memory. 'draft' comes from
 * placement_begin_present_draft(). The call changes it, so it cannot be used for another
 * prediction.
 */
const struct node *placement_find_indispensable(const struct cluster *cluster,
						struct placement_draft *draft);

/* Returns a member that owns nothing, but would get partitions by a rebalance. Returns NULL if
 * there is none, or if there is no memory for the plan.
 */
const struct node *placement_find_without_share(const struct cluster *cluster);

#endif
