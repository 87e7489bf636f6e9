/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether this node is cut off on the data network, although the bus works. */
#ifndef CONTROLPLANE_CLUSTER_DATA_NETWORK_H
#define CONTROLPLANE_CLUSTER_DATA_NETWORK_H

#include "controlplane/cluster/cluster.h"

/* Whether clients should turn to other nodes, because for some seconds this node has not served or has been cut off on the data network. */
bool cluster_sends_clients_away(const struct cluster *cluster);

/* Measures how long this node has been of no use to clients, and marks the routes as outdated when it begins or ceases to send
 * them away. Each tick calls this.
 */
void cluster_tick_fence(struct cluster *cluster);

/* Whether this node is a cache with one copy that most members cannot reach on the data network. It then asks for no lease, so
 * that the others take its partitions over.
 */
bool cluster_lacks_data_network(const struct cluster *cluster);

#endif
