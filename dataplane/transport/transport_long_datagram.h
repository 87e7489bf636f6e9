/* SPDX-License-Identifier: BSD-3-Clause */
/* Sizes and allocates datagrams that are longer than a frame of the port.
 *
 * Thread safety: the sizes are set before the cores run. Each core handles only its own buffers.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_LONG_DATAGRAM_H
#define DATAPLANE_TRANSPORT_TRANSPORT_LONG_DATAGRAM_H

#include "dataplane/core/core_state.h"
#include "dataplane/wire/wire_segment.h"

/* Inside a node, a long datagram is one frame in a buffer of the long pool. No device sees such a
 * buffer: transport_segment_cut.h copies from it, and transport_segment_join.h into it. Long are
 * COPYs, the requests of nodes and their replies, and, for clients that take segments, their
 * requests and the replies to their reads.
 */
#define LONG_DATAGRAM_ROOM                                                                         \
	(RTE_PKTMBUF_HEADROOM + PACKET_HEADERS_SIZE + WIRE_JOINED_SIZE_MAX + 2 * WIRE_FORWARD_SIZE)

/* Sets the sizes of datagrams and values in 'shared', which has its large_value_size_max and its
 * pools. Without a long pool, all datagrams are short.
 */
void long_datagram_set_sizes(struct core_shared *shared, uint32_t short_size_max);

/* Returns the size of a frame that forwards a request of 'short_size' bytes. */
static inline uint32_t long_datagram_frame_size(const struct core_shared *shared,
						uint32_t short_size)
{
	return PACKET_HEADERS_SIZE + WIRE_FORWARD_SIZE + short_size + shared->forward_tail_size;
}

/* Copies the first 'size' bytes of a frame, and the IPv6 addresses before it. */
void long_datagram_copy(const struct core_shared *shared, struct rte_mbuf *to,
			const struct rte_mbuf *from, size_t size);

/* Moves the first 'kept_size' bytes of a request to a buffer that can hold a reply longer than a
 * frame. Returns false, and drops the request, if none is free.
 */
bool long_datagram_make_room(struct core *core, struct request *request, size_t kept_size);

#endif
