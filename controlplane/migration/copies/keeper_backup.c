/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's backup: takes the copy, watches the owner, and claims the partition when that has gone. */
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/dataplane_memory.h"

/* Between two times that the owner is told of the copy. */
#define HOLDING_MS 1000u
/* A backup that the table names tells it that often with up to so many partitions, and in proportion less often with more. */
#define HOLDING_PARTITIONS 256u
/* An owner whose end is proven must have been silent for longer than one that lives ever is. */
#define ENDED_MS 200u
/* The second backup lets the first one claim. */
#define SECOND_MS 300u

static void decline(struct keeper *keeper, uint64_t to, const struct copy_note *offer,
		    enum copy_reason reason)
{
	keeper_tell(keeper, to,
		    &(struct copy_note){ .kind = COPY_NOTE_DECLINE,
					 .partition = offer->partition,
					 .copy = offer->copy,
					 .reason = reason });
}

void backup_drop(struct keeper *keeper, struct replica *replica)
{
	if (replica_has_heir(replica) && !held_is_releasing(&replica->held))
		keeper_say(keeper, replica->held.peer.life.id, COPY_NOTE_DECLINE, replica,
			   replica->held.number);
	full_sync_end(keeper->options.syncs, replica->partition);
	replica->entry = (struct partition_entry){ 0 };
	replica->has_old_copy = false;
	keeper_move(keeper, replica, KEEPER_DROPPING);
	keeper_command(keeper, replica, PARTITION_DROP)->slot_max = UINT32_MAX;
}

/* ---- offers ---- */

/* The copy that is offered takes the place of the present one. */
static void turn_to_offer(const struct keeper *keeper, struct held_copy *held)
{
	const struct copy_note offer = held->offer;
	const struct keeper_peer offerer = held->offerer;
	uint64_t version = held->version;
	bool is_resumed = offer.kind == COPY_NOTE_RESUME;

	held_begin(held, offer.kind_of_copy == COPY_HEIR ? HEIR_RECEIVING : BACKUP_WATCHING);
	held->peer = offerer;
	held->number = offer.copy;
	held->first = (struct partition_entry){ .epoch = offer.epoch,
						.change = is_resumed ? 0 : offer.change + 1 };
	held->version = version;
	held->heard_ms = keeper->now_ms;
	held->claim_at_ms = keeper->now_ms + keeper_times_of(keeper, &offerer.life).claim_ms;
	held->tell_at_ms = keeper->now_ms + HOLDING_MS;
	held->is_verified = is_resumed;
	held->has_peer_served = !is_resumed;
}

static void follow(struct keeper *keeper, struct replica *replica, enum partition_command_kind kind)
{
	struct partition_command *command = keeper_command(keeper, replica, kind);

	command->copy = replica->held.number;
	command->token = replica->held.peer.token_in;
	command->ipv4 = replica->held.peer.ipv4;
	command->keeps_reserve = held_by_backup(&replica->held);
	command->is_refill = refill_covers(keeper, replica->partition);
	keeper_move(keeper, replica, KEEPER_FOLLOWING);
}

/* What is still to come of a copy that this node has begun to take. */
static struct room_need find_rest(const struct replica *replica)
{
	const struct sync_progress *progress = &replica->progress;

	if (!replica_is(replica, KEEPER_FOLLOWING) || replica->entry.epoch != 0 ||
	    progress->items >= progress->items_expected)
		return (struct room_need){ 0 };
	return room_need_of(progress->items_expected - progress->items,
			    progress->bytes_expected -
				    RTE_MIN(progress->bytes, progress->bytes_expected));
}

/* Whether the copy fits beside all that are on their way here. Those of other workers take the node's memory, but not this worker's index. */
static bool has_room_for(const struct keeper *keeper, uint32_t partition, enum room_use use,
			 struct room_need need)
{
	uint32_t worker_count = dataplane_worker_count(keeper->options.dataplane);
	const struct partition_set *due = keeper_due(keeper);
	struct room room;

	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		const struct room_need rest = find_rest(&keeper->replica[p]);

		need.bytes += rest.bytes;
		if (p % worker_count == partition % worker_count)
			need.entries += rest.entries;
	}
	dataplane_room(keeper->options.dataplane, partition, &room);
	return room_take(&room, need, use) == ROOM_NO_LIMIT;
}

static bool is_planned_here(const struct keeper *keeper, const struct replica *replica)
{
	const struct partition_goal *goal =
		placement_goal(keeper->options.cluster, replica->partition);

	if (!replica_is(replica, KEEPER_IDLE) || replica_is_mine(keeper, replica))
		return false;
	for (uint32_t i = 0; goal && i < COPY_COUNT_MAX; i++) {
		if (goal->nodes[i] == keeper->self.id)
			return true;
	}
	/* Without a plan, a missing copy is sure to come only if every member needs one. */
	return replica->taking.job != 0 || keeper->candidate_count <= keeper->backups_wanted;
}

/* Estimates what the worker of an invitation is about to get. Keys spread evenly, so a partition that is only planned counts like the
 * smaller one of the last two invitations. One unusual partition then misleads nobody.
 */
static struct room_need expect_arrivals(struct keeper *keeper, const struct replica *invited)
{
	const uint32_t worker_count = dataplane_worker_count(keeper->options.dataplane);
	const struct room_need own = find_rest(invited);
	struct room_need usual = { 0 }, sum = { 0 };

	if (keeper->invited_partition != invited->partition)
		usual = own.entries < keeper->invited_need.entries ? own : keeper->invited_need;
	keeper->invited_partition = invited->partition;
	keeper->invited_need = own;
	for (uint32_t p = invited->partition % worker_count;
	     p < cluster_owners(keeper->options.cluster)->partition_count; p += worker_count) {
		const struct replica *replica = &keeper->replica[p];
		const struct room_need need =
			is_planned_here(keeper, replica) ? usual : find_rest(replica);

		sum.entries += need.entries;
		sum.bytes += need.bytes;
	}
	return sum;
}

static enum room_use find_use(const struct keeper *keeper, const struct replica *replica)
{
	if (replica->held.offer.kind_of_copy == COPY_HEIR)
		return ROOM_FOR_OWNER;
	return refill_covers(keeper, replica->partition) ? ROOM_FOR_REFILL : ROOM_FOR_COPY;
}

static bool has_any_old_copy(const struct replica *replica)
{
	return replica->has_old_copy || replica->shelved.version != 0;
}

static bool fits_offer(const struct keeper *keeper, const struct replica *replica,
		       enum room_use use, struct room_need freed)
{
	struct room_need need = room_need_of(replica->held.offer.items, replica->held.offer.bytes);

	need.bytes -= RTE_MIN(need.bytes, freed.bytes);
	need.entries -= RTE_MIN(need.entries, freed.entries);
	return has_room_for(keeper, replica->partition, use, need);
}

/* A shelf frees the old copy's entries of the index. It must not make this node refuse writes. */
static bool fits_beside_old_copy(const struct keeper *keeper, const struct replica *replica)
{
	const enum room_use use = find_use(keeper, replica);

	return fits_offer(keeper, replica, use > ROOM_FOR_WRITES ? use : ROOM_FOR_WRITES,
			  (struct room_need){ .entries = old_copy_room(keeper, replica).entries });
}

/* A node that is full of old copies may have to drop several before the first new one fits. */
static bool may_come_to_fit(const struct keeper *keeper, const struct replica *replica)
{
	struct room_need freed = old_copy_room(keeper, replica);

	if (fits_offer(keeper, replica, find_use(keeper, replica), freed))
		return true;
	if (!has_any_old_copy(replica))
		return false;
	freed.bytes = old_copy_total_bytes(keeper);
	return fits_offer(keeper, replica, find_use(keeper, replica), freed);
}

static enum copy_reason judge_invitation(struct keeper *keeper, struct replica *replica)
{
	const struct copy_note *offer = &replica->held.offer;
	enum copy_kind kind = (enum copy_kind)offer->kind_of_copy;
	bool is_heir = offer->kind_of_copy == COPY_HEIR;

	if (offer->kind != COPY_NOTE_INVITE || (!is_heir && offer->kind_of_copy != COPY_BACKUP) ||
	    (is_heir ? replica->taking.job == 0 : gossip_self(keeper->gossip)->health.is_sick) ||
	    !keeper->is_able || cluster_phase(keeper->options.cluster) != CLUSTER_MEMBER ||
	    offer->epoch !=
		    cluster_table_epoch(cluster_owners(keeper->options.cluster), offer->partition))
		return COPY_REASON_BUSY;
	return !may_come_to_fit(keeper, replica) || !keeper_prepare(keeper, kind)
		       ? COPY_REASON_NO_MEMORY
		       : COPY_REASON_NONE;
}

void backup_take_offer(struct keeper *keeper, struct replica *replica)
{
	struct held_copy *held = &replica->held;
	enum copy_reason reason;

	if (full_sync_find(keeper->options.syncs, replica->partition))
		return; /* an earlier one is ending */
	reason = judge_invitation(keeper, replica);
	if (reason == COPY_REASON_NONE && has_any_old_copy(replica) &&
	    !old_copy_make_way(keeper, replica, fits_beside_old_copy(keeper, replica)))
		return;
	if (reason != COPY_REASON_NONE) {
		if (reason == COPY_REASON_NO_MEMORY)
			replica->taking.obstacle = MIGRATION_OUT_OF_MEMORY;
		decline(keeper, held->offerer.life.id, &held->offer, reason);
		held->offer.kind = 0;
		return;
	}
	replica->entry = (struct partition_entry){ 0 };
	replica->progress = (struct sync_progress){ .items_expected = held->offer.items,
						    .bytes_expected = held->offer.bytes };
	replica->taking.attempt++;
	turn_to_offer(keeper, held);
	follow(keeper, replica, PARTITION_BEGIN_COPY);
	replica->command.expected = expect_arrivals(keeper, replica);
}

/* The worker is ready for the copy. */
static void begin_taking(struct keeper *keeper, struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	const struct full_sync_name name = { replica->partition, held->number, held->peer.life.id };

	if (replica->command.kind == PARTITION_BEGIN_COPY &&
	    !full_sync_receive(keeper->options.syncs, name))
		backup_drop(keeper, replica);
	else
		keeper_say(keeper, name.peer, COPY_NOTE_READY, replica, name.copy);
}

/* Notes how far it has come, and ends it when the owner has gone on. False: it has failed. */
static bool watch_sync(struct keeper *keeper, struct replica *replica)
{
	const struct full_sync *sync = full_sync_find(keeper->options.syncs, replica->partition);

	if (!sync || sync->is_source || sync->state == FULL_SYNC_ENDING)
		return true;
	replica->progress.items = sync->items;
	replica->progress.bytes = sync->bytes;
	if (sync->state == FULL_SYNC_FAILED) {
		replica->taking.obstacle = sync->reason;
		replica->shelved.is_in_the_way =
			replica->shelved.version != 0 && sync->reason == MIGRATION_OUT_OF_MEMORY;
		return false;
	}
	if (replica->entry.epoch != 0 || !replica_proposal_is(replica, PROPOSAL_NONE) ||
	    !replica_is(replica, KEEPER_FOLLOWING))
		full_sync_end(keeper->options.syncs, replica->partition);
	return true;
}

/* Whether a later owner than the present one has won with an entry that names this node, and wants to go on with its copy. */
static bool is_asked_to_resume(const struct replica *replica)
{
	const struct held_copy *held = &replica->held;

	return held->offer.kind == COPY_NOTE_RESUME && held->offer.epoch > held->first.epoch &&
	       held->offer.epoch == replica->entry.epoch &&
	       node_life_equals(&replica->entry.owner, &held->offerer.life);
}

/* Two backups may differ in writes that were not acknowledged. Then this one keeps its data until it is voted out. */
static void resume(struct keeper *keeper, struct replica *replica)
{
	const struct copy_note offer = replica->held.offer;

	turn_to_offer(keeper, &replica->held);
	replica->giving.target = 0;
	if (offer.version == replica->held.version)
		follow(keeper, replica, PARTITION_RESUME_COPY);
	else
		decline(keeper, replica->held.peer.life.id, &offer, COPY_REASON_NONE);
}

/* ---- watching the owner ---- */

static uint64_t answered_ms(const struct keeper *keeper, const struct replica *replica)
{
	return dataplane_copy_answered_ms(keeper->options.dataplane, replica->partition);
}

/* An owner may still send although it serves no more: when it is troubled, or when its word that it has handed over does not come. */
static bool is_owner_gone(struct keeper *keeper, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	uint64_t quiet_ms = RTE_MAX(answered_ms(keeper, replica), replica->since_ms);

	if (keeper_has_ended(keeper, &held->peer))
		return keeper->now_ms >= quiet_ms + ENDED_MS;
	if (!cluster_is_active(keeper->options.cluster, &held->peer.life))
		return true;
	if (held->expecting_ms != 0)
		return keeper_is_lost(keeper, &held->peer.life, held->expecting_ms);
	/* A new copy cannot take over, so it goes on for as long as the owner sends. */
	return keeper_is_lost(keeper, &held->peer.life, quiet_ms) &&
	       (keeper->now_ms >= RTE_MAX(quiet_ms, keeper->awake_ms) +
					  keeper_times_of(keeper, &held->peer.life).claim_ms ||
		(replica->entry.epoch != 0 &&
		 member_is_troubled(keeper_find(keeper, &held->peer.life))));
}

/* A lane that was closed or forgotten while its owner was lost is never opened again. */
static bool is_lane_closed(const struct keeper *keeper, const struct replica *replica)
{
	uint64_t ignored_ms =
		dataplane_copy_ignored_ms(keeper->options.dataplane, replica->partition);

	return ignored_ms != 0 && keeper->now_ms < ignored_ms + KEEPER_LEASE_MS;
}

/* A hand-over to this node is due, or the next owner has not begun to serve. Its lane may carry other partitions meanwhile, so it is never quiet. */
static bool expects_new_owner(const struct replica *replica)
{
	if (replica->taking.job != 0 && replica->entry.epoch != 0)
		return true;
	return !replica->held.has_peer_served;
}

/* This node could win a claim and end before it serves. The snapshot of the stopped owner would then count as outdated, and as a loss. */
static bool stops_after_owner(const struct keeper *keeper, const struct replica *replica)
{
	const struct member *owner;

	if (!cluster_is_about_to_end(keeper->options.cluster))
		return false;
	owner = membership_find(keeper->members, replica->held.peer.life.id);
	return member_has_left(owner);
}

static void step_following(struct keeper *keeper, struct replica *replica)
{
	if (!expects_new_owner(replica))
		replica->held.expecting_ms = 0;
	else if (replica->held.expecting_ms == 0)
		replica->held.expecting_ms = keeper->now_ms;
	if (held_is(&replica->held, BACKUP_RELEASED) || is_asked_to_resume(replica))
		keeper_command(keeper, replica, PARTITION_STOP_COPY);
	else if (held_is(&replica->held, BACKUP_SHUT_OUT) ||
		 (is_owner_gone(keeper, replica) && !stops_after_owner(keeper, replica)))
		keeper_command(keeper, replica, PARTITION_CLOSE_COPY);
}

/* The worker acknowledges nothing more. It may have done so until a moment ago, so the lease is counted anew. */
static void close_copy(struct keeper *keeper, struct replica *replica)
{
	struct held_copy *held = &replica->held;

	held->is_verified |= replica->command.is_done;
	if (replica->command.kind == PARTITION_CLOSE_COPY) {
		held_advance(held, BACKUP_ABANDONED);
		keeper_note_closed(keeper, &held->peer.life);
	}
	held->version = replica->command.stats.version_last;
	held->heard_ms = RTE_MAX(held->heard_ms, answered_ms(keeper, replica));
	held->claim_at_ms =
		answered_ms(keeper, replica) + keeper_times_of(keeper, &held->peer.life).claim_ms;
	keeper_move(keeper, replica, KEEPER_CLOSED);
}

/* ---- claims ---- */

/* Whether another backup has won the partition, and is about to ask this node to go on. */
static bool has_rival(const struct keeper *keeper, const struct replica *replica)
{
	const struct node_life *owner = &replica->entry.owner;

	return owner->id != replica->held.peer.life.id && owner->id != keeper->self.id &&
	       !cluster_is_end_proven(keeper->options.cluster, owner);
}

/* A standstill may have been a jump of this node's clock, so it does not count against the owner. */
static bool is_lease_over(const struct keeper *keeper, const struct held_copy *held)
{
	const uint64_t claim_ms = keeper_times_of(keeper, &held->peer.life).claim_ms;
	const uint64_t rest_ms = held->claim_at_ms - RTE_MIN(held->claim_at_ms, keeper->asleep_ms);

	return keeper->now_ms >= held->claim_at_ms &&
	       keeper->now_ms >= keeper->awake_ms + RTE_MIN(rest_ms, claim_ms);
}

static bool may_claim(const struct keeper *keeper, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;

	if (held_is(held, BACKUP_RELEASED))
		return true;
	if ((replica->entry.backups[1].id == keeper->self.id || has_rival(keeper, replica)) &&
	    keeper->now_ms < replica->since_ms + SECOND_MS)
		return false;
	return is_lease_over(keeper, held) || keeper_has_ended(keeper, &held->peer);
}

/* Whether a life that has all of the partition should stay in step after this node's claim. */
static bool may_stay(struct keeper *keeper, const struct replica *replica,
		     const struct node_life *life)
{
	const struct held_copy *held = &replica->held;

	return life->id != keeper->self.id &&
	       !cluster_is_end_proven(keeper->options.cluster, life) &&
	       (life->id != held->peer.life.id || held_is_released(held) ||
		held_is_releasing(held)) &&
	       !keeper_is_lost(keeper, life, keeper->now_ms);
}

/* The table shows the new owner to the other nodes before it serves. Their requests wait here meanwhile. */
void backup_begin_claiming(struct keeper *keeper, struct replica *replica)
{
	keeper_move(keeper, replica, KEEPER_CLAIMING);
	owner_park(keeper, replica, PARTITION_ALL_FENCED);
}

void backup_claim(struct keeper *keeper, struct replica *replica)
{
	struct node_life backups[BACKUP_COUNT_MAX] = { 0 };
	uint32_t count = 0;

	assert(replica_is(replica, KEEPER_CLOSED) &&
	       replica->held.is_verified); /* rules 2 and 3 of keeper.h */
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX && count < BACKUP_COUNT_MAX; i++) {
		const struct node_life *life = partition_entry_life(&replica->entry, i);

		if (may_stay(keeper, replica, life))
			backups[count++] = *life;
	}
	backup_begin_claiming(keeper, replica);
	ownership_take(keeper, replica, &replica->entry);
	ownership_set_backups(keeper, replica, backups);
}

/* The owner's proposal may still be on its way. If this node were named without the data, the backup that it replaces could never claim. */
static bool may_be_named(const struct keeper *keeper, const struct replica *replica)
{
	const struct cluster *cluster = keeper->options.cluster;
	const struct node_life *owner = &replica->held.peer.life;

	/* A leaving node does not wait for an expired owner to return, because a kept copy would hold up the leave. */
	return ((keeper_find(keeper, owner) &&
		 gossip_self(keeper->gossip)->state != NODE_LEAVING) ||
		cluster_table_standing_of(cluster_table_of(cluster), owner) != TABLE_EXPIRED) &&
	       recovery_reason(cluster, replica->partition) == RECOVERY_NO_REASON;
}

static void step_closed(struct keeper *keeper, struct replica *replica)
{
	if (!replica->held.is_verified)
		backup_drop(keeper, replica);
	else if (replica->entry.epoch == 0 && !may_be_named(keeper, replica))
		old_copy_retire(keeper, replica);
	else if (replica->entry.epoch == 0)
		return;
	else if (is_asked_to_resume(replica))
		resume(keeper, replica);
	else if (may_claim(keeper, replica))
		backup_claim(keeper, replica);
}

static void leave_out_silent(struct keeper *keeper, struct replica *replica)
{
	struct node_life backups[BACKUP_COUNT_MAX] = { 0 };

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (may_stay(keeper, replica, &replica->proposal.next.backups[i]))
			backups[i] = replica->proposal.next.backups[i];
	}
	ownership_set_backups(keeper, replica, backups);
}

/* A backup that its own owner has left out waits like one that was never named, because the owner may have proposed to name it again.
 *
 * For example, a replaces its backup b by c, changes back to b, and dies before that second change is committed. The claim of b loses to the
 * first change. If b dropped its copy then, the second change would make c drop the last one.
 */
static void end_lost_claim(struct keeper *keeper, struct replica *replica)
{
	const struct partition_entry rival = replica->proposal.rival;

	if (rival.epoch != replica->held.first.epoch || held_is_releasing(&replica->held)) {
		old_copy_retire(keeper, replica);
		return;
	}
	/* Only a later entry can name this copy again. */
	replica->held.first.change = rival.change + 1;
	replica->entry = (struct partition_entry){ 0 };
	keeper_move(keeper, replica, KEEPER_CLOSED);
}

static void step_claiming(struct keeper *keeper, struct replica *replica)
{
	if (replica_proposal_is(replica, PROPOSAL_LOST))
		end_lost_claim(keeper, replica);
	else if (is_asked_to_resume(replica) && !replica->proposal.may_be_decided)
		keeper_move(keeper, replica, KEEPER_CLOSED);
	else if (replica_proposal_is(replica, PROPOSAL_DECIDED))
		owner_promote(keeper, replica);
	else
		leave_out_silent(keeper, replica);
}

/* ---- steps ---- */

/* A backup knows each entry that names it before the map has that epoch. So a later epoch does without it. */
static bool is_left_out(const struct keeper *keeper, const struct replica *replica)
{
	return cluster_table_epoch(cluster_owners(keeper->options.cluster), replica->partition) >
		       RTE_MAX(replica->entry.epoch, replica->held.first.epoch) &&
	       !heir_awaits_winner(keeper, replica);
}

static bool is_named_by_table(const struct keeper *keeper, const struct replica *replica)
{
	return replica_is(replica, KEEPER_FOLLOWING) && replica->held.expecting_ms == 0 &&
	       cluster_own_entry(keeper->options.cluster, replica->partition)->epoch != 0;
}

static uint32_t find_reminder_ms(const struct keeper *keeper, const struct replica *replica)
{
	if (held_is_releasing(&replica->held))
		return KEEPER_REPEAT_MS;
	return is_named_by_table(keeper, replica)
		       ? HOLDING_MS *
				 RTE_MAX(cluster_owners(keeper->options.cluster)->partition_count /
						 HOLDING_PARTITIONS,
					 1u)
		       : HOLDING_MS;
}

static void remind_peer(struct keeper *keeper, struct replica *replica)
{
	struct held_copy *held = &replica->held;

	if (held_is_releasing(held) && !replica_is(replica, KEEPER_CLOSED) &&
	    !heir_awaits_winner(keeper, replica))
		return;
	if (!is_named_by_table(keeper, replica))
		held->tell_at_ms = RTE_MIN(held->tell_at_ms, keeper->now_ms + HOLDING_MS);
	if (!keeper_is_due(keeper, &held->tell_at_ms, find_reminder_ms(keeper, replica)) ||
	    !keeper_find(keeper, &held->peer.life))
		return;
	if (held_is_releasing(held) && held_has_heir(held))
		keeper_tell(keeper, held->peer.life.id, &held->hand_over);
	else if (held_is_releasing(held))
		keeper_say(keeper, held->peer.life.id, COPY_NOTE_RELEASE, replica, held->number);
	else
		keeper_tell(keeper, held->peer.life.id,
			    &(struct copy_note){
				    .kind = COPY_NOTE_HOLDING,
				    .partition = replica->partition,
				    .copy = held->number,
				    .epoch = held->has_peer_served ? 0 : held->first.epoch });
}

void backup_step(struct keeper *keeper, struct replica *replica)
{
	const struct partition_entry *own =
		cluster_own_entry(keeper->options.cluster, replica->partition);

	if (partition_entry_compare(own, &replica->held.first) >= 0 &&
	    partition_entry_compare(own, &replica->entry) > 0)
		replica->entry = *own;
	if (old_copy_watch_shelf(keeper, replica))
		return;
	if (replica->held.is_dismissed || is_left_out(keeper, replica) ||
	    !watch_sync(keeper, replica)) {
		old_copy_retire(keeper, replica);
		return;
	}
	remind_peer(keeper, replica);
	if (replica_has_heir(replica))
		heir_step(keeper, replica);
	else if (replica_is(replica, KEEPER_FOLLOWING))
		step_following(keeper, replica);
	else if (replica_is(replica, KEEPER_CLOSED))
		step_closed(keeper, replica);
	else
		step_claiming(keeper, replica);
}

void backup_done(struct keeper *keeper, struct replica *replica)
{
	const struct partition_command *command = &replica->command;

	switch (command->kind) {
	case PARTITION_DROP:
		replica->giving.target = 0;
		replica->is_doubted = false;
		keeper_move(keeper, replica, KEEPER_IDLE);
		break;
	case PARTITION_SHELVE:
	case PARTITION_UNSHELVE:
		old_copy_moved(keeper, replica);
		break;
	case PARTITION_CLEAR_SHELF:
		break;
	case PARTITION_VERIFY:
		heir_verified(keeper, replica);
		break;
	case PARTITION_STOP_COPY:
	case PARTITION_CLOSE_COPY:
		close_copy(keeper, replica);
		break;
	case PARTITION_COPY_DRAIN: /* to an heir */
	case PARTITION_DEMOTE:
		if (!command->is_ok)
			keeper_command(keeper, replica, PARTITION_DEMOTE)->is_handed_over = true;
		break;
	default:
		if (command->is_ok)
			begin_taking(keeper, replica);
		else
			keeper_move(keeper, replica,
				    command->kind == PARTITION_RESUME_COPY ? KEEPER_CLOSED
									   : KEEPER_IDLE);
		break;
	}
}

/* A DECLINE would then let the owner go on alone. */
static bool is_about_to_claim(const struct replica *replica)
{
	return held_is(&replica->held, HEIR_VERIFIED) ||
	       (held_is(&replica->held, BACKUP_ABANDONED) && replica->entry.epoch != 0);
}

void backup_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		 const struct copy_note *note)
{
	struct held_copy *held = &replica->held;
	bool is_present = note->copy == held->number && from == held->peer.life.id &&
			  keeper_find(keeper, &held->peer.life);

	if (note->kind == COPY_NOTE_DISMISS) {
		held->is_dismissed |= is_present;
		if (note->copy == held->offer.copy)
			held->offer.kind = 0;
	} else if (note->kind == COPY_NOTE_RELEASE) {
		if (is_present)
			held_advance(held, BACKUP_RELEASED);
	} else if (note->kind == COPY_NOTE_SEARCH) {
		if (is_present && is_lane_closed(keeper, replica))
			held_advance(held, held_by_heir(held) ? HEIR_SHUT_OUT : BACKUP_SHUT_OUT);
	} else if (!is_present) {
		held->offer = *note;
		held->offerer = keeper_peer_of(keeper, from);
	} else if (!replica_is(replica, KEEPER_FOLLOWING)) {
		if (!is_about_to_claim(replica))
			decline(keeper, from, note, COPY_REASON_BUSY);
	} else if (!replica->has_command) {
		keeper_say(keeper, from, COPY_NOTE_READY, replica, held->number);
	}
}
