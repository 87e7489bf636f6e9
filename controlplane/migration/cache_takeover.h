/* SPDX-License-Identifier: BSD-3-Clause */
/* storage.mode: cache. The survivors claim the lost partitions of a dead cache, as an operator would. */
#ifndef CONTROLPLANE_MIGRATION_CACHE_TAKEOVER_H
#define CONTROLPLANE_MIGRATION_CACHE_TAKEOVER_H

#include "controlplane/membership/partition_set.h"

struct cluster;
struct migrator;

/* Claims what falls to this node, and puts it into '*claimed'. To be called several times a second. Thread safety: that of the cluster and the migrator. */
void cache_takeover_run(struct cluster *cluster, struct migrator *migrator,
			struct partition_set *claimed);

#endif
