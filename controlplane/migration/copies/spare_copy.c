/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which copies stay after they have ended, for how long, and which offer they suit. */
#include "controlplane/migration/copies/spare_copy.h"

#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "storage/base/version.h"

/* A node that is back waits so long for a plan. */
#define PLAN_MS 10000u
/* Copies that are expected wait so long after the node's last invitation. */
#define INVITATION_MS 60000u
/* After so many failures the next attempt begins empty, in case the kept items are the cause. */
#define FAILURES_MAX 3u
/* A shelf hinders compaction. So it is used only for this long after an attempt at a new copy,
 * which is longer than an owner's pause between two attempts.
 */
#define SHELVED_MS 60000u

static const struct partition *partition_of(const struct replica_manager *manager,
					    const struct replica *replica)
{
	return dataplane_partition(manager->options.dataplane, replica->partition);
}

static uint64_t read_version(const struct replica_manager *manager, const struct replica *replica)
{
	struct partition_stats stats;

	partition_stats(partition_of(manager, replica), &stats);
	return stats.version_last;
}

/* ---- which copies stay ---- */

/* Whether the other members that run have fewer copies of the partition than the cluster keeps. */
static bool lacks_successor(const struct replica_manager *manager, uint32_t partition)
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

static bool was_in_step(const struct replica *replica)
{
	if (replica_is(replica, MANAGER_IDLE) || replica_is_owner(replica))
		return false;
	return replica->held.is_verified ||
	       (replica->entry.epoch != 0 && !replica_is(replica, MANAGER_CLOSED));
}

static bool needs_last_resort(const struct replica_manager *manager, const struct replica *replica)
{
	return !held_has_move_target(&replica->held) &&
	       !cluster_is_cache(manager->options.cluster) &&
	       lacks_successor(manager, replica->partition);
}

/* A stopping node saves its copies, so they stay whole even when other members have replaced them. */
static bool awaits_last_save(const struct replica_manager *manager, const struct replica *replica)
{
	return node_is_stopping(gossip_self(manager->gossip)) && manager->backups_wanted > 0 &&
	       cluster_config_of(manager->options.cluster)->has_snapshots &&
	       recovery_stage(manager->options.cluster, replica->partition) == RECOVERY_IDLE;
}

/* Whether a move, a repair, the plan or its home is about to bring the partition here. */
static bool is_expected(const struct replica_manager *manager, const struct replica *replica)
{
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);
	const struct partition_goal home =
		placement_home(manager->options.cluster, replica->partition);

	return move_target_is_asking(replica) || partition_goal_names(&home, manager->self.id) ||
	       (goal && partition_goal_names(goal, manager->self.id)) ||
	       (manager->backups_wanted > 0 && lacks_successor(manager, replica->partition));
}

static bool is_wanted(const struct replica_manager *manager, const struct replica *replica)
{
	const struct node *self = gossip_self(manager->gossip);
	const uint64_t active_ms = RTE_MAX(manager->unable_ms, manager->invited_ms);

	if (recovery_stage(manager->options.cluster, replica->partition) != RECOVERY_IDLE)
		return false;
	if (self->state != NODE_ACTIVE)
		return node_is_stopping(self);
	return !manager->is_able ||
	       (manager->unable_ms != 0 && manager->now_ms < manager->unable_ms + PLAN_MS) ||
	       (is_expected(manager, replica) &&
		manager->now_ms < RTE_MAX(active_ms, replica->since_ms) + INVITATION_MS);
}

static bool has_lacked_memory(const struct replica_manager *manager, const struct replica *replica)
{
	return dataplane_copy_lacked_memory(manager->options.dataplane, replica->partition,
					    replica->held.number);
}

static bool is_worth_keeping(const struct replica_manager *manager, const struct replica *replica)
{
	const struct node *self = gossip_self(manager->gossip);

	/* A healthy node that stays has handed the partition over for good. */
	if (held_is_releasing(&replica->held) && !node_is_stopping(self) && !self->health.is_sick)
		return false;
	return is_wanted(manager, replica) && partition_is_copy(partition_of(manager, replica)) &&
	       !has_lacked_memory(manager, replica);
}

/* Turns the drop that has just been ordered into one of no items. */
static void keep_items(struct replica *replica, enum spare_kind kind)
{
	assert(replica->command.kind == PARTITION_DROP);
	replica->spare.kind = kind;
	replica->command.slot_max = 0;
	replica->command.keeps_items = kind == SPARE_KEPT;
}

void spare_retire(struct replica_manager *manager, struct replica *replica)
{
	const bool is_merging = partition_is_merging(partition_of(manager, replica));
	const bool has_caught_up = replica_is(replica, MANAGER_FOLLOWING) &&
				   replica->held.way == SYNC_BY_CATCH_UP && !is_merging;
	const bool is_whole =
		replica->spare.kind == SPARE_COMPARED ||
		((was_in_step(replica) || has_caught_up) && read_version(manager, replica) != 0);

	backup_drop(manager, replica);
	/* An old copy returns from its shelf only to an empty partition. */
	if (replica->spare.kind == SPARE_SHELVED)
		return;
	if (is_merging)
		replica->spare.failures++;
	else
		replica->spare = (struct spare_copy){ 0 };
	if (is_whole &&
	    (needs_last_resort(manager, replica) || awaits_last_save(manager, replica))) {
		keep_items(replica, SPARE_OLD);
		manager->old_copies_ms = manager->now_ms;
	} else if (is_worth_keeping(manager, replica)) {
		keep_items(replica, SPARE_KEPT);
	}
}

void spare_adopt(struct replica_manager *manager, struct replica *replica)
{
	assert(replica_is(replica, MANAGER_IDLE));
	manager->unable_ms = world_now_ms(manager->options.world);
	/* A load makes a copy only of a partition that it has read whole. */
	if (partition_is_copy(partition_of(manager, replica))) {
		assert(!partition_is_merging(partition_of(manager, replica)));
		replica->spare = (struct spare_copy){ .kind = SPARE_OLD };
		manager->old_copies_ms = manager->unable_ms;
		return;
	}
	backup_drop(manager, replica);
	keep_items(replica, SPARE_KEPT);
}

void spare_drop(struct replica_manager *manager, struct replica *replica)
{
	if (replica->spare.kind == SPARE_SHELVED)
		manager_command(manager, replica, PARTITION_CLEAR_SHELF);
	else
		backup_drop(manager, replica);
	replica->spare = (struct spare_copy){ 0 };
}

/* ---- a new copy ---- */

static void move_items(struct replica_manager *manager, struct replica *replica,
		       enum partition_command_kind kind)
{
	manager_move(manager, replica, MANAGER_DROPPING);
	manager_command(manager, replica, kind);
}

/* A catch-up resets the partition's version, so items from before a failed one can be newer. */
static uint64_t find_newest(const struct replica_manager *manager, const struct replica *replica)
{
	return RTE_MAX(replica->spare.version, read_version(manager, replica));
}

/* A kept item that is newer than the owner's next write would win against it. */
static bool is_older_than_offer(uint64_t version, const struct copy_note *offer)
{
	return version_epoch(version) < offer->epoch || version <= offer->version;
}

bool spare_find_way(const struct replica_manager *manager, const struct replica *replica,
		    enum sync_way *way)
{
	const struct manager_host *host = &manager->options.host;
	enum trial_result trial = TRIAL_HAS_PASSED;

	*way = SYNC_BY_PIPE;
	if (spare_room_of(manager, replica).entries == 0 ||
	    replica->spare.failures >= FAILURES_MAX ||
	    !is_older_than_offer(find_newest(manager, replica), &replica->held.offer))
		return true;
	/* The stream would change an old copy even if the pipe stalled. */
	if (replica->spare.kind == SPARE_OLD)
		trial = host->try_pipe(host->context, replica->held.offerer.instance.id);
	if (trial == TRIAL_HAS_PASSED)
		*way = SYNC_BY_CATCH_UP;
	return trial != TRIAL_IS_OPEN;
}

bool spare_make_way(struct replica_manager *manager, struct replica *replica, enum sync_way way)
{
	struct spare_copy *spare = &replica->spare;

	if (spare->kind == SPARE_NONE)
		*spare = (struct spare_copy){ 0 };
	if (spare->kind == SPARE_NONE || spare->kind == SPARE_SHELVED)
		return true;
	spare->version = find_newest(manager, replica);
	spare->room = spare_room_of(manager, replica);
	if (way == SYNC_BY_CATCH_UP && spare->kind == SPARE_OLD) {
		spare->kind = SPARE_COMPARED;
		manager->old_copies_ms = manager->now_ms;
	} else if (way == SYNC_BY_CATCH_UP) {
		spare->kind = SPARE_NONE;
	} else if (spare->kind == SPARE_OLD) {
		spare->kind = SPARE_SHELVED;
		move_items(manager, replica, PARTITION_SHELVE);
	} else {
		spare_drop(manager, replica);
	}
	return !replica->has_command;
}

void spare_done(struct replica_manager *manager, struct replica *replica)
{
	manager_move(manager, replica, MANAGER_IDLE);
	if (replica->command.kind == PARTITION_UNSHELVE || !replica->command.is_ok)
		replica->spare = (struct spare_copy){ .kind = SPARE_OLD };
	if (!replica->command.is_ok)
		spare_room_give_up(manager, replica);
	/* Only the worker knows whether a catch-up has changed the copy in its last moment. */
	if (replica->spare.kind == SPARE_OLD &&
	    partition_is_merging(partition_of(manager, replica)))
		replica->spare.kind = SPARE_KEPT;
}

bool spare_is_being_replaced(const struct replica_manager *manager, const struct replica *replica)
{
	const struct partition *partition;

	if (replica_is(replica, MANAGER_DROPPING))
		return true;
	if (replica->spare.kind <= SPARE_OLD || replica->entry.epoch != 0)
		return false;
	partition = partition_of(manager, replica);
	return replica->has_command || !partition_is_copy(partition) ||
	       partition_is_merging(partition);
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
	       partition_is_merging(partition_of(manager, replica));
}

/* Each write gives the partition a version again, and forgetting an item takes its entry. */
static bool is_changed(const struct replica_manager *manager, const struct replica *replica)
{
	return read_version(manager, replica) != 0 ||
	       dataplane_room_needed(manager->options.dataplane, replica->partition).entries !=
		       replica->spare.room.entries;
}

/* The owner may take long to dismiss the copy, and the room may be back by then. */
static void make_room_once(struct replica_manager *manager, struct replica *replica)
{
	if (replica->starved_copy != replica->held.number)
		spare_room_make(manager, replica, true);
	replica->starved_copy = replica->held.number;
}

bool spare_watch_new_copy(struct replica_manager *manager, struct replica *replica)
{
	struct spare_copy *spare = &replica->spare;

	if (spare->kind == SPARE_COMPARED && is_changed(manager, replica))
		spare->kind = SPARE_NONE;
	if (spare->kind == SPARE_SHELVED &&
	    (replica->entry.epoch != 0 || replica->held.is_verified))
		spare_drop(manager, replica);
	else if (spare->kind > SPARE_OLD && is_new_copy_stranded(manager, replica))
		spare_retire(manager, replica);
	else if (replica_is(replica, MANAGER_FOLLOWING) && has_lacked_memory(manager, replica))
		make_room_once(manager, replica);
	return replica->has_command;
}

/* ---- an idle partition ---- */

/* owner_promote() notes the loss. If the claim fails, the copy is retired again. */
static void claim_with_old_copy(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_entry *entry =
		cluster_entry(manager->options.cluster, replica->partition);

	replica_hold(replica, FORMER_DEPOSED);
	replica->held.first = *entry;
	replica->held.is_verified = true;
	backup_begin_claiming(manager, replica);
	ownership_take(manager, replica, entry);
}

static bool is_old_copy_needed(const struct replica_manager *manager, const struct replica *replica)
{
	return awaits_last_save(manager, replica) || (!cluster_is_cache(manager->options.cluster) &&
						      lacks_successor(manager, replica->partition));
}

static void step_old(struct replica_manager *manager, struct replica *replica)
{
	const enum recovery_old_copy fate =
		recovery_judge_old_copy(manager->options.cluster, replica->partition);

	if (fate == RECOVERY_OLD_COPY_IS_LAST)
		claim_with_old_copy(manager, replica);
	else if (fate == RECOVERY_OLD_COPY_IS_IN_THE_WAY || !is_old_copy_needed(manager, replica))
		spare_retire(manager, replica);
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

bool spare_step(struct replica_manager *manager, struct replica *replica)
{
	assert(replica->spare.kind != SPARE_COMPARED);
	if (replica->spare.kind == SPARE_OLD) {
		step_old(manager, replica);
	} else if (replica->spare.kind == SPARE_KEPT) {
		if (!manager->is_able)
			manager->unable_ms = manager->now_ms;
		if (!is_wanted(manager, replica))
			spare_drop(manager, replica);
	} else if (replica->spare.kind == SPARE_SHELVED) {
		if (!lacks_successor(manager, replica->partition))
			spare_drop(manager, replica);
		else if (is_due_back(manager, replica))
			move_items(manager, replica, PARTITION_UNSHELVE);
	}
	return replica->has_command || !replica_is(replica, MANAGER_IDLE);
}

/* A backup behind a broken link hears no DISMISS, so it offers its copy before it retires it. */
void spare_offer(const struct replica_manager *manager, const struct replica *replica)
{
	struct cluster *cluster = manager->options.cluster;
	uint64_t version = replica->spare.kind > SPARE_OLD ? replica->spare.version : 0;

	/* The offer stands during a drop, so that no recovery uses the partition meanwhile. */
	if (replica_is(replica, MANAGER_DROPPING))
		return;
	if ((replica->spare.kind == SPARE_OLD && !cluster_is_cache(cluster)) ||
	    (was_in_step(replica) && cluster_own_entry(cluster, replica->partition)->epoch == 0 &&
	     needs_last_resort(manager, replica)))
		version = read_version(manager, replica);
	recovery_offer_old_copy(cluster, replica->partition, version);
}
