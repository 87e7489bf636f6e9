/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether the host's routes or addresses depend on a card. It reads routes by rtnetlink,
 * and the stacking of interfaces from /sys.
 */
#include "dataplane/net/host/port_host.h"

#include <dirent.h>
#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_SIZE 32768u
/* Stacked interfaces are followed to this depth. A VLAN on a bridge on a bond on a NIC has depth
 * three.
 */
#define DEPTH_MAX 8u

struct search {
	const char *device;
	/* This receives the name of the interface that was found. */
	char *interface;
	int result;
};

/* ---- what an interface stands on ---- */

/* Returns whether an interface is the kernel's side of a PCI device; that of virtio is a level
 * deeper.
 */
static bool is_of_pci_device(const char *interface, const char *device)
{
	char link[PATH_MAX], target[PATH_MAX];

	if (!strchr(device, ':'))
		return false;
	snprintf(link, sizeof(link), "/sys/class/net/%s/device", interface);
	return realpath(link, target) && strstr(target, device);
}

/* Returns 1 if 'interface' is 'device' or is stacked on it, 0 if not, or -errno. */
static int stands_on(const char *interface, const char *device, unsigned depth)
{
	char path[PATH_MAX];
	const struct dirent *entry;
	int result = 0;
	DIR *folder;

	if (strcmp(interface, device) == 0 || is_of_pci_device(interface, device))
		return 1;
	snprintf(path, sizeof(path), "/sys/class/net/%s", interface);
	folder = depth < DEPTH_MAX ? opendir(path) : NULL;
	if (!folder)
		return depth < DEPTH_MAX ? -errno : -ELOOP;
	while (result == 0 && (entry = readdir(folder))) {
		if (strncmp(entry->d_name, "lower_", 6) == 0)
			result = stands_on(entry->d_name + 6, device, depth + 1);
	}
	closedir(folder);
	return result;
}

/* ---- routes ---- */

static void look_at_interface(struct search *search, uint32_t index)
{
	char name[IF_NAMESIZE];
	int result;

	if (search->result != 0 || !if_indextoname(index, name))
		return;
	result = stands_on(name, search->device, 0);
	if (result > 0)
		memcpy(search->interface, name, sizeof(name));
	search->result = result;
}

/* Checks for each interface of a multipath route whether it depends on search->device. */
static void look_at_hops(struct search *search, const struct rtattr *attribute)
{
	const struct rtnexthop *hop = RTA_DATA(attribute);
	int size = (int)RTA_PAYLOAD(attribute);

	for (; size >= (int)sizeof(*hop) && RTNH_OK(hop, size); hop = RTNH_NEXT(hop)) {
		look_at_interface(search, (uint32_t)hop->rtnh_ifindex);
		size -= (int)RTNH_ALIGN(hop->rtnh_len);
	}
}

static void look_at_route(struct search *search, const struct nlmsghdr *header)
{
	const struct rtmsg *route = NLMSG_DATA(header);
	const struct rtattr *attribute = RTM_RTA(route);
	size_t size = RTM_PAYLOAD(header);

	if (header->nlmsg_type != RTM_NEWROUTE || route->rtm_dst_len != 0 ||
	    route->rtm_type != RTN_UNICAST)
		return;
	for (; RTA_OK(attribute, size); attribute = RTA_NEXT(attribute, size)) {
		if (attribute->rta_type == RTA_OIF)
			look_at_interface(search, *(const uint32_t *)RTA_DATA(attribute));
		else if (attribute->rta_type == RTA_MULTIPATH)
			look_at_hops(search, attribute);
	}
}

/* Reads a netlink dump of routes, and looks for a default route by search->device. Returns 0 or
 * -errno.
 */
static int read_routes(struct search *search, int fd)
{
	_Alignas(struct nlmsghdr) char answer[ANSWER_SIZE];

	for (;;) {
		const struct nlmsghdr *header = (const void *)answer;
		ssize_t size = recv(fd, answer, sizeof(answer), 0);

		if (size <= 0)
			return size == 0 ? -EIO : -errno;
		for (; NLMSG_OK(header, (size_t)size); header = NLMSG_NEXT(header, size)) {
			if (header->nlmsg_type == NLMSG_DONE)
				return 0;
			if (header->nlmsg_type == NLMSG_ERROR)
				return ((const struct nlmsgerr *)NLMSG_DATA(header))->error;
			look_at_route(search, header);
		}
	}
}

static int search_family(struct search *search, uint8_t family)
{
	const struct {
		struct nlmsghdr header;
		struct rtmsg message;
	} question = { .header = { .nlmsg_len = sizeof(question),
				   .nlmsg_type = RTM_GETROUTE,
				   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
		       .message = { .rtm_family = family } };
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	int result;

	if (fd < 0)
		return -errno;
	result = send(fd, &question, sizeof(question), 0) == (ssize_t)sizeof(question)
			 ? read_routes(search, fd)
			 : -errno;
	close(fd);
	return result;
}

int port_host_route_by(const char *device, char interface[IF_NAMESIZE])
{
	struct search search = { device, interface, 0 };
	int result = search_family(&search, AF_INET);

	if (result == 0 && search.result == 0)
		result = search_family(&search, AF_INET6);
	return result < 0 ? result : search.result;
}

/* ---- addresses ---- */

/* Returns whether this is an IP address that the host may depend on. Link-local IPv6 addresses do
 * not count, because every interface has one.
 */
static bool is_of_host(const struct sockaddr *address)
{
	const struct sockaddr_in6 *ipv6 = (const void *)address;

	return address &&
	       (address->sa_family == AF_INET ||
		(address->sa_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&ipv6->sin6_addr)));
}

bool port_host_address_by(const char *device, char interface[IF_NAMESIZE])
{
	struct ifaddrs *all = NULL;
	bool is_found = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *i = all; i && !is_found; i = i->ifa_next) {
		is_found = is_of_host(i->ifa_addr) && stands_on(i->ifa_name, device, 0) == 1;
		if (is_found)
			snprintf(interface, IF_NAMESIZE, "%s", i->ifa_name);
	}
	freeifaddrs(all);
	return is_found;
}

static const char *find_interface(const struct ifaddrs *all, const struct node_address *address)
{
	for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
		const struct node_address own = is_of_host(i->ifa_addr)
							? node_address_of_socket(i->ifa_addr)
							: NODE_ADDRESS_NONE;

		if (node_address_same_host(&own, address))
			return i->ifa_name;
	}
	return "";
}

void port_host_read_bytes(const struct node_address *address, struct port_host_bytes *bytes)
{
	struct ifaddrs *all = NULL;
	const char *name;

	if (getifaddrs(&all) < 0)
		return;
	name = find_interface(all, address);
	for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
		const struct rtnl_link_stats *stats = i->ifa_data;

		if (stats && strcmp(i->ifa_name, name) == 0)
			*bytes = (struct port_host_bytes){ stats->rx_bytes, stats->tx_bytes };
	}
	freeifaddrs(all);
}
