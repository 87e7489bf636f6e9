/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the control plane watch the data port's link and queues, and announce its address. */
#ifndef DATAPLANE_DATAPLANE_PORT_H
#define DATAPLANE_DATAPLANE_PORT_H

#include "dataplane/dataplane.h"
#include "dataplane/net/host/port_link.h"

/* Reads the state of the link, perhaps by a system call. Any thread may ask. */
void dataplane_link(const struct dataplane *dataplane, struct dataplane_link *link);

/* What a node says to its network about its own address. */
enum dataplane_arp {
	DATAPLANE_ARP_NOTHING,
	/* The node asks whether another host has its address. */
	DATAPLANE_ARP_QUESTION,
	/* The node announces that it has the address. */
	DATAPLANE_ARP_ANNOUNCEMENT,
};

/* Has a worker send the ARP packet, unless there is no buffer. The control thread calls it. */
void dataplane_send_arp(struct dataplane *dataplane, enum dataplane_arp what);

/* These are the results of testing the port's queues. Each time the link comes up they are tested
 * by PINGs to other nodes (port_probe.h), ARP packets (port_trial.h) and clients' traffic.
 */
enum dataplane_queues {
	/* No fault is known. */
	DATAPLANE_QUEUES_FINE,
	/* Some queues transmit nothing. From now on the others do it for them. */
	DATAPLANE_QUEUES_DEAD,
	/* Packets come by other queues than that of their worker, and are passed on. */
	DATAPLANE_QUEUES_MIXED,
	/* The card has changed or given up its method of steering packets to queues. */
	DATAPLANE_QUEUES_STEERED_ANEW,
	/* Some queues lose what they receive. The port needs a restart, and will have fewer. */
	DATAPLANE_QUEUES_LOST,
	/* Packets to some UDP ports do not arrive, however many queues there are. */
	DATAPLANE_QUEUES_CUT,
};

/* Continues the test of the port's queues, and returns a fault once each time it appears. The
 * control thread calls it a few times a second, with the result of dataplane_link().
 */
enum dataplane_queues dataplane_try_queues(struct dataplane *dataplane,
					   const struct dataplane_link *link);

/* Returns 1 if the port's thread has set the card up again since the last call, -errno with one
 * line in 'error' while its attempts fail, and otherwise 0. The control thread calls it.
 */
int dataplane_port_restarted(struct dataplane *dataplane, char *error, size_t error_size);

#endif
