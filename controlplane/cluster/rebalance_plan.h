/* SPDX-License-Identifier: BSD-3-Clause */
/* The fewest moves that give each node its share: of the partitions, or of their load. */
#ifndef CONTROLPLANE_CLUSTER_REBALANCE_PLAN_H
#define CONTROLPLANE_CLUSTER_REBALANCE_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/membership/node.h"
#include "controlplane/membership/partition_map.h"

/* A node that takes part. */
struct rebalance_member {
	uint64_t id;
	uint32_t weight;    /* 0..NODE_WEIGHT_MAX; 0 drains the node: it gives all and takes none */
	uint32_t memory_mb; /* 0: not known */
	int32_t surplus;    /* by count: its share is so many partitions larger */
	/* By load: */
	uint32_t workers;
	uint32_t zone; /* 0 = none */
	uint64_t
		room; /* bytes that it may still take; 0: it evicts, and may own 1.5 times its share by count */
};

/* What limits the move of a partition. Ids of 0 are nobody. */
struct rebalance_partition {
	uint64_t size;                      /* bytes */
	uint64_t backups[BACKUP_COUNT_MAX]; /* in step */
	uint64_t barred;                    /* must not take it */
	bool is_pinned;
};

/* Whether 'to' takes it by changing places with the owner, so that nothing is copied. */
bool rebalance_is_swap(const struct rebalance_partition *partition, uint64_t to);

/* The measure of a plan by load; both arrays are by partition. */
struct rebalance_load {
	const double *loads;
	const struct rebalance_partition *partitions;
	uint32_t move_max;
};

struct rebalance_move {
	uint32_t partition;
	uint64_t from; /* its owner */
	uint64_t to;
};

/* Shares follow what the nodes can hold, their memory, as long as all say it and no weight was set: each is 0 or
 * NODE_WEIGHT_DEFAULT. Otherwise they follow the weights.
 *
 * By weight, or memory: node i's is movable partitions * weight_i / sum of weights, rounded up or
 * down, never off by one or more. Of the ways to round, one with the fewest moves is taken.
 *
 * A partition whose owner does not take part (dead, or not known) cannot be moved and is not
 * counted: 'unmovable' says how many there are.
 *
 * The plan is a function of the set of members and the map alone, whatever the members' order. It
 * is also stable: after some of its moves have been made, in any order, the plan for the new map is
 * the rest of the moves.
 *
 * By load the shares are those of workers: equal unless a weight was set, and then a node's workers divide its weight. The plan brings the busiest
 * worker within 4 % of the best placement that a greedy search finds, with few moves. It prefers swaps, keeps the copies of a partition in as many
 * zones, and leaves each node a partition. It is not stable, and leaves the partitions of a node of weight 0 alone.
 */
struct rebalance_plan {
	uint32_t move_count;
	uint32_t unmovable_count;
	struct rebalance_move moves[PARTITION_COUNT_MAX]; /* ascending by partition */
};

/* By count if 'load' is NULL. 0; -ENOMEM; -EINVAL when 'member_count' is 0 or above NODE_COUNT_MAX, an id occurs twice or is 0, a weight
 * is above its limit, or no member has a weight while there is a partition to move. '*plan' is then
 * empty.
 */
int rebalance_plan_make(struct rebalance_plan *plan, const struct partition_map *map,
			const struct rebalance_member *members, uint32_t member_count,
			const struct rebalance_load *load);

/* The worker that has most load for its share. */
struct rebalance_peak {
	uint64_t node; /* 0: there is no load */
	uint32_t worker;
	double load;
	double level;          /* its load as a multiple of its share */
	uint32_t heaviest;     /* of its partitions, ... */
	double heaviest_level; /* ... alone on the worker with the largest share */
};

/* After the moves of 'plan' (NULL = none); among all workers, or only the one that 'only' names. Errors as above. */
int rebalance_find_peak(struct rebalance_peak *peak, const struct partition_map *map,
			const struct rebalance_member *members, uint32_t member_count,
			const double *loads, const struct rebalance_plan *plan,
			const struct rebalance_peak *only);

/* Adds to node->importing_partitions what the plan gives to 'node', at most 'limit' partitions
 * including those it imports already, lowest numbers first. Returns how many were added.
 */
uint32_t rebalance_plan_import(const struct rebalance_plan *plan, struct node *node,
			       uint32_t limit);

#endif
