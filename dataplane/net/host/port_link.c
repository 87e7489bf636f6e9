/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the state of a port's link from the kernel or the driver, depending on the kind of port. */
#include "dataplane/net/host/port_link.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/net/port.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_route.h"

/* Returns a tap's link state from its file, which is writable while the tap is up. This works even
 * after the tap has moved to another network namespace.
 */
static enum port_link link_of_tap_file(const struct port *port)
{
	struct pollfd tap = { .fd = rte_eth_dev_rx_intr_ctl_q_get_fd(port->device_ids[0], 0),
			      .events = POLLOUT };

	if (tap.fd < 0 || poll(&tap, 1, 0) < 0 || tap.revents & (POLLERR | POLLNVAL))
		return PORT_LINK_GONE;
	return tap.revents & POLLOUT ? PORT_LINK_UP : PORT_LINK_DOWN;
}

/* Returns whether the port's sockets are no longer bound to interface 'index'. An interface that
 * was in another network namespace keeps its number, but not the sockets that were bound to it.
 */
static bool has_lost_sockets(const struct port *port, uint32_t index)
{
	if (port->bypass)
		return index == port->interface && !port_bypass_is_bound(port->bypass);
	return port->kind == PORT_AF_PACKET && !port_socket_is_bound(&port->sockets[0], index);
}

static enum port_link link_of_interface(const struct port *port, uint32_t index,
					struct dataplane_link *link)
{
	struct port_kernel_interface interface;

	if (!port_kernel_find(port->kernel_socket, index, &interface))
		return port->kind == PORT_TAP ? link_of_tap_file(port) : PORT_LINK_GONE;
	if (has_lost_sockets(port, index))
		return PORT_LINK_GONE;
	snprintf(link->device, sizeof(link->device), "%s", interface.name);
	link->mtu = interface.mtu;
	if (!interface.is_up)
		return PORT_LINK_DOWN;
	return interface.has_carrier ? PORT_LINK_UP : PORT_LINK_LOST;
}

/* Returns the number of the port's first interface, or of one that was created under its name after
 * it was removed.
 */
static uint32_t interface_by_name(const struct port *port)
{
	struct port_kernel_interface interface;
	int index;

	if (port_kernel_find(port->kernel_socket, port->interface, &interface))
		return port->interface;
	index = port_kernel_index(port->device);
	return index > 0 ? (uint32_t)index : port->interface;
}

static bool has_other_mac(const struct port *port, const char *device)
{
	uint8_t mac[sizeof(port->mac)];

	return port_kernel_mac(device, mac) == 0 && memcmp(mac, port->mac, sizeof(mac)) != 0;
}

/* Finds the interface that has the port's address. If that one is down, as those of Kubernetes'
 * services are, and the port's own one is up, it returns the port's.
 */
static int find_holder(const struct port *port)
{
	const int holder = node_address_is_none(&port->host_address)
				   ? -1
				   : port_route_interface_of(port->host_address);
	struct dataplane_link ignored;

	return holder > 0 && (uint32_t)holder != port->interface &&
			       link_of_interface(port, (uint32_t)holder, &ignored) != PORT_LINK_UP &&
			       link_of_interface(port, port->interface, &ignored) == PORT_LINK_UP
		       ? (int)port->interface
		       : holder;
}

/* Returns the link state of the interface that has the port's address now. UDP sockets are bound to
 * the address, so they follow it.
 */
static enum port_link link_of_address(const struct port *port, struct dataplane_link *link)
{
	const int holder = find_holder(port);
	const uint32_t index = holder > 0 ? (uint32_t)holder : interface_by_name(port);
	const enum port_link state = link_of_interface(port, index, link);

	link->has_lost_bypass =
		port->bypass && (index != port->interface || has_other_mac(port, link->device));
	/* With net.ipv4.ip_nonlocal_bind, a port may have opened without any interface. */
	return holder == 0 && (state == PORT_LINK_UP || index == 0) ? PORT_LINK_NO_ADDRESS : state;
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
	if (port->datagrams)
		link->state = link_of_address(port, link);
	else if (port->interface)
		link->state = link_of_interface(port, port->interface, link);
	else
		link->state = link_of_device(port);
}
