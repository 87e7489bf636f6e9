/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares an address with those of the host's interfaces. */
#include "controlplane/ctl/this_host.h"

#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* /sys may show the interfaces of another network namespace, so the driver is asked. */
static bool is_tap(const char *name)
{
	struct ethtool_drvinfo driver = { .cmd = ETHTOOL_GDRVINFO };
	struct ifreq request = { .ifr_data = (char *)&driver };
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return false;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	ioctl(fd, SIOCETHTOOL, &request);
	close(fd);
	return strcmp(driver.bus_info, "tap") == 0;
}

/* A node on a tap has only IPv4. */
static bool leads_to(const struct ifaddrs *interface, const struct node_address *address)
{
	const struct node_address own = node_address_of_socket(interface->ifa_addr);
	const struct sockaddr_in *mask = (const void *)interface->ifa_netmask;

	if (node_address_same_host(&own, address))
		return true;
	return node_address_is_ipv4(&own) && node_address_is_ipv4(address) && mask &&
	       !((node_address_to_ipv4(&own) ^ node_address_to_ipv4(address)) &
		 ntohl(mask->sin_addr.s_addr)) &&
	       is_tap(interface->ifa_name);
}

bool this_host_has(const struct node_address *address)
{
	bool has = node_address_is_loopback(address);
	struct ifaddrs *all;

	if (has || getifaddrs(&all) != 0)
		return has;
	for (const struct ifaddrs *one = all; one && !has; one = one->ifa_next) {
		const int family = one->ifa_addr ? one->ifa_addr->sa_family : AF_UNSPEC;

		has = (family == AF_INET || family == AF_INET6) && leads_to(one, address);
	}
	freeifaddrs(all);
	return has;
}
