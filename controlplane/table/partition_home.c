/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the changes that an absence forces from those that a plan or an operator has chosen. */
#include "controlplane/table/partition_home.h"

#include "controlplane/table/cluster_table.h"

static const struct partition_goal none;

struct partition_goal partition_home(const struct cluster_table *table, uint32_t partition)
{
	return partition_goal_is_open(&table->homes[partition])
		       ? table->homes[partition]
		       : partition_goal_of_entry(&table->entries[partition]);
}

/* Whether a holder drops out that was meant to stay. */
static bool loses_holder(const struct partition_goal *before, const struct partition_goal *after,
			 const struct partition_goal *meant)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
		if (partition_goal_names(meant, before->nodes[i]) &&
		    !partition_goal_names(after, before->nodes[i]))
			return true;
	}
	return false;
}

struct partition_goal partition_home_after_entry(const struct cluster_table *table,
						 uint32_t partition,
						 const struct partition_entry *next)
{
	const struct partition_goal before = partition_goal_of_entry(&table->entries[partition]);
	const struct partition_goal after = partition_goal_of_entry(next);
	const bool has_goal = partition_goal_is_open(&table->goals[partition]);
	const struct partition_goal *meant = has_goal ? &table->goals[partition] : &before;
	const struct partition_goal *home = &table->homes[partition];
	const bool is_planned = meant->moves_owner && partition_goal_names(meant, after.nodes[0]);
	const bool is_moved_by_hand = !is_planned && after.nodes[0] != before.nodes[0] &&
				      partition_goal_names(&after, before.nodes[0]);

	if (is_moved_by_hand || partition_goal_equals(home, &after))
		return none;
	if (partition_goal_is_open(home))
		return *home;
	return meant->nodes[1] != 0 && loses_holder(&before, &after, meant) ? *meant : none;
}

struct partition_goal partition_home_after_goal(const struct cluster_table *table,
						uint32_t partition,
						const struct partition_goal *goal)
{
	const struct partition_goal *home = &table->homes[partition];

	if (goal->is_detour)
		return partition_goal_is_open(goal) ? partition_home(table, partition) : *home;
	return partition_goal_is_open(home) ? *goal : none;
}
