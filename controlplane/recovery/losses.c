/* SPDX-License-Identifier: BSD-3-Clause */
/* Tracks lost items until the operator accepts the loss. Items are lost when a node stops without
 * handing them over, which it says in its good-bye, or when a partition is taken without its newest
 * items.
 */
#include "controlplane/recovery/losses.h"

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/node_record.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/table/cluster_table.h"

void recovery_find_loss(const struct cluster *cluster, struct partition_loss *loss)
{
	*loss = recovery_of(cluster)->loss;
	if (cluster_uses_table(cluster))
		partition_loss_merge(loss, &cluster_table_of(cluster)->loss);
}

/* Merges the table's losses into this node's, and notes the time if that brings a new acceptance.
 */
static void merge_table_losses(struct cluster *cluster)
{
	struct recovery *recovery = recovery_of(cluster);
	struct partition_loss loss;

	recovery_find_loss(cluster, &loss);
	if (loss.accepted_ms != recovery->loss.accepted_ms)
		recovery->loss_accepted_at_ms = cluster_now(cluster);
	recovery->loss = loss;
}

/* Returns a timestamp just after every known loss and acceptance. It uses no clock, because the
 * members' clocks may differ.
 */
static uint64_t next_ms(const struct partition_loss *loss)
{
	return (loss->last_ms > loss->accepted_ms ? loss->last_ms : loss->accepted_ms) + 1;
}

/* ---- noting a loss ---- */

void recovery_note_loss(struct cluster *cluster, uint32_t partition, enum loss_cause cause,
			uint64_t saved_ms)
{
	struct recovery *recovery = recovery_of(cluster);
	uint64_t now_ms = world_unix_ms(cluster_world(cluster));
	struct partition_loss loss = { .first_ms = now_ms,
				       .saved_ms = saved_ms,
				       .node = cluster_self_id(cluster),
				       .causes = cause };

	merge_table_losses(cluster);
	/* The loss must be later than next_ms(), even if this node's clock is behind. Suppose that
	 * the last known loss has the time 100. An acceptance at another node then gets 101, and
	 * clears all losses up to 101. That operator has not seen the new loss, so it needs at
	 * least 102.
	 */
	loss.last_ms = now_ms > next_ms(&recovery->loss) ? now_ms : next_ms(&recovery->loss) + 1;
	partition_set_add(&loss.partitions, partition);
	partition_loss_merge(&recovery->loss, &loss);
	if (cluster_uses_table(cluster)) {
		cluster_withhold(cluster, partition);
		cluster_hurry_table(cluster);
	}
}

bool recovery_note_maybe_stale(struct cluster *cluster, uint32_t partition, enum loss_cause cause)
{
	if (cluster_is_cache(cluster))
		return true;
	recovery_note_loss(cluster, partition, cause, 0);
	return false;
}

void recovery_note_loss_of_era(struct cluster *cluster, const struct cluster_table *table)
{
	const struct raft *raft = cluster_raft(cluster);

	if (!table->is_settling || raft->role != RAFT_LEADER || cluster_is_cache(cluster) ||
	    raft_term_compare(recovery_of(cluster)->noted_era, raft->saved.base.era) == 0)
		return;
	recovery_of(cluster)->noted_era = raft->saved.base.era;
	for (uint32_t p = 0; p < table->partition_count; p++)
		recovery_note_loss(cluster, p, LOSS_FORGOTTEN_VOTE, 0);
}

void recovery_recall_losses(struct cluster *cluster)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;
	struct gossip_state state;
	struct node node;

	if (!snapshot || snapshot->cluster_id != gossip_cluster_id(cluster_gossip(cluster)) ||
	    gossip_state_decode(&state, snapshot->latest, snapshot->latest_size) != 0)
		return;
	for (uint32_t i = 0; i < state.record_count; i++) {
		if (node_record_decode(&node, state.records[i].bytes, state.records[i].size) == 0)
			partition_loss_merge(&recovery_of(cluster)->loss, &node.health.lost);
	}
	gossip_state_release(&state);
}

/* ---- spreading and showing losses ---- */

void recovery_follow_losses(struct cluster *cluster, bool repeats)
{
	const struct table_command command = { .verb = TABLE_MERGE_LOSS,
					       .loss = recovery_of(cluster)->loss };

	if (repeats)
		cluster_propose(cluster, &command);
	if (!cluster_table_allows(cluster_table_of(cluster), &command))
		cluster_end_withholding(cluster);
}

bool recovery_has_skipped_epochs(const struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	return cluster_table_epoch(cluster_owners(cluster), partition) >
	       epoch + RECOVERY_CLAIM_EPOCHS;
}

/* With one copy a claim skips no epochs, so any later owner may have claimed the partition. */
static bool may_have_been_claimed(const struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return table->copies <= 1 || recovery_of(cluster)->offers.saved.copies <= 1 ||
	       recovery_has_skipped_epochs(cluster, partition, epoch);
}

/* If the operator has accepted only losses that the file knows, the acceptance has the time
 * 'known_ms'. A later time means that newer losses were accepted, whose partitions are forgotten.
 */
bool recovery_may_have_lost_since(const struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	const uint64_t known_ms = next_ms(&recovery_of(cluster)->offers.saved.loss);
	struct partition_loss loss;

	recovery_find_loss(cluster, &loss);
	return (loss.last_ms > known_ms && partition_set_has(&loss.partitions, partition)) ||
	       loss.accepted_ms > known_ms || may_have_been_claimed(cluster, partition, epoch);
}

void recovery_publish_losses(struct cluster *cluster)
{
	struct node_health health;

	merge_table_losses(cluster);
	if (recovery_of(cluster)->loss.last_ms <= cluster_self(cluster)->health.lost.last_ms)
		return;
	health = cluster_self(cluster)->health;
	health.lost = recovery_of(cluster)->loss;
	recovery_announce_health(cluster, &health);
}

/* Whether to report that the member lost items at its last stop.
 *
 * If the stop was cut short, the count is only a guess, because other members may have received all
 * items. A guess is reported only if the cluster has no backups and some partition was in fact
 * taken empty.
 */
static bool has_lost_by_stop(const struct cluster *cluster, const struct member *member)
{
	if (!member || member_is_removed(member) || member->items_lost == 0 ||
	    member->loss_ms < recovery_of(cluster)->loss_accepted_at_ms)
		return false;
	if (member->is_loss_guessed)
		return cluster_backups_wanted(cluster) == 0 &&
		       recovery_of(cluster)->loss.causes & LOSS_EMPTY;
	return !member->node.health.settings.is_cache ||
	       cluster_now(cluster) - member->loss_ms < CLUSTER_LOSS_MS;
}

void recovery_collect_losses(struct cluster *cluster, struct node_health *health)
{
	merge_table_losses(cluster);
	health->lost = recovery_of(cluster)->loss;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)) &&
			     health->loss_count < NODE_LOSS_MAX;
	     i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (has_lost_by_stop(cluster, member))
			health->losses[health->loss_count++] =
				(struct node_loss){ member->node.id, member->items_lost };
	}
}

/* ---- accepting losses ---- */

void recovery_accept_losses(struct cluster *cluster)
{
	struct recovery *recovery = recovery_of(cluster);
	struct node_health health = cluster_self(cluster)->health;

	merge_table_losses(cluster);
	recovery->loss = (struct partition_loss){ .accepted_ms = next_ms(&recovery->loss) };
	recovery->loss_accepted_at_ms = cluster_now(cluster);
	log_info(cluster_log(cluster), "cluster", "the operator has accepted the losses");
	cluster_hurry_table(cluster);
	health.loss_count = 0;
	health.lost = recovery->loss;
	recovery_announce_health(cluster, &health);
}

bool recovery_is_acceptance_in_table(const struct cluster *cluster)
{
	return cluster_table_of(cluster)->loss.accepted_ms >=
	       recovery_of(cluster)->loss.accepted_ms;
}
