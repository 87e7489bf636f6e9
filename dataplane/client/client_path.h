/* SPDX-License-Identifier: BSD-3-Clause */
/* Discovers the path MTU: the largest datagram that gets to a server port and back. It runs in the
 * thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_PATH_H
#define DATAPLANE_CLIENT_CLIENT_PATH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_codec.h"

/* A PONG is as long as its PING, so it proves both directions, and needs no ICMP. A search has
 * rounds. Each sends long PINGs and then a short one, whose PONG ends the round: the long ones that
 * have not come back by then did not pass. One PONG of the node's full size ends the search,
 * usually in the first round. A search without any PONG changes nothing.
 *
 * A search begins with the session, when long datagrams get no reply, when the kernel refuses one,
 * and now and then on a narrow path.
 */

/* Every path is assumed to carry this many bytes of UDP payload. */
#define CLIENT_PATH_SIZE_MIN 512u

enum client_path_state {
	CLIENT_PATH_SETTLED,
	/* A search for the path MTU runs, and the session's new requests wait for its end. */
	CLIENT_PATH_AWAITED,
	CLIENT_PATH_SEARCHING,
};

struct client_path {
	enum client_path_state state;
	/* At least one search for the path MTU has ended, or none was needed. */
	bool is_tried;
	/* Requests and replies may have this many bytes, at most what the node has granted. */
	uint32_t size_max;
	/* The largest PING that was answered in this search for the path MTU had this many bytes.
	 */
	uint32_t passed;
	/* This is the smallest size, in bytes, that the search assumes to be too large for the
	 * path.
	 */
	uint32_t failed;
	/* The PINGs of this round differ in size by this many bytes. */
	uint32_t step;
	uint32_t round;
	/* This many rounds of PINGs in a row have timed out. */
	uint32_t silent_rounds;
	/* This round's PINGs have this sequence number, also when they are repeated. */
	uint32_t sequence;
	/* This counts the rounds of PINGs in recent searches for the path MTU. Each delays the next
	 * search.
	 */
	uint32_t rounds_lately;
	/* At this time the present round of PINGs was sent, or the last search for the path MTU
	 * ended.
	 */
	uint64_t since_us;
};

struct client_session;
struct godwit;

/* Starts the search for the path MTU of a newly opened session, unless that MTU is known. */
void client_path_init(struct godwit *client, struct client_session *session);

/* Returns whether a write or its reply may have 'size' bytes now. Its loss would leave the outcome
 * unknown, so a long one needs a known path MTU. After false, the session's requests wait for that.
 */
bool client_path_may_risk(struct client_path *path, uint32_t size);

/* Reports that a request or reply of up to 'size' bytes was lost repeatedly. This may start a
 * search for the path MTU.
 */
void client_path_suspect(struct godwit *client, struct client_session *session, uint32_t size);

/* Lowers the path MTU and probes it again, after the kernel refused a datagram of 'size' bytes as
 * too long. 'size' must exceed CLIENT_PATH_SIZE_MIN.
 */
void client_path_refused(struct godwit *client, struct client_session *session, uint32_t size);

/* Advances the search for the path MTU by a PONG of 'size' bytes. Returns false if the PONG answers
 * none of this session's MTU probes.
 */
bool client_path_on_pong(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, size_t size);

void client_path_tick(struct godwit *client, struct client_session *session);

/* Returns when the PINGs that probe the path MTU time out, or CLIENT_FOREVER if no search runs. */
uint64_t client_path_due_us(const struct client_session *session);

/* Returns the bytes that encryption adds to each datagram. A path's sizes exclude them, so the
 * PINGs of a search are longer by as much.
 */
uint32_t client_path_growth(const struct godwit *client);

#endif
