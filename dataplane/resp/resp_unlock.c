/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the tasks of a transaction that may free a lock, and decides when each may begin.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_unlock.h"

/* Giving a key a shorter TTL counts as removing it. */
#define SHORT_TTL_MS 1000

static bool may_remove(const struct front_host *host, const struct resp_action *action)
{
	const uint64_t from_ms = action->options & RESP_IS_ABSOLUTE ? front_item_ms(host) : 0;

	if (action->verb == RESP_EXPIRE || action->verb == RESP_GETEX)
		return (action->options & RESP_HAS_TIME) &&
		       action->number < (int64_t)from_ms + SHORT_TTL_MS;
	return action->verb == RESP_DEL || action->verb == RESP_HDEL || action->verb == RESP_EVAL;
}

/* Returns the last task on the key of 'first' that may remove it. Returns NULL if there is none, or
 * if a later task stores the key again.
 */
static struct resp_task *find_unlock(const struct front_host *host, struct resp_task *first)
{
	struct resp_task *unlock = NULL;

	for (struct resp_task *task = first; task; task = task->next) {
		if (may_remove(host, &task->action))
			unlock = task;
		else if (RESP_VERB(task->action.verb) & RESP_VERBS(RESP_SET, RESP_HINCR_FLOAT))
			unlock = NULL;
	}
	return unlock;
}

void resp_unlock_plan(const struct resp_session *session)
{
	const bool keeps_order = session->front.key_queue_mask == 0;
	struct resp_batch *batch = session->batch;

	for (uint32_t i = 0; i < batch->count; i++) {
		struct resp_task *task = &batch->tasks[i], *unlock;

		if (!task->key.at)
			continue;
		if (!resp_action_is_read(&task->action))
			batch->unlocks.last_write_index = i;
		unlock = task->follows ? NULL : find_unlock(session->front.host, task);
		/* With tcp.order: connection, keys run in the order of their first tasks. That order
		 * is kept as long as it runs no unlock ahead of its place.
		 */
		if (!unlock || (keeps_order && unlock == task && batch->unlocks.left == 0))
			continue;
		task->is_deferred = unlock->is_unlock = true;
		unlock->first_index = i;
		batch->unlocks.left++;
	}
}

static uint32_t find_next_index(const struct resp_batch *batch)
{
	uint32_t index = batch->unlocks.next_index;

	while (!batch->tasks[index].is_unlock)
		index++;
	return index;
}

struct resp_task *resp_unlock_next(const struct resp_session *session)
{
	struct resp_batch *batch = session->batch;
	const bool must_wait =
		batch->unlocks.next_index == 0 || batch->unlocks.left <= RESP_UNLOCKS_IN_TURN;

	if (must_wait && session->front.first)
		return NULL;
	return &batch->tasks[batch->tasks[find_next_index(batch)].first_index];
}

void resp_unlock_note_begun(struct resp_batch *batch)
{
	batch->unlocks.next_index = find_next_index(batch) + 1;
	batch->unlocks.left--;
}
