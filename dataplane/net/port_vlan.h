/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds and removes the tag of data.vlan at the port, so that workers see only untagged frames.
 * Software does it, so it works with every card. The thread that polls the port calls it.
 */
#ifndef DATAPLANE_NET_PORT_VLAN_H
#define DATAPLANE_NET_PORT_VLAN_H

#include <rte_mbuf.h>
#include <stdint.h>

/* Removes the tag of 'vlan' from frames, unless the card has done so. Every other frame has a tag
 * afterwards, so the worker drops it and counts DROP_VLAN.
 */
void port_vlan_strip(uint16_t vlan, struct rte_mbuf **mbufs, uint16_t count);

void port_vlan_insert(uint16_t vlan, struct rte_mbuf **mbufs, uint16_t count);

#endif
