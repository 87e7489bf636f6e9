/* SPDX-License-Identifier: BSD-3-Clause */
/* One fault at one step of a move with one copy. It must end as docs/internals/migration.md says. */
#ifndef TESTS_SIMULATION_TARGET_FAILPOINT_H
#define TESTS_SIMULATION_TARGET_FAILPOINT_H

#include "tests/simulation/sim.h"

/* Combinations of the cluster, the step, and the fault with the node that it strikes. Successive seeds take each of them once. */
#define TARGET_FAILPOINT_COUNT 3472u

/* Sets nodes, copies, fencing, faults and script by options->seed. */
void target_failpoint_choose(struct sim_options *options);

/* Whether the seed cuts off or restarts one end of a move among three nodes, so that the other end may go on without it. */
bool target_failpoint_loses_an_end(uint64_t seed);

#endif
