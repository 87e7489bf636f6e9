/* SPDX-License-Identifier: BSD-3-Clause */
/* Which way this host's kernel sends packets. Workers do not ask. */
#ifndef DATAPLANE_NET_PORT_ROUTE_H
#define DATAPLANE_NET_PORT_ROUTE_H

#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

struct port_route {
	bool is_local;               /* the address is one of this host's */
	char interface[IF_NAMESIZE]; /* by which packets leave; "" = not told */
	uint32_t index;              /* the kernel's number of that interface */
	uint8_t prefix;   /* bits of the network that the route is for; 0 = the default route */
	uint32_t gateway; /* host byte order; 0 = reached directly */
};

/* The route to 'ipv4' (host byte order). False when there is none. */
bool port_route_find(uint32_t ipv4, struct port_route *route);

/* The same for packets from the address 'source', for which the host may have rules of its own. */
bool port_route_find_from(uint32_t source, uint32_t ipv4, struct port_route *route);

/* Returns the number of the interface that has the address, 0 if none has it, or -1 if the kernel does not tell. Unlike
 * port_kernel_interface_of(), it does not wait for the lock that a driver holds while it resets its card.
 */
int port_route_interface_of(struct node_address host);

/* The default route that has a gateway. False when there is none. */
bool port_route_find_default(struct port_route *route);

#endif
