/* SPDX-License-Identifier: BSD-3-Clause */
/* Network interface ioctls. */
#include "dataplane/net/host/port_kernel.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/if_tun.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

/* One ioctl on a throw-away socket. */
static int interface_ioctl(unsigned long request, struct ifreq *ifreq)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int result;

	if (fd < 0)
		return -errno;
	result = ioctl(fd, request, ifreq) < 0 ? -errno : 0;
	close(fd);
	return result;
}

static void interface_name(struct ifreq *ifreq, const char *name)
{
	memset(ifreq, 0, sizeof(*ifreq));
	snprintf(ifreq->ifr_name, sizeof(ifreq->ifr_name), "%s", name);
}

int port_kernel_mtu(const char *name)
{
	struct ifreq ifreq;
	int result;

	interface_name(&ifreq, name);
	result = interface_ioctl(SIOCGIFMTU, &ifreq);
	return result < 0 ? result : ifreq.ifr_mtu;
}

int port_kernel_set_mtu(const char *name, uint16_t mtu)
{
	struct ifreq ifreq;

	interface_name(&ifreq, name);
	ifreq.ifr_mtu = mtu;
	return interface_ioctl(SIOCSIFMTU, &ifreq);
}

int port_kernel_mac(const char *name, uint8_t mac[6])
{
	struct ifreq ifreq;
	int result;

	interface_name(&ifreq, name);
	result = interface_ioctl(SIOCGIFHWADDR, &ifreq);
	memcpy(mac, ifreq.ifr_hwaddr.sa_data, 6);
	return result;
}

int port_kernel_index(const char *name)
{
	struct ifreq ifreq;
	int result;

	if (strlen(name) >= IF_NAMESIZE)
		return 0;
	interface_name(&ifreq, name);
	result = interface_ioctl(SIOCGIFINDEX, &ifreq);
	if (result < 0)
		return result == -ENODEV ? 0 : result;
	return ifreq.ifr_ifindex;
}

bool port_kernel_find(int fd, uint32_t index, struct port_kernel_interface *interface)
{
	struct ifreq ifreq = { .ifr_ifindex = (int)index };

	if (ioctl(fd, SIOCGIFNAME, &ifreq) < 0 || ioctl(fd, SIOCGIFMTU, &ifreq) < 0)
		return false;
	memcpy(interface->name, ifreq.ifr_name, sizeof(interface->name));
	interface->mtu = (uint32_t)ifreq.ifr_mtu;
	if (ioctl(fd, SIOCGIFFLAGS, &ifreq) < 0)
		return false;
	interface->is_up = ifreq.ifr_flags & IFF_UP;
	interface->has_carrier = ifreq.ifr_flags & IFF_RUNNING;
	return true;
}

int port_kernel_ethtool(const char *name, void *command)
{
	struct ifreq ifreq;

	interface_name(&ifreq, name);
	ifreq.ifr_data = command;
	return interface_ioctl(SIOCETHTOOL, &ifreq);
}

struct port_kernel_queues port_kernel_queues(const char *name)
{
	struct ethtool_channels channels = { .cmd = ETHTOOL_GCHANNELS };

	if (port_kernel_ethtool(name, &channels) < 0 ||
	    channels.combined_count + channels.rx_count == 0)
		return (struct port_kernel_queues){ .receive = 1 };
	return (struct port_kernel_queues){ channels.combined_count, channels.rx_count,
					    channels.tx_count };
}

bool port_kernel_is_ethernet(const char *name)
{
	struct ifreq ifreq;

	interface_name(&ifreq, name);
	return interface_ioctl(SIOCGIFHWADDR, &ifreq) == 0 &&
	       ifreq.ifr_hwaddr.sa_family == ARPHRD_ETHER;
}

/* Returns 0 if the interface has no address. */
static uint32_t get_ipv4(unsigned long request, const char *name)
{
	struct sockaddr_in address;
	struct ifreq ifreq;

	interface_name(&ifreq, name);
	if (interface_ioctl(request, &ifreq) < 0)
		return 0;
	memcpy(&address, &ifreq.ifr_addr, sizeof(address));
	return ntohl(address.sin_addr.s_addr);
}

bool port_kernel_address(const char *name, uint32_t *ipv4, uint32_t *prefix)
{
	*ipv4 = get_ipv4(SIOCGIFADDR, name);
	*prefix = (uint32_t)__builtin_popcount(get_ipv4(SIOCGIFNETMASK, name));
	return *ipv4 != 0;
}

static int set_ipv4(unsigned long request, const char *name, uint32_t ipv4)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(ipv4) };
	struct ifreq ifreq;

	interface_name(&ifreq, name);
	memcpy(&ifreq.ifr_addr, &address, sizeof(address));
	return interface_ioctl(request, &ifreq);
}

static int bring_up(const char *name)
{
	struct ifreq ifreq;
	int result;

	interface_name(&ifreq, name);
	result = interface_ioctl(SIOCGIFFLAGS, &ifreq);
	if (result < 0)
		return result;
	ifreq.ifr_flags |= IFF_UP | IFF_RUNNING;
	return interface_ioctl(SIOCSIFFLAGS, &ifreq);
}

int port_kernel_set_address(const char *name, uint32_t ipv4, uint8_t prefix)
{
	uint32_t mask = prefix == 0 ? 0 : UINT32_MAX << (32 - prefix);
	int result = set_ipv4(SIOCSIFADDR, name, ipv4);

	if (result == 0)
		result = set_ipv4(SIOCSIFNETMASK, name, mask);
	if (result == 0)
		result = bring_up(name);
	return result;
}

bool port_kernel_has_tun(void)
{
	FILE *file = fopen("/proc/misc", "re");
	char name[64];
	bool has_tun = false;

	while (file && !has_tun && fscanf(file, "%*d %63s", name) == 1)
		has_tun = strcmp(name, "tun") == 0;
	if (file)
		fclose(file);
	return has_tun;
}

int port_kernel_check_tap(bool *is_open)
{
	struct ifreq ifreq;
	int result = 0;
	int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	*is_open = fd >= 0;
	if (fd < 0)
		return -errno;
	interface_name(&ifreq, "");
	ifreq.ifr_flags = IFF_TAP | IFF_NO_PI;
	if (ioctl(fd, TUNSETIFF, &ifreq) < 0)
		result = -errno;
	close(fd);
	return result;
}

/* It counts the mapping, which has no pages. */
bool port_kernel_may_lock(size_t bytes)
{
	void *memory =
		mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_LOCKED, -1, 0);

	return memory != MAP_FAILED && munmap(memory, bytes) == 0;
}

int port_kernel_check_socket(int family)
{
	int fd = socket(family, SOCK_RAW | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	close(fd);
	return 0;
}

/* Every address of the loopback's IPv4 network is this host's. */
static bool has_address(const struct ifaddrs *interface, const struct node_address *host)
{
	struct node_address own, mask;

	if (!interface->ifa_addr || !interface->ifa_netmask ||
	    interface->ifa_addr->sa_family != node_address_family(host))
		return false;
	own = node_address_of_socket(interface->ifa_addr);
	mask = node_address_of_socket(interface->ifa_netmask);
	return node_address_same_host(&own, host) ||
	       ((interface->ifa_flags & IFF_LOOPBACK) != 0 && node_address_is_ipv4(host) &&
		((node_address_to_ipv4(&own) ^ node_address_to_ipv4(host)) &
		 node_address_to_ipv4(&mask)) == 0);
}

uint32_t port_kernel_interface_of(struct node_address host)
{
	struct ifaddrs *all = NULL;
	uint32_t index = 0;

	if (getifaddrs(&all) < 0)
		return 0;
	for (const struct ifaddrs *i = all; i && index == 0; i = i->ifa_next) {
		if (has_address(i, &host))
			index = if_nametoindex(i->ifa_name);
	}
	freeifaddrs(all);
	return index;
}

uint32_t port_kernel_find_sockets(int sockets[WORKER_COUNT_MAX], bool (*is_wanted)(int, uint32_t),
				  uint32_t argument)
{
	DIR *folder = opendir("/proc/self/fd");
	const struct dirent *entry;
	uint32_t count = 0;

	while (folder && (entry = readdir(folder)) != NULL) {
		int fd = atoi(entry->d_name);

		if (count < WORKER_COUNT_MAX && is_wanted(fd, argument))
			sockets[count++] = fd;
	}
	if (folder)
		closedir(folder);
	return count;
}
