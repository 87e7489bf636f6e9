/* SPDX-License-Identifier: BSD-3-Clause */
/* What the node's other parts, and operators, see of a replica manager. */
#include "controlplane/migration/copies/manager_state.h"

/* Where either node has another trouble, that is the cause. A stalled worker is known as one before a claim would be due. */
uint64_t manager_find_awaited(const struct replica_manager *manager, uint32_t partition)
{
	if (!partition_set_has(manager_due(manager), partition))
		return 0;
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &manager->replica[partition].owner.copies[slot];
		struct copy_status status;

		if (copy->state != SENT_NEEDED || !copy->is_silent || !manager->is_able ||
		    member_is_troubled(manager_find(manager, &copy->peer.instance)))
			continue;
		dataplane_copy_status(manager->options.dataplane, partition, slot, &status);
		if (manager->now_ms >= status.answered_ms + MANAGER_CLAIM_MS)
			return copy->peer.instance.id;
	}
	return 0;
}

struct manager_view manager_view(const struct replica_manager *manager, uint32_t partition)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : NULL;

	if (!replica)
		return (struct manager_view){ .role = MANAGER_IDLE, .is_settled = true };
	return (struct manager_view){
		.role = (enum manager_role)replica->machine.state,
		.is_in_step = !replica_is(replica, MANAGER_IDLE) && replica->entry.epoch != 0,
		.is_settled = replica->machine.state <= MANAGER_FOLLOWING &&
			      replica_is_decided(replica) && !replica->has_command &&
			      !sending_find_new(replica) && !replica_has_move_target(replica) &&
			      replica->giving.target == 0,
		.has_move_target = replica_has_move_target(replica),
		.may_be_stale = replica->may_be_stale,
		.is_being_replaced = spare_is_being_replaced(manager, replica),
		.has_save_due = replica_is_mine(manager, replica) &&
				!replica_is(replica, MANAGER_IDLE) &&
				replica->held.save_due_ms != 0,
		.may_be_last =
			replica_has_move_target(replica) && held_has_handed_items(&replica->held),
	};
}

const struct partition_set *manager_due(const struct replica_manager *manager)
{
	return &manager->agenda.due;
}

const struct manager_counters *manager_counters(const struct replica_manager *manager)
{
	return &manager->counters;
}

const struct failover_log *manager_failovers(const struct replica_manager *manager,
					     uint64_t *now_ms)
{
	*now_ms = world_now_ms(manager->options.world);
	return &manager->failovers;
}

/* ---- moves and new backups ---- */

static struct migration_view view_of(const struct replica *replica)
{
	const struct sync_progress *progress = &replica->progress;

	return (struct migration_view){ .partition = replica->partition,
					.attempt = 1,
					.items_expected = progress->items_expected,
					.bytes_expected = progress->bytes_expected,
					.items = progress->items,
					.bytes = progress->bytes,
					.deltas = progress->deltas };
}

static bool is_scanned_again(const struct sent_copy *copy)
{
	return copy && copy->state == SENT_SYNCING && copy->rescans > 0;
}

static enum migration_source_state phase_of_copy(const struct sent_copy *copy)
{
	if (copy->state < SENT_SYNCING)
		return SOURCE_MARKING;
	return copy->state == SENT_SYNCING ? SOURCE_COPYING : SOURCE_VERIFYING;
}

static enum migration_source_state phase_of_giving(const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);

	if (!replica_is(replica, MANAGER_OWNING))
		return replica_is(replica, MANAGER_DROPPING) ? SOURCE_DROPPING : SOURCE_COMMITTING;
	if (replica->has_command && (replica->command.kind == PARTITION_FREEZE ||
				     replica->command.kind == PARTITION_COPY_DRAIN))
		return SOURCE_FENCING;
	if (replica->giving.offered == partition_entry_number(&replica->entry))
		return SOURCE_FENCING;
	if (copy && copy->is_for_move)
		return phase_of_copy(copy);
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (replica->entry.backups[i].id == replica->giving.target)
			return SOURCE_VERIFYING;
	}
	return SOURCE_CHECKING;
}

bool manager_view_giving(const struct replica_manager *manager, uint32_t partition,
			 struct migration_view *view)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : NULL;
	const struct sent_copy *copy;

	if (!replica || replica->giving.job == 0)
		return false;
	copy = sending_find_new(replica);
	*view = view_of(replica);
	view->reason = replica->giving.obstacle;
	if (replica->giving.target != 0 && copy && !copy->is_for_move)
		*view = (struct migration_view){ .partition = partition, .reason = MIGRATION_BUSY };
	else if (replica->giving.target != 0 && is_scanned_again(copy))
		view->reason = MIGRATION_DELTAS_LOST;
	view->is_source = true;
	view->job = replica->giving.job;
	view->attempt = RTE_MAX(replica->giving.attempt, 1u);
	view->peer = replica->giving.target;
	view->phase = phase_of_giving(replica);
	view->is_in_doubt = view->phase == SOURCE_COMMITTING && replica_is_taking_over(replica);
	return replica->giving.target != 0 && !replica_is(replica, MANAGER_IDLE);
}

static enum migration_target_state phase_of_taking(const struct replica_manager *manager,
						   const struct replica *replica)
{
	bool is_verified = replica->entry.epoch != 0 ||
			   !replica_proposal_is(replica, PROPOSAL_NONE) ||
			   replica->held.is_verified;

	switch ((enum manager_role)replica->machine.state) {
	case MANAGER_FOLLOWING:
	case MANAGER_CLOSED:
		if (replica_is_taking_over(replica) || swap_is_successor(manager, replica))
			return TARGET_READY;
		if (held_is_released(&replica->held) &&
		    (replica->entry.epoch != 0 || replica_has_move_target(replica)))
			return TARGET_READY;
		return is_verified ? TARGET_VERIFIED : TARGET_RECEIVING;
	case MANAGER_CLAIMING:
	case MANAGER_PROMOTING:
		return TARGET_FINALIZING;
	case MANAGER_DROPPING:
		return TARGET_DISCARDING;
	default:
		return replica->taking.attempt > 0 ? TARGET_WAITING : TARGET_PREPARING;
	}
}

uint64_t manager_view_taking(const struct replica_manager *manager, uint32_t partition,
			     struct migration_view *view)
{
	const struct replica *replica = &manager->replica[partition];

	*view = view_of(replica);
	view->job = replica->taking.job;
	view->attempt = RTE_MAX(replica->taking.attempt, 1u);
	view->reason = replica->taking.obstacle;
	view->phase = phase_of_taking(manager, replica);
	view->is_in_doubt =
		move_target_awaits_winner(manager, replica) ||
		(replica_has_move_target(replica) && replica_is(replica, MANAGER_CLOSED) &&
		 replica->held.is_verified && !held_is_released(&replica->held));
	return replica->taking.served_ms;
}

bool manager_view_backup(const struct replica_manager *manager, uint32_t partition,
			 struct migration_view *view)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : NULL;
	const struct sent_copy *copy = replica ? sending_find_new(replica) : NULL;

	if (copy ? copy->is_for_move || copy->is_given_up || copy->state < SENT_SYNCING
		 : !replica || !replica_is(replica, MANAGER_FOLLOWING) ||
			    replica->entry.epoch != 0 || replica->taking.job != 0 ||
			    replica_has_move_target(replica))
		return false;
	*view = view_of(replica);
	view->is_backup = true;
	view->reason = is_scanned_again(copy) ? MIGRATION_DELTAS_LOST : MIGRATION_NO_REASON;
	view->is_source = copy != NULL;
	view->job = copy ? copy->number : replica->held.number;
	view->peer = copy ? copy->peer.instance.id : replica->held.peer.instance.id;
	view->phase = copy ? (uint32_t)phase_of_copy(copy) : (uint32_t)TARGET_RECEIVING;
	return true;
}
