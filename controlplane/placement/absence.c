/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the members with how they were when the wait began. */
#include "controlplane/placement/absence.h"

#include <sys/param.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/goals.h"
#include "controlplane/placement/placement_state.h"
#include "storage/base/prng.h"

#define AUTO_MS 300000u

/* Returns the member at 'index' if it keeps data, or will do so when it is back. */
static const struct member *find_holder_at(const struct cluster *cluster, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(cluster), index);

	return member && member->node.weight > 0 && member_may_serve_again(member) ? member : NULL;
}

/* By default, no partition of a store is left with a single copy, if there is room for a second. A
 * repair without that room would fill the other members, and still leave single copies.
 */
static uint32_t find_allowed_ms(const struct node_settings *settings, uint32_t copies_left,
				bool lacks_room)
{
	if (copies_left < MAX(settings->copies_min, 1))
		return 0;
	if (settings->away_ms != NODE_AWAY_AUTO)
		return settings->away_ms;
	return settings->is_cache || copies_left >= 2 || lacks_room ? AUTO_MS : 0;
}

static uint32_t find_away_ms(const struct cluster *cluster, bool lacks_room)
{
	const uint32_t copies_left = cluster_backups_wanted(cluster);
	uint32_t ms = UINT32_MAX, count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = find_holder_at(cluster, i);

		if (!member)
			continue;
		ms = MIN(ms,
			 find_allowed_ms(&member->node.health.settings, copies_left, lacks_room));
		count++;
	}
	return count > copies_left ? ms : 0;
}

uint32_t placement_away_ms(const struct cluster *cluster)
{
	return find_away_ms(cluster, false);
}

static bool is_stopped(const struct member *member)
{
	return member && member->node.state != NODE_ACTIVE && member->node.is_returning &&
	       !member_is_removed(member);
}

/* A suspicion does not count, because a probe of its earlier process often causes one. */
static bool is_back(const struct cluster *cluster, const struct member *member)
{
	return member_may_get_copy(cluster, member) && !node_is_unfit(&member->node);
}

/* Returns a digest of what must stay the same while 'id' is awaited, or 0 if there is trouble. */
static uint64_t stamp_others(const struct cluster *cluster, uint64_t id)
{
	uint64_t stamp = prng_digest(placement_plan(cluster)->requests, placement_away_ms(cluster));

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = find_holder_at(cluster, i);

		if (!member || member->node.id == id)
			continue;
		if (!member_may_get_copy(cluster, member) || member_is_troubled(member) ||
		    !member_is_active(cluster, member))
			return 0;
		stamp += prng_digest(member->node.id, member->node.generation);
	}
	return stamp | 1;
}

/* Returns why the wait has to end, or NULL if it goes on. */
static const char *find_end(const struct cluster *cluster, const struct member *member)
{
	const struct placement_absence *absence = &placement_of(cluster)->absence;

	if (cluster_now(cluster) >= absence->until_ms)
		return "cluster.away_ms is over";
	if (!is_stopped(member) && !is_back(cluster, member))
		return "it was removed, leaves, or has failed";
	if (stamp_others(cluster, absence->awaited) != absence->others)
		return "another member has changed, or a rebalance was asked for";
	return NULL;
}

static void follow_wait(struct cluster *cluster, struct placement_absence *absence)
{
	const struct member *member = membership_find(cluster_members(cluster), absence->awaited);
	const char *end = find_end(cluster, member);
	char name[NODE_NAME_SIZE];

	if (is_back(cluster, member))
		absence->until_ms =
			MIN(absence->until_ms, cluster_now(cluster) + PLACEMENT_ARRIVAL_MS);
	else if (end)
		log_info(cluster_log(cluster), "copies", "waits no longer for a stopped member",
			 "node=%s reason=\"%s\"",
			 membership_name(cluster_members(cluster), absence->awaited, name), end);
	if (end)
		absence->awaited = 0;
}

static void begin_wait(struct cluster *cluster, const struct member *member)
{
	struct placement_absence *absence = &placement_of(cluster)->absence;
	const uint64_t others = stamp_others(cluster, member->node.id);
	const uint32_t ms =
		find_away_ms(cluster, member->node.health.traits & NODE_TRAIT_COPIES_DO_NOT_FIT);

	if (ms == 0 || others == 0)
		return;
	absence->awaited = member->node.id;
	absence->others = others;
	absence->until_ms = cluster_now(cluster) + ms;
	log_info(cluster_log(cluster), "copies",
		 "a member stops, and is awaited before its copies are replaced",
		 "node=%s seconds=%u", member->node.name, ms / 1000);
}

void placement_watch_absence(struct cluster *cluster)
{
	struct placement_absence *absence = &placement_of(cluster)->absence;
	const struct member *stopped = NULL;

	if (absence->awaited != 0)
		follow_wait(cluster, absence);
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		if (is_stopped(find_holder_at(cluster, i)))
			stopped = find_holder_at(cluster, i);
	}
	if (stopped && absence->may_begin)
		begin_wait(cluster, stopped);
	absence->may_begin = !stopped;
}

uint64_t placement_awaited(const struct cluster *cluster)
{
	return placement_of(cluster)->absence.awaited;
}

uint64_t placement_wait_left_ms(const struct cluster *cluster)
{
	const uint64_t until_ms = placement_of(cluster)->absence.until_ms;

	return until_ms - MIN(until_ms, cluster_now(cluster));
}
