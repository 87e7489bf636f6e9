/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether a node with these options can run on this machine, and will be reached; eal_plan_make() looks at CPUs and memory. */
#ifndef CONTROLPLANE_DAEMON_HOST_HOST_CHECK_H
#define CONTROLPLANE_DAEMON_HOST_HOST_CHECK_H

#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/util/log.h"

/* All functions take options that were checked, and change nothing on the machine. */

/* A node without a configuration creates an interface. Where this process cannot do that, it gets sockets instead: returns
 * whether that is so, with one line in 'reason' that says what is missing and what to do.
 *
 * For af_xdp this decides whether the interface is shared, and fills in the interface and the address if they were left out.
 */
bool host_choose_port(struct options *options, char *reason, size_t reason_size);

/* Whether the port can be there: its interface or device, its device file, the privilege for it. 0, or -errno with one line in 'error'
 * that says what is missing and what to do.
 */
int host_find_port(const struct options *options, char *error, size_t error_size);

/* Whether the port can carry data.mtu, this host would keep its own connection, and the process may open enough files. Returns the number
 * of mistakes reported on 'errors'.
 */
uint32_t host_check_limits(const struct options *options, FILE *errors);

/* Logs what lets a node start, but not work well: an address that this host's programs will not find there, more spinning workers
 * than CPUs. Call it before the port is open.
 */
void host_warn(const struct options *options, const struct host *host, const struct eal_plan *plan,
	       const struct log *log);

#endif
