/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether a partition is served, as far as this node knows. Whatever reports this to an operator should ask here. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H

#include "controlplane/cluster/cluster.h"

/* --- Any partition --- */

enum cluster_service {
	CLUSTER_SERVED,
	/* The owner runs, but does not serve the partition. News of another node's fence is about a second old. */
	CLUSTER_OWNER_FENCED,
	/* The owner is dead or has left, its process has ended, or it does not answer while this node reaches no majority. */
	CLUSTER_OWNER_LOST,
};

/* Returns whether the partition is served, or why it is not. The answer rests on gossip and may be outdated, so it is for
 * reports only: no decision about ownership may depend on it.
 */
enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition);

/* Whether the partition's owner is known to be dead, and nobody is about to take its data over. */
bool cluster_is_lost(const struct cluster *cluster, uint32_t partition);

/* Fills 'lost' with the partitions for which cluster_is_lost() is true. No request should wait for these. */
void cluster_collect_lost(const struct cluster *cluster, struct partition_set *lost);

/* --- The partitions of this node --- */

/* Returns the partitions whose items this node has as their owner. */
const struct partition_set *cluster_held(const struct cluster *cluster);

/* Notes whether this node has the partition's items as its owner. Other folders call recovery_hold(), which also ends a recovery. */
void cluster_set_held(struct cluster *cluster, uint32_t partition, bool is_held);

/* Whether this node holds the partition, still owns it, and does not withhold it. To answer requests, the node also needs
 * cluster_is_serving().
 */
bool cluster_may_serve(const struct cluster *cluster, uint32_t partition);

/* Call this when the partition has lost items and the table does not say so yet. The partition is not served until
 * cluster_end_withholding(), so that no client can see a loss that a crash of this node would leave unreported.
 */
void cluster_withhold(struct cluster *cluster, uint32_t partition);

void cluster_end_withholding(struct cluster *cluster);

/* Whether this node is a cache that must discard all its items, because most voters have lost their state and have begun a new
 * era. The node serves nothing until the keeper has given up the items and has called cluster_end_doubt().
 *
 * For example, a is cut off, b takes over its partition, and a client overwrites a key there. Then b and c restart without
 * disks. The only table that is left still names a as the owner, so a would serve the key's old value.
 */
bool cluster_doubts_all(const struct cluster *cluster);

void cluster_end_doubt(struct cluster *cluster);

#endif
