/* SPDX-License-Identifier: BSD-3-Clause */
/* Weighs the failures of each second against its requests, for this node and for each link. */
#include "controlplane/health/outcomes.h"

#include <sys/param.h>

#include "controlplane/health/sickness.h"
#include "dataplane/core/core_counters.h"

/* One such event outweighs so many requests. */
#define COST_FAILED 100
#define COST_REPEATED 10
/* A request that is put off returns every 2 ms. So many attempts outweigh one request, so that a
 * second of waiting costs as much as a failure.
 */
#define PUT_OFF_ATTEMPTS 5
/* A smaller excess can be chance when requests are few. */
#define EXCESS_MIN 150

#define LAST_SECONDS(count) ((UINT64_C(1) << (count)) - 1)
#define WINDOW_S 15
#define BAD_S 6
#define GOOD_S 5
#define RECURRING_WINDOW_S 60
#define RECURRING_BAD_S 20
#define RECURRING_GOOD_S 10
/* A path counts as free of loss after so many passed trials in a row. */
#define CLEAN_TRIALS 8

#define DROPPED(reason) (COUNT_DROP_FIRST + DROP_##reason - 1)

/* Clients' mistakes cost nothing. Neither does a second copy of a write, because its sender may
 * just be impatient. A full memory or table of sessions is a problem from its first refusal on, so
 * it needs no row.
 */
static const uint8_t costs[CORE_COUNTER_COUNT] = {
	[COUNT_TCP_TIMEOUTS] = COST_FAILED,          [COUNT_STATUS_UNAVAILABLE] = COST_FAILED,
	[COUNT_STATUS_TOO_FEW_COPIES] = COST_FAILED, [COUNT_PACKET_BUFFERS_FULL] = COST_REPEATED,
	[COUNT_WRITES_SHED] = COST_REPEATED,         [DROPPED(MAILBOX_FULL)] = COST_REPEATED,
	[DROPPED(TX_FULL)] = COST_REPEATED,          [DROPPED(FORWARD_NO_PEER)] = COST_REPEATED,
	[DROPPED(REPLAY_EVICTED)] = COST_REPEATED,
};

static int count_bad(uint64_t seconds, uint32_t window_s)
{
	return __builtin_popcountll(seconds & LAST_SECONDS(window_s));
}

static void add_second(struct outcome_history *history, int64_t requests, int64_t cost,
		       bool is_blocked)
{
	const int64_t excess = history->excess + cost - requests;
	const bool is_bad = is_blocked || (cost > requests && excess >= EXCESS_MIN);

	history->excess = (int16_t)MAX(0, MIN(excess, EXCESS_MIN));
	history->bad_seconds = history->bad_seconds << 1 | is_bad;
	history->burst = (uint16_t)(history->burst << 1 | is_bad);
	if (count_bad(history->burst, GOOD_S) == 0)
		history->burst = 0;
	if (!history->is_failing) {
		history->recurs =
			count_bad(history->bad_seconds, RECURRING_WINDOW_S) >= RECURRING_BAD_S;
		history->is_failing =
			history->recurs || count_bad(history->burst, WINDOW_S) >= BAD_S;
	} else if (count_bad(history->bad_seconds, history->recurs ? RECURRING_GOOD_S : GOOD_S) ==
		   0) {
		history->bad_seconds = 0;
		history->is_failing = false;
	}
}

void outcome_watch_judge_self(struct outcome_watch *watch, const struct core_counters *sums,
			      uint64_t port_missed, uint64_t refused_clients)
{
	/* Other RETRYs do not count: a write may wait for a key that a client's script reserves. */
	const uint64_t attempts =
		sums->values[COUNT_REQUESTS_PUT_OFF] + sums->values[COUNT_WRITES_AWAITING_MEMORY];
	uint64_t operations = 0, cost = COST_REPEATED * port_missed;

	for (uint32_t i = 0; i < CORE_COUNTER_COUNT; i++)
		cost += costs[i] * sums->values[i];
	cost += attempts / PUT_OFF_ATTEMPTS;
	for (uint32_t i = COUNT_STATUS_OK; i <= COUNT_STATUS_TOO_LARGE; i++)
		operations += sums->values[i];
	operations += sums->values[COUNT_FORWARD_REPLIES];
	add_second(&watch->histories[0], (int64_t)(operations - watch->operations),
		   (int64_t)(cost - watch->cost), refused_clients > watch->refused_clients);
	watch->operations = operations;
	watch->cost = cost;
	watch->refused_clients = refused_clients;
}

static bool loses_trials(const struct peer_path *path)
{
	return path->is_lossy || path->unanswered_count > 0 ||
	       MIN(path->streaks[PEER_SHAPE_TINY], path->streaks[PEER_SHAPE_FULL]) < CLEAN_TRIALS;
}

/* A request that is under way counts as lost now, and its answer makes up for that next time. On a
 * path without loss, missing answers are those to early copies of writes, or to requests that a
 * node has dropped and counted itself. Frequent trials tell these cases apart.
 */
static void look_at_link(struct outcome_history *history, struct peer_link *link)
{
	const struct peer_counts counts =
		link ? peer_link_take_counts(link) : (struct peer_counts){ 0 };
	const int64_t missing = (int64_t)counts.forwarded - counts.answered;
	const int64_t cost = COST_REPEATED * missing;

	if (link && missing >= PEER_STALL_FORWARDS && cost > counts.forwarded)
		peer_path_doubt(&link->path);
	add_second(history, counts.forwarded, link && loses_trials(&link->path) ? cost : 0,
		   counts.stalls > 0);
}

void outcome_watch_look(struct outcome_watch *watch, const struct cluster *cluster,
			const struct dataplane *dataplane, uint64_t port_missed,
			uint64_t refused_clients, struct node_health *health)
{
	const struct membership *members = cluster_members(cluster);
	struct core_counters sums;

	dataplane_counters(dataplane, &sums);
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		struct outcome_history *history = &watch->histories[i];
		const bool was_failing = history->is_failing;

		if (i == 0)
			outcome_watch_judge_self(watch, &sums, port_missed, refused_clients);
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
