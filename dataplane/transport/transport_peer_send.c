/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the next hop to a peer, and writes the headers of the datagrams for it. */
#include "dataplane/transport/transport_peer_send.h"

#include "dataplane/core/request_reply.h"
#include "dataplane/transport/transport_part_copy.h"
#include "dataplane/transport/transport_peer_seal.h"

static void send_arp_request(struct core *core, uint32_t ipv4, uint8_t queue)
{
	const struct packet_local *local = &core->shared->local;
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(core->shared->pool);

	if (!mbuf)
		return; /* a later call repeats the ARP request */
	core_count(&core->counters, COUNT_ARP_QUESTIONS);
	core_mail(mbuf)->queue = queue;
	core_send(core, mbuf,
		  packet_build_arp_request(rte_pktmbuf_mtod(mbuf, uint8_t *), local->mac,
					   local->ipv4, ipv4));
}

static void ask_for_clock(struct core *core, const struct peer_address *address, uint8_t queue)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(core->shared->pool);

	static_assert(PEER_CLOCK_SEQUENCE == 0, "peer_send() writes that sequence");
	if (!mbuf)
		return; /* a later call repeats the PING */
	core_mail(mbuf)->queue = queue;
	peer_send(core, mbuf, address, WIRE_PING, WIRE_HEADER_SIZE);
}

enum next_hop peer_resolve(struct core *core, const struct route_peer *peer, uint8_t queue,
			   struct peer_address *address)
{
	bool is_known;
	bool ask;

	if (!peer->neighbor)
		return NEXT_HOP_NONE;
	address->token = peer->token_out;
	address->ipv6 = route_node_of(core->route, peer)->ipv6;
	is_known = neighbor_find(peer->neighbor, core->now_ms, address->next_hop, &ask);
	if (unlikely(ask))
		send_arp_request(core, peer->neighbor->ipv4, queue);
	/* An encrypted datagram needs a time stamp by the peer's clock, so ask for that clock
	 * first.
	 */
	if (is_known && peer->keys && unlikely(peer_keys_stamp(peer->keys, core->now_ms) == 0)) {
		if (!ask && peer_keys_ask_clock(peer->keys, core->now_ms))
			ask_for_clock(core, address, queue);
		return NEXT_HOP_ASKED;
	}
	return is_known ? NEXT_HOP_KNOWN : NEXT_HOP_ASKED;
}

static void send_payload(struct core *core, struct rte_mbuf *mbuf,
			 const struct peer_address *address, size_t payload_size)
{
	const struct packet_flow flow =
		core_flow_to(core, address->ipv4, address->port, address->next_hop);

	if (core->shared->local.is_ipv6)
		packet_set_remote_ipv6(rte_pktmbuf_mtod(mbuf, uint8_t *), address->ipv6);
	core_send_flow(core, mbuf, &flow, payload_size, false);
}

void peer_send(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
	       enum wire_kind kind, size_t payload_size)
{
	const struct wire_header header = {
		.kind = (uint8_t)kind,
		.token = address->token,
		.map_version = core->route->map_version,
	};

	wire_header_write(rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD), &header);
	send_payload(core, mbuf, address, payload_size);
}

void peer_send_part(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
		    const struct peer_keys *keys, const struct item *part)
{
	uint8_t *datagram = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);

	if (!keys) {
		memcpy(datagram + WIRE_HEADER_SIZE + PART_COPY_HEAD_SIZE, item_value(part),
		       LARGE_PART_SIZE);
		peer_send(core, mbuf, address, WIRE_COPY, WIRE_HEADER_SIZE + PART_COPY_SIZE);
	} else if (peer_seal_part(core, datagram, address->port, keys, part)) {
		send_payload(core, mbuf, address, WIRE_SEAL_OVERHEAD + PART_COPY_SIZE);
	} else {
		core_drop(core, mbuf, DROP_SEAL_NO_KEY);
	}
}
