/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports the present state of a port's link. */
#ifndef DATAPLANE_NET_PORT_LINK_H
#define DATAPLANE_NET_PORT_LINK_H

#include <stdint.h>

#include "dataplane/net/host/port_options.h"

struct port;

enum port_link {
	PORT_LINK_UP,
	/* There is no carrier, or nobody at the other end of a memif. */
	PORT_LINK_LOST,
	/* The interface was set down. */
	PORT_LINK_DOWN,
	/* The interface was removed, or has lost the port's sockets. */
	PORT_LINK_GONE,
	/* The host no longer has the address that the port shares with it. */
	PORT_LINK_NO_ADDRESS,
};

/* These are the bytes that the kernel may hold for a queue of a port of UDP sockets; 0 for other
 * ports.
 */
struct port_room {
	uint32_t wanted;
	uint32_t granted;
};

struct dataplane_link {
	enum port_link state;
	/* This is the device's present name. */
	char device[DATAPLANE_TEXT_SIZE];
	/* The device has this MTU now. */
	uint32_t mtu;
	/* The node uses this MTU. */
	uint32_t mtu_used;
	struct port_room room;
	/* The node's IP address has moved to another interface or MAC address, so XDP does not see
	 * its datagrams.
	 */
	bool has_lost_bypass;
	/* Another station has claimed the node's IP address, last at 'rival_heard_ms'. That time is
	 * 0 if none has.
	 */
	uint8_t rival_mac[6];
	uint64_t rival_heard_ms;
};

/* Fills 'link' with the port's present state. For a kernel interface it asks the kernel, because
 * DPDK's drivers always say "up" (af_packet, af_xdp) or lose a renamed interface (tap). Any thread
 * may call it.
 */
void port_link_read(const struct port *port, struct dataplane_link *link);

/* Fills all of 'link' but its state, and calls no driver. */
void port_link_describe(const struct port *port, struct dataplane_link *link);

#endif
