/* SPDX-License-Identifier: BSD-3-Clause */
/* A cluster on loopback addresses, whose nodes are children of this process. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_H

#include "controlplane/ctl/playground/playground_node.h"

/* For a node to join, and for the first nodes to share the partitions. */
#define PLAYGROUND_START_S_MAX 60u

/* Runs until SIGINT, SIGTERM or SIGHUP: CTL_OK. CTL_ERROR after saying why, if one of the first nodes does not start.
 *
 * Meanwhile it answers these requests on its socket (client_playground.h):
 *
 *     where         the data and the admin address of a node that runs
 *     add [NAME]    answered when the node is a member
 *     stop NAME     SIGTERM; answered when the node has ended
 *     kill NAME     SIGKILL; the same
 */
enum ctl_exit playground_run(struct ctl *ctl, const struct playground_plan *plan);

#endif
