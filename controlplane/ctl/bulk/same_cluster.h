/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a command line from talking to one cluster by --server and to another by --admin. */
#ifndef CONTROLPLANE_CTL_SAME_CLUSTER_H
#define CONTROLPLANE_CTL_SAME_CLUSTER_H

#include "controlplane/ctl/command.h"

/* This is ctl->check_addresses. If the user may mean the address that the command does not use,
 * it asks both for their nodes. If these differ, it prints a line to ctl->err, and returns
 * CTL_USAGE for a command that changes something or concerns all items. An address that does not
 * answer stops no command.
 */
enum ctl_exit same_cluster_check(struct ctl *ctl, enum ctl_use use);

#endif
