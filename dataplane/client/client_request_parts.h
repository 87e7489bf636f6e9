/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares what client_request.c and the files client_request_*.c share. It runs in the thread that
 * uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_REQUEST_PARTS_H
#define DATAPLANE_CLIENT_CLIENT_REQUEST_PARTS_H

#include "dataplane/client/client.h"
#include "dataplane/client/client_request.h"

/* Returns whether GETs must be sent as GET_PART, which limits the size of the reply. A node's
 * longest replies would not pass a path that has a smaller MTU or loses segments.
 */
static inline bool must_limit_replies(const struct client_session *session)
{
	return client_segment_reply_size(session) < session->long_size_max &&
	       session->large_value_size_max > 0;
}

/* Returns whether operation 'i', which must still be in the request, is a GET sent as GET_PART. */
static inline bool is_limited(const struct client_request *request, uint32_t i)
{
	return request->opcodes[i] == WIRE_GET_PART && request->operations[i]->opcode == WIRE_GET;
}

static inline uint32_t sent_size_of(const struct client_request *request, uint32_t i)
{
	return request->operations[i]->wire_size +
	       (is_limited(request, i) ? WIRE_GET_PART_SIZE : 0);
}

static inline struct client_sample sample_of(const struct godwit *client,
					     const struct client_request *request)
{
	return (struct client_sample){ .has_write = request->has_write,
				       .outstanding = request->session->outstanding,
				       .first_sent_us = request->first_sent_us,
				       .early_us = request->early_us,
				       .deviation_us = request->session->pace.deviation_us,
				       .missing_us = client->drained_us,
				       .now_us = client->now_us };
}

/* ---- client_request.c ---- */

/* Counts the request against the budget of socket buffers, which it or its reply will occupy. The
 * node's buffer is assumed to be as large as the handle's, unless the node has said that it has
 * room.
 */
void client_request_charge(struct godwit *client, struct client_request *request);

/* Queues a request for transmission. It must be in no list. */
void client_request_put_in_outbox(struct godwit *client, struct client_request *request);

/* Removes the request from the list that request->place names. */
void client_request_take_out(struct godwit *client, struct client_request *request);

/* Releases the request's share of the budget of socket buffers, once neither it nor its reply
 * occupies a socket.
 */
void client_request_discharge(struct godwit *client, struct client_request *request);

/* Inserts the request into a list of waiting or orphaned requests, which is sorted by due time. */
void client_request_put_due(struct client_request_list *list, struct client_request *request);

/* Ends a request that holds no operation any more, and is in no list. */
void client_request_destroy(struct godwit *client, struct client_request *request);

/* Takes operation 'i' out of the request. Returns NULL if it is resolved already. */
struct client_operation *client_request_take_operation(struct client_request *request, uint32_t i);

/* Routes the request's operations anew, and destroys the request. */
void client_request_dissolve(struct godwit *client, struct client_request *request);

/* Destroys the request and routes its operations anew. Its writes become queries that ask the next
 * owner whether they were executed.
 */
void client_request_query_all(struct godwit *client, struct client_request *request);

/* Writes the request's whole datagram into 'bytes', which has room for WIRE_JOINED_SIZE_MAX, and
 * seals it if the handle is sealed. If the cipher fails, the datagram is empty.
 */
struct client_datagram client_request_write_out(struct godwit *client,
						struct client_request *request, uint8_t *bytes);

/* ---- client_request_build.c ---- */

/* Adds a value of 'size' bytes to the average from which the size of replies is estimated. */
void client_request_note_value_size(struct godwit *client, uint32_t size, bool is_read);

/* ---- client_request_bundle.c ---- */

/* Sends the front of the outbox in one message if it is a whole upload that fits. Returns the
 * number of requests that the kernel has taken, or 0. The caller takes them out of the outbox.
 */
uint32_t client_request_send_bundle(struct godwit *client);

#endif
