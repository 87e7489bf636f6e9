/* SPDX-License-Identifier: BSD-3-Clause */
/* A member that is off for good: removed though it has partitions, and though no majority is left to say so. */
#include "controlplane/cluster/cluster_state.h"

#include <errno.h>

#include "controlplane/cluster/resize.h"
#include "controlplane/table/table_leader.h"
#include "dataplane/wire/wire_format.h"

/* Whether 'member' may be given up; it is not NULL. */
static int check_member(const struct cluster *cluster, const struct member *member, char *error)
{
	const char *name = member->node.name;

	if (member->node.id == cluster->config.self.id)
		return refuse(
			error, -EPERM,
			"this node is running: only a member that is off can be removed like this");
	if (member_state(member) <= MEMBER_SUSPECT)
		return refuse(error, -EBUSY,
			      "%s is not known to be dead: stop it, and try again when godwitctl "
			      "nodes shows it as dead",
			      name);
	return resize_check(cluster_members(cluster), gossip_map(cluster->gossip), member->node.id,
			    &cluster->yielding, error, CLUSTER_ERROR_SIZE);
}

/* The voters may be able to decide only when this one is known to be off. So its partitions are taken after the removal. */
int cluster_give_up(struct cluster *cluster, const char *name, char *error)
{
	uint64_t id = cluster_id_of_name(cluster, name);
	const struct member *member = membership_find(cluster_members(cluster), id);
	uint32_t place = cluster_uses_table(cluster)
				 ? raft_voters_find(&cluster_raft(cluster)->saved.base.voters, id)
				 : RAFT_VOTER_COUNT_MAX;
	int result;

	if ((!member || member_state(member) == MEMBER_REMOVED) && place == RAFT_VOTER_COUNT_MAX)
		return refuse(error, -ENOENT,
			      "no member is named %.64s; godwitctl nodes lists them", name);
	result = member ? check_member(cluster, member, error) : 0;
	if (result != 0)
		return result;
	if (place < RAFT_VOTER_COUNT_MAX)
		cluster->off[place] = id;
	log_warning(cluster->options.log, "cluster",
		    cluster_backups_wanted(cluster) > 0
			    ? "removes a member that the operator reported as off for good: its "
			      "partitions without a backup are lost"
			    : "removes a member that the operator reported as off for good: its "
			      "data is lost",
		    "node=%s partitions=%u", name, cluster_count_uncopied(cluster, id));
	cluster_order_removal(cluster, id, TABLE_ORDER_OFF);
	return 0;
}

/* ---- the partitions of removed owners ---- */

/* A tombstone without an order in the table comes from a time with members of release 0.3.0, or from before the first table. It says nothing
 * about a later life.
 */
static bool is_removed(const struct cluster *cluster, uint64_t id)
{
	const struct member *member = membership_find(cluster_members(cluster), id);
	const struct table_member *row;

	if (member && member_state(member) != MEMBER_REMOVED)
		return false;
	row = cluster_table_find(cluster_table_of(cluster), id);
	if (row && row->order >= TABLE_ORDER_REMOVE)
		return true;
	return member && (!row || row->life.generation <= member->rumor.generation);
}

/* 0: the member cannot take partitions now. */
static uint32_t rank_taker(const struct cluster *cluster, const struct member *member)
{
	if (!member || member_state(member) != MEMBER_ALIVE || member->node.state != NODE_ACTIVE ||
	    !(member->node.features & WIRE_FEATURE_ORDERS) ||
	    !cluster_is_active(cluster,
			       &(struct node_life){ member->node.id, member->node.generation }))
		return 0;
	return 1u + 2u * (member->node.weight > 0) +
	       (member->node.id == cluster_raft(cluster)->leader);
}

/* The leader takes them. If it cannot, or keeps no items, the member with the lowest id does. Should two members try, the table lets one win. */
static bool is_first_taker(const struct cluster *cluster)
{
	uint32_t own = rank_taker(cluster, membership_at(cluster_members(cluster), 0));

	for (uint32_t i = 1; own > 0 && i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		uint32_t rank = rank_taker(cluster, member);

		if (rank > own || (rank == own && member->node.id < cluster->config.self.id))
			return false;
	}
	return own > 0;
}

/* The operator says that it is off. Should it only be cut off from this node, it has stopped by then. */
static bool is_surely_off(const struct cluster *cluster, uint64_t id)
{
	const struct table_member *row = cluster_table_find(cluster_table_of(cluster), id);
	const struct member *member = membership_find(cluster_members(cluster), id);

	return row && row->order == TABLE_ORDER_OFF &&
	       (!member ||
		cluster_now(cluster) >=
			member->heard_ms + table_lease_wait_ms(cluster->config.fence_ms));
}

/* A claim that is refused, as during a move, is repeated at the next tick. */
static void take_ownerless(struct cluster *cluster, uint32_t partition)
{
	const struct node_life owner = cluster_entry(cluster, partition)->owner;
	char error[CLUSTER_ERROR_SIZE];

	if (cluster_table_standing_of(cluster_table_of(cluster), &owner) != TABLE_EXPIRED) {
		if (is_surely_off(cluster, owner.id))
			cluster_propose(cluster, &(struct table_command){ .verb = TABLE_END_LIFE,
									  .life = owner });
	} else if (cluster_vacancy(cluster, partition) == CLUSTER_NO_VACANCY) {
		cluster_claim_lost(cluster, partition, false, error);
	}
}

static bool is_anybody_removed(const struct cluster *cluster)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	for (uint32_t row = 0; row < table->member_end; row++) {
		if (table->members[row].order >= TABLE_ORDER_REMOVE)
			return true;
	}
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member_state(member) == MEMBER_REMOVED)
			return true;
	}
	return false;
}

void cluster_tick_ownerless(struct cluster *cluster)
{
	bool takes = false;

	if (!cluster_uses_table(cluster) || !cluster_has_lease(cluster) ||
	    !is_anybody_removed(cluster))
		return;
	for (uint32_t p = 0; p < cluster->config.partition_count; p++) {
		if (!is_removed(cluster, cluster_entry(cluster, p)->owner.id))
			continue;
		takes = takes || is_first_taker(cluster);
		if (!takes)
			return;
		take_ownerless(cluster, p);
	}
}
