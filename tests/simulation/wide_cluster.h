/* SPDX-License-Identifier: BSD-3-Clause */
/* A simulated cluster with more nodes, workers or partitions than sim.h allows. It has two copies, no clients, and a network without delays. */
#ifndef TESTS_SIMULATION_WIDE_CLUSTER_H
#define TESTS_SIMULATION_WIDE_CLUSTER_H

#include "tests/simulation/sim_node.h"

#define WIDE_NODE_MAX 250u

/* The caller zeroes it, and sets the first three fields. Thread safety: none. */
struct wide_cluster {
	uint32_t partition_count;
	uint32_t step_ms; /* between two turns of a node */
	uint16_t weight;  /* of each node; 0: the default, by which owners follow workers */
	bool rebalances;

	uint32_t node_count;
	uint64_t now_ms;
	struct sim_node *nodes[WIDE_NODE_MAX];
	bool loses_frames[WIDE_NODE_MAX]; /* the node is cut off from the data network */
	uint32_t homes[WIDE_NODE_MAX];
	struct wide_message *first, *last; /* the first one is being delivered */
};

/* Starts a node. The first one creates the cluster. Zone 0 is none. */
void wide_add(struct wide_cluster *wide, uint32_t worker_count, uint32_t zone);
void wide_fini(struct wide_cluster *wide);

/* Runs until 'is_reached' holds, and returns the virtual milliseconds until then, or 'ms_max'. With NULL it runs for 'ms_max'. */
uint64_t wide_run(struct wide_cluster *wide, bool (*is_reached)(const struct wide_cluster *),
		  uint64_t ms_max);

/* Whether all nodes are settled, and each partition is served by a worker whose replies wait for a whole copy that the table names. */
bool wide_has_all_copies(const struct wide_cluster *wide);

/* The most streams with copies that one worker has. */
uint32_t wide_count_streams(const struct wide_cluster *wide);

#endif
