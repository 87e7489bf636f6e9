/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's items as records of a snapshot, whatever happens to them meanwhile. */
#include "storage/snapshot/snapshot_scan.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/storage/large_fixture.h"

#define ROOM (3 * SNAPSHOT_SMALL_SIZE_MAX)
#define NUMBERS 4096u
#define LARGE_SIZE 50000u

struct seen {
	uint32_t count[NUMBERS];
	uint64_t version[NUMBERS];
	uint32_t records;
	uint32_t large;
};

static struct reader reader;

static uint64_t number_of(const struct snapshot_record *record)
{
	uint64_t number;

	CU_ASSERT_EQUAL_FATAL(record->key_size, 16);
	memcpy(&number, record->key + 8, sizeof(number));
	return number;
}

static void take(struct seen *seen, const uint8_t *bytes, size_t size)
{
	struct snapshot_record record;
	size_t offset = 0;

	while (snapshot_record_next(bytes, size, &offset, &record)) {
		uint64_t number = number_of(&record);

		seen->count[number]++;
		seen->version[number] = record.version;
		seen->records++;
		seen->large += record.value_size == LARGE_SIZE;
	}
	CU_ASSERT_EQUAL(offset, size);
}

/* Calls 'between' after each step. */
static void scan(struct fixture *fixture, struct seen *seen, void (*between)(struct fixture *))
{
	struct snapshot_buffer buffer = { 0 };
	uint8_t *bytes = malloc(ROOM);
	struct snapshot_scan at;

	memset(seen, 0, sizeof(*seen));
	snapshot_scan_open(&at, fixture->shard, fixture_partition(fixture), &reader);
	while (!snapshot_scan_is_done(&at)) {
		uint32_t count = 0;

		take(seen, bytes, snapshot_scan_next(&at, fixture->now_ms, bytes, ROOM, &count));
		if (between)
			between(fixture);
		if (at.has_large) {
			int64_t size = snapshot_scan_large(&at, fixture->now_ms, 0, &buffer);

			CU_ASSERT_TRUE_FATAL(size >= 0);
			take(seen, buffer.bytes, (size_t)size);
		}
	}
	CU_ASSERT_EQUAL(at.items, seen->records);
	CU_ASSERT_EQUAL(at.missed, 0);
	free(buffer.bytes);
	free(bytes);
	rcu_thread_online();
}

static void open_fixture(struct fixture *fixture)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = 32u << 20,
							 .capacity = 8191,
							 .partition_count = 1,
							 .value_size_max = 1u << 20 });
}

static void put_expiring(struct fixture *fixture, uint64_t number, uint64_t expires_at_ms)
{
	struct shard_batch batch;
	struct fixture_key key;

	fixture_batch_one(fixture, &batch, &key, number);
	CU_ASSERT_EQUAL(fixture_batch_put(fixture, &batch, 0, number, 1, expires_at_ms), STATUS_OK);
}

static void each_item_is_written_once(void)
{
	struct fixture fixture;
	static struct seen seen;

	open_fixture(&fixture);
	for (uint64_t i = 0; i < 3000; i++)
		CU_ASSERT_EQUAL(fixture_put(&fixture, i, 1), STATUS_OK);
	for (uint64_t i = 0; i < 3000; i += 3)
		CU_ASSERT_EQUAL(fixture_remove(&fixture, i), STATUS_OK);
	put_expiring(&fixture, 3001, fixture.now_ms + 1);
	put_expiring(&fixture, 3002, fixture.now_ms);
	scan(&fixture, &seen, NULL);
	CU_ASSERT_EQUAL(seen.records, 2001);
	for (uint64_t i = 0; i < 3000; i++)
		CU_ASSERT_EQUAL(seen.count[i], i % 3 != 0);
	CU_ASSERT_EQUAL(seen.count[3001], 1);
	fixture_close(&fixture);
}

/* Only what came after a flush is there, long before the sweep is over. */
static void flushed_items_are_gone(void)
{
	struct fixture fixture;
	static struct seen seen;

	open_fixture(&fixture);
	for (uint64_t i = 0; i < 100; i++)
		(void)fixture_put(&fixture, i, 1);
	shard_flush(fixture.shard, 0, 0);
	(void)fixture_put(&fixture, 7, 2);
	scan(&fixture, &seen, NULL);
	CU_ASSERT_EQUAL(seen.records, 1);
	CU_ASSERT_EQUAL(seen.count[7], 1);
	fixture_close(&fixture);
}

static void write_meanwhile(struct fixture *fixture)
{
	static uint64_t random = 9, write = 2;

	for (uint32_t i = 0; i < 20; i++) {
		uint64_t number = unit_random(&random) % 1000;

		if (number % 2 != 0 && fixture_get(fixture, number))
			(void)fixture_remove(fixture, number);
		else
			(void)fixture_put(fixture, number, write++);
	}
	fixture_turn(fixture);
}

/* Of one that comes and goes there may be none, or several: then the last is the newest. */
static void a_key_that_is_there_all_the_time_is_found(void)
{
	struct fixture fixture;
	static struct seen seen;

	open_fixture(&fixture);
	for (uint64_t i = 0; i < 1000; i++)
		(void)fixture_put(&fixture, i, 1);
	scan(&fixture, &seen, write_meanwhile);
	for (uint64_t i = 0; i < 1000; i += 2)
		CU_ASSERT_EQUAL(seen.count[i], 1);
	fixture_close(&fixture);
}

static void overwrite_large(struct fixture *fixture)
{
	static uint64_t random = 3, write = 2;

	CU_ASSERT_EQUAL(large_put(fixture, 5, write++, LARGE_SIZE, 0, &random), STATUS_OK);
	fixture_turn(fixture);
}

/* The parts that were there when its key was found are gone when they are read. */
static void a_large_value_is_whole_though_it_is_overwritten(void)
{
	struct fixture fixture;
	static struct seen seen;
	uint64_t random = 1;

	open_fixture(&fixture);
	for (uint64_t i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(large_put(&fixture, i, 1, LARGE_SIZE, 0, &random), STATUS_OK);
	(void)fixture_put(&fixture, 11, 1);
	scan(&fixture, &seen, overwrite_large);
	CU_ASSERT_EQUAL(seen.records, 11);
	CU_ASSERT_EQUAL(seen.large, 10);
	CU_ASSERT_TRUE(seen.version[5] > seen.version[9]);
	fixture_close(&fixture);
}

/* They would come back as good items. */
static void stale_and_vacant_items_are_left_out(void)
{
	static const uint8_t marks[] = { 0, XMETA_TAKEN, XMETA_STALE, XMETA_TAKEN | XMETA_VACANT };
	static struct seen seen;
	struct fixture fixture;

	open_fixture(&fixture);
	for (uint64_t number = 0; number < sizeof(marks); number++) {
		struct shard_batch batch;
		struct fixture_key key;
		struct item *item;

		fixture_batch_one(&fixture, &batch, &key, number);
		item = shard_item_create(fixture.shard, &batch.keys[0], ITEM_XMETA_SIZE,
					 (struct item_attributes){ 0 });
		CU_ASSERT_PTR_NOT_NULL_FATAL(item);
		item_xmeta_write(item, (struct item_xmeta){ 5, marks[number] });
		CU_ASSERT_EQUAL(shard_put(fixture.shard, &batch, 0, item), STATUS_OK);
	}
	scan(&fixture, &seen, NULL);
	CU_ASSERT(seen.records == 2 && seen.count[0] == 1 && seen.count[1] == 1);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_item_is_written_once),
		UNIT_TEST(flushed_items_are_gone),
		UNIT_TEST(stale_and_vacant_items_are_left_out),
		UNIT_TEST(a_key_that_is_there_all_the_time_is_found),
		UNIT_TEST(a_large_value_is_whole_though_it_is_overwritten),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("storage_snapshot_scan", tests);
}
