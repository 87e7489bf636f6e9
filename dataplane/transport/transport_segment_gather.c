/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds a message to the kernel for each series of segments. Each fragment has two iovecs: one for
 * its headers, and one that points into its datagram.
 */
#include "dataplane/transport/transport_segment_gather.h"

/* A message needs this many bytes to be worth a system call. Less is sent with other frames. */
#define SIZE_MIN 8000u

/* This message is being added to a batch. */
struct message {
	uint32_t segment_size;
	uint32_t size;
	/* So many bytes of the last segment are free. */
	uint32_t left;
	/* The next fragment gets this index in the batch. */
	uint32_t next;
};

static bool has_room(const struct message *message, uint32_t size)
{
	const uint32_t fragments =
		size / (message->segment_size - SEGMENT_GATHER_HEAD_SIZE_MAX) + 2;

	return message->next + fragments <= SEGMENT_GATHER_FRAGMENTS_MAX &&
	       message->size + size + fragments * SEGMENT_GATHER_HEAD_SIZE_MAX <=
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

static void add(struct segment_batch *batch, struct message *message, struct wire_fragment rest,
		const uint8_t *lent, uint8_t sender)
{
	for (; rest.offset < rest.total; rest.offset += rest.size, message->next++) {
		uint8_t *head = batch->heads[message->next], *at = head;
		struct iovec *pieces = batch->pieces[message->next];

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

uint32_t segment_gather_add(const struct core *core, struct segment_batch *batch,
			    struct rte_mbuf *const *datagrams, uint32_t count, uint32_t frame_size,
			    uint32_t number)
{
	struct message message = { .segment_size = frame_size - PACKET_HEADERS_SIZE,
				   .next = batch->fragment_count };
	uint32_t taken = 0;

	assert(!segment_gather_is_full(batch));
	for (; taken < count; taken++) {
		const struct wire_fragment whole = {
			.number = number + taken,
			.total = (uint16_t)(datagrams[taken]->data_len - PACKET_HEADERS_SIZE),
			.bytes = rte_pktmbuf_mtod_offset(datagrams[taken], uint8_t *,
							 PACKET_HEADERS_SIZE)
		};

		if (!has_room(&message, whole.total))
			break;
		add(batch, &message, whole, lent_part_of(core, datagrams[taken]),
		    (uint8_t)core->index);
		batch->datagrams[batch->datagram_count + taken] = datagrams[taken];
	}
	if (message.size < SIZE_MIN)
		return 0;
	batch->messages[batch->message_count++] = (struct port_series){
		.datagrams = &batch->datagrams[batch->datagram_count],
		.pieces = batch->pieces[batch->fragment_count],
		.piece_count = 2 * (message.next - batch->fragment_count),
		.size = message.size,
		.segment_size = (uint16_t)message.segment_size,
	};
	batch->datagram_count += taken;
	batch->fragment_count = message.next;
	return taken;
}

static void count_sent(struct core *core, const struct port_series *message)
{
	const uint32_t segments =
		(message->size + message->segment_size - 1) / message->segment_size;

	core_count_add(&core->counters, COUNT_SEGMENTS_SENT, segments);
	core_count_add(&core->counters, COUNT_FRAMES_TRANSMITTED, segments);
	core_count_add(&core->counters, COUNT_BYTES_TRANSMITTED,
		       message->size + segments * PACKET_HEADERS_SIZE);
}

/* Only the datagrams of one turn are gathered, because waiting longer gains nothing. */
uint32_t segment_gather_send(struct core *core, struct segment_batch *batch)
{
	const uint32_t sent = port_datagrams_send_series(core->shared->port->datagrams,
							 batch->messages, batch->message_count);
	const uint32_t done =
		sent < batch->message_count
			? (uint32_t)(batch->messages[sent].datagrams - batch->datagrams)
			: batch->datagram_count;
	const uint32_t left = batch->datagram_count - done;

	for (uint32_t i = 0; i < sent; i++)
		count_sent(core, &batch->messages[i]);
	rte_pktmbuf_free_bulk(batch->datagrams, done);
	memmove(batch->datagrams, batch->datagrams + done, left * sizeof(struct rte_mbuf *));
	batch->message_count = batch->fragment_count = batch->datagram_count = 0;
	return left;
}
