/* SPDX-License-Identifier: BSD-3-Clause */
/* Flushes: what a partition had is absent and not counted from that moment on, and its memory comes back. */
#include "storage/partition_export.h"
#include "storage/base/version.h"
#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

#define KEYS 1000u

static void open_with_keys(struct fixture *fixture, uint32_t partition_count)
{
	struct fixture_options options = { .memory_bytes = 4 << 20,
					   .capacity = 4095,
					   .partition_count = partition_count };

	fixture_open(fixture, &options);
	for (uint64_t number = 0; number < KEYS; number++)
		CU_ASSERT_EQUAL_FATAL(fixture_put(fixture, number, 1), STATUS_OK);
}

/* What a request finds: as request_execution.h looks. */
static bool is_present(struct fixture *fixture, uint64_t number)
{
	struct fixture_key key;
	const struct item *item = fixture_get(fixture, number);
	uint32_t partition = fixture_key(fixture, number, &key).partition;

	return item && !item_is_expired(item, fixture->now_ms) &&
	       !(shard_may_be_flushed(fixture->shard, fixture->now_ms) &&
		 shard_is_flushed(fixture->shard, partition, item, fixture->now_ms));
}

static uint32_t count_present(struct fixture *fixture)
{
	uint32_t count = 0;

	for (uint64_t number = 0; number < KEYS; number++)
		count += is_present(fixture, number);
	return count;
}

/* Until nothing is left to sweep. */
static void sweep(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 200; i++) {
		fixture->now_ms++;
		fixture_turn(fixture);
	}
	CU_ASSERT_FALSE(shard_may_be_flushed(fixture->shard, fixture->now_ms));
}

static void a_flushed_partition_is_empty_at_once(void)
{
	struct fixture fixture;
	struct shard_stats stats;
	uint64_t version;

	open_with_keys(&fixture, 1);
	CU_ASSERT_FALSE(shard_may_be_flushed(fixture.shard, fixture.now_ms));
	version = shard_flush(fixture.shard, 0, 0);
	CU_ASSERT_EQUAL(version, KEYS + 1);
	CU_ASSERT_EQUAL(count_present(&fixture), 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).items, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).item_bytes, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).digest, 0);
	CU_ASSERT_EQUAL(fixture_put(&fixture, 7, 2), STATUS_OK); /* over a flushed item */
	CU_ASSERT_EQUAL(fixture_put(&fixture, KEYS, 2), STATUS_OK);
	CU_ASSERT_EQUAL(count_present(&fixture), 1);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).items, 2);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).item_bytes,
			32u + fixture_value_size(7, 2) + fixture_value_size(KEYS, 2));
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).digest,
			version_digest(version + 1) + version_digest(version + 2));
	sweep(&fixture);
	shard_stats(fixture.shard, &stats);
	CU_ASSERT_EQUAL(stats.items, 2);
	CU_ASSERT_EQUAL(stats.pool.items, 2);
	CU_ASSERT_EQUAL(stats.expired + stats.evicted, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).tombstones, 0);
	CU_ASSERT_TRUE(fixture_value_is(fixture_get(&fixture, 7), 7, 2));
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 8));
	fixture_close(&fixture);
}

static void other_partitions_keep_what_they_have(void)
{
	struct fixture fixture;
	struct partition_stats stats;

	open_with_keys(&fixture, 4);
	partition_stats(shard_partition(fixture.shard, 2), &stats);
	shard_flush(fixture.shard, 2, 0);
	CU_ASSERT_TRUE(stats.items > 0 && stats.items < KEYS);
	CU_ASSERT_EQUAL(count_present(&fixture), KEYS - stats.items);
	CU_ASSERT_EQUAL(fixture_items(&fixture), KEYS - stats.items);
	sweep(&fixture);
	CU_ASSERT_EQUAL(count_present(&fixture), KEYS - stats.items);
	fixture_close(&fixture);
}

static void a_flush_to_come_takes_what_is_written_until_then(void)
{
	struct fixture fixture;

	open_with_keys(&fixture, 1);
	shard_flush(fixture.shard, 0, fixture.now_ms + 100);
	fixture.now_ms += 99;
	(void)fixture_put(&fixture, 1, 2);
	fixture_turn(&fixture);
	CU_ASSERT_EQUAL(count_present(&fixture), KEYS);
	fixture.now_ms++;
	CU_ASSERT_EQUAL(count_present(&fixture), 0); /* to who looks before the owner has noticed */
	CU_ASSERT_EQUAL(fixture_items(&fixture), KEYS);
	shard_flush_due(fixture.shard, fixture.now_ms);
	CU_ASSERT_EQUAL(fixture_items(&fixture), 0);
	(void)fixture_put(&fixture, 1, 3);
	CU_ASSERT_EQUAL(count_present(&fixture), 1);
	sweep(&fixture);
	CU_ASSERT_EQUAL(count_present(&fixture), 1);
	fixture_close(&fixture);
}

static void the_newest_flush_counts(void)
{
	struct fixture fixture;

	open_with_keys(&fixture, 1);
	shard_flush(fixture.shard, 0, fixture.now_ms + 100);
	shard_flush(fixture.shard, 0, 0);
	(void)fixture_put(&fixture, 1, 2);
	fixture.now_ms += 200;
	fixture_turn(&fixture);
	CU_ASSERT_TRUE(is_present(&fixture, 1)); /* the first was replaced */
	shard_flush(fixture.shard, 0, fixture.now_ms + 100);
	shard_flush(fixture.shard, 0, fixture.now_ms + 300);
	fixture.now_ms += 200;
	fixture_turn(&fixture);
	CU_ASSERT_TRUE(is_present(&fixture, 1));
	fixture.now_ms += 100;
	fixture_turn(&fixture);
	CU_ASSERT_FALSE(is_present(&fixture, 1));
	fixture_close(&fixture);
}

/* The memory of flushed items is on its way: a write is put off, not refused. */
static void frequent_flushes_do_not_keep_the_sweep_from_any_slot(void)
{
	struct fixture fixture;

	open_with_keys(&fixture, 2);
	shard_flush(fixture.shard, 1, 0);
	for (uint32_t i = 0; i < KEYS / 10; i++) {
		shard_flush(fixture.shard, 0, 0);
		shard_sweep_flushed(fixture.shard, 32);
	}
	CU_ASSERT_EQUAL(index_entries(fixture.shard->index), 0);
	sweep(&fixture);
	fixture_close(&fixture);
}

static void a_full_node_has_room_after_a_flush(void)
{
	struct fixture_options options = { .memory_bytes = 1 << 20,
					   .capacity = 65535,
					   .partition_count = 1 };
	struct fixture fixture;
	enum status status = STATUS_OK;
	uint64_t number = 0;

	fixture_open(&fixture, &options);
	while (status == STATUS_OK && number < 100000)
		status = fixture_put(&fixture, number++, 1);
	CU_ASSERT_EQUAL(status, STATUS_NO_SPACE);
	shard_flush(fixture.shard, 0, 0);
	status = fixture_put(&fixture, number, 1);
	for (uint32_t i = 0; i < 5000 && status == STATUS_RETRY; i++) {
		fixture_turn(&fixture);
		status = fixture_put(&fixture, number, 1);
	}
	CU_ASSERT_EQUAL(status, STATUS_OK);
	CU_ASSERT_EQUAL(fixture_items(&fixture), 1);
	fixture_close(&fixture);
}

/* Counts stay true whatever leaves first: writes, removals, the sweep, eviction's or a later flush. */
static void counts_are_those_of_a_model(void)
{
	struct fixture fixture;
	uint8_t is_there[KEYS];
	uint64_t random = 5;

	open_with_keys(&fixture, 2);
	memset(is_there, 1, sizeof(is_there));
	for (uint32_t step = 0; step < 30000; step++) {
		uint64_t number = unit_random(&random) % KEYS;
		uint32_t kind = (uint32_t)(unit_random(&random) % 1000);
		struct fixture_key key;
		uint32_t items = 0;

		if (kind == 0) {
			uint32_t partition = fixture_key(&fixture, number, &key).partition;

			shard_flush(fixture.shard, partition, 0);
			for (uint64_t i = 0; i < KEYS; i++)
				is_there[i] &=
					fixture_key(&fixture, i, &key).partition != partition;
		} else if (kind < 300 && is_present(&fixture, number)) {
			(void)fixture_remove(&fixture, number);
			is_there[number] = 0;
		} else if (kind < 900) {
			is_there[number] |= fixture_put(&fixture, number, 1) == STATUS_OK;
		} else {
			fixture_turn(&fixture);
		}
		if (step % 100 != 0)
			continue;
		for (uint64_t i = 0; i < KEYS; i++) {
			items += is_there[i];
			CU_ASSERT_EQUAL_FATAL(is_present(&fixture, i), is_there[i]);
		}
		CU_ASSERT_EQUAL_FATAL(fixture_items(&fixture), items);
	}
	fixture_close(&fixture);
}

/* The next owner carries it out; what is handed over must not change behind the copy. */
static void a_frozen_partition_is_flushed_when_it_is_thawed(void)
{
	struct fixture fixture;

	open_with_keys(&fixture, 1);
	shard_flush(fixture.shard, 0, fixture.now_ms + 10);
	partition_freeze(fixture_partition(&fixture));
	fixture.now_ms += 10;
	fixture_turn(&fixture);
	CU_ASSERT_EQUAL(fixture_items(&fixture), KEYS);
	CU_ASSERT_EQUAL(count_present(&fixture), 0);
	partition_thaw(fixture_partition(&fixture));
	fixture_turn(&fixture);
	CU_ASSERT_EQUAL(fixture_items(&fixture), 0);
	sweep(&fixture);
	fixture_close(&fixture);
}

static void a_dropped_partition_forgets_its_flushes(void)
{
	struct fixture fixture;

	open_with_keys(&fixture, 1);
	shard_flush(fixture.shard, 0, 0);
	(void)fixture_put(&fixture, 1, 2);
	shard_flush(fixture.shard, 0, fixture.now_ms + 10);
	while (!shard_drop_slice(fixture.shard, fixture_partition(&fixture), 100))
		;
	CU_ASSERT_EQUAL(partition_flush_at_ms(fixture_partition(&fixture)), 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).tombstones, 0);
	fixture.now_ms += 10;
	sweep(&fixture);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_flushed_partition_is_empty_at_once),
		UNIT_TEST(other_partitions_keep_what_they_have),
		UNIT_TEST(a_flush_to_come_takes_what_is_written_until_then),
		UNIT_TEST(the_newest_flush_counts),
		UNIT_TEST(frequent_flushes_do_not_keep_the_sweep_from_any_slot),
		UNIT_TEST(a_full_node_has_room_after_a_flush),
		UNIT_TEST(counts_are_those_of_a_model),
		UNIT_TEST(a_frozen_partition_is_flushed_when_it_is_thawed),
		UNIT_TEST(a_dropped_partition_forgets_its_flushes),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("shard_flush", tests);
}
