/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads neighbours from /proc/net/arp. Netlink would wait for a lock that a driver holds while it
 * resets its card.
 */
#include "dataplane/net/socket/port_hops.h"

#include <arpa/inet.h>
#include <net/if_arp.h>
#include <netinet/ether.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/net/socket/port_datagram.h"
#include "dataplane/net/host/port_route.h"

struct hop {
	/* This is the next hop's address, or 0 if the route does not leave by the port's interface.
	 */
	uint32_t ipv4;
	struct ether_addr mac;
};

static uint32_t next_hop_to(uint32_t ipv4, uint32_t source_ipv4, uint32_t interface)
{
	struct port_route route;

	if (interface == 0 || !port_route_find_from(source_ipv4, ipv4, &route) || route.is_local ||
	    route.index != interface)
		return 0;
	return route.gateway ? route.gateway : ipv4;
}

/* Parses a line of /proc/net/arp: address, type, flags, MAC address, mask and interface. Returns
 * false unless it is a resolved entry of 'device'.
 */
static bool parse_entry(const char *line, const char *device, struct hop *entry)
{
	char address[16], flags[16], mac[18], name[16];
	struct in_addr ipv4;

	if (sscanf(line, "%15s %*s %15s %17s %*s %15s", address, flags, mac, name) != 4 ||
	    strcmp(name, device) != 0 || !(strtoul(flags, NULL, 16) & ATF_COM) ||
	    inet_pton(AF_INET, address, &ipv4) != 1)
		return false;
	entry->ipv4 = ntohl(ipv4.s_addr);
	return entry->ipv4 != 0 && ether_aton_r(mac, &entry->mac) != NULL;
}

static void resolve(struct hop *hops, uint32_t count, const char *device)
{
	FILE *file = fopen("/proc/net/arp", "re");
	struct hop entry;
	char line[256];

	if (!file)
		return;
	while (fgets(line, sizeof(line), file)) {
		if (!parse_entry(line, device, &entry))
			continue;
		for (uint32_t i = 0; i < count; i++) {
			if (hops[i].ipv4 == entry.ipv4)
				hops[i] = entry;
		}
	}
	fclose(file);
}

void port_hops_learn(uint32_t interface, uint32_t source_ipv4, struct neighbor *const *neighbors,
		     uint32_t count, uint64_t now_ms)
{
	struct hop hops[PORT_HOPS_MAX];
	char device[IF_NAMESIZE];

	assert(count <= PORT_HOPS_MAX);
	if (count == 0)
		return;
	for (uint32_t i = 0; i < count; i++) {
		hops[i].ipv4 = next_hop_to(neighbors[i]->ipv4, source_ipv4, interface);
		memcpy(&hops[i].mac, port_datagram_kernel_mac, sizeof(hops[i].mac));
	}
	if (if_indextoname(interface, device))
		resolve(hops, count, device);
	for (uint32_t i = 0; i < count; i++)
		neighbor_learn(neighbors[i], hops[i].mac.ether_addr_octet, now_ms);
}
