/* SPDX-License-Identifier: BSD-3-Clause */
/* The source's state machine, in the order of its phases. contract.h draws them.
 *
 * Each phase has a function that returns the next phase. A failed attempt returns to CHECKING, and
 * the next one begins after a pause. The target decides when to give the move up.
 */
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/move/move_state.h"
#include "controlplane/recovery/contract.h"

/* A target that has not asked for so long wants the partition no more. */
#define TARGET_MS 1000u
/* A node that stops holds writes back after so many failed attempts, or its items would be lost. */
#define WARM_FAILURES_MAX 2u

/* Returns the attempt's copy until an entry names it, and otherwise NULL. */
static const struct sent_copy *find_copy(const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);

	return copy && copy->is_for_move ? copy : NULL;
}

static bool is_target_backup(const struct replica *replica)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (replica->entry.backups[i].id == replica->move->source.target)
			return true;
	}
	return false;
}

/* Whether the worker is ending its service of the partition. */
static bool is_draining(const struct replica *replica)
{
	return replica->has_command && (replica->command.kind == PARTITION_FREEZE ||
					replica->command.kind == PARTITION_COPY_DRAIN);
}

static bool is_handing_over(const struct replica *replica)
{
	return replica_is(replica, MANAGER_OWNING) &&
	       (is_draining(replica) ||
		replica->move->source.offered == partition_entry_number(&replica->entry));
}

static bool has_let_go(const struct replica *replica)
{
	return !replica_is(replica, MANAGER_IDLE) && !replica_is(replica, MANAGER_OWNING);
}

/* Whether the source can begin or end a move by itself. */
static bool is_free(const struct replica *replica)
{
	return !has_let_go(replica) && (replica_is(replica, MANAGER_IDLE) || !is_draining(replica));
}

/* ---- The beginning: a target says WANT, and STATUS tells it what is in the way. ---- */

void move_source_init(struct replica *replica)
{
	replica->move->source = (struct move_source){ .phase = SOURCE_DONE };
}

uint64_t move_source_peer(const struct replica *replica)
{
	return replica->move->source.target;
}

/* Whether the move waits for a new backup of its partition, or for the copies of other partitions. */
static bool waits_for_turn(const struct replica_manager *manager, const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);

	return copy ? !copy->is_for_move : manager->sending_count >= manager->options.giving_max;
}

static void tell_status(struct replica_manager *manager, const struct replica *replica, uint64_t to,
			uint64_t job, enum migration_reason obstacle)
{
	const uint64_t sent = manager->options.syncs->counters.bytes_sent;

	manager->counters.refused_busy +=
		obstacle == MIGRATION_AT_CAPACITY ||
		(obstacle == MIGRATION_BUSY && to != replica->move->source.target);
	manager_tell(manager, to,
		     &(struct copy_note){ .kind = COPY_NOTE_STATUS,
					  .partition = replica->partition,
					  .copy = job,
					  .bytes = waits_for_turn(manager, replica) ? sent : 0,
					  .obstacle = obstacle });
}

/* Returns MIGRATION_NO_REASON if the target is getting its copy. */
static enum migration_reason find_obstacle(const struct replica_manager *manager,
					   const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);

	if (copy && copy->is_for_move && !copy->is_given_up && copy->state >= SENT_SYNCING)
		return MIGRATION_NO_REASON;
	if (replica->move->source.obstacle != MIGRATION_NO_REASON)
		return replica->move->source.obstacle;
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

/* Whether this node has lost the partition's items, and the target's WANT is in the way. A recovery
 * waits while gossip says that any member imports the partition, so the target has to give up.
 */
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

static void accept_want(struct replica_manager *manager, struct replica *replica, uint64_t from,
			uint64_t job)
{
	struct move_source *source = &replica->move->source;

	if (source->phase == SOURCE_DONE)
		replica->owner.invite_at_ms = 0;
	if (source->job != job)
		*source = (struct move_source){ .phase = SOURCE_DONE,
						.job = job,
						.cancelled_job = source->cancelled_job };
	source->heard_ms = manager->now_ms;
	if (source->phase != SOURCE_DONE) {
		tell_status(manager, replica, from, job, find_obstacle(manager, replica));
		return;
	}
	if (!sending_find_new(replica))
		replica->progress = (struct sync_progress){ 0 };
	source->target = from;
	source->phase = SOURCE_CHECKING;
}

static void hear_want(struct replica_manager *manager, struct replica *replica, uint64_t from,
		      uint64_t job)
{
	const struct move_source *source = &replica->move->source;

	manager->counters.refused_owner +=
		!replica_is_mine(manager, replica) && from != source->target;
	if (job == source->cancelled_job)
		tell_status(manager, replica, from, job, MIGRATION_CANCELLED);
	else if (holds_up_recovery(manager, replica, from))
		tell_status(manager, replica, from, job, MIGRATION_NOT_OWNER);
	else if (source->phase != SOURCE_DONE && source->target != from)
		tell_status(manager, replica, from, job, MIGRATION_BUSY);
	else if (is_free(replica) && may_give_to(manager, replica, from))
		accept_want(manager, replica, from, job);
}

/* ---- CHECKING: the source waits for a turn to send, and then invites the target. ----
 *
 * A target that is a backup already needs no copy, and goes straight to VERIFYING.
 *
 * From here to the end of COPYING, no reply waits for the target. If it dies, the move ends and the
 * source serves on. If the source dies, the target drops what it has, and a backup takes over. With
 * one copy, the partition is lost then, as it would be without a move.
 */

static enum migration_source_state after_checking(const struct replica *replica)
{
	if (has_let_go(replica))
		return SOURCE_COMMITTING;
	if (is_handing_over(replica))
		return SOURCE_FENCING;
	if (find_copy(replica))
		return SOURCE_MARKING;
	return is_target_backup(replica) ? SOURCE_VERIFYING : SOURCE_CHECKING;
}

void move_source_note_attempt(struct replica *replica)
{
	replica->move->source.attempt++;
	replica->move->source.is_taken_back = false;
}

void move_source_note_failure(struct replica *replica, enum migration_reason reason)
{
	if (replica->move->source.phase != SOURCE_DONE)
		replica->move->source.obstacle = reason;
}

/* ---- MARKING: the target gets ready, and the worker begins to send it new writes. ---- */

bool move_source_needs_cold(const struct replica_manager *manager, const struct replica *replica,
			    const struct manager_peer *peer)
{
	const struct peer_link *link =
		dataplane_peer_link(manager->options.dataplane, peer->ipv4, peer->token_out);

	return manager_data_reach(manager, peer) == PEER_SILENT ||
	       (link && peer_flow_is_dead(&link->flow_test)) ||
	       (node_is_stopping(gossip_self(manager->gossip)) &&
		replica->move->source.attempt > WARM_FAILURES_MAX);
}

static enum migration_source_state after_marking(const struct replica *replica)
{
	const struct sent_copy *copy = find_copy(replica);

	if (!copy)
		return SOURCE_CHECKING;
	return copy->state >= SENT_SYNCING ? SOURCE_COPYING : SOURCE_MARKING;
}

/* ---- COPYING: a mover thread scans the partition, and sends its items in batches. ---- */

static enum migration_source_state after_copying(const struct replica *replica)
{
	const struct sent_copy *copy = find_copy(replica);

	if (!copy || copy->state < SENT_SYNCING)
		return SOURCE_CHECKING;
	return copy->state > SENT_SYNCING ? SOURCE_VERIFYING : SOURCE_COPYING;
}

/* ---- VERIFYING: the target compares count and digest, and hand_over_offer() follows. ----
 *
 * With backups, the target now becomes one, in place of another. If it dies after that, writes wait
 * until the table has an entry without it. If the source dies, a backup that the entry names takes
 * over, which may be the target.
 *
 * With one copy, the target's death still costs nothing. If the source dies, the move is in doubt:
 * see step_closed() in hand_over_single.c.
 */

static enum migration_source_state after_verifying(const struct replica *replica)
{
	const struct sent_copy *copy = find_copy(replica);
	const bool is_whole = copy ? copy->state > SENT_SYNCING : is_target_backup(replica);

	if (is_handing_over(replica))
		return SOURCE_FENCING;
	return is_whole && !has_let_go(replica) ? SOURCE_VERIFYING : SOURCE_CHECKING;
}

/* After a take-back no invitation is needed, so the next offer begins the next attempt. */
void move_source_note_offer(struct replica *replica)
{
	struct move_source *source = &replica->move->source;

	if (source->is_taken_back)
		source->attempt = RTE_MAX(source->attempt, 1u) + 1;
	source->is_taken_back = false;
	source->offered = partition_entry_number(&replica->entry);
}

/* ---- FENCING: the source parks requests and ends its service. It cannot cancel any more. ----
 *
 * With backups, it first serves on until the table has the swap. If the target dies, the source
 * drops it as a backup, or claims the partition back if the swap was committed. If the source dies,
 * the target takes over as in any failover, and no acknowledged write is lost. The source also claims
 * the partition back if its last writes do not reach the backups in time, and that is a failed attempt.
 *
 * With one copy, this phase lasts only until the worker has stopped. If the target dies, the source
 * notices that in the next phase. The source's death is like one in VERIFYING.
 */

static enum migration_source_state after_fencing(const struct replica *replica)
{
	if (has_let_go(replica))
		return SOURCE_COMMITTING;
	return is_handing_over(replica) ? SOURCE_FENCING : SOURCE_CHECKING;
}

uint32_t move_source_note_take_back(struct replica *replica)
{
	struct move_source *source = &replica->move->source;

	source->is_taken_back = true;
	source->obstacle = MIGRATION_TAKEN_BACK;
	return RTE_MAX(source->attempt, 1u) - 1;
}

/* ---- COMMITTING: the source serves no more, and keeps its items until the target serves. ----
 *
 * If the source dies, the target goes on, and serves. With one copy it needs HAND_OVER and the last
 * writes for that, and the move is in doubt if these have not arrived.
 *
 * If the target dies, the source claims the partition again, and the move ends when it serves. With
 * one copy, and a table that already names the dead target, the move is in doubt instead: see
 * step_former_owner() in hand_over_single.c.
 *
 * After a swap the move ends here, because the source stays as a backup.
 */

static enum migration_source_state after_committing(const struct replica *replica)
{
	if (replica_is(replica, MANAGER_DROPPING))
		return SOURCE_DROPPING;
	return has_let_go(replica) ? SOURCE_COMMITTING : SOURCE_CHECKING;
}

/* ---- DROPPING: the target serves, and the source deletes its items. ----
 *
 * The source's death costs nothing now. The target's death is that of any owner.
 */

static enum migration_source_state after_dropping(const struct replica *replica)
{
	return replica_is(replica, MANAGER_DROPPING) ? SOURCE_DROPPING : SOURCE_CHECKING;
}

/* ---- The end ---- */

void move_source_end(struct replica *replica, enum migration_reason reason)
{
	struct move_source *source = &replica->move->source;

	source->phase = SOURCE_DONE;
	source->target = 0;
	if (reason != MIGRATION_NO_REASON)
		source->obstacle = reason;
	if (reason == MIGRATION_CANCELLED)
		source->cancelled_job = source->job;
}

/* A target without backups gets more time while its copy is sent, because no reply waits for it. */
void move_source_watch(const struct replica_manager *manager, struct replica *replica)
{
	const struct move_source *source = &replica->move->source;
	const struct sent_copy *copy;
	uint32_t patience_ms = TARGET_MS;

	if (source->phase == SOURCE_DONE || !is_free(replica))
		return;
	copy = sending_find_new(replica);
	if (copy && copy->kind == COPY_MOVE_TARGET && copy->state >= SENT_SYNCING)
		patience_ms = manager->options.syncs->options->silence_ms_max;
	if (!member_find_present(manager->members, source->target))
		move_source_end(replica, MIGRATION_PEER_DEAD);
	else if (manager->now_ms >= RTE_MAX(source->heard_ms, manager->awake_ms) + patience_ms)
		move_source_end(replica, source->obstacle != MIGRATION_NO_REASON
						 ? source->obstacle
						 : MIGRATION_PEER_SILENT);
}

/* A target that names no reason has cancelled the move. */
static void hear_cancel(const struct replica_manager *manager, struct replica *replica,
			uint64_t from, const struct copy_note *note)
{
	const struct move_source *source = &replica->move->source;
	const enum migration_reason reason = note->obstacle == MIGRATION_NO_REASON
						     ? MIGRATION_CANCELLED
						     : migration_read_reason(note->obstacle);

	if (source->target != from || source->job != note->copy || !is_free(replica))
		return;
	sending_note_failure(manager, replica, from, reason);
	move_source_end(replica, reason);
}

void move_source_cancel(struct replica_manager *manager, uint32_t partition)
{
	struct replica *replica = &manager->replica[partition];
	const struct move_source *source = &replica->move->source;

	if (source->phase == SOURCE_DONE || !is_free(replica))
		return;
	tell_status(manager, replica, source->target, source->job, MIGRATION_CANCELLED);
	move_source_end(replica, MIGRATION_CANCELLED);
	manager_wake(manager, partition);
}

/* ---- The machine ---- */

static enum migration_source_state find_next_phase(const struct replica *replica)
{
	switch (replica->move->source.phase) {
	case SOURCE_CHECKING:
		return after_checking(replica);
	case SOURCE_MARKING:
		return after_marking(replica);
	case SOURCE_COPYING:
		return after_copying(replica);
	case SOURCE_VERIFYING:
		return after_verifying(replica);
	case SOURCE_FENCING:
		return after_fencing(replica);
	case SOURCE_COMMITTING:
		return after_committing(replica);
	case SOURCE_DROPPING:
		return after_dropping(replica);
	default:
		return SOURCE_DONE;
	}
}

/* One run of the replica manager may pass several phases, but the replica does not change
 * meanwhile, so none comes twice after CHECKING.
 */
void move_source_advance(struct replica *replica)
{
	struct move_source *source = &replica->move->source;
	enum migration_source_state next;

	for (uint32_t count = 0; (next = find_next_phase(replica)) != source->phase; count++) {
		assert(count < SOURCE_STATE_COUNT);
		source->phase = next;
	}
}

void move_source_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		      const struct copy_note *note)
{
	if (note->kind == COPY_NOTE_WANT)
		hear_want(manager, replica, from, note->copy);
	else
		hear_cancel(manager, replica, from, note);
}

bool move_source_view(const struct replica_manager *manager, uint32_t partition,
		      struct migration_view *view)
{
	const struct replica *replica = manager->replica ? &manager->replica[partition] : NULL;
	const struct move_source *source = replica ? &replica->move->source : NULL;
	const struct sent_copy *copy;

	if (!source || source->job == 0)
		return false;
	copy = sending_find_new(replica);
	*view = replica_view_progress(replica);
	view->reason = source->obstacle;
	if (source->phase != SOURCE_DONE && copy && !copy->is_for_move)
		*view = (struct migration_view){ .partition = partition, .reason = MIGRATION_BUSY };
	else if (source->phase == SOURCE_COPYING && copy && copy->rescans > 0)
		view->reason = MIGRATION_DELTAS_LOST;
	view->is_source = true;
	view->job = source->job;
	view->attempt = RTE_MAX(source->attempt, 1u);
	view->peer = source->target;
	view->phase = source->phase;
	view->is_in_doubt = source->phase == SOURCE_COMMITTING && replica_is_taking_over(replica);
	return source->phase != SOURCE_DONE && !replica_is(replica, MANAGER_IDLE);
}
