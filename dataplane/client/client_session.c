/* SPDX-License-Identifier: BSD-3-Clause */
/* Queues and repetitions of one server port. */
#include "dataplane/client/client_session.h"

#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/client/client.h"
#include "dataplane/client/client_handshake.h"

/* A node that stops serves its clients for longer than this after it has told the others, and so them, who has its partitions. */
#define SILENCE_US 300000u
/* A session ends before its sequences do. */
#define SEQUENCE_LAST 0xffff0000u
/* A sealed write is made only with a stamp of at most this age, so that it stays fresh for most of the longest time-out. */
#define STAMP_AGE_US_MAX 5000000u
/* Reads travel apart for this time, which is longer than the pause between two repetitions of a write. */
#define PARTED_US 500000u

/* ---- sessions by address ---- */

static uint32_t bucket_of(struct node_address address)
{
	uint32_t mixed = (node_address_alias(&address) ^ (uint32_t)address.port << 8) * 2654435761u;

	return mixed >> 24;
}

struct client_session *client_session_lookup(const struct godwit *client,
					     struct node_address address)
{
	struct client_session *session = client->buckets[bucket_of(address)];

	while (session && !node_address_equals(&session->address, &address))
		session = session->next_of_bucket;
	return session;
}

struct client_session *client_session_find(struct godwit *client, struct node_address address)
{
	struct client_session *session = client_session_lookup(client, address);
	uint32_t bucket = bucket_of(address);

	if (session)
		return session;
	session = calloc(1, sizeof(*session));
	if (!session)
		return NULL;
	session->address = address;
	if (client->login.security)
		client_key_init(&session->key, client->world.random(client->world.context));
	client_pace_init(&session->pace, client->retry_interval_us, client->timeout_us,
			 client->in_flight_max);
	client_overload_init(&session->overload, client->timeout_us, client->in_flight_max);
	TAILQ_INIT(&session->queue);
	TAILQ_INIT(&session->flight);
	TAILQ_INIT(&session->overtaken);
	TAILQ_INIT(&session->waiting);
	TAILQ_INIT(&session->orphans);
	session->next_of_bucket = client->buckets[bucket];
	client->buckets[bucket] = session;
	return session;
}

void client_session_destroy_all(struct godwit *client)
{
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++) {
		struct client_session *session = client->buckets[i];

		while (session) {
			struct client_session *next = session->next_of_bucket;

			client_key_fini(&session->key, client->login.security);
			free(session->ring);
			free(session);
			session = next;
		}
		client->buckets[i] = NULL;
	}
}

void client_session_activate(struct godwit *client, struct client_session *session)
{
	if (session->is_active)
		return;
	session->is_active = true;
	TAILQ_INSERT_TAIL(&client->active, session, active_link);
}

/* ---- sending, also for another session ---- */

/* A handle that is opening has little time, and may be waiting for a node that starts. */
bool client_session_may_repeat(struct godwit *client, struct client_session *session)
{
	if (client->map.partition_count == 0)
		return true;
	if (client_backoff_is_paused(&session->backoff, client->now_us))
		return false;
	client_backoff_on_send(&session->backoff, client->now_us, client->retry_interval_us,
			       client->world.random(client->world.context));
	return true;
}

void client_session_send(struct godwit *client, struct client_session *session,
			 const uint8_t *bytes, size_t size)
{
	uint8_t *sealed = client->login.burst;

	if (client->login.security) {
		bytes = memcpy(sealed, bytes, size);
		size = client_key_seal(&session->key, client->login.security, sealed, size, 0);
	}
	if (size > 0)
		client_send(client, session->address, bytes, size);
}

/* Whether the node behind 'home', which is reached by another address than the map's, is the one of 'session'. */
static bool is_at_home(const struct client_session *home, const struct client_session *session)
{
	return home->node_ipv4 != node_address_alias(&home->address) &&
	       home->node_ipv4 == node_address_alias(&session->address);
}

struct client_session *client_session_carrier(const struct godwit *client,
					      struct client_session *session)
{
	struct client_session *home = client->map.home;

	if (session->boot_id || !home || home == session || home->state != CLIENT_SESSION_OPEN)
		return session;
	return session->is_unreached || is_at_home(home, session) ? home : session;
}

bool client_session_may_write(const struct godwit *client, const struct client_session *session,
			      const struct client_session *carrier)
{
	if (carrier->losses_in_row >= CLIENT_LOSSES_SUSPECT ||
	    client->now_us - client->heard_us >= SILENCE_US ||
	    (client->login.security && client->now_us - carrier->stamp_us >= STAMP_AGE_US_MAX))
		return false;
	return carrier == session || session->is_carried_well || is_at_home(carrier, session);
}

/* ---- queue and ring ---- */

/* Puts the operation before the late ones of a queue that has some. One that continues earlier work
 * also passes the timely ones, because it has no time to wait through so long a queue again.
 */
static void insert_before_late(struct client_session *session, struct client_operation *operation)
{
	struct client_operation *next = session->first_late;

	if (client_operation_continues(operation)) {
		next = TAILQ_FIRST(&session->queue);
		while (next != session->first_late && client_operation_continues(next))
			next = TAILQ_NEXT(next, list_link);
	}
	TAILQ_INSERT_BEFORE(next, operation, list_link);
}

void client_session_enqueue(struct godwit *client, struct client_session *session,
			    struct client_operation *operation)
{
	operation->session = session;
	if (session->first_late)
		insert_before_late(session, operation);
	else
		TAILQ_INSERT_TAIL(&session->queue, operation, list_link);
	session->queue_count++;
	session->queue_writes += operation->is_write;
	session->queue_bytes += operation->wire_size;
	if (client_operation_continues(operation))
		client_hold_end(&client->hold);
	client_session_start(client, session);
}

void client_session_enqueue_first(struct godwit *client, struct client_session *session,
				  struct client_operation *operation)
{
	client_session_enqueue(client, session, operation);
	TAILQ_REMOVE(&session->queue, operation, list_link);
	TAILQ_INSERT_HEAD(&session->queue, operation, list_link);
}

void client_session_unqueue(struct client_session *session, struct client_operation *operation)
{
	if (operation == session->first_late)
		session->first_late = TAILQ_NEXT(operation, list_link);
	TAILQ_REMOVE(&session->queue, operation, list_link);
	session->queue_count--;
	session->queue_writes -= operation->is_write;
	session->queue_bytes -= operation->wire_size;
	operation->session = NULL;
}

void client_session_admit(struct client_session *session, struct client_request *request)
{
	request->session_id = session->id;
	request->token = session->token;
	request->sequence = session->next_sequence++;
	if (session->outstanding == 0)
		session->oldest_sequence = request->sequence;
	session->ring[request->sequence % CLIENT_SPAN_MAX] = request;
	session->outstanding++;
}

void client_session_release(struct client_session *session, struct client_request *request)
{
	session->ring[request->sequence % CLIENT_SPAN_MAX] = NULL;
	session->outstanding--;
	while (session->oldest_sequence != session->next_sequence &&
	       !session->ring[session->oldest_sequence % CLIENT_SPAN_MAX])
		session->oldest_sequence++;
}

static bool is_worn(const struct godwit *client, const struct client_session *session)
{
	return session->next_sequence >= SEQUENCE_LAST || session->is_outdated ||
	       (session->has_former_ticket ? session->refused_us < client->login.fetched_us
					   : session->ticket_us < client->login.worn_before_us);
}

/* A session is replaced only between requests, so that the outcome of no write is in doubt. */
static bool must_renew(const struct godwit *client, const struct client_session *session)
{
	return session->state == CLIENT_SESSION_OPEN && is_worn(client, session) &&
	       session->outstanding == 0;
}

/* Whether the server would still know the reply of the oldest request in flight after one more. */
static bool is_within_window(const struct client_session *session)
{
	const struct client_request *oldest;

	if (session->outstanding == 0)
		return true;
	oldest = session->ring[session->oldest_sequence % CLIENT_SPAN_MAX];
	return session->next_sequence - session->oldest_sequence < session->span_max &&
	       session->kept_bytes - oldest->kept_bytes_before + session->datagram_size_max <=
		       WIRE_REPLAY_BYTES_MIN;
}

/* A silent node gets little more than it has, but the window shrinks only for what turns out to be lost. */
static bool has_window(const struct client_session *session)
{
	return session->flying <
	       (session->losses_in_row ? CLIENT_WINDOW_MIN : session->pace.window);
}

static bool has_room(const struct godwit *client, const struct client_session *session)
{
	return client->charged == 0 ||
	       client->charged + client_socket_charge(session->path.size_max) <=
		       client->socket.room;
}

/* Writes that the node holds may fill the window and the limit. One request of reads may then follow
 * them, whose answer also shows that the node lives.
 */
static bool has_place_for_reads(const struct godwit *client, const struct client_session *session)
{
	const struct client_request *request;

	if (!client_session_is_parted(session, client->now_us))
		return false;
	TAILQ_FOREACH (request, &client->outbox, link) {
		if (request->session == session && !request->has_write)
			return false;
	}
	TAILQ_FOREACH (request, &session->flight, link) {
		if (!request->has_write)
			return false;
	}
	return true;
}

static bool has_place(const struct client_session *session)
{
	return session->outstanding < session->overload.limit && has_window(session);
}

static bool can_send(const struct godwit *client, const struct client_session *session,
		     const struct client_session *carrier)
{
	return carrier->state == CLIENT_SESSION_OPEN && session->queue_count &&
	       (has_place(carrier) || (!TAILQ_FIRST(&session->queue)->is_write &&
				       has_place_for_reads(client, carrier))) &&
	       is_within_window(carrier) && !is_worn(client, carrier) &&
	       has_room(client, carrier) && carrier->path.state != CLIENT_PATH_AWAITED &&
	       (!TAILQ_FIRST(&session->queue)->is_write ||
		client_session_may_write(client, session, carrier));
}

static bool is_write_waiting(const struct godwit *client, const struct client_session *session,
			     const struct client_session *carrier)
{
	const struct client_operation *first = TAILQ_FIRST(&session->queue);

	return first && first->is_write && carrier->state == CLIENT_SESSION_OPEN &&
	       !client_session_may_write(client, session, carrier);
}

/* A write waits until something has come back by way of 'carrier': asks for that. */
static void probe(struct godwit *client, struct client_session *session,
		  const struct client_session *carrier)
{
	if (is_write_waiting(client, session, carrier))
		client_probe(client, session, TAILQ_FIRST(&session->queue));
}

/* Moves the late operations at the front of the queue behind the timely ones. They keep their order,
 * and come before those that were late earlier, which have even less time.
 */
static void put_late_behind(const struct godwit *client, struct client_session *session,
			    struct client_demand timely)
{
	struct client_operation *const earlier = session->first_late;
	struct client_operation *first;

	while ((first = TAILQ_FIRST(&session->queue)) != session->first_late &&
	       !client_has_time(client, first, timely) && !client_operation_continues(first)) {
		TAILQ_REMOVE(&session->queue, first, list_link);
		if (earlier)
			TAILQ_INSERT_BEFORE(earlier, first, list_link);
		else
			TAILQ_INSERT_TAIL(&session->queue, first, list_link);
		if (session->first_late == earlier)
			session->first_late = first;
	}
}

/* Returns whether the oldest late operation is about to expire, although the node answers, because
 * timely ones take all that may be sent.
 */
static bool finds_excess(const struct godwit *client, const struct client_session *session,
			 const struct client_session *carrier)
{
	return TAILQ_FIRST(&session->queue) != session->first_late && carrier->losses_in_row == 0 &&
	       !client_has_time(client, TAILQ_LAST(&session->queue, client_operation_list),
				(struct client_demand){ 0, CLIENT_MARGIN_EXCESS }) &&
	       !can_send(client, session, carrier);
}

void client_session_part_reads(const struct godwit *client, struct client_session *session)
{
	session->parted_until_us = client->now_us + PARTED_US;
}

/* Moves the timely writes, or else the reads, before the others. Both keep their order. More may be
 * moved than one request takes, so an operation that was passed is not passed again behind those. The
 * write that publishes a large value stays behind its parts.
 */
static void put_first(struct client_session *session, bool is_write)
{
	const uint32_t count =
		is_write ? session->queue_writes : session->queue_count - session->queue_writes;
	const struct client_operation *const first = TAILQ_FIRST(&session->queue);
	struct client_operation *other = nullptr, *next = TAILQ_FIRST(&session->queue);

	for (uint32_t moved = 0;
	     next != session->first_late && moved < MIN(count, WIRE_OP_COUNT_MAX);) {
		struct client_operation *operation = next;

		next = TAILQ_NEXT(operation, list_link);
		moved += operation->is_write == is_write;
		if (operation->is_write != is_write && !other) {
			other = operation;
			if (other->deadline_us < first->deadline_us)
				return;
		} else if (operation->is_write == is_write && other &&
			   !(is_write && operation->transfer)) {
			TAILQ_REMOVE(&session->queue, operation, list_link);
			TAILQ_INSERT_BEFORE(other, operation, list_link);
		}
	}
}

/* The oldest operation decides whether the next request has writes or reads, unless it is a write that
 * cannot be sent.
 */
static void let_reads_pass(const struct godwit *client, struct client_session *session,
			   const struct client_session *carrier)
{
	if (session->queue_count > 0 && TAILQ_FIRST(&session->queue)->is_write &&
	    !can_send(client, session, carrier) && has_place_for_reads(client, carrier))
		put_first(session, false);
}

/* Makes one request, or ends one hopeless operation. Returns false if it can do neither. */
static bool send_next(struct godwit *client, struct client_session *session,
		      struct client_session *carrier)
{
	const bool is_parted = client_session_is_parted(carrier, client->now_us);
	const bool has_excess = client->now_us < client->excess.until_us;
	struct client_demand demand = { MAX(carrier->overload.expected_us,
					    has_excess ? client->excess.expected_us : 0),
					CLIENT_MARGIN_TIMELY };
	struct client_operation *first;

	put_late_behind(client, session, demand);
	if (is_parted)
		let_reads_pass(client, session, carrier);
	if (!can_send(client, session, carrier))
		return false;
	if (is_parted)
		put_first(session, TAILQ_FIRST(&session->queue)->is_write);
	first = TAILQ_FIRST(&session->queue);
	if (first == session->first_late)
		demand.margin = has_excess ? CLIENT_MARGIN_EXCESS : CLIENT_MARGIN_LATE;
	if (!client_has_time(client, first, demand) && !client_operation_continues(first)) {
		client_complete_later(client, first,
				      first->refusal != GODWIT_OK ? first->refusal
								  : GODWIT_TIMEOUT);
		return true;
	}
	if (!client_request_build(client, session, carrier, demand))
		return false;
	if (session->first_late && finds_excess(client, session, carrier))
		client->excess = (struct client_excess){ client->now_us + client->timeout_us,
							 carrier->overload.expected_us };
	return true;
}

static bool fills_request(const struct client_session *session,
			  const struct client_session *carrier)
{
	return session->queue_count >= WIRE_OP_COUNT_MAX ||
	       session->queue_bytes >= (TAILQ_FIRST(&session->queue)->is_write
						? client_segment_batch_size(carrier)
						: carrier->path.size_max);
}

void client_session_fill(struct godwit *client, struct client_session *session, bool only_full)
{
	struct client_session *carrier = client_session_carrier(client, session);

	probe(client, session, carrier);
	/* The bytes of a mixed queue do not tell whether its reads or its writes fill a request. */
	if (only_full && client_session_is_parted(carrier, client->now_us)) {
		let_reads_pass(client, session, carrier);
		return;
	}
	while (session->queue_count > 0 && (!only_full || fills_request(session, carrier))) {
		if (!send_next(client, session, carrier))
			return;
	}
}

/* ---- replies ---- */

static struct client_request *find_request(const struct client_session *session,
					   const struct wire_header *header)
{
	struct client_request *request = NULL;

	if (session->state == CLIENT_SESSION_OPEN && header->token == session->token)
		request = session->ring[header->sequence % CLIENT_SPAN_MAX];
	else
		TAILQ_FOREACH(request, &session->orphans, link)
	if (request->token == header->token && request->sequence == header->sequence)
		break;
	if (!request || request->sequence != header->sequence || request->transmissions == 0)
		return NULL;
	return request;
}

/* The server forgot the session, as it answered to 'refused'; NULL: to a question for the map. */
static void lose_session(struct godwit *client, struct client_session *session,
			 struct client_request *refused)
{
	session->state = CLIENT_SESSION_IDLE;
	client->stats.sessions_lost++;
	if (refused)
		client_request_orphan(client, refused, true);
	for (uint32_t i = 0; i < CLIENT_SPAN_MAX && session->outstanding; i++)
		if (session->ring[i])
			client_request_orphan(client, session->ring[i],
					      client->login.security != NULL);
	client_session_start(client, session);
}

/* The hint does not say which request was refused. All writes wait for the next grant, which may prove that the node had restarted. */
bool client_session_on_hint(struct godwit *client, struct client_session *session,
			    const struct wire_header *header)
{
	if (session->state != CLIENT_SESSION_OPEN || !client_key_is_refused(&session->key, header))
		return false;
	session->is_wanted = true;
	lose_session(client, session, NULL);
	return true;
}

bool client_session_on_reply(struct godwit *client, struct client_session *session,
			     const struct wire_header *header, const uint8_t *body,
			     size_t body_size)
{
	struct client_request *request = find_request(session, header);

	if (!request) {
		if (header->op_count != 0 && header->token == session->token)
			session->overload.stale_us = client->now_us;
		if (header->op_count != 0 || !client_map_is_asked(client, session, header))
			return false;
		session->is_wanted = true;
		lose_session(client, session, NULL);
		return true;
	}
	if (header->op_count == 0) {
		if (request->place == CLIENT_REQUEST_ORPHAN)
			client_request_orphan(client, request, true);
		else
			lose_session(client, session, request);
		return true;
	}
	if (header->session_id != request->session_id ||
	    !client_request_resolve(client, request, header->op_count, body, body_size))
		return false;
	session->losses_in_row = 0;
	session->quiet_since_us = client->now_us;
	client_map_notice(client, session, header->map_version);
	return true;
}

/* ---- time ---- */

/* While replies come, requests that none of them has overtaken are only queued somewhere. */
static uint64_t silence_due_us(const struct client_session *session)
{
	const struct client_request *first = TAILQ_FIRST(&session->flight);

	if (!first)
		return CLIENT_FOREVER;
	return MAX(first->sent_us, session->quiet_since_us) +
	       client_pace_patience_us(&session->pace, session->losses_in_row);
}

static uint64_t loss_due_us(const struct client_request *request)
{
	return request->sent_us +
	       client_pace_patience_us(&request->session->pace, MAX(request->transmissions, 1) - 1);
}

/* The node may only be slow, so one request is sent again. The newest comes first: its reply overtakes all that are lost.
 * Then the others take turns.
 */
static void tick_silence(struct godwit *client, struct client_session *session)
{
	struct client_request *request;

	if (client->now_us < silence_due_us(session))
		return;
	client_request_review_all(client, session);
	request = session->losses_in_row ? TAILQ_FIRST(&session->flight)
					 : TAILQ_LAST(&session->flight, client_request_list);
	if (request && client_session_may_repeat(client, session))
		client_request_send_again(client, request);
	session->quiet_since_us = client->now_us;
	session->losses_in_row++;
	if (session->losses_in_row >= CLIENT_LOSSES_SUSPECT)
		client_map_doubt(client, session);
}

static void tick_overtaken(struct godwit *client, struct client_session *session)
{
	struct client_request *request = TAILQ_FIRST(&session->overtaken);

	while (request && has_window(session)) {
		struct client_request *next = TAILQ_NEXT(request, link);

		if (client->now_us >= loss_due_us(request)) {
			client_pace_on_loss(&session->pace, request->sent_us, client->now_us);
			client_request_send_again(client, request);
		}
		request = next;
	}
}

static void tick_lists(struct godwit *client, struct client_session *session)
{
	struct client_request *request;

	while ((request = TAILQ_FIRST(&session->waiting)) && client->now_us >= request->due_us)
		client_request_send_again(client, request);
	while ((request = TAILQ_FIRST(&session->orphans)) && client->now_us >= request->due_us)
		client_request_abandon(client, request);
}

static bool is_busy(const struct client_session *session)
{
	return session->queue_count || session->outstanding || !TAILQ_EMPTY(&session->orphans) ||
	       session->state == CLIENT_SESSION_GREETING ||
	       session->state == CLIENT_SESSION_PROVING ||
	       client_path_due_us(session) != CLIENT_FOREVER;
}

/* Returns whether the outcome of some write may still be asked of the session's node. */
static bool may_query(const struct godwit *client, const struct client_session *session)
{
	const struct client_operation *operation;

	TAILQ_FOREACH (operation, &client->live, live_link) {
		if (operation->query)
			return true;
	}
	return !TAILQ_EMPTY(&session->orphans);
}

void client_session_tick(struct godwit *client, struct client_session *session)
{
	if (session->state == CLIENT_SESSION_GREETING || session->state == CLIENT_SESSION_PROVING)
		client_handshake_tick(client, session);
	else if (session->state == CLIENT_SESSION_IDLE && session->queue_count)
		client_session_start(client, session); /* who carried for it may be lost */
	else if (session->state == CLIENT_SESSION_OPEN)
		client_path_tick(client, session);
	client_segment_tick(client, session);
	tick_silence(client, session);
	tick_overtaken(client, session);
	tick_lists(client, session);
	if (must_renew(client, session)) {
		/* A node that does not know the new secret yet refuses the handshake, and would go on
		 * listing the former one.
		 */
		if (session->ticket_us < client->login.secret_us && !may_query(client, session))
			client_session_leave(client, session);
		session->state = CLIENT_SESSION_IDLE;
		session->has_former_ticket = false;
		session->is_renewing = client->login.security != NULL;
		if (session->queue_count || session->is_renewing)
			client_session_start(client, session);
	}
	if (is_busy(session))
		return;
	session->used_us = client->now_us;
	session->is_active = false;
	TAILQ_REMOVE(&client->active, session, active_link);
}

uint64_t client_session_due_us(const struct godwit *client, struct client_session *session,
			       uint64_t send_us)
{
	struct client_session *carrier = client_session_carrier(client, session);
	const struct client_request *request;
	uint64_t due_us = CLIENT_FOREVER;

	if (must_renew(client, session))
		return 0;
	if (can_send(client, session, carrier))
		due_us = send_us;
	if (is_write_waiting(client, session, carrier))
		due_us = session->probe_after_us;
	if (session->state == CLIENT_SESSION_IDLE && session->queue_count)
		due_us = MIN(due_us, session->greet_after_us);
	if (session->state == CLIENT_SESSION_GREETING || session->state == CLIENT_SESSION_PROVING)
		due_us = MIN(due_us, client_handshake_due_us(client, session));
	due_us = MIN(due_us, silence_due_us(session));
	due_us = MIN(due_us, client_path_due_us(session));
	for (request = TAILQ_FIRST(&session->overtaken); request && has_window(session);
	     request = TAILQ_NEXT(request, link))
		due_us = MIN(due_us, loss_due_us(request));
	if ((request = TAILQ_FIRST(&session->waiting)))
		due_us = MIN(due_us, request->due_us);
	if ((request = TAILQ_FIRST(&session->orphans)))
		due_us = MIN(due_us, request->due_us);
	return due_us;
}
