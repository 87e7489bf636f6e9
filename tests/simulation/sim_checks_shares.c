/* SPDX-License-Identifier: BSD-3-Clause */
/* What must hold of the plan when all faults have ended: the members' shares are even. */
#include "tests/simulation/sim_state.h"

#include <stdlib.h>

/* A member that has failed often gets no partitions for some minutes. */
#define SHARES_S_MAX 1200u

/* Returns how many owners a rebalance would move. Zones and weights can rule out equal numbers of
 * partitions, so shares count as even when the planner finds no better ones.
 */
static uint32_t count_moves(const struct sim *sim)
{
	static struct rebalance_plan plan;
	uint32_t i = 0;

	while (!sim->servers[i].node)
		i++;
	if (rebalance_driver_plan(sim->servers[i].node->rebalancer, &plan) != 0)
		abort();
	return plan.move_count;
}

/* Operators, the load and a lack of memory may make shares uneven on purpose. */
static bool are_even_shares_promised(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node && !sim->servers[i].node->options.is_auto)
			return false;
	}
	return sim->is_auto && !sim->has_moved_by_hand && sim->options.balance == BALANCE_UNKNOWN &&
	       !sim->options.is_filling && !sim->history.is_evicting &&
	       !sim_has(sim, SIM_FAULT_MEMORY);
}

void sim_check_shares(struct sim *sim)
{
	if (!are_even_shares_promised(sim))
		return;
	for (uint32_t s = 0; s < SHARES_S_MAX && count_moves(sim) > 0; s++)
		sim_run_for(sim, 1000000, NULL);
	if (count_moves(sim) > 0)
		sim_history_violate(&sim->history, 32, "the shares stay uneven by %u partitions",
				    count_moves(sim));
}
