/* SPDX-License-Identifier: BSD-3-Clause */
/* Invariant 19: two nodes never answer for one partition, and a minority does not become a majority. */
#include "controlplane/cluster/contract.h"
#include "dataplane/replication/replication_send.h"
#include "tests/simulation/sim_state.h"

/* The fence of the slowest clock has closed by then; a second is for what was under way, and for the node's next tick. */
#define FENCED_US (UINT64_C(1000000000) * SIM_FENCE_MS / (1000000 + SIM_RATE_PPM_MIN) + 1000000)

/* Whether a reply about the partition could leave without waiting for a backup. */
static bool has_leases(const struct core *core, uint32_t partition)
{
	for (uint32_t slot = 0; core->replication && slot < COPY_SLOTS; slot++) {
		const struct copy_out *out = &core->replication->out[partition].slots[slot];

		if (out->is_needed && !replication_send_is_leased(core, out))
			return false;
	}
	return true;
}

/* Whether a read that arrived now would be answered from this node's items. It is judged by the worker's own rules. */
static bool would_answer(const struct sim_node *node, uint32_t partition)
{
	uint32_t worker = partition % node->options.worker_count;
	const struct core *core = node->dataplane.node.cores[worker];

	return sim_node_serves(node, partition) && !(node->dataplane.node.stalled >> worker & 1) &&
	       core_may_serve(core) && has_leases(core, partition) &&
	       node->dataplane.dataplane.access[partition] != PARTITION_ALL_FENCED &&
	       !partition_is_importing(unit_dataplane_partition(&node->dataplane, partition));
}

static void check_successors(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct route_table *table = node->dataplane.node.shared->route;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint32_t owner = (uint32_t)(sim->owners[p] >> 32);

		if (table->epochs[p] < sim->epochs[p] && owner != index && would_answer(node, p))
			sim_history_violate(
				&sim->history, 19,
				"node %u answers for partition %u in epoch %u, and node "
				"%u has served it in epoch %u",
				index, p, table->epochs[p], owner, sim->epochs[p]);
		/* An owner whose successor was forgotten keeps its routes. It serves again when it has its leases back. */
		if (table->epochs[p] == sim->epochs[p] &&
		    sim->history.fates[p].server != node->id && would_answer(node, p))
			sim_check_served(sim, index, p, table->epochs[p]);
	}
}

/* Whether every node of the side that knows any members counts node 'other' among them. */
static bool is_counted_by(const struct sim *sim, uint32_t side, uint32_t other)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if ((side >> i & 1) && node && gossip_is_joined(node->gossip) &&
		    sim_node_sees(node, other) > MEMBER_DEAD)
			return false;
	}
	return true;
}

/* NULL: no running node has a table. */
static const struct raft *find_newest_raft(const struct sim *sim)
{
	struct raft_position newest = { 0 };
	const struct raft *found = NULL;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		struct raft_position position;

		if (!node || !cluster_uses_table(node->cluster))
			continue;
		position = raft_position(cluster_raft(node->cluster));
		if (raft_position_compare(&position, &newest) > 0 ||
		    (raft_position_compare(&position, &newest) == 0 &&
		     raft_term_compare(position.pending_term, newest.pending_term) > 0)) {
			newest = position;
			found = cluster_raft(node->cluster);
		}
	}
	return found;
}

/* A side may also go on if all other voters have ended, and had no disks. */
static bool has_most_voters(const struct sim *sim, uint32_t side, const struct raft_voters *voters)
{
	uint32_t inside = 0, ended = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (raft_voters_find(voters, sim_node_id(i)) >= voters->count)
			continue;
		if (side >> i & 1)
			inside++;
		else
			ended += !sim->servers[i].node && !sim->servers[i].disk;
	}
	return 2 * inside > voters->count || (inside > 0 && inside + ended == voters->count);
}

uint32_t sim_find_minority(const struct sim *sim, uint32_t side)
{
	const struct raft *raft = find_newest_raft(sim);
	uint32_t inside = 0, outside = 0;

	if (raft)
		return has_most_voters(sim, side, &raft->saved.base.voters) ||
				       (raft->saved.pending_term.number != 0 &&
					has_most_voters(sim, side, &raft->saved.pending.voters))
			       ? 0
			       : side;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = &sim->servers[i];

		if (side >> i & 1)
			inside += !server->is_away;
		else if (server->is_back && cluster_phase(server->node->cluster) == CLUSTER_MEMBER)
			outside += is_counted_by(sim, side, i);
	}
	return outside >= inside ? side : 0;
}

static void check_minority(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;

	if ((sim->cutoff.minority >> index & 1) && sim->now_us > sim->cutoff.since_us + FENCED_US &&
	    sim_node_is_open(node) && core_may_serve(node->dataplane.node.cores[0]))
		sim_history_violate(&sim->history, 19,
				    "node %u is cut off from the majority, and serves", index);
}

/* A cache may miss. So the keys of a partition that it is about to empty may be absent afterwards. */
static void note_doubts(struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);

	for (uint32_t p = 0; sim->options.is_cache && p < sim->partition_count; p++)
		sim->is_given_up[p] |= manager_view(manager, p).may_be_stale;
}

void sim_check_one_owner(struct sim *sim, uint32_t index)
{
	note_doubts(sim, index);
	if (sim->options.is_unfenced)
		return; /* this option allows two owners */
	check_successors(sim, index);
	check_minority(sim, index);
}
