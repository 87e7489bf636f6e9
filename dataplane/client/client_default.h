/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the addresses of a node that the user has not named. Any thread may call these
 * functions.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_DEFAULT_H
#define DATAPLANE_CLIENT_CLIENT_DEFAULT_H

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/wire/wire_format.h"
#include "dataplane/wire/wire_node_address.h"
#include "dataplane/wire/wire_text_value.h"

#define CLIENT_SERVER_ON_INTERFACE "10.77.0.2:7700"
#define CLIENT_SERVER_ON_SOCKETS "127.0.0.1:7700"
#define CLIENT_SERVER_ON_IPV6 "[::1]:7700"

/* The files of `godwitctl init` have HTTPS on this port. */
constexpr uint16_t CLIENT_ADMIN_PORT_OF_INIT = 7781;

static inline const char *client_default_admin(void)
{
	const struct node_address localhost = node_address_localhost(0);

	return node_address_is_ipv4(&localhost) ? "127.0.0.1:7780" : "[::1]:7780";
}

/* Splits the 'size' bytes of "[http[s]://]HOST[:PORT][/]". '*port' keeps its value if the text has
 * no port. Returns false if the text is malformed, or if the host does not fit.
 */
[[nodiscard]] static inline bool client_admin_split(const char *text, size_t size, char *host,
						    size_t host_size, uint16_t *port)
{
	const char *end = text + size, *slash;

	if (strncasecmp(text, "http://", 7) == 0)
		text += 7;
	else if (strncasecmp(text, "https://", 8) == 0)
		text += 8;
	slash = memchr(text, '/', (size_t)(end - text)) ?: end;
	return end - slash <= 1 && node_address_split(text, slash, host, host_size, port);
}

/* Writes the hosts of a list of data or admin addresses to 'text', each with 'port', as far as they
 * fit. Returns false if an entry is malformed, or if none fits.
 */
[[nodiscard]] static inline bool client_hosts_at_port(const char *list, uint16_t port, char *text,
						      size_t text_size)
{
	size_t size = 0;

	for (struct text_list entries = { .rest = list, .is_loose = true };
	     text_list_next(&entries);) {
		char host[256], address[sizeof(host) + sizeof("[]:65535")];

		if (!client_admin_split(entries.entry, entries.size, host, sizeof(host),
					&(uint16_t){}))
			return false;
		node_address_join(host, port, address, sizeof(address));
		if (size + strlen(address) + sizeof(",") <= text_size)
			size += (size_t)sprintf(text + size, "%s%s", size ? "," : "", address);
	}
	return size > 0;
}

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
