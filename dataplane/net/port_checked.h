/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the parser which checksums of a received frame its port has verified. The thread that polls
 * the port calls it.
 */
#ifndef DATAPLANE_NET_PORT_CHECKED_H
#define DATAPLANE_NET_PORT_CHECKED_H

#include "dataplane/net/packet/packet_parse.h"
#include "dataplane/net/port.h"

/* virtio gives CKSUM_NONE to a frame that has never left the memory of its host. Such a frame is
 * intact, but its checksum is not filled in.
 */
static_assert(RTE_MBUF_F_RX_L4_CKSUM_NONE & RTE_MBUF_F_RX_L4_CKSUM_GOOD, "both mean intact");

/* Returns flags for packet_parse() that say which of the frame's checksums the port has verified.
 * 'port' may be NULL.
 */
static inline unsigned port_checked(const struct port *port, const struct rte_mbuf *mbuf)
{
	unsigned checked = PACKET_CHECKED_NOTHING;

	if (!port)
		return checked;
	if (port->rx_partial_checksums)
		checked = PACKET_UDP_MAY_BE_PARTIAL;
	if (!port->rx_checks_checksums)
		return checked;
	if ((mbuf->ol_flags & RTE_MBUF_F_RX_IP_CKSUM_MASK) == RTE_MBUF_F_RX_IP_CKSUM_GOOD)
		checked |= PACKET_CHECKED_IPV4;
	if (mbuf->ol_flags & RTE_MBUF_F_RX_L4_CKSUM_GOOD)
		checked |= PACKET_CHECKED_UDP;
	return checked;
}

#endif
