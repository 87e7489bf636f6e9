/* SPDX-License-Identifier: BSD-3-Clause */
/* Which table an index takes and when: for announced items, under a limit, and beside requests. */
#include "storage/index/index_plan.h"

#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

#define MIB ((size_t)1 << 20)
#define ITEM_BYTES UINT64_C(96) /* about what one of the fixture takes */
#define TURNS_MAX 100000u

static void open_shard(struct fixture *fixture, size_t bytes, bool is_limited,
		       enum eviction eviction)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = bytes,
							 .shared_bytes = is_limited ? bytes : 0,
							 .capacity = 4095,
							 .partition_count = 8,
							 .eviction = eviction });
}

static struct shard_stats stats_of(const struct fixture *fixture)
{
	struct shard_stats stats;

	shard_stats(fixture->shard, &stats);
	return stats;
}

static void fill(struct fixture *fixture, uint64_t first, uint64_t end)
{
	for (uint64_t key = first; key < end; key++) {
		for (uint32_t turn = 0; fixture_put(fixture, key, 0) != STATUS_OK; turn++) {
			CU_ASSERT_FATAL(turn < TURNS_MAX);
			fixture_turn(fixture);
		}
		if (key % 32 == 0) {
			fixture->now_ms++;
			fixture_turn(fixture);
		}
	}
}

static void announce(struct fixture *fixture, uint64_t count)
{
	shard_expect(fixture->shard, (struct room_need){ count * ITEM_BYTES, count });
}

/* Returns the capacity once the index has stopped growing. */
static uint64_t settle(struct fixture *fixture)
{
	for (uint32_t turn = 0, calm = 0; calm < 4; turn++) {
		CU_ASSERT_FATAL(turn < TURNS_MAX);
		fixture_turn(fixture);
		calm++;
		if (shard_awaits_table(fixture->shard) || stats_of(fixture).is_growing)
			calm = 0;
	}
	return stats_of(fixture).index_capacity;
}

static void announced_items_find_their_table(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, 1000);
	announce(&fixture, 200000);
	CU_ASSERT(shard_awaits_table(fixture.shard));
	CU_ASSERT_EQUAL(settle(&fixture), 262143);
	fill(&fixture, 1000, 201000);
	CU_ASSERT_EQUAL(settle(&fixture), 262143);
	CU_ASSERT_EQUAL(stats_of(&fixture).index_moved, 1000);
	fixture_close(&fixture);
}

static void a_later_announcement_is_not_lost(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, 2500); /* the doubled table is built, and not yet used */
	announce(&fixture, 20000);
	fixture_turn(&fixture);
	announce(&fixture, 200000);
	CU_ASSERT_EQUAL(settle(&fixture), 262143);
	fixture_close(&fixture);
}

static void no_table_is_built_for_items_that_the_memory_cannot_hold(void)
{
	struct fixture fixture;

	open_shard(&fixture, 8 * MIB, false, EVICTION_ON);
	shard_expect(fixture.shard, (struct room_need){ 1000000000, 1000000 });
	CU_ASSERT_EQUAL(settle(&fixture), 16383);
	shard_expect(fixture.shard, (struct room_need){ 0, UINT64_MAX });
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	fixture_close(&fixture);
}

static void a_store_under_a_limit_takes_the_smallest_table(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, true, EVICTION_NONE);
	announce(&fixture, 120000);
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	fixture_close(&fixture);
}

static void an_announcement_without_memory_is_forgotten(void)
{
	struct fixture fixture;
	size_t borrowed = 0;

	open_shard(&fixture, 64 * MIB, true, EVICTION_NONE);
	while (item_memory_borrow(fixture.memory, ITEM_SLAB_SIZE))
		borrowed += ITEM_SLAB_SIZE;
	announce(&fixture, 200000);
	CU_ASSERT_EQUAL(settle(&fixture), 4095);
	CU_ASSERT_FALSE(index_is_pressed(fixture.shard->index));
	item_memory_repay(fixture.memory, 3 * MIB);
	CU_ASSERT_EQUAL(settle(&fixture), 4095);
	announce(&fixture, 200000);
	CU_ASSERT_EQUAL(settle(&fixture), 65535); /* the largest that there is memory for */
	item_memory_repay(fixture.memory, borrowed - 3 * MIB);
	fixture_close(&fixture);
}

static void check_refill(enum eviction eviction)
{
	const uint64_t count = 102000; /* more than three quarters of the table */
	struct fixture fixture;
	uint32_t slabs;

	open_shard(&fixture, 14 * MIB, true, eviction);
	fill(&fixture, 0, count);
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	CU_ASSERT(index_cannot_grow(fixture.shard->index));
	slabs = item_memory_slab_count(fixture.memory);
	for (uint64_t key = 0; key < count; key++) {
		fixture_remove(&fixture, key);
		if (key % 32 == 0)
			fixture_turn(&fixture);
	}
	settle(&fixture);
	CU_ASSERT_EQUAL_FATAL(item_memory_slab_count(fixture.memory), slabs);
	fill(&fixture, 0, count);
	CU_ASSERT_EQUAL(index_entries(fixture.shard->index), count);
	CU_ASSERT(index_cannot_grow(fixture.shard->index)); /* it has asked again */
	fixture_close(&fixture);
}

static void no_table_is_built_for_items_that_have_left(void)
{
	check_refill(EVICTION_ON);
	check_refill(EVICTION_NONE);
}

static void arrivals_under_a_limit_may_replace_the_present_items(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, true, EVICTION_ON);
	announce(&fixture, 90000);
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	fill(&fixture, 0, 90000);
	announce(&fixture, 90000);
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	CU_ASSERT_EQUAL(stats_of(&fixture).index_grown, 1);
	fixture_close(&fixture);
}

static void small_arrivals_do_not_size_the_table_of_larger_items(void)
{
	struct fixture fixture;

	open_shard(&fixture, 14 * MIB, true, EVICTION_ON);
	fill(&fixture, 0, 1000);
	shard_expect(fixture.shard, (struct room_need){ 32000000, 1000000 });
	CU_ASSERT_EQUAL(settle(&fixture), 131071);
	fixture_close(&fixture);
}

/* The limits span a doubling. At 19 MiB a table that only doubles is one size too small. */
static void a_cache_builds_its_last_table_in_time(void)
{
	for (size_t mib = 13; mib <= 25; mib += 6) {
		const struct index_budget budget = { mib * MIB, mib * MIB };
		struct fixture fixture;

		open_shard(&fixture, mib * MIB, true, EVICTION_ON);
		fill(&fixture, 0, mib * MIB / ITEM_BYTES);
		CU_ASSERT_EQUAL(settle(&fixture), index_plan_last(budget, ITEM_BYTES));
		fixture_close(&fixture);
	}
}

static void each_step_of_a_plan_has_its_memory(void)
{
	for (uint64_t size = 24; size < 2000; size += size / 4) {
		for (uint64_t bytes = 16 * MIB; bytes < 65536 * MIB; bytes += bytes / 16) {
			const struct index_budget budget = { bytes, bytes };

			for (uint32_t now = 1023, next; now < index_plan_last(budget, size);
			     now = next) {
				next = index_plan_next(budget, size, now);
				CU_ASSERT_FATAL(now / 4 * 3 * size + index_bytes_max(now) +
							index_build_bytes_max(next) <=
						bytes);
			}
		}
	}
}

static void begin_growth(struct fixture *fixture, uint64_t keys)
{
	open_shard(fixture, 64 * MIB, true, EVICTION_NONE);
	fill(fixture, 0, keys);
	announce(fixture, 20000);
	for (uint32_t turn = 0; !index_is_moving(fixture->shard->index); turn++) {
		CU_ASSERT_FATAL(turn < TURNS_MAX);
		fixture_turn(fixture);
	}
}

static void growth_gives_way_to_requests_and_still_ends(void)
{
	struct fixture fixture;
	uint32_t turns = 0;

	begin_growth(&fixture, 2000);
	for (; stats_of(&fixture).is_growing && turns < TURNS_MAX; turns++)
		shard_background(fixture.shard, fixture.now_ms, SHARD_WORK_BUSY);
	CU_ASSERT(turns > 2000 && turns < TURNS_MAX);
	fixture_close(&fixture);
}

static void growth_hurries_when_the_items_need_the_old_tables_memory(void)
{
	struct fixture fixture;

	begin_growth(&fixture, 2000);
	while (item_memory_borrow(fixture.memory, ITEM_SLAB_SIZE))
		continue;
	for (uint32_t turn = 0; turn < 200; turn++)
		shard_background(fixture.shard, fixture.now_ms, SHARD_WORK_BUSY);
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing);
	fixture_close(&fixture);
}

/* Entries move between the steps of each lookup, and between it and the writes. Half of the keys are new, and some come twice. */
static void batches_find_their_keys_in_both_tables(void)
{
	static uint32_t writes[4000];
	struct fixture fixture;
	uint64_t random = 3;

	begin_growth(&fixture, 2000);
	for (uint32_t round = 0; round < 200; round++) {
		struct shard_batch batch = { .count = SHARD_BATCH_MAX };
		struct fixture_key keys[SHARD_BATCH_MAX];
		uint64_t numbers[SHARD_BATCH_MAX];

		for (uint32_t i = 0; i < batch.count; i++) {
			numbers[i] = i % 8 == 7 ? numbers[i / 2] : unit_random(&random) % 4000;
			batch.keys[i] = fixture_key(&fixture, numbers[i], &keys[i]);
		}
		for (uint32_t step = 0; step < shard_lookup_steps(batch.count); step++) {
			shard_lookup_step(fixture.shard, &batch, step, true);
			shard_background(fixture.shard, fixture.now_ms, 2);
		}
		for (uint32_t i = 0; i < batch.count; i++)
			CU_ASSERT_PTR_EQUAL(batch.items[i], fixture_get(&fixture, numbers[i]));
		for (uint32_t i = 0; i < batch.count; i++) {
			const uint64_t key = numbers[i];

			CU_ASSERT_EQUAL_FATAL(
				fixture_batch_put(&fixture, &batch, i, key, ++writes[key], 0),
				STATUS_OK);
			CU_ASSERT(fixture_value_is(fixture_get(&fixture, key), key, writes[key]));
		}
	}
	CU_ASSERT_EQUAL(stats_of(&fixture).index_grown, 1);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(announced_items_find_their_table),
		UNIT_TEST(a_later_announcement_is_not_lost),
		UNIT_TEST(no_table_is_built_for_items_that_the_memory_cannot_hold),
		UNIT_TEST(a_store_under_a_limit_takes_the_smallest_table),
		UNIT_TEST(an_announcement_without_memory_is_forgotten),
		UNIT_TEST(no_table_is_built_for_items_that_have_left),
		UNIT_TEST(arrivals_under_a_limit_may_replace_the_present_items),
		UNIT_TEST(small_arrivals_do_not_size_the_table_of_larger_items),
		UNIT_TEST(a_cache_builds_its_last_table_in_time),
		UNIT_TEST(each_step_of_a_plan_has_its_memory),
		UNIT_TEST(growth_gives_way_to_requests_and_still_ends),
		UNIT_TEST(growth_hurries_when_the_items_need_the_old_tables_memory),
		UNIT_TEST(batches_find_their_keys_in_both_tables),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("index_plan", tests);
}
