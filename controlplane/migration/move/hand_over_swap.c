/* SPDX-License-Identifier: BSD-3-Clause */
/* The hand-over with backups: the owner and its backup swap places. The voters commit the swap
 * while the owner still serves, so no request waits for their disks.
 *
 *   owner                                    successor                    voters
 *   BID -----------------------------------> proposes the swap ---------> commit
 *   sees the entry, parks requests           sees the entry, parks requests
 *   redirects cluster clients <------------- WANT with the new epoch
 *   waits until its backups have all writes
 *   RELEASE -------------------------------> takes no more of its copy
 *   becomes its backup, says READY --------> serves
 *
 * The replica manager sends RELEASE and READY, as it does for any former owner and any backup.
 *
 * The entry alone lets nobody serve. The successor stays a backup, and gives the owner its lease,
 * until it is released or has waited for that lease as in any failover. The owner cannot go on
 * without that lease, because the table takes no change of the backups from it any more.
 *
 * If the last writes do not get through in 0.5 s, the owner releases nobody and claims the partition back.
 * It keeps its streams and its waiting replies meanwhile, so no write and no backup is lost. If a
 * backup has begun a failover, that needs a commit too, and the table lets only one of them win.
 *
 * Such a take-back is a failed attempt at both ends, and the owner pauses before its next offer. The
 * table ends the plan's goal for the partition at the swap or at the take-back, so the owner enters
 * it again.
 */
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/move/move_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "storage/base/prng.h"

/* The pause after a take-back doubles with each failed attempt, up to this. */
#define PAUSE_MS_MAX 8000u

/* Both ends compute the number of the copy in the opposite direction, so the former owner need not
 * wait for a RESUME.
 */
static uint64_t reverse_number(uint64_t number)
{
	return prng_next(&(struct prng){ number }) | 1;
}

/* Whether the table's entry follows 'epoch' directly, names this node, and has this owner. */
static bool is_swapped_to(const struct replica_manager *manager, const struct replica *replica,
			  uint32_t epoch, const struct node_instance *owner)
{
	const struct partition_entry *own =
		cluster_own_entry(manager->options.cluster, replica->partition);

	return own->epoch == epoch + 1 && node_instance_equals(&own->owner, owner);
}

/* ---- the owner ---- */

static void offer_swap(struct replica_manager *manager, struct replica *replica,
		       struct sent_copy *target)
{
	const struct cluster *cluster = manager->options.cluster;
	struct hand_over_swap *swap = &replica->move->swap;

	/* The owner waits if it has just closed its streams from the target. It would otherwise become
	 * the target's backup on a closed stream, and take the partition back, again and again.
	 */
	if (manager_has_closed(manager, &target->peer.instance))
		return;
	if (!manager_find(manager, &target->peer.instance) ||
	    !manager_is_due(manager, &replica->owner.hand_over_at_ms, MANAGER_REPEAT_MS))
		return;
	move_source_note_offer(replica);
	/* A move by load is begun only once, so its goal is not entered again. */
	swap->is_planned =
		!placement_plan(cluster)->is_by_load &&
		placement_next_owner(cluster, replica->partition) == target->peer.instance.id;
	swap->is_detour =
		swap->is_planned && placement_goal(cluster, replica->partition)->is_detour;
	manager_tell(manager, target->peer.instance.id,
		     &(struct copy_note){ .kind = COPY_NOTE_BID,
					  .partition = replica->partition,
					  .copy = target->number,
					  .epoch = replica->entry.epoch,
					  .change = replica->entry.change });
}

/* Returns the backup that the table has made the owner in this owner's place, or NULL. This reads
 * only the table, because the commit may come after the owner has given the move up.
 */
static const struct sent_copy *find_successor(const struct replica_manager *manager,
					      const struct replica *replica)
{
	const struct sent_copy *copies = replica->owner.copies;

	if (!replica_is(replica, MANAGER_OWNING) || replica->may_be_stale)
		return NULL;
	for (const struct sent_copy *copy = copies; copy < copies + COPY_SLOTS; copy++) {
		if (copy->is_named &&
		    is_swapped_to(manager, replica, replica->entry.epoch, &copy->peer.instance))
			return copy;
	}
	return NULL;
}

bool swap_is_under_way(const struct replica_manager *manager, const struct replica *replica)
{
	return find_successor(manager, replica) || replica->move->swap.is_taking_back;
}

/* Changes when the leader has computed the members' shares anew. */
static uint64_t stamp_plan(const struct replica_manager *manager)
{
	const struct table_plan *plan = placement_plan(manager->options.cluster);

	return prng_digest(plan->members, plan->answered);
}

/* Notes the goal that the take-back is about to end. If the swap was the goal's last step, it has
 * ended the goal already, and the swapped entry says who should hold the partition.
 */
static void remember_goal(const struct replica_manager *manager, struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;
	const struct partition_goal *goal = placement_goal(cluster, replica->partition);
	struct hand_over_swap *swap = &replica->move->swap;

	swap->lost_goal =
		goal ? *goal : partition_goal_of_entry(cluster_entry(cluster, replica->partition));
	swap->lost_goal.moves_owner = true;
	if (!goal)
		swap->lost_goal.is_detour = swap->is_detour;
	/* A newer plan wants this node as the owner, and the take-back does not end such a goal. */
	if (swap->lost_goal.nodes[0] == manager->self.id)
		swap->lost_goal = (struct partition_goal){ 0 };
}

/* Proposes the lost goal until the partition has a goal again, or a new plan has judged the shares. */
static void enter_lost_goal(struct replica_manager *manager, struct replica *replica)
{
	struct cluster *cluster = manager->options.cluster;
	struct hand_over_swap *swap = &replica->move->swap;

	if (!partition_goal_is_open(&swap->lost_goal))
		return;
	if (placement_next_owner(cluster, replica->partition) != 0 ||
	    stamp_plan(manager) != swap->plan_stamp)
		swap->lost_goal = (struct partition_goal){ 0 };
	else if (manager_is_due(manager, &swap->enter_at_ms, MANAGER_REPEAT_MS))
		placement_set_goal(cluster, replica->partition, &swap->lost_goal);
}

/* Claims the partition back if the table has a successor, which this owner has not released. */
static void take_back(struct replica_manager *manager, struct replica *replica)
{
	if (!find_successor(manager, replica))
		return;
	replica->move->swap.is_taking_back = true;
	if (replica->move->swap.is_planned)
		remember_goal(manager, replica);
	ownership_take(manager, replica,
		       cluster_entry(manager->options.cluster, replica->partition));
	ownership_set_backups(manager, replica, replica->entry.backups);
}

static void end_taking_back(struct replica_manager *manager, struct replica *replica)
{
	replica->move->swap.is_taking_back = false;
	replica->move->swap.plan_stamp = stamp_plan(manager);
	if (replica->may_be_stale || !ownership_announce(manager, replica))
		return; /* It is deposed next. */
	recovery_hold(manager->options.cluster, replica->partition, true);
	replica->owner.hand_over_at_ms =
		manager->now_ms + migration_backoff_ms(MANAGER_HAND_OVER_PAUSE_MS,
						       move_source_note_take_back(replica),
						       PAUSE_MS_MAX);
	manager_hurry(manager);
	log_info(manager->options.log, "copies",
		 "took a partition back: its last writes have not reached the replicas in time",
		 "partition=%u epoch=%u", replica->partition, replica->entry.epoch);
}

/* Returns false if the table has no successor. The owner also takes the partition back if it has
 * begun another copy since its offer, because the successor could not go on with that one.
 */
static bool step_owner(struct replica_manager *manager, struct replica *replica)
{
	const struct sent_copy *successor = find_successor(manager, replica);

	if (replica->move->swap.is_taking_back) {
		if (!replica_proposal_is(replica, PROPOSAL_OPEN))
			end_taking_back(manager, replica);
		return replica->move->swap.is_taking_back;
	}
	enter_lost_goal(manager, replica);
	if (!successor ||
	    (!replica->is_parking && !owner_park(manager, replica, PARTITION_ALL_FENCED)))
		return false;
	if (successor->is_given_up || manager_has_ended(manager, &successor->peer) ||
	    sending_find_new(replica))
		take_back(manager, replica);
	else
		manager_command(manager, replica, PARTITION_COPY_DRAIN)->slot =
			(uint32_t)(successor - replica->owner.copies);
	return true;
}

/* Lets a former owner become the backup of its successor, as if that had sent RESUME. */
static void follow_successor(struct held_copy *held)
{
	held->offerer = held->peer;
	held->offer = (struct copy_note){ .kind = COPY_NOTE_RESUME,
					  .kind_of_copy = COPY_BACKUP,
					  .copy = reverse_number(held->number),
					  .epoch = held->first.epoch + 1,
					  .version = held->version };
}

/* The backups have the last writes, or these did not get through in time. */
static void end_drain(struct replica_manager *manager, struct replica *replica)
{
	const struct sent_copy *successor = &replica->owner.copies[replica->command.slot];
	const bool is_swapped = successor == find_successor(manager, replica);

	if (!replica->command.is_ok) {
		take_back(manager, replica);
		return;
	}
	owner_step_down(manager, replica, successor);
	if (is_swapped)
		follow_successor(&replica->held);
}

/* ---- the successor ---- */

static bool is_backup(const struct replica *replica)
{
	return replica->machine.state >= MANAGER_FOLLOWING &&
	       replica->machine.state <= MANAGER_CLAIMING && held_by_backup(&replica->held);
}

bool swap_is_successor(const struct replica_manager *manager, const struct replica *replica)
{
	return is_backup(replica) &&
	       is_swapped_to(manager, replica, replica->held.first.epoch, &manager->self);
}

/* The target proposes, and not the owner, so each end knows when a cancel comes too late. */
static void propose_swap(struct replica_manager *manager, struct replica *replica)
{
	struct partition_entry next = replica->entry;

	if (!replica_proposal_is(replica, PROPOSAL_NONE) &&
	    replica->entry.epoch > replica->proposal.next.epoch &&
	    node_instance_equals(&replica->entry.owner, &replica->held.peer.instance))
		move_target_note_take_back(replica);
	if (replica_proposal_is(replica, PROPOSAL_LOST) ||
	    replica->entry.epoch > replica->proposal.next.epoch)
		ownership_withdraw(replica);
	if (!replica_proposal_is(replica, PROPOSAL_NONE) || !manager->is_able ||
	    !move_target_accept_offer(replica))
		return;
	next.backups[1] = next.backups[next.backups[0].id == manager->self.id];
	next.backups[0] = next.owner;
	ownership_take(manager, replica, &replica->entry);
	ownership_set_backups(manager, replica, next.backups);
}

/* A former owner repeats HOLDING until its successor serves, so RELEASE and READY may be lost. */
static bool hear_owner(struct replica_manager *manager __rte_unused, struct replica *replica,
		       uint64_t from, const struct copy_note *note)
{
	struct held_copy *held = &replica->held;

	if (!is_backup(replica) || from != held->peer.instance.id)
		return false;
	/* An owner that has taken the partition back sends the same copy in a later epoch. */
	if ((note->kind == COPY_NOTE_BID || note->kind == COPY_NOTE_SERVING) &&
	    note->copy == held->number && note->epoch > held->first.epoch)
		held->first = (struct partition_entry){ .epoch = note->epoch };
	if (note->kind == COPY_NOTE_BID && note->copy == held->number) {
		move_target_note_offer(replica, note);
		return true;
	}
	if ((note->kind != COPY_NOTE_READY && note->kind != COPY_NOTE_HOLDING) ||
	    note->copy != reverse_number(held->number))
		return false;
	replica->move->swap.is_peer_following = true;
	held_advance(held, BACKUP_RELEASED);
	return true;
}

void swap_adopt_former_owner(const struct replica *replica, struct sent_copy *copy)
{
	const struct held_copy *held = &replica->held;

	if (!replica_is(replica, MANAGER_PROMOTING) || !held_by_backup(held) ||
	    replica->entry.epoch != held->first.epoch + 1 ||
	    !node_instance_equals(&copy->peer.instance, &held->peer.instance))
		return;
	copy->number = reverse_number(held->number);
	if (replica->move->swap.is_peer_following)
		copy->state = SENT_READY;
}

/* ---- both ---- */

/* Requests are parked before the workers get the table's routes, which already name the successor. */
void move_follow_table(struct replica_manager *manager, struct replica *replica)
{
	const bool is_news =
		swap_is_successor(manager, replica) && replica->entry.owner.id != manager->self.id;

	if (replica->is_parking || !(is_news || find_successor(manager, replica)))
		return;
	replica->since_ms = manager->now_ms;
	owner_park(manager, replica, PARTITION_ALL_FENCED);
}

/* Both ends are ordinary backups before or after the swap, so a backup takes its own step too. */
static bool step_swap(struct replica_manager *manager, struct replica *replica)
{
	if (replica_is_owner(replica))
		return step_owner(manager, replica);
	if (!replica_is(replica, MANAGER_FOLLOWING))
		return false;
	if (replica->held.has_peer_served)
		move_source_end(replica, MIGRATION_NO_REASON);
	propose_swap(manager, replica);
	return false;
}

static void reset_swap(struct replica *replica)
{
	replica->move->swap = (struct hand_over_swap){ 0 };
}

const struct hand_over hand_over_by_swap = {
	.offer = offer_swap,
	.step = step_swap,
	.hear = hear_owner,
	.done = end_drain,
	.reset = reset_swap,
};
