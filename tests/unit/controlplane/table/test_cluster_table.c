/* SPDX-License-Identifier: BSD-3-Clause */
/* What each command needs, and what it changes. */
#include "controlplane/table/cluster_table.h"

#include <stdlib.h>

#include "controlplane/membership/partition_loss.h"
#include "controlplane/membership/partition_map.h"
#include "tests/unit/unit.h"

static const struct node_instance a = { 1, 10 }, b = { 2, 20 }, c = { 3, 30 }, nobody;

/* The table, and the index of the last entry. */
struct stage {
	struct cluster_table *table;
	uint64_t index;
};

static bool apply(struct stage *stage, struct table_command command)
{
	return cluster_table_apply(stage->table, ++stage->index, &command);
}

static struct table_command setting(const struct stage *stage, struct node_instance instance,
				    enum table_standing standing)
{
	const struct table_member *row = cluster_table_find(stage->table, instance.id);

	return (struct table_command){
		.verb = TABLE_SET_MEMBER,
		.version = row ? row->version : 0,
		.member = { .instance = instance, .may_vote = true, .standing = standing }
	};
}

static struct table_command about(enum table_verb verb, struct node_instance instance)
{
	return (struct table_command){ .verb = verb, .instance = instance };
}

static bool set(struct stage *stage, struct node_instance instance, enum table_standing standing)
{
	return apply(stage, setting(stage, instance, standing));
}

/* A command about partition 0 that expects its present entry. */
static struct table_command wish(const struct stage *stage, enum table_verb verb,
				 struct node_instance owner, struct node_instance backup)
{
	const struct partition_entry *entry = &stage->table->entries[0];
	const bool is_same_epoch = verb == TABLE_SET_BACKUPS;

	return (struct table_command){ .verb = verb,
				       .epoch = entry->epoch,
				       .change = entry->change,
				       .next = { .epoch = entry->epoch + !is_same_epoch,
						 .change = is_same_epoch ? entry->change + 1 : 0,
						 .owner = owner,
						 .backups = { backup } } };
}

/* Three active members. Partition 0 is a's, and b is its backup. */
static struct stage stage_begin(void)
{
	struct stage stage = { cluster_table_create(2), 0 };

	CU_ASSERT_TRUE(set(&stage, a, TABLE_ACTIVE) && set(&stage, b, TABLE_ACTIVE) &&
		       set(&stage, c, TABLE_ACTIVE));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_VACANT, a, nobody)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, a, b)));
	return stage;
}

static void a_row_gets_another_instance_only_when_it_has_expired(void)
{
	struct stage stage = stage_begin();
	const struct node_instance later = { a.id, a.generation + 1 };

	CU_ASSERT_FALSE(set(&stage, later, TABLE_ACTIVE));
	CU_ASSERT_TRUE(set(&stage, a, TABLE_SUSPENDED));
	CU_ASSERT_FALSE(set(&stage, later, TABLE_ACTIVE));
	CU_ASSERT_TRUE(set(&stage, a, TABLE_EXPIRED));
	CU_ASSERT_TRUE(set(&stage, later, TABLE_ACTIVE));
	CU_ASSERT_EQUAL(cluster_table_standing_of(stage.table, &later), TABLE_ACTIVE);
	CU_ASSERT_EQUAL(cluster_table_standing_of(stage.table, &a), TABLE_EXPIRED);
	/* The same holds for an instance with a lower generation. */
	CU_ASSERT_FALSE(set(&stage, a, TABLE_ACTIVE));
	CU_ASSERT_TRUE(set(&stage, later, TABLE_EXPIRED) && set(&stage, a, TABLE_ACTIVE));
	CU_ASSERT_EQUAL(cluster_table_standing_of(stage.table, &later), TABLE_EXPIRED);
	free(stage.table);
}

static void a_member_that_has_returned_does_not_expire_by_a_late_command(void)
{
	struct stage stage = stage_begin();
	struct table_command late;

	CU_ASSERT_TRUE(set(&stage, a, TABLE_SUSPENDED));
	late = setting(&stage, a, TABLE_EXPIRED);
	CU_ASSERT_TRUE(set(&stage, a, TABLE_ACTIVE));
	CU_ASSERT_FALSE(apply(&stage, late));
	free(stage.table);
}

static void only_an_expired_member_is_removed_and_its_row_is_used_again(void)
{
	struct stage stage = stage_begin();
	uint32_t added = 0;

	while (set(&stage, (struct node_instance){ 100 + added, 1 }, TABLE_ACTIVE))
		added++;
	CU_ASSERT_EQUAL(added, NODE_COUNT_MAX - 3);
	CU_ASSERT_FALSE(apply(&stage, about(TABLE_REMOVE_MEMBER, c)));
	CU_ASSERT_TRUE(set(&stage, c, TABLE_EXPIRED));
	CU_ASSERT_TRUE(apply(&stage, about(TABLE_REMOVE_MEMBER, c)));
	CU_ASSERT_PTR_NULL(cluster_table_find(stage.table, c.id));
	CU_ASSERT_TRUE(set(&stage, (struct node_instance){ 99, 1 }, TABLE_ACTIVE));
	free(stage.table);
}

static void only_an_instance_that_the_entry_names_takes_a_partition_with_its_data(void)
{
	struct stage stage = stage_begin();
	const struct partition_entry *entry = &stage.table->entries[0];

	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, c, nobody)));
	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, b, c)));
	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, c)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, a)));
	CU_ASSERT_TRUE(entry->epoch == 2 && entry->change == 0);
	CU_ASSERT_TRUE(node_instance_equals(&entry->owner, &b) &&
		       node_instance_equals(entry->backups, &a));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_GIVEN, c, nobody)));
	CU_ASSERT_FALSE(cluster_table_names(stage.table, a.id));
	free(stage.table);
}

static void a_backup_that_was_voted_out_cannot_take_over_by_a_late_command(void)
{
	struct stage stage = stage_begin();
	const struct table_command late = wish(&stage, TABLE_TAKE_COPY, b, nobody);

	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, a, nobody)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, a, b)));
	CU_ASSERT_FALSE(apply(&stage, late));
	free(stage.table);
}

static void a_member_is_removed_only_when_no_entry_names_its_node(void)
{
	struct stage stage = stage_begin();

	CU_ASSERT_TRUE(set(&stage, b, TABLE_EXPIRED));
	CU_ASSERT_FALSE(apply(&stage, about(TABLE_REMOVE_MEMBER, b)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, a, nobody)));
	CU_ASSERT_TRUE(apply(&stage, about(TABLE_REMOVE_MEMBER, b)));
	free(stage.table);
}

static void only_the_instance_of_the_row_is_ended_or_retired(void)
{
	struct stage stage = stage_begin();
	const struct node_instance earlier = { a.id, a.generation - 1 };
	const struct table_member *row = cluster_table_find(stage.table, a.id);
	const struct table_command late = setting(&stage, a, TABLE_ACTIVE);

	CU_ASSERT_FALSE(apply(&stage, about(TABLE_RETIRE, earlier)));
	CU_ASSERT_FALSE(apply(&stage, about(TABLE_END_INSTANCE, earlier)));
	CU_ASSERT_TRUE(apply(&stage, about(TABLE_RETIRE, a)));
	CU_ASSERT_TRUE(!row->may_vote && row->standing == TABLE_ACTIVE);
	CU_ASSERT_FALSE(apply(&stage, about(TABLE_RETIRE, a)));
	CU_ASSERT_TRUE(apply(&stage, about(TABLE_END_INSTANCE, a)));
	CU_ASSERT_TRUE(row->standing == TABLE_EXPIRED && row->version == stage.index);
	CU_ASSERT_FALSE(apply(&stage, about(TABLE_END_INSTANCE, a)));
	CU_ASSERT_FALSE(apply(&stage, late));
	free(stage.table);
}

static void a_partition_is_vacant_when_its_owner_has_expired(void)
{
	struct stage stage = stage_begin();
	const struct table_command take = wish(&stage, TABLE_TAKE_VACANT, c, nobody);

	CU_ASSERT_FALSE(apply(&stage, take));
	CU_ASSERT_TRUE(set(&stage, a, TABLE_SUSPENDED));
	CU_ASSERT_FALSE(apply(&stage, take));
	CU_ASSERT_TRUE(set(&stage, a, TABLE_EXPIRED) && set(&stage, c, TABLE_SUSPENDED));
	CU_ASSERT_FALSE(apply(&stage, take));
	CU_ASSERT_TRUE(set(&stage, c, TABLE_ACTIVE));
	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_TAKE_VACANT, c, b)));
	CU_ASSERT_TRUE(apply(&stage, take));
	CU_ASSERT_TRUE(node_instance_equals(&stage.table->entries[0].owner, &c));
	CU_ASSERT_FALSE(apply(&stage, take));
	/* An owner may take its own partition again. */
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_VACANT, c, nobody)));
	CU_ASSERT_EQUAL(stage.table->entries[0].epoch, 3);
	free(stage.table);
}

static void an_active_instance_passes_a_vacant_partition_to_another_node(void)
{
	struct stage stage = stage_begin();
	const struct node_instance move_target = { 9, 0 };
	struct table_command pass = wish(&stage, TABLE_PASS_VACANT, move_target, nobody);

	pass.instance = c;
	CU_ASSERT_FALSE(apply(&stage, pass));
	CU_ASSERT_TRUE(set(&stage, a, TABLE_EXPIRED) && set(&stage, c, TABLE_SUSPENDED));
	CU_ASSERT_FALSE(apply(&stage, pass));
	pass.instance = b;
	pass.next.backups[0] = b;
	CU_ASSERT_FALSE(apply(&stage, pass));
	pass.next.backups[0] = nobody;
	CU_ASSERT_TRUE(apply(&stage, pass));
	CU_ASSERT_TRUE(node_instance_equals(&stage.table->entries[0].owner, &move_target));
	CU_ASSERT_EQUAL(stage.table->entries[0].epoch, 2);
	free(stage.table);
}

static bool merge(struct stage *stage, struct partition_loss loss)
{
	return apply(stage, (struct table_command){ .verb = TABLE_MERGE_LOSS, .loss = loss });
}

static void the_operator_accepts_only_the_losses_that_were_shown(void)
{
	struct stage stage = stage_begin();
	const struct partition_loss shown = { .last_ms = 100,
					      .causes = LOSS_EMPTY,
					      .partitions = { { 1 } } };
	const struct partition_loss later = { .last_ms = 200,
					      .causes = LOSS_OLDER_FILE,
					      .partitions = { { 2 } } };
	const struct partition_loss *loss = &stage.table->loss;

	CU_ASSERT_TRUE(merge(&stage, shown));
	CU_ASSERT_FALSE(merge(&stage, shown));
	CU_ASSERT_TRUE(merge(&stage, later));
	CU_ASSERT_TRUE(merge(&stage, (struct partition_loss){ .accepted_ms = 100 }));
	CU_ASSERT_EQUAL(loss->causes, LOSS_EMPTY | LOSS_OLDER_FILE);
	CU_ASSERT_EQUAL(loss->partitions.words[0], 3);
	CU_ASSERT_TRUE(merge(&stage, (struct partition_loss){ .accepted_ms = 200 }));
	CU_ASSERT_FALSE(merge(&stage, later));
	CU_ASSERT_TRUE(partition_loss_equals(loss, &(struct partition_loss){ .accepted_ms = 200 }));
	free(stage.table);
}

static void a_new_era_raises_epochs_and_lets_nobody_take_until_it_has_settled(void)
{
	struct stage stage = stage_begin();

	stage.table->entries[1].epoch = PARTITION_EPOCH_MAX - 1;
	cluster_table_begin_era(stage.table);
	CU_ASSERT_EQUAL(stage.table->entries[0].epoch, 1 + TABLE_ERA_EPOCHS);
	CU_ASSERT_EQUAL(stage.table->entries[1].epoch, PARTITION_EPOCH_MAX);
	CU_ASSERT_EQUAL(stage.table->entries[0].change, 0);
	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, nobody)));
	CU_ASSERT_TRUE(apply(&stage, (struct table_command){ .verb = TABLE_SETTLE }));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, nobody)));
	free(stage.table);
}

static void values_out_of_range_have_no_effect(void)
{
	struct stage stage = stage_begin();
	struct table_command command = wish(&stage, TABLE_SET_BACKUPS, a, nobody);

	command.partition = 2;
	CU_ASSERT_FALSE(apply(&stage, command));
	command.partition = 0;
	command.next.change = command.change;
	CU_ASSERT_FALSE(apply(&stage, command));
	command = wish(&stage, TABLE_TAKE_COPY, b, nobody);
	command.next.epoch = command.epoch;
	CU_ASSERT_FALSE(apply(&stage, command));
	for (uint32_t copies = 0; copies < 6; copies++)
		CU_ASSERT_EQUAL(
			apply(&stage,
			      (struct table_command){ .verb = TABLE_SET_COPIES,
						      .version = stage.table->copies_version,
						      .copies = copies }),
			copies >= 1 && copies <= 3);
	stage.table->entries[0].epoch = PARTITION_EPOCH_MAX;
	CU_ASSERT_FALSE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, nobody)));
	free(stage.table);
}

static void only_a_backup_that_takes_over_is_a_succession(void)
{
	struct stage stage = stage_begin();

	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, b, a)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_SET_BACKUPS, b, c)));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, c, b)));
	CU_ASSERT_EQUAL(stage.table->successions[0], 2);
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_COPY, c, b)));
	CU_ASSERT_EQUAL(stage.table->successions[0], 0);
	CU_ASSERT_TRUE(set(&stage, c, TABLE_EXPIRED));
	CU_ASSERT_TRUE(apply(&stage, wish(&stage, TABLE_TAKE_VACANT, b, nobody)));
	CU_ASSERT_EQUAL(stage.table->successions[0], 0);
	free(stage.table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_row_gets_another_instance_only_when_it_has_expired),
		UNIT_TEST(a_member_that_has_returned_does_not_expire_by_a_late_command),
		UNIT_TEST(only_an_expired_member_is_removed_and_its_row_is_used_again),
		UNIT_TEST(only_an_instance_that_the_entry_names_takes_a_partition_with_its_data),
		UNIT_TEST(a_backup_that_was_voted_out_cannot_take_over_by_a_late_command),
		UNIT_TEST(a_member_is_removed_only_when_no_entry_names_its_node),
		UNIT_TEST(only_the_instance_of_the_row_is_ended_or_retired),
		UNIT_TEST(a_partition_is_vacant_when_its_owner_has_expired),
		UNIT_TEST(an_active_instance_passes_a_vacant_partition_to_another_node),
		UNIT_TEST(the_operator_accepts_only_the_losses_that_were_shown),
		UNIT_TEST(a_new_era_raises_epochs_and_lets_nobody_take_until_it_has_settled),
		UNIT_TEST(values_out_of_range_have_no_effect),
		UNIT_TEST(only_a_backup_that_takes_over_is_a_succession),
		{ NULL, NULL },
	};

	return unit_run("cluster_table", tests);
}
