/* SPDX-License-Identifier: BSD-3-Clause */
/* Goals, and the steps towards them. */
#include "controlplane/legacy/rebalancer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const struct state_machine_kind rebalancer_kind = {
	.name = "rebalancer",
	.state_count = REBALANCER_STATE_COUNT,
	.state_names = { "idle", "settling", "moving" },
	.allowed = {
		[REBALANCER_IDLE] = STATE_MACHINE_TO(REBALANCER_SETTLING),
		[REBALANCER_SETTLING] = STATE_MACHINE_TO(REBALANCER_MOVING) |
					STATE_MACHINE_TO(REBALANCER_IDLE),
		[REBALANCER_MOVING] = STATE_MACHINE_TO(REBALANCER_SETTLING) |
				      STATE_MACHINE_TO(REBALANCER_IDLE),
	},
};

static bool is_in(const struct rebalancer *rebalancer, enum rebalancer_state state)
{
	return rebalancer->machine.state == state;
}

static void move_to(struct rebalancer *rebalancer, enum rebalancer_state state)
{
	if (!is_in(rebalancer, state))
		state_machine_move(&rebalancer->machine, state, rebalancer);
}

void rebalancer_init(struct rebalancer *rebalancer, struct importer *importer)
{
	memset(rebalancer, 0, sizeof(*rebalancer));
	state_machine_init(&rebalancer->machine, &rebalancer_kind, REBALANCER_IDLE);
	rebalancer->importer = importer;
}

/* ---- the view ---- */

static int compare_ids(const void *a, const void *b)
{
	const struct rebalancer_member *left = a;
	const struct rebalancer_member *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

static const struct rebalancer_member *find_member(const struct rebalancer_view *view, uint64_t id)
{
	const struct rebalancer_member key = { .id = id };

	return bsearch(&key, view->members, view->member_count, sizeof(key), compare_ids);
}

uint32_t rebalancer_list_members(const struct membership *membership, bool has_surpluses,
				 struct rebalancer_member *members)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_living_at(membership, i);

		if (!member || count == NODE_COUNT_MAX)
			continue;
		members[count++] = (struct rebalancer_member){
			.id = member->node.id,
			.weight = member->node.weight,
			.memory_mb = member->node.memory_mb,
			.is_leaving = member->node.state == NODE_LEAVING,
			.is_suspect = member_state(member) == MEMBER_SUSPECT,
			.importing = &member->node.importing_partitions,
			.migrating = &member->node.migrating_partitions,
			.surplus = has_surpluses ? member->node.balance.surplus : 0,
		};
	}
	qsort(members, count, sizeof(*members), compare_ids);
	return count;
}

/* What decides about a plan, whatever the members' order; the number of a goal. */
static uint64_t number_of_members(const struct rebalancer_view *view)
{
	uint64_t sum = 0, movable = 0;
	struct prng mix;

	for (uint32_t i = 0; i < view->member_count; i++) {
		const struct rebalancer_member *member = &view->members[i];

		prng_init(&mix, member->id + prng_next(&(struct prng){
						     (uint64_t)member->memory_mb << 32 |
						     (member->weight * 2u + member->is_leaving) }));
		sum += prng_next(&mix);
	}
	for (uint32_t p = 0; p < view->map->partition_count; p++)
		movable += find_member(view, partition_map_owner(view->map, p)) != NULL;
	prng_init(&mix, sum + movable);
	return prng_next(&mix) | 1;
}

static int plan_by_count(const struct rebalancer_view *view, bool keeps_surpluses,
			 struct rebalance_plan *plan)
{
	struct rebalance_member members[NODE_COUNT_MAX];

	if (view->member_count > NODE_COUNT_MAX)
		return -EINVAL;
	for (uint32_t i = 0; i < view->member_count; i++)
		members[i] = (struct rebalance_member){
			.id = view->members[i].id,
			.weight = view->members[i].is_leaving ? 0 : view->members[i].weight,
			.memory_mb = view->members[i].memory_mb,
			.surplus = keeps_surpluses ? view->members[i].surplus : 0,
		};
	return count_plan_make(plan, view->map, members, view->member_count);
}

int rebalancer_plan(const struct rebalancer_view *view, struct rebalance_plan *plan)
{
	return plan_by_count(view, false, plan);
}

void rebalancer_plan_leave(const struct membership *membership, const struct partition_map *map,
			   uint64_t leaver, struct rebalance_plan *plan)
{
	struct rebalancer_member members[NODE_COUNT_MAX];
	const struct rebalancer_view view = { .map = map,
					      .members = members,
					      .member_count = rebalancer_list_members(
						      membership, true, members) };

	for (uint32_t i = 0; i < view.member_count; i++)
		members[i].is_leaving |= members[i].id == leaver;
	plan_by_count(&view, true, plan);
}

/* ---- the goal ---- */

static void keep_moves(struct rebalance_plan *plan,
		       bool (*is_kept)(const struct rebalancer *rebalancer,
				       const struct rebalancer_view *view,
				       const struct rebalance_move *move),
		       const struct rebalancer *rebalancer, const struct rebalancer_view *view)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < plan->move_count; i++) {
		if (is_kept(rebalancer, view, &plan->moves[i]))
			plan->moves[kept++] = plan->moves[i];
	}
	plan->move_count = kept;
}

static bool is_of_goal(const struct rebalancer *rebalancer, const struct rebalancer_view *view,
		       const struct rebalance_move *move)
{
	if (find_member(view, move->from)->is_leaving)
		return true;
	return (view->is_auto || rebalancer->is_asked) &&
	       !partition_set_has(&rebalancer->importer->set_aside, move->partition);
}

static void make_goal(struct rebalancer *rebalancer, const struct rebalancer_view *view)
{
	/* also when asked: a node that the request has not reached must make the same plan */
	plan_by_count(view, true, &rebalancer->plan);
	keep_moves(&rebalancer->plan, is_of_goal, rebalancer, view);
}

static bool has_move(const struct rebalance_plan *plan, uint32_t partition, uint64_t to)
{
	uint32_t low = 0, high = plan->move_count;

	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (plan->moves[middle].partition < partition)
			low = middle + 1;
		else
			high = middle;
	}
	return low < plan->move_count && plan->moves[low].partition == partition &&
	       (to == 0 || plan->moves[low].to == to);
}

/* Whether 'member' takes or gives something that the goal does not want. What has arrived, or left, is not on
 * its way any more.
 */
static bool moves_otherwise(const struct rebalancer *rebalancer, const struct rebalancer_view *view,
			    const struct rebalancer_member *member)
{
	for (uint32_t p = 0; p < view->map->partition_count; p++) {
		bool is_owner = partition_map_owner(view->map, p) == member->id;

		if (!is_owner && partition_set_has(member->importing, p) &&
		    !has_move(&rebalancer->plan, p, member->id))
			return true;
		if (is_owner && partition_set_has(member->migrating, p) &&
		    !has_move(&rebalancer->plan, p, 0))
			return true;
	}
	return false;
}

/* Whether something is on its way by hand, or for an older goal. */
static bool has_other_moves(const struct rebalancer *rebalancer, const struct rebalancer_view *view)
{
	for (uint32_t i = 0; i < view->member_count; i++) {
		const struct rebalancer_member *member = &view->members[i];

		if ((!partition_set_is_empty(member->importing) ||
		     !partition_set_is_empty(member->migrating)) &&
		    moves_otherwise(rebalancer, view, member))
			return true;
	}
	return false;
}

static void settle(struct rebalancer *rebalancer, uint64_t now_ms, uint32_t wait_ms)
{
	move_to(rebalancer, REBALANCER_SETTLING);
	rebalancer->settled_at_ms = now_ms + wait_ms;
	rebalancer->is_abandoned = false;
	rebalancer->plan.move_count = 0;
	importer_reset(rebalancer->importer);
}

void rebalancer_ask(struct rebalancer *rebalancer, uint64_t now_ms)
{
	rebalancer->is_asked = true;
	settle(rebalancer, now_ms, 0);
}

void rebalancer_deposed(struct rebalancer *rebalancer)
{
	rebalancer->members = 0;
}

static void rest(struct rebalancer *rebalancer)
{
	move_to(rebalancer, REBALANCER_IDLE);
	rebalancer->is_asked = false;
	rebalancer->plan.move_count = 0;
}

static bool is_anyone_leaving(const struct rebalancer_view *view)
{
	for (uint32_t i = 0; i < view->member_count; i++) {
		if (view->members[i].is_leaving)
			return true;
	}
	return false;
}

static bool has_goal(const struct rebalancer *rebalancer, const struct rebalancer_view *view)
{
	return view->is_auto || rebalancer->is_asked || is_anyone_leaving(view);
}

static void watch_members(struct rebalancer *rebalancer, uint64_t now_ms,
			  const struct rebalancer_view *view)
{
	uint64_t members = number_of_members(view);
	bool is_news = members != rebalancer->members;

	rebalancer->members = members;
	if (!has_goal(rebalancer, view)) {
		rest(rebalancer);
	} else if (is_news) {
		settle(rebalancer, now_ms, REBALANCER_SETTLE_MS);
	} else if (is_in(rebalancer, REBALANCER_IDLE) && is_anyone_leaving(view)) {
		/* whatever else happens, a node that leaves is emptied */
		make_goal(rebalancer, view);
		if (rebalancer->plan.move_count > 0)
			settle(rebalancer, now_ms, REBALANCER_SETTLE_MS);
	}
}

/* ---- orders ---- */

/* Whether an import that has failed will be ordered again: it was not set aside, or its owner cannot leave without it. */
static bool will_be_repeated(const struct rebalancer *rebalancer,
			     const struct rebalancer_view *view, uint32_t partition)
{
	const struct rebalancer_member *owner =
		find_member(view, partition_map_owner(view->map, partition));

	return !partition_set_has(&rebalancer->importer->set_aside, partition) ||
	       (owner && owner->is_leaving);
}

/* What became of the orders that were given out. */
static void watch_orders(struct rebalancer *rebalancer, uint64_t now_ms,
			 const struct rebalancer_view *view)
{
	for (uint32_t p = partition_set_next(&rebalancer->importer->ordered, 0);
	     p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&rebalancer->importer->ordered, p + 1)) {
		if (partition_map_owner(view->map, p) == view->self)
			importer_note_end(rebalancer->importer, now_ms, p, IMPORTER_ARRIVED);
		else if (!partition_set_has(view->running, p))
			importer_note_end(rebalancer->importer, now_ms, p,
					  will_be_repeated(rebalancer, view, p)
						  ? IMPORTER_FAILED
						  : IMPORTER_NEEDLESS);
	}
}

static bool is_for_now(const struct rebalancer *rebalancer, const struct rebalancer_view *view,
		       const struct rebalance_move *move)
{
	(void)rebalancer;
	return move->to == view->self && !find_member(view, move->from)->is_suspect;
}

static uint32_t give_orders(struct rebalancer *rebalancer, uint64_t now_ms,
			    const struct rebalancer_view *view, uint32_t *orders)
{
	struct rebalance_plan mine = rebalancer->plan;

	keep_moves(&mine, is_for_now, rebalancer, view);
	return importer_order(rebalancer->importer, now_ms, &mine, view->running,
			      view->parallel_max, orders);
}

/* Whether something of the goal is this node's to do, on its way, or cannot be left as it is. */
static bool is_going_on(const struct rebalancer *rebalancer, const struct rebalancer_view *view)
{
	for (uint32_t i = 0; i < rebalancer->plan.move_count; i++) {
		const struct rebalance_move *move = &rebalancer->plan.moves[i];

		if (move->to == view->self || find_member(view, move->from)->is_leaving ||
		    partition_set_has(find_member(view, move->to)->importing, move->partition))
			return true;
	}
	return false;
}

/* Else a goal that others do not share would last for ever, and undo what the operator moves by hand later. */
static bool is_abandoned(struct rebalancer *rebalancer, uint64_t now_ms,
			 const struct rebalancer_view *view)
{
	if (!is_in(rebalancer, REBALANCER_MOVING) || is_going_on(rebalancer, view))
		rebalancer->going_on_ms = now_ms;
	rebalancer->is_abandoned = now_ms - rebalancer->going_on_ms >= REBALANCER_PATIENCE_MS;
	return rebalancer->is_abandoned;
}

/* ---- steps ---- */

/* Members that are asked give up their surpluses, and that news takes a moment. */
static bool is_settled(const struct rebalancer *rebalancer, uint64_t now_ms,
		       const struct rebalancer_view *view)
{
	for (uint32_t i = 0; rebalancer->is_asked && i < view->member_count; i++) {
		if (view->members[i].surplus != 0)
			return now_ms >= rebalancer->settled_at_ms + REBALANCER_SETTLE_MS;
	}
	return now_ms >= rebalancer->settled_at_ms;
}

uint32_t rebalancer_step(struct rebalancer *rebalancer, uint64_t now_ms,
			 const struct rebalancer_view *view, uint32_t *orders)
{
	watch_orders(rebalancer, now_ms, view);
	if (!view->is_able) {
		/* The others may go without this node meanwhile: that it is back is news to them, and to itself. */
		rebalancer->members = 0;
		return 0;
	}
	watch_members(rebalancer, now_ms, view);
	if (is_in(rebalancer, REBALANCER_IDLE))
		return 0;
	make_goal(rebalancer, view);
	if (is_in(rebalancer, REBALANCER_SETTLING) &&
	    (!is_settled(rebalancer, now_ms, view) || has_other_moves(rebalancer, view))) {
		rebalancer->plan.move_count = 0;
		return 0;
	}
	if (rebalancer->plan.move_count == 0 || is_abandoned(rebalancer, now_ms, view)) {
		rest(rebalancer);
		return 0;
	}
	move_to(rebalancer, REBALANCER_MOVING);
	return give_orders(rebalancer, now_ms, view, orders);
}

/* ---- what is known ---- */

uint64_t rebalancer_goal(const struct rebalancer *rebalancer)
{
	return rebalancer->members | 1;
}

uint32_t rebalancer_moves_left(const struct rebalancer *rebalancer)
{
	return is_in(rebalancer, REBALANCER_MOVING) ? rebalancer->plan.move_count : 0;
}

bool rebalancer_has_move(const struct rebalancer *rebalancer, uint32_t partition, uint64_t to)
{
	return is_in(rebalancer, REBALANCER_MOVING) && has_move(&rebalancer->plan, partition, to);
}
