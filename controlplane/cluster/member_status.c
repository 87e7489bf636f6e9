/* SPDX-License-Identifier: BSD-3-Clause */
/* Combines gossip, the table and the proofs of ended processes. */
#include "controlplane/cluster/member_status.h"

#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_entries.h"
#include "controlplane/cluster/cluster_lease.h"
#include "controlplane/cluster/cluster_notes.h"
#include "controlplane/cluster/cluster_settings.h"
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

void cluster_prove_end(struct cluster *cluster, const struct node_life *life)
{
	uint64_t now_ms = cluster_now(cluster);
	char name[NODE_NAME_SIZE];

	cluster->ended_in_touch[cluster->ended_count % CLUSTER_ENDED_MAX] = is_in_touch(cluster);
	cluster->ended[cluster->ended_count++ % CLUSTER_ENDED_MAX] = *life;
	log_info(cluster->options.log, "copies", "the process of a member has ended", "node=%s",
		 membership_name(cluster_members(cluster), life->id, name));
	if (cluster_uses_table(cluster)) {
		table_node_hear_end(cluster->table.node, now_ms, life->id);
		cluster_hurry_table(cluster);
	}
	cluster_tell_listener(cluster, life->id, NULL);
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_life *life)
{
	for (uint32_t i = 0; i < CLUSTER_ENDED_MAX && i < cluster->ended_count; i++) {
		if (node_life_equals(&cluster->ended[i], life))
			return true;
	}
	return false;
}

/* ---- may it serve? ---- */

/* A firewall could feign the proof, so gossip must have given the process up, too. A later process of the node answers for itself. */
bool cluster_is_voter_lost(const struct cluster *cluster, struct raft_id voter)
{
	const struct table_member *row = cluster_table_find(cluster_table_of(cluster), voter.node);
	const struct member *member = membership_find(cluster_members(cluster), voter.node);

	if (!row || row->has_disk || row->storage_id != voter.storage_id || !member ||
	    member_state(member) < MEMBER_DEAD || member->node.generation != row->life.generation)
		return false;
	for (uint32_t i = 0; i < CLUSTER_ENDED_MAX && i < cluster->ended_count; i++) {
		if (node_life_equals(&cluster->ended[i], &row->life))
			return cluster->ended_in_touch[i];
	}
	return false;
}

bool cluster_is_active(const struct cluster *cluster, const struct node_life *life)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return !table || cluster_table_standing_of(table, life) == TABLE_ACTIVE;
}

enum table_standing cluster_cache_standing(const struct cluster *cluster,
					   const struct member *member)
{
	const struct table_member *row;

	if (!cluster_uses_table(cluster) || member_state(member) >= MEMBER_DEAD ||
	    !node_health_allows_takeover(&member->node.health))
		return TABLE_ACTIVE;
	row = cluster_table_find(cluster_table_of(cluster), member->node.id);
	return row && row->life.generation == member->node.generation ? row->standing
								      : TABLE_ACTIVE;
}

bool cluster_is_out(const struct cluster *cluster, const struct member *member)
{
	return member_state(member) >= MEMBER_DEAD ||
	       cluster_cache_standing(cluster, member) == TABLE_EXPIRED;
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
	return row ? table_node_expiry_ms(cluster->table.node, cluster_now(cluster), &row->life)
		   : 0;
}

uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member)
{
	if (member_state(member) > MEMBER_DEAD)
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
	return row && member && row->life.generation != member->node.generation &&
	       row->standing != TABLE_EXPIRED;
}

bool member_has_lost_lease(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row = table ? cluster_table_find(table, member->node.id) : NULL;

	return row && row->life.generation == member->node.generation &&
	       row->standing != TABLE_ACTIVE;
}

enum member_state member_reported_state(const struct cluster *cluster, const struct member *member)
{
	/* A member that tells of its own fence has outlived its lease. */
	bool is_silent = member_has_lost_lease(cluster, member) &&
			 !(member->node.health.troubles & NODE_TROUBLE_FENCED);

	if (member_state(member) != MEMBER_ALIVE || member->node.id == cluster->config.self.id)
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

/* Returns how many more bytes of items the member can take. */
static uint64_t find_free_bytes(const struct member *member)
{
	const struct room *room = &member->node.health.room;
	uint64_t more = 0;

	if (room->capacity > 0)
		room_first_limit(room, ROOM_FOR_COPY, &more);
	return MIN(more, room->capacity);
}

/* The cluster needs a flapping member if no steady one is left, as its only second zone, or if the steady ones may lack the room for a store that
 * stops. Partitions do not spread evenly, so they should have twice that room.
 */
bool cluster_is_shunned(const struct cluster *cluster, const struct member *member)
{
	const struct member *steady = NULL;
	uint64_t leaving_bytes = 0, free_bytes = 0;
	bool has_two_zones = false;

	if (!member_is_flapping(cluster, member))
		return false;
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *other = membership_living_at(cluster_members(cluster), i);

		if (other && other->node.state == NODE_LEAVING &&
		    !other->node.health.settings.is_cache)
			leaving_bytes += other->node.health.room.used_bytes;
		if (!member_is_taker(other) || !member_is_active(cluster, other) ||
		    member_is_flapping(cluster, other))
			continue;
		has_two_zones |= steady && steady->node.zone != other->node.zone;
		free_bytes += find_free_bytes(other);
		steady = other;
	}
	return steady && free_bytes >= 2 * leaving_bytes &&
	       (has_two_zones || steady->node.zone == member->node.zone ||
		cluster_backups_wanted(cluster) == 0 ||
		cluster_count_takers(cluster, member->node.id, 0) == 1);
}

/* A member whose data port is down is left out of plans if the cluster keeps backups, because partitions then need the data
 * network to move. A leaving member is always included, so that it is emptied as far as possible.
 */
bool cluster_is_planned_with(const struct cluster *cluster, const struct member *member)
{
	struct node_life life;

	if (!member || member_state(member) > MEMBER_SUSPECT)
		return false;
	life = member_life(member);
	if (member->node.state != NODE_ACTIVE)
		return true;
	return cluster_is_active(cluster, &life) && !cluster_is_shunned(cluster, member) &&
	       (member_state(member) == MEMBER_ALIVE || !cluster_is_end_proven(cluster, &life)) &&
	       !(member->node.health.troubles & NODE_TROUBLE_PORT_DOWN &&
		 cluster_backups_wanted(cluster) > 0);
}
