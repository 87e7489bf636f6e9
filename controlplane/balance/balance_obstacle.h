/* SPDX-License-Identifier: BSD-3-Clause */
/* What moves by load give way to. */
#ifndef CONTROLPLANE_BALANCE_BALANCE_OBSTACLE_H
#define CONTROLPLANE_BALANCE_BALANCE_OBSTACLE_H

#include "controlplane/cluster/cluster.h"

/* A phrase for people; NULL: the cluster is calm. The partitions in 'planned' may be on their way. */
const char *balance_find_obstacle(const struct cluster *cluster,
				  const struct partition_set *planned);

#endif
