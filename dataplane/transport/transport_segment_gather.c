/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds one message to the kernel for a series of segments. Each fragment has two iovecs: one for
 * its headers, and one that points into its datagram.
 */
#include "dataplane/transport/transport_segment_gather.h"

#include <sys/uio.h>

#include "dataplane/net/port_datagram.h"
#include "dataplane/transport/transport_lent_part.h"
#include "dataplane/wire/wire_segment.h"
#include "dataplane/wire/wire_udp_series.h"

#define FRAGMENTS_MAX (2 * UDP_SERIES_PACKETS_MAX)
/* At most this many bytes precede a fragment's data: padding, a segment's header, and its own
 * header.
 */
#define HEAD_SIZE_MAX (2 * WIRE_FRAGMENT_HEADER_SIZE + WIRE_SEGMENT_HEADER_SIZE)
/* A message needs this many bytes to be worth its own system call. Less is sent with other frames.
 */
#define SIZE_MIN 8000u

struct message {
	uint32_t segment_size;
	uint32_t size;
	/* So many bytes of the last segment are free. */
	uint32_t left;
	uint32_t count;
	struct iovec pieces[FRAGMENTS_MAX][2];
	uint8_t heads[FRAGMENTS_MAX][HEAD_SIZE_MAX + LENT_PART_AT];
};

static bool has_room(const struct message *message, uint32_t size)
{
	const uint32_t fragments = size / (message->segment_size - HEAD_SIZE_MAX) + 2;

	return message->count + fragments <= FRAGMENTS_MAX &&
	       message->size + size + fragments * HEAD_SIZE_MAX <=
		       RTE_MIN(UDP_SERIES_SIZE_MAX, UDP_SERIES_PACKETS_MAX * message->segment_size);
}

/* Lets the fragment's second piece point to the 'lent' bytes. What precedes those in the datagram
 * is appended to the first piece.
 */
static void point_to_lent(struct iovec pieces[2], const struct wire_fragment *fragment,
			  const uint8_t *lent)
{
	const uint32_t begin = RTE_MAX(fragment->offset, LENT_PART_AT);
	const uint32_t own_size = RTE_MIN(begin - fragment->offset, fragment->size);

	memcpy((uint8_t *)pieces[0].iov_base + pieces[0].iov_len, pieces[1].iov_base, own_size);
	pieces[0].iov_len += own_size;
	pieces[1] = (struct iovec){ (uint8_t *)lent + (begin - LENT_PART_AT),
				    fragment->size - own_size };
}

static void add(struct message *message, struct wire_fragment rest, const uint8_t *lent,
		uint8_t sender)
{
	for (; rest.offset < rest.total; rest.offset += rest.size, message->count++) {
		uint8_t *head = message->heads[message->count], *at = head;
		struct iovec *pieces = message->pieces[message->count];

		if (message->left <= WIRE_FRAGMENT_HEADER_SIZE) {
			memset(head, 0, WIRE_FRAGMENT_HEADER_SIZE);
			at = wire_segment_begin(head + message->left, sender);
			message->left = message->segment_size - WIRE_SEGMENT_HEADER_SIZE;
		}
		at = wire_fragment_write_head(at, &rest);
		message->left -= WIRE_FRAGMENT_HEADER_SIZE;
		rest.size = (uint16_t)RTE_MIN((uint32_t)(rest.total - rest.offset), message->left);
		message->left -= rest.size;
		pieces[0] = (struct iovec){ head, (size_t)(at - head) };
		pieces[1] = (struct iovec){ (uint8_t *)rest.bytes + rest.offset, rest.size };
		if (lent)
			point_to_lent(pieces, &rest, lent);
		message->size += (uint32_t)(at - head) + rest.size;
	}
}

uint32_t segment_gather_send(struct core *core, struct rte_mbuf *const *datagrams, uint32_t count,
			     uint32_t frame_size, uint32_t number)
{
	struct message message;
	uint32_t taken = 0, segments;

	message.segment_size = frame_size - PACKET_HEADERS_SIZE;
	message.size = message.left = message.count = 0;
	for (; taken < count; taken++) {
		const struct wire_fragment whole = {
			.number = number + taken,
			.total = (uint16_t)(datagrams[taken]->data_len - PACKET_HEADERS_SIZE),
			.bytes = rte_pktmbuf_mtod_offset(datagrams[taken], uint8_t *,
							 PACKET_HEADERS_SIZE)
		};

		if (!has_room(&message, whole.total))
			break;
		add(&message, whole, lent_part_of(core, datagrams[taken]), (uint8_t)core->index);
	}
	if (message.size < SIZE_MIN ||
	    !port_datagrams_send_series(core->shared->port->datagrams, datagrams[0],
					message.pieces[0], 2 * message.count,
					(uint16_t)message.segment_size))
		return 0;
	segments = (message.size + message.segment_size - 1) / message.segment_size;
	core_count_add(&core->counters, COUNT_SEGMENTS_SENT, segments);
	core_count_add(&core->counters, COUNT_FRAMES_TRANSMITTED, segments);
	core_count_add(&core->counters, COUNT_BYTES_TRANSMITTED,
		       message.size + segments * PACKET_HEADERS_SIZE);
	return taken;
}
