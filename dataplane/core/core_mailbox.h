/* SPDX-License-Identifier: BSD-3-Clause */
/* How the worker cores of one node hand packets to one another. */
#ifndef DATAPLANE_CORE_CORE_MAILBOX_H
#define DATAPLANE_CORE_CORE_MAILBOX_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

/* A ring per ordered pair of workers, and per receiver one word with a bit for each sender that put something in, so that
 * a receiver of 64 workers looks at one cache line per turn instead of 63. No worker writes to itself: the ring from it to itself is
 * the control thread's.
 *
 * Thread safety: each pair's sender and receiver are one thread each. create and destroy are called while no worker runs.
 */
struct mailbox_grid;

/* Rings that hold at least 'capacity' packets each. 0 or -ENOMEM. */
int mailbox_grid_create(struct mailbox_grid **grid, uint32_t worker_count, uint32_t capacity);

/* Frees the packets that were not received. Accepts NULL. */
void mailbox_grid_destroy(struct mailbox_grid *grid);

/* Hands 'count' packets over in order; returns how many found room. The caller still owns the others. */
uint32_t mailbox_send(struct mailbox_grid *grid, uint32_t from, uint32_t to,
		      struct rte_mbuf **mbufs, uint32_t count);

/* Whether one more packet finds room. The sender. */
bool mailbox_has_room(struct mailbox_grid *grid, uint32_t from, uint32_t to);

/* The senders (a bit each) that sent since the last call; the receiver must then empty their rings. */
uint64_t mailbox_take_senders(struct mailbox_grid *grid, uint32_t to);

/* Takes up to 'count' packets of one sender, in order. */
uint32_t mailbox_receive(struct mailbox_grid *grid, uint32_t from, uint32_t to,
			 struct rte_mbuf **mbufs, uint32_t count);

/* One visit of a receiver to each of its senders. */
struct mailbox_round {
	uint64_t senders;   /* that are still to be visited, a bit each */
	uint64_t with_more; /* that were visited, and have packets left */
	uint32_t to;
	uint32_t burst_max; /* packets that are taken from one sender */
};

/* Goes on with the round: takes a burst from one sender after the other, each in order, and returns the number of packets. It stops before
 * a burst that does not fit into 'room', which is at least round->burst_max. So no sender gets less than another.
 */
uint32_t mailbox_gather(struct mailbox_grid *grid, struct mailbox_round *round,
			struct rte_mbuf **mbufs, uint32_t room);

/* Packets sent and not yet received, of all pairs. Any thread; a moment's truth. */
uint32_t mailbox_waiting(const struct mailbox_grid *grid);

#endif
