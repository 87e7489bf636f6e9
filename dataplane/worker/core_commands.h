/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker runs the control plane's commands to its partitions. */
#ifndef DATAPLANE_WORKER_CORE_COMMANDS_H
#define DATAPLANE_WORKER_CORE_COMMANDS_H

#include "dataplane/core/core_state.h"

/* Runs one slice of the commands if it is due (the worker, once per turn). Applying and dropping wait for a turn that 'is_idle', or for their
 * floor (core_move_share.h); all other commands get a slice in every turn, and go first. Returns whether a command got on.
 */
bool partition_command_turn(struct core *core, bool is_idle);

/* The same without a clock, for virtual time: one step, which touches about 'work_max' records or slots. */
bool partition_command_run(struct core *core, uint32_t work_max);

#endif
