/* SPDX-License-Identifier: BSD-3-Clause */
/* Remembers where a cache had its replicas before all its nodes were restarted. */
#ifndef CONTROLPLANE_PLACEMENT_FORMER_PLACES_H
#define CONTROLPLANE_PLACEMENT_FORMER_PLACES_H

#include "controlplane/table/partition_goal.h"

struct cluster;

/* Snapshots hold no replicas. Every node of a cache is full, and eviction leaves its partitions with different sizes. So the new replicas
 * fit only where the old ones were.
 */

/* Reads the places from this node's snapshot. It is called when the node has become a member. */
void placement_recall_places(struct cluster *cluster);

/* Returns the former holders of a partition that has the same owner again and lacks replicas. Otherwise it returns NULL. */
const struct partition_goal *placement_former_places(const struct cluster *cluster,
						     uint32_t partition);

/* Whether a missing replica should wait for its former holder, instead of going to another member. Nodes that start together get their leases
 * at different moments, so this is true for the first seconds of a member.
 */
bool placement_awaits_former_holder(const struct cluster *cluster, uint32_t partition);

#endif
