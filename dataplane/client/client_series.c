/* SPDX-License-Identifier: BSD-3-Clause */
/* Probes whether a series of packets (UDP_SEGMENT) reaches a node. The two PINGs of a probe have
 * the inverted nonce of their session, and the sequences 0 and 1.
 */
#include "dataplane/client/client_series.h"

#include "dataplane/client/client.h"

#define PROBE_PAUSE_US 1000000u

void client_series_probe(struct godwit *client, struct client_session *session)
{
	uint8_t bytes[2][WIRE_HEADER_SIZE];
	struct client_datagram pings[2];

	if (session->series.passes || client->now_us < session->series.probe_after_us)
		return;
	session->series.probe_after_us = client->now_us + PROBE_PAUSE_US;
	for (uint32_t i = 0; i < 2; i++) {
		const struct wire_header header = { .kind = WIRE_PING,
						    .token = ~session->nonce,
						    .sequence = i };

		wire_header_write(bytes[i], &header);
		pings[i] = (struct client_datagram){ session->address, bytes[i], WIRE_HEADER_SIZE,
						     .may_join = true };
	}
	if (client_socket_send(&client->socket, pings, 2) == 2)
		client->stats.datagrams_sent += 2;
}

bool client_series_on_pong(struct client_session *session, const struct wire_header *header)
{
	if (session->state != CLIENT_SESSION_OPEN || header->token != ~session->nonce)
		return false;
	session->series.passes |= header->sequence == 1;
	return true;
}
