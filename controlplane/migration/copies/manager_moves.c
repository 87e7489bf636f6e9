/* SPDX-License-Identifier: BSD-3-Clause */
/* How a move is asked for: its target says WANT again and again, and the owner answers how things stand. */
#include <assert.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"

/* A target that has not asked for so long wants the partition no more, unless it is a migration
 * target that is getting it.
 */
#define TARGET_MS 1000u

/* Whether the owner can still end the move by itself. */
static bool is_undecided(const struct replica *replica)
{
	return replica_is(replica, MANAGER_IDLE) ||
	       (replica_is(replica, MANAGER_OWNING) &&
		!(replica->has_command && (replica->command.kind == PARTITION_FREEZE ||
					   replica->command.kind == PARTITION_COPY_DRAIN)));
}

static void end_giving(struct replica *replica, enum migration_reason reason)
{
	assert(is_undecided(replica));
	replica->giving.target = 0;
	replica->giving.obstacle = reason;
	if (reason == MIGRATION_CANCELLED)
		replica->giving.refused_job = replica->giving.job;
}

static void watch_target(const struct replica_manager *manager, struct replica *replica)
{
	const struct member *member = membership_find(manager->members, replica->giving.target);
	const struct sent_copy *copy = sending_find_new(replica);
	uint32_t patience_ms = copy && copy->kind == COPY_MOVE_TARGET && copy->state >= SENT_SYNCING
				       ? manager->options.syncs->options->silence_ms_max
				       : TARGET_MS;

	if (!member_is_present(member))
		end_giving(replica, MIGRATION_PEER_DEAD);
	else if (manager->now_ms >=
		 RTE_MAX(replica->giving.heard_ms, manager->awake_ms) + patience_ms)
		end_giving(replica, replica->giving.obstacle != MIGRATION_NO_REASON
					    ? replica->giving.obstacle
					    : MIGRATION_PEER_SILENT);
}

void moves_step(struct replica_manager *manager, struct replica *replica)
{
	/* The owner may learn of a swap later than its successor, and must not give the move up. */
	const uint64_t owner =
		replica->taking.job != 0 && swap_is_successor(manager, replica)
			? replica->held.peer.instance.id
			: cluster_table_owner(cluster_owners(manager->options.cluster),
					      replica->partition);

	if (replica->giving.target != 0 && is_undecided(replica))
		watch_target(manager, replica);
	/* a node that has just started would decline the copy */
	if (replica->taking.job != 0 && owner != manager->self.id &&
	    (manager->is_able || !replica_is(replica, MANAGER_IDLE)) &&
	    manager_is_due(manager, &replica->taking.tell_at_ms, MANAGER_REPEAT_MS))
		manager_say(manager, owner, COPY_NOTE_WANT, replica, replica->taking.job);
}

static void tell_status(struct replica_manager *manager, const struct replica *replica, uint64_t to,
			uint64_t job, enum migration_reason obstacle)
{
	manager->counters.refused_busy +=
		obstacle == MIGRATION_AT_CAPACITY ||
		(obstacle == MIGRATION_BUSY && to != replica->giving.target);
	manager_tell(manager, to,
		     &(struct copy_note){ .kind = COPY_NOTE_STATUS,
					  .partition = replica->partition,
					  .copy = job,
					  .obstacle = obstacle });
}

/* MIGRATION_NO_REASON: the target is getting its copy. */
static enum migration_reason find_obstacle(const struct replica_manager *manager,
					   const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);

	if (copy && copy->is_for_move && !copy->is_given_up && copy->state >= SENT_SYNCING)
		return MIGRATION_NO_REASON;
	if (replica->giving.obstacle != MIGRATION_NO_REASON)
		return replica->giving.obstacle;
	return !copy && manager->sending_count >= manager->options.giving_max
		       ? MIGRATION_AT_CAPACITY
		       : MIGRATION_BUSY;
}

static bool may_give_to(const struct replica_manager *manager, const struct replica *replica,
			uint64_t id)
{
	const struct member *member = membership_find(manager->members, id);

	if (!partition_set_has(cluster_held(manager->options.cluster), replica->partition))
		return false;
	if (cluster_backups_wanted(manager->options.cluster) > 0)
		return manager_may_reach(manager, member);
	return member_is_present(member);
}

/* Whether this node has to recover the partition. That waits for every announced move. */
static bool holds_up_recovery(const struct replica_manager *manager, const struct replica *replica,
			      uint64_t target)
{
	const struct cluster *cluster = manager->options.cluster;
	const struct member *member = membership_find(manager->members, target);

	return replica_is_mine(manager, replica) && replica_is(replica, MANAGER_IDLE) &&
	       !partition_set_has(cluster_held(cluster), replica->partition) &&
	       recovery_stage(cluster, replica->partition) != RECOVERY_TAKING && member &&
	       node_is_importing(&member->node, replica->partition);
}

static void hear_want(struct replica_manager *manager, struct replica *replica, uint64_t from,
		      uint64_t job)
{
	struct giving_side *giving = &replica->giving;

	manager->counters.refused_owner +=
		!replica_is_mine(manager, replica) && from != giving->target;
	if (job == giving->refused_job) {
		tell_status(manager, replica, from, job, MIGRATION_CANCELLED);
	} else if (holds_up_recovery(manager, replica, from)) {
		tell_status(manager, replica, from, job, MIGRATION_NOT_OWNER);
	} else if (giving->target != 0 && giving->target != from) {
		tell_status(manager, replica, from, job, MIGRATION_BUSY);
	} else if (is_undecided(replica) && may_give_to(manager, replica, from)) {
		if (giving->target == 0)
			replica->owner.invite_at_ms = 0;
		if (giving->job != job)
			*giving = (struct giving_side){ .job = job,
							.refused_job = giving->refused_job };
		if (giving->target != 0)
			tell_status(manager, replica, from, job, find_obstacle(manager, replica));
		else if (!sending_find_new(replica))
			replica->progress = (struct sync_progress){ 0 };
		giving->target = from;
		giving->heard_ms = manager->now_ms;
	}
}

static void hear_status(const struct replica_manager *manager, struct taking_side *taking,
			uint32_t obstacle)
{
	if (obstacle == MIGRATION_NO_REASON)
		taking->served_ms = manager->now_ms;
	/* this node knows best that it has no memory */
	if (taking->obstacle != MIGRATION_OUT_OF_MEMORY && taking->obstacle != MIGRATION_CANCELLED)
		taking->obstacle =
			(enum migration_reason)RTE_MIN(obstacle, (uint32_t)MIGRATION_OTHER);
}

/* A target that names no reason has cancelled the move. */
static enum migration_reason reason_of_cancel(const struct copy_note *note)
{
	return note->obstacle == MIGRATION_NO_REASON
		       ? MIGRATION_CANCELLED
		       : (enum migration_reason)RTE_MIN(note->obstacle, (uint32_t)MIGRATION_OTHER);
}

void moves_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		const struct copy_note *note)
{
	struct giving_side *giving = &replica->giving;

	if (note->kind == COPY_NOTE_WANT) {
		hear_want(manager, replica, from, note->copy);
	} else if (note->kind == COPY_NOTE_STATUS && note->copy == replica->taking.job) {
		hear_status(manager, &replica->taking, note->obstacle);
	} else if (note->kind == COPY_NOTE_CANCEL && giving->target == from &&
		   giving->job == note->copy && is_undecided(replica)) {
		sending_note_failure(manager, replica, from, reason_of_cancel(note));
		end_giving(replica, reason_of_cancel(note));
	}
}

void manager_refuse(struct replica_manager *manager, uint32_t partition)
{
	struct replica *replica = &manager->replica[partition];

	if (replica->giving.target == 0 || !is_undecided(replica))
		return;
	tell_status(manager, replica, replica->giving.target, replica->giving.job,
		    MIGRATION_CANCELLED);
	end_giving(replica, MIGRATION_CANCELLED);
	manager_wake(manager, partition);
}
