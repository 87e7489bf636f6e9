/* SPDX-License-Identifier: BSD-3-Clause */
/* A plan goes into the table in pieces, each of which says where the next one begins. */
#include "controlplane/cluster/cluster_goals.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_state.h"

/* A plan that the table does not have completely yet. */
struct cluster_entering {
	struct table_plan plan;
	struct raft_term term;
	struct partition_set
		changed; /* only these goals are entered, so none returns that was reached meanwhile */
	struct partition_goal goals[];
};

const struct table_plan *cluster_plan(const struct cluster *cluster)
{
	static const struct table_plan none;

	return cluster_uses_table(cluster) ? &cluster_table_of(cluster)->plan : &none;
}

const struct partition_goal *cluster_goal(const struct cluster *cluster, uint32_t partition)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return table && partition_set_has(&table->open_goals, partition) ? &table->goals[partition]
									 : NULL;
}

uint64_t cluster_next_owner(const struct cluster *cluster, uint32_t partition)
{
	return cluster_goal(cluster, partition)
		       ? partition_goal_next_owner(cluster_table_of(cluster), partition)
		       : 0;
}

bool cluster_expects_moves(const struct cluster *cluster)
{
	uint64_t self = cluster->config.self.id;

	for (uint32_t p = 0; p < cluster->config.partition_count; p++) {
		const struct partition_goal *goal = cluster_goal(cluster, p);

		if (goal && goal->moves_owner &&
		    (goal->nodes[0] == self) != partition_set_has(&cluster->held, p))
			return true;
	}
	return cluster_is_leaving(cluster);
}

bool cluster_is_plan_pending(const struct cluster *cluster)
{
	const struct table_plan *plan = cluster_plan(cluster);

	return cluster->goals.entering || cluster->goals.is_asking || plan->next != 0 ||
	       plan->requests != plan->answered;
}

bool cluster_may_plan(const struct cluster *cluster)
{
	return cluster_uses_table(cluster) && cluster_raft(cluster)->role == RAFT_LEADER &&
	       cluster_raft(cluster)->is_ready && cluster_has_lease(cluster) &&
	       !cluster->goals.entering;
}

/* ---- commands ---- */

/* A command that changes nothing yet. */
static struct table_command begin_command(const struct cluster *cluster)
{
	return (struct table_command){ .verb = TABLE_PLAN,
				       .version = cluster_table_of(cluster)->plan_version,
				       .piece.plan = *cluster_plan(cluster) };
}

uint32_t cluster_enter_plan(struct cluster *cluster, const struct table_plan *plan,
			    const struct partition_goal *goals)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	struct cluster_entering *entering =
		calloc(1, sizeof(*entering) + table->partition_count * sizeof(*goals));

	assert(cluster_may_plan(cluster));
	if (!entering)
		return 0;
	entering->plan = *plan;
	entering->plan.number = (uint32_t)world_random_u64(cluster->options.world) | 1;
	entering->term = cluster_raft(cluster)->saved.term;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		if (goals)
			entering->goals[p] = goals[p];
		if (!partition_goal_equals(&entering->goals[p], &table->goals[p]))
			partition_set_add(&entering->changed, p);
	}
	cluster->goals.entering = entering;
	table_driver_hurry(cluster);
	return entering->plan.number;
}

static void propose_piece(struct cluster *cluster, const struct cluster_entering *entering)
{
	const struct table_plan *entered = cluster_plan(cluster);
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
	if (entered->requests != entering->plan.requests) {
		piece->plan.requests = entered->requests;
		piece->plan.is_shifted = entered->is_shifted;
	}
	cluster_propose(cluster, &command);
}

static void follow_entering(struct cluster *cluster)
{
	const struct cluster_entering *entering = cluster->goals.entering;
	const struct table_plan *entered = cluster_plan(cluster);

	if (cluster_raft(cluster)->role == RAFT_LEADER &&
	    raft_term_compare(cluster_raft(cluster)->saved.term, entering->term) == 0 &&
	    (entered->number != entering->plan.number || entered->next != 0)) {
		propose_piece(cluster, entering);
		return;
	}
	free(cluster->goals.entering);
	cluster->goals.entering = NULL;
}

void cluster_ask_for_plan(struct cluster *cluster, bool is_by_count)
{
	struct cluster_goals *goals = &cluster->goals;

	goals->asks_by_count = is_by_count || (goals->is_asking && goals->asks_by_count);
	goals->is_asking = true;
	goals->knows_requests = false;
	goals->asked_ms = cluster_uses_table(cluster) ? table_node_ask(cluster->table.node) : 0;
	table_driver_hurry(cluster);
}

/* Another member's request does as well, if it has come later. An old table may lack earlier ones, so counting begins with a confirmed table. */
static void follow_request(struct cluster *cluster, bool repeats)
{
	struct table_command command = begin_command(cluster);
	struct table_plan *plan = &command.piece.plan;
	struct cluster_goals *goals = &cluster->goals;

	if (!goals->knows_requests) {
		if (table_node_confirmed_ms(cluster->table.node) <= goals->asked_ms)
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

void cluster_end_goal(struct cluster *cluster, uint32_t partition)
{
	struct table_command command = begin_command(cluster);

	command.piece.partitions[command.piece.count++] = (uint16_t)partition;
	cluster_propose(cluster, &command);
	cluster_send_proposals(cluster);
}

void cluster_follow_goals(struct cluster *cluster, bool repeats)
{
	if (cluster->goals.entering)
		follow_entering(cluster);
	if (cluster->goals.is_asking)
		follow_request(cluster, repeats);
	if (cluster->load_listener.see_goals)
		cluster->load_listener.see_goals(cluster->load_listener.context);
}
