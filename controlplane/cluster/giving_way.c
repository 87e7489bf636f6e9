/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses who gives way when pairs of members have trouble with each other on the data network.
 *
 * A pair is bad if one of its ends announces a dead flow, a lossy or stalling path, or a silent
 * link to the other. The choice is one member that is in all bad pairs, or else one zone that is.
 * A cluster is sized for no greater loss. So if there is neither, nobody begins to give way, and
 * one member or zone that does so already goes on.
 *
 * For example, the zone of c and f loses half of its flows to a, b, d and e. Pair by pair, some of
 * those four would give way. But only that zone is in all pairs, so c and f do.
 *
 * The choice depends only on the members' records and the table, so all members agree on it.
 */
#include <rte_common.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/table/cluster_table.h"

/* A record names so many partners. */
#define PLACES (NODE_IDS_MAX + NODE_PATHS_MAX + NODE_SILENT_MAX)

/* Walks through the bad pairs. It meets a pair once for each time that a record names it. */
struct walk {
	uint32_t position;
	const struct node *ends[2];
};

/* This is one member, one zone, or nobody if both are 0. */
struct group {
	uint64_t id;
	uint32_t zone;
};

/* Returns the running member with which the node announces trouble at this place, or NULL. */
static const struct node *find_partner(const struct cluster *cluster, const struct node *node,
				       uint32_t place)
{
	const struct node_health *health = &node->health;
	const uint32_t path = place - NODE_IDS_MAX, link = path - NODE_PATHS_MAX;
	const struct member *partner;
	uint64_t id;

	if (place < NODE_IDS_MAX)
		id = health->dead_flows.ids[place];
	else if (path < NODE_PATHS_MAX)
		id = health->paths.symptoms[path] >= PEER_STALLS ? health->paths.ids[path] : 0;
	else
		id = link < health->silent_count ? health->silent[link] : 0;
	partner = id != 0 ? membership_find(cluster_members(cluster), id) : NULL;
	if (!member_may_run(cluster, partner))
		return NULL;
	/* A witness need not be on the data network, so its silence is no fault. */
	if (place >= NODE_IDS_MAX + NODE_PATHS_MAX &&
	    (node->weight == 0 || partner->node.weight == 0))
		return NULL;
	return &partner->node;
}

static bool walk_next(const struct cluster *cluster, struct walk *walk)
{
	const struct membership *members = cluster_members(cluster);

	while (walk->position < membership_index_end(members) * PLACES) {
		const struct member *member = membership_at(members, walk->position / PLACES);
		const uint32_t place = walk->position++ % PLACES;

		walk->ends[1] = member ? find_partner(cluster, &member->node, place) : NULL;
		if (walk->ends[1] && member_may_run(cluster, member)) {
			walk->ends[0] = &member->node;
			return true;
		}
	}
	return false;
}

static bool group_has(struct group group, const struct node *node)
{
	return group.zone != 0 ? node->zone == group.zone : node->id == group.id;
}

/* Returns the node's zone, or the node alone if it has none or no other zone has data. */
static struct group group_around(const struct cluster *cluster, const struct node *node)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (node->zone != 0 && member_may_run(cluster, member) && member->node.weight > 0 &&
		    member->node.zone != node->zone)
			return (struct group){ .zone = node->zone };
	}
	return (struct group){ .id = node->id };
}

static bool is_in_all_pairs(const struct cluster *cluster, struct group group)
{
	for (struct walk walk = { 0 }; walk_next(cluster, &walk);) {
		if (!group_has(group, walk.ends[0]) && !group_has(group, walk.ends[1]))
			return false;
	}
	return true;
}

/* Returns 2 for a sick node, 1 for another one that owns nothing, and else 0. */
static uint32_t rank_absence(const struct cluster *cluster, const struct node *node)
{
	if (node->health.is_sick)
		return 2;
	return cluster_table_count_owned(cluster_owners(cluster), node->id) == 0;
}

/* Orders all nodes by who rather gives way. One that does so already comes first, so a new leader
 * does not reverse the choice. Between the ends of a silent link, this agrees with the polls.
 */
static bool comes_before(const struct cluster *cluster, const struct node *a, const struct node *b)
{
	const uint32_t absence_a = rank_absence(cluster, a), absence_b = rank_absence(cluster, b);
	const bool misses_a = a->health.silent_count > 0, misses_b = b->health.silent_count > 0;

	if (absence_a != absence_b)
		return absence_a > absence_b;
	if (misses_a != misses_b)
		return misses_a;
	return misses_a && cluster_uses_table(cluster) ? cluster_prefers_end(cluster, b, a)
						       : a->id > b->id;
}

/* Returns the end of a bad pair that comes first. With 'group', only its members count. */
static const struct node *find_first(const struct cluster *cluster, const struct group *group)
{
	const struct node *first = NULL;

	for (struct walk walk = { 0 }; walk_next(cluster, &walk);) {
		for (uint32_t i = 0; i < RTE_DIM(walk.ends); i++) {
			const struct node *end = walk.ends[i];

			if (end != first && (!group || group_has(*group, end)) &&
			    (!first || comes_before(cluster, end, first)))
				first = end;
		}
	}
	return first;
}

/* Returns whether 'a' or 'b' is in all bad pairs, and puts the one that gives way in 'chosen'. */
static bool choose_between(const struct cluster *cluster, struct group a, struct group b,
			   struct group *chosen)
{
	const bool has_a = is_in_all_pairs(cluster, a), has_b = is_in_all_pairs(cluster, b);

	if (has_a && has_b)
		*chosen = comes_before(cluster, find_first(cluster, &a), find_first(cluster, &b))
				  ? a
				  : b;
	else if (has_a || has_b)
		*chosen = has_a ? a : b;
	return has_a || has_b;
}

/* Whoever is in all bad pairs is in any one of them, so one pair gives all candidates. */
static struct group choose(const struct cluster *cluster)
{
	struct group chosen = { 0 }, a = { 0 }, b = { 0 };
	struct walk walk = { 0 };
	const struct node *first;

	if (!walk_next(cluster, &walk))
		return chosen;
	a.id = walk.ends[0]->id;
	b.id = walk.ends[1]->id;
	if (choose_between(cluster, a, b, &chosen))
		return chosen;
	a = group_around(cluster, walk.ends[0]);
	b = group_around(cluster, walk.ends[1]);
	if (choose_between(cluster, a, b, &chosen))
		return chosen;
	first = find_first(cluster, NULL);
	return rank_absence(cluster, first) > 0 ? group_around(cluster, first) : chosen;
}

bool cluster_chooses_end(const struct cluster *cluster, const struct node *end,
			 const struct node *other)
{
	const struct group chosen = choose(cluster);

	return group_has(chosen, end) &&
	       (!group_has(chosen, other) || comes_before(cluster, end, other));
}
