/* SPDX-License-Identifier: BSD-3-Clause */
/* What a core does with its CPU between two turns: poll on, offer it to other threads, or sleep. */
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

/* Thread safety: the core's own. */
struct worker_idle {
	uint32_t turns;        /* without anything to do, in a row */
	uint32_t spell;        /* grows with each short wait for work, and halves with a long one */
	uint32_t unlooked;     /* turns since the last sleep or worker_sleep_look() */
	bool is_woken_by_port; /* and no frame has come since */
	uint64_t busy_turns;   /* with packets, as counted after the turn before */
	uint64_t round_ticks;  /* MOVE_ROUND_NS */
	uint64_t
		offer_at_tsc; /* when it next offers its CPU to other threads, although it has work */
	uint64_t poll_ticks;
	uint64_t poll_until_tsc; /* the present wait for work is short until then */
	uint64_t asked_ms;       /* by the core's clock, as the next one */
	uint64_t moving_until_ms;
	uint64_t asked;          /* requests, as counted before the last rest */
	uint64_t asked_at_pause; /* requests, as counted when the core last ran out of work */
	uint64_t gather_at_tsc;  /* from then on it may let requests gather */
	uint64_t copies_told;    /* to the housekeeper */
	struct shard_rest shard;
};

/* Called by the core's thread, whose scheduling it sets up. */
void worker_idle_init(struct worker_idle *idle, const struct core *core);

/* After each turn. The core holds nothing that it found under RCU. */
void worker_idle_after_turn(struct worker_idle *idle, struct core *core, bool has_worked);

#endif
