/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker runs the control plane's commands to its partitions. */
#ifndef DATAPLANE_WORKER_CORE_COMMANDS_H
#define DATAPLANE_WORKER_CORE_COMMANDS_H

#include "dataplane/core/core_state.h"

/* Runs one slice of the commands if it is due. The worker calls it once in each turn. Applying and
 * dropping wait for a turn that 'is_idle', or for their least share of time (core_move_share.h).
 * Other commands get a slice in every turn, and go first. Returns whether a command made progress.
 */
bool partition_command_turn(struct core *core, bool is_idle);

/* Runs one step of about 'work_max' records or slots. It reads no clock, for virtual time. */
bool partition_command_run(struct core *core, uint32_t work_max);

#endif
