/* SPDX-License-Identifier: BSD-3-Clause */
/* Gets the value of a GET that was answered IN_PARTS: from this node's memory, or else in parts from its owner. */
#ifndef DATAPLANE_RESP_RESP_FETCH_H
#define DATAPLANE_RESP_RESP_FETCH_H

#include "dataplane/resp/resp_state.h"

/* Reply slots that want the same version of a key share one transfer. Only a session's first slot waits for memory. If its
 * value has outgrown that memory meanwhile, it goes to an update.
 */

/* Whether the reply slot is such a GET, and is not done. */
static inline bool resp_fetch_is_wanted(const struct resp_slot *slot)
{
	return slot->front.is_large && !slot->is_done && slot->tasks->action.verb == RESP_GET;
}

/* Goes on with such a reply slot that is its session's first. It may tell the reply, or its beginning, straight from this node's items. */
void resp_fetch_first(struct resp_slot *slot, struct front_output *output);
/* Begins to fetch the values behind the session's first slot, as far as front_large_admit() allows. */
void resp_fetch_ahead(const struct front_session *front);
/* The next three are for reply slots with 'is_large'. */
uint32_t resp_fetch_size(const struct resp_slot *slot);
/* The reply slot's client has left, so its transfer ends unless others share it. */
void resp_fetch_give_up(struct resp_slot *slot);
/* The reply slot is removed. */
void resp_fetch_forget(struct resp_slot *slot);

#endif
