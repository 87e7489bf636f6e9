/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells who owns and who backs up each partition, as the cluster has agreed in its table, and proposes changes of that table. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ENTRIES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"

/* --- The table --- */

/* Returns this node's copy of the agreed table, which is valid until the cluster's next event. Returns NULL if the node has no
 * bus, is in no cluster, or has not got a table yet (see join/first_table.h).
 */
const struct cluster_table *cluster_table_of(const struct cluster *cluster);

static inline bool cluster_uses_table(const struct cluster *cluster)
{
	return cluster_table_of(cluster) != NULL;
}

/* Whether this node is a member of a cluster, and has no table yet. */
bool cluster_awaits_first_table(const struct cluster *cluster);

/* Returns this node's Raft state. Call this only if cluster_uses_table(). */
const struct raft *cluster_raft(const struct cluster *cluster);

/* Returns the state machine that replicates the table on this node. Call this only if cluster_uses_table(). */
struct table_node *cluster_table_node(const struct cluster *cluster);

/* --- Partitions --- */

/* Returns the table from which all modules read owners and epochs. It is valid until the cluster's next event, and is never NULL.
 *
 * This is the agreed table if the node has one. A node without a bus has a table of its own instead, which only it writes. So has a member
 * that still waits for the agreed table, and serves nothing. Such a local table has only owners and epochs. Until the node is in a cluster,
 * its 'partition_count' is 0.
 */
const struct cluster_table *cluster_owners(const struct cluster *cluster);

/* Whether the table names this node as the owner. That may mean an earlier process of this node. */
bool cluster_is_mine(const struct cluster *cluster, uint32_t partition);

/* Returns the partition's entry in this node's copy of the agreed table. Without that table it returns an empty entry with epoch 0. */
const struct partition_entry *cluster_entry(const struct cluster *cluster, uint32_t partition);

/* Returns the partition's entry if it names this process as the owner or as a backup, and otherwise an empty entry with epoch 0. */
const struct partition_entry *cluster_own_entry(const struct cluster *cluster, uint32_t partition);

/* Whether this node must not serve the items that it holds: the partition has another owner, or a later epoch. */
bool cluster_is_voted_out(const struct cluster *cluster, uint32_t partition);

/* --- Members --- */

/* This storage id stands for one that is not known yet. Release 0.3.0 gave it to each member of its first table, until the
 * member had asked for a lease. No node chooses this number as its own storage id.
 */
#define TABLE_STORAGE_ID_UNKNOWN 1u

/* Returns this process's row in the table, or NULL if the table has not admitted this process. Call this only if cluster_uses_table(). */
const struct table_member *cluster_own_row(const struct cluster *cluster);

/* Whether the table says that this node is to leave. */
bool cluster_is_leave_ordered(const struct cluster *cluster);

/* Returns the id of the node that an operator calls 'name', or 0 if that is no valid name. A member that is in the table but
 * unknown to gossip is shown by its id, so that text is accepted as its name.
 */
uint64_t cluster_id_of_name(const struct cluster *cluster, const char *name);

/* --- Changing the table --- */

/* Queues the command for cluster_send_proposals() if this node's table allows it. A proposal may get lost, so the caller
 * repeats it until the table shows the result.
 */
void cluster_propose(struct cluster *cluster, const struct table_command *command);

/* Sends the queued proposals to the leader. They are queued so that up to TABLE_BATCH_MAX of them share a datagram. */
void cluster_send_proposals(struct cluster *cluster);

/* Makes the next turn due at once, and has all modules make their proposals in it. Call this when there is something new to propose. */
void cluster_hurry_table(struct cluster *cluster);

/* A node without a bus has nobody to ask, so it enters the partition's next epoch in its local table. */
void cluster_set_local_epoch(struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* --- Reaching the voters --- */

/* Asks the leader for a new lease at once. If the keeper replicates any partition, it is woken when the lease arrives. */
void cluster_ask_voters(struct cluster *cluster);

/* Whether a quorum of the voters has confirmed a request for a lease that this node sent at 'since_ms' or later. */
bool cluster_has_reached_voters(const struct cluster *cluster, uint64_t since_ms);

#endif
