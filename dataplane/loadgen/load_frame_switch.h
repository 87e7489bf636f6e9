/* SPDX-License-Identifier: BSD-3-Clause */
/* Simulates the network between nodes whose memif links all end at the generator: a learning
 * Ethernet switch that can delay and lose frames.
 */
#ifndef DATAPLANE_LOADGEN_LOAD_FRAME_SWITCH_H
#define DATAPLANE_LOADGEN_LOAD_FRAME_SWITCH_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/loadgen/rng.h"

#define FRAME_SWITCH_PORTS_MAX 8u

/* This many frames may wait at a time, which covers 2 ms at four million a second. */
#define FRAME_SWITCH_FRAMES_MAX 8192u

struct frame_switch_options {
	uint16_t port_count;
	/* The load generator has this MAC address on every port of the switch. */
	uint8_t own_mac[6];
	/* Each frame is delayed by this time. */
	uint64_t delay_ticks;
	/* This share of the frames, from 0 to 1, is lost at random. */
	double loss_share;
	uint64_t seed;
	/* Sends the frame on 'port' and takes it over. Returns false if the link has no room now.
	 */
	bool (*transmit)(void *context, uint16_t port, struct rte_mbuf *mbuf);
	void *context;
};

/* These count the frames from one node to another. */
struct frame_switch_counters {
	uint64_t passed;
	/* These frames were discarded to simulate loss. */
	uint64_t lost;
	/* These frames found no room in the queues, or no buffer. */
	uint64_t dropped;
};

/* This ring holds the frames for one port, oldest first. */
struct frame_switch_line {
	/* This counts all frames ever added to the ring. Modulo its size, it is the next index to
	 * write.
	 */
	uint32_t head;
	/* This counts all frames ever removed from the ring. */
	uint32_t tail;
	struct {
		struct rte_mbuf *mbuf;
		/* The frame may leave at this tick. */
		uint64_t due;
	} frames[FRAME_SWITCH_FRAMES_MAX];
};

/* This is a simulated Ethernet switch with one node on each port. One thread at a time uses it. */
struct frame_switch {
	struct frame_switch_options options;
	struct frame_switch_counters counters;
	struct rng rng;
	/* This many frames wait for all ports together. */
	uint32_t waiting;
	/* Each port's last frame came from this address, which is zero before the first. */
	uint8_t macs[FRAME_SWITCH_PORTS_MAX][6];
	/* Each port has one queue of frames that wait to leave by it. */
	struct frame_switch_line lines[];
};

/* Creates a switch, or returns NULL if there is no memory. */
struct frame_switch *frame_switch_create(const struct frame_switch_options *options);

/* Frees the switch and its queued frames. Accepts NULL. */
void frame_switch_destroy(struct frame_switch *network);

/* Takes 'count' frames that came in by 'port' at 'now' (ticks). Those for the generator, broadcasts
 * included, stay the caller's: they are moved to the front of 'mbufs', and their number is
 * returned.
 */
uint16_t frame_switch_take(struct frame_switch *network, uint16_t port, struct rte_mbuf **mbufs,
			   uint16_t count, uint64_t now);

/* Transmits the frames that are due at tick 'now'. A full link delays no other link's frames. */
void frame_switch_deliver(struct frame_switch *network, uint64_t now);

#endif
