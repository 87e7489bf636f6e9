/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the items of a copy that has ended, so that the next one is sent only what it lacks
 * (sync/catch_up.h).
 *
 * A kept copy may be of any age, and any of its items may be missing. So unlike an old copy
 * (old_copy.h) it is never served, named, offered or saved in a snapshot, and a cache keeps it too.
 * The partition's role is MANAGER_IDLE meanwhile.
 *
 *   a copy ends, an attempt fails,            an invitation                  the check
 *   or a file is loaded ------------> kept -----------------> catching up ------------> whole
 *                                      |   <-----------------
 *                                      v    the attempt fails
 *   It is dropped when the partition is not expected back, or the copy is in the way.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_KEPT_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_KEPT_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/migration/sync/migration.h"

struct dataplane;
struct replica_manager;
struct replica;

/* This is all zero if the partition has no kept copy. */
struct kept_copy {
	/* No item is newer than both this and the partition's version. */
	uint64_t version;
	/* So many attempts in a row have failed to make the copy whole. */
	uint32_t failures;
};

/* Ends a copy that is no last resort. Its items stay if the partition may come back. */
void kept_copy_retire(struct replica_manager *manager, struct replica *replica);

/* Keeps the items of an idle partition that is importing. */
void kept_copy_adopt(struct replica_manager *manager, struct replica *replica);

/* Drops the kept copy of an idle partition, if that is due. Returns whether it has. */
bool kept_copy_step(struct replica_manager *manager, struct replica *replica);

/* Asks one kept copy to go, unless the memory of the last one is still being freed. */
void kept_copy_want_room(struct replica_manager *manager);

/* Whether the node is so full that it may soon refuse a write, or evict. */
bool kept_copy_is_room_short(const struct dataplane *dataplane);

/* Drops kept copies if the node's other copies may need their room. Call it once in each run. */
void kept_copy_watch_room(struct replica_manager *manager);

/* Returns a version that no item of the idle partition exceeds. */
uint64_t kept_copy_version(const struct replica_manager *manager, const struct replica *replica);

/* Returns the best way for the copy that is offered to an idle partition. */
enum sync_way kept_copy_find_way(const struct replica_manager *manager,
				 const struct replica *replica);

#endif
