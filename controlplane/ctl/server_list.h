/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a command from changing either of two clusters that one list in --server names. */
#ifndef CONTROLPLANE_CTL_SERVER_LIST_H
#define CONTROLPLANE_CTL_SERVER_LIST_H

#include "controlplane/ctl/command.h"

/* Prints a line to ctl->err and returns CTL_USAGE if the command changes something, and two servers
 * of the list in ctl->server answer with maps that share no node.
 */
enum ctl_exit server_list_check(struct ctl *ctl);

#endif
