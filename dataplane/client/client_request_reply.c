/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges the reply to a request, and what becomes of requests whose session is lost. */
#include "dataplane/client/client_request.h"

#include <sys/param.h>

#include "dataplane/client/client_query.h"
#include "dataplane/client/client_request_parts.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_query.h"

/* After this many redirections in a row an operation waits a moment: the nodes do not agree yet. */
#define REDIRECT_COUNT_MAX 3u
/* After UNAVAILABLE, an operation waits this many retry intervals for another node's map. */
#define ELSEWHERE_INTERVALS 5u
/* If an operation of this age still gets RETRY, other nodes are asked for a newer map. */
#define RETRY_DOUBT_US 500000u
/* After RETRY, an operation pauses for at least its age divided by this, up to one retry interval.
 */
#define RETRY_AGE_SHARE 16u
/* After RETRY, a PUT_PART pauses this many times as long as other operations, because each attempt
 * sends all its bytes.
 */
#define PART_PAUSE_FACTOR 4u

/* ---- judging ---- */

/* Returns whether the request must be sent again as it is, because a refused write of it could
 * otherwise be executed twice: the node remembers nothing of it. See "What the replay window
 * remembers" in wire_format.h.
 */
static bool must_stay(const struct client_request *request, const struct wire_reply_op *replies,
		      uint8_t op_count)
{
	bool has_write = false;

	for (uint32_t i = 0; i < op_count; i++) {
		if (!wire_opcode_rule(request->opcodes[i])->is_write)
			continue;
		if (replies[i].status != WIRE_RETRY)
			return false;
		has_write = true;
	}
	return has_write;
}

static bool is_sane_reply(const struct wire_reply_op *reply, uint8_t opcode)
{
	if (reply->opcode != opcode || reply->status == WIRE_NEED_HELLO ||
	    reply->status >= WIRE_STATUS_COUNT)
		return false;
	return reply->status != WIRE_OK || wire_opcode_rule(opcode)->number_size == 0 ||
	       reply->value_size == (opcode == WIRE_META ? 0 : 8);
}

static bool read_replies(const struct client_request *request, uint8_t op_count,
			 const uint8_t *body, size_t body_size, struct wire_reply_op *replies)
{
	const uint8_t *end = body + body_size;

	if (op_count != request->op_count)
		return false;
	for (uint32_t i = 0; i < op_count; i++) {
		body = wire_reply_op_read(body, end, &replies[i]);
		if (!body || !is_sane_reply(&replies[i], request->opcodes[i]))
			return false;
	}
	return body == end;
}

/* Returns whether the node could not parse the datagram. It then sends one reply with opcode 0. */
static bool is_refused_whole(uint8_t op_count, const uint8_t *body, size_t body_size)
{
	const uint8_t *end = body + body_size;
	struct wire_reply_op reply;

	if (op_count != 1)
		return false;
	body = wire_reply_op_read(body, end, &reply);
	return body && body == end && reply.opcode == 0 && reply.status == WIRE_BAD_REQUEST;
}

static uint64_t age_us_of(const struct godwit *client, const struct client_operation *operation)
{
	return client->now_us + client->timeout_us - operation->deadline_us;
}

/* Returns the pause before the next attempt. 'operation' is NULL if it is resolved already. */
static uint64_t wait_us_of(const struct godwit *client, const struct client_session *session,
			   const struct client_operation *operation,
			   const struct wire_reply_op *reply)
{
	const uint64_t least_us = operation ? age_us_of(client, operation) / RETRY_AGE_SHARE : 0;
	uint64_t pause_us = client->retry_interval_us;

	if (reply->status == WIRE_RETRY && reply->value_size >= 4)
		pause_us = MAX(wire_get_u32(reply->value), MIN(least_us, pause_us));
	if (!operation || operation->deadline_us <= client->now_us)
		return pause_us;
	return client_overload_pause_us(&session->overload, pause_us,
					operation->deadline_us - client->now_us);
}

static void redirect(struct godwit *client, struct client_operation *operation,
		     struct node_address from, const struct wire_reply_op *reply)
{
	const struct node_address owner = wire_owner_read(reply->value, reply->value_size);

	client_map_want(client, NULL, false);
	client->stats.redirects++;
	if (owner.port == 0 || node_address_equals(&owner, &from) ||
	    operation->redirect_count++ >= REDIRECT_COUNT_MAX) {
		operation->redirect = NODE_ADDRESS_NONE;
		operation->redirect_count = 0;
		client_route_later(client, operation, client->now_us + client->retry_interval_us);
		return;
	}
	operation->redirect = owner;
	client_route(client, operation);
}

/* Repeats a read whose value did not fit into a shared reply. It gets a datagram of its own if this
 * has happened before, or if the reply had no value to improve the size estimate.
 */
static void ask_with_more_room(struct godwit *client, const struct client_request *request,
			       struct client_operation *operation)
{
	operation->is_alone = operation->was_too_large || !request->has_value;
	operation->was_too_large = true;
	client_route(client, operation);
}

/* Returns whether the reply carries a value. NO_SPACE may: a full node still returns the value for
 * GET_AND_TOUCH, though it cannot change the expiry.
 */
static bool has_value(const struct client_operation *operation, const struct wire_reply_op *reply)
{
	return wire_opcode_rule(operation->opcode)->returns_value &&
	       (reply->status == WIRE_OK ||
		(reply->status == WIRE_NO_SPACE && reply->version != 0));
}

static void deliver(struct godwit *client, struct client_operation *operation,
		    const struct wire_reply_op *reply)
{
	struct godwit_result result = { .status = (enum godwit_status)reply->status,
					.version = reply->version };

	if (operation->part_of) {
		client_transfer_take(client, operation, reply);
		return;
	}
	if (has_value(operation, reply)) {
		result.value = reply->value;
		result.value_size = reply->value_size;
		if (reply->flags & WIRE_REPLY_CLIENT_FLAGS &&
		    reply->value_size >= WIRE_CLIENT_FLAGS_SIZE) {
			result.value_size -= WIRE_CLIENT_FLAGS_SIZE;
			result.number = wire_get_u32(reply->value + result.value_size);
		}
		if ((reply->flags & WIRE_REPLY_HASH) && operation->tells_type)
			result.number |= GODWIT_ITEM_HASH;
		client_request_note_value_size(client, reply->value_size, true);
	}
	if (reply->status == WIRE_OK &&
	    (operation->opcode == WIRE_INCREMENT || operation->opcode == WIRE_COUNT))
		result.number = (int64_t)wire_get_u64(reply->value);
	if (reply->status == WIRE_OK && operation->opcode == WIRE_TTL)
		result.ttl_ms = wire_get_u64(reply->value);
	client_complete(client, operation, &result);
}

/* Returns whether the present map sends the operation to another node than that of 'session'. */
static bool is_routed_elsewhere(struct godwit *client, const struct client_session *session,
				const struct client_operation *operation)
{
	struct client_session *route = client_map_route(client, operation);

	return route && client_session_carrier(client, route)->boot_id != session->boot_id;
}

/* Tries another node, or asks one for its map, because the node that answered UNAVAILABLE may be
 * cut off or stopping. Returns false if there is no other node, or this was tried already.
 */
static bool look_elsewhere(struct godwit *client, struct client_session *session,
			   struct client_operation *operation)
{
	if (operation->was_unavailable)
		return false;
	if (is_routed_elsewhere(client, session, operation)) {
		operation->was_unavailable = true;
		client_route(client, operation);
		return true;
	}
	if (!client_map_want_elsewhere(client, session))
		return false;
	operation->was_unavailable = true;
	client_route_later(client, operation,
			   client->now_us + ELSEWHERE_INTERVALS * client->retry_interval_us);
	return true;
}

/* Asks another node for the map, because a replaced owner may answer RETRY for ever. A forced fetch
 * of the map is left alone, since it might be diverted to that very owner.
 */
static void doubt_retry(struct godwit *client, struct client_session *session,
			const struct client_operation *operation)
{
	if (!client->fetch.is_forced &&
	    (operation->query || age_us_of(client, operation) >= RETRY_DOUBT_US))
		client_map_want_elsewhere(client, session);
}

/* Schedules the next attempt after RETRY. A refused part has cost the node nearly as much as a
 * stored one, so it counts as a loss.
 */
static void retry(struct godwit *client, const struct client_request *request,
		  struct client_operation *operation, const struct wire_reply_op *reply)
{
	const uint64_t wait_us = wait_us_of(client, request->session, operation, reply);

	doubt_retry(client, request->session, operation);
	if (operation->opcode != WIRE_PUT_PART) {
		client_route_later(client, operation, client->now_us + wait_us);
		return;
	}
	client_pace_on_loss(&request->session->pace, request->sent_us, client->now_us);
	client_transfer_slow_down(client, operation->part_of,
				  client->now_us + PART_PAUSE_FACTOR * wait_us);
}

static void take_reply(struct godwit *client, const struct client_request *request,
		       struct client_operation *operation, const struct wire_reply_op *reply)
{
	struct client_session *session = request->session;
	const bool was_gathered = operation->is_gathered;

	/* That a worker leaves a read to the key's own one says nothing against the map. */
	operation->is_gathered = false;
	if (was_gathered && reply->status == WIRE_NOT_OWNER) {
		client_route(client, operation);
		return;
	}
	if (wire_status_is_refusal(reply->status)) {
		operation->refusal = (enum godwit_status)reply->status;
		if (operation->part_of && operation->part_of->operation->deadline_us != 0)
			operation->part_of->operation->refusal = operation->refusal;
	}
	if (reply->status == WIRE_RETRY) {
		retry(client, request, operation, reply);
	} else if (reply->status == WIRE_NOT_OWNER) {
		redirect(client, operation, session->address, reply);
	} else if (reply->status == WIRE_TOO_LARGE && request->op_count > 1 &&
		   wire_opcode_rule(operation->opcode)->returns_value && !operation->transfer &&
		   wire_descriptor_of(reply).size < session->long_size_max) {
		ask_with_more_room(client, request, operation);
	} else if (reply->status == WIRE_UNAVAILABLE &&
		   look_elsewhere(client, session, operation)) {
		return;
	} else if (reply->status == WIRE_UNAVAILABLE && client->has_copies) {
		operation->redirect = NODE_ADDRESS_NONE;
		operation->was_unavailable = false;
		client_route_later(client, operation, client->now_us + client->retry_interval_us);
	} else if (!client_transfer_go_on(client, session, operation, reply)) {
		deliver(client, operation, reply);
	}
}

/* Handles the reply to an operation that was taken out of 'request'. The reply to a RECALL is first
 * turned into that of its write.
 */
static void conclude(struct godwit *client, const struct client_request *request,
		     struct client_operation *operation, const struct wire_reply_op *reply)
{
	struct wire_reply_op queried;
	uint64_t sent_us;

	if (reply->status == WIRE_DENIED && client_denial_hold(client, request->session, operation))
		return;
	if (!operation->query || wire_status_is_refusal(reply->status)) {
		take_reply(client, request, operation, reply);
		return;
	}
	queried = *reply;
	sent_us = client_query_end(operation);
	/* Another cluster has never seen the write, although the former one may have executed it. */
	if (sent_us <= client->known.changed_us ||
	    !wire_query_conclude(&queried, operation->opcode,
				 (client_now_us(client) - sent_us) / 1000)) {
		client_complete_status(client, operation, GODWIT_UNKNOWN);
		return;
	}
	if (wire_query_lacks_value(&queried)) {
		client_transfer_touch_first(operation);
		operation->touched_version = queried.version;
	}
	take_reply(client, request, operation, &queried);
}

/* Keeps the refused writes in the request, to send it again. Its reads get their replies now. */
static void stay(struct godwit *client, struct client_request *request,
		 const struct wire_reply_op *replies, uint8_t op_count)
{
	uint64_t wait_us = 0;

	for (uint32_t i = 0; i < op_count; i++) {
		struct client_operation *operation;

		if (wire_opcode_rule(request->opcodes[i])->is_write) {
			uint64_t asked_us = wait_us_of(client, request->session,
						       request->operations[i], &replies[i]);

			wait_us = asked_us > wait_us ? asked_us : wait_us;
			if (request->operations[i])
				doubt_retry(client, request->session, request->operations[i]);
		} else if ((operation = client_request_take_operation(request, i))) {
			conclude(client, request, operation, &replies[i]);
		}
	}
	client_request_take_out(client, request);
	if (request->live_count == 0) {
		client_request_destroy(client, request);
	} else if (request->place == CLIENT_REQUEST_ORPHAN) {
		client_request_put_due(&request->session->orphans, request);
		client_request_abandon(client, request);
	} else {
		/* A waiting request occupies no socket, so requests to other nodes may use its
		 * budget.
		 */
		client_request_discharge(client, request);
		request->place = CLIENT_REQUEST_WAITING;
		request->due_us = client->now_us + wait_us;
		client_request_put_due(&request->session->waiting, request);
	}
}

static void end(struct godwit *client, struct client_request *request,
		const struct wire_reply_op *replies, uint8_t op_count)
{
	client_request_take_out(client, request);
	for (uint32_t i = 0; i < op_count; i++) {
		struct client_operation *operation = client_request_take_operation(request, i);

		if (operation)
			conclude(client, request, operation, &replies[i]);
	}
	client_request_destroy(client, request);
}

/* Completes all remaining operations of the request with 'status', and destroys the request. */
static void end_all(struct godwit *client, struct client_request *request,
		    enum godwit_status status)
{
	client_request_take_out(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = client_request_take_operation(request, i);

		if (operation)
			client_complete_status(client, operation, status);
	}
	client_request_destroy(client, request);
}

/* Measures the round trip, and marks earlier unanswered requests as overtaken. Those are lost, or
 * the node holds their replies back.
 */
static void note_answered(struct godwit *client, struct client_request *request)
{
	struct client_session *session = request->session;
	uint64_t elapsed_us = client->now_us - request->sent_us;
	struct client_request *earlier;

	session->stamp_us = MAX(session->stamp_us, request->first_sent_us);
	if (request->transmissions == 1)
		client_pace_on_reply(&session->pace, elapsed_us);
	else if (session->losses_in_row)
		client_pace_on_late_reply(&session->pace, elapsed_us);
	if (request->place != CLIENT_REQUEST_FLIGHT)
		return;
	while ((earlier = TAILQ_FIRST(&session->flight)) != request) {
		client_request_take_out(client, earlier);
		earlier->place = CLIENT_REQUEST_OVERTAKEN;
		TAILQ_INSERT_TAIL(&session->overtaken, earlier, link);
	}
}

/* Tells the session's limit whether the node has served the request, or put all of it off. */
static void note_load(const struct godwit *client, const struct client_request *request,
		      const struct wire_reply_op *replies, uint8_t op_count)
{
	struct client_session *session = request->session;
	const struct client_sample served = sample_of(client, request);

	for (uint32_t i = 0; i < op_count; i++) {
		if (replies[i].status != WIRE_RETRY) {
			client_overload_on_served(&session->overload, &served);
			return;
		}
	}
	client_overload_on_refused(&session->overload, request->sent_us, client->now_us,
				   session->outstanding);
}

/* A fence is a DELETE without effect that takes the sequence number of a write too long for the
 * path. Returns whether the node has executed or finally refused it, and so will never execute the
 * write.
 */
static bool is_fence_reply(uint8_t op_count, const uint8_t *body, size_t body_size)
{
	struct wire_reply_op reply = { 0 };

	return op_count == 1 &&
	       wire_reply_op_read(body, body + body_size, &reply) == body + body_size &&
	       reply.opcode == WIRE_DELETE &&
	       (reply.status == WIRE_NOT_FOUND || reply.status == WIRE_VERSION_MISMATCH ||
		reply.status == WIRE_NOT_OWNER || reply.status == WIRE_UNAVAILABLE ||
		reply.status == WIRE_TOO_FEW_COPIES);
}

/* Turns the reply to a GET that was sent as GET_PART into a GET's reply: the whole value, or
 * TOO_LARGE.
 */
static void unwrap_limited(struct godwit *client, const struct client_session *session,
			   struct wire_reply_op *reply)
{
	uint32_t flags_size = reply->flags & WIRE_REPLY_CLIENT_FLAGS ? WIRE_CLIENT_FLAGS_SIZE : 0;
	uint32_t total;

	reply->opcode = WIRE_GET;
	if (reply->status != WIRE_OK)
		return;
	if (reply->value_size < WIRE_PART_TOTAL_SIZE + flags_size) {
		reply->status = WIRE_BAD_REQUEST;
		return;
	}
	total = wire_get_u32(reply->value);
	reply->value += WIRE_PART_TOTAL_SIZE;
	reply->value_size -= WIRE_PART_TOTAL_SIZE;
	if (reply->value_size - flags_size == total)
		return;
	/* The bytes of the value must not be taken for a descriptor. */
	reply->value_size = 0;
	reply->status = WIRE_TOO_LARGE;
	client_request_note_value_size(client, MIN(total, session->path.size_max), true);
}

bool client_request_resolve(struct godwit *client, struct client_request *request, uint8_t op_count,
			    const uint8_t *body, size_t body_size)
{
	struct wire_reply_op replies[WIRE_OP_COUNT_MAX];

	if (request->is_fence && is_fence_reply(op_count, body, body_size)) {
		note_answered(client, request);
		client_request_dissolve(client, request);
		return true;
	}
	if (!request->is_fence && is_refused_whole(op_count, body, body_size)) {
		end_all(client, request, GODWIT_BAD_REQUEST);
		return true;
	}
	if (!read_replies(request, op_count, body, body_size, replies))
		return false;
	note_answered(client, request);
	note_load(client, request, replies, op_count);
	if (request->cut || body_size > request->session->datagram_size_max)
		request->session->long_passed_us = client->now_us;
	for (uint32_t i = 0; i < op_count; i++)
		if (request->operations[i] && is_limited(request, i))
			unwrap_limited(client, request->session, &replies[i]);
	for (uint32_t i = 0; i < op_count; i++) {
		uint8_t status = replies[i].status;

		request->owner->is_carried_well |= status != WIRE_NOT_OWNER && status != WIRE_RETRY;
		request->has_value |= status == WIRE_OK && replies[i].value_size > 0 &&
				      wire_opcode_rule(replies[i].opcode)->returns_value;
	}
	if (must_stay(request, replies, op_count))
		stay(client, request, replies, op_count);
	else
		end(client, request, replies, op_count);
	return true;
}

/* ---- lost sessions ---- */

void client_request_orphan(struct godwit *client, struct client_request *request, bool is_refused)
{
	/* For a sealed handle a refusal proves nothing: an attacker may have forged the NEED_HELLO,
	 * or delivered a copy of the request earlier.
	 */
	bool surely_not_executed =
		request->transmissions == 0 ||
		(is_refused && request->transmissions == 1 && !client->login.security);
	struct client_session *session = request->session;

	client_request_take_out(client, request);
	if (request->place != CLIENT_REQUEST_ORPHAN)
		client_session_release(session, request);
	request->place = CLIENT_REQUEST_ORPHAN;
	client_request_discharge(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = request->operations[i];

		if (!operation || (operation->is_write && !surely_not_executed))
			continue;
		client_request_take_operation(request, i);
		client_route(client, operation);
	}
	if (request->live_count == 0) {
		client_request_destroy(client, request);
		return;
	}
	request->due_us =
		client->now_us + client_pace_patience_us(&session->pace, session->losses_in_row);
	if (is_refused)
		request->due_us = CLIENT_FOREVER;
	client_request_put_due(&session->orphans, request);
	if (is_refused && session->state == CLIENT_SESSION_OPEN)
		client_request_abandon(client, request);
}

void client_request_judge_orphans(struct godwit *client, struct client_session *session,
				  uint64_t begin_us)
{
	struct client_request *request = TAILQ_FIRST(&session->orphans);

	while (request) {
		struct client_request *next = TAILQ_NEXT(request, link);

		if (request->first_sent_us >= begin_us)
			client_request_dissolve(client, request);
		else if (request->due_us == CLIENT_FOREVER)
			client_request_abandon(client, request);
		request = next;
	}
}

void client_request_abandon(struct godwit *client, struct client_request *request)
{
	if (client->has_copies)
		client_request_query_all(client, request);
	else
		end_all(client, request, GODWIT_UNKNOWN);
}
