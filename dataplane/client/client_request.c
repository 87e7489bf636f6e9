/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds, sends and judges datagrams of operations. */
#include "dataplane/client/client_request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/client/client.h"
#include "dataplane/client/client_recall.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_recall.h"

/* After this many redirections in a row an operation waits a moment: the nodes do not agree yet. */
#define REDIRECT_COUNT_MAX 3u
/* Bytes of a value, guessed while none was read or written. */
#define VALUE_SIZE_USUAL 64u
#define VALUE_SIZE_SCALE 16
#define VALUE_SIZE_WEIGHT 8
/* An operation that no node here may execute waits so many intervals for word from another node. */
#define ELSEWHERE_INTERVALS 5u
/* An operation that is put off for so long asks other nodes whether its partition has a new owner. */
#define RETRY_DOUBT_US 500000u
/* After so many losses in a row a node may be dead, and its successor is asked about writes. */
#define LOSSES_RECALL 3u
/* No item has this version, so a fence deletes nothing. */
#define FENCE_VERSION UINT64_MAX
/* Bytes of a GET_PART's reply value that are not the item's. */
#define PART_EXTRA_SIZE (WIRE_PART_TOTAL_SIZE + WIRE_CLIENT_FLAGS_SIZE)

/* ---- sizes of values ---- */

/* What a value takes beside others, so that most datagrams' replies fit. */
static uint32_t value_size_guess(const struct godwit *client)
{
	const struct client_value_sizes *sizes = &client->value_sizes;

	if (!sizes->is_known)
		return VALUE_SIZE_USUAL;
	return (uint32_t)(sizes->mean + sizes->deviation / 2 + VALUE_SIZE_SCALE - 1) /
	       VALUE_SIZE_SCALE;
}

static void note_value_size(struct godwit *client, uint32_t size, bool is_read)
{
	struct client_value_sizes *sizes = &client->value_sizes;
	int32_t distance = (int32_t)size * VALUE_SIZE_SCALE - sizes->mean;

	if (sizes->has_read && !is_read)
		return;
	if (!sizes->is_known || sizes->has_read != is_read) {
		*sizes = (struct client_value_sizes){ .mean = sizes->mean + distance,
						      .is_known = true,
						      .has_read = is_read };
		return;
	}
	sizes->mean += distance / VALUE_SIZE_WEIGHT;
	sizes->deviation += (abs(distance) - sizes->deviation) / VALUE_SIZE_WEIGHT;
}

/* ---- building ---- */

/* A node fills a reply up to its own size. On a narrower path only GET_PART, which names a size, may ask for a value. */
static bool must_limit_replies(const struct client_session *session)
{
	return session->path.size_max < session->datagram_size_max &&
	       session->large_value_size_max > 0;
}

static bool fits_alone(const struct client_session *session,
		       const struct client_operation *operation)
{
	if (operation->opcode == WIRE_GET_PART)
		return operation->part.size + WIRE_CLIENT_FLAGS_SIZE <=
		       wire_get_part_room(session->path.size_max);
	return WIRE_HEADER_SIZE + operation->wire_size <= session->path.size_max &&
	       operation->value_size <= session->value_size_max;
}

/* What is taken from the front of a queue: how many, and the bytes they and (as far as can be
 * guessed) their replies need.
 */
struct load {
	uint32_t value_size; /* that is guessed for each value */
	uint32_t count;
	uint32_t size;
	uint32_t reply_size;
	uint32_t reply_size_guess;
	uint32_t value_count;   /* replies with a value ... */
	uint32_t limited_count; /* ... and those among them that are GETs, sent as GET_PART */
	bool has_write;
};

static bool load_add(struct load *load, const struct client_session *session,
		     const struct client_operation *operation)
{
	bool has_value = wire_opcode_rule(operation->opcode)->returns_value;
	bool is_limited = operation->opcode == WIRE_GET && must_limit_replies(session);
	uint32_t reply_size =
		wire_opcode_reply_size(operation->opcode) + (is_limited ? PART_EXTRA_SIZE : 0);
	struct load sum = *load;

	sum.count++;
	sum.size += operation->wire_size + (is_limited ? WIRE_GET_PART_SIZE : 0);
	sum.reply_size += reply_size;
	sum.reply_size_guess += reply_size + (has_value ? MAX(load->value_size, is_limited) : 0);
	sum.has_write |= operation->is_write;
	sum.value_count += has_value;
	sum.limited_count += is_limited;
	if (load->count &&
	    (operation->is_alone || sum.count > WIRE_OP_COUNT_MAX ||
	     sum.size > session->path.size_max || sum.reply_size_guess > session->path.size_max))
		return false;
	*load = sum;
	return true;
}

static uint32_t reply_size_max_of(const struct client_session *session, const struct load *load)
{
	if (load->value_count == 0)
		return load->reply_size;
	return must_limit_replies(session) ? session->path.size_max : session->datagram_size_max;
}

/* Its count is 0 when nothing can be sent now. */
static struct load measure(struct godwit *client, const struct client_session *owner,
			   struct client_session *session)
{
	bool may_write = client_session_may_write(client, owner, session);
	struct load load = { .value_size = value_size_guess(client),
			     .size = WIRE_HEADER_SIZE,
			     .reply_size = WIRE_HEADER_SIZE,
			     .reply_size_guess = WIRE_HEADER_SIZE };
	struct client_operation *operation = TAILQ_FIRST(&owner->queue);

	while (operation && (may_write || !operation->is_write)) {
		bool fits = fits_alone(session, operation);

		if (operation->opcode == WIRE_GET_AND_TOUCH && must_limit_replies(session))
			client_transfer_touch_first(operation);
		if (fits && (!load_add(&load, session, operation) || operation->is_alone))
			break;
		if (fits) {
			operation = TAILQ_NEXT(operation, list_link);
			continue;
		}
		if (load.count || !client_path_may_risk(&session->path, operation->wire_size))
			break;
		client_transfer_split(client, session, operation);
		operation = TAILQ_FIRST(&owner->queue);
	}
	if (load.has_write &&
	    !client_path_may_risk(&session->path,
				  MAX(load.size, reply_size_max_of(session, &load))))
		load.count = 0;
	return load;
}

static struct client_request *create(struct client_session *session, const struct load *load)
{
	size_t operations_size = load->count * sizeof(struct client_operation *);
	struct client_request *request =
		malloc(sizeof(*request) + operations_size + load->count + load->size);

	if (!request)
		return NULL;
	*request = (struct client_request){ .session = session,
					    .op_count = load->count,
					    .live_count = load->count,
					    .reply_size_max = reply_size_max_of(session, load),
					    .size = load->size };
	request->operations = (struct client_operation **)(request + 1);
	request->opcodes = (uint8_t *)(request->operations + load->count);
	request->bytes = request->opcodes + load->count;
	return request;
}

/* Whether operation 'i', which is live, is a GET that is sent as GET_PART. */
static bool is_limited(const struct client_request *request, uint32_t i)
{
	return request->opcodes[i] == WIRE_GET_PART && request->operations[i]->opcode == WIRE_GET;
}

static uint32_t sent_size_of(const struct client_request *request, uint32_t i)
{
	return request->operations[i]->wire_size +
	       (is_limited(request, i) ? WIRE_GET_PART_SIZE : 0);
}

/* Limited GETs share the room of the reply equally. */
static void encode(const struct godwit *client, struct client_request *request,
		   const struct load *load)
{
	struct wire_header header = { .kind = WIRE_REQUEST,
				      .op_count = (uint8_t)request->op_count,
				      .session_id = request->session_id,
				      .token = request->token,
				      .sequence = request->sequence,
				      .map_version = client->map.version };
	uint8_t *at = request->bytes + WIRE_HEADER_SIZE;

	wire_header_write(request->bytes, &header);
	for (uint32_t i = 0; i < request->op_count; i++) {
		memcpy(at, request->operations[i]->wire, request->operations[i]->wire_size);
		if (load->limited_count && request->opcodes[i] == WIRE_GET) {
			const struct wire_get_part first = { .size = (request->reply_size_max -
								      load->reply_size) /
								     load->limited_count };

			at[0] = request->opcodes[i] = WIRE_GET_PART;
			wire_put_u32(at + 4, WIRE_GET_PART_SIZE);
			wire_get_part_write(at + request->operations[i]->wire_size, &first);
		}
		at += sent_size_of(request, i);
	}
}

/* It is in the node's socket, which is taken to be like this one, or its reply is here. */
static void charge(struct godwit *client, struct client_request *request)
{
	request->charge = client_socket_charge(MAX(request->size, request->reply_size_max));
	client->charged += request->charge;
}

static void put_in_outbox(struct godwit *client, struct client_request *request)
{
	request->place = CLIENT_REQUEST_OUTBOX;
	request->session->flying++;
	TAILQ_INSERT_TAIL(&client->outbox, request, link);
}

/* Bytes the server keeps of the reply at most, out of those it counts. */
static uint32_t kept_bytes_of(const struct client_session *session, const struct load *load)
{
	if (!load->has_write)
		return 0;
	if (load->value_count)
		return session->datagram_size_max;
	return load->reply_size <= WIRE_HEADER_SIZE + WIRE_REPLAY_SMALL_REPLY_SIZE
		       ? 0
		       : load->reply_size;
}

bool client_request_build(struct godwit *client, struct client_session *owner,
			  struct client_session *session)
{
	struct load load = measure(client, owner, session);
	struct client_request *request = load.count ? create(session, &load) : NULL;

	if (!request)
		return false;
	for (uint32_t i = 0; i < load.count; i++) {
		struct client_operation *operation = TAILQ_FIRST(&owner->queue);

		client_session_unqueue(owner, operation);
		if (wire_opcode_rule(operation->opcode)->stores_value)
			note_value_size(client, operation->value_size, false);
		operation->request = request;
		operation->request_index = i;
		request->operations[i] = operation;
		request->opcodes[i] = operation->opcode;
	}
	request->owner = owner;
	client_session_start(client, session);
	client_session_admit(session, request);
	request->kept_bytes_before = session->kept_bytes;
	session->kept_bytes += kept_bytes_of(session, &load);
	encode(client, request, &load);
	charge(client, request);
	put_in_outbox(client, request);
	return true;
}

/* ---- from place to place ---- */

static struct client_request_list *list_of(struct godwit *client, struct client_request *request)
{
	switch (request->place) {
	case CLIENT_REQUEST_OUTBOX:
		return &client->outbox;
	case CLIENT_REQUEST_FLIGHT:
		return &request->session->flight;
	case CLIENT_REQUEST_OVERTAKEN:
		return &request->session->overtaken;
	case CLIENT_REQUEST_WAITING:
		return &request->session->waiting;
	case CLIENT_REQUEST_ORPHAN:
	default:
		return &request->session->orphans;
	}
}

static void take_out(struct godwit *client, struct client_request *request)
{
	TAILQ_REMOVE(list_of(client, request), request, link);
	if (request->place == CLIENT_REQUEST_OUTBOX || request->place == CLIENT_REQUEST_FLIGHT)
		request->session->flying--;
}

static void discharge(struct godwit *client, struct client_request *request)
{
	client->charged -= request->charge;
	request->charge = 0;
}

/* Into WAITING or ORPHAN, sorted by when it is due. */
static void put_due(struct client_request_list *list, struct client_request *request)
{
	struct client_request *before = TAILQ_LAST(list, client_request_list);

	while (before && before->due_us > request->due_us)
		before = TAILQ_PREV(before, client_request_list, link);
	if (before)
		TAILQ_INSERT_AFTER(list, before, request, link);
	else
		TAILQ_INSERT_HEAD(list, request, link);
}

/* Ends a request that holds no operation any more, and is in no list. */
static void destroy(struct godwit *client, struct client_request *request)
{
	discharge(client, request);
	if (request->place != CLIENT_REQUEST_ORPHAN)
		client_session_release(request->session, request);
	free(request);
}

static struct client_operation *take_operation(struct client_request *request, uint32_t i)
{
	struct client_operation *operation = request->operations[i];

	if (!operation)
		return NULL;
	request->operations[i] = NULL;
	request->live_count--;
	operation->request = NULL;
	operation->was_sent |= request->transmissions > 0;
	return operation;
}

/* Makes a request that was never sent one without its operation 'i', which must not be executed any more: its outcome is
 * told. So all that such a request holds is live.
 */
static void cut_out(struct client_request *request, uint32_t i)
{
	uint8_t *at = request->bytes + WIRE_HEADER_SIZE;
	uint32_t wire_size = sent_size_of(request, i);

	for (uint32_t before = 0; before < i; before++)
		at += sent_size_of(request, before);
	request->size -= wire_size;
	memmove(at, at + wire_size, (size_t)(request->bytes + request->size - at));
	request->op_count--;
	request->bytes[WIRE_AT_OP_COUNT] = (uint8_t)request->op_count;
	for (; i < request->op_count; i++) {
		request->operations[i] = request->operations[i + 1];
		request->operations[i]->request_index = i;
		request->opcodes[i] = request->opcodes[i + 1];
	}
}

void client_request_detach(struct godwit *client, struct client_operation *operation)
{
	struct client_request *request = operation->request;
	uint32_t i = operation->request_index;

	if (request->transmissions == 0)
		cut_out(request, i);
	else
		request->operations[i] = NULL;
	request->live_count--;
	operation->request = NULL;
	operation->was_sent |= request->transmissions > 0;
	if (request->live_count)
		return;
	take_out(client, request);
	destroy(client, request);
}

static void dissolve(struct godwit *client, struct client_request *request)
{
	take_out(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = take_operation(request, i);

		if (operation)
			client_route(client, operation);
	}
	destroy(client, request);
}

/* Reads may be asked of another node, when the map has changed meanwhile; a write stays where it
 * was sent.
 */
static bool is_misrouted(struct godwit *client, struct client_request *request)
{
	bool is_misrouted = false;
	struct client_session *route;

	for (uint32_t i = 0; i < request->op_count; i++) {
		if (!request->operations[i])
			continue;
		if (request->transmissions && request->operations[i]->is_write)
			return false;
		route = client_map_route(client, request->operations[i]);
		is_misrouted |= !route || client_session_carrier(client, route) != request->session;
	}
	return is_misrouted;
}

/* Whether the request's node is silent, and the map names another one by now. */
static bool has_successor(struct godwit *client, struct client_request *request)
{
	bool is_replaced = false;

	if (request->transmissions == 0 || request->session->losses_in_row < LOSSES_RECALL)
		return false;
	for (uint32_t i = 0; i < request->op_count; i++) {
		if (!request->operations[i])
			continue;
		if (client->has_copies)
			request->operations[i]->redirect = (struct client_address){ 0, 0 };
		is_replaced |= client_map_route(client, request->operations[i]) != request->owner;
	}
	return is_replaced;
}

static void recall_all(struct godwit *client, struct client_request *request)
{
	take_out(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = take_operation(request, i);

		if (operation && operation->is_write &&
		    (request->is_fence || !client_recall_begin(operation, request)))
			client_complete_status(client, operation, GODWIT_UNKNOWN);
		else if (operation)
			client_route(client, operation);
	}
	destroy(client, request);
}

static bool has_sent_write(const struct client_request *request)
{
	for (uint32_t i = 0; request->transmissions && i < request->op_count; i++)
		if (request->operations[i] && request->operations[i]->is_write)
			return true;
	return false;
}

/* Not where the keys belong to several workers of the node: the fence would meet another replay window than the write. */
static void make_fence(const struct godwit *client, struct client_request *request)
{
	const uint8_t *at = request->bytes + WIRE_HEADER_SIZE;
	uint8_t key[WIRE_KEY_SIZE_MAX];
	struct wire_request_op fence = { .opcode = WIRE_DELETE,
					 .flags = WIRE_HAS_VERSION,
					 .version = FENCE_VERSION,
					 .key = key };
	struct wire_request_op op;
	uint32_t first_worker = 0;

	while ((at = wire_request_op_read(at, request->bytes + request->size, &op))) {
		uint32_t worker =
			wire_partition_of(op.key, op.key_size, client->map.partition_count) %
			request->session->worker_count;

		if (fence.key_size == 0) {
			first_worker = worker;
			fence.key_size = op.key_size;
			memcpy(key, op.key, op.key_size);
		}
		if (worker != first_worker)
			return;
	}
	wire_request_op_write(request->bytes + WIRE_HEADER_SIZE, &fence);
	request->bytes[WIRE_AT_OP_COUNT] = 1;
	request->size = WIRE_HEADER_SIZE + (uint32_t)wire_request_op_size(&fence);
	request->is_fence = true;
}

/* False: the request is gone. */
static bool review(struct godwit *client, struct client_request *request)
{
	struct client_session *session = request->session;
	bool is_too_long = request->size > session->path.size_max;
	bool is_too_wide = is_too_long || (must_limit_replies(session) &&
					   request->reply_size_max > session->path.size_max);

	if (has_successor(client, request)) {
		if (client->has_copies) {
			recall_all(client, request);
			return false;
		}
		client_session_ask_features(client, client->map.home);
	}
	if (is_misrouted(client, request) || (is_too_wide && !has_sent_write(request))) {
		dissolve(client, request);
		return false;
	}
	if (is_too_long)
		make_fence(client, request);
	if (session->losses_in_row) /* a dead node must not keep the socket from the others */
		discharge(client, request);
	return true;
}

void client_request_review_all(struct godwit *client, struct client_session *session)
{
	struct client_request_list *lists[] = { &session->overtaken, &session->flight };
	struct client_request *next;

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		for (struct client_request *at = TAILQ_FIRST(lists[i]); at; at = next) {
			next = TAILQ_NEXT(at, link);
			review(client, at);
		}
}

void client_request_send_again(struct godwit *client, struct client_request *request)
{
	struct client_session *session = request->session;

	if (!review(client, request))
		return;
	if (request->place == CLIENT_REQUEST_WAITING)
		charge(client, request);
	else if (request->transmissions > 1 || session->losses_in_row)
		client_path_suspect(client, session, MAX(request->size, request->reply_size_max));
	take_out(client, request);
	put_in_outbox(client, request);
}

/* ---- sending ---- */

static void mark_sent(struct godwit *client, struct client_request *request, bool is_taken)
{
	take_out(client, request);
	request->place = CLIENT_REQUEST_FLIGHT;
	request->session->flying++;
	request->sent_us = client->now_us;
	TAILQ_INSERT_TAIL(&request->session->flight, request, link);
	if (!is_taken)
		return;
	client->stats.datagrams_sent++;
	client->stats.retransmissions += request->transmissions > 0;
	if (request->transmissions == 0)
		request->first_sent_us = client->now_us;
	request->transmissions++;
}

/* The kernel knows that the path takes no datagram of this size. One that was sent before counts as lost. */
static void on_too_long(struct godwit *client, struct client_request *request)
{
	bool can_shrink = request->size > CLIENT_PATH_SIZE_MIN;

	if (can_shrink)
		client_path_refused(client, request->session, request->size);
	if (can_shrink && request->transmissions == 0)
		dissolve(client, request);
	else
		mark_sent(client, request, false);
}

/* One system call. False: nothing more can be sent now. */
static bool flush_burst(struct godwit *client)
{
	struct client_datagram datagrams[CLIENT_SOCKET_BURST];
	struct client_request *request;
	size_t count = 0;
	int sent;

	TAILQ_FOREACH(request, &client->outbox, link)
	{
		if (count == CLIENT_SOCKET_BURST)
			break;
		wire_put_u32(request->bytes + WIRE_AT_MAP_VERSION, client->map.version);
		datagrams[count++] = (struct client_datagram){ request->session->address,
							       request->bytes, request->size };
	}
	if (count == 0)
		return false;
	sent = client_socket_send(&client->socket, datagrams, count);
	for (int i = 0; i < sent; i++)
		mark_sent(client, TAILQ_FIRST(&client->outbox), true);
	if (sent > 0)
		return true;
	if (sent == 0 || sent == -EAGAIN || sent == -ENOBUFS || sent == -ENOMEM)
		return false;
	if (sent == -EMSGSIZE)
		on_too_long(client, TAILQ_FIRST(&client->outbox));
	else
		mark_sent(client, TAILQ_FIRST(&client->outbox), false);
	return true;
}

void client_request_flush(struct godwit *client)
{
	while (flush_burst(client))
		;
}

/* ---- judging ---- */

/* Whether the request must be sent again as it is, because a refused write of it could otherwise be
 * executed twice: the node remembers nothing of it. See "What the replay window remembers" in
 * wire_format.h.
 */
static bool must_stay(const struct client_request *request, const struct wire_reply_op *replies)
{
	bool has_write = false;

	for (uint32_t i = 0; i < request->op_count; i++) {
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
	       reply->value_size == 8;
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

/* One reply operation with opcode 0: the server could not parse the datagram. */
static bool is_refused_whole(uint8_t op_count, const uint8_t *body, size_t body_size)
{
	struct wire_reply_op reply;

	return op_count == 1 &&
	       wire_reply_op_read(body, body + body_size, &reply) == body + body_size &&
	       reply.opcode == 0 && reply.status == WIRE_BAD_REQUEST;
}

static uint64_t wait_us_of(const struct godwit *client, const struct wire_reply_op *reply)
{
	if (reply->status == WIRE_RETRY && reply->value_size >= 4)
		return wire_get_u32(reply->value);
	return client->retry_interval_us;
}

static void redirect(struct godwit *client, struct client_operation *operation,
		     struct client_address from, const struct wire_reply_op *reply)
{
	struct client_address owner = { 0, 0 };

	if (reply->value_size >= WIRE_OWNER_SIZE)
		owner = (struct client_address){ wire_get_u32(reply->value),
						 wire_get_u16(reply->value + 4) };
	client_map_want(client, NULL, false);
	client->stats.redirects++;
	if (owner.port == 0 || owner.ipv4 == 0 || client_address_equal(owner, from) ||
	    operation->redirect_count++ >= REDIRECT_COUNT_MAX) {
		operation->redirect = (struct client_address){ 0, 0 };
		operation->redirect_count = 0;
		client_route_later(client, operation, client->now_us + client->retry_interval_us);
		return;
	}
	operation->redirect = owner;
	client_route(client, operation);
}

/* A value did not fit beside the others: guess better, and when there is nothing better, or it was guessed before, do not
 * guess.
 */
static void ask_with_more_room(struct godwit *client, const struct client_request *request,
			       struct client_operation *operation)
{
	operation->is_alone = operation->was_too_large || !request->has_value;
	operation->was_too_large = true;
	client_route(client, operation);
}

/* A full node gives the value to GET_AND_TOUCH, though it cannot change the expiry. */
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
		note_value_size(client, reply->value_size, true);
	}
	if (reply->status == WIRE_OK &&
	    (operation->opcode == WIRE_INCREMENT || operation->opcode == WIRE_COUNT))
		result.number = (int64_t)wire_get_u64(reply->value);
	if (reply->status == WIRE_OK && operation->opcode == WIRE_TTL)
		result.ttl_ms = wire_get_u64(reply->value);
	client_complete(client, operation, &result);
}

/* Whether it would be sent to another node than that of 'session' now: a newer map has come since. */
static bool is_routed_elsewhere(struct godwit *client, const struct client_session *session,
				const struct client_operation *operation)
{
	struct client_session *route = client_map_route(client, operation);

	return route && client_session_carrier(client, route)->boot_id != session->boot_id;
}

/* The node that refused may be cut off from the others, or about to stop: they know better who serves. False: there is nobody to ask, or
 * that was done.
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

/* An owner that was replaced may not know it, and answer RETRY for ever. A fetch that is forced must not be turned to that one. */
static void doubt_retry(struct godwit *client, struct client_session *session,
			const struct client_operation *operation)
{
	uint64_t waited_us = client->now_us + client->timeout_us - operation->deadline_us;

	if (!client->fetch.is_forced && (operation->recall || waited_us >= RETRY_DOUBT_US))
		client_map_want_elsewhere(client, session);
}

static void take_reply(struct godwit *client, const struct client_request *request,
		       struct client_operation *operation, const struct wire_reply_op *reply)
{
	struct client_session *session = request->session;

	if (wire_status_is_refusal(reply->status)) {
		operation->refusal = (enum godwit_status)reply->status;
		if (operation->part_of)
			operation->part_of->operation->refusal = operation->refusal;
	}
	if (reply->status == WIRE_RETRY) {
		doubt_retry(client, session, operation);
		client_route_later(client, operation, client->now_us + wait_us_of(client, reply));
	} else if (reply->status == WIRE_NOT_OWNER) {
		redirect(client, operation, session->address, reply);
	} else if (reply->status == WIRE_TOO_LARGE && request->op_count > 1 &&
		   wire_opcode_rule(operation->opcode)->returns_value) {
		ask_with_more_room(client, request, operation);
	} else if (reply->status == WIRE_UNAVAILABLE &&
		   look_elsewhere(client, session, operation)) {
		return;
	} else if (reply->status == WIRE_UNAVAILABLE && client->has_copies) {
		operation->redirect = (struct client_address){ 0, 0 };
		operation->was_unavailable = false;
		client_route_later(client, operation, client->now_us + client->retry_interval_us);
	} else if (!client_transfer_go_on(client, session, operation, reply)) {
		deliver(client, operation, reply);
	}
}

/* 'operation' was taken out of 'request'. */
static void conclude(struct godwit *client, const struct client_request *request,
		     struct client_operation *operation, const struct wire_reply_op *reply)
{
	struct wire_reply_op recalled;
	uint64_t sent_us;

	if (!operation->recall || wire_status_is_refusal(reply->status)) {
		take_reply(client, request, operation, reply);
		return;
	}
	recalled = *reply;
	sent_us = client_recall_end(operation);
	if (wire_recall_conclude(&recalled, operation->opcode,
				 (client_now_us(client) - sent_us) / 1000))
		take_reply(client, request, operation, &recalled);
	else
		client_complete_status(client, operation, GODWIT_UNKNOWN);
}

/* Refused writes stay and are sent again; the others get what they were answered. */
static void stay(struct godwit *client, struct client_request *request,
		 const struct wire_reply_op *replies)
{
	uint64_t wait_us = 0;

	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation;

		if (wire_opcode_rule(request->opcodes[i])->is_write) {
			uint64_t asked_us = wait_us_of(client, &replies[i]);

			wait_us = asked_us > wait_us ? asked_us : wait_us;
			if (request->operations[i])
				doubt_retry(client, request->session, request->operations[i]);
		} else if ((operation = take_operation(request, i))) {
			conclude(client, request, operation, &replies[i]);
		}
	}
	take_out(client, request);
	if (request->live_count == 0) {
		destroy(client, request);
	} else if (request->place == CLIENT_REQUEST_ORPHAN) {
		put_due(&request->session->orphans, request);
		client_request_abandon(client, request);
	} else {
		discharge(client, request); /* it is in no socket, and other nodes need the room */
		request->place = CLIENT_REQUEST_WAITING;
		request->due_us = client->now_us + wait_us;
		put_due(&request->session->waiting, request);
	}
}

static void end(struct godwit *client, struct client_request *request,
		const struct wire_reply_op *replies)
{
	take_out(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = take_operation(request, i);

		if (operation)
			conclude(client, request, operation, &replies[i]);
	}
	destroy(client, request);
}

/* Every operation ends with 'status'. */
static void end_all(struct godwit *client, struct client_request *request,
		    enum godwit_status status)
{
	take_out(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = take_operation(request, i);

		if (operation)
			client_complete_status(client, operation, status);
	}
	destroy(client, request);
}

/* Measures the round trip. What was sent before the request is lost, or held by the node. */
static void note_answered(struct godwit *client, struct client_request *request)
{
	struct client_session *session = request->session;
	uint64_t elapsed_us = client->now_us - request->sent_us;
	struct client_request *earlier;

	if (request->transmissions == 1)
		client_pace_on_reply(&session->pace, elapsed_us);
	else if (session->losses_in_row)
		client_pace_on_late_reply(&session->pace, elapsed_us);
	if (request->place != CLIENT_REQUEST_FLIGHT)
		return;
	while ((earlier = TAILQ_FIRST(&session->flight)) != request) {
		take_out(client, earlier);
		earlier->place = CLIENT_REQUEST_OVERTAKEN;
		TAILQ_INSERT_TAIL(&session->overtaken, earlier, link);
	}
}

/* Whether the node has executed the fence or refused it for good, and so never executes the write, which was too long to be one
 * DELETE.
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

/* Turns the reply to a limited GET into that to a GET: the whole value, or TOO_LARGE. */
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
	reply->status = WIRE_TOO_LARGE;
	note_value_size(client, MIN(total, session->path.size_max), true);
}

bool client_request_resolve(struct godwit *client, struct client_request *request, uint8_t op_count,
			    const uint8_t *body, size_t body_size)
{
	struct wire_reply_op replies[WIRE_OP_COUNT_MAX];

	if (request->is_fence && is_fence_reply(op_count, body, body_size)) {
		note_answered(client, request);
		dissolve(client, request);
		return true;
	}
	if (!request->is_fence && is_refused_whole(op_count, body, body_size)) {
		end_all(client, request, GODWIT_BAD_REQUEST);
		return true;
	}
	if (!read_replies(request, op_count, body, body_size, replies))
		return false;
	note_answered(client, request);
	for (uint32_t i = 0; i < op_count; i++)
		if (request->operations[i] && is_limited(request, i))
			unwrap_limited(client, request->session, &replies[i]);
	for (uint32_t i = 0; i < op_count; i++) {
		uint8_t status = replies[i].status;

		request->owner->is_carried_well |= status != WIRE_NOT_OWNER && status != WIRE_RETRY;
		request->has_value |= status == WIRE_OK && replies[i].value_size > 0 &&
				      wire_opcode_rule(replies[i].opcode)->returns_value;
	}
	if (must_stay(request, replies))
		stay(client, request, replies);
	else
		end(client, request, replies);
	return true;
}

/* ---- lost sessions ---- */

void client_request_orphan(struct godwit *client, struct client_request *request, bool is_refused)
{
	bool surely_not_executed =
		request->transmissions == 0 || (is_refused && request->transmissions == 1);
	struct client_session *session = request->session;

	take_out(client, request);
	if (request->place != CLIENT_REQUEST_ORPHAN)
		client_session_release(session, request);
	request->place = CLIENT_REQUEST_ORPHAN;
	discharge(client, request);
	for (uint32_t i = 0; i < request->op_count; i++) {
		struct client_operation *operation = request->operations[i];

		if (!operation || (operation->is_write && !surely_not_executed))
			continue;
		take_operation(request, i);
		client_route(client, operation);
	}
	if (request->live_count == 0) {
		destroy(client, request);
		return;
	}
	request->due_us =
		client->now_us + client_pace_patience_us(&session->pace, session->losses_in_row);
	if (is_refused)
		request->due_us = CLIENT_FOREVER;
	put_due(&session->orphans, request);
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
			dissolve(client, request);
		else if (request->due_us == CLIENT_FOREVER)
			client_request_abandon(client, request);
		request = next;
	}
}

void client_request_abandon(struct godwit *client, struct client_request *request)
{
	if (client->has_copies)
		recall_all(client, request);
	else
		end_all(client, request, GODWIT_UNKNOWN);
}
