/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds the coming items to the facts of a plan, and judges the result by each member's room. */
#include "controlplane/placement/restore_room.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/placement/goals.h"
#include "controlplane/placement/restore_notice.h"
#include "storage/shard_loan.h"

/* Members announce their room to within this share of their memory: see room_is_close(). */
#define ANNOUNCEMENT_ERROR_SHARE 128u

static const struct node *node_of(const struct cluster *cluster, const struct plan_member *member)
{
	return &membership_find(cluster_members(cluster), member->id)->node;
}

/* Returns the member's room as that of a store. One without items may still have been freeing them
 * when it spoke.
 */
static struct room room_of(const struct node *node)
{
	struct room room = placement_room_of(node);

	/* A cache announces only its memory, and can empty all of that. */
	if (node->health.settings.evicts)
		return (struct room){ .free_bytes = (uint64_t)node->memory_mb << 20,
				      .spare_bytes = ROOM_ANY,
				      .capacity = INT64_MAX,
				      .entries_max = INT64_MAX };
	if (room.entries == 0) {
		room.free_bytes += room.used_bytes;
		room.used_bytes = 0;
	}
	return room;
}

/* A node announces its room about a second after its start. */
static bool have_all_announced(const struct cluster *cluster, const struct plan_facts *facts)
{
	for (uint32_t i = 0; i < facts->member_count; i++) {
		if (room_of(node_of(cluster, &facts->members[i])).capacity == 0)
			return false;
	}
	return true;
}

static uint64_t reserve_of(const struct room *room)
{
	return room_bytes_reserved(room->used_bytes + room->free_bytes, ROOM_FOR_WRITES);
}

static void charge(struct room_need *sums, const struct plan_holders *holders,
		   struct room_need need)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX && holders->members[i] != PLAN_NOBODY; i++) {
		sums[holders->members[i]].bytes += need.bytes;
		sums[holders->members[i]].entries += need.entries;
	}
}

/* Changes the facts as if the items had arrived. Returns how many bytes the members should keep
 * free for slabs that stay partly used, or 0 if all do.
 */
static uint64_t add_needs(const struct cluster *cluster, struct plan_facts *facts,
			  const struct room_need *needs)
{
	struct room_need sums[NODE_COUNT_MAX] = { 0 };
	uint64_t spare_bytes = 0;

	for (uint32_t p = 0; p < facts->partition_count; p++) {
		facts->partitions[p].size += needs[p].bytes;
		charge(sums, &facts->partitions[p].now, needs[p]);
	}
	for (uint32_t i = 0; i < facts->member_count; i++) {
		struct plan_member *member = &facts->members[i];
		struct room room = room_of(node_of(cluster, member));

		/* A growing index may take from the memory for items. */
		room_take(&room, (struct room_need){ 0, sums[i].entries }, ROOM_FOR_OWNER);
		member->used = room.used_bytes + sums[i].bytes;
		if (member->capacity > 0)
			member->capacity = room.used_bytes + room.free_bytes;
		if (sums[i].bytes > 0 &&
		    sums[i].bytes + reserve_of(&room) / 4 * 3 > room.free_bytes)
			spare_bytes = MAX(spare_bytes, reserve_of(&room) / 4 * 3);
	}
	return spare_bytes;
}

/* A restore that might succeed is not refused, so the error of the announcement counts as room. */
static enum room_limit find_limit(const struct node *node, struct room_need need, uint32_t copies)
{
	struct room room = room_of(node);

	if (copies > 1 && !node->health.settings.evicts)
		need.bytes += reserve_of(&room) / 4;
	if (room.entries > 0)
		room.free_bytes += (room.used_bytes + room.free_bytes) / ANNOUNCEMENT_ERROR_SHARE;
	room.free_bytes += SHARD_LOAN_RESTORE_BYTES;
	return room_take(&room, need, ROOM_FOR_OWNER);
}

static void judge_plan(const struct cluster *cluster, const struct placement_draft *draft,
		       const struct room_need *needs, struct restore_room *answer)
{
	struct room_need before[NODE_COUNT_MAX] = { 0 }, after[NODE_COUNT_MAX] = { 0 };
	const struct plan_facts *facts = &draft->facts;

	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const struct plan_partition *partition = &facts->partitions[p];

		charge(before, &partition->now,
		       (struct room_need){ partition->size - needs[p].bytes, 0 });
		charge(after, &draft->plan.holders[p],
		       (struct room_need){ partition->size, needs[p].entries });
	}
	for (uint32_t i = 0; i < facts->member_count && !answer->lack.node; i++) {
		const struct node *node = node_of(cluster, &facts->members[i]);

		if (after[i].bytes <= before[i].bytes)
			continue;
		after[i].bytes -= before[i].bytes;
		answer->lack.limit = find_limit(node, after[i], facts->copies);
		answer->lack.node = answer->lack.limit != ROOM_NO_LIMIT ? node : NULL;
		answer->needed_bytes = after[i].bytes;
		answer->free_bytes = room_of(node).free_bytes;
	}
}

static bool fits_in_place(const struct cluster *cluster, const struct plan_facts *facts,
			  const struct room_need *needs)
{
	struct room_need sums[NODE_COUNT_MAX] = { 0 };

	for (uint32_t p = 0; p < facts->partition_count; p++)
		charge(sums, &facts->partitions[p].now, needs[p]);
	for (uint32_t i = 0; i < facts->member_count; i++) {
		const struct node *node = node_of(cluster, &facts->members[i]);

		if (sums[i].bytes > 0 && find_limit(node, sums[i], facts->copies) != ROOM_NO_LIMIT)
			return false;
	}
	return true;
}

/* Enters the plan when the one before it has ended. Returns how many moves are to be awaited. */
static uint32_t carry_out(struct cluster *cluster, const struct placement_draft *draft, bool helps)
{
	struct table_plan head = *placement_plan(cluster);
	uint32_t open = 0;

	for (uint32_t p = 0; p < draft->facts.partition_count; p++)
		open += placement_goal(cluster, p) != NULL;
	if (helps)
		restore_notice_give(cluster);
	if (open > 0 || !helps || draft->plan.copy_count == 0)
		return open;
	head.is_by_load = head.keeps_even = false;
	if (placement_may_plan(cluster) && !placement_is_plan_pending(cluster))
		placement_enter_plan(cluster, &head, draft->plan.goals);
	return draft->plan.copy_count;
}

struct restore_room restore_room_find(struct cluster *cluster, const struct room_need *needs,
				      bool may_move)
{
	struct placement_draft *draft = placement_begin_present_draft(cluster);
	const uint64_t spare_bytes = draft ? add_needs(cluster, &draft->facts, needs) : 0;
	/* As in find_limit(), replicas keep a quarter of the reserve closed. */
	const int64_t least_bytes = draft && draft->facts.copies > 1 ? (int64_t)spare_bytes / 3 : 0;
	struct restore_room answer = { 0 };

	answer.lack.is_unknown =
		!draft || !have_all_announced(cluster, &draft->facts) ||
		plan_fit(&draft->plan, &draft->facts, spare_bytes, least_bytes) == -ENOMEM;
	if (!answer.lack.is_unknown) {
		judge_plan(cluster, draft, needs, &answer);
		answer.is_tight = spare_bytes > 0 || answer.lack.node;
		answer.needs_moves =
			!answer.lack.node && !fits_in_place(cluster, &draft->facts, needs);
		if (may_move)
			answer.moves_left = carry_out(cluster, draft, !answer.lack.node);
	}
	free(draft);
	return answer;
}
