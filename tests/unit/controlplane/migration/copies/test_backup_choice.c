/* SPDX-License-Identifier: BSD-3-Clause */
/* Where backups go. */
#include "controlplane/migration/copies/backup_choice.h"

#include "tests/unit/unit.h"

#define PARTITIONS 4096u

/* How many partitions each id gets. */
static void spread(struct backup_question question, uint32_t counts[8])
{
	for (; question.partition < PARTITIONS; question.partition++)
		counts[backup_choose(&question)->id]++;
}

static void backups_go_to_few_nodes_by_weight(void)
{
	const struct backup_candidate nodes[] = { { 1, 0, 100, false }, { 2, 0, 100, false },
						  { 3, 0, 100, false }, { 4, 0, 100, false },
						  { 5, 0, 300, false }, { 6, 0, 100, false } };
	uint32_t counts[8] = { 0 };

	spread((struct backup_question){ 0, nodes, 6, nodes, 1, 0 }, counts);
	CU_ASSERT_EQUAL(counts[1] + counts[6], 0);
	CU_ASSERT(counts[5] > PARTITIONS * 45 / 100 && counts[5] < PARTITIONS * 55 / 100);
}

static void a_zone_without_a_copy_comes_first(void)
{
	const struct backup_candidate nodes[] = { { 1, 7, 100, false },
						  { 2, 8, 100, false },
						  { 3, 7, 100, false },
						  { 4, 8, 100, false },
						  { 5, 9, 1, false } };
	uint32_t counts[8] = { 0 };

	spread((struct backup_question){ 0, nodes, 5, nodes, 2, 0 }, counts);
	CU_ASSERT_EQUAL(counts[5], PARTITIONS);
	spread((struct backup_question){ 0, nodes, 4, nodes, 2, 0 }, counts);
	CU_ASSERT_EQUAL(counts[3] + counts[4], PARTITIONS);
}

static void after_failures_all_others_are_tried(void)
{
	const struct backup_candidate nodes[] = { { 1, 7, 100, false },
						  { 2, 7, 100, false },
						  { 3, 8, 100, false } };
	uint32_t tried = 0;

	for (uint32_t turn = 0; turn < 3; turn++)
		tried |= 1u << backup_choose(
				       &(struct backup_question){ 0, nodes, 3, nodes, 1, turn })
				       ->id;
	CU_ASSERT_EQUAL(tried, 1u << 2 | 1u << 3);
	CU_ASSERT_PTR_NULL(backup_choose(&(struct backup_question){ 0, nodes, 3, nodes, 3, 1 }));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(backups_go_to_few_nodes_by_weight),
		UNIT_TEST(a_zone_without_a_copy_comes_first),
		UNIT_TEST(after_failures_all_others_are_tried),
		{ 0 },
	};

	return unit_run("backup choice", tests);
}
