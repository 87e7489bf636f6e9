/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's backup: takes the copy, watches the owner, and claims the partition when that has gone. */
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"

/* Between two times that the owner is told of the copy. */
#define HOLDING_MS 1000u
/* For a backup that the table names, that is only a safeguard. It waits this long with up to so many partitions, and longer with more. */
#define HOLDING_NAMED_MS 4000u
#define HOLDING_PARTITIONS 1024u
/* An owner whose end is proven must have been silent for longer than one that lives ever is. */
#define ENDED_MS 200u
/* The second backup lets the first one claim. */
#define SECOND_MS 300u

static void decline(struct replica_manager *manager, uint64_t to, const struct copy_note *offer,
		    enum copy_reason reason)
{
	manager_tell(manager, to,
		     &(struct copy_note){ .kind = COPY_NOTE_DECLINE,
					  .partition = offer->partition,
					  .copy = offer->copy,
					  .reason = reason });
}

void backup_drop(struct replica_manager *manager, struct replica *replica)
{
	if (replica_has_move_target(replica) && !held_is_releasing(&replica->held))
		manager_say(manager, replica->held.peer.instance.id, COPY_NOTE_DECLINE, replica,
			    replica->held.number);
	full_sync_end(manager->options.syncs, replica->partition);
	replica->entry = (struct partition_entry){ 0 };
	if (replica->spare.kind != SPARE_SHELVED)
		replica->spare.kind = SPARE_NONE;
	manager_move(manager, replica, MANAGER_DROPPING);
	manager_command(manager, replica, PARTITION_DROP)->slot_max = UINT32_MAX;
}

/* ---- offers ---- */

/* The copy that is offered takes the place of the present one. */
static void turn_to_offer(const struct replica_manager *manager, struct replica *replica)
{
	struct held_copy *held = &replica->held;
	const struct copy_note offer = held->offer;
	const struct manager_peer offerer = held->offerer;
	uint64_t version = held->version;
	bool is_resumed = offer.kind == COPY_NOTE_RESUME;

	replica_hold(replica, offer.kind_of_copy == COPY_MOVE_TARGET ? HELD_BY_MOVE_TARGET
								     : BACKUP_WATCHING);
	held->peer = offerer;
	held->number = offer.copy;
	held->first = (struct partition_entry){ .epoch = offer.epoch,
						.change = is_resumed ? 0 : offer.change + 1 };
	held->version = version;
	held->heard_ms = manager->now_ms;
	held->claim_at_ms = manager->now_ms + manager_times_of(manager, &offerer.instance).claim_ms;
	held->tell_at_ms = manager->now_ms + HOLDING_MS;
	held->is_verified = is_resumed;
	held->has_peer_served = !is_resumed;
	if (!is_resumed)
		recovery_hear_of_save(manager->options.cluster, replica->partition,
				      offer.saved_version);
}

static void follow(struct replica_manager *manager, struct replica *replica,
		   enum partition_command_kind kind)
{
	struct partition_command *command = manager_command(manager, replica, kind);

	command->copy = replica->held.number;
	command->token = replica->held.peer.token_in;
	command->ipv4 = replica->held.peer.ipv4;
	command->keeps_reserve = held_by_backup(&replica->held);
	command->is_refill = refill_covers(manager, replica->partition);
	manager_move(manager, replica, MANAGER_FOLLOWING);
}

static struct room_need subtract_need(struct room_need need, struct room_need there)
{
	need.bytes -= RTE_MIN(need.bytes, there.bytes);
	need.entries -= RTE_MIN(need.entries, there.entries);
	return need;
}

/* What is still to come of a copy that this node has begun to take. */
static struct room_need find_rest(const struct replica_manager *manager,
				  const struct replica *replica)
{
	const struct sync_progress *progress = &replica->progress;

	if (!replica_is(replica, MANAGER_FOLLOWING) || replica->entry.epoch != 0 ||
	    progress->items >= progress->items_expected)
		return (struct room_need){ 0 };
	if (replica->held.way == SYNC_BY_CATCH_UP)
		return subtract_need(
			room_need_of(progress->items_expected, progress->bytes_expected),
			dataplane_room_needed(manager->options.dataplane, replica->partition));
	return room_need_of(progress->items_expected - progress->items,
			    progress->bytes_expected -
				    RTE_MIN(progress->bytes, progress->bytes_expected));
}

/* Whether the copy fits beside all that are on their way here. Those of other workers take the node's memory, but not this worker's index. */
static bool has_room_for(const struct replica_manager *manager, uint32_t partition,
			 enum room_use use, struct room_need need)
{
	uint32_t worker_count = dataplane_worker_count(manager->options.dataplane);
	const struct partition_set *due = manager_due(manager);
	struct room room;

	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		const struct room_need rest = find_rest(manager, &manager->replica[p]);

		need.bytes += rest.bytes;
		if (p % worker_count == partition % worker_count)
			need.entries += rest.entries;
	}
	dataplane_room(manager->options.dataplane, partition, &room);
	return room_take(&room, need, use) == ROOM_NO_LIMIT;
}

static bool is_planned_here(const struct replica_manager *manager, const struct replica *replica)
{
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);

	if (!replica_is(replica, MANAGER_IDLE) || replica_is_mine(manager, replica))
		return false;
	for (uint32_t i = 0; goal && i < COPY_COUNT_MAX; i++) {
		if (goal->nodes[i] == manager->self.id)
			return true;
	}
	/* Without a plan, a missing copy is sure to come only if every member needs one. */
	return move_target_is_asking(replica) ||
	       manager->candidate_count <= manager->backups_wanted;
}

/* Estimates what the worker of an invitation is about to get. Keys spread evenly, so a partition that is only planned counts like the
 * smaller one of the last two invitations. One unusual partition then misleads nobody.
 */
static struct room_need expect_arrivals(struct replica_manager *manager,
					const struct replica *invited)
{
	const uint32_t worker_count = dataplane_worker_count(manager->options.dataplane);
	const struct room_need own = find_rest(manager, invited);
	struct room_need usual = { 0 }, sum = { 0 };

	if (manager->invited_partition != invited->partition)
		usual = own.entries < manager->invited_need.entries ? own : manager->invited_need;
	manager->invited_partition = invited->partition;
	manager->invited_need = own;
	for (uint32_t p = invited->partition % worker_count;
	     p < cluster_owners(manager->options.cluster)->partition_count; p += worker_count) {
		const struct replica *replica = &manager->replica[p];
		const struct room_need need =
			is_planned_here(manager, replica) ? usual : find_rest(manager, replica);

		/* The entries of an old copy are free before the new one needs them. */
		sum.entries += need.entries -
			       RTE_MIN(need.entries, spare_room_of(manager, replica).entries);
		sum.bytes += need.bytes;
	}
	return sum;
}

static enum room_use find_use(const struct replica_manager *manager, const struct replica *replica)
{
	if (replica->held.offer.kind_of_copy == COPY_MOVE_TARGET)
		return ROOM_FOR_OWNER;
	return refill_covers(manager, replica->partition) ? ROOM_FOR_REFILL : ROOM_FOR_COPY;
}

static bool fits_offer(const struct replica_manager *manager, const struct replica *replica,
		       enum room_use use, struct room_need freed)
{
	const struct room_need need =
		room_need_of(replica->held.offer.items, replica->held.offer.bytes);

	return has_room_for(manager, replica->partition, use, subtract_need(need, freed));
}

/* The offered copy takes the place of the partition's spare one, or arrives beside its shelf. A
 * shelf frees only entries of the index, and must not make this node refuse writes.
 */
static bool fits_now(const struct replica_manager *manager, const struct replica *replica,
		     enum sync_way way)
{
	struct room_need freed = spare_room_of(manager, replica);
	enum room_use use = find_use(manager, replica);

	if (replica->spare.kind >= SPARE_OLD && way != SYNC_BY_CATCH_UP && freed.bytes > 0) {
		use = use > ROOM_FOR_WRITES ? use : ROOM_FOR_WRITES;
		freed.bytes = 0;
	}
	return fits_offer(manager, replica, use, freed);
}

/* Whether the offered copy may fit when spare copies have given way. */
static bool may_come_to_fit(const struct replica_manager *manager, const struct replica *replica)
{
	const uint32_t worker_count = dataplane_worker_count(manager->options.dataplane);
	const uint32_t count = cluster_owners(manager->options.cluster)->partition_count;
	struct room_need freed = { .bytes = manager->spare.bytes };

	if (manager->now_ms < manager->spare.freed_ms)
		return true;
	if (freed.bytes == 0)
		return false;
	for (uint32_t p = replica->partition % worker_count;
	     p < count && freed.entries < replica->held.offer.items; p += worker_count) {
		if (manager->replica[p].spare_bytes > 0)
			freed.entries += spare_room_of(manager, &manager->replica[p]).entries;
	}
	return fits_offer(manager, replica, find_use(manager, replica), freed);
}

static enum copy_reason judge_invitation(struct replica_manager *manager, struct replica *replica)
{
	const struct copy_note *offer = &replica->held.offer;
	enum copy_kind kind = (enum copy_kind)offer->kind_of_copy;
	bool is_move_target = offer->kind_of_copy == COPY_MOVE_TARGET;

	if (offer->kind != COPY_NOTE_INVITE ||
	    (!is_move_target && offer->kind_of_copy != COPY_BACKUP) ||
	    (is_move_target ? !move_target_is_asking(replica)
			    : gossip_self(manager->gossip)->health.is_sick) ||
	    !manager->is_able || cluster_phase(manager->options.cluster) != CLUSTER_MEMBER ||
	    offer->epoch !=
		    cluster_table_epoch(cluster_owners(manager->options.cluster), offer->partition))
		return COPY_REASON_BUSY;
	return manager_prepare(manager, kind) ? COPY_REASON_NONE : COPY_REASON_NO_MEMORY;
}

static void refuse_offer(struct replica_manager *manager, struct replica *replica,
			 enum copy_reason reason)
{
	if (reason == COPY_REASON_NO_MEMORY)
		move_target_note_failure(replica, MIGRATION_OUT_OF_MEMORY);
	decline(manager, replica->held.offerer.instance.id, &replica->held.offer, reason);
	replica->held.offer.kind = 0;
}

/* Returns whether the offered copy can begin. Otherwise it is refused, or judged again later. */
static bool admit_offer(struct replica_manager *manager, struct replica *replica,
			enum sync_way *way)
{
	const enum copy_reason reason = judge_invitation(manager, replica);

	if (reason != COPY_REASON_NONE)
		refuse_offer(manager, replica, reason);
	else if (!spare_find_way(manager, replica, way))
		return false;
	else if (fits_now(manager, replica, *way))
		return spare_make_way(manager, replica, *way);
	else if (may_come_to_fit(manager, replica))
		spare_room_make(manager, *way == SYNC_BY_CATCH_UP ? NULL : replica,
				manager->now_ms >= manager->spare.replaced_ms);
	else
		refuse_offer(manager, replica, COPY_REASON_NO_MEMORY);
	return false;
}

void backup_take_offer(struct replica_manager *manager, struct replica *replica)
{
	struct held_copy *held = &replica->held;
	enum sync_way way;

	if (full_sync_find(manager->options.syncs, replica->partition))
		return; /* an earlier one is ending */
	if (!admit_offer(manager, replica, &way))
		return;
	manager->invited_ms = manager->now_ms;
	replica->entry = (struct partition_entry){ 0 };
	replica->progress = (struct sync_progress){ .items_expected = held->offer.items,
						    .bytes_expected = held->offer.bytes };
	move_target_note_attempt(replica);
	turn_to_offer(manager, replica);
	follow(manager, replica, PARTITION_BEGIN_COPY);
	held->way = way;
	replica->command.keeps_items = way == SYNC_BY_CATCH_UP;
	replica->command.expected = expect_arrivals(manager, replica);
}

static void tell_ready(struct replica_manager *manager, const struct replica *replica)
{
	manager_tell(manager, replica->held.peer.instance.id,
		     &(struct copy_note){ .kind = COPY_NOTE_READY,
					  .partition = replica->partition,
					  .copy = replica->held.number,
					  .kind_of_copy = replica->held.way });
}

/* The worker is ready for the copy. */
static void begin_taking(struct replica_manager *manager, struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	const struct full_sync_name name = { replica->partition, held->number,
					     held->peer.instance.id };

	if (replica->command.kind == PARTITION_BEGIN_COPY &&
	    !full_sync_receive(manager->options.syncs, name, held->way, replica->spare.version))
		spare_retire(manager, replica);
	else
		tell_ready(manager, replica);
}

/* Notes how far it has come, and ends it when the owner has gone on. False: it has run out of memory. */
static bool watch_sync(struct replica_manager *manager, struct replica *replica)
{
	const struct full_sync *sync = full_sync_find(manager->options.syncs, replica->partition);

	if (!sync || sync->is_source || sync->state == FULL_SYNC_ENDING)
		return true;
	replica->progress.items = sync->items;
	replica->progress.bytes = sync->bytes;
	if (sync->state == FULL_SYNC_FAILED) {
		move_target_note_failure(replica, sync->reason);
		return false;
	}
	if (replica->entry.epoch != 0 || !replica_proposal_is(replica, PROPOSAL_NONE) ||
	    !replica_is(replica, MANAGER_FOLLOWING))
		full_sync_end(manager->options.syncs, replica->partition);
	return true;
}

/* Whether a later owner than the present one has won with an entry that names this node, and wants to go on with its copy. */
static bool is_asked_to_resume(const struct replica *replica)
{
	const struct held_copy *held = &replica->held;

	return held->offer.kind == COPY_NOTE_RESUME && held->offer.epoch > held->first.epoch &&
	       held->offer.epoch == replica->entry.epoch &&
	       node_instance_equals(&replica->entry.owner, &held->offerer.instance);
}

/* Two backups may differ in writes that were not acknowledged. Then this one keeps its data until it is voted out. */
static void resume(struct replica_manager *manager, struct replica *replica)
{
	const struct copy_note offer = replica->held.offer;

	turn_to_offer(manager, replica);
	if (offer.version == replica->held.version)
		follow(manager, replica, PARTITION_RESUME_COPY);
	else
		decline(manager, replica->held.peer.instance.id, &offer, COPY_REASON_NONE);
}

/* ---- watching the owner ---- */

static uint64_t answered_ms(const struct replica_manager *manager, const struct replica *replica)
{
	return dataplane_copy_answered_ms(manager->options.dataplane, replica->partition);
}

/* An owner may still send although it serves no more: when it is troubled, or when its word that it has handed over does not come. */
static bool is_owner_gone(struct replica_manager *manager, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	uint64_t quiet_ms = RTE_MAX(answered_ms(manager, replica), replica->since_ms);

	if (manager_has_ended(manager, &held->peer))
		return manager->now_ms >= quiet_ms + ENDED_MS;
	if (!cluster_is_active(manager->options.cluster, &held->peer.instance))
		return true;
	if (held->expecting_ms != 0)
		return manager_is_lost(manager, &held->peer.instance, held->expecting_ms);
	/* A new copy cannot take over, so it goes on for as long as the owner sends. */
	return manager_is_lost(manager, &held->peer.instance, quiet_ms) &&
	       (manager->now_ms >=
			RTE_MAX(quiet_ms, manager->awake_ms) +
				manager_times_of(manager, &held->peer.instance).claim_ms ||
		(replica->entry.epoch != 0 &&
		 member_is_troubled(manager_find(manager, &held->peer.instance))));
}

/* A stream that was closed or forgotten while its owner was lost is never opened again. */
static bool is_stream_closed(const struct replica_manager *manager, const struct replica *replica)
{
	uint64_t ignored_ms =
		dataplane_copy_ignored_ms(manager->options.dataplane, replica->partition);

	return ignored_ms != 0 && manager->now_ms < ignored_ms + MANAGER_LEASE_MS;
}

/* Whether the owner at the entry's epoch is known to have begun to serve. */
static bool has_owner_served(const struct replica *replica)
{
	return replica->held.has_peer_served && replica->entry.epoch <= replica->held.first.epoch;
}

/* A hand-over to this node is due, or the next owner has not begun to serve. Its stream may carry
 * other partitions meanwhile, so it is never quiet.
 */
static bool expects_new_owner(const struct replica *replica)
{
	if (move_target_is_asking(replica) && replica->entry.epoch != 0)
		return true;
	return !has_owner_served(replica);
}

/* This node could win a claim and end before it serves. The snapshot of the stopped owner would then count as outdated, and as a loss. */
static bool stops_after_owner(const struct replica_manager *manager, const struct replica *replica)
{
	const struct member *owner;

	if (!cluster_is_about_to_end(manager->options.cluster))
		return false;
	owner = membership_find(manager->members, replica->held.peer.instance.id);
	return member_has_left(owner);
}

static void step_following(struct replica_manager *manager, struct replica *replica)
{
	if (!expects_new_owner(replica))
		replica->held.expecting_ms = 0;
	else if (replica->held.expecting_ms == 0)
		replica->held.expecting_ms = manager->now_ms;
	if (held_is(&replica->held, BACKUP_RELEASED) || held_is(&replica->held, BACKUP_RELIEVING) ||
	    is_asked_to_resume(replica))
		manager_command(manager, replica, PARTITION_STOP_COPY);
	else if (held_is(&replica->held, BACKUP_SHUT_OUT) ||
		 (is_owner_gone(manager, replica) && !stops_after_owner(manager, replica)))
		manager_command(manager, replica, PARTITION_CLOSE_COPY);
}

/* The worker acknowledges nothing more. It may have done so until a moment ago, so the lease is counted anew. */
static void close_copy(struct replica_manager *manager, struct replica *replica)
{
	struct held_copy *held = &replica->held;

	held->is_verified |= replica->command.is_done;
	if (replica->command.kind == PARTITION_CLOSE_COPY) {
		held_advance(held, BACKUP_ABANDONED);
		manager_note_closed(manager, &held->peer.instance);
	}
	held->version = replica->command.stats.version_last;
	held->heard_ms = RTE_MAX(held->heard_ms, answered_ms(manager, replica));
	held->claim_at_ms = answered_ms(manager, replica) +
			    manager_times_of(manager, &held->peer.instance).claim_ms;
	manager_move(manager, replica, MANAGER_CLOSED);
}

/* ---- claims ---- */

/* Whether another backup has won the partition, and is about to ask this node to go on. */
static bool has_rival(const struct replica_manager *manager, const struct replica *replica)
{
	const struct node_instance *owner = &replica->entry.owner;

	return owner->id != replica->held.peer.instance.id && owner->id != manager->self.id &&
	       !cluster_is_end_proven(manager->options.cluster, owner);
}

/* A standstill may have been a jump of this node's clock, so it does not count against the owner. */
static bool is_lease_over(const struct replica_manager *manager, const struct held_copy *held)
{
	const uint64_t claim_ms = manager_times_of(manager, &held->peer.instance).claim_ms;
	const uint64_t rest_ms = held->claim_at_ms - RTE_MIN(held->claim_at_ms, manager->asleep_ms);

	return manager->now_ms >= held->claim_at_ms &&
	       manager->now_ms >= manager->awake_ms + RTE_MIN(rest_ms, claim_ms);
}

static bool may_claim(const struct replica_manager *manager, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;

	if (held_is(held, BACKUP_RELEASED))
		return true;
	if ((replica->entry.backups[1].id == manager->self.id || has_rival(manager, replica)) &&
	    manager->now_ms < replica->since_ms + SECOND_MS)
		return false;
	return is_lease_over(manager, held) || manager_has_ended(manager, &held->peer) ||
	       held_is(held, BACKUP_RELIEVING);
}

/* Whether an instance that has all of the partition should stay in step after this node's claim. */
static bool may_stay(struct replica_manager *manager, const struct replica *replica,
		     const struct node_instance *instance)
{
	const struct held_copy *held = &replica->held;

	return instance->id != manager->self.id &&
	       !cluster_is_end_proven(manager->options.cluster, instance) &&
	       (instance->id != held->peer.instance.id || hand_over_is_released(replica) ||
		held_is_releasing(held)) &&
	       !manager_is_lost(manager, instance, manager->now_ms);
}

/* The table shows the new owner to the other nodes before it serves. Their requests wait here meanwhile. */
void backup_begin_claiming(struct replica_manager *manager, struct replica *replica)
{
	manager_move(manager, replica, MANAGER_CLAIMING);
	owner_park(manager, replica, PARTITION_ALL_FENCED);
}

void backup_claim(struct replica_manager *manager, struct replica *replica)
{
	struct node_instance backups[BACKUP_COUNT_MAX] = { 0 };
	uint32_t count = 0;

	assert(replica_is(replica, MANAGER_CLOSED) &&
	       replica->held.is_verified); /* rules 2 and 3 of manager.h */
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX && count < BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance = partition_entry_instance(&replica->entry, i);

		if (may_stay(manager, replica, instance))
			backups[count++] = *instance;
	}
	backup_begin_claiming(manager, replica);
	if (swap_is_successor(manager, replica))
		ownership_adopt(replica);
	else
		ownership_take(manager, replica, &replica->entry);
	ownership_set_backups(manager, replica, backups);
}

/* The owner's proposal may still be on its way. If this node were named without the data, the backup that it replaces could never claim. */
static bool may_be_named(const struct replica_manager *manager, const struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;
	const struct node_instance *owner = &replica->held.peer.instance;

	/* A leaving node does not wait for an expired owner to return, because a kept copy would hold up the leave. */
	return ((manager_find(manager, owner) &&
		 gossip_self(manager->gossip)->state != NODE_LEAVING) ||
		cluster_table_standing_of(cluster_table_of(cluster), owner) != TABLE_EXPIRED) &&
	       recovery_reason(cluster, replica->partition) == RECOVERY_NO_REASON;
}

static void step_closed(struct replica_manager *manager, struct replica *replica)
{
	if (!replica->held.is_verified ||
	    (replica->entry.epoch == 0 && !may_be_named(manager, replica)))
		spare_retire(manager, replica);
	else if (replica->entry.epoch == 0)
		return;
	else if (is_asked_to_resume(replica))
		resume(manager, replica);
	else if (may_claim(manager, replica))
		backup_claim(manager, replica);
}

static void leave_out_silent(struct replica_manager *manager, struct replica *replica)
{
	struct node_instance backups[BACKUP_COUNT_MAX] = { 0 };

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (may_stay(manager, replica, &replica->proposal.next.backups[i]))
			backups[i] = replica->proposal.next.backups[i];
	}
	ownership_set_backups(manager, replica, backups);
}

/* A backup that its own owner has left out waits like one that was never named, because the owner may have proposed to name it again.
 *
 * For example, a replaces its backup b by c, changes back to b, and dies before that second change is committed. The claim of b loses to the
 * first change. If b dropped its copy then, the second change would make c drop the last one.
 */
static void end_lost_claim(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_entry rival = replica->proposal.rival;

	if (rival.epoch != replica->held.first.epoch || held_is_releasing(&replica->held)) {
		spare_retire(manager, replica);
		return;
	}
	/* Only a later entry can name this copy again. */
	replica->held.first.change = rival.change + 1;
	replica->entry = (struct partition_entry){ 0 };
	manager_move(manager, replica, MANAGER_CLOSED);
}

static void step_claiming(struct replica_manager *manager, struct replica *replica)
{
	if (replica_proposal_is(replica, PROPOSAL_LOST))
		end_lost_claim(manager, replica);
	else if (is_asked_to_resume(replica) && !replica->proposal.may_be_decided)
		manager_move(manager, replica, MANAGER_CLOSED);
	else if (replica_proposal_is(replica, PROPOSAL_DECIDED))
		owner_promote(manager, replica);
	else
		leave_out_silent(manager, replica);
}

/* ---- steps ---- */

/* A backup knows each entry that names it before the map has that epoch. So a later epoch does without it. */
static bool is_left_out(const struct replica_manager *manager, const struct replica *replica)
{
	return cluster_table_epoch(cluster_owners(manager->options.cluster), replica->partition) >
		       RTE_MAX(replica->entry.epoch, replica->held.first.epoch) &&
	       !single_awaits_winner(manager, replica);
}

static bool is_named_by_table(const struct replica_manager *manager, const struct replica *replica)
{
	return replica_is(replica, MANAGER_FOLLOWING) && replica->held.expecting_ms == 0 &&
	       cluster_own_entry(manager->options.cluster, replica->partition)->epoch != 0;
}

static uint32_t find_reminder_ms(const struct replica_manager *manager,
				 const struct replica *replica)
{
	if (held_is_releasing(&replica->held) || move_source_peer(replica) != 0)
		return MANAGER_REPEAT_MS;
	return is_named_by_table(manager, replica)
		       ? HOLDING_NAMED_MS *
				 RTE_MAX(cluster_owners(manager->options.cluster)->partition_count /
						 HOLDING_PARTITIONS,
					 1u)
		       : HOLDING_MS;
}

static void remind_peer(struct replica_manager *manager, struct replica *replica)
{
	struct held_copy *held = &replica->held;

	if (held_is_releasing(held) && !replica_is(replica, MANAGER_CLOSED) &&
	    !single_awaits_winner(manager, replica))
		return;
	held->tell_at_ms =
		RTE_MIN(held->tell_at_ms, manager->now_ms + find_reminder_ms(manager, replica));
	if (!manager_is_due(manager, &held->tell_at_ms, find_reminder_ms(manager, replica)) ||
	    !manager_find(manager, &held->peer.instance))
		return;
	if (held_is_releasing(held) && held_has_move_target(held))
		manager_tell(manager, held->peer.instance.id, single_note(replica));
	else if (held_is_releasing(held))
		manager_tell(manager, held->peer.instance.id,
			     &(struct copy_note){
				     .kind = COPY_NOTE_RELEASE,
				     .partition = replica->partition,
				     .copy = held->number,
				     .obstacle = gossip_self(manager->gossip)->health.is_sick
							 ? COPY_RELEASE_SICK
							 : COPY_RELEASE_HAND_OVER });
	else
		manager_tell(manager, held->peer.instance.id,
			     &(struct copy_note){
				     .kind = COPY_NOTE_HOLDING,
				     .partition = replica->partition,
				     .copy = held->number,
				     .epoch = has_owner_served(replica) ? 0 : held->first.epoch });
}

void backup_step(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_entry *own =
		cluster_own_entry(manager->options.cluster, replica->partition);

	if (partition_entry_compare(own, &replica->held.first) >= 0 &&
	    partition_entry_compare(own, &replica->entry) > 0)
		replica->entry = *own;
	if (spare_watch_new_copy(manager, replica))
		return;
	if (replica->held.is_dismissed || is_left_out(manager, replica) ||
	    !watch_sync(manager, replica)) {
		spare_retire(manager, replica);
		return;
	}
	remind_peer(manager, replica);
	if (hand_over_step(manager, replica))
		return;
	if (replica_is(replica, MANAGER_FOLLOWING))
		step_following(manager, replica);
	else if (replica_is(replica, MANAGER_CLOSED))
		step_closed(manager, replica);
	else
		step_claiming(manager, replica);
}

void backup_done(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_command *command = &replica->command;

	switch (command->kind) {
	case PARTITION_DROP:
		move_source_end(replica, MIGRATION_NO_REASON);
		replica->may_be_stale = false;
		/* fall through */
	case PARTITION_SHELVE:
	case PARTITION_UNSHELVE:
		spare_done(manager, replica);
		break;
	case PARTITION_CLEAR_SHELF:
		break;
	case PARTITION_STOP_COPY:
	case PARTITION_CLOSE_COPY:
		close_copy(manager, replica);
		break;
	case PARTITION_VERIFY:
	case PARTITION_COPY_DRAIN:
	case PARTITION_DEMOTE:
		hand_over_done(manager, replica);
		break;
	default:
		if (command->is_ok)
			begin_taking(manager, replica);
		else if (command->keeps_items)
			spare_retire(manager, replica);
		else
			manager_move(manager, replica,
				     command->kind == PARTITION_RESUME_COPY ? MANAGER_CLOSED
									    : MANAGER_IDLE);
		break;
	}
}

/* A DECLINE would then let the owner go on alone. */
static bool is_about_to_claim(const struct replica *replica)
{
	return single_is_given(replica) ||
	       (held_is(&replica->held, BACKUP_ABANDONED) && replica->entry.epoch != 0);
}

/* A backup leaves a sick owner out only if it is fit itself. Otherwise the only copy would be on a broken node. */
static enum held_state find_released_state(const struct replica_manager *manager,
					   const struct copy_note *release)
{
	return release->obstacle == COPY_RELEASE_SICK && manager_is_fit(manager) ? BACKUP_RELIEVING
										 : BACKUP_RELEASED;
}

void backup_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		 const struct copy_note *note)
{
	struct held_copy *held = &replica->held;
	bool is_present = note->copy == held->number && from == held->peer.instance.id &&
			  manager_find(manager, &held->peer.instance);

	if (note->kind == COPY_NOTE_DISMISS) {
		held->is_dismissed |= is_present;
		if (note->copy == held->offer.copy)
			held->offer.kind = 0;
	} else if (note->kind == COPY_NOTE_RELEASE) {
		if (is_present)
			held_advance(held, find_released_state(manager, note));
	} else if (note->kind == COPY_NOTE_SEARCH) {
		if (is_present && is_stream_closed(manager, replica)) {
			held_advance(held, BACKUP_SHUT_OUT);
			single_shut_out(replica);
		}
	} else if (!is_present) {
		held->offer = *note;
		held->offerer = manager_peer_of(manager, from);
	} else if (!replica_is(replica, MANAGER_FOLLOWING)) {
		if (!is_about_to_claim(replica))
			decline(manager, from, note, COPY_REASON_BUSY);
	} else if (!replica->has_command) {
		tell_ready(manager, replica);
	}
}
