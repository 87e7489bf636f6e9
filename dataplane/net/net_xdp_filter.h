/* SPDX-License-Identifier: BSD-3-Clause */
/* The XDP program that takes a node's datagrams from an interface and leaves all else to the kernel. */
#ifndef DATAPLANE_NET_NET_XDP_FILTER_H
#define DATAPLANE_NET_NET_XDP_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/failure.h"

/* The program takes a frame only if all of this is true:
 *
 *  - It is an unfragmented UDP datagram without IP options, for the node's MAC address, IPv4 address and ports.
 *  - Its source is an address that another host can have. The node trusts this host's own addresses, so the kernel must judge those.
 *  - It arrived on a queue of this interface that has a socket. A bond also runs the program on its members, whose queues have none.
 *
 * Only descriptors hold the program, so the kernel removes it when the process ends, however that happens.
 *
 * Thread safety: one thread opens and closes a filter.
 */
struct xdp_filter {
	int sockets_fd; /* the map from queues to sockets */
	int link_fd;
	bool is_generic; /* the program runs in the kernel's stack, not in the driver */
};

struct xdp_filter_options {
	const char *device;
	uint32_t interface; /* the kernel's number of it */
	uint32_t queues;
	bool wants_generic; /* also if the driver has XDP */
	uint8_t mac[6];
	uint32_t ipv4; /* host byte order */
	uint16_t udp_port_base;
	uint16_t udp_port_count;
};

/* Loads and attaches the program. Returns 0, or -errno with one line in 'failure'. The caller closes the filter in both cases. */
int xdp_filter_open(struct xdp_filter *filter, const struct xdp_filter_options *options,
		    const struct failure *failure);

/* Directs the datagrams of a queue to an AF_XDP socket. Returns 0 or -errno. */
int xdp_filter_add_socket(const struct xdp_filter *filter, uint32_t queue, int fd);

void xdp_filter_close(const struct xdp_filter *filter);

#endif
