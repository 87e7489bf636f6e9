/* SPDX-License-Identifier: BSD-3-Clause */
/* Sorts frames by their flow, and writes each flow as a series of segments. */
#include "dataplane/transport/transport_segment_cut.h"

#include <stdlib.h>

#include "dataplane/core/request_reply.h"
#include "dataplane/crypto/siphash.h"
#include "dataplane/transport/transport_lent_part.h"
#include "dataplane/transport/transport_segment_gather.h"
#include "dataplane/wire/wire_client_seal.h"

/* A flow is identified by this many adjacent bytes of a frame: both IP addresses and both UDP
 * ports.
 */
#define FLOW_SIZE ((size_t)PACKET_AT_UDP_LENGTH - PACKET_AT_IPV4_SOURCE)

struct segment_cutter {
	/* This counts the datagrams that were cut into segments, and so numbers the next one. */
	uint32_t cut_count;
	/* Some frame being sent is in a long buffer. If not, the search for long replies is
	 * skipped.
	 */
	bool has_long_buffers;
	uint32_t waiting_count;
	struct rte_mbuf *waiting[2 * CORE_TX_MAX];
	/* These answers to long requests wait for the end of the turn, to share a message. */
	uint32_t receipt_count;
	struct rte_mbuf *receipts[CORE_TX_MAX];
	struct segment_batch batch;
};

/* Holds the state of cutting the datagrams for one address and port into segments. */
struct series {
	struct core *core;
	const struct segment_sink *sink;
	/* The frame of each segment but the last has this many bytes. */
	uint32_t frame_size;
	uint32_t number_base;
	/* Each segment must go to the kernel as a message of its own. */
	bool is_single;
	/* This segment is being filled. With NULL, the next fragment begins one. */
	struct rte_mbuf *segment;
	uint8_t *at;
	uint8_t *end;
};

struct segment_cutter *segment_cutter_create(void)
{
	return calloc(1, sizeof(struct segment_cutter));
}

void segment_cutter_destroy(struct segment_cutter *cutter)
{
	if (!cutter)
		return;
	rte_pktmbuf_free_bulk(cutter->waiting, cutter->waiting_count);
	rte_pktmbuf_free_bulk(cutter->receipts, cutter->receipt_count);
	free(cutter);
}

/* ---- for whom a frame is ---- */

static uint8_t *frame_of(const struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod(mbuf, uint8_t *);
}

/* Returns the frame's enum wire_kind, even if it is encrypted, or 0 for ARP and ICMP. */
static uint8_t kind_of(const struct rte_mbuf *mbuf)
{
	const uint8_t *frame = frame_of(mbuf);

	return packet_is_udp(frame) ? frame[PACKET_AT_UDP_PAYLOAD + WIRE_AT_KIND] : 0;
}

/* Returns the bytes of the largest frame for a client, which has tested its path with that size. */
static uint32_t frame_size_for_client(const struct core *core, const uint8_t *frame)
{
	const bool is_sealed =
		frame[PACKET_AT_UDP_PAYLOAD + WIRE_AT_VERSION] == WIRE_CLIENT_SEAL_VERSION;

	return PACKET_HEADERS_SIZE + core->shared->short_size_max +
	       (is_sealed ? WIRE_CLIENT_SEAL_GROWTH : 0);
}

/* Returns the bytes of the largest frame for the peer that 'frame' goes to. It sets
 * '*takes_segments', and lowers '*shape' to what the path carries. If two instances share the
 * address, the results suit both.
 */
static uint32_t frame_size_for_peer(const struct core *core, const uint8_t *frame,
				    bool *takes_segments, enum peer_shape *shape)
{
	const uint32_t ipv4 = wire_get_u32(frame + PACKET_AT_IPV4_DESTINATION);
	const uint16_t port = wire_get_u16(frame + PACKET_AT_UDP_DESTINATION);
	uint32_t size = core->shared->short_size_max, step = 0;
	const struct route_peer *peer = route_next_peer(core->route, ipv4, port, &step);

	*takes_segments = peer != NULL;
	for (; peer; peer = route_next_peer(core->route, ipv4, port, &step)) {
		if (peer->short_size_max == 0) {
			*takes_segments = false;
			continue;
		}
		size = RTE_MIN(size, peer->short_size_max);
		if (peer->link)
			*shape = RTE_MIN(*shape, peer_path_shape(&peer->link->path));
	}
	return long_datagram_frame_size(core->shared, size);
}

/* Sets the size of the datagram's frames in 'series', and whether they are sent singly. Returns
 * whether other datagrams may share its segments.
 */
static bool choose_shape(struct series *series, const struct rte_mbuf *mbuf)
{
	const struct core_shared *shared = series->core->shared;
	const uint8_t kind = kind_of(mbuf);
	const bool is_probe = kind == WIRE_PING || kind == WIRE_PONG;
	enum peer_shape shape = PEER_SHAPE_SERIES;
	bool takes_segments = false;

	if (kind == WIRE_REPLY)
		series->frame_size = frame_size_for_client(series->core, frame_of(mbuf));
	else if (is_probe || wire_kind_is_of_members(kind))
		series->frame_size =
			frame_size_for_peer(series->core, frame_of(mbuf), &takes_segments, &shape);
	if (!takes_segments)
		return false;
	/* A PING ignores the path's fallback to simpler frames, so that it can detect a repair. */
	if (is_probe && mbuf->data_len == PACKET_HEADERS_SIZE + PEER_SERIES_PING_SIZE) {
		series->frame_size = RTE_MIN(series->frame_size, PEER_SERIES_PING_SIZE / 2);
		return false;
	}
	if (!is_probe && shape == PEER_SHAPE_SHORT)
		series->frame_size = RTE_MIN(series->frame_size, PEER_SHORT_FRAME_SIZE);
	series->is_single = (is_probe || shape != PEER_SHAPE_SERIES) &&
			    (shared->gathers || (shared->port && shared->port->datagrams));
	return !is_probe && shared->gathers;
}

/* ---- writing ---- */

static void emit(const struct series *series, struct rte_mbuf *mbuf)
{
	if (series->core->tx_count == CORE_TX_MAX)
		series->sink->transmit(series->core, series->sink->context);
	if (series->is_single)
		mbuf->ol_flags |= PORT_DATAGRAM_ALONE;
	core_send_frame(series->core, mbuf);
}

/* Returns a buffer of the port with the first 'size' bytes of the frame, or NULL. */
static struct rte_mbuf *copy_for_port(struct core *core, const struct rte_mbuf *mbuf, size_t size)
{
	struct rte_mbuf *copy = rte_pktmbuf_alloc(core->shared->pool);

	if (likely(copy))
		long_datagram_copy(core->shared, copy, mbuf, size);
	else
		core_count(&core->counters, COUNT_PACKET_BUFFERS_FULL);
	return copy;
}

/* Returns a datagram that fits one frame in a buffer of the port, or NULL if there is none. The
 * short answer to a long request is in a long buffer at first, which this frees.
 */
static struct rte_mbuf *move_to_port(struct core *core, struct rte_mbuf *mbuf)
{
	struct rte_mbuf *copy;

	if (mbuf->pool == core->shared->pool)
		return mbuf;
	copy = copy_for_port(core, mbuf, mbuf->data_len);
	if (likely(copy)) {
		core_set_frame(copy, mbuf->data_len);
		copy->ol_flags = mbuf->ol_flags;
		copy->tx_offload = mbuf->tx_offload;
	}
	rte_pktmbuf_free(mbuf);
	return copy;
}

static void emit_uncut(const struct series *series, struct rte_mbuf *mbuf)
{
	mbuf = move_to_port(series->core, mbuf);
	if (likely(mbuf))
		emit(series, mbuf);
}

static void close_segment(struct series *series)
{
	const enum udp_checksum checksum = core_checksum(series->core, false);
	struct rte_mbuf *segment = series->segment;
	size_t size;

	if (!segment)
		return;
	size = (size_t)(series->at - frame_of(segment)) - PACKET_HEADERS_SIZE;
	core_set_frame(segment, packet_build_resized(frame_of(segment), size, checksum));
	if (checksum == UDP_CHECKSUM_OFFLOAD)
		core_offload_checksums(segment);
	core_count(&series->core->counters, COUNT_SEGMENTS_SENT);
	emit(series, segment);
	series->segment = NULL;
}

/* Makes room for a fragment of 'datagram'. Returns false if there is no buffer. */
static bool open_segment(struct series *series, const struct rte_mbuf *datagram)
{
	if (series->segment && wire_segment_goes_on(series->at, series->end))
		return true;
	if (series->segment) {
		memset(series->at, 0, (size_t)(series->end - series->at));
		series->at = series->end;
		close_segment(series);
	}
	series->segment = copy_for_port(series->core, datagram, PACKET_HEADERS_SIZE);
	if (unlikely(!series->segment))
		return false;
	series->at = wire_segment_begin(frame_of(series->segment) + PACKET_HEADERS_SIZE,
					(uint8_t)series->core->index);
	series->end = frame_of(series->segment) + series->frame_size;
	return true;
}

static void cut(struct series *series, struct rte_mbuf *datagram)
{
	const uint16_t size = (uint16_t)(datagram->data_len - PACKET_HEADERS_SIZE);
	struct wire_fragment rest = { .number = series->number_base +
						series->core->cutter->cut_count++,
				      .total = size,
				      .size = size,
				      .bytes = frame_of(datagram) + PACKET_HEADERS_SIZE };

	lent_part_fill(series->core, datagram);
	while (rest.size > 0 && open_segment(series, datagram))
		series->at = wire_fragment_write(series->at, series->end, &rest);
	rte_pktmbuf_free(datagram);
}

/* Returns the secret offset for the numbers of datagrams with this frame's addresses and ports.
 * Only a first fragment has the token, so whoever guessed a number could forge the others. Each
 * instance of the node has other offsets.
 */
static uint32_t number_base_of(const struct core *core, const uint8_t *frame)
{
	return (uint32_t)siphash(siphash_key_load(core->shared->key_secret.bytes),
				 frame + PACKET_AT_IPV4_SOURCE, FLOW_SIZE) +
	       (uint32_t)core->shared->boot_id;
}

/* ---- flows ---- */

/* Returns the first frame from 'at' on with the addresses and ports of 'mbuf', or else 'end'. */
static struct rte_mbuf **next_of_flow(const struct rte_mbuf *mbuf, struct rte_mbuf **at,
				      struct rte_mbuf **end)
{
	while (at < end && (!*at || memcmp(frame_of(*at) + PACKET_AT_IPV4_SOURCE,
					   frame_of(mbuf) + PACKET_AT_IPV4_SOURCE, FLOW_SIZE) != 0))
		at++;
	return at;
}

/* Returns whether the client of '*first' gets a reply longer than a frame. That shows that it takes
 * segments, so its short replies may share them.
 */
static bool has_long_reply(const struct series *series, struct rte_mbuf **first,
			   struct rte_mbuf **end)
{
	struct rte_mbuf **at = first;

	if (!series->core->cutter->has_long_buffers || kind_of(*first) != WIRE_REPLY)
		return false;
	while (at < end && (kind_of(*at) != WIRE_REPLY || (*at)->data_len <= series->frame_size))
		at = next_of_flow(*first, at + 1, end);
	return at < end;
}

/* Sends the batch. What the kernel does not take is cut into frames. */
static void send_batch(struct core *core, const struct segment_sink *sink)
{
	struct segment_batch *batch = &core->cutter->batch;
	const uint32_t left = batch->message_count > 0 ? segment_gather_send(core, batch) : 0;

	for (uint32_t i = 0; i < left; i++) {
		struct series series = { .core = core, .sink = sink };

		choose_shape(&series, batch->datagrams[i]);
		series.number_base = number_base_of(core, frame_of(batch->datagrams[i]));
		cut(&series, batch->datagrams[i]);
		close_segment(&series);
	}
}

/* Adds datagrams to the batch if the port allows it. Returns how many of the first ones it took. */
static uint32_t gather(const struct series *series, struct rte_mbuf **flow, uint32_t count)
{
	struct core *core = series->core;
	struct segment_cutter *cutter = core->cutter;
	uint32_t done = 0, taken = 1;

	if (series->is_single || !core->shared->gathers || !core->shared->port)
		return 0;
	for (; done < count && taken > 0; done += taken) {
		taken = segment_gather_add(core, &cutter->batch, flow + done, count - done,
					   series->frame_size,
					   series->number_base + cutter->cut_count);
		cutter->cut_count += taken;
		/* The rest of a flow must not overtake its beginning. */
		if (segment_gather_is_full(&cutter->batch) || (taken == 0 && done > 0))
			send_batch(core, series->sink);
	}
	return done;
}

/* Sends the frame at 'at', and those up to 'end' that may share its segments. Their places become
 * NULL.
 */
static void send_flow(struct core *core, const struct segment_sink *sink, struct rte_mbuf **at,
		      struct rte_mbuf **end)
{
	struct series series = { .core = core, .sink = sink, .frame_size = UINT16_MAX };
	struct rte_mbuf *flow[RTE_DIM(core->cutter->waiting)];
	uint32_t count = 0;
	bool has_long = false;

	if (!choose_shape(&series, *at) && !has_long_reply(&series, at, end))
		end = at + 1;
	if ((*at)->data_len <= series.frame_size && next_of_flow(*at, at + 1, end) == end) {
		emit_uncut(&series, *at);
		return;
	}
	series.number_base = number_base_of(core, frame_of(*at));
	for (; at < end; at = next_of_flow(flow[0], at + 1, end)) {
		if (count > 0 && kind_of(flow[0]) == WIRE_REPLY && kind_of(*at) != WIRE_REPLY)
			continue;
		has_long |= (*at)->data_len > series.frame_size;
		flow[count++] = *at;
		*at = NULL;
	}
	for (uint32_t i = has_long ? gather(&series, flow, count) : 0; i < count; i++)
		cut(&series, flow[i]);
	close_segment(&series);
}

static void send_all(struct core *core, const struct segment_sink *sink, struct rte_mbuf **mbufs,
		     uint32_t count)
{
	assert(core->tx_count == 0);
	for (uint32_t i = 0; i < count; i++) {
		if (mbufs[i])
			send_flow(core, sink, mbufs + i, mbufs + count);
	}
	send_batch(core, sink);
	if (core->tx_count > 0)
		sink->transmit(core, sink->context);
}

static void send_waiting(struct core *core, const struct segment_sink *sink)
{
	send_all(core, sink, core->cutter->waiting, core->cutter->waiting_count);
	core->cutter->waiting_count = 0;
}

/* Holds the frames back if all are short answers to long requests, such as the parts of an upload.
 * Each message to a client would wake it.
 */
static bool hold_receipts(struct core *core, struct rte_mbuf **mbufs, uint32_t count)
{
	struct segment_cutter *cutter = core->cutter;

	if (!cutter->has_long_buffers || cutter->receipt_count + count > RTE_DIM(cutter->receipts))
		return false;
	for (uint32_t i = 0; i < count; i++) {
		if (mbufs[i]->pool == core->shared->pool || kind_of(mbufs[i]) != WIRE_REPLY ||
		    mbufs[i]->data_len > core->shared->short_size_max)
			return false;
	}
	for (uint32_t i = 0; i < count; i++)
		cutter->receipts[cutter->receipt_count++] = move_to_port(core, mbufs[i]);
	return true;
}

void segment_cut_finish(struct core *core, const struct segment_sink *sink)
{
	send_waiting(core, sink);
	send_all(core, sink, core->cutter->receipts, core->cutter->receipt_count);
	core->cutter->receipt_count = 0;
	core->has_uncut = false;
}

void segment_cut_frames(struct core *core, const struct segment_sink *sink)
{
	struct segment_cutter *cutter = core->cutter;
	const bool is_full = segment_series_is_full(core);
	struct rte_mbuf *others[CORE_TX_MAX];
	uint32_t count = 0;

	cutter->has_long_buffers = false;
	for (uint32_t i = 0; i < core->tx_count; i++) {
		cutter->has_long_buffers |=
			core->shared->gathers && core->tx[i]->pool != core->shared->pool;
		if (core->shared->gathers && wire_kind_is_of_members(kind_of(core->tx[i])))
			cutter->waiting[cutter->waiting_count++] = core->tx[i];
		else
			others[count++] = core->tx[i];
	}
	core->tx_count = 0;
	if (!hold_receipts(core, others, count))
		send_all(core, sink, others, count);
	core->has_uncut = cutter->waiting_count + cutter->receipt_count > 0;
	if (is_full || cutter->waiting_count > RTE_DIM(cutter->waiting) - CORE_TX_MAX)
		send_waiting(core, sink);
}
