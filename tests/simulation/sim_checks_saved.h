/* SPDX-License-Identifier: BSD-3-Clause */
/* Invariant 21: an item that was in a snapshot, and has not changed since, outlives any crashes that leave the disks whole. */
#ifndef TESTS_SIMULATION_SIM_CHECKS_SAVED_H
#define TESTS_SIMULATION_SIM_CHECKS_SAVED_H

#include <stdbool.h>
#include <stdint.h>

struct sim;

/* Call this after each event at a node that has a disk. It reads a file that the node has just saved, and notes what operators have given up. */
void sim_note_saved(struct sim *sim, uint32_t index);

/* The node's disk is lost or given up. The invariant promises nothing for the partitions in its file until they are saved again. */
void sim_forget_disk(struct sim *sim, uint32_t index);

/* The node serves the partition in 'epoch'. It must have every item that any node has saved. */
void sim_check_saved(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch);

/* Invariant 31. The cluster has settled. After the time for a save, each partition that was ever
 * saved must be in a living member's file, and no check may still wait for a save.
 */
void sim_check_filed(struct sim *sim);

#endif
