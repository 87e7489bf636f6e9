/* SPDX-License-Identifier: BSD-3-Clause */
/* Reassembles datagrams from segments. It copies each fragment straight into its datagram's buffer.
 */
#include "dataplane/transport/transport_segment_join.h"

#include <stdlib.h>

#include "dataplane/core/request_reply.h"
#include "dataplane/transport/transport_long_datagram.h"

struct arrival {
	struct rte_mbuf *mbuf;
	struct packet_view view;
	enum drop_reason reason;
	struct node_address from;
	/* The frame is a segment from a member of the cluster. */
	bool is_from_member;
	/* These further segments came in the same message from the kernel, and have no mbufs. */
	struct udp_series rest;
};

/* Datagrams of which some fragments have come. */
struct unfinished {
	struct wire_joiner fragments;
	/* Each incomplete datagram has its buffer here. An abandoned one stays until its entry is
	 * reused.
	 */
	struct rte_mbuf *datagrams[WIRE_JOINER_PLACES];
};

struct segment_joiner {
	/* This entry of 'backlog' is read next. */
	uint32_t next;
	uint32_t count;
	/* This points to the next fragment in the segment being read, or is NULL before its first.
	 */
	const uint8_t *at;
	struct arrival backlog[PORT_BURST_MAX];
	struct unfinished of_members;
	/* These incomplete datagrams are from senders that are no members. They are kept apart
	 * because any host can fill this table: a session shows only in the joined datagram.
	 */
	struct unfinished of_others;
};

struct segment_joiner *segment_joiner_create(void)
{
	return calloc(1, sizeof(struct segment_joiner));
}

void segment_joiner_destroy(struct segment_joiner *joiner)
{
	if (!joiner)
		return;
	for (uint32_t i = joiner->next; i < joiner->count; i++)
		rte_pktmbuf_free(joiner->backlog[i].mbuf);
	rte_pktmbuf_free_bulk(joiner->of_members.datagrams, WIRE_JOINER_PLACES);
	rte_pktmbuf_free_bulk(joiner->of_others.datagrams, WIRE_JOINER_PLACES);
	free(joiner);
}

static bool is_from_member(const struct core *core, const struct packet_view *view)
{
	uint32_t step = 0;

	if (core->shared->local.is_ipv6 &&
	    route_is_impostor(core->route, view->source_ipv4, packet_remote_ipv6(view->frame)))
		return false;
	return route_next_peer(core->route, view->source_ipv4, view->source_port, &step);
}

static bool is_segment(const struct arrival *arrival)
{
	return arrival->reason == DROP_NONE && arrival->view.kind == PACKET_KIND_SEGMENT;
}

void segment_join_begin(struct core *core, struct rte_mbuf *const *mbufs,
			const enum drop_reason *reasons, uint32_t count)
{
	const struct port *port = core->shared->port;
	struct segment_joiner *joiner = core->joiner;

	assert(!core->has_backlog && count <= PORT_BURST_MAX);
	for (uint32_t i = 0; i < count; i++) {
		struct arrival *arrival = &joiner->backlog[i];

		*arrival = (struct arrival){ mbufs[i], core->views[i], .reason = reasons[i] };
		if (is_segment(arrival) && !core->shared->long_pool)
			arrival->reason = DROP_WIRE_BAD_VERSION;
		arrival->is_from_member =
			is_segment(arrival) && is_from_member(core, &arrival->view);
		if (is_segment(arrival))
			arrival->from = packet_client(&core->shared->local, &arrival->view);
		if (is_segment(arrival) && port && port->datagrams)
			arrival->rest = port_datagrams_series(port->datagrams,
							      (uint16_t)core->index, mbufs[i]);
	}
	joiner->next = 0;
	joiner->count = count;
	core->has_backlog = true;
}

/* Copies the fragment into '*datagram', which it allocates for the first one. Returns false if
 * there is no buffer.
 */
static bool store(struct core *core, struct rte_mbuf **datagram,
		  const struct wire_fragment *fragment, bool is_first)
{
	if (is_first) {
		rte_pktmbuf_free(*datagram);
		*datagram =
			core_allocate_datagram(core->shared, PACKET_HEADERS_SIZE + fragment->total);
	}
	if (unlikely(!*datagram)) {
		core_count(&core->counters, COUNT_PACKET_BUFFERS_FULL);
		return false;
	}
	memcpy(rte_pktmbuf_mtod_offset(*datagram, uint8_t *,
				       PACKET_HEADERS_SIZE + fragment->offset),
	       fragment->bytes, fragment->size);
	return true;
}

/* Returns the datagram that the fragment completes, without its headers, or NULL. */
static struct rte_mbuf *join(struct core *core, const struct arrival *segment,
			     const struct wire_fragment *fragment)
{
	struct unfinished *unfinished =
		segment->is_from_member ? &core->joiner->of_members : &core->joiner->of_others;
	struct wire_joiner *fragments = &unfinished->fragments;
	struct rte_mbuf **datagrams = unfinished->datagrams, *whole = NULL;
	const uint64_t begun = fragments->begun, lost = fragments->lost;
	int place;

	if (fragment->size == fragment->total)
		return store(core, &whole, fragment, true) ? whole : NULL;
	place = wire_joiner_add(fragments, &segment->from,
				segment->view.payload[WIRE_AT_SEGMENT_SENDER], fragment,
				core->now_ms);
	core_count_add(&core->counters, COUNT_DROP_FIRST + DROP_SEGMENT_MISSING - 1,
		       fragments->lost - lost);
	if (place < 0) {
		core_count_drop(&core->counters, DROP_SEGMENT_BAD);
	} else if (!store(core, &datagrams[place], fragment, fragments->begun != begun)) {
		wire_joiner_free(fragments, place);
	} else if (!wire_joiner_uses(fragments, place)) {
		whole = datagrams[place];
		datagrams[place] = NULL;
	}
	return whole;
}

static bool may_send(const struct arrival *segment, uint8_t kind)
{
	return segment->is_from_member ? wire_kind_is_of_members(kind) || kind == WIRE_PING
				       : kind == WIRE_REQUEST;
}

/* Gives the datagram the headers of its last segment, and judges it as if it had come in one frame.
 */
static enum drop_reason restore(const struct core *core, struct rte_mbuf *datagram, uint16_t size,
				const struct arrival *segment, struct packet_view *view)
{
	long_datagram_copy(core->shared, datagram, segment->mbuf, PACKET_HEADERS_SIZE);
	core_set_frame(datagram, PACKET_HEADERS_SIZE + size);
	*view = segment->view;
	view->kind = PACKET_KIND_DATAGRAM;
	view->frame = rte_pktmbuf_mtod(datagram, uint8_t *);
	view->payload = view->frame + PACKET_HEADERS_SIZE;
	view->payload_size = size;
	if (!may_send(segment, view->payload[WIRE_AT_KIND]) || wire_is_segment(view->payload, size))
		return DROP_SEGMENT_BAD;
	if (datagram->data_len >
	    long_datagram_frame_size(core->shared, core->shared->datagram_size_max))
		return DROP_FRAME_OVERSIZED;
	return packet_parse_payload(view);
}

/* Returns the next datagram that the segment completes, or NULL at its end. */
static struct rte_mbuf *next_datagram(struct core *core, const struct arrival *segment,
				      struct packet_view *view, enum drop_reason *reason)
{
	const uint8_t *end = segment->view.payload + segment->view.payload_size;
	struct segment_joiner *joiner = core->joiner;

	if (!joiner->at)
		joiner->at = segment->view.payload + WIRE_SEGMENT_HEADER_SIZE;
	while (wire_segment_goes_on(joiner->at, end)) {
		struct wire_fragment fragment;
		struct rte_mbuf *datagram;

		joiner->at = wire_fragment_read(joiner->at, end, &fragment);
		if (unlikely(!joiner->at)) {
			core_count_drop(&core->counters, DROP_SEGMENT_BAD);
			return NULL;
		}
		datagram = join(core, segment, &fragment);
		if (datagram) {
			*reason = restore(core, datagram, fragment.total, segment, view);
			return datagram;
		}
	}
	joiner->at = NULL;
	return NULL;
}

/* Points arrival->view at the next segment that came in the same message from the kernel. */
static void advance_series(struct core *core, struct arrival *arrival)
{
	const uint32_t size = RTE_MIN(arrival->rest.size, arrival->rest.packet_size);

	arrival->view.payload = arrival->rest.bytes;
	arrival->view.payload_size = (uint16_t)size;
	arrival->rest.bytes += size;
	arrival->rest.size -= size;
	core_count(&core->counters, COUNT_FRAMES_RECEIVED);
	core_count_add(&core->counters, COUNT_BYTES_RECEIVED, PACKET_HEADERS_SIZE + size);
}

uint32_t segment_join_burst(struct core *core, struct rte_mbuf **mbufs, enum drop_reason *reasons)
{
	struct segment_joiner *joiner = core->joiner;
	uint32_t count = 0;

	while (count < PORT_BURST_MAX && joiner->next < joiner->count) {
		struct arrival *arrival = &joiner->backlog[joiner->next];

		if (!is_segment(arrival)) {
			mbufs[count] = arrival->mbuf;
			core->views[count] = arrival->view;
			reasons[count++] = arrival->reason;
			joiner->next++;
			continue;
		}
		mbufs[count] = next_datagram(core, arrival, &core->views[count], &reasons[count]);
		if (mbufs[count]) {
			count++;
			continue;
		}
		core_count(&core->counters, COUNT_SEGMENTS_RECEIVED);
		if (arrival->rest.size > 0) {
			advance_series(core, arrival);
			continue;
		}
		rte_pktmbuf_free(arrival->mbuf);
		joiner->next++;
	}
	core->has_backlog = joiner->next < joiner->count;
	return count;
}
