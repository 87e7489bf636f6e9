/* SPDX-License-Identifier: BSD-3-Clause */
/* A look at each member, and at each partition. */
#include "controlplane/placement/balance/balance_obstacle.h"

#include <sys/param.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/contract.h"

#define TROUBLES (NODE_TROUBLE_STALLED | NODE_TROUBLE_FENCED | NODE_TROUBLE_RESTORING)

/* A witness need not be on the data network. */
static bool lacks_data_network(const struct membership *members, const struct node *node)
{
	bool lacks = node_is_unfit(node);

	for (uint32_t i = 0; i < node->health.silent_count; i++) {
		const struct member *other = membership_find(members, node->health.silent[i]);

		lacks |= other && other->node.weight > 0;
	}
	return lacks && node->weight > 0;
}

static bool takes_others(const struct cluster_table *owners, const struct node *node,
			 const struct partition_set *planned)
{
	const struct partition_set *taken = &node->importing_partitions;

	for (uint32_t p = partition_set_next(taken, 0); p < owners->partition_count;
	     p = partition_set_next(taken, p + 1)) {
		if (!partition_set_has(planned, p) && cluster_table_owner(owners, p) != node->id)
			return true;
	}
	return false;
}

/* A plan by load would end the goals of the backups that still wait for their turn. */
static bool takes_planned_backup(const struct cluster *cluster, const struct node *node)
{
	const struct partition_set *taken = &node->syncing_partitions;

	for (uint32_t p = partition_set_next(taken, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(taken, p + 1)) {
		if (placement_goal(cluster, p))
			return !placement_plan(cluster)->is_by_load;
	}
	return false;
}

static const char *look_at_member(const struct cluster *cluster, const struct member *member,
				  const struct partition_set *planned)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct node *node = &member->node;

	if (node->balance.mode == BALANCE_UNKNOWN)
		return "a member reports no load";
	if (node->state != NODE_ACTIVE)
		return "a member is leaving";
	if (!member_answers(cluster, member) || (node->health.troubles & TROUBLES) ||
	    lacks_data_network(gossip_membership(gossip), node))
		return "a member does not serve or does not answer";
	if (placement_moves_left(cluster) > 0 ||
	    takes_others(cluster_owners(cluster), node, planned) ||
	    takes_planned_backup(cluster, node))
		return "other moves are under way";
	return NULL;
}

static const char *look_at_partitions(const struct cluster *cluster, uint32_t copies,
				      const struct partition_set *planned)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct cluster_table *owners = cluster_owners(cluster);
	const struct node *backups[BACKUP_COUNT_MAX];

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		const struct member *owner =
			membership_find(gossip_membership(gossip), cluster_table_owner(owners, p));

		if (!member_is_heard(owner))
			return "a partition has no living owner";
		if (copies > 1 && !partition_set_has(planned, p) &&
		    1 + cluster_find_backups(cluster, p, backups) < copies)
			return "copies are missing";
	}
	return NULL;
}

const char *balance_find_obstacle(const struct cluster *cluster)
{
	const struct partition_set *planned = placement_yielding(cluster);
	const struct membership *members = cluster_members(cluster);
	uint32_t data_nodes = 0;

	if (!cluster_is_serving(cluster) || !cluster_sees_majority(cluster))
		return "the planner reaches no majority";
	if (placement_is_plan_pending(cluster))
		return "other moves are under way";
	if (cluster_uses_table(cluster) && !placement_may_plan(cluster))
		return "the voters are electing their leader";
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_living_at(members, i);
		const char *obstacle = member ? look_at_member(cluster, member, planned) : NULL;

		if (obstacle)
			return obstacle;
		data_nodes += member && member->node.weight > 0;
	}
	return look_at_partitions(cluster, MIN(data_nodes, 1 + cluster_backups_wanted(cluster)),
				  planned);
}
