/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's owner: has its backups entered, begins to serve after a claim, and steps down. */
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"

void owner_begin(struct replica_manager *manager, struct replica *replica)
{
	replica->entry = *cluster_entry(manager->options.cluster, replica->partition);
	replica->owner = (struct owner_side){ 0 };
	manager_move(manager, replica, MANAGER_OWNING);
}

void owner_promote(struct replica_manager *manager, struct replica *replica)
{
	if (replica_has_move_target(replica))
		single_note_win(manager, replica);
	if (replica->spare.kind == SPARE_OLD)
		recovery_note_maybe_stale(manager->options.cluster, replica->partition,
					  LOSS_OLD_COPY);
	replica->spare = (struct spare_copy){ 0 };
	replica->entry = replica->proposal.next;
	replica->owner = (struct owner_side){ 0 };
	manager_move(manager, replica, MANAGER_PROMOTING);
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		struct manager_peer peer = manager_peer_of(manager, replica->entry.backups[i].id);

		peer.instance = replica->entry.backups[i];
		if (peer.instance.id != 0)
			sending_begin(manager, replica, peer)->is_named = true;
	}
}

/* ---- being deposed ---- */

static bool is_deposed(const struct replica_manager *manager, const struct replica *replica)
{
	const struct partition_entry *own =
		cluster_own_entry(manager->options.cluster, replica->partition);

	/* It claims the partition again, and is emptied then. */
	if (replica_is(replica, MANAGER_OWNING) && replica->may_be_stale)
		return true;
	if (replica_is(replica, MANAGER_OWNING) &&
	    cluster_is_voted_out(manager->options.cluster, replica->partition))
		return true;
	/* two backups have claimed one after the other, and would wait for each other */
	if (replica_is(replica, MANAGER_PROMOTING) && own->epoch > replica->proposal.next.epoch)
		return true;
	/* The node has a new generation, so the table refuses each change of its former instance. */
	if (replica_is(replica, MANAGER_PROMOTING) &&
	    !node_instance_equals(&replica->entry.owner, &manager->self))
		return true;
	return replica_proposal_is(replica, PROPOSAL_LOST) ||
	       (cluster_table_owner(cluster_owners(manager->options.cluster), replica->partition) !=
			manager->self.id &&
		cluster_table_epoch(cluster_owners(manager->options.cluster), replica->partition) >=
			replica->entry.epoch);
}

/* Returns the backup to which this owner lets go because it is sick, or NULL. That backup would
 * otherwise wait for the end of the lease, as after the death of a host. The owner does not wait
 * for its last writes, because they would cross the faulty network.
 */
static const struct sent_copy *find_relief(const struct replica_manager *manager,
					   struct replica *replica)
{
	if (!gossip_self(manager->gossip)->health.is_sick || !replica_is(replica, MANAGER_OWNING) ||
	    !replica_is_decided(replica) || is_deposed(manager, replica))
		return NULL;
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		const struct sent_copy *copy = sending_find(replica, replica->entry.backups[i].id);
		const struct member *member = manager_find(manager, &replica->entry.backups[i]);

		if (copy && !copy->is_given_up &&
		    member_may_run(manager->options.cluster, member) && !member_is_troubled(member))
			return copy;
	}
	return NULL;
}

static void stop_serving(const struct replica_manager *manager, const struct replica *replica)
{
	recovery_hold(manager->options.cluster, replica->partition, false);
	cluster_publish(manager->options.cluster);
}

/* ---- proposals ---- */

/* Only a decision frees the owner of a backup that it has proposed. */
static void follow_proposal(struct replica *replica)
{
	if (!replica_proposal_is(replica, PROPOSAL_DECIDED))
		return;
	replica->entry = replica->proposal.next;
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->is_named &&
		    !partition_entry_names(&replica->entry, &copy->peer.instance)) {
			copy->is_named = false;
			copy->is_given_up = true;
		}
	}
}

/* The owner may change back to a backup that it has left out, because such a backup keeps its copy: see end_lost_claim(). A backup that has not yet
 * followed a new owner into its epoch drops its copy when it is left out, so it is given up for good.
 */
static void propose(struct replica_manager *manager, struct replica *replica)
{
	struct partition_entry next = { .owner = manager->self };

	placing_select(manager, replica, next.backups);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];
		const bool is_selected = partition_entry_names(&next, &copy->peer.instance);

		if (copy->state == SENT_NEEDED && !copy->is_named) {
			copy->is_named = is_selected;
			copy->is_given_up = !is_selected;
		} else if (copy->state != SENT_NEEDED && copy->is_named) {
			copy->is_given_up |= !is_selected;
		}
	}
	ownership_set_backups(manager, replica, next.backups);
}

/* ---- steps ---- */

static void watch_copies(struct replica_manager *manager, struct replica *replica)
{
	struct owner_side *owner = &replica->owner;

	for (struct sent_copy *copy = owner->copies; copy < owner->copies + COPY_SLOTS; copy++) {
		if (copy->state == SENT_NONE)
			continue;
		sending_watch(manager, replica, copy);
		if (copy->is_for_move && !copy->is_named &&
		    copy->peer.instance.id != move_source_peer(replica))
			copy->is_given_up = true;
		/* no entry will name it, and a move would wait for it */
		if (manager->backups_wanted == 0 && copy->kind != COPY_MOVE_TARGET &&
		    !copy->is_named)
			copy->is_given_up = true;
	}
}

/* Whether the members have decided on exactly the copies that replies wait for. */
static bool is_steady(const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE && (copy->state != SENT_NEEDED || copy->is_given_up))
			return false;
	}
	return replica_is_decided(replica);
}

bool owner_park(struct replica_manager *manager, struct replica *replica,
		enum partition_access access)
{
	if (dataplane_set_access(manager->options.dataplane, replica->partition, access) != 0)
		return false;
	replica->is_parking = true;
	cluster_note_hand_over(manager->options.cluster, replica->partition, true);
	return true;
}

/* This is a hand-over to itself: requests wait, the backups get the last writes, and they go on with their copies in the next epoch. */
static void renew_epoch(struct replica_manager *manager, struct replica *replica)
{
	if (!manager_is_due(manager, &replica->owner.hand_over_at_ms, MANAGER_HAND_OVER_PAUSE_MS) ||
	    !manager_prepare(manager, COPY_MOVE_TARGET) ||
	    !owner_park(manager, replica, PARTITION_ALL_FENCED))
		return;
	replica->owner.is_renewing = true;
	manager_command(manager, replica, PARTITION_COPY_DRAIN);
}

static void finalize(struct replica_manager *manager, struct replica *replica)
{
	struct partition_command *command = manager_command(manager, replica, PARTITION_FINALIZE);

	command->epoch = replica->entry.epoch;
	command->version = single_note(replica)->version;
	command->is_emptied = replica->may_be_stale;
}

/* A hand-over would wait for it in vain, and keep it from being replaced. */
static bool has_silent_copy(const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		if (replica->owner.copies[slot].is_silent)
			return true;
	}
	return false;
}

static void step_steady(struct replica_manager *manager, struct replica *replica)
{
	struct sent_copy *target = sending_find(replica, move_source_peer(replica));

	if (replica_is(replica, MANAGER_PROMOTING))
		finalize(manager, replica);
	else if (manager->is_able && move_source_peer(replica) == 0 && !has_silent_copy(replica) &&
		 renewal_is_due(manager, replica->partition))
		renew_epoch(manager, replica);
	else if (manager->backups_wanted == 0 && move_source_peer(replica) == 0 &&
		 !replica->is_parking)
		manager_move(manager, replica, MANAGER_IDLE);
	else if (manager->is_able && target && !has_silent_copy(replica))
		hand_over_offer(manager, replica, target);
	else if (manager->is_able)
		placing_invite(manager, replica);
}

void owner_step(struct replica_manager *manager, struct replica *replica)
{
	follow_proposal(replica);
	if (hand_over_step(manager, replica))
		return;
	if (is_deposed(manager, replica) || find_relief(manager, replica)) {
		manager->deposals += replica_is(replica, MANAGER_OWNING);
		if (manager->backups_wanted == 0 && replica_is(replica, MANAGER_OWNING) &&
		    !replica_is_mine(manager, replica))
			replica_log_ownership_lost(manager, replica);
		ownership_withdraw(replica);
		move_source_end(replica, MIGRATION_SUPERSEDED);
		stop_serving(manager, replica);
		full_sync_end(manager->options.syncs, replica->partition);
		manager_command(manager, replica, PARTITION_DEMOTE);
		return;
	}
	watch_copies(manager, replica);
	propose(manager, replica);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		if (sending_command(manager, replica, &replica->owner.copies[slot]))
			return;
	}
	if (is_steady(replica))
		step_steady(manager, replica);
}

/* ---- commands that are done ---- */

static enum held_state find_former_state(const struct sent_copy *successor)
{
	if (!successor)
		return FORMER_DEPOSED;
	return successor->kind == COPY_MOVE_TARGET ? FORMER_HANDING_OVER : FORMER_RELEASING;
}

/* This node still has all that was acknowledged. If nobody goes on with it or votes it out, it claims the partition again. */
void owner_step_down(struct replica_manager *manager, struct replica *replica,
		     const struct sent_copy *successor)
{
	struct held_copy *held = &replica->held;

	replica_hold(replica, find_former_state(successor));
	held->first = replica->entry;
	held->version = replica->command.stats.version_last;
	held->heard_ms = manager->now_ms;
	held->is_verified = true;
	if (successor) {
		held->peer = successor->peer;
		held->number = successor->number;
		stop_serving(manager, replica);
	}
	held->claim_at_ms =
		manager->now_ms + manager_times_of(manager, &held->peer.instance).stream_lease_ms;
	replica->owner = (struct owner_side){ 0 };
	manager_move(manager, replica, MANAGER_CLOSED);
}

static const char *tell_takeover(const struct replica *replica)
{
	const struct held_copy *was = &replica->held;

	if (hand_over_is_released(replica))
		return "a partition was taken over";
	if (held_is(was, FORMER_DEPOSED))
		return "took its own partition again";
	if (held_is_releasing(was))
		return "took a partition back: its successor has not taken it";
	return held_is(was, HELD_BY_MOVE_TARGET)
		       ? "took over a partition without its owner, which is dead"
		       : "took over a partition whose owner has failed";
}

/* Not the end of a move, nor an owner that has stepped down and takes its own partition back. */
static bool is_failover(const struct held_copy *was)
{
	return held_by_backup(was) && !held_is(was, BACKUP_RELEASED);
}

static void serve(struct replica_manager *manager, struct replica *replica)
{
	const struct held_copy *was = &replica->held;
	char name[NODE_NAME_SIZE];

	replica->may_be_stale &= !replica->command.is_emptied;
	if (!ownership_announce(manager, replica))
		return; /* it is deposed at its next step */
	manager_move(manager, replica, MANAGER_OWNING);
	recovery_hold(manager->options.cluster, replica->partition, true);
	membership_name(manager->members, was->peer.instance.id, name);
	if (is_failover(was)) {
		manager->counters.failovers++;
		failover_log_note(&manager->failovers, name, manager->now_ms);
	}
	move_source_end(replica, MIGRATION_PEER_SILENT);
	log_info(manager->options.log, held_has_move_target(was) ? "migration" : "copies",
		 tell_takeover(replica), "partition=%u from=%s epoch=%u items=%" PRIu64,
		 replica->partition, name, replica->entry.epoch, replica->command.stats.items);
}

/* A drain that has failed is also shown to the hand-over, because a swap may have been committed
 * during a renewal.
 */
static void end_drain(struct replica_manager *manager, struct replica *replica)
{
	const bool is_renewed = replica->owner.is_renewing && replica->command.is_ok;

	replica->owner.is_renewing = false;
	if (!is_renewed) {
		hand_over_done(manager, replica);
		return;
	}
	owner_step_down(manager, replica, NULL);
	stop_serving(manager, replica);
	backup_claim(manager, replica);
}

void owner_done(struct replica_manager *manager, struct replica *replica)
{
	switch (replica->command.kind) {
	case PARTITION_FINALIZE:
		serve(manager, replica);
		break;
	case PARTITION_COPY_DRAIN:
		end_drain(manager, replica);
		break;
	case PARTITION_FREEZE:
		hand_over_done(manager, replica);
		break;
	case PARTITION_DEMOTE:
		owner_step_down(manager, replica, find_relief(manager, replica));
		break;
	default:
		sending_done(manager, replica);
		break;
	}
}

/* ---- notes ---- */

void owner_tell_serving(struct replica_manager *manager, struct replica *replica, uint64_t to)
{
	const struct sent_copy *copy = sending_find(replica, to);

	/* A note with the number 0 would be refused. */
	manager_tell(manager, to,
		     &(struct copy_note){ .kind = COPY_NOTE_SERVING,
					  .partition = replica->partition,
					  .epoch = replica->entry.epoch,
					  .copy = copy ? copy->number : 1 });
}

/* Right after a hand-over the other backups hear from the new owner. */
void owner_hear_holder(struct replica_manager *manager, struct replica *replica, uint64_t from,
		       const struct copy_note *note)
{
	const struct sent_copy *copy = sending_find(replica, from);
	uint64_t number = note->copy;

	if (note->epoch != 0 && replica_is(replica, MANAGER_OWNING))
		owner_tell_serving(manager, replica, from);
	if (replica_is(replica, MANAGER_PROMOTING) ||
	    (copy && (copy->number == number || copy->is_named)))
		return;
	if (partition_set_has(cluster_held(manager->options.cluster), replica->partition))
		manager_say(manager, from, COPY_NOTE_DISMISS, replica, number);
	else if (!replica_is(replica, MANAGER_OWNING) &&
		 manager->now_ms >=
			 replica->since_ms + manager_times_of(manager, &manager->self).claim_ms)
		manager_say(manager, from, COPY_NOTE_RELEASE, replica, number);
}
