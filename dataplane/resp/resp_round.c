/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what the states of an update share. A round is one attempt to read, change and write the
 * key. When a round ends, its memory is freed, and replies to unwritten changes are dropped.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_round.h"

/* ---- reply slots ---- */

/* Removes the slot at 'link' from the update, and lets its session send the reply. 'previous' is
 * the slot before it, or NULL.
 */
static void finish(struct resp_update *update, struct resp_slot **link, struct resp_slot *previous)
{
	struct resp_slot *slot = *link;

	*link = slot->next_in_update;
	if (update->last == slot)
		update->last = previous;
	update->needs_confirmed = false;
	slot->is_done = true;
	front_slot_leave_key_queue(&slot->front);
	front_session_answered(&resp_session_of(slot)->front);
}

void resp_round_finish_first(struct resp_update *update)
{
	update->single_count -= update->single_count > 0;
	finish(update, &update->first, NULL);
}

bool resp_round_is_needless(const struct resp_slot *slot)
{
	const struct resp_batch *rest = resp_session_of(slot)->batch;

	if (!resp_session_of(slot)->front.has_left)
		return false;
	/* The tasks that have no reply slot yet may write this key too. */
	if (rest && rest->is_split && rest->tasks->action.verb != RESP_EVAL)
		return resp_tasks_only_reply(slot->batch, slot->tasks);
	for (const struct front_slot *next = &slot->front; next; next = next->younger) {
		const struct resp_slot *later = (const struct resp_slot *)next;

		if (next->use >= FRONT_USE_WRITE &&
		    (next->use != FRONT_USE_QUEUED || later->batch->has_several_keys ||
		     later->tasks->action.verb != RESP_EVAL))
			return resp_tasks_only_reply(slot->batch, slot->tasks);
	}
	return true;
}

void resp_round_drop_needless(struct resp_update *update)
{
	struct resp_slot **link = &update->first, *previous = NULL, *slot;

	while ((slot = *link)) {
		if (!resp_round_is_needless(slot)) {
			previous = slot;
			link = &slot->next_in_update;
			continue;
		}
		finish(update, link, previous);
	}
	update->has_closed_sessions = false;
}

/* Whether some session's next reply depends on this update. Only then may it queue for memory. */
static bool is_awaited(const struct resp_update *update)
{
	const struct resp_slot *slot = update->first;

	while (slot && !leads_session(slot) && !resp_session_of(slot)->front.has_left)
		slot = slot->next_in_update;
	return slot != NULL;
}

/* ---- helpers for all states of an update ---- */

static void enlist(struct resp_update *update)
{
	struct resp_host *state = resp_host_of(update->host);

	if (update->is_ready)
		return;
	update->is_ready = true;
	update->next_ready = NULL;
	*(state->ready ? &state->ready_last->next_ready : &state->ready) = update;
	state->ready_last = update;
}

void resp_round_make_ready(struct resp_update *update)
{
	resp_host_of(update->host)->has_woken = true;
	front_host_wake(update->host);
	enlist(update);
}

static void wake(void *context)
{
	resp_round_make_ready(context);
}

struct front_waker resp_round_waker(struct resp_update *update)
{
	return (struct front_waker){ &update->waiter, wake, update };
}

/* Frees the replies that no write has confirmed. The next round needs their memory to read the key.
 */
static void drop_replies(struct resp_update *update)
{
	struct resp_slot *slot = update->first;

	for (uint32_t i = 0; i < update->round.count && slot; i++, slot = slot->next_in_update)
		resp_tasks_set_replies(slot, resp_nothing());
}

static void end_reservation(struct resp_update *update)
{
	if (!update->is_renaming)
		proxy_reservation_end(update->host->proxy, &update->reservation, update->key,
				      update->key_size);
}

bool resp_round_end(struct resp_update *update)
{
	struct round *round = &update->round;

	front_waiter_cancel(update->host, &update->waiter);
	end_request(update, &round->request);
	end_request(update, &round->ttl);
	if (round->working.is_changed || round->is_tentative)
		drop_replies(update);
	if (round->large)
		front_value_fini(round->large);
	front_block_free(update->host, round->large);
	front_block_free(update->host, round->value);
	front_block_free(update->host, round->working.made);
	memset(round, 0, sizeof(*round));
	end_reservation(update);
	return go_to(update, UPDATE_BEGIN);
}

bool resp_round_end_unwritten(struct resp_update *update)
{
	/* A key that rounds reserve and do not write is not busy, as for a limiter at its limit. */
	if (update->reservation.options != 0 && !update->is_renaming)
		resp_hint_busy(hints_of(update), update->hash, 0);
	update->needs_confirmed |= update->round.is_tentative;
	return resp_round_end(update);
}

/* Whether the slot and all behind it in its session's key queue only read. */
static bool only_reads_follow(const struct resp_slot *slot)
{
	while (slot && resp_tasks_only_read(slot))
		slot = (const struct resp_slot *)slot->front.younger;
	return !slot;
}

/* Ends a round whose write may or may not have been applied. */
static bool finish_unknown(struct resp_update *update)
{
	struct resp_slot **link = &update->first, *previous = NULL, *slot;

	update->single_count -= update->single_count > 0;
	for (; update->round.count > 0 && (slot = *link); update->round.count--) {
		if (only_reads_follow(slot)) {
			resp_tasks_set_replies(slot, resp_nothing());
			previous = slot;
			link = &slot->next_in_update;
			continue;
		}
		resp_tasks_go_unanswered(slot, PROXY_UNKNOWN);
		finish(update, link, previous);
	}
	return resp_round_end(update);
}

bool resp_round_finish(struct resp_update *update, uint8_t outcome, uint8_t status)
{
	const bool has_refusal = update->round.refusal.kind != RESP_NOTHING;
	const bool is_refused = update->round.working.is_changed &&
				(has_refusal || outcome == PROXY_NOT_APPLIED ||
				 (outcome == PROXY_ANSWERED && status != WIRE_OK));

	if (outcome == PROXY_UNKNOWN && !has_refusal)
		return finish_unknown(update);
	for (; update->round.count > 0 && update->first; update->round.count--) {
		if (is_refused && resp_tasks_only_read(update->first))
			break;
		if (has_refusal)
			resp_tasks_set_replies(update->first, update->round.refusal);
		else if (outcome != PROXY_ANSWERED)
			resp_tasks_go_unanswered(update->first, outcome);
		else if (status != WIRE_OK)
			resp_tasks_set_replies(update->first, resp_failure(outcome, status));
		resp_round_finish_first(update);
	}
	return resp_round_end(update);
}

bool resp_round_evict(struct resp_update *update, struct resp_reply refusal)
{
	end_request(update, &update->round.request);
	end_reservation(update);
	update->round.refusal = refusal;
	resp_working_copy_set_ttl(&update->round.working, 0);
	return go_to(update, UPDATE_WRITE);
}

bool resp_round_meet_conflict(struct resp_update *update)
{
	if (update->is_renaming && update->round.working.is_changed) {
		resp_tasks_set_replies(update->first, resp_null());
		resp_round_finish_first(update);
	}
	if (is_guessed(update) || update->is_renaming)
		return resp_round_end(update);
	front_count(&update->host->counters[DIALECT_RESP], RESP_COUNT_STEP_CONFLICTS);
	proxy_reservation_note_conflict(&update->reservation);
	resp_hint_busy(hints_of(update), update->hash, front_now_ms(update->host) + RESP_BUSY_MS);
	update->has_lost = true;
	return resp_round_end(update);
}

bool resp_round_starve(struct resp_update *update)
{
	if (is_late(update))
		return update->round.refusal.kind == RESP_NOTHING
			       ? resp_round_end(update)
			       : resp_round_finish(update, PROXY_NOT_APPLIED, 0);
	enlist(update);
	return false;
}

bool resp_round_lack_memory(struct resp_update *update, size_t size)
{
	const struct resp_batch *batch = update->first->batch;

	if (batch &&
	    !front_memory_reach(update->host, batch->reply_size + size, FRONT_STAGE_COMMAND))
		update->first->end_ms = 0;
	update->paused_until_ms = front_now_ms(update->host) + (update->wanted_size ? 0 : 2);
	return resp_round_end(update);
}

bool resp_round_ask(struct resp_update *update, struct proxy_request *request,
		    struct wire_request_op op)
{
	request->caller = update;
	if (request->datagram)
		return true;
	return update->reservation.options != 0
		       ? proxy_reservation_ask(update->host->proxy, &update->reservation, request,
					       &op)
		       : proxy_ask_any_worker(update->host->proxy, update->hash, request, &op);
}

static struct front_value_user user_of(const struct resp_update *update)
{
	return (struct front_value_user){ update->host, NULL, is_awaited(update), update->key_size,
					  update->key };
}

bool resp_round_await_memory(struct resp_update *update)
{
	const struct front_value_user user = user_of(update);

	if (front_value_find_memory(&user, resp_round_waker(update), update->wanted_size,
				    &update->round.value) == FRONT_GO)
		update->wanted_size = 0;
	return update->wanted_size == 0;
}

bool resp_round_copy_value(struct resp_update *update, const uint8_t *bytes, uint32_t size)
{
	struct round *round = &update->round;

	front_block_free(update->host, round->value);
	round->value = front_block_resize(update->host, NULL, size + FRONT_VALUE_TRAILER_SIZE);
	if (round->value)
		round->working.value =
			(struct resp_word){ memcpy(round->value, bytes, size), size };
	return round->value != NULL;
}

bool resp_round_make_large(struct resp_update *update)
{
	struct round *round = &update->round;

	if (!round->large)
		round->large = front_block_calloc(update->host, sizeof(*round->large));
	if (!round->large)
		return false;
	front_value_init(round->large, user_of(update), &update->host->transfers, wake, update);
	round->large->parts.last_options = proxy_reservation_last_options(&update->reservation);
	return true;
}
