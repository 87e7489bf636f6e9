/* SPDX-License-Identifier: BSD-3-Clause */
/* For scenes that look at the table and at cluster check. */
#ifndef TESTS_SIMULATION_CLUSTER_SCENES_H
#define TESTS_SIMULATION_CLUSTER_SCENES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "tests/simulation/scenes.h"

/* Defines a test, whose body is the scene. The arguments are fields of struct sim_options. */
#define SCENE(name, ...)                                                                           \
	static void name##_scene(void *context __rte_unused, struct sim *sim);                     \
	static void name(void)                                                                     \
	{                                                                                          \
		run(&(struct sim_options){ .seed = 1,                                              \
					   .script = &(struct sim_script){ .run = name##_scene },  \
					   __VA_ARGS__ });                                         \
	}                                                                                          \
	static void name##_scene(void *context __rte_unused, struct sim *sim)

static inline struct cluster *cluster_at(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node->cluster;
}

/* Lets the node's record tell nothing about cluster.auto_rebalance. No leader then corrects shares. */
static inline void prevent_corrections(struct sim *sim, uint32_t index)
{
	struct node self = *cluster_self(cluster_at(sim, index));

	self.health.settings.rebalancing = NODE_REBALANCING_UNKNOWN;
	cluster_at(sim, index)->config.self.health.settings = self.health.settings;
	cluster_run(cluster_at(sim, index),
		    &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

/* 'node_count': there is none. */
static inline uint32_t find_leader(const struct sim *sim)
{
	uint32_t i = 0;

	while (i < sim->node_count &&
	       !(sim->servers[i].node && cluster_raft(cluster_at(sim, i))->role == RAFT_LEADER))
		i++;
	return i;
}

static inline uint32_t count_findings(const struct cluster *cluster, const char *kind)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count = cluster_check(cluster, problems), found = 0;

	for (uint32_t i = 0; i < count; i++)
		found += strcmp(problems[i].kind, kind) == 0;
	return found;
}

static inline bool has_finding(const struct cluster *cluster, const char *kind)
{
	return count_findings(cluster, kind) > 0;
}

#endif
