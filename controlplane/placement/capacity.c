/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes trial plans, which are never carried out, and checks them against the members' room. */
#include "controlplane/placement/capacity.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/facts.h"
#include "controlplane/placement/placement_state.h"
#include "controlplane/placement/plan/plan.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"
#include "storage/index/room.h"

static const struct node *node_at(const struct cluster *cluster, const struct plan_facts *facts,
				  uint32_t index)
{
	return &membership_find(cluster_members(cluster), facts->members[index].id)->node;
}

/* Changes the draft as if the member 'id' were leaving. Partitions of which it has no copy are
 * pinned, so the plan does not move them.
 */
static void let_leave(struct placement_draft *draft, uint64_t id)
{
	struct plan_facts *facts = &draft->facts;
	uint16_t leaver = plan_find_member(facts, id);

	facts->relieves = facts->relieves_owners = false;
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		facts->partitions[p].aimed = PLAN_NO_HOLDERS;
		facts->partitions[p].is_pinned =
			leaver == PLAN_NOBODY ||
			!plan_holders_have(&facts->partitions[p].now, leaver);
	}
	if (leaver == PLAN_NOBODY)
		return;
	facts->members[leaver].weight = 0;
	facts->members[leaver].is_leaving = true;
}

/* Returns the bytes and index entries that a copy of the partition needs. If this node has no copy,
 * it estimates the entries from the average size of the owner's items.
 */
static struct room_need find_need(const struct cluster *cluster, const struct plan_facts *facts,
				  uint32_t number)
{
	const struct plan_partition *partition = &facts->partitions[number];
	const struct room *room = &node_at(cluster, facts, partition->now.members[0])->health.room;
	double part = fmin((double)partition->size / fmax((double)room->used_bytes, 1), 1);

	if (placement_is_held_here(cluster, facts, number))
		return placement_of(cluster)->sizes[number].own;
	return (struct room_need){ partition->size, (uint64_t)(part * (double)room->entries) };
}

/* Charges each new copy of the plan to its target's room, and returns the first target that would
 * refuse. The plan itself counts only bytes, but a target also refuses a copy when its index is
 * full.
 */
static struct placement_lack replay(const struct cluster *cluster,
				    const struct placement_draft *draft)
{
	const struct plan_facts *facts = &draft->facts;
	struct room rooms[NODE_COUNT_MAX];

	for (uint32_t i = 0; i < facts->member_count; i++)
		rooms[i] = placement_room_of(node_at(cluster, facts, i));
	for (uint32_t i = 0; i < facts->partition_count * COPY_COUNT_MAX; i++) {
		uint32_t p = i / COPY_COUNT_MAX;
		uint16_t to = draft->plan.holders[p].members[i % COPY_COUNT_MAX];
		enum room_limit limit;

		if (to == PLAN_NOBODY || facts->partitions[p].size == 0 ||
		    plan_holders_have(&facts->partitions[p].now, to))
			continue;
		limit = room_take(&rooms[to], find_need(cluster, facts, p),
				  cluster_room_use(facts->copies));
		if (limit != ROOM_NO_LIMIT)
			return (struct placement_lack){ node_at(cluster, facts, to), limit, false };
	}
	return (struct placement_lack){ 0 };
}

/* 'draft' is NULL if there was no memory for it, or if this node knows no partitions yet. */
static struct placement_lack predict(const struct cluster *cluster, struct placement_draft *draft)
{
	const bool has_partitions = cluster_owners(cluster)->partition_count > 0;

	if (!draft || plan_place(&draft->plan, &draft->facts) == -ENOMEM)
		return (struct placement_lack){ .is_unknown = has_partitions };
	return replay(cluster, draft);
}

/* Predicts which member would be full if the member 'id' left. It leaves partitions pinned in the
 * draft, which afterwards is good only for further calls of this function.
 */
static struct placement_lack find_lack_without(const struct cluster *cluster,
					       struct placement_draft *draft, uint64_t id)
{
	uint16_t leaver = plan_find_member(&draft->facts, id);
	struct plan_member *member = &draft->facts.members[leaver == PLAN_NOBODY ? 0 : leaver];
	const struct plan_member before = *member;
	struct placement_lack lack;

	let_leave(draft, id);
	lack = predict(cluster, draft);
	*member = before;
	return lack;
}

struct placement_lack placement_find_lack_without(const struct cluster *cluster, uint64_t id)
{
	struct placement_draft *draft = placement_begin_present_draft(cluster);
	const struct placement_lack lack =
		draft ? find_lack_without(cluster, draft, id) : predict(cluster, NULL);

	free(draft);
	return lack;
}

void placement_collect_lack(const struct cluster *cluster, struct node_health *health)
{
	struct placement_lack lack = { 0 };

	if (health->hands_over && health->room.entries > 0 &&
	    cluster_backups_wanted(cluster) == 0 &&
	    membership_live_count(cluster_members(cluster)) > 1)
		lack = placement_find_lack_without(cluster, cluster_self_id(cluster));
	if (lack.is_unknown) {
		health->full_taker = cluster_self(cluster)->health.full_taker;
		health->taker_limit = cluster_self(cluster)->health.taker_limit;
		return;
	}
	health->full_taker = lack.node ? lack.node->id : 0;
	health->taker_limit = lack.limit;
}

struct placement_lack placement_find_lack_for(const struct cluster *cluster, uint32_t backups)
{
	struct placement_draft *draft = placement_begin_draft(cluster, 1 + backups);
	const struct placement_lack lack = predict(cluster, draft);

	free(draft);
	return lack;
}

struct placement_outlook placement_find_outlook(const struct cluster *cluster,
						struct placement_draft *draft, bool is_rebalanced)
{
	struct plan_outlook outlook;

	if (!draft)
		return (struct placement_outlook){ 0 };
	if (is_rebalanced)
		placement_draft_rebalance(draft);
	outlook = plan_find_outlook(&draft->facts, is_rebalanced ? &draft->plan : NULL);
	if (outlook.first == PLAN_NOBODY)
		return (struct placement_outlook){ 0 };
	return (struct placement_outlook){ node_at(cluster, &draft->facts, outlook.first),
					   (uint32_t)lround(100 * fmin(outlook.fill, 1)),
					   (uint32_t)lround(100 * outlook.usable) };
}

const struct node *placement_find_indispensable(const struct cluster *cluster,
						struct placement_draft *draft)
{
	const struct node *fullest = NULL, *largest = NULL;
	uint32_t backups = cluster_backups_wanted(cluster);

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (!member_is_taker(member))
			continue;
		if (!fullest ||
		    member->node.health.room.used_bytes > fullest->health.room.used_bytes)
			fullest = &member->node;
		if (!largest || member->node.memory_mb > largest->memory_mb)
			largest = &member->node;
	}
	if (!fullest || !largest || cluster_count_takers(cluster, fullest->id, 0) <= backups ||
	    !placement_fits(find_lack_without(cluster, draft, fullest->id)))
		return fullest;
	return largest->memory_mb > fullest->memory_mb &&
			       !placement_fits(find_lack_without(cluster, draft, largest->id))
		       ? largest
		       : NULL;
}

static bool owns_nothing(const struct cluster *cluster, uint64_t id)
{
	const struct cluster_table *owners = cluster_owners(cluster);

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (cluster_table_owner(owners, p) == id)
			return false;
	}
	return true;
}

static bool is_any_taker_idle(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member_is_taker(member) && owns_nothing(cluster, member->node.id))
			return true;
	}
	return false;
}

const struct node *placement_find_without_share(const struct cluster *cluster)
{
	struct placement_draft *draft =
		is_any_taker_idle(cluster) ? placement_begin_present_draft(cluster) : NULL;
	const struct node *found = NULL;

	if (!draft)
		return NULL;
	plan_make(&draft->plan, &draft->facts);
	for (uint32_t i = 0; i < draft->plan.owners.move_count && !found; i++) {
		uint64_t to = draft->plan.owners.moves[i].to;

		if (owns_nothing(cluster, to))
			found = &membership_find(cluster_members(cluster), to)->node;
	}
	free(draft);
	return found;
}
