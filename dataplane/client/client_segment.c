/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a buffer for each place of a joiner. */
#include "dataplane/client/client_segment.h"

#include <stdlib.h>

#include "dataplane/client/client.h"

#define SHORT_REPLIES_US 5000000u

struct client_joiner {
	struct wire_joiner fragments;
	uint8_t datagrams[WIRE_JOINER_PLACES][WIRE_JOINED_SIZE_MAX]; /* resident as far as used */
};

static bool take_fragment(struct godwit *client, const struct client_datagram *segment,
			  const struct wire_fragment *fragment, client_datagram_handler *handle)
{
	struct client_joiner *joiner = client->joiner;
	const int place = wire_joiner_add(&joiner->fragments, &segment->address,
					  segment->bytes[WIRE_AT_SEGMENT_SENDER], fragment,
					  client->now_us / 1000);

	if (place < 0)
		return false;
	memcpy(joiner->datagrams[place] + fragment->offset, fragment->bytes, fragment->size);
	return wire_joiner_uses(&joiner->fragments, place) ||
	       handle(client, &(struct client_datagram){ segment->address, joiner->datagrams[place],
							 fragment->total });
}

bool client_segment_take(struct godwit *client, const struct client_datagram *segment,
			 client_datagram_handler *handle)
{
	const uint8_t *at = segment->bytes + WIRE_SEGMENT_HEADER_SIZE;
	const uint8_t *end = segment->bytes + segment->size;
	bool is_useful = wire_segment_goes_on(at, end);

	if (!client_session_lookup(client, segment->address))
		return false;
	if (!client->joiner)
		client->joiner = calloc(1, sizeof(*client->joiner));
	if (!client->joiner)
		return false;
	while (wire_segment_goes_on(at, end)) {
		struct wire_fragment fragment;

		at = wire_fragment_read(at, end, &fragment);
		if (!at)
			return false;
		is_useful &= take_fragment(client, segment, &fragment, handle);
	}
	return is_useful;
}

void client_segment_suspect(struct godwit *client, struct client_session *session)
{
	if (client->joiner && wire_joiner_waits_for(&client->joiner->fragments, &session->address,
						    client->now_us / 1000))
		session->short_until_us = client->now_us + SHORT_REPLIES_US;
}

void client_segment_tick(const struct godwit *client, struct client_session *session)
{
	if (client->now_us >= session->short_until_us)
		session->short_until_us = 0;
}
