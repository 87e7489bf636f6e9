/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a core polls on, yields its CPU or sleeps between two turns. A core's guest is
 * the TCP front that runs on its thread.
 */
#ifndef DATAPLANE_WORKER_WORKER_IDLE_H
#define DATAPLANE_WORKER_WORKER_IDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_state.h"
#include "storage/shard_rest.h"

/* A core that may sleep and has nothing to do:
 *
 *      polls on        for a moment, if work has often come that soon
 *      naps            while it has work to come back to, and always if its port cannot wake it
 *      rests           otherwise: until it is woken, or the next thing is due
 *
 * Who gives a core work other than through its port or its guest's sockets rings its bell.
 *
 * A worker that rests in its guest's sockets is calm until the next thing is due. If clients wake it
 * only to read whole items, directly or by datagrams, its turn skips replication and background
 * work, and it rests on. Any other packet ends the calm. So do a full burst, mail, the bell, new
 * routes, a request of the guest, a reply that waits for a replica, and an item's first use.
 */

/* A core sleeps at most this long, because the control thread checks once a second that it turns.
 */
#define CORE_REST_MS_MAX 500u

/* Holds what a core needs to choose between polling and sleeping. Only its own thread uses this. */
struct worker_idle {
	/* So many turns in a row had nothing to do. */
	uint32_t turns;
	/* This score grows by 1 when work comes within POLL_US, and halves otherwise. With a high
	 * score the core polls before it sleeps.
	 */
	uint32_t spell;
	/* This counts the turns since the core last slept or asked the kernel for socket events. */
	uint32_t unlooked;
	/* The port has ended the last sleep, and no frame has come since. */
	bool is_woken_by_port;
	/* This is the core's count of turns that found packets, as of the previous turn. */
	uint64_t busy_turns;
	/* Threads that share a CPU should each get it once in this many ticks (MOVE_ROUND_NS). */
	uint64_t round_ticks;
	/* At this time the worker next yields its CPU, even if it has background work. */
	uint64_t offer_at_tsc;
	uint64_t poll_ticks;
	/* An idle core that expects work soon polls until this time, instead of sleeping. */
	uint64_t poll_until_tsc;
	/* At this time, by its own clock, the core last noticed that new requests had come. */
	uint64_t asked_ms;
	uint64_t moving_until_ms;
	/* The core had counted this many requests when it last planned a long sleep. */
	uint64_t asked;
	/* This was the count of requests when the core last ran out of work. */
	uint64_t asked_at_pause;
	/* Before this time the core does not yield its CPU to let requests pile up. */
	uint64_t gather_at_tsc;
	/* This is the last result of replication_rest_mark(). A change wakes the housekeeping
	 * thread.
	 */
	uint64_t copies_told;
	struct shard_rest shard;
};

/* Initializes 'idle', and sets the timer slack and time slice of the caller, the core's thread. */
void worker_idle_init(struct worker_idle *idle, const struct core *core);

/* Polls on, yields the CPU or sleeps after a turn. The core must hold nothing that it found under
 * RCU.
 */
void worker_idle_after_turn(struct worker_idle *idle, struct core *core, bool has_worked);

#endif
