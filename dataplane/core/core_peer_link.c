/* SPDX-License-Identifier: BSD-3-Clause */
/* Schedules the PINGs to a node, and marks it as silent when too many get no answer. It also
 * counts the requests that wait for that node.
 */
#include "dataplane/core/core_peer_link.h"

#include <stddef.h>

/* Returns whether the peer has answered a PING to the UDP port that is being tested. */
static bool is_answered(const struct peer_link *link)
{
	uint32_t answered = __atomic_load_n(&link->answered, __ATOMIC_RELAXED);

	return link->asked != 0 && (int32_t)(answered - link->first) >= 0;
}

static uint32_t count_missed(const struct peer_link *link)
{
	return link->asked == 0 || is_answered(link) ? 0 : link->asked - link->first + 1;
}

static bool has_missed_too_many(const struct peer_link *link, uint64_t now_ms)
{
	return count_missed(link) >= PEER_LINK_URGENT_MISSED_MAX ||
	       (count_missed(link) >= PEER_LINK_MISSED_MAX &&
		now_ms >= link->first_ms + PEER_LINK_MISSED_MAX * PEER_LINK_ASK_MS);
}

struct peer_flow peer_link_flow(const struct peer_link *link)
{
	return (struct peer_flow){
		(uint16_t)((link->asked - link->first) % (link->own_workers ?: 1u)), link->worker
	};
}

static void judge(struct peer_link *link, uint16_t worker_count, uint64_t now_ms)
{
	if (is_answered(link)) {
		link->worker = (uint16_t)((link->worker + 1u) % worker_count);
		link->first = link->asked + 1;
		__atomic_store_n(&link->is_silent, false, __ATOMIC_RELAXED);
	} else if (has_missed_too_many(link, now_ms)) {
		peer_flow_report(&link->flow_test, peer_link_flow(link));
		__atomic_store_n(&link->is_silent, true, __ATOMIC_RELAXED);
	}
}

/* Returns the time between two PINGs. With 'is_urgent', all ports of the peer are tested within
 * PEER_LINK_URGENT_ASK_MS, as long as they answer.
 */
static uint32_t interval_ms(const struct peer_link *link, uint16_t worker_count, bool is_urgent)
{
	if (!is_urgent)
		return PEER_LINK_ASK_MS;
	return PEER_LINK_URGENT_ASK_MS / (is_answered(link) ? worker_count : 1u);
}

bool peer_link_ask(struct peer_link *link, uint16_t worker_count, bool is_urgent, uint64_t now_ms)
{
	if (link->asked != 0 &&
	    now_ms < link->asked_ms + interval_ms(link, worker_count, is_urgent))
		return false;
	if (link->asked == 0)
		link->first = 1;
	else
		judge(link, worker_count, now_ms);
	if (++link->asked == link->first)
		link->first_ms = now_ms;
	link->asked_ms = now_ms;
	return true;
}

void peer_link_answered(struct peer_link *link, uint32_t number)
{
	if ((int32_t)(number - __atomic_load_n(&link->answered, __ATOMIC_RELAXED)) > 0)
		__atomic_store_n(&link->answered, number, __ATOMIC_RELAXED);
}

bool peer_link_is_silent(const struct peer_link *link)
{
	return __atomic_load_n(&link->is_silent, __ATOMIC_RELAXED);
}

enum peer_reach peer_link_reach(const struct peer_link *link)
{
	if (peer_link_is_silent(link) && !is_answered(link))
		return PEER_SILENT;
	return count_missed(link) <= PEER_LINK_URGENT_MISSED_MAX / 2 ? PEER_ANSWERS : PEER_UNSURE;
}

/* ---- the work on the link ---- */

static struct peer_work *work_of(struct peer_link *link, struct peer_flow flow)
{
	return flow.from < link->own_workers && flow.to < WORKER_COUNT_MAX ? &link->work[flow.from]
									   : NULL;
}

static bool is_stalled(const struct peer_wait *wait, uint64_t now_ms)
{
	return wait->count >= PEER_STALL_FORWARDS &&
	       (uint32_t)now_ms - wait->since_ms >= PEER_STALL_MS;
}

void peer_link_note_stall(struct peer_link *link, struct peer_flow flow)
{
	struct peer_work *work = work_of(link, flow);

	if (work)
		__atomic_store_n(&work->counts.stalls, work->counts.stalls + 1, __ATOMIC_RELAXED);
}

void peer_link_note_forward(struct peer_link *link, struct peer_flow flow, uint64_t now_ms)
{
	struct peer_work *work = work_of(link, flow);
	struct peer_wait *wait;

	if (!work)
		return;
	__atomic_store_n(&work->counts.forwarded, work->counts.forwarded + 1, __ATOMIC_RELAXED);
	wait = &work->waits[flow.to];
	if (wait->count++ == 0) {
		wait->since_ms = (uint32_t)now_ms;
	} else if (is_stalled(wait, now_ms)) {
		peer_link_note_stall(link, flow);
		peer_flow_report(&link->flow_test, flow);
	}
}

void peer_link_note_reply(struct peer_link *link, struct peer_flow flow, uint64_t now_ms)
{
	struct peer_work *work = work_of(link, flow);

	if (!work)
		return;
	__atomic_store_n(&work->counts.answered, work->counts.answered + 1, __ATOMIC_RELAXED);
	if (is_stalled(&work->waits[flow.to], now_ms))
		peer_link_note_stall(link, flow);
	work->waits[flow.to].count = 0;
}

struct peer_counts peer_link_take_counts(struct peer_link *link)
{
	const struct peer_counts before = link->taken;
	struct peer_counts sums = { 0 };

	for (uint32_t i = 0; i < link->own_workers; i++) {
		const struct peer_counts *counts = &link->work[i].counts;

		sums.forwarded += __atomic_load_n(&counts->forwarded, __ATOMIC_RELAXED);
		sums.answered += __atomic_load_n(&counts->answered, __ATOMIC_RELAXED);
		sums.stalls += __atomic_load_n(&counts->stalls, __ATOMIC_RELAXED);
	}
	link->taken = sums;
	return (struct peer_counts){ sums.forwarded - before.forwarded,
				     sums.answered - before.answered, sums.stalls - before.stalls };
}
