/* SPDX-License-Identifier: BSD-3-Clause */
/* Shows how a playground levels a skewed load. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_SKEW_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_SKEW_H

#include "controlplane/ctl/command.h"

/* Makes 'node' busy (NULL: the owner of partition 0), and prints the nodes' shares of the load each second until they are level.
 * CTL_NO when they do not become so, or the node owns all partitions or none; CTL_ERROR when an operation fails or a value is wrong.
 */
enum ctl_exit playground_skew(struct ctl *ctl, const char *node);

#endif
