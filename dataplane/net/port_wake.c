/* SPDX-License-Identifier: BSD-3-Clause */
/* Where each driver has its descriptors. */
#include "dataplane/net/port_wake.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "dataplane/net/port_packet.h"

static bool is_among(int fd, const int *fds, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		if (fds[i] == fd)
			return true;
	}
	return false;
}

static bool is_xdp_socket(int fd)
{
	int domain = 0;
	socklen_t size = sizeof(domain);

	return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_XDP;
}

/* It is the one such socket of the process that no earlier queue has. */
void port_wake_note_queue(struct port *port, uint16_t queue)
{
	DIR *folder = port->kind == PORT_AF_XDP ? opendir("/proc/self/fd") : NULL;
	const struct dirent *entry;
	uint32_t count = 0;

	while (folder && (entry = readdir(folder)) != NULL) {
		int fd = atoi(entry->d_name);

		if (is_xdp_socket(fd) && !is_among(fd, port->wake_fds, queue)) {
			port->wake_fds[queue] = fd;
			count++;
		}
	}
	if (folder)
		closedir(folder);
	if (count != 1)
		port->wake_fds[queue] = -1;
}

/* The driver's state of a queue begins with its socket. That is its own affair, so the number is checked. */
static int packet_socket_of(const struct port *port, uint16_t queue)
{
	const struct port_place *place = &port->places[queue];
	int sockets[WORKER_COUNT_MAX];
	uint32_t count = port_packet_find(sockets, port->interface);
	int fd;

	memcpy(&fd, rte_eth_fp_ops[place->id].rxq.data[place->queue], sizeof(fd));
	return is_among(fd, sockets, count) && !is_among(fd, port->wake_fds, queue) ? fd : -1;
}

static int find_fd(const struct port *port, uint16_t queue)
{
	switch (port->kind) {
	case PORT_SOCKET:
		return port_datagrams_socket(port->datagrams, queue);
	case PORT_TAP:
		return rte_eth_dev_rx_intr_ctl_q_get_fd(port->device_ids[0], queue);
	case PORT_AF_PACKET:
		return packet_socket_of(port, queue);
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
