/* SPDX-License-Identifier: BSD-3-Clause */
/* Applies the COPY datagrams of a turn together, and then acknowledges each stream once.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_take.h"

#include "dataplane/core/request_reply.h"
#include "storage/large_value.h"

void replication_take_receive(struct core *core, struct rte_mbuf *mbuf,
			      const struct packet_view *view, struct item *blank)
{
	struct replication *replication = core->replication;

	if (!replication || replication->arrival_count == COPY_ARRIVALS_MAX) {
		large_part_drop_blank(core->shard, &blank);
		core_drop(core, mbuf, DROP_COPY_FOREIGN);
		return;
	}
	/* A frame that did not come by mail is from this core's own queue. */
	if (view != &core_mail(mbuf)->view)
		core_mail(mbuf)->queue = replication_queue(core);
	replication->arrivals[replication->arrival_count++] =
		(struct copy_arrival){ .mbuf = mbuf, .view = view, .blank = blank };
}

static struct copy_source *take(struct core *core, struct copy_arrival *arrival)
{
	const struct packet_view *view = arrival->view;
	const struct copy_instance instance = { view->wire.token, view->source_ipv4 };

	replication_apply_set_blank(core->replication->apply,
				    arrival->blank ? &arrival->blank : NULL);
	return replication_apply_take(core->replication->apply, instance, view->source_port,
				      view->payload + WIRE_HEADER_SIZE,
				      view->payload_size - WIRE_HEADER_SIZE, core->now_ms,
				      core->steady_ms);
}

/* Sends the acknowledgement in the buffer of the stream's last COPY. */
static void answer(struct core *core, const struct copy_arrival *arrival)
{
	const struct packet_view *view = arrival->view;
	const struct route_peer *peer =
		route_find_peer(core->route, view->source_ipv4, view->wire.token, ROUTE_IN);
	uint8_t *payload = rte_pktmbuf_mtod_offset(arrival->mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	struct wire_copied copied;
	size_t size;

	/* The sender is no longer in the routes. */
	if (unlikely(!peer)) {
		core_drop(core, arrival->mbuf, DROP_COPY_FOREIGN);
		return;
	}
	replication_apply_answer(core->replication->apply, arrival->source, &copied, core->now_ms);
	wire_put_u64(payload + WIRE_AT_TOKEN, peer->token_out);
	size = wire_copied_write(payload + WIRE_HEADER_SIZE, &copied);
	core_send_reply(core, arrival->mbuf, view, WIRE_COPIED, WIRE_HEADER_SIZE + size);
}

static bool is_last(const struct replication *replication, uint32_t i)
{
	const struct copy_source *source = replication->arrivals[i].source;

	for (uint32_t later = i + 1; later < replication->arrival_count; later++) {
		if (replication->arrivals[later].source == source)
			return false;
	}
	return true;
}

/* Applies the queued datagrams and acknowledges them. If the transmit buffer is full, the next call
 * sends the remaining acknowledgements.
 */
void replication_take_all(struct core *core)
{
	struct replication *replication = core->replication;
	uint32_t left = 0;

	for (uint32_t i = 0; i < replication->arrival_count; i++) {
		struct copy_arrival *arrival = &replication->arrivals[i];

		if (!arrival->is_done)
			arrival->source = take(core, arrival);
		arrival->is_done = true;
	}
	replication_apply_finish(replication->apply);
	for (uint32_t i = 0; i < replication->arrival_count; i++) {
		large_part_drop_blank(core->shard, &replication->arrivals[i].blank);
		if (!replication->arrivals[i].source)
			core_drop(core, replication->arrivals[i].mbuf, DROP_COPY_FOREIGN);
		else if (!is_last(replication, i))
			rte_pktmbuf_free(replication->arrivals[i].mbuf);
		else if (replication_may_send(core))
			answer(core, &replication->arrivals[i]);
		else
			replication->arrivals[left++] = replication->arrivals[i];
	}
	replication->arrival_count = left;
}
