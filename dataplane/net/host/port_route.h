/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out by which route the kernel sends packets. These functions make system calls, so workers
 * do not call them.
 */
#ifndef DATAPLANE_NET_PORT_ROUTE_H
#define DATAPLANE_NET_PORT_ROUTE_H

#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

struct port_route {
	/* The route's destination is an address of this host. */
	bool is_local;
	/* Packets leave by this interface. The name is empty if it is not known. */
	char interface[IF_NAMESIZE];
	/* This is the kernel's index of the interface by which packets leave. */
	uint32_t index;
	/* The route's network prefix has this many bits; the default route has 0. */
	uint8_t prefix;
	/* The gateway is in host byte order, and 0 if the address is reached directly. */
	uint32_t gateway;
};

/* Finds the route to 'ipv4' (host byte order). Returns false if there is none. */
bool port_route_find(uint32_t ipv4, struct port_route *route);

/* Finds the route to 'ipv4' for packets from 'source', for which the host may have rules of its
 * own. Returns false if there is none.
 */
bool port_route_find_from(uint32_t source, uint32_t ipv4, struct port_route *route);

/* Returns the number of the interface that has the address, 0 if none has it, or -1 if the kernel
 * does not tell. Unlike port_kernel_interface_of(), it does not wait for the lock that a driver
 * holds while it resets its card.
 */
int port_route_interface_of(struct node_address host);

/* Finds the default route that has a gateway. Returns false if there is none. */
bool port_route_find_default(struct port_route *route);

#endif
