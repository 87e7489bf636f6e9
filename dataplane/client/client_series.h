/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether a port may be sent many packets as one message (UDP_SEGMENT). It runs in the
 * thread that uses the handle.
 *
 * Such a series passes the kernel once, and is cut by the card or at the receiving socket. But a
 * veth hands it uncut to a node on af_packet, and some kernels and devices refuse it. So a session
 * that has long datagrams sends two PINGs as a series. The second gets a PONG only if it was cut.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_SERIES_H
#define DATAPLANE_CLIENT_CLIENT_SERIES_H

#include "dataplane/wire/wire_codec.h"

/* This records whether several packets sent as one message (UDP_SEGMENT) reach a node. All zeros
 * mean that nothing is known.
 */
struct client_series {
	bool passes;
	uint64_t probe_after_us;
};

struct client_session;
struct godwit;

/* Tests with two PINGs whether UDP_SEGMENT messages reach the session's node, unless they are known
 * to, or were tested within the last second.
 */
void client_series_probe(struct godwit *client, struct client_session *session);

/* Notes a PONG for the test of whether UDP_SEGMENT works. Returns false if it answers another PING.
 */
bool client_series_on_pong(struct client_session *session, const struct wire_header *header);

#endif
