/* SPDX-License-Identifier: BSD-3-Clause */
/* A lane at rest needs a turn only to repeat a COPY, or to say that its owner lives. */
#include "dataplane/replication/copy_rest.h"

#include "dataplane/replication/copy_send.h"
#include "dataplane/replication/replication_state.h"

static const struct replication *replication_of(const struct core *core)
{
	return __atomic_load_n(&core->replication, __ATOMIC_ACQUIRE);
}

/* An acknowledgement wakes the worker. Nothing wakes it for replies that wait for a buffer, or for room in another lane. */
static uint64_t way_due_ms(const struct core *core, const struct copy_way *way, uint32_t idle_ms)
{
	bool awaits_answer = way->copies > 0 && copy_lane_done(way->lane) != UINT64_MAX;
	uint64_t due_ms;

	if (copy_way_holds_replies(way) &&
	    (!awaits_answer || way->is_changed ||
	     reply_hold_first(way->held)->turn <= copy_lane_done(way->lane)))
		return core->now_ms;
	if (way->copies == 0)
		return way->lane ? RTE_MAX(way->ended_ms + COPY_WAY_UNUSED_MS, core->now_ms + 1)
				 : UINT64_MAX;
	if (way->copies > way->needed || way->is_tight || copy_lane_has_more(way->lane))
		return core->now_ms;
	due_ms = copy_send_beat_after(copy_lane_stats(way->lane)->sent_ms, idle_ms);
	if (awaits_answer)
		due_ms = RTE_MIN(due_ms, copy_lane_repeat_ms(way->lane));
	return RTE_MAX(due_ms, core->now_ms + 1);
}

/* Those with lanes fall silent unless all other workers make turns, too. */
uint64_t copy_rest_due_ms(const struct core *core)
{
	const struct replication *replication = replication_of(core);
	uint64_t due_ms = UINT64_MAX;
	uint32_t idle_ms;

	if (!replication)
		return due_ms;
	idle_ms = copy_send_idle_ms(core);
	if (core->shared->worker_count > 1)
		due_ms = copy_send_beat_after(core->now_ms, idle_ms);
	for (uint32_t i = 0; i < replication->way_count; i++)
		due_ms = RTE_MIN(due_ms, way_due_ms(core, &replication->ways[i], idle_ms));
	return due_ms;
}

uint64_t copy_rest_mark(const struct core *core)
{
	const struct replication *replication = replication_of(core);

	if (!replication)
		return 0;
	return ((uint64_t)replication->pool.wanted << 32) +
	       (copy_apply_bytes_beyond(replication->apply) << 8) +
	       ((uint64_t)replication->pool.lent << 2) + replication->lanes_retired % 2 * 2 +
	       __atomic_load_n(&replication->wants_spare, __ATOMIC_RELAXED);
}
