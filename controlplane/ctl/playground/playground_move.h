/* SPDX-License-Identifier: BSD-3-Clause */
/* Moves partitions of a playground so slowly that people can watch them. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_MOVE_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_MOVE_H

#include "controlplane/ctl/command.h"

/* In each round, every node moves one partition to a node that has no copy of it, while an even load runs.
 * Returns CTL_NO if there is no such node or a partition does not arrive, and CTL_ERROR if an operation fails or a value is wrong.
 */
enum ctl_exit playground_move(struct ctl *ctl, uint32_t round_count);

#endif
