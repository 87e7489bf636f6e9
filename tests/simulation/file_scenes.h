/* SPDX-License-Identifier: BSD-3-Clause */
/* Steps for scenes in which it matters what each file has. Node 0 owns all partitions at first. */
#ifndef TESTS_SIMULATION_FILE_SCENES_H
#define TESTS_SIMULATION_FILE_SCENES_H

#include "tests/simulation/cluster_scenes.h"
#include "tests/simulation/disk_scenes.h"

/* These fields of struct sim_options give each node a disk. */
#define WITH_DISKS .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true, .partition_count = 8

static inline void let_clients_rest(struct sim *sim)
{
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
}

static inline void save_at(struct sim *sim, uint32_t index)
{
	snapshot_scheduler_order(sim->servers[index].node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US / 4, NULL);
}

/* Returns the version of the last write of partition 0 at the node that serves it, or 0 if none does. */
static inline uint64_t served_version(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && sim_node_serves(node, 0))
			return partition_version(unit_dataplane_partition(&node->dataplane, 0));
	}
	return 0;
}

/* Runs event by event, so that a scene can strike between two steps. The condition must hold within ten seconds. */
static inline void step_until(struct sim *sim, bool (*is_reached)(struct sim *sim))
{
	uint64_t end_us = sim->now_us + 10 * SECOND_US;

	while (!is_reached(sim) && sim->now_us < end_us && sim->history.violation.invariant == 0)
		sim_run_for(sim, 1, NULL);
	CU_ASSERT(is_reached(sim));
}

#endif
