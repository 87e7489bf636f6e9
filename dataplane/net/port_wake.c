/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the file descriptors on which workers can sleep, for each kind of port. */
#include "dataplane/net/port_wake.h"

#include <sys/socket.h>

#include "dataplane/net/host/port_kernel.h"

static bool is_among(int fd, const int *fds, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		if (fds[i] == fd)
			return true;
	}
	return false;
}

static bool has_domain(int fd, uint32_t wanted)
{
	uint32_t domain = 0;
	socklen_t size = sizeof(domain);

	return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == wanted;
}

/* Records a new queue's file descriptor: the one AF_XDP socket of the process that no earlier queue
 * has.
 */
void port_wake_note_queue(struct port *port, uint16_t queue)
{
	int sockets[WORKER_COUNT_MAX];
	uint32_t count = 0;
	uint32_t new_count = 0;

	if (port->kind == PORT_AF_XDP)
		count = port_kernel_find_sockets(sockets, has_domain, AF_XDP);
	for (uint32_t i = 0; i < count; i++) {
		if (!is_among(sockets[i], port->wake_fds, queue)) {
			port->wake_fds[queue] = sockets[i];
			new_count++;
		}
	}
	if (new_count != 1)
		port->wake_fds[queue] = -1;
}

static int find_fd(const struct port *port, uint16_t queue)
{
	if (port->bypass)
		return port_bypass_wake_fd(port->bypass, queue);
	switch (port->kind) {
	case PORT_SOCKET:
		return port_datagrams_socket(port->datagrams, queue);
	case PORT_TAP:
		return rte_eth_dev_rx_intr_ctl_q_get_fd(port->device_ids[0], queue);
	case PORT_AF_PACKET:
		return port_packets_socket(port->packets, queue);
	default:
		return port->wake_fds[queue];
	}
}

void port_wake_find(struct port *port)
{
	port->wakes = port_wake_is_possible(port->kind);
	for (uint16_t queue = 0; queue < port->queues && port->wakes; queue++) {
		port->wake_fds[queue] = find_fd(port, queue);
		port->wakes = port->wake_fds[queue] >= 0;
	}
}

void port_wake_clear_error(int fd)
{
	int error;
	socklen_t size = sizeof(error);

	getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
}
