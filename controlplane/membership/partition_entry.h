/* SPDX-License-Identifier: BSD-3-Clause */
/* The processes that have all of a partition. */
#ifndef CONTROLPLANE_MEMBERSHIP_PARTITION_ENTRY_H
#define CONTROLPLANE_MEMBERSHIP_PARTITION_ENTRY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/limits.h"

/* One run of a node's process: what was in its memory ends with it. */
struct node_instance {
	uint64_t id; /* of the node; 0 = nobody */
	uint64_t generation;
};

static inline bool node_instance_equals(const struct node_instance *a,
					const struct node_instance *b)
{
	return a->id == b->id && a->generation == b->generation;
}

/* The instances that have every write of a partition that was acknowledged. Of two entries the one
 * with the greater (epoch, change) is newer. An entry holds when it is committed. No two entries
 * have the same epoch and change.
 */
struct partition_entry {
	uint32_t epoch;  /* as in the partition map; 0 = there is no entry */
	uint32_t change; /* 0 = the first of its epoch */
	struct node_instance owner;
	struct node_instance
		backups[BACKUP_COUNT_MAX]; /* in step with the owner; any may be nobody */
};

/* Less than, equal to or greater than 0 as 'a' is older than, as old as or newer than 'b'. */
static inline int partition_entry_compare(const struct partition_entry *a,
					  const struct partition_entry *b)
{
	if (a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	return (a->change > b->change) - (a->change < b->change);
}

/* The owner for 0, the backups for 1 to BACKUP_COUNT_MAX. */
static inline const struct node_instance *
partition_entry_instance(const struct partition_entry *entry, uint32_t i)
{
	return i == 0 ? &entry->owner : &entry->backups[i - 1];
}

static inline bool partition_entry_names(const struct partition_entry *entry,
					 const struct node_instance *instance)
{
	bool is_named = node_instance_equals(&entry->owner, instance);

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
		is_named |= node_instance_equals(&entry->backups[i], instance);
	return is_named;
}

/* Returns a number that no other entry of the partition has. */
static inline uint64_t partition_entry_number(const struct partition_entry *entry)
{
	return (uint64_t)entry->epoch << 32 | entry->change;
}

#endif
