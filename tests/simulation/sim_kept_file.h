/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a simulated node stop as release 0.7.0 does, which leaves its replicas in FILE.kept. */
#ifndef TESTS_SIMULATION_SIM_KEPT_FILE_H
#define TESTS_SIMULATION_SIM_KEPT_FILE_H

struct sim_node;

/* Writes the old copies of a stopped node to that file, and hides them from its last save. */
void sim_kept_file_write(struct sim_node *node);

#endif
