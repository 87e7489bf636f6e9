/* SPDX-License-Identifier: BSD-3-Clause */
/* What must hold of migrations while they run: copies are true, parked requests end. */
#include "tests/simulation/sim_state.h"

/* A worker looks at what it parked in each of its turns; one that stands still takes none. */
#define PARKED_LATE_MS 20u

/* Records in order, each once, none from elsewhere: a copy never differs from the original (invariant 2). The digest finds out
 * before anything is lost; here finding out is a violation.
 */
static void check_copies(struct sim *sim, uint32_t index)
{
	struct migration_view views[2 * SIM_PARTITION_MAX];
	const struct migrator *migrator = sim_server_of(sim, index)->node->migrator;
	uint32_t count = migrator_list(migrator, views, RTE_DIM(views));

	for (uint32_t i = 0; i < count; i++) {
		if (views[i].reason == MIGRATION_MISMATCH)
			sim_history_violate(&sim->history, 2,
					    "partition %u: the copy differs from the original, says node %u",
					    views[i].partition, index);
	}
	if (manager_counters(migrator_manager(migrator))->differed > 0)
		sim_history_violate(&sim->history, 2, "a copy differs from the original, says node %u", index);
}

/* Each parked request is answered or refused within its bound (invariant 4). */
static void check_parked(struct sim *sim, uint32_t index)
{
	const struct unit_node *node = &sim_server_of(sim, index)->node->dataplane.node;

	for (uint32_t i = 0; i < node->shared->worker_count; i++) {
		const struct core *core = node->cores[i];

		for (uint32_t j = 0; j < core->parking.count && !(node->stalled >> i & 1); j++) {
			if (core->now_ms - core->parking.requests[j].since_ms >
			    PARKED_MS_MAX + PARKED_LATE_MS)
				sim_history_violate(&sim->history, 4,
						    "worker %u of node %u parks a request for ever",
						    i, index);
		}
	}
}

void sim_check_moves(struct sim *sim, uint32_t index)
{
	check_copies(sim, index);
	check_parked(sim, index);
}
