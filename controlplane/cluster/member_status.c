/* SPDX-License-Identifier: BSD-3-Clause */
/* Combines gossip, the table and the proofs of ended processes. */
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/failover_times.h"
#include "controlplane/table/table_node.h"

/* ---- has it ended? ---- */

/* The leader replaces a voter only after twice this time of silence. */
static bool is_in_touch(const struct cluster *cluster)
{
	const uint64_t confirmed_ms =
		cluster_uses_table(cluster) ? table_node_confirmed_ms(cluster->table.node) : 0;

	return confirmed_ms != 0 &&
	       cluster_now(cluster) - confirmed_ms <=
		       UINT64_C(3) * failover_times(cluster->config.failover_ms).ask_ms;
}

void cluster_prove_end(struct cluster *cluster, const struct node_instance *instance)
{
	uint64_t now_ms = cluster_now(cluster);
	char name[NODE_NAME_SIZE];

	cluster->ended[cluster->ended_count++ % CLUSTER_ENDED_MAX] =
		(struct proven_end){ *instance, is_in_touch(cluster) };
	log_info(cluster->options.log, "copies", "the process of a member has ended", "node=%s",
		 membership_name(cluster_members(cluster), instance->id, name));
	if (cluster_uses_table(cluster)) {
		table_node_hear_end(cluster->table.node, now_ms, instance->id);
		cluster_hurry_table(cluster);
	}
	cluster_tell_listener(cluster, instance->id, NULL);
}

static const struct proven_end *find_end(const struct cluster *cluster,
					 const struct node_instance *instance)
{
	for (uint32_t i = 0; i < CLUSTER_ENDED_MAX && i < cluster->ended_count; i++) {
		if (node_instance_equals(&cluster->ended[i].instance, instance))
			return &cluster->ended[i];
	}
	return NULL;
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_instance *instance)
{
	return find_end(cluster, instance) != NULL;
}

/* ---- may it serve? ---- */

/* A firewall could feign the proof, so gossip must have given the process up, too. A later process of the node answers for itself. */
bool cluster_is_voter_lost(const struct cluster *cluster, struct raft_id voter)
{
	const struct table_member *row = cluster_table_find(cluster_table_of(cluster), voter.node);
	const struct member *member = membership_find(cluster_members(cluster), voter.node);
	const struct proven_end *end;

	if (!row || row->has_disk || row->storage_id != voter.storage_id ||
	    !member_is_absent(member) || member->node.generation != row->instance.generation)
		return false;
	end = find_end(cluster, &row->instance);
	return end && end->was_in_touch;
}

bool cluster_is_active(const struct cluster *cluster, const struct node_instance *instance)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return !table || cluster_table_standing_of(table, instance) == TABLE_ACTIVE;
}

/* A process that still waits for its row has lost nothing, and counts as active. */
static enum table_standing find_standing(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row = table ? cluster_table_find(table, member->node.id) : NULL;

	return row && row->instance.generation == member->node.generation ? row->standing
									  : TABLE_ACTIVE;
}

enum table_standing cluster_cache_standing(const struct cluster *cluster,
					   const struct member *member)
{
	if (member_is_absent(member) || !node_health_allows_takeover(&member->node.health))
		return TABLE_ACTIVE;
	return find_standing(cluster, member);
}

bool cluster_is_out(const struct cluster *cluster, const struct member *member)
{
	return member_is_absent(member) || cluster_cache_standing(cluster, member) == TABLE_EXPIRED;
}

/* Returns when the member's lease surely ends. This goes by the process that the table names, which may be an earlier one than
 * gossip knows. A node without a lease or a majority cannot tell, and returns CLUSTER_NEVER.
 */
static uint64_t find_expiry_ms(const struct cluster *cluster, const struct member *member)
{
	const struct table_member *row =
		cluster_table_find(cluster_table_of(cluster), member->node.id);

	if (!cluster_has_lease(cluster) || !cluster_sees_majority(cluster))
		return CLUSTER_NEVER;
	return row ? table_node_expiry_ms(cluster->table.node, cluster_now(cluster), &row->instance)
		   : 0;
}

uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member)
{
	if (member_is_gone(member))
		return 0;
	if (!cluster_is_out(cluster, member))
		return CLUSTER_NEVER;
	return cluster_uses_table(cluster) ? find_expiry_ms(cluster, member) : CLUSTER_NEVER;
}

bool cluster_has_overlap(const struct cluster *cluster, uint64_t id)
{
	const struct member *member = membership_find(cluster_members(cluster), id);
	const struct table_member *row;

	if (!cluster_uses_table(cluster))
		return false;
	row = cluster_table_find(cluster_table_of(cluster), id);
	return row && member && row->instance.generation != member->node.generation &&
	       row->standing != TABLE_EXPIRED;
}

bool member_has_lost_lease(const struct cluster *cluster, const struct member *member)
{
	return find_standing(cluster, member) != TABLE_ACTIVE;
}

enum member_state member_reported_state(const struct cluster *cluster, const struct member *member)
{
	/* A member that tells of its own fence has outlived its lease. */
	bool is_silent = member_has_lost_lease(cluster, member) &&
			 !(member->node.health.troubles & NODE_TROUBLE_FENCED);

	if (!member_is_heard(member) || member->node.id == cluster->config.self.id)
		return member_state(member);
	return is_silent || member_is_end_proven(cluster, member) ? MEMBER_SUSPECT : MEMBER_ALIVE;
}

/* ---- may it get data? ---- */

uint32_t cluster_count_takers(const struct cluster *cluster, uint64_t except, uint64_t except_zone)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		count += member_is_taker(member) && member->node.id != except &&
			 (except_zone == 0 || member->node.zone != except_zone);
	}
	return count;
}

uint32_t cluster_count_running_takers(const struct cluster *cluster, uint64_t except)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		count += member_may_get_copy(cluster, member) && member->node.id != except;
	}
	return count;
}

/* Returns how many more bytes of items the member can take. */
static uint64_t find_free_bytes(const struct member *member)
{
	const struct room *room = &member->node.health.room;
	uint64_t more = 0;

	if (room->capacity > 0)
		room_first_limit(room, ROOM_FOR_COPY, &more);
	return MIN(more, room->capacity);
}

/* Describes what a group of members offers to a plan, or what a plan needs. */
struct supply {
	uint32_t zone_count; /* A plan needs at most two zones, so no more are counted. */
	uint32_t first_zone;
	uint64_t free_bytes;
};

static struct supply add_supply(struct supply supply, const struct member *member)
{
	if (supply.zone_count == 0)
		supply = (struct supply){ .zone_count = 1, .first_zone = member->node.zone };
	if (member->node.zone != supply.first_zone)
		supply.zone_count = 2;
	supply.free_bytes += find_free_bytes(member);
	return supply;
}

static struct supply find_steady_supply(const struct cluster *cluster)
{
	struct supply supply = { 0 };

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member_is_taker(member) && member_is_active(cluster, member) &&
		    !member_is_flapping(cluster, member))
			supply = add_supply(supply, member);
	}
	return supply;
}

/* A plan without 'member' needs a zone for each copy that it places, as far as the cluster has zones. It also needs room for the stores that
 * leave. Partitions do not spread evenly, so that room is doubled.
 */
static struct supply find_need(const struct cluster *cluster, const struct member *member,
			       uint32_t zone_count)
{
	const uint32_t takers = cluster_count_takers(cluster, member->node.id, 0);
	const uint32_t copies = MIN(1 + cluster_backups_wanted(cluster), MAX(takers, 1));
	struct supply need = { .zone_count = MIN(copies, zone_count) };

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *other = membership_living_at(cluster_members(cluster), i);

		if (other && other->node.state == NODE_LEAVING &&
		    !other->node.health.settings.is_cache)
			need.free_bytes += 2 * other->node.health.room.used_bytes;
	}
	return need;
}

/* A flapping member is shunned if the steady ones supply what a plan needs. */
bool cluster_is_shunned(const struct cluster *cluster, const struct member *member)
{
	struct supply steady, need;

	if (!member_is_flapping(cluster, member))
		return false;
	steady = find_steady_supply(cluster);
	need = find_need(cluster, member, add_supply(steady, member).zone_count);
	return steady.zone_count >= need.zone_count && steady.free_bytes >= need.free_bytes;
}

/* A member whose data port is down is left out of plans if the cluster keeps backups, because partitions then need the data
 * network to move. A leaving member is always included, so that it is emptied as far as possible.
 */
bool cluster_is_planned_with(const struct cluster *cluster, const struct member *member)
{
	struct node_instance instance;

	if (!member_is_present(member))
		return false;
	instance = member_instance(member);
	if (member->node.state != NODE_ACTIVE)
		return true;
	return cluster_is_active(cluster, &instance) && !cluster_is_shunned(cluster, member) &&
	       (member_is_heard(member) || !cluster_is_end_proven(cluster, &instance)) &&
	       !(member->node.health.troubles & NODE_TROUBLE_PORT_DOWN &&
		 cluster_backups_wanted(cluster) > 0);
}
