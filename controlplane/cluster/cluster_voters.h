/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells which voters run, and which members this node waits for when it reaches no majority. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_VOTERS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_VOTERS_H

#include "controlplane/cluster/cluster.h"

/* --- Voters that run --- */

/* Counts the voters that answer, and that still have the storage id with which they became voters. Call this only if
 * cluster_uses_table().

 * It leaves out those in 'except_zone', unless that is 0.
 */
uint32_t cluster_count_able_voters(const struct cluster *cluster, uint32_t except_zone);

/* Whether the table has all running members, and as many of them vote as can. Without a table it is true. */
bool cluster_are_voters_chosen(const struct cluster *cluster);

/* Checks that the table can be changed, as a move requires. Returns 0, or -EAGAIN and a sentence in 'error' if there is no
 * table yet or too many voters are away.
 */
int cluster_need_majority(const struct cluster *cluster, char *error);

/* --- Voters that are away --- */

#define CLUSTER_VOTERS_TEXT_SIZE (RAFT_VOTER_COUNT_MAX * (NODE_NAME_SIZE + 3u))

/* Writes the names of the voters that do not answer and were not declared off, and returns their number. Before the first table
 * exists, every member that it needs counts as a voter, and only one of them is named.
 */
uint32_t cluster_name_absent_voters(const struct cluster *cluster,
				    char text[CLUSTER_VOTERS_TEXT_SIZE]);

/* Says in the log, at intervals, which members this node waits for. */
void cluster_log_absent_voters(struct cluster *cluster);

/* Returns how many absent members must answer before this node can get a lease, in the two cases where a majority is not
 * enough: a new era and the first table. Returns 0 in all other cases.
 */
uint32_t cluster_fence_waits_for(const struct cluster *cluster);

/* --- Members that a new era or the first table waits for --- */

/* Whether this node must hear from the member at 'index' before it helps to begin a new era. A voter that has lost its votes
 * waits for every member that may remember a later table (check 3 in join/old_state.h).
 *
 * For example, a, b and c save snapshots while they are the voters. Later d becomes a voter and gets partitions. If a, b and c
 * restart from those snapshots and begin an era without hearing d, the era starts from their outdated table.
 */
bool cluster_era_awaits_member(const struct cluster *cluster, uint32_t index);

/* Whether cluster_era_awaits_member() is true for any member. */
bool cluster_era_awaits_any_member(const struct cluster *cluster);

/* This is what the operator is told while cluster_awaits_first_table(). */
#define FIRST_TABLE_TEXT_AWAITED                                                                   \
	"the cluster starts from snapshots of an earlier release, and serves nothing until each "  \
	"member runs this release or was removed"

/* Whether the cluster's first table must wait for this member, because it may have served after the others saved their
 * snapshots, or may have a table already. 'member' may be NULL.
 */
bool cluster_first_table_needs(const struct cluster *cluster, const struct member *member);

#endif
