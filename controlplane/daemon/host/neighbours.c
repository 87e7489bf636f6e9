/* SPDX-License-Identifier: BSD-3-Clause */
/* The kernel's table of neighbours, and the sockets of other godwitd processes. */
#include "controlplane/daemon/host/neighbours.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_SIZE 512u
#define INODE_COUNT_MAX 4096u
#define ARP_COMPLETE 2u

static void add(struct neighbours *neighbours, struct node_address host, uint16_t port)
{
	if (neighbours->count < NEIGHBOUR_COUNT_MAX)
		neighbours->addresses[neighbours->count++] = node_address_of_ip(host.ip, port);
}

void neighbours_read_arp(struct neighbours *neighbours, FILE *arp, uint32_t network, uint32_t mask,
			 uint16_t port)
{
	char line[LINE_SIZE], text[INET_ADDRSTRLEN];
	struct in_addr address;
	unsigned int flags;

	while (fgets(line, sizeof(line), arp)) {
		if (sscanf(line, "%15s %*s %x", text, &flags) == 2 && (flags & ARP_COMPLETE) &&
		    inet_pton(AF_INET, text, &address) == 1 &&
		    (ntohl(address.s_addr) & mask) == (network & mask))
			add(neighbours, node_address_ipv4(ntohl(address.s_addr), 0), port);
	}
}

static bool has(const uint64_t *inodes, uint32_t count, uint64_t inode)
{
	for (uint32_t i = 0; i < count; i++) {
		if (inodes[i] == inode)
			return true;
	}
	return false;
}

/* The kernel prints an address as one or four words, each in the host's byte order. */
static struct node_address read_host(const char *text)
{
	const size_t count = strlen(text) / 8;
	struct node_address host = node_address_ipv4(0, 0);

	for (size_t i = 0; i < count; i++) {
		char digits[9] = "";
		uint32_t word;

		memcpy(digits, text + 8 * i, 8);
		word = (uint32_t)strtoul(digits, NULL, 16);
		memcpy(host.ip + sizeof(host.ip) - sizeof(word) * (count - i), &word, sizeof(word));
	}
	return host;
}

void neighbours_read_udp(struct neighbours *neighbours, FILE *udp, const uint64_t *inodes,
			 uint32_t inode_count, struct node_address own)
{
	char line[LINE_SIZE], text[33];
	struct node_address host;
	unsigned int port;
	uint64_t inode;

	while (fgets(line, sizeof(line), udp)) {
		if (sscanf(line, "%*s %32[0-9A-F]:%x %*s %*s %*s %*s %*s %*s %*s %" SCNu64, text,
			   &port, &inode) != 3 ||
		    !has(inodes, inode_count, inode))
			continue;
		host = read_host(text);
		if (node_address_is_wildcard(&host))
			host = own;
		if (node_address_family(&host) == node_address_family(&own))
			add(neighbours, host, (uint16_t)port);
	}
}

/* ---- this machine ---- */

/* Adds the sockets of one process. Returns how many there are then. */
static uint32_t read_sockets(const char *process, uint64_t *inodes, uint32_t count)
{
	char path[300], target[64];
	const struct dirent *entry;
	DIR *files;

	snprintf(path, sizeof(path), "/proc/%s/fd", process);
	files = opendir(path);
	while (files && count < INODE_COUNT_MAX && (entry = readdir(files))) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): dirfd() cannot fail here. */
		ssize_t size = readlinkat(dirfd(files), entry->d_name, target, sizeof(target) - 1);

		target[size > 0 ? size : 0] = '\0';
		count += sscanf(target, "socket:[%" SCNu64 "]", &inodes[count]) == 1;
	}
	if (files)
		closedir(files);
	return count;
}

static bool is_other_godwitd(const char *process)
{
	char path[300], name[32] = "", own[32];
	FILE *file;

	snprintf(own, sizeof(own), "%d", getpid());
	snprintf(path, sizeof(path), "/proc/%s/comm", process);
	if (!isdigit((unsigned char)process[0]) || strcmp(process, own) == 0)
		return false;
	file = fopen(path, "re");
	if (!file)
		return false;
	if (!fgets(name, sizeof(name), file))
		name[0] = '\0';
	fclose(file);
	return strcmp(name, "godwitd\n") == 0;
}

static void find_on_machine(struct neighbours *neighbours, struct node_address own)
{
	static const char *const tables[] = { "/proc/net/udp", "/proc/net/udp6" };
	uint64_t inodes[INODE_COUNT_MAX];
	uint32_t count = 0;
	DIR *processes = opendir("/proc");
	const struct dirent *entry;

	while (processes && (entry = readdir(processes))) {
		if (is_other_godwitd(entry->d_name))
			count = read_sockets(entry->d_name, inodes, count);
	}
	for (size_t i = 0; count > 0 && i < sizeof(tables) / sizeof(tables[0]); i++) {
		FILE *udp = fopen(tables[i], "re");

		if (!udp)
			continue;
		neighbours_read_udp(neighbours, udp, inodes, count, own);
		fclose(udp);
	}
	if (processes)
		closedir(processes);
}

/* ---- its network ---- */

static uint32_t find_mask(uint32_t ipv4)
{
	struct ifaddrs *all = NULL;
	uint32_t mask = UINT32_MAX;

	if (ipv4 == 0)
		return 0;
	if (getifaddrs(&all) != 0)
		return mask;
	for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
		const struct sockaddr_in *address = (const void *)one->ifa_addr;
		const struct sockaddr_in *netmask = (const void *)one->ifa_netmask;

		if (address && netmask && address->sin_family == AF_INET &&
		    ntohl(address->sin_addr.s_addr) == ipv4)
			mask = ntohl(netmask->sin_addr.s_addr);
	}
	freeifaddrs(all);
	return mask;
}

void neighbours_find(struct neighbours *neighbours, struct node_address listen, int family)
{
	const uint32_t ipv4 = node_address_to_ipv4(&listen);
	const struct node_address loopback =
		family == AF_INET ? node_address_ipv4(INADDR_LOOPBACK, 0)
				  : node_address_of_ip(in6addr_loopback.s6_addr, 0);
	FILE *arp = family == AF_INET ? fopen("/proc/net/arp", "re") : NULL;

	neighbours->count = 0;
	find_on_machine(neighbours, node_address_is_wildcard(&listen) ? loopback : listen);
	if (!arp)
		return;
	neighbours_read_arp(neighbours, arp, ipv4, find_mask(ipv4), listen.port);
	fclose(arp);
}
