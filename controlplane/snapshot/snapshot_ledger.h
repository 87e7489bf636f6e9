/* SPDX-License-Identifier: BSD-3-Clause */
/* Which partitions a node has and which its snapshot has, and what follows from the difference. Pure. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_LEDGER_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_LEDGER_H

#include "controlplane/snapshot/snapshot_save.h"

/* The time in which a node has had a partition's data without a break. */
struct snapshot_tenure {
	uint32_t epoch;
	uint32_t epoch_last; /* 0 = it does not have the partition */
	uint32_t
		breaks; /* how often its data was dropped, or it has left; another number is another tenure */
};

/* By partition; zeroed at first. Thread safety: none. */
struct snapshot_ledger {
	uint32_t partition_count;
	struct snapshot_tenure present[PARTITION_COUNT_MAX]; /* the caller keeps it up to date */
	struct snapshot_tenure filed[PARTITION_COUNT_MAX];
	uint32_t breaks_planned[PARTITION_COUNT_MAX];
};

/* A save begins: fills 'plan' with all that the node has. */
void snapshot_ledger_plan(struct snapshot_ledger *ledger, struct snapshot_plan *plan);
/* Its scan is over: marks the rows of partitions that have left meanwhile, also if they are back.
 * Takes the others out of 'plan->previous'.
 */
void snapshot_ledger_confirm(const struct snapshot_ledger *ledger, struct snapshot_plan *plan);
/* The file has these rows of the last plan, and no others. */
void snapshot_ledger_file(struct snapshot_ledger *ledger, const struct snapshot_plan *plan);

/* Writes what the file has to be told, one change for a partition at most, and returns how many. */
uint32_t snapshot_ledger_changes(const struct snapshot_ledger *ledger, bool with_losses,
				 struct snapshot_change *changes);
/* The file has them. */
void snapshot_ledger_note(struct snapshot_ledger *ledger, const struct snapshot_change *changes,
			  uint32_t count);

/* Whether the node has the partition, and it is in the file. */
bool snapshot_ledger_covers(const struct snapshot_ledger *ledger, uint32_t partition);
/* Counts those partitions. */
uint32_t snapshot_ledger_covered(const struct snapshot_ledger *ledger);

#endif
