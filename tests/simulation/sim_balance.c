/* SPDX-License-Identifier: BSD-3-Clause */
/* Counters that grow by a model, and seeds whose faults meet moves by load. */
#include "tests/simulation/sim_balance.h"

#include "controlplane/placement/contract.h"
#include "dataplane/wire/wire_partition.h"

#define ADD_US 20000u
#define ROUNDS 3u
/* For the faults of the last round to end, and a plan to begin. */
#define WAIT_US_MAX 12000000u
#define WAITING_PAUSE_US 30000u

static void add_load(struct sim_load *load, const struct sim *sim, struct sim_node *node)
{
	uint32_t hot = wire_place_key(load->hottest.bytes, load->hottest.size, sim->partition_count,
				      sim->options.has_slots);
	double seconds = (double)(sim->now_us - load->added_us) / 1e6;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (sim_node_serves(node, p))
			sim_node_core_of(node, p)->traffic[p].operations +=
				(uint64_t)(load->rates[p] * seconds *
					   (95 + prng_below(&load->prng, 11)) / 100);
	}
	node->hottest = load->hottest;
	node->hottest_per_s = sim_node_serves(node, hot) ? load->hottest_per_s : 0;
}

static void count_moves(struct sim_load *load, const struct sim *sim, const struct sim_node *node)
{
	const struct table_plan *plan = placement_plan(node->cluster);

	for (uint32_t p = 0; plan->is_by_load && p < sim->partition_count; p++) {
		if (placement_next_owner(node->cluster, p) != node->id ||
		    load->planned[p].plan == plan->number)
			continue;
		load->planned[p].plan = plan->number;
		load->planned[p].to = node->id;
		sim->result->counts.load_planned++;
	}
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (load->planned[p].to != node->id ||
		    (plan->is_by_load && !sim_node_serves(node, p)))
			continue;
		load->planned[p].to = 0;
		/* A plan ends when the table names the last new owner, which serves a moment later. */
		sim->result->counts.load_moves +=
			cluster_table_owner(cluster_owners(node->cluster), p) == node->id;
	}
}

bool sim_load_watch(void *context, struct sim *sim, const struct sim_event *event)
{
	struct sim_load *load = context;

	if (sim->result->counts.events == 1)
		*load = (struct sim_load){ .prng = { sim->options.seed } };
	if (event->kind == EVENT_GOSSIP && sim->servers[event->node].node)
		count_moves(load, sim, sim->servers[event->node].node);
	if (sim->now_us < load->added_us + ADD_US)
		return false;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = &sim->servers[i];

		if (!server->node)
			continue;
		if (!sim->is_healed && server->paused_us <= sim->now_us)
			add_load(load, sim, server->node);
		count_moves(load, sim, server->node);
	}
	load->added_us = sim->now_us;
	return false;
}

void sim_load_skew(struct sim_load *load, const struct sim *sim, uint32_t index, double part)
{
	const struct sim_node *node = sim->servers[index].node;
	uint32_t count = 0;

	for (uint32_t p = 0; node && p < sim->partition_count; p++)
		count += sim_node_serves(node, p);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		load->rates[p] =
			SIM_LOAD * ((1 - part) / sim->partition_count +
				    (count > 0 && sim_node_serves(node, p) ? part / count : 0));
}

bool sim_is_balancing(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node &&
		    placement_plan(sim->servers[i].node->cluster)->is_by_load)
			return true;
	}
	return false;
}

bool sim_ask_planner(struct sim *sim, bool is_dry, struct balance_answer *answer)
{
	char error[REFUSAL_TEXT_SIZE];

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = &sim->servers[i];

		if (server->node && server->node->balancer && server->paused_us <= sim->now_us &&
		    balancer_ask(server->node->balancer, is_dry, answer, error) == 0)
			return true;
	}
	return false;
}

static bool has_asked(struct sim *sim)
{
	struct balance_answer answer;

	return sim_ask_planner(sim, false, &answer) && answer.number != 0;
}

static void run_rounds(void *context, struct sim *sim)
{
	uint32_t steps = 1 + sim->steps_left / ROUNDS, pause_us = sim->clients[0].options.pause_us;

	for (uint32_t round = 0; round < ROUNDS; round++) {
		sim_load_skew(context, sim, sim_any_node(sim), 0.7);
		sim_set_pauses(sim, WAITING_PAUSE_US);
		sim_run_for(sim, WAIT_US_MAX,
			    sim->options.seed % 5 == 0 ? has_asked : sim_is_balancing);
		sim_set_pauses(sim, pause_us);
		/* a small partition moves in milliseconds, so most faults would come too late */
		if (sim_has(sim, SIM_FAULT_AIM))
			sim_throw(sim, SIM_FAULT_NUMBER_AIM);
		sim_run_steps(sim, steps);
	}
}

void sim_balance_choose(struct sim_options *options)
{
	static struct sim_load load;
	static const struct sim_script script = {
		.context = &load, .run = run_rounds, .watch = sim_load_watch, .draws_steps = true
	};

	options->script = &script;
	options->balance = BALANCE_LOAD;
	options->balancing = (struct balance_settings){ .lasting_ms = 2000,
							.moves_per_hour = 64,
							.floor = SIM_LOAD_FLOOR };
}
