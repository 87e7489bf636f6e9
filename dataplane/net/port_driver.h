/* SPDX-License-Identifier: BSD-3-Clause */
/* DPDK's drivers are plugins, in packages of their own, which no other package asks for. */
#ifndef DATAPLANE_NET_PORT_DRIVER_H
#define DATAPLANE_NET_PORT_DRIVER_H

#include <rte_version.h>
#include <stddef.h>

#include "dataplane/net/port_options.h"

/* The number in the names of DPDK's libraries grows with each November's release: 22.11, 23.03 and 23.07 have 23. */
#define PORT_DRIVER_ABI (RTE_VER_YEAR + (RTE_VER_MONTH >= 11))

/* Names the Debian packages of the plugins that a port of 'kind' needs and that rte_eal_init did not find, with a space before each;
 * "" = all are there. Returns 'packages'. To explain a failure: a DPDK that is linked statically has no plugins.
 */
const char *port_driver_missing(enum port_kind kind, char *packages, size_t size);

#endif
