/* SPDX-License-Identifier: BSD-3-Clause */
/* In a quiet scene the clients send nothing, so the scene can expect exact counts, states and
 * times. Node 0 owns all partitions at first.
 */
#ifndef TESTS_SIMULATION_QUIET_SCENES_H
#define TESTS_SIMULATION_QUIET_SCENES_H

#include <errno.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "tests/simulation/file_scenes.h"

#define PARTITIONS 8u

/* Defines a test as SCENE() does. Its scene is played 'count' times, with 'variant' from 0 on. */
#define QUIET_SCENES(name, count, ...)                                                             \
	static void name##_scene(struct sim *sim, uint32_t variant);                               \
	static void name(void)                                                                     \
	{                                                                                          \
		for (uint32_t variant = 0; variant < (count); variant++)                           \
			play_quietly(&(struct quiet_scene){ name##_scene, variant, NULL },         \
				     (struct sim_options){ __VA_ARGS__ });                         \
	}                                                                                          \
	static void name##_scene(struct sim *sim, uint32_t variant __rte_unused)
#define QUIET_SCENE(name, ...) QUIET_SCENES(name, 1, __VA_ARGS__)

struct quiet_scene {
	void (*play)(struct sim *sim, uint32_t variant);
	uint32_t variant;
	/* The scene may set this function, which is then called after each event. */
	void (*watch)(struct sim *sim);
};

static inline void begin_quiet_scene(void *context, struct sim *sim)
{
	const struct quiet_scene *scene = context;

	scene->play(sim, scene->variant);
}

static inline void fail_at_end(void *context __rte_unused, uint32_t node __rte_unused,
			       enum cluster_end end __rte_unused)
{
	CU_FAIL("a node has ended by itself");
}

static inline bool watch_quiet_scene(void *context, struct sim *sim,
				     const struct sim_event *event __rte_unused)
{
	const struct quiet_scene *scene = context;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			sim->servers[i].node->options.host.ended = fail_at_end;
	}
	if (scene->watch)
		scene->watch(sim);
	return false;
}

static inline void play_quietly(struct quiet_scene *scene, struct sim_options options)
{
	options.seed = 1 + scene->variant;
	options.worker_count = options.worker_count ?: 1;
	options.partition_count = PARTITIONS;
	options.script = &(struct sim_script){ .context = scene,
					       .run = begin_quiet_scene,
					       .watch = watch_quiet_scene,
					       .is_quiet = true };
	run(&options);
}

static inline void set_watch(struct sim *sim, void (*watch)(struct sim *sim))
{
	((struct quiet_scene *)sim->options.script->context)->watch = watch;
}

/* A run ends with an event, so an idle client gets one at the right time. */
static inline void run_ms(struct sim *sim, uint64_t ms)
{
	sim_push(sim, (struct sim_event){ .kind = EVENT_CLIENT }, ms * MS, NULL, 0);
	sim_run_for(sim, ms * MS, NULL);
}

static inline struct sim_node *node_at(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node;
}

static inline const struct node *record_at(const struct sim *sim, uint32_t index)
{
	return cluster_self(cluster_at(sim, index));
}

static inline uint32_t epoch_at(const struct sim *sim, uint32_t index, uint32_t partition)
{
	return partition_map_epoch(gossip_map(node_at(sim, index)->gossip), partition);
}

static inline bool serves(const struct sim *sim, uint32_t index, uint32_t partition)
{
	return sim_node_serves(node_at(sim, index), partition);
}

static inline bool serves_nothing(const struct sim *sim, uint32_t index)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if (serves(sim, index, p))
			return false;
	}
	return true;
}

/* The node hears no other, and no other hears it, until sim_mend(). */
static inline void cut_off(struct sim *sim, uint32_t index)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim_cut(sim, index, i);
		sim_cut(sim, i, index);
	}
}

static inline void move_to(struct sim *sim, uint32_t target, uint32_t partition)
{
	CU_ASSERT(sim_order(sim, target, partition));
	RUN_UNTIL(sim, 1000, serves(sim, target, partition));
	run_ms(sim, 100);
}

/* Whether cluster check reports a finding of this kind whose text has 'words'. */
static inline bool is_told(const struct cluster *cluster, const char *kind, const char *words)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count = cluster_check(cluster, problems);

	for (uint32_t i = 0; i < count; i++) {
		if (strcmp(problems[i].kind, kind) == 0 && strstr(problems[i].text, words))
			return true;
	}
	return false;
}

#endif
