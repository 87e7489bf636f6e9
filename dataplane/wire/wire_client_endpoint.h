/* SPDX-License-Identifier: BSD-3-Clause */
/* Describes where Redis' cluster clients reach a member, or where a client logs in. Each member
 * announces that to the others. The functions touch only their arguments, so any thread may call
 * them.
 */
#ifndef DATAPLANE_WIRE_WIRE_CLIENT_ENDPOINT_H
#define DATAPLANE_WIRE_WIRE_CLIENT_ENDPOINT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* A host name takes at most this many bytes with its NUL, so that two fit a member's record. */
#define CLIENT_HOST_SIZE 202u

/* Clients connect with or without TLS, and a member has one endpoint for each way. */
enum client_transport {
	CLIENT_IN_CLEAR,
	CLIENT_WITH_TLS,
	CLIENT_TRANSPORTS,
};

struct client_endpoint {
	/* The port is 0 if the member does not listen. */
	uint16_t port;
	/* This is a name, or an address without brackets. Only a node outside a cluster leaves it
	 * empty.
	 */
	char host[CLIENT_HOST_SIZE];
};

/* Returns whether the host name fits, and has no byte that would break MOVED or CLUSTER NODES. */
static inline bool client_host_is_valid(const char *host)
{
	const size_t size = strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
					 "0123456789-_.:");

	return size < CLIENT_HOST_SIZE && host[size] == '\0';
}

static inline bool client_endpoint_equals(const struct client_endpoint *a,
					  const struct client_endpoint *b)
{
	return a->port == b->port && strcmp(a->host, b->host) == 0;
}

#endif
