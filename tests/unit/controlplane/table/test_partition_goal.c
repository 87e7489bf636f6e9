/* SPDX-License-Identifier: BSD-3-Clause */
/* Goals: the way to them, their end, and their bytes in entries and in the state. */
#include <errno.h>
#include <stdlib.h>

#include "controlplane/table/partition_home.h"
#include "controlplane/table/table_message.h"
#include "tests/unit/unit.h"

#define ENTRY(first, second)                                                                       \
	(&(struct partition_entry){ .owner.id = (first), .backups[0].id = (second) })

static struct partition_goal move_to(uint64_t owner, uint64_t backup)
{
	return (struct partition_goal){ .nodes = { owner, backup }, .moves_owner = true };
}

static uint64_t next_owner(const struct partition_goal *goal, const struct partition_entry *entry)
{
	struct cluster_table *table = cluster_table_create(1);
	uint64_t next;

	table->goals[0] = *goal;
	table->entries[0] = *entry;
	next = partition_goal_next_owner(table, 0);
	free(table);
	return next;
}

static void a_backup_that_stays_takes_over_first(void)
{
	struct partition_goal goal = move_to(3, 2);

	CU_ASSERT_EQUAL(next_owner(&goal, ENTRY(1, 4)), 3);
	CU_ASSERT_EQUAL(next_owner(&goal, ENTRY(1, 3)), 3);
	CU_ASSERT_EQUAL(next_owner(&goal, ENTRY(1, 2)), 2);
	partition_goal_follow(&goal, ENTRY(2, 1), 1);
	CU_ASSERT_EQUAL(next_owner(&goal, ENTRY(2, 1)), 3);
	partition_goal_follow(&goal, ENTRY(3, 2), 2);
	CU_ASSERT_FALSE(partition_goal_is_open(&goal));
}

static void a_goal_never_takes_back_what_others_have_moved(void)
{
	struct partition_goal goal = move_to(3, 2);

	partition_goal_follow(&goal, ENTRY(4, 1), 1);
	CU_ASSERT_FALSE(partition_goal_is_open(&goal));
	goal = move_to(3, 2);
	partition_goal_follow(&goal, ENTRY(3, 1), 1);
	CU_ASSERT(partition_goal_is_open(&goal) && !goal.moves_owner);
	partition_goal_follow(&goal, ENTRY(2, 3), 3);
	CU_ASSERT_FALSE(partition_goal_is_open(&goal));
}

/* Node 3 becomes the replica for a move by hand, while the plan wants other places. */
static void a_home_never_takes_back_what_others_have_moved(void)
{
	struct cluster_table *table = cluster_table_create(1);

	table->entries[0] = *ENTRY(1, 3);
	table->homes[0] = table->goals[0] = move_to(4, 2);
	CU_ASSERT_EQUAL(partition_home_after_entry(table, 0, ENTRY(3, 1)).nodes[0], 0);
	table->goals[0] = (struct partition_goal){ .nodes = { 1, 2 } };
	CU_ASSERT_EQUAL(partition_home_after_entry(table, 0, ENTRY(3, 1)).nodes[0], 0);
	/* A failover and a detour leave the home as it is. */
	CU_ASSERT_EQUAL(partition_home_after_entry(table, 0, ENTRY(3, 0)).nodes[0], 4);
	table->goals[0] = move_to(2, 3);
	CU_ASSERT_EQUAL(partition_home_after_entry(table, 0, ENTRY(3, 1)).nodes[0], 4);
	free(table);
}

static struct table_command largest_piece(void)
{
	struct table_command command = {
		.verb = TABLE_PLAN,
		.version = UINT64_MAX,
		.piece = { .plan = { UINT64_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX - 1,
				     true, true, true, true, UINT16_MAX, UINT16_MAX - 1 },
			   .count = TABLE_PIECE_MAX },
	};

	for (uint32_t i = 0; i < TABLE_PIECE_MAX; i++) {
		command.piece.partitions[i] = (uint16_t)(4000 + i);
		command.piece.goals[i] =
			(struct partition_goal){ { 1, 2, 3 + i }, UINT32_MAX, true, true };
	}
	return command;
}

static void the_largest_piece_gets_through_an_entry_and_a_state(void)
{
	struct raft_saved saved = { .id = { 1, 1 },
				    .base = { .era = { 1, 1 }, .voters = { 1, { { 1, 1 } } } } };
	struct cluster_table *table = cluster_table_create(PARTITION_COUNT_MAX), *again;
	struct table_command commands[TABLE_BATCH_MAX] = { largest_piece() };
	struct raft_entry entry;
	uint8_t *bytes;
	size_t size;

	table_commands_encode(commands, 1, &entry);
	CU_ASSERT_EQUAL_FATAL(table_commands_decode(commands, &entry), 1);
	table->plan_version = UINT64_MAX;
	CU_ASSERT(cluster_table_apply(table, 7, commands));
	CU_ASSERT_FALSE(cluster_table_allows(table, commands));
	bytes = table_state_encode(&saved, table, &size);
	again = table_state_decode(&saved, bytes, size);
	CU_ASSERT_PTR_NOT_NULL_FATAL(again);
	CU_ASSERT_EQUAL(partition_set_count(&again->open_goals), TABLE_PIECE_MAX);
	CU_ASSERT(again->goals[4005].nodes[2] == 8 && again->goals[4005].moves_owner);
	CU_ASSERT(again->plan_version == 7 && again->plan.answered == UINT32_MAX - 1 &&
		  again->plan.is_shifted);
	free(bytes);
	free(again);
	free(table);
}

static void a_piece_that_makes_no_sense_is_refused(void)
{
	struct table_command commands[TABLE_BATCH_MAX] = { largest_piece() };
	struct cluster_table *table = cluster_table_create(64);
	struct raft_entry entry;

	table->plan_version = UINT64_MAX;
	CU_ASSERT_FALSE(cluster_table_allows(table, commands));
	commands[0].piece.goals[3].nodes[2] = 1;
	table_commands_encode(commands, 1, &entry);
	CU_ASSERT_EQUAL(table_commands_decode(commands, &entry), -EINVAL);
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_backup_that_stays_takes_over_first),
		UNIT_TEST(a_goal_never_takes_back_what_others_have_moved),
		UNIT_TEST(a_home_never_takes_back_what_others_have_moved),
		UNIT_TEST(the_largest_piece_gets_through_an_entry_and_a_state),
		UNIT_TEST(a_piece_that_makes_no_sense_is_refused),
		{ 0 },
	};

	return unit_run("partition_goal", tests);
}
