/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the address at which programs look for a node when the user names none. Any thread may
 * call it.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_DEFAULT_H
#define DATAPLANE_CLIENT_CLIENT_DEFAULT_H

#include <arpa/inet.h>
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/wire/wire_format.h"
#include "dataplane/wire/wire_node_address.h"

#define CLIENT_SERVER_ON_INTERFACE "10.77.0.2:7700"
#define CLIENT_SERVER_ON_SOCKETS "127.0.0.1:7700"
#define CLIENT_SERVER_ON_IPV6 "[::1]:7700"

/* Returns the loopback address if its default UDP port is taken, as by a node on UDP sockets.
 * Otherwise returns the default address of a node with its own interface. It sends nothing.
 */
static inline const char *client_default_server(void)
{
	const struct node_address address = node_address_localhost(WIRE_PORT_DEFAULT);
	int fd = node_address_socket(&address, SOCK_DGRAM);
	int is_taken;

	if (fd < 0)
		return CLIENT_SERVER_ON_INTERFACE;
	/* SO_REUSEADDR keeps two programs that test the port at the same moment from taking each
	 * other for a node. Nodes do not set it.
	 */
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	is_taken = node_address_bind(fd, &address) < 0 && errno == EADDRINUSE;
	close(fd);
	if (!is_taken)
		return CLIENT_SERVER_ON_INTERFACE;
	return node_address_is_ipv4(&address) ? CLIENT_SERVER_ON_SOCKETS : CLIENT_SERVER_ON_IPV6;
}

#endif
