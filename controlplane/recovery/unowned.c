/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition is unowned if its owner has restarted without it, or if the operator has given its dead owner up. */
#include "controlplane/recovery/unowned.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/recovery/losses.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/recovery/restoring.h"
#include "controlplane/table/cluster_table.h"

void recovery_end_orders_against(struct cluster *cluster, uint64_t id)
{
	const struct cluster_table *owners = cluster_owners(cluster);

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (cluster_table_owner(owners, p) == id)
			recovery_of(cluster)->forced[p] = 0;
	}
}

/* The operator's order holds as long as the partition has the same owner, and that one does not come back. */
static bool is_forced(const struct cluster *cluster, uint32_t partition)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	const struct member *owner;

	if (recovery_of(cluster)->forced[partition] != cluster_table_epoch(owners, partition))
		return false;
	owner = membership_find(cluster_members(cluster), cluster_table_owner(owners, partition));
	return recovery_is_lost_here(cluster, partition) || !owner ||
	       member_state(owner) > MEMBER_DEAD ||
	       (cluster_is_out(cluster, owner) &&
		owner->since_ms <= recovery_of(cluster)->forced_ms);
}

void recovery_give_up_owner(struct cluster *cluster, uint32_t partition)
{
	if (recovery_of(cluster)->forced_ms != cluster_now(cluster)) {
		/* Members may have saved since they last told this node, so they are asked again. */
		if (!cluster_config_of(cluster)->self.health.settings.is_cache)
			gossip_free_offers(cluster_change_gossip(cluster));
		for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
			if (!is_forced(cluster, p))
				recovery_of(cluster)->forced[p] = 0;
		}
	}
	recovery_of(cluster)->forced[partition] =
		cluster_table_epoch(cluster_owners(cluster), partition);
	recovery_of(cluster)->forced_ms = cluster_now(cluster);
}

enum recovery_reason recovery_reason(const struct cluster *cluster, uint32_t partition)
{
	struct partition_set moving;

	if (!cluster_has_lease(cluster) || cluster_intent(cluster)->is_excluded ||
	    recovery_is_asking_for(cluster, partition))
		return RECOVERY_NO_REASON;
	if (is_forced(cluster, partition))
		return RECOVERY_AFTER_CLAIM;
	if (!recovery_is_lost_here(cluster, partition) ||
	    !recovery_needs_vote(cluster, partition) ||
	    cluster_has_overlap(cluster, cluster_self_id(cluster)))
		return RECOVERY_NO_REASON;
	if (partition_set_has(&recovery_of(cluster)->insisted, partition))
		return RECOVERY_AFTER_CLAIM;
	resize_collect_moving(cluster_members(cluster), &moving);
	return partition_set_has(&moving, partition) ||
			       recovery_find_possible_holder(cluster, partition)
		       ? RECOVERY_NO_REASON
		       : RECOVERY_AFTER_RESTART;
}

bool recovery_gather_offers(const struct cluster *cluster, uint32_t partition, uint64_t since_ms)
{
	const struct member *untold = recovery_find_untold(cluster);
	bool is_loss_unaccepted = !cluster_is_cache(cluster) && is_forced(cluster, partition) &&
				  !partition_set_has(&recovery_of(cluster)->forgiven, partition);

	if (untold && (is_loss_unaccepted || cluster_now(cluster) < since_ms + RECOVERY_OFFERS_MS))
		return false;
	if (untold)
		log_warning(cluster_log(cluster), "copies",
			    "a member does not tell whether its snapshot has a partition that was "
			    "lost: "
			    "check that TCP reaches that member's cluster.listen",
			    "partition=%u node=%s", partition, untold->node.name);
	return true;
}

void recovery_fill_vacancy(struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	const struct cluster_table *owners = cluster_owners(cluster);

	recovery_of(cluster)->won[partition] = epoch;
	recovery_of(cluster)->takes[partition].epoch = cluster_entry(cluster, partition)->epoch;
	recovery_of(cluster)->takes[partition].change = cluster_entry(cluster, partition)->change;
	if (recovery_of(cluster)->forced[partition] == cluster_table_epoch(owners, partition))
		recovery_take_empty(cluster, partition);
}

int recovery_take_empty(struct cluster *cluster, uint32_t partition)
{
	const struct member *owner = membership_find(
		cluster_members(cluster), cluster_table_owner(cluster_owners(cluster), partition));
	bool is_missed = !partition_set_has(&recovery_of(cluster)->forgiven, partition) &&
			 (!owner || !owner->node.health.settings.is_cache);
	int result;

	if (recovery_pass_to_snapshot(cluster, partition))
		return 0;
	result = recovery_take(cluster, partition, recovery_epoch_seen(cluster, partition));
	if (result != 0)
		return result;
	if (is_missed)
		recovery_note_loss(cluster, partition, LOSS_EMPTY, 0);
	partition_set_remove(&recovery_of(cluster)->forgiven, partition);
	return 0;
}

uint32_t recovery_claims_pending(const struct cluster *cluster)
{
	uint32_t count = partition_set_count(&recovery_of(cluster)->taken) +
			 partition_set_count(&recovery_of(cluster)->passing);

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++)
		count += recovery_of(cluster)->forced[p] != 0 &&
			 recovery_reason(cluster, p) == RECOVERY_AFTER_CLAIM;
	return count;
}

/* Whether a dead member may bring the partition; said once of each. */
static bool is_awaited(struct cluster *cluster, uint32_t partition)
{
	const struct member *holder = recovery_find_possible_holder(cluster, partition);

	if (!holder) {
		partition_set_remove(&recovery_of(cluster)->awaited, partition);
		return false;
	}
	if (cluster_is_changing_places(cluster, partition))
		return true;
	if (!partition_set_has(&recovery_of(cluster)->awaited, partition))
		log_warning(cluster_log(cluster), "cluster",
			    "this node lost the data of a partition when it ended, but a dead "
			    "member may still have it: start that member again, or give the data "
			    "up with godwitctl partition claim",
			    "partition=%u node=%s", partition, holder->node.name);
	partition_set_add(&recovery_of(cluster)->awaited, partition);
	return true;
}

/* Takes back, empty, what this node owned when it died: the data went with its memory, and only the
 * owner may raise the epoch.
 */
static void take_back(struct cluster *cluster)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	struct partition_set moving;
	uint32_t count = 0;

	resize_collect_moving(cluster_members(cluster), &moving);
	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (recovery_is_lost_here(cluster, p) &&
		    !partition_set_has(&recovery_of(cluster)->restoring, p) &&
		    !partition_set_has(&moving, p) && !is_awaited(cluster, p) &&
		    !recovery_needs_vote(cluster, p) && recovery_take_empty(cluster, p) == 0)
			count += partition_set_has(&recovery_of(cluster)->taken, p);
	}
	if (count > 0)
		log_warning(cluster_log(cluster), "cluster",
			    cluster_config_of(cluster)->has_snapshots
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
		if (cluster_table_owner(owners, p) == cluster_self_id(cluster) &&
		    !partition_set_has(cluster_held(cluster), p) &&
		    recovery_is_lost_here(cluster, p)) {
			take_back(cluster);
			return;
		}
	}
}
