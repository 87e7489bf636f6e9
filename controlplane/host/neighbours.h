/* SPDX-License-Identifier: BSD-3-Clause */
/* Where other members of a node's cluster may listen, by what the kernel knows: hosts that this one has talked to on the bus' network, and
 * nodes on this machine. Members call only the nodes that they remember, at the last address that they know. A founder that they have
 * forgotten, or whose address has changed, asks these hosts so that it does not create a second cluster.
 */
#ifndef CONTROLPLANE_HOST_NEIGHBOURS_H
#define CONTROLPLANE_HOST_NEIGHBOURS_H

#include <stdint.h>
#include <stdio.h>

#include "controlplane/membership/node.h"

#define NEIGHBOUR_COUNT_MAX 64u

struct neighbours {
	uint32_t count;
	struct node_address addresses[NEIGHBOUR_COUNT_MAX];
};

/* Of the node whose bus listens at that address, host byte order; 0 = at all of this host's. What cannot be read is left out. */
void neighbours_find(struct neighbours *neighbours, uint32_t ipv4, uint16_t port);

/* --- Its parts --- */

/* Adds the hosts of 'arp' (/proc/net/arp) that are in the network, with that port. */
void neighbours_read_arp(struct neighbours *neighbours, FILE *arp, uint32_t network, uint32_t mask,
			 uint16_t port);

/* Adds the addresses of 'udp' (/proc/net/udp) whose sockets are among 'inodes'; one that listens everywhere as 'ipv4'. */
void neighbours_read_udp(struct neighbours *neighbours, FILE *udp, const uint64_t *inodes,
			 uint32_t inode_count, uint32_t ipv4);

#endif
