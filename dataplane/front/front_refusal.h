/* SPDX-License-Identifier: BSD-3-Clause */
/* What the TCP front refuses, and how it names its clients. */
#ifndef DATAPLANE_FRONT_FRONT_REFUSAL_H
#define DATAPLANE_FRONT_FRONT_REFUSAL_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/access/client_refusal.h"

enum front_refusal_kind {
	FRONT_REFUSAL_COMMAND,   /* it is unknown or malformed */
	FRONT_REFUSAL_MISSING,   /* Redis can do it, and Godwit cannot */
	FRONT_REFUSAL_FORBIDDEN, /* an option has switched it off */
	FRONT_REFUSAL_LOGIN,
	FRONT_REFUSAL_DENIED, /* its user lacks the right or the key */
	FRONT_REFUSAL_TOO_LARGE,
	FRONT_REFUSAL_NO_MEMORY,
	FRONT_REFUSAL_CLUSTER, /* it could not do it */
	FRONT_REFUSAL_STRANGER,
	FRONT_REFUSAL_TOO_MANY,
	FRONT_REFUSAL_SLOW,
	FRONT_REFUSAL_HANDSHAKE,
	FRONT_REFUSAL_FENCED,
	FRONT_REFUSAL_KINDS,
};

/* A client is its address and port, or this. */
#define FRONT_CLIENT_UNIX ((struct node_address){ .port = 1 })
#define FRONT_CLIENT_TEXT_SIZE NODE_ADDRESS_TEXT_SIZE

static inline bool front_client_is_unix(struct node_address client)
{
	return node_address_equals(&client, &FRONT_CLIENT_UNIX);
}

/* Whether a client that has reached the address 'server' runs on this host. A host on another link may have the same link-local address. */
static inline bool front_client_is_local(struct node_address client, struct node_address server)
{
	return node_address_is_loopback(&client) ||
	       (node_address_same_host(&client, &server) && !node_address_is_link_local(&client));
}

/* The client of a socket, also if it has gone: getpeername() would not tell that one. In front_node.c. */
struct node_address front_client_at(int fd);
/* The address that this client has reached, or at which a socket listens. */
struct node_address front_server_at(int fd);

/* "10.0.0.1:40000", "[fd00::1]:40000", "unix" or "unknown"; returns 'text'. In front_node.c. */
const char *front_client_text(struct node_address client, char text[FRONT_CLIENT_TEXT_SIZE]);

#endif
