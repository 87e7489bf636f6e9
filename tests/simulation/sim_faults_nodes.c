/* SPDX-License-Identifier: BSD-3-Clause */
/* Faults of nodes, and what operators do at a bad moment. */
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "tests/simulation/sim_state.h"

#define WALL_MS_MAX 3600000u
/* A flapping node stands still for the first time, and then works for the second. */
#define FLAP_US 4000000u
#define FLAP_WELL_US 1000000u

/* A cluster without a disk lives as long as a majority remembers. */
bool sim_kill(struct sim *sim, uint32_t node, uint32_t most_us)
{
	if (!sim->servers[node].node || 2 * (sim_down_count(sim) + 1) >= sim_member_count(sim) ||
	    !sim_is_another_staying(sim, node))
		return false;
	sim_crash_node(sim, node);
	sim_push(sim, (struct sim_event){ .kind = EVENT_RESTART, .node = node },
		 100000 + sim_below(sim, most_us), NULL, 0);
	return true;
}

bool sim_act_crash(struct sim *sim)
{
	return sim_kill(sim, sim_any_node(sim), 20000000);
}

static void set_wall(struct sim *sim, uint32_t index, int64_t wall_ms)
{
	struct server *server = sim_server_of(sim, index);

	wall_ms = RTE_MAX(wall_ms, -(int64_t)SIM_UNIX_MS); /* no clock shows a time before 1970 */
	sim_tell(sim, "the wall clock of node %u jumps by %.3f s", index,
		 (double)(wall_ms - server->clock.wall_ms) / 1000);
	server->clock.wall_ms = wall_ms;
	if (server->node)
		sim_node_set_wall(server->node, wall_ms);
}

bool sim_act_clock(struct sim *sim)
{
	int64_t wall_ms = (int64_t)sim_below(sim, WALL_MS_MAX);
	uint32_t node = sim_any_node(sim);

	set_wall(sim, node, sim_below(sim, 2) ? wall_ms : -wall_ms);
	return true;
}

static bool has_uncorrected_jump(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && node->options.clock.jumped_ms != 0 &&
		    cluster_clock(node->cluster)->standing == CLOCK_LEAPT)
			return true;
	}
	return false;
}

/* Only one clock is wrong at a time: if there is one, it is corrected instead. */
bool sim_act_boot(struct sim *sim)
{
	static const int64_t errors_ms[] = { 3000, 60000, WALL_MS_MAX, SIM_UNIX_MS - 1000 };
	int64_t error_ms = errors_ms[sim_below(sim, RTE_DIM(errors_ms))];
	uint32_t node = sim_any_node(sim);

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].clock.wall_ms == 0)
			continue;
		if (sim->servers[i].node)
			set_wall(sim, i, 0);
		sim->has_wrong_boot = !sim->servers[i].node;
		return sim->servers[i].node != NULL;
	}
	if (has_uncorrected_jump(sim) || !sim_kill(sim, node, 2000000))
		return false;
	set_wall(sim, node, sim_below(sim, 2) ? error_ms : -error_ms);
	sim->has_wrong_boot = true;
	return true;
}

/* Only one clock is wrong at a time, and another member runs that knows the time. */
bool sim_act_jump(struct sim *sim)
{
	static const int64_t jumps_ms[] = { 6000, 60000, WALL_MS_MAX, INT64_C(24) * WALL_MS_MAX };
	const int64_t jump_ms = jumps_ms[sim_below(sim, RTE_DIM(jumps_ms))];
	const uint32_t index = sim_any_node(sim);
	struct sim_node *node = sim->servers[index].node;
	uint32_t steady_count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *other = sim->servers[i].node;
		const struct item_clock *clock = other ? cluster_clock(other->cluster) : NULL;

		/* A node that starts with a wrong wall clock would judge the jump by it. */
		if (clock ? clock->standing == CLOCK_LEAPT : sim->servers[i].clock.wall_ms != 0)
			return false;
		steady_count += clock && clock->standing == CLOCK_STEADY &&
				cluster_phase(other->cluster) == CLUSTER_MEMBER;
	}
	if (!node || !cluster_is_serving(node->cluster) || steady_count < 2 ||
	    sim->servers[index].paused_us > sim->now_us)
		return false;
	sim_tell(sim, "the monotonic clock of node %u jumps by %.0f s", index, (double)jump_ms / 1000);
	node->options.clock.jumped_ms += jump_ms;
	/* The node knows the time up to its last tick, and learns the rest from late messages. */
	sim->history.clock_error_ms = RTE_MAX(sim->history.clock_error_ms, CLUSTER_TICK_MS);
	sim_turn_in(sim, index, 1);
	return true;
}

static bool is_place_taken(const struct sim *sim, uint32_t place)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->places[i] == place)
			return true;
	}
	return false;
}

/* To a place where nobody is, perhaps where somebody was. */
static void move_place(struct sim *sim, uint32_t node)
{
	uint32_t place;

	do
		place = sim_below(sim, RTE_MAX(sim->node_count, SIM_NODE_SMALL_MAX) +
					       SIM_PLACE_SPARE);
	while (is_place_taken(sim, place));
	sim->places[node] = place;
	sim_tell(sim, "clients will have to find node %u at address %u", node, place);
}

bool sim_act_rebirth(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);
	bool is_moving = sim_below(sim, 2), is_moving_data = sim_below(sim, 2);

	if (!sim_kill(sim, node, 5000000))
		return false;
	if (is_moving) {
		sim->homes[node]++;
		sim_tell(sim, "node %u will have address %u", node, sim->homes[node]);
	}
	if (is_moving_data)
		move_place(sim, node);
	if (!is_moving && !is_moving_data)
		set_wall(sim, node,
			 sim->servers[node].clock.wall_ms - (int64_t)sim_below(sim, WALL_MS_MAX));
	return true;
}

bool sim_act_pause(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);
	uint64_t pause_us = 1000u << sim_below(sim, 14);

	sim_tell(sim, "node %u stands still for %.3f s", node, (double)pause_us / 1e6);
	sim->servers[node].paused_us = sim->now_us + pause_us;
	return true;
}

void sim_flap(struct sim *sim, const struct sim_event *event)
{
	struct sim_event next = *event;

	if (sim->is_healed)
		return;
	sim_tell(sim, "node %u flaps, and stands still for %.3f s", event->node, FLAP_US / 1e6);
	sim->servers[event->node].paused_us = sim->now_us + FLAP_US;
	if (next.number-- > 0)
		sim_push(sim, next, FLAP_US + FLAP_WELL_US, NULL, 0);
}

/* It happens once in a run. The other faults go on from the third pause, when the cluster begins to shun the node. */
bool sim_act_flap(struct sim *sim)
{
	if (sim->result->counts.faults[SIM_FAULT_NUMBER_FLAP] > 0)
		return false;
	sim_flap(sim,
		 &(struct sim_event){ .kind = EVENT_FLAP, .node = sim_any_node(sim), .number = 3 });
	sim->quiet_until_us = RTE_MAX(sim->quiet_until_us, sim->now_us + UINT64_C(3) * FLAP_US +
								   UINT64_C(2) * FLAP_WELL_US);
	return true;
}

uint32_t sim_draw_failover_ms(struct sim *sim, uint32_t index)
{
	static const uint32_t times_ms[] = { FAILOVER_MS_MIN, FAILOVER_MS_MIN, 2000,
					     FAILOVER_MS_MAX };

	if (sim->options.failover_ms != 0 || !(sim->faults & SIM_FAULT_TIMES))
		return sim->servers[index].failover_option ?: sim->options.failover_ms;
	return times_ms[prng_below(&sim->fault_prngs[SIM_FAULT_NUMBER_TIMES], RTE_DIM(times_ms))];
}

/* A cluster whose last member stops is gone. */
static bool is_anyone_left(const struct sim *sim, uint32_t without)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = &sim->servers[i];

		if (i != without && server->node && server->is_back &&
		    cluster_phase(server->node->cluster) == CLUSTER_MEMBER)
			return true;
	}
	return false;
}

/* As after a death, a majority has to remember: so others are not stopped or killed meanwhile, unless it is large. */
bool sim_act_stop(struct sim *sim)
{
	uint32_t index = sim_any_node(sim), within_ms = 1000u << sim_below(sim, 6);
	uint32_t down = sim_down_count(sim);

	if (!is_anyone_left(sim, index) || (down > 0 && 2 * (down + 1) >= sim_member_count(sim)))
		return false;
	return sim_tell_to_stop(sim, index, within_ms);
}

bool sim_act_cancel(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);

	return sim_cancel(sim, node, sim_below(sim, sim->partition_count));
}

bool sim_act_full(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);
	uint64_t duration_us = 1000u << sim_below(sim, 11);

	if (!sim->servers[node].node)
		return false;
	sim_tell(sim, "node %u has no buffers for %.3f s", node, (double)duration_us / 1e6);
	sim->servers[node].out_of_buffers_until_us = sim->now_us + duration_us;
	return true;
}

bool sim_act_stall(struct sim *sim)
{
	uint32_t node = sim_any_node(sim);
	uint32_t worker = sim_below(sim, sim->worker_counts[sim->places[node]]);
	uint64_t duration_us = 1000u << sim_below(sim, 15);

	if (!sim->servers[node].node)
		return false;
	sim_tell(sim, "worker %u of node %u stands still for %.3f s", worker, node,
		 (double)duration_us / 1e6);
	sim_stall_worker(sim, node, worker, duration_us);
	return true;
}
