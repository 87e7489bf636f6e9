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
		return (struct manager_view){ .role = MANAGER_IDLE };
	return (struct manager_view){
		.role = (enum manager_role)replica->machine.state,
		.is_in_step = !replica_is(replica, MANAGER_IDLE) && replica->entry.epoch != 0,
		.has_move_target = replica_has_move_target(replica),
		.may_be_stale = replica->may_be_stale,
		.is_being_replaced = spare_is_being_replaced(manager, replica),
		.is_old_copy =
			replica_is(replica, MANAGER_IDLE) && replica->spare.kind == SPARE_OLD,
		.may_be_last = single_has_all_writes(replica),
	};
}

bool manager_is_settled(const struct replica_manager *manager, uint32_t partition)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : nullptr;

	if (!replica)
		return true;
	return replica->machine.state <= MANAGER_FOLLOWING && replica_is_decided(replica) &&
	       !replica->has_command && !sending_find_new(replica) &&
	       !replica_has_move_target(replica) && move_source_peer(replica) == 0;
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

/* ---- new backups ---- */

struct migration_view replica_view_progress(const struct replica *replica)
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

bool manager_view_backup(const struct replica_manager *manager, uint32_t partition,
			 struct migration_view *view)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : NULL;
	const struct sent_copy *copy = replica ? sending_find_new(replica) : NULL;

	if (copy ? copy->is_for_move || copy->is_given_up || copy->state < SENT_SYNCING
		 : !replica || !replica_is(replica, MANAGER_FOLLOWING) ||
			    replica->entry.epoch != 0 || move_target_is_asking(replica) ||
			    replica_has_move_target(replica))
		return false;
	*view = replica_view_progress(replica);
	view->is_backup = true;
	view->reason = is_scanned_again(copy) ? MIGRATION_DELTAS_LOST : MIGRATION_NO_REASON;
	view->is_source = copy != NULL;
	view->job = copy ? copy->number : replica->held.number;
	view->peer = copy ? copy->peer.instance.id : replica->held.peer.instance.id;
	view->phase = copy ? (uint32_t)phase_of_copy(copy) : (uint32_t)TARGET_RECEIVING;
	return true;
}
