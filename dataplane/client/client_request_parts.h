/* SPDX-License-Identifier: BSD-3-Clause */
/* What the files that build, send and judge requests share. */
#ifndef DATAPLANE_CLIENT_CLIENT_REQUEST_PARTS_H
#define DATAPLANE_CLIENT_CLIENT_REQUEST_PARTS_H

#include "dataplane/client/client.h"
#include "dataplane/client/client_request.h"

/* A node fills a reply up to its own size. On a narrower path, or one that loses segments, only GET_PART, which names a size, may ask for a value. */
static inline bool must_limit_replies(const struct client_session *session)
{
	return client_segment_reply_size(session) < session->long_size_max &&
	       session->large_value_size_max > 0;
}

/* Whether operation 'i', which is live, is a GET that is sent as GET_PART. */
static inline bool is_limited(const struct client_request *request, uint32_t i)
{
	return request->opcodes[i] == WIRE_GET_PART && request->operations[i]->opcode == WIRE_GET;
}

static inline uint32_t sent_size_of(const struct client_request *request, uint32_t i)
{
	return request->operations[i]->wire_size +
	       (is_limited(request, i) ? WIRE_GET_PART_SIZE : 0);
}

/* ---- client_request.c ---- */

/* Its reply is here, or it is in the node's socket. That is taken to be like this one, unless the
 * node has said that it has room.
 */
void client_request_charge(struct godwit *client, struct client_request *request);

/* For a request that is in no list. */
void client_request_put_in_outbox(struct godwit *client, struct client_request *request);

/* Takes the request out of the list of its place. */
void client_request_take_out(struct godwit *client, struct client_request *request);

/* Takes back its charge: it is in no socket. */
void client_request_discharge(struct godwit *client, struct client_request *request);

/* Into WAITING or ORPHAN, sorted by when it is due. */
void client_request_put_due(struct client_request_list *list, struct client_request *request);

/* Ends a request that holds no operation any more, and is in no list. */
void client_request_destroy(struct godwit *client, struct client_request *request);

/* Takes operation 'i' out of the request; NULL: it is resolved already. */
struct client_operation *client_request_take_operation(struct client_request *request, uint32_t i);

/* Routes its operations anew, and destroys the request. */
void client_request_dissolve(struct godwit *client, struct client_request *request);

/* The same, but its writes ask the next owner whether they were executed. */
void client_request_query_all(struct godwit *client, struct client_request *request);

/* ---- client_request_build.c ---- */

/* Improves the guess of how many values fit one reply. */
void client_request_note_value_size(struct godwit *client, uint32_t size, bool is_read);

#endif
