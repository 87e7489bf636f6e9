/* SPDX-License-Identifier: BSD-3-Clause */
/* Derives from the options where Redis' cluster clients reach this node. */
#ifndef CONTROLPLANE_CONFIG_OPTIONS_ADVERTISE_H
#define CONTROLPLANE_CONFIG_OPTIONS_ADVERTISE_H

#include "controlplane/config/options.h"

/* Fills 'resp_cluster_endpoints'. cluster.advertise must have been resolved. Returns how many
 * mistakes it has written to 'errors'.
 */
uint32_t options_advertise(struct options *options, FILE *errors);

#endif
