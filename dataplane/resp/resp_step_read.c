/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/resp/resp_round.h"

#include "dataplane/wire/wire_date.h"

bool resp_step_begin_parts(struct resp_step *step, struct wire_transfer_range range)
{
	struct round *round = &step->round;
	struct resp_image *image = &round->image;
	const struct wire_outline outline = { image->version, image->value.size,
					      image->client_flags, image->is_hash };

	if (!resp_round_make_large(step))
		return resp_round_lack_memory(step, 0);
	image->known = range;
	round->large->bytes = round->value;
	round->value = NULL;
	front_value_read(round->large, outline, range,
			 front_now_ms(step->host) + FRONT_TRANSFER_MS_MAX);
	return go_to(step, STEP_READ_PARTS);
}

/* Takes the image from a hint, for a single call. Its time to live is unknown, and a write keeps it. */
static bool guess(struct resp_step *step)
{
	const struct resp_entry *first = step->first;
	struct round *round = &step->round;
	struct resp_guess guess;

	if (round->count > 1 || first->calls->next || !first->batch || first->batch->is_watching ||
	    !resp_hint_take(hints_of(step), step->host, step->hash,
			    (struct resp_word){ step->key, step->key_size }, &guess) ||
	    !resp_round_copy_value(step, guess.value, guess.size))
		return false;
	round->image.version = guess.version;
	round->is_guessed = true;
	return true;
}

static bool needs_only_version(const struct resp_step *step)
{
	return step->first->calls->action.verb == RESP_HOLD;
}

static bool begin_for_rename(struct resp_step *step)
{
	const struct resp_action *action = &step->first->calls->action;

	step->round.count = 1;
	step->round.needs_ttl = action->verb == RESP_DUMP;
	step->round.image.version = (uint64_t)action->number;
	return go_to(step, resp_action_is_read(action) ? STEP_READ : STEP_RUN);
}

static bool give_up_first(struct resp_step *step)
{
	if (step->paused_until_ms)
		resp_calls_lack_room(step->first);
	else
		resp_calls_set_replies(step->first, resp_failure(CORE_NOT_APPLIED, 0));
	/* A RENAME that is this late has lost its reservations, and a rival may have stored the key. */
	if (!step->is_renaming &&
	    front_removes_key(step->host, resp_calls_intent(step->first), FRONT_REFUSAL_SLOW)) {
		step->round.count = 1;
		step->round.is_blind = true;
		return resp_round_evict(step, step->first->calls->reply);
	}
	resp_round_finish_first(step);
	return true;
}

bool resp_step_begin(struct resp_step *step)
{
	struct resp_entry *first = step->first;
	struct round *round = &step->round;
	bool may_write = false;

	if (step->has_leavers) {
		resp_round_drop_needless(step);
		return true;
	}
	if (is_late(step))
		return give_up_first(step);
	if (front_now_ms(step->host) < step->paused_until_ms)
		return resp_round_starve(step);
	if (step->wanted_size > 0 && !resp_round_await_room(step))
		return !step->waiter && resp_round_starve(step);
	if (step->is_renaming)
		return begin_for_rename(step);
	for (const struct resp_entry *entry = first;
	     entry && round->count < (step->single_count > 0 ? 1 : ROUND_ENTRIES_MAX);
	     entry = entry->next_in_step) {
		round->needs_ttl |= !(RESP_VERB(entry->calls->action.verb) &
				      (RESP_VERB(RESP_GET) | RESP_HASH_VERBS)) ||
				    entry->calls->next;
		may_write |= !resp_calls_only_read(entry);
		round->count++;
	}
	round->is_blind = resp_action_is_blind(&first->calls->action) &&
			  !(first->batch && first->batch->is_watching);
	if (round->is_blind || (may_write && guess(step)))
		return go_to(step, STEP_RUN);
	if (step->has_lost || (may_write && resp_hint_is_busy(hints_of(step), step->hash,
							      front_now_ms(step->host)))) {
		core_reservation_begin(step->host->client, &step->reservation);
		step->has_lost = false;
	}
	return go_to(step, STEP_READ);
}

/* The value and its time to live are two answers, which must be about the same version. */
static bool end_reading(struct resp_step *step, uint8_t outcome, uint8_t status, uint64_t version)
{
	struct round *round = &step->round;

	if (outcome != CORE_ANSWERED || (status != WIRE_OK && status != WIRE_NOT_FOUND))
		return resp_round_finish(step, outcome, status);
	if (status == WIRE_NOT_FOUND)
		round->image = (struct resp_image){ 0 };
	else if (round->needs_ttl && round->ttl.reply.version != version)
		return resp_round_meet_conflict(step);
	round->image.version = status == WIRE_OK ? version : 0;
	return go_to(step, STEP_RUN);
}

/* A member without WIRE_FEATURE_DATES tells only how long the item has left. */
static void take_time(struct resp_step *step)
{
	const struct wire_reply_op *reply = &step->round.ttl.reply;
	struct resp_image *image = &step->round.image;

	image->host = step->host;
	image->ttl_ms = (int64_t)wire_get_u64(reply->value);
	image->date_ms = reply->value_size == WIRE_TTL_AND_DATE_SIZE
				 ? wire_get_u64(reply->value + sizeof(uint64_t))
				 : resp_image_date(image);
}

bool resp_step_read_key(struct resp_step *step)
{
	struct round *round = &step->round;
	const struct wire_reply_op *reply = &round->question.reply;
	const struct wire_request_op read = needs_only_version(step)
						    ? operation(step, WIRE_EXISTS, 0)
						    : operation(step, WIRE_GET, WIRE_CLIENT_FLAGS);
	struct wire_outline outline;
	bool is_asked =
		resp_round_ask(step, &round->question, read) &&
		(!round->needs_ttl ||
		 resp_round_ask(step, &round->ttl, operation(step, WIRE_TTL, WIRE_WANTS_DATE)));

	if (is_open(&round->question) || is_open(&round->ttl))
		return false;
	if (!is_asked)
		return resp_round_end(step);
	if (round->question.outcome != CORE_ANSWERED ||
	    (round->needs_ttl && round->ttl.outcome != CORE_ANSWERED))
		return resp_round_finish(step, CORE_NOT_APPLIED, 0);
	if (round->needs_ttl && round->ttl.reply.status == WIRE_OK)
		take_time(step);
	if (reply->status == WIRE_OK && !needs_only_version(step)) {
		bool has_flags = (reply->flags & WIRE_REPLY_CLIENT_FLAGS) &&
				 reply->value_size >= WIRE_CLIENT_FLAGS_SIZE;
		uint32_t size = reply->value_size - (has_flags ? WIRE_CLIENT_FLAGS_SIZE : 0);

		if (!resp_round_copy_value(step, reply->value, size))
			return resp_round_lack_memory(step, size);
		round->image.is_hash = reply->flags & WIRE_REPLY_HASH;
		round->image.client_flags = has_flags ? wire_get_u32(reply->value + size) : 0;
	}
	outline = core_question_outline(&round->question);
	end_question(step, &round->question);
	end_question(step, &round->ttl);
	if (reply->status != CORE_STATUS_IN_PARTS)
		return end_reading(step, CORE_ANSWERED, reply->status, reply->version);
	resp_image_outline(&round->image, outline, &round->wanted);
	return outline.version == 0 || step->moves_all
		       ? resp_step_begin_parts(step, FRONT_VALUE_ALL)
		       : end_reading(step, CORE_ANSWERED, WIRE_OK, outline.version);
}

bool resp_step_read_parts(struct resp_step *step)
{
	struct round *round = &step->round;
	const struct wire_transfer *machine = &round->large->parts.machine;
	const enum front_value_result result = front_value_result(round->large);

	if (result == FRONT_VALUE_MOVING)
		return false;
	if (result == FRONT_VALUE_LACKS_ROOM) {
		step->wanted_size = machine->total;
		return resp_round_lack_memory(step, machine->total);
	}
	round->value = round->large->bytes;
	round->large->bytes = NULL;
	if (machine->version != round->image.version)
		round->image.known = FRONT_VALUE_ALL;
	round->image.value = (struct resp_word){ round->value, machine->total };
	round->image.is_hash = machine->is_hash;
	round->image.client_flags = machine->client_flags;
	return end_reading(step, round->large->parts.outcome, machine->status, machine->version);
}
