/* SPDX-License-Identifier: BSD-3-Clause */
/* Who owns each partition and who backs it up, as the cluster has agreed; and the one way to change that. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"

/* This node's copy of the table, valid until the cluster's next event. The map is a copy of its owners.
 * NULL: the node has no bus or is in no cluster, or its cluster has no table yet (first_table.h).
 */
const struct cluster_table *cluster_table_of(const struct cluster *cluster);

static inline bool cluster_uses_table(const struct cluster *cluster)
{
	return cluster_table_of(cluster) != NULL;
}

/* Only if cluster_uses_table(). */
const struct raft *cluster_raft(const struct cluster *cluster);

/* The newest entry that this node knows. Without a table it has epoch 0. */
const struct partition_entry *cluster_entry(const struct cluster *cluster, uint32_t partition);

/* The same if it names this life, else one of epoch 0. */
const struct partition_entry *cluster_own_entry(const struct cluster *cluster, uint32_t partition);

/* Whether this node must not serve the items that it holds: the partition has another owner, or a later epoch. */
bool cluster_is_voted_out(const struct cluster *cluster, uint32_t partition);

/* The node that an operator means; 0: none. One that only the table knows is shown, and named, by its id. */
uint64_t cluster_id_of_name(const struct cluster *cluster, const char *name);

/* Proposes the command if this node's table allows it. It may get lost, so the caller repeats it until the table shows the result. */
void cluster_propose(struct cluster *cluster, const struct table_command *command);

/* Proposals wait for this call, so that ten share a datagram. */
void cluster_send_proposals(struct cluster *cluster);

/* Asks the leader for a new lease at once. The listener is woken when that has come. */
void cluster_ask_voters(struct cluster *cluster);

/* Whether a quorum of the voters has confirmed an ask that this node sent at 'since_ms' or later. */
bool cluster_has_reached_voters(const struct cluster *cluster, uint64_t since_ms);

/* Release 0.3.0 gave this memory to each member of its first table, until the member had asked. No node draws this number. */
#define TABLE_STORAGE_ID_UNKNOWN 1u

/* This node wants something new of the table. */
void cluster_hurry_table(struct cluster *cluster);

/* Whether this node is a member of a cluster, and has no table yet. */
bool cluster_awaits_first_table(const struct cluster *cluster);

/* Whether the table says that this node is to leave. */
bool cluster_is_leave_ordered(const struct cluster *cluster);

/* NULL: the table has not admitted this life. */
const struct table_member *cluster_own_row(const struct cluster *cluster);

/* Returns the table from which all modules read owners and epochs. It is valid until the cluster's next event, and is never NULL.
 *
 * This is the agreed table if the node has one. A node without a bus has a table of its own instead, which only it writes. So has a member
 * that still waits for the agreed table, and serves nothing. Such a local table has only owners and epochs. Until the node is in a cluster,
 * its 'partition_count' is 0.
 */
const struct cluster_table *cluster_owners(const struct cluster *cluster);

/* Whether the table names this node as the owner. That may mean an earlier process of this node. */
bool cluster_is_mine(const struct cluster *cluster, uint32_t partition);

/* A node without a bus has nobody to ask, so it enters the partition's next epoch in its local table. */
void cluster_set_local_epoch(struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* Returns this node's part in the table's machine. Only if cluster_uses_table(). */
struct table_node *cluster_table_node(const struct cluster *cluster);

#endif
