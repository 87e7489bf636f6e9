/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares goals with each other, and with entries. */
#include "controlplane/table/partition_goal.h"

#include "controlplane/table/cluster_table.h"

bool partition_goal_names(const struct partition_goal *goal, uint64_t id)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX && id != 0; i++) {
		if (goal->nodes[i] == id)
			return true;
	}
	return false;
}

static bool names_all(const struct partition_goal *goal, const struct partition_goal *other)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
		if (other->nodes[i] != 0 && !partition_goal_names(goal, other->nodes[i]))
			return false;
	}
	return true;
}

bool partition_goal_equals(const struct partition_goal *a, const struct partition_goal *b)
{
	return a->nodes[0] == b->nodes[0] && names_all(a, b) && names_all(b, a);
}

struct partition_goal partition_goal_of_entry(const struct partition_entry *entry)
{
	struct partition_goal holders = { 0 };

	for (uint32_t i = 0, count = 0; i < COPY_COUNT_MAX; i++) {
		const uint64_t id = partition_entry_instance(entry, i)->id;

		if (id != 0 && !partition_goal_names(&holders, id))
			holders.nodes[count++] = id;
	}
	return holders;
}

static bool share_zone(const struct cluster_table *table, uint64_t a, uint64_t b)
{
	const struct table_member *left = cluster_table_find(table, a);
	const struct table_member *right = cluster_table_find(table, b);

	return left && right && left->zone != 0 && left->zone == right->zone;
}

uint64_t partition_goal_next_owner(const struct cluster_table *table, uint32_t partition)
{
	const struct partition_goal *goal = &table->goals[partition];
	const struct partition_entry *entry = &table->entries[partition];
	const struct partition_goal holders = partition_goal_of_entry(entry);
	uint64_t next = goal->nodes[0];

	if (!goal->moves_owner)
		return 0;
	if (partition_goal_names(goal, entry->owner.id))
		return next;
	for (uint32_t i = COPY_COUNT_MAX; i-- > 0;) {
		if (partition_goal_names(&holders, goal->nodes[i]))
			next = goal->nodes[i];
	}
	if (next == goal->nodes[0] && goal->nodes[1] != 0 &&
	    share_zone(table, next, entry->owner.id) &&
	    !share_zone(table, goal->nodes[1], entry->owner.id))
		return goal->nodes[1];
	return next;
}

void partition_goal_follow(struct partition_goal *goal, const struct partition_entry *entry,
			   uint64_t owner_before)
{
	const struct partition_goal holders = partition_goal_of_entry(entry);
	uint64_t owner = entry->owner.id;
	bool goes_on;

	if (owner == goal->nodes[0]) {
		goal->moves_owner = false;
		goes_on = !names_all(&holders, goal);
	} else {
		goes_on = goal->moves_owner &&
			  (owner == owner_before || partition_goal_names(goal, owner));
	}
	if (!goes_on)
		*goal = (struct partition_goal){ 0 };
}
