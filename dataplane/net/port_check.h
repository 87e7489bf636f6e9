/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that this machine has the interfaces, device files and privileges that a port needs. */
#ifndef DATAPLANE_NET_PORT_CHECK_H
#define DATAPLANE_NET_PORT_CHECK_H

#include <stddef.h>

#include "dataplane/net/host/failure.h"
#include "dataplane/net/host/port_options.h"

/* Looks for what port_open() would miss. Returns 0, or -errno with one line in 'failure' that says
 * what is missing and what to do. Works without DPDK, so it may be called before rte_eal_init, and
 * leaves the machine as it is. Any thread may call it.
 */
int port_check(const struct port_options *options, const struct failure *failure);

#endif
