/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's place in its network as the control plane sees it: its link, and its address. */
#ifndef DATAPLANE_DATAPLANE_PORT_H
#define DATAPLANE_DATAPLANE_PORT_H

#include "dataplane/dataplane.h"
#include "dataplane/net/port_link.h"

/* Any thread; asks the kernel. */
void dataplane_link(const struct dataplane *dataplane, struct dataplane_link *link);

/* What a node says to its network about its own address. */
enum dataplane_arp {
	DATAPLANE_ARP_NOTHING,
	DATAPLANE_ARP_QUESTION,     /* does anybody else have it? */
	DATAPLANE_ARP_ANNOUNCEMENT, /* it is here */
};

/* The control thread, while workers run. Nothing is sent when there is no buffer. */
void dataplane_send_arp(struct dataplane *dataplane, enum dataplane_arp what);

/* Whether the port's queues do what its driver says: found out each time its link comes up, by probes that other nodes of the cluster answer
 * (port_probe.h) and ARP packets (port_trial.h), and from what clients send.
 */
enum dataplane_queues {
	DATAPLANE_QUEUES_FINE, /* as far as is known */
	DATAPLANE_QUEUES_DEAD, /* some transmit nothing: from now on the others do it for them */
	DATAPLANE_QUEUES_MIXED, /* packets come by other queues than that of their worker, and are passed on */
	DATAPLANE_QUEUES_STEERED_ANEW, /* the card has another way of steering now, or none */
	DATAPLANE_QUEUES_LOST, /* some lose what they receive: the port needs a restart, and will have fewer */
	DATAPLANE_QUEUES_CUT, /* packets to some UDP ports do not arrive, however many queues there are */
};

/* The control thread calls it a few times a second, with what dataplane_link() found. Tells of each trouble once for each time it appears. */
enum dataplane_queues dataplane_try_queues(struct dataplane *dataplane,
					   const struct dataplane_link *link);

/* Returns 1 if the port's thread has set the card up again since the last call, -errno with one line in 'error' while its attempts fail,
 * and otherwise 0. The control thread calls it.
 */
int dataplane_port_restarted(struct dataplane *dataplane, char *error, size_t error_size);

#endif
