/* SPDX-License-Identifier: BSD-3-Clause */
/* Weighs the failures of each second against its requests, for this node and for each link. */
#include "controlplane/health/outcomes.h"

#include <sys/param.h>

#include "controlplane/health/sickness.h"
#include "dataplane/core/core_counters.h"

/* One such event outweighs so many requests. */
#define COST_FAILED 100
#define COST_REPEATED 10
#define COST_PUT_OFF 1
/* A smaller excess can be chance when requests are few. */
#define EXCESS_MIN 150

#define LAST_SECONDS(count) ((1u << (count)) - 1)
#define WINDOW_S 15
#define BAD_S 6
#define GOOD_S 5

#define DROPPED(reason) (COUNT_DROP_FIRST + DROP_##reason - 1)

/* Clients' mistakes cost nothing. A full memory or table of sessions is a problem from its first
 * refusal on, so it needs no row.
 */
static const uint8_t costs[CORE_COUNTER_COUNT] = {
	[COUNT_TCP_TIMEOUTS] = COST_FAILED,          [COUNT_STATUS_UNAVAILABLE] = COST_FAILED,
	[COUNT_STATUS_TOO_FEW_COPIES] = COST_FAILED, [COUNT_REQUESTS_REPEATED] = COST_REPEATED,
	[COUNT_WRITES_SHED] = COST_REPEATED,         [DROPPED(REPLAY_IN_PROGRESS)] = COST_REPEATED,
	[DROPPED(FORWARD_NO_PEER)] = COST_REPEATED,  [COUNT_REQUESTS_PUT_OFF] = COST_PUT_OFF,
};

static void add_second(struct outcome_history *history, int64_t requests, int64_t cost,
		       bool has_stalled)
{
	const int64_t excess = history->excess + cost - requests;
	const bool is_bad = has_stalled || (cost > requests && excess >= EXCESS_MIN);

	history->excess = (int16_t)MAX(0, MIN(excess, EXCESS_MIN));
	history->bad_seconds = (uint16_t)(history->bad_seconds << 1 | is_bad);
	if (!(history->bad_seconds & LAST_SECONDS(GOOD_S))) {
		history->bad_seconds = 0;
		history->is_failing = false;
	} else if (__builtin_popcount(history->bad_seconds & LAST_SECONDS(WINDOW_S)) >= BAD_S) {
		history->is_failing = true;
	}
}

static void look_at_self(struct outcome_watch *watch, const struct dataplane *dataplane)
{
	uint64_t operations = 0, cost = 0;
	struct core_counters sums;

	dataplane_counters(dataplane, &sums);
	for (uint32_t i = 0; i < CORE_COUNTER_COUNT; i++)
		cost += costs[i] * sums.values[i];
	for (uint32_t i = COUNT_STATUS_OK; i <= COUNT_STATUS_TOO_LARGE; i++)
		operations += sums.values[i];
	operations += sums.values[COUNT_FORWARD_REPLIES];
	add_second(&watch->histories[0], (int64_t)(operations - watch->operations),
		   (int64_t)(cost - watch->cost), false);
	watch->operations = operations;
	watch->cost = cost;
}

/* A request that is under way counts as lost now, and its answer makes up for that next time. */
static void look_at_link(struct outcome_history *history, struct peer_link *link)
{
	const struct peer_counts counts =
		link ? peer_link_take_counts(link) : (struct peer_counts){ 0 };

	add_second(history, counts.forwarded,
		   COST_REPEATED * ((int64_t)counts.forwarded - counts.answered),
		   counts.stalls > 0);
}

void outcome_watch_look(struct outcome_watch *watch, const struct cluster *cluster,
			const struct dataplane *dataplane, struct node_health *health)
{
	const struct membership *members = cluster_members(cluster);

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		struct outcome_history *history = &watch->histories[i];
		const bool was_failing = history->is_failing;

		if (i == 0)
			look_at_self(watch, dataplane);
		else
			look_at_link(history, sickness_link_to(cluster, dataplane, member));
		if (!member)
			continue;
		if (history->is_failing)
			node_ids_add(&health->failing, member->node.id);
		if (history->is_failing && !was_failing)
			log_warning(cluster_log(cluster), "cluster",
				    "many requests fail or wait: see godwitctl cluster check",
				    "node=%s", member->node.name);
		else if (was_failing && !history->is_failing)
			log_info(cluster_log(cluster), "cluster", "requests no longer fail or wait",
				 "node=%s", member->node.name);
	}
}
