/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes the next hops to other nodes from the kernel's tables of routes and neighbours. */
#ifndef DATAPLANE_NET_PORT_HOPS_H
#define DATAPLANE_NET_PORT_HOPS_H

#include <stdint.h>

#include "dataplane/net/packet/neighbor.h"

#define PORT_HOPS_MAX 64u

/* Gives each of up to PORT_HOPS_MAX neighbours the MAC address to which the kernel would send its
 * packets from 'source_ipv4'.
 *
 * A neighbour gets port_datagram_kernel_mac if its route leaves by another interface than number
 * 'interface', or if the kernel does not know the next hop's address. Its datagrams then go through
 * the kernel, which finds the way. If 'interface' is 0, all do. The control thread calls this.
 */
void port_hops_learn(uint32_t interface, uint32_t source_ipv4, struct neighbor *const *neighbors,
		     uint32_t count, uint64_t now_ms);

#endif
