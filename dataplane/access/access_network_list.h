/* SPDX-License-Identifier: BSD-3-Clause */
/* Matches hosts against lists of IPv4 and IPv6 networks, such as those that may be clients. The
 * functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_NETWORK_LIST_H
#define DATAPLANE_ACCESS_ACCESS_NETWORK_LIST_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

#define NETWORK_LIST_MAX 16u

struct network {
	/* This is any address in the network. Its port is not used. */
	struct node_address address;
	/* The prefix has up to 32 bits for IPv4, and up to 128 for IPv6. */
	uint32_t prefix;
};

struct network_list {
	uint32_t count;
	struct network items[NETWORK_LIST_MAX];
};

/* Returns the prefix of a network that has only this host. */
static inline uint32_t network_host_prefix(const struct node_address *address)
{
	return node_address_is_ipv4(address) ? 32 : 128;
}

/* Returns the network's address with all bits behind the prefix cleared. */
static inline struct node_address network_start(const struct network *network)
{
	struct node_address start = node_address_of_ip(network->address.ip, 0);

	for (uint32_t bits = network_host_prefix(&start) - network->prefix, i = 15; bits > 0; i--) {
		const uint32_t count = bits < 8 ? bits : 8;

		start.ip[i] &= (uint8_t)(0xff << count);
		bits -= count;
	}
	return start;
}

/* Returns whether 'host' is in the network. A network has only hosts of its own family, so ::/0 has
 * none of IPv4.
 */
static inline bool network_has(const struct network *network, const struct node_address *host)
{
	const uint32_t bits = 128 - network_host_prefix(host) + network->prefix;
	const uint8_t *ip = network->address.ip;

	return node_address_is_ipv4(host) == node_address_is_ipv4(&network->address) &&
	       memcmp(ip, host->ip, bits / 8) == 0 &&
	       (bits % 8 == 0 || (ip[bits / 8] ^ host->ip[bits / 8]) >> (8 - bits % 8) == 0);
}

/* Appends a network to the list, which must not be full. */
static inline void network_list_add(struct network_list *list, struct node_address address,
				    uint32_t prefix)
{
	list->items[list->count++] = (struct network){ address, prefix };
}

static inline bool network_list_has(const struct network_list *list, struct node_address host)
{
	for (uint32_t i = 0; i < list->count; i++) {
		if (network_has(&list->items[i], &host))
			return true;
	}
	return false;
}

#endif
