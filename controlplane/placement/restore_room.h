/* SPDX-License-Identifier: BSD-3-Clause */
/* Predicts whether the items of a backup will fit, and places the partitions so that they do.
 *
 * A new cluster places its empty partitions by their number. If their sizes differ, one member then
 * gets more than any had in the old cluster. No reserve covers that at every size of memory.
 *
 * Thread safety: none; the control thread of the member that plans calls this.
 */
#ifndef CONTROLPLANE_PLACEMENT_RESTORE_ROOM_H
#define CONTROLPLANE_PLACEMENT_RESTORE_ROOM_H

#include "controlplane/placement/capacity.h"

struct restore_room {
	/* This member would be full. A member that evicts counts too. */
	struct placement_lack lack;
	/* Its copies need so many bytes more, and it has so many free. */
	uint64_t needed_bytes;
	uint64_t free_bytes;
	/* Some member would be full or nearly so, with the copies where they are. */
	bool is_tight;
	/* The items fit, but not with the copies where they are. */
	bool needs_moves;
	/* The answer is final only when this is 0. */
	uint32_t moves_left;
};

/* 'needs' says what each partition will grow by. If the room is tight, 'lack' holds for the best
 * places that were found. With 'may_move' the copies are sent there, unless that is not enough.
 */
struct restore_room restore_room_find(struct cluster *cluster, const struct room_need *needs,
				      bool may_move);

#endif
