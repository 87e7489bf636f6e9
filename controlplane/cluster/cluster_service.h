/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether a partition is served, as far as this node knows. Whatever reports this to an operator should ask here. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SERVICE_H

#include <stdint.h>

#include "controlplane/cluster/cluster.h"

enum cluster_service {
	CLUSTER_SERVED,
	/* The owner runs, but does not serve the partition. News of another node's fence is about a second old. */
	CLUSTER_OWNER_FENCED,
	/* The owner is dead or has left, its process has ended, or it does not answer while this node reaches no majority. */
	CLUSTER_OWNER_LOST,
};

/* For reports only: no decision about ownership may depend on it. Thread safety: the control thread. */
enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition);

/* Whether this node has been of no use to clients for some seconds: it has no lease, or its data network is cut. In cluster_lease.c. */
bool cluster_sends_clients_away(const struct cluster *cluster);

#endif
