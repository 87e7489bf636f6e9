/* SPDX-License-Identifier: BSD-3-Clause */
/* One node of a cluster with copies is sick, and the clients of the others must make progress. */
#ifndef TESTS_SIMULATION_SICK_NODE_H
#define TESTS_SIMULATION_SICK_NODE_H

#include "tests/simulation/sim.h"

/* The number of the invariant that says what is promised about sick nodes. */
#define SICK_NODE_INVARIANT 23u

/* So many successive seeds take each sickness once with a stop of that node, and once without. */
#define SICK_NODE_COUNT 18u

/* Sets nodes, faults and script by options->seed. Two copies, unless options->copies says three. */
void sick_node_choose(struct sim_options *options);

/* Runs until every node has its share, and all copies are made. No loss is forgiven afterwards. */
void sick_node_prepare(struct sim *sim);

/* Runs for that time. No node may become sick, lose a partition or be given up as a replica. */
void sick_node_expect_calm(struct sim *sim, uint64_t duration_us);

#endif
