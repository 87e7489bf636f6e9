/* SPDX-License-Identifier: BSD-3-Clause */
/* Where other members of a node's cluster may listen, by what the kernel knows: hosts that this one has talked to on the bus' network, and
 * nodes on this machine. Members call only the nodes that they remember, at the last address that they know. A founder that they have
 * forgotten, or whose address has changed, asks these hosts so that it does not create a second cluster.
 */
#ifndef CONTROLPLANE_DAEMON_HOST_NEIGHBOURS_H
#define CONTROLPLANE_DAEMON_HOST_NEIGHBOURS_H

#include <stdint.h>
#include <stdio.h>

#include "controlplane/membership/node.h"

#define NEIGHBOUR_COUNT_MAX 64u

struct neighbours {
	uint32_t count;
	struct node_address addresses[NEIGHBOUR_COUNT_MAX];
};

/* Of the node whose bus listens at that address, and advertises one of 'family'. What cannot be read is left out. On IPv6 it finds
 * only the nodes of this machine.
 */
void neighbours_find(struct neighbours *neighbours, struct node_address listen, int family);

/* --- Its parts --- */

/* Adds the hosts of 'arp' (/proc/net/arp) that are in the network, with that port. */
void neighbours_read_arp(struct neighbours *neighbours, FILE *arp, uint32_t network, uint32_t mask,
			 uint16_t port);

/* Adds the addresses of 'udp' (/proc/net/udp or udp6) that have the family of 'own' and sockets among 'inodes'; one that listens everywhere as 'own'. */
void neighbours_read_udp(struct neighbours *neighbours, FILE *udp, const uint64_t *inodes,
			 uint32_t inode_count, struct node_address own);

#endif
