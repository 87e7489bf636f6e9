/* SPDX-License-Identifier: BSD-3-Clause */
/* A copy returns from its shelf as it was, whatever the partition has held meanwhile. */
#include "storage/partition_databases.h"
#include "storage/shard_copy.h"
#include "storage/shard_shelf.h"
#include "tests/unit/storage/large_fixture.h"

#define KEYS 1000u
#define LARGE_SIZE 100000u

static void put_keys(struct fixture *fixture, uint64_t count, uint64_t write)
{
	for (uint64_t number = 0; number < count; number++)
		CU_ASSERT_EQUAL_FATAL(fixture_put(fixture, number, write), STATUS_OK);
}

static void open_with_keys(struct fixture *fixture)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = 4 << 20,
							 .capacity = 131071,
							 .partition_count = 1,
							 .value_size_max = LARGE_SIZE });
	put_keys(fixture, 2 * KEYS, 1);
}

static enum status finish(struct fixture *fixture,
			  enum status (*slice)(struct shard *, struct partition *, uint32_t))
{
	enum status status;

	while ((status = slice(fixture->shard, fixture_partition(fixture), 50)) == STATUS_RETRY)
		fixture_turn(fixture);
	return status;
}

static void drop_and_expect_no_blocks(struct fixture *fixture)
{
	struct shard_stats stats;

	while (!shard_drop_slice(fixture->shard, fixture_partition(fixture), KEYS))
		fixture_turn(fixture);
	for (uint32_t i = 0; i < 5000; i++, fixture->now_ms += 2)
		fixture_turn(fixture);
	shard_stats(fixture->shard, &stats);
	CU_ASSERT_EQUAL(stats.pool.items, 0);
	fixture_close(fixture);
}

static void a_copy_returns_with_its_items_and_flushes(void)
{
	struct partition_stats before, after;
	struct partition *partition;
	struct fixture fixture;
	struct record flush;
	uint64_t random = 1, flushed;

	open_with_keys(&fixture);
	partition = fixture_partition(&fixture);
	flushed = shard_flush(fixture.shard, 0, 0);
	put_keys(&fixture, KEYS, 2);
	CU_ASSERT_EQUAL(large_put(&fixture, KEYS, 2, LARGE_SIZE, 0, &random), STATUS_OK);
	shard_flush(fixture.shard, 0, 2 * FIXTURE_NOW_MS);
	flush = record_of_database_flush(partition_version_next(partition), 3);
	partition_flush_database(partition, &flush);
	partition_become_copy(partition);
	before = fixture_partition_stats(&fixture);

	CU_ASSERT_EQUAL(finish(&fixture, shard_shelve), STATUS_OK);
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 0));
	put_keys(&fixture, 3 * KEYS, 3);
	CU_ASSERT(shard_drop_slice(fixture.shard, partition, UINT32_MAX));
	CU_ASSERT_EQUAL(finish(&fixture, shard_unshelve), STATUS_OK);

	after = fixture_partition_stats(&fixture);
	CU_ASSERT(after.items == before.items && after.digest == before.digest);
	CU_ASSERT_EQUAL(after.version_last, before.version_last);
	CU_ASSERT_EQUAL(partition_flushed(partition), flushed);
	CU_ASSERT_EQUAL(partition_flush_at_ms(partition), 2 * FIXTURE_NOW_MS);
	CU_ASSERT(partition_has_hidden_items(partition));
	for (uint64_t number = 0; number < KEYS; number++)
		CU_ASSERT(fixture_value_is(fixture_get(&fixture, number), number, 2));
	CU_ASSERT(large_range_is(&fixture, fixture_get(&fixture, KEYS), KEYS, 2, LARGE_SIZE,
				 (struct large_range){ .size = LARGE_SIZE }));
	drop_and_expect_no_blocks(&fixture);
}

static void only_an_unchanged_copy_is_restored(void)
{
	enum { NOTHING, FORGET, WRITE, CHANGE_COUNT };

	for (uint32_t change = 0; change < CHANGE_COUNT; change++) {
		struct partition *partition;
		struct fixture fixture;
		struct record flush, record;
		enum status status;

		open_with_keys(&fixture);
		partition = fixture_partition(&fixture);
		record = record_of_item(fixture_get(&fixture, 0));
		shard_flush(fixture.shard, 0, 2 * FIXTURE_NOW_MS);
		flush = record_of_database_flush(partition_version_next(partition), 3);
		partition_flush_database(partition, &flush);
		partition_become_copy(partition);
		shard_reopen_copy(fixture.shard, partition);
		shard_forget(fixture.shard, partition, &record, change == FORGET);
		record.version = flush.version + 1;
		shard_apply(fixture.shard, partition, &record, change == WRITE, &status);
		shard_restore_copy(fixture.shard, partition);
		CU_ASSERT_EQUAL(partition_is_merging(partition), change != NOTHING);
		if (change == NOTHING) {
			CU_ASSERT_EQUAL(partition_version(partition), flush.version);
			CU_ASSERT_EQUAL(partition_flush_at_ms(partition), 2 * FIXTURE_NOW_MS);
			CU_ASSERT(partition_has_hidden_items(partition));
		}
		drop_and_expect_no_blocks(&fixture);
	}
}

static void a_cleared_shelf_frees_its_items(void)
{
	struct fixture fixture;

	open_with_keys(&fixture);
	CU_ASSERT_EQUAL(finish(&fixture, shard_shelve), STATUS_OK);
	shard_clear_shelf(fixture.shard, fixture_partition(&fixture));
	drop_and_expect_no_blocks(&fixture);
}

static void a_full_memory_has_no_shelf(void)
{
	struct fixture fixture;

	open_with_keys(&fixture);
	for (uint64_t number = 2 * KEYS; fixture_put(&fixture, number, 1) == STATUS_OK; number++)
		continue;
	CU_ASSERT_EQUAL(finish(&fixture, shard_shelve), STATUS_NO_SPACE);
	drop_and_expect_no_blocks(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_copy_returns_with_its_items_and_flushes),
		UNIT_TEST(only_an_unchanged_copy_is_restored),
		UNIT_TEST(a_cleared_shelf_frees_its_items),
		UNIT_TEST(a_full_memory_has_no_shelf),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("shard_shelf", tests);
}
