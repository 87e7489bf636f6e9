/* SPDX-License-Identifier: BSD-3-Clause */
/* A bundle has exactly the effect of its commands, and none when it comes late. */
#include "controlplane/table/table_bundle.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

static const struct node_instance instances[] = { { 1, 10 }, { 2, 20 }, { 3, 30 } };

/* The three instances own the partitions in turn, and each is backed up by the next one. */
static struct cluster_table *create_table(uint32_t count)
{
	struct cluster_table *table = cluster_table_create(count);

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	for (; table->member_end < 3; table->member_end++)
		table->members[table->member_end] =
			(struct table_member){ .instance = instances[table->member_end],
					       .standing = TABLE_ACTIVE };
	for (uint32_t p = 0; p < count; p++)
		table->entries[p] = (struct partition_entry){
			1 + p % 7, p % 5, instances[p % 3], { instances[(p + 1) % 3] }
		};
	return table;
}

/* Returns what the survivor proposes for a partition that names the first instance. */
static struct table_command drop_first(const struct cluster_table *table, uint32_t partition)
{
	const struct partition_entry *entry = &table->entries[partition];
	struct table_command command = { .verb = TABLE_SET_BACKUPS,
					 .partition = partition,
					 .epoch = entry->epoch,
					 .change = entry->change,
					 .next = { .epoch = entry->epoch,
						   .change = entry->change + 1,
						   .owner = instances[2] } };

	if (partition % 3 == 0) {
		command.verb = TABLE_TAKE_COPY;
		command.next = (struct partition_entry){ .epoch = entry->epoch + 1,
							 .owner = instances[1] };
	}
	return command;
}

static struct table_command bundle_all(const struct cluster_table *table)
{
	struct table_command all, one, single = drop_first(table, 0);

	CU_ASSERT_FATAL(table_bundle_make(&all, table, &single));
	for (uint32_t p = 0; p < table->partition_count; p++) {
		single = drop_first(table, p);
		CU_ASSERT(p % 3 == 1 || (table_bundle_make(&one, table, &single) &&
					 table_bundle_merge(&all, table, &one)));
	}
	return all;
}

static void one_bundle_fails_all_partitions_over(void)
{
	struct cluster_table *table = create_table(PARTITION_COUNT_MAX),
			     *singly = create_table(PARTITION_COUNT_MAX);
	const struct table_command bundle = bundle_all(table);

	for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++) {
		const struct table_command single = drop_first(singly, p);

		CU_ASSERT(p % 3 == 1 || cluster_table_apply(singly, 1, &single));
	}
	CU_ASSERT(table_bundle_deposes(table, &bundle) && cluster_table_apply(table, 1, &bundle));
	CU_ASSERT_FALSE(cluster_table_names(table, instances[0].id));
	CU_ASSERT_EQUAL(memcmp(table->entries, singly->entries,
			       PARTITION_COUNT_MAX * sizeof(table->entries[0])),
			0);
	free(table);
	free(singly);
}

static void a_late_bundle_has_no_effect(void)
{
	struct cluster_table *table = create_table(6);
	struct table_command bundle = bundle_all(table);

	table->entries[2].change += 2;
	CU_ASSERT_FALSE(cluster_table_allows(table, &bundle));
	bundle = bundle_all(table);
	table->entries[0].epoch += 2;
	CU_ASSERT_FALSE(cluster_table_allows(table, &bundle));
	bundle = bundle_all(table);
	CU_ASSERT(cluster_table_allows(table, &bundle));
	table->members[1].standing = TABLE_SUSPENDED;
	CU_ASSERT_FALSE(cluster_table_allows(table, &bundle));
	table->members[1].standing = TABLE_ACTIVE;
	partition_set_add(&bundle.partitions, 6);
	CU_ASSERT_FALSE(cluster_table_allows(table, &bundle));
	free(table);
}

/* The first backup has not closed its streams, so it must not get the partition. */
static void the_claim_of_a_second_backup_makes_that_one_the_owner(void)
{
	struct cluster_table *table = create_table(1);
	struct table_command bundle, claim = drop_first(table, 0);

	table->entries[0].backups[1] = claim.next.owner = instances[2];
	claim.next.backups[0] = instances[1];
	CU_ASSERT(cluster_table_allows(table, &claim));
	CU_ASSERT(table_bundle_make(&bundle, table, &claim) &&
		  cluster_table_apply(table, 1, &bundle));
	CU_ASSERT_EQUAL(memcmp(&table->entries[0], &claim.next, sizeof(claim.next)), 0);
	free(table);
}

static void a_new_backup_is_not_bundled(void)
{
	struct cluster_table *table = create_table(3);
	struct table_command bundle, change = drop_first(table, 2);

	change.next.backups[0] = instances[1];
	CU_ASSERT(cluster_table_allows(table, &change));
	CU_ASSERT_FALSE(table_bundle_make(&bundle, table, &change));
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(one_bundle_fails_all_partitions_over),
		UNIT_TEST(a_late_bundle_has_no_effect),
		UNIT_TEST(the_claim_of_a_second_backup_makes_that_one_the_owner),
		UNIT_TEST(a_new_backup_is_not_bundled),
		{ 0 },
	};

	return unit_run("table_bundle", tests);
}
