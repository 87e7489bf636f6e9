/* SPDX-License-Identifier: BSD-3-Clause */
/* A node resigns by asking for leases without 'may_vote'. The leader then changes the voters. */
#include "controlplane/join/resigning.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/table_node.h"

/* Nodes that are stopped together hear that of each other within this time. Otherwise each might rely on the other's vote. */
#define NEWS_MS 100u

/* Returns the row of a living member that neither stops nor leaves, and is allowed to vote. Returns NULL for any other node. */
static const struct table_member *find_willing(const struct cluster *cluster,
					       const struct member *member)
{
	const struct table_member *row;

	if (!member_stays(member) || (member->node.health.troubles & NODE_TROUBLE_STOPPING))
		return NULL;
	row = cluster_table_find(cluster_table_of(cluster), member->node.id);
	return row && row->may_vote ? row : NULL;
}

bool cluster_may_another_vote(const struct cluster *cluster, bool is_now)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct table_member *row =
			find_willing(cluster, membership_at(cluster_members(cluster), i));

		if (row && (!is_now || life_may_serve(cluster, &row->life)))
			return true;
	}
	return false;
}

static bool does_majority_stay(const struct cluster *cluster)
{
	const struct raft_voters *voters = &cluster_raft(cluster)->saved.base.voters;
	uint32_t count = 0;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct table_member *row = find_willing(
			cluster, membership_find(cluster_members(cluster), voters->ids[i].node));

		count += row && life_may_serve(cluster, &row->life) &&
			 row->storage_id == voters->ids[i].storage_id;
	}
	return 2 * count > voters->count;
}

static bool returns_as_voter(const struct cluster *cluster)
{
	const struct node *self = cluster_self(cluster);

	return (self->state == NODE_ACTIVE || self->is_returning) && cluster_saves_votes(cluster) &&
	       raft_is_voter(cluster_raft(cluster));
}

/* When all nodes stop together they keep their votes, so that any majority of them can begin again. */
bool cluster_settle_vote(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;

	if (!cluster_uses_table(cluster) || !cluster_may_another_vote(cluster, true))
		return true;
	if (cluster_intent(cluster)->gives_up_vote)
		return !table_node_is_needed(cluster_table_node(cluster));
	if (returns_as_voter(cluster) && does_majority_stay(cluster))
		return cluster_now(cluster) - leaving->told_ms >= NEWS_MS;
	cluster_change_intent(cluster)->gives_up_vote = true;
	cluster_hurry_table(cluster);
	return !table_node_is_needed(cluster_table_node(cluster));
}
