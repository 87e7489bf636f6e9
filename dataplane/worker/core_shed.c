/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the frames of clients from those of members by their sender, without parsing or decrypting them. */
#include "dataplane/worker/core_shed.h"

#include "dataplane/net/socket/port_datagram.h"
#include "dataplane/wire/wire_segment.h"

/* A port of sockets writes the headers itself, so they have no options and no VLAN. */
static bool is_from_client(const struct core *core, const uint8_t *frame)
{
	return wire_get_u16(frame + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_IPV4 &&
	       !route_next_peer(core->route, wire_get_u32(frame + PACKET_AT_IPV4_SOURCE),
				wire_get_u16(frame + PACKET_AT_UDP_SOURCE), &(uint32_t){ 0 });
}

/* An encrypted datagram has its kind in clear. */
static bool is_question(const struct rte_mbuf *mbuf)
{
	const uint8_t *payload =
		rte_pktmbuf_mtod_offset(mbuf, const uint8_t *, PACKET_HEADERS_SIZE);

	return mbuf->data_len >= PACKET_HEADERS_SIZE + WIRE_HEADER_SIZE &&
	       !wire_is_segment(payload, WIRE_HEADER_SIZE) &&
	       (payload[WIRE_AT_KIND] == WIRE_PING || payload[WIRE_AT_KIND] == WIRE_MAP_REQUEST);
}

uint32_t core_shed(struct core *core, struct rte_mbuf **mbufs, uint32_t count)
{
	struct port_datagrams *datagrams = core->shared->port->datagrams;
	const uint16_t queue = (uint16_t)core->index;
	const enum port_shedding shedding =
		port_datagrams_shedding(datagrams, queue, core->behind_ms, core->now_ms);
	uint32_t kept = 0;

	if (shedding == PORT_SHEDS_NOTHING)
		return count;
	for (uint32_t i = 0; i < count; i++) {
		if ((shedding == PORT_SHEDS_CLIENTS || is_question(mbufs[i])) &&
		    is_from_client(core, rte_pktmbuf_mtod(mbufs[i], const uint8_t *)))
			port_datagrams_shed(datagrams, queue, mbufs[i]);
		else
			mbufs[kept++] = mbufs[i];
	}
	return kept;
}
