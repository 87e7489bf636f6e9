/* SPDX-License-Identifier: BSD-3-Clause */
/* One fault at one step of a move, a new copy or a failover, in a cluster with copies. Nothing may be lost. */
#ifndef TESTS_SIMULATION_COPY_FAILPOINT_H
#define TESTS_SIMULATION_COPY_FAILPOINT_H

#include "tests/simulation/sim.h"

/* Combinations of what happens, the step, the node that is struck, and the fault. Successive seeds take each of them once. */
#define COPY_FAILPOINT_COUNT 1600u

/* Sets nodes, copies, faults and script by options->seed. */
void copy_failpoint_choose(struct sim_options *options);

/* A number for the roles and votes of all nodes for partition 0. */
uint64_t copy_failpoint_state(const struct sim *sim);
/* Runs until that state is another one. False: nothing changes any more. */
bool copy_failpoint_take_step(struct sim *sim, uint64_t (*state_of)(const struct sim *sim));

#endif
