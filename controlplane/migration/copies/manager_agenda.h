/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the partitions that get a step in a run of the replica manager, so that a settled
 * partition costs almost nothing.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_MANAGER_AGENDA_H
#define CONTROLPLANE_MIGRATION_COPIES_MANAGER_AGENDA_H

#include "controlplane/membership/partition_set.h"

struct replica_manager;
struct replica;

/* A partition is due in every run until it is settled and the nodes that it depends on are well. It
 * is due again
 *
 *   - when a note or an order names it, or its entry in the table changes;
 *   - with all others, when a member or this node's lease changes, while a stream is quiet or refused, and while there is no table;
 *   - when the sweep reaches it. The sweep passes all partitions in less than a second. When a copy has ended, it hurries until another
 *     one has begun, or for one round.
 *
 * Thread safety: as the replica manager. Zeroed at first.
 */
struct manager_agenda {
	struct partition_set due;
	bool has_table_changed;
	uint64_t members_stamp;
	uint64_t swept_ms;
	uint32_t sweep_next;
	uint32_t hurry_count; /* partitions that the sweep passes without a pause */
	uint32_t ended_count; /* copies that no new one has followed yet */
	uint64_t entries[PARTITION_COUNT_MAX]; /* the epoch and change that each one had last */
};

/* Adds the partitions that have become due. The replica manager has looked at the members before.
 */
void agenda_fill(struct replica_manager *manager);

/* Takes the partition off the agenda after its step, if it needs no further one. */
void agenda_review(struct replica_manager *manager, const struct replica *replica);

/* Notes how many new copies have begun in a run, and how many have made room for a new replica.
 * Returns whether the sweep hurries, so that the next run is due soon.
 */
bool agenda_note_copies(struct replica_manager *manager, uint32_t begun_count,
			uint32_t ended_count);

#endif
