/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the tasks of a round on the working copy. The changes of a slot are written either all or
 * not at all.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_round.h"

#include "dataplane/resp/resp_script.h"

/* Replies with values up to this size need no check of memory, because a whole round of them is
 * small.
 */
#define SHORT_VALUE_SIZE (FRONT_STAGE_SIZE / 4 / ROUND_SLOTS_MAX)

#define OUT_OF_TIME SIZE_MAX

/* Runs one task, and stores its reply. Returns false if it must wait for its share of the thread's
 * time.
 */
static bool run_task(struct resp_update *update, const struct resp_slot *slot,
		     struct resp_task *task)
{
	struct front_session *front = &resp_session_of(slot)->front;
	struct resp_working_copy *working = &update->round.working;
	uint64_t began_ns;

	if (!(RESP_VERB(task->action.verb) & (RESP_COSTLY_VERBS | RESP_VERB(RESP_EVAL)))) {
		task->reply = resp_action_apply(&task->action, working);
		return true;
	}
	if (!front_time_ask(front,
			    slot == update->first ? resp_round_waker(update) : FRONT_NO_WAKER))
		return false;
	if (task->action.verb == RESP_EVAL) {
		task->reply = resp_script_run(front, task, slot->is_resp3, working);
		return !resp_script_is_put_off(&task->reply) || run_task(update, slot, task);
	}
	began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
	task->reply = resp_action_apply(&task->action, working);
	front_time_count(front, core_clock_read_ns(CLOCK_MONOTONIC) - began_ns);
	return true;
}

/* Runs the slot's tasks, and returns 0 when all are done. Otherwise it undoes their changes, and
 * returns the bytes that were lacking, or OUT_OF_TIME. Only the update's first slot keeps its
 * changes when it is out of time, and continues later.
 */
static size_t run_slot(struct resp_update *update, struct resp_slot *slot)
{
	struct resp_working_copy *working = &update->round.working;
	const struct resp_batch *batch = slot->batch;
	struct resp_working_copy before;
	struct resp_task *task = update->round.task;
	size_t size = 1;

	update->round.task = NULL;
	if (!task && batch && batch->is_watching &&
	    (working->is_changed || update->round.working.version != batch->watched_version)) {
		resp_tasks_set_replies(slot, resp_number(RESP_NULL_ARRAY, 0));
		return 0;
	}
	if (!task) {
		resp_tasks_set_replies(slot, resp_nothing());
		task = slot->tasks;
	}
	before = resp_working_copy_save(working);
	if (task == slot->tasks)
		working->reached = FRONT_WRITE_DEPENDS;
	for (; task; task = task->next) {
		if (!run_task(update, slot, task)) {
			size = OUT_OF_TIME;
			break;
		}
		size += (size_t)task->reply.size + working->missing_size;
		if (working->missing_size > 0 || !resp_reply_keep(update->host, &task->reply))
			break;
		if (task->reply.is_owned && leads_session(slot))
			front_block_assign(update->host, task->reply.bytes,
					   front_block_kind(update->round.value));
	}
	if (!task && working->is_invalidated) {
		if (working->value.at)
			resp_working_copy_set_ttl(working, 0);
		working->is_invalidated = false;
	}
	if (task && (size != OUT_OF_TIME || slot != update->first)) {
		resp_tasks_set_replies(slot, resp_nothing());
		resp_working_copy_undo(working, &before);
	} else {
		update->round.task = task;
		resp_working_copy_commit(working, &before);
	}
	return task ? size : 0;
}

/* Whether there is memory for one more reply with the value, and then for the write. A reply that
 * cannot be sent yet may use only memory that nobody waits for.
 */
static bool has_memory_for_reply(const struct resp_update *update, const struct resp_slot *slot)
{
	const uint32_t size = update->round.working.value.size;

	if (size <= SHORT_VALUE_SIZE ||
	    (resp_action_is_blind(&slot->tasks->action) && !slot->tasks->next))
		return true;
	if (!leads_session(slot))
		return front_memory_is_spare(update->host, size);
	return update->host->pools.wanted == 0 &&
	       front_memory_has(update->host, size + 2 * sizeof(struct front_value));
}

/* Begins to read the bytes of a large value that the first of the round's 'count' reply slots
 * needs. If the slot 'has_asked' for a range before, the whole value is read.
 */
static bool fetch_wanted(struct resp_update *update, uint32_t count, bool has_asked)
{
	/* The slot has kept changes while it waited for time, so only a new round can undo them. */
	if (update->round.working.is_changed) {
		update->reads_all = true;
		return resp_round_end(update);
	}
	update->round.count = count;
	return resp_update_begin_parts(update, has_asked ? FRONT_VALUE_ALL : update->round.wanted);
}

/* Takes the time that has passed off the key's TTL, for the slots that have come meanwhile. If the
 * key that was read has expired by now, the round's write fails and they run again. A new TTL
 * without a date stays as it is, because it counts from the write.
 */
static void age_ttl(struct resp_update *update)
{
	struct round *round = &update->round;
	struct resp_working_copy *working = &round->working;
	const uint64_t now_ms = front_now_ms(update->host);

	if (working->ttl_ms > 0 && (!working->has_new_ttl || working->date_ms != 0))
		working->ttl_ms = RTE_MAX(working->ttl_ms - (int64_t)(now_ms - round->aged_ms), 1);
	round->aged_ms = now_ms;
}

bool resp_update_run(struct resp_update *update)
{
	struct round *round = &update->round;
	struct resp_slot *slot = update->first;
	uint32_t left = round->count;

	if (round->task && (is_late(update) || resp_round_is_needless(slot)))
		return resp_round_end(update);
	/* Slots that came after the read may join, because the write checks the value later still. */
	if (round->is_tentative && update->single_count == 0) {
		left = ROUND_SLOTS_MAX;
		age_ttl(update);
	}
	round->working.host = update->host;
	round->count = 0;
	for (bool is_first = true; left > 0 && slot; left--, is_first = false) {
		const bool has_asked = is_first && round->working.known.size > 0;
		size_t missing;

		if (!is_first && !has_memory_for_reply(update, slot))
			break;
		round->wanted.size = 0;
		missing = run_slot(update, slot);
		if (round->task) {
			round->count = left;
			return false;
		}
		if (round->wanted.size > 0 && round->count == 0)
			return fetch_wanted(update, left, has_asked);
		if (missing > 0)
			return round->count > 0 ? go_to(update, UPDATE_WRITE)
						: resp_round_lack_memory(update, missing);
		update->paused_until_ms = 0;
		slot = slot->next_in_update;
		if (round->working.is_changed || round->is_tentative)
			round->count++;
		else
			resp_round_finish_first(update);
	}
	return round->count > 0 ? go_to(update, UPDATE_WRITE) : resp_round_end_unwritten(update);
}
