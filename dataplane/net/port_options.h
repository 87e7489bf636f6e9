/* SPDX-License-Identifier: BSD-3-Clause */
/* What a port is made from. */
#ifndef DATAPLANE_NET_PORT_OPTIONS_H
#define DATAPLANE_NET_PORT_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

#define DATAPLANE_TEXT_SIZE 256u

enum port_kind {
	PORT_TAP, /* creates interface 'device' (net_tap); kernel clients on the host reach the node through it */
	PORT_AF_PACKET, /* attaches to the existing interface 'device' */
	PORT_AF_XDP,    /* likewise, over AF_XDP */
	PORT_MEMIF,     /* shared memory with another process; 'device' is the socket's path */
	PORT_PCI,       /* the NIC at PCI address 'device', bound to vfio-pci */
	PORT_SOCKET,    /* UDP sockets of this host's own address; no device */
};

/* A socket port may have a bypass on the interface 'device': see port_bypass.h. */
enum port_bypass_mode {
	PORT_BYPASS_NONE,
	PORT_BYPASS_NATIVE,  /* XDP runs in the driver, if the driver has it */
	PORT_BYPASS_GENERIC, /* XDP runs in the kernel's stack */
};

/* What brings the datagrams for a worker's UDP port to that worker's queue. */
enum port_steerer {
	PORT_STEERER_NONE,  /* nothing does: a card with several queues spreads them by a hash */
	PORT_STEERER_RULES, /* the card's flow rules */
	PORT_STEERER_KEY,   /* the card's hash, with a key that makes it depend on the port alone */
	PORT_STEERER_PROGRAM, /* af_packet: the kernel's fanout program */
};

struct port_options {
	enum port_kind kind;
	enum port_bypass_mode bypass;
	uint32_t
		interface_queues; /* with a bypass: the receive queues that memory is planned for */
	char device[DATAPLANE_TEXT_SIZE];
	char device_args[DATAPLANE_TEXT_SIZE]; /* more arguments of the DPDK device, "" = none */
	bool memif_server;                     /* memif: whether this side creates the socket */
	uint8_t mac[6];                        /* all zero: the port's own */
	uint32_t ipv4;                         /* the node's data address, host byte order */
	uint8_t ipv6[NODE_ADDRESS_IP_SIZE];    /* socket: unless all zero, 'ipv4' is its alias */
	uint8_t ipv4_prefix;                   /* bits of the on-link prefix */
	uint32_t gateway_ipv4; /* 0 = none: off-link peers are answered by their frame's MAC */
	uint32_t host_ipv4;    /* tap: address godwitd gives the kernel's side, 0 = none */
	uint16_t vlan;         /* 0 = frames have no tag */
	uint16_t mtu;          /* bytes of IP packet, 0 = the device's */
	uint16_t mtu_max;      /* socket: the device's counts up to this; 0 = any */
	/* Sockets give the kernel one datagram in each message. */
	bool sends_singly;
	uint16_t ring_size; /* descriptors per queue, 0 = default */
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
