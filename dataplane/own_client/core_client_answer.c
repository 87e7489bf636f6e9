/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges the answers in a reply. */
#include "dataplane/own_client/core_client_answer.h"

#include <rte_branch_prediction.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/core/request_local.h"
#include "dataplane/own_client/core_client_ask.h"
#include "dataplane/own_client/core_client_deadline.h"
#include "dataplane/own_client/core_client_near.h"
#include "dataplane/own_client/core_client_pace.h"
#include "dataplane/own_client/core_client_probe.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_recall.h"
#include "dataplane/wire/wire_terms.h"
#include "dataplane/worker/request_forward.h"

/* Refused by a node that is not the owner, or not any more: who is it will be known soon. */
#define REFUSED_WAIT_MS 5u
/* A large value that is put off waits twice as long after every fourth time, up to this count. */
#define REFUSALS_MAX 12u
/* A reply leaves room for values that are a quarter longer than the recent ones, but by no more bytes than this. */
#define VALUE_MARGIN_MAX 256u

/* The question is its write again. */
static void end_recall(struct core_client *client, struct core_question *question)
{
	core_client_release(client, question->parcel);
	question->parcel = question->unanswered;
	question->at = question->unanswered_at;
	question->unanswered = NULL;
	question->is_write = true;
}

/* Another version may come from a later command of the same connection, so its value must not be the answer. */
static bool has_read_touched(const struct core_question *question, enum core_outcome outcome)
{
	return outcome == CORE_ANSWERED && question->reply.status == WIRE_OK &&
	       question->reply.version == wire_get_u64(question->number);
}

void core_client_finish(struct core_client *client, struct core_question *question,
			enum core_outcome outcome)
{
	if (unlikely(question->unanswered)) {
		end_recall(client, question);
		outcome = CORE_UNKNOWN;
	}
	if (unlikely(question->marks & CORE_MARK_READS_TOUCHED)) {
		question->marks &= (uint8_t)~CORE_MARK_READS_TOUCHED;
		outcome = has_read_touched(question, outcome) ? CORE_ANSWERED : CORE_UNKNOWN;
	}
	question->outcome = (uint8_t)outcome;
	if (unlikely(core_client_is_probe(client, question))) {
		question->becomes = core_client_take_probe(client, question);
	} else {
		if (unlikely(outcome != CORE_ANSWERED))
			core_client_note_silence(client, question);
		question->becomes = client->done(client->context, question);
	}
	if (likely(question->becomes == 0)) {
		client->open_count--;
		return;
	}
	question->outcome = CORE_OPEN;
	core_client_begin_time(client, question, question->becomes,
			       core_client_partition_of(client, question));
	core_client_ask_again(client, question, 0);
}

/* Whether somebody is there who can do it, by the routes of this turn. */
static bool has_owner(const struct core_client *client, const struct core_question *question)
{
	const struct route_table *route = route_of(client);
	uint16_t node = route->owners[core_client_partition_of(client, question)];

	return node != WIRE_MAP_NO_OWNER &&
	       (node == route->self || request_forward_reaches(&route->peers[node]));
}

/* Put off or refused: not executed. */
static void take_refusal(struct core_client *client, struct core_question *question,
			 uint64_t delay_ms)
{
	if (core_client_is_late(client, question, core_client_now_ms(client) + delay_ms))
		core_client_finish(client, question, CORE_NOT_APPLIED);
	else
		core_client_ask_again(client, question, delay_ms);
}

static uint32_t retry_wait_ms(struct core_question *question)
{
	if (question->parcel->window && question->refusal_count < REFUSALS_MAX)
		question->refusal_count++;
	return request_local_wait_ms(&question->reply) << question->refusal_count / 4;
}

/* What answers are likely to take: a moving average that is quick to grow. */
static inline void learn_value_size(struct core_client *client, uint32_t size)
{
	if (size == client->value_size)
		return;
	client->value_size = size > client->value_size
				     ? (client->value_size + size + 1) / 2
				     : client->value_size - (client->value_size - size) / 16;
	client->value_room = client->value_size + MIN(client->value_size / 4, VALUE_MARGIN_MAX);
}

void core_client_note_value_size(struct core_client *client, uint32_t size)
{
	if (size <= core_client_datagram_size(client))
		learn_value_size(client, size);
}

static bool has_value(const struct wire_reply_op *reply)
{
	if (reply->status != WIRE_OK || wire_opcode_is_part(reply->opcode))
		return false;
	return wire_opcode_rule(reply->opcode)->returns_value ||
	       (reply->opcode == WIRE_META && reply->value_size > WIRE_META_FOUND_SIZE);
}

static uint8_t meaning_of_too_large(uint8_t opcode)
{
	if (opcode == WIRE_GET || opcode == WIRE_GET_AND_TOUCH)
		return CORE_STATUS_IN_PARTS;
	return opcode == WIRE_APPEND || opcode == WIRE_PREPEND ? CORE_STATUS_OUTGROWN
							       : WIRE_TOO_LARGE;
}

/* Whether a read was perhaps TOO_LARGE only beside the others of its parcel. */
static bool may_fit_alone(struct core_client *client, const struct core_question *question)
{
	const struct wire_outline outline = core_question_outline(question);

	if (question->is_write || question->is_alone || question->parcel->count == 1 ||
	    outline.size > core_client_datagram_size(client))
		return false;
	if (outline.version != 0)
		learn_value_size(client, outline.size);
	return true;
}

/* Makes the reply of a RECALL that of its write. False: the outcome stays unknown. */
static bool take_recalled(struct core_client *client, struct core_question *question)
{
	const struct core_parcel *write = question->unanswered;
	struct wire_reply_op *reply = &question->reply;
	struct wire_request_op op = { 0 };

	wire_request_op_read(write->bytes + question->unanswered_at, write->bytes + write->size,
			     &op);
	assert(op.value); /* This client has written the operation itself. */
	if (!wire_recall_conclude(reply, wire_meta_opcode(&op),
				  core_client_now_ms(client) - write->opened_ms))
		return false;
	reply->opcode = op.opcode;
	reply->value = memcpy(question->number, reply->value, sizeof(question->number));
	end_recall(client, question);
	return true;
}

static void ask_alone(struct core_client *client, struct core_question *question)
{
	question->is_alone = true;
	question->marks &= (uint8_t)~CORE_MARK_FOLLOWS;
	core_client_ask_again(client, question, 0);
}

static void read_touched(struct core_client *client, struct core_question *question)
{
	wire_put_u64(question->number, question->reply.version);
	question->marks |= CORE_MARK_READS_TOUCHED;
	question->becomes = WIRE_GET;
	question->is_write = false;
	ask_alone(client, question);
}

static void take_reply(struct core_client *client, struct core_question *question)
{
	const struct wire_reply_op *reply = &question->reply;

	if (unlikely(question->unanswered) && !wire_status_is_refusal(reply->status)) {
		if (!take_recalled(client, question)) {
			core_client_finish(client, question, CORE_UNKNOWN);
			return;
		}
		if (wire_recall_lacks_value(reply)) {
			read_touched(client, question);
			return;
		}
	}
	if (unlikely(wire_status_is_refusal(reply->status)) &&
	    (question->marks & CORE_MARK_FOLLOWS) && !question->unanswered) {
		client->open_count--;
		client->put_back(question);
		return;
	}
	switch (reply->status) {
	case WIRE_RETRY:
		core_client_extend_deadline(client, question);
		if (question->is_part && question->takes_retry)
			core_client_finish(client, question, CORE_ANSWERED);
		else if (is_put_off_by_reservation(question) && !question->is_alone)
			ask_alone(client, question); /* so that its owner can park it */
		else
			take_refusal(client, question, retry_wait_ms(question));
		break;
	case WIRE_NOT_OWNER:
		/* two nodes may each think for a while that the other one has it */
		if (has_owner(client, question))
			core_client_extend_deadline(client, question);
		take_refusal(client, question, REFUSED_WAIT_MS);
		break;
	case WIRE_UNAVAILABLE:
		if ((is_control(client) && !route_of(client)->keeps_copies) ||
		    route_of(client)->is_lost[core_client_partition_of(client, question)])
			core_question_limit(question, 0);
		take_refusal(client, question, REFUSED_WAIT_MS);
		break;
	case WIRE_TOO_LARGE:
		question->reply.status = meaning_of_too_large(reply->opcode);
		if (!core_client_fill_near(client, question) && may_fit_alone(client, question)) {
			ask_alone(client, question);
			break;
		}
		/* fall through */
	default:
		if (has_value(reply))
			learn_value_size(client, reply->value_size);
		core_client_finish(client, question, CORE_ANSWERED);
	}
}

/* Whether the node remembers nothing of the request, and another copy may be on its way: it must be asked by the same bytes. */
static bool is_open_still(const struct core_parcel *parcel)
{
	if (!parcel->has_write || !(parcel->is_ambiguous || is_remote(parcel)))
		return false;
	for (uint32_t i = 0; i < parcel->count; i++) {
		if (parcel->questions[i]->is_write &&
		    parcel->questions[i]->reply.status != WIRE_RETRY)
			return false;
	}
	return true;
}

/* One answer for each question; or one for the whole request, which is a mistake of this node. */
static bool read_replies(const struct core_parcel *parcel, const uint8_t *payload, size_t size)
{
	const uint8_t *at = payload + WIRE_HEADER_SIZE;
	bool is_refused = payload[WIRE_AT_OP_COUNT] != parcel->count;

	for (uint32_t i = 0; i < parcel->count && at; i++) {
		at = wire_reply_op_read(is_refused ? payload + WIRE_HEADER_SIZE : at,
					payload + size, &parcel->questions[i]->reply);
	}
	return at != NULL;
}

static void settle(struct core_client *client, struct core_parcel *parcel)
{
	client->places[parcel->sequence % PLACES] = NULL;
	core_client_leave_window(parcel);
	parcel->held++; /* until all were told */
	for (uint32_t i = 0; i < parcel->count; i++)
		take_reply(client, parcel->questions[i]);
	core_client_release(client, parcel);
}

static struct core_parcel *find_parcel(const struct core_client *client,
				       const struct wire_header *header)
{
	struct core_parcel *parcel = client->places[header->sequence % PLACES];

	return parcel && parcel->is_sent && parcel->sequence == header->sequence &&
			       parcel->token == header->token
		       ? parcel
		       : NULL;
}

void core_client_answer(struct core_client *client, struct rte_mbuf *mbuf)
{
	const uint8_t *payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	size_t size = mbuf->data_len - PACKET_AT_UDP_PAYLOAD;
	struct core_parcel *parcel;
	struct wire_header header;

	parcel = wire_header_read(payload, size, &header) ? find_parcel(client, &header) : NULL;
	if (!parcel || !read_replies(parcel, payload, size)) {
		rte_pktmbuf_free(mbuf);
		return;
	}
	parcel->is_unanswered = false;
	if (unlikely(parcel->window))
		core_client_note_reply(client, parcel);
	if (unlikely(is_open_still(parcel))) {
		for (uint32_t i = 0; i < parcel->count; i++)
			core_client_extend_deadline(client, parcel->questions[i]);
		parcel->interval_ms = REQUEST_LOCAL_REPEAT_MS;
		parcel->due_ms = core_client_now_ms(client) + retry_wait_ms(parcel->questions[0]);
		rte_pktmbuf_free(mbuf);
		return;
	}
	parcel->reply = mbuf;
	settle(client, parcel);
}
