/* SPDX-License-Identifier: BSD-3-Clause */
/* What the planner makes of reports, over time. */
#include <stdlib.h>
#include <string.h>

#include "controlplane/placement/balance/balance_verdict.h"
#include "controlplane/placement/balance/load_table.h"
#include "controlplane/placement/balance/move_ledger.h"
#include "storage/base/prng.h"
#include "tests/unit/controlplane/table/owners_of.h"
#include "tests/unit/unit.h"

#define PARTITIONS 64u

static struct balance_case it;
static struct partition_map map;
static struct load_window *window;

/* Nodes 1 to 4 own every fourth partition each. */
static void begin(uint32_t seconds)
{
	free(window);
	window = load_window_create(PARTITIONS, seconds);
	it = (struct balance_case){
		.cluster = { .member_count = 4, .partition_count = PARTITIONS, .copies = 1 },
		.window = window,
		.must_last = true,
		.floor = 500,
		.move_max = PARTITIONS
	};
	partition_map_init(&map, PARTITIONS);
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		partition_map_merge(&map, &(struct partition_owner){ p, 1, 1 + p % 4 });
		it.cluster.members[p % 4] =
			(struct plan_member){ .id = 1 + p % 4, .weight = 100, .workers = 1 };
		it.cluster.partitions[p].now = PLAN_NO_HOLDERS;
		it.cluster.partitions[p].now.members[0] = p % 4;
	}
}

/* For each partition of node 1, and for each other one. */
static void add(uint32_t seconds, double first, double others)
{
	double loads[PARTITIONS];

	for (uint32_t p = 0; p < PARTITIONS; p++)
		loads[p] = p % 4 == 0 ? first : others;
	while (seconds-- > 0)
		load_window_add(window, loads);
}

static void a_difference_must_last(void)
{
	for (uint32_t seconds = 20; seconds <= 600; seconds += 580) {
		begin(seconds);
		add(seconds, 110, 100);
		CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_LEVEL);
		add(seconds * 17 / 20, 400, 100);
		CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_BRIEF);
		CU_ASSERT_EQUAL(it.plan.owners.move_count, 0);
		add(seconds / 20, 400, 100);
		CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_MOVES);
		CU_ASSERT_DOUBLE_EQUAL(it.before.load, 16 * 400, 0.01);
		CU_ASSERT_EQUAL(it.plan.owners.move_count, 9);
	}
}

static void a_small_load_moves_nothing(void)
{
	begin(20);
	add(20, 31, 0);
	CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_LOW);
	add(20, 32, 0);
	CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_MOVES);
}

static void random_arrivals_give_an_operator_no_moves(void)
{
	struct prng prng = { 1 };

	for (uint32_t round = 0; round < 300; round++) {
		double loads[PARTITIONS] = { 0 };

		begin(5);
		it.must_last = false;
		it.floor = 0;
		for (uint32_t i = 0; i < round * 10; i++)
			loads[prng_below(&prng, PARTITIONS)]++;
		load_window_add(window, loads);
		CU_ASSERT_NOT_EQUAL(balance_judge(&it), BALANCE_MOVES);
	}
}

static void two_hot_keys_of_one_worker_are_parted(void)
{
	double loads[PARTITIONS] = { [0] = 9000, [4] = 8000 };

	begin(1);
	partition_set_add(&it.one_key, 0);
	load_window_add(window, loads);
	CU_ASSERT(balance_judge(&it) == BALANCE_MOVES && it.plan.owners.move_count == 1);
	loads[4] = 2000;
	load_window_add(window, loads);
	CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_HOT_KEY);
	partition_set_clear(&it.one_key);
	CU_ASSERT_EQUAL(balance_judge(&it), BALANCE_MOVES);
}

static void only_whole_fresh_seconds_of_the_owner_count(void)
{
	struct load_report report = { .end = PARTITIONS,
				      .row_count = 1,
				      .rows = { { 4, 100, 0, 1, 0 } } };
	struct load_table *table = load_table_create(PARTITIONS);

	begin(1);
	load_table_take(table, 0, owners_of(&map), 2, &report);
	CU_ASSERT_PTR_NULL(load_table_row(table, 0, 4));
	load_table_take(table, 0, owners_of(&map), 1, &report);
	CU_ASSERT_EQUAL(load_of(load_table_row(table, 0, 8)), 0);
	partition_map_merge(&map, &(struct partition_owner){ 4, 2, 2 });
	report.rows[0].operations_per_s = 30;
	load_table_take(table, 1000, owners_of(&map), 2, &report);
	CU_ASSERT_EQUAL(load_of(load_table_row(table, 1000, 4)), 100);
	load_table_take(table, 2000, owners_of(&map), 2, &report);
	CU_ASSERT_EQUAL(load_of(load_table_row(table, LOAD_FRESH_MS, 4)), 30);
	CU_ASSERT(!load_table_row(table, LOAD_FRESH_MS, 8) &&
		  !load_table_member(table, LOAD_FRESH_MS, 1));
	free(table);
}

static void moves_count_for_an_hour(void)
{
	struct move_ledger ledger[2] = { 0 };
	struct plan_partition limits = { 0 };

	move_ledger_note(ledger, 0, 7, 1, 1);
	move_ledger_note(ledger, 5, 7, 1, 1);
	CU_ASSERT_EQUAL(move_ledger_count(ledger, 5, 2), 1);
	move_ledger_note(ledger, 10, 9, 1, 2);
	move_ledger_limit(ledger, MOVE_LEDGER_MS + 10, 1, &limits);
	CU_ASSERT(limits.barred == 0 && move_ledger_count(ledger, MOVE_LEDGER_MS + 10, 2) == 0);
	move_ledger_limit(ledger, MOVE_LEDGER_MS, 1, &limits);
	CU_ASSERT(!limits.is_pinned && limits.barred == 2);
	move_ledger_limit(ledger, MOVE_LEDGER_MS - 1, 1, &limits);
	CU_ASSERT(limits.is_pinned && move_ledger_count(ledger, MOVE_LEDGER_MS - 1, 2) == 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_difference_must_last),
		UNIT_TEST(a_small_load_moves_nothing),
		UNIT_TEST(random_arrivals_give_an_operator_no_moves),
		UNIT_TEST(two_hot_keys_of_one_worker_are_parted),
		UNIT_TEST(only_whole_fresh_seconds_of_the_owner_count),
		UNIT_TEST(moves_count_for_an_hour),
		{ 0 },
	};

	return unit_run("balance_verdict", tests);
}
