/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests that wait while a partition changes its owner, or while their key is reserved: few, and not for long. */
#ifndef DATAPLANE_WORKER_REQUEST_PARK_H
#define DATAPLANE_WORKER_REQUEST_PARK_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_state.h"

/* A parked request is nothing yet: not marked in a replay window, not looked up. It is dispatched anew when what it waits
 * for is decided: executed here, forwarded to the new owner, or refused; its copies likewise, and the replay windows tell
 * them from it.
 *
 * Thread safety: the core's own.
 */

/* Keeps 'mbuf' with its request until the cause is over. False: too many wait, or it has waited long
 * enough; it is to be answered RETRY.
 */
bool request_park(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view,
		  struct parked_cause cause);

/* A pass over the parked requests, in bursts. False: none has to be looked at now. */
bool request_park_begin_burst(struct core *core);
/* Takes out the next one that need wait no longer; NULL: the pass is at its end. If it is parked again, its time goes on. */
struct rte_mbuf *request_park_next(struct core *core, struct parked_cause *cause);
/* Returns whether the pass needs another burst. */
bool request_park_end_burst(struct core *core);

#endif
