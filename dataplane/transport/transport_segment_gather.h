/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends long datagrams through a socket without copying them into frames.
 *
 * Each message to the kernel lists the headers of the segments and the bytes between them.
 * The receiver sees the same segments as those of transport_segment_cut.h.
 *
 * Thread safety: only the core's own thread uses this.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_GATHER_H
#define DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_GATHER_H

#include <sys/uio.h>

#include "dataplane/net/socket/port_datagram.h"
#include "dataplane/transport/transport_lent_part.h"
#include "dataplane/wire/wire_segment.h"
#include "dataplane/wire/wire_udp_series.h"

/* A batch has room for this many fragments, which are at least two full messages. */
#define SEGMENT_GATHER_FRAGMENTS_MAX (4 * UDP_SERIES_PACKETS_MAX)
/* At most this many bytes precede a fragment's data: padding, a segment's header, and its own
 * header.
 */
#define SEGMENT_GATHER_HEAD_SIZE_MAX (2 * WIRE_FRAGMENT_HEADER_SIZE + WIRE_SEGMENT_HEADER_SIZE)

/* A batch holds the messages for one system call. It is empty if its three counts are 0. */
struct segment_batch {
	uint32_t message_count;
	uint32_t fragment_count;
	uint32_t datagram_count;
	struct port_series messages[PORT_SERIES_MAX];
	struct rte_mbuf *datagrams[SEGMENT_GATHER_FRAGMENTS_MAX];
	struct iovec pieces[SEGMENT_GATHER_FRAGMENTS_MAX][2];
	uint8_t heads[SEGMENT_GATHER_FRAGMENTS_MAX][SEGMENT_GATHER_HEAD_SIZE_MAX + LENT_PART_AT];
};

/* Returns whether the batch must be sent before another message is added. */
static inline bool segment_gather_is_full(const struct segment_batch *batch)
{
	return batch->message_count == PORT_SERIES_MAX ||
	       batch->fragment_count > SEGMENT_GATHER_FRAGMENTS_MAX / 2;
}

/* Adds a message with the first of the 'count' datagrams of one flow, with numbers from 'number'
 * on. Returns how many the batch now owns. With 0 the caller has to cut them, because they are too
 * short to gain from this.
 */
uint32_t segment_gather_add(const struct core *core, struct segment_batch *batch,
			    struct rte_mbuf *const *datagrams, uint32_t count, uint32_t frame_size,
			    uint32_t number);

/* Sends the batch's messages, frees their datagrams, and empties the batch. Returns how many
 * datagrams the kernel has not taken. They stand first in batch->datagrams, for the caller to cut.
 */
uint32_t segment_gather_send(struct core *core, struct segment_batch *batch);

#endif
