/* SPDX-License-Identifier: BSD-3-Clause */
/* Predicts, by making the plan, whether the members have room for a command, a stop or a death. */
#ifndef CONTROLPLANE_PLACEMENT_CAPACITY_H
#define CONTROLPLANE_PLACEMENT_CAPACITY_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/facts.h"
#include "storage/room.h"

/* The member that would be full first, and the limit that it would reach. 'node' is NULL if everything fits. */
struct placement_lack {
	const struct node *node;
	enum room_limit limit;
};

/* The prediction uses the room that each member has announced. Members that evict, and those of a release that announces no room, have room for
 * everything.
 */

/* What is lacking if this node gives all its partitions and backups away. Only it knows the size of each. */
struct placement_lack placement_find_lack_without_self(const struct cluster *cluster);
/* Puts that into 'health' if a stop of this node would lose items by it. */
void placement_collect_lack(const struct cluster *cluster, struct node_health *health);

/* What is lacking if every partition is to have that many backups. */
struct placement_lack placement_find_lack_for(const struct cluster *cluster, uint32_t backups);

struct placement_outlook {
	const struct node
		*first;          /* that is full first as the items grow; NULL: all members evict */
	uint32_t fill_percent;   /* of that member */
	uint32_t usable_percent; /* of the memory of all members is used when that one is full */
};

/* With the copies where they are, or where a rebalance would put them. 'draft' is of placement_begin_present_draft(), and may be NULL. */
struct placement_outlook placement_find_outlook(const struct cluster *cluster,
						struct placement_draft *draft, bool is_rebalanced);

/* A member whose copies the others have no room for; NULL: there is none. It tries the one with most items, and the largest one.
 * 'draft' is of placement_begin_present_draft(), and serves no other question afterwards.
 */
const struct node *placement_find_indispensable(const struct cluster *cluster,
						struct placement_draft *draft);

/* A member that owns nothing, and would get partitions by a rebalance; NULL: there is none, or no memory. */
const struct node *placement_find_without_share(const struct cluster *cluster);

#endif
