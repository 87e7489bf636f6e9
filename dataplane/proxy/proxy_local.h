/* SPDX-License-Identifier: BSD-3-Clause */
/* Completes an outline to the whole answer of a GET, if the value fits a datagram and this node has it. */
#ifndef DATAPLANE_PROXY_PROXY_LOCAL_H
#define DATAPLANE_PROXY_PROXY_LOCAL_H

#include "dataplane/proxy/proxy_datagram.h"

/* An owner does not send a value that is stored in parts to its own backup, but only the outline. The client copies the value into the
 * unused bytes of the datagram, so its callers see an ordinary OK.
 */

/* For a request that was answered TOO_LARGE. Returns whether its reply is an OK now. */
bool proxy_fill_local(const struct proxy *proxy, struct proxy_request *request);

/* Offers the first 'size' bytes of the write's value as the token's next upload: see value_offer.h.
 * NULL: they have to go in parts, for example because another node owns the key.
 */
struct value_offer *proxy_offer(const struct proxy *proxy, struct proxy_token *token,
				const struct wire_request_op *write, uint32_t size);

#endif
