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
 * A worker that rests in its guest's sockets is calm until the next thing is due. If a client wakes
 * it only for direct reads, its turn skips replication and background work, and it rests on. A
 * packet, mail, the bell, new routes, a request of the guest and an item's first use end the calm.
 */

/* The longest rest. The control thread looks for a heartbeat once a second. */
#define CORE_REST_MS_MAX 500u

/* Thread safety: only the core's own thread uses this. */
struct worker_idle {
	/* So many turns in a row had nothing to do. */
	uint32_t turns;
	/* This score grows with each short wait for work, and halves with a long one. */
	uint32_t spell;
	/* This counts the turns since the last sleep or worker_sleep_look(). */
	uint32_t unlooked;
	/* The port has ended the last sleep, and no frame has come since. */
	bool is_woken_by_port;
	/* This was COUNT_BUSY_TURNS after the previous turn. */
	uint64_t busy_turns;
	/* This is MOVE_ROUND_NS in ticks. */
	uint64_t round_ticks;
	/* This is when it next offers its CPU to other threads, although it has work. */
	uint64_t offer_at_tsc;
	uint64_t poll_ticks;
	/* The present wait for work is short until then. */
	uint64_t poll_until_tsc;
	/* 'asked' last changed at this time, by the core's clock. */
	uint64_t asked_ms;
	uint64_t moving_until_ms;
	/* This was the count of requests before the last rest. */
	uint64_t asked;
	/* This was the count of requests when the core last ran out of work. */
	uint64_t asked_at_pause;
	/* From then on the core may yield its CPU to let requests gather. */
	uint64_t gather_at_tsc;
	/* This was replication_rest_mark() when the housekeeper was last told. */
	uint64_t copies_told;
	struct shard_rest shard;
};

/* Called by the core's thread, whose scheduling it sets up. */
void worker_idle_init(struct worker_idle *idle, const struct core *core);

/* Is called after each turn, and may sleep. The core must hold nothing that it found under RCU. */
void worker_idle_after_turn(struct worker_idle *idle, struct core *core, bool has_worked);

#endif
