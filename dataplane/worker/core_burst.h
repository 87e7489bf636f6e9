/* SPDX-License-Identifier: BSD-3-Clause */
/* Bursts of packets through one core: frames in, frames to transmit out. No device, clock or loop in here. */
#ifndef DATAPLANE_WORKER_CORE_BURST_H
#define DATAPLANE_WORKER_CORE_BURST_H

#include "dataplane/core/core_state.h"

/* Both take 'count' packets, and leave at most one answer for each in core->tx, and an ARP request beside it, behind those that are there
 * already, or put it into an outbox. The caller has set core->now_ms and core->route, and moves what is in core->tx before it holds more
 * than CORE_TX_MAX - 2 * PORT_BURST_MAX.
 *
 * Thread safety: the core's own.
 */

/* Returns how many packets can be processed before core->tx is moved: at least PORT_BURST_MAX. */
static inline uint32_t core_burst_room(const struct core *core)
{
	assert(core->tx_count <= CORE_TX_MAX - 2 * PORT_BURST_MAX);
	return (CORE_TX_MAX - core->tx_count) / 2;
}

/* Frames that a port received, at most PORT_BURST_MAX. */
void core_process_burst(struct core *core, struct rte_mbuf **mbufs, uint32_t count);

/* While core->has_backlog is set, the caller calls this in the place of core_process_burst(): see transport_segment_join.h. */
void core_process_backlog(struct core *core);

/* Packets from the mailboxes of this core, at most core_burst_room(). */
void core_process_mail(struct core *core, struct rte_mbuf **mbufs, uint32_t count);

#endif
