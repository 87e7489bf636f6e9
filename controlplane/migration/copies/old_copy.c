/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which copies are kept after they were left out, and for how long. */
#include "controlplane/migration/copies/old_copy.h"

#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/recovery/contract.h"

/* The first batch of a full sync is overdue after this time. */
#define FIRST_BATCH_MS 1000u

/* Whether the other members that run have fewer copies of the partition than the cluster keeps. */
static bool lacks_successor(const struct keeper *keeper, uint32_t partition)
{
	const struct cluster *cluster = keeper->options.cluster;
	uint32_t count = 0;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_life *life =
			partition_entry_life(cluster_entry(cluster, partition), i);

		count += life->id != keeper->self.id &&
			 member_may_run(cluster, keeper_find(keeper, life));
	}
	return count <= keeper->backups_wanted;
}

static bool is_worth_keeping(const struct keeper *keeper, const struct replica *replica)
{
	const bool was_in_step = replica->entry.epoch != 0 || replica->held.is_verified;

	return was_in_step && !held_has_heir(&replica->held) &&
	       !cluster_is_cache(keeper->options.cluster) &&
	       lacks_successor(keeper, replica->partition);
}

static uint64_t find_version(const struct keeper *keeper, uint32_t partition)
{
	struct partition_stats stats;

	partition_stats(dataplane_partition(keeper->options.dataplane, partition), &stats);
	return stats.version_last;
}

void old_copy_retire(struct keeper *keeper, struct replica *replica)
{
	const bool keeps_items =
		is_worth_keeping(keeper, replica) && find_version(keeper, replica->partition) != 0;

	backup_drop(keeper, replica);
	replica->has_old_copy = keeps_items;
	if (keeps_items)
		replica->command.slot_max = 0;
}

/* owner_promote() notes the loss. If the claim fails, the copy is retired again. */
static void claim_with_old_copy(struct keeper *keeper, struct replica *replica)
{
	const struct partition_entry *entry =
		cluster_entry(keeper->options.cluster, replica->partition);

	held_begin(&replica->held, FORMER_DEPOSED);
	replica->held.first = *entry;
	replica->held.is_verified = true;
	backup_begin_claiming(keeper, replica);
	ownership_take(keeper, replica, entry);
}

bool old_copy_step(struct keeper *keeper, struct replica *replica)
{
	enum recovery_old_copy fate;

	if (replica->made_way_ms != 0 &&
	    (replica_is_mine(keeper, replica) || !lacks_successor(keeper, replica->partition)))
		replica->made_way_ms = 0;
	if (!replica->has_old_copy)
		return false;
	fate = recovery_judge_old_copy(keeper->options.cluster, replica->partition);
	if (fate == RECOVERY_OLD_COPY_IS_LAST)
		claim_with_old_copy(keeper, replica);
	else if (fate == RECOVERY_OLD_COPY_IS_IN_THE_WAY ||
		 !lacks_successor(keeper, replica->partition))
		backup_drop(keeper, replica);
	return !replica_is(replica, KEEPER_IDLE);
}

bool old_copy_went_in_vain(const struct keeper *keeper, uint64_t owner)
{
	const struct cluster *cluster = keeper->options.cluster;

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		const uint64_t since_ms = keeper->replica[p].made_way_ms;

		if (since_ms != 0 && keeper->now_ms >= since_ms + FIRST_BATCH_MS &&
		    !keeper->replica[p].has_old_copy &&
		    cluster_entry(cluster, p)->owner.id == owner)
			return true;
	}
	return false;
}

/* A backup behind a broken link hears no DISMISS, so it offers its copy before it retires it. */
void old_copy_offer(const struct keeper *keeper, const struct replica *replica)
{
	struct cluster *cluster = keeper->options.cluster;
	const uint32_t partition = replica->partition;
	const bool is_left_out = !replica_is(replica, KEEPER_IDLE) && !replica_is_owner(replica) &&
				 cluster_own_entry(cluster, partition)->epoch == 0 &&
				 is_worth_keeping(keeper, replica);

	/* The offer stands during a drop, so that no recovery uses the partition meanwhile. */
	if (!replica_is(replica, KEEPER_DROPPING))
		recovery_offer_old_copy(
			cluster, partition,
			replica->has_old_copy || is_left_out ? find_version(keeper, partition) : 0);
}
