/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes plans that are not carried out. */
#include "controlplane/cluster/cluster_room.h"

#include <math.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_state.h"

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

static const struct node *node_at(const struct cluster *cluster, const struct plan_facts *facts,
				  uint32_t index)
{
	return &membership_find(cluster_members(cluster), facts->members[index].id)->node;
}

/* 'leaver' may be NULL. */
static struct cluster_lack find_lack(const struct cluster *cluster, const struct node *leaver,
				     uint32_t backups)
{
	struct cluster_draft *draft = cluster_begin_draft(cluster, 1 + backups);
	struct cluster_lack lack = { 0 };
	uint16_t index;

	if (!draft)
		return lack;
	index = leaver ? plan_find_member(&draft->facts, leaver->id) : PLAN_NOBODY;
	if (index != PLAN_NOBODY) {
		draft->facts.members[index].weight = 0;
		draft->facts.members[index].is_leaving = true;
	}
	index = plan_find_lacking(&draft->facts);
	if (index != PLAN_NOBODY) {
		lack.node = node_at(cluster, &draft->facts, index);
		lack.limit = room_first_limit(&lack.node->health.room,
					      cluster_room_use(1 + backups), NULL);
	}
	free(draft);
	return lack;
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

struct cluster_outlook cluster_find_outlook(const struct cluster *cluster, bool is_rebalanced)
{
	struct cluster_draft *draft =
		cluster_begin_draft(cluster, 1 + cluster_backups_wanted(cluster));
	struct cluster_outlook result = { 0 };
	struct plan_outlook outlook;

	if (!draft)
		return result;
	draft->facts.relieves = draft->facts.relieves_owners = true;
	if (is_rebalanced)
		plan_make(&draft->plan, &draft->facts);
	outlook = plan_find_outlook(&draft->facts, is_rebalanced ? &draft->plan : NULL);
	if (outlook.first != PLAN_NOBODY)
		result = (struct cluster_outlook){ node_at(cluster, &draft->facts, outlook.first),
						   (uint32_t)lround(100 * fmin(outlook.fill, 1)),
						   (uint32_t)lround(100 * outlook.usable) };
	free(draft);
	return result;
}

const struct node *cluster_find_indispensable(const struct cluster *cluster)
{
	const struct node *fullest = NULL, *largest = NULL;
	uint32_t backups = cluster_backups_wanted(cluster);

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (!is_taker(member, 0))
			continue;
		if (!fullest ||
		    member->node.health.room.used_bytes > fullest->health.room.used_bytes)
			fullest = &member->node;
		if (!largest || member->node.memory_mb > largest->memory_mb)
			largest = &member->node;
	}
	if (!fullest || !largest || cluster_count_takers(cluster, fullest->id, 0) == 0 ||
	    find_lack(cluster, fullest, backups).node)
		return fullest;
	return largest->memory_mb > fullest->memory_mb && find_lack(cluster, largest, backups).node
		       ? largest
		       : NULL;
}

const struct node *cluster_find_without_share(const struct cluster *cluster)
{
	struct cluster_draft *draft =
		cluster_begin_draft(cluster, 1 + cluster_backups_wanted(cluster));
	bool owns[NODE_COUNT_MAX] = { false };
	const struct node *found = NULL;

	if (!draft)
		return NULL;
	for (uint32_t p = 0; p < draft->facts.partition_count; p++) {
		if (draft->facts.partitions[p].now.members[0] != PLAN_NOBODY)
			owns[draft->facts.partitions[p].now.members[0]] = true;
	}
	plan_make(&draft->plan, &draft->facts);
	for (uint32_t i = 0; i < draft->plan.owners.move_count && !found; i++) {
		uint16_t to = plan_find_member(&draft->facts, draft->plan.owners.moves[i].to);

		if (!owns[to])
			found = node_at(cluster, &draft->facts, to);
	}
	free(draft);
	return found;
}
