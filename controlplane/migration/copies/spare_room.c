/* SPDX-License-Identifier: BSD-3-Clause */
/* Drops a few spare copies at a time, and waits for their memory before it judges again. */
#include "controlplane/migration/copies/spare_room.h"

#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"

/* The memory of a dropped copy is awaited for this long after its last item was retired. */
#define FREEING_MS 100u
/* Eviction keeps up to this share of the memory free while partitions arrive. */
#define EVICTION_SHARE 16u
/* Spare copies give up this share of the memory at a time, however small the partitions are. */
#define DROPPED_SHARE 64u
/* A look at a full node reads all partitions, so it is not repeated in each run. */
#define LOOK_MS 10u
/* A cut, a stop or a catch-up counts as over when no old copy has come or gone for this long. */
#define SETTLING_MS 10000u

struct room_need spare_room_of(const struct replica_manager *manager, const struct replica *replica)
{
	const struct spare_copy *spare = &replica->spare;

	if (spare->kind == SPARE_KEPT || spare->kind == SPARE_OLD)
		return dataplane_room_needed(manager->options.dataplane, replica->partition);
	return (struct room_need){ .bytes = spare->kind == SPARE_SHELVED ? spare->room.bytes : 0 };
}

static uint64_t find_spare_bytes(const struct replica_manager *manager,
				 const struct replica *replica)
{
	if (replica_is(replica, MANAGER_CLAIMING) ||
	    recovery_has_last_old_copy(manager->options.cluster, replica->partition))
		return 0;
	return spare_room_of(manager, replica).bytes;
}

void spare_room_count(struct replica_manager *manager, struct replica *replica)
{
	const uint64_t bytes = find_spare_bytes(manager, replica);

	if (replica->spare.kind == SPARE_SHELVED && !replica_is(replica, MANAGER_IDLE))
		manager->spare.replaced_ms = manager->now_ms + FREEING_MS;
	if (bytes == 0 && replica->spare_bytes > 0 && replica->has_command &&
	    replica->command.kind != PARTITION_BEGIN_COPY) {
		manager->spare.freed_ms = manager->now_ms + FREEING_MS;
		return;
	}
	manager->spare.bytes += bytes - replica->spare_bytes;
	replica->spare_bytes = bytes;
}

/* A cache without a free slab evicts for an item of a new size, however many free blocks it has. It
 * also evicts when its index is so full that a store would refuse writes.
 */
bool spare_room_is_short(const struct dataplane *dataplane, enum room_use use)
{
	const struct room_need nothing = { 0 };
	struct room room;

	/* The node's sums do not show that the index of one worker is full. */
	if (dataplane_find_limit(dataplane) != ROOM_NO_LIMIT)
		return true;
	dataplane_room(dataplane, DATAPLANE_ANY_PARTITION, &room);
	if (room.evicts
		    ? room.free_bytes <= room.loose_bytes ||
			      room.free_bytes < (room.used_bytes + room.free_bytes) / EVICTION_SHARE
		    : room_take(&room, nothing, ROOM_FOR_WRITES) != ROOM_NO_LIMIT)
		return true;
	use = room.evicts ? ROOM_FOR_WRITES : use;
	room.evicts = false;
	room.loose_bytes = 0;
	return room_take(&room, nothing, use) != ROOM_NO_LIMIT;
}

void spare_room_give_up(struct replica_manager *manager, struct replica *replica)
{
	if (replica->spare.kind >= SPARE_OLD)
		log_warning(
			manager->options.log, "copies",
			"drops an old copy before the new one is whole, because memory is short: "
			"keep the partition's owner running",
			"partition=%u", replica->partition);
	spare_drop(manager, replica);
	manager->spare.freed_ms = manager->now_ms + FREEING_MS;
	manager_wake(manager, replica->partition);
}

/* Returns the bytes of the partition's spare copy, which goes as soon as it has no command. */
static uint64_t take_room(struct replica_manager *manager, struct replica *replica)
{
	const uint64_t bytes = find_spare_bytes(manager, replica);

	if (bytes > 0 && !replica->has_command)
		spare_room_give_up(manager, replica);
	return bytes;
}

/* Owners invite to their lowest partitions first, so the highest ones go. Otherwise each copy that
 * arrives whole would push out the next one that could have caught up.
 */
static bool take_share(struct replica_manager *manager, enum spare_kind kind)
{
	uint32_t p = cluster_owners(manager->options.cluster)->partition_count;
	uint64_t freed = 0;
	struct room room;

	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	while (p-- > 0 && freed <= (room.used_bytes + room.free_bytes) / DROPPED_SHARE) {
		if (manager->replica[p].spare.kind == kind)
			freed += take_room(manager, &manager->replica[p]);
	}
	return freed > 0;
}

/* Among old copies, those go first whose successors are nearest. */
void spare_room_make(struct replica_manager *manager, struct replica *needy, bool takes_old)
{
	if (manager->now_ms < manager->spare.freed_ms || take_share(manager, SPARE_KEPT) ||
	    !takes_old)
		return;
	if ((!needy || take_room(manager, needy) == 0) && !take_share(manager, SPARE_SHELVED))
		take_share(manager, SPARE_OLD);
}

/* A backup behind a broken link goes on following, although the table has left it out. */
static bool takes_writes(const struct replica_manager *manager)
{
	const struct cluster *cluster = manager->options.cluster;
	bool has_copy = !partition_set_is_empty(cluster_held(cluster));

	for (uint32_t p = 0; !has_copy && p < cluster_owners(cluster)->partition_count; p++)
		has_copy = replica_is(&manager->replica[p], MANAGER_FOLLOWING) &&
			   (manager->replica[p].entry.epoch == 0 ||
			    cluster_own_entry(cluster, p)->epoch != 0);
	return has_copy && manager->is_able;
}

/* A full store is no fuller with an old copy than with the replica that it was and will be. So its
 * writes get that room only if the state lasts. A node that evicts would lose items meanwhile.
 */
static bool do_old_copies_hinder_writes(struct replica_manager *manager)
{
	struct room room;

	if (!takes_writes(manager)) {
		manager->old_copies_ms = manager->now_ms;
		return false;
	}
	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	return (room.evicts || manager->now_ms >= manager->old_copies_ms + SETTLING_MS) &&
	       spare_room_is_short(manager->options.dataplane, ROOM_FOR_WRITES);
}

void spare_room_watch(struct replica_manager *manager)
{
	const struct dataplane *dataplane = manager->options.dataplane;
	const bool is_drained =
		manager->role_count == 0 && node_is_stopping(gossip_self(manager->gossip));

	if (dataplane_sweeps_shelves(dataplane))
		manager->spare.freed_ms = manager->now_ms + FREEING_MS;
	if (manager->spare.bytes > 0 && !is_drained &&
	    manager_is_due(manager, &manager->room_at_ms, LOOK_MS) &&
	    spare_room_is_short(dataplane, ROOM_FOR_COPY))
		spare_room_make(manager, NULL, do_old_copies_hinder_writes(manager));
}
