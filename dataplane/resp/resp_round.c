/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/resp/resp_round.h"

/* ---- entries ---- */

static void finish(struct resp_entry *entry)
{
	entry->is_done = true;
	front_entry_leave_line(&entry->front);
	front_session_answered(&resp_session_of(entry)->front);
}

void resp_round_finish_first(struct resp_step *step)
{
	struct resp_entry *entry = step->first;

	step->first = entry->next_in_step;
	step->single_count -= step->single_count > 0;
	finish(entry);
}

bool resp_round_is_needless(const struct resp_entry *entry)
{
	if (!resp_session_of(entry)->front.has_left)
		return false;
	for (const struct front_entry *next = &entry->front; next; next = next->younger) {
		const struct resp_entry *later = (const struct resp_entry *)next;

		if (next->use != FRONT_USE_READ &&
		    (next->use != FRONT_USE_QUEUED || later->batch->has_several_keys ||
		     later->calls->action.verb != RESP_EVAL))
			return resp_calls_only_read(entry);
	}
	return true;
}

void resp_round_drop_needless(struct resp_step *step)
{
	struct resp_entry **link = &step->first, *previous = NULL, *entry;

	while ((entry = *link)) {
		if (!resp_round_is_needless(entry)) {
			previous = entry;
			link = &entry->next_in_step;
			continue;
		}
		*link = entry->next_in_step;
		if (step->last == entry)
			step->last = previous;
		finish(entry);
	}
	step->has_leavers = false;
}

/* Whether a session can tell nothing before this step goes on. Only such a step queues for memory. */
static bool is_awaited(const struct resp_step *step)
{
	const struct resp_entry *entry = step->first;

	while (entry && !leads_session(entry) && !resp_session_of(entry)->front.has_left)
		entry = entry->next_in_step;
	return entry != NULL;
}

/* ---- what states share ---- */

static void enlist(struct resp_step *step)
{
	struct resp_host *state = resp_host_of(step->host);

	if (step->is_ready)
		return;
	step->is_ready = true;
	step->next_ready = NULL;
	*(state->ready ? &state->ready_last->next_ready : &state->ready) = step;
	state->ready_last = step;
}

void resp_round_make_ready(struct resp_step *step)
{
	resp_host_of(step->host)->has_woken = true;
	front_host_wake(step->host);
	enlist(step);
}

static void wake(void *context)
{
	resp_round_make_ready(context);
}

struct front_place resp_round_place(struct resp_step *step)
{
	return (struct front_place){ &step->waiter, wake, step };
}

/* The replies to changes that were not written are void, and the next round needs their room to read the key. */
static void drop_replies(struct resp_step *step)
{
	struct resp_entry *entry = step->first;

	for (uint32_t i = 0; i < step->round.count && entry; i++, entry = entry->next_in_step)
		resp_calls_set_replies(entry, resp_nothing());
}

static void end_reservation(struct resp_step *step)
{
	if (!step->is_renaming)
		core_reservation_end(step->host->client, &step->reservation, step->key,
				     step->key_size);
}

bool resp_round_end(struct resp_step *step)
{
	struct round *round = &step->round;

	front_place_leave(step->host, &step->waiter);
	end_question(step, &round->question);
	end_question(step, &round->ttl);
	if (round->image.is_changed)
		drop_replies(step);
	if (round->large)
		front_value_fini(round->large);
	front_block_free(step->host, round->large);
	front_block_free(step->host, round->value);
	front_block_free(step->host, round->image.made);
	memset(round, 0, sizeof(*round));
	end_reservation(step);
	return go_to(step, STEP_BEGIN);
}

bool resp_round_finish(struct resp_step *step, uint8_t outcome, uint8_t status)
{
	const bool has_refusal = step->round.refusal.kind != RESP_NOTHING;
	const bool is_refused =
		step->round.image.is_changed && (has_refusal || outcome == CORE_NOT_APPLIED ||
						 (outcome == CORE_ANSWERED && status != WIRE_OK));

	for (; step->round.count > 0 && step->first; step->round.count--) {
		if (is_refused && resp_calls_only_read(step->first))
			break;
		if (has_refusal)
			resp_calls_set_replies(step->first, step->round.refusal);
		else if (outcome != CORE_ANSWERED)
			resp_calls_go_unanswered(step->first, outcome);
		else if (status != WIRE_OK)
			resp_calls_set_replies(step->first, resp_failure(outcome, status));
		resp_round_finish_first(step);
	}
	return resp_round_end(step);
}

bool resp_round_evict(struct resp_step *step, struct resp_reply refusal)
{
	end_question(step, &step->round.question);
	end_reservation(step);
	step->round.refusal = refusal;
	resp_image_set_ttl(&step->round.image, 0);
	return go_to(step, STEP_WRITE);
}

bool resp_round_meet_conflict(struct resp_step *step)
{
	if (step->is_renaming && step->round.image.is_changed) {
		resp_calls_set_replies(step->first, resp_null());
		resp_round_finish_first(step);
	}
	if (step->round.is_guessed || step->is_renaming)
		return resp_round_end(step);
	front_count(&step->host->counters[DIALECT_RESP], RESP_COUNT_STEP_CONFLICTS);
	core_reservation_note_conflict(&step->reservation);
	resp_hint_busy(hints_of(step), step->hash, front_now_ms(step->host) + RESP_BUSY_MS);
	step->has_lost = true;
	return resp_round_end(step);
}

bool resp_round_starve(struct resp_step *step)
{
	if (is_late(step))
		return step->round.refusal.kind == RESP_NOTHING
			       ? resp_round_end(step)
			       : resp_round_finish(step, CORE_NOT_APPLIED, 0);
	enlist(step);
	return false;
}

bool resp_round_lack_memory(struct resp_step *step, size_t size)
{
	const struct resp_batch *batch = step->first->batch;

	if (batch && batch->reply_size + size > front_room_limit(step->host, FRONT_STAGE_COMMAND))
		step->first->end_ms = 0;
	step->paused_until_ms = front_now_ms(step->host) + (step->wanted_size ? 0 : 2);
	return resp_round_end(step);
}

bool resp_round_ask(struct resp_step *step, struct core_question *question,
		    struct wire_request_op op)
{
	question->asker = step;
	if (question->parcel)
		return true;
	return step->reservation.terms != 0
		       ? core_reservation_ask(step->host->client, &step->reservation, question, &op)
		       : core_client_ask(step->host->client, step->hash, question, &op);
}

static struct front_value_user user_of(const struct resp_step *step)
{
	return (struct front_value_user){ step->host, NULL, is_awaited(step), step->key_size,
					  step->key };
}

bool resp_round_await_room(struct resp_step *step)
{
	const struct front_value_user user = user_of(step);

	if (front_value_find_room(&user, resp_round_place(step), step->wanted_size,
				  &step->round.value) == FRONT_GO)
		step->wanted_size = 0;
	return step->wanted_size == 0;
}

bool resp_round_copy_value(struct resp_step *step, const uint8_t *bytes, uint32_t size)
{
	struct round *round = &step->round;

	front_block_free(step->host, round->value);
	round->value = front_block_resize(step->host, NULL, size + FRONT_VALUE_TRAILER_SIZE);
	if (round->value)
		round->image.value = (struct resp_word){ memcpy(round->value, bytes, size), size };
	return round->value != NULL;
}

bool resp_round_make_large(struct resp_step *step)
{
	struct round *round = &step->round;

	if (!round->large)
		round->large = front_block_take(step->host, sizeof(*round->large));
	if (!round->large)
		return false;
	front_value_init(round->large, user_of(step), &step->host->transfers, wake, step);
	round->large->parts.last_terms = core_reservation_last_terms(&step->reservation);
	return true;
}
