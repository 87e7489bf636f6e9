/* SPDX-License-Identifier: BSD-3-Clause */
/* What moves and failovers need of the cluster beside contract.h, whose rules apply: notes to other
 * members, announcements, proofs that a process has ended, and who may take a partition.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_MOVES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_MOVES_H

#include "controlplane/cluster/contract.h"

/* --- This node (cluster.c) --- */

/* Is told when a member has died, left or restarted. It must not call the cluster, except to look.
 */
struct cluster_observer {
	void *context;
	void (*instance_ended)(void *context);
};

/* There is one observer. */
void cluster_observe(struct cluster *cluster, struct cluster_observer observer);

/* --- The table, and the owners of partitions (cluster_entries.c) --- */

/* Whether this node must not serve the items that it holds: the partition has another owner, or a
 * later epoch.
 */
bool cluster_is_voted_out(const struct cluster *cluster, uint32_t partition);

/* Asks the leader for a new lease at once. If the replica manager replicates any partition, it is
 * woken when the lease arrives.
 */
void cluster_ask_voters(struct cluster *cluster);

/* Whether a quorum of the voters has confirmed a request for a lease that this node sent at
 * 'since_ms' or later.
 */
bool cluster_has_reached_voters(const struct cluster *cluster, uint64_t since_ms);

/* --- Members (member_status.c) --- */

/* Notes that the kernel of that process's host has said that the process is gone. */
void cluster_prove_end(struct cluster *cluster, const struct node_instance *instance);

/* Whether the member is flapping, and the cluster can do without it. Such a member gets no
 * partitions.
 */
bool cluster_is_shunned(const struct cluster *cluster, const struct member *member);

/* --- Which partitions are served (cluster_service.c) --- */

/* Whether the partition's owner is known to be dead, and nobody is about to take its data over. */
bool cluster_is_lost(const struct cluster *cluster, uint32_t partition);

/* The replica manager notes here whether the partition is in a hand-over. Its requests wait for
 * CLUSTER_HAND_OVER_MS at most, and so long it is reported as served.
 */
void cluster_note_hand_over(struct cluster *cluster, uint32_t partition, bool is_under_way);
#define CLUSTER_HAND_OVER_MS 1000u

/* The replica manager notes here whether this node is about to serve the partition from a copy in
 * its memory, after a hand-over or in a failover.
 */
void cluster_note_takeover(struct cluster *cluster, uint32_t partition, bool is_under_way);

bool cluster_is_taking_over(const struct cluster *cluster, uint32_t partition);

/* Whether this node is a cache that must discard all its items, because most voters have lost their
 * state and have begun a new era. The node serves nothing until the replica manager has given up
 * the items and has called cluster_note_stale_dropped().
 *
 * For example, a is cut off, b takes over its partition, and a client overwrites a key there. Then
 * b and c restart without disks. The only table that is left still names a as the owner, so a would
 * serve the key's old value.
 */
bool cluster_may_all_be_stale(const struct cluster *cluster);

void cluster_note_stale_dropped(struct cluster *cluster);

/* --- Backups (cluster_copies.c) --- */

/* The replica manager reports here whether it still takes part in replicating any partition. A node
 * does not finish leaving while it does.
 */
void cluster_set_keeping(struct cluster *cluster, bool is_keeping);

/* --- Settings that depend on all members (cluster_settings.c) --- */

/* Whether this node is a cache with a bus and with fencing. Such nodes take over a failed member's
 * partitions empty, without an operator.
 */
bool cluster_takes_over_caches(const struct cluster *cluster);

/* --- The data network (data_network.c) --- */

/* Whether 'end' goes on when its link to 'other' is broken. That is the end with fewer broken
 * links, else the leader, and else the one with the lower id. Only if cluster_uses_table().
 */
bool cluster_prefers_end(const struct cluster *cluster, const struct node *end,
			 const struct node *other);

/* --- This node's record (own_record.c) --- */

/* Announces at once which partitions are moving to this node ('importing') and away from it
 * ('migrating').
 */
void cluster_announce(struct cluster *cluster, const struct partition_set *importing,
		      const struct partition_set *migrating);

/* Announces the partitions for which this node is sending or receiving a new backup. */
void cluster_announce_backups(struct cluster *cluster, const struct partition_set *syncing);

/* --- Notes between replica managers (cluster_notes.c) --- */

struct cluster_listener {
	void *context;
	/* Is called with the notes that member 'id' has sent. If 'packet' is NULL, that member's process has ended, or, if 'id'
	 * is 0, the listener is only woken, as after a change of the table. The function may read the cluster, but must not
	 * change it.
	 */
	void (*heard)(void *context, uint64_t id, const struct note_packet *packet);
};

/* Registers the listener. There is only one, so this replaces an earlier one. */
void cluster_listen(struct cluster *cluster, struct cluster_listener listener);

/* Sends notes to a member. They may get lost. */
void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet);

/* --- Routes (cluster_routing.c) --- */

/* Builds routes from the present owners, and gives them and the lease to the workers. If that
 * fails, the routes stay marked as outdated, and the next turn tries again.
 */
void cluster_publish(struct cluster *cluster);

#endif
