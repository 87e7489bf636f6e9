/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions come and go while a snapshot is saved, and afterwards. */
#include "controlplane/snapshot/snapshot_ledger.h"

#include <string.h>

#include "tests/unit/unit.h"

static struct snapshot_ledger ledger;
static struct snapshot_plan plan;
static struct snapshot_change changes[PARTITION_COUNT_MAX];

/* The node has partitions 0 to 3 of 8, at epoch 5. */
static void begin_save(void)
{
	memset(&ledger, 0, sizeof(ledger));
	ledger.partition_count = 8;
	for (uint32_t p = 0; p < 4; p++)
		ledger.present[p] = (struct snapshot_tenure){ 5, 5, 1 };
	snapshot_ledger_plan(&ledger, &plan);
	CU_ASSERT_EQUAL(plan.count, 4);
}

/* 0 stays, 1 leaves, 2 leaves and comes back, 3 stays after a hand-over that failed, 4 is new. */
static void move_partitions(void)
{
	ledger.present[1] = (struct snapshot_tenure){ 0 };
	ledger.present[2] = (struct snapshot_tenure){ 7, 7, 3 };
	ledger.present[3] = (struct snapshot_tenure){ 7, 7, 1 };
	ledger.present[4] = (struct snapshot_tenure){ 2, 2, 1 };
}

static void what_was_away_during_the_scan_is_left_out(void)
{
	begin_save();
	move_partitions();
	snapshot_ledger_confirm(&ledger, &plan);
	CU_ASSERT_EQUAL(plan.rows[0].epoch, 5);
	CU_ASSERT_EQUAL(plan.rows[1].epoch, 0);
	CU_ASSERT_EQUAL(plan.rows[2].epoch, 0);
	CU_ASSERT_EQUAL(plan.rows[3].epoch, 5);
	CU_ASSERT_EQUAL(plan.rows[3].epoch_last, 7);
}

static void later_moves_are_noted_once(void)
{
	const struct snapshot_change expected[] = { { 1, 0 }, { 2, 0 }, { 3, 7 } };

	begin_save();
	snapshot_ledger_confirm(&ledger, &plan);
	move_partitions();
	snapshot_ledger_file(&ledger, &plan);
	CU_ASSERT_EQUAL(snapshot_ledger_covered(&ledger), 2);
	CU_ASSERT_EQUAL(snapshot_ledger_changes(&ledger, false, changes), 1);
	CU_ASSERT_EQUAL(snapshot_ledger_changes(&ledger, true, changes), 3);
	CU_ASSERT_EQUAL(memcmp(changes, expected, sizeof(expected)), 0);
	snapshot_ledger_note(&ledger, changes, 3);
	CU_ASSERT_EQUAL(snapshot_ledger_changes(&ledger, true, changes), 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_was_away_during_the_scan_is_left_out),
		UNIT_TEST(later_moves_are_noted_once),
		{ NULL, NULL },
	};

	return unit_run("snapshot_ledger", tests);
}
