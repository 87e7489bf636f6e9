/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether this node is cut off on the data network, although the bus works. */
#ifndef CONTROLPLANE_CLUSTER_DATA_NETWORK_H
#define CONTROLPLANE_CLUSTER_DATA_NETWORK_H

#include "controlplane/cluster/cluster.h"

/* Whether this node has been of no use to clients for some seconds: it has no lease, or its data network is cut. In cluster_lease.c. */
bool cluster_sends_clients_away(const struct cluster *cluster);

/* Keeps the lease's 'is_long_fenced' up to date. */
void cluster_tick_fence(struct cluster *cluster);

/* Whether this is a cache with one copy, and most others miss it on the data network. It then asks for no lease, so that they take over. */
bool cluster_lacks_data_network(const struct cluster *cluster);

#endif
