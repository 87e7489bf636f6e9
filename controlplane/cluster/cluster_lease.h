/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether this node may serve, and whether it reaches the voters who decide that. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_LEASE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_LEASE_H

#include "controlplane/cluster/cluster.h"

/* The same for operators. */
enum cluster_fence {
	CLUSTER_FENCE_CLOSED,
	CLUSTER_FENCE_CHECKING, /* it reaches a majority, and has no lease yet */
	CLUSTER_FENCE_OPEN,
};

/* Whether this node has a lease. With cluster.fencing: none it also serves without one, but takes no partition. */
bool cluster_has_lease(const struct cluster *cluster);

enum cluster_fence cluster_fence_state(const struct cluster *cluster);

/* Whether this node answers for the partitions it owns. */
bool cluster_is_serving(const struct cluster *cluster);

bool cluster_sees_majority(const struct cluster *cluster);

/* Whether this node is part of a majority that does not have the dead member. Without that, cluster_remove() refuses it. */
bool cluster_majority_misses(const struct cluster *cluster, const struct member *dead);

/* The workers stop serving at 'until_ms' by themselves, also if this thread stands still. */
void cluster_set_lease(struct cluster *cluster, bool is_held, uint64_t until_ms);

/* Tells the workers. The routes must be up to date. */
void cluster_renew_lease(const struct cluster *cluster);

/* Whether this member is fenced, and sees no majority. */
bool cluster_is_cut_off(const struct cluster *cluster);

/* Whether this process has had a lease at any time. One that has not may have started from old or copied files. */
bool cluster_has_had_lease(const struct cluster *cluster);

#endif
