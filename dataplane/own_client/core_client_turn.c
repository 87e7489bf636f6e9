/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends what is filled, repeats what is unanswered, and gives up what is late. */
#include "dataplane/own_client/core_client_answer.h"

#include <rte_branch_prediction.h>

#include "dataplane/core/request_local.h"
#include "dataplane/own_client/core_client_ask.h"
#include "dataplane/own_client/core_client_deadline.h"
#include "dataplane/own_client/core_client_pace.h"
#include "dataplane/wire/wire_recall.h"
#include "dataplane/wire/wire_terms.h"

/* ---- time ---- */

static void give_up(struct core_client *client, struct core_parcel *parcel)
{
	bool is_known = !parcel->is_unanswered && !parcel->is_ambiguous;

	client->places[parcel->sequence % PLACES] = NULL;
	core_client_leave_window(parcel);
	parcel->held++;
	for (uint32_t i = 0; i < parcel->count; i++) {
		struct core_question *question = parcel->questions[i];

		core_client_finish(client, question,
				   is_known || !question->is_write ? CORE_NOT_APPLIED
								   : CORE_UNKNOWN);
	}
	core_client_release(client, parcel);
}

/* Whether the parcel's writes may wait for a node that does not own them any more. */
static bool has_successor(struct core_client *client, const struct core_parcel *parcel)
{
	return parcel->has_write && parcel->is_unanswered &&
	       request_local_needs_recall(route_of(client), parcel->map_version,
					  core_client_now_ms(client) - parcel->opened_ms);
}

static void recall_all(struct core_client *client, struct core_parcel *parcel)
{
	client->places[parcel->sequence % PLACES] = NULL;
	core_client_leave_window(parcel);
	for (uint8_t i = 0; i < parcel->count; i++) {
		struct core_question *question = parcel->questions[i];

		if (question->is_write) {
			parcel->held++;
			question->unanswered = parcel;
			question->unanswered_at = question->at;
			question->unanswered_index = i;
			question->is_write = false;
		}
		core_client_ask_again(client, question, 0);
	}
}

/* The answer to a write that has just left tells more than "unknown". A read that reserves its key may be parked, as a write may. */
static bool is_answer_near(const struct core_parcel *parcel, uint64_t now_ms)
{
	return (parcel->has_write || wire_terms_reserve(parcel->terms)) && parcel->is_unanswered &&
	       now_ms < parcel->sent_ms + REQUEST_LOCAL_REPEAT_MS;
}

static void look_at_parcels(struct core_client *client)
{
	uint64_t now_ms = core_client_now_ms(client);

	for (uint32_t i = 0; i < PLACES; i++) {
		struct core_parcel *parcel = client->places[i];

		if (!parcel || (!parcel->is_sent && !parcel->window))
			continue;
		if (core_parcel_is_late(client, parcel, now_ms)) {
			if (!is_answer_near(parcel, now_ms))
				give_up(client, parcel);
			continue;
		}
		if (!parcel->is_sent) /* it waits for its window */
			continue;
		/* A limited wait may end before the next repetition, so a RECALL does not wait for that. */
		if (now_ms < parcel->due_ms &&
		    !(parcel->questions[0]->policy == PROXY_POLICY_LIMITED &&
		      has_successor(client, parcel)))
			continue;
		if (parcel->window && parcel->is_unanswered)
			core_window_note_silence(parcel->window, now_ms);
		if (has_successor(client, parcel))
			recall_all(client, parcel);
		else
			core_client_transmit(client, parcel);
	}
}

/* What follows 'op', on the same key. */
static struct wire_request_op successor(const struct wire_request_op *op, uint8_t opcode)
{
	struct wire_request_op next = { .opcode = opcode,
					.key = op->key,
					.key_size = op->key_size };

	if (opcode == WIRE_TOUCH) {
		next.flags = op->flags & (WIRE_HAS_DATE | WIRE_TTL_SECONDS | WIRE_BY_CAS);
		next.ttl_ms = op->ttl_ms;
	} else if (opcode == WIRE_GET) {
		next.flags = op->flags & (WIRE_CLIENT_FLAGS | WIRE_BY_CAS);
	}
	return next;
}

static struct wire_request_op recall_of(const struct core_question *question,
					uint8_t value[WIRE_RECALL_SIZE])
{
	const struct wire_request_op write = core_client_operation_of(question);
	const struct wire_recall recall = { question->parcel->token, REQUEST_LOCAL_SESSION_ID,
					    question->parcel->sequence, question->unanswered_index,
					    write.opcode };

	return wire_recall_operation(&write, &recall, value);
}

/* Puts the question into another parcel. False: there is none. */
static bool move_question(struct core_client *client, struct core_question *question)
{
	struct wire_request_op op = core_client_operation_of(question);
	struct core_parcel *before = question->parcel;
	uint8_t recall[WIRE_RECALL_SIZE];
	struct core_parcel *parcel;

	if (question->becomes)
		op = successor(&op, question->becomes);
	else if (question->unanswered == before)
		op = recall_of(question, recall);
	parcel =
		question->is_alone
			? core_client_open_alone(client, question->token, &op)
			: core_client_parcel_for(client, core_client_destination(client, &op), &op);
	if (!parcel)
		return false;
	/* The owner cannot know whether such an operation finishes its command. */
	parcel->takes_followers = false;
	if ((before->terms & WIRE_TERMS_RESERVATION) && !question->unanswered)
		parcel->terms = before->terms;
	core_client_put_into(client, parcel, question, &op);
	core_client_release(client, before);
	return true;
}

static void look_at_questions(struct core_client *client)
{
	struct core_question *question = client->again;
	uint64_t now_ms = core_client_now_ms(client);

	client->has_more = false;
	client->again = NULL;
	while (question) {
		struct core_question *next = question->next;

		if (core_client_is_late(client, question, now_ms)) {
			core_client_finish(client, question, CORE_NOT_APPLIED);
		} else if (now_ms < question->due_ms || !move_question(client, question)) {
			question->next = client->again;
			client->again = question;
		}
		question = next;
	}
}

/* ---- turns ---- */

/* The parts of a value leave in their order, by which its owner knows when a read has ended. */
static void send_closed(struct core_client *client)
{
	struct core_parcel *oldest = NULL, *parcel;

	while ((parcel = client->closed)) {
		client->closed = parcel->next;
		parcel->next = oldest;
		oldest = parcel;
	}
	while ((parcel = oldest)) {
		oldest = parcel->next;
		if (likely((uint32_t)parcel->size + parcel->reply_size <= PACE_LIGHT_SIZE))
			core_client_transmit(client, parcel);
		else
			core_client_pace(client, parcel);
	}
}

static void send_filled(struct core_client *client, enum core_client_whom whom)
{
	for (uint32_t i = client->filling_count; i-- > 0;) {
		uint32_t destination = client->filling[i]->destination;

		if (whom == CORE_CLIENT_ALL ||
		    destination >> 24 == (whom == CORE_CLIENT_SELF ? TO_SELF : TO_WORKER) >> 24)
			core_client_close_parcel(client, i);
	}
	if (unlikely(client->awaited_windows) && whom == CORE_CLIENT_ALL)
		core_client_grant(client);
	while (client->closed)
		send_closed(client);
	if (client->world.flush)
		client->world.flush(client->world.context);
}

void core_client_send(struct core_client *client, enum core_client_whom whom)
{
	send_filled(client, whom);
	while (unlikely(client->has_more)) {
		look_at_questions(client);
		send_filled(client, whom);
	}
}

void core_client_poll(struct core_client *client)
{
	if (client->open_count == 0)
		return;
	if (core_client_now_ms(client) != client->looked_ms) {
		client->looked_ms = core_client_now_ms(client);
		look_at_parcels(client);
	}
	if (client->again)
		look_at_questions(client);
}

uint64_t core_client_due_ms(const struct core_client *client)
{
	uint64_t now_ms = core_client_now_ms(client), due_ms = now_ms + core_client_look_ms(client);
	uint32_t count = RTE_MIN(client->sequence - client->sequence_first + 1, PLACES);

	if (client->open_count == 0)
		return UINT64_MAX;
	if (client->has_more || client->closed || client->filling_count > 0)
		return now_ms;
	if (client->awaited_windows) /* a stalled claim may lose its bytes */
		return now_ms + 1;
	for (const struct core_question *again = client->again; again; again = again->next)
		due_ms = RTE_MIN(due_ms, again->due_ms);
	for (uint32_t i = 0; i < count; i++) {
		const struct core_parcel *parcel = client->places[(client->sequence - i) % PLACES];

		if (parcel && parcel->is_sent)
			due_ms = RTE_MIN(due_ms, parcel->due_ms);
	}
	return RTE_MAX(due_ms, now_ms + 1);
}
