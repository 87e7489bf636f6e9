/* SPDX-License-Identifier: BSD-3-Clause */
/* Moves a large value without the network, if this node has it or is to store it. The caller gets
 * the same answer as from the network.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_LOCAL_H
#define DATAPLANE_PROXY_PROXY_LOCAL_H

#include "dataplane/proxy/proxy_datagram.h"

/* An owner sends its own replica only the size and version of a value that is stored in parts. The
 * proxy then copies the value from this node into the unused end of the datagram, so callers see an
 * ordinary OK.
 */

/* Completes a GET that got only a descriptor, by copying the value from this node's replica.
 * Returns whether the request's reply is now an OK.
 */
bool proxy_fill_local(const struct proxy *proxy, struct proxy_request *request);

/* Offers the first 'size' bytes of the write's value to the local worker that owns the key, to be
 * copied whole. Returns the offer, or NULL if the value must go in parts, for example because
 * another node owns the key.
 */
struct value_offer *proxy_offer(const struct proxy *proxy, struct proxy_token *token,
				const struct wire_request_op *write, uint32_t size);

#endif
