/* SPDX-License-Identifier: BSD-3-Clause */
/* A new copy gets batches of a scan and its owner's writes in any order: the newer version of a key wins. */
#include "storage/shard_copy.h"
#include "storage/base/version.h"
#include "tests/unit/storage/large_fixture.h"
#include "tests/unit/unit_scan.h"
#include "tests/unit/unit_shipped.h"

#define LARGE_SIZE 50000u

static void open_named(struct fixture *fixture, const char *name)
{
	const struct fixture_options options = { .name = name,
						 .memory_bytes = 8 << 20,
						 .capacity = 4095,
						 .partition_count = 1,
						 .value_size_max = LARGE_FIXTURE_SIZE_MAX };

	fixture_open(fixture, &options);
	fixture_turn(fixture);
}

static void open_merging(struct fixture *fixture)
{
	open_named(fixture, "copy");
	partition_begin_copy(fixture_partition(fixture), true);
}

/* Its value is its key. */
static struct record record_of(const struct fixture *fixture, struct fixture_key *key,
			       uint64_t number, uint64_t version)
{
	fixture_key(fixture, number, key);
	return (struct record){ .version = version,
				.key = key->bytes,
				.key_size = sizeof(key->bytes),
				.value = key->bytes,
				.value_size = sizeof(key->bytes) };
}

static enum status write_record(struct fixture *fixture, enum copied_kind kind,
				struct record record)
{
	const struct copied_write write = { .kind = kind, .record = record };
	enum status status;

	shard_copy_writes(fixture->shard, &write, 1, &status);
	return status;
}

static enum status by_stream(struct fixture *fixture, enum copied_kind kind, uint64_t number,
			     uint64_t version)
{
	struct fixture_key key;
	struct record record = record_of(fixture, &key, number, version);

	if (kind != COPIED_PUT)
		record.value_size = 0;
	return write_record(fixture, kind, record);
}

static void apply(struct fixture *fixture, struct record record)
{
	enum status status;

	CU_ASSERT_EQUAL(
		shard_apply(fixture->shard, fixture_partition(fixture), &record, 1, &status), 1);
}

static void by_batch(struct fixture *fixture, uint64_t number, uint64_t version)
{
	struct fixture_key key;

	apply(fixture, record_of(fixture, &key, number, version));
}

/* 0: the key has no item. */
static uint64_t version_of(struct fixture *fixture, uint64_t number)
{
	const struct item *item = fixture_get(fixture, number);

	return item && !(item_flags(item) & ITEM_TOMBSTONE) ? item->version : 0;
}

static void sweep(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 1000; i++)
		fixture_turn(fixture);
	CU_ASSERT_FALSE(shard_may_be_flushed(fixture->shard, fixture->now_ms));
}

static void the_newer_version_wins_in_both_orders(void)
{
	struct fixture fixture;

	open_merging(&fixture);
	by_batch(&fixture, 1, 10);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_PUT, 1, 11), STATUS_OK);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_PUT, 2, 21), STATUS_OK);
	by_batch(&fixture, 2, 20);
	by_batch(&fixture, 3, 31);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_PUT, 3, 30), STATUS_OK);
	by_batch(&fixture, 4, 41);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_REMOVE, 4, 40), STATUS_OK);
	for (uint64_t number = 1; number <= 4; number++)
		CU_ASSERT_EQUAL(version_of(&fixture, number), number * 10 + 1);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).items, 4);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).version_last, 41);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).digest,
			version_digest(11) + version_digest(21) + version_digest(31) +
				version_digest(41));
	fixture_close(&fixture);
}

static void a_tombstone_stops_a_late_batch_and_is_swept_after_the_check(void)
{
	struct fixture fixture;

	open_merging(&fixture);
	by_batch(&fixture, 2, 4);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_REMOVE, 1, 6), STATUS_OK);
	fixture.now_ms += 100000;
	sweep(&fixture);
	by_batch(&fixture, 1, 5);
	CU_ASSERT_EQUAL(version_of(&fixture, 1), 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).tombstones, 1);
	shard_end_merging(fixture.shard, fixture_partition(&fixture));
	sweep(&fixture);
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 1));
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).tombstones, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).items, 1);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).digest, version_digest(4));

	/* In order a removal leaves nothing. */
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_REMOVE, 2, 7), STATUS_OK);
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 2));
	fixture_close(&fixture);
}

static void tombstones_that_the_sweep_of_a_flush_has_passed_are_swept_too(void)
{
	struct fixture fixture;

	open_merging(&fixture);
	for (uint64_t number = 0; number < 2000; number++)
		by_batch(&fixture, number, number + 1);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_FLUSH, 0, 3000), STATUS_OK);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_REMOVE, 0, 3001), STATUS_OK);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_PUT, 1, 3002), STATUS_OK);
	by_batch(&fixture, 5000, 2999); /* scanned just before the flush */
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 5000));
	for (uint32_t i = 0; i < 100 && fixture_get(&fixture, 2); i++)
		fixture_turn(&fixture);
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 2));
	CU_ASSERT_PTR_NOT_NULL(fixture_get(&fixture, 1999));
	CU_ASSERT_PTR_NOT_NULL(fixture_get(&fixture, 0));
	shard_end_merging(fixture.shard, fixture_partition(&fixture));
	sweep(&fixture);
	CU_ASSERT_PTR_NULL(fixture_get(&fixture, 0));
	CU_ASSERT_EQUAL(version_of(&fixture, 1), 3002);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).tombstones, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).items, 1);
	fixture_close(&fixture);
}

/* The copy may lack what they refer to. */
static void writes_that_build_on_others_are_refused_until_the_check(void)
{
	struct fixture fixture;

	open_merging(&fixture);
	by_batch(&fixture, 1, 5);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_TOUCH, 1, 6), STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_PARTS, 1, 6), STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).version_last, 5);
	shard_end_merging(fixture.shard, fixture_partition(&fixture));
	CU_ASSERT_EQUAL(by_stream(&fixture, COPIED_TOUCH, 1, 6), STATUS_OK);
	CU_ASSERT_EQUAL(version_of(&fixture, 1), 6);
	fixture_close(&fixture);
}

static void take_all(struct fixture *copy, struct unit_shipped *records, bool is_stream)
{
	struct record record;

	while (unit_shipped_take(records, &record)) {
		enum copied_kind kind = record.is_tombstone ? COPIED_REMOVE : COPIED_PUT;

		if (!is_stream)
			apply(copy, record);
		else
			CU_ASSERT_EQUAL(write_record(copy, kind, record), STATUS_OK);
	}
	unit_shipped_destroy(records);
}

/* After the scan one of three values is replaced, and one removed. */
static void merge_large_values(bool is_stream_first)
{
	struct unit_shipped *stream = unit_shipped_create(), *batches = unit_shipped_create();
	struct fixture owner, copy;
	const struct item *item;
	uint64_t random = 1, parts;

	open_named(&owner, "owner");
	open_merging(&copy);
	for (uint64_t number = 0; number < 3; number++)
		CU_ASSERT_EQUAL(large_put(&owner, number, 1, LARGE_SIZE, 0, &random), STATUS_OK);
	partition_begin_export(fixture_partition(&owner), &stream->export, 0);
	while ((item = unit_scan_next(fixture_partition(&owner), UINT32_MAX))) {
		const struct record record = record_of_item(item);

		unit_shipped_put(&batches->export, &record);
	}
	CU_ASSERT_EQUAL(large_put(&owner, 1, 2, LARGE_SIZE, 0, &random), STATUS_OK);
	CU_ASSERT_EQUAL(fixture_remove(&owner, 2), STATUS_OK);
	sweep(&owner);
	partition_end_export(fixture_partition(&owner));
	take_all(&copy, is_stream_first ? stream : batches, is_stream_first);
	take_all(&copy, is_stream_first ? batches : stream, !is_stream_first);
	shard_end_merging(copy.shard, fixture_partition(&copy));
	sweep(&copy);
	parts = 0;
	for (uint64_t number = 0; number < 2; number++) {
		struct large_manifest manifest;

		item = fixture_get(&copy, number);
		CU_ASSERT_PTR_NOT_NULL_FATAL(item);
		manifest = large_manifest_of(item);
		parts += large_part_count(&manifest);
		CU_ASSERT_TRUE(large_range_is(&copy, item, number, number + 1, LARGE_SIZE,
					      (struct large_range){ 0, 4000 }));
	}
	CU_ASSERT_EQUAL(fixture_partition_stats(&copy).parts, parts);
	CU_ASSERT_EQUAL(fixture_partition_stats(&copy).manifests, 2);
	CU_ASSERT_EQUAL(fixture_partition_stats(&copy).tombstones, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&copy).digest,
			fixture_partition_stats(&owner).digest);
	fixture_close(&owner);
	fixture_close(&copy);
}

static void parts_of_large_values_merge_like_items(void)
{
	merge_large_values(true);
	merge_large_values(false);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_newer_version_wins_in_both_orders),
		UNIT_TEST(a_tombstone_stops_a_late_batch_and_is_swept_after_the_check),
		UNIT_TEST(tombstones_that_the_sweep_of_a_flush_has_passed_are_swept_too),
		UNIT_TEST(writes_that_build_on_others_are_refused_until_the_check),
		UNIT_TEST(parts_of_large_values_merge_like_items),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("shard_merge", tests);
}
