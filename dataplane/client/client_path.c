/* SPDX-License-Identifier: BSD-3-Clause */
/* Searches for the largest datagram that reaches a node and returns, with rounds of PINGs. */
#include "dataplane/client/client_path.h"

#include <sys/param.h>

#include "dataplane/client/client.h"

/* A search for the path MTU has up to ROUNDS rounds of PINGs. Each but the first divides the range
 * of possible sizes by STEPS, and tries the full size twice. So the MTU is lowered only after nine
 * full datagrams were lost while short ones were not.
 */
#define ROUNDS 5u
#define STEPS 4u
/* A search for the path MTU ends after this many rounds of PINGs in a row have timed out. The lower
 * limit applies while requests wait for the search; the higher one allows for a longer round trip.
 */
#define SILENT_ROUNDS_AWAITED_MAX 3u
#define SILENT_ROUNDS_MAX 10u
/* After a search for the path MTU, losses start no new one for this many retransmission time-outs.
 */
#define PAUSE_PATIENCES 4u
/* Each recent round of PINGs but the first lengthens the pause between searches for the path MTU by
 * this time, up to WIDEN_AFTER_US. Searches would otherwise add to the load of a congested link.
 */
#define PAUSE_US_PER_ROUND UINT64_C(400000)
/* A path MTU that was found to be below the node's datagram size is probed again after this time.
 */
#define WIDEN_AFTER_US 5000000u

static bool is_searching(const struct client_path *path)
{
	return path->state != CLIENT_PATH_SETTLED;
}

uint32_t client_path_growth(const struct godwit *client)
{
	return client->login.security ? WIRE_CLIENT_SEAL_GROWTH : 0;
}

static void send_round(struct godwit *client, struct client_session *session)
{
	uint8_t bytes[CLIENT_DATAGRAM_SIZE_MAX] = { 0 };
	const uint32_t growth = client_path_growth(client);
	struct client_path *path = &session->path;
	const struct wire_header header = { .kind = WIRE_PING,
					    .token = session->nonce,
					    .sequence =
						    path->sequence + (path->silent_rounds == 0) };

	wire_header_write(bytes, &header);
	path->sequence = (uint32_t)header.sequence;
	path->since_us = client->now_us;
	path->rounds_lately++;
	path->step = (path->failed - path->passed) / STEPS;
	client_send(client, session->address, bytes, session->datagram_size_max + growth);
	if (path->round > 0) {
		for (uint32_t i = 1; i < STEPS; i++)
			client_send(client, session->address, bytes,
				    path->passed + i * path->step + growth);
		client_send(client, session->address, bytes, session->datagram_size_max + growth);
	}
	client_send(client, session->address, bytes, WIRE_HEADER_SIZE + growth);
}

static void search(struct godwit *client, struct client_session *session,
		   enum client_path_state state)
{
	struct client_path *path = &session->path;
	bool is_running = is_searching(path);

	path->state = state;
	if (is_running)
		return;
	path->passed = MIN(CLIENT_PATH_SIZE_MIN, session->datagram_size_max);
	path->failed = session->datagram_size_max;
	path->round = 0;
	path->silent_rounds = 0;
	client_session_start(client, session);
	send_round(client, session);
}

static void settle(struct godwit *client, struct client_session *session, uint32_t size)
{
	struct client_path *path = &session->path;

	path->state = CLIENT_PATH_SETTLED;
	path->is_tried = true;
	path->size_max = size;
	path->since_us = client->now_us;
	if (size < session->datagram_size_max)
		client_request_review_all(client, session);
}

/* Starts a new session's search for the path MTU, or reuses the result from another port of its
 * node.
 */
void client_path_init(struct godwit *client, struct client_session *session)
{
	const struct client_session *home = client->map.home;
	struct client_path *path = &session->path;

	*path = (struct client_path){ .size_max = session->datagram_size_max };
	if (session->datagram_size_max <= CLIENT_PATH_SIZE_MIN)
		settle(client, session, session->datagram_size_max);
	else if (home && home->path.is_tried && home->boot_id == session->boot_id &&
		 node_address_same_host(&home->address, &session->address))
		settle(client, session, MIN(home->path.size_max, session->datagram_size_max));
	else
		search(client, session, CLIENT_PATH_SEARCHING);
}

bool client_path_may_risk(struct client_path *path, uint32_t size)
{
	if (size <= CLIENT_PATH_SIZE_MIN || path->is_tried)
		return true;
	path->state = CLIENT_PATH_AWAITED;
	return false;
}

void client_path_suspect(struct godwit *client, struct client_session *session, uint32_t size)
{
	struct client_path *path = &session->path;
	uint64_t earned_us = (MAX(path->rounds_lately, 1) - 1) * PAUSE_US_PER_ROUND;
	uint64_t pause_us = MAX(PAUSE_PATIENCES * client_pace_patience_us(&session->pace, 0),
				MIN(earned_us, WIDEN_AFTER_US));

	if (size <= CLIENT_PATH_SIZE_MIN || is_searching(path) ||
	    client->now_us < path->since_us + pause_us)
		return;
	if (client->now_us >= path->since_us + 2 * pause_us)
		path->rounds_lately = 0;
	search(client, session, CLIENT_PATH_SEARCHING);
}

/* Starts a search for the path MTU after the kernel refused 'size' bytes. The limit drops to three
 * quarters of 'size' as a guess, which remains if the search gets no answer.
 */
void client_path_refused(struct godwit *client, struct client_session *session, uint32_t size)
{
	struct client_path *path = &session->path;

	if (size <= path->size_max)
		path->size_max = MAX(size / 4 * 3, CLIENT_PATH_SIZE_MIN);
	search(client, session, CLIENT_PATH_AWAITED);
}

bool client_path_on_pong(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, size_t size)
{
	struct client_path *path = &session->path;

	/* The size of a PONG that is too short wraps around, and is refused below as too long. */
	size -= client_path_growth(client);
	if (session->state != CLIENT_SESSION_OPEN || header->token != session->nonce ||
	    size > session->datagram_size_max)
		return false;
	/* A PONG of the largest size ends the search for the path MTU, even if it comes late. */
	if (size == session->datagram_size_max) {
		path->silent_rounds = 0;
		settle(client, session, session->datagram_size_max);
		return true;
	}
	/* A search that has ended in silence goes on if its short PING was only delayed. */
	if (!is_searching(path) && path->silent_rounds > 0 && size == WIRE_HEADER_SIZE &&
	    header->sequence == path->sequence) {
		path->state = CLIENT_PATH_SEARCHING;
		client_session_start(client, session);
	}
	if (!is_searching(path))
		return true;
	path->passed = MAX(path->passed, (uint32_t)size);
	/* A size that counted as lost may only have been delayed. */
	if (path->passed >= path->failed)
		path->failed = session->datagram_size_max;
	if (size > WIRE_HEADER_SIZE || header->sequence != path->sequence)
		return true;
	if (path->round > 0)
		path->failed = MIN(path->passed + path->step, session->datagram_size_max);
	path->silent_rounds = 0;
	if (++path->round < ROUNDS)
		send_round(client, session);
	else
		settle(client, session, path->passed);
	return true;
}

/* If not even the short PING of a suspicion comes back, the size was not the cause of the losses. */
static uint32_t silent_rounds_max(const struct client_path *path)
{
	if (path->state == CLIENT_PATH_AWAITED)
		return SILENT_ROUNDS_AWAITED_MAX;
	return path->is_tried && path->round == 0 ? 1 : SILENT_ROUNDS_MAX;
}

void client_path_tick(struct godwit *client, struct client_session *session)
{
	struct client_path *path = &session->path;

	if (path->state == CLIENT_PATH_SETTLED && path->size_max < session->datagram_size_max &&
	    client->now_us >= path->since_us + WIDEN_AFTER_US) {
		/* No loss has caused this search for the path MTU, so the pause between searches is
		 * reset.
		 */
		path->rounds_lately = 0;
		search(client, session, CLIENT_PATH_SEARCHING);
	}
	if (client->now_us < client_path_due_us(session))
		return;
	if (++path->silent_rounds >= silent_rounds_max(path))
		settle(client, session, path->size_max);
	else if (client_session_may_repeat(client, session))
		send_round(client, session);
	else
		path->since_us = client->now_us;
}

uint64_t client_path_due_us(const struct client_session *session)
{
	const struct client_path *path = &session->path;

	if (session->state != CLIENT_SESSION_OPEN || !is_searching(path))
		return CLIENT_FOREVER;
	return path->since_us + client_pace_patience_us(&session->pace, path->silent_rounds);
}
