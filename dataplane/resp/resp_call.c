/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/resp/resp_call.h"

bool resp_calls_only_read(const struct resp_entry *entry)
{
	for (const struct resp_call *call = entry->calls; call; call = call->next) {
		if (!resp_action_is_read(&call->action))
			return false;
	}
	return !entry->batch || !entry->batch->is_watching;
}

enum front_write resp_calls_intent(const struct resp_entry *entry)
{
	enum front_write write = FRONT_WRITE_DEPENDS;

	if (entry->batch && entry->batch->is_watching)
		return write;
	for (const struct resp_call *call = entry->calls; call; call = call->next) {
		const struct resp_action *action = &call->action;

		write = RTE_MAX(write, resp_write_of(action->verb, action->options));
	}
	return write;
}

void resp_calls_set_replies(struct resp_entry *entry, struct resp_reply reply)
{
	assert(!reply.is_owned);
	for (struct resp_call *call = entry->calls; call; call = call->next)
		resp_reply_replace(resp_session_of(entry)->front.host, &call->reply, reply);
	if (entry->batch)
		entry->batch->verdict = reply;
}

void resp_calls_go_unanswered(struct resp_entry *entry, uint8_t outcome)
{
	const struct front_session *front = &resp_session_of(entry)->front;
	struct resp_image absent = { .host = front->host };

	front_count(front->counters, FRONT_COUNT_UNANSWERED);
	if (!route_is_silence_a_miss(front_route(front->host)) || !resp_calls_only_read(entry)) {
		resp_calls_set_replies(entry, resp_failure(outcome, 0));
		return;
	}
	for (struct resp_call *call = entry->calls; call; call = call->next)
		resp_reply_replace(front->host, &call->reply,
				   resp_action_apply(&call->action, &absent));
}

void resp_calls_lack_room(struct resp_entry *entry)
{
	resp_calls_set_replies(entry, resp_no_room());
	if (entry->batch)
		entry->batch->reply_size = RESP_BATCH_FULL;
}
