/* SPDX-License-Identifier: BSD-3-Clause */
/* The way of a command from the control thread to a partition's worker. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_COMMAND_SUBMIT_H
#define CONTROLPLANE_MIGRATION_SYNC_COMMAND_SUBMIT_H

#include "dataplane/dataplane.h"

/* Between two looks for a worker's answer, and the same while requests are parked until it comes. To look without a pause would keep the worker from a
 * CPU that it shares.
 */
#define COMMAND_WAIT_US 250u
#define COMMAND_WAIT_PARKED_US 15u

/* Whether all workers go by the routes and accesses of the first call. */
static inline bool command_is_due(struct dataplane *dataplane, struct partition_command *command)
{
	if (command->barrier == 0)
		command->barrier = dataplane_barrier(dataplane);
	return dataplane_barrier_passed(dataplane, command->barrier);
}

/* Hands it over once it is due, and there is room. True: it was, now or before, and partition_command_is_done() tells the rest. */
static inline bool command_submit(struct dataplane *dataplane, struct partition_command *command)
{
	if (!command->is_submitted)
		command->is_submitted = command_is_due(dataplane, command) &&
					dataplane_submit(dataplane, command) == 0;
	return command->is_submitted;
}

#endif
