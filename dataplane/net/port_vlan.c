/* SPDX-License-Identifier: BSD-3-Clause */
/* Inserts and strips VLAN tags in place, by moving a frame's MAC addresses within its buffer. */
#include "dataplane/net/port_vlan.h"

#include <rte_ether.h>

#include "dataplane/net/packet/packet_format.h"
#include "dataplane/wire/wire_codec.h"

/* These bits of a tag are the VLAN's number. The others give the frame's priority. */
#define VLAN_ID_MASK 0xfffu

static bool has_tag(const struct rte_mbuf *mbuf, uint16_t vlan)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);

	return mbuf->data_len >= PACKET_ETHERNET_SIZE + RTE_VLAN_HLEN &&
	       wire_get_u16(frame + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_VLAN &&
	       (wire_get_u16(frame + PACKET_ETHERNET_SIZE) & VLAN_ID_MASK) == vlan;
}

/* The host of a virtual function may strip tags, although its driver was not asked to (iavf). */
static bool has_lost_tag(const struct rte_mbuf *mbuf, uint16_t vlan)
{
	return (mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED) &&
	       (mbuf->vlan_tci & VLAN_ID_MASK) == vlan;
}

void port_vlan_strip(uint16_t vlan, struct rte_mbuf **mbufs, uint16_t count)
{
	for (uint16_t i = 0; i < count; i++) {
		if (has_tag(mbufs[i], vlan))
			rte_vlan_strip(mbufs[i]);
		else if (!has_lost_tag(mbufs[i], vlan))
			port_vlan_insert(0, &mbufs[i], 1);
	}
}

/* Adds the tag of 'vlan' to each frame. A card that fills in checksums finds the IP header by
 * l2_len.
 */
void port_vlan_insert(uint16_t vlan, struct rte_mbuf **mbufs, uint16_t count)
{
	for (uint16_t i = 0; i < count; i++) {
		mbufs[i]->vlan_tci = vlan;
		rte_vlan_insert(&mbufs[i]);
		mbufs[i]->l2_len = PACKET_ETHERNET_SIZE + RTE_VLAN_HLEN;
	}
}
