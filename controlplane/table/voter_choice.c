/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the worst voter with the best member that does not vote. */
#include "controlplane/table/voter_choice.h"

#include <stddef.h>

/* Lower costs are better. A voter that is well has only the costs of voter_spread.h, which are below all of these. */

/* The voter has a new storage_id, or has resigned. It goes after the silent ones, because it may be needed to outvote them. */
#define COST_USELESS 100u
#define COST_UNREACHABLE 200u
#define COST_SILENT 300u
/* It is silent, and has resigned or was removed. */
#define COST_GONE 400u

/* What the member costs as a voter beside all voters but the one at 'except'. */
static uint32_t cost_of(const struct raft_voters *voters, uint32_t except,
			const struct cluster_table *table, const struct table_member *member)
{
	uint32_t cost = (member->has_disk ? 0 : VOTER_COST_NO_DISK) +
			(member->is_weightless ? VOTER_COST_WEIGHTLESS : 0);

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct table_member *other = cluster_table_find(table, voters->ids[i].node);

		if (i != except && other && other->zone == member->zone)
			cost += VOTER_COST_SAME_ZONE;
	}
	return cost;
}

static uint32_t cost_of_voter(const struct raft_voters *voters, uint32_t place,
			      const struct cluster_table *table, const bool *reachable)
{
	const struct table_member *member = cluster_table_find(table, voters->ids[place].node);

	if (member && member->standing != TABLE_ACTIVE)
		return member->may_vote ? COST_SILENT : COST_GONE;
	if (!member || !member->may_vote || member->storage_id != voters->ids[place].storage_id)
		return COST_USELESS;
	return reachable[member - table->members] ? cost_of(voters, place, table, member)
						  : COST_UNREACHABLE;
}

static uint32_t find_worst(const struct raft_voters *voters, const struct cluster_table *table,
			   const bool *reachable)
{
	uint32_t worst = 0;

	for (uint32_t i = 1; i < voters->count; i++) {
		if (cost_of_voter(voters, i, table, reachable) >
		    cost_of_voter(voters, worst, table, reachable))
			worst = i;
	}
	return worst;
}

/* Whether some voter costs between 'least' and 'most'. */
static bool has_voter(const struct raft_voters *voters, const struct cluster_table *table,
		      const bool *reachable, uint32_t least, uint32_t most)
{
	for (uint32_t i = 0; i < voters->count; i++) {
		uint32_t cost = cost_of_voter(voters, i, table, reachable);

		if (cost >= least && cost <= most)
			return true;
	}
	return false;
}

/* The member that would be best at 'place'. NULL: there is none. */
static const struct table_member *find_best(const struct raft_voters *voters, uint32_t place,
					    const struct cluster_table *table,
					    const bool *reachable)
{
	const struct table_member *best = NULL;
	uint32_t best_cost = UINT32_MAX;

	for (uint32_t row = 0; row < table->member_end; row++) {
		const struct table_member *member = &table->members[row];
		uint32_t own_place = raft_voters_find(voters, member->instance.id);
		uint32_t cost;

		if (member->standing != TABLE_ACTIVE || !member->may_vote || !reachable[row] ||
		    (own_place < voters->count && own_place != place))
			continue;
		cost = cost_of(voters, place, table, member);
		if (cost < best_cost) {
			best = member;
			best_cost = cost;
		}
	}
	return best;
}

/* Puts the best member at 'place' if it costs less than 'cost'. */
static bool put_better(struct raft_voters *voters, uint32_t place, uint32_t cost,
		       const struct cluster_table *table, const bool *reachable)
{
	const struct table_member *best = find_best(voters, place, table, reachable);

	if (!best || cost_of(voters, place, table, best) >= cost)
		return false;
	voters->ids[place] = (struct raft_id){ best->instance.id, best->storage_id };
	return true;
}

/* Whether the voters that can be relied on are a majority without the one at 'except'. A stopping voter may end at any moment, unless it has
 * resigned: then it waits until it is no longer needed.
 *
 * For example, c of five voters has crashed, and d and e stop. If c were dropped, a and b would have no majority even after c has returned.
 */
static bool keeps_majority(const struct raft_voters *voters, uint32_t except,
			   const struct cluster_table *table, const bool *reachable,
			   const bool *stopping)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct table_member *member = cluster_table_find(table, voters->ids[i].node);

		count += i != except && member && reachable[member - table->members] &&
			 !(stopping[member - table->members] && member->may_vote);
	}
	return 2 * count > voters->count - 1;
}

/* Returns the place of a voter that 'others' lack, or the number of voters if there is none. */
static uint32_t find_extra(const struct raft_voters *voters, const struct raft_voters *others)
{
	for (uint32_t place = 0; place < voters->count; place++) {
		if (!raft_voters_have(others, voters->ids[place]))
			return place;
	}
	return voters->count;
}

/* All voters are well. A step may lead through a worse set, as from three voters over four to five. */
static bool improve_spread(struct raft_voters *voters, const struct cluster_table *table,
			   const bool *reachable, const bool *stopping)
{
	const struct raft_voters best = voter_spread_find(voters, table, reachable);
	const uint32_t going = find_extra(voters, &best), coming = find_extra(&best, voters);

	if (voters->count < best.count)
		voters->ids[voters->count++] = best.ids[coming];
	else if (coming < best.count)
		voters->ids[going] = best.ids[coming];
	else if (going < voters->count && keeps_majority(voters, going, table, reachable, stopping))
		voters->ids[going] = voters->ids[--voters->count];
	else
		return false;
	return true;
}

bool voter_choice_improve(struct raft_voters *voters, const struct cluster_table *table,
			  const bool reachable[NODE_COUNT_MAX], const bool stopping[NODE_COUNT_MAX])
{
	uint32_t worst = find_worst(voters, table, reachable);
	uint32_t cost = cost_of_voter(voters, worst, table, reachable);

	if (cost < COST_USELESS)
		return improve_spread(voters, table, reachable, stopping);
	/* That voter is soon heard or suspended. If it is dead, any other change could leave too few for a quorum. */
	if (cost == COST_UNREACHABLE)
		return false;
	/* Of voters that are equally bad, only some may have a replacement: a node with a new storage_id can take only its own place. */
	for (uint32_t place = worst; place < voters->count; place++) {
		if (cost_of_voter(voters, place, table, reachable) == cost &&
		    put_better(voters, place, cost, table, reachable))
			return true;
	}
	/* When all nodes are stopped together they keep their votes, so that any majority of them can begin again. */
	if (!has_voter(voters, table, reachable, 0, COST_USELESS - 1))
		return false;
	if (cost == COST_SILENT && voters->count <= VOTER_COUNT_KEPT &&
	    !has_voter(voters, table, reachable, COST_USELESS, COST_USELESS))
		return false;
	for (uint32_t place = worst; place < voters->count; place++) {
		if (cost_of_voter(voters, place, table, reachable) == cost &&
		    keeps_majority(voters, place, table, reachable, stopping)) {
			voters->ids[place] = voters->ids[--voters->count];
			return true;
		}
	}
	return false;
}
