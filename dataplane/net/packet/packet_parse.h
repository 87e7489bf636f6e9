/* SPDX-License-Identifier: BSD-3-Clause */
/* A received frame -> a checked view of it, or the one reason to drop it. */
#ifndef DATAPLANE_NET_PACKET_PARSE_H
#define DATAPLANE_NET_PACKET_PARSE_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/net/packet/drop_reason.h"
#include "dataplane/net/packet/packet_format.h"
#include "dataplane/wire/wire_node_address.h"
#include "dataplane/wire/wire_codec.h"

/* Whom frames must be for. Filled by packet_local_init(); read-only afterwards, so any thread may
 * share it.
 */
struct packet_local {
	uint8_t mac[PACKET_MAC_SIZE];
	uint16_t port_base;
	uint16_t port_count; /* UDP ports port_base .. port_base + port_count - 1 */
	uint32_t ipv4;       /* host byte order */
	uint64_t mac_bits;   /* the first 8 bytes of a frame for us, ... */
	uint64_t mac_mask;   /* ... compared under this mask */
	uint32_t ipv4_bits;  /* the address as it stands in a frame */
	bool is_shared; /* the address is this host's, too: its programs may ask, also from loopback */
	bool is_ipv6; /* 'ipv4' is an alias, and so are the addresses in frames: see packet_format.h */
};

/* 'ipv4' in host byte order; port_base + port_count - 1 is at most 65535. */
void packet_local_init(struct packet_local *local, const uint8_t mac[PACKET_MAC_SIZE],
		       uint32_t ipv4, uint16_t port_base, uint16_t port_count);

enum packet_kind {
	PACKET_KIND_DATAGRAM,    /* UDP to one of our ports with a known wire header */
	PACKET_KIND_ICMP_ECHO,   /* an echo request to our address */
	PACKET_KIND_ARP_REQUEST, /* who has our address? */
	PACKET_KIND_ARP_REPLY,   /* to us */
	PACKET_KIND_SEALED, /* as a datagram, but with the version of wire_seal.h; 'wire' is not set */
	PACKET_KIND_CLIENT_SEALED, /* likewise with that of wire_client_seal.h */
	PACKET_KIND_CLIENT_OPENED, /* one of those that is authentic; see transport_client_seal.h */
	PACKET_KIND_SEGMENT,       /* see wire_segment.h; 'wire' is not set */
};

/* Everything in host byte order. Borrows the frame. */
struct packet_view {
	const uint8_t *frame;
	const uint8_t *payload;  /* of UDP; the whole message of ICMP and ARP */
	struct wire_header wire; /* PACKET_KIND_DATAGRAM only */
	uint32_t source_ipv4;    /* for ARP the sender's, 0 in an address probe */
	uint16_t source_port;    /* PACKET_KIND_DATAGRAM only, as are all below but 'kind' */
	uint16_t destination_port;
	uint16_t payload_size;    /* bytes by the innermost length; Ethernet padding is not in it */
	uint8_t kind;             /* enum packet_kind */
	bool udp_checksum_absent; /* the sender gave none, so the answer carries none */
	/* Whether the payload is a client's that another node forwarded: then it stands WIRE_FORWARD_SIZE
	 * bytes further into the frame, and source_* are the client's. Never set by packet_parse().
	 */
	bool is_forwarded;
	bool is_local; /* the control thread's, see proxy.h. Never set by packet_parse(). */
	/* These two are valid only with 'is_local'. The request is continued by a later one, and it
	 * continues the one whose sequence is lower by 'lead_distance', unless that is 0.
	 */
	bool is_lead;
	uint8_t lead_distance;
};
static_assert(sizeof(struct packet_view) <= 64, "one cache line");

static inline const uint8_t *packet_source_mac(const struct packet_view *view)
{
	return view->frame + PACKET_AT_SOURCE_MAC;
}

/* For a frame that this node has built. */
static inline bool packet_is_udp(const uint8_t *frame)
{
	return wire_get_u16(frame + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_IPV4 &&
	       frame[PACKET_AT_IPV4_PROTOCOL] == PACKET_PROTOCOL_UDP;
}

/* Where a datagram's frame came from, or goes to. Only on a port of IPv6. */
static inline const uint8_t *packet_remote_ipv6(const uint8_t *frame)
{
	return frame - PACKET_BEFORE_REMOTE_IPV6;
}

static inline void packet_set_remote_ipv6(uint8_t *frame, const uint8_t *ipv6)
{
	memcpy(frame - PACKET_BEFORE_REMOTE_IPV6, ipv6, NODE_ADDRESS_IP_SIZE);
}

/* The real address of the datagram's client. A node's own requests are of 0.0.0.0 in both families. */
static inline struct node_address packet_client(const struct packet_local *local,
						const struct packet_view *view)
{
	if (!local->is_ipv6 || view->source_ipv4 == 0)
		return node_address_ipv4(view->source_ipv4, view->source_port);
	return node_address_of_ip(view->is_forwarded ? view->frame - PACKET_BEFORE_CLIENT_IPV6
						     : packet_remote_ipv6(view->frame),
				  view->source_port);
}

/* What the port already verified; the rest is verified here. A port that calls a checksum bad is
 * not believed either way.
 *
 * A kernel whose frames never leave its machine (veth) may leave the UDP checksum to a device that is not
 * there: the field then holds the pseudo header's sum alone.
 */
enum packet_checked {
	PACKET_CHECKED_NOTHING = 0,
	PACKET_CHECKED_IPV4 = 1,
	PACKET_CHECKED_UDP = 2,
	PACKET_UDP_MAY_BE_PARTIAL = 4, /* accept such a sum for a checksum */
};

/* Judges 'size' contiguous bytes at 'frame'. DROP_NONE: '*view' is filled. Otherwise the view's
 * contents mean nothing.
 *
 * Of a datagram it guarantees: addressed to us by MAC, address and port; lengths nested in one
 * another; checksums right or, for UDP, absent; magic, version and kind known; payload_size at
 * least what the kind's header and fixed body take; op_count 0 in kinds other than REQUEST and
 * REPLY. Operations are not looked at. Whether the kind makes sense here is the caller's
 * question: nodes and load generators share this function.
 *
 * Frames with IPv4 options are dropped (IPV4_OPTIONS): nothing in a data centre sends them,
 * constant offsets make the parse fast, and a reply in place would echo source routes. Bytes
 * behind the IPv4 packet (Ethernet padding) and behind the UDP datagram are ignored. Pure; any
 * thread.
 */
enum drop_reason packet_parse(const struct packet_local *local, const uint8_t *frame, size_t size,
			      unsigned checked, struct packet_view *view);

/* The last step of packet_parse(): judges the payload of 'view', and sets its 'wire'. For a datagram that came sealed and was opened. */
enum drop_reason packet_parse_payload(struct packet_view *view);

/* The verdict and view of packet_parse(), found step by step: it falls back to this when its fast
 * test of a plain REQUEST or REPLY fails. Public so that tests can hold the two against each
 * other.
 */
enum drop_reason packet_parse_stepwise(const struct packet_local *local, const uint8_t *frame,
				       size_t size, unsigned checked, struct packet_view *view);

#endif
