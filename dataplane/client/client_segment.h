/* SPDX-License-Identifier: BSD-3-Clause */
/* Cuts long writes into segments, joins those of long replies, and gives up such replies on a path
 * that loses them. It runs in the thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_SEGMENT_H
#define DATAPLANE_CLIENT_CLIENT_SEGMENT_H

#include "dataplane/client/client_session.h"
#include "dataplane/client/client_socket.h"
#include "dataplane/wire/wire_segment.h"

/* These are the segments of a long request. Each transmission sends the same ones, so the node can
 * join those of several.
 */
struct client_segments {
	/* The segments were cut for a path that carries this many bytes. It is 0 until they are
	 * cut.
	 */
	uint32_t path_size;
	uint32_t count;
	/* The kernel has accepted this many segments in the present transmission. */
	uint32_t sent;
	struct client_datagram segments[WIRE_JOINER_FRAGMENTS_MAX];
	uint8_t bytes[WIRE_JOINED_SIZE_MAX +
		      WIRE_JOINER_FRAGMENTS_MAX *
			      (WIRE_SEGMENT_HEADER_SIZE + WIRE_FRAGMENT_HEADER_SIZE) +
		      WIRE_FRAGMENT_HEADER_SIZE];
};

/* Returns whether the operation fits no frame of the node, but may be sent to it in segments. */
bool client_segment_suits(const struct client_session *session,
			  const struct client_operation *operation);

/* Returns the bytes that a request of several operations that store values may have now. A long one
 * saves most of the sealing and of the replies, but a lost segment loses all its operations. So it is
 * allowed only while the path loses nothing and the node keeps up.
 */
uint32_t client_segment_batch_size(const struct client_session *session);

/* Gives a datagram that is to be cut its number, and returns all of it as one fragment. */
struct wire_fragment client_segment_whole(struct godwit *client, struct client_datagram datagram);

/* Cuts a datagram, sealed if the handle is, for a path that takes 'path_size' bytes. The segments
 * get one size where padding allows it, so that those of equal datagrams can go to the kernel as
 * one message.
 */
void client_segment_cut(struct godwit *client, struct client_segments *cut,
			struct client_datagram datagram, uint32_t path_size);

/* Changes the order of the segments for a repetition, because a full queue on the way drops the end
 * of every burst.
 */
void client_segment_shuffle(struct godwit *client, struct client_segments *cut);

/* A joiner reassembles long replies. It is allocated when the first segment arrives, and is
 * released with free().
 */
struct client_joiner;

/* Handles a reassembled datagram, whose bytes it may change. Returns false if it was ignored. */
typedef bool client_datagram_handler(struct godwit *client, struct client_datagram *datagram);

/* Hands each datagram that the segment completes to 'handle'. Returns false if the segment, or one
 * of those, was of no use.
 */
bool client_segment_take(struct godwit *client, const struct client_datagram *segment,
			 client_datagram_handler *handle);

/* Reports that the request got no reply twice. If it was sent in segments, or segments of a reply
 * are missing, its session avoids segments for a while.
 */
void client_segment_suspect(struct godwit *client, const struct client_request *request);

/* Lets the session use segments again once the pause that followed their loss has passed. */
void client_segment_tick(const struct godwit *client, struct client_session *session);

/* Returns the bytes of the longest reply that a read may ask for now. */
static inline uint32_t client_segment_reply_size(const struct client_session *session)
{
	return session->short_until_us || session->path.size_max < session->datagram_size_max
		       ? session->path.size_max
		       : session->long_size_max;
}

#endif
