/* SPDX-License-Identifier: BSD-3-Clause */
/* What is known of a port while its device is set up, at the start and after a reset: for port.c and port_*.c alone. */
#ifndef DATAPLANE_NET_PORT_OPENING_H
#define DATAPLANE_NET_PORT_OPENING_H

#include "dataplane/net/failure.h"
#include "dataplane/net/port.h"
#include "dataplane/net/port_device.h"
#include "dataplane/net/port_plan.h"

struct port_opening {
	struct port *port;
	struct port_options options;
	struct port_needs needs;
	const struct failure *failure;
	struct port_device device;
	struct rte_eth_dev_info info; /* of the first DPDK device; the others are like it */
	uint16_t queues_per_device;
	uint16_t
		device_mtu; /* that it is set to: the port's, or more when the kernel's interface had more */
	struct port_rings rings;
	/* The card had this address when it was set up. */
	struct rte_ether_addr device_mac;
	uint16_t udp_ports; /* one for each worker: the queues that were wanted at first */
};

/* Closes the devices of a card that was removed, and opens it anew. 0, or -errno with one line in o->failure while it is missing. */
int port_replace_devices(struct port_opening *o);

#endif
