/* SPDX-License-Identifier: BSD-3-Clause */
/* The target's state machine, in the order of its phases. contract.h draws them.
 *
 * Each phase has a function that returns the next phase. A failed attempt returns to WAITING, and
 * the source begins the next one. move_target_is_over() says when the target gives the move up: by
 * default after 5 attempts, 10 s without an answer, or 30 s without progress.
 * move_source.c says what the target's own death does in each phase.
 */
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/move/move_state.h"

/* Whether this node has a copy, whole or not, and has not begun to claim the partition with it. */
static bool is_holding(const struct replica *replica)
{
	return replica_is(replica, MANAGER_FOLLOWING) || replica_is(replica, MANAGER_CLOSED);
}

static bool is_claiming(const struct replica *replica)
{
	return replica_is(replica, MANAGER_CLAIMING) || replica_is(replica, MANAGER_PROMOTING);
}

/* Whether this node has proposed a swap, or the source has let go. */
static bool is_ready(const struct replica_manager *manager, const struct replica *replica)
{
	return is_holding(replica) &&
	       (replica_is_taking_over(replica) || swap_is_successor(manager, replica) ||
		(hand_over_is_released(replica) &&
		 (replica->entry.epoch != 0 || replica_has_move_target(replica))));
}

/* The control thread learns only later that the worker has found the copy equal: from an entry that
 * names this node, from the source's BID, or when it closes the copy.
 */
static bool is_whole(const struct replica *replica)
{
	return is_holding(replica) && (replica->entry.epoch != 0 || replica->held.is_verified ||
				       !replica_proposal_is(replica, PROPOSAL_NONE));
}

static uint64_t find_owner(const struct replica_manager *manager, const struct replica *replica)
{
	return cluster_table_owner(cluster_owners(manager->options.cluster), replica->partition);
}

/* ---- The beginning: the target says WANT until the move ends, and STATUS is the answer. ---- */

void move_target_init(struct replica *replica)
{
	replica->move->target = (struct move_target){ .phase = TARGET_DONE };
}

bool move_target_begin(struct replica_manager *manager, uint32_t partition, uint64_t job)
{
	struct replica *replica;
	const struct member *owner;

	if (!manager_make_roles(manager))
		return false;
	replica = &manager->replica[partition];
	owner = member_find_present(manager->members, find_owner(manager, replica));
	replica->move->target = (struct move_target){
		.phase = TARGET_PREPARING,
		.seen_phase = TARGET_PREPARING,
		.job = job,
		.source = { find_owner(manager, replica), owner ? owner->node.generation : 0 },
		.advanced_ms = world_now_ms(manager->options.world),
	};
	replica->progress = (struct sync_progress){ 0 };
	move_target_advance(manager, replica);
	manager_wake(manager, partition);
	return true;
}

bool move_target_is_asking(const struct replica *replica)
{
	return replica->move->target.phase != TARGET_DONE;
}

void move_target_ask(struct replica_manager *manager, struct replica *replica)
{
	struct move_target *target = &replica->move->target;
	struct copy_note want = { .kind = COPY_NOTE_WANT,
				  .partition = replica->partition,
				  .copy = target->job };
	uint64_t owner;

	if (target->phase == TARGET_DONE)
		return;
	owner = find_owner(manager, replica);
	/* The source may learn of a swap later than this node, and must not give the move up. It also
	 * hears at once that this node knows the new epoch, because it may then redirect its clients.
	 */
	if (swap_is_successor(manager, replica)) {
		owner = replica->held.peer.instance.id;
		want.epoch = replica->held.first.epoch + 1;
	}
	if (want.epoch != target->told_epoch)
		target->tell_at_ms = 0;
	target->told_epoch = want.epoch;
	/* A node that has just started does not ask yet, because it would decline the copy. */
	if (owner != manager->self.id && (manager->is_able || !replica_is(replica, MANAGER_IDLE)) &&
	    manager_is_due(manager, &target->tell_at_ms, MANAGER_REPEAT_MS))
		manager_tell(manager, owner, &want);
}

void move_target_hear(const struct replica_manager *manager, struct replica *replica,
		      const struct copy_note *note)
{
	struct move_target *target = &replica->move->target;

	if (note->copy != target->job)
		return;
	/* A move that waits for its turn advances with the copies ahead of it, however slow they are. */
	if (note->obstacle == MIGRATION_NO_REASON || note->bytes > target->bytes_ahead)
		target->advanced_ms = manager->now_ms;
	target->bytes_ahead = RTE_MAX(target->bytes_ahead, note->bytes);
	/* This node knows best that it has no memory, and a cancel is final. */
	if (target->obstacle != MIGRATION_OUT_OF_MEMORY && target->obstacle != MIGRATION_CANCELLED)
		target->obstacle = migration_read_reason(note->obstacle);
}

/* ---- PREPARING, and WAITING after a failed attempt: the target waits for an invitation. ----
 *
 * If the source dies, the move ends. The plan then asks the partition's next owner.
 */

static enum migration_target_state after_waiting(const struct replica *replica)
{
	if (is_holding(replica))
		return TARGET_RECEIVING;
	if (is_claiming(replica))
		return TARGET_FINALIZING;
	if (replica_is(replica, MANAGER_DROPPING))
		return TARGET_DISCARDING;
	return replica->move->target.attempt > 0 ? TARGET_WAITING : TARGET_PREPARING;
}

void move_target_note_attempt(struct replica *replica)
{
	replica->move->target.attempt++;
}

void move_target_note_failure(struct replica *replica, enum migration_reason reason)
{
	replica->move->target.obstacle = reason;
}

/* ---- RECEIVING: the worker merges batches and new writes. No request sees these items. ----
 *
 * If the source dies, the move ends, and a copy that is not whole is never served.
 */

static enum migration_target_state after_receiving(const struct replica_manager *manager,
						   const struct replica *replica)
{
	if (is_whole(replica) || is_ready(manager, replica))
		return TARGET_VERIFIED;
	return is_holding(replica) ? TARGET_RECEIVING : TARGET_WAITING;
}

/* ---- VERIFIED: the copy is whole, and the target waits for the hand-over. ----
 *
 * With backups, the target is one now. If the source dies, it takes over as in any failover, unless
 * another backup does. With one copy the move is in doubt then, because the copy may lack the last
 * writes: see step_closed() in hand_over_single.c.
 */

static enum migration_target_state after_verified(const struct replica_manager *manager,
						  const struct replica *replica)
{
	if (is_ready(manager, replica))
		return TARGET_READY;
	return is_whole(replica) ? TARGET_VERIFIED : TARGET_WAITING;
}

void move_target_note_offer(struct replica *replica, const struct copy_note *bid)
{
	replica->move->target.offered = partition_entry_number(
		&(struct partition_entry){ .epoch = bid->epoch, .change = bid->change });
}

bool move_target_accept_offer(struct replica *replica)
{
	struct move_target *target = &replica->move->target;

	if (target->phase == TARGET_DONE || replica->entry.epoch == 0 ||
	    target->offered != partition_entry_number(&replica->entry))
		return false;
	target->offered = 0;
	return true;
}

/* ---- READY: the hand-over is under way, and the target cannot cancel any more. ----
 *
 * With backups, the target has proposed the swap, and waits to be released. If the source dies, the
 * target serves once the source's lease must be over. With one copy, the target compares its copy
 * with the source's last word, and needs nothing more from the source if they are equal.
 */

static enum migration_target_state after_ready(const struct replica_manager *manager,
					       const struct replica *replica)
{
	if (is_claiming(replica))
		return TARGET_FINALIZING;
	return is_ready(manager, replica) ? TARGET_READY : TARGET_WAITING;
}

/* The next attempt needs no invitation, so it is counted here. */
void move_target_note_take_back(struct replica *replica)
{
	struct move_target *target = &replica->move->target;

	target->attempt = RTE_MAX(target->attempt, 1u) + 1;
	target->obstacle = MIGRATION_TAKEN_BACK;
}

/* ---- FINALIZING: the target claims the partition, and its worker begins to serve. ----
 *
 * After a swap the table has the claim already. The source's death changes nothing, except with one
 * copy if the source had won the partition back: see step_outvoted() in hand_over_single.c.
 */

static enum migration_target_state after_finalizing(const struct replica *replica)
{
	return is_claiming(replica) ? TARGET_FINALIZING : TARGET_WAITING;
}

/* ---- DISCARDING: an attempt has failed. Its items are deleted, or kept for the next one. ----
 *
 * The source still serves, so a death at either end has the same result as in WAITING.
 */

static enum migration_target_state after_discarding(const struct replica *replica)
{
	return replica_is(replica, MANAGER_DROPPING) ? TARGET_DISCARDING : TARGET_WAITING;
}

/* ---- The end ---- */

/* A move that began with an outdated map has asked a node that never knew of it. */
static void follow_owner(const struct replica_manager *manager, struct replica *replica)
{
	struct move_target *target = &replica->move->target;
	const struct member *owner =
		member_find_present(manager->members, find_owner(manager, replica));

	if (owner && owner->node.id != gossip_self(manager->gossip)->id &&
	    owner->node.id != target->source.id && target->phase == TARGET_PREPARING &&
	    target->obstacle == MIGRATION_NO_REASON) {
		target->source = member_instance(owner);
		target->bytes_ahead = 0;
	}
}

/* Returns why this node cannot get the partition, or MIGRATION_NO_REASON if it may yet. */
static enum migration_reason find_failure(const struct replica_manager *manager,
					  const struct replica *replica, uint64_t now_ms)
{
	const struct migration_options *options = manager->options.syncs->options;
	const struct move_target *target = &replica->move->target;
	const struct member *source = member_find_present(manager->members, target->source.id);
	const bool has_source_ended =
		!source || source->node.generation != target->source.generation;
	const bool is_unanswered =
		target->obstacle == MIGRATION_NO_REASON && target->phase == TARGET_PREPARING;

	if (find_owner(manager, replica) != target->source.id)
		return MIGRATION_SUPERSEDED;
	/* This may be the partition's last copy, so hand_over_single.c decides. */
	if (has_source_ended && replica_has_move_target(replica))
		return MIGRATION_NO_REASON;
	/* The source's reason comes before its end, because a stopping source cancels the move just
	 * before its goodbye, and this node may read both messages in one turn.
	 */
	if (target->obstacle != MIGRATION_NO_REASON &&
	    !migration_reason_is_transient(target->obstacle))
		return target->obstacle;
	if (has_source_ended)
		return MIGRATION_PEER_DEAD;
	if (target->attempt <= options->attempts_max &&
	    now_ms - target->advanced_ms <
		    (is_unanswered ? options->silence_ms_max : options->prepare_ms_max))
		return MIGRATION_NO_REASON;
	if (target->obstacle != MIGRATION_NO_REASON)
		return target->obstacle;
	return cluster_sees_majority(manager->options.cluster) ? MIGRATION_PEER_SILENT
							       : MIGRATION_NO_MAJORITY;
}

bool move_target_is_over(struct replica_manager *manager, uint32_t partition, bool is_stopping,
			 enum migration_reason *reason)
{
	const struct cluster *cluster = manager->options.cluster;
	const uint64_t now_ms = world_now_ms(manager->options.world);
	struct replica *replica = &manager->replica[partition];
	struct move_target *target = &replica->move->target;

	*reason = MIGRATION_NO_REASON;
	if (partition_set_has(cluster_held(cluster), partition) &&
	    find_owner(manager, replica) == gossip_self(manager->gossip)->id)
		return true;
	if (target->phase != target->seen_phase || replica->progress.bytes != target->seen_bytes)
		target->advanced_ms = now_ms;
	target->seen_phase = target->phase;
	target->seen_bytes = replica->progress.bytes;
	follow_owner(manager, replica);
	if (migration_target_is_decided(target->phase))
		return false;
	*reason = is_stopping || cluster_phase(cluster) != CLUSTER_MEMBER
			  ? MIGRATION_CANCELLED
			  : find_failure(manager, replica, now_ms);
	return *reason != MIGRATION_NO_REASON;
}

void move_target_end(struct replica_manager *manager, uint32_t partition,
		     enum migration_reason reason)
{
	struct replica *replica = &manager->replica[partition];

	if (move_target_is_asking(replica) && !replica_is_mine(manager, replica))
		manager_tell(manager, find_owner(manager, replica),
			     &(struct copy_note){ .kind = COPY_NOTE_CANCEL,
						  .partition = partition,
						  .copy = replica->move->target.job,
						  .obstacle = reason });
	move_target_init(replica);
	manager_wake(manager, partition);
}

/* ---- The machine ---- */

static enum migration_target_state find_next_phase(const struct replica_manager *manager,
						   const struct replica *replica)
{
	switch (replica->move->target.phase) {
	case TARGET_PREPARING:
	case TARGET_WAITING:
		return after_waiting(replica);
	case TARGET_RECEIVING:
		return after_receiving(manager, replica);
	case TARGET_VERIFIED:
		return after_verified(manager, replica);
	case TARGET_READY:
		return after_ready(manager, replica);
	case TARGET_FINALIZING:
		return after_finalizing(replica);
	case TARGET_DISCARDING:
		return after_discarding(replica);
	default:
		return TARGET_DONE;
	}
}

/* One run of the replica manager may pass several phases, but the replica does not change
 * meanwhile, so none comes twice after WAITING.
 */
void move_target_advance(const struct replica_manager *manager, struct replica *replica)
{
	struct move_target *target = &replica->move->target;
	enum migration_target_state next;

	for (uint32_t count = 0; (next = find_next_phase(manager, replica)) != target->phase;
	     count++) {
		assert(count < TARGET_STATE_COUNT);
		target->phase = next;
	}
}

void move_target_view(const struct replica_manager *manager, uint32_t partition,
		      struct migration_view *view)
{
	const struct replica *replica = &manager->replica[partition];
	const struct move_target *target = &replica->move->target;

	*view = replica_view_progress(replica);
	view->job = target->job;
	view->attempt = RTE_MAX(target->attempt, 1u);
	view->peer = target->source.id;
	view->reason = target->obstacle;
	view->phase = target->phase;
	view->is_in_doubt =
		single_awaits_winner(manager, replica) ||
		(replica_has_move_target(replica) && replica_is(replica, MANAGER_CLOSED) &&
		 replica->held.is_verified && !hand_over_is_released(replica));
}
