/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks whether a member may be removed, and tells the operator what to do if not. */
#include "controlplane/join/removal.h"

#include <errno.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/join/orders.h"
#include "controlplane/placement/contract.h"
#include "controlplane/table/cluster_table.h"

static const struct member *find_by_name(const struct cluster *cluster, const char *name)
{
	return node_name_is_valid(name)
		       ? membership_find(cluster_members(cluster), node_id_of_name(name))
		       : NULL;
}

/* Returns the advice for a removal that has to wait for the voters. Waiting helps only while a
 * majority of them runs.
 */
static const char *advise_waiting(const struct cluster *cluster)
{
	return cluster_sees_majority(cluster) ? "try again in a few seconds"
					      : "start dead members again until a majority runs";
}

/* Refuses to remove a member that still owns partitions. The advice depends on whether they have
 * backups, and whether a majority runs.
 */
static int refuse_owner(const struct cluster *cluster, const char *name, char *error)
{
	uint32_t owned = cluster_table_count_owned(cluster_owners(cluster), node_id_of_name(name));

	if (cluster_count_uncopied(cluster, node_id_of_name(name)) == 0)
		return refuse(error, -EBUSY,
			      "the replicas of %s have not taken over its %u partitions yet: %s; "
			      "or, if it is off for good, run godwitctl cluster remove %s --is-off",
			      name, owned, advise_waiting(cluster), name);
	if (cluster_saves_replicas(cluster))
		return refuse(error, -EBUSY,
			      "%s owns %u partitions that no running node has: start it again; or, "
			      "if it is off for good, run godwitctl cluster remove %s --is-off, "
			      "which restores them from the saved replicas",
			      name, owned, name);
	if (cluster_sees_majority(cluster))
		return refuse(error, -EBUSY,
			      "%s owns %u partitions, and has the only copy of them: start it "
			      "again, or give them up with godwitctl partition claim --of %s "
			      "--accept-data-loss",
			      name, owned, name);
	return refuse(error, -EBUSY,
		      "%s owns %u partitions, and has the only copy of them: start it again, or "
		      "start an empty node with node.name %s in its place; or, if it is off for "
		      "good, run godwitctl cluster remove %s --is-off",
		      name, owned, name, name);
}

/* Refuses a removal at a node that has not had a lease yet. It does not advise waiting, because the
 * node may be waiting for that very member.
 */
static int refuse_unadmitted(const char *name, char *error)
{
	return refuse(error, -EAGAIN,
		      "this node has not served since it started, so it may not remove %s: "
		      "ask a member that has served, or start %s again; or, if it is off "
		      "for good, run godwitctl cluster remove %s --is-off",
		      name, name, name);
}

int cluster_remove(struct cluster *cluster, const char *name, char *error)
{
	const struct member *member = find_by_name(cluster, name);

	if (!member || member_is_removed(member))
		return refuse(error, -ENOENT,
			      "no member is named %.64s; godwitctl nodes lists them", name);
	if (member->node.id == cluster_self_id(cluster))
		return refuse(error, -EPERM,
			      "a node cannot remove itself: ask another node to do it, or run "
			      "godwitctl cluster leave");
	if (member_is_present(member))
		return refuse(error, -EBUSY,
			      "%s is alive: run godwitctl cluster leave at its admin address, or "
			      "stop it first",
			      name);
	if (cluster_table_count_owned(cluster_owners(cluster), member->node.id) > 0)
		return refuse_owner(cluster, name, error);
	if (member_is_unreached(member) && !cluster_has_had_lease(cluster) &&
	    cluster_sees_majority(cluster))
		return refuse_unadmitted(name, error);
	if (member_is_unreached(member) && cluster_may_be_in_step(cluster, member))
		return refuse(error, -EBUSY,
			      "%s may have the last copy of a partition: %s; or, "
			      "if it is off for good, run godwitctl cluster remove %s --is-off",
			      name, advise_waiting(cluster), name);
	if (member_is_unreached(member) && !cluster_majority_misses(cluster, member))
		return refuse(
			error, -EAGAIN,
			"this node cannot reach a majority of the voters, so %s may only be "
			"cut off from it: repair the network, or %s; or, if it is off for good, "
			"run godwitctl cluster remove %s --is-off",
			name, advise_waiting(cluster), name);
	if (resize_check(cluster_members(cluster), cluster_owners(cluster), member->node.id,
			 placement_yielding(cluster), error, CLUSTER_ERROR_SIZE) != 0)
		return -EBUSY;
	log_warning(cluster_log(cluster), "cluster", "the operator removed a member", "node=%s",
		    name);
	cluster_order_removal(cluster, member->node.id, TABLE_ORDER_REMOVE);
	return 0;
}

/* Checks whether 'member', which is not NULL, may be declared off for good. */
static int check_member(const struct cluster *cluster, const struct member *member, char *error)
{
	const char *name = member->node.name;

	if (member->node.id == cluster_self_id(cluster))
		return refuse(
			error, -EPERM,
			"this node is running: only a member that is off can be removed like this");
	if (member_is_present(member))
		return refuse(error, -EBUSY,
			      "%s is not known to be dead: stop it, and try again when godwitctl "
			      "nodes shows it as dead",
			      name);
	return resize_check(cluster_members(cluster), cluster_owners(cluster), member->node.id,
			    placement_yielding(cluster), error, CLUSTER_ERROR_SIZE);
}

/* The voters may be unable to decide anything until this member is known to be off. So the removal
 * comes first, and recovery_tick_ownerless() takes its partitions afterwards.
 */
int cluster_give_up(struct cluster *cluster, const char *name, char *error)
{
	uint64_t id = cluster_id_of_name(cluster, name);
	const struct member *member = membership_find(cluster_members(cluster), id);
	uint32_t place = cluster_uses_table(cluster)
				 ? raft_voters_find(&cluster_raft(cluster)->saved.base.voters, id)
				 : RAFT_VOTER_COUNT_MAX;
	int result;

	if ((!member || member_is_removed(member)) && place == RAFT_VOTER_COUNT_MAX)
		return refuse(error, -ENOENT,
			      "no member is named %.64s; godwitctl nodes lists them", name);
	result = member ? check_member(cluster, member, error) : 0;
	if (result != 0)
		return result;
	if (place < RAFT_VOTER_COUNT_MAX)
		cluster_change_intent(cluster)->off[place] = id;
	log_warning(cluster_log(cluster), "cluster",
		    cluster_backups_wanted(cluster) > 0
			    ? "removes a member that the operator reported as off for good: its "
			      "partitions without a running replica come from the other members' "
			      "snapshots, or else are lost"
			    : "removes a member that the operator reported as off for good: its "
			      "data is lost",
		    "node=%s partitions=%u", name, cluster_count_uncopied(cluster, id));
	cluster_order_removal(cluster, id, TABLE_ORDER_OFF);
	return 0;
}
