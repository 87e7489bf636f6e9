/* SPDX-License-Identifier: BSD-3-Clause */
/* Completes an outline to the whole answer of a GET, if the value fits a datagram and this node has it. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_NEAR_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_NEAR_H

#include "dataplane/own_client/core_client_parcel.h"

/* An owner does not send a value that is stored in parts to its own backup, but only the outline. The client copies the value into the
 * unused bytes of the parcel, so its askers see an ordinary OK.
 */

/* For a question that was answered TOO_LARGE. Returns whether its reply is an OK now. */
bool core_client_fill_near(const struct core_client *client, struct core_question *question);

/* Offers the first 'size' bytes of the write's value as the token's next upload: see value_offer.h.
 * NULL: they have to go in parts, for example because another node owns the key.
 */
struct value_offer *core_client_offer(const struct core_client *client, struct core_token *token,
				      const struct wire_request_op *write, uint32_t size);

#endif
