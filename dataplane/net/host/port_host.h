/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether this host needs a network card for itself, and what it sends there. It changes
 * nothing. Any thread may call it.
 */
#ifndef DATAPLANE_NET_PORT_HOST_H
#define DATAPLANE_NET_PORT_HOST_H

#include <net/if.h>
#include <stdbool.h>

#include "dataplane/wire/wire_node_address.h"

/* Looks for a default route, of IPv4 or IPv6 and in any table, that leaves by 'device': an
 * interface or a PCI address, itself or under a bond, bridge or VLAN. Returns 1, with the route's
 * interface in 'interface'; 0 when there is none; -errno when the kernel does not tell, which is no
 * reason to believe that there is none.
 */
int port_host_route_by(const char *device, char interface[IF_NAMESIZE]);

/* Returns whether 'device', or a bond, bridge or VLAN on it, has an IP address other than a
 * link-local one of IPv6. If so, 'interface' gets that interface's name.
 */
bool port_host_address_by(const char *device, char interface[IF_NAMESIZE]);

/* These counters wrap around. */
struct port_host_bytes {
	uint32_t received;
	uint32_t sent;
};

/* Asks the kernel what the interface with 'address' has carried for all programs. If no interface
 * has that address, 'bytes' stays as it is.
 */
void port_host_read_bytes(const struct node_address *address, struct port_host_bytes *bytes);

#endif
