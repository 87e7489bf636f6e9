/* SPDX-License-Identifier: BSD-3-Clause */
/* The kernel's side of a port: questions to, and settings of, network interfaces. Set-up only, never on the fast path. */
#ifndef DATAPLANE_NET_PORT_KERNEL_H
#define DATAPLANE_NET_PORT_KERNEL_H

#include <net/if.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"
#include "storage/base/limits.h"

/* The interface's number; 0 when there is none; -errno when the kernel could not be asked. */
int port_kernel_index(const char *name);

/* Bytes of IP packet, or -errno. */
int port_kernel_mtu(const char *name);

/* 0 or -errno. */
int port_kernel_set_mtu(const char *name, uint16_t mtu);

/* Reads the interface's own MAC address. 0 or -errno. */
int port_kernel_mac(const char *name, uint8_t mac[6]);

struct port_kernel_interface {
	char name[IF_NAMESIZE];
	uint32_t mtu;     /* bytes of IP packet */
	bool is_up;       /* as it was set */
	bool has_carrier; /* and its other end is there */
};

/* Looks at interface number 'index', whatever its name is now. False when this network has none. 'fd' is any socket: a process
 * that has run out of descriptors can still ask.
 */
bool port_kernel_find(int fd, uint32_t index, struct port_kernel_interface *interface);

/* The number of this host's interface that has the address (host byte order); 0 = none has it. */
uint32_t port_kernel_interface_of(struct node_address host);

/* Finds the first IPv4 address of an interface (host byte order) and the bits of its prefix. Returns false if it has none. */
bool port_kernel_address(const char *name, uint32_t *ipv4, uint32_t *prefix);

/* Tells whether the interface carries Ethernet frames. The loopback and most tunnels do not. */
bool port_kernel_is_ethernet(const char *name);

/* Runs a command of <linux/ethtool.h>, which calls the interface's driver. 0 or -errno. */
int port_kernel_ethtool(const char *name, void *command);

/* Receive queues that an interface spreads packets over. */
struct port_kernel_queues {
	/* that transmit as well; DPDK's AF_XDP can use more than one of these alone */
	uint32_t combined;
	uint32_t receive; /* others */
	uint32_t transmit; /* queues that only transmit */
};

/* One other queue when the driver does not tell. */
struct port_kernel_queues port_kernel_queues(const char *name);

/* Gives the interface the address 'ipv4'/'prefix' (host byte order) and brings it up. 0 or -errno. */
int port_kernel_set_address(const char *name, uint32_t ipv4, uint8_t prefix);

/* Whether the kernel has its driver of tap interfaces, be there a file for it or not. */
bool port_kernel_has_tun(void);

/* 0 when this process may create tap interfaces, else -errno; '*is_open' tells whether /dev/net/tun could be opened. */
int port_kernel_check_tap(bool *is_open);

/* Whether the kernel lets this process lock so much more memory (RLIMIT_MEMLOCK). */
bool port_kernel_may_lock(size_t bytes);

/* 0 when this process may open raw sockets of 'family' (AF_PACKET, AF_XDP), else -errno. */
int port_kernel_check_socket(int family);

/* The descriptors of this process for which is_wanted(fd, argument) is true; returns how many. Drivers do not tell theirs. */
uint32_t port_kernel_find_sockets(int sockets[WORKER_COUNT_MAX], bool (*is_wanted)(int, uint32_t),
				  uint32_t argument);

#endif
