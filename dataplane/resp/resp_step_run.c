/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/resp/resp_round.h"

#include "dataplane/resp/resp_script.h"

/* A round's replies with values of this size take only a quarter of a stage of the room. */
#define SHORT_VALUE_SIZE (FRONT_STAGE_SIZE / 4 / ROUND_ENTRIES_MAX)

#define OUT_OF_TIME SIZE_MAX

/* Gives the call its reply. False: it has to wait for time. */
static bool run_call(struct resp_step *step, const struct resp_entry *entry, struct resp_call *call)
{
	struct front_session *front = &resp_session_of(entry)->front;
	struct resp_image *image = &step->round.image;
	uint64_t began_ns;

	if (!(RESP_VERB(call->action.verb) & (RESP_COSTLY_VERBS | RESP_VERB(RESP_EVAL)))) {
		call->reply = resp_action_apply(&call->action, image);
		return true;
	}
	if (!front_time_ask(front, entry == step->first ? resp_round_place(step) : FRONT_NO_PLACE))
		return false;
	if (call->action.verb == RESP_EVAL) {
		call->reply = resp_script_run(front, call, entry->is_resp3, image);
		return !resp_script_is_put_off(&call->reply) || run_call(step, entry, call);
	}
	began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
	call->reply = resp_action_apply(&call->action, image);
	front_time_count(front, core_clock_read_ns(CLOCK_MONOTONIC) - began_ns);
	return true;
}

/* Returns 0, or how many bytes of replies found no room, or OUT_OF_TIME. The image is then as it was before this call of the function.
 * But an entry that no change precedes keeps what it has done when it is out of time, and waits with its next 'call'.
 */
static size_t run_entry(struct resp_step *step, struct resp_entry *entry)
{
	struct resp_image *image = &step->round.image;
	const struct resp_batch *batch = entry->batch;
	struct resp_image before;
	struct resp_call *call = step->round.call;
	size_t size = 1;

	step->round.call = NULL;
	if (!call && batch && batch->is_watching &&
	    (image->is_changed || step->round.image.version != batch->watched_version)) {
		resp_calls_set_replies(entry, resp_number(RESP_NULL_ARRAY, 0));
		return 0;
	}
	if (!call) {
		resp_calls_set_replies(entry, resp_nothing());
		call = entry->calls;
	}
	before = resp_image_save(image);
	if (call == entry->calls)
		image->reached = FRONT_WRITE_DEPENDS;
	for (; call; call = call->next) {
		if (!run_call(step, entry, call)) {
			size = OUT_OF_TIME;
			break;
		}
		size += (size_t)call->reply.size + image->missing_size;
		if (image->missing_size > 0 || !resp_reply_keep(step->host, &call->reply))
			break;
		if (call->reply.is_owned && leads_session(entry))
			front_block_assign(step->host, call->reply.bytes,
					   front_block_kind(step->round.value));
	}
	if (!call && image->is_stale) {
		if (image->value.at)
			resp_image_set_ttl(image, 0);
		image->is_stale = false;
	}
	if (call && (size != OUT_OF_TIME || entry != step->first)) {
		resp_calls_set_replies(entry, resp_nothing());
		resp_image_undo(image, &before);
	} else {
		step->round.call = call;
		resp_image_commit(image, &before);
	}
	return call ? size : 0;
}

/* Whether a further entry of the round could reply with the value. Room must remain for the write. A reply that cannot leave yet must
 * also spare the room that its session's first entry needs.
 */
static bool has_room_for_reply(const struct resp_step *step, const struct resp_entry *entry)
{
	const uint32_t size = step->round.image.value.size;

	if (size <= SHORT_VALUE_SIZE ||
	    (resp_action_is_blind(&entry->calls->action) && !entry->calls->next))
		return true;
	if (!leads_session(entry))
		return front_room_is_spare(step->host, size);
	return step->host->pools.wanted == 0 &&
	       front_room_has(step->host, size + 2 * sizeof(struct front_value));
}

/* The first of the round's 'count' entries needs bytes that the image lacks. It runs again when they
 * have come. An entry that asks for a second range gets the whole value.
 */
static bool fetch_wanted(struct resp_step *step, uint32_t count, bool has_asked)
{
	/* It has kept changes while it waited for time, so only a new round can undo them. */
	if (step->round.image.is_changed) {
		step->moves_all = true;
		return resp_round_end(step);
	}
	step->round.count = count;
	return resp_step_begin_parts(step, has_asked ? FRONT_VALUE_ALL : step->round.wanted);
}

bool resp_step_run(struct resp_step *step)
{
	struct round *round = &step->round;
	struct resp_entry *entry = step->first;
	const struct resp_session *previous = NULL;
	uint32_t left = round->count;

	if (round->call && (is_late(step) || resp_round_is_needless(entry)))
		return resp_round_end(step);
	round->image.host = step->host;
	for (round->count = 0; left > 0 && entry; left--) {
		const bool has_asked = !previous && round->image.known.size > 0;
		size_t missing;

		if (round->image.is_changed && resp_calls_only_read(entry) &&
		    resp_session_of(entry) != previous)
			break;
		if (previous && !has_room_for_reply(step, entry))
			break;
		previous = resp_session_of(entry);
		round->wanted.size = 0;
		missing = run_entry(step, entry);
		if (round->call) {
			round->count = left;
			return false;
		}
		if (round->wanted.size > 0 && round->count == 0)
			return fetch_wanted(step, left, has_asked);
		if (missing > 0)
			return round->count > 0 ? go_to(step, STEP_WRITE)
						: resp_round_lack_memory(step, missing);
		if (round->is_guessed && (!round->image.is_changed || round->image.has_used_ttl))
			return resp_round_end(step);
		step->paused_until_ms = 0;
		entry = entry->next_in_step;
		if (round->image.is_changed)
			round->count++;
		else
			resp_round_finish_first(step);
	}
	if (round->count > 0)
		return go_to(step, STEP_WRITE);
	/* Scripts that have stopped writing, as a limiter's do at its limit, need no reservations. */
	if (step->reservation.terms != 0 && !step->is_renaming)
		resp_hint_busy(hints_of(step), step->hash, 0);
	return resp_round_end(step);
}
