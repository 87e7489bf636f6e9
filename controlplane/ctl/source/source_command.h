/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the arguments of `godwitctl import --from`. */
#ifndef CONTROLPLANE_CTL_SOURCE_SOURCE_COMMAND_H
#define CONTROLPLANE_CTL_SOURCE_SOURCE_COMMAND_H

#include "controlplane/ctl/command.h"

/* 'url' is the value of the first --from, which is gone from 'argv'. */
enum ctl_exit source_command_run(struct ctl *ctl, const char *url, int argc, char **argv);

#endif
