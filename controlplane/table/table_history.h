/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether two tables of one cluster have the same history.
 *
 * Raft assumes that no voter's disk is ever set back or copied. If that happens, nodes can go on from an old table, and commit other entries
 * under the indexes that the cluster has used already. The higher index then no longer shows which table is right.
 *
 * Thread safety: pure functions.
 */
#ifndef CONTROLPLANE_TABLE_TABLE_HISTORY_H
#define CONTROLPLANE_TABLE_TABLE_HISTORY_H

#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"

/* A table as one process has it. */
struct table_copy {
	struct node_life holder;
	struct raft_base base;
	const struct cluster_table *table;
};

/* Whether the table that is further lacks something that is committed in the other one. A result of false is no proof of the contrary. */
bool table_history_has_forked(const struct table_copy *a, const struct table_copy *b);

/* For forked tables: whether the holder of 'lone' has gone on as the only voter, while 'other' has several and another process of that name. */
bool table_history_is_lone_fork(const struct table_copy *lone, const struct table_copy *other);

/* Whether 'later' shows that most voters of 'earlier' have lost their memory, so that those can never decide anything again. */
bool table_history_has_lost_voters(const struct table_copy *earlier,
				   const struct table_copy *later);

#endif
