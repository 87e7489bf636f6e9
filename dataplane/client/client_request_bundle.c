/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends a short upload as a bundle: its parts and its write share one series of segments.
 *
 * Datagrams of different sizes would need a message to the kernel each. The node would then wake up
 * for each of them, and wake its replicas for each. A bundle arrives as a whole.
 *
 * Only a first transmission is bundled. A request that is repeated gets segments of its own, which
 * cannot complete those of the bundle. So a session makes no bundles after a recent loss.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/client/client_request_parts.h"
#include "dataplane/wire/wire_client_seal.h"
#include "dataplane/wire/wire_udp_series.h"

/* A request takes at most this many bytes of a bundle beyond its own: for its seal, for the header
 * of its first fragment, and for the padding before that.
 */
static constexpr uint32_t REQUEST_GROWTH = WIRE_CLIENT_SEAL_GROWTH + 2 * WIRE_FRAGMENT_HEADER_SIZE;

struct bundle {
	struct node_address address;
	/* Each segment but the last has this many bytes. */
	uint32_t segment_size;
	uint32_t count;
	/* The next fragment begins at 'at', and its segment ends at 'end' at the latest. */
	uint8_t *at;
	uint8_t *end;
	struct client_datagram segments[UDP_SERIES_PACKETS_MAX];
	uint8_t bytes[UDP_SERIES_SIZE_MAX];
};

/* ---- choosing ---- */

static bool takes_bundles(const struct client_session *session)
{
	return session->series.passes && client_session_is_lossless(session) &&
	       session->path.size_max == session->datagram_size_max;
}

/* Returns the bytes of requests that certainly fit one message of such segments. */
static uint32_t room_of(uint32_t segment_size)
{
	return MIN(UDP_SERIES_PACKETS_MAX, UDP_SERIES_SIZE_MAX / segment_size) *
	       (segment_size - WIRE_SEGMENT_HEADER_SIZE - WIRE_FRAGMENT_HEADER_SIZE);
}

/* Returns the number of requests from 'first', the first part of an upload, to the write that
 * publishes it. Returns 0 if another request lies between them, or if they do not fit one message.
 */
static uint32_t count_upload(const struct client_request *first)
{
	const uint32_t room = room_of(first->session->path.size_max);
	const struct client_transfer *upload = first->operations[0]->part_of;
	uint32_t count = 0, size = 0;

	if (!upload || first->operations[0]->part.offset != 0)
		return 0;
	for (const struct client_request *at = first; at; at = TAILQ_NEXT(at, link)) {
		count++;
		size += at->size + REQUEST_GROWTH;
		if (size > room || at->session != first->session || at->transmissions > 0 ||
		    at->op_count != 1)
			return 0;
		if (at->operations[0] == upload->operation)
			return count;
		if (at->operations[0]->part_of != upload)
			return 0;
	}
	return 0;
}

/* ---- writing ---- */

static void begin_segment(struct bundle *bundle)
{
	uint8_t *segment = bundle->end;

	assert(bundle->count < UDP_SERIES_PACKETS_MAX &&
	       (bundle->count + 1) * bundle->segment_size <= sizeof(bundle->bytes));
	memset(bundle->at, 0, (size_t)(bundle->end - bundle->at));
	bundle->segments[bundle->count++] =
		(struct client_datagram){ bundle->address, segment, .size = bundle->segment_size,
					  .may_join = true };
	bundle->at = wire_segment_begin(segment, 0);
	bundle->end = segment + bundle->segment_size;
}

static void add_request(struct godwit *client, struct bundle *bundle,
			struct client_request *request)
{
	uint8_t bytes[WIRE_JOINED_SIZE_MAX];
	struct wire_fragment rest =
		client_segment_whole(client, client_request_write_out(client, request, bytes));

	while (rest.size > 0) {
		if (!wire_segment_goes_on(bundle->at, bundle->end))
			begin_segment(bundle);
		bundle->at = wire_fragment_write(bundle->at, bundle->end, &rest);
	}
}

/* Returns whether the kernel has taken the segments. It takes a message whole or not at all. */
static bool send_bundle(struct godwit *client, struct bundle *bundle)
{
	if (bundle->count == 0)
		return false;
	bundle->segments[bundle->count - 1].size -= (size_t)(bundle->end - bundle->at);
	return client_socket_send(&client->socket, bundle->segments, bundle->count) > 0;
}

uint32_t client_request_send_bundle(struct godwit *client)
{
	struct client_request *request = TAILQ_FIRST(&client->outbox);
	struct bundle *bundle;
	uint32_t count;
	bool is_sent;

	if (!request || !request->is_long_write || request->transmissions > 0 ||
	    request->cut->path_size != 0 || !takes_bundles(request->session))
		return 0;
	count = count_upload(request);
	bundle = count > 0 ? malloc(sizeof(*bundle)) : nullptr;
	if (!bundle)
		return 0;
	bundle->address = request->session->address;
	bundle->segment_size = request->session->path.size_max;
	bundle->count = 0;
	bundle->at = bundle->end = bundle->bytes;
	for (uint32_t i = 0; i < count; i++, request = TAILQ_NEXT(request, link))
		add_request(client, bundle, request);
	is_sent = send_bundle(client, bundle);
	free(bundle);
	return is_sent ? count : 0;
}
