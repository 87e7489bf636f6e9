/* SPDX-License-Identifier: BSD-3-Clause */
/* What a core does with its CPU between two turns: poll on, offer it to other threads, or sleep. */
#ifndef DATAPLANE_WORKER_CORE_IDLE_H
#define DATAPLANE_WORKER_CORE_IDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_state.h"

/* The longest sleep: the control plane wakes nobody. */
#define CORE_SLEEP_NS_MAX 500000u

/* Thread safety: the core's own. */
struct core_idle {
	uint32_t turns;           /* without anything to do, in a row */
	uint64_t busy_turns;      /* with packets, as counted after the turn before */
	uint64_t offer_ticks;     /* between two offers of the CPU while there is work */
	uint64_t offer_at_tsc;    /* the next one */
	uint64_t moving_until_ms; /* by the core's clock */
};

/* Called by the core's thread, whose scheduling it sets up. */
void core_idle_init(struct core_idle *idle, const struct core *core);

/* After each turn, in a quiescent state. */
void core_idle_after_turn(struct core_idle *idle, struct core *core, bool has_worked);

/* Whether whatever comes ends a sleep at once, so that the core may sleep as soon as it has nothing to do. */
bool core_is_woken(const struct core *core);

#endif
