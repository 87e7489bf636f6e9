/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether a partition is served, as far as this node knows. Whatever reports this to an operator should ask here. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H

#include "controlplane/cluster/cluster.h"

enum cluster_service {
	CLUSTER_SERVED,
	/* The owner runs, but does not serve the partition. News of another node's fence is about a second old. */
	CLUSTER_OWNER_FENCED,
	/* The owner is dead or has left, its process has ended, or it does not answer while this node reaches no majority. */
	CLUSTER_OWNER_LOST,
};

/* For reports only: no decision about ownership may depend on it. Thread safety: the control thread. */
enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition);

/* Whether this node answers for the partition while cluster_is_serving(). */
bool cluster_may_serve(const struct cluster *cluster, uint32_t partition);

/* The partitions whose data this node has. */
const struct partition_set *cluster_held(const struct cluster *cluster);

/* Whether this is a cache, and a majority has lost its memory. That majority may have taken its partitions over, and forgotten it. The node
 * serves nothing until the keeper has given up its items and has called cluster_end_doubt().
 */
bool cluster_doubts_all(const struct cluster *cluster);

void cluster_end_doubt(struct cluster *cluster);

/* Whether the partition's owner is known to be dead, and nobody is about to take its data over. */
bool cluster_is_lost(const struct cluster *cluster, uint32_t partition);

/* Those of them that no request should wait for. */
void cluster_collect_lost(const struct cluster *cluster, struct partition_set *lost);

/* Notes whether this node has the partition's items as its owner. Other folders call recovery_hold(), which also ends a recovery. */
void cluster_set_held(struct cluster *cluster, uint32_t partition, bool is_held);

/* The partition has lost items, and the table does not say so yet. It is not served until cluster_end_withholding(), so that no client can
 * see a loss that a crash of this node would leave unreported.
 */
void cluster_withhold(struct cluster *cluster, uint32_t partition);

void cluster_end_withholding(struct cluster *cluster);

#endif
