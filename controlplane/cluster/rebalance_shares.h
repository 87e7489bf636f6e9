/* SPDX-License-Identifier: BSD-3-Clause */
/* A plan in the making: for rebalance_plan.c and rebalance_load.c. */
#ifndef CONTROLPLANE_CLUSTER_REBALANCE_SHARES_H
#define CONTROLPLANE_CLUSTER_REBALANCE_SHARES_H

#include "controlplane/cluster/rebalance_plan.h"

/* A member, with what it owns and what it shall own by count. */
struct share {
	uint64_t id;
	const struct rebalance_member *member;
	uint64_t weight;
	uint32_t owned;
	uint32_t quota;
	uint64_t remainder; /* of movable * weight / weights: 0 when the share is a whole number */
};

struct shares {
	uint32_t count;
	uint64_t weights;
	uint32_t movable;
	struct share items[NODE_COUNT_MAX]; /* ascending by id */
};

/* Borrows 'members'. 0, or -EINVAL as for rebalance_plan_make(). */
int shares_make(struct shares *shares, const struct partition_map *map,
		const struct rebalance_member *members, uint32_t member_count);

/* NULL: it takes no part. */
struct share *shares_find(struct shares *shares, uint64_t id);

/* 0 or -ENOMEM. */
int shares_choose_by_load(struct rebalance_plan *plan, struct shares *shares,
			  const struct partition_map *map, const struct rebalance_load *load);

#endif
