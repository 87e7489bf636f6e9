/* SPDX-License-Identifier: BSD-3-Clause */
/* How the node's own client sends large values: within the window of their owner, and under tokens of their own. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_PACE_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_PACE_H

#include "dataplane/own_client/core_client_parcel.h"

/* A parcel whose request and expected reply have no more bytes together needs no window. */
#define PACE_LIGHT_SIZE 1024u

/* Returns the window of the key's owner, in which 'claim' is now granted or waits. */
struct core_window *core_client_claim(struct core_client *client, const struct wire_request_op *op,
				      struct core_claim *claim);
/* Sends a parcel of more than PACE_LIGHT_SIZE bytes for the first time, as soon as its window has room. */
void core_client_pace(struct core_client *client, struct core_parcel *parcel);
/* Lets the claims go on that have waited and now find room. */
void core_client_grant(struct core_client *client);
/* A parcel with a window has got a reply. */
void core_client_note_reply(const struct core_client *client, struct core_parcel *parcel);

/* The parcel is answered or given up. */
static inline void core_client_leave_window(struct core_parcel *parcel)
{
	if (parcel->window)
		core_window_release(parcel->window, &parcel->claim);
}

#endif
