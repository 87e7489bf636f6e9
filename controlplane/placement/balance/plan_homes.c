/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges each home by the state of its holders. */
#include "controlplane/placement/balance/plan_homes.h"

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/absence.h"
#include "controlplane/placement/goals.h"

/* A home is in the highest state that any of its holders is in. */
enum presence {
	IS_HERE,
	IS_AWAY,
	IS_GONE,
};

/* Fills 'is_here' by member of the plan. */
static void look_at_members(const struct cluster *cluster, const struct plan_facts *facts,
			    bool is_here[NODE_COUNT_MAX])
{
	for (uint32_t i = 0; i < facts->member_count; i++) {
		const struct member *member =
			membership_find(cluster_members(cluster), facts->members[i].id);

		is_here[i] = member_may_get_copy(cluster, member) && !member_is_troubled(member) &&
			     !cluster_gives_way(cluster, member);
	}
}

static bool may_return(const struct member *member)
{
	return member && member_may_serve_again(member) && member->node.weight > 0 &&
	       (member->node.state == NODE_ACTIVE || member->node.is_returning);
}

/* Also fills 'holders'. A home that has another number of copies than are kept now is gone. */
static enum presence judge_home(const struct cluster *cluster, const struct plan_facts *facts,
				const bool *is_here, uint32_t partition,
				struct plan_holders *holders)
{
	const struct partition_goal home = placement_home(cluster, partition);
	enum presence presence = IS_HERE;
	uint32_t i = 0;

	*holders = PLAN_NO_HOLDERS;
	for (; i < COPY_COUNT_MAX && home.nodes[i] != 0; i++) {
		holders->members[i] = plan_find_member(facts, home.nodes[i]);
		if (holders->members[i] != PLAN_NOBODY && is_here[holders->members[i]])
			continue;
		if (!may_return(membership_find(cluster_members(cluster), home.nodes[i])))
			return IS_GONE;
		presence = IS_AWAY;
	}
	return i > 1 && i == facts->copies ? presence : IS_GONE;
}

static bool is_at(const struct plan_holders *now, const struct plan_holders *home)
{
	for (uint32_t i = 1; i < COPY_COUNT_MAX && home->members[i] != PLAN_NOBODY; i++) {
		if (!plan_holders_have(now, home->members[i]))
			return false;
	}
	return now->members[0] == home->members[0];
}

/* Makes 'owner' the first of the holders. Returns false if it is none of them. */
static bool put_first(struct plan_holders *holders, uint16_t owner)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX && owner != PLAN_NOBODY; i++) {
		if (holders->members[i] == owner) {
			holders->members[i] = holders->members[0];
			holders->members[0] = owner;
			return true;
		}
	}
	return false;
}

void plan_homes_aim(const struct cluster *cluster, bool moves_owners, struct plan_facts *facts)
{
	bool is_here[NODE_COUNT_MAX] = { false };

	look_at_members(cluster, facts, is_here);
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		struct plan_partition *partition = &facts->partitions[p];
		struct plan_holders home;

		if (partition->is_pinned ||
		    judge_home(cluster, facts, is_here, p, &home) != IS_HERE ||
		    is_at(&partition->now, &home))
			continue;
		if (moves_owners || put_first(&home, partition->now.members[0]))
			partition->aimed = home;
	}
}

/* Returns the partition's goal while a member is awaited. That member's partitions go to their
 * replicas, which copies nothing. Only one that lacks a replica moves as the plan says.
 */
static struct partition_goal find_waiting_goal(const struct cluster *cluster,
					       const struct placement_draft *draft,
					       uint32_t partition)
{
	const struct partition_goal *present = placement_goal(cluster, partition);
	const struct plan_facts *facts = &draft->facts;
	const uint16_t *now = facts->partitions[partition].now.members;
	const uint32_t replicas = facts->copies - 1;
	struct partition_goal goal = { 0 };

	if (now[0] == PLAN_NOBODY || !facts->members[now[0]].is_leaving)
		return present && !partition_goal_names(present, placement_awaited(cluster))
			       ? *present
			       : goal;
	if (replicas == 0 || now[replicas] == PLAN_NOBODY)
		return draft->plan.goals[partition];
	for (uint32_t i = 0; i < replicas; i++)
		goal.nodes[i] = facts->members[now[1 + (partition + i) % replicas]].id;
	goal.moves_owner = true;
	return goal;
}

/* Whether the partition may lack replicas only because the nodes are starting together. Its owner
 * then waits for the home by itself, and a detour would end that wait.
 */
static bool is_starting(const struct cluster *cluster, const struct plan_facts *facts,
			uint32_t partition)
{
	const struct node_instance *instance = &cluster_entry(cluster, partition)->owner;
	const struct member *owner = membership_find(cluster_members(cluster), instance->id);

	if (!cluster_config_of(cluster)->snapshot || placement_goal(cluster, partition) ||
	    facts->partitions[partition].now.members[facts->copies - 1] != PLAN_NOBODY)
		return false;
	if (!member_is_heard(owner) || owner->node.generation != instance->generation)
		return true;
	return member_stays(owner) &&
	       cluster_now(cluster) <
		       cluster_intent(cluster)->member_ms + 2 * (uint64_t)PLACEMENT_ARRIVAL_MS;
}

void plan_homes_bridge(const struct cluster *cluster, struct placement_draft *draft)
{
	const struct plan_facts *facts = &draft->facts;
	const uint16_t awaited = plan_find_member(facts, placement_awaited(cluster));
	bool is_here[NODE_COUNT_MAX] = { false }, is_waiting;

	look_at_members(cluster, facts, is_here);
	is_waiting =
		placement_awaited(cluster) != 0 && (awaited == PLAN_NOBODY || !is_here[awaited]);
	if (is_waiting)
		draft->plan.copy_count = 0;
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const struct plan_partition *partition = &facts->partitions[p];
		struct plan_holders home;
		const enum presence presence = judge_home(cluster, facts, is_here, p, &home);
		/* A later plan takes such a partition home. */
		const bool is_held_up =
			partition_goal_is_open(&cluster_table_of(cluster)->homes[p]) &&
			(partition->is_pinned || partition->now.members[0] == PLAN_NOBODY);

		if (is_waiting)
			draft->plan.goals[p] = find_waiting_goal(cluster, draft, p);
		else if (presence == IS_AWAY && is_starting(cluster, facts, p))
			draft->plan.goals[p] = (struct partition_goal){ 0 };
		draft->plan.goals[p].is_detour =
			presence == IS_AWAY || (presence == IS_HERE && is_held_up);
	}
}
