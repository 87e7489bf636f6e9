/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches the node's place in its network: tells when the link goes and comes back, and makes the node's address known. */
#ifndef CONTROLPLANE_HEALTH_PORT_WATCH_H
#define CONTROLPLANE_HEALTH_PORT_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/log.h"
#include "dataplane/dataplane_port.h"

/* How often port_watch_look() is called. */
#define PORT_WATCH_INTERVAL_MS 200u

/* A link may take so long to come up at the start. */
#define PORT_WATCH_START_MS 5000u

/* Another station that has the node's address is looked for so often, ... */
#define PORT_WATCH_RIVAL_ASK_MS 5000u
/* ... and gone when it was not heard for so long. */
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
	bool has_network; /* others than this host's kernel may be at the other end */
	uint64_t started_ms;
	enum port_link told; /* of the last log line */
	enum port_link seen; /* at the last look: what lasts no longer is not told */
	bool is_up;          /* at the last look ... */
	bool was_up;         /* ... and at any */
	bool is_small;       /* the interface takes less than at the start */
	bool told_room;
	bool told_lost_bypass;
	uint32_t said; /* ARP packets since the link came up, the last one before 'say_ms' */
	uint64_t say_ms;
	uint64_t
		rival_ms; /* when another station with the address was last heard; 0 = there is none */
	uint64_t rival_heard_ms; /* as the data plane told it */
};

/* 'host_ipv4': of a tap, the address of the kernel's side; 0 = none, as when it becomes part of a bridge. */
void port_watch_init(struct port_watch *watch, enum port_kind kind, uint32_t host_ipv4,
		     const struct log *log);

/* Logs what has changed. Returns what is to be sent now. */
enum dataplane_arp port_watch_look(struct port_watch *watch, const struct dataplane_link *link);

#endif
