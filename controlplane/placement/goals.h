/* SPDX-License-Identifier: BSD-3-Clause */
/* The plan in the cluster's table: how the leader enters it, and what the other members can ask of it. */
#ifndef CONTROLPLANE_PLACEMENT_GOALS_H
#define CONTROLPLANE_PLACEMENT_GOALS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"

/* Without a table it is all zero. */
const struct table_plan *placement_plan(const struct cluster *cluster);

/* NULL: the partition has none. */
const struct partition_goal *placement_goal(const struct cluster *cluster, uint32_t partition);

/* The node that is to ask for the partition now; 0: none is. */
uint64_t placement_next_owner(const struct cluster *cluster, uint32_t partition);

/* Whether this node is leaving, or the plan still has a partition to move to it or away from it. */
bool placement_expects_moves(const struct cluster *cluster);

/* Whether this node has a plan or a request that the table lacks, or the table has a request or a plan that is not complete. */
bool placement_is_plan_pending(const struct cluster *cluster);

/* Whether this node leads, and is not entering a plan. */
bool placement_may_plan(const struct cluster *cluster);

/* Enters a plan, with as many commits as it takes. 'goals' is by partition, and is copied; NULL ends all goals. Returns the plan's number,
 * or 0 without memory. Only if placement_may_plan().
 */
uint32_t placement_enter_plan(struct cluster *cluster, const struct table_plan *plan,
			      const struct partition_goal *goals);

/* Asks the leader to give every member its share. With 'is_by_count' it also undoes what load has shifted. */
void placement_ask_for_plan(struct cluster *cluster, bool is_by_count);

/* Proposes once that the partition stays where it is. */
void placement_end_goal(struct cluster *cluster, uint32_t partition);

/* Partitions that a rebalance under way has yet to move, all nodes together. */
void placement_set_moves_left(struct cluster *cluster, uint32_t moves_left);

uint32_t placement_moves_left(const struct cluster *cluster);

void placement_follow_goals(struct cluster *cluster, bool repeats);

/* Moves of these partitions end when the members change, so they keep no node from leaving or being removed. */
void placement_set_yielding(struct cluster *cluster, const struct partition_set *partitions);

const struct partition_set *placement_yielding(const struct cluster *cluster);

/* Creates the state of this folder. Returns NULL if there is no memory. */
struct placement *placement_create(void);

/* Accepts NULL. */
void placement_destroy(struct placement *placement);

/* Whether the table still lacks this node's request for a plan. */
bool placement_is_asking_for_plan(const struct cluster *cluster);

#endif
