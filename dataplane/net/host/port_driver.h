/* SPDX-License-Identifier: BSD-3-Clause */
/* Names the DPDK drivers that are not installed. They are plugins in packages of their own, on
 * which no other package depends. Any thread may call it.
 */
#ifndef DATAPLANE_NET_PORT_DRIVER_H
#define DATAPLANE_NET_PORT_DRIVER_H

#include <rte_version.h>
#include <stdbool.h>
#include <stddef.h>

#include "dataplane/net/host/port_options.h"

/* The number in the names of DPDK's libraries grows with each November's release: 22.11, 23.03 and
 * 23.07 have 23.
 */
#define PORT_DRIVER_ABI (RTE_VER_YEAR + (RTE_VER_MONTH >= 11))

/* Whether each driver has a package, as on Debian and Ubuntu. Fedora and RHEL have one package, which
 * leaves some drivers out.
 */
bool port_driver_has_packages(void);
#define PORT_DRIVER_ADVICE                                                                         \
	"install a build of DPDK with more drivers, or use a port of the kind socket or af_packet"

/* Writes to 'packages', and returns, the packages or names of the plugins that a port of 'kind' needs
 * and that are not loaded, with a space before each. Use it only to explain a failure, because a
 * statically linked DPDK has no plugins.
 */
const char *port_driver_missing(enum port_kind kind, char *packages, size_t size);

#endif
