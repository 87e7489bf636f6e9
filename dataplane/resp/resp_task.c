/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives all tasks of a reply slot a common result, such as a failure. Only reads may turn a missing
 * answer into a miss.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_task.h"

bool resp_tasks_only_read(const struct resp_slot *slot)
{
	for (const struct resp_task *task = slot->tasks; task; task = task->next) {
		if (!resp_action_is_read(&task->action))
			return false;
	}
	return !slot->batch || !slot->batch->is_watching;
}

bool resp_tasks_may_write(const struct resp_task *first)
{
	while (first && !resp_action_may_write(&first->action))
		first = first->next;
	return first != NULL;
}

bool resp_tasks_only_reply(const struct resp_batch *batch, const struct resp_task *first)
{
	for (const struct resp_task *task = first; task; task = task->next) {
		if (!resp_action_is_read(&task->action))
			return false;
	}
	return !batch || !batch->is_renaming;
}

enum front_write resp_tasks_intent(const struct resp_slot *slot)
{
	enum front_write write = FRONT_WRITE_DEPENDS;

	if (slot->batch && slot->batch->is_watching)
		return write;
	for (const struct resp_task *task = slot->tasks; task; task = task->next) {
		const struct resp_action *action = &task->action;

		write = RTE_MAX(write, resp_write_of(action->verb, action->options));
	}
	return write;
}

void resp_tasks_set_replies(struct resp_slot *slot, struct resp_reply reply)
{
	assert(!reply.is_owned);
	for (struct resp_task *task = slot->tasks; task; task = task->next)
		resp_reply_replace(resp_session_of(slot)->front.host, &task->reply, reply);
	if (slot->batch)
		slot->batch->verdict = reply;
}

void resp_tasks_drop_replies(struct front_host *host, struct resp_task *first)
{
	for (struct resp_task *task = first; task; task = task->next)
		resp_reply_replace(host, &task->reply, resp_nothing());
}

void resp_tasks_go_unanswered(struct resp_slot *slot, uint8_t outcome)
{
	const struct front_session *front = &resp_session_of(slot)->front;
	struct resp_working_copy absent = { .host = front->host };

	front_count(front->counters, FRONT_COUNT_UNANSWERED);
	if (!route_is_silence_a_miss(front_route(front->host)) || !resp_tasks_only_read(slot)) {
		resp_tasks_set_replies(slot, resp_failure(outcome, 0));
		return;
	}
	for (struct resp_task *task = slot->tasks; task; task = task->next)
		resp_reply_replace(front->host, &task->reply,
				   resp_action_apply(&task->action, &absent));
}

void resp_tasks_lack_memory(struct resp_slot *slot)
{
	resp_tasks_set_replies(slot, resp_no_memory());
	if (slot->batch)
		slot->batch->reply_size = RESP_BATCH_FULL;
}
