/* SPDX-License-Identifier: BSD-3-Clause */
/* Faults that wait for a migration to come into a phase, and then strike its source or its target. */
#include "tests/simulation/sim_state.h"

#include "controlplane/migration/migrator_phases.h"

/* What waits for a suspicion, a fence and a claim after it needs so long; nothing else happens meanwhile. */
#define QUIET_US 25000000u
#define QUIET_PERCENT 30u

static bool is_aimed(uint32_t fault)
{
	switch (fault) {
	case SIM_FAULT_NUMBER_CUT:
	case SIM_FAULT_NUMBER_ISOLATE:
	case SIM_FAULT_NUMBER_CRASH:
	case SIM_FAULT_NUMBER_PAUSE:
	case SIM_FAULT_NUMBER_BREAK:
	case SIM_FAULT_NUMBER_CANCEL:
	case SIM_FAULT_NUMBER_STALL:
	case SIM_FAULT_NUMBER_GROUP:
	case SIM_FAULT_NUMBER_ONEWAY:
		return true;
	default:
		return false;
	}
}

/* One that the seed took; SIM_FAULT_COUNT: it took none. */
static uint32_t choose_fault(struct sim *sim)
{
	uint32_t taken[SIM_FAULT_COUNT], count = 0;

	for (uint32_t i = 0; i < SIM_FAULT_COUNT; i++) {
		if (is_aimed(i) && sim_has(sim, SIM_FAULT_BIT(i)))
			taken[count++] = i;
	}
	return count ? taken[sim_below(sim, count)] : SIM_FAULT_COUNT;
}

static uint32_t choose_phase(struct sim *sim, bool is_of_target)
{
	static const uint32_t of_source[] = { SOURCE_MARKING, SOURCE_COPYING, SOURCE_VERIFYING,
					      SOURCE_FENCING, SOURCE_COMMITTING };

	return is_of_target ? TARGET_PREPARING + sim_below(sim, TARGET_FINALIZING)
			    : of_source[sim_below(sim, RTE_DIM(of_source))];
}

bool sim_act_aim(struct sim *sim)
{
	struct aim aim = { .is_armed = true,
			   .fault = choose_fault(sim),
			   .is_of_target = sim_below(sim, 2),
			   .strikes_target = sim_below(sim, 2) };

	if (aim.fault == SIM_FAULT_COUNT || sim->aim.is_armed)
		return false;
	aim.state = choose_phase(sim, aim.is_of_target);
	sim->aim = aim;
	return true;
}

static uint32_t index_of(const struct sim *sim, uint64_t id)
{
	uint32_t index = 0;

	while (index < sim->node_count && sim_node_id(index) != id)
		index++;
	return index;
}

/* The other end of a migration that is in the phase at this node; 'node_count': there is none. */
static uint32_t find_other_end(const struct sim *sim, const struct sim_node *node)
{
	struct migration_view views[2 * SIM_PARTITION_MAX];
	uint32_t count = migrator_list(node->migrator, views, RTE_DIM(views));

	for (uint32_t i = 0; i < count; i++) {
		if (views[i].is_source != sim->aim.is_of_target && views[i].phase == sim->aim.state)
			return index_of(sim, views[i].peer);
	}
	return sim->node_count;
}

/* Whatever node the fault asks for, it gets 'first', then 'second'. */
static void strike(struct sim *sim, uint32_t first, uint32_t second)
{
	sim_tell(sim, "a migration between nodes %u and %u is %s", first, second,
		 sim->aim.is_of_target ? migration_target_state_name(sim->aim.state)
				       : migration_source_state_name(sim->aim.state));
	sim->aim.is_armed = false;
	sim->chance = &sim->fault_prngs[SIM_FAULT_NUMBER_AIM];
	sim->wanted[1] = first;
	sim->wanted[0] = second;
	sim->wanted_count = 2;
	sim_throw(sim, sim->aim.fault);
	sim->wanted_count = 0;
	if (sim_is_chosen(sim, QUIET_PERCENT))
		sim->quiet_until_us = sim->now_us + QUIET_US;
	sim->chance = &sim->prng;
}

void sim_take_aim(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim_server_of(sim, index)->node;
	uint32_t other;

	if (!sim->aim.is_armed || !sim_has(sim, SIM_FAULT_AIM) || !node)
		return;
	other = find_other_end(sim, node);
	if (other == sim->node_count)
		return;
	if (sim->aim.is_of_target == sim->aim.strikes_target)
		strike(sim, index, other);
	else
		strike(sim, other, index);
}
