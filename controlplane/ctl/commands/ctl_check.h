/* SPDX-License-Identifier: BSD-3-Clause */
/* The command `cluster check`, whose row is in the table of ctl_cluster.c. */
#ifndef CONTROLPLANE_CTL_COMMANDS_CTL_CHECK_H
#define CONTROLPLANE_CTL_COMMANDS_CTL_CHECK_H

#include "controlplane/ctl/command.h"

enum ctl_exit ctl_check_run(struct ctl *ctl, int argc, char **argv);

/* Gets /v1/cluster, and again for a short time while it 'is_unsettled'. */
enum ctl_exit ctl_check_get_settled(struct ctl *ctl, bool (*is_unsettled)(const json_t *cluster),
				    json_t **cluster);

#endif
