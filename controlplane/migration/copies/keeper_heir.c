/* SPDX-License-Identifier: BSD-3-Clause */
/* The end of a move without backups: the heir has a whole copy, claims the partition, and the owner drops its own.
 *
 *   owner                                   heir                         voters
 *   BID ----------------------------------> asks for a new lease -------> confirm
 *       <------------------------ PROMISED
 *   parks requests, and serves no more
 *   HAND_OVER {version, count, digest} ---> waits for the last writes,
 *                                           compares, claims ----------> commit
 *       <------------------------- SERVING  serves
 *   forwards what was parked, drops
 *
 * BID comes first, so that requests are parked only when the claim is likely to be committed. No reply ever waits for the heir: it claims
 * only what is equal to a partition that takes no more writes. An owner that hears nothing claims again. The table lets one of them win.
 * The other one keeps its items until it hears that the winner serves, and takes the partition if the winner is gone before that.
 */
#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/table/cluster_table.h"

/* An owner gives its heir so long, and twice the time that the promises took. */
#define TAKE_BACK_MS 400u
#define TAKE_BACK_MS_MAX 3000u
/* An idle lane is asked ten times in a lease. */
#define IN_TOUCH_MS (KEEPER_LEASE_MS / 5)

/* The other end may have saved writes that this node's items lack. */
static enum recovery_file_age compare_peer_file(const struct keeper *keeper,
						const struct replica *replica)
{
	return recovery_compare_file(keeper->options.cluster, replica->held.peer.life.id,
				     replica->partition, replica->held.version);
}

/* Whether the other end has nothing newer for certain, or the operator has given it up; and this node knows what the members know. */
static bool may_do_without_peer(const struct keeper *keeper, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	const struct member *member = membership_find(keeper->members, held->peer.life.id);

	if (!member || !keeper->is_able || !cluster_has_lease(keeper->options.cluster) ||
	    cluster_has_overlap(keeper->options.cluster, member->node.id))
		return false;
	return (member->node.generation > held->peer.life.generation &&
		compare_peer_file(keeper, replica) == RECOVERY_FILE_NOT_NEWER) ||
	       member_is_removed(member) || (held->is_insisting && member_is_absent(member));
}

/* Whether the epoch is later than 'first' by at most one change of the owner. A new era raises it without any. */
static bool is_next_epoch(uint32_t epoch, uint32_t first)
{
	return epoch > first && (epoch - first) % TABLE_ERA_EPOCHS <= 1;
}

/* If the winner has saved newer items, it has served. */
bool heir_awaits_winner(const struct keeper *keeper, const struct replica *replica)
{
	const struct partition_entry *entry =
		cluster_entry(keeper->options.cluster, replica->partition);
	const struct held_copy *held = &replica->held;

	return replica_has_heir(replica) && held_has_handed_items(held) && !held->has_peer_served &&
	       node_life_equals(&entry->owner, &held->peer.life) &&
	       is_next_epoch(entry->epoch, held->first.epoch) &&
	       compare_peer_file(keeper, replica) != RECOVERY_FILE_NEWER;
}

/* The other end has won, but has died before this node heard that it serves. So this node has the newest items that are left. */
static bool may_succeed_winner(const struct keeper *keeper, const struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	const struct partition_entry *rival = &replica->proposal.rival;

	return node_life_equals(&rival->owner, &held->peer.life) &&
	       partition_entry_compare(rival, &replica->proposal.expected) > 0 &&
	       may_do_without_peer(keeper, replica);
}

static void succeed_winner(struct keeper *keeper, struct replica *replica)
{
	held_advance(&replica->held,
		     held_by_heir(&replica->held) ? HEIR_SUCCEEDING : FORMER_SUCCEEDING);
	ownership_take(keeper, replica, &replica->proposal.rival);
}

/* ---- the owner ---- */

/* Requests are parked only while the lane answers. */
static bool is_in_touch(const struct keeper *keeper, const struct replica *replica,
			const struct sent_copy *copy)
{
	const struct copy_status status = sending_status(keeper, replica, copy);

	return status.state == COPY_WHOLE && keeper->now_ms < status.answered_ms + IN_TOUCH_MS;
}

void heir_offer(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	uint64_t since_ms = RTE_MAX(copy->since_ms, keeper->awake_ms);

	if (keeper->now_ms >= since_ms + keeper->options.syncs->options->silence_ms_max) {
		sending_fail(keeper, replica, copy, MIGRATION_NO_MAJORITY, "");
	} else if (copy->promised_ms == 0) {
		if (keeper_is_due(keeper, &copy->tell_at_ms, KEEPER_REPEAT_MS))
			keeper_say(keeper, copy->peer.life.id, COPY_NOTE_BID, replica,
				   copy->number);
	} else if (keeper->is_able && replica_is_decided(replica) &&
		   (copy->is_cold || is_in_touch(keeper, replica, copy)) &&
		   owner_park(keeper, replica, PARTITION_ALL_FENCED)) {
		keeper_command(keeper, replica, PARTITION_FREEZE)->slot =
			(uint32_t)(copy - replica->owner.copies);
	}
}

/* The lane may still have the last writes. */
void heir_hand_over(struct keeper *keeper, struct replica *replica)
{
	const struct partition_stats stats = replica->command.stats;
	uint32_t slot = replica->command.slot;
	const struct sent_copy heir = replica->owner.copies[slot];
	uint64_t patience_ms = TAKE_BACK_MS + 2 * (heir.promised_ms - heir.since_ms);

	owner_step_down(keeper, replica, &heir);
	replica->held.claim_at_ms =
		keeper->now_ms + RTE_MIN(patience_ms, (uint64_t)TAKE_BACK_MS_MAX);
	replica->held.tell_at_ms = keeper->now_ms + KEEPER_REPEAT_MS;
	replica->held.hand_over = (struct copy_note){ .kind = COPY_NOTE_HAND_OVER,
						      .partition = replica->partition,
						      .copy = heir.number,
						      .version = stats.version_last,
						      .items = stats.items,
						      .digest = stats.digest };
	keeper_tell(keeper, heir.peer.life.id, &replica->held.hand_over);
	keeper_command(keeper, replica, PARTITION_COPY_DRAIN)->slot = slot;
	replica->command.is_handed_over = true;
}

/* The items stay until the map has the next owner, also when the claim is lost. */
static void step_former_owner(struct keeper *keeper, struct replica *replica)
{
	const struct held_copy *held = &replica->held;

	if (replica_is(replica, KEEPER_CLOSED)) {
		if (keeper->now_ms >= held->claim_at_ms || keeper_has_ended(keeper, &held->peer))
			backup_claim(keeper, replica);
	} else if (replica_proposal_is(replica, PROPOSAL_DECIDED)) {
		owner_promote(keeper, replica);
	} else if (may_succeed_winner(keeper, replica)) {
		succeed_winner(keeper, replica);
	} else if (replica_proposal_is(replica, PROPOSAL_LOST) &&
		   keeper->now_ms >= replica->proposal.asked_ms + KEEPER_LEASE_MS) {
		/* The answers tell who is next. */
		ownership_take(keeper, replica, &replica->proposal.expected);
	}
}

/* ---- the heir ---- */

/* On the ground of the entry that the owner had when it sent the copy: if it has claimed again since, this claim is lost. */
static void bid(struct keeper *keeper, struct replica *replica)
{
	const struct partition_entry *first = &replica->held.first;

	if (replica_proposal_is(replica, PROPOSAL_NONE))
		ownership_prepare(keeper, replica,
				  &(struct partition_entry){ .epoch = first->epoch,
							     .change = first->change - 1 });
}

static void claim(struct keeper *keeper, struct replica *replica)
{
	bid(keeper, replica);
	backup_begin_claiming(keeper, replica);
	ownership_go_on(keeper, replica);
}

static void verify(struct keeper *keeper, struct replica *replica)
{
	struct partition_command *command = keeper_command(keeper, replica, PARTITION_VERIFY);

	command->version = replica->held.hand_over.version;
	command->items = replica->held.hand_over.items;
	command->digest = replica->held.hand_over.digest;
}

static void step_following(struct keeper *keeper, struct replica *replica)
{
	struct held_copy *held = &replica->held;
	const struct member *owner = keeper_find(keeper, &held->peer.life);

	if (replica->taking.job == 0 || held_is(held, HEIR_SHUT_OUT)) {
		backup_drop(keeper, replica);
	} else if (!owner || member_is_unreached(owner)) {
		keeper_command(keeper, replica, PARTITION_STOP_COPY);
	} else if (held_is(held, HEIR_ASKED_TO_BID)) {
		bid(keeper, replica);
		if (replica_proposal_is(replica, PROPOSAL_PREPARED)) {
			keeper_say(keeper, held->peer.life.id, COPY_NOTE_PROMISED, replica,
				   held->number);
			held_advance(held, HEIR_RECEIVING);
		}
	}
}

/* A whole copy of an owner that has died without a word lacks its last writes at most. That is better than nothing, or than an older snapshot. An owner that lives dismisses
 * it, and one that says good-bye has seen to its items itself.
 */
static void step_closed(struct keeper *keeper, struct replica *replica)
{
	const struct held_copy *held = &replica->held;
	const struct member *owner = membership_find(keeper->members, held->peer.life.id);
	bool may_take = held->is_verified && replica->taking.job != 0 && owner &&
			!member_has_left(owner) &&
			compare_peer_file(keeper, replica) != RECOVERY_FILE_NEWER;

	if (held_is(held, HEIR_VERIFIED) || (may_take && may_do_without_peer(keeper, replica)))
		claim(keeper, replica);
	else if (!may_take)
		backup_drop(keeper, replica);
}

static void step_outvoted(struct keeper *keeper, struct replica *replica)
{
	if (!heir_awaits_winner(keeper, replica))
		backup_drop(keeper, replica);
	else if (replica_is(replica, KEEPER_CLOSED))
		keeper_move(keeper, replica, KEEPER_CLAIMING);
	else if (may_succeed_winner(keeper, replica))
		succeed_winner(keeper, replica);
}

/* If the last writes have not arrived in time, the heir keeps its copy and awaits another HAND_OVER. */
void heir_verified(struct keeper *keeper, struct replica *replica)
{
	const struct partition_command *command = &replica->command;
	struct held_copy *held = &replica->held;
	bool differs = command->is_done && !command->is_ok;

	keeper->counters.differed += differs;
	held->is_verified = !differs;
	held->version = command->is_ok ? command->version : command->stats.version_last;
	held->has_peer_served = !command->is_ok;
	held_advance(held, command->is_ok ? HEIR_VERIFIED : HEIR_RECEIVING);
	if (replica_is(replica, KEEPER_FOLLOWING))
		keeper_move(keeper, replica, KEEPER_CLOSED);
}

void heir_step(struct keeper *keeper, struct replica *replica)
{
	struct held_copy *held = &replica->held;

	if (held->is_insisting && keeper_may_reach(keeper, keeper_find(keeper, &held->peer.life)))
		held->is_insisting = false; /* it is back */
	if (held_is_releasing(held)) {
		step_former_owner(keeper, replica);
	} else if (replica_proposal_is(replica, PROPOSAL_LOST)) {
		step_outvoted(keeper, replica);
	} else if (replica_is(replica, KEEPER_CLAIMING)) {
		if (replica_proposal_is(replica, PROPOSAL_DECIDED))
			owner_promote(keeper, replica);
	} else if (held_is(held, HEIR_TOLD) && replica->taking.job != 0) {
		held_advance(held, HEIR_VERIFYING);
		verify(keeper, replica);
	} else if (replica_is(replica, KEEPER_FOLLOWING)) {
		step_following(keeper, replica);
	} else {
		step_closed(keeper, replica);
	}
}

/* ---- notes ---- */

/* The owner repeats its word until it hears what became of it. */
static void answer_late(struct keeper *keeper, const struct replica *replica, uint64_t from,
			const struct copy_note *note)
{
	bool serves = replica_is_mine(keeper, replica) &&
		      partition_set_has(cluster_held(keeper->options.cluster), replica->partition);

	keeper_tell(keeper, from,
		    &(struct copy_note){
			    .kind = serves ? COPY_NOTE_SERVING : COPY_NOTE_DECLINE,
			    .partition = replica->partition,
			    .epoch = cluster_table_epoch(cluster_owners(keeper->options.cluster),
							 replica->partition),
			    .copy = note->copy });
}

void heir_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
	       const struct copy_note *note)
{
	struct held_copy *held = &replica->held;
	bool is_present = replica_has_heir(replica) && note->copy == held->number &&
			  from == held->peer.life.id;

	if (note->kind == COPY_NOTE_DECLINE) {
		if (is_present && held_is_releasing(held))
			held->claim_at_ms = keeper->now_ms;
	} else if (!is_present) {
		answer_late(keeper, replica, from, note);
	} else if (note->kind == COPY_NOTE_BID) {
		held_advance(held, HEIR_ASKED_TO_BID);
	} else if (held_by_heir(held)) {
		held->hand_over = *note;
		held_advance(held, HEIR_TOLD);
	}
}

void keeper_insist(struct keeper *keeper, uint32_t partition)
{
	keeper->replica[partition].held.is_insisting = true;
	keeper_wake(keeper, partition);
}
