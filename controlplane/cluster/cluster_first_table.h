/* SPDX-License-Identifier: BSD-3-Clause */
/* How a cluster gets its table when it starts from snapshots that have none.
 *
 * Releases 0.1.0 and 0.2.0 saved only the members and the map, and so did 0.3.0 until its cluster had switched to the table. Nodes that
 * start from such files merge their maps by gossip, and serve nothing. The member with the lowest id exchanges states with every other
 * member, and then makes the first table from the merged map. Each owner then restores its partitions, as after any restart.
 *
 * A majority would not be enough. Suppose that a and b were stopped, and c took their partitions over and served on. Only c's file has the
 * last map and the last writes, so a and b must wait for c, or for the operator to remove it. c does not need them, because its file has
 * their good-byes. A node that still owns partitions says good-bye after its last save, so two owners cannot both go on without the other.
 * A node that has handed everything over says it earlier. So no table is made before an owner runs, or all owners are removed.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_FIRST_TABLE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_FIRST_TABLE_H

#include "controlplane/cluster/cluster_entries.h"

/* This is what the operator is told while first_table_is_awaited(). */
#define FIRST_TABLE_TEXT_AWAITED                                                                   \
	"the cluster starts from snapshots of an earlier release, and serves nothing until each "  \
	"member runs this release or was removed"

struct first_table {
	uint64_t ask_at_ms;
	uint32_t asked; /* the index of the member that was asked last */
	/* By the member's index: the generation in which it has answered this node. */
	uint64_t answered[NODE_COUNT_MAX];
};

/* Whether this node is a member of a cluster, and has no table yet. */
bool first_table_is_awaited(const struct cluster *cluster);

/* Counts the members that the first table needs, and that do not run. '*absent' is one of them, or NULL. */
uint32_t first_table_count_absent(const struct cluster *cluster, const struct member **absent);

/* Asks the members for their states, and makes the table when it is this node's turn and all have answered. */
void first_table_tick(struct cluster *cluster);

/* The member at 'index' has answered an exchange of the kind CLUSTER_EXCHANGE_FIRST_TABLE. */
void first_table_note_answer(struct cluster *cluster, uint32_t index);

/* This node has taken the state of a member, or of its snapshot. It exits if that was a member of release 0.3.0 without a table, because
 * such a member may still serve by the votes of release 0.2.0.
 */
void first_table_follow_state(struct cluster *cluster);

/* Whether a backup may have taken partitions over after this node's snapshot was saved, although no file shows that. This is possible if the
 * snapshot has no table, and a member has crashed or was removed since: without a table, a failover reached the disk only with the next save.
 */
bool first_table_may_miss_failover(const struct cluster *cluster);

/* Whether a release before 0.3.0 has saved this node's snapshot after the node had 'table'. Such a release ignores the file of votes, and
 * may have moved partitions since.
 */
bool first_table_is_outdated(const struct cluster *cluster, const struct cluster_table *table);

#endif
