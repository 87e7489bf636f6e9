/* SPDX-License-Identifier: BSD-3-Clause */
/* One node of a cluster with copies breaks in one way for some time, and then dies. Nothing may be lost, and the others serve in time. */
#ifndef TESTS_SIMULATION_BROKEN_NODE_H
#define TESTS_SIMULATION_BROKEN_NODE_H

#include "tests/simulation/sim.h"

/* Combinations of a fault and a layout. Successive seeds take each of them once. */
#define BROKEN_NODE_COUNT 105u

/* Sets nodes, layout, faults and script by options->seed. Two copies, unless options->copies says more. */
void broken_node_choose(struct sim_options *options);

#endif
