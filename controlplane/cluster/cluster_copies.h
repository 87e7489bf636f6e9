/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells which backups of a partition are running, and which partitions are at risk for lack of them. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H

#include "controlplane/cluster/cluster.h"

/* Fills 'backups' with the partition's backups that the table names and whose processes probably still run. Returns their number. */
uint32_t cluster_find_backups(const struct cluster *cluster, uint32_t partition,
			      const struct node *backups[BACKUP_COUNT_MAX]);

/* Counts the partitions that member 'id' owns and that have no running backup. */
uint32_t cluster_count_uncopied(const struct cluster *cluster, uint64_t id);

/* Whether all copies of the partition are in one zone, although a member of another zone could take one. */
bool cluster_lacks_second_zone(const struct cluster *cluster, uint32_t partition);

/* Whether a dead member may have the last copy of a partition. cluster_remove() refuses it then. */
bool cluster_may_be_in_step(const struct cluster *cluster, const struct member *member);

/* Whether the partition has a backup, and its entry names this very process. Callers ask this about a partition that this node
 * owns but does not serve. True then means that the partition is being handed over, and that its items were not lost in a
 * restart.
 */
bool cluster_is_changing_places(const struct cluster *cluster, uint32_t partition);

/* The keeper reports here whether it still takes part in replicating any partition. A node does not finish leaving while it does. */
void cluster_set_keeping(struct cluster *cluster, bool is_keeping);

#endif
