/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends FORWARDs and the datagrams of streams to a worker of another node. */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEND_H
#define DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEND_H

#include "dataplane/core/core_state.h"

/* Thread safety: only the core's own thread uses this. */

/* Holds the addresses and the token for sending to one worker of another node. */
struct peer_address {
	uint32_t ipv4;
	uint16_t port;
	uint8_t next_hop[PACKET_MAC_SIZE];
	/* This is the token of the session with the peer. */
	uint64_t token;
	/* This is the peer's address in the route table. It is valid until the next quiescent
	 * state.
	 */
	const uint8_t *ipv6;
};

enum next_hop {
	NEXT_HOP_KNOWN,
	/* The answer to ARP, or the peer's clock, is still awaited. Try again later. */
	NEXT_HOP_ASKED,
	/* Nothing can be sent to the peer: it has no route or session, or does not answer. */
	NEXT_HOP_NONE,
};

/* Returns whether datagrams can be sent to 'peer' now. Fills in the next hop, the token and the
 * IPv6 address of 'address'. May put an ARP request or a PING for the port's 'queue' into core->tx.
 */
enum next_hop peer_resolve(struct core *core, const struct route_peer *peer, uint8_t queue,
			   struct peer_address *address);

/* Sends the datagram of 'payload_size' bytes that stands in 'mbuf', which it takes. Writes all
 * headers, the protocol's too.
 */
void peer_send(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
	       enum wire_kind kind, size_t payload_size);

/* Sends 'part', a full part of a large value, to a replica. 'mbuf' already has the headers of
 * transport_part_copy.h. 'keys' is NULL for a peer without encryption.
 */
void peer_send_part(struct core *core, struct rte_mbuf *mbuf, const struct peer_address *address,
		    const struct peer_keys *keys, const struct item *part);

#endif
