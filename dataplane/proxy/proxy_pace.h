/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds datagrams with large values back until the congestion window of their owner has space.
 * Small operations never wait for a window.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_PACE_H
#define DATAPLANE_PROXY_PROXY_PACE_H

#include "dataplane/proxy/proxy_datagram.h"

/* A datagram bypasses the window if it and its expected reply have at most so many bytes together.
 */
#define PACE_LIGHT_SIZE 1024u

/* Asks for space in the congestion window of the key's owner, and returns that window. 'claim' is
 * then granted or waits.
 */
struct proxy_window *proxy_claim(struct proxy *proxy, const struct wire_request_op *op,
				 struct proxy_claim *claim);
/* Sends a datagram of more than PACE_LIGHT_SIZE bytes for the first time, as soon as its window has
 * room.
 */
void proxy_pace(struct proxy *proxy, struct proxy_datagram *datagram);
/* Starts the waiting datagrams and transfers whose congestion windows have space now. */
void proxy_grant(struct proxy *proxy);
/* Adjusts the datagram's window by the reply that has come. */
void proxy_note_reply(const struct proxy *proxy, struct proxy_datagram *datagram);

/* Gives the window its bytes back, when the datagram is answered or given up. */
static inline void proxy_leave_window(struct proxy_datagram *datagram)
{
	if (datagram->window)
		proxy_window_release(datagram->window, &datagram->claim);
}

#endif
