/* SPDX-License-Identifier: BSD-3-Clause */
/* When the tables of a shard's index change, and what memory that takes: for announced items, under a limit, and with many workers. */
#include <inttypes.h>
#include <stdio.h>

#include "storage/index/index_table.h"
#include "storage/memory/index_spare.h"
#include "storage/shard_copy.h"
#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

#define MIB ((size_t)1 << 20)
#define ITEM_BYTES UINT64_C(96) /* about what one of the fixture takes */
#define TURNS_MAX 100000u
#define PATIENCE_MS 10000u
#define EXPECTED_MS 60000u
/* The capacity of 16 tables with 2^bits places in all. */
#define CAPACITY(bits) ((UINT64_C(1) << (bits)) - INDEX_TABLES_MAX)

static void open_shard(struct fixture *fixture, size_t bytes, bool is_limited,
		       enum eviction eviction)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = bytes,
							 .shared_bytes = is_limited ? bytes : 0,
							 .capacity = 1,
							 .partition_count = 8,
							 .eviction = eviction });
}

static struct shard_stats stats_of(const struct fixture *fixture)
{
	struct shard_stats stats;

	shard_stats(fixture->shard, &stats);
	return stats;
}

static void turn(struct fixture *fixture, uint32_t ms)
{
	fixture->now_ms += ms;
	fixture_turn(fixture);
	item_memory_housekeeping(fixture->memory);
}

static void run_ms(struct fixture *fixture, uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i += 10)
		turn(fixture, 10);
}

/* Returns the first key that found no room, or 'end'. */
static uint64_t fill(struct fixture *fixture, uint64_t first, uint64_t end)
{
	for (uint64_t key = first; key < end; key++) {
		enum status status;

		for (uint32_t n = 0; (status = fixture_put(fixture, key, 0)) == STATUS_RETRY; n++) {
			CU_ASSERT_FATAL(n < TURNS_MAX);
			turn(fixture, 1);
		}
		if (status != STATUS_OK)
			return key;
		if (key % 32 == 0)
			turn(fixture, 1);
	}
	return end;
}

static void remove_keys(struct fixture *fixture, uint64_t first, uint64_t end)
{
	for (uint64_t key = first; key < end; key++) {
		CU_ASSERT_EQUAL_FATAL(fixture_remove(fixture, key), STATUS_OK);
		if (key % 32 == 0)
			turn(fixture, 0);
	}
}

static void announce(struct fixture *fixture, uint64_t count)
{
	shard_expect(fixture->shard, (struct room_need){ count * ITEM_BYTES, count });
}

/* Returns the capacity once the index has stopped changing. */
static uint64_t settle(struct fixture *fixture)
{
	for (uint32_t n = 0, calm = 0; calm < 4; n++) {
		CU_ASSERT_FATAL(n < TURNS_MAX);
		turn(fixture, 1);
		calm = index_is_changing(fixture->shard->index) ? 0 : calm + 1;
	}
	return stats_of(fixture).index_capacity;
}

/* ---- growing and shrinking ---- */

/* A small announcement changes nothing about that, as long as the memory suffices. */
static void tables_grow_one_after_the_other_and_refuse_nothing(void)
{
	struct fixture fixture;
	uint64_t peak = 0, step = 0;

	open_shard(&fixture, 256 * MIB, true, EVICTION_NONE);
	fill(&fixture, 0, 100000);
	announce(&fixture, 1000);
	for (uint64_t key = 100000; key < 1000000; key++) {
		const uint64_t capacity = index_capacity(fixture.shard->index);

		CU_ASSERT_EQUAL_FATAL(fixture_put(&fixture, key, 0), STATUS_OK);
		if (key % 128 != 0)
			continue;
		turn(&fixture, 1);
		step = RTE_MAX(step, (index_capacity(fixture.shard->index) - capacity) * 100 / key);
		if (key > 500000)
			peak = RTE_MAX(peak, stats_of(&fixture).index_bytes / key);
	}
	printf("# the index takes at most %" PRIu64 " bytes for an item\n", peak);
	CU_ASSERT(peak <= INDEX_BYTES_PER_ENTRY_MAX);
	CU_ASSERT(step <= 11);
	for (uint64_t key = 0; key < 1000000; key += 7)
		CU_ASSERT_FATAL(fixture_value_is(fixture_get(&fixture, key), key, 0));
	fixture_close(&fixture);
}

static void index_and_slots_return_to_their_first_size(void)
{
	struct fixture fixture;
	uint64_t first;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, 100);
	first = stats_of(&fixture).index_bytes;
	fill(&fixture, 100, 150000);
	remove_keys(&fixture, 100, 150000);
	run_ms(&fixture, 2 * PATIENCE_MS);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(14));
	CU_ASSERT(stats_of(&fixture).index_bytes < first + (64 << 10));
	fixture_close(&fixture);
}

/* The entries fall by a twentieth for long, or nearly to nothing for a short time. At first only some tables have grown. */
static void the_index_does_not_swing(void)
{
	struct fixture fixture;
	uint64_t capacity;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, 90000);
	capacity = settle(&fixture);
	CU_ASSERT(capacity > CAPACITY(17) && capacity < CAPACITY(18));
	for (uint32_t i = 0; i < 4; i++) {
		remove_keys(&fixture, i % 2 ? 85500 : 10, 90000);
		run_ms(&fixture, i % 2 ? 3 * PATIENCE_MS : PATIENCE_MS / 2);
		CU_ASSERT_EQUAL(settle(&fixture), capacity);
		fill(&fixture, i % 2 ? 85500 : 10, 90000);
	}
	fixture_close(&fixture);
}

static void begin_move(struct fixture *fixture, uint64_t keys)
{
	open_shard(fixture, 64 * MIB, true, EVICTION_NONE);
	fill(fixture, 0, keys);
	announce(fixture, 100000);
	for (uint32_t n = 0; !index_is_moving(fixture->shard->index); n++) {
		CU_ASSERT_FATAL(n < TURNS_MAX);
		shard_background(fixture->shard, fixture->now_ms, 1);
		fixture_grace(fixture);
		shard_housekeeping(fixture->shard);
	}
}

static void a_move_gives_way_to_requests_and_ends_in_its_share_of_the_time(void)
{
	struct fixture fixture;

	begin_move(&fixture, 8000);
	shard_background(fixture.shard, fixture.now_ms, 16);
	CU_ASSERT_EQUAL(stats_of(&fixture).index_moved, 0);
	for (uint32_t n = 0; n < 30 && shard_is_behind(fixture.shard); n++)
		shard_catch_up(fixture.shard);
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing);
	fixture_close(&fixture);
}

/* Entries move between the steps of each lookup, and between it and the writes. Half of the keys are new, and some come twice. */
static void batches_find_their_keys_in_both_tables(void)
{
	static uint32_t writes[16000];
	struct fixture fixture;
	uint64_t random = 3;

	begin_move(&fixture, 8000);
	for (uint32_t round = 0; round < 200; round++) {
		struct shard_batch batch = { .count = SHARD_BATCH_MAX };
		struct fixture_key keys[SHARD_BATCH_MAX];
		uint64_t numbers[SHARD_BATCH_MAX];

		for (uint32_t i = 0; i < batch.count; i++) {
			numbers[i] = i % 8 == 7 ? numbers[i / 2] : unit_random(&random) % 16000;
			batch.keys[i] = fixture_key(&fixture, numbers[i], &keys[i]);
		}
		for (uint32_t step = 0; step < shard_lookup_steps(batch.count); step++) {
			shard_lookup_step(fixture.shard, &batch, step, true);
			if (step % 3 == round % 3 && index_is_moving(fixture.shard->index))
				shard_move_entries(fixture.shard);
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
		turn(&fixture, 1);
	}
	CU_ASSERT_EQUAL(stats_of(&fixture).index_grown, INDEX_TABLES_MAX);
	fixture_close(&fixture);
}

/* ---- announced items ---- */

static void announced_items_find_their_tables(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, 1000);
	announce(&fixture, 20000);
	turn(&fixture, 1);
	announce(&fixture, 300000);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(19));
	fill(&fixture, 1000, 301000);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(19));
	CU_ASSERT(stats_of(&fixture).index_moved < 1200);
	fixture_close(&fixture);
}

static void announced_items_leave_half_of_a_small_table_to_others(void)
{
	struct fixture fixture;
	uint64_t key = 0;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	announce(&fixture, 300000);
	while (!shard_awaits_table(fixture.shard))
		CU_ASSERT_EQUAL_FATAL(fixture_put(&fixture, key++, 0), STATUS_OK);
	CU_ASSERT_EQUAL(key, INDEX_TABLE_ENTRY_MIN / 2 * INDEX_TABLES_MAX);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(19));
	CU_ASSERT_FALSE(shard_awaits_table(fixture.shard));
	CU_ASSERT_EQUAL(stats_of(&fixture).index_moved, key);
	fixture_close(&fixture);
}

static void announced_tables_wait_for_their_entries(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, false, EVICTION_NONE);
	announce(&fixture, 70000);
	for (uint32_t i = 0; i < 4; i++) {
		run_ms(&fixture, EXPECTED_MS / 2);
		CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(17));
		index_note_arrival(fixture.shard->index);
	}
	run_ms(&fixture, 2 * EXPECTED_MS);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(14));
	CU_ASSERT_EQUAL(index_review_due_ms(fixture.shard->index, fixture.now_ms), UINT64_MAX);
	fixture_close(&fixture);
}

static void no_table_is_built_for_items_that_the_memory_cannot_hold(void)
{
	struct fixture fixture;

	open_shard(&fixture, 8 * MIB, false, EVICTION_ON);
	shard_expect(fixture.shard, (struct room_need){ 1000000000, 1000000 });
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(14));
	shard_expect(fixture.shard, (struct room_need){ 0, UINT64_MAX });
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(20));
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
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(14));
	CU_ASSERT_FALSE(shard_awaits_table(fixture.shard));
	item_memory_repay(fixture.memory, borrowed);
	run_ms(&fixture, 2000);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(14));
	fixture_close(&fixture);
}

static void arrivals_under_a_limit_may_replace_the_present_items(void)
{
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, true, EVICTION_ON);
	announce(&fixture, 70000);
	fill(&fixture, 0, 70000);
	announce(&fixture, 70000);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(17));
	fixture_close(&fixture);
}

/* ---- under a limit ---- */

/* Release 0.6.0 took 24 bytes for each place of its table, and filled 15/16 of them. */
static void a_store_takes_back_what_it_held_with_one_table(void)
{
	const uint64_t places = 1 << 19, count = places / 16 * 15;
	struct fixture fixture;
	size_t limit;

	open_shard(&fixture, 128 * MIB, false, EVICTION_NONE);
	fill(&fixture, 0, count);
	limit = stats_of(&fixture).pool.slabs * ITEM_SLAB_SIZE + places * INDEX_BYTES_PER_PLACE;
	fixture_close(&fixture);
	open_shard(&fixture, limit, true, EVICTION_NONE);
	announce(&fixture, count);
	CU_ASSERT_EQUAL(settle(&fixture), CAPACITY(19));
	CU_ASSERT_EQUAL(fill(&fixture, 0, count), count);
	run_ms(&fixture, 2 * EXPECTED_MS);
	for (uint64_t key = 0; key < count; key++)
		CU_ASSERT_FATAL(fixture_value_is(fixture_get(&fixture, key), key, 0));
	fixture_close(&fixture);
}

/* The limits span a doubling of the index. */
static void a_store_is_full_only_when_its_memory_is(void)
{
	for (size_t mib = 16; mib < 32; mib += 2) {
		struct fixture fixture;
		uint64_t count;

		open_shard(&fixture, mib * MIB, true, EVICTION_NONE);
		count = fill(&fixture, 0, UINT64_MAX);
		CU_ASSERT_EQUAL(item_memory_slabs_free(fixture.memory), 0);
		CU_ASSERT(count * (ITEM_BYTES + (RTE_CACHE_LINE_SIZE > 64 ? 64 : 40)) >
			  (mib - 1) * MIB);
		fixture_close(&fixture);
	}
}

/* Repeats the write for a second. The background gets a turn only when it is put off. */
static enum status put_sized(struct fixture *fixture, uint64_t number, uint32_t size)
{
	enum status status = STATUS_RETRY;
	struct shard_batch batch;
	struct fixture_key key;

	for (uint32_t n = 0; n < 1000 && status == STATUS_RETRY; n++) {
		struct item *item;

		if (n > 0)
			turn(fixture, 1);
		fixture_batch_one(fixture, &batch, &key, number);
		item = shard_item_create(fixture->shard, &batch.keys[0], size,
					 (struct item_attributes){ 0 });
		status = item ? shard_put(fixture->shard, &batch, 0, item)
			      : shard_refusal(fixture->shard);
		if (item && status != STATUS_OK)
			shard_item_discard(fixture->shard, item);
	}
	return status;
}

/* Large items fill the memory before the tables of the deleted small ones have begun to shrink. */
static void a_store_is_not_full_of_sparse_tables(void)
{
	struct fixture fixture;
	uint64_t count = 0;

	open_shard(&fixture, 32 * MIB, true, EVICTION_NONE);
	remove_keys(&fixture, 0, fill(&fixture, 0, 150000));
	run_ms(&fixture, PATIENCE_MS / 2);
	CU_ASSERT(index_capacity(fixture.shard->index) > CAPACITY(17));
	while (put_sized(&fixture, count, 4000) == STATUS_OK)
		count++;
	CU_ASSERT(index_capacity(fixture.shard->index) < CAPACITY(16));
	fixture_close(&fixture);
}

/* Its values shrink, so that each table doubles several times, and then they grow again. */
static void a_full_cache_gives_its_index_memory_in_small_steps(void)
{
	static const uint32_t sizes[] = { 500, 8, 500 };
	uint64_t number = 0, capacities[RTE_DIM(sizes)] = { 0 };
	uint32_t step_max = 0, slabs;
	struct fixture fixture;

	open_shard(&fixture, 64 * MIB, true, EVICTION_ON);
	slabs = item_memory_slab_count(fixture.memory);
	for (uint32_t i = 0; i < RTE_DIM(sizes); i++) {
		for (uint64_t bytes = 0; bytes < 96 * MIB; bytes += sizes[i] + 64) {
			CU_ASSERT_EQUAL_FATAL(put_sized(&fixture, number++, sizes[i]), STATUS_OK);
			if (number % 64 == 0)
				turn(&fixture, 1);
			if (number % 2048 != 0)
				continue;
			step_max =
				RTE_MAX(step_max + item_memory_slab_count(fixture.memory), slabs) -
				item_memory_slab_count(fixture.memory);
			slabs = item_memory_slab_count(fixture.memory);
		}
		capacities[i] = settle(&fixture);
	}
	CU_ASSERT(capacities[1] > 4 * capacities[0] && capacities[2] < 2 * capacities[0]);
	CU_ASSERT(step_max * 100 <= 5 * slabs);
	fixture_close(&fixture);
}

/* The node is in debt, so only a write that must not be refused makes a table grow. */
static void a_backup_gets_a_table_beyond_the_limit(void)
{
	struct fixture fixture;
	uint64_t count;

	open_shard(&fixture, 16 * MIB, true, EVICTION_NONE);
	item_pool_allow_overdraft(fixture.shard->pool, true);
	item_memory_borrow_anyway(fixture.memory, 32 * MIB);
	count = fill(&fixture, 0, 100000);
	CU_ASSERT(count > CAPACITY(14) / 8 * 7 && count < CAPACITY(14));
	for (uint64_t key = count; key < 20000; key++)
		(void)fixture_put(&fixture, key, 0);
	/* Ordinary writes have left some places in each table. */
	index_allow_overdraft(fixture.shard->index, true);
	for (uint64_t key = 20000; key < 20100; key++)
		CU_ASSERT_EQUAL(fixture_put(&fixture, key, 0), STATUS_OK);
	CU_ASSERT_EQUAL(fill(&fixture, 20100, 40000), 40000);
	item_memory_repay(fixture.memory, 32 * MIB);
	fixture_close(&fixture);
}

/* ---- many workers ---- */

static void open_workers(struct fixture *workers, uint32_t count, size_t bytes)
{
	open_shard(&workers[0], bytes, true, EVICTION_ON);
	shard_destroy(workers[0].shard);
	for (uint32_t i = 0; i < count; i++) {
		struct fixture *worker = &workers[i];
		char name[24];

		snprintf(name, sizeof(name), "worker%u", i);
		*worker = workers[0];
		CU_ASSERT_EQUAL_FATAL(shard_create(&worker->shard,
						   &(struct shard_options){
							   .name = name,
							   .worker_index = i,
							   .worker_count = count,
							   .partition_count = WORKER_COUNT_MAX,
							   .capacity_initial = 1,
							   .eviction = EVICTION_ON,
							   .memory = worker->memory,
							   .period = &worker->period,
							   .secret = &worker->secret,
							   .partition_of = fixture_partition_of }),
				      0);
		worker->partition_count = WORKER_COUNT_MAX;
	}
}

/* Returns the most tables that have changed at once. */
static uint32_t grow_workers(struct fixture *workers, uint32_t count, uint64_t keys)
{
	uint32_t changes_max = 0;

	for (uint64_t number = 0; number < keys; number++) {
		struct fixture_key key;
		const uint32_t owner = fixture_key(workers, number, &key).partition % count;

		CU_ASSERT_EQUAL_FATAL(fixture_put(&workers[owner], number, 0), STATUS_OK);
		for (uint32_t i = 0; number % 64 == 0 && i < count; i++) {
			turn(&workers[i], 1);
			changes_max = RTE_MAX(changes_max,
					      item_memory_index_spare(workers->memory)->changes);
		}
	}
	return changes_max;
}

static void every_number_of_workers_has_fast_tables(void)
{
	static const uint32_t counts[] = { 3, 5, 8, 17, 33, WORKER_COUNT_MAX };
	static struct fixture workers[WORKER_COUNT_MAX];

	for (uint32_t n = 0; n < RTE_DIM(counts); n++) {
		open_workers(workers, counts[n], 256 * MIB);
		CU_ASSERT(grow_workers(workers, counts[n], 200000) <= 16);
		for (uint32_t i = 0; i < counts[n]; i++) {
			CU_ASSERT(stats_of(&workers[i]).index_grown > 0);
			CU_ASSERT_FALSE(stats_of(&workers[i]).is_index_plain);
			shard_destroy(workers[i].shard);
		}
		CU_ASSERT_EQUAL(item_memory_slab_count(workers->memory),
				256 * MIB / ITEM_SLAB_SIZE);
		item_memory_destroy(workers->memory);
	}
}

/* All workers want a table at once. They change side by side while memory is free, and else take turns with the spare memory. */
static void workers_share_the_memory_for_a_change(void)
{
	static struct fixture workers[WORKER_COUNT_MAX];

	for (uint32_t is_full = 0; is_full <= 1; is_full++) {
		const struct index_spare *spare;
		uint32_t changes_max = 0;
		size_t borrowed = 0;

		open_workers(workers, WORKER_COUNT_MAX, 256 * MIB);
		spare = item_memory_index_spare(workers->memory);
		for (uint64_t number = 0; number < 54000; number++) {
			struct fixture_key key;
			const uint32_t owner = fixture_key(workers, number, &key).partition;

			CU_ASSERT_EQUAL(fixture_put(&workers[owner], number, 0), STATUS_OK);
		}
		for (uint32_t n = 0; n < 1000 * WORKER_COUNT_MAX; n++) {
			while (is_full && n > 0 && item_memory_slabs_free(workers->memory) > 1 &&
			       item_memory_borrow(workers->memory, ITEM_SLAB_SIZE))
				borrowed += ITEM_SLAB_SIZE;
			turn(&workers[n % WORKER_COUNT_MAX], 1);
			changes_max = RTE_MAX(changes_max, spare->changes);
		}
		CU_ASSERT_EQUAL(changes_max, is_full ? 1 : 16);
		CU_ASSERT(spare->bytes <= 4 * index_table_bytes_to_build(2047));
		item_memory_repay(workers->memory, borrowed);
		for (uint32_t i = 0; i < WORKER_COUNT_MAX; i++)
			shard_destroy(workers[i].shard);
		item_memory_destroy(workers->memory);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(tables_grow_one_after_the_other_and_refuse_nothing),
		UNIT_TEST(index_and_slots_return_to_their_first_size),
		UNIT_TEST(the_index_does_not_swing),
		UNIT_TEST(a_move_gives_way_to_requests_and_ends_in_its_share_of_the_time),
		UNIT_TEST(batches_find_their_keys_in_both_tables),
		UNIT_TEST(announced_items_find_their_tables),
		UNIT_TEST(announced_items_leave_half_of_a_small_table_to_others),
		UNIT_TEST(announced_tables_wait_for_their_entries),
		UNIT_TEST(no_table_is_built_for_items_that_the_memory_cannot_hold),
		UNIT_TEST(an_announcement_without_memory_is_forgotten),
		UNIT_TEST(arrivals_under_a_limit_may_replace_the_present_items),
		UNIT_TEST(a_store_takes_back_what_it_held_with_one_table),
		UNIT_TEST(a_store_is_full_only_when_its_memory_is),
		UNIT_TEST(a_store_is_not_full_of_sparse_tables),
		UNIT_TEST(a_full_cache_gives_its_index_memory_in_small_steps),
		UNIT_TEST(a_backup_gets_a_table_beyond_the_limit),
		UNIT_TEST(every_number_of_workers_has_fast_tables),
		UNIT_TEST(workers_share_the_memory_for_a_change),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("index_change", tests);
}
