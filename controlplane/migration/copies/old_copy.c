/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which copies are kept after they were left out, and for how long. */
#include "controlplane/migration/copies/old_copy.h"

#include <assert.h>

#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"

/* A shelf hinders compaction. So it is used only for this long after an attempt at a new copy,
 * which is longer than an owner's pause between two attempts.
 */
#define SHELVED_MS 60000u
/* The memory of a cleared shelf is awaited for this long after its last item was retired. */
#define FREEING_MS 100u

bool old_copy_lacks_successor(const struct replica_manager *manager, uint32_t partition)
{
	const struct cluster *cluster = manager->options.cluster;
	uint32_t count = 0;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance =
			partition_entry_instance(cluster_entry(cluster, partition), i);

		count += instance->id != manager->self.id &&
			 member_may_run(cluster, manager_find(manager, instance));
	}
	return count <= manager->backups_wanted;
}

static bool is_worth_keeping(const struct replica_manager *manager, const struct replica *replica)
{
	const bool was_in_step = replica->entry.epoch != 0 || replica->held.is_verified;

	return was_in_step && !held_has_move_target(&replica->held) &&
	       !cluster_is_cache(manager->options.cluster) &&
	       old_copy_lacks_successor(manager, replica->partition);
}

static uint64_t find_version(const struct replica_manager *manager, uint32_t partition)
{
	struct partition_stats stats;

	partition_stats(dataplane_partition(manager->options.dataplane, partition), &stats);
	return stats.version_last;
}

void old_copy_retire(struct replica_manager *manager, struct replica *replica)
{
	if (!is_worth_keeping(manager, replica) || find_version(manager, replica->partition) == 0) {
		kept_copy_retire(manager, replica);
		return;
	}
	backup_drop(manager, replica);
	replica->has_old_copy = true;
	replica->command.slot_max = 0;
}

/* owner_promote() notes the loss. If the claim fails, the copy is retired again. */
static void claim_with_old_copy(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_entry *entry =
		cluster_entry(manager->options.cluster, replica->partition);

	assert(replica->has_old_copy && replica->shelved.version == 0);
	held_begin(&replica->held, FORMER_DEPOSED);
	replica->held.first = *entry;
	replica->held.is_verified = true;
	backup_begin_claiming(manager, replica);
	ownership_take(manager, replica, entry);
}

/* ---- the shelf ---- */

static void clear_shelf(struct replica_manager *manager, struct replica *replica)
{
	assert(replica->shelved.version != 0);
	replica->shelved = (struct shelved_copy){ 0 };
	manager_command(manager, replica, PARTITION_CLEAR_SHELF);
}

static void move_items(struct replica_manager *manager, struct replica *replica,
		       enum partition_command_kind kind)
{
	manager_move(manager, replica, MANAGER_DROPPING);
	manager_command(manager, replica, kind);
}

static void give_up_for_room(struct replica_manager *manager, struct replica *replica)
{
	log_warning(manager->options.log, "copies",
		    "drops an old copy before the new one is whole, because the memory cannot hold "
		    "both: keep the partition's owner running",
		    "partition=%u", replica->partition);
	if (replica->shelved.version != 0)
		clear_shelf(manager, replica);
	else
		backup_drop(manager, replica);
}

struct room_need old_copy_room(const struct replica_manager *manager, const struct replica *replica)
{
	return replica->has_old_copy || replica->kept.version != 0
		       ? dataplane_room_needed(manager->options.dataplane, replica->partition)
		       : (struct room_need){ .bytes = replica->shelved.bytes };
}

void old_copy_count(struct replica_manager *manager, struct replica *replica)
{
	const uint64_t bytes = old_copy_room(manager, replica).bytes;
	const uint64_t kept_bytes = replica->kept.version != 0 ? bytes : 0;
	const struct spare_bytes now = { .kept = kept_bytes, .old = bytes - kept_bytes };

	/* A dropped kept copy counts until its memory is free, so that an invitation waits for it. */
	if (replica->counted.kept > 0 && now.kept == 0) {
		if (replica_is(replica, MANAGER_DROPPING))
			manager->room_due_ms = manager->now_ms + FREEING_MS;
		if (!replica_is(replica, MANAGER_FOLLOWING) &&
		    manager->now_ms < manager->room_due_ms)
			return;
	}
	manager->spare.old += now.old - replica->counted.old;
	manager->spare.kept += now.kept - replica->counted.kept;
	replica->counted = now;
}

bool old_copy_is_being_replaced(const struct replica_manager *manager,
				const struct replica *replica)
{
	const struct partition *partition;

	if (replica_is(replica, MANAGER_DROPPING))
		return true;
	if (replica->shelved.version == 0 || replica->entry.epoch != 0)
		return false;
	partition = dataplane_partition(manager->options.dataplane, replica->partition);
	return replica->has_command || !partition_is_copy(partition) ||
	       partition_is_merging(partition);
}

bool old_copy_make_way(struct replica_manager *manager, struct replica *replica, bool fit_both)
{
	if (!fit_both || replica->shelved.is_in_the_way) {
		if (dataplane_sweeps_shelves(manager->options.dataplane))
			manager->room_due_ms = manager->now_ms + FREEING_MS;
		if (manager->now_ms >= manager->room_due_ms)
			give_up_for_room(manager, replica);
		return false;
	}
	if (!replica->has_old_copy)
		return true;
	replica->shelved =
		(struct shelved_copy){ .version = find_version(manager, replica->partition),
				       .bytes = old_copy_room(manager, replica).bytes };
	replica->has_old_copy = false;
	move_items(manager, replica, PARTITION_SHELVE);
	return false;
}

void old_copy_moved(struct replica_manager *manager, struct replica *replica)
{
	manager_move(manager, replica, MANAGER_IDLE);
	if (replica->command.is_ok && replica->command.kind == PARTITION_SHELVE)
		return;
	replica->shelved = (struct shelved_copy){ 0 };
	replica->has_old_copy = true;
	if (!replica->command.is_ok)
		give_up_for_room(manager, replica);
}

/* Whether the new copy is not whole, and has no owner left to finish it. No poll tells a node
 * without a majority so, and a stop has to find the old copy in the partition to save it.
 */
static bool is_new_copy_stranded(const struct replica_manager *manager,
				 const struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;

	return recovery_has_last_old_copy(cluster, replica->partition) &&
	       (node_is_stopping(gossip_self(manager->gossip)) ||
		!member_may_run(cluster, manager_find(manager, &replica->held.peer.instance))) &&
	       partition_is_merging(
		       dataplane_partition(manager->options.dataplane, replica->partition));
}

bool old_copy_watch_shelf(struct replica_manager *manager, struct replica *replica)
{
	if (replica->shelved.version == 0)
		return false;
	manager->room_due_ms = manager->now_ms + FREEING_MS;
	if (replica->entry.epoch != 0 || replica->held.is_verified)
		clear_shelf(manager, replica);
	else if (is_new_copy_stranded(manager, replica))
		backup_drop(manager, replica);
	return replica->has_command;
}

static bool is_due_back(const struct replica_manager *manager, const struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;

	if (recovery_stage(cluster, replica->partition) != RECOVERY_IDLE)
		return true;
	return replica->held.offer.kind == 0 &&
	       (recovery_has_last_old_copy(cluster, replica->partition) ||
		manager->now_ms >= replica->since_ms + SHELVED_MS);
}

static bool step_shelved(struct replica_manager *manager, struct replica *replica)
{
	if (!old_copy_lacks_successor(manager, replica->partition))
		clear_shelf(manager, replica);
	else if (is_due_back(manager, replica))
		move_items(manager, replica, PARTITION_UNSHELVE);
	return replica->has_command;
}

/* Only an owner evicts a partition's items, so those of an old copy would stay for good. */
static bool hinders_eviction(const struct replica_manager *manager)
{
	struct room room;

	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	return room.evicts && kept_copy_is_room_short(manager->options.dataplane);
}

/* ---- steps ---- */

bool old_copy_step(struct replica_manager *manager, struct replica *replica)
{
	enum recovery_old_copy fate;

	if (replica->shelved.version != 0)
		return step_shelved(manager, replica);
	if (!replica->has_old_copy)
		return false;
	fate = recovery_judge_old_copy(manager->options.cluster, replica->partition);
	if (fate == RECOVERY_OLD_COPY_IS_LAST)
		claim_with_old_copy(manager, replica);
	else if (fate == RECOVERY_OLD_COPY_IS_IN_THE_WAY ||
		 !old_copy_lacks_successor(manager, replica->partition))
		kept_copy_retire(manager, replica);
	else if (hinders_eviction(manager) &&
		 !recovery_has_last_old_copy(manager->options.cluster, replica->partition))
		give_up_for_room(manager, replica);
	return !replica_is(replica, MANAGER_IDLE);
}

/* A backup behind a broken link hears no DISMISS, so it offers its copy before it retires it. */
void old_copy_offer(const struct replica_manager *manager, const struct replica *replica)
{
	struct cluster *cluster = manager->options.cluster;
	const uint32_t partition = replica->partition;
	const bool is_left_out = !replica_is(replica, MANAGER_IDLE) && !replica_is_owner(replica) &&
				 cluster_own_entry(cluster, partition)->epoch == 0 &&
				 is_worth_keeping(manager, replica);

	recovery_note_replacement(cluster, partition, old_copy_is_being_replaced(manager, replica));
	/* The offer stands during a drop, so that no recovery uses the partition meanwhile. */
	if (!replica_is(replica, MANAGER_DROPPING))
		recovery_offer_old_copy(cluster, partition,
					replica->has_old_copy || is_left_out
						? find_version(manager, partition)
						: replica->shelved.version);
}
