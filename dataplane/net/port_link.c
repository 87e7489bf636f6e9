/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of a port's link, by kind. */
#include "dataplane/net/port_link.h"

#include <poll.h>
#include <stdio.h>

#include "dataplane/net/port.h"
#include "dataplane/net/port_kernel.h"

/* A tap goes on in another network namespace, where its number means nothing. Its file can be written to while it is up. */
static enum port_link link_of_tap_file(const struct port *port)
{
	struct pollfd tap = { .fd = rte_eth_dev_rx_intr_ctl_q_get_fd(port->device_ids[0], 0),
			      .events = POLLOUT };

	if (tap.fd < 0 || poll(&tap, 1, 0) < 0 || tap.revents & (POLLERR | POLLNVAL))
		return PORT_LINK_GONE;
	return tap.revents & POLLOUT ? PORT_LINK_UP : PORT_LINK_DOWN;
}

static enum port_link link_of_interface(const struct port *port, struct dataplane_link *link)
{
	struct port_kernel_interface interface;

	if (!port_kernel_find(port->kernel_socket, port->interface, &interface))
		return port->kind == PORT_TAP ? link_of_tap_file(port) : PORT_LINK_GONE;
	if (port->kind == PORT_AF_PACKET &&
	    !port_socket_is_bound(&port->sockets[0], port->interface))
		return PORT_LINK_GONE;
	snprintf(link->device, sizeof(link->device), "%s", interface.name);
	link->mtu = interface.mtu;
	if (!interface.is_up)
		return PORT_LINK_DOWN;
	return interface.has_carrier ? PORT_LINK_UP : PORT_LINK_LOST;
}

static enum port_link link_of_device(const struct port *port)
{
	struct rte_eth_link link;

	for (uint16_t i = 0; i < port->device_count; i++) {
		if (rte_eth_link_get_nowait(port->device_ids[i], &link) == 0 &&
		    link.link_status == RTE_ETH_LINK_UP)
			return PORT_LINK_UP;
	}
	return PORT_LINK_LOST;
}

void port_link_describe(const struct port *port, struct dataplane_link *link)
{
	*link = (struct dataplane_link){ .mtu = port->mtu, .mtu_used = port->mtu };
	snprintf(link->device, sizeof(link->device), "%s", port->device);
	if (port->datagrams)
		link->room = port_datagrams_room(port->datagrams);
}

void port_link_read(const struct port *port, struct dataplane_link *link)
{
	port_link_describe(port, link);
	link->state = port->interface ? link_of_interface(port, link) : link_of_device(port);
}
