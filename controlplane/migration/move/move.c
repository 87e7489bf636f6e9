/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes the replica manager's turns and notes to the two ends of a move, and to its hand-over. */
#include <stdlib.h>

#include "controlplane/migration/move/move_state.h"

struct move *moves_create(struct replica *replicas, uint32_t count)
{
	struct move *moves = calloc(count, sizeof(*moves));

	for (uint32_t p = 0; moves && p < count; p++) {
		replicas[p].move = &moves[p];
		move_source_init(&replicas[p]);
		move_target_init(&replicas[p]);
	}
	return moves;
}

void move_keep_in_touch(struct replica_manager *manager, struct replica *replica)
{
	move_source_watch(manager, replica);
	move_target_ask(manager, replica);
}

void move_advance(const struct replica_manager *manager, struct replica *replica)
{
	move_source_advance(replica);
	move_target_advance(manager, replica);
}

bool move_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
	       const struct copy_note *note)
{
	/* These two notes have an epoch only if their sender is its owner. */
	if ((note->kind == COPY_NOTE_WANT || note->kind == COPY_NOTE_SERVING) && note->epoch != 0)
		dataplane_confirm_owner(manager->options.dataplane, replica->partition,
					note->epoch);
	if (note->kind == COPY_NOTE_WANT || note->kind == COPY_NOTE_CANCEL)
		move_source_hear(manager, replica, from, note);
	else if (note->kind == COPY_NOTE_STATUS)
		move_target_hear(manager, replica, note);
	else
		return hand_over_by_swap.hear(manager, replica, from, note) ||
		       hand_over_of_single_copy.hear(manager, replica, from, note);
	return true;
}

/* ---- The kind of the attempt's copy chooses the hand-over. ---- */

void hand_over_offer(struct replica_manager *manager, struct replica *replica,
		     struct sent_copy *target)
{
	const struct hand_over *way =
		target->kind == COPY_MOVE_TARGET ? &hand_over_of_single_copy : &hand_over_by_swap;

	way->offer(manager, replica, target);
}

static const struct hand_over *find_way(const struct replica *replica)
{
	return replica_has_move_target(replica) && !replica_is_owner(replica)
		       ? &hand_over_of_single_copy
		       : &hand_over_by_swap;
}

bool hand_over_step(struct replica_manager *manager, struct replica *replica)
{
	return find_way(replica)->step(manager, replica);
}

/* A swap gives the worker only one command, while this node is still the owner. */
void hand_over_done(struct replica_manager *manager, struct replica *replica)
{
	if (replica->command.kind == PARTITION_COPY_DRAIN && replica_is_owner(replica))
		hand_over_by_swap.done(manager, replica);
	else
		hand_over_of_single_copy.done(manager, replica);
}

void hand_over_reset(struct replica *replica)
{
	hand_over_by_swap.reset(replica);
	hand_over_of_single_copy.reset(replica);
}

bool hand_over_is_released(const struct replica *replica)
{
	return held_is(&replica->held, BACKUP_RELEASED) || single_is_given(replica) ||
	       replica->move->single.machine.state == SINGLE_VERIFYING;
}
