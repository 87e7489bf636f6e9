/* SPDX-License-Identifier: BSD-3-Clause */
/* What the TCP front refuses, and how it names its clients. */
#ifndef DATAPLANE_FRONT_FRONT_REFUSAL_H
#define DATAPLANE_FRONT_FRONT_REFUSAL_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/access/client_refusal.h"

enum front_refusal_kind {
	FRONT_REFUSAL_COMMAND,   /* it is unknown or malformed */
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
	FRONT_REFUSAL_KINDS,
};

/* A client is its IPv4 address and port in one number, or this. */
#define FRONT_CLIENT_UNIX UINT64_C(1)
#define FRONT_CLIENT_TEXT_SIZE 24u

static inline uint64_t front_client_of(uint32_t ipv4, uint16_t port)
{
	return (uint64_t)ipv4 << 16 | port;
}

/* Whether a client that has reached the address 'server' runs on this host. */
static inline bool front_client_is_local(uint64_t client, uint64_t server)
{
	return client >> 40 == 127 || client >> 16 == server >> 16;
}

/* The client of a socket, also if it has gone: getpeername() would not tell that one. In front_node.c. */
uint64_t front_client_at(int fd);
/* The address that this client has reached, or at which a socket listens. */
uint64_t front_server_at(int fd);

/* "10.0.0.1:40000" or "unix"; returns 'text'. In front_node.c. */
const char *front_client_text(uint64_t client, char text[FRONT_CLIENT_TEXT_SIZE]);

#endif
