/* SPDX-License-Identifier: BSD-3-Clause */
/* How the proxy puts requests into datagrams. */
#ifndef DATAPLANE_PROXY_PROXY_ASK_H
#define DATAPLANE_PROXY_PROXY_ASK_H

#include "dataplane/proxy/proxy_datagram.h"

/* Nothing more is put into the datagram at 'index' of those being filled. */
void proxy_close_datagram(struct proxy *proxy, uint32_t index);

/* Gives a datagram that was never sent the newest sequence. The caller then sets its token. */
void proxy_renumber(struct proxy *proxy, struct proxy_datagram *datagram);
/* Adds the operation of a request to the datagram. */
void proxy_put_into(struct proxy *proxy, struct proxy_datagram *datagram,
		    struct proxy_request *request, const struct wire_request_op *op);

/* A datagram with room for the operation, or NULL. Full datagrams to the same destination stay where they are until all are sent. */
struct proxy_datagram *proxy_datagram_for(struct proxy *proxy, uint32_t destination,
					  const struct wire_request_op *op);

/* Asks the operation in this datagram. False: the datagram has no room, or does not go to the worker that writes the partition. */
bool proxy_ask_in(struct proxy *proxy, struct proxy_datagram *datagram, uint32_t partition,
		  struct proxy_request *request, const struct wire_request_op *op);

/* Asks the request again after 'delay_ms'. */
void proxy_ask_again(struct proxy *proxy, struct proxy_request *request, uint64_t delay_ms);

/* For whom the operation is, by the routes of this turn. */
uint32_t proxy_destination(struct proxy *proxy, const struct wire_request_op *op);

/* A datagram for this operation alone, or NULL. */
struct proxy_datagram *proxy_open_alone(struct proxy *proxy, uint64_t token,
					const struct wire_request_op *op);

#endif
