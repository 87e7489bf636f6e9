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

/* The longest nap: a sleep while there is work to come back to, or while frames may come
 * unannounced.
 */
#define CORE_NAP_NS_MAX 500000u

/* Whether frames, clients and the bell all end a sleep at once. */
bool worker_sleep_is_woken(const struct core *core);

/* Whether guest.wait() does all the waiting, and so has to watch the core's bell and
 * worker_sleep_port_fd() too.
 */
bool worker_sleep_is_in_guest(const struct core *core);

/* Returns a descriptor that is readable when the core's queue has frames, or -1. */
int worker_sleep_port_fd(const struct core *core);

/* Notes the clients and frames that have come, without a sleep. A core that sleeps in its guest
 * learns of them only by this and by worker_sleep(), and makes a turn after each call of either.
 */
void worker_sleep_look(struct core *core);

/* Sleeps 'ns' at most (less than a second), offline for RCU, and not at all if the bell was rung.
 * By the core's thread, between two turns. Returns whether the port has ended it, which it can only
 * with 'watches_port'.
 */
bool worker_sleep(struct core *core, uint32_t ns, bool watches_port);

#endif
