/* SPDX-License-Identifier: BSD-3-Clause */
/* Path MTU discovery: the largest datagram that gets to a server port and back. */
#ifndef DATAPLANE_CLIENT_CLIENT_PATH_H
#define DATAPLANE_CLIENT_CLIENT_PATH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_codec.h"

/* A PONG is as long as its PING, so it proves both directions, and needs no ICMP. A search has rounds. Each sends long PINGs
 * and then a short one, whose PONG ends the round: the long ones that have not come back by then did not pass. One PONG of the
 * node's full size ends the search, usually in the first round. A search without any PONG changes nothing.
 *
 * A search begins with the session, when long datagrams get no reply, when the kernel refuses one, and now and
 * then on a narrow path.
 */

/* Bytes of UDP payload that every path is taken to carry. */
#define CLIENT_PATH_SIZE_MIN 512u

enum client_path_state {
	CLIENT_PATH_SETTLED,
	CLIENT_PATH_AWAITED, /* a search runs, and no request is made meanwhile */
	CLIENT_PATH_SEARCHING,
};

struct client_path {
	enum client_path_state state;
	bool is_tried;     /* a search has ended */
	uint32_t size_max; /* bytes of requests and replies; at most what the node granted */
	uint32_t passed;   /* the largest size that came back in this search */
	uint32_t failed;   /* the smallest one above it that did not */
	uint32_t step;     /* between the sizes of this round */
	uint32_t round;
	uint32_t silent_rounds; /* in a row */
	uint32_t sequence;      /* of this round's PINGs, also when it is repeated */
	uint32_t rounds_lately; /* sent, also by the searches just before this one */
	uint64_t since_us;      /* when the round began, or the search ended */
};

struct client_session;
struct godwit;

/* 'session' has just been opened. */
void client_path_init(struct godwit *client, struct client_session *session);

/* Whether 'size' bytes may be risked for a write, which is in doubt if it or its reply does not pass. If not, the session makes
 * no request until its first search has ended.
 */
bool client_path_may_risk(struct client_path *path, uint32_t size);

/* A datagram of 'size' bytes, or a reply that may have as many, was lost repeatedly. */
void client_path_suspect(struct godwit *client, struct client_session *session, uint32_t size);

/* The kernel refused a datagram of 'size' bytes, more than CLIENT_PATH_SIZE_MIN, as too long. */
void client_path_refused(struct godwit *client, struct client_session *session, uint32_t size);

/* Takes in a PONG of 'size' bytes; false when it belongs to no search. */
bool client_path_on_pong(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, size_t size);

void client_path_tick(struct godwit *client, struct client_session *session);

/* When the present round is over; CLIENT_FOREVER without a search. */
uint64_t client_path_due_us(const struct client_session *session);

/* Sizes are those of clear datagrams. On the wire each is longer by so many bytes, and so is each PING of a search. */
uint32_t client_path_growth(const struct godwit *client);

#endif
