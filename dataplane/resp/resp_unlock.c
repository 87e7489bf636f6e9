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

static bool is_store(const struct resp_action *action)
{
	return RESP_VERB(action->verb) & RESP_VERBS(RESP_SET, RESP_HINCR_FLOAT);
}

/* Returns the last task on the key of 'first' that may remove it, unless a later one stores it. */
static struct resp_task *find_removal(const struct front_host *host, struct resp_task *first)
{
	struct resp_task *removal = NULL;

	for (struct resp_task *task = first; task; task = task->next) {
		if (may_remove(host, &task->action))
			removal = task;
		else if (is_store(&task->action))
			removal = NULL;
	}
	return removal;
}

/* Returns the last store on the key of 'first' that no removal separates from the key's first
 * write, or NULL. 'removal_counts' has the number of removals before each task.
 */
static struct resp_task *find_store(const struct resp_batch *batch, struct resp_task *first,
				    const uint32_t *removal_counts)
{
	struct resp_task *task = first, *store = NULL;

	while (task && !resp_action_may_write(&task->action))
		task = task->next;
	for (const struct resp_task *write = task;
	     task && removal_counts[task - batch->tasks] == removal_counts[write - batch->tasks];
	     task = task->next) {
		if (task != first && is_store(&task->action))
			store = task;
	}
	return store;
}

/* Lets the tasks on the key of 'first' run at the place of 'unlock', unless that is NULL. */
static void defer(struct resp_batch *batch, struct resp_task *first, struct resp_task *unlock)
{
	if (!unlock)
		return;
	first->is_deferred = unlock->is_unlock = true;
	unlock->first_index = (uint32_t)(first - batch->tasks);
	batch->unlocks.left++;
}

static void defer_to_stores(struct resp_batch *batch, uint32_t *removal_counts)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < batch->count; i++) {
		removal_counts[i] = count;
		count += batch->tasks[i].is_unlock;
	}
	for (struct resp_task *task = batch->tasks; task < batch->tasks + batch->count; task++) {
		if (task->key.at && !task->follows && !task->is_deferred)
			defer(batch, task, find_store(batch, task, removal_counts));
	}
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

	for (struct resp_task *task = batch->tasks; task < batch->tasks + batch->count; task++) {
		if (task->key.at && !task->follows)
			defer(batch, task, find_removal(session->front.host, task));
	}
	if (session->front.order != FRONT_ORDER_KEY)
		defer_to_stores(batch, scratch);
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
