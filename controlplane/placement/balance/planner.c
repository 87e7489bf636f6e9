/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches the members and the table, chooses the facts for a plan, and enters it. */
#include "controlplane/placement/balance/planner.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/placement/balance/balance_obstacle.h"
#include "controlplane/placement/balance/plan_homes.h"
#include "controlplane/placement/contract.h"
#include "dataplane/wire/wire_format.h"
#include "storage/base/prng.h"

/* So long after the last move, the room that members announce is current. */
#define CALM_MS 2500u
#define TEND_MS 500u
/* Each member has announced its room again after so long. */
#define ANNOUNCE_MS 1500u
/* Members are being emptied if together they lose this share of what one of them holds, between two looks. */
#define EMPTIED_SHARE 16u
/* A new leader has heard the sizes of all partitions after so long. */
#define LEARN_MS ((LOAD_IDLE_ROW_S + 1) * UINT64_C(1000))
/* A plan by load ends when nothing of it is under way for so long. */
#define PATIENCE_MS 5000u

static const struct membership *members_of(const struct planner *planner)
{
	return cluster_members(planner->cluster);
}

static const struct cluster_table *owners_of(const struct planner *planner)
{
	return cluster_owners(planner->cluster);
}

/* ---- what every member watches ---- */

static uint32_t count_movable(const struct planner *planner)
{
	const struct cluster_table *owners = owners_of(planner);
	uint32_t count = 0;

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		const struct member *owner =
			membership_find(members_of(planner), cluster_table_owner(owners, p));

		count += member_is_present(owner);
	}
	return count;
}

/* A plan during a wait gives nobody its share, so the end of the wait counts as a change of the
 * members. If a suspicion has ended it, that counts only once it is decided. Otherwise the plan
 * would give a share to a member that has crashed.
 */
static void watch_wait(struct planner *planner)
{
	const uint64_t id = placement_awaited(planner->cluster);

	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (id == 0 && member && !member_answers(planner->cluster, member))
			return;
	}
	planner->is_waiting = id != 0 && !member_stays(membership_find(members_of(planner), id));
}

/* A dead member's partitions count once they have living owners. */
static void watch(struct planner *planner, uint64_t now_ms)
{
	uint64_t index = cluster_raft(planner->cluster)->saved.base.index;
	uint64_t instances = planner->is_waiting, members;

	if (index != planner->table_index)
		planner->calm_since_ms = now_ms;
	planner->table_index = index;
	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (member)
			instances += prng_digest(
				prng_digest(member->node.id, member->node.generation),
				512u * member_is_sick(member) +
					256u * cluster_gives_way(planner->cluster, member) +
					2 * member->node.state +
					cluster_is_planned_with(planner->cluster, member));
	}
	if (instances == planner->instances &&
	    cluster_table_map_version(owners_of(planner)) == planner->map_stamp)
		return;
	planner->instances = instances;
	planner->map_stamp = cluster_table_map_version(owners_of(planner));
	members = prng_digest(instances, count_movable(planner));
	if (members != planner->members)
		planner->members_since_ms = now_ms;
	planner->members = members;
}

/* Whether this node has just created the cluster, and further nodes may be starting with it. */
static bool is_gathering(const struct planner *planner)
{
	const uint32_t expected = cluster_config_of(planner->cluster)->expected;

	return cluster_intent(planner->cluster)->is_founder && !planner->has_settled &&
	       (expected == 0 || membership_live_count(members_of(planner)) < expected);
}

static bool have_members_changed(const struct planner *planner)
{
	return planner->members != placement_plan(planner->cluster)->members;
}

/* A plan cannot take a moving partition home, and would give the returning node another one. */
static bool has_open_detour(const struct cluster *cluster)
{
	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		const struct partition_goal *goal = placement_goal(cluster, p);

		if (goal && goal->is_detour)
			return true;
	}
	return false;
}

/* Decides how long the plan for a change of the members waits for further news. It waits only if
 * there is a sign of them: a member is away, not yet in the table or restoring, or several are stopping. It also
 * waits after a member was silent or sick, which may flap, and needs a second to judge its health.
 */
static void choose_wait(struct planner *planner, uint64_t now_ms)
{
	const struct cluster *cluster = planner->cluster;
	bool is_missing = false, has_fault = false;
	uint32_t stopping_count = 0;

	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_at(members_of(planner), i);

		if (!member || !member_may_serve_again(member))
			continue;
		is_missing |= !member_answers(cluster, member) ||
			      !cluster_is_planned_with(cluster, member);
		is_missing |= member->node.health.troubles & NODE_TROUBLE_RESTORING;
		has_fault |= !member_has_left(member) &&
			     (member_is_troubled(member) || cluster_gives_way(cluster, member));
		stopping_count += member_is_leaving(member) && member->node.is_returning;
	}
	/* A stop that this node has not seen begin may be that of the whole cluster, known from a file. */
	planner->has_seen_no_stop |= stopping_count == 0;
	is_missing |= !planner->has_seen_no_stop;
	if (!is_missing && now_ms >= planner->members_since_ms + PLANNER_SETTLE_MS) {
		planner->has_settled = true;
		planner->follows_fault = false;
	}
	planner->follows_fault |= has_fault;
	if (is_missing || planner->follows_fault || stopping_count > 1 || is_gathering(planner) ||
	    (have_members_changed(planner) && has_open_detour(cluster)))
		planner->wait_ms = PLANNER_SETTLE_MS;
	else
		planner->wait_ms = stopping_count > 0 ? CLUSTER_STOP_NEWS_MS : 0;
}

/* The members should all have the same setting, and cluster check says so if they do not. */
static bool rebalances_by_itself(const struct planner *planner)
{
	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (member &&
		    member->node.health.settings.rebalancing == NODE_REBALANCING_AUTOMATIC)
			return true;
	}
	return false;
}

bool planner_is_settling(const struct planner *planner)
{
	return placement_is_plan_pending(planner->cluster) ||
	       (have_members_changed(planner) &&
		(rebalances_by_itself(planner) || resize_find_leaving(members_of(planner))));
}

/* The leader may see other members than this node does, so the pause has an end. */
bool planner_wants_pause(const struct planner *planner, uint64_t now_ms)
{
	const struct table_plan *plan = placement_plan(planner->cluster);

	return plan->next != 0 || (have_members_changed(planner) &&
				   now_ms < planner->members_since_ms + 2 * PLANNER_SETTLE_MS);
}

/* ---- what is under way ---- */

struct traffic {
	struct partition_set moving; /* to another owner, or to a new backup */
	bool has_planned_move;
	bool has_other_move; /* by hand, or of an earlier plan */
};

/* A member's marks may lag behind the table, so those of a move that has ended do not count. */
static void add_traffic(const struct planner *planner, const struct node *node,
			struct traffic *traffic)
{
	struct partition_set marks;

	for (uint32_t w = 0; w < PARTITION_SET_WORD_COUNT; w++)
		marks.words[w] = node->importing_partitions.words[w] |
				 node->migrating_partitions.words[w] |
				 node->syncing_partitions.words[w];
	for (uint32_t p = partition_set_next(&marks, 0); p < owners_of(planner)->partition_count;
	     p = partition_set_next(&marks, p + 1)) {
		bool is_owner = cluster_table_owner(owners_of(planner), p) == node->id;
		uint64_t next = placement_next_owner(planner->cluster, p);

		if (is_owner ? node_is_migrating(node, p) : node_is_importing(node, p)) {
			bool is_planned = is_owner ? next != 0 : next == node->id;

			traffic->has_planned_move |= is_planned;
			traffic->has_other_move |= !is_planned;
			partition_set_add(&traffic->moving, p);
		} else if (partition_set_has(&node->syncing_partitions, p) &&
			   placement_goal(planner->cluster, p)) {
			partition_set_add(&traffic->moving, p);
		}
	}
}

static struct traffic find_traffic(const struct planner *planner)
{
	struct traffic traffic = { 0 };

	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (member)
			add_traffic(planner, &member->node, &traffic);
	}
	return traffic;
}

static uint32_t count_moves_left(const struct planner *planner)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < owners_of(planner)->partition_count; p++)
		count += placement_next_owner(planner->cluster, p) != 0;
	return count;
}

/* ---- plans by count ---- */

/* PLAN_NO_HOLDERS: the goal is of no use any more. */
static struct plan_holders find_aimed(const struct plan_facts *facts,
				      const struct partition_goal *goal)
{
	struct plan_holders aimed = PLAN_NO_HOLDERS;

	for (uint32_t i = 0; goal && i < facts->copies && goal->nodes[i] != 0; i++) {
		aimed.members[i] = plan_find_member(facts, goal->nodes[i]);
		if (aimed.members[i] == PLAN_NOBODY || facts->members[aimed.members[i]].is_leaving)
			return PLAN_NO_HOLDERS;
	}
	return aimed;
}

/* What is under way goes on. With 'keeps_goals', so does what has not begun. */
static void add_goals(const struct planner *planner, const struct traffic *traffic,
		      bool keeps_goals, struct plan_facts *facts)
{
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const struct partition_goal *goal = placement_goal(planner->cluster, p);
		struct plan_partition *partition = &facts->partitions[p];
		bool is_moving = partition_set_has(&traffic->moving, p);

		if (is_moving || keeps_goals)
			partition->aimed = find_aimed(facts, goal);
		partition->is_pinned =
			is_moving && (!goal || partition->aimed.members[0] != PLAN_NOBODY);
	}
}

/* A member with cluster.auto_rebalance: off takes partitions only when it is asked, or from a member that leaves. */
static void spare_unwilling(const struct planner *planner, struct plan *plan)
{
	for (uint32_t i = 0; i < plan->owners.move_count; i++) {
		const struct rebalance_move *move = &plan->owners.moves[i];
		const struct node *from = &membership_find(members_of(planner), move->from)->node;
		const struct node *to = &membership_find(members_of(planner), move->to)->node;

		if (from->state == NODE_ACTIVE &&
		    to->health.settings.rebalancing == NODE_REBALANCING_ASKED)
			plan->goals[move->partition] = (struct partition_goal){ 0 };
	}
}

/* Returns the goal in which the owner changes places with a backup that it reaches, or an empty one. 'gives_way' is by member. */
static struct partition_goal change_places(const struct planner *planner,
					   const struct plan_facts *facts, const bool *gives_way,
					   const uint16_t *holders)
{
	const uint64_t owner = facts->members[holders[0]].id;
	struct partition_goal goal = { .nodes = { owner } };

	for (uint32_t i = 1; i < COPY_COUNT_MAX && holders[i] != PLAN_NOBODY; i++) {
		const struct plan_member *backup = &facts->members[holders[i]];

		goal.nodes[i] = backup->id;
		if (goal.moves_owner || backup->weight == 0 || gives_way[holders[i]] ||
		    !nodes_are_linked(&membership_find(members_of(planner), owner)->node,
				      &membership_find(members_of(planner), backup->id)->node))
			continue;
		goal.nodes[0] = backup->id;
		goal.nodes[i] = owner;
		goal.moves_owner = true;
	}
	return goal.moves_owner ? goal : (struct partition_goal){ 0 };
}

/* A member that gives way at a broken link passes its partitions to their backups, which copies nothing. It takes partitions only from a member
 * that leaves. Returns whether the plan has changed.
 */
static bool avoid_broken_links(const struct planner *planner, struct placement_draft *draft)
{
	const struct plan_facts *facts = &draft->facts;
	bool gives_way[NODE_COUNT_MAX] = { false }, has_changed = false;

	for (uint32_t i = 0; i < facts->member_count; i++)
		gives_way[i] =
			cluster_gives_way(planner->cluster, membership_find(members_of(planner),
									    facts->members[i].id));
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const uint16_t *now = facts->partitions[p].now.members;
		const uint16_t next = draft->plan.holders[p].members[0];

		if (now[0] == PLAN_NOBODY || facts->members[now[0]].is_leaving)
			continue;
		if (gives_way[now[0]])
			draft->plan.goals[p] = change_places(planner, facts, gives_way, now);
		else if (next != PLAN_NOBODY && gives_way[next])
			draft->plan.goals[p] = (struct partition_goal){ 0 };
		else
			continue;
		has_changed = true;
	}
	return has_changed;
}

static uint32_t count_changes(const struct planner *planner, const struct plan *plan)
{
	const struct cluster_table *table = cluster_table_of(planner->cluster);
	uint32_t count = 0;

	for (uint32_t p = 0; p < table->partition_count; p++)
		count += placement_is_new_goal(planner->cluster, p, &plan->goals[p]);
	return count;
}

static void enter(const struct planner *planner, const struct table_plan *head,
		  const struct plan *plan, const char *reason)
{
	uint32_t changes = count_changes(planner, plan);
	uint32_t number = placement_enter_plan(planner->cluster, head, plan->goals);

	if (changes > 0)
		log_info(planner->log, "rebalance", "has a new plan",
			 "plan=%u owners=%u copies=%u reason=\"%s\"", number,
			 plan->owners.move_count, plan->copy_count, reason);
}

/* Whether every member takes its share by itself. None may be too full either, or partitions would
 * go back and forth as the amount of data swings.
 */
static bool may_keep_even(const struct planner *planner)
{
	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (member &&
		    member->node.health.settings.rebalancing != NODE_REBALANCING_AUTOMATIC)
			return false;
	}
	return planner->relieve_at_ms == 0;
}

/* The members have changed, or somebody has asked. */
static void plan_shares(struct planner *planner, const struct traffic *traffic,
			struct placement_draft *draft)
{
	const struct table_plan *last = placement_plan(planner->cluster);
	bool is_asked = last->requests != last->answered ||
			(last->is_asked && (last->next != 0 || count_moves_left(planner) > 0));
	struct table_plan head = { .members = planner->members,
				   .requests = last->requests,
				   .answered = last->requests,
				   .is_asked = is_asked };
	struct plan_facts *facts = &draft->facts;
	const char *reason = is_asked ? "a request" : "the members have changed";

	facts->fixes_owners = !is_asked && !rebalances_by_itself(planner);
	facts->keeps_shares = head.is_shifted =
		last->is_shifted && placement_balances_load(planner->cluster);
	head.keeps_even = !head.is_shifted && may_keep_even(planner);
	facts->relieves = facts->relieves_owners = last->requests != last->answered;
	add_goals(planner, traffic, facts->keeps_shares, facts);
	plan_homes_aim(planner->cluster, !facts->fixes_owners, facts);
	if (plan_make(&draft->plan, facts) == -ENOMEM)
		return;
	if (!is_asked && !facts->fixes_owners)
		spare_unwilling(planner, &draft->plan);
	if (avoid_broken_links(planner, draft))
		reason = "a link is broken";
	plan_homes_bridge(planner->cluster, draft);
	enter(planner, &head, &draft->plan, reason);
}

/* In a burst of writes, the first member that says it is full is no fuller than the others, which have not spoken yet. */
static bool is_newly_full(struct planner *planner, const struct plan_facts *facts, uint64_t now_ms)
{
	if (plan_find_outlook(facts, NULL).fill <= PLAN_FILL_HIGH)
		planner->relieve_at_ms = 0;
	else if (planner->relieve_at_ms == 0)
		planner->relieve_at_ms = now_ms + ANNOUNCE_MS;
	return now_ms < planner->relieve_at_ms;
}

/* Likewise after a flush: the first member that says it is empty is no emptier than the others. */
static bool is_newly_emptied(struct planner *planner, const struct plan_facts *facts,
			     uint64_t now_ms)
{
	uint64_t before = planner->used_bytes;

	planner->used_bytes = 0;
	for (uint32_t i = 0; i < facts->member_count; i++)
		planner->used_bytes += facts->members[i].used;
	if (planner->used_bytes + before / MAX(facts->member_count, 1) / EMPTIED_SHARE < before)
		planner->emptied_until_ms = now_ms + CALM_MS;
	return now_ms < planner->emptied_until_ms;
}

/* Members announce their room in turn, so the announcements can be compared only while the amount of data is steady. */
static bool is_fill_steady(struct planner *planner, const struct plan_facts *facts, uint64_t now_ms)
{
	bool is_filling = is_newly_full(planner, facts, now_ms);
	bool is_emptying = is_newly_emptied(planner, facts, now_ms);

	return !is_filling && !is_emptying && !restore_notice_holds(planner->cluster);
}

/* A restore may have had the copies placed by the sizes that they will have: see restore_room.h. */
static void pin_complete_partitions(struct plan_facts *facts)
{
	for (uint32_t p = 0; p < facts->partition_count; p++)
		facts->partitions[p].is_pinned |=
			facts->partitions[p].now.members[facts->copies - 1] != PLAN_NOBODY;
}

/* A plan cannot choose the owners of partitions that are moving, failing over or away from home.
 * So the shares may be uneven afterwards. They are corrected when no partition is moving, and no
 * member of the plan is in trouble.
 */
static bool may_even_owners(const struct planner *planner, const struct traffic *traffic,
			    const struct plan_facts *facts)
{
	for (uint32_t i = 0; i < facts->member_count; i++) {
		const struct member *member =
			membership_find(members_of(planner), facts->members[i].id);

		if (member_is_troubled(member) || cluster_gives_way(planner->cluster, member))
			return false;
	}
	return placement_plan(planner->cluster)->keeps_even && !traffic->has_other_move &&
	       count_moves_left(planner) == 0;
}

/* The table is calm, or the number of copies has changed. */
static void tend(const struct planner *planner, const struct traffic *traffic, bool is_calm,
		 struct placement_draft *draft)
{
	struct table_plan head = *placement_plan(planner->cluster);
	struct plan_facts *facts = &draft->facts;
	const char *reason = "partitions, memory or zones are used unevenly";

	head.is_asked &= count_moves_left(planner) > 0;
	head.keeps_even &= may_keep_even(planner);
	facts->fixes_owners = !is_calm || !may_even_owners(planner, traffic, facts);
	facts->keeps_shares = head.is_shifted;
	facts->relieves = is_calm;
	facts->relieves_owners =
		rebalances_by_itself(planner) || placement_balances_load(planner->cluster);
	add_goals(planner, traffic, true, facts);
	plan_homes_aim(planner->cluster, head.is_asked || rebalances_by_itself(planner), facts);
	if (restore_notice_holds(planner->cluster) && !resize_find_leaving(members_of(planner)))
		pin_complete_partitions(facts);
	if (plan_make(&draft->plan, facts) == -ENOMEM)
		return;
	if (avoid_broken_links(planner, draft))
		reason = "a link is broken";
	plan_homes_bridge(planner->cluster, draft);
	if (count_changes(planner, &draft->plan) > 0)
		enter(planner, &head, &draft->plan, reason);
}

/* Whether the table or a member's record or state has changed since the last look. */
static bool has_news(struct planner *planner)
{
	uint64_t seen = prng_digest(planner->table_index, planner->members),
		 before = planner->tended;

	for (uint32_t i = 0; i < membership_index_end(members_of(planner)); i++) {
		const struct member *member = membership_living_at(members_of(planner), i);

		if (member)
			seen = prng_digest(seen, 2 * member->node.record_version +
							 member_is_troubled(member));
	}
	planner->tended = seen;
	return seen != before;
}

/* Shares wait for moves by hand. A member that leaves is emptied meanwhile all the same. */
static void plan_by_count(struct planner *planner, uint64_t now_ms)
{
	const struct table_plan *last = placement_plan(planner->cluster);
	uint32_t copies = 1 + cluster_backups_wanted(planner->cluster);
	bool is_settled = now_ms >= planner->members_since_ms + PLANNER_SETTLE_MS;
	bool is_known = now_ms >= planner->members_since_ms + planner->wait_ms;
	bool is_calm = now_ms >= planner->calm_since_ms + CALM_MS;
	bool shares_are_due = last->requests != last->answered || last->next != 0 ||
			      (have_members_changed(planner) && is_known);
	bool tending_is_due = is_settled && now_ms >= planner->tend_at_ms &&
			      (is_calm || copies != planner->copies) && has_news(planner);
	struct placement_draft *draft;
	struct traffic traffic;

	if (!shares_are_due && !tending_is_due)
		return;
	traffic = find_traffic(planner);
	shares_are_due &= !traffic.has_other_move;
	draft = shares_are_due || tending_is_due ? placement_begin_draft(planner->cluster, copies)
						 : NULL;
	if (!draft)
		return;
	is_calm &= is_fill_steady(planner, &draft->facts, now_ms);
	if (shares_are_due)
		plan_shares(planner, &traffic, draft);
	else
		tend(planner, &traffic, is_calm, draft);
	if (!is_calm)
		planner->tended = 0;
	planner->tend_at_ms = MAX(planner->tend_at_ms, now_ms + TEND_MS);
	planner->copies = copies;
	free(draft);
}

/* ---- plans by load ---- */

/* Why the plan has to end now; NULL: it goes on. */
static const char *find_obstacle(struct planner *planner, uint64_t now_ms)
{
	if (find_traffic(planner).has_planned_move)
		planner->going_on_ms = now_ms;
	if (have_members_changed(planner))
		return "the members have changed";
	if (now_ms >= MAX(planner->going_on_ms, planner->calm_since_ms) + PATIENCE_MS)
		return "moves have failed or were cancelled";
	return balance_find_obstacle(planner->cluster);
}

static void watch_plan_by_load(struct planner *planner, uint64_t now_ms)
{
	struct table_plan head = *placement_plan(planner->cluster);
	uint32_t left = count_moves_left(planner);
	const char *obstacle = left > 0 ? find_obstacle(planner, now_ms) : NULL;

	if (obstacle)
		log_info(planner->log, "balance", "ends its plan early",
			 "plan=%u moves_left=%u reason=\"%s\"", head.number, left, obstacle);
	else if (left == 0)
		log_info(planner->log, "balance", "has carried out its plan", "plan=%u",
			 head.number);
	else
		return;
	head.is_by_load = head.is_asked = false;
	placement_enter_plan(planner->cluster, &head, NULL);
}

void planner_run(struct planner *planner, uint64_t now_ms)
{
	/* A request ends a wait, and must not be answered as if that went on. */
	placement_watch_absence(planner->cluster);
	watch_wait(planner);
	watch(planner, now_ms);
	choose_wait(planner, now_ms);
	if (cluster_raft(planner->cluster)->role != RAFT_LEADER)
		planner->tend_at_ms = now_ms + LEARN_MS;
	if (!placement_may_plan(planner->cluster))
		return;
	if (placement_plan(planner->cluster)->is_by_load)
		watch_plan_by_load(planner, now_ms);
	else
		plan_by_count(planner, now_ms);
}
