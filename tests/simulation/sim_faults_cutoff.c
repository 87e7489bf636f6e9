/* SPDX-License-Identifier: BSD-3-Clause */
/* Faults that last until the others may have taken over: a group that is cut off, a port that works in one direction, and a majority that
 * crashes without disks. Operators go on giving commands meanwhile, on both sides.
 */
#include "controlplane/cluster/contract.h"
#include "tests/simulation/sim_state.h"

#define SECOND_US 1000000u
/* A cache takes over after about 15 s. Some faults end before that, and some just then. */
#define CUTOFF_US_MIN (12 * SECOND_US)
#define CUTOFF_US_MAX (22 * SECOND_US)
#define EARLY_US (3 * SECOND_US)
#define ORDER_COUNT_MAX 8u
#define SPARE_COUNT_MAX 3u
#define LARGE_ONE_IN 8u
#define RESTART_US_MAX (4 * SECOND_US)

void sim_draw_nodes(struct sim *sim)
{
	struct prng *large = &sim->fault_prngs[SIM_FAULT_NUMBER_LARGE];
	uint32_t spares = 0;

	if (sim->options.node_count != 0)
		return;
	if (sim_has(sim, SIM_FAULT_LARGE) && prng_below(large, LARGE_ONE_IN) == 0)
		sim->node_count = SIM_NODE_SMALL_MAX + 1 +
				  prng_below(large, SIM_NODE_MAX - SIM_NODE_SMALL_MAX);
	if (sim_has(sim, SIM_FAULT_ORDERS))
		spares =
			prng_below(&sim->fault_prngs[SIM_FAULT_NUMBER_ORDERS], SPARE_COUNT_MAX + 1);
	for (; spares > 0 && sim->node_count < SIM_NODE_MAX; spares--)
		sim->servers[sim->node_count++].is_away = true;
}

/* ---- commands during a fault ---- */

static uint32_t all_nodes(const struct sim *sim)
{
	return (1u << sim->node_count) - 1;
}

static void cut_between(struct sim *sim, uint32_t from_nodes, uint32_t to_nodes)
{
	for (uint32_t from = 0; from < sim->node_count; from++) {
		for (uint32_t to = 0; to < sim->node_count; to++) {
			if ((from_nodes >> from & 1) && (to_nodes >> to & 1))
				sim_cut(sim, from, to);
		}
	}
}

static uint32_t side_of(const struct sim *sim, uint32_t node)
{
	uint32_t group = sim->cutoff.group;

	return group >> node & 1 ? group : all_nodes(sim) & ~group;
}

/* The nodes on the side of 'seed' that are no members start, and join through it. */
static void join_all_at(struct sim *sim, uint32_t seed)
{
	sim->first_seed = seed;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].is_away && (side_of(sim, seed) >> i & 1))
			sim_restart_node(sim, i);
	}
	sim->first_seed = 0;
}

/* The operator thinks that the other side is dead, and tries for a while to get rid of it. */
static void give_up_other_side(struct sim *sim, uint32_t at)
{
	bool is_claiming = sim_below(sim, 2);

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!(side_of(sim, at) >> i & 1))
			sim_plan_removal(sim, at, i, is_claiming);
	}
}

static void act_at(struct sim *sim, uint32_t at, bool (*act)(struct sim *sim))
{
	sim->wanted[0] = at;
	sim->wanted_count = 1;
	act(sim);
	sim->wanted_count = 0;
}

void sim_give_order(struct sim *sim, uint32_t at)
{
	if (sim->is_healed || sim->cutoff.group == 0)
		return;
	sim->chance = &sim->fault_prngs[SIM_FAULT_NUMBER_ORDERS];
	sim->result->counts.faults[SIM_FAULT_NUMBER_ORDERS]++;
	switch (sim_below(sim, 10)) {
	case 0:
	case 1:
		join_all_at(sim, at);
		break;
	case 2:
	case 3:
		give_up_other_side(sim, at);
		break;
	case 4:
		act_at(sim, at, sim_act_stop);
		break;
	case 5:
		act_at(sim, at, sim_act_resize);
		break;
	case 6:
		act_at(sim, at, sim_act_operators);
		break;
	case 7:
	case 8:
		act_at(sim, at, sim_let_leave);
		break;
	default:
		sim_order_copies(sim, at);
		sim_accept_losses(sim, at);
		break;
	}
	sim->chance = &sim->prng;
}

/* Most commands go to the victim, and half of them come before its fence can have closed. */
static void plan_orders(struct sim *sim, uint32_t victim, uint32_t duration_us)
{
	for (uint32_t count = sim_below(sim, ORDER_COUNT_MAX + 1); count > 0; count--) {
		uint32_t at = sim_below(sim, 3) ? victim : sim_any_node(sim);
		uint32_t within_us = sim_below(sim, 2) ? EARLY_US : duration_us;

		sim_push(sim, (struct sim_event){ .kind = EVENT_ORDER, .node = at },
			 sim_below(sim, within_us), NULL, 0);
	}
}

/* ---- faults that last ---- */

/* They take much virtual time, so a seed has one of them at most. */
static bool may_begin_cutoff(const struct sim *sim)
{
	return sim->cutoff.since_us == 0;
}

/* Mostly the owner of a partition, because the others will want to take that over. */
static uint32_t draw_victim(struct sim *sim)
{
	uint32_t owner = (uint32_t)(sim->owners[sim_below(sim, sim->partition_count)] >> 32);

	return owner < sim->node_count && sim->wanted_count == 0 && sim_below(sim, 4) != 0
		       ? owner
		       : sim_any_node(sim);
}

static void begin_cutoff(struct sim *sim, uint32_t victim, uint32_t group)
{
	uint32_t duration_us = CUTOFF_US_MIN + sim_below(sim, CUTOFF_US_MAX - CUTOFF_US_MIN);

	sim->cutoff.group = group;
	sim->cutoff.since_us = sim->now_us;
	sim->cutoff.until_us = sim->now_us + duration_us;
	sim->cut_until_us = RTE_MAX(sim->cut_until_us, sim->cutoff.until_us);
	sim_push(sim, (struct sim_event){ .kind = EVENT_MEND }, duration_us, NULL, 0);
	if (sim_below(sim, 2))
		sim->quiet_until_us = RTE_MAX(sim->quiet_until_us, sim->cutoff.until_us);
	if (sim_has(sim, SIM_FAULT_ORDERS))
		plan_orders(sim, victim, duration_us);
}

void sim_end_cutoff(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->cutoff.group >> i & 1)
			sim->servers[i].defects &= ~sim->cutoff.defects;
	}
	sim->cutoff = (struct cutoff){ .since_us = sim->cutoff.since_us };
}

void sim_cut_group_off(struct sim *sim, uint32_t group)
{
	uint32_t others = all_nodes(sim) & ~group;

	sim->cutoff.group = group;
	sim->cutoff.since_us = sim->now_us;
	cut_between(sim, group, others);
	cut_between(sim, others, group);
	sim->cutoff.minority = sim_find_minority(sim, group) | sim_find_minority(sim, others);
}

/* Up to half of the members, and most nodes that may join later. */
static uint32_t draw_group(struct sim *sim, uint32_t victim)
{
	uint32_t group = 1u << victim;

	for (uint32_t count = sim_below(sim, sim->node_count / 2); count > 0; count--)
		group |= 1u << sim_any_node(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		group |= (uint32_t)(sim->servers[i].is_away && sim_below(sim, 4) != 0) << i;
	return group;
}

bool sim_act_group(struct sim *sim)
{
	uint32_t victim = draw_victim(sim);
	uint32_t group = draw_group(sim, victim), others = all_nodes(sim) & ~group;
	uint32_t way = sim_below(sim, 4);

	if (!may_begin_cutoff(sim) || others == 0)
		return false;
	sim_tell(sim, "the nodes %#x %s", group,
		 way == 0   ? "are not heard by the others"
		 : way == 1 ? "do not hear the others"
			    : "are cut off from the others");
	if (way == 0)
		cut_between(sim, group, others);
	else if (way == 1)
		cut_between(sim, others, group);
	else
		sim_cut_group_off(sim, group);
	begin_cutoff(sim, victim, group);
	return true;
}

bool sim_act_oneway(struct sim *sim)
{
	static const struct {
		enum sim_defect defect;
		const char *text;
	} ways[] = {
		{ SIM_DEFECT_BUS_OUT, "bus sends" },
		{ SIM_DEFECT_BUS_IN, "bus receives" },
		{ SIM_DEFECT_DATA_OUT, "data port sends" },
		{ SIM_DEFECT_DATA_IN, "data port receives" },
	};
	uint32_t node = draw_victim(sim), way = sim_below(sim, RTE_DIM(ways));

	if (!may_begin_cutoff(sim) || sim->servers[node].is_away)
		return false;
	sim_tell(sim, "at node %u the %s nothing", node, ways[way].text);
	sim->cutoff.defects = ways[way].defect;
	sim->servers[node].defects |= ways[way].defect;
	begin_cutoff(sim, node, 1u << node);
	return true;
}

/* One member stays up, because no simulated node creates a cluster a second time. */
bool sim_act_majority(struct sim *sim)
{
	uint32_t survivor = sim_any_node(sim) % GOSSIP_SEED_COUNT_MAX; /* all nodes ask these */
	const struct server *server = &sim->servers[survivor];
	uint32_t spared = sim_below(sim, (sim_member_count(sim) + 1) / 2);

	if (server->disk || !server->is_back || server->is_stopping ||
	    cluster_phase(server->node->cluster) != CLUSTER_MEMBER)
		return false;
	sim_tell(sim, "a majority crashes, and node %u does not", survivor);
	for (uint32_t step = 1; step < sim->node_count; step++) {
		uint32_t i = (survivor + step) % sim->node_count;

		if (!sim->servers[i].node)
			continue;
		if (spared > 0) {
			spared--;
			continue;
		}
		sim_crash_node(sim, i);
		sim_push(sim, (struct sim_event){ .kind = EVENT_RESTART, .node = i },
			 1 + sim_below(sim, RESTART_US_MAX), NULL, 0);
	}
	return true;
}
