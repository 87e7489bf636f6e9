/* SPDX-License-Identifier: BSD-3-Clause */
/* Divides a node's network link among its pipes, by one window and by the operator's total rate.
 *
 * TCP lets each connection fill the queue at the switch's port to this node, and requests wait
 * behind that queue. So all pipes to this node share one window:
 *
 *      window = rate * (round trip + LINK_SLACK_US) + LINK_QUEUE_SIZE + headroom
 *
 * The rate is the highest at which copies have lately arrived, and the round trip is the shortest
 * one to the pipe's source. Their product is on the wire, and only the rest can wait in a queue.
 * That rest also lets the rate rise until the link is full. A long path needs headroom for that,
 * because new pipes take many round trips to use their part: see find_headroom(). For example,
 * 1 Gbit/s and 2 ms give a window of 312 + 48 + 180 KB, of which 250 KB are on the wire.
 *
 * The window is divided evenly among the pipes that have received bytes in this round or the one
 * before, so a pipe that idles or stalls takes nothing from the others.
 *
 * Busy CPUs lengthen most round trips too, and the window would then cost speed although the link
 * has room. But a full link lengthens all of them. So a new pipe that has seen a short round trip
 * gets several times its part for a while: see has_found_room(). If that fills the queue, the next
 * pipes see the queue, and get only their parts.
 *
 * Thread safety: any thread may call these functions, but only one at a time with the same flow.
 */
#ifndef CONTROLPLANE_MIGRATION_LINK_SHARE_H
#define CONTROLPLANE_MIGRATION_LINK_SHARE_H

#include <pthread.h>
#include <stddef.h>

#include "controlplane/util/token_bucket.h"

/* Copies may queue so many bytes on any link. */
#define LINK_QUEUE_SIZE 48000u
/* They may also queue for this time, because small windows cost CPU time on a fast link. */
#define LINK_SLACK_US 500u
/* A long path gets at least so many bytes of headroom, whatever its rate. */
#define LINK_HEADROOM_SIZE 180000u
/* A pipe that has found room on the link gets so many times its part, until it has this age. */
#define LINK_ROOM_FACTOR 4u
#define LINK_YOUNG_MS 100u
/* The round trips of so many sources are remembered. */
#define LINK_SOURCE_COUNT_MAX 128u

enum link_direction { LINK_IN, LINK_OUT, LINK_DIRECTION_COUNT };

struct link_source {
	uint64_t node;
	uint32_t round_trip_us;
};

/* This is all zero at the start, and its fields are private. */
struct link_share {
	pthread_mutex_t lock;
	struct token_bucket rates[LINK_DIRECTION_COUNT];

	/* A round measures the rate. It has begun at this time, and has brought so many bytes. */
	uint64_t round;
	uint64_t round_began_ms;
	uint64_t round_bytes;
	uint64_t arrived_ms;
	uint64_t peak_bytes_per_ms;
	/* So many flows have last received bytes in this round, and in the one before. */
	uint32_t flows_now;
	uint32_t flows_before;
	uint32_t source_count;
	struct link_source sources[LINK_SOURCE_COUNT_MAX];
};

/* One pipe's part of the link. The owner fills in the first field, and the rest is zero. */
struct link_flow {
	uint64_t node;
	/* The flow has last received bytes in this round. It is 0 if it never has. */
	uint64_t round;
	uint64_t began_ms; /* It has received its first bytes then. */
	/* The flow has booked so many bytes of the total rate, and may move them from that time. */
	size_t booked;
	uint64_t due_ms;
};

/* Notes that the flow has received 'size' bytes, and returns its part of the window in bytes.
 * 'round_trip_us' is the shortest round trip that its own connection has seen.
 */
uint32_t link_share_receive(struct link_share *link, struct link_flow *flow, uint64_t size,
			    uint32_t round_trip_us, uint64_t now_ms);
/* Gives the part of a flow that ends to the others. */
void link_share_leave(struct link_share *link, const struct link_flow *flow);

/* Returns how many of 'size' bytes the flow may move now, if all flows of that direction together
 * may move 'bytes_per_s'. If none, it should ask again at 'due_ms'. The caller subtracts what it
 * has moved from 'booked'. Flows are served in the order in which they ask, so none starves.
 */
size_t link_share_book(struct link_share *link, struct link_flow *flow,
		       enum link_direction direction, uint64_t bytes_per_s, size_t size,
		       uint64_t now_ms);

#endif
