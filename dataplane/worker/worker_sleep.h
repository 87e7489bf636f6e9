/* SPDX-License-Identifier: BSD-3-Clause */
/* Puts a core to sleep until a frame, a TCP client, its bell or a time-out wakes it. The guest is
 * the TCP front on the core's thread.
 *
 * Thread safety: only the core's own thread runs this.
 */
#ifndef DATAPLANE_WORKER_WORKER_SLEEP_H
#define DATAPLANE_WORKER_WORKER_SLEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_state.h"

/* A core sleeps at most this long while it has pending work, or if frames cannot wake it. */
#define CORE_NAP_NS_MAX 500000u

/* Returns whether all new work wakes the core. That is false for a worker whose port cannot wake
 * it.
 */
bool worker_sleep_is_woken(const struct core *core);

/* Returns whether the core sleeps in its TCP front's guest.wait(), which then must also watch
 * core->bell and worker_sleep_port_fd().
 */
bool worker_sleep_is_in_guest(const struct core *core);

/* Returns a descriptor that is readable when the core's queue has frames, or -1. */
int worker_sleep_port_fd(const struct core *core);

/* Collects socket events without sleeping, if the core waits in its TCP front. Such a core learns
 * of events only here and in worker_sleep(), and makes a turn after each call of either.
 */
void worker_sleep_look(struct core *core);

/* Sleeps between two turns for at most 'ns' (below a second), offline for RCU, unless another
 * thread has already sent a wake-up. Returns whether the port ended the sleep, which needs
 * 'watches_port'.
 */
bool worker_sleep(struct core *core, uint32_t ns, bool watches_port);

#endif
