/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes an update's working copy back, and handles conflicts and refusals. A write that depends on
 * the old value succeeds only if the key is unchanged. One with an unknown outcome is never
 * repeated.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_round.h"

#include "dataplane/wire/wire_date.h"

/* Returns whether the round has changed only the expiry of a large value. */
static bool only_touches(const struct resp_update *update)
{
	const struct resp_working_copy *working = &update->round.working;

	return !working->has_new_value &&
	       (working->wanted || working->value.size > update->host->item_value_size_max);
}

static struct wire_request_op with_time(struct wire_request_op op,
					const struct resp_working_copy *working)
{
	if (working->ttl_ms == RESP_TTL_NONE)
		return op;
	if (!working->has_new_ttl)
		op.flags |= WIRE_KEEP_TTL;
	else if (working->date_ms != 0)
		wire_set_date(&op, working->date_ms);
	else
		wire_set_ttl(&op, (uint64_t)working->ttl_ms);
	return op;
}

static struct wire_request_op write_of(struct resp_update *update)
{
	struct round *round = &update->round;
	struct resp_working_copy *working = &round->working;
	uint8_t *value = (uint8_t *)(uintptr_t)working->value.at;
	struct wire_request_op op =
		operation(update, WIRE_DELETE, round->working.version ? WIRE_HAS_VERSION : 0);

	op.version = round->working.version;
	if (!working->value.at)
		return op;
	if (only_touches(update)) {
		op.opcode = WIRE_TOUCH;
		op.flags |= WIRE_HAS_TTL;
		return with_time(op, working);
	}
	op.opcode = round->is_blind ? WIRE_SET : round->working.version ? WIRE_CAS : WIRE_ADD;
	op.value = working->value.at;
	op.value_size = working->value.size;
	if (working->client_flags != 0) {
		wire_put_u32(value + op.value_size, working->client_flags);
		op.flags |= WIRE_CLIENT_FLAGS;
		op.value_size += WIRE_CLIENT_FLAGS_SIZE;
	}
	if (working->is_hash)
		wire_meta_wrap(&op, value, &(struct wire_meta){ .mode = WIRE_META_HASH });
	return with_time(op, working);
}

/* Whether the round has anything to write. If the key was absent and is absent again, a DELETE
 * would remove what another client has stored since.
 */
static bool needs_write(const struct round *round)
{
	return round->working.is_changed &&
	       (round->working.value.at || round->working.version != 0 || round->is_blind);
}

/* Whether a write would confirm all that the replies of a tentative round depend on. */
static bool can_confirm(const struct round *round)
{
	return needs_write(round) && (round->needs_ttl || !round->working.has_used_ttl);
}

bool resp_update_write_key(struct resp_update *update)
{
	struct front_host *host = update->host;
	struct wire_request_op op;

	assert(update->round.count > 0);
	if (update->round.is_tentative && !can_confirm(&update->round))
		return resp_round_end_unwritten(update);
	if (!needs_write(&update->round))
		return resp_round_finish(update, PROXY_ANSWERED, WIRE_OK);
	op = write_of(update);
	if (proxy_fits(host->proxy, &op))
		return resp_round_ask(update, &update->round.request, op)
			       ? go_to(update, UPDATE_STORING)
			       : resp_round_starve(update);
	if (!resp_round_make_large(update))
		return resp_round_lack_memory(update, 0);
	proxy_transfer_write(&update->round.large->parts, &op,
			     front_now_ms(host) + FRONT_TRANSFER_MS_MAX);
	return go_to(update, UPDATE_WRITE_PARTS);
}

/* Remembers an item that looks like a lock, so that the script which releases it can skip its read.
 */
static void remember_written(const struct resp_update *update)
{
	const struct round *round = &update->round;

	if (update->state == UPDATE_STORING && round->working.value.at && !round->working.is_hash &&
	    round->working.client_flags == 0 &&
	    (is_guessed(update) || round->request.reply.opcode == WIRE_ADD))
		resp_hint_item(hints_of(update), update->host, update->hash,
			       (struct resp_word){ update->key, update->key_size },
			       round->working.value, round->request.reply.version);
}

/* Handles a write that was too large, or found the store full. If several slots shared it, each
 * tries alone, so that only the guilty one fails.
 */
static bool meet_limit(struct resp_update *update, uint8_t status)
{
	const struct round *round = &update->round;
	const struct resp_reply error = resp_failure(PROXY_ANSWERED, status);

	if (round->count > 1) {
		update->single_count = round->count;
		return resp_round_end(update);
	}
	if (front_removes_key(update->host, round->working.reached, error.refusal))
		return resp_round_evict(update, error);
	return resp_round_finish(update, PROXY_ANSWERED, status);
}

bool resp_update_end_writing(struct resp_update *update, uint8_t outcome, uint8_t status,
			     uint64_t version)
{
	front_count(&update->host->counters[DIALECT_RESP], RESP_COUNT_STEP_WRITES);
	if (outcome != PROXY_ANSWERED)
		return resp_round_finish(update, outcome, status);
	if (status == WIRE_NOT_FOUND && update->round.is_blind)
		status = WIRE_OK;
	if (status == WIRE_NOT_FOUND || status == WIRE_EXISTS_ALREADY ||
	    status == WIRE_VERSION_MISMATCH)
		return resp_round_meet_conflict(update);
	if (status != WIRE_OK && update->round.is_tentative)
		return resp_round_end_unwritten(update);
	if ((status == WIRE_NO_SPACE || status == WIRE_TOO_LARGE) && update->round.working.value.at)
		return meet_limit(update, status);
	if (status == WIRE_OK) {
		remember_written(update);
		/* A large value stays busy, because a conflict would waste two whole transfers. */
		if (update->state == UPDATE_WRITE_PARTS && update->reservation.options != 0)
			resp_hint_busy(hints_of(update), update->hash,
				       front_now_ms(update->host) + RESP_BUSY_MS);
		proxy_reservation_note_write(&update->reservation,
					     front_now_ms(update->host) - update->round.read_ms);
		if (update->is_renaming)
			resp_tasks_set_replies(update->first, resp_integer((int64_t)version));
	}
	return resp_round_finish(update, outcome, status);
}
