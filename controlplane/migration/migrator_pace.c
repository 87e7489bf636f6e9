/* SPDX-License-Identifier: BSD-3-Clause */
/* When a node's migrations have their turn, and how much they copy then: requests have the right of way. */
#include "controlplane/join/contract.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/migrator_state.h"

#include <rte_common.h>

/* Between two looks for a worker's answer while migration.cpu is used up, at most: there is little else to do than to send new writes. */
#define WAIT_CLOSED_US_MAX 5000u

/* Its items are lost unless they are handed over in time. */
static bool is_stopping(const struct migrator *migrator, uint64_t node)
{
	const struct gossip *gossip = cluster_gossip(migrator->options.cluster);
	const struct member *member = membership_find(gossip_membership(gossip), node);

	return member && node_is_stopping(&member->node);
}

bool migrator_is_held_back(const struct migrator *migrator, uint64_t source)
{
	return copy_budget_is_limited(&migrator->budget) && !is_stopping(migrator, source);
}

/* Whether the job whose source is that node may copy now. */
static bool has_budget(struct migrator *migrator, uint64_t source)
{
	return copy_budget_is_open(&migrator->budget, migrator_now(migrator)) ||
	       is_stopping(migrator, source);
}

static uint64_t source_of(const struct migrator *migrator, const struct full_sync *sync)
{
	return sync->is_source ? migrator->self : sync->name.peer;
}

/* Whether requests are served, and no node that stops waits for a copy. */
static bool has_time(const struct migrator *migrator)
{
	for (const struct full_sync *sync = migrator->syncs.first; sync; sync = sync->next) {
		if (is_stopping(migrator, source_of(migrator, sync)))
			return false;
	}
	return copy_budget_is_serving(&migrator->budget);
}

/* Nothing is scanned while requests wait for a hand-over. A node that stops has no time for that. */
static bool are_scans_paused(const struct migrator *migrator)
{
	return manager_is_handing_over(migrator->manager) && has_time(migrator);
}

/* Of the jobs that need leave for each batch, one gets it in a run, and each of them in turn. */
static const struct full_sync *choose_scan(struct migrator *migrator, bool is_paused)
{
	const struct full_sync *chosen = NULL;

	for (const struct full_sync *sync = migrator->syncs.first; sync; sync = sync->next) {
		if (full_sync_wants_turn(sync) && !(is_paused && sync->is_source) &&
		    (!chosen || sync->scanned_at <= chosen->scanned_at))
			chosen = sync;
	}
	return chosen && (is_stopping(migrator, source_of(migrator, chosen)) ||
			  copy_budget_take_batch(&migrator->budget, migrator_now(migrator)))
		       ? chosen
		       : NULL;
}

static void run_syncs(struct migrator *migrator)
{
	const bool is_paused = are_scans_paused(migrator), gives_way = has_time(migrator);
	const struct full_sync *chosen = choose_scan(migrator, is_paused);

	for (struct full_sync *sync = migrator->syncs.first; sync; sync = sync->next) {
		const uint64_t source = source_of(migrator, sync);
		const struct sync_turn turn = {
			.is_metered = (is_paused && sync->is_source) ||
				      migrator_is_held_back(migrator, source),
			.may_copy = full_sync_wants_turn(sync) ? sync == chosen
							       : has_budget(migrator, source),
			.is_pressing = is_stopping(migrator, source),
			.gives_way = gives_way,
		};

		full_sync_poll(sync, turn);
		/* one that was passed over has its turn next */
		if (chosen && full_sync_wants_turn(sync))
			sync->pace = MIGRATION_HURRIES;
	}
	full_syncs_reap(&migrator->syncs);
}

/* All that the movers and the control thread do while partitions are copied counts: they do little else, and cannot tell the kernel's part in sending and
 * receiving from the rest.
 */
static void charge(struct migrator *migrator)
{
	const struct migrator_host *host = &migrator->options.host;
	struct copy_load load;

	if (!host->load)
		return;
	host->load(host->context, &load);
	if (!migrator_is_idle(migrator))
		copy_budget_charge(&migrator->budget, &load, migrator_now(migrator));
	else
		copy_budget_rest(&migrator->budget, &load, migrator_now(migrator));
}

/* Returns the bytes a second that the operator's limits leave to so many jobs, or 0 for no limit. */
static uint64_t rate_of_jobs(const struct migrator *migrator, uint32_t job_count)
{
	const uint64_t sum = migrator->options.migration.bytes_per_s * job_count;
	const uint64_t total = migrator->options.migration.total_bytes_per_s;

	return sum == 0 || (total != 0 && total < sum) ? total : sum;
}

/* A target that catches up gets only a few of the items that are scanned for it. */
static bool has_slow_target(const struct migrator *migrator)
{
	for (const struct full_sync *sync = migrator->syncs.first; sync; sync = sync->next) {
		if (sync->seen.is_target_limited ||
		    (sync->is_source && sync->way == SYNC_BY_CATCH_UP))
			return true;
	}
	return false;
}

/* Only copies that nothing holds back tell how fast this node could hand over. */
static void measure_speed(struct migrator *migrator)
{
	const struct handover_load sent = { .bytes = migrator->syncs.counters.bytes_sent,
					    .items = migrator->syncs.counters.items_sent };

	handover_speed_look(&migrator->speed, &sent, migrator_now(migrator),
			    rate_of_jobs(migrator, 1) == 0 && !has_slow_target(migrator) &&
				    !copy_budget_is_serving(&migrator->budget));
}

struct handover_load migrator_held(const struct migrator *migrator)
{
	const struct migrator_options *options = &migrator->options;
	struct handover_load held = { 0 };

	for (uint32_t p = 0; p < cluster_owners(options->cluster)->partition_count; p++) {
		struct partition_stats stats;

		if (cluster_own_entry(options->cluster, p)->epoch == 0)
			continue;
		partition_stats(dataplane_partition(options->dataplane, p), &stats);
		held.bytes += stats.item_bytes;
		held.items += stats.items + stats.parts;
		held.partitions++;
	}
	return held;
}

uint64_t migrator_handover_ms(const struct migrator *migrator, enum handover_guess guess)
{
	const struct migrator_options *options = &migrator->options;
	const struct handover_load held = migrator_held(migrator);

	if (held.items == 0)
		return 0;
	return handover_time_ms(
		&migrator->speed, &held,
		rate_of_jobs(migrator, RTE_MIN(held.partitions, options->target_max)), guess);
}

static void run_manager(struct migrator *migrator)
{
	if (migrator->syncs.has_news)
		manager_hurry(migrator->manager);
	migrator->syncs.has_news = false;
	if (manager_run(migrator->manager))
		migrator_follow_manager(migrator);
}

/* The replica manager comes first: requests may wait for it, and a batch takes long. */
void migrator_run(struct migrator *migrator)
{
	charge(migrator);
	run_manager(migrator);
	run_syncs(migrator);
	if (migrator->syncs.has_news)
		run_manager(migrator);
	sync_trials_run(&migrator->trials);
	measure_speed(migrator);
	cluster_note_batches(migrator->options.cluster, migrator->syncs.counters.batches_acked);
}

/* Until the budget allows something, but not so long that much is left to do when a partition is handed over. */
static uint64_t worker_wait_us(const struct migrator *migrator)
{
	uint64_t closed_us =
		copy_budget_closed_ms(&migrator->budget, migrator_now(migrator)) * 1000;

	if (closed_us > WAIT_CLOSED_US_MAX)
		return WAIT_CLOSED_US_MAX;
	return closed_us > COMMAND_WAIT_US ? closed_us : COMMAND_WAIT_US;
}

static uint64_t pace_us(const struct migrator *migrator, enum migration_pace pace, uint64_t source)
{
	switch (pace) {
	case MIGRATION_HURRIES:
		return 0;
	case MIGRATION_WAITS:
		return is_stopping(migrator, source) ? COMMAND_WAIT_US : worker_wait_us(migrator);
	default:
		return UINT64_MAX;
	}
}

uint64_t migrator_wait_us(const struct migrator *migrator)
{
	uint64_t wait_us = manager_wait_us(migrator->manager);

	for (const struct full_sync *sync = migrator->syncs.first; sync; sync = sync->next)
		wait_us =
			RTE_MIN(wait_us, pace_us(migrator, sync->pace, source_of(migrator, sync)));
	return RTE_MIN(wait_us, (uint64_t)MIGRATOR_TICK_MS * 1000);
}
