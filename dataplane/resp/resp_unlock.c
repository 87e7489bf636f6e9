/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the tasks of a transaction that may free a lock, and decides when each may begin.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_unlock.h"

/* Giving a key a shorter TTL counts as removing it. */
#define SHORT_TTL_MS 1000
/* Replies leave in order, so at most so many reads, whose values may be large, overtake an unlock.
 */
#define OVERTAKING_READS_MAX 8u

static bool may_remove(const struct front_host *host, const struct resp_action *action)
{
	const uint64_t from_ms = action->options & RESP_IS_ABSOLUTE ? front_item_ms(host) : 0;

	if (action->verb == RESP_EXPIRE || action->verb == RESP_GETEX)
		return (action->options & RESP_HAS_TIME) &&
		       action->number < (int64_t)from_ms + SHORT_TTL_MS;
	return action->verb == RESP_DEL || action->verb == RESP_HDEL ||
	       (action->verb == RESP_EVAL && !(action->options & RESP_ONLY_READS));
}

/* Fills 'counts' with the number of tasks that may remove a key before each task. */
static void count_removals(const struct front_host *host, const struct resp_batch *batch,
			   uint32_t *counts)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < batch->count; i++) {
		counts[i] = count;
		count += batch->tasks[i].key.at && may_remove(host, &batch->tasks[i].action);
	}
}

/* Returns the task at whose place the tasks on the key of 'first' run as an unlock, or NULL. That is
 * the last one that may remove the key, unless a later task stores it again. A store never takes
 * the key's earlier writes behind the removal of another key, which may be their lock.
 */
static struct resp_task *find_unlock(const struct resp_session *session, struct resp_task *first,
				     const uint32_t *removal_counts)
{
	const bool is_ordered = session->front.order != FRONT_ORDER_KEY;
	struct resp_task *unlock = NULL, *store = NULL;
	bool is_written = false;
	/* So many removals are before the key's first write, or are its own. */
	uint32_t harmless_count = 0;

	for (struct resp_task *task = first; task; task = task->next) {
		const uint32_t removal_count = removal_counts[task - session->batch->tasks];

		if (!is_written)
			harmless_count = removal_count;
		is_written |= resp_action_may_write(&task->action);
		if (may_remove(session->front.host, &task->action)) {
			unlock = task;
			harmless_count++;
		} else if (RESP_VERB(task->action.verb) & RESP_VERBS(RESP_SET, RESP_HINCR_FLOAT)) {
			if (is_ordered && task != first && removal_count == harmless_count)
				store = task;
			unlock = store;
		}
	}
	return unlock;
}

/* Advances to the next unlock, which must exist. It is never due ahead of its own place. */
static void seek_unlock(struct resp_batch *batch)
{
	struct resp_unlocks *unlocks = &batch->unlocks;

	do
		unlocks->next_index++;
	while (!batch->tasks[unlocks->next_index].is_unlock);
	unlocks->due_index = RTE_MAX(unlocks->due_index, unlocks->next_index);
}

/* Lets the unlocks wait also for the writes that follow the first of them. */
static void await_later_writes(struct resp_batch *batch)
{
	uint32_t read_count = 0;

	for (uint32_t i = batch->unlocks.next_index;
	     i < batch->count && read_count <= OVERTAKING_READS_MAX; i++) {
		if (!batch->tasks[i].key.at)
			continue;
		if (resp_action_is_read(&batch->tasks[i].action))
			read_count++;
		else
			batch->unlocks.due_index = i;
	}
}

void resp_unlock_plan(const struct resp_session *session, uint32_t *scratch)
{
	struct resp_batch *batch = session->batch;

	count_removals(session->front.host, batch, scratch);
	for (uint32_t i = 0; i < batch->count; i++) {
		struct resp_task *task = &batch->tasks[i], *unlock;

		if (!task->key.at || task->follows)
			continue;
		unlock = find_unlock(session, task, scratch);
		if (!unlock)
			continue;
		task->is_deferred = unlock->is_unlock = true;
		unlock->first_index = i;
		batch->unlocks.left++;
	}
	if (batch->unlocks.left == 0)
		return;
	seek_unlock(batch);
	if (session->front.order == FRONT_ORDER_KEY)
		await_later_writes(batch);
}

struct resp_task *resp_unlock_next(const struct resp_session *session)
{
	struct resp_batch *batch = session->batch;
	const bool must_wait = batch->begun > batch->unlocks.begun_then ||
			       batch->unlocks.left <= RESP_UNLOCKS_IN_TURN;

	/* On an ordered connection, the session's only key queue makes the unlock wait. */
	if (must_wait && session->front.order != FRONT_ORDER_CONNECTION && session->front.first)
		return NULL;
	return &batch->tasks[batch->tasks[batch->unlocks.next_index].first_index];
}

void resp_unlock_note_begun(struct resp_batch *batch)
{
	batch->unlocks.begun_then = batch->begun;
	if (--batch->unlocks.left > 0)
		seek_unlock(batch);
}
