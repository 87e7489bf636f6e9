/* SPDX-License-Identifier: BSD-3-Clause */
/* From calls to operations and steps, and from their answers to the output. */
#include "dataplane/resp/resp_entry.h"

#include "dataplane/resp/resp_batch.h"
#include "dataplane/resp/resp_call.h"
#include "dataplane/resp/resp_fetch.h"
#include "dataplane/resp/resp_rename.h"
#include "dataplane/resp/resp_share.h"
#include "dataplane/resp/resp_step.h"
#include "dataplane/resp/resp_walk.h"

/* ---- adding ---- */

struct resp_reply resp_counted(struct resp_session *session, const struct resp_rule *rule,
			       struct resp_reply reply)
{
	if (reply.kind == RESP_ERROR) {
		resp_count_error(&session->front, &reply, rule);
		reply.refusal = FRONT_REFUSAL_KINDS;
	}
	return reply;
}

bool resp_entry_say(struct resp_session *session, struct resp_reply reply)
{
	struct resp_entry *entry;

	if (reply.kind == RESP_NOTHING)
		return true;
	entry = resp_session_add(session, RESP_ENTRY_SINGLE);
	entry->own.reply = reply;
	entry->is_done = true;
	return true;
}

enum front_asked resp_entry_ask(struct resp_session *session, struct resp_word key,
				const struct resp_action *action, uint32_t permits)
{
	uint8_t room[WIRE_KEY_SIZE_MAX], numbers[16];
	const struct resp_word stored = resp_key_stored(session->database, key, room);
	struct wire_request_op op = { .key = stored.at, .key_size = (uint16_t)stored.size };
	struct resp_entry *entry;

	if (!resp_action_shortcut(action, &op, numbers) ||
	    (action->verb == RESP_SET && !core_client_fits(session->front.host->client, &op)))
		return FRONT_TO_QUEUE;
	entry = resp_session_add(session, RESP_ENTRY_SINGLE);
	entry->own.action.verb = action->verb;
	entry->own.action.options = action->options;
	entry->own.action.number = action->number;
	entry->own.next = NULL;
	entry->calls = &entry->own;
	return front_entry_ask(&session->front, &op, permits);
}

bool resp_entry_add_next(struct resp_session *session)
{
	struct resp_batch *batch = session->batch;
	struct resp_call *call = &batch->calls[batch->begun];
	const bool is_same_command = !batch->is_transaction && batch->begun > 0 && call[-1].key.at;
	enum front_asked asked = FRONT_TO_QUEUE;
	struct resp_entry *entry;

	/* The reservations of a RENAME would hold up the earlier writes of its own session. */
	if (unlikely(batch->is_renaming) && session->front.first)
		return false;
	if (unlikely(batch->is_renaming) && batch->begun > 0) {
		resp_rename_go_on(session->front.host, batch);
		return true;
	}
	call = resp_batch_next_call(batch);
	if (!call) {
		resp_session_add(session, RESP_ENTRY_BATCH)->is_done = true;
		session->batch = NULL;
		return true;
	}
	if (!call->next && !batch->is_watching)
		asked = resp_entry_ask(session, call->key, &call->action,
				       is_same_command ? FRONT_SAME_COMMAND : FRONT_MAY_QUEUE);
	if (asked == FRONT_NOT_NOW)
		return false;
	batch->begun++;
	entry = asked == FRONT_ASKED ? (struct resp_entry *)session->front.last
				     : resp_session_add(session, RESP_ENTRY_PART);
	entry->kind = RESP_ENTRY_PART;
	entry->calls = call;
	if (asked == FRONT_TO_QUEUE) {
		uint8_t room[WIRE_KEY_SIZE_MAX];
		const struct resp_word stored = resp_key_stored(batch->database, call->key, room);

		if (batch->is_renaming)
			front_entry_hold(&session->front, &entry->front);
		front_entry_queue(&session->front, stored.at, stored.size);
	}
	return true;
}

void resp_entry_add_walk(struct resp_session *session)
{
	front_entry_hold(&session->front, &resp_session_add(session, RESP_ENTRY_WALK)->front);
}

bool resp_entry_add_stale(struct resp_session *session, struct resp_word key)
{
	const struct resp_action action = { .verb = RESP_DEL };

	if (resp_entry_ask(session, key, &action, 0) != FRONT_ASKED)
		return false;
	((struct resp_entry *)session->front.last)->kind = RESP_ENTRY_STALE;
	return true;
}

/* ---- carrying out ---- */

void resp_entry_begin(struct front_entry *front)
{
	struct resp_entry *entry = (struct resp_entry *)front;
	uint8_t room[WIRE_KEY_SIZE_MAX];

	resp_step_join(entry, resp_key_stored(entry->batch->database, entry->calls->key, room));
}

static __rte_noinline void remember_added(const struct resp_entry *entry)
{
	const struct core_question *question = &entry->front.question;
	const struct front_host *host = resp_session_of(entry)->front.host;
	struct resp_word key, value;

	if (question->outcome != CORE_ANSWERED || question->reply.status != WIRE_OK)
		return;
	value.at = core_question_value(question, &value.size);
	key.at = core_question_key(question, &key.size);
	resp_hint_item(&resp_host_of(host)->hints, host, entry->front.hash, key, value,
		       question->reply.version);
}

/* Takes an answer from which no reply follows at once. False: the call needs a fetch or a step. */
static __rte_noinline bool conclude_refused(const struct resp_session *session,
					    struct resp_call *call, uint8_t status)
{
	const struct resp_reply error = resp_failure(CORE_ANSWERED, status);

	if (status != WIRE_NO_SPACE && call->action.verb != RESP_SET)
		return false;
	if (front_removes_key(session->front.host,
			      resp_write_of(call->action.verb, call->action.options),
			      error.refusal)) {
		call->action = (struct resp_action){ .verb = RESP_EVICT, .number = status };
		return false;
	}
	call->reply = error;
	return true;
}

uint8_t resp_entry_answered(void *context, struct core_question *question)
{
	struct resp_entry *entry = (struct resp_entry *)question;
	struct resp_session *session = context;
	struct resp_call *call = entry->calls;

	if (likely(question->outcome == CORE_ANSWERED))
		call->reply = resp_action_conclude(&call->action, &question->reply);
	else
		resp_calls_go_unanswered(entry, question->outcome);
	if (unlikely(question->reply.opcode == WIRE_ADD))
		remember_added(entry);
	if (unlikely(call->action.verb == RESP_WATCH)) {
		session->watch.version = question->reply.version;
		session->watch.is_unanswered = call->reply.kind == RESP_ERROR;
	}
	if (likely(call->reply.kind != RESP_NOTHING) ||
	    conclude_refused(session, call, question->reply.status)) {
		entry->is_done = true;
		front_entry_leave_line(&entry->front);
	} else {
		entry->is_fetching = entry->is_near = false;
		entry->fetch = NULL;
		front_entry_mark_large(&entry->front);
	}
	front_session_answered(&session->front);
	return 0;
}

/* Goes on with a first entry that is not done. Returns whether it is done now. */
static __rte_noinline bool go_on(struct resp_session *session, struct resp_entry *entry,
				 struct front_output *output)
{
	struct core_question *question = &entry->front.question;
	struct resp_word key;

	if (resp_fetch_is_wanted(entry)) {
		resp_fetch_first(entry, output);
	} else if (entry->front.is_large && question->parcel) {
		key.at = core_question_key(question, &key.size);
		resp_step_join(entry, key);
		core_question_end(session->front.host->client, question);
	} else if (entry->kind == RESP_ENTRY_WALK) {
		entry->own.reply = resp_walk_run(session->walk);
		if (entry->own.reply.kind == RESP_NOTHING)
			return false;
		resp_walk_destroy(session->walk);
		session->walk = NULL;
		entry->kind = RESP_ENTRY_SINGLE;
		entry->is_done = true;
	}
	return entry->is_done;
}

/* ---- telling ---- */

static inline void count_hit(const struct front_session *front, const struct resp_call *call)
{
	if ((call->action.verb == RESP_GET || call->action.verb == RESP_GETEX) &&
	    (call->reply.kind == RESP_STRING || call->reply.kind == RESP_NULL))
		front_count(front->counters, call->reply.kind == RESP_STRING
						     ? RESP_COUNT_GET_HITS
						     : RESP_COUNT_GET_MISSES);
}

static __rte_noinline const struct resp_rule *rule_of(const struct resp_entry *entry)
{
	if (entry->kind == RESP_ENTRY_PART || entry->kind == RESP_ENTRY_BATCH)
		return entry->batch->is_transaction ? resp_rule_of_verb(RESP_EXEC)
						    : entry->batch->commands->rule;
	return entry->calls ? resp_rule_of_verb(entry->calls->action.verb) : NULL;
}

static inline bool tell_reply(struct resp_session *session, const struct resp_entry *entry,
			      const struct resp_reply *reply, struct front_output *output)
{
	if (unlikely(output->size - output->used < session->front.host->output_size_min) ||
	    !resp_reply_write(reply, entry->is_resp3, &session->told, output))
		return false;
	if (unlikely(reply->kind == RESP_ERROR))
		resp_count_error(&session->front, reply, rule_of(entry));
	return true;
}

/* Tells the replies of the entry's batch that are joined, and frees them. False: the output has no room for the rest. */
static bool tell_calls(struct resp_session *session, const struct resp_entry *entry,
		       struct front_output *output)
{
	struct resp_batch *batch = entry->batch;

	for (; batch->told < batch->joined; batch->told++) {
		struct resp_call *call = &batch->calls[batch->told];

		if (!tell_reply(session, entry, &call->reply, output))
			return false;
		if (call == entry->calls)
			count_hit(&session->front, call);
		resp_reply_replace(session->front.host, &call->reply, resp_nothing());
		batch->reply_size = 0;
	}
	return true;
}

static bool is_last_part(const struct resp_entry *entry)
{
	const struct resp_entry *next = (const struct resp_entry *)entry->front.next;

	return next && next->kind == RESP_ENTRY_BATCH;
}

static void note_removal(struct resp_session *session, const struct resp_reply *reply)
{
	/* A delete that has failed may have been done. */
	session->stale->removed_count += reply->kind == RESP_INTEGER ? reply->number : 1;
	session->stale->is_incomplete |= reply->kind != RESP_INTEGER;
}

/* False: the output has no room for the rest. */
static inline bool tell(struct resp_session *session, const struct resp_entry *entry,
			struct front_output *output)
{
	struct resp_batch *batch = entry->batch;

	if (likely(entry->kind == RESP_ENTRY_SINGLE)) {
		if (!tell_reply(session, entry, &entry->own.reply, output))
			return false;
		if (entry->calls)
			count_hit(&session->front, entry->calls);
	} else if (entry->kind == RESP_ENTRY_PART) {
		resp_batch_join_early(session->front.host, batch, entry->calls);
		if (!tell_calls(session, entry, output))
			return false;
		for (struct resp_call *call = entry->calls; call; call = call->next) {
			count_hit(&session->front, call);
			resp_reply_keep(session->front.host, &call->reply);
			batch->reply_size += call->reply.size;
			/* The batch's next value may need the reserve that this one came from. */
			if (call->reply.is_owned && !is_last_part(entry) && !batch->is_renaming)
				front_block_assign(session->front.host, call->reply.bytes,
						   FRONT_SPARE);
		}
	} else if (entry->kind == RESP_ENTRY_STALE) {
		note_removal(session, &entry->own.reply);
	} else if (entry->kind == RESP_ENTRY_SHARE) {
		resp_share_take(entry);
	} else {
		if (!batch->is_joined)
			resp_batch_join(session->front.host, batch);
		return tell_calls(session, entry, output);
	}
	return true;
}

static inline void remove_first(struct front_session *front)
{
	struct resp_entry *entry = (struct resp_entry *)front->first;

	resp_reply_replace(front->host, &entry->own.reply, resp_nothing());
	if (unlikely(entry->kind == RESP_ENTRY_BATCH))
		resp_batch_destroy(front->host, entry->batch);
	if (unlikely(entry->front.is_large))
		resp_fetch_forget(entry);
	front_entry_remove_first(front);
}

enum front_awaits resp_entries_tell(struct front_session *front, struct front_output *output)
{
	struct resp_session *session = (struct resp_session *)front;
	struct resp_entry *entry;

	while ((entry = (struct resp_entry *)front->first) &&
	       (entry->is_done || go_on(session, entry, output))) {
		if (!tell(session, entry, output))
			return FRONT_AWAITS_OUTPUT;
		remove_first(front);
	}
	if (unlikely(front->large_count > 0))
		resp_fetch_ahead(front);
	if (entry && unlikely(entry->kind == RESP_ENTRY_WALK) &&
	    resp_walk_is_starved(session->walk))
		return FRONT_AWAITS_OTHERS;
	return FRONT_AWAITS_EVENT;
}

enum front_awaits resp_entries_settle(struct front_session *front, struct front_output *output)
{
	struct resp_entry *entry;

	while ((entry = (struct resp_entry *)front->first) && entry->is_done &&
	       !entry->front.is_large && tell((struct resp_session *)front, entry, output))
		remove_first(front);
	return FRONT_AWAITS_EVENT;
}

void resp_entry_moved(struct front_entry *front)
{
	struct resp_reply *reply = &((struct resp_entry *)front)->calls->reply;

	if (reply->kind == RESP_STRING && !reply->is_owned)
		reply->bytes = front->question.reply.value;
}

uint64_t resp_entries_size(const struct front_session *front)
{
	uint64_t size = 0;

	for (const struct front_entry *next = front->first; next; next = next->next) {
		const struct resp_entry *entry = (const struct resp_entry *)next;

		size += entry->own.reply.is_owned ? entry->own.reply.size : 0;
		if (entry->kind == RESP_ENTRY_BATCH)
			size += resp_batch_size(entry->batch);
		if (next->is_large)
			size += resp_fetch_size(entry);
	}
	return size;
}

void resp_entries_leave(struct front_session *front)
{
	while (front->first && ((struct resp_entry *)front->first)->is_done)
		remove_first(front);
	for (struct front_entry *next = front->first; next; next = next->next) {
		struct resp_entry *entry = (struct resp_entry *)next;

		if (entry->is_done)
			continue;
		if (next->is_large)
			resp_fetch_give_up(entry);
		if (next->use != FRONT_USE_NONE && !next->is_waiting && !next->question.parcel)
			resp_step_note_leaver(entry);
	}
}

void resp_entries_forget(struct front_session *front)
{
	front_entries_abandon(front);
	while (front->first)
		remove_first(front);
}
