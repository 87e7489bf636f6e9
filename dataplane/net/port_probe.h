/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether what is sent to each worker's UDP port comes by the queue of that worker. */
#ifndef DATAPLANE_NET_PORT_PROBE_H
#define DATAPLANE_NET_PORT_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/limits.h"

/* A card does not receive what it sends, so another node has to answer. A probe is a PING from a
 * worker's UDP port: the PONG, which nodes of all releases answer, comes back to that port. Probes
 * of one round go to the same port of the same node, one of them always from port 0:
 *
 *      comes back by the queue of its worker ---> the port is done
 *      comes back by another queue -------------> the port is done, and workers have to pass
 *                                                 packets on
 *      does not come back, but port 0's does ---> again; lost after PORT_PROBE_ROUNDS_LOST such
 *                                                 rounds
 *      port 0's does not come back, either -----> nobody answers there: the next round goes to
 *                                                 somebody else
 *
 * A card that spreads packets by a hash may find the right queue by chance. So each port is probed
 * PORT_PROBE_PASSES times, from different senders where there are any.
 *
 * Thread safety: one thread, but for port_probe_came().
 */
struct port_probe {
	/* This many UDP ports are probed, one for each worker. */
	uint16_t ports;
	/* The card has this many queues. Packets for further ports may arrive on any of them. */
	uint16_t queues;
	/* This numbers the present round of PINGs. It keeps growing when the probing starts again.
	 */
	uint32_t round;
	/* The present pass over all UDP ports began with this round of PINGs. */
	uint32_t first;
	/* This selects the receiver of the probes. It is incremented to choose another one. */
	uint32_t target;
	/* All UDP ports have been probed this many times. */
	uint16_t passes;
	/* This many UDP ports have got a reply to their PING in the present pass over all ports. */
	uint16_t done;
	bool is_done[WORKER_COUNT_MAX];
	/* Each UDP port has lost this many PINGs in the present pass over all ports. */
	uint16_t rounds_lost[WORKER_COUNT_MAX];
	/* These were the workers' loop counts at the last port_probe_look(). */
	uint64_t turns[WORKER_COUNT_MAX];
	bool is_mixed;
	/* With PORT_PROBE_LOST, this is the index of the port that receives nothing. */
	uint16_t lost_port;
	uint8_t verdict;
};

#define PORT_PROBE_PASSES 3u
#define PORT_PROBE_ROUNDS_LOST 20u

enum [[nodiscard]] port_probe_verdict {
	/* The caller must send the probes that port_probe_wants() names, and look again. */
	PORT_PROBE_GOES_ON,
	/* Each worker that has a queue gets its packets there. */
	PORT_PROBE_RIGHT,
	/* Packets come by other queues than that of their worker. */
	PORT_PROBE_MIXED,
	/* What is sent to port number 'lost_port' does not arrive. */
	PORT_PROBE_LOST,
};

/* This holds each worker's last answered probe, and the count of its loop's turns. */
struct port_probe_counts {
	/* Each entry is twice the round number of the worker's last answered PING, plus 1 if the
	 * reply came by another worker's queue.
	 */
	uint32_t came[WORKER_COUNT_MAX];
	/* These count each worker's loop turns. A stalled worker's probe does not count as lost. */
	uint64_t turns[WORKER_COUNT_MAX];
};

/* Begins to test whether packets for each of 'ports' UDP ports arrive on the right queue. */
void port_probe_start(struct port_probe *probe, uint16_t ports, uint16_t queues);

/* Judges the replies to the present round of PINGs, and begins the next. Returns PORT_PROBE_GOES_ON
 * until there is a verdict, and that verdict from then on.
 */
enum port_probe_verdict port_probe_look(struct port_probe *probe,
					const struct port_probe_counts *counts);

/* Returns whether the UDP port with index 'port' must send a PING in the present round. */
bool port_probe_wants(const struct port_probe *probe, uint16_t port);

/* Returns how many queues to keep after PORT_PROBE_LOST: those before the suspect one. Returns 0 if
 * the card has only one queue, so that fewer cannot help.
 */
uint16_t port_probe_fewer_queues(const struct port_probe *probe);

/* Judges the steering from clients' requests, for a node with no peer to probe. 'passed_on' counts
 * those that arrived on another worker's queue.
 */
enum port_probe_verdict port_probe_judge_clients(uint64_t requests, uint64_t passed_on);

/* ---- on the wire ---- */

/* The sequence number of a probe is that of its round with this bit, which no other PING of a node
 * has.
 */
#define PORT_PROBE_MARK UINT32_C(0x80000000)

/* Records atomically in '*came' that a probe has returned. The worker of the probed port calls it.
 */
static inline void port_probe_came(uint32_t *came, uint32_t sequence, bool by_another_queue)
{
	__atomic_store_n(came, sequence << 1 | by_another_queue, __ATOMIC_RELAXED);
}

#endif
