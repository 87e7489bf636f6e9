/* SPDX-License-Identifier: BSD-3-Clause */
/* The notice travels as a trouble bit in the node's health. */
#include "controlplane/placement/restore_notice.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/placement_state.h"

void restore_notice_give(struct cluster *cluster)
{
	placement_of(cluster)->restore_notice_ends_ms = cluster_now(cluster) + RESTORE_NOTICE_MS;
}

void restore_notice_collect(const struct cluster *cluster, struct node_health *health)
{
	if (cluster_now(cluster) < placement_of(cluster)->restore_notice_ends_ms)
		health->troubles |= NODE_TROUBLE_RESTORE_NOTICE;
}

bool restore_notice_holds(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && (member->node.health.troubles & NODE_TROUBLE_RESTORE_NOTICE))
			return true;
	}
	return false;
}
