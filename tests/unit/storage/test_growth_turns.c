/* SPDX-License-Identifier: BSD-3-Clause */
/* Many indexes fill at the same rate. They grow a few at a time, and none waits for ever. */
#include "storage/growth_turns.h"

#include <stdio.h>

#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

#define SHARDS 20u
#define ROUNDS_MAX 100000u

static struct fixture fixtures[SHARDS];

static uint64_t open_shards(uint32_t count, uint32_t capacity)
{
	char name[16];

	for (uint32_t i = 0; i < count; i++) {
		snprintf(name, sizeof(name), "turn%u", i % SHARDS);
		fixture_open(&fixtures[i], &(struct fixture_options){ .name = name,
								      .memory_bytes = 64u << 20,
								      .capacity = capacity,
								      .partition_count = 1 });
	}
	return index_capacity(fixtures[0].shard->index);
}

static void close_shards(uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		fixture_close(&fixtures[i]);
}

/* Returns the turns as they are after one round of housekeeping. */
static struct growth_turns run_round(uint32_t count)
{
	struct growth_turns turns = { 0 }, after = { 0 };

	for (uint32_t i = 0; i < count; i++) {
		shard_background(fixtures[i].shard, FIXTURE_NOW_MS, FIXTURE_WORK_MAX);
		fixture_grace(&fixtures[i]);
		growth_turns_count(&turns, fixtures[i].shard);
	}
	for (uint32_t i = 0; i < count; i++) {
		growth_turns_housekeeping(&turns, fixtures[i].shard);
		growth_turns_count(&after, fixtures[i].shard);
	}
	return after;
}

/* Returns whether the shards from 'first' on have 'items' each. A shard that waits for its turn must not refuse a key for good. */
static bool fill(uint32_t first, uint32_t count, uint64_t items)
{
	bool is_done = true;

	for (uint32_t i = first; i < count; i++) {
		enum status status = STATUS_OK;

		for (uint64_t key = fixture_items(&fixtures[i]); key < items && status == STATUS_OK;
		     key++)
			status = fixture_put(&fixtures[i], key, 0);
		CU_ASSERT_FATAL(status == STATUS_OK || status == STATUS_RETRY);
		is_done &= status == STATUS_OK;
	}
	return is_done;
}

static void few_indexes_have_two_tables_at_once(void)
{
	uint64_t capacity = open_shards(SHARDS, 1);

	for (uint32_t round = 0; !fill(0, SHARDS, 3 * capacity); round++) {
		struct growth_turns turns = run_round(SHARDS);

		CU_ASSERT_FATAL(turns.due + turns.in_advance <= 2 * GROWTH_SECOND_TABLES_MAX);
		CU_ASSERT_FATAL(round < ROUNDS_MAX);
	}
	close_shards(SHARDS);
}

static void unused_tables_keep_no_full_index_waiting(void)
{
	uint64_t capacity = open_shards(SHARDS, 1);

	fill(0, SHARDS, capacity * 5 / 8);
	for (uint32_t round = 0; run_round(SHARDS).in_advance < GROWTH_SECOND_TABLES_MAX; round++)
		CU_ASSERT_FATAL(round < ROUNDS_MAX);
	for (uint32_t round = 0; !fill(SHARDS - 1, SHARDS, 2 * capacity); round++) {
		run_round(SHARDS);
		CU_ASSERT_FATAL(round < ROUNDS_MAX);
	}
	close_shards(SHARDS);
}

static void busy_workers_hurry_while_an_index_waits_for_them(void)
{
	const uint32_t count = GROWTH_SECOND_TABLES_MAX + 1;
	uint64_t capacity = open_shards(count, 4095);

	CU_ASSERT_TRUE(fill(0, count, capacity * 9 / 10));
	for (uint32_t round = 0; !index_is_moving(fixtures[0].shard->index); round++) {
		run_round(count);
		CU_ASSERT_FATAL(round < ROUNDS_MAX);
	}
	for (uint32_t turn = 0; turn < capacity / SHARD_WORK_BUSY; turn++)
		shard_background(fixtures[0].shard, FIXTURE_NOW_MS, SHARD_WORK_BUSY);
	CU_ASSERT_FALSE(index_is_moving(fixtures[0].shard->index));
	close_shards(count);
}

/* Tables of this size take several rounds to build. */
static void two_tables_are_built_at_a_time(void)
{
	uint64_t capacity = open_shards(3, 100000);

	CU_ASSERT_TRUE(fill(0, 3, capacity * 4 / 5));
	CU_ASSERT_EQUAL(run_round(3).building, 2);
	close_shards(3);
}

/* The memory is missing at the first attempt, and is back while other indexes have the turns. */
static void an_index_that_waits_for_its_turn_has_not_failed(void)
{
	const size_t shared_bytes = 64u << 20;
	struct growth_turns all_taken = { .building = GROWTH_BUILDING_MAX };
	struct fixture *f = &fixtures[0];
	uint64_t capacity, borrowed = 0;

	fixture_open(f, &(struct fixture_options){ .memory_bytes = shared_bytes,
						   .shared_bytes = shared_bytes,
						   .capacity = 1,
						   .partition_count = 1 });
	capacity = index_capacity(f->shard->index);
	CU_ASSERT_TRUE_FATAL(fill(0, 1, capacity * 4 / 5));
	for (; item_memory_borrow(f->memory, 4096); borrowed += 4096)
		continue;
	run_round(1);
	CU_ASSERT_TRUE_FATAL(index_cannot_grow(f->shard->index));
	item_memory_repay(f->memory, borrowed);

	growth_turns_housekeeping(&all_taken, f->shard);
	CU_ASSERT_FALSE(fill(0, 1, 2 * capacity));
	for (uint32_t round = 0; !fill(0, 1, 2 * capacity); round++) {
		run_round(1);
		CU_ASSERT_FATAL(round < ROUNDS_MAX);
	}
	close_shards(1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(few_indexes_have_two_tables_at_once),
		UNIT_TEST(unused_tables_keep_no_full_index_waiting),
		UNIT_TEST(busy_workers_hurry_while_an_index_waits_for_them),
		UNIT_TEST(two_tables_are_built_at_a_time),
		UNIT_TEST(an_index_that_waits_for_its_turn_has_not_failed),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("growth_turns", tests);
}
