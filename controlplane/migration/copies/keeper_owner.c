/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's owner: has its backups entered, begins to serve after a claim, and hands over. */
#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/keeper_state.h"

/* Between two attempts to hand over. */
#define HAND_OVER_PAUSE_MS 1000u

void owner_begin(struct keeper *keeper, struct kept *kept)
{
	kept->entry = *cluster_entry(keeper->options.cluster, kept->partition);
	kept->owner = (struct owner_side){ 0 };
	keeper_move(keeper, kept, KEEPER_OWNING);
}

/* No entry names the other end of a move with one copy, but that node may have served, too. An operator's claim accepts a store's loss. */
static void doubt_move(const struct keeper *keeper, struct kept *kept)
{
	const struct held_copy *was = &kept->held;
	struct cluster *cluster = keeper->options.cluster;

	if (was->is_insisting && !cluster_is_cache(cluster))
		return;
	if (held_is(was, FORMER_SUCCEEDING) || (held_by_heir(was) && !held_is(was, HEIR_VERIFIED)))
		kept->is_doubted |= cluster_doubt(cluster, kept->partition, LOSS_UNFINISHED_MOVE);
}

void owner_promote(struct keeper *keeper, struct kept *kept)
{
	if (kept_has_heir(kept))
		doubt_move(keeper, kept);
	kept->entry = kept->proposal.next;
	kept->owner = (struct owner_side){ 0 };
	keeper_move(keeper, kept, KEEPER_PROMOTING);
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		struct keeper_peer peer = keeper_peer_of(keeper, kept->entry.backups[i].id);

		peer.life = kept->entry.backups[i];
		if (peer.life.id != 0)
			sending_begin(keeper, kept, peer)->is_named = true;
	}
}

/* ---- being deposed ---- */

static bool is_deposed(const struct keeper *keeper, const struct kept *kept)
{
	const struct partition_entry *own =
		cluster_own_entry(keeper->options.cluster, kept->partition);

	/* It claims the partition again, and is emptied then. */
	if (kept_is(kept, KEEPER_OWNING) && kept->is_doubted)
		return true;
	if (kept_is(kept, KEEPER_OWNING) &&
	    cluster_is_voted_out(keeper->options.cluster, kept->partition))
		return true;
	/* two backups have claimed one after the other, and would wait for each other */
	if (kept_is(kept, KEEPER_PROMOTING) && own->epoch > kept->proposal.next.epoch)
		return true;
	return kept_proposal_is(kept, PROPOSAL_LOST) ||
	       (partition_map_owner(keeper->map, kept->partition) != keeper->self.id &&
		partition_map_epoch(keeper->map, kept->partition) >= kept->entry.epoch);
}

static void stop_serving(const struct keeper *keeper, const struct kept *kept)
{
	cluster_hold(keeper->options.cluster, kept->partition, false);
	cluster_publish(keeper->options.cluster);
}

/* ---- proposals ---- */

/* Only a decision frees the owner of a backup that it has proposed. */
static void follow_proposal(struct kept *kept)
{
	if (!kept_proposal_is(kept, PROPOSAL_DECIDED))
		return;
	kept->entry = kept->proposal.next;
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->is_named && !partition_entry_names(&kept->entry, &copy->peer.life)) {
			copy->is_named = false;
			copy->is_given_up = true;
		}
	}
}

static void propose(struct keeper *keeper, struct kept *kept)
{
	struct partition_entry next = { .owner = keeper->self };

	placing_select(keeper, kept, next.backups);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->state != SENT_NEEDED || copy->is_named)
			continue;
		copy->is_named = partition_entry_names(&next, &copy->peer.life);
		copy->is_given_up = !copy->is_named;
	}
	ownership_set_backups(keeper, kept, next.backups);
}

/* ---- steps ---- */

static void watch_copies(struct keeper *keeper, struct kept *kept)
{
	struct owner_side *owner = &kept->owner;

	for (struct sent_copy *copy = owner->copies; copy < owner->copies + COPY_SLOTS; copy++) {
		if (copy->state == SENT_NONE)
			continue;
		sending_watch(keeper, kept, copy);
		if (copy->is_for_move && !copy->is_named &&
		    copy->peer.life.id != kept->giving.target)
			copy->is_given_up = true;
		/* no entry will name it, and a move would wait for it */
		if (keeper->backups_wanted == 0 && copy->kind != COPY_HEIR && !copy->is_named)
			copy->is_given_up = true;
	}
}

/* Whether the members have decided on exactly the copies that replies wait for. */
static bool is_steady(const struct kept *kept)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->state != SENT_NONE && (copy->state != SENT_NEEDED || copy->is_given_up))
			return false;
	}
	return kept_is_decided(kept);
}

bool owner_park(struct keeper *keeper, struct kept *kept, enum partition_access access)
{
	if (dataplane_set_access(keeper->options.dataplane, kept->partition, access) != 0)
		return false;
	kept->is_parking = true;
	return true;
}

static void hand_over(struct keeper *keeper, struct kept *kept, const struct sent_copy *target)
{
	/* This node would become the target's backup on a closed lane, and take the partition back, again and again. */
	if (keeper_has_closed(keeper, &target->peer.life))
		return;
	if (!keeper_is_due(keeper, &kept->owner.hand_over_at_ms, HAND_OVER_PAUSE_MS) ||
	    !owner_park(keeper, kept, PARTITION_ALL_FENCED))
		return;
	keeper_command(keeper, kept, PARTITION_COPY_DRAIN)->slot =
		(uint32_t)(target - kept->owner.copies);
}

/* This is a hand-over to itself: requests wait, the backups get the last writes, and they go on with their copies in the next epoch. */
static void renew_epoch(struct keeper *keeper, struct kept *kept)
{
	if (!keeper_is_due(keeper, &kept->owner.hand_over_at_ms, HAND_OVER_PAUSE_MS) ||
	    !keeper_prepare(keeper, COPY_HEIR) || !owner_park(keeper, kept, PARTITION_ALL_FENCED))
		return;
	kept->owner.is_renewing = true;
	keeper_command(keeper, kept, PARTITION_COPY_DRAIN);
}

static void finalize(struct keeper *keeper, struct kept *kept)
{
	struct partition_command *command = keeper_command(keeper, kept, PARTITION_FINALIZE);

	command->epoch = kept->entry.epoch;
	command->version = kept->held.hand_over.version;
	command->is_emptied = kept->is_doubted;
}

/* A hand-over would wait for it in vain, and keep it from being replaced. */
static bool has_silent_copy(const struct kept *kept)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		if (kept->owner.copies[slot].is_silent)
			return true;
	}
	return false;
}

static void step_steady(struct keeper *keeper, struct kept *kept)
{
	const struct sent_copy *target = sending_find(kept, kept->giving.target);

	if (kept_is(kept, KEEPER_PROMOTING))
		finalize(keeper, kept);
	else if (keeper->is_able && kept->giving.target == 0 && !has_silent_copy(kept) &&
		 renewal_is_due(keeper, kept->partition))
		renew_epoch(keeper, kept);
	else if (keeper->backups_wanted == 0 && kept->giving.target == 0 && !kept->is_parking)
		keeper_move(keeper, kept, KEEPER_IDLE);
	else if (keeper->is_able && target && !has_silent_copy(kept))
		hand_over(keeper, kept, target);
	else if (keeper->is_able)
		placing_invite(keeper, kept);
}

void owner_step(struct keeper *keeper, struct kept *kept)
{
	follow_proposal(kept);
	if (is_deposed(keeper, kept)) {
		keeper->deposals += kept_is(kept, KEEPER_OWNING);
		if (keeper->backups_wanted == 0 && kept_is(kept, KEEPER_OWNING) &&
		    !kept_is_mine(keeper, kept))
			keeper_tell_forgotten(keeper, kept);
		ownership_withdraw(kept);
		kept->giving.target = 0;
		kept->giving.obstacle = MIGRATION_SUPERSEDED;
		stop_serving(keeper, kept);
		full_sync_end(keeper->options.syncs, kept->partition);
		keeper_command(keeper, kept, PARTITION_DEMOTE);
		return;
	}
	watch_copies(keeper, kept);
	propose(keeper, kept);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		if (sending_command(keeper, kept, &kept->owner.copies[slot]))
			return;
	}
	if (is_steady(kept))
		step_steady(keeper, kept);
}

/* ---- commands that are done ---- */

static enum held_state find_former_state(const struct sent_copy *successor)
{
	if (!successor)
		return FORMER_DEPOSED;
	return successor->kind == COPY_HEIR ? FORMER_HANDING_OVER : FORMER_RELEASING;
}

/* This node still has all that was acknowledged. If nobody goes on with it or votes it out, it claims the partition again. */
void owner_step_down(struct keeper *keeper, struct kept *kept, const struct sent_copy *successor)
{
	struct held_copy *held = &kept->held;

	held_begin(held, find_former_state(successor));
	held->first = kept->entry;
	held->version = kept->command.stats.version_last;
	held->heard_ms = keeper->now_ms;
	held->claim_at_ms = keeper->now_ms + KEEPER_LEASE_MS;
	held->is_whole = true;
	if (successor) {
		held->peer = successor->peer;
		held->number = successor->number;
		stop_serving(keeper, kept);
	}
	kept->owner = (struct owner_side){ 0 };
	keeper_move(keeper, kept, KEEPER_CLOSED);
}

static const char *tell_takeover(const struct held_copy *was)
{
	if (held_is_released(was))
		return "a partition was taken over";
	if (held_is(was, FORMER_DEPOSED))
		return "took its own partition again";
	if (held_is_releasing(was))
		return "took a partition back: the target of its move has not taken it";
	return held_by_heir(was) ? "took over a partition without its owner, which is dead"
				 : "took over a partition whose owner has failed";
}

/* Not the end of a move, nor an owner that has stepped down and takes its own partition back. */
static bool is_failover(const struct held_copy *was)
{
	return held_by_backup(was) && !held_is(was, BACKUP_RELEASED);
}

static void serve(struct keeper *keeper, struct kept *kept)
{
	const struct held_copy *was = &kept->held;
	char name[NODE_NAME_SIZE];

	kept->is_doubted &= !kept->command.is_emptied;
	if (!ownership_announce(keeper, kept))
		return; /* it is deposed at its next step */
	keeper_move(keeper, kept, KEEPER_OWNING);
	cluster_hold(keeper->options.cluster, kept->partition, true);
	membership_name(keeper->members, was->peer.life.id, name);
	if (is_failover(was)) {
		keeper->counters.failovers++;
		failover_log_note(&keeper->failovers, name, keeper->now_ms);
	}
	kept->giving.target = 0;
	kept->giving.obstacle = MIGRATION_PEER_SILENT;
	log_info(keeper->options.log, held_has_heir(was) ? "migration" : "copies",
		 tell_takeover(was), "partition=%u from=%s epoch=%u items=%" PRIu64,
		 kept->partition, name, kept->entry.epoch, kept->command.stats.items);
}

static void end_drain(struct keeper *keeper, struct kept *kept)
{
	const bool is_renewing = kept->owner.is_renewing;

	kept->owner.is_renewing = false;
	if (!kept->command.is_ok)
		return;
	owner_step_down(keeper, kept, is_renewing ? NULL : &kept->owner.copies[kept->command.slot]);
	if (is_renewing) {
		stop_serving(keeper, kept);
		backup_claim(keeper, kept);
	}
}

void owner_done(struct keeper *keeper, struct kept *kept)
{
	switch (kept->command.kind) {
	case PARTITION_FINALIZE:
		serve(keeper, kept);
		break;
	case PARTITION_COPY_DRAIN:
		end_drain(keeper, kept);
		break;
	case PARTITION_FREEZE:
		heir_hand_over(keeper, kept);
		break;
	case PARTITION_DEMOTE:
		owner_step_down(keeper, kept, NULL);
		break;
	default:
		sending_done(keeper, kept);
		break;
	}
}

/* ---- notes ---- */

void owner_tell_serving(struct keeper *keeper, const struct kept *kept, uint64_t to)
{
	/* The note is about no copy, but one with the number 0 would be refused. */
	keeper_tell(keeper, to,
		    &(struct copy_note){ .kind = COPY_NOTE_SERVING,
					 .partition = kept->partition,
					 .epoch = kept->entry.epoch,
					 .copy = 1 });
}

/* Right after a hand-over the other backups hear from the new owner. */
void owner_hear_holder(struct keeper *keeper, struct kept *kept, uint64_t from,
		       const struct copy_note *note)
{
	const struct sent_copy *copy = sending_find(kept, from);
	uint64_t number = note->copy;

	if (note->epoch != 0 && kept_is(kept, KEEPER_OWNING))
		owner_tell_serving(keeper, kept, from);
	if (kept_is(kept, KEEPER_PROMOTING) || (copy && (copy->number == number || copy->is_named)))
		return;
	if (partition_set_has(cluster_held(keeper->options.cluster), kept->partition))
		keeper_say(keeper, from, COPY_NOTE_DISMISS, kept, number);
	else if (!kept_is(kept, KEEPER_OWNING) &&
		 keeper->now_ms >= kept->since_ms + KEEPER_CLAIM_MS)
		keeper_say(keeper, from, COPY_NOTE_RELEASE, kept, number);
}
