/* SPDX-License-Identifier: BSD-3-Clause */
/* The fence on real members. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/legacy/gossip_votes.h"

#include <string.h>

/* Members asked at once. */
#define FENCE_ASK_MAX 64u
/* Between two lines that say the same about waiting. */
#define WAITING_LOG_MS 30000u

static void follow(struct cluster *cluster, enum fence_step step);

static bool has_bit(const uint64_t *words, uint32_t index)
{
	return words[index / 64] >> (index % 64) & 1;
}

static void set_bit(uint64_t *words, uint32_t index)
{
	words[index / 64] |= UINT64_C(1) << (index % 64);
}

/* Everybody is asked for all that it knows. The dead too: whoever says that they are may be late or wrong, and they may be
 * the only ones who know what they own.
 */
static void ask_more(struct cluster *cluster)
{
	const struct cluster_exchange_purpose purpose = { CLUSTER_EXCHANGE_FENCE,
							  cluster->legacy.fence.round };
	struct cluster_fencing *fencing = &cluster->legacy.fencing;

	for (; fencing->next < membership_index_end(cluster_members(cluster)) &&
	       cluster->legacy.fence.outstanding < FENCE_ASK_MAX;
	     fencing->next++) {
		const struct member *member =
			membership_at(cluster_members(cluster), fencing->next);

		if (cluster_is_counted(member) && cluster_exchange(cluster, &member->node.control,
								   GOSSIP_SCOPE_ALL, purpose) == 0)
			fence_asked(&cluster->legacy.fence);
	}
}

/* Of the members as they are seen now. */
static struct fence_told count_told(const struct cluster *cluster)
{
	const struct cluster_fencing *fencing = &cluster->legacy.fencing;
	struct fence_told told = { 0 };

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!cluster_is_counted(member))
			continue;
		told.others++;
		if (has_bit(fencing->told, i))
			told.told++;
		else if (member_state(member) == MEMBER_ALIVE)
			told.owing++;
		told.whole += has_bit(fencing->whole, i);
	}
	if (cluster_backups_wanted(cluster) > 0)
		told.stopped = membership_stopped_count(cluster_members(cluster));
	return told;
}

/* A dead member that did not answer in this round; NULL = there is none. */
static const struct member *find_silent_dead(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (cluster_is_counted(member) && member_state(member) == MEMBER_DEAD &&
		    !has_bit(cluster->legacy.fencing.told, i))
			return member;
	}
	return NULL;
}

static void log_waiting(struct cluster *cluster)
{
	const struct member *dead = find_silent_dead(cluster);
	struct cluster_fencing *fencing = &cluster->legacy.fencing;
	uint32_t waits_for = cluster->legacy.fence.waits_for;
	bool is_repeated = waits_for == fencing->waits_for_logged;

	if (waits_for == 0 || (is_repeated && cluster_now(cluster) < fencing->log_at_ms))
		return;
	fencing->waits_for_logged = waits_for;
	fencing->log_at_ms = cluster_now(cluster) + WAITING_LOG_MS;
	/* not at first: a member that is starting may have the only copy of its items */
	if (dead && is_repeated)
		log_warning(
			cluster->options.log, "cluster",
			"waits for the state of more members before it serves its partitions: "
			"start dead members again, or, if this one is off for good, give up the "
			"items that only it has with the command",
			"more=%u members=%u node=%s "
			"command=\"godwitctl cluster remove %s --is-off\"",
			waits_for, cluster_count_members(cluster), dead->node.name,
			dead->node.name);
	else
		log_warning(cluster->options.log, "cluster",
			    "waits for the state of more members before it serves its partitions: "
			    "start them again if they do not run",
			    "more=%u members=%u", waits_for, cluster_count_members(cluster));
}

/* Asks on, or ends the round. */
static void proceed(struct cluster *cluster)
{
	struct fence_told told;
	enum fence_step step;

	ask_more(cluster);
	if (cluster->legacy.fence.outstanding > 0)
		return;
	told = count_told(cluster);
	step = fence_conclude(&cluster->legacy.fence, cluster_now(cluster), &told);
	if (step != FENCE_DO_OPEN && told.owing == 0)
		log_waiting(cluster);
	follow(cluster, step);
}

static void begin_round(struct cluster *cluster)
{
	struct cluster_fencing *fencing = &cluster->legacy.fencing;

	fencing->next = 1;
	memset(fencing->told, 0, sizeof(fencing->told));
	memset(fencing->whole, 0, sizeof(fencing->whole));
	proceed(cluster);
}

static void note_teller(struct cluster *cluster)
{
	struct cluster_fencing *fencing = &cluster->legacy.fencing;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member->node.id != fencing->teller)
			continue;
		set_bit(fencing->told, i);
		if (fencing->is_teller_whole)
			set_bit(fencing->whole, i);
	}
}

static void fence_round_answered(struct cluster *cluster, uint32_t round, bool is_ok)
{
	if (!fence_answered(&cluster->legacy.fence, round))
		return;
	if (is_ok && cluster->legacy.fencing.teller != 0)
		note_teller(cluster);
	proceed(cluster);
}

void legacy_exchanged(struct cluster *cluster, const struct cluster_exchange_purpose *purpose,
		      bool is_ok)
{
	if (purpose->kind == CLUSTER_EXCHANGE_FENCE && !cluster->legacy.has_seen_table)
		fence_round_answered(cluster, purpose->round, is_ok);
	if (purpose->kind == CLUSTER_EXCHANGE_SPREAD && !cluster_uses_table(cluster))
		legacy_spread_answered(cluster, purpose->round, is_ok);
}

static void set_lease(struct cluster *cluster)
{
	const struct fence *fence = &cluster->legacy.fence;

	cluster_set_lease(
		cluster, fence_is_open(fence),
		fence_serves_until_ms(fence, membership_majority_seen_ms(cluster_members(cluster),
									 cluster_now(cluster))));
}

void legacy_open_fence(struct cluster *cluster)
{
	fence_open(&cluster->legacy.fence);
	set_lease(cluster);
}

static void follow(struct cluster *cluster, enum fence_step step)
{
	switch (step) {
	case FENCE_NOTHING:
		break;
	case FENCE_DO_ASK:
		begin_round(cluster);
		break;
	case FENCE_DO_CLOSE:
		gossip_ask_for_votes(cluster->gossip);
		cluster->legacy.fencing.majority_ms =
			membership_majority_seen_ms(cluster_members(cluster), cluster_now(cluster));
		break;
	case FENCE_DO_OPEN:
		cluster->legacy.fencing.waits_for_logged = 0;
		legacy_judge_absence(cluster);
		break;
	}
	set_lease(cluster);
}

void legacy_tick(struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	uint64_t now_ms = cluster_now(cluster);

	if (cluster->legacy.has_seen_table)
		cluster_set_lease(cluster, now_ms < cluster->legacy.last_lease_ms,
				  cluster->legacy.last_lease_ms);
	else
		follow(cluster, fence_tick(&cluster->legacy.fence, now_ms,
					   membership_majority_seen_ms(members, now_ms),
					   membership_sees_majority(members, now_ms)));
	legacy_note_passed(cluster);
	legacy_tick_switch(cluster);
}
