/* SPDX-License-Identifier: BSD-3-Clause */
/* An operator stops, restores or clones nodes of a store with two copies, and one fault happens meanwhile.
 *
 * No acknowledged write may be lost, whatever the nodes know or report, and no healthy member may end.
 */
#ifndef TESTS_SIMULATION_PROCEDURES_H
#define TESTS_SIMULATION_PROCEDURES_H

#include "tests/simulation/sim.h"

enum procedure {
	PROCEDURE_STOP,
	PROCEDURE_STOP_WITH_DISKS,
	PROCEDURE_SHRINK, /* Two of five nodes are stopped for good. */
	PROCEDURE_SHRINK_WITH_DISKS,
	PROCEDURE_LEAVE,
	PROCEDURE_REBOOT,           /* The fault comes while the stopped node is down. */
	PROCEDURE_RESTORE_SNAPSHOT, /* A lost machine returns with an old snapshot. */
	PROCEDURE_RESTORE_IMAGE,    /* It returns with its old votes, too. */
	PROCEDURE_CLONE_SNAPSHOTS,  /* Copies of the snapshots start beside the members. */
	PROCEDURE_CLONE_IMAGES,
	PROCEDURE_COUNT,
};

enum procedure_fault {
	PROCEDURE_NO_FAULT,
	PROCEDURE_CRASH,
	PROCEDURE_CUT,
	PROCEDURE_PAUSE,
	PROCEDURE_PAUSE_OF_ALL, /* All nodes that the operator leaves alone stand still. */
	PROCEDURE_FAULT_COUNT,
};

/* Each 'round' has other times and victims. Successive seeds take each pair once. */
static inline uint64_t procedures_seed(enum procedure procedure, enum procedure_fault fault,
				       uint64_t round)
{
	return (round * PROCEDURE_FAULT_COUNT + fault) * PROCEDURE_COUNT + procedure;
}

/* Sets nodes, disks and script by options->seed. */
void procedures_choose(struct sim_options *options);

#endif
