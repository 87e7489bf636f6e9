/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the past that a process announces with what the members know of its name. */
#include "controlplane/join/retirement.h"

#include <stdlib.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/join/join_state.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"
#include "controlplane/table/table_message.h"

/* Votes whose table has no row for this node count as older than any removal. */
constexpr uint64_t GENERATION_OLDEST = 1;

/* The generation comes from the table, because only an admission changes it there. The node's own
 * record in its files gets a new generation at every start, also at one that reaches nobody.
 */
static struct node_past read_past(const struct cluster *cluster)
{
	const struct cluster_state_file *file = &cluster_config_of(cluster)->state_file;
	const struct cluster_snapshot *last = cluster_last_state(cluster);
	struct node_past past = {};
	struct raft_saved saved;
	struct cluster_table *table =
		file->bytes ? table_state_decode(&saved, file->bytes, file->size) : nullptr;

	if (table && saved.id.node == cluster_self_id(cluster)) {
		const struct table_member *row = cluster_table_find(table, saved.id.node);

		past.cluster_id = file->cluster_id;
		/* A snapshot that is missing, as after its damage, says nothing of a leave. */
		if (last ? last->cluster_id == file->cluster_id
			 : cluster_config_of(cluster)->has_snapshots)
			past.generation = row ? row->instance.generation : GENERATION_OLDEST;
	}
	free(table);
	return past;
}

void retirement_announce_past(struct cluster *cluster)
{
	struct node self = *cluster_self(cluster);

	if (!cluster_may_retire(cluster))
		return;
	self.past = read_past(cluster);
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

/* Whether the operator has ended the membership that the process 'node' would continue. Members and
 * that process both decide by this function, so they agree. 'record' is the last one that the
 * cluster has of that name, and 'removal' is the rumor about it. Either may be null.
 *
 * A node has left without a note if it ran an earlier release, or its disk failed. Its last record
 * alone does not prove a leave, because a process whose start has failed says the same good-bye.
 * But only a leave also takes the members out of the node's files.
 */
static bool is_retired(const struct node *node, uint64_t cluster_id, const struct node *record,
		       const struct membership_rumor *removal)
{
	if (node->past.cluster_id == 0 || node->past.cluster_id != cluster_id)
		return false;
	if (removal && removal->is_ordered)
		return node->past.generation <= removal->generation;
	return node->past.generation == 0 && record && record->generation != node->generation &&
	       record->state == NODE_LEFT && !record->is_returning;
}

/* The voters may have admitted the process before they heard of its removal. It may have items by
 * now, so it stays.
 */
static bool is_admitted(const struct cluster *cluster, const struct node *node)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row = table ? cluster_table_find(table, node->id) : nullptr;

	return row && row->instance.generation == node->generation;
}

bool retirement_admits_record(const struct cluster *cluster, const struct node *node)
{
	const struct member *member = membership_find(cluster_members(cluster), node->id);

	return !member || is_admitted(cluster, node) ||
	       !is_retired(node, gossip_cluster_id(cluster_gossip(cluster)), &member->node,
			   member_is_retired(member) ? &member->rumor : nullptr);
}

static bool is_retired_in(const struct gossip_state *state, const struct node *node)
{
	const struct membership_rumor *removal = nullptr;
	struct node record;

	for (uint32_t i = 0; i < state->rumor_count; i++) {
		if (state->rumors[i].id == node->id)
			removal = &state->rumors[i];
	}
	return is_retired(node, state->cluster_id,
			  cluster_find_record(state, node->id, &record) ? &record : nullptr,
			  removal);
}

/* A node that is still joining knows the members only from its files. After a power cut, a retired
 * host may be the first to continue the cluster, and the others must not join through it.
 */
static bool is_retired_in_files(const struct cluster *cluster, const struct node *node)
{
	const struct cluster_snapshot *last = cluster_last_state(cluster);
	struct gossip_state state;
	bool result;

	if (!last || last->cluster_id == 0 ||
	    gossip_state_decode(&state, last->latest, last->latest_size) != 0)
		return false;
	result = is_retired_in(&state, node);
	gossip_state_release(&state);
	return result;
}

/* A process that has had a lease is no longer judged by its past. If it has got that lease from
 * other removed voters, there are two clusters, which old_state.h reports.
 */
bool retirement_admits_state(struct cluster *cluster, const struct gossip_state *state)
{
	struct node sender;

	if (!cluster_has_had_lease(cluster) && is_retired_in(state, cluster_self(cluster))) {
		join_of(cluster)->is_found_retired = true;
		return false;
	}
	if (state->has_had_lease || !cluster_find_record(state, state->sender, &sender))
		return true;
	return gossip_is_joined(cluster_gossip(cluster))
		       ? retirement_admits_record(cluster, &sender)
		       : !is_retired_in_files(cluster, &sender);
}

bool retirement_is_found(const struct cluster *cluster)
{
	return join_of(cluster)->is_found_retired;
}
