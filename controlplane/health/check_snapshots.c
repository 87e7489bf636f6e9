/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at whether each member's snapshot has the partitions that the member owns, and its replicas. */
#include "controlplane/cluster/contract.h"
#include "controlplane/health/findings.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"

/* Whether partitions are moving, or will move when a member is back. */
static bool may_partitions_move(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member->node.weight > 0 && !member_stays(member) &&
		    member_may_serve_again(member))
			return true;
	}
	return placement_moves_left(cluster) > 0;
}

/* Whether the notice would only repeat another finding. It is never left out of an empty list,
 * because the strict check would then pass.
 */
static bool is_explained(const struct findings *f, const struct node *node, bool may_move)
{
	return f->count > 0 &&
	       ((node->health.troubles & (NODE_TROUBLE_SNAPSHOT | NODE_TROUBLE_RESTORING)) ||
		may_move);
}

void cluster_check_snapshots(struct findings *f)
{
	bool may_move;

	if (!cluster_config_of(f->cluster)->has_bus)
		return;
	may_move = may_partitions_move(f->cluster);
	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);
		const uint32_t count =
			member ? recovery_count_unsaved(f->cluster, &member->node) : 0;

		if (count == 0 || is_explained(f, &member->node, may_move))
			continue;
		cluster_check_notice(
			f, "unsaved",
			"%s has not yet %s %u partitions that have come to it, so they are "
			"on too few disks: wait for that before you stop a node (see godwitctl "
			"snapshot status)",
			member->node.name,
			member->node.health.troubles & NODE_TROUBLE_RESTORING ? "loaded or saved"
									      : "saved",
			count);
		return;
	}
}
