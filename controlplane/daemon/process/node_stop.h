/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node does between the signal that ends it and its end: it hands over what it has, and says what is lost. */
#ifndef CONTROLPLANE_DAEMON_PROCESS_NODE_STOP_H
#define CONTROLPLANE_DAEMON_PROCESS_NODE_STOP_H

#include <stdint.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/daemon/process/control_loop.h"
#include "controlplane/migration/copies/manager.h"
#include "controlplane/util/log.h"
#include "dataplane/dataplane.h"

struct node_stop {
	struct control_loop *loop;
	struct cluster *cluster;
	const struct replica_manager *copies;
	const struct dataplane *dataplane;
	const struct log *log;
	uint32_t handover_ms; /* at most */
};

/* Runs the loop, so that everything works on, until nothing is left to hand over, or nobody can take it, or the time is
 * over. A signal that comes meanwhile ends the process at once: see control_loop_guard_stop().
 */
void node_stop_hand_over(const struct node_stop *stop);

#endif
