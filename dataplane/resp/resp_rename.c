/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries out RENAME, whose two keys may have different owners, as a series of tasks. The batch
 * holds the item only from its read to its write, so it never holds one value while it waits for
 * another.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_rename.h"

/* RENAME first reserves its keys at this level; higher levels last longer. A reservation must last
 * for five round trips and two transfers of the value.
 */
#define FIRST_LEVEL 2u

/* These are the places of the keys among the command's words. */
enum { OLD_KEY = 1, NEW_KEY = 2 };

enum phase {
	PHASE_RESERVE_OLD,
	PHASE_RESERVE_NEW,
	/* This phase reads the old key. It also reserves that key, if it sorts after the new one.
	 */
	PHASE_READ,
	PHASE_COPY,
	PHASE_DELETE,
	PHASE_UNDO,
};

static int compare_keys(const struct resp_batch *batch)
{
	uint8_t old[WIRE_KEY_SIZE_MAX], new[WIRE_KEY_SIZE_MAX];
	const struct resp_word *words = batch->commands->words;

	return resp_word_compare(resp_key_stored(batch->database, words[OLD_KEY], old),
				 resp_key_stored(batch->database, words[NEW_KEY], new));
}

static struct resp_reply no_such_key(void)
{
	return resp_refusal(FRONT_REFUSAL_KINDS, "ERR no such key");
}

/* Sets up the task for one phase of RENAME. Returns RESP_NOTHING, which in this file means that
 * RENAME goes on.
 */
static struct resp_reply begin_phase(struct resp_batch *batch, enum phase phase, uint64_t version)
{
	static const struct {
		uint8_t verb;
		uint8_t key;
	} tasks[] = {
		[PHASE_RESERVE_OLD] = { RESP_HOLD, OLD_KEY },
		[PHASE_RESERVE_NEW] = { RESP_HOLD, NEW_KEY },
		[PHASE_READ] = { RESP_COPY_OUT, OLD_KEY },
		[PHASE_COPY] = { RESP_COPY_IN, NEW_KEY },
		[PHASE_DELETE] = { RESP_TAKE, OLD_KEY },
		[PHASE_UNDO] = { RESP_TAKE, NEW_KEY },
	};

	batch->rename.phase = (uint8_t)phase;
	batch->tasks->action = (struct resp_action){ .verb = tasks[phase].verb,
						     .number = (int64_t)version,
						     .dump = batch->carried };
	batch->tasks->key = batch->commands->words[tasks[phase].key];
	batch->begun = 0;
	batch->reply_size = 0;
	return resp_nothing();
}

static struct resp_reply begin_attempt(const struct front_host *host, struct resp_batch *batch)
{
	proxy_reservation_begin(host->proxy, &batch->rename.reservation);
	batch->rename.reserved_ms = 0;
	return begin_phase(batch, compare_keys(batch) <= 0 ? PHASE_RESERVE_OLD : PHASE_RESERVE_NEW,
			   0);
}

static void end_attempt(const struct front_host *host, struct resp_batch *batch)
{
	for (uint32_t i = OLD_KEY; i <= NEW_KEY; i++) {
		struct proxy_reservation reservation = batch->rename.reservation;
		uint8_t room[WIRE_KEY_SIZE_MAX];
		const struct resp_word key =
			resp_key_stored(batch->database, batch->commands->words[i], room);

		proxy_reservation_end(host->proxy, &reservation, key.at, (uint16_t)key.size);
	}
	proxy_reservation_forget(&batch->rename.reservation);
}

static struct resp_reply fail(const struct resp_batch *batch, struct resp_reply error)
{
	return batch->rename.has_copied ? resp_failure(PROXY_UNKNOWN, 0) : error;
}

static struct resp_reply try_again(const struct front_host *host, struct resp_batch *batch)
{
	if (front_now_ms(host) >= batch->rename.end_ms)
		return fail(batch, resp_failure(PROXY_NOT_APPLIED, 0));
	proxy_reservation_note_conflict(&batch->rename.reservation);
	end_attempt(host, batch);
	return begin_attempt(host, batch);
}

static struct resp_reply miss_old_key(struct resp_batch *batch)
{
	if (batch->rename.has_copied && !batch->rename.has_replaced)
		return begin_phase(batch, PHASE_UNDO, batch->rename.copy_version);
	return fail(batch, no_such_key());
}

/* Begins to store the new key. If half of the reservation's time is gone, it starts again with a
 * longer one instead.
 */
static struct resp_reply begin_copy(const struct front_host *host, struct resp_batch *batch)
{
	const struct resp_dump *dump = (const void *)batch->tasks->reply.bytes;
	struct resp_rename *rename = &batch->rename;
	const uint32_t lasts_ms = wire_options_reservation_ms(rename->reservation.options);

	if (front_now_ms(host) > rename->reserved_ms + lasts_ms / 2 &&
	    rename->reservation.level < WIRE_RESERVATION_LEVEL_MAX)
		return try_again(host, batch);
	batch->carried = dump;
	batch->tasks->reply = resp_nothing();
	rename->old_version = dump->version;
	return begin_phase(batch, PHASE_COPY, rename->new_version);
}

static struct resp_reply begin_delete(struct resp_batch *batch, uint64_t copy_version)
{
	struct resp_rename *rename = &batch->rename;

	rename->has_copied = true;
	rename->has_replaced |=
		rename->new_version != 0 && rename->new_version != rename->copy_version;
	rename->copy_version = copy_version;
	return begin_phase(batch, PHASE_DELETE, rename->old_version);
}

static struct resp_reply end_phase(const struct front_host *host, struct resp_batch *batch,
				   struct resp_reply last)
{
	const bool is_null = last.kind == RESP_NULL;

	assert(last.kind != RESP_NOTHING);
	if (last.kind == RESP_ERROR)
		return fail(batch, last);
	switch ((enum phase)batch->rename.phase) {
	case PHASE_RESERVE_OLD:
		if (last.number == 0)
			return miss_old_key(batch);
		return compare_keys(batch) == 0 ? resp_status("OK")
						: begin_phase(batch, PHASE_RESERVE_NEW, 0);
	case PHASE_RESERVE_NEW:
		batch->rename.new_version = (uint64_t)last.number;
		return begin_phase(batch, PHASE_READ, 0);
	case PHASE_READ:
		return is_null ? miss_old_key(batch) : begin_copy(host, batch);
	case PHASE_COPY:
		return is_null ? try_again(host, batch)
			       : begin_delete(batch, (uint64_t)last.number);
	case PHASE_DELETE:
		if (is_null)
			return try_again(host, batch);
		/* Storing the new key and deleting the old one have ended both reservations. */
		proxy_reservation_forget(&batch->rename.reservation);
		return resp_status("OK");
	case PHASE_UNDO:
		break;
	}
	return is_null ? resp_failure(PROXY_UNKNOWN, 0) : no_such_key();
}

void resp_rename_prepare(const struct resp_session *session, struct resp_batch *batch)
{
	const struct front_host *host = session->front.host;

	batch->stays_whole = true;
	if (compare_keys(batch) != 0 && !resp_host_of(host)->node->settings.allows_several_keys) {
		batch->tasks->reply =
			resp_refusal(FRONT_REFUSAL_FORBIDDEN,
				     "CROSSSLOT Godwit cannot rename atomically: keep the data in "
				     "one key, such as a hash, or set "
				     "resp.several_keys: on to let RENAME copy and delete");
		return;
	}
	batch->is_renaming = true;
	batch->rename.end_ms = front_now_ms(host) + PROXY_DEADLINE_MS;
	batch->rename.reservation.level = FIRST_LEVEL;
	begin_attempt(host, batch);
}

void resp_rename_go_on(struct front_host *host, struct resp_batch *batch)
{
	struct resp_task *task = batch->tasks;
	struct resp_reply reply;

	assert(task->reply.is_owned == (task->reply.kind == RESP_STRING));
	front_block_free(host, batch->carried);
	batch->carried = NULL;
	if (batch->rename.reserved_ms == 0)
		batch->rename.reserved_ms = front_now_ms(host);
	reply = end_phase(host, batch, task->reply);
	resp_reply_replace(host, &task->reply, reply);
	if (reply.kind == RESP_NOTHING)
		return;
	end_attempt(host, batch);
	batch->is_renaming = false;
}
