/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions that no running node has: who may bring them, and how this node takes them without their data. */
#include "controlplane/recovery/recovery_machine.h"

#include <errno.h>
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/membership/partition_map.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/table/cluster_table.h"

/* ---- asking the table ---- */

static bool is_as_found(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const struct node_life self = cluster_life(cluster);

	return entry->epoch == recovery_of(cluster)->takes[partition].epoch &&
	       entry->change == recovery_of(cluster)->takes[partition].change &&
	       cluster_table_is_vacant(cluster_table_of(cluster), partition, &self);
}

bool recovery_is_asking_for(const struct cluster *cluster, uint32_t partition)
{
	return partition_set_has(&recovery_of(cluster)->taken, partition) ||
	       partition_set_has(&recovery_of(cluster)->passing, partition);
}

bool recovery_has_won(const struct cluster *cluster, uint32_t partition)
{
	uint32_t won = recovery_of(cluster)->won[partition];

	if (won <= cluster_table_epoch(cluster_owners(cluster), partition))
		return false;
	return is_as_found(cluster, partition) && !recovery_is_asking_for(cluster, partition);
}

bool recovery_was_passed(const struct cluster *cluster, uint32_t partition)
{
	return cluster_uses_table(cluster) && cluster_is_mine(cluster, partition) &&
	       cluster_entry(cluster, partition)->owner.generation == 0;
}

static int ask(struct cluster *cluster, struct partition_set *asked, uint32_t partition,
	       uint32_t epoch_seen, uint64_t receiver)
{
	const struct partition_entry *entry = cluster_entry(cluster, partition);

	if (entry->epoch > epoch_seen)
		return -ESTALE;
	if (epoch_seen >= PARTITION_EPOCH_MAX)
		return -EOVERFLOW;
	recovery_of(cluster)->takes[partition] =
		(struct recovery_take){ entry->epoch, entry->change, epoch_seen + 1, receiver };
	partition_set_add(asked, partition);
	cluster_hurry_table(cluster);
	return 0;
}

/* A node without a bus has no table and nobody to ask, so it writes its map itself. */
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
	return cluster_config_of(cluster)->has_bus
		       ? ask(cluster, &recovery_of(cluster)->taken, partition, epoch_seen, 0)
		       : take_alone(cluster, partition, epoch_seen);
}

int recovery_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		  uint64_t receiver)
{
	return ask(cluster, &recovery_of(cluster)->passing, partition, epoch_seen, receiver);
}

static void follow_take(struct cluster *cluster, uint32_t partition, bool repeats)
{
	const struct recovery_take *take = &recovery_of(cluster)->takes[partition];
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const struct node_life self = cluster_life(cluster);
	const struct table_command command = {
		.verb = take->receiver != 0 ? TABLE_PASS_VACANT : TABLE_TAKE_VACANT,
		.life = take->receiver != 0 ? self : (struct node_life){ 0 },
		.partition = partition,
		.epoch = take->epoch,
		.change = take->change,
		.next = { .epoch = take->next_epoch,
			  .owner = take->receiver != 0 ? (struct node_life){ take->receiver, 0 }
						       : self },
	};

	if (is_as_found(cluster, partition)) {
		if (repeats)
			cluster_propose(cluster, &command);
		return;
	}
	if (entry->epoch == take->next_epoch && node_life_equals(&entry->owner, &self))
		recovery_serve_taken(cluster, partition);
	else if (take->receiver != 0 && entry->owner.id != take->receiver)
		gossip_free_offers(cluster_change_gossip(
			cluster)); /* the receiver's offer is used up, so it has to be heard again */
	partition_set_remove(&recovery_of(cluster)->taken, partition);
	partition_set_remove(&recovery_of(cluster)->passing, partition);
	recovery_of(cluster)->won[partition] = 0;
}

void recovery_follow_takes(struct cluster *cluster, bool repeats)
{
	if (partition_set_is_empty(&recovery_of(cluster)->taken) &&
	    partition_set_is_empty(&recovery_of(cluster)->passing))
		return;
	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		if (recovery_is_asking_for(cluster, p))
			follow_take(cluster, p, repeats);
	}
}

/* ---- partitions of an earlier life ---- */

void recovery_serve_taken(struct cluster *cluster, uint32_t partition)
{
	if (!partition_set_has(&recovery_of(cluster)->taken, partition))
		return;
	partition_set_remove(&recovery_of(cluster)->taken, partition);
	if (cluster_is_mine(cluster, partition))
		recovery_hold(cluster, partition, true);
}

bool recovery_is_lost_here(const struct cluster *cluster, uint32_t partition)
{
	return cluster_is_mine(cluster, partition) &&
	       !partition_set_has(cluster_held(cluster), partition) &&
	       !partition_set_has(&recovery_of(cluster)->taken, partition);
}

void recovery_hold(struct cluster *cluster, uint32_t partition, bool is_held)
{
	partition_set_remove(&recovery_of(cluster)->forgiven, partition);
	cluster_set_held(cluster, partition, is_held);
	if (is_held) {
		partition_set_remove(&recovery_of(cluster)->unserved, partition);
		partition_set_remove(&recovery_of(cluster)->doubted, partition);
	}
}

bool recovery_needs_vote(const struct cluster *cluster, uint32_t partition)
{
	return cluster_config_of(cluster)->has_bus && !recovery_has_won(cluster, partition);
}

/* With one copy the partition is taken in the epoch that was won, as an heir takes it. */
uint32_t recovery_epoch_seen(const struct cluster *cluster, uint32_t partition)
{
	uint32_t epoch = cluster_table_epoch(cluster_owners(cluster), partition);
	uint32_t won = recovery_of(cluster)->won[partition];

	if (won <= epoch)
		return epoch;
	return cluster_backups_wanted(cluster) == 0 ? won - 1 : won;
}

struct recovery *recovery_create(void)
{
	return calloc(1, sizeof(struct recovery));
}
