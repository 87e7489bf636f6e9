/* SPDX-License-Identifier: BSD-3-Clause */
/* What the planner does: it judges the load every second, and enters a plan if that pays. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/balance/balance_obstacle.h"
#include "controlplane/placement/balance/balancer_state.h"
#include "controlplane/placement/contract.h"

/* An operator's plan is for the load of so many seconds. A key is named when it has been the cause for longer, so one burst is not. */
#define RECENT_S 5u
/* By then the rebalance that follows a change of the members has begun. */
#define RECENT_S_MIN 3u
/* A backup's work for a write counts as so much of its owner's. */
#define BACKUP_WRITE_COST 0.5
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
	uint64_t instances = membership_instances(balancer->members);
	struct planning *planning = balancer->planning;
	double loads[PARTITION_COUNT_MAX];

	/* a join or a move can be over between two looks */
	if (instances != planning->sampled_instances)
		planning->recent->seconds = planning->calm->seconds = 0;
	if (cluster_table_map_version(cluster_owners(balancer->options.cluster)) !=
	    planning->sampled_map)
		planning->calm->seconds = 0;
	planning->sampled_instances = instances;
	planning->sampled_map =
		cluster_table_map_version(cluster_owners(balancer->options.cluster));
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

static void gather_cluster(const struct balancer *balancer, struct plan_facts *facts)
{
	const struct cluster *cluster = balancer->options.cluster;

	placement_gather_facts(cluster, 1 + cluster_backups_wanted(cluster), facts);
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const struct load_row *row = balancer_load(balancer, p);

		facts->partitions[p].backup_work =
			row ? BACKUP_WRITE_COST * row->write_percent / 100 : 0;
	}
}

/* For a look at the recent load. False: something is not known. */
static bool gather_members(const struct balancer *balancer)
{
	const struct planning *planning = balancer->planning;
	struct balance_case *facts = planning->facts;

	gather_cluster(balancer, &facts->cluster);
	facts->window = planning->recent;
	facts->must_last = false;
	facts->floor = balancer->options.settings.floor;
	partition_set_clear(&facts->one_key);
	for (uint32_t i = 0; i < facts->cluster.member_count; i++) {
		const struct member_load *told = load_table_member(
			planning->table, balancer_now(balancer), facts->cluster.members[i].id);
		uint32_t hot;

		if (!told)
			return false;
		hot = cluster_table_partition_of(cluster_owners(balancer->options.cluster),
						 told->hot_key.bytes, told->hot_key.size);
		if (told->hot_key.size > 0 &&
		    cluster_table_owner(cluster_owners(balancer->options.cluster), hot) == told->id)
			partition_set_add(&facts->one_key, hot);
	}
	return planning->recent->seconds >= RECENT_S_MIN &&
	       planning->sampled_instances == membership_instances(balancer->members);
}

/* ---- a plan ---- */

static uint16_t percent_of(double level)
{
	return (uint16_t)lround(MIN(100 * level, UINT16_MAX));
}

/* Returns its number. */
static uint32_t begin_plan(struct balancer *balancer, bool is_asked)
{
	struct table_plan head = *placement_plan(balancer->options.cluster);
	const struct balance_case *facts = balancer->planning->facts;
	char name[NODE_NAME_SIZE];

	head.is_by_load = head.is_shifted = true;
	head.keeps_even = false;
	head.is_asked = is_asked;
	head.before_percent = percent_of(facts->before.level);
	head.after_percent = percent_of(facts->after.level);
	head.number = placement_enter_plan(balancer->options.cluster, &head, facts->plan.goals);
	balancer->planning->state = balance_finding_text(BALANCE_MOVES);
	balancer->planning->calm->seconds = 0;
	log_info(balancer->options.log, "balance",
		 "plans moves: a worker has more than its share of the load",
		 "plan=%u moves=%u node=%s worker=%u load=%.0f busiest_before=%.2f "
		 "busiest_after=%.2f",
		 head.number, facts->plan.owners.move_count,
		 membership_name(balancer->members, facts->before.node, name), facts->before.worker,
		 facts->before.load, facts->before.level, facts->after.level);
	return head.number;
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
	for (uint32_t p = 0; p < balancer->partition_count; p++)
		move_ledger_limit(balancer->ledger, balancer_now(balancer), p,
				  &facts->cluster.partitions[p]);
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
	const char *obstacle = balance_find_obstacle(balancer->options.cluster);
	bool is_known = gather_members(balancer);
	enum balance_finding finding = is_known ? balance_look(planning->facts) : BALANCE_IDLE;

	name_hot_key(balancer, finding == BALANCE_HOT_KEY);
	if (obstacle || !is_known) {
		planning->state = obstacle ? obstacle : TEXT_UNKNOWN;
		planning->calm->seconds = 0;
	} else if (finding != BALANCE_UNEVEN ||
		   !placement_balances_load(balancer->options.cluster)) {
		planning->state = balance_finding_text(finding);
	} else if (load_window_count(planning->calm) < planning->calm->slice_max) {
		planning->state = balance_finding_text(BALANCE_BRIEF);
	} else if (balancer_now(balancer) >= planning->judge_at_ms) {
		judge_window(balancer);
	}
}

void planning_run(struct balancer *balancer)
{
	sample(balancer);
	if (placement_plan(balancer->options.cluster)->is_by_load)
		balancer->planning->calm->seconds = 0;
	else
		judge(balancer);
}

/* ---- operators ---- */

static const char *find_refusal(const struct balancer *balancer)
{
	const struct planning *planning = balancer->planning;
	const char *obstacle;

	if (!planning)
		return TEXT_UNKNOWN;
	if (placement_plan(balancer->options.cluster)->is_by_load)
		return "the moves of the last plan are under way";
	obstacle = balance_find_obstacle(balancer->options.cluster);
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
	facts = balancer->planning->facts;
	facts->floor = 0;
	facts->move_max = PARTITION_COUNT_MAX;
	*answer = (struct balance_answer){ .facts = facts, .finding = balance_judge(facts) };
	if (answer->finding == BALANCE_MOVES && !is_dry)
		answer->number = begin_plan(balancer, true);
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
