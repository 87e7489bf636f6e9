/* SPDX-License-Identifier: BSD-3-Clause */
/* What the node's other parts, and operators, see of a keeper. */
#include "controlplane/migration/copies/keeper_state.h"

/* Where either node has another trouble, that is the cause. A stalled worker is known as one before a claim would be due. */
uint64_t keeper_find_awaited(const struct keeper *keeper, uint32_t partition)
{
	if (!partition_set_has(keeper_due(keeper), partition))
		return 0;
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &keeper->kept[partition].owner.copies[slot];
		struct copy_status status;

		if (copy->state != SENT_NEEDED || !copy->is_silent || !keeper->is_able ||
		    keeper_is_troubled(keeper_find(keeper, &copy->peer.life)))
			continue;
		dataplane_copy_status(keeper->options.dataplane, partition, slot, &status);
		if (keeper->now_ms >= status.answered_ms + KEEPER_CLAIM_MS)
			return copy->peer.life.id;
	}
	return 0;
}

struct keeper_view keeper_view(const struct keeper *keeper, uint32_t partition)
{
	const struct kept *kept = keeper->kept ? &keeper->kept[partition] : NULL;

	if (!kept)
		return (struct keeper_view){ .role = KEEPER_IDLE, .is_settled = true };
	return (struct keeper_view){
		.role = (enum keeper_role)kept->machine.state,
		.is_in_step = !kept_is(kept, KEEPER_IDLE) && kept->entry.epoch != 0,
		.is_settled = kept->machine.state <= KEEPER_FOLLOWING && kept_is_decided(kept) &&
			      !kept->has_command && !sending_find_new(kept) &&
			      !kept_has_heir(kept) && kept->giving.target == 0,
		.has_heir = kept_has_heir(kept),
		.is_doubted = kept->is_doubted,
		.may_be_last = kept_has_heir(kept) && held_has_handed_items(&kept->held),
	};
}

const struct partition_set *keeper_due(const struct keeper *keeper)
{
	return &keeper->agenda.due;
}

const struct keeper_counters *keeper_counters(const struct keeper *keeper)
{
	return &keeper->counters;
}

const struct failover_log *keeper_failovers(const struct keeper *keeper, uint64_t *now_ms)
{
	*now_ms = world_now_ms(keeper->options.world);
	return &keeper->failovers;
}

/* ---- moves and new backups ---- */

static struct migration_view view_of(const struct kept *kept)
{
	const struct sync_progress *progress = &kept->progress;

	return (struct migration_view){ .partition = kept->partition,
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

static enum migration_source_state phase_of_giving(const struct kept *kept)
{
	const struct sent_copy *copy = sending_find_new(kept);

	if (!kept_is(kept, KEEPER_OWNING))
		return kept_is(kept, KEEPER_DROPPING) ? SOURCE_DROPPING : SOURCE_COMMITTING;
	if (kept->has_command &&
	    (kept->command.kind == PARTITION_FREEZE || kept->command.kind == PARTITION_COPY_DRAIN))
		return SOURCE_FENCING;
	if (copy && copy->is_for_move)
		return phase_of_copy(copy);
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (kept->entry.backups[i].id == kept->giving.target)
			return SOURCE_VERIFYING;
	}
	return SOURCE_CHECKING;
}

bool keeper_view_giving(const struct keeper *keeper, uint32_t partition,
			struct migration_view *view)
{
	const struct kept *kept = keeper->kept ? &keeper->kept[partition] : NULL;
	const struct sent_copy *copy;

	if (!kept || kept->giving.job == 0)
		return false;
	copy = sending_find_new(kept);
	*view = view_of(kept);
	view->reason = kept->giving.obstacle;
	if (kept->giving.target != 0 && copy && !copy->is_for_move)
		*view = (struct migration_view){ .partition = partition, .reason = MIGRATION_BUSY };
	else if (kept->giving.target != 0 && is_scanned_again(copy))
		view->reason = MIGRATION_DELTAS_LOST;
	view->is_source = true;
	view->job = kept->giving.job;
	view->attempt = RTE_MAX(kept->giving.attempt, 1u);
	view->peer = kept->giving.target;
	view->phase = phase_of_giving(kept);
	view->is_in_doubt = view->phase == SOURCE_COMMITTING && !kept_is(kept, KEEPER_CLOSED);
	return kept->giving.target != 0 && !kept_is(kept, KEEPER_IDLE);
}

static enum migration_target_state phase_of_taking(const struct kept *kept)
{
	bool is_verified = kept->entry.epoch != 0 || !kept_proposal_is(kept, PROPOSAL_NONE) ||
			   kept->held.is_whole;

	switch ((enum keeper_role)kept->machine.state) {
	case KEEPER_FOLLOWING:
	case KEEPER_CLOSED:
		if (held_is_released(&kept->held) &&
		    (kept->entry.epoch != 0 || kept_has_heir(kept)))
			return TARGET_READY;
		return is_verified ? TARGET_VERIFIED : TARGET_RECEIVING;
	case KEEPER_CLAIMING:
	case KEEPER_PROMOTING:
		return TARGET_FINALIZING;
	case KEEPER_DROPPING:
		return TARGET_DISCARDING;
	default:
		return kept->taking.attempt > 0 ? TARGET_WAITING : TARGET_PREPARING;
	}
}

uint64_t keeper_view_taking(const struct keeper *keeper, uint32_t partition,
			    struct migration_view *view)
{
	const struct kept *kept = &keeper->kept[partition];

	*view = view_of(kept);
	view->job = kept->taking.job;
	view->attempt = RTE_MAX(kept->taking.attempt, 1u);
	view->reason = kept->taking.obstacle;
	view->phase = phase_of_taking(kept);
	view->is_in_doubt = heir_awaits_winner(keeper, kept) ||
			    (kept_has_heir(kept) && kept_is(kept, KEEPER_CLOSED) &&
			     kept->held.is_whole && !held_is_released(&kept->held));
	return kept->taking.served_ms;
}

bool keeper_view_backup(const struct keeper *keeper, uint32_t partition,
			struct migration_view *view)
{
	const struct kept *kept = keeper->kept ? &keeper->kept[partition] : NULL;
	const struct sent_copy *copy = kept ? sending_find_new(kept) : NULL;

	if (copy ? copy->is_for_move || copy->is_given_up || copy->state < SENT_SYNCING
		 : !kept || !kept_is(kept, KEEPER_FOLLOWING) || kept->entry.epoch != 0 ||
			    kept->taking.job != 0 || kept_has_heir(kept))
		return false;
	*view = view_of(kept);
	view->is_backup = true;
	view->reason = is_scanned_again(copy) ? MIGRATION_DELTAS_LOST : MIGRATION_NO_REASON;
	view->is_source = copy != NULL;
	view->job = copy ? copy->number : kept->held.number;
	view->peer = copy ? copy->peer.life.id : kept->held.peer.life.id;
	view->phase = copy ? (uint32_t)phase_of_copy(copy) : (uint32_t)TARGET_RECEIVING;
	return true;
}
