/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets spare copies (spare_copy.h) give way when room is short, and only then.
 *
 * Room is short when a new copy does not fit, or when the node would refuse a write or evict. Kept
 * copies go first, and ahead of the need. Old copies go when no kept one is left. A partition's
 * last copy is not spare, and stays.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_SPARE_ROOM_H
#define CONTROLPLANE_MIGRATION_COPIES_SPARE_ROOM_H

#include "storage/index/room.h"

struct dataplane;
struct replica_manager;
struct replica;

struct spare_room {
	/* The copies that can give way take so many bytes. */
	uint64_t bytes;
	/* Until then the memory of a dropped one is on its way back, and no other one goes. */
	uint64_t freed_ms;
	/* Until then a shelf is expected to go by itself, because its new copy is arriving. */
	uint64_t replaced_ms;
};

/* Returns the room that dropping the partition's spare copy would free. */
struct room_need spare_room_of(const struct replica_manager *manager,
			       const struct replica *replica);

/* Brings the replica manager's 'spare' up to date, after the partition's steps. */
void spare_room_count(struct replica_manager *manager, struct replica *replica);

/* Whether the node would refuse a write or evict: now, or with ROOM_FOR_COPY soon. */
bool spare_room_is_short(const struct dataplane *dataplane, enum room_use use);

/* Drops some spare copies. The first old one is that of 'needy', which may be NULL. */
void spare_room_make(struct replica_manager *manager, struct replica *needy, bool takes_old);

/* Drops the partition's spare copy, with a warning if it is an old one. */
void spare_room_give_up(struct replica_manager *manager, struct replica *replica);

/* Makes room for writes if they need it. The replica manager calls it once in each run. */
void spare_room_watch(struct replica_manager *manager);

#endif
