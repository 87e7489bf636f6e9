/* SPDX-License-Identifier: BSD-3-Clause */
/* Gets the value of a GET that was answered TOO_LARGE: from this node's memory, or else in parts from its owner. */
#ifndef DATAPLANE_RESP_RESP_FETCH_H
#define DATAPLANE_RESP_RESP_FETCH_H

#include "dataplane/resp/resp_state.h"

/* Entries that want the same version of a key share one transfer. A value that finds no memory goes to a step when its entry is the first
 * one, because steps can wait for memory.
 */

/* Whether the entry is such a GET, and is not done. */
static inline bool resp_fetch_is_wanted(const struct resp_entry *entry)
{
	return entry->front.is_large && !entry->is_done && entry->calls->action.verb == RESP_GET;
}

/* Goes on with such an entry that is its session's first. It may tell the reply, or its beginning, straight from this node's items. */
void resp_fetch_first(struct resp_entry *entry, struct front_output *output);
/* Begins to fetch the values behind the session's first entry, as far as front_large_admit() allows. */
void resp_fetch_ahead(const struct front_session *front);
/* For an entry with 'is_large' that is removed. */
void resp_fetch_forget(struct resp_entry *entry);

#endif
