/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries out a session's tasks through reply slots, and sends their replies in order. A task
 * becomes one request if it can, and otherwise a fetch or an update.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_slot.h"

#include "dataplane/resp/resp_batch.h"
#include "dataplane/resp/resp_fetch.h"
#include "dataplane/resp/resp_rename.h"
#include "dataplane/resp/resp_scan.h"
#include "dataplane/resp/resp_share.h"
#include "dataplane/resp/resp_task.h"
#include "dataplane/resp/resp_unlock.h"
#include "dataplane/resp/resp_update.h"
#include "dataplane/resp/resp_wait.h"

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

bool resp_slot_say(struct resp_session *session, struct resp_reply reply)
{
	struct resp_slot *slot;

	if (reply.kind == RESP_NOTHING)
		return true;
	slot = resp_session_add(session, RESP_SLOT_SINGLE);
	slot->own.reply = reply;
	slot->is_done = true;
	return true;
}

static inline void note_write(struct resp_session *session, const struct resp_slot *slot)
{
	resp_wait_note_write(session, wire_filter_of(slot->front.hash &
						     (session->front.host->partition_count - 1)));
}

/* Key queues know only a stored key's hash slot, and a shortened key may have lost its hash tag. A
 * cluster client with such a key therefore gets the order of its whole connection, as soon as its
 * earlier commands are done. Returns false until then.
 */
static inline bool may_order(struct front_session *front, struct resp_word key)
{
	uint8_t room[WIRE_KEY_SIZE_MAX];
	struct resp_word stored;
	size_t tag_size = key.size;

	if (likely(key.size <= WIRE_KEY_SIZE_MAX - 2) || front->order != FRONT_ORDER_SLOT)
		return true;
	stored = resp_key_stored(((struct resp_session *)front)->database, key, room);
	if (wire_slot_tag(key.at, &tag_size) == key.at ||
	    wire_slot_of_stored(stored.at, stored.size) == wire_slot_of(key.at, key.size))
		return true;
	if (!front->first)
		front->order = FRONT_ORDER_CONNECTION;
	return !front->first;
}

enum front_asked resp_slot_ask(struct resp_session *session, struct resp_word key,
			       const struct resp_action *action, uint32_t permits)
{
	uint8_t room[WIRE_KEY_SIZE_MAX], numbers[16];
	const struct resp_word stored = resp_key_stored(session->database, key, room);
	struct wire_request_op op = { .key = stored.at, .key_size = (uint16_t)stored.size };
	enum front_asked asked;
	struct resp_slot *slot;

	if (!may_order(&session->front, key))
		return FRONT_NOT_NOW;
	if (!resp_action_shortcut(action, &op, numbers) ||
	    (action->verb == RESP_SET && !proxy_fits(session->front.host->proxy, &op)))
		return FRONT_TO_QUEUE;
	slot = resp_session_add(session, RESP_SLOT_SINGLE);
	slot->own.action.verb = action->verb;
	slot->own.action.options = action->options;
	slot->own.action.number = action->number;
	slot->own.next = NULL;
	slot->tasks = &slot->own;
	asked = front_slot_ask(&session->front, &op, permits);
	if (action->verb > RESP_WATCH && asked == FRONT_ASKED)
		note_write(session, slot);
	return asked;
}

bool resp_slot_add_next(struct resp_session *session)
{
	struct resp_batch *batch = session->batch;
	struct resp_task *task = &batch->tasks[batch->begun];
	const bool is_same_command = !batch->is_transaction && batch->begun > 0 && task[-1].key.at;
	enum front_asked asked = FRONT_TO_QUEUE;
	struct resp_slot *slot;

	/* The reservations of a RENAME would hold up the earlier writes of its own session. */
	if (unlikely(batch->is_renaming) && session->front.first)
		return false;
	if (unlikely(batch->is_renaming) && batch->begun > 0) {
		resp_rename_go_on(session->front.host, batch);
		return true;
	}
	task = resp_batch_next_task(batch);
	if (unlikely(resp_unlock_is_next(batch))) {
		task = resp_unlock_next(session);
		if (!task)
			return false;
	}
	if (!task) {
		resp_session_add(session, RESP_SLOT_BATCH)->is_done = true;
		session->batch = NULL;
		return true;
	}
	if (unlikely(session->front.has_left) && resp_tasks_only_reply(batch, task)) {
		batch->begun++;
		return true;
	}
	if (!task->next && !batch->is_watching)
		asked = resp_slot_ask(session, task->key, &task->action,
				      is_same_command ? FRONT_SAME_COMMAND : FRONT_MAY_QUEUE);
	if (asked == FRONT_NOT_NOW ||
	    (asked == FRONT_TO_QUEUE && !may_order(&session->front, task->key)))
		return false;
	if (unlikely(task->is_deferred))
		resp_unlock_note_begun(batch);
	else
		batch->begun++;
	slot = asked == FRONT_ASKED ? (struct resp_slot *)session->front.last
				    : resp_session_add(session, RESP_SLOT_PART);
	slot->kind = RESP_SLOT_PART;
	slot->tasks = task;
	if (asked == FRONT_TO_QUEUE) {
		uint8_t room[WIRE_KEY_SIZE_MAX];
		const struct resp_word stored = resp_key_stored(batch->database, task->key, room);
		const bool may_write = resp_tasks_may_write(task);

		if (batch->is_renaming)
			front_slot_hold(&session->front, &slot->front);
		front_slot_queue(&session->front, stored.at, stored.size,
				 may_write ? FRONT_USE_QUEUED : FRONT_USE_QUEUED_READ);
		if (may_write)
			note_write(session, slot);
	}
	return true;
}

void resp_slot_add_scan(struct resp_session *session)
{
	front_slot_hold(&session->front, &resp_session_add(session, RESP_SLOT_SCAN)->front);
}

bool resp_slot_add_invalidation(struct resp_session *session, struct resp_word key)
{
	const struct resp_action action = { .verb = RESP_DEL };

	if (resp_slot_ask(session, key, &action, 0) != FRONT_ASKED)
		return false;
	((struct resp_slot *)session->front.last)->kind = RESP_SLOT_INVALIDATION;
	return true;
}

/* ---- carrying out ---- */

/* Looks the keys of this slot and of those that wait behind it up together, only to load their items
 * into the CPU's cache. The slots run one at a time, so each would otherwise wait for memory alone.
 */
static void prefetch_items(struct front_slot *next)
{
	const struct front_host *host = resp_session_of((struct resp_slot *)next)->front.host;
	struct shard_batch batch;

	batch.count = 0;
	for (uint32_t i = 0; next && i < SHARD_BATCH_MAX; i++, next = next->younger) {
		struct resp_slot *slot = (struct resp_slot *)next;
		struct resp_word key;

		slot->is_prefetched = true;
		if (next->request.datagram)
			key.at = proxy_request_key(&next->request, &key.size);
		else if (resp_key_is_stored_as_is(slot->batch->database, slot->tasks->key))
			key = slot->tasks->key;
		else
			continue;
		front_read_add(host, &batch, key.at, key.size,
			       next->hash & (host->partition_count - 1));
	}
	if (batch.count > 1)
		front_read(host, &batch);
}

void resp_slot_begin(struct front_slot *front)
{
	struct resp_slot *slot = (struct resp_slot *)front;
	uint8_t room[WIRE_KEY_SIZE_MAX];

	if (!slot->is_prefetched && front->younger && front->younger->hash != front->hash)
		prefetch_items(front);
	resp_update_join(slot, resp_key_stored(slot->batch->database, slot->tasks->key, room));
	if (unlikely(front_slot_has_waited_in_vain(front)))
		slot->end_ms = 0;
}

bool resp_slot_is_same_key(const struct front_slot *a, const struct front_slot *b)
{
	const struct resp_slot *left = (const void *)a, *right = (const void *)b;

	return left->batch->database == right->batch->database &&
	       resp_word_compare(left->tasks->key, right->tasks->key) == 0;
}

static __rte_noinline void remember_added(const struct resp_slot *slot)
{
	const struct proxy_request *request = &slot->front.request;
	const struct front_host *host = resp_session_of(slot)->front.host;
	struct resp_word key, value;

	if (request->outcome != PROXY_ANSWERED || request->reply.status != WIRE_OK)
		return;
	value.at = proxy_request_value(request, &value.size);
	key.at = proxy_request_key(request, &key.size);
	resp_hint_item(&resp_host_of(host)->hints, host, slot->front.hash, key, value,
		       request->reply.version);
}

/* Handles an answer which says that the value is large or no number, or the node is full. Returns
 * true if the task has got an error as its reply, and false if it needs a fetch or an update.
 */
static __rte_noinline bool conclude_refused(const struct resp_session *session,
					    struct resp_task *task, uint8_t status)
{
	const struct resp_reply error = resp_failure(PROXY_ANSWERED, status);

	if (status != WIRE_NO_SPACE && task->action.verb != RESP_SET)
		return false;
	if (front_removes_key(session->front.host,
			      resp_write_of(task->action.verb, task->action.options),
			      error.refusal)) {
		task->action = (struct resp_action){ .verb = RESP_EVICT, .number = status };
		return false;
	}
	task->reply = error;
	return true;
}

uint8_t resp_slot_answered(void *context, struct proxy_request *request)
{
	struct resp_slot *slot = (struct resp_slot *)request;
	struct resp_session *session = context;
	struct resp_task *task = slot->tasks;

	if (likely(request->outcome == PROXY_ANSWERED))
		task->reply = resp_action_conclude(&task->action, &request->reply);
	else
		resp_tasks_go_unanswered(slot, request->outcome);
	if (unlikely(request->reply.opcode == WIRE_ADD))
		remember_added(slot);
	if (unlikely(task->action.verb == RESP_WATCH)) {
		session->watch.version = request->reply.version;
		session->watch.is_unanswered = task->reply.kind == RESP_ERROR;
	}
	if (likely(task->reply.kind != RESP_NOTHING) ||
	    conclude_refused(session, task, request->reply.status)) {
		slot->is_done = true;
		front_slot_leave_key_queue(&slot->front);
	} else {
		slot->is_fetching = slot->is_local = false;
		slot->fetch = NULL;
		front_slot_mark_large(&slot->front);
	}
	front_session_answered(&session->front);
	return 0;
}

/* Advances the fetch, update, scan or wait of the session's first reply slot. Returns whether the slot is
 * done.
 */
static __rte_noinline bool go_on(struct resp_session *session, struct resp_slot *slot,
				 struct front_output *output)
{
	struct proxy_request *request = &slot->front.request;
	struct resp_word key;

	if (resp_fetch_is_wanted(slot)) {
		resp_fetch_first(slot, output);
	} else if (slot->front.is_large && request->datagram) {
		key.at = proxy_request_key(request, &key.size);
		resp_update_join(slot, key);
		proxy_request_end(session->front.host->proxy, request);
	} else if (slot->kind == RESP_SLOT_WAIT) {
		slot->own.reply = resp_wait_run(slot->wait);
		if (slot->own.reply.kind == RESP_NOTHING)
			return false;
		resp_wait_destroy(slot->wait);
		slot->kind = RESP_SLOT_SINGLE;
		slot->is_done = true;
	} else if (slot->kind == RESP_SLOT_SCAN) {
		slot->own.reply = resp_scan_run(session->scan);
		if (slot->own.reply.kind == RESP_NOTHING)
			return false;
		resp_scan_destroy(session->scan);
		session->scan = NULL;
		slot->kind = RESP_SLOT_SINGLE;
		slot->is_done = true;
	}
	return slot->is_done;
}

/* ---- sending replies ---- */

static inline void count_hit(const struct front_session *front, const struct resp_task *task)
{
	if ((task->action.verb == RESP_GET || task->action.verb == RESP_GETEX) &&
	    (task->reply.kind == RESP_STRING || task->reply.kind == RESP_NULL))
		front_count(front->counters, task->reply.kind == RESP_STRING
						     ? RESP_COUNT_GET_HITS
						     : RESP_COUNT_GET_MISSES);
}

static __rte_noinline const struct resp_rule *rule_of(const struct resp_slot *slot)
{
	if (slot->kind == RESP_SLOT_PART || slot->kind == RESP_SLOT_BATCH)
		return slot->batch->is_transaction ? resp_rule_of_verb(RESP_EXEC)
						   : slot->batch->commands->rule;
	return slot->tasks ? resp_rule_of_verb(slot->tasks->action.verb) : NULL;
}

static inline bool send_reply(struct resp_session *session, const struct resp_slot *slot,
			      const struct resp_reply *reply, struct front_output *output)
{
	if (unlikely(output->size - output->used < session->front.host->output_size_min) ||
	    !resp_reply_write(reply, slot->is_resp3, &session->sent, output))
		return false;
	if (unlikely(reply->kind == RESP_ERROR))
		resp_count_error(&session->front, reply, rule_of(slot));
	return true;
}

/* Sends and frees the batch's replies that are ready. Returns false if the output is full. */
static bool send_tasks(struct resp_session *session, const struct resp_slot *slot,
		       struct front_output *output)
{
	struct resp_batch *batch = slot->batch;

	for (; batch->sent < batch->joined; batch->sent++) {
		struct resp_task *task = &batch->tasks[batch->sent];

		if (!send_reply(session, slot, &task->reply, output))
			return false;
		if (task == slot->tasks)
			count_hit(&session->front, task);
		resp_reply_replace(session->front.host, &task->reply, resp_nothing());
		batch->reply_size = 0;
	}
	return true;
}

static bool is_last_part(const struct resp_slot *slot)
{
	const struct resp_slot *next = (const struct resp_slot *)slot->front.next;

	return next && next->kind == RESP_SLOT_BATCH;
}

static void note_removal(struct resp_session *session, const struct resp_reply *reply)
{
	/* A delete that has failed may have been applied, so it counts as a removal. */
	session->invalidation->removed_count += reply->kind == RESP_INTEGER ? reply->number : 1;
	session->invalidation->is_incomplete |= reply->kind != RESP_INTEGER;
}

/* Closes the connection of a transaction whose write has failed after the beginning of its array
 * was sent. The client would take the whole array for a commit. Always returns false.
 */
static __rte_noinline bool break_off(struct resp_session *session, const struct resp_slot *slot)
{
	if (!session->front.has_left)
		resp_count_error(&session->front, &slot->batch->failure, rule_of(slot));
	front_session_break_off(&session->front);
	return false;
}

/* Sends the replies of a finished slot, or keeps its result for later. Returns false if the output
 * has no room for the rest, or if the connection is to be closed.
 */
static inline bool send_slot(struct resp_session *session, const struct resp_slot *slot,
			     struct front_output *output)
{
	struct resp_batch *batch = slot->batch;

	if (likely(slot->kind == RESP_SLOT_SINGLE)) {
		if (!send_reply(session, slot, &slot->own.reply, output))
			return false;
		if (slot->tasks)
			count_hit(&session->front, slot->tasks);
	} else if (slot->kind == RESP_SLOT_PART) {
		slot->tasks->is_deferred = false;
		if (unlikely(!resp_batch_note_done(session->front.host, batch, slot->tasks)))
			return batch->joined == 0 || break_off(session, slot);
		resp_batch_join_early(session->front.host, batch, slot->tasks);
		if (!send_tasks(session, slot, output))
			return false;
		for (struct resp_task *task = slot->tasks; task; task = task->next) {
			count_hit(&session->front, task);
			resp_reply_keep(session->front.host, &task->reply);
			batch->reply_size += task->reply.size;
			/* The kept reply now counts as spare memory of the budget, because the
			 * command's next value may need the reserve that it came from.
			 */
			if (task->reply.is_owned && !is_last_part(slot) && !batch->is_renaming)
				front_block_assign(session->front.host, task->reply.bytes,
						   FRONT_SPARE);
		}
	} else if (slot->kind == RESP_SLOT_INVALIDATION) {
		note_removal(session, &slot->own.reply);
	} else if (slot->kind == RESP_SLOT_SHARE) {
		resp_share_take(slot);
	} else {
		if (!batch->is_joined)
			resp_batch_join(session->front.host, batch);
		return send_tasks(session, slot, output);
	}
	return true;
}

static inline void remove_first(struct front_session *front)
{
	struct resp_slot *slot = (struct resp_slot *)front->first;

	resp_reply_replace(front->host, &slot->own.reply, resp_nothing());
	if (unlikely(slot->kind == RESP_SLOT_BATCH))
		resp_batch_destroy(front->host, slot->batch);
	if (unlikely(slot->front.is_large))
		resp_fetch_forget(slot);
	front_slot_remove_first(front);
}

enum front_awaits resp_slots_send(struct front_session *front, struct front_output *output)
{
	struct resp_session *session = (struct resp_session *)front;
	struct resp_slot *slot;

	while ((slot = (struct resp_slot *)front->first) &&
	       (slot->is_done || go_on(session, slot, output))) {
		if (!send_slot(session, slot, output))
			return front->has_left ? FRONT_AWAITS_EVENT : FRONT_AWAITS_OUTPUT;
		remove_first(front);
	}
	if (unlikely(front->large_count > 0))
		resp_fetch_ahead(front);
	if (slot && unlikely(slot->kind == RESP_SLOT_SCAN) && resp_scan_is_starved(session->scan))
		return FRONT_AWAITS_OTHERS;
	return slot && unlikely(slot->kind == RESP_SLOT_WAIT) ? FRONT_AWAITS_OTHERS
							      : FRONT_AWAITS_EVENT;
}

enum front_awaits resp_slots_settle(struct front_session *front, struct front_output *output)
{
	struct resp_slot *slot;

	while ((slot = (struct resp_slot *)front->first) && slot->is_done &&
	       !slot->front.is_large && send_slot((struct resp_session *)front, slot, output))
		remove_first(front);
	return FRONT_AWAITS_EVENT;
}

void resp_slot_moved(struct front_slot *front)
{
	struct resp_reply *reply = &((struct resp_slot *)front)->tasks->reply;

	if (reply->kind == RESP_STRING && !reply->is_owned)
		reply->bytes = front->request.reply.value;
}

uint64_t resp_slots_size(const struct front_session *front)
{
	uint64_t size = 0;

	for (const struct front_slot *next = front->first; next; next = next->next) {
		const struct resp_slot *slot = (const struct resp_slot *)next;

		size += slot->own.reply.is_owned ? slot->own.reply.size : 0;
		if (slot->kind == RESP_SLOT_BATCH)
			size += resp_batch_size(slot->batch);
		if (slot->kind == RESP_SLOT_WAIT)
			size += front_block_size(slot->wait);
		if (next->is_large)
			size += resp_fetch_size(slot);
	}
	return size;
}

/* ---- after the client has left ---- */

static void give_up_reads(const struct front_session *front)
{
	for (struct front_slot *next = front->first; next; next = next->next) {
		struct resp_slot *slot = (struct resp_slot *)next;

		if (resp_fetch_is_wanted(slot))
			resp_fetch_give_up(slot);
		if (!slot->is_done && next->use != FRONT_USE_NONE && !next->is_waiting &&
		    !next->request.datagram)
			resp_update_note_closed(slot);
	}
}

/* Whether the slot runs a WAIT, or a scan that is no flush. No slot follows such a one. */
static bool only_lists(const struct front_session *front, const struct resp_slot *slot)
{
	return slot->kind == RESP_SLOT_WAIT || (slot->kind == RESP_SLOT_SCAN && front->is_listing);
}

bool resp_slots_leave(struct front_session *front)
{
	struct resp_session *session = (struct resp_session *)front;
	struct resp_slot *slot;

	give_up_reads(front);
	while ((slot = (struct resp_slot *)front->first) && !only_lists(front, slot)) {
		if (!slot->is_done && (resp_fetch_is_wanted(slot) || !go_on(session, slot, NULL)))
			return false;
		if (slot->kind == RESP_SLOT_PART && !slot->batch->is_renaming)
			resp_tasks_drop_replies(front->host, slot->tasks);
		remove_first(front);
	}
	return true;
}

void resp_slots_forget(struct front_session *front)
{
	const struct resp_slot *last = (const struct resp_slot *)front->last;

	if (last && last->kind == RESP_SLOT_WAIT)
		resp_wait_destroy(last->wait);
	front_slots_abandon(front);
	while (front->first)
		remove_first(front);
}
