/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes this node's record, which gossip spreads to all members. */
#ifndef CONTROLPLANE_CLUSTER_OWN_RECORD_H
#define CONTROLPLANE_CLUSTER_OWN_RECORD_H

#include "controlplane/cluster/cluster.h"

/* Makes this process's first record, and creates the gossip machine with it. Returns 0, -ENOMEM or -EINVAL. */
int cluster_start_gossip(struct cluster *cluster, struct gossip_guard guard);

/* Announces at once which partitions are moving to this node ('importing') and away from it ('migrating'). */
void cluster_announce(struct cluster *cluster, const struct partition_set *importing,
		      const struct partition_set *migrating);

/* Announces the partitions for which this node is sending or receiving a new backup. */
void cluster_announce_backups(struct cluster *cluster, const struct partition_set *syncing);

/* Announces this node's state of load balancing, such as its mode and its hot key, if that has changed. */
void cluster_announce_balance(struct cluster *cluster, const struct node_balance *balance);

void cluster_set_load(struct cluster *cluster, const struct node_load *load);

/* Notes whether a worker of this node is stalled. A stalled node asks for no lease, unless it is the only member. */
void cluster_set_stalled(struct cluster *cluster, bool is_stalled);

/* Announces how many items will be lost when this process ends. The members learn the number with its good-bye. */
void cluster_tell_loss(struct cluster *cluster, uint64_t items);

#endif
