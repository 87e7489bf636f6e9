/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the large value of a GET, from this node's memory or in parts from its owner. The reply
 * has all bytes of one version.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_FETCH_H
#define DATAPLANE_RESP_RESP_FETCH_H

#include "dataplane/resp/resp_state.h"

/* Reply slots that want the same version of a large value share one transfer. Only a session's
 * first slot waits for memory. If the value has meanwhile outgrown that memory, an update reads it
 * instead.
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
/* Begins to fetch the large values of the session's later GETs, as far as front_large_admit()
 * allows.
 */
void resp_fetch_ahead(const struct front_session *front);
/* Returns the bytes allocated for the value that the slot fetches. The slot must have 'is_large'.
 */
uint32_t resp_fetch_size(const struct resp_slot *slot);
/* Ends the GET of a client that has left, for which resp_fetch_is_wanted() holds. It cancels a
 * running fetch unless other slots share it. A slot that waits for a fetch or an update is done
 * only when that has let it go.
 */
void resp_fetch_give_up(struct resp_slot *slot);
/* Frees the slot's fetch of a large value, if it has one. The slot must have 'is_large'. */
void resp_fetch_forget(struct resp_slot *slot);

#endif
