/* SPDX-License-Identifier: BSD-3-Clause */
/* What --check-config looks at beyond the options themselves: would a node with them start on this machine, now? */
#ifndef CONTROLPLANE_DAEMON_HOST_CONFIG_CHECK_H
#define CONTROLPLANE_DAEMON_HOST_CONFIG_CHECK_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"

/* 'options' were checked. Returns the number of mistakes reported on 'errors': files that are missing or hold no secret, an interface or
 * device that is not there, more memory than there is, addresses that are not this machine's.
 *
 * What may be different when the node starts is only told: a privilege or CPU that whoever checks lacks, and an address or interface in use while a
 * node of this name runs, since that is probably the one. All but the last set '*has_doubts'.
 */
uint32_t config_check_machine(const struct options *options, FILE *errors, bool *has_doubts);

#endif
