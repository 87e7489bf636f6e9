/* SPDX-License-Identifier: BSD-3-Clause */
/* Begins a round of an update: it chooses the slots that take part, and reads the key into the
 * working copy. The value and its expiry always belong to one version.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_round.h"

#include "dataplane/wire/wire_date.h"

bool resp_update_begin_parts(struct resp_update *update, struct wire_transfer_range range)
{
	struct round *round = &update->round;
	struct resp_working_copy *working = &round->working;
	const struct wire_descriptor descriptor = { working->version, working->value.size,
						    working->client_flags, working->is_hash };

	if (!resp_round_make_large(update))
		return resp_round_lack_memory(update, 0);
	working->known = range;
	round->large->bytes = round->value;
	round->value = NULL;
	front_value_read(round->large, descriptor, range,
			 front_now_ms(update->host) + FRONT_TRANSFER_MS_MAX);
	return go_to(update, UPDATE_READ_PARTS);
}

/* Fills the working copy from a remembered item instead of reading the key, if the round has a
 * single task. Returns whether it did. The item's expiry is unknown, and a write keeps it.
 */
static bool guess(struct resp_update *update)
{
	const struct resp_slot *first = update->first;
	struct round *round = &update->round;
	struct resp_guess guess;

	if (round->count > 1 || first->tasks->next || !first->batch || first->batch->is_watching ||
	    !resp_hint_take(hints_of(update), update->host, update->hash,
			    (struct resp_word){ update->key, update->key_size }, &guess) ||
	    !resp_round_copy_value(update, guess.value, guess.size))
		return false;
	round->working.version = guess.version;
	round->is_tentative = true;
	round->needs_ttl = false;
	return true;
}

/* Makes the round's read reserve the key. A tentative round also reads the expiry, because it does
 * not know yet which slots will join it.
 */
static void reserve(struct resp_update *update, bool may_be_tentative)
{
	struct round *round = &update->round;

	proxy_reservation_begin(update->host->proxy, &update->reservation);
	update->has_lost = false;
	round->is_tentative =
		may_be_tentative && proxy_reservation_make_tentative(&update->reservation);
	round->needs_ttl |= round->is_tentative;
}

static bool needs_only_version(const struct resp_update *update)
{
	return update->first->tasks->action.verb == RESP_HOLD;
}

static bool begin_for_rename(struct resp_update *update)
{
	const struct resp_action *action = &update->first->tasks->action;

	update->round.count = 1;
	update->round.needs_ttl = action->verb == RESP_COPY_OUT;
	update->round.working.version = (uint64_t)action->number;
	return go_to(update, resp_action_is_read(action) ? UPDATE_READ : UPDATE_RUN);
}

static bool give_up_first(struct resp_update *update)
{
	if (update->paused_until_ms)
		resp_tasks_lack_memory(update->first);
	else
		resp_tasks_set_replies(update->first, resp_failure(PROXY_NOT_APPLIED, 0));
	/* A cache deletes the key of a write that has timed out, except for RENAME: its
	 * reservations are over, and another client may have stored the key.
	 */
	if (!update->is_renaming &&
	    front_removes_key(update->host, resp_tasks_intent(update->first), FRONT_REFUSAL_SLOW)) {
		update->round.count = 1;
		update->round.is_blind = true;
		return resp_round_evict(update, update->first->tasks->reply);
	}
	resp_round_finish_first(update);
	return true;
}

bool resp_update_begin(struct resp_update *update)
{
	struct resp_slot *first = update->first;
	struct round *round = &update->round;
	bool may_write = false, may_be_tentative;

	if (update->has_closed_sessions) {
		resp_round_drop_needless(update);
		return true;
	}
	if (is_late(update))
		return give_up_first(update);
	if (front_now_ms(update->host) < update->paused_until_ms)
		return resp_round_starve(update);
	if (update->wanted_size > 0 && !resp_round_await_memory(update))
		return !update->waiter && resp_round_starve(update);
	if (update->is_renaming)
		return begin_for_rename(update);
	for (const struct resp_slot *slot = first;
	     slot && round->count < (update->single_count > 0 ? 1 : ROUND_SLOTS_MAX);
	     slot = slot->next_in_update) {
		round->needs_ttl |= !(RESP_VERB(slot->tasks->action.verb) &
				      (RESP_VERB(RESP_GET) | RESP_HASH_VERBS)) ||
				    slot->tasks->next;
		may_write |= !resp_tasks_only_read(slot);
		round->count++;
	}
	round->is_blind = resp_action_is_blind(&first->tasks->action) &&
			  !(first->batch && first->batch->is_watching);
	may_be_tentative = may_write && !update->needs_confirmed;
	if (round->is_blind || (may_be_tentative && guess(update)))
		return go_to(update, UPDATE_RUN);
	if (update->has_lost || (may_write && resp_hint_is_busy(hints_of(update), update->hash,
								front_now_ms(update->host))))
		reserve(update, may_be_tentative);
	return go_to(update, UPDATE_READ);
}

/* Ends the round's read, and goes on to run its tasks if the read succeeded. If the answers for the
 * value and for its expiry have different versions, the round starts again.
 */
static bool end_reading(struct resp_update *update, uint8_t outcome, uint8_t status,
			uint64_t version)
{
	struct round *round = &update->round;

	if (outcome != PROXY_ANSWERED || (status != WIRE_OK && status != WIRE_NOT_FOUND))
		return resp_round_finish(update, outcome, status);
	if (status == WIRE_NOT_FOUND)
		round->working = (struct resp_working_copy){ 0 };
	else if (round->needs_ttl && round->ttl.reply.version != version)
		return resp_round_meet_conflict(update);
	round->working.version = status == WIRE_OK ? version : 0;
	return go_to(update, UPDATE_RUN);
}

/* Copies the expiry from the owner's answer to the working copy. */
static void take_time(struct resp_update *update)
{
	const struct wire_reply_op *reply = &update->round.ttl.reply;
	struct resp_working_copy *working = &update->round.working;

	working->host = update->host;
	working->ttl_ms = (int64_t)wire_get_u64(reply->value);
	working->date_ms = wire_get_u64(reply->value + sizeof(uint64_t));
}

bool resp_update_read_key(struct resp_update *update)
{
	struct round *round = &update->round;
	const struct wire_reply_op *reply = &round->request.reply;
	const struct wire_request_op read =
		needs_only_version(update) ? operation(update, WIRE_EXISTS, 0)
					   : operation(update, WIRE_GET, WIRE_CLIENT_FLAGS);
	struct wire_descriptor descriptor;
	bool is_asked =
		resp_round_ask(update, &round->request, read) &&
		(!round->needs_ttl ||
		 resp_round_ask(update, &round->ttl, operation(update, WIRE_TTL, WIRE_WANTS_DATE)));

	if (is_open(&round->request) || is_open(&round->ttl))
		return false;
	if (!is_asked)
		return resp_round_end(update);
	if (round->request.outcome != PROXY_ANSWERED ||
	    (round->needs_ttl && round->ttl.outcome != PROXY_ANSWERED))
		return resp_round_finish(update, PROXY_NOT_APPLIED, 0);
	round->read_ms = round->aged_ms = front_now_ms(update->host);
	if (round->needs_ttl && round->ttl.reply.status == WIRE_OK)
		take_time(update);
	if (reply->status == WIRE_OK && !needs_only_version(update)) {
		bool has_flags = (reply->flags & WIRE_REPLY_CLIENT_FLAGS) &&
				 reply->value_size >= WIRE_CLIENT_FLAGS_SIZE;
		uint32_t size = reply->value_size - (has_flags ? WIRE_CLIENT_FLAGS_SIZE : 0);

		if (!resp_round_copy_value(update, reply->value, size))
			return resp_round_lack_memory(update, size);
		round->working.is_hash = reply->flags & WIRE_REPLY_HASH;
		round->working.client_flags = has_flags ? wire_get_u32(reply->value + size) : 0;
	}
	descriptor = proxy_request_descriptor(&round->request);
	end_request(update, &round->request);
	end_request(update, &round->ttl);
	if (reply->status != PROXY_STATUS_IN_PARTS)
		return end_reading(update, PROXY_ANSWERED, reply->status, reply->version);
	resp_working_copy_descriptor(&round->working, descriptor, &round->wanted);
	return descriptor.version == 0 || update->reads_all
		       ? resp_update_begin_parts(update, FRONT_VALUE_ALL)
		       : end_reading(update, PROXY_ANSWERED, WIRE_OK, descriptor.version);
}

bool resp_update_read_parts(struct resp_update *update)
{
	struct round *round = &update->round;
	const struct wire_transfer *machine = &round->large->parts.machine;
	const enum front_value_result result = front_value_result(round->large);

	if (result == FRONT_VALUE_MOVING)
		return false;
	if (result == FRONT_VALUE_LACKS_MEMORY) {
		update->wanted_size = machine->total;
		return resp_round_lack_memory(update, machine->total);
	}
	round->value = round->large->bytes;
	round->large->bytes = NULL;
	if (machine->version != round->working.version)
		round->working.known = FRONT_VALUE_ALL;
	round->working.value = (struct resp_word){ round->value, machine->total };
	round->working.is_hash = machine->is_hash;
	round->working.client_flags = machine->client_flags;
	return end_reading(update, round->large->parts.outcome, machine->status, machine->version);
}
