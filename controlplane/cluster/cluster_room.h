/* SPDX-License-Identifier: BSD-3-Clause */
/* Predicts whether the members have room for the copies that a command or a stop would make. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ROOM_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ROOM_H

#include "controlplane/cluster/cluster.h"

/* The member that would be full first, and the limit that it would reach. 'node' is NULL if everything fits. */
struct cluster_lack {
	const struct node *node;
	enum room_limit limit;
};

/* The prediction uses the room that each member has announced. Members that evict, and those of a release that announces no room, have room for
 * everything.
 */

/* Tells what this node's items of the partition take. Call it for all partitions before cluster_collect_lack(). */
void cluster_note_size(struct cluster *cluster, uint32_t partition, struct room_need size);

/* What is lacking if this node gives all its partitions and backups away. Only it knows the size of each. */
struct cluster_lack cluster_find_lack_without_self(const struct cluster *cluster);
/* Puts that into 'health' if a stop of this node would lose items by it. */
void cluster_collect_lack(const struct cluster *cluster, struct node_health *health);

/* What is lacking if every partition is to have that many backups. It assumes that the partitions are of equal size. */
struct cluster_lack cluster_find_lack_for(const struct cluster *cluster, uint32_t backups);

/* The living members that take partitions and backups, without the member 'except' and without those in 'except_zone' (0 = none). */
uint32_t cluster_count_takers(const struct cluster *cluster, uint64_t except, uint64_t except_zone);

#endif
