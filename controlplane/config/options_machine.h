/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that name something of this machine: its host name, a directory, an interface's address, a device. */
#ifndef CONTROLPLANE_CONFIG_OPTIONS_MACHINE_H
#define CONTROLPLANE_CONFIG_OPTIONS_MACHINE_H

#include <ifaddrs.h>
#include <stdio.h>

#include "controlplane/config/options.h"

/* What the values are looked up in. */
struct machine {
	const char *host_name;
	/* $STATE_DIRECTORY, in which systemd separates several paths by colons. NULL: it is not set. */
	const char *state_directories;
	const char *working_directory; /* NULL: it is not known */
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

/* Replaces `node.name: auto`, `storage.snapshot: auto`, `data.port.device: env:NAME`, and a
 * data.address that is `auto`, an interface, or has no prefix. Call it before options_check().
 * Returns the number of values that the machine does not have; each is one line on 'errors' that
 * says what to do.
 */
uint32_t options_resolve_on(struct options *options, const struct machine *machine, FILE *errors);

/* The same on the machine that this process runs on. */
uint32_t options_resolve(struct options *options, FILE *errors);

/* ---- this host's entry of cluster.join ---- */

/* The answer to the lookup of one name. 'count' is at most 0 if the lookup has failed. */
struct name_answer {
	int count;
	struct node_address addresses[OPTION_ENDPOINT_COUNT_MAX];
};

/* What cluster.join tells about this host. */
struct own_entry {
	/* This is the host's only entry if that is a name, and otherwise empty. */
	char name[OPTION_HOST_SIZE];
	/* This is what `data.address: auto` stands for. Its host is none if the list does not tell. */
	struct option_address address;
	/* The names that have not resolved cannot change the host's name, or its address. */
	bool is_name_final;
	bool is_address_final;
};

/* Finds this host in 'join'. 'answers' has one element for each name. Any thread may call it, and
 * it can wait for a driver.
 */
struct own_entry options_find_own_entry(const struct option_endpoints *join,
					const struct name_answer *answers);

/* Takes over an entry that was found after options_resolve(), and clears 'seeks_own_entry' once no
 * further lookup can change it. The name becomes the default of resp.cluster_advertise. Returns
 * true if data.address was guessed wrongly, which only a new start can correct.
 */
bool options_take_own_entry(struct options *options, const struct own_entry *own);

#endif
