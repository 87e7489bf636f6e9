/* SPDX-License-Identifier: BSD-3-Clause */
/* How a port is connected now. */
#ifndef DATAPLANE_NET_PORT_LINK_H
#define DATAPLANE_NET_PORT_LINK_H

#include <stdint.h>

#include "dataplane/net/port_options.h"

struct port;

enum port_link {
	PORT_LINK_UP,
	PORT_LINK_LOST,       /* no carrier, or nobody at the other end of a memif */
	PORT_LINK_DOWN,       /* the interface was set down */
	PORT_LINK_GONE,       /* the interface is no more */
	PORT_LINK_NO_ADDRESS, /* the host no longer has the address that the port shares with it */
};

/* Bytes that the kernel may hold for a queue of a port of UDP sockets; 0 for other ports. */
struct port_room {
	uint32_t wanted;
	uint32_t granted;
};

struct dataplane_link {
	enum port_link state;
	char device[DATAPLANE_TEXT_SIZE]; /* its present name */
	uint32_t mtu;                     /* that it takes now ... */
	uint32_t mtu_used;                /* ... and that the node goes by */
	struct port_room room;
	bool has_lost_bypass; /* the address has moved to another interface or MAC address, so XDP does not see its datagrams */
	/* Another station that said it has the node's address, and when it last did; 0 = none did. */
	uint8_t rival_mac[6];
	uint64_t rival_heard_ms;
};

/* Asks the kernel about its interfaces, and the driver about others: DPDK's drivers of kernel interfaces say "up" whatever happens
 * (af_packet, af_xdp), or lose sight of an interface that gets another name (tap). Fills all of 'link'. Any thread.
 */
void port_link_read(const struct port *port, struct dataplane_link *link);

/* Fills all of 'link' but its state, and calls no driver. */
void port_link_describe(const struct port *port, struct dataplane_link *link);

#endif
