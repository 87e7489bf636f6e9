/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches the node's place in its network: tells when the link goes and comes back, and makes the node's address known. */
#ifndef CONTROLPLANE_HEALTH_PORT_WATCH_H
#define CONTROLPLANE_HEALTH_PORT_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/log.h"
#include "dataplane/dataplane_port.h"

/* The caller calls port_watch_look() at this interval. */
#define PORT_WATCH_INTERVAL_MS 200u

/* A link may take this long to come up after the start, before a warning is logged. */
#define PORT_WATCH_START_MS 5000u

/* While another machine, the rival, uses this node's address, the node asks at this interval whether it still does. */
#define PORT_WATCH_RIVAL_ASK_MS 5000u
/* The rival counts as gone when it has not been heard for this long. */
#define PORT_WATCH_RIVAL_GONE_MS 16000u

/* At the start, and each time the link comes back, the node makes its address known:
 *
 *	ask twice who has it -> nobody answers -> announce it three times, a second apart
 *	                     -> somebody does  -> warn; ask until nobody answers any more -> announce
 *
 * Whoever hears an announcement forgets the station that had the address before, so that clients reach a node that took over
 * from another machine at once.
 *
 * Thread safety: control thread only.
 */
struct port_watch {
	const struct log *log;
	enum port_kind kind;
	/* Other machines may be on the link, so the node makes its address known. */
	bool has_network;
	uint64_t started_ms;
	enum port_link told; /* The log has last reported this state of the link. */
	/* The last look found this state. A state is logged only when two looks in a row find it. */
	enum port_link seen;
	bool is_up;    /* The link was up at the last look. */
	bool was_up;   /* The link has been up at some look. */
	bool is_small; /* The interface has a smaller MTU than at the start. */
	bool told_room;
	bool told_lost_bypass;
	/* This many ARP packets of the sequence above were sent. The next one is due at 'say_ms'. */
	uint32_t said;
	uint64_t say_ms;
	uint64_t
		/* Another machine with this node's address was last heard at this time. It is 0 if there is none. */
		rival_ms;
	/* This is the last value of dataplane_link.rival_heard_ms. A change means that the rival was heard again. */
	uint64_t rival_heard_ms;
};

/* Initializes the watch. For a tap device, 'host_ipv4' is the address of the kernel's side, or 0 if that has none, as in a bridge. */
void port_watch_init(struct port_watch *watch, enum port_kind kind, uint32_t host_ipv4,
		     const struct log *log);

/* Logs what has changed since the last call, and returns which ARP packet the caller should send now, if any. */
enum dataplane_arp port_watch_look(struct port_watch *watch, const struct dataplane_link *link);

#endif
