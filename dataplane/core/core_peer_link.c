/* SPDX-License-Identifier: BSD-3-Clause */
/* Schedules the PINGs to a node, and marks it as silent when too many get no answer. */
#include "dataplane/core/core_peer_link.h"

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

static void judge(struct peer_link *link, uint16_t worker_count, uint64_t now_ms)
{
	if (is_answered(link)) {
		link->worker = (uint16_t)((link->worker + 1u) % worker_count);
		link->first = link->asked + 1;
		__atomic_store_n(&link->is_silent, false, __ATOMIC_RELAXED);
	} else if (has_missed_too_many(link, now_ms)) {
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
