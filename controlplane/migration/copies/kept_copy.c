/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which copies are kept for a catch-up, for how long, and which offer they suit. */
#include "controlplane/migration/copies/kept_copy.h"

#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/wire/wire_format.h"
#include "storage/version.h"

/* A node that is back waits so long for a plan. */
#define PLAN_MS 10000u
/* Copies that are expected wait so long after the node's last invitation. */
#define INVITATION_MS 60000u
/* After so many failures the next attempt begins empty, in case the kept items are the cause. */
#define FAILURES_MAX 3u
/* Eviction keeps up to this share of the memory free while partitions arrive. */
#define EVICTION_SHARE 16u
/* Kept copies give up this share of the memory at a time, however small the partitions are. */
#define DROPPED_SHARE 64u

static const struct partition *partition_of(const struct replica_manager *manager,
					    const struct replica *replica)
{
	return dataplane_partition(manager->options.dataplane, replica->partition);
}

static bool has_pipes(const struct node *node)
{
	return node->features & WIRE_FEATURE_TRIALS;
}

/* Whether a move, a repair, the plan or its home is about to bring the partition here. */
static bool is_expected(const struct replica_manager *manager, const struct replica *replica)
{
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);
	const struct partition_goal home =
		placement_home(manager->options.cluster, replica->partition);

	return replica->taking.job != 0 || partition_goal_names(&home, manager->self.id) ||
	       (goal && partition_goal_names(goal, manager->self.id)) ||
	       (manager->backups_wanted > 0 &&
		old_copy_lacks_successor(manager, replica->partition));
}

static bool is_wanted(const struct replica_manager *manager, const struct replica *replica)
{
	const struct node *self = gossip_self(manager->gossip);
	const uint64_t active_ms = RTE_MAX(manager->unable_ms, manager->invited_ms);

	if (!has_pipes(self) ||
	    recovery_stage(manager->options.cluster, replica->partition) != RECOVERY_IDLE)
		return false;
	if (self->state != NODE_ACTIVE)
		return node_is_stopping(self);
	return !manager->is_able ||
	       (manager->unable_ms != 0 && manager->now_ms < manager->unable_ms + PLAN_MS) ||
	       (is_expected(manager, replica) &&
		manager->now_ms < RTE_MAX(active_ms, replica->since_ms) + INVITATION_MS);
}

/* Turns the drop that has just been ordered into one of no items. */
static void keep_items(struct replica *replica, struct kept_copy kept)
{
	assert(replica->command.kind == PARTITION_DROP && kept.version != 0);
	replica->kept = kept;
	replica->command.slot_max = 0;
	replica->command.keeps_items = true;
}

void kept_copy_retire(struct replica_manager *manager, struct replica *replica)
{
	struct kept_copy kept = { .version = 1 };

	backup_drop(manager, replica);
	/* A node that stays has handed the partition over for good. */
	if (held_is_releasing(&replica->held) && !node_is_stopping(gossip_self(manager->gossip)))
		return;
	/* An old copy returns from its shelf only to an empty partition. */
	if (!is_wanted(manager, replica) || replica->shelved.version != 0 ||
	    !partition_is_copy(partition_of(manager, replica)))
		return;
	if (partition_is_merging(partition_of(manager, replica))) {
		kept.version = RTE_MAX(kept.version, replica->held.kept.version);
		kept.failures = replica->held.kept.failures + 1;
	}
	if (kept.failures < FAILURES_MAX)
		keep_items(replica, kept);
}

void kept_copy_adopt(struct replica_manager *manager, struct replica *replica)
{
	assert(replica_is(replica, MANAGER_IDLE));
	manager->unable_ms = world_now_ms(manager->options.world);
	backup_drop(manager, replica);
	keep_items(replica, (struct kept_copy){ .version = 1 });
}

void kept_copy_want_room(struct replica_manager *manager)
{
	manager->wants_room = manager->now_ms >= manager->room_due_ms;
}

/* A store is judged one reserve early, because dropping and compacting take time. A cache without
 * a free slab evicts for an item of a new size, however many free blocks it has.
 */
bool kept_copy_is_room_short(const struct dataplane *dataplane)
{
	const struct room_need nothing = { 0 };
	struct room room;

	dataplane_room(dataplane, DATAPLANE_ANY_PARTITION, &room);
	if (room.evicts)
		return room.free_bytes <= room.loose_bytes ||
		       room.free_bytes < (room.used_bytes + room.free_bytes) / EVICTION_SHARE;
	if (room_take(&room, nothing, ROOM_FOR_WRITES) != ROOM_NO_LIMIT)
		return true;
	room.loose_bytes = 0;
	return room_take(&room, nothing, ROOM_FOR_COPY) != ROOM_NO_LIMIT;
}

/* Owners invite to their lowest partitions first, so the highest ones go. Otherwise each copy that
 * arrives whole would push out the next one that could have caught up.
 */
void kept_copy_watch_room(struct replica_manager *manager)
{
	const bool is_drained =
		manager->role_count == 0 && node_is_stopping(gossip_self(manager->gossip));
	uint32_t p = cluster_owners(manager->options.cluster)->partition_count;
	uint64_t freed = 0;
	struct room room;

	if (manager->spare.kept == 0 || is_drained || manager->now_ms < manager->room_due_ms ||
	    !kept_copy_is_room_short(manager->options.dataplane))
		return;
	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	while (p-- > 0 && freed <= (room.used_bytes + room.free_bytes) / DROPPED_SHARE) {
		struct replica *replica = &manager->replica[p];

		if (replica->kept.version == 0 || !replica_is(replica, MANAGER_IDLE) ||
		    replica->has_command)
			continue;
		freed += replica->counted.kept;
		backup_drop(manager, replica);
		manager_wake(manager, p);
	}
}

bool kept_copy_step(struct replica_manager *manager, struct replica *replica)
{
	if (replica->kept.version == 0)
		return false;
	if (!manager->is_able)
		manager->unable_ms = manager->now_ms;
	if (!manager->wants_room && is_wanted(manager, replica))
		return false;
	manager->wants_room = false;
	backup_drop(manager, replica);
	return true;
}

uint64_t kept_copy_version(const struct replica_manager *manager, const struct replica *replica)
{
	struct partition_stats stats;

	partition_stats(partition_of(manager, replica), &stats);
	return RTE_MAX(replica->kept.version, stats.version_last);
}

/* A kept item that is newer than the owner's next write would win against it. */
static bool is_older_than_offer(uint64_t version, const struct copy_note *offer)
{
	return version_epoch(version) < offer->epoch || version <= offer->version;
}

enum sync_way kept_copy_find_way(const struct replica_manager *manager,
				 const struct replica *replica)
{
	const struct member *owner = manager_find(manager, &replica->held.offerer.instance);

	if (!owner || !has_pipes(&owner->node) || !has_pipes(gossip_self(manager->gossip)))
		return SYNC_BY_WINDOW;
	return old_copy_room(manager, replica).entries > 0 &&
			       is_older_than_offer(kept_copy_version(manager, replica),
						   &replica->held.offer)
		       ? SYNC_BY_CATCH_UP
		       : SYNC_BY_PIPE;
}
