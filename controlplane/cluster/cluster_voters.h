/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells which voters run, and which members this node waits for when it reaches no majority. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_VOTERS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_VOTERS_H

#include "controlplane/cluster/cluster.h"

/* Writes the names of the voters that do not answer and were not declared off, and returns their number.
 * Before the first table, every member that it needs counts as a voter, and only one of them is named.
 */
#define CLUSTER_VOTERS_TEXT_SIZE (RAFT_VOTER_COUNT_MAX * (NODE_NAME_SIZE + 3u))

/* This is what the operator is told while cluster_awaits_first_table(). */
#define FIRST_TABLE_TEXT_AWAITED                                                                   \
	"the cluster starts from snapshots of an earlier release, and serves nothing until each "  \
	"member runs this release or was removed"

/* Members that must answer before this node gets a lease, although a majority runs; 0 = none, or it has one. */
uint32_t cluster_fence_waits_for(const struct cluster *cluster);

/* 0, or -EAGAIN and the reason: too few could vote on a move. */
int cluster_need_majority(const struct cluster *cluster, char *error);

uint32_t cluster_name_absent_voters(const struct cluster *cluster,
				    char text[CLUSTER_VOTERS_TEXT_SIZE]);

/* Says in the log, at intervals, which members this node waits for. */
void cluster_log_absent_voters(struct cluster *cluster);

/* Counts the members that the first table needs, and that do not run. '*absent' is one of them, or NULL. */
uint32_t cluster_count_absent_for_first_table(const struct cluster *cluster,
					      const struct member **absent);

/* Whether check 3 waits for the member at 'index', and whether it waits for any. */
bool cluster_era_awaits_member(const struct cluster *cluster, uint32_t index);

bool cluster_era_awaits_any_member(const struct cluster *cluster);

/* The voters that run, and remember their votes. Only for a cluster that uses its table. */
uint32_t cluster_count_able_voters(const struct cluster *cluster);

/* Whether the table has all running members, and as many of them vote as can. Without a table it is true. */
bool cluster_are_voters_chosen(const struct cluster *cluster);

/* Whether the member may have served after the others' last save, or may have a table already. 'member' may be NULL. */
bool cluster_first_table_needs(const struct cluster *cluster, const struct member *member);

#endif
