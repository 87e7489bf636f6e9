/* SPDX-License-Identifier: BSD-3-Clause */
/* Faults of nodes that have snapshots. With them a cluster outlives any number of its nodes. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/join_state.h"
#include "tests/simulation/sim_checks_saved.h"
#include "tests/simulation/sim_state.h"

#define SECOND_US 1000000u
#define RESTART_US_MAX (4 * SECOND_US)
/* A node that has a copy notices within this time that the owner is gone. */
#define NOTICE_US_MAX (6 * SECOND_US)

/* Half of the seeds have no disks, whatever faults they have drawn. */
void sim_draw_disks(struct sim *sim)
{
	static const uint32_t intervals_ms[] = { 0, 500, 2000, 8000 };
	static const uint32_t ticks[] = { 0, 0, 2, 15 };
	struct prng *prng = &sim->fault_prngs[SIM_FAULT_NUMBER_SNAPSHOT];
	uint32_t interval_ms = intervals_ms[prng_below(prng, RTE_DIM(intervals_ms))];

	if (prng_below(prng, 2) && !sim->options.is_every_fault)
		sim->faults &= ~(uint64_t)SIM_FAULT_DISKS;
	for (uint32_t i = 0; sim_has(sim, SIM_FAULT_DISKS) && i < sim->node_count; i++) {
		uint32_t ticks_max = ticks[prng_below(prng, RTE_DIM(ticks))];

		sim->servers[i].disk = sim_disk_create(prng_next(prng), interval_ms, ticks_max);
	}
	for (uint32_t i = 0; sim->options.keeps_votes && i < sim->node_count; i++) {
		if (!sim->servers[i].disk)
			sim->servers[i].votes_disk = sim_disk_create(prng_next(prng), 0, 0);
	}
}

static bool is_saved(const struct server *server)
{
	return !server->is_away && sim_disk_has_file(server->disk);
}

/* The file of a node that has left names no cluster, also after it has started again. */
static bool remembers_cluster(const struct server *server)
{
	const struct node *self = server->node ? gossip_self(server->node->gossip) : NULL;
	struct snapshot_info info = { 0 };
	struct snapshot_reader reader;
	bool remembers;

	if (!is_saved(server) || (self && self->state != NODE_ACTIVE && !self->is_returning))
		return false;
	remembers = snapshot_reader_open(&reader, snapshot_file_path(&server->disk->file)) ==
			    SNAPSHOT_GOOD &&
		    snapshot_reader_info(&reader, &info) == SNAPSHOT_GOOD && info.cluster;
	snapshot_reader_close(&reader);
	snapshot_info_free(&info);
	return remembers;
}

/* No simulated node creates a cluster a second time. */
static bool is_saved_by_other(const struct sim *sim, uint32_t index)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != index && remembers_cluster(&sim->servers[i]))
			return true;
	}
	return false;
}

void sim_wipe(struct sim *sim, uint32_t index)
{
	if (!is_saved_by_other(sim, index))
		return;
	sim_tell(sim, "node %u loses its disk", index);
	sim_forget_disk(sim, index);
	sim_disk_wipe(sim_server_of(sim, index)->disk);
	sim_forget_removals(sim, index);
}

void sim_continue_alone(struct sim *sim)
{
	struct sim_node *alone = NULL;
	char error[CLUSTER_ERROR_SIZE];

	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct sim_node *node = sim->servers[i].node;

		if (node && gossip_is_joined(node->gossip))
			return;
		if (node && sim_snapshots_kept(node->snapshots) &&
		    join_of(node->cluster)->remembered == 0 &&
		    node->snapshots->found.kept.cluster_id != 0)
			alone = node;
	}
	if (alone && cluster_found(alone->cluster, error) == 0)
		sim_tell(sim, "an operator has node %u continue its cluster", alone->options.index);
}

void sim_strike(struct sim *sim, const struct sim_event *event)
{
	if (sim->is_healed || !sim_server_of(sim, event->node)->node)
		return;
	if (event->kind == EVENT_STOP) {
		sim_tell_to_stop(sim, event->node, (uint32_t)event->number);
		return;
	}
	sim_crash_node(sim, event->node);
	if (event->number)
		sim_wipe(sim, event->node);
}

/* ---- one node ---- */

static bool save_all(struct sim *sim)
{
	sim_tell(sim, "an operator has all nodes save");
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			snapshot_scheduler_order(sim->servers[i].node->snapshots->scheduler);
	}
	return true;
}

bool sim_act_snapshot(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);

	switch (sim_below(sim, 4)) {
	case 0:
		return save_all(sim);
	case 1:
		return is_saved(&sim->servers[node]) && sim_tell_to_stop(sim, node, 0);
	default:
		return sim_kill(sim, node, RESTART_US_MAX);
	}
}

bool sim_act_wipe(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);

	if (!sim_kill(sim, node, RESTART_US_MAX))
		return false;
	sim_wipe(sim, node);
	return true;
}

/* ---- several ---- */

static bool may_begin_series(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!sim->servers[i].is_away && !is_saved(&sim->servers[i]))
			return false;
	}
	return sim->now_us >= sim->disks_busy_until_us;
}

static void plan_crash(struct sim *sim, uint32_t node, uint64_t in_us)
{
	bool is_wiped = sim_below(sim, 4) == 0 && sim_has(sim, SIM_FAULT_WIPE);

	sim_push(sim, (struct sim_event){ .kind = EVENT_CRASH, .node = node, .number = is_wiped },
		 in_us, NULL, 0);
}

/* The nodes (bits) start again in any order. In half of the series nothing else begins until then. */
static void end_series(struct sim *sim, uint32_t nodes, uint64_t in_us)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (nodes >> i & 1)
			sim_push(sim, (struct sim_event){ .kind = EVENT_RESTART, .node = i },
				 in_us + 1 + sim_below(sim, RESTART_US_MAX), NULL, 0);
	}
	sim->disks_busy_until_us = sim->now_us + in_us + RESTART_US_MAX;
	sim->quiet_until_us =
		RTE_MAX(sim->quiet_until_us, sim_below(sim, 2) ? sim->disks_busy_until_us : 0);
}

/* Begins a join, a leave, a stop or a move, and returns after how long the first node is to crash. */
static uint64_t begin_moves(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);

	switch (sim_below(sim, 6)) {
	case 0:
		sim_order(sim, node, sim_below(sim, sim->partition_count));
		break;
	case 1:
		sim_act_stop(sim);
		break;
	case 2:
	case 3:
		if (sim_has(sim, SIM_FAULT_RESIZE))
			sim_act_resize(sim);
		break;
	default:
		return 0;
	}
	return sim_below(sim, 4000u << sim_below(sim, 11));
}

bool sim_act_blackout(struct sim *sim)
{
	uint32_t first = sim_any_node(sim), count = 2 + sim_below(sim, sim->node_count - 1);
	uint32_t gap_us = 4000u << sim_below(sim, 11), nodes = 0;
	uint64_t in_us;

	if (!may_begin_series(sim))
		return false;
	in_us = begin_moves(sim);
	sim_tell(sim, "%u nodes are going to crash", count);
	for (uint32_t i = 0; i < count; i++) {
		nodes |= 1u << (first + i) % sim->node_count;
		plan_crash(sim, (first + i) % sim->node_count, in_us);
		in_us += sim_below(sim, gap_us);
	}
	end_series(sim, nodes, in_us);
	return true;
}

static bool has_copy(const struct sim *sim, uint32_t index, uint32_t partition)
{
	const struct sim_node *node = sim->servers[index].node;

	return node && (sim_node_serves(node, partition) || sim_is_backup(node, partition));
}

/* The others that have the partition crash, and so many more that the backup cannot take it over. */
bool sim_act_last(struct sim *sim)
{
	uint32_t partition = sim_below(sim, sim->partition_count), last = 0, nodes = 0;
	uint64_t in_us = sim_below(sim, NOTICE_US_MAX);
	uint32_t within_ms = 500 * sim_below(sim, 3);

	while (last < sim->node_count &&
	       !(sim->servers[last].node && sim_is_backup(sim->servers[last].node, partition)))
		last++;
	if (last == sim->node_count || !may_begin_series(sim))
		return false;
	sim_tell(sim, "node %u is going to have the last copy of partition %u", last, partition);
	for (uint32_t i = 0; i < sim->node_count; i++)
		nodes |= (uint32_t)(i != last && has_copy(sim, i, partition)) << i;
	for (uint32_t i = 0; 2 * (uint32_t)__builtin_popcount(nodes) < sim->node_count; i++)
		nodes |= (uint32_t)(i != last) << i;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (nodes >> i & 1)
			plan_crash(sim, i, 0);
	}
	sim_push(sim, (struct sim_event){ .kind = EVENT_STOP, .node = last, .number = within_ms },
		 in_us, NULL, 0);
	end_series(sim, nodes, in_us + within_ms * 1000);
	return true;
}
