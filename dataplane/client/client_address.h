/* SPDX-License-Identifier: BSD-3-Clause */
/* Where a server listens, as a program names it. */
#ifndef DATAPLANE_CLIENT_CLIENT_ADDRESS_H
#define DATAPLANE_CLIENT_CLIENT_ADDRESS_H

#include "dataplane/wire/wire_node_address.h"

#define CLIENT_HOST_SIZE_MAX 254u

/* Reads "ADDRESS[:PORT]"; ADDRESS is an IP address or a name, whose first address is taken (blocking).
 * False: neither.
 */
bool client_address_parse(const char *text, uint16_t port_default, struct node_address *address);

/* All addresses of a name, at most 'room', and those of IPv4 first; returns how many. Blocks: for as long as the system's resolver
 * does, or, if 'is_brief', a second for each DNS server it asks.
 */
size_t client_address_look_up(const char *host, bool is_brief, struct node_address *addresses,
			      size_t room);

#endif
