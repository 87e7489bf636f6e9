/* SPDX-License-Identifier: BSD-3-Clause */
/* The plan in the cluster's table: how the leader enters it, and what the other members can ask of it. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_GOALS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_GOALS_H

#include "controlplane/cluster/cluster_entries.h"

/* Without a table it is all zero. */
const struct table_plan *cluster_plan(const struct cluster *cluster);

/* NULL: the partition has none. */
const struct partition_goal *cluster_goal(const struct cluster *cluster, uint32_t partition);

/* The node that is to ask for the partition now; 0: none is. */
uint64_t cluster_next_owner(const struct cluster *cluster, uint32_t partition);

/* Whether this node is leaving, or the plan still has a partition to move to it or away from it. */
bool cluster_expects_moves(const struct cluster *cluster);

/* Whether this node has a plan or a request that the table lacks, or the table has a request or a plan that is not complete. */
bool cluster_is_plan_pending(const struct cluster *cluster);

/* Whether this node leads, and is not entering a plan. */
bool cluster_may_plan(const struct cluster *cluster);

/* Enters a plan, with as many commits as it takes. 'goals' is by partition, and is copied; NULL ends all goals. Returns the plan's number,
 * or 0 without memory. Only if cluster_may_plan().
 */
uint32_t cluster_enter_plan(struct cluster *cluster, const struct table_plan *plan,
			    const struct partition_goal *goals);

/* Asks the leader to give every member its share. With 'is_by_count' it also undoes what load has shifted. */
void cluster_ask_for_plan(struct cluster *cluster, bool is_by_count);

/* Proposes once that the partition stays where it is. */
void cluster_end_goal(struct cluster *cluster, uint32_t partition);

#endif
