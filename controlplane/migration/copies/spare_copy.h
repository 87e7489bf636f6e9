/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the items of a copy that has ended. Such a spare copy is an old one or a kept one.
 *
 * An old copy is whole, and is a last resort until the partition has all its copies again. For
 * example, the link between a and b breaks, and a goes on alone. If a then dies, b still has every
 * write up to the cut. b offers that copy as it offers its snapshot (offers.h), and takes the
 * partition with it if no member has anything newer. The loss of later writes is reported. A cache
 * offers no old copy, because it must not bring old values back.
 *
 * A node that stops keeps every whole copy as an old one, so that its last snapshot has them all.
 *
 * A kept copy is only a hint, with which the next copy is sent less (sync/catch_up.h). Any of its
 * items may be missing, so it is never served, named, offered or saved in a snapshot.
 *
 *             another full sync       a catch-up            its first change       a catch-up
 *   SHELVED <------------------ OLD ------------> COMPARED -----------------> NONE <---------- KEPT
 *           ------------------>     <------------                                  ---------->
 *             it has failed           it has failed                                it has failed
 *
 * Both kinds give way when room is short: see spare_room.h.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_SPARE_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_SPARE_COPY_H

#include "controlplane/migration/sync/migration.h"
#include "storage/index/room.h"

struct replica_manager;
struct replica;

enum spare_kind {
	SPARE_NONE,
	SPARE_KEPT,
	/* This kind and the later ones are old copies. */
	SPARE_OLD,
	/* A catch-up has begun, and has changed nothing yet. */
	SPARE_COMPARED,
	/* The items lie on the partition's shelf (shard_shelf.h), so that a new copy can arrive. */
	SPARE_SHELVED,
};

struct spare_copy {
	enum spare_kind kind;
	/* So many attempts in a row have failed to make these items a whole copy. */
	uint32_t failures;
	/* The copy had this version and took this room when it was shelved or began to catch up. */
	uint64_t version;
	struct room_need room;
};

/* Ends a copy that the table does without. Its items may stay, as an old copy or a kept one. */
void spare_retire(struct replica_manager *manager, struct replica *replica);

/* Keeps the items of an idle partition that is importing. */
void spare_adopt(struct replica_manager *manager, struct replica *replica);

/* Frees the spare copy. A new copy that arrives beside a shelf goes on. */
void spare_drop(struct replica_manager *manager, struct replica *replica);

/* These are the steps of an idle partition, and of one that holds a copy. They return true if the
 * partition has got a command or another role.
 */
bool spare_step(struct replica_manager *manager, struct replica *replica);
bool spare_watch_new_copy(struct replica_manager *manager, struct replica *replica);

/* Takes the answer to PARTITION_DROP, PARTITION_SHELVE or PARTITION_UNSHELVE. */
void spare_done(struct replica_manager *manager, struct replica *replica);

/* Chooses the way for the copy that is offered to an idle partition, and readies the partition for
 * it. Both return false if the offer has to be judged again later.
 */
bool spare_find_way(const struct replica_manager *manager, const struct replica *replica,
		    enum sync_way *way);
bool spare_make_way(struct replica_manager *manager, struct replica *replica, enum sync_way way);

/* Whether the partition holds neither its old copy nor a whole new one. */
bool spare_is_being_replaced(const struct replica_manager *manager, const struct replica *replica);

/* Tells recovery/ what this node has. The replica manager calls it after the partition's steps. */
void spare_offer(const struct replica_manager *manager, const struct replica *replica);

#endif
