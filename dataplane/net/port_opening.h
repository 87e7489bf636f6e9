/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds a port's state while its device is set up, at the start and after a reset. Only port.c and
 * port_*.c use it, in the thread that opens the port.
 */
#ifndef DATAPLANE_NET_PORT_OPENING_H
#define DATAPLANE_NET_PORT_OPENING_H

#include "dataplane/net/host/failure.h"
#include "dataplane/net/port.h"
#include "dataplane/net/port_device.h"
#include "dataplane/net/port_plan.h"

struct port_opening {
	struct port *port;
	struct port_options options;
	struct port_needs needs;
	const struct failure *failure;
	struct port_device device;
	/* This describes the first DPDK device. The others are like it. Drivers change it when they
	 * are configured or reset, so port_setup_configure() asks again.
	 */
	struct rte_eth_dev_info info;
	/* The devices were last configured with these settings. */
	struct rte_eth_conf conf;
	uint16_t queues_per_device;
	/* The device is set to this MTU. It exceeds the port's if the kernel's interface had a
	 * larger one.
	 */
	uint16_t device_mtu;
	struct port_rings rings;
	/* The card had this address when it was set up. */
	struct rte_ether_addr device_mac;
	/* The node listens on this many UDP ports: one for each worker, even if the card has fewer
	 * queues.
	 */
	uint16_t udp_ports;
};

/* Closes the devices of a card that was removed, and opens it anew. Returns 0, or -errno with one
 * line in o->failure while it is missing.
 */
int port_replace_devices(struct port_opening *o);

#endif
