/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether this node may serve, and whether it reaches the voters who decide that. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_LEASE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_LEASE_H

#include "controlplane/cluster/cluster.h"

/* --- May this node serve? --- */

/* Whether this node has a lease. With cluster.fencing: none it also serves without one, but takes no partition. */
bool cluster_has_lease(const struct cluster *cluster);

/* Whether this process has had a lease at any time. One that has not may have started from old or copied files. */
bool cluster_has_had_lease(const struct cluster *cluster);

/* Returns a member that keeps this node from asking for its first lease, because it may run a
 * release that is too old. Returns NULL if there is none.
 */
const struct member *cluster_find_old_member_in_way(const struct cluster *cluster);

/* Counts how often this node has lost its lease, since the last minute without such a loss. */
uint32_t cluster_count_lost_leases(const struct cluster *cluster);

/* Whether this node answers for the partitions it owns. */
bool cluster_is_serving(const struct cluster *cluster);

/* The state of this node's lease, as operators are shown it. The fence is open while the node has a lease. */
enum cluster_fence {
	CLUSTER_FENCE_CLOSED,
	CLUSTER_FENCE_CHECKING, /* The node reaches a majority, but has no lease yet. */
	CLUSTER_FENCE_OPEN,
};

enum cluster_fence cluster_fence_state(const struct cluster *cluster);

/* --- Does it reach the voters? --- */

/* Whether the leader has answered a request that this node sent within the last MEMBERSHIP_MAJORITY_WINDOW_MS, with a lease or
 * without. It is false for a member that still waits for its first table, and true for any other node without a table.
 */
bool cluster_sees_majority(const struct cluster *cluster);

/* Whether this node has reached a majority since it learned of the dead member's process, and still does. Otherwise this node
 * may be the one that is cut off, so cluster_remove() refuses to remove the member.
 */
bool cluster_majority_misses(const struct cluster *cluster, const struct member *dead);

/* Whether this node is a member that neither serves nor reaches a majority of the voters. */
bool cluster_is_cut_off(const struct cluster *cluster);

/* --- Changing the lease --- */

/* Records whether this node holds a lease and when that ends, and logs when the lease is gained or lost. */
void cluster_set_lease(struct cluster *cluster, bool is_held, uint64_t until_ms);

/* Gives the workers the lease's deadline. They stop serving at that time by themselves, even if the control thread is stalled.
 * The routes must be up to date, or the workers would serve under the new lease a partition that this node has lost.
 */
void cluster_renew_lease(const struct cluster *cluster);

#endif
