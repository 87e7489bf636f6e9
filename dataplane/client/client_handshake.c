/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens and ends the session with one server port. */
#include "dataplane/client/client_handshake.h"

#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/client/client.h"
#include "dataplane/wire/wire_hello.h"

/* After this many unanswered proofs the challenge may be too old for the server: greet again. */
#define PROOF_COUNT_MAX 4u
/* An address that was not reached is tried again after this time. */
#define GREET_PAUSE_US 1000000u
/* The clocks of node and client both round. */
#define CLOCK_DOUBT_US 2000u
/* The smallest limits a sane server grants. */
#define DATAGRAM_SIZE_MIN 256u
#define WINDOW_MIN 4u

static void send_hello(struct godwit *client, struct client_session *session)
{
	struct client_login *login = &client->login;
	uint8_t bytes[CLIENT_KEY_HELLO_SIZE_MAX];
	size_t size = WIRE_HELLO_SIZE;
	struct wire_header header = { .kind = WIRE_HELLO, .map_version = client->map.version };
	const struct wire_hello hello = { .client_nonce = session->nonce,
					  .challenge = session->challenge,
					  .repeat_ms = (uint32_t)(client->timeout_us / 1000),
					  .takes_segments = true,
					  .knows_slots = true,
					  .wants_cluster = true };

	wire_header_write(bytes, &header);
	wire_hello_write(bytes + WIRE_HEADER_SIZE, &hello);
	session->hello_sent_us = client->now_us;
	session->hello_count++;
	if (login->security && session->challenge) {
		const bool is_former = session->has_former_ticket;
		const struct godwit_ticket *ticket =
			is_former ? &login->former_ticket : &login->ticket;

		session->ticket_us = is_former ? login->former_fetched_us : login->fetched_us;
		size = ticket->size
			       ? client_key_prove(&session->key, login->security, ticket, bytes)
			       : 0;
	}
	if (size > 0)
		client_send(client, session->address, bytes, size);
}

static void greet(struct godwit *client, struct client_session *session)
{
	session->state = CLIENT_SESSION_GREETING;
	session->nonce = client->world.random(client->world.context);
	session->challenge = 0;
	session->hello_first_us = client->now_us;
	send_hello(client, session);
}

/* A HELLO without a challenge opens no session. */
void client_session_ask_features(struct godwit *client, struct client_session *session)
{
	if (session->state != CLIENT_SESSION_OPEN ||
	    client->now_us < session->hello_sent_us + client->retry_interval_us)
		return;
	session->challenge = 0;
	send_hello(client, session);
}

static bool is_carried(const struct godwit *client, struct client_session *session)
{
	return client_session_carrier(client, session) != session;
}

void client_session_start(struct godwit *client, struct client_session *session)
{
	client_session_activate(client, session);
	if (session->state != CLIENT_SESSION_IDLE ||
	    (client->now_us < session->greet_after_us && is_carried(client, session)))
		return;
	if (!session->boot_id && client->map.home) /* nodes are about equally far away */
		client_pace_assume(&session->pace, client->map.home->pace.round_trip_us);
	session->hello_count = 0;
	greet(client, session);
}

void client_session_leave(struct godwit *client, struct client_session *session)
{
	uint8_t bytes[WIRE_HEADER_SIZE];
	const struct wire_header header = { .kind = WIRE_GOODBYE,
					    .session_id = session->id,
					    .token = session->token };

	if (session->state != CLIENT_SESSION_OPEN)
		return;
	session->state = CLIENT_SESSION_IDLE;
	wire_header_write(bytes, &header);
	/* A child process must not seal with the key of its parent. */
	if (client_socket_is_own(&client->socket))
		client_session_send(client, session, bytes, sizeof(bytes));
}

void client_session_leave_all(struct godwit *client)
{
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++)
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket)
			client_session_leave(client, at);
}

bool client_session_end_greetings(struct godwit *client)
{
	struct client_session *session;
	bool is_proving = false;

	TAILQ_FOREACH (session, &client->active, active_link) {
		is_proving |= session->state == CLIENT_SESSION_PROVING && session->key.key;
		if (session->state != CLIENT_SESSION_GREETING)
			continue;
		/* A session that is being renewed has its former key until the proof. */
		session->state = session->is_renewing ? CLIENT_SESSION_OPEN : CLIENT_SESSION_IDLE;
		client_session_leave(client, session);
	}
	return is_proving && !client->is_refused;
}

/* When the node of 'session' was started again, at the latest, by this client's clock; CLIENT_FOREVER when that is not
 * known, or it may be another node that answers at the address now.
 */
static uint64_t restarted_us(const struct godwit *client, const struct client_session *session,
			     const struct wire_hello_reply *grant)
{
	uint64_t uptime_us = grant->uptime_ms * UINT64_C(1000);

	if (!session->boot_id || session->boot_id == grant->boot_id || grant->ipv4 == 0 ||
	    grant->ipv4 != session->node_ipv4 || uptime_us == 0 || uptime_us > client->now_us)
		return CLIENT_FOREVER;
	return client->now_us - uptime_us + CLOCK_DOUBT_US;
}

static bool open_session(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, const struct wire_hello_reply *grant)
{
	bool is_restarted = session->boot_id && session->boot_id != grant->boot_id;
	uint64_t begin_us = restarted_us(client, session, grant);

	if (!session->ring)
		session->ring = calloc(CLIENT_SPAN_MAX, sizeof(struct client_request *));
	if (!session->ring)
		return false;
	session->id = header->session_id;
	session->token = header->token;
	session->boot_id = grant->boot_id;
	session->node_ipv4 = grant->ipv4;
	session->has_slots = grant->features & WIRE_FEATURE_SLOTS;
	session->has_room = grant->features & WIRE_HELLO_HAS_ROOM;
	session->shares_reads = grant->features & WIRE_HELLO_SHARES_READS;
	session->series = (struct client_series){ 0 };
	session->is_unreached = false;
	session->worker_count = grant->worker_count;
	session->value_size_max = grant->value_size_max;
	session->large_value_size_max = grant->large_value_size_max;
	session->datagram_size_max = MIN(grant->datagram_size_max,
					 CLIENT_DATAGRAM_SIZE_MAX - client_path_growth(client));
	session->long_size_max =
		MAX(session->datagram_size_max, MIN(grant->long_size_max, WIRE_LONG_SIZE));
	session->span_max = MIN(grant->replay_window_size / 2, CLIENT_SPAN_MAX);
	/* A lost HELLO makes a step longer than the round trip, but seldom both steps. */
	client_pace_assume(&session->pace,
			   MIN(session->greeting_us, client->now_us - session->hello_first_us));
	session->next_sequence = 1;
	session->oldest_sequence = 1;
	session->losses_in_row = 0;
	if (session->is_wanted)
		client_map_on_found(client, session);
	session->is_wanted = false;
	session->is_renewing = false;
	if (session->has_former_ticket)
		client->known.cluster->has_former_session = true;
	session->stamp_us = session->hello_first_us;
	session->state = CLIENT_SESSION_OPEN;
	client->is_refused = false;
	client_known_on_grant(client, session, header->sequence);
	client->stats.sessions_opened++;
	client_path_init(client, session);
	if (client->map.partition_count == 0)
		client->fetch.not_before_us = client->now_us; /* all wait for it */
	if (client->map.partition_count == 0 || is_restarted)
		client_map_want_anew(client, session);
	client_request_judge_orphans(client, session, begin_us);
	return true;
}

static bool is_sane_grant(const struct wire_header *header, const struct wire_hello_reply *grant)
{
	return header->session_id != 0 && grant->worker_count > 0 &&
	       grant->datagram_size_max >= DATAGRAM_SIZE_MIN &&
	       grant->replay_window_size >= WINDOW_MIN;
}

static bool has_operations(const struct client_session *session)
{
	return session->queue_count || !TAILQ_EMPTY(&session->orphans);
}

/* Whether anybody waits for the handshake: operations, or the search for a map. */
static bool is_needed(const struct godwit *client, const struct client_session *session)
{
	return has_operations(session) ||
	       (session->is_renewing && session->hello_count < CLIENT_LOSSES_SUSPECT) ||
	       (session->is_wanted && (client_map_needs_handshakes(client) ||
				       client->now_us < client->fetch.greet_until_us));
}

/* The map is probably old. Writes that wait for this handshake are left to the node's successor, as
 * they are when a node does not answer.
 */
static void treat_as_silent(struct godwit *client, struct client_session *session)
{
	if (has_operations(session))
		client_map_want(client, NULL, true);
	if (session->hello_count >= CLIENT_LOSSES_SUSPECT)
		client_request_judge_orphans(client, session, CLIENT_FOREVER);
}

/* A new secret reaches the nodes one by one, so a node that refuses it is offered the former one. */
static void on_refusal(struct godwit *client, struct client_session *session)
{
	session->has_former_ticket =
		!session->has_former_ticket && client->login.former_ticket.size > 0;
	if (session->has_former_ticket) {
		session->refused_us = session->ticket_us;
		greet(client, session);
		return;
	}
	if (!client->is_refused)
		client->refused_ticket_us = session->ticket_us;
	client->is_refused = true;
	client_login_doubt(&client->login);
}

bool client_session_on_hello_reply(struct godwit *client, struct client_session *session,
				   const struct wire_header *header, const uint8_t *body,
				   size_t body_size, bool is_trusted)
{
	bool is_proving = session->state == CLIENT_SESSION_PROVING;
	struct wire_hello_reply reply;

	if (!wire_hello_reply_read(body, body_size, &reply) || reply.client_nonce != session->nonce)
		return false;
	/* A change of the cluster needs a series of a stranger's answers. */
	client_backoff_reset(&session->backoff);
	if (!client_known_admits(client, session, header->sequence, &reply)) {
		treat_as_silent(client, session);
		return false;
	}
	client->has_copies |= (reply.features & WIRE_FEATURE_COPIES) != 0;
	if (!is_proving && session->state != CLIENT_SESSION_GREETING)
		return false;
	if (reply.stage == WIRE_HELLO_GRANTED)
		return is_trusted && is_proving && is_sane_grant(header, &reply) &&
		       open_session(client, session, header, &reply);
	if (reply.stage == WIRE_HELLO_REFUSED && is_proving) {
		on_refusal(client, session);
		return true;
	}
	if (reply.stage != WIRE_HELLO_CHALLENGE || reply.challenge == 0 ||
	    reply.challenge == session->challenge)
		return false;
	if (!is_needed(client, session) && !is_carried(client, session)) {
		session->state = CLIENT_SESSION_IDLE;
		return true;
	}
	/* A sealed session's key depends on the challenge, and the node keeps the first key of each nonce. */
	if (is_proving && client->login.security) {
		session->hello_count = 0;
		greet(client, session);
		return true;
	}
	session->state = CLIENT_SESSION_PROVING;
	session->challenge = reply.challenge;
	session->greeting_us = client->now_us - session->hello_first_us;
	session->hello_first_us = client->now_us;
	session->hello_count = 0;
	send_hello(client, session);
	return true;
}

/* Several greetings fit even a short time-out, because a change of the cluster needs several answers in one call. */
uint64_t client_handshake_due_us(const struct godwit *client, const struct client_session *session)
{
	const struct client_pace *pace = &session->pace;
	uint32_t losses = session->hello_count ? session->hello_count - 1 : 0;
	const uint64_t choice_us = client->known.choice.due_us;
	const uint64_t due_us =
		session->hello_sent_us +
		MIN(client_pace_patience_us(pace, losses),
		    MAX(pace->patience_us_min, client_call_us(client) / CLIENT_TRANSMISSIONS_MIN));

	/* A new client takes its cluster at the first answer after its wait for silent addresses. */
	return session->hello_sent_us < choice_us ? MIN(due_us, choice_us) : due_us;
}

/* An address whose operations another session carries is greeted only now and then. But a search greets
 * it without a pause, because a change of the cluster needs an unbroken series of a stranger's answers.
 */
static bool may_pause(const struct godwit *client, struct client_session *session)
{
	if (session->is_wanted && client_map_needs_handshakes(client))
		return false;
	return is_carried(client, session) ? session->hello_count >= CLIENT_LOSSES_SUSPECT
					   : !is_needed(client, session);
}

void client_handshake_tick(struct godwit *client, struct client_session *session)
{
	if (client->now_us < client_handshake_due_us(client, session))
		return;
	session->is_unreached |= session->state == CLIENT_SESSION_GREETING && !session->boot_id &&
				 session->hello_count >= CLIENT_LOSSES_SUSPECT;
	if (may_pause(client, session)) {
		session->state = CLIENT_SESSION_IDLE;
		session->is_renewing = false;
		session->greet_after_us = client->now_us + GREET_PAUSE_US;
		return;
	}
	/* A search greets nodes that have ended, too. If that began the next search, they would never end. */
	if (session->hello_count >= CLIENT_LOSSES_SUSPECT && has_operations(session) &&
	    !is_carried(client, session))
		client_map_want(client, NULL, true);
	if (!client_session_may_repeat(client, session)) {
		session->hello_sent_us = client->now_us;
		session->hello_count++;
	} else if (session->state == CLIENT_SESSION_PROVING &&
		   session->hello_count >= PROOF_COUNT_MAX &&
		   client->now_us - session->hello_first_us >= 2 * session->greeting_us) {
		greet(client, session);
	} else {
		send_hello(client, session);
	}
}

void client_session_use_new_ticket(struct godwit *client)
{
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++) {
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket) {
			if (at->state == CLIENT_SESSION_OPEN) {
				client_session_activate(client, at);
			} else if (at->state == CLIENT_SESSION_PROVING) {
				/* A node keeps the key of the first HELLO with a nonce, so this takes a new nonce.
				 * If it has granted that HELLO, the session with a former secret has to be replaced.
				 */
				at->is_renewing |= at->ticket_us < client->login.secret_us;
				at->hello_count = 0;
				greet(client, at);
			}
		}
	}
}
