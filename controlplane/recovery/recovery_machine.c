/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes the recovery state of partitions, and proposes the command that takes or passes one. */
#include "controlplane/recovery/recovery_machine.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/membership/partition_map.h"
#include "controlplane/recovery/losses.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/util/state_machine.h"

#define TO(stage) STATE_MACHINE_TO(RECOVERY_##stage)

static const struct state_machine_kind stage_kind = {
	.name = "recovery",
	.state_count = RECOVERY_STAGE_COUNT,
	.state_names = { "idle", "awaits_expiry", "awaits_offers", "cleared", "taking", "passing" },
	.allowed = {
		[RECOVERY_IDLE] = TO(AWAITS_EXPIRY) | TO(TAKING),
		[RECOVERY_AWAITS_EXPIRY] = TO(IDLE) | TO(AWAITS_OFFERS) | TO(TAKING),
		[RECOVERY_AWAITS_OFFERS] = TO(IDLE) | TO(CLEARED) | TO(TAKING),
		[RECOVERY_CLEARED] = TO(IDLE) | TO(TAKING) | TO(PASSING),
		[RECOVERY_TAKING] = TO(IDLE),
		[RECOVERY_PASSING] = TO(IDLE),
	},
};

struct recovery *recovery_create(void)
{
	struct recovery *recovery = calloc(1, sizeof(*recovery));

	for (uint32_t p = 0; recovery && p < PARTITION_COUNT_MAX; p++)
		state_machine_init(&recovery->partitions[p].machine, &stage_kind, RECOVERY_IDLE);
	return recovery;
}

/* ---- the state ---- */

enum recovery_stage recovery_stage(const struct cluster *cluster, uint32_t partition)
{
	return (enum recovery_stage)recovery_at(cluster, partition)->machine.state;
}

bool recovery_is_under_way(const struct cluster *cluster)
{
	return recovery_of(cluster)->open_count > 0;
}

void recovery_move(struct cluster *cluster, uint32_t partition, enum recovery_stage stage)
{
	struct recovery_partition *state = recovery_at(cluster, partition);

	if (recovery_stage(cluster, partition) == RECOVERY_IDLE) {
		state->epoch = cluster_entry(cluster, partition)->epoch;
		state->change = cluster_entry(cluster, partition)->change;
		state->begun_ms = cluster_now(cluster);
		recovery_of(cluster)->open_count++;
	}
	recovery_of(cluster)->open_count -= stage == RECOVERY_IDLE;
	state->old_copy = RECOVERY_OLD_COPY_WAITS;
	state_machine_move(&state->machine, stage, state);
	log_debug(cluster_log(cluster), "cluster", "recovery",
		  "node=%s partition=%u stage=%s epoch=%u", cluster_self(cluster)->name, partition,
		  state_machine_state_name(&state->machine), state->epoch);
}

bool recovery_has_same_entry(const struct cluster *cluster, uint32_t partition)
{
	const struct recovery_partition *state = recovery_at(cluster, partition);
	const struct partition_entry *entry = cluster_entry(cluster, partition);

	assert(recovery_stage(cluster, partition) != RECOVERY_IDLE);
	return entry->epoch == state->epoch && entry->change == state->change;
}

bool recovery_is_unowned(const struct cluster *cluster, uint32_t partition)
{
	const struct node_instance self = cluster_instance(cluster);

	return recovery_has_same_entry(cluster, partition) &&
	       cluster_table_is_vacant(cluster_table_of(cluster), partition, &self);
}

bool recovery_is_cleared(const struct cluster *cluster, uint32_t partition)
{
	if (!cluster_config_of(cluster)->has_bus)
		return true;
	return recovery_stage(cluster, partition) == RECOVERY_CLEARED &&
	       recovery_is_unowned(cluster, partition);
}

bool recovery_is_asking_for(const struct cluster *cluster, uint32_t partition)
{
	return recovery_stage(cluster, partition) >= RECOVERY_TAKING;
}

bool recovery_is_lost_here(const struct cluster *cluster, uint32_t partition)
{
	return !partition_set_has(cluster_held(cluster), partition) &&
	       cluster_is_mine(cluster, partition) &&
	       recovery_stage(cluster, partition) != RECOVERY_TAKING;
}

bool recovery_lacks_items(const struct cluster *cluster, uint32_t partition)
{
	return recovery_is_lost_here(cluster, partition) &&
	       !cluster_is_taking_over(cluster, partition);
}

void recovery_hold(struct cluster *cluster, uint32_t partition, bool is_held)
{
	struct recovery_partition *state = recovery_at(cluster, partition);

	state->is_loss_accepted = false;
	cluster_set_held(cluster, partition, is_held);
	if (!is_held)
		return;
	state->is_unserved = false;
	if (recovery_stage(cluster, partition) != RECOVERY_IDLE)
		recovery_move(cluster, partition, RECOVERY_IDLE);
}

/* ---- asking the table ---- */

bool recovery_is_after_claim(const struct cluster *cluster, uint32_t partition)
{
	const struct recovery_partition *state = recovery_at(cluster, partition);

	return state->is_forced ||
	       state->claimed_epoch == cluster_table_epoch(cluster_owners(cluster), partition);
}

/* In a cluster with backups, a recovery skips one epoch, while a failover takes the very next one.
 * A table that was made from snapshots may lack the last failover, and no two owners may serve in
 * one epoch. For example, the files say that a owns a partition in epoch 5, but b took it over in
 * epoch 6 and never saved. The node that recovers the partition gets epoch 7.
 *
 * After a claim, a store also skips RECOVERY_CLAIM_EPOCHS.
 */
uint32_t recovery_epoch_seen(const struct cluster *cluster, uint32_t partition)
{
	const bool skips = recovery_stage(cluster, partition) == RECOVERY_CLEARED &&
			   cluster_backups_wanted(cluster) > 0;
	const uint32_t epoch = cluster_table_epoch(cluster_owners(cluster), partition) + skips;

	if (skips && !cluster_is_cache(cluster) && recovery_is_after_claim(cluster, partition))
		return epoch + RECOVERY_CLAIM_EPOCHS;
	return epoch;
}

/* Enters PASSING, or TAKING if 'receiver' is 0. recovery_follow_command() then proposes the
 * command.
 */
static int ask_table(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		     uint64_t receiver)
{
	struct recovery_partition *state = recovery_at(cluster, partition);

	if (cluster_entry(cluster, partition)->epoch > epoch_seen ||
	    recovery_is_asking_for(cluster, partition))
		return -ESTALE;
	if (epoch_seen >= PARTITION_EPOCH_MAX)
		return -EOVERFLOW;
	assert(recovery_is_cleared(cluster, partition) || cluster_intent(cluster)->is_founder);
	state->next_epoch = epoch_seen + 1;
	state->receiver = receiver;
	recovery_move(cluster, partition, receiver != 0 ? RECOVERY_PASSING : RECOVERY_TAKING);
	cluster_hurry_table(cluster);
	return 0;
}

static int take_alone(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen)
{
	if (epoch_seen >= PARTITION_EPOCH_MAX)
		return -EOVERFLOW;
	cluster_set_local_epoch(cluster, partition, epoch_seen + 1);
	recovery_hold(cluster, partition, true);
	return 0;
}

void recovery_renew_alone(struct cluster *cluster, uint32_t partition)
{
	take_alone(cluster, partition, cluster_table_epoch(cluster_owners(cluster), partition));
	cluster_publish(cluster);
}

int recovery_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen)
{
	return cluster_config_of(cluster)->has_bus ? ask_table(cluster, partition, epoch_seen, 0)
						   : take_alone(cluster, partition, epoch_seen);
}

int recovery_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		  uint64_t receiver)
{
	assert(receiver != 0);
	return ask_table(cluster, partition, epoch_seen, receiver);
}

static void propose_owner(struct cluster *cluster, uint32_t partition)
{
	const struct recovery_partition *state = recovery_at(cluster, partition);
	struct table_command command = {
		.verb = TABLE_TAKE_VACANT,
		.partition = partition,
		.epoch = state->epoch,
		.change = state->change,
		.next = { .epoch = state->next_epoch, .owner = cluster_instance(cluster) },
	};

	if (recovery_stage(cluster, partition) == RECOVERY_PASSING) {
		command.verb = TABLE_PASS_VACANT;
		command.instance = cluster_instance(cluster);
		command.next.owner = (struct node_instance){ .id = state->receiver };
	}
	cluster_propose(cluster, &command);
}

void recovery_follow_command(struct cluster *cluster, uint32_t partition, bool repeats)
{
	const struct recovery_partition *state = recovery_at(cluster, partition);
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const bool is_passing = recovery_stage(cluster, partition) == RECOVERY_PASSING;
	const struct node_instance self = cluster_instance(cluster);

	assert(recovery_is_asking_for(cluster, partition));
	if (recovery_is_unowned(cluster, partition)) {
		if (repeats)
			propose_owner(cluster, partition);
		return;
	}
	recovery_move(cluster, partition, RECOVERY_IDLE);
	if (!is_passing && entry->epoch == state->next_epoch &&
	    node_instance_equals(&entry->owner, &self))
		recovery_hold(cluster, partition, true);
	/* This node forgot the receiver's offer when it began to pass. If the pass has failed, it must hear that offer again. */
	if (is_passing && entry->owner.id != state->receiver)
		gossip_free_offers(cluster_change_gossip(cluster));
}
