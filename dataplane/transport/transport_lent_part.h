/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the reply to a GET_PART point to the bytes in their item, so that the kernel or the cipher
 * reads them there. The pointer stands where the bytes belong, and is valid until the worker's turn
 * ends. Whoever reads or keeps such a reply, other than transport_segment_gather.h and
 * transport_client_seal.h, fills it first.
 *
 * A port of sockets has no use for an mbuf's 'packet_type', which is 0 in each new buffer. There it
 * holds the number of lent bytes.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_LENT_PART_H
#define DATAPLANE_TRANSPORT_TRANSPORT_LENT_PART_H

#include "dataplane/core/request_reply.h"
#include "dataplane/wire/wire_part.h"

/* The lent bytes begin at this offset of the datagram, and go on to its end. */
#define LENT_PART_AT (WIRE_HEADER_SIZE + WIRE_REPLY_OP_SIZE + WIRE_PART_TOTAL_SIZE)

static inline uint8_t *lent_part_place(const struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_HEADERS_SIZE + LENT_PART_AT);
}

/* Returns whether a reply with 'size' bytes of a part goes from its own buffer to this worker's
 * socket, in several segments.
 */
static inline bool lent_part_suits(const struct core *core, const struct request *request,
				   uint32_t size)
{
	const struct packet_view *view = request->view;

	return core->shared->gathers && size > core->shared->short_size_max &&
	       view->wire.op_count == 1 && request->reply != core->scratch && !view->is_forwarded &&
	       !view->is_local;
}

static inline void lent_part_set(struct rte_mbuf *mbuf, const uint8_t *bytes, uint32_t size)
{
	memcpy(lent_part_place(mbuf), &bytes, sizeof(bytes));
	mbuf->packet_type = size;
}

/* Returns the lent bytes of a datagram, or NULL if its buffer holds all of it. */
static inline const uint8_t *lent_part_of(const struct core *core, const struct rte_mbuf *mbuf)
{
	const uint8_t *bytes = NULL;

	if (core->shared->gathers && mbuf->packet_type != 0)
		memcpy(&bytes, lent_part_place(mbuf), sizeof(bytes));
	return bytes;
}

/* Ends the loan, and returns the number of lent bytes. The caller must write them into the buffer. */
static inline uint32_t lent_part_end(struct rte_mbuf *mbuf)
{
	const uint32_t size = mbuf->packet_type;

	mbuf->packet_type = 0;
	return size;
}

/* Copies the lent bytes into the buffer, if it has any. */
static inline void lent_part_fill(const struct core *core, struct rte_mbuf *mbuf)
{
	const uint8_t *bytes = lent_part_of(core, mbuf);

	if (bytes)
		memcpy(lent_part_place(mbuf), bytes, lent_part_end(mbuf));
}

#endif
