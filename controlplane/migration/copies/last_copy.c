/* SPDX-License-Identifier: BSD-3-Clause */
/* The keeper's role, and the owner of the newest entry that names this node. */
#include "controlplane/migration/copies/last_copy.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"

bool last_copy_is_here(const struct keeper *keeper, const struct cluster *cluster,
		       uint32_t partition, bool is_stopping)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct node_life *life = &cluster_own_entry(cluster, partition)->owner;
	const struct member *owner;

	if (keeper_view(keeper, partition).may_be_last)
		return true;
	if (is_stopping && recovery_has_last_old_copy(cluster, partition))
		return !keeper_view(keeper, partition).is_being_replaced;
	if (life->id == 0 || partition_set_has(cluster_held(cluster), partition) ||
	    !keeper_view(keeper, partition).is_in_step)
		return false;
	/* it is taking the partition over, or handing it over */
	if (life->id == gossip_self(gossip)->id)
		return true;
	owner = membership_find(gossip_membership(gossip), life->id);
	if (!owner || owner->node.generation != life->generation)
		return true;
	if (member_has_left(owner))
		return false;
	return is_stopping ? !member_answers(cluster, owner) : !member_may_run(cluster, owner);
}
