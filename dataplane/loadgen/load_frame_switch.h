/* SPDX-License-Identifier: BSD-3-Clause */
/* The network between nodes whose memif links all end at the generator: a learning Ethernet switch
 * that can delay and lose frames.
 */
#ifndef DATAPLANE_LOADGEN_LOAD_FRAME_SWITCH_H
#define DATAPLANE_LOADGEN_LOAD_FRAME_SWITCH_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/loadgen/rng.h"

#define FRAME_SWITCH_PORTS_MAX 8u

/* Frames that may be on their way at a time: 2 ms at four million a second. */
#define FRAME_SWITCH_FRAMES_MAX 8192u

struct frame_switch_options {
	uint16_t port_count;
	uint8_t own_mac[6];   /* the generator's, on every port */
	uint64_t delay_ticks; /* one way */
	double loss_share;    /* 0..1 */
	uint64_t seed;
	/* Takes the frame, or returns false when the link has no room for it now. */
	bool (*transmit)(void *context, uint16_t port, struct rte_mbuf *mbuf);
	void *context;
};

/* Of frames from one node to another. */
struct frame_switch_counters {
	uint64_t passed;
	uint64_t lost;    /* on purpose */
	uint64_t dropped; /* for lack of room */
};

/* The frames for one port, oldest first. */
struct frame_switch_line {
	uint32_t head; /* counts all ever put in; index modulo FRAME_SWITCH_FRAMES_MAX */
	uint32_t tail; /* counts all ever taken */
	struct {
		struct rte_mbuf *mbuf;
		uint64_t due; /* ticks */
	} frames[FRAME_SWITCH_FRAMES_MAX];
};

/* Each port leads to one node.
 *
 * Thread safety: one thread at a time.
 */
struct frame_switch {
	struct frame_switch_options options;
	struct frame_switch_counters counters;
	struct rng rng;
	uint32_t waiting;                        /* frames in all lines */
	uint8_t macs[FRAME_SWITCH_PORTS_MAX][6]; /* by port: the last sender; zeros = none yet */
	struct frame_switch_line lines[];        /* by port */
};

/* NULL when there is no memory. */
struct frame_switch *frame_switch_create(const struct frame_switch_options *options);

/* Frees the frames that are on their way. Accepts NULL. */
void frame_switch_destroy(struct frame_switch *network);

/* Takes 'count' frames that came in by 'port' at 'now' (ticks). Those for the generator, broadcasts
 * included, stay the caller's: they are moved to the front of 'mbufs', and their number is returned.
 */
uint16_t frame_switch_take(struct frame_switch *network, uint16_t port, struct rte_mbuf **mbufs,
			   uint16_t count, uint64_t now);

/* Transmits the frames whose time has come. A full link holds up only its own. */
void frame_switch_deliver(struct frame_switch *network, uint64_t now);

#endif
