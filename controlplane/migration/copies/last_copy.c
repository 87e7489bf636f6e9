/* SPDX-License-Identifier: BSD-3-Clause */
/* The replica manager's role, and the owner of the newest entry that names this node. */
#include "controlplane/migration/copies/last_copy.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"

bool last_copy_is_here(const struct replica_manager *manager, const struct cluster *cluster,
		       uint32_t partition, bool is_stopping)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct node_instance *instance = &cluster_own_entry(cluster, partition)->owner;
	const struct manager_view view = manager_view(manager, partition);
	const struct member *owner;

	if (view.may_be_last)
		return true;
	if (is_stopping && recovery_has_last_old_copy(cluster, partition))
		return !view.is_being_replaced;
	if (instance->id == 0 || partition_set_has(cluster_held(cluster), partition) ||
	    !view.is_in_step)
		return false;
	/* it is taking the partition over, or handing it over */
	if (instance->id == gossip_self(gossip)->id)
		return true;
	owner = membership_find(gossip_membership(gossip), instance->id);
	if (!owner || owner->node.generation != instance->generation)
		return true;
	if (member_has_left(owner))
		return false;
	return is_stopping ? !member_answers(cluster, owner) : !member_may_run(cluster, owner);
}
