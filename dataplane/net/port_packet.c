/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks through this process's files and mappings. */
#include "dataplane/net/port_packet.h"

#include <dlfcn.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "dataplane/net/port_kernel.h"

/* Those of port_socket.h only send. */
static bool is_receiver(int fd, uint32_t interface)
{
	struct sockaddr_ll address = { 0 };
	socklen_t size = sizeof(address);

	return getsockname(fd, (struct sockaddr *)&address, &size) == 0 && size >= 12 &&
	       address.sll_family == AF_PACKET && address.sll_protocol != 0 &&
	       address.sll_ifindex == (int)interface;
}

uint32_t port_packet_find(int sockets[WORKER_COUNT_MAX], uint32_t interface)
{
	return port_kernel_find_sockets(sockets, is_receiver, interface);
}

/* ---- fanout groups ---- */

#define FANOUT_ID_MASK 0xffffu

static int set_option(int fd, int level, int name, const void *value, socklen_t size)
{
	int (*next)(int, int, int, const void *, socklen_t);

	*(void **)&next = dlsym(RTLD_NEXT, "setsockopt");
	return next(fd, level, name, value, size);
}

static int join_group(int fd, uint32_t fanout)
{
	return set_option(fd, SOL_PACKET, PACKET_FANOUT, &fanout, sizeof(fanout));
}

/* The group that another queue of the same port has joined. */
static bool find_group(int fd, uint32_t *id)
{
	struct sockaddr_ll address = { 0 };
	socklen_t size = sizeof(address);
	int sockets[WORKER_COUNT_MAX];
	uint32_t count = 0;

	if (getsockname(fd, (struct sockaddr *)&address, &size) == 0)
		count = port_packet_find(sockets, (uint32_t)address.sll_ifindex);
	for (uint32_t i = 0; i < count; i++) {
		uint32_t fanout = 0;

		size = sizeof(fanout);
		if (getsockopt(sockets[i], SOL_PACKET, PACKET_FANOUT, &fanout, &size) == 0 &&
		    fanout != 0) {
			*id = fanout & FANOUT_ID_MASK;
			return true;
		}
	}
	return false;
}

/* DPDK's driver numbers its group by process id XOR interface index, has no argument for another number, and fails if another interface of the
 * network namespace has that one. So this function stands in for libc's, and then lets the kernel choose a free number.
 */
int setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
	uint32_t mode, id;

	if (level != SOL_PACKET || name != PACKET_FANOUT || size != sizeof(mode))
		return set_option(fd, level, name, value, size);
	mode = *(const uint32_t *)value & ~FANOUT_ID_MASK;
	if (find_group(fd, &id))
		return join_group(fd, mode | id);
	if (set_option(fd, level, name, value, size) == 0)
		return 0;
	return join_group(fd, mode | PACKET_FANOUT_FLAG_UNIQUEID << 16);
}

/* ---- rings ---- */

struct mapping {
	void *start;
	size_t size;
};

/* Both rings of a socket are one mapping. */
static bool find_rings(int fd, struct mapping *rings)
{
	FILE *file = fopen("/proc/self/maps", "re");
	unsigned long start, end, inode;
	struct stat socket;
	bool is_found = false;
	char line[512];

	while (file && !is_found && fstat(fd, &socket) == 0 && fgets(line, sizeof(line), file))
		is_found = sscanf(line, "%lx-%lx %*s %*s %*s %lu", &start, &end, &inode) == 3 &&
			   inode == socket.st_ino;
	if (file)
		fclose(file);
	if (is_found)
		*rings = (struct mapping){ (void *)start, end - start };
	return is_found;
}

/* In the place of what is mapped there. */
static int map_rings(int fd, const struct mapping *rings, size_t size)
{
	return mmap(rings->start, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_LOCKED | MAP_FIXED,
		    fd, 0) == MAP_FAILED
		       ? -errno
		       : 0;
}

/* The kernel takes a ring back when none is mapped. The driver unmaps the place of both in the end, so nothing else may get it meanwhile. */
int port_packet_drop_transmit_ring(int socket)
{
	const struct tpacket_req none = { 0 };
	struct mapping rings;

	if (!find_rings(socket, &rings))
		return -ENOENT;
	if (mmap(rings.start, rings.size, PROT_NONE,
		 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED, -1, 0) == MAP_FAILED)
		return -errno;
	if (setsockopt(socket, SOL_PACKET, PACKET_TX_RING, &none, sizeof(none)) < 0)
		return map_rings(socket, &rings, rings.size);
	return map_rings(socket, &rings, rings.size / 2);
}
