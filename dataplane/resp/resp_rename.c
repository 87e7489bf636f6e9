/* SPDX-License-Identifier: BSD-3-Clause */
/* The batch carries the item only from one call to the next, so it never holds one value while it waits for another. */
#include "dataplane/resp/resp_rename.h"

/* The last two phases alternate up to this number, which allows 32 copies. */
#define PHASE_MAX 65

enum phase {
	PHASE_DUMP = 1,
	PHASE_RESTORE,
	PHASE_TAKE,
};

static bool has_one_key(const struct resp_batch *batch)
{
	return resp_word_compare(batch->commands->words[1], batch->commands->words[2]) == 0;
}

static void begin_phase(struct resp_batch *batch, enum resp_verb verb)
{
	batch->calls->action.verb = (uint8_t)verb;
	batch->calls->key = batch->commands->words[verb == RESP_RESTORE ? 2 : 1];
	batch->calls->reply = resp_nothing();
	batch->rename_phase++;
	batch->begun = 0;
	batch->reply_size = 0;
}

void resp_rename_prepare(const struct resp_session *session, struct resp_batch *batch)
{
	batch->stays_whole = true;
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
static struct resp_reply conclude(const struct resp_batch *batch, struct resp_reply last)
{
	if (last.kind == RESP_ERROR)
		return batch->rename_phase < PHASE_TAKE ? last : resp_failure(CORE_UNKNOWN, 0);
	if (batch->rename_phase == PHASE_DUMP && last.kind == RESP_NULL)
		return resp_refusal(FRONT_REFUSAL_KINDS, "ERR no such key");
	if (has_one_key(batch) || last.kind == RESP_NULL)
		return resp_status("OK");
	if (batch->rename_phase == PHASE_MAX)
		return resp_refusal(FRONT_REFUSAL_MISSING,
				    "ERR the key was copied but not removed, because other clients "
				    "keep writing it: pause them, or use GETDEL");
	return resp_nothing();
}

void resp_rename_go_on(struct front_host *host, struct resp_batch *batch)
{
	struct resp_call *call = batch->calls;
	const struct resp_reply reply = conclude(batch, call->reply);

	assert(call->reply.is_owned == (call->reply.kind == RESP_STRING));
	resp_room_free(host, batch->carried);
	batch->carried = NULL;
	if (reply.kind != RESP_NOTHING) {
		resp_reply_replace(host, &call->reply, reply);
		batch->rename_phase = 0;
	} else if (call->action.verb == RESP_RESTORE) {
		begin_phase(batch, RESP_TAKE);
	} else {
		const struct resp_dump *dump = batch->carried = call->reply.bytes;

		call->action.dump = dump;
		call->action.number = (int64_t)dump->version;
		begin_phase(batch, RESP_RESTORE);
	}
}
