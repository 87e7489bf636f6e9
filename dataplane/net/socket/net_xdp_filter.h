/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides the XDP program that takes a node's datagrams from an interface and leaves all else to
 * the kernel.
 */
#ifndef DATAPLANE_NET_NET_XDP_FILTER_H
#define DATAPLANE_NET_NET_XDP_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/host/failure.h"

/* The program takes a frame only if all of this is true:
 *
 *  - It is an unfragmented UDP datagram without IP options, for the node's MAC address, IPv4
 *    address and ports.
 *  - Its source is an address that another host can have. The node trusts this host's own
 *    addresses, so the kernel must judge those.
 *  - It arrived on a queue of this interface that has a socket. A bond also runs the program on its
 *    members, whose queues have none.
 *
 * Only descriptors hold the program, so the kernel removes it when the process ends, however that
 * happens.
 *
 * Thread safety: one thread opens and closes a filter.
 */
struct xdp_filter {
	/* This is the file descriptor of the BPF map from receive queues to AF_XDP sockets. */
	int sockets_fd;
	int link_fd;
	/* The XDP program runs in the kernel's stack, not in the driver. */
	bool is_generic;
	/* The interface has jumbo frames, so the driver may spread one over several buffers. */
	bool has_split_frames;
};

struct xdp_filter_options {
	const char *device;
	/* This is the kernel's index of the interface. */
	uint32_t interface;
	uint32_t queues;
	/* This asks for generic XDP even if the driver has native XDP. */
	bool wants_generic;
	uint8_t mac[6];
	/* This is the node's IPv4 address, in host byte order. */
	uint32_t ipv4;
	uint16_t udp_port_base;
	uint16_t udp_port_count;
};

/* Loads and attaches the program. Returns 0, or -errno with one line in 'failure'. The caller
 * closes the filter in both cases.
 */
int xdp_filter_open(struct xdp_filter *filter, const struct xdp_filter_options *options,
		    const struct failure *failure);

/* Directs the datagrams of a queue to an AF_XDP socket. Returns 0 or -errno. */
int xdp_filter_add_socket(const struct xdp_filter *filter, uint32_t queue, int fd);

void xdp_filter_close(const struct xdp_filter *filter);

#endif
