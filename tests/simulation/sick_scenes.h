/* SPDX-License-Identifier: BSD-3-Clause */
/* Scenes in a settled cluster whose nodes can become sick or slow. */
#ifndef TESTS_SIMULATION_SICK_SCENES_H
#define TESTS_SIMULATION_SICK_SCENES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/health/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/migration/move/move_state.h"
#include "controlplane/migration/migrator_state.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/replication/replication_state.h"
#include "storage/shard_state.h"
#include "tests/simulation/scenes.h"
#include "tests/simulation/sick_node.h"

/* Defines a test whose body begins in a settled cluster. The arguments are its sim_options. */
#define SCENE(name, ...)                                                                           \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play((struct sim_options){ __VA_ARGS__ }, name##_scene);                           \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

static const struct sim_layout pair = { .witnesses = 1u << 2 };

static inline void begin_scene(void *context, struct sim *sim)
{
	void (**scene)(struct sim *) = context;

	sick_node_prepare(sim);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	(*scene)(sim);
}

static inline void complete_options(struct sim_options *options, const struct sim_script *script)
{
	options->seed = options->seed ?: 1;
	options->node_count = options->node_count ?: 3;
	options->partition_count = 16;
	options->worker_count = options->worker_count ?: 1;
	options->faults |= SIM_FAULT_SICK;
	options->is_every_fault = options->is_auto = true;
	options->script = script;
}

static inline void play(struct sim_options options, void (*scene)(struct sim *sim))
{
	const struct sim_script script = { .context = &scene, .run = begin_scene };

	complete_options(&options, &script);
	run(&options);
}

static inline struct cluster *cluster_at(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node->cluster;
}

static inline uint32_t count_owned(const struct sim *sim, uint32_t index)
{
	return partition_set_count(sim->servers[index].node->held);
}

#endif
