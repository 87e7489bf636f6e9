/* SPDX-License-Identifier: BSD-3-Clause */
/* Places partitions and copies on paper, by the room that the members announce, and counts votes. */
#include "controlplane/cluster/cluster_outlook.h"

#include <errno.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/resize.h"

/* A living member in a prediction. */
struct place {
	const struct node *node;
	struct room room;    /* what is left of it so far */
	uint32_t held_count; /* of partitions, as owner or backup */
};

/* 'places' and 'members' list the same members in the same order. */
struct outlook {
	const struct cluster *cluster;
	const struct partition_map *map;
	uint32_t count;
	struct place places[NODE_COUNT_MAX];
	struct rebalance_member members[NODE_COUNT_MAX];
	struct rebalance_plan plan;
};

/* The living members that have a partition. The owner is the first. */
struct holders {
	uint32_t count;
	struct place *places[2 + BACKUP_COUNT_MAX];
};

static struct place *find_place(struct outlook *outlook, uint64_t id)
{
	for (uint32_t i = 0; i < outlook->count; i++) {
		if (outlook->members[i].id == id)
			return &outlook->places[i];
	}
	return NULL;
}

/* A partition without a living owner has no holders here, because nobody can copy it. */
static struct holders find_holders(struct outlook *outlook, uint32_t partition)
{
	struct place *owner = find_place(outlook, partition_map_owner(outlook->map, partition));
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = owner ? cluster_find_backups(outlook->cluster, partition, backups) : 0;
	struct holders holders = { owner != NULL, { owner } };

	for (uint32_t i = 0; i < count; i++) {
		struct place *backup = find_place(outlook, backups[i]->id);

		if (backup)
			holders.places[holders.count++] = backup;
	}
	return holders;
}

static bool is_holder(const struct holders *holders, const struct place *place)
{
	for (uint32_t i = 0; i < holders->count; i++) {
		if (holders->places[i] == place)
			return true;
	}
	return false;
}

/* Returns NULL without memory. The caller frees the result. */
static struct outlook *create_outlook(const struct cluster *cluster)
{
	const struct membership *membership = cluster_members(cluster);
	struct outlook *outlook = malloc(sizeof(*outlook));

	if (!outlook)
		return NULL;
	outlook->cluster = cluster;
	outlook->map = gossip_map(cluster->gossip);
	outlook->count = resize_list_members(membership, outlook->members);
	for (uint32_t i = 0; i < outlook->count; i++) {
		const struct node *node = &membership_find(membership, outlook->members[i].id)->node;

		outlook->places[i] = (struct place){ .node = node, .room = node->health.room };
	}
	for (uint32_t p = 0; p < outlook->map->partition_count; p++) {
		const struct holders holders = find_holders(outlook, p);

		for (uint32_t i = 0; i < holders.count; i++)
			holders.places[i]->held_count++;
	}
	return outlook;
}

/* What the average partition of a holder needs. */
static struct room_need mean_need(const struct place *holder)
{
	const struct room *room = &holder->node->health.room;

	return (struct room_need){ room->used_bytes / holder->held_count,
				   room->entries / holder->held_count };
}

static struct shortage take(struct place *place, struct room_need need, enum room_use use)
{
	enum room_limit limit =
		need.entries + need.bytes == 0 ? ROOM_NO_LIMIT : room_take(&place->room, need, use);

	return (struct shortage){ limit == ROOM_NO_LIMIT ? NULL : place->node, limit };
}

/* Adds a holder. An owner tries all members in turn, so any member with room will do. If all members have the partition already, none lacks room. */
static struct shortage add_copy(struct outlook *outlook, struct holders *holders,
				struct room_need need)
{
	struct shortage shortage = { 0 };
	struct place *best = NULL;

	for (uint32_t i = 0; i < outlook->count; i++) {
		struct place *place = &outlook->places[i], trial = *place;
		struct shortage found;

		if (outlook->members[i].weight == 0 || is_holder(holders, place))
			continue;
		found = take(&trial, need, ROOM_FOR_COPY);
		if (found.node)
			shortage = found;
		else if (!best || place->room.free_bytes > best->room.free_bytes)
			best = place;
	}
	if (!best)
		return shortage;
	holders->places[holders->count++] = best;
	return take(best, need, ROOM_FOR_COPY);
}

static struct shortage replace_copies(struct outlook *outlook, const struct place *leaver)
{
	uint32_t copies = cluster_backups_wanted(outlook->cluster) + 1;
	struct shortage shortage = { 0 };

	for (uint32_t p = 0; p < outlook->map->partition_count && !shortage.node; p++) {
		struct holders holders = find_holders(outlook, p);

		if (is_holder(&holders, leaver) && holders.count <= copies)
			shortage = add_copy(outlook, &holders, mean_need(leaver));
	}
	return shortage;
}

/* With one copy a partition goes where the plan sends it, even if another member has more room. */
static struct shortage follow_plan(struct outlook *outlook, const struct place *leaver)
{
	struct rebalance_plan *plan = &outlook->plan;
	struct shortage shortage = { 0 };

	if (rebalance_plan_make(plan, outlook->map, outlook->members, outlook->count, NULL) != 0)
		return shortage;
	for (uint32_t i = 0; i < plan->move_count && !shortage.node; i++) {
		if (plan->moves[i].from == leaver->node->id)
			shortage = take(find_place(outlook, plan->moves[i].to), mean_need(leaver),
					ROOM_FOR_OWNER);
	}
	return shortage;
}

struct shortage cluster_predict_leave(const struct cluster *cluster, const struct node *leaver)
{
	struct outlook *outlook = leaver->health.room.entries > 0 ? create_outlook(cluster) : NULL;
	const struct place *place = outlook ? find_place(outlook, leaver->id) : NULL;
	struct shortage shortage = { 0 };

	if (place) {
		outlook->members[place - outlook->places].weight = 0;
		shortage = cluster_backups_wanted(cluster) > 0 ? replace_copies(outlook, place)
							       : follow_plan(outlook, place);
	}
	free(outlook);
	return shortage;
}

static struct shortage predict_backups(const struct cluster *cluster, uint32_t backups)
{
	struct outlook *outlook = create_outlook(cluster);
	struct shortage shortage = { 0 };

	for (uint32_t p = 0; outlook && p < outlook->map->partition_count && !shortage.node; p++) {
		struct holders holders = find_holders(outlook, p);

		for (uint32_t n = holders.count; n > 0 && n <= backups && !shortage.node; n++)
			shortage = add_copy(outlook, &holders, mean_need(holders.places[0]));
	}
	free(outlook);
	return shortage;
}

/* ---- votes ---- */

bool cluster_survives_failure(const struct cluster *cluster)
{
	return 2 * (membership_live_count(cluster_members(cluster)) - 1) >
	       cluster_count_members(cluster);
}

const struct node *cluster_find_dead_voter(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member_state(member) == MEMBER_DEAD)
			return &member->node;
	}
	return NULL;
}

/* ---- refusals ---- */

int cluster_may_shrink(const struct cluster *cluster, char *error)
{
	const struct node *dead = cluster_find_dead_voter(cluster);
	uint32_t staying = membership_live_count(cluster_members(cluster)) - 1;
	struct shortage shortage;

	if (!cluster_sees_majority(cluster))
		return refuse(error, -EAGAIN,
			      "this node cannot reach a majority of the members, so it cannot hand "
			      "anything over: see godwitctl cluster check");
	if (dead && 2 * staying <= cluster_count_members(cluster) - 1)
		return refuse(error, -EPERM,
			      "the other members would have no majority without this node, because "
			      "%s is dead and still has a vote: start it again, or run godwitctl "
			      "cluster remove %s first",
			      dead->name, dead->name);
	shortage = cluster_predict_leave(cluster, gossip_self(cluster->gossip));
	if (shortage.node)
		return refuse(error, -ENOSPC,
			      "this node's items do not fit the other members: %s would lack %s. "
			      "Add a node, delete items, or raise %s there first",
			      shortage.node->name, room_limit_lack(shortage.limit),
			      room_limit_option(shortage.limit));
	return 0;
}

int cluster_may_add_backups(const struct cluster *cluster, uint32_t backups, char *error)
{
	struct shortage shortage;

	if (backups <= cluster_backups_wanted(cluster))
		return 0;
	shortage = predict_backups(cluster, backups);
	if (shortage.node)
		return refuse(error, -ENOSPC,
			      "%u copies do not fit the members: %s would lack %s. Add a node, "
			      "delete items, or raise %s there first",
			      backups + 1, shortage.node->name, room_limit_lack(shortage.limit),
			      room_limit_option(shortage.limit));
	return 0;
}
