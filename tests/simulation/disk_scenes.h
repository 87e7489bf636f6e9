/* SPDX-License-Identifier: BSD-3-Clause */
/* Steps that the scripts for clusters with disks have in common. */
#ifndef TESTS_SIMULATION_DISK_SCENES_H
#define TESTS_SIMULATION_DISK_SCENES_H

#include "tests/simulation/scenes.h"

/* Until the copies are made, and the saves that follow a start. The disks are fast. */
static inline void prepare(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count && sim->servers[i].disk; i++)
		sim->servers[i].disk->ticks_max = 0;
	sim_run_for(sim, 3 * SECOND_US, NULL);
}

static inline void set_idle(struct sim *sim, bool is_idle)
{
	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].is_idle = is_idle;
		if (sim->clients[i].due_us == UINT64_MAX)
			sim->clients[i].due_us = sim->now_us;
		sim_plan_client(sim, i);
	}
}

static inline void crash_all(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			sim_crash_node(sim, i);
	}
}

static inline void start_all(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_restart_node(sim, i);
}

#endif
