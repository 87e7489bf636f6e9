/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that name something of this machine: its host name, an interface's address, a device. */
#ifndef CONTROLPLANE_CONFIG_OPTIONS_MACHINE_H
#define CONTROLPLANE_CONFIG_OPTIONS_MACHINE_H

#include <ifaddrs.h>
#include <stdio.h>

#include "controlplane/config/options.h"

/* What the values are looked up in. */
struct machine {
	const char *host_name;
	const struct ifaddrs *interfaces;
	FILE *routes;      /* in the format of /proc/net/route; NULL = there are none */
	FILE *ipv6_routes; /* likewise, /proc/net/ipv6_route */
	/* Returns the IPv6 address that the kernel sends from on that interface, or with NULL by the default route. It may be none. */
	struct node_address (*ipv6_source)(const char *interface);
	/* Whether that IPv6 address of this host is deprecated or temporary. NULL: none is. */
	bool (*is_transient)(const struct node_address *address);
	/* Finds up to OPTION_ENDPOINT_COUNT_MAX addresses. Returns how many, or at most 0 if it fails. */
	int (*look_up)(const char *name, struct node_address *addresses, uint32_t ms_max);
	/* Returns the address from which this host sends to 'peer', or none without a route. */
	struct node_address (*source_for)(const struct node_address *peer);
};

/* Replaces `node.name: auto`, `data.port.device: env:NAME`, and a data.address that is `auto`, an
 * interface, or has no prefix. Call it before options_check(). Returns the number of values that
 * the machine does not have; each is one line on 'errors' that says what to do.
 */
uint32_t options_resolve_on(struct options *options, const struct machine *machine, FILE *errors);

/* The same on the machine that this process runs on. */
uint32_t options_resolve(struct options *options, FILE *errors);

#endif
