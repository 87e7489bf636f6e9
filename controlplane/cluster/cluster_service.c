/* SPDX-License-Identifier: BSD-3-Clause */
/* Combines the map with what is known about each partition's owner. */
#include "controlplane/cluster/cluster_service.h"

#include "controlplane/cluster/cluster_copies.h"

/* A suspect owner usually still serves. Without a majority, though, this node is slow to declare anybody dead, and cannot reach that owner meanwhile. */
static bool is_lost(const struct cluster *cluster, const struct member *owner)
{
	const struct node_life life = { owner->node.id, owner->node.generation };

	return member_state(owner) > MEMBER_SUSPECT || cluster_is_end_proven(cluster, &life) ||
	       (member_state(owner) == MEMBER_SUSPECT && !cluster_sees_majority(cluster));
}

enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct member *owner = membership_find(
		gossip_membership(gossip), partition_map_owner(gossip_map(gossip), partition));
	bool serves;

	if (!owner || is_lost(cluster, owner))
		return CLUSTER_OWNER_LOST;
	if (owner->node.id == gossip_self(gossip)->id)
		serves = cluster_is_serving(cluster) && cluster_may_serve(cluster, partition);
	else
		serves = !(owner->node.health.troubles & NODE_TROUBLE_FENCED);
	return serves ? CLUSTER_SERVED : CLUSTER_OWNER_FENCED;
}
