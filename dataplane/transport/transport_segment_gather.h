/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends long datagrams of one flow through a socket without copying them into frames.
 *
 * The kernel gets one message that lists the headers of the segments and the bytes between them.
 * The receiver sees the same segments as those of transport_segment_cut.h.
 *
 * Thread safety: only the core's own thread uses this.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_GATHER_H
#define DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_GATHER_H

#include "dataplane/core/core_state.h"

/* Sends the first of the 'count' datagrams, as many as one message takes, with numbers from
 * 'number' on. Returns how many it has sent, and frees none. With 0 the caller has to cut them:
 * they are too short to gain from this, or the kernel has not taken the message.
 */
uint32_t segment_gather_send(struct core *core, struct rte_mbuf *const *datagrams, uint32_t count,
			     uint32_t frame_size, uint32_t number);

#endif
