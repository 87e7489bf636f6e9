/* SPDX-License-Identifier: BSD-3-Clause */
/* Datagrams from a worker to a worker of another node: FORWARDs and stream packets. */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEND_H
#define DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEND_H

#include "dataplane/core/core_state.h"

/* Thread safety: the core's own. */

/* A worker of a peer. */
struct peer_address {
	uint32_t ipv4;
	uint16_t port;
	uint8_t next_hop[PACKET_MAC_SIZE];
	uint64_t token; /* of the session with the peer */
	const uint8_t
		*ipv6; /* in the route table, so valid until the core's next quiescent state */
};

enum next_hop {
	NEXT_HOP_KNOWN,
	NEXT_HOP_ASKED, /* by ARP, or the peer for its clock: later */
	NEXT_HOP_NONE,  /* the node is not known well enough, or lost */
};

/* Fills in the next hop, the token and the IPv6 address of 'address'. May put an ARP request or a PING for the port's 'queue' into core->tx. */
enum next_hop peer_resolve(struct core *core, const struct route_peer *peer, uint8_t queue,
			   struct peer_address *address);

/* Sends the datagram of 'payload_size' bytes that stands in 'mbuf', which it takes. Writes all headers, the protocol's too. */
void peer_send(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
	       enum wire_kind kind, size_t payload_size);

/* Sends a COPY of transport_part_copy.h, whose head is in place. 'keys' is NULL for a peer in clear. */
void peer_send_part(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
		    const struct peer_keys *keys, const struct item *part);

#endif
