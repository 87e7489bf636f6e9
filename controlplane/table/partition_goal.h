/* SPDX-License-Identifier: BSD-3-Clause */
/* Where the plan wants the copies of a partition, and the way there. All functions are pure. */
#ifndef CONTROLPLANE_TABLE_PARTITION_GOAL_H
#define CONTROLPLANE_TABLE_PARTITION_GOAL_H

#include "controlplane/membership/partition_entry.h"

struct cluster_table;

#define COPY_COUNT_MAX (1u + BACKUP_COUNT_MAX)

/* A goal binds nobody: owners and backups change only by the commands of their replica managers.
 * All zero: the partition stays where it is.
 */
struct partition_goal {
	uint64_t nodes[COPY_COUNT_MAX]; /* the owner, and then the backups; 0: none */
	uint32_t load;                  /* in a plan by load, for the log */
	bool moves_owner;               /* false: only backups are left to move */
	/* The goal only bridges an absence, so the partition keeps its home (partition_home.h). */
	bool is_detour;
};

static inline bool partition_goal_is_open(const struct partition_goal *goal)
{
	return goal->nodes[0] != 0;
}

/* Returns the nodes that the entry names, without gaps. */
struct partition_goal partition_goal_of_entry(const struct partition_entry *entry);

/* False for id 0. */
bool partition_goal_names(const struct partition_goal *goal, uint64_t id);

/* Whether both want the same owner and the same backups, in any order. */
bool partition_goal_equals(const struct partition_goal *a, const struct partition_goal *b);

/* The node that is to ask for the partition now; 0: none is.
 *
 * A move leaves the old owner as a backup, and drops another backup for it. So if the goal keeps a backup but not the owner, those two change
 * places first. That copies nothing, and saves a second copy. If the goal drops the owner and its new owner is in the same zone, a node of
 * another zone takes the partition first, so that the copies stay in two zones.
 */
uint64_t partition_goal_next_owner(const struct cluster_table *table, uint32_t partition);

/* Ends the goal if 'entry' has reached it, or has an owner that the plan did not expect. 'owner_before' had the partition until now. */
void partition_goal_follow(struct partition_goal *goal, const struct partition_entry *entry,
			   uint64_t owner_before);

#endif
