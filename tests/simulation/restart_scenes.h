/* SPDX-License-Identifier: BSD-3-Clause */
/* Scenes in which nodes stop and return while clients check every answer. A scene counts the copies
 * meanwhile (invariant 25), and knows where they belong afterwards (invariant 27).
 */
#ifndef TESTS_SIMULATION_RESTART_SCENES_H
#define TESTS_SIMULATION_RESTART_SCENES_H

#include "controlplane/cluster/cluster_state.h"
#include "controlplane/join/stop_progress.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "tests/simulation/quiet_scenes.h"

#define HANDOVER_MS 60000u
#define AWAY_MS 15000u
#define REPAIR_MS 3000u
#define LARGE_SIZE 4000u

/* Defines a test whose scene begins with a balanced cluster of nodes with disks. */
#define RESTART_SCENE(name, ...)                                                                   \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play(name##_scene, (struct sim_options){ WITH_DISKS, __VA_ARGS__ });               \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

struct restart_scene {
	void (*play)(struct sim *sim);
	struct partition_goal homes[PARTITIONS];
	/* These partitions (bits) have had items at a node that is not their home. */
	uint32_t strayed;
	/* No partition has had fewer copies. */
	uint32_t copies_min;
	/* These partitions (bits) have caught up at each node. */
	uint32_t caught_up[SIM_NODE_MAX];
};

static inline struct restart_scene *scene_of(const struct sim *sim)
{
	return sim->options.script->context;
}

static inline uint32_t any_running(const struct sim *sim)
{
	uint32_t i = 0;

	while (i < sim->node_count && !node_at(sim, i))
		i++;
	return i;
}

static inline struct partition_goal holders_of(const struct sim *sim, uint32_t partition)
{
	struct partition_entry newest = { 0 };

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i) &&
		    partition_entry_compare(cluster_entry(cluster_at(sim, i), partition), &newest) >
			    0)
			newest = *cluster_entry(cluster_at(sim, i), partition);
	}
	return partition_goal_of_entry(&newest);
}

static inline uint32_t count_fewest_copies(const struct sim *sim)
{
	uint32_t fewest = COPY_COUNT_MAX;

	for (uint32_t p = 0; p < PARTITIONS; p++) {
		const struct partition_goal holders = holders_of(sim, p);
		uint32_t count = 0;

		for (uint32_t i = 0; i < sim->node_count; i++)
			count += node_at(sim, i) && partition_goal_names(&holders, sim_node_id(i));
		fewest = RTE_MIN(fewest, count);
	}
	return fewest;
}

static inline const struct replica *replica_at(const struct sim *sim, uint32_t index,
					       uint32_t partition)
{
	return &migrator_manager(node_at(sim, index)->migrator)->replica[partition];
}

static inline bool watch_copies(void *context, struct sim *sim, const struct sim_event *event)
{
	struct restart_scene *scene = context;

	if (event->kind != EVENT_TURN || scene->homes[0].nodes[0] == 0 ||
	    !node_at(sim, event->node))
		return false;
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if (!sim_is_backup(node_at(sim, event->node), p))
			continue;
		if (!partition_goal_names(&scene->homes[p], sim_node_id(event->node)))
			scene->strayed |= 1u << p;
		if (replica_at(sim, event->node, p)->held.way == SYNC_BY_CATCH_UP)
			scene->caught_up[event->node] |= 1u << p;
	}
	scene->copies_min = RTE_MIN(scene->copies_min, count_fewest_copies(sim));
	return false;
}

static inline void begin_scene(void *context, struct sim *sim)
{
	struct restart_scene *scene = context;

	sim_set_pauses(sim, 100 * MS);
	prepare(sim);
	run_ms(sim, 10000);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, sim_is_settled));
	for (uint32_t p = 0; p < PARTITIONS; p++)
		scene->homes[p] = holders_of(sim, p);
	scene->copies_min = sim->options.copies;
	scene->play(sim);
}

static inline void play(void (*scene)(struct sim *sim), struct sim_options options)
{
	options.seed = 1;
	options.node_count = options.node_count ?: 4;
	options.is_auto = true;
	options.script = &(struct sim_script){ .context = &(struct restart_scene){ .play = scene },
					       .run = begin_scene,
					       .watch = watch_copies,
					       .starts_stopped_nodes = true };
	run(&options);
}

static inline void stop(struct sim *sim, uint32_t index)
{
	CU_ASSERT(sim_tell_to_stop(sim, index, HANDOVER_MS));
	RUN_UNTIL(sim, 10000, !node_at(sim, index));
}

static inline bool has_any_ended(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!node_at(sim, i))
			return true;
	}
	return false;
}

/* Node 0 is told 'lead_ms' before the others. Returns whether all have ended at the same moment. */
static inline bool stop_all(struct sim *sim, uint32_t lead_ms)
{
	bool was_at_once;

	/* Nodes that are told at a tick also end at one. */
	run_ms(sim, 100 - sim->now_us / MS % 100);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		CU_ASSERT(sim_tell_to_stop(sim, i, HANDOVER_MS));
		if (i == 0 && lead_ms > 0)
			run_ms(sim, lead_ms);
	}
	RUN_UNTIL(sim, 10000, has_any_ended(sim));
	/* No datagram arrives within this time, so none of those that end in it hears another's good-bye. */
	sim_push(sim, (struct sim_event){ .kind = EVENT_CLIENT }, 10, NULL, 0);
	sim_run_for(sim, 10, NULL);
	was_at_once = any_running(sim) == sim->node_count;
	RUN_UNTIL(sim, 10000, any_running(sim) == sim->node_count);
	return was_at_once;
}

static inline bool is_at_home(struct sim *sim)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		const struct partition_goal holders = holders_of(sim, p);

		if (!partition_goal_equals(&holders, &scene_of(sim)->homes[p]))
			return false;
	}
	return sim_is_settled(sim);
}

static inline void come_home(struct sim *sim)
{
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_at_home));
}

static inline void expect_wait(struct sim *sim)
{
	CU_ASSERT_EQUAL(scene_of(sim)->strayed, 0);
	CU_ASSERT_EQUAL(scene_of(sim)->copies_min, sim->options.copies - 1);
}

static inline void stop_and_be_awaited(struct sim *sim, uint32_t index)
{
	stop(sim, index);
	run_ms(sim, REPAIR_MS);
	expect_wait(sim);
	CU_ASSERT(is_told(cluster_at(sim, any_running(sim)), "stopped", "is awaited"));
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, any_running(sim)), "no_failover"));
}

static inline uint64_t count_saves(const struct sim *sim, uint32_t index)
{
	struct snapshot_status status;

	snapshot_scheduler_status(node_at(sim, index)->snapshots->scheduler, &status);
	return status.saves;
}

/* The nodes restart with the default interval, so no regular save falls into the scene. */
static inline void save_rarely(struct sim *sim, uint32_t interval_ms)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].disk->interval_ms = interval_ms;
	stop_all(sim, 0);
	come_home(sim);
	run_ms(sim, 3 * PLACEMENT_ARRIVAL_MS);
	scene_of(sim)->strayed = 0;
	scene_of(sim)->copies_min = sim->options.copies;
}

static inline uint64_t count_all_saves(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += node_at(sim, i) ? count_saves(sim, i) : 0;
	return count;
}

#endif
