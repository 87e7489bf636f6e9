/* SPDX-License-Identifier: BSD-3-Clause */
/* The batch carries the item only from one call to the next, so it never holds one value while it waits for another. */
#include "dataplane/resp/resp_rename.h"

#define COPIES_MAX 32

static bool has_one_key(const struct resp_batch *batch)
{
	return resp_word_compare(batch->commands->words[1], batch->commands->words[2]) == 0;
}

static void begin_phase(struct resp_batch *batch, enum resp_verb verb)
{
	batch->calls->action.verb = (uint8_t)verb;
	batch->calls->key = batch->commands->words[verb == RESP_RESTORE ? 2 : 1];
	batch->calls->reply = resp_nothing();
	batch->is_renaming = true;
	batch->begun = 0;
	batch->reply_size = 0;
}

void resp_rename_prepare(const struct resp_session *session, struct resp_batch *batch)
{
	batch->stays_whole = true;
	batch->rename_end_ms = session->front.host->core->now_ms + CORE_CLIENT_DEADLINE_MS;
	if (has_one_key(batch) ||
	    resp_host_of(session->front.host)->node->settings.allows_several_keys)
		begin_phase(batch, RESP_DUMP);
	else
		batch->calls->reply =
			resp_refusal(FRONT_REFUSAL_FORBIDDEN,
				     "CROSSSLOT Godwit cannot rename atomically: set "
				     "resp.several_keys: on to let RENAME copy and delete");
}

/* Returns the reply of the command, or RESP_NOTHING if another call follows. */
static struct resp_reply conclude(const struct resp_batch *batch, struct resp_reply last,
				  uint64_t now_ms)
{
	if (last.kind == RESP_INTEGER && now_ms >= batch->rename_end_ms)
		last = resp_failure(CORE_NOT_APPLIED, 0);
	if (last.kind == RESP_ERROR)
		return batch->copy_count == 0 ? last : resp_failure(CORE_UNKNOWN, 0);
	if (batch->copy_count == 0 && last.kind == RESP_NULL)
		return resp_refusal(FRONT_REFUSAL_KINDS, "ERR no such key");
	if (has_one_key(batch) || last.kind == RESP_NULL)
		return resp_status("OK");
	if (batch->copy_count == COPIES_MAX)
		return resp_refusal(FRONT_REFUSAL_MISSING,
				    "ERR the key was copied but not removed, because other clients "
				    "keep writing it: pause them, or use GETDEL");
	return resp_nothing();
}

void resp_rename_go_on(struct front_host *host, struct resp_batch *batch)
{
	struct resp_call *call = batch->calls;
	const struct resp_reply reply = conclude(batch, call->reply, host->core->now_ms);
	const struct resp_dump *carried = batch->carried;

	assert(call->reply.is_owned == (call->reply.kind == RESP_STRING));
	call->action.number = (int64_t)(carried ? carried->version : batch->watched_version);
	resp_room_free(host, carried);
	batch->carried = NULL;
	if (reply.kind != RESP_NOTHING) {
		resp_reply_replace(host, &call->reply, reply);
		batch->is_renaming = false;
	} else if (call->reply.kind == RESP_INTEGER) {
		batch->watched_version = (uint64_t)call->reply.number;
		begin_phase(batch, RESP_DUMP);
	} else if (call->action.verb == RESP_RESTORE) {
		batch->copy_count++;
		begin_phase(batch, RESP_TAKE);
	} else {
		call->action.dump = batch->carried = call->reply.bytes;
		begin_phase(batch, RESP_RESTORE);
	}
}
