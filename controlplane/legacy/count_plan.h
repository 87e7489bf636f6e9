/* SPDX-License-Identifier: BSD-3-Clause */
/* The plan of owners as release 0.2.0 makes it. Its members each compute it and take their part, so the others must come to the same one. */
#ifndef CONTROLPLANE_LEGACY_COUNT_PLAN_H
#define CONTROLPLANE_LEGACY_COUNT_PLAN_H

#include "controlplane/membership/partition_map.h"
#include "controlplane/plan/plan.h"

/* A node that takes part. */
struct rebalance_member {
	uint64_t id;
	uint32_t weight;    /* 0..NODE_WEIGHT_MAX; 0 drains the node: it gives all and takes none */
	uint32_t memory_mb; /* 0: not known */
	int32_t surplus;    /* its share is so many partitions larger */
};

/* Shares follow memory, as long as all say it and no weight was set. Otherwise they follow the weights. Of the ways to round them, one with the
 * fewest moves is taken. The plan is a function of the set of members and the map alone. It is also stable: after some of its moves have been
 * made, in any order, the plan for the new map is the rest of the moves.
 *
 * 0, or -EINVAL when 'member_count' is 0 or above NODE_COUNT_MAX, an id occurs twice or is 0, a weight is above its limit, or no member has a weight
 * while there is a partition to move. '*plan' is then empty.
 */
int count_plan_make(struct rebalance_plan *plan, const struct partition_map *map,
		    const struct rebalance_member *members, uint32_t member_count);

#endif
