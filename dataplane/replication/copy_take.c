/* SPDX-License-Identifier: BSD-3-Clause */
/* The other node's side of copies: COPYs of a burst are done together, and each lane is answered once. */
#include "dataplane/replication/copy_core.h"
#include "dataplane/core/request_reply.h"

void copy_take_receive(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view)
{
	struct core_copies *copies = core->lanes.copies;

	if (!copies || copies->arrival_count == COPY_ARRIVALS_MAX) {
		core_drop(core, mbuf, DROP_COPY_FOREIGN);
		return;
	}
	if (view != &core_mail(mbuf)->view) /* from this core's own queue */
		core_mail(mbuf)->queue = copy_core_queue(core);
	copies->arrivals[copies->arrival_count++] =
		(struct copy_arrival){ .mbuf = mbuf, .view = view };
}

static struct copy_source *take(struct core *core, const struct packet_view *view)
{
	const struct copy_life life = { view->wire.token, view->source_ipv4 };

	return copy_apply_take(core->lanes.copies->apply, life, view->source_port,
			       view->payload + WIRE_HEADER_SIZE,
			       view->payload_size - WIRE_HEADER_SIZE, core->now_ms);
}

/* The answer takes the place of the last COPY of its lane. */
static void answer(struct core *core, const struct copy_arrival *arrival)
{
	const struct packet_view *view = arrival->view;
	const struct route_peer *peer =
		route_find_peer(core->route, view->source_ipv4, view->wire.token, ROUTE_IN);
	uint8_t *payload = rte_pktmbuf_mtod_offset(arrival->mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	struct wire_copied copied;
	size_t size;

	if (unlikely(!peer)) { /* it is not a node of the cluster now */
		core_drop(core, arrival->mbuf, DROP_COPY_FOREIGN);
		return;
	}
	copy_apply_answer(core->lanes.copies->apply, arrival->source, &copied, core->now_ms);
	wire_put_u64(payload + WIRE_AT_TOKEN, peer->token_out);
	size = wire_copied_write(payload + WIRE_HEADER_SIZE, &copied);
	core_send_reply(core, arrival->mbuf, view, WIRE_COPIED, WIRE_HEADER_SIZE + size);
}

static bool is_last(const struct core_copies *copies, uint32_t i)
{
	const struct copy_source *source = copies->arrivals[i].source;

	for (uint32_t later = i + 1; later < copies->arrival_count; later++) {
		if (copies->arrivals[later].source == source)
			return false;
	}
	return true;
}

/* Those that were done and wait for nothing but room in core->tx are answered by the next call. */
void copy_take_all(struct core *core)
{
	struct core_copies *copies = core->lanes.copies;
	uint32_t left = 0;

	for (uint32_t i = 0; i < copies->arrival_count; i++) {
		struct copy_arrival *arrival = &copies->arrivals[i];

		if (!arrival->is_done)
			arrival->source = take(core, arrival->view);
		arrival->is_done = true;
	}
	for (uint32_t i = 0; i < copies->arrival_count; i++) {
		if (!copies->arrivals[i].source)
			core_drop(core, copies->arrivals[i].mbuf, DROP_COPY_FOREIGN);
		else if (!is_last(copies, i))
			rte_pktmbuf_free(copies->arrivals[i].mbuf);
		else if (copy_core_has_room(core))
			answer(core, &copies->arrivals[i]);
		else
			copies->arrivals[left++] = copies->arrivals[i];
	}
	copies->arrival_count = left;
}
