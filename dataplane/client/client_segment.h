/* SPDX-License-Identifier: BSD-3-Clause */
/* Joins the segments of long replies, and gives them up on a path that loses them. */
#ifndef DATAPLANE_CLIENT_CLIENT_SEGMENT_H
#define DATAPLANE_CLIENT_CLIENT_SEGMENT_H

#include "dataplane/client/client_session.h"
#include "dataplane/client/client_socket.h"
#include "dataplane/wire/wire_segment.h"

/* It is allocated for the first segment, and free() ends it. */
struct client_joiner;

/* Returns whether the datagram was of use. It may change the bytes. */
typedef bool client_datagram_handler(struct godwit *client, struct client_datagram *datagram);

/* Hands each datagram that the segment completes to 'handle'. Returns false if the segment, or one of those, was of no use. */
bool client_segment_take(struct godwit *client, const struct client_datagram *segment,
			 client_datagram_handler *handle);

/* A request got no reply twice. A long reply is lost with any of its segments, so if some are missing, the session asks for short
 * replies for a while.
 */
void client_segment_suspect(struct godwit *client, struct client_session *session);

/* Ends that while when it is over. */
void client_segment_tick(const struct godwit *client, struct client_session *session);

/* Returns the bytes of the longest reply that a read may ask for now. */
static inline uint32_t client_segment_reply_size(const struct client_session *session)
{
	return session->short_until_us || session->path.size_max < session->datagram_size_max
		       ? session->path.size_max
		       : session->long_size_max;
}

#endif
