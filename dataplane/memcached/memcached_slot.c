/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the answers to a session's requests into memcached's replies. It sends them in the order of
 * the commands, and counts hits, misses and errors.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_slot.h"

#include <assert.h>
#include <rte_branch_prediction.h>
#include <stdio.h>

#include "dataplane/memcached/memcached_binary_reply.h"
#include "dataplane/memcached/memcached_number.h"
#include "dataplane/memcached/memcached_stats.h"
#include "dataplane/memcached/memcached_transfer.h"

/* ---- the list ---- */

/* Stores the argument of stats in the field 'opaque', which only meta commands need otherwise. */
static void keep_argument(struct memcached_slot *slot, const struct memcached_command *command)
{
	snprintf((char *)slot->form.meta.opaque, MEMCACHED_OPAQUE_MAX, "%s", command->text);
}

struct memcached_slot *memcached_slot_add(struct memcached_session *session,
					  enum memcached_slot_kind kind,
					  const struct memcached_command *command)
{
	struct memcached_slot *slot = memcached_slot_of(front_slot_add(&session->front));

	slot->text = command->text;
	slot->kind = (uint8_t)kind;
	slot->refusal = MEMCACHED_DONE;
	slot->refusal_kind = command->refusal_kind;
	slot->is_over = false;
	slot->removes_after = false;
	slot->value_size = command->value_size;
	slot->transfer = NULL;
	slot->ends_line = command->ends_line;
	slot->has_other_keys = command->has_other_keys;
	slot->breaks_reply = command->breaks_reply;
	memcached_form_fill(&slot->form, command);
	if (command->is_meta) {
		slot->creates = command->creates;
		slot->cas = command->cas;
	} else if (unlikely(kind == SLOT_STATS)) {
		keep_argument(slot, command);
	}
	return slot;
}

static bool has_operation(const struct memcached_slot *slot)
{
	return slot->kind < SLOT_RESULT;
}

static void remove_first(struct front_session *front)
{
	if (unlikely(front->first->is_large))
		memcached_transfer_end(memcached_slot_of(front->first)->transfer);
	front_slot_remove_first(front);
}

void memcached_slots_forget(struct front_session *front)
{
	front_slots_abandon(front);
	while (front->first)
		remove_first(front);
}

/* ---- answers ---- */

/* A store with a past expiry was sent as DELETE or EXISTS. This turns that result into the store's.
 */
static enum memcached_result result_of_expired(const struct memcached_form *form,
					       enum memcached_result result)
{
	bool needs_none =
		form->verb == MEMCACHED_ADD || (form->verb == MEMCACHED_SET && !form->has_cas);

	if (form->verb == MEMCACHED_ADD && result == MEMCACHED_DONE)
		return MEMCACHED_PRESENT;
	return needs_none && result == MEMCACHED_ABSENT ? MEMCACHED_DONE : result;
}

/* Returns whether the slot's command reads its item. A binary touch does, for the client flags. */
static bool is_read(const struct memcached_slot *slot)
{
	return slot->form.verb == MEMCACHED_GET || slot->form.verb == MEMCACHED_DEBUG ||
	       (slot->form.verb == MEMCACHED_TOUCH && slot->form.is_binary);
}

/* Returns the result of an unanswered request. A read that has already found a large value gets
 * MEMCACHED_BUSY, which a cache never turns into a miss.
 */
static enum memcached_result result_of_failure(const struct proxy_request *request)
{
	if (request->outcome == PROXY_UNKNOWN)
		return MEMCACHED_UNKNOWN;
	return request->is_alone && request->reply.status == PROXY_STATUS_IN_PARTS
		       ? MEMCACHED_BUSY
		       : MEMCACHED_NOT_YET;
}

static enum memcached_result result_of(const struct memcached_slot *slot)
{
	const struct proxy_request *request = &slot->front.request;
	enum memcached_result result;

	if (unlikely(slot->refusal != MEMCACHED_DONE) || !has_operation(slot))
		return (enum memcached_result)slot->refusal;
	if (unlikely(slot->front.is_large) && is_read(slot))
		return MEMCACHED_DONE;
	if (unlikely(request->outcome != PROXY_ANSWERED))
		return result_of_failure(request);
	result = memcached_result_of_status(request->reply.status);
	return unlikely(slot->is_over) ? result_of_expired(&slot->form, result) : result;
}

/* Returns whether a cache may answer the command with a miss if the key's owner is silent. Only a
 * read that neither sets an expiry nor creates the item may miss. Any other command keeps its
 * error, because the owner or a replica may come back with the item as it was.
 */
static bool may_miss(const struct memcached_slot *slot)
{
	return is_read(slot) && !slot->form.has_expiry && !(slot->form.is_meta && slot->creates);
}

/* Whether the owner has refused the reply slot's write, and its key is to be deleted next. */
static bool is_to_remove(struct memcached_slot *slot)
{
	const struct proxy_request *request = &slot->front.request;
	enum memcached_result result;

	if (likely(request->reply.status == WIRE_OK || request->reply.status == WIRE_NOT_FOUND) ||
	    request->outcome != PROXY_ANSWERED || slot->refusal != MEMCACHED_DONE)
		return false;
	result = memcached_result_of_status(request->reply.status);
	if (!memcached_removes_key(memcached_session_of(slot), slot->form.verb, slot->form.has_cas,
				   result))
		return false;
	slot->refusal = (uint8_t)result;
	return true;
}

static bool may_be_large(const struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;

	return reply->status == PROXY_STATUS_IN_PARTS || reply->opcode == WIRE_TOUCH ||
	       reply->opcode == WIRE_META || (reply->flags & WIRE_REPLY_STALE) ||
	       slot->removes_after;
}

/* Whether a successful WIRE_META has left out a value that the client wants, because it is large.
 */
static bool lacks_value(const struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;

	return memcached_form_wants_value(&slot->form) &&
	       reply->value_size - WIRE_META_FOUND_SIZE != wire_meta_found_read(reply->value).size;
}

/* Marks the slot as large if its read needs further requests by memcached_transfer.c. Returns
 * WIRE_TOUCH if a gat of a large value must first set the expiry, and otherwise 0.
 */
static uint8_t find_large(struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;
	bool is_large = false;

	if (!is_read(slot) || slot->front.is_large || slot->front.request.outcome != PROXY_ANSWERED)
		return 0;
	if (reply->opcode == WIRE_TOUCH) {
		is_large = reply->status == WIRE_OK;
	} else if (reply->status == PROXY_STATUS_IN_PARTS) {
		if (reply->opcode == WIRE_GET_AND_TOUCH)
			return WIRE_TOUCH;
		is_large = true;
	} else if (reply->status == WIRE_OK) {
		is_large = reply->opcode == WIRE_META
				   ? lacks_value(slot)
				   : slot->removes_after || memcached_slot_has_to_claim(slot);
	}
	if (is_large)
		front_slot_mark_large(&slot->front);
	return 0;
}

/* Marks the slot of an append or prepend as large if the result fits no datagram. The owner refuses
 * that, so memcached_transfer.c reads and rewrites the value.
 */
static void find_large_result(struct memcached_slot *slot)
{
	if (slot->front.is_large || slot->front.request.outcome != PROXY_ANSWERED ||
	    slot->front.request.reply.status != PROXY_STATUS_OUTGROWN)
		return;
	front_slot_mark_large(&slot->front);
}

uint8_t memcached_slot_done(void *context, struct proxy_request *request)
{
	struct memcached_slot *slot = (struct memcached_slot *)request;

	if (unlikely(is_to_remove(slot)))
		return WIRE_DELETE;
	if (unlikely(may_be_large(slot)) && find_large(slot) != 0)
		return WIRE_TOUCH;
	if (unlikely(memcached_slot_extends(slot)))
		find_large_result(slot);
	if (likely(!slot->front.is_large))
		front_slot_leave_key_queue(&slot->front);
	front_session_answered(context);
	return 0;
}

static void read_value(const struct wire_reply_op *reply, struct memcached_answer *answer)
{
	answer->value = reply->value;
	answer->value_size = reply->value_size;
	answer->client_flags = 0;
	if (!(reply->flags & WIRE_REPLY_CLIENT_FLAGS) || reply->value_size < sizeof(uint32_t))
		return;
	answer->value_size -= (uint32_t)sizeof(uint32_t);
	answer->client_flags = wire_get_u32(reply->value + answer->value_size);
}

/* Fills 'answer' from the successful reply to a read by WIRE_META. */
static void read_found(const struct memcached_slot *slot, struct memcached_answer *answer)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;
	const struct wire_meta_found found = wire_meta_found_read(reply->value);

	answer->value = reply->value + WIRE_META_FOUND_SIZE;
	answer->value_size = found.size;
	answer->client_flags = found.client_flags;
	answer->ttl_s = reply->flags & WIRE_REPLY_CREATED ? slot->initial_ttl_s
							  : memcached_slot_ttl_s(slot, found.ttl_s);
}

/* Replaces "not done" by "may be done" for a read that sets an expiry time. The caller knows that
 * the command may have set one already.
 */
static void admit_touch(const struct memcached_slot *slot, struct memcached_answer *answer)
{
	if (is_read(slot) && slot->form.has_expiry &&
	    (answer->result == MEMCACHED_NOT_YET || answer->result == MEMCACHED_BUSY ||
	     answer->result == MEMCACHED_TOO_FEW_COPIES))
		answer->result = MEMCACHED_UNKNOWN;
}

static void read_answer(const struct memcached_session *session, const struct memcached_slot *slot,
			struct memcached_answer *answer)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;

	answer->result = (uint8_t)result_of(slot);
	if (unlikely(answer->result == MEMCACHED_NOT_YET || answer->result == MEMCACHED_UNKNOWN)) {
		front_count(session->front.counters, MEMCACHED_COUNT_UNANSWERED);
		if (front_route(session->front.host)->is_cache && may_miss(slot))
			answer->result = MEMCACHED_ABSENT;
	}
	answer->ttl_s = session->aside_ttl_s;
	answer->marks = reply->flags;
	answer->cas = reply->version;
	answer->value_size = slot->value_size;
	answer->number = 0;
	answer->is_value_apart = false;
	if (unlikely(slot->front.is_large)) {
		/* A large value is touched before it is fetched. */
		admit_touch(slot, answer);
		memcached_transfer_answer(slot->transfer, answer);
		return;
	}
	answer->key = proxy_request_key(&slot->front.request, &answer->key_size);
	if (answer->result != MEMCACHED_DONE)
		return;
	if (slot->form.verb == MEMCACHED_COUNT && reply->value_size == sizeof(uint64_t))
		answer->number = wire_get_u64(reply->value);
	else if (unlikely(reply->opcode == WIRE_META) && is_read(slot))
		read_found(slot, answer);
	else if (is_read(slot))
		read_value(reply, answer);
}

/* ---- counters ---- */

/* These are the commands' names in the log. Meta and binary commands share those of text ones. */
static const char *const verb_names[MEMCACHED_SERVERS + 1] = {
	[MEMCACHED_GET] = "get",        [MEMCACHED_SET] = "set",
	[MEMCACHED_ADD] = "add",        [MEMCACHED_REPLACE] = "replace",
	[MEMCACHED_APPEND] = "append",  [MEMCACHED_PREPEND] = "prepend",
	[MEMCACHED_DELETE] = "delete",  [MEMCACHED_COUNT] = "incr/decr",
	[MEMCACHED_TOUCH] = "touch",    [MEMCACHED_DEBUG] = "me",
	[MEMCACHED_STATS] = "stats",    [MEMCACHED_FLUSH] = "flush_all",
	[MEMCACHED_SASL] = "sasl",      [MEMCACHED_LIST] = "metadump",
	[MEMCACHED_SERVERS] = "config",
};

static void count_error(struct memcached_session *session, uint8_t verb, uint8_t result)
{
	if (result == MEMCACHED_TOO_LARGE)
		front_count(session->front.counters, MEMCACHED_COUNT_STORE_TOO_LARGE);
	else if (result == MEMCACHED_NO_MEMORY)
		front_count(session->front.counters, MEMCACHED_COUNT_STORE_NO_MEMORY);
	front_count_refusal(&session->front, memcached_reason_of(result),
			    memcached_reply_error(result), verb_names[verb]);
}

static void count_hit(struct front_counters *counters, uint8_t result, enum memcached_counter hits,
		      enum memcached_counter misses)
{
	if (result == MEMCACHED_DONE || result == MEMCACHED_ABSENT)
		front_count(counters, result == MEMCACHED_DONE ? hits : misses);
}

static void count_store(struct front_counters *counters, const struct memcached_slot *slot,
			uint8_t result)
{
	front_count(counters, MEMCACHED_COUNT_CMD_SET);
	if (!slot->form.has_cas || slot->form.verb == MEMCACHED_ADD || memcached_slot_extends(slot))
		return;
	if (result == MEMCACHED_CHANGED)
		front_count(counters, MEMCACHED_COUNT_CAS_BADVAL);
	else
		count_hit(counters, result, MEMCACHED_COUNT_CAS_HITS, MEMCACHED_COUNT_CAS_MISSES);
}

static void count_touch(struct front_counters *counters, uint8_t result)
{
	front_count(counters, MEMCACHED_COUNT_CMD_TOUCH);
	count_hit(counters, result, MEMCACHED_COUNT_TOUCH_HITS, MEMCACHED_COUNT_TOUCH_MISSES);
}

static void count_result(struct front_counters *counters, const struct memcached_slot *slot,
			 uint8_t result)
{
	if (unlikely(slot->form.verb == MEMCACHED_DEBUG))
		front_count(counters, MEMCACHED_COUNT_CMD_META);
	if (unlikely(memcached_reply_error(result)))
		count_error(memcached_session_of(slot), slot->form.verb, result);
	switch (slot->form.verb) {
	case MEMCACHED_GET:
		front_count(counters, MEMCACHED_COUNT_CMD_GET);
		count_hit(counters, result, MEMCACHED_COUNT_GET_HITS, MEMCACHED_COUNT_GET_MISSES);
		if (slot->form.has_expiry)
			count_touch(counters, result);
		break;
	case MEMCACHED_DELETE:
		count_hit(counters, result, MEMCACHED_COUNT_DELETE_HITS,
			  MEMCACHED_COUNT_DELETE_MISSES);
		break;
	case MEMCACHED_COUNT:
		if (slot->form.is_down)
			count_hit(counters, result, MEMCACHED_COUNT_DECR_HITS,
				  MEMCACHED_COUNT_DECR_MISSES);
		else
			count_hit(counters, result, MEMCACHED_COUNT_INCR_HITS,
				  MEMCACHED_COUNT_INCR_MISSES);
		break;
	case MEMCACHED_TOUCH:
		count_touch(counters, result);
		break;
	case MEMCACHED_DEBUG:
	case MEMCACHED_FLUSH:
		break;
	default:
		count_store(counters, slot, result);
	}
}

/* ---- sending replies ---- */

static void write_text(struct front_output *output, const char *text)
{
	size_t size = strlen(text);

	memcpy(output->bytes + output->used, text, size);
	output->used += size;
}

/* Replaces the unsent part of the reply to a get of many keys by 'error'. */
static void break_reply(struct memcached_session *session, struct front_output *output,
			const char *error)
{
	output->used -= session->front.gathered;
	front_session_hold_back(&session->front, 0);
	write_text(output, error);
}

static void end_keys(struct memcached_session *session, struct front_output *output)
{
	if (likely(!session->is_broken))
		write_text(output, "END\r\n");
	session->is_broken = false;
	front_session_hold_back(&session->front, 0);
}

static void send_key(struct memcached_session *session, const struct memcached_slot *slot,
		     struct front_output *output)
{
	uint8_t *at = output->bytes + output->used;
	struct memcached_answer answer;
	const char *error;

	read_answer(session, slot, &answer);
	/* One key's error is the reply for all keys of a gat, although the others are touched. */
	if (unlikely(slot->form.has_expiry) && slot->has_other_keys)
		admit_touch(slot, &answer);
	error = memcached_reply_error(answer.result);
	count_result(session->front.counters, slot, answer.result);
	if (unlikely(error && !session->is_broken)) {
		break_reply(session, output, error);
		session->is_broken = true;
	} else if (likely(!session->is_broken)) {
		size_t size = (size_t)(memcached_reply_write(at, &slot->form, &answer) - at);

		output->used += size;
		front_session_hold_back(&session->front, session->front.gathered + size);
	}
	if (slot->ends_line && likely(!slot->front.is_large))
		end_keys(session, output);
}

/* Leaves the value out of the answer to mg if the client has its CAS value already (flag C). */
static void omit_known_value(struct memcached_slot *slot, const struct memcached_answer *answer)
{
	if (answer->result == MEMCACHED_DONE && slot->form.has_cas && answer->cas == slot->cas)
		slot->form.meta.wants_value = false;
}

static void send_reply(struct memcached_session *session, struct memcached_slot *slot,
		       struct front_output *output)
{
	uint8_t *at = output->bytes + output->used;
	struct memcached_answer answer;

	read_answer(session, slot, &answer);
	session->aside_ttl_s = -1;
	count_result(session->front.counters, slot, answer.result);
	if (slot->form.is_meta && slot->form.verb == MEMCACHED_GET)
		omit_known_value(slot, &answer);
	output->used += (size_t)(memcached_reply_write(at, &slot->form, &answer) - at);
}

/* Writes the response to a binary command. The error of a getkq is postponed to the noop or get
 * that ends its multi-get. Clients would stop reading at an earlier error, and take the remaining
 * responses for those of their next requests. A gatkq is a write, so it gets its own error.
 */
static void send_binary_reply(struct memcached_session *session, struct memcached_slot *slot,
			      struct front_output *output)
{
	const struct memcached_form *form = &slot->form;
	uint8_t *at = output->bytes + output->used;
	struct memcached_answer answer;

	if (unlikely(session->keys_result != MEMCACHED_DONE) &&
	    (form->binary.opcode == BINARY_GET || form->binary.opcode == BINARY_GETK)) {
		slot->refusal = session->keys_result;
		session->keys_result = MEMCACHED_DONE;
	}
	read_answer(session, slot, &answer);
	count_result(session->front.counters, slot, answer.result);
	if (form->is_quiet && form->binary.wants_key && !form->has_expiry &&
	    unlikely(memcached_reply_error(answer.result))) {
		session->keys_result = answer.result;
		return;
	}
	output->used += (size_t)(memcached_binary_reply_write(at, form, &answer) - at);
}

/* Sends the reply of a command that has no request of its own: a refusal, or the result of a flush.
 */
static void send_result(struct memcached_session *session, const struct memcached_slot *slot,
			struct front_output *output)
{
	uint8_t *at = output->bytes + output->used;
	struct memcached_answer answer = { .result = slot->refusal, .ttl_s = -1 };

	if (answer.result == MEMCACHED_DONE)
		answer.result = session->aside_result;
	if (answer.result != MEMCACHED_DONE && session->may_have_flushed)
		answer.result = MEMCACHED_UNKNOWN;
	session->aside_result = MEMCACHED_DONE;
	session->may_have_flushed = false;
	if (memcached_reply_error(answer.result))
		count_error(session, slot->form.verb, answer.result);
	if (slot->form.is_binary)
		at = memcached_binary_reply_write(at, &slot->form, &answer);
	else
		at = memcached_reply_write(at, &slot->form, &answer);
	output->used = (size_t)(at - output->bytes);
}

/* Saves the result of one partition's flush, or an item's time to live, in the session. A later
 * slot's reply reports it.
 */
static void put_aside(struct memcached_session *session, const struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;
	enum memcached_result result = result_of(slot);
	uint64_t ms;

	if (slot->kind == SLOT_SILENT) {
		if (result == MEMCACHED_DONE || result == MEMCACHED_UNKNOWN)
			session->may_have_flushed = true;
		if (memcached_reply_error((uint8_t)result))
			session->aside_result = (uint8_t)result;
		return;
	}
	session->aside_ttl_s = slot->initial_ttl_s;
	if (result != MEMCACHED_DONE || reply->value_size != sizeof(ms))
		return;
	ms = wire_get_u64(reply->value);
	session->aside_ttl_s = memcached_slot_ttl_s(
		slot, ms == WIRE_TTL_NEVER ? WIRE_META_NEVER : (uint32_t)((ms + 999) / 1000));
}

static bool is_error(const char *text)
{
	return strncmp(text, "ERROR", 5) == 0 || strstr(text, "_ERROR ") ||
	       strncmp(text, "BADCLASS", 8) == 0 || strncmp(text, "Error", 5) == 0;
}

static void send_text(struct memcached_session *session, const struct memcached_slot *slot,
		      struct front_output *output)
{
	if (is_error(slot->text))
		front_count_refusal(&session->front, slot->refusal_kind, slot->text,
				    verb_names[slot->refused_verb]);
	if (slot->form.is_quiet)
		return;
	if (!slot->breaks_reply) {
		write_text(output, slot->text);
		return;
	}
	if (!session->is_broken)
		break_reply(session, output, slot->text);
	session->is_broken = false;
}

static void send_binary_text(struct memcached_session *session, const struct memcached_slot *slot,
			     struct front_output *output)
{
	const struct memcached_binary *request = &slot->form.binary;
	uint8_t *at = output->bytes + output->used;

	if (request->status != BINARY_OK && request->status != BINARY_AUTH_GOES_ON)
		front_count_refusal(&session->front, slot->refusal_kind, "a binary status",
				    verb_names[slot->refused_verb]);
	if (unlikely(session->keys_result != MEMCACHED_DONE) && slot->form.verb == MEMCACHED_SAY &&
	    request->opcode == BINARY_NOOP) {
		at = memcached_binary_reply_fail(at, request, session->keys_result);
		session->keys_result = MEMCACHED_DONE;
	} else if (!slot->form.is_quiet) {
		at = memcached_binary_reply_say(at, request, slot->text);
	}
	output->used = (size_t)(at - output->bytes);
}

/* Counts a refusal if 'page', the reply to stats or config, is an error. It has at least 3 bytes.
 */
static void count_refused_page(struct memcached_session *session, const uint8_t *page)
{
	if (memcmp(page, "ERR", 3) == 0 || memcmp(page, "CLI", 3) == 0)
		front_count_refusal(&session->front, FRONT_REFUSAL_COMMAND,
				    "an error to stats or config", NULL);
}

/* Writes the responses to a binary stat, and returns their end. This is not inlined, because its
 * large buffer would then be on the stack for every reply.
 */
static __attribute__((noinline)) uint8_t *write_binary_stats(struct memcached_session *session,
							     const struct memcached_form *form,
							     uint8_t *at)
{
	uint8_t lines[FRONT_PAGE_SIZE_MAX + sizeof("END\r\n")];
	const uint8_t *end =
		session->stats(session->front.host->node, (const char *)form->meta.opaque, lines);

	count_refused_page(session, lines);
	return memcached_binary_reply_stats(at, FRONT_PAGE_SIZE_MAX, &form->binary, lines,
					    (size_t)(end - lines));
}

static void send_page(struct memcached_session *session, const struct memcached_slot *slot,
		      struct front_output *output)
{
	struct front_host *host = session->front.host;
	uint8_t *at = output->bytes + output->used;
	const uint8_t *end;

	if (slot->form.is_binary) {
		end = write_binary_stats(session, &slot->form, at);
	} else {
		end = slot->kind == SLOT_SERVERS
			      ? memcached_servers_write(host->node, session->front.server, at)
			      : session->stats(host->node, (const char *)slot->form.meta.opaque,
					       at);
		count_refused_page(session, at);
	}
	output->used += (size_t)(end - at);
}

/* Writes the next lines of a listing of keys, unless the session must wait for its share of the
 * thread's time.
 */
static void send_list(struct memcached_session *session, struct front_output *output)
{
	struct front_session *front = &session->front;
	const uint64_t began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
	uint8_t *at = output->bytes + output->used;
	const uint8_t *end;

	static_assert(MEMCACHED_LISTING_ROOM_MIN <= FRONT_PAGE_SIZE_MAX, "there is room");
	if (!front_time_ask(front, front_waker_of_slot(front)))
		return;
	end = memcached_listing_write(&session->listing, front->host, at,
				      output->bytes + output->size);
	output->used += (size_t)(end - at);
	front_time_count(front, core_clock_read_ns(CLOCK_MONOTONIC) - began_ns);
}

static void send_slot(struct memcached_session *session, struct memcached_slot *slot,
		      struct front_output *output)
{
	switch ((enum memcached_slot_kind)slot->kind) {
	case SLOT_KEY:
		send_key(session, slot, output);
		break;
	case SLOT_REPLY:
		if (slot->form.is_binary)
			send_binary_reply(session, slot, output);
		else
			send_reply(session, slot, output);
		break;
	case SLOT_TTL:
	case SLOT_SILENT:
		put_aside(session, slot);
		break;
	case SLOT_RESULT:
		send_result(session, slot, output);
		break;
	case SLOT_TEXT:
		if (slot->form.is_binary)
			send_binary_text(session, slot, output);
		else
			send_text(session, slot, output);
		break;
	case SLOT_KEYS_END:
		end_keys(session, output);
		break;
	case SLOT_STATS:
	case SLOT_SERVERS:
		send_page(session, slot, output);
		break;
	case SLOT_LIST:
		send_list(session, output);
		break;
	}
}

/* Sends the reply of a slot that has a transfer. Returns false if the output is full before its
 * end.
 */
static bool send_large(struct memcached_session *session, struct memcached_slot *slot,
		       struct front_output *output)
{
	if (!slot->transfer->is_sent)
		send_slot(session, slot, output);
	slot->transfer->is_sent = true;
	if (!(slot->kind == SLOT_KEY && session->is_broken) &&
	    !memcached_transfer_write(slot->transfer, output))
		return false;
	if (slot->kind == SLOT_KEY && slot->ends_line)
		end_keys(session, output);
	return true;
}

/* Returns whether the session's oldest reply is ready. It first advances a large value's transfer.
 */
static bool is_due(struct memcached_session *session)
{
	struct memcached_slot *slot = memcached_slot_of(session->front.first);

	if (unlikely(slot->front.is_large))
		return memcached_transfer_run(slot);
	return !has_operation(slot) || slot->front.request.outcome != PROXY_OPEN;
}

/* Returns whether the session waits for a resource that other sessions hold, or for an event of its
 * own. It clears 'is_starved'.
 */
static enum front_awaits awaited_by(struct memcached_session *session)
{
	if (likely(!session->is_starved))
		return FRONT_AWAITS_EVENT;
	session->is_starved = false;
	return FRONT_AWAITS_OTHERS;
}

enum front_awaits memcached_slots_send(struct front_session *front, struct front_output *output)
{
	struct memcached_session *session = (struct memcached_session *)front;
	size_t size_min = session->front.host->output_size_min;

	while (session->front.first) {
		struct memcached_slot *slot = memcached_slot_of(session->front.first);

		if (!is_due(session)) {
			if (unlikely(front->large_count > 0))
				memcached_transfers_run_ahead(front);
			return awaited_by(session);
		}
		if (unlikely(output->size - output->used < size_min))
			return FRONT_AWAITS_OUTPUT;
		if (likely(!slot->front.is_large))
			send_slot(session, slot, output);
		else if (!send_large(session, slot, output))
			return FRONT_AWAITS_OUTPUT;
		if (unlikely(slot->kind == SLOT_LIST) && session->listing.is_open) {
			if (front->waiter)
				return FRONT_AWAITS_EVENT;
			continue;
		}
		remove_first(front);
	}
	return FRONT_AWAITS_EVENT;
}

enum front_awaits memcached_slots_settle(struct front_session *front, struct front_output *output)
{
	struct memcached_session *session = (struct memcached_session *)front;
	size_t size_min = front->host->output_size_min;
	struct memcached_slot *slot;

	while ((slot = memcached_slot_of(front->first)) && !slot->front.is_large &&
	       slot->kind != SLOT_LIST && is_due(session) &&
	       output->size - output->used >= size_min) {
		send_slot(session, slot, output);
		remove_first(front);
	}
	front_session_hold_back(front, 0);
	if (slot && slot->transfer)
		memcached_transfer_run(slot);
	return awaited_by(session);
}

bool memcached_slots_leave(struct front_session *front)
{
	struct memcached_session *session = (struct memcached_session *)front;
	struct memcached_slot *slot;

	memcached_transfers_give_up_reads(front);
	while ((slot = memcached_slot_of(front->first)) &&
	       (slot->front.is_large ? memcached_transfer_leave(slot) : is_due(session)))
		remove_first(front);
	return !slot;
}
