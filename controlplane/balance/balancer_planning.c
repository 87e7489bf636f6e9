/* SPDX-License-Identifier: BSD-3-Clause */
/* What the planner does: it judges the load every second, and sees a plan to its end. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/balance/balance_obstacle.h"
#include "controlplane/balance/balancer_state.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/resize.h"
#include "dataplane/wire/wire_partition.h"

/* An operator's plan is for the load of so many seconds. A key is named when it has been the cause for longer, so one burst is not. */
#define RECENT_S 5u
/* By then the rebalance that follows a change of the members has begun. */
#define RECENT_S_MIN 3u
/* A plan ends when nothing of it is under way for so long. Each move is begun once. */
#define PATIENCE_MS 5000u
/* Plans that are not carried out take time too, so only so many are made in cluster.balance_ms. */
#define JUDGEMENTS_PER_WINDOW 5u

#define TEXT_UNKNOWN "not all members have reported their load yet"

void planning_begin(struct balancer *balancer)
{
	struct planning *planning = balancer->planning = malloc(sizeof(*planning));
	uint32_t count = balancer->partition_count;

	if (!planning)
		return;
	*planning = (struct planning){
		.table = load_table_create(count),
		.recent = load_window_create(count, RECENT_S),
		.calm = load_window_create(count,
					   howmany(balancer->options.settings.lasting_ms, 1000)),
		.facts = malloc(sizeof(struct balance_case)),
		.state = TEXT_UNKNOWN,
	};
	if (!planning->table || !planning->recent || !planning->calm || !planning->facts)
		planning_end(balancer);
}

void planning_end(struct balancer *balancer)
{
	struct planning *planning = balancer->planning;

	if (!planning)
		return;
	free(planning->table);
	free(planning->recent);
	free(planning->calm);
	free(planning->facts);
	free(planning);
	balancer->planning = NULL;
}

/* ---- the facts ---- */

const struct load_row *balancer_load(const struct balancer *balancer, uint32_t partition)
{
	return balancer->planning ? load_table_row(balancer->planning->table,
						   balancer_now(balancer), partition)
				  : NULL;
}

static void sample(const struct balancer *balancer)
{
	uint64_t lives = membership_lives(balancer->members);
	struct planning *planning = balancer->planning;
	double loads[PARTITION_COUNT_MAX];

	/* a join or a move can be over between two looks */
	if (lives != planning->sampled_lives)
		planning->recent->seconds = planning->calm->seconds = 0;
	if (balancer->map->stamp != planning->sampled_map)
		planning->calm->seconds = 0;
	planning->sampled_lives = lives;
	planning->sampled_map = balancer->map->stamp;
	for (uint32_t p = 0; p < balancer->partition_count; p++) {
		const struct load_row *row = balancer_load(balancer, p);

		if (!row) {
			planning->recent->seconds = planning->calm->seconds = 0;
			return;
		}
		loads[p] = (double)load_of(row);
	}
	load_window_add(planning->recent, loads);
	load_window_add(planning->calm, loads);
}

/* For a look at the recent load. False: something is not known. */
static bool gather_members(const struct balancer *balancer)
{
	const struct planning *planning = balancer->planning;
	struct balance_case *facts = planning->facts;

	facts->map = balancer->map;
	facts->member_count = resize_list_members(balancer->members, facts->members);
	facts->window = planning->recent;
	facts->must_last = false;
	facts->floor = balancer->options.settings.floor;
	partition_set_clear(&facts->one_key);
	for (uint32_t i = 0; i < facts->member_count; i++) {
		const struct member_load *told = load_table_member(
			planning->table, balancer_now(balancer), facts->members[i].id);
		uint32_t hot;

		if (!told)
			return false;
		facts->members[i].room = told->room;
		hot = wire_partition_of(told->hot_key.bytes, told->hot_key.size,
					balancer->partition_count);
		if (told->hot_key.size > 0 && partition_map_owner(balancer->map, hot) == told->id)
			partition_set_add(&facts->one_key, hot);
	}
	return planning->recent->seconds >= RECENT_S_MIN &&
	       planning->sampled_lives == membership_lives(balancer->members);
}

static void gather_partitions(const struct balancer *balancer, bool is_asked)
{
	for (uint32_t p = 0; p < balancer->partition_count; p++) {
		struct rebalance_partition *partition = &balancer->planning->facts->partitions[p];
		const struct node *backups[BACKUP_COUNT_MAX];
		uint32_t count = cluster_find_backups(balancer->options.cluster, p, backups);

		*partition = (struct rebalance_partition){ .size = load_table_size(
								   balancer->planning->table, p) };
		for (uint32_t i = 0; i < count; i++)
			partition->backups[i] = backups[i]->id;
		if (!is_asked)
			move_ledger_limit(balancer->ledger, balancer_now(balancer), p, partition);
	}
}

/* ---- a plan ---- */

static void tell_moves(struct balancer *balancer)
{
	const struct balance_case *facts = balancer->planning->facts;
	struct load_plan *told = &balancer->planning->told;
	struct load_message message = { .is_plan = true };

	told->serial = ++balancer->serial;
	told->moves_left = facts->plan.move_count;
	told->move_count = MIN(told->moves_left, LOAD_MOVE_MAX);
	for (uint32_t i = 0; i < told->move_count; i++) {
		const struct rebalance_move *move = &facts->plan.moves[i];

		told->moves[i] =
			(struct load_move){ move->partition, move->from, move->to,
					    (uint64_t)llround(facts->loads[move->partition]) };
	}
	message.plan = *told;
	for (uint32_t i = 0; i < membership_index_end(balancer->members); i++) {
		const struct member *member = membership_living_at(balancer->members, i);

		if (member)
			cluster_tell_load(balancer->options.cluster, member->node.id, &message);
	}
}

static void begin_plan(struct balancer *balancer, bool is_asked)
{
	struct planning *planning = balancer->planning;
	const struct balance_case *facts = planning->facts;
	char name[NODE_NAME_SIZE];

	planning->told = (struct load_plan){
		.number = (uint32_t)world_random_u64(balancer->options.world) | 1,
		.is_asked = is_asked,
		.before_percent = (uint32_t)lround(100 * facts->before.level),
		.after_percent = (uint32_t)lround(100 * facts->after.level),
	};
	planning->state = balance_finding_text(BALANCE_MOVES);
	planning->lives = membership_lives(balancer->members);
	planning->going_on_ms = balancer_now(balancer);
	for (uint32_t i = 0; i < facts->plan.move_count; i++)
		partition_set_add(&planning->planned, facts->plan.moves[i].partition);
	log_info(balancer->options.log, "balance",
		 "plans moves: a worker has more than its share of the load",
		 "plan=%u moves=%u node=%s worker=%u load=%.0f busiest_before=%.2f "
		 "busiest_after=%.2f",
		 planning->told.number, facts->plan.move_count,
		 membership_name(balancer->members, facts->before.node, name), facts->before.worker,
		 facts->before.load, facts->before.level, facts->after.level);
	tell_moves(balancer);
}

static void end_plan(struct balancer *balancer, const char *obstacle)
{
	struct planning *planning = balancer->planning;
	struct rebalance_plan *left = &planning->facts->plan;

	if (obstacle)
		log_info(balancer->options.log, "balance", "ends its plan early",
			 "plan=%u moves_left=%u reason=\"%s\"", planning->told.number,
			 left->move_count, obstacle);
	else
		log_info(balancer->options.log, "balance", "has carried out its plan", "plan=%u",
			 planning->told.number);
	left->move_count = 0;
	planning->calm->seconds = 0;
	partition_set_clear(&planning->planned);
	tell_moves(balancer);
}

/* Drops the moves that are over. Whether there were any, or one is under way. */
static bool is_going_on(const struct balancer *balancer, struct rebalance_plan *left)
{
	uint32_t count = left->move_count;
	bool is_under_way = false;

	left->move_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		const struct rebalance_move move = left->moves[i];
		const struct member *target = membership_find(balancer->members, move.to);

		if (partition_map_owner(balancer->map, move.partition) != move.from)
			continue;
		left->moves[left->move_count++] = move;
		is_under_way |= target && member_state(target) == MEMBER_ALIVE &&
				node_is_importing(&target->node, move.partition);
	}
	return is_under_way || left->move_count < count;
}

static void watch_plan(struct balancer *balancer, bool is_new_second)
{
	struct planning *planning = balancer->planning;
	struct rebalance_plan *left = &planning->facts->plan;
	const char *obstacle = balance_find_obstacle(balancer->options.cluster, &planning->planned);

	if (is_going_on(balancer, left))
		planning->going_on_ms = balancer_now(balancer);
	if (left->move_count == 0)
		end_plan(balancer, NULL);
	else if (planning->lives != membership_lives(balancer->members))
		end_plan(balancer, "the members have changed");
	else if (obstacle)
		end_plan(balancer, obstacle);
	else if (balancer_now(balancer) - planning->going_on_ms >= PATIENCE_MS)
		end_plan(balancer, "moves have failed or were cancelled");
	else if (is_new_second || planning->told.moves_left - left->move_count >= LOAD_MOVE_MAX / 2)
		tell_moves(balancer);
}

/* ---- judging ---- */

static void name_hot_key(const struct balancer *balancer, bool is_cause)
{
	struct planning *planning = balancer->planning;
	const struct member_load *owner = NULL;

	planning->hot_s = is_cause ? planning->hot_s + 1 : 0;
	if (planning->hot_s > RECENT_S + 1)
		owner = load_table_member(planning->table, balancer_now(balancer),
					  planning->facts->before.node);
	planning->hot_key = owner ? owner->hot_key : (struct node_key){ 0 };
}

static void judge_window(struct balancer *balancer)
{
	const struct balancer_view view = balancer_view(balancer);
	struct planning *planning = balancer->planning;
	struct balance_case *facts = planning->facts;
	enum balance_finding finding;

	planning->judge_at_ms = balancer_now(balancer) +
				balancer->options.settings.lasting_ms / JUDGEMENTS_PER_WINDOW;
	gather_partitions(balancer, false);
	facts->window = planning->calm;
	facts->must_last = true;
	facts->move_max = view.moves_per_hour - MIN(view.moves_last_hour, view.moves_per_hour);
	finding = balance_judge(facts);
	planning->state = balance_finding_text(finding);
	if (finding == BALANCE_MOVES)
		begin_plan(balancer, false);
}

static void judge(struct balancer *balancer)
{
	struct planning *planning = balancer->planning;
	const char *obstacle = balance_find_obstacle(balancer->options.cluster, &planning->planned);
	bool is_known = gather_members(balancer);
	enum balance_finding finding = is_known ? balance_look(planning->facts) : BALANCE_IDLE;

	name_hot_key(balancer, finding == BALANCE_HOT_KEY);
	if (obstacle || !is_known) {
		planning->state = obstacle ? obstacle : TEXT_UNKNOWN;
		planning->calm->seconds = 0;
	} else if (finding != BALANCE_UNEVEN || !cluster_balances_load(balancer->options.cluster)) {
		planning->state = balance_finding_text(finding);
	} else if (load_window_count(planning->calm) < planning->calm->slice_max) {
		planning->state = balance_finding_text(BALANCE_BRIEF);
	} else if (balancer_now(balancer) >= planning->judge_at_ms) {
		judge_window(balancer);
	}
}

void planning_run(struct balancer *balancer, bool is_new_second)
{
	if (is_new_second)
		sample(balancer);
	if (balancer->planning->told.move_count > 0)
		watch_plan(balancer, is_new_second);
	else if (is_new_second)
		judge(balancer);
}

/* ---- operators ---- */

static const char *find_refusal(const struct balancer *balancer)
{
	const struct planning *planning = balancer->planning;
	const char *obstacle;

	if (!planning)
		return TEXT_UNKNOWN;
	if (planning->told.move_count > 0)
		return "the moves of the last plan are under way";
	obstacle = balance_find_obstacle(balancer->options.cluster, &planning->planned);
	return obstacle || gather_members(balancer) ? obstacle : TEXT_UNKNOWN;
}

int balancer_ask(struct balancer *balancer, bool is_dry, struct balance_answer *answer, char *error)
{
	const char *refusal = find_refusal(balancer);
	struct balance_case *facts;

	if (refusal)
		return refuse(error, -EBUSY,
			      "cannot plan by load, because %s: try again when that is over (see "
			      "godwitctl cluster check and godwitctl migrations)",
			      refusal);
	gather_partitions(balancer, true);
	facts = balancer->planning->facts;
	facts->floor = 0;
	facts->move_max = PARTITION_COUNT_MAX;
	*answer = (struct balance_answer){ .facts = facts, .finding = balance_judge(facts) };
	if (answer->finding == BALANCE_MOVES && !is_dry) {
		begin_plan(balancer, true);
		answer->number = balancer->planning->told.number;
	}
	return 0;
}

struct balancer_view balancer_view(const struct balancer *balancer)
{
	return (struct balancer_view){
		.state = balancer->planning ? balancer->planning->state : TEXT_UNKNOWN,
		.moves_last_hour = move_ledger_count(balancer->ledger, balancer_now(balancer),
						     balancer->partition_count),
		.moves_per_hour = balancer->options.settings.moves_per_hour,
	};
}
