/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether this node has an elder: a running member with a weight that was admitted before it. A node that restarts in a
 * running cluster has one. The first node of a cluster that starts as a whole has none.
 */
#ifndef CONTROLPLANE_HEALTH_ELDER_H
#define CONTROLPLANE_HEALTH_ELDER_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

/* Remembers the version with which this process was admitted, and the elder that was found. A row's version also rises when its
 * member returns from a pause, which would otherwise change the order. The struct is all zero when the process starts.
 */
struct cluster_elder {
	bool is_admitted;
	uint64_t own_version;
	struct node_instance instance;
};

/* Whether a running member with a weight, an elder, was admitted before this node. While this node has a table but no lease it cannot tell,
 * and the answer is yes. Call this regularly, because the rows of the table show that order only until they change again.
 */
bool cluster_has_elder(const struct cluster *cluster, struct cluster_elder *elder);

#endif
