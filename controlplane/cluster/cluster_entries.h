/* SPDX-License-Identifier: BSD-3-Clause */
/* Who owns each partition and who backs it up, as the cluster has agreed; and the one way to change that. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"

/* This node's copy of the table, valid until the cluster's next event. The map is a copy of its owners.
 * NULL: the node has no bus or is in no cluster, or its cluster has no table yet (cluster_first_table.h).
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

/* Whether the life may have a lease. Without the table that is not known, and the answer is yes. */
bool cluster_is_active(const struct cluster *cluster, const struct node_life *life);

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

#endif
