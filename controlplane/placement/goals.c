/* SPDX-License-Identifier: BSD-3-Clause */
/* A plan goes into the table in pieces, each of which says where the next one begins. */
#include "controlplane/placement/goals.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/placement_state.h"
#include "controlplane/table/partition_home.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"
#include "controlplane/table/table_node.h"

/* Holds a plan while the leader enters it in the table. */
struct cluster_entering {
	struct table_plan plan;
	struct raft_term term;
	bool kept_even; /* The table's plan had 'keeps_even' when this one was made. */
	/* The goals of these partitions differed from the table's when the plan was made. Only they
	 * are entered, so an unchanged goal that is reached meanwhile is not opened again.
	 */
	struct partition_set changed;
	struct partition_goal goals[];
};

struct placement *placement_create(void)
{
	return calloc(1, sizeof(struct placement));
}

void placement_destroy(struct placement *placement)
{
	if (!placement)
		return;
	free(placement->goals.entering);
	free(placement);
}

/* ---- reading the plan ---- */

const struct table_plan *placement_plan(const struct cluster *cluster)
{
	static const struct table_plan none;

	return cluster_uses_table(cluster) ? &cluster_table_of(cluster)->plan : &none;
}

const struct partition_goal *placement_goal(const struct cluster *cluster, uint32_t partition)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return table && partition_set_has(&table->open_goals, partition) ? &table->goals[partition]
									 : NULL;
}

bool placement_is_new_goal(const struct cluster *cluster, uint32_t partition,
			   const struct partition_goal *goal)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct partition_goal home = partition_home_after_goal(table, partition, goal);

	return !partition_goal_equals(goal, &table->goals[partition]) ||
	       !partition_goal_equals(&home, &table->homes[partition]);
}

struct partition_goal placement_home(const struct cluster *cluster, uint32_t partition)
{
	return partition_home(cluster_owners(cluster), partition);
}

uint64_t placement_next_owner(const struct cluster *cluster, uint32_t partition)
{
	return placement_goal(cluster, partition)
		       ? partition_goal_next_owner(cluster_table_of(cluster), partition)
		       : 0;
}

bool placement_expects_moves(const struct cluster *cluster)
{
	uint64_t self = cluster_self_id(cluster);

	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		const struct partition_goal *goal = placement_goal(cluster, p);

		if (goal && goal->moves_owner &&
		    ((goal->nodes[0] == self) != partition_set_has(cluster_held(cluster), p) ||
		     placement_next_owner(cluster, p) == self ||
		     cluster_table_owner(cluster_owners(cluster), p) == self))
			return true;
	}
	return cluster_is_leaving(cluster);
}

bool placement_is_plan_pending(const struct cluster *cluster)
{
	const struct table_plan *plan = placement_plan(cluster);

	return placement_of(cluster)->goals.entering || placement_of(cluster)->goals.is_asking ||
	       plan->next != 0 || plan->requests != plan->answered;
}

/* ---- changing the plan ---- */

bool placement_may_plan(const struct cluster *cluster)
{
	return cluster_uses_table(cluster) && cluster_raft(cluster)->role == RAFT_LEADER &&
	       cluster_raft(cluster)->is_ready && cluster_has_lease(cluster) &&
	       !placement_of(cluster)->goals.entering;
}

/* Returns a TABLE_PLAN command that repeats the present plan. The caller adds its changes. */
static struct table_command begin_command(const struct cluster *cluster)
{
	return (struct table_command){ .verb = TABLE_PLAN,
				       .version = cluster_table_of(cluster)->plan_version,
				       .piece.plan = *placement_plan(cluster) };
}

uint32_t placement_enter_plan(struct cluster *cluster, const struct table_plan *plan,
			      const struct partition_goal *goals)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	struct cluster_entering *entering =
		calloc(1, sizeof(*entering) + table->partition_count * sizeof(*goals));

	assert(placement_may_plan(cluster));
	if (!entering)
		return 0;
	entering->plan = *plan;
	entering->plan.number = (uint32_t)world_random_u64(cluster_world(cluster)) | 1;
	entering->kept_even = table->plan.keeps_even;
	entering->term = cluster_raft(cluster)->saved.term;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		/* A plan that is given up chooses no places, so the homes stay. */
		entering->goals[p] =
			goals ? goals[p] : (struct partition_goal){ .is_detour = true };
		if (placement_is_new_goal(cluster, p, &entering->goals[p]))
			partition_set_add(&entering->changed, p);
	}
	placement_of(cluster)->goals.entering = entering;
	cluster_hurry_table(cluster);
	return entering->plan.number;
}

static void propose_piece(struct cluster *cluster, const struct cluster_entering *entering)
{
	const struct table_plan *entered = placement_plan(cluster);
	struct table_command command = begin_command(cluster);
	struct table_piece *piece = &command.piece;
	uint32_t p = entered->number == entering->plan.number ? entered->next : 0;

	for (p = partition_set_next(&entering->changed, p);
	     p < PARTITION_COUNT_MAX && piece->count < TABLE_PIECE_MAX;
	     p = partition_set_next(&entering->changed, p + 1)) {
		piece->partitions[piece->count] = (uint16_t)p;
		piece->goals[piece->count++] = entering->goals[p];
	}
	piece->plan = entering->plan;
	piece->plan.next = p < PARTITION_COUNT_MAX ? p : 0;
	/* An operator may have chosen an owner since the plan was made. */
	if (entering->kept_even || entered->number == entering->plan.number)
		piece->plan.keeps_even &= entered->keeps_even;
	if (entered->requests != entering->plan.requests) {
		piece->plan.requests = entered->requests;
		piece->plan.is_shifted = entered->is_shifted;
	}
	cluster_propose(cluster, &command);
}

static void follow_entering(struct cluster *cluster)
{
	struct placement *placement = placement_of(cluster);
	const struct cluster_entering *entering = placement->goals.entering;
	const struct table_plan *entered = placement_plan(cluster);

	if (cluster_raft(cluster)->role == RAFT_LEADER &&
	    raft_term_compare(cluster_raft(cluster)->saved.term, entering->term) == 0 &&
	    (entered->number != entering->plan.number || entered->next != 0)) {
		propose_piece(cluster, entering);
		return;
	}
	free(placement->goals.entering);
	placement->goals.entering = NULL;
}

void placement_ask_for_plan(struct cluster *cluster, bool is_by_count)
{
	struct placement_goals *goals = &placement_of(cluster)->goals;

	goals->asks_by_count = is_by_count || (goals->is_asking && goals->asks_by_count);
	goals->is_asking = true;
	goals->knows_requests = false;
	goals->asked_ms =
		cluster_uses_table(cluster) ? table_node_ask(cluster_table_node(cluster)) : 0;
	cluster_hurry_table(cluster);
}

bool placement_is_asking_for_plan(const struct cluster *cluster)
{
	return placement_of(cluster)->goals.is_asking;
}

/* Proposes this node's request for a plan until the table's count of requests rises. A later
 * request of another member serves as well.
 *
 * Counting begins only when the leader has confirmed this node's table. Suppose that this node sees
 * 4 requests, while a fifth was committed and answered long ago. When the node catches up, it would
 * mistake the fifth for its own, and no new plan would be made.
 */
static void follow_request(struct cluster *cluster, bool repeats)
{
	struct table_command command = begin_command(cluster);
	struct table_plan *plan = &command.piece.plan;
	struct placement_goals *goals = &placement_of(cluster)->goals;

	if (!goals->knows_requests) {
		if (table_node_confirmed_ms(cluster_table_node(cluster)) <= goals->asked_ms)
			return;
		goals->knows_requests = repeats = true;
		goals->requests_before = plan->requests;
	}
	goals->is_asking = plan->requests == goals->requests_before ||
			   (goals->asks_by_count && plan->is_shifted);
	plan->requests++;
	plan->is_shifted &= !goals->asks_by_count;
	if (goals->is_asking && repeats)
		cluster_propose(cluster, &command);
}

void placement_set_goal(struct cluster *cluster, uint32_t partition,
			const struct partition_goal *goal)
{
	struct table_command command = begin_command(cluster);

	command.piece.plan.keeps_even &= partition_goal_is_open(goal);
	command.piece.goals[command.piece.count] = *goal;
	command.piece.partitions[command.piece.count++] = (uint16_t)partition;
	cluster_propose(cluster, &command);
	cluster_send_proposals(cluster);
}

/* Proposes to clear 'keeps_even' until a table that the leader has confirmed lacks it. An older
 * table may lack it only because it has missed the last plan.
 */
static void follow_move_by_hand(struct cluster *cluster, bool repeats)
{
	struct placement_goals *goals = &placement_of(cluster)->goals;
	struct table_command command = begin_command(cluster);

	command.piece.plan.keeps_even = false;
	if (!placement_plan(cluster)->keeps_even)
		goals->has_move_by_hand =
			table_node_confirmed_ms(cluster_table_node(cluster)) <= goals->ordered_ms;
	else if (repeats)
		cluster_propose(cluster, &command);
}

void placement_note_move_by_hand(struct cluster *cluster)
{
	struct placement_goals *goals = &placement_of(cluster)->goals;

	if (!cluster_uses_table(cluster))
		return;
	goals->has_move_by_hand = true;
	goals->ordered_ms = table_node_ask(cluster_table_node(cluster));
	cluster_hurry_table(cluster);
}

void placement_follow_goals(struct cluster *cluster, bool repeats)
{
	struct placement *placement = placement_of(cluster);

	if (placement->goals.entering)
		follow_entering(cluster);
	if (placement->goals.is_asking)
		follow_request(cluster, repeats);
	if (placement->goals.has_move_by_hand)
		follow_move_by_hand(cluster, repeats);
	if (placement->load_listener.see_goals)
		placement->load_listener.see_goals(placement->load_listener.context);
}

/* ---- the progress of the moves ---- */

void placement_set_moves_left(struct cluster *cluster, uint32_t moves_left)
{
	placement_of(cluster)->moves_left = moves_left;
}

uint32_t placement_moves_left(const struct cluster *cluster)
{
	return placement_of(cluster)->moves_left;
}

void placement_set_yielding(struct cluster *cluster, const struct partition_set *partitions)
{
	placement_of(cluster)->yielding = *partitions;
}

const struct partition_set *placement_yielding(const struct cluster *cluster)
{
	return &placement_of(cluster)->yielding;
}
