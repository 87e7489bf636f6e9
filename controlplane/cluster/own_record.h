/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes this node's record, which gossip spreads to all members. */
#ifndef CONTROLPLANE_CLUSTER_OWN_RECORD_H
#define CONTROLPLANE_CLUSTER_OWN_RECORD_H

#include "controlplane/cluster/cluster.h"

/* How many items are lost by the end of this process; the good-bye says it. */
void cluster_tell_loss(struct cluster *cluster, uint64_t items);

/* Whether a worker stands still. */
void cluster_set_stalled(struct cluster *cluster, bool is_stalled);

void cluster_set_load(struct cluster *cluster, const struct node_load *load);

/* Announces what this node imports and migrates; goes out at once. */
void cluster_announce(struct cluster *cluster, const struct partition_set *importing,
		      const struct partition_set *migrating);

/* The same for the new backups that it sends or takes. */
void cluster_announce_backups(struct cluster *cluster, const struct partition_set *syncing);

/* Puts it into this node's record. */
void cluster_announce_balance(struct cluster *cluster, const struct node_balance *balance);

/* Makes this process's first record, and creates the gossip machine with it. Returns 0, -ENOMEM or -EINVAL. */
int cluster_start_gossip(struct cluster *cluster, struct gossip_guard guard);

#endif
