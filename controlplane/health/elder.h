/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells a node that has restarted beside running members from the first one of a cluster that has started as a whole. */
#ifndef CONTROLPLANE_HEALTH_ELDER_H
#define CONTROLPLANE_HEALTH_ELDER_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

/* All zero at the start of a life. A row's version also rises after a pause of its member, so the first findings are kept. */
struct cluster_elder {
	bool is_admitted;
	uint64_t own_version;
	struct node_life life;
};

/* Whether a member with a weight runs that the table has admitted before this node. Call it regularly. */
bool cluster_has_elder(const struct cluster *cluster, struct cluster_elder *elder);

#endif
