/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the options with which a port is opened. They are plain data, for any thread. */
#ifndef DATAPLANE_NET_PORT_OPTIONS_H
#define DATAPLANE_NET_PORT_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

#define DATAPLANE_TEXT_SIZE 256u

enum port_kind {
	/* The port creates interface 'device' (net_tap); kernel clients on the host reach the node
	 * through it.
	 */
	PORT_TAP,
	/* The port attaches to the existing interface 'device'. */
	PORT_AF_PACKET,
	/* The port attaches to the existing interface 'device' by AF_XDP. */
	PORT_AF_XDP,
	/* The port uses shared memory with another process; 'device' is the socket's path. */
	PORT_MEMIF,
	/* The port uses the NIC at PCI address 'device', bound to vfio-pci. */
	PORT_PCI,
	/* The port uses UDP sockets on an address of this host. */
	PORT_SOCKET,
};

/* This says whether and how the datagrams of a socket port bypass the kernel's stack by AF_XDP. */
enum port_bypass_mode {
	PORT_BYPASS_NONE,
	/* XDP runs in the driver, if the driver has it. */
	PORT_BYPASS_NATIVE,
	/* XDP runs in the kernel's stack. */
	PORT_BYPASS_GENERIC,
};

/* A steerer is what brings the datagrams for a worker's UDP port to that worker's queue. */
enum port_steerer {
	/* Nothing steers, so a card with several queues spreads datagrams by a hash. */
	PORT_STEERER_NONE,
	/* The card's flow rules bring each datagram to its worker's queue. */
	PORT_STEERER_RULES,
	/* The card's RSS hash chooses the queue, with a key that makes it depend on the UDP port
	 * alone.
	 */
	PORT_STEERER_KEY,
	/* A fanout program in the kernel brings each datagram to its worker's af_packet socket. */
	PORT_STEERER_PROGRAM,
};

struct port_options {
	enum port_kind kind;
	enum port_bypass_mode bypass;
	/* If a socket port also uses AF_XDP, memory is planned for this many receive queues. */
	uint32_t interface_queues;
	char device[DATAPLANE_TEXT_SIZE];
	/* These further arguments go to the DPDK device, and may be empty. */
	char device_args[DATAPLANE_TEXT_SIZE];
	/* This side of a memif link creates the socket. */
	bool memif_server;
	/* This is the port's MAC address. If it is all zero, the port chooses one. */
	uint8_t mac[6];
	/* This is the node's data address, in host byte order. */
	uint32_t ipv4;
	/* A socket port uses this IPv6 address unless it is all zero. 'ipv4' then stands for it in
	 * frames.
	 */
	uint8_t ipv6[NODE_ADDRESS_IP_SIZE];
	/* The local network's prefix has this many bits. */
	uint8_t ipv4_prefix;
	/* This is the gateway to other networks. If it is 0, replies go to the MAC address that the
	 * request came from.
	 */
	uint32_t gateway_ipv4;
	/* The kernel's side of a tap gets this address, unless it is 0. */
	uint32_t host_ipv4;
	/* Frames have this VLAN tag, or none if it is 0. */
	uint16_t vlan;
	/* An IP packet has at most this many bytes. With 0 the device's MTU applies. */
	uint16_t mtu;
	/* A socket port caps the device's MTU at this value, unless it is 0. */
	uint16_t mtu_max;
	/* Sockets give the kernel one datagram in each message. */
	bool sends_singly;
	/* Each queue has this many descriptors; 0 chooses the default. */
	uint16_t ring_size;
};

static inline struct node_address port_options_address(const struct port_options *options)
{
	return node_address_of_alias(options->ipv4, options->ipv6, 0);
}

static inline bool port_options_are_ipv6(const struct port_options *options)
{
	const struct node_address address = port_options_address(options);

	return !node_address_is_ipv4(&address);
}

#endif
