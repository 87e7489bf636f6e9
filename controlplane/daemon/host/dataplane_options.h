/* SPDX-License-Identifier: BSD-3-Clause */
/* What the data plane needs to know, from the operator's options and the plan for this machine. */
#ifndef CONTROLPLANE_DAEMON_HOST_DATAPLANE_OPTIONS_H
#define CONTROLPLANE_DAEMON_HOST_DATAPLANE_OPTIONS_H

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/eal.h"
#include "dataplane/dataplane.h"

/* Fills 'target'; 'options' were checked. Pure. */
void dataplane_options_make(struct dataplane_options *target, const struct options *options,
			    const struct eal_plan *plan);

/* The part of it that says what port the node has. Pure. */
void port_options_make(struct port_options *port, const struct options *options);

#endif
