/* SPDX-License-Identifier: BSD-3-Clause */
/* How the proxy sends large values: within the window of their owner, and under tokens of their own. */
#ifndef DATAPLANE_PROXY_PROXY_PACE_H
#define DATAPLANE_PROXY_PROXY_PACE_H

#include "dataplane/proxy/proxy_datagram.h"

/* A datagram whose request and expected reply have no more bytes together needs no window. */
#define PACE_LIGHT_SIZE 1024u

/* Returns the window of the key's owner, in which 'claim' is now granted or waits. */
struct proxy_window *proxy_claim(struct proxy *proxy, const struct wire_request_op *op,
				 struct proxy_claim *claim);
/* Sends a datagram of more than PACE_LIGHT_SIZE bytes for the first time, as soon as its window has room. */
void proxy_pace(struct proxy *proxy, struct proxy_datagram *datagram);
/* Lets the claims go on that have waited and now find room. */
void proxy_grant(struct proxy *proxy);
/* A datagram with a window has got a reply. */
void proxy_note_reply(const struct proxy *proxy, struct proxy_datagram *datagram);

/* The datagram is answered or given up. */
static inline void proxy_leave_window(struct proxy_datagram *datagram)
{
	if (datagram->window)
		proxy_window_release(datagram->window, &datagram->claim);
}

#endif
