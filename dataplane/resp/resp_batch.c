/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a transaction or a command into tasks on single keys, and joins their replies. For
 * example, MULTI, MGET a b, INCR a, EXEC becomes five tasks: EXEC's array, MGET's array, GET a, GET
 * b and INCR a. The two tasks on a are linked, and run atomically.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_batch.h"

#include <stdlib.h>

#include "dataplane/resp/resp_atomicity.h"
#include "dataplane/resp/resp_local.h"
#include "dataplane/resp/resp_rename.h"
#include "dataplane/resp/resp_script.h"
#include "dataplane/resp/resp_share.h"
#include "dataplane/resp/resp_task.h"
#include "dataplane/resp/resp_unlock.h"

/* ---- splitting ---- */

static uint32_t task_count_of(const struct resp_command *command)
{
	return command->rule->fold == RESP_FOLD_NONE ? 1 : 1 + resp_command_key_count(command);
}

static void split(struct resp_session *session, const struct resp_command *command,
		  struct resp_task *head)
{
	struct resp_task *task = head;

	if (command->rule->verb == RESP_RENAME) {
		resp_rename_prepare(session, session->batch);
		return;
	}
	if (command->rule->verb > RESP_EVAL) {
		head->reply = resp_local_answer(session, command);
		return;
	}
	if (command->rule->verb == RESP_EVAL) {
		resp_script_prepare(session, command, head);
		return;
	}
	head->fold = command->rule->fold;
	head->part_count = task_count_of(command) - 1;
	task += head->part_count > 0;
	for (uint32_t i = 0; i < resp_command_key_count(command); i++, task++) {
		task->reply = resp_command_read(session->front.host, command, i, &task->key,
						&task->action);
		if (task->reply.kind != RESP_NOTHING) {
			task->key.at = NULL;
			return;
		}
	}
	head->action.options |= session->is_resp3 ? RESP_IN_RESP3 : 0;
}

static int compare_tasks(const void *left, const void *right)
{
	const struct resp_task *a = *(struct resp_task *const *)left,
			       *b = *(struct resp_task *const *)right;
	int order = resp_word_compare(a->key, b->key);

	return order != 0 ? order : (a > b) - (a < b);
}

/* Links the tasks of each key in their order, so that they run on one working copy. Fills 'sorted'
 * with the tasks that have a key, and returns their number.
 */
static uint32_t link_tasks(struct resp_batch *batch, struct resp_task **sorted)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < batch->count; i++) {
		if (batch->tasks[i].key.at)
			sorted[count++] = &batch->tasks[i];
	}
	qsort(sorted, count, sizeof(struct resp_task *), compare_tasks);
	for (uint32_t i = 1; i < count; i++) {
		sorted[i]->follows = resp_word_compare(sorted[i - 1]->key, sorted[i]->key) == 0;
		if (sorted[i]->follows)
			sorted[i - 1]->next = sorted[i];
		else
			batch->has_several_keys = true;
	}
	return count;
}

/* Appends a task that checks the watched key, even if the transaction names no key. Its reply is
 * not sent. Returns false if the transaction names another key.
 */
static bool add_watch(struct resp_batch *batch)
{
	struct resp_task *check = &batch->tasks[batch->count++];
	const struct resp_word stored = { (const uint8_t *)(check + 1), batch->watched_size };
	uint8_t room[WIRE_KEY_SIZE_MAX];

	batch->is_watching = true;
	check->action.verb = RESP_EXISTS;
	check->key = resp_key_listed(stored);
	for (const struct resp_task *task = batch->tasks; task < check; task++) {
		if (task->key.at)
			check->key = task->key;
	}
	return resp_word_compare(resp_key_stored(batch->database, check->key, room), stored) == 0;
}

/* Decides in which order the batch's keys run. Returns an error if it may not use them. */
static struct resp_reply plan_keys(struct resp_session *session)
{
	struct front_host *host = session->front.host;
	struct resp_batch *batch = session->batch;
	bool has_other_key = batch->watched_size > 0 && !add_watch(batch);
	struct resp_task **sorted =
		front_block_resize(host, NULL, batch->count * sizeof(struct resp_task *));
	struct resp_reply error = resp_nothing();
	uint32_t count;

	if (!sorted)
		return resp_no_memory();
	count = link_tasks(batch, sorted);
	if (has_other_key || batch->has_several_keys)
		error = resp_atomicity_check_tasks(session, sorted, count);
	if (error.kind == RESP_NOTHING && batch->is_transaction && batch->has_several_keys)
		resp_unlock_plan(session, (void *)sorted);
	front_block_free(host, sorted);
	return error;
}

bool resp_batch_create(struct resp_session *session, struct resp_command *commands,
		       const struct resp_watch *watch)
{
	struct front_host *host = session->front.host;
	size_t count = watch ? 2 : 0;
	int64_t command_count = 0;
	struct resp_batch *batch;

	for (const struct resp_command *command = commands; command;
	     command = command->next, command_count++)
		count += task_count_of(command);
	batch = front_block_calloc(host, sizeof(*batch) + count * sizeof(batch->tasks[0]) +
						 (watch ? watch->key_size : 0));
	if (!batch)
		return false;
	batch->unsplit = batch->commands = commands;
	batch->database = session->database;
	batch->is_transaction = watch != NULL;
	batch->is_stepwise = watch && session->is_stepwise && !session->is_resp3;
	if (watch) {
		batch->tasks[batch->count++].reply = resp_number(RESP_ARRAY, command_count);
		batch->watched_version = watch->version;
		batch->watched_size = watch->key_size;
		memcpy(&batch->tasks[count], watch->key, watch->key_size);
	}
	session->batch = batch;
	return true;
}

struct resp_reply resp_batch_split(struct resp_session *session)
{
	struct front_session *front = &session->front;
	struct resp_batch *batch = session->batch;

	while (batch->unsplit) {
		const struct resp_command *command = batch->unsplit;
		const bool has_script =
			command->rule->verb == RESP_EVAL || command->rule->verb == RESP_SCRIPT;
		struct resp_task *head = &batch->tasks[batch->count];

		if (has_script && (resp_share_fetch(session, command) ||
				   !front_time_ask(front, front_waker_of_command(front))))
			return resp_nothing();
		split(session, command, head);
		if (has_script && resp_script_is_put_off(&head->reply)) {
			*head = (struct resp_task){ 0 };
			continue;
		}
		batch->count += task_count_of(command);
		batch->unsplit = command->next;
		batch->sought_count = 0;
		if (has_script && resp_share_publish(session, command, &head->reply))
			return resp_nothing();
	}
	batch->is_split = true;
	if (batch->is_transaction || batch->tasks[0].fold == RESP_FOLD_OK)
		return plan_keys(session);
	return batch->commands->rule->verb == RESP_RENAME ? batch->tasks->reply : resp_nothing();
}

uint64_t resp_batch_size(const struct resp_batch *batch)
{
	uint64_t size = front_block_size(batch);

	if (!batch)
		return 0;
	size += resp_commands_size(batch->commands) + front_block_size(batch->carried);
	for (uint32_t i = batch->sent; i < batch->count; i++)
		size += batch->tasks[i].reply.is_owned ? batch->tasks[i].reply.size : 0;
	return size;
}

static void drop_replies(struct front_host *host, struct resp_task *tasks, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		resp_reply_replace(host, &tasks[i].reply, resp_nothing());
}

void resp_batch_destroy(struct front_host *host, struct resp_batch *batch)
{
	if (!batch)
		return;
	drop_replies(host, batch->tasks, batch->count);
	resp_commands_destroy(host, batch->commands);
	front_block_free(host, batch->carried);
	front_block_free(host, batch);
}

/* ---- joining ---- */

/* Whether the reply says that the cluster lacks an owner, replicas or memory. Any other error is
 * caused by the command itself or by its key's value.
 */
static bool is_failure(const struct resp_reply *reply)
{
	return reply->kind == RESP_ERROR && !reply->is_owned &&
	       (reply->refusal == FRONT_REFUSAL_CLUSTER ||
		reply->refusal == FRONT_REFUSAL_NO_MEMORY);
}

static void note_write(struct resp_batch *batch, const struct resp_reply *reply)
{
	const bool has_failed = batch->failure.kind != RESP_NOTHING;

	if (!is_failure(reply)) {
		batch->has_other_write = true;
		return;
	}
	batch->has_other_write |= has_failed && reply->bytes != batch->failure.bytes;
	/* A silent owner counts before a lack of memory, because its write may still be done. */
	if (!has_failed || reply->refusal == FRONT_REFUSAL_CLUSTER)
		batch->failure = *reply;
}

bool resp_batch_note_done(struct front_host *host, struct resp_batch *batch,
			  struct resp_task *first)
{
	/* RENAME judges its own writes, because it may repeat or undo them. */
	if (batch->is_renaming)
		return true;
	for (const struct resp_task *task = first; task; task = task->next) {
		batch->has_value |=
			task->reply.kind == RESP_STRING || task->reply.kind == RESP_ENCODED;
		if (resp_action_may_write(&task->action))
			note_write(batch, &task->reply);
	}
	if (likely(batch->failure.kind == RESP_NOTHING))
		return true;
	resp_tasks_drop_replies(host, first);
	return false;
}

/* Combines the replies for a command's keys. One failed key fails the command. */
static void fold(struct front_host *host, struct resp_task *head)
{
	struct resp_task *parts = head + 1, *failed = NULL;
	int64_t sum = 0;

	for (struct resp_task *part = parts; part < parts + head->part_count; part++) {
		if (part->reply.kind == RESP_ERROR && !failed)
			failed = part;
		else if (part->reply.kind == RESP_INTEGER)
			sum += part->reply.number;
	}
	if (failed) {
		head->reply = failed->reply;
		failed->reply = resp_nothing();
	} else if (head->fold == RESP_FOLD_ARRAY) {
		head->reply = resp_number(RESP_ARRAY, head->part_count);
		return;
	} else {
		head->reply = head->fold == RESP_FOLD_SUM ? resp_integer(sum) : resp_status("OK");
	}
	drop_replies(host, parts, head->part_count);
}

static bool has_error(const struct resp_task *task, const struct resp_task *end)
{
	while (task < end && task->reply.kind != RESP_ERROR)
		task++;
	return task < end;
}

/* Combines the replies of the tasks before 'end', which are done. It stops at a command with
 * unfinished keys, unless that is an MGET without an error.
 */
static void join_until(struct front_host *host, struct resp_batch *batch,
		       const struct resp_task *end)
{
	for (struct resp_task *head = &batch->tasks[batch->joined]; head < end;
	     head++, batch->joined++) {
		if (head->fold == RESP_FOLD_NONE)
			continue;
		if (head + head->part_count < end) {
			fold(host, head);
			continue;
		}
		if (head->fold != RESP_FOLD_ARRAY)
			return;
		batch->stays_whole = has_error(head + 1, end);
		if (batch->stays_whole)
			return;
		head->reply = resp_number(RESP_ARRAY, head->part_count);
	}
}

static bool takes_verdict(const struct resp_batch *batch)
{
	return batch->is_transaction && !batch->has_several_keys;
}

/* Whether the batch is an MGET in which no key after 'last' can fail any more. Its further values
 * then need not be kept.
 */
static bool is_rest_sound(struct resp_batch *batch, const struct resp_task *last)
{
	const struct resp_task *task = &batch->tasks[batch->count - 1 - batch->sound];

	if (batch->tasks[0].fold != RESP_FOLD_ARRAY)
		return false;
	for (; task > last && (task->reply.kind == RESP_STRING || task->reply.kind == RESP_NULL);
	     task--)
		batch->sound++;
	return task <= last;
}

void resp_batch_join_early(struct front_host *host, struct resp_batch *batch,
			   const struct resp_task *last)
{
	const bool must_free = host->large_size > host->large_size_max / 2 &&
			       (batch->has_value || !batch->is_transaction);

	while (&batch->tasks[batch->done] <= last && !batch->tasks[batch->done].is_deferred)
		batch->done++;
	if ((must_free || is_rest_sound(batch, last)) && !batch->stays_whole &&
	    !takes_verdict(batch))
		join_until(host, batch, &batch->tasks[batch->done]);
}

/* Returns the reply that replaces those of all tasks, or RESP_NOTHING. */
static struct resp_reply verdict_of(const struct resp_batch *batch)
{
	if (takes_verdict(batch) && batch->verdict.kind != RESP_NOTHING)
		return batch->verdict;
	if (batch->failure.kind == RESP_NOTHING || !batch->has_other_write)
		return batch->failure;
	if (batch->failure.refusal == FRONT_REFUSAL_CLUSTER)
		return resp_failure(PROXY_UNKNOWN, 0);
	return resp_refusal(FRONT_REFUSAL_NO_MEMORY,
			    "OOM some writes found no room, and others may be done: "
			    "read before you repeat it");
}

void resp_batch_join(struct front_host *host, struct resp_batch *batch)
{
	const struct resp_reply verdict = verdict_of(batch);

	assert(batch->is_split && !batch->is_joined);
	batch->is_joined = true;
	if (verdict.kind == RESP_NOTHING) {
		join_until(host, batch, batch->tasks + batch->count - batch->is_watching);
		return;
	}
	assert(batch->joined == 0);
	drop_replies(host, batch->tasks, batch->count);
	/* After WATCH, an error of EXEC gets no "-1 " before it. php-redis would take that for a
	 * conflict, and repeat a transaction that may be done.
	 */
	batch->tasks[0].reply = batch->is_stepwise && !batch->is_watching
					? resp_exec_error(host, verdict)
					: verdict;
	batch->joined = 1;
}
