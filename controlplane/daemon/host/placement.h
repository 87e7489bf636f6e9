/* SPDX-License-Identifier: BSD-3-Clause */
/* Which CPUs a node's threads run on. */
#ifndef CONTROLPLANE_DAEMON_HOST_PLACEMENT_H
#define CONTROLPLANE_DAEMON_HOST_PLACEMENT_H

#include <stdint.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/host.h"

/* Pinned workers have a CPU each, the operator's choice or the best there are: isolated ones, then one of each core, then those of the network card's NUMA node, then
 * the last ones. The control thread, and those that it starts, share others: never isolated ones while there are any, as the scheduler
 * would leave all of them on one.
 */
struct placement {
	uint16_t workers[WORKER_COUNT_MAX];
	uint32_t control_count;
	uint16_t control[HOST_CPU_MAX]; /* ascending */
};

/* For 'worker_count' workers, not more than the machine has CPUs unless 'cores' names them. Pure. */
void placement_pin(struct placement *placement, const struct host *host, uint32_t worker_count,
		   const struct option_cpus *cores);

/* For workers that share the control thread's CPUs. Pure. */
void placement_share(struct placement *placement, const struct host *host);

#endif
