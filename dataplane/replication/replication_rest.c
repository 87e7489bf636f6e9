/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes when replication needs its next turn, and changes nothing. An idle stream needs one only
 * to repeat a COPY, or to send a heartbeat.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_rest.h"

#include "dataplane/replication/replication_send.h"
#include "dataplane/replication/replication_state.h"

static const struct replication *replication_of(const struct core *core)
{
	return __atomic_load_n(&core->replication, __ATOMIC_ACQUIRE);
}

/* Returns when the worker must next run a turn for this stream. That is now if replies wait for a
 * buffer or for room in another stream, because no packet would wake the worker for those.
 */
static uint64_t stream_slot_due_ms(const struct core *core, const struct stream_slot *stream_slot,
				   uint32_t idle_ms)
{
	bool awaits_answer = stream_slot->copies > 0 &&
			     replication_stream_done(stream_slot->stream) != UINT64_MAX;
	uint64_t due_ms;

	if (stream_slot_holds_replies(stream_slot) &&
	    (!awaits_answer || stream_slot->is_changed ||
	     reply_hold_first(stream_slot->held)->turn <=
		     replication_stream_done(stream_slot->stream)))
		return core->now_ms;
	if (stream_slot->copies == 0)
		return stream_slot->stream ? RTE_MAX(stream_slot->ended_ms + STREAM_SLOT_UNUSED_MS,
						     core->now_ms + 1)
					   : UINT64_MAX;
	if (stream_slot->copies > stream_slot->needed || stream_slot->is_tight ||
	    replication_stream_has_more(stream_slot->stream))
		return core->now_ms;
	due_ms = replication_send_beat_after(replication_stream_stats(stream_slot->stream)->sent_ms,
					     idle_ms);
	if (awaits_answer)
		due_ms = RTE_MIN(due_ms, replication_stream_repeat_ms(stream_slot->stream));
	return RTE_MAX(due_ms, core->now_ms + 1);
}

/* Returns when replication needs its next turn. Even a worker without streams must wake up
 * regularly, because the other workers stop sending if it seems stalled.
 */
uint64_t replication_rest_due_ms(const struct core *core)
{
	const struct replication *replication = replication_of(core);
	uint64_t due_ms = UINT64_MAX;
	uint32_t idle_ms;

	if (!replication)
		return due_ms;
	idle_ms = replication_send_idle_ms(core);
	if (core->shared->worker_count > 1)
		due_ms = replication_send_beat_after(core->now_ms, idle_ms);
	for (uint32_t i = 0; i < replication->stream_slot_count; i++)
		due_ms = RTE_MIN(due_ms,
				 stream_slot_due_ms(core, &replication->stream_slots[i], idle_ms));
	return due_ms;
}

uint64_t replication_rest_mark(const struct core *core)
{
	const struct replication *replication = replication_of(core);

	if (!replication)
		return 0;
	return ((uint64_t)replication->pool.wanted << 32) +
	       (replication_apply_bytes_beyond(replication->apply) << 8) +
	       ((uint64_t)replication->pool.lent << 2) + replication->streams_retired % 2 * 2 +
	       __atomic_load_n(&replication->wants_spare, __ATOMIC_RELAXED);
}
