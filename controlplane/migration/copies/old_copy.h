/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the items of a copy that was left out, as a last resort, until the partition has all its
 * copies again.
 *
 * For example, the link between a and b breaks, and a goes on alone. If a then dies, b still has
 * every write up to the cut. b offers that old copy as it offers its snapshot (offers.h), and takes
 * the partition with it if no member has anything newer. The loss of later writes is reported.
 *
 * The partition's role is MANAGER_IDLE meanwhile, and nothing changes its items. An invitation makes
 * it the kept copy of a catch-up (kept_copy.h), and then it is no last resort any more. So that needs
 * a pipe to the owner that has just passed a trial. Otherwise the old copy lies on the partition's
 * shelf (shard_shelf.h) while a new one arrives, and is still on offer:
 *
 *                    an invitation                  the new copy is in step
 *   in the partition -------------> on the shelf --------------------------> freed
 *                    <-------------
 *                    the new copy has failed, and the old one may be needed
 *
 * It goes earlier only if the memory cannot hold both. A cache keeps none, because it must not
 * bring old values back.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_OLD_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_OLD_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/room.h"

struct replica_manager;
struct replica;

/* This describes an old copy on its shelf. It is all zero if there is none. */
struct shelved_copy {
	uint64_t version;
	uint64_t bytes;
	/* A new copy has run out of memory beside it. */
	bool is_in_the_way;
};

/* Old copies and kept copies take so many bytes. */
struct spare_bytes {
	uint64_t old;
	uint64_t kept;
};

/* Whether the other members that run have fewer copies of the partition than the cluster keeps. */
bool old_copy_lacks_successor(const struct replica_manager *manager, uint32_t partition);

/* Ends a copy that the table does without. Its items may stay, as an old copy or a kept one. */
void old_copy_retire(struct replica_manager *manager, struct replica *replica);

/* Drops, unshelves or claims with the old copy of an idle partition, if that is due.
 * Returns whether it has done one of these.
 */
bool old_copy_step(struct replica_manager *manager, struct replica *replica);

/* Looks after the shelf of a partition that takes a new copy. Returns true if it gave a command. */
bool old_copy_watch_shelf(struct replica_manager *manager, struct replica *replica);

/* Returns the room that the partition's old or kept copy takes. */
struct room_need old_copy_room(const struct replica_manager *manager,
			       const struct replica *replica);

/* Brings the replica manager's sums of those bytes up to date, after the partition's steps. */
void old_copy_count(struct replica_manager *manager, struct replica *replica);

/* Whether the partition holds neither its old copy nor a whole new one. */
bool old_copy_is_being_replaced(const struct replica_manager *manager,
				const struct replica *replica);

/* Clears the way for a new copy, which may begin if this returns true. Otherwise its invitation is
 * judged again later. 'fit_both' says that the memory can hold the old copy and the new one.
 */
bool old_copy_make_way(struct replica_manager *manager, struct replica *replica, bool fit_both);

/* Takes the answer to PARTITION_SHELVE or PARTITION_UNSHELVE. */
void old_copy_moved(struct replica_manager *manager, struct replica *replica);

/* Tells recovery/ what this node has. The replica manager calls it after the partition's steps. */
void old_copy_offer(const struct replica_manager *manager, const struct replica *replica);

#endif
