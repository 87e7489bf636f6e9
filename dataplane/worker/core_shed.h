/* SPDX-License-Identifier: BSD-3-Clause */
/* Drops clients' datagrams unread while the queue of the worker's socket is too long. port_backlog.h
 * says when, and why. Members' datagrams always stay. It runs in the core's own thread.
 */
#ifndef DATAPLANE_WORKER_CORE_SHED_H
#define DATAPLANE_WORKER_CORE_SHED_H

#include "dataplane/core/core_state.h"

/* Takes a burst from a port of sockets, while the core is behind. Moves the frames that stay to the
 * front, and returns their number.
 */
uint32_t core_shed(struct core *core, struct rte_mbuf **mbufs, uint32_t count);

#endif
