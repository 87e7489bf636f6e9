/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition is unowned if its owner has restarted without it, or if the operator has given its dead owner up. */
#include "controlplane/recovery/unowned.h"

#include <assert.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/recovery/losses.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/recovery/restoring.h"
#include "controlplane/table/cluster_table.h"

/* ---- reasons to recover a partition ---- */

void recovery_end_orders_against(struct cluster *cluster, uint64_t id)
{
	const struct cluster_table *owners = cluster_owners(cluster);

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (cluster_table_owner(owners, p) == id)
			recovery_at(cluster, p)->claimed_epoch = 0;
	}
}

/* Whether a claim of the partition is in force. A claim ends when the epoch changes or the owner
 * comes back. So an owner that returns and dies again needs a new claim.
 */
static bool is_claimed(const struct cluster *cluster, uint32_t partition)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	const struct member *owner;

	if (recovery_at(cluster, partition)->claimed_epoch !=
	    cluster_table_epoch(owners, partition))
		return false;
	owner = membership_find(cluster_members(cluster), cluster_table_owner(owners, partition));
	return recovery_is_lost_here(cluster, partition) || !member_is_counted(owner) ||
	       (cluster_is_out(cluster, owner) &&
		owner->since_ms <= recovery_of(cluster)->claimed_ms);
}

void recovery_give_up_owner(struct cluster *cluster, uint32_t partition)
{
	if (recovery_of(cluster)->claimed_ms != cluster_now(cluster)) {
		/* Members may have saved since they last told this node, so they are asked again. */
		if (!cluster_config_is_cache(cluster_config_of(cluster)))
			gossip_free_offers(cluster_change_gossip(cluster));
		for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
			if (!is_claimed(cluster, p))
				recovery_at(cluster, p)->claimed_epoch = 0;
		}
	}
	recovery_at(cluster, partition)->claimed_epoch =
		cluster_table_epoch(cluster_owners(cluster), partition);
	recovery_of(cluster)->claimed_ms = cluster_now(cluster);
}

enum recovery_reason recovery_reason(const struct cluster *cluster, uint32_t partition)
{
	struct partition_set moving;

	if (!cluster_has_lease(cluster) || cluster_intent(cluster)->is_excluded ||
	    recovery_is_asking_for(cluster, partition))
		return RECOVERY_NO_REASON;
	if (is_claimed(cluster, partition))
		return RECOVERY_AFTER_CLAIM;
	if (!recovery_is_lost_here(cluster, partition) || recovery_is_cleared(cluster, partition) ||
	    cluster_has_overlap(cluster, cluster_self_id(cluster)))
		return RECOVERY_NO_REASON;
	if (recovery_at(cluster, partition)->is_forced)
		return RECOVERY_AFTER_CLAIM;
	resize_collect_moving(cluster_members(cluster), &moving);
	return partition_set_has(&moving, partition) ||
			       recovery_find_possible_holder(cluster, partition)
		       ? RECOVERY_NO_REASON
		       : RECOVERY_AFTER_RESTART;
}

/* ---- taking a partition empty ---- */

int recovery_take_empty(struct cluster *cluster, uint32_t partition)
{
	const struct member *owner = membership_find(
		cluster_members(cluster), cluster_table_owner(cluster_owners(cluster), partition));
	bool is_missed = !recovery_at(cluster, partition)->is_loss_accepted &&
			 (!owner || !owner->node.health.settings.is_cache);
	int result;

	if (recovery_pass_to_snapshot(cluster, partition))
		return 0;
	result = recovery_take(cluster, partition, recovery_epoch_seen(cluster, partition));
	if (result != 0)
		return result;
	if (is_missed)
		recovery_note_loss(cluster, partition, LOSS_EMPTY, 0);
	recovery_at(cluster, partition)->is_loss_accepted = false;
	return 0;
}

/* Whether the partition waits for an absent member that may have its items. Each such wait is
 * logged at most once.
 */
static bool is_awaited(struct cluster *cluster, uint32_t partition)
{
	struct recovery_partition *state = recovery_at(cluster, partition);
	const struct member *holder = recovery_find_possible_holder(cluster, partition);

	if (!holder) {
		state->is_wait_logged = false;
		return false;
	}
	if (cluster_is_changing_places(cluster, partition))
		return true;
	if (!state->is_wait_logged)
		log_warning(cluster_log(cluster), "cluster",
			    "this node lost the data of a partition when it ended, but a dead "
			    "member may still have it: start that member again, or give the data "
			    "up with godwitctl partition claim",
			    "partition=%u node=%s", partition, holder->node.name);
	state->is_wait_logged = true;
	return true;
}

/* Takes back the partitions whose items ended with this node's earlier process, and logs how many
 * of them begin empty.
 */
static void take_back(struct cluster *cluster)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	struct partition_set moving;
	uint32_t count = 0;

	resize_collect_moving(cluster_members(cluster), &moving);
	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (recovery_is_lost_here(cluster, p) &&
		    recovery_at(cluster, p)->source == RECOVERY_NO_SNAPSHOT &&
		    !partition_set_has(&moving, p) && !is_awaited(cluster, p) &&
		    recovery_is_cleared(cluster, p) && recovery_take_empty(cluster, p) == 0)
			count += recovery_stage(cluster, p) == RECOVERY_TAKING;
	}
	if (count > 0)
		log_warning(cluster_log(cluster), "cluster",
			    cluster_config_of(cluster)->has_snapshots &&
					    !cluster_config_is_cache(cluster_config_of(cluster))
				    ? "serves partitions that it had before "
				      "it ended, but empty: its snapshot "
				      "is missing, or does not have them"
				    : "serves the partitions that it had "
				      "before it ended, but empty: their "
				      "data was in its memory only",
			    "partitions=%u", count);
}

void recovery_tick_take_back(struct cluster *cluster)
{
	const struct cluster_table *owners = cluster_owners(cluster);

	if (!cluster_has_lease(cluster) || cluster_intent(cluster)->is_excluded ||
	    !cluster_sees_majority(cluster) ||
	    cluster_has_overlap(cluster, cluster_self_id(cluster)))
		return;
	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (recovery_is_lost_here(cluster, p)) {
			take_back(cluster);
			return;
		}
	}
}

/* ---- the states up to CLEARED ---- */

/* Whether all living members have told their offers, or RECOVERY_OFFERS_MS have passed. A store
 * waits without a limit for the partition of a removed owner, because nobody has accepted its loss.
 * The operator can end that wait by a claim. A cache uses no offer, so it waits for none.
 */
static bool has_waited_for_offers(const struct cluster *cluster, uint32_t partition)
{
	const struct member *untold = cluster_config_is_cache(cluster_config_of(cluster))
					      ? nullptr
					      : recovery_find_untold(cluster);
	bool is_loss_unaccepted = is_claimed(cluster, partition) &&
				  !recovery_at(cluster, partition)->is_loss_accepted;

	if (untold &&
	    (is_loss_unaccepted ||
	     cluster_now(cluster) < recovery_at(cluster, partition)->begun_ms + RECOVERY_OFFERS_MS))
		return false;
	if (untold)
		log_warning(cluster_log(cluster), "copies",
			    "a member does not tell whether its snapshot has a partition that was "
			    "lost: "
			    "check that TCP reaches that member's cluster.listen",
			    "partition=%u node=%s", partition, untold->node.name);
	return true;
}

/* Whether the conditions under which the partition reached its present recovery state still hold.
 */
static bool may_go_on(const struct cluster *cluster, uint32_t partition)
{
	const enum recovery_stage stage = recovery_stage(cluster, partition);

	if (stage != RECOVERY_CLEARED && recovery_reason(cluster, partition) == RECOVERY_NO_REASON)
		return false;
	return stage == RECOVERY_AWAITS_EXPIRY ? recovery_has_same_entry(cluster, partition)
					       : recovery_is_unowned(cluster, partition);
}

/* Moves the partition on as far as CLEARED. A claimed one is taken then, or as soon as a load from the snapshot has failed. Any other is
 * left to snapshot/ or to take_back().
 */
static void follow_waits(struct cluster *cluster, uint32_t partition)
{
	if (!may_go_on(cluster, partition))
		recovery_move(cluster, partition, RECOVERY_IDLE);
	if (recovery_stage(cluster, partition) == RECOVERY_AWAITS_EXPIRY &&
	    recovery_is_unowned(cluster, partition))
		recovery_move(cluster, partition, RECOVERY_AWAITS_OFFERS);
	if (recovery_stage(cluster, partition) == RECOVERY_AWAITS_OFFERS &&
	    has_waited_for_offers(cluster, partition))
		recovery_move(cluster, partition, RECOVERY_CLEARED);
	if (recovery_stage(cluster, partition) == RECOVERY_CLEARED &&
	    is_claimed(cluster, partition) && cluster_has_lease(cluster))
		recovery_take_empty(cluster, partition);
}

void recovery_begin(struct cluster *cluster, uint32_t partition)
{
	assert(!partition_set_has(cluster_held(cluster), partition));
	if (!recovery_is_under_way(cluster))
		recovery_renew_offers(cluster);
	recovery_move(cluster, partition, RECOVERY_AWAITS_EXPIRY);
	follow_waits(cluster, partition);
}

void recovery_follow_table(struct cluster *cluster, bool repeats)
{
	for (uint32_t p = 0;
	     recovery_is_under_way(cluster) && p < cluster_config_of(cluster)->partition_count;
	     p++) {
		if (recovery_is_asking_for(cluster, p))
			recovery_follow_command(cluster, p, repeats);
		else if (recovery_stage(cluster, p) != RECOVERY_IDLE)
			follow_waits(cluster, p);
	}
}

uint32_t recovery_claims_pending(const struct cluster *cluster)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++)
		count += recovery_is_asking_for(cluster, p) ||
			 (recovery_at(cluster, p)->claimed_epoch != 0 &&
			  recovery_reason(cluster, p) == RECOVERY_AFTER_CLAIM);
	return count;
}
