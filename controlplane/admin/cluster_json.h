/* SPDX-License-Identifier: BSD-3-Clause */
/* A cluster as one node sees it, as JSON for its admin address. */
#ifndef CONTROLPLANE_ADMIN_CLUSTER_JSON_H
#define CONTROLPLANE_ADMIN_CLUSTER_JSON_H

#include <jansson.h>

#include "controlplane/cluster/contract.h"

/* Bodies of GET /v1/cluster, /v1/nodes, /v1/partitions; new references, NULL when out of memory. */
json_t *cluster_json(struct cluster *cluster);
json_t *cluster_nodes_json(const struct cluster *cluster);
json_t *cluster_partitions_json(const struct cluster *cluster);

/* Which member is full first, now or after a rebalance, and whether there is room to lose one. It is null if all members evict. */
json_t *cluster_room_json(const struct cluster *cluster, bool is_rebalanced);

#endif
