/* SPDX-License-Identifier: BSD-3-Clause */
/* Plays the moves and the new backups through on a copy of each member's room. */
#include "controlplane/cluster/cluster_room.h"

#include <stdlib.h>

#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/resize.h"

struct taker {
	const struct node *node;
	struct room room;
	enum room_limit limit; /* that it has reached in the forecast */
};

/* The living members that have a partition. */
struct holders {
	uint32_t count;
	const struct node *nodes[2 + BACKUP_COUNT_MAX];
};

struct forecast {
	const struct cluster *cluster;
	const struct node *leaver; /* NULL = all members stay */
	uint32_t backups;
	struct room_need copy; /* of the partition that is being placed */
	uint32_t taker_count;
	struct taker takers[NODE_COUNT_MAX];
	struct rebalance_member members[NODE_COUNT_MAX];
	struct rebalance_plan plan; /* only with a leaver */
	uint32_t next_move;         /* the first of the plan that was not looked at yet */
};

static bool is_taker(const struct member *member, uint64_t except)
{
	return member && member->node.state == NODE_ACTIVE && member->node.weight > 0 &&
	       member->node.id != except;
}

uint32_t cluster_count_takers(const struct cluster *cluster, uint64_t except, uint64_t except_zone)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		count += is_taker(member, except) &&
			 (except_zone == 0 || member->node.zone != except_zone);
	}
	return count;
}

static struct holders find_holders(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner =
		membership_find(cluster_members(cluster),
				partition_map_owner(gossip_map(cluster->gossip), partition));
	struct holders holders;

	holders.count = cluster_find_backups(cluster, partition, holders.nodes);
	if (owner && member_state(owner) <= MEMBER_SUSPECT)
		holders.nodes[holders.count++] = &owner->node;
	return holders;
}

static bool holds(const struct holders *holders, const struct node *node)
{
	for (uint32_t i = 0; i < holders->count; i++) {
		if (holders->nodes[i] == node)
			return true;
	}
	return false;
}

/* Members announce only the sum of what they hold, so this is the size of a copy on average. */
static struct room_need average_copy(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	struct room_need all = { 0 };
	uint64_t copies = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_living_at(members, i);

		if (member) {
			all.bytes += member->node.health.room.used_bytes;
			all.entries += member->node.health.room.entries;
		}
	}
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++) {
		const struct holders holders = find_holders(cluster, p);

		for (uint32_t i = 0; i < holders.count; i++)
			copies += holders.nodes[i]->health.room.capacity > 0;
	}
	if (copies == 0)
		return (struct room_need){ 0 };
	return (struct room_need){ all.bytes / copies, all.entries / copies };
}

/* Lists the takers, and makes the plan that the rebalancer would make. */
static void prepare(struct forecast *forecast)
{
	const struct membership *members = cluster_members(forecast->cluster);
	uint64_t leaver = forecast->leaver ? forecast->leaver->id : 0;
	uint32_t count = resize_list_members(members, forecast->members);
	bool has_surpluses = cluster_balances_load(forecast->cluster);

	for (uint32_t i = 0; i < count; i++) {
		const struct member *member = membership_find(members, forecast->members[i].id);

		forecast->members[i].surplus = has_surpluses ? member->node.balance.surplus : 0;
		if (is_taker(member, leaver))
			forecast->takers[forecast->taker_count++] =
				(struct taker){ &member->node, member->node.health.room,
						ROOM_NO_LIMIT };
		else
			forecast->members[i].weight = 0;
	}
	forecast->plan.move_count = forecast->next_move = 0;
	if (forecast->leaver)
		rebalance_plan_make(&forecast->plan, gossip_map(forecast->cluster->gossip),
				    forecast->members, count, NULL);
}

/* The taker gets a copy if that fits. Without backups a reserve stays free too, because the sizes are estimates. */
static bool give(const struct forecast *forecast, struct taker *taker, struct holders *holders)
{
	taker->limit = room_take(&taker->room, forecast->copy,
				 forecast->backups == 0 ? ROOM_FOR_WRITES : ROOM_FOR_COPY);
	if (taker->limit == ROOM_NO_LIMIT)
		holders->nodes[holders->count++] = taker->node;
	return taker->limit == ROOM_NO_LIMIT;
}

/* The taker to which the plan moves a partition of the leaver; NULL if the leaver does not own it. The partitions are asked for in ascending order. */
static struct taker *find_next_owner(struct forecast *forecast, uint32_t partition)
{
	const struct rebalance_plan *plan = &forecast->plan;

	while (forecast->leaver && forecast->next_move < plan->move_count &&
	       plan->moves[forecast->next_move].partition <= partition) {
		const struct rebalance_move *move = &plan->moves[forecast->next_move++];

		if (move->partition != partition || move->from != forecast->leaver->id)
			continue;
		for (uint32_t t = 0; t < forecast->taker_count; t++) {
			if (forecast->takers[t].node->id == move->to)
				return &forecast->takers[t];
		}
	}
	return NULL;
}

/* An owner asks one member after the other to keep a backup. So the best is any that is not full yet; NULL if all takers hold the partition. */
static struct taker *find_next_backup(struct forecast *forecast, const struct holders *holders)
{
	struct taker *best = NULL;

	for (uint32_t i = 0; i < forecast->taker_count; i++) {
		struct taker *taker = &forecast->takers[i];

		if (holds(holders, taker->node))
			continue;
		if (!best || best->limit != ROOM_NO_LIMIT ||
		    (taker->limit == ROOM_NO_LIMIT &&
		     taker->room.free_bytes > best->room.free_bytes))
			best = taker;
	}
	return best;
}

/* Makes the copies that the partition needs. Returns the taker that has no room for one, or NULL. */
static const struct taker *place(struct forecast *forecast, uint32_t partition)
{
	struct holders holders = find_holders(forecast->cluster, partition);
	uint32_t count = 1 + forecast->backups + (forecast->leaver != NULL);
	struct taker *taker;

	if (holders.count == 0 || (forecast->leaver && !holds(&holders, forecast->leaver)))
		return NULL;
	taker = find_next_owner(forecast, partition);
	if (taker && holders.count < count && !holds(&holders, taker->node) &&
	    !give(forecast, taker, &holders))
		return taker;
	while (holders.count < count && (taker = find_next_backup(forecast, &holders))) {
		if (taker->limit != ROOM_NO_LIMIT)
			return taker;
		give(forecast, taker, &holders);
	}
	return NULL;
}

static struct cluster_lack find_lack(const struct cluster *cluster, const struct node *leaver,
				     uint32_t backups)
{
	struct room_need average = { 0 };
	struct forecast *forecast = malloc(sizeof(*forecast));
	const struct taker *full = NULL;
	struct cluster_lack lack = { 0 };

	if (!forecast)
		return lack;
	forecast->cluster = cluster;
	forecast->leaver = leaver;
	forecast->backups = backups;
	forecast->taker_count = 0;
	if (!leaver)
		average = average_copy(cluster);
	prepare(forecast);
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count && !full; p++) {
		forecast->copy = leaver ? cluster->sizes[p] : average;
		if (forecast->copy.bytes > 0)
			full = place(forecast, p);
	}
	if (full)
		lack = (struct cluster_lack){ full->node, full->limit };
	free(forecast);
	return lack;
}

void cluster_note_size(struct cluster *cluster, uint32_t partition, struct room_need size)
{
	cluster->sizes[partition] = size;
}

struct cluster_lack cluster_find_lack_without_self(const struct cluster *cluster)
{
	return find_lack(cluster, gossip_self(cluster->gossip), cluster_backups_wanted(cluster));
}

void cluster_collect_lack(const struct cluster *cluster, struct node_health *health)
{
	struct cluster_lack lack = { 0 };

	if (health->hands_over && health->room.entries > 0 &&
	    cluster_backups_wanted(cluster) == 0 &&
	    membership_live_count(cluster_members(cluster)) > 1)
		lack = cluster_find_lack_without_self(cluster);
	health->full_taker = lack.node ? lack.node->id : 0;
	health->taker_limit = lack.limit;
}

struct cluster_lack cluster_find_lack_for(const struct cluster *cluster, uint32_t backups)
{
	return find_lack(cluster, NULL, backups);
}
