/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and changes the plan in the cluster's table. A plan consists of goals, each of which says
 * where the copies of one partition should be. The leader enters plans, and any member may ask it
 * for one.
 */
#ifndef CONTROLPLANE_PLACEMENT_GOALS_H
#define CONTROLPLANE_PLACEMENT_GOALS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"

/* Creates the state of this folder. Returns NULL if there is no memory. */
struct placement *placement_create(void);

/* Frees the state of this folder. 'placement' may be NULL. */
void placement_destroy(struct placement *placement);

/* ---- reading the plan ---- */

/* Returns the table's plan. If this node has no table, all fields of the result are zero. */
const struct table_plan *placement_plan(const struct cluster *cluster);

/* Returns the partition's open goal, or NULL if it has none. */
const struct partition_goal *placement_goal(const struct cluster *cluster, uint32_t partition);

/* Whether entering the goal would change the table, which this node must have. */
bool placement_is_new_goal(const struct cluster *cluster, uint32_t partition,
			   const struct partition_goal *goal);

/* Returns the partition's home, as table/partition_home.h describes it. */
struct partition_goal placement_home(const struct cluster *cluster, uint32_t partition);

/* Returns the id of the node that should now ask the owner for the partition, or 0 if no node
 * should.
 */
uint64_t placement_next_owner(const struct cluster *cluster, uint32_t partition);

/* Whether this node is leaving, or the plan still has a partition to move to it, through it, or away from it. */
bool placement_expects_moves(const struct cluster *cluster);

/* Whether the goals are about to change, because a request for a plan is unanswered or a plan is
 * not completely in the table.
 */
bool placement_is_plan_pending(const struct cluster *cluster);

/* ---- changing the plan ---- */

/* Whether this node is the leader, has a lease, and is not already entering a plan. */
bool placement_may_plan(const struct cluster *cluster);

/* Begins to enter a plan in the table, with as many commits as that takes. The caller must have
 * checked placement_may_plan(). 'goals' has one element for each partition, and is copied; NULL
 * ends all goals. Returns the plan's number, or 0 if there is no memory.
 */
uint32_t placement_enter_plan(struct cluster *cluster, const struct table_plan *plan,
			      const struct partition_goal *goals);

/* Asks the leader for a plan that gives every member its share. With 'is_by_count' the plan also
 * undoes the moves that balancing by load has made.
 */
void placement_ask_for_plan(struct cluster *cluster, bool is_by_count);

/* Whether the table still lacks this node's request for a plan. */
bool placement_is_asking_for_plan(const struct cluster *cluster);

/* Proposes this goal for the partition, within the present plan. With an empty goal the partition
 * stays where it is, and the leader no longer keeps the shares even. The proposal is not repeated
 * if it gets lost, or if another changes the plan first.
 */
void placement_set_goal(struct cluster *cluster, uint32_t partition,
			const struct partition_goal *goal);

/* Tells the leader that an operator has chosen an owner. It then leaves uneven shares alone until
 * the members change, or until somebody asks for a plan.
 */
void placement_note_move_by_hand(struct cluster *cluster);

/* Proposes what the table still lacks of this node's plan or request, and then lets the listener of
 * load_reports.h see the goals.
 */
void placement_follow_goals(struct cluster *cluster, bool repeats);

/* ---- the progress of the moves ---- */

/* Notes how many partitions the running rebalance has yet to move in the whole cluster. */
void placement_set_moves_left(struct cluster *cluster, uint32_t moves_left);

uint32_t placement_moves_left(const struct cluster *cluster);

/* Notes the partitions whose moves are cancelled when the members change. Such moves keep no node
 * from leaving or being removed.
 */
void placement_set_yielding(struct cluster *cluster, const struct partition_set *partitions);

const struct partition_set *placement_yielding(const struct cluster *cluster);

#endif
