/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the destination of each request, and packs requests into datagrams. Nothing is sent
 * before proxy_send().
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_ASK_H
#define DATAPLANE_PROXY_PROXY_ASK_H

#include "dataplane/proxy/proxy_datagram.h"

/* Moves 'filling[index]' to the datagrams that are ready to be sent. */
void proxy_close_datagram(struct proxy *proxy, uint32_t index);

/* Gives a datagram that was never sent the newest sequence. The caller then sets its token. */
void proxy_renumber(struct proxy *proxy, struct proxy_datagram *datagram);
/* Adds the operation of a request to the datagram. */
void proxy_put_into(struct proxy *proxy, struct proxy_datagram *datagram,
		    struct proxy_request *request, const struct wire_request_op *op);

/* Returns an unsent datagram to 'destination' with space for the operation, or NULL if none is
 * free.
 */
struct proxy_datagram *proxy_datagram_for(struct proxy *proxy, uint32_t destination,
					  const struct wire_request_op *op);

/* Makes a request for 'op' in 'datagram', or in a continuation if that is full or closed. Returns
 * false if neither is possible, if the datagram does not go where the operation's first attempt
 * would, or if the partition is known not to answer.
 */
bool proxy_ask_behind(struct proxy *proxy, struct proxy_datagram *datagram, uint32_t partition,
		      struct proxy_request *request, const struct wire_request_op *op);

/* Schedules the request to be sent in a new datagram after 'delay_ms'. */
void proxy_ask_again(struct proxy *proxy, struct proxy_request *request, uint64_t delay_ms);

/* Returns the operation's enum destination, by the current routes. */
uint32_t proxy_destination(struct proxy *proxy, const struct wire_request_op *op);

/* Returns an empty datagram for 'op' alone, or NULL if none is free. A 'token' other than 0
 * replaces the proxy's as the sender's identity.
 */
struct proxy_datagram *proxy_open_alone(struct proxy *proxy, uint64_t token,
					const struct wire_request_op *op);

#endif
