/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in keeping copies: how many are wanted, the keeper's notes, and processes that have ended. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H

#include "controlplane/cluster/cluster.h"

/* The backups that are in step with the partition's owner and thought alive. Returns how many. */
uint32_t cluster_find_backups(const struct cluster *cluster, uint32_t partition,
			      const struct node *backups[BACKUP_COUNT_MAX]);

/* Partitions of member 'id' that have no such backup. */
uint32_t cluster_count_uncopied(const struct cluster *cluster, uint64_t id);

/* While this node has copies of other nodes' partitions it does not leave. */
void cluster_set_keeping(struct cluster *cluster, bool is_keeping);

/* Of a partition that this node owns by the map and does not serve: whether it has a copy in step, and so is handing it over. */
bool cluster_is_changing_places(const struct cluster *cluster, uint32_t partition);

/* Whether a dead member may have the last copy of a partition. cluster_remove() refuses it then. */
bool cluster_may_be_in_step(const struct cluster *cluster, const struct member *member);

/* Whether all copies of the partition are in one zone, although a member of another zone could take one. */
bool cluster_lacks_second_zone(const struct cluster *cluster, uint32_t partition);

#endif
