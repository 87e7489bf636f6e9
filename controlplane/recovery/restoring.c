/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges the partitions of this node's snapshot by the table's owners and epochs, and takes or
 * forgets them.
 */
#include "controlplane/recovery/restoring.h"

#include <errno.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/table/cluster_table.h"
#include "storage/base/version.h"

/* ---- starting ---- */

void recovery_expect_snapshot(struct cluster *cluster)
{
	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++)
		recovery_at(cluster, p)->source = RECOVERY_LOADED_AT_START;
	recovery_recall_saved_table(cluster);
}

void recovery_note_loaded(struct cluster *cluster, uint32_t partition, uint32_t epoch_last)
{
	recovery_of(cluster)->offers.loaded_epochs[partition] = epoch_last;
}

void recovery_hold_new_partitions(struct cluster *cluster)
{
	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		if (recovery_at(cluster, p)->source == RECOVERY_NO_SNAPSHOT)
			cluster_set_held(cluster, p, true);
	}
}

void recovery_begin_offering(struct cluster *cluster)
{
	struct recovery *recovery = recovery_of(cluster);
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;

	/* A founder keeps the items of its file. Any other node's file counts only in the cluster that it names. */
	if (!snapshot || snapshot->cluster_id != gossip_cluster_id(cluster_gossip(cluster))) {
		if (cluster_intent(cluster)->is_founder)
			recovery->offers.saved = (struct recovery_saved_table){ 0 };
		else
			memset(&recovery->offers, 0, sizeof(recovery->offers));
	}
	if (cluster_config_of(cluster)->has_snapshots)
		gossip_offer(cluster_change_gossip(cluster), recovery->offers.best);
}

/* ---- choosing the file ---- */

/* Lets the replica manager use or drop its old copy. Like a file, that is used only by the owner.
 */
static void settle_old_copy(struct cluster *cluster, uint32_t partition)
{
	const struct recovery_offers *offers = &recovery_of(cluster)->offers;

	if (offers->old_versions[partition] <= offers->ranks[partition])
		recovery_at(cluster, partition)->old_copy = RECOVERY_OLD_COPY_IS_IN_THE_WAY;
	else if (cluster_is_mine(cluster, partition))
		recovery_at(cluster, partition)->old_copy = RECOVERY_OLD_COPY_IS_LAST;
	else
		recovery_pass(cluster, partition, recovery_epoch_seen(cluster, partition),
			      cluster_self_id(cluster));
}

bool recovery_pass_to_snapshot(struct cluster *cluster, uint32_t partition)
{
	struct recovery_partition *state = recovery_at(cluster, partition);
	uint32_t epoch = cluster_table_epoch(cluster_owners(cluster), partition);

	/* A cache has only the partitions that it has loaded as their owner. */
	if (cluster_config_is_cache(cluster_config_of(cluster)) &&
	    !cluster_is_mine(cluster, partition))
		return false;
	if (recovery_pass_to_newer(cluster, partition))
		return true;
	if (recovery_of(cluster)->offers.old_versions[partition] != 0) {
		settle_old_copy(cluster, partition);
		return true;
	}
	if (state->source == RECOVERY_NO_SNAPSHOT) {
		if (!recovery_offers_items(cluster, partition) ||
		    version_epoch(recovery_of(cluster)->offers.ranks[partition]) > epoch)
			return false;
		state->source = RECOVERY_TO_BE_LOADED;
	}
	if (!cluster_is_mine(cluster, partition) || state->claimed_epoch == epoch)
		state->is_forced = true;
	if (cluster_is_mine(cluster, partition))
		return true;
	return recovery_pass(cluster, partition, recovery_epoch_seen(cluster, partition),
			     cluster_self_id(cluster)) == 0;
}

bool recovery_wants_snapshot(const struct cluster *cluster, uint32_t partition)
{
	return recovery_at(cluster, partition)->source == RECOVERY_TO_BE_LOADED;
}

bool recovery_force_snapshot(struct cluster *cluster, uint32_t partition)
{
	if (recovery_at(cluster, partition)->source == RECOVERY_NO_SNAPSHOT ||
	    !cluster_is_mine(cluster, partition))
		return false;
	recovery_at(cluster, partition)->is_forced = true;
	/* The load may have failed already, and its end clears 'is_forced'. 'claimed_epoch' then forces the next load.
	 * recovery_give_up_owner() is not used, because it also forgets the members' offers.
	 */
	if (recovery_wants_snapshot(cluster, partition))
		recovery_at(cluster, partition)->claimed_epoch =
			cluster_table_epoch(cluster_owners(cluster), partition);
	return true;
}

bool recovery_is_forced(const struct cluster *cluster, uint32_t partition)
{
	return recovery_at(cluster, partition)->is_forced;
}

/* ---- judging the items ---- */

/* Whether a living member is moving the partition, or an absent one may have newer items of it. */
static bool may_get_newer_items(const struct cluster *cluster, uint32_t partition)
{
	struct partition_set moving;

	resize_collect_moving(cluster_members(cluster), &moving);
	return partition_set_has(&moving, partition) ||
	       recovery_find_possible_holder(cluster, partition);
}

/* Whether this node knows enough to judge its snapshot. It needs a lease and a majority, and no
 * earlier process of it may still be serving.
 */
static bool may_judge(const struct cluster *cluster)
{
	return cluster_has_lease(cluster) && !cluster_intent(cluster)->is_excluded &&
	       cluster_sees_majority(cluster) &&
	       !cluster_has_overlap(cluster, cluster_self_id(cluster));
}

enum recovery_snapshot_fate recovery_judge_snapshot(const struct cluster *cluster,
						    uint32_t partition, uint32_t epoch,
						    uint32_t epoch_last)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	bool is_of_start = !recovery_wants_snapshot(cluster, partition);

	if (!gossip_is_joined(cluster_gossip(cluster)))
		return RECOVERY_SNAPSHOT_WAITS;
	if (is_of_start && cluster_intent(cluster)->is_founder)
		return cluster_is_mine(cluster, partition) ? RECOVERY_SNAPSHOT_IS_GOOD
							   : RECOVERY_SNAPSHOT_IS_OLD;
	if (is_of_start && cluster_config_of(cluster)->snapshot->cluster_id !=
				   gossip_cluster_id(cluster_gossip(cluster)))
		return RECOVERY_SNAPSHOT_IS_FOREIGN;
	if (!may_judge(cluster) || recovery_stage(cluster, partition) == RECOVERY_PASSING)
		return RECOVERY_SNAPSHOT_WAITS;
	if (!recovery_is_lost_here(cluster, partition) ||
	    cluster_table_epoch(owners, partition) < epoch)
		return RECOVERY_SNAPSHOT_IS_OLD;
	if (may_get_newer_items(cluster, partition) && !recovery_at(cluster, partition)->is_forced)
		return RECOVERY_SNAPSHOT_WAITS;
	if (!recovery_is_cleared(cluster, partition))
		return RECOVERY_SNAPSHOT_WAITS;
	if (!cluster_config_is_cache(cluster_config_of(cluster)))
		return cluster_table_epoch(owners, partition) > epoch_last
			       ? RECOVERY_SNAPSHOT_IS_LAST
			       : RECOVERY_SNAPSHOT_IS_GOOD;
	return cluster_table_epoch(owners, partition) > epoch_last ||
			       recovery_may_miss_failover(cluster)
		       ? RECOVERY_SNAPSHOT_IS_OLD
		       : RECOVERY_SNAPSHOT_IS_GOOD;
}

static bool has_rumor(const struct gossip_state *state, const struct membership_rumor *rumor)
{
	for (uint32_t i = 0; i < state->rumor_count; i++) {
		if (state->rumors[i].id == rumor->id && state->rumors[i].kind == rumor->kind &&
		    state->rumors[i].generation == rumor->generation)
			return true;
	}
	return false;
}

/* Whether the member has ended without a last save after 'state' was saved. */
static bool has_crashed_since(const struct gossip_state *state, const struct member *member)
{
	struct node then;
	bool is_known = cluster_find_record(state, member->node.id, &then);
	bool is_same_instance = is_known && then.generation == member->node.generation;

	if (is_known && !is_same_instance && (member->node.health.troubles & NODE_TROUBLE_CRASHED))
		return true;
	if (!member_is_unreached(member) && !member_is_removed(member))
		return false;
	return is_known && !(is_same_instance && then.state == NODE_LEFT) &&
	       !has_rumor(state, &member->rumor);
}

bool recovery_may_miss_failover(const struct cluster *cluster)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;
	struct gossip_state state;
	bool has_crashed = false;

	if (recovery_of(cluster)->offers.saved.position.era.number != 0 ||
	    cluster_backups_wanted(cluster) == 0 ||
	    snapshot->cluster_id != gossip_cluster_id(cluster_gossip(cluster)) ||
	    snapshot->cluster_id == 0)
		return false;
	if (gossip_state_decode(&state, snapshot->state, snapshot->state_size) != 0)
		return true;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		has_crashed |= member && has_crashed_since(&state, member);
	}
	gossip_state_release(&state);
	return has_crashed;
}

/* ---- taking or forgetting the items ---- */

uint32_t recovery_snapshot_epoch(const struct cluster *cluster, uint32_t partition,
				 uint32_t epoch_last)
{
	uint32_t epoch = recovery_epoch_seen(cluster, partition);

	return (epoch > epoch_last ? epoch : epoch_last) + 1;
}

static void end_restoring(struct cluster *cluster, uint32_t partition)
{
	recovery_at(cluster, partition)->source = RECOVERY_NO_SNAPSHOT;
	recovery_at(cluster, partition)->is_forced = false;
	recovery_of(cluster)->offers.loaded_epochs[partition] = 0;
}

int recovery_take_snapshot(struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	int result;

	recovery_at(cluster, partition)->is_unserved = true;
	result = cluster_is_mine(cluster, partition) ? recovery_take(cluster, partition, epoch - 1)
						     : -ESTALE;
	if (result != 0)
		return result;
	end_restoring(cluster, partition);
	cluster_settle(cluster);
	return 0;
}

bool recovery_is_taking(const struct cluster *cluster, uint32_t partition)
{
	return cluster_is_mine(cluster, partition) &&
	       recovery_stage(cluster, partition) == RECOVERY_TAKING;
}

bool recovery_has_served_snapshot(const struct cluster *cluster, uint32_t partition)
{
	return !recovery_at(cluster, partition)->is_unserved;
}

/* A node that has just created its cluster has lost nothing, so it holds the empty partition at
 * once. Any other owner has to recover the partition: see recovery_tick_take_back().
 */
void recovery_forget_snapshot(struct cluster *cluster, uint32_t partition)
{
	bool is_of_start = !recovery_wants_snapshot(cluster, partition);

	end_restoring(cluster, partition);
	if (is_of_start && cluster_intent(cluster)->is_founder &&
	    recovery_is_lost_here(cluster, partition))
		recovery_hold(cluster, partition, true);
	cluster_settle(cluster);
}
