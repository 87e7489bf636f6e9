/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the large value of a GET, from this node's memory or in parts from its owner. The reply
 * has all bytes of one version.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_FETCH_H
#define DATAPLANE_RESP_RESP_FETCH_H

#include "dataplane/resp/resp_state.h"

/* Reply slots that want the same version of a key share one transfer. Only a session's first slot
 * waits for memory. If its value has outgrown that memory meanwhile, it goes to an update.
 */

/* Whether the slot is a GET that still needs its large value. */
static inline bool resp_fetch_is_wanted(const struct resp_slot *slot)
{
	return slot->front.is_large && !slot->is_done && slot->tasks->action.verb == RESP_GET;
}

/* Continues the GET in a session's first slot. It may send the reply, or its beginning, straight
 * from this node's items.
 */
void resp_fetch_first(struct resp_slot *slot, struct front_output *output);
/* Begins to fetch the values behind the session's first slot, as far as front_large_admit() allows.
 */
void resp_fetch_ahead(const struct front_session *front);
/* Returns the memory that the slot's fetch holds. This and the next two need a slot with
 * 'is_large'.
 */
uint32_t resp_fetch_size(const struct resp_slot *slot);
/* The reply slot's client has left, so its transfer ends unless others share it. */
void resp_fetch_give_up(struct resp_slot *slot);
/* Frees the slot's fetch, if it has one. */
void resp_fetch_forget(struct resp_slot *slot);

#endif
