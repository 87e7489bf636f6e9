/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition with large values moves: whole, in the middle of an upload, and cut off when its source dies. */
#include "storage/partition_export.h"
#include "tests/unit/storage/large_fixture.h"
#include "tests/unit/unit_shipped.h"

#define VALUES 30u
#define RECORDS_MAX 4000u

/* What a source ships, in the order in which the target applies it. */
struct shipped {
	uint32_t count;
	struct record records[RECORDS_MAX];
};

static void open_fixture(struct fixture *fixture, const char *name)
{
	struct fixture_options options = { .name = name,
					   .memory_bytes = 24 << 20,
					   .partition_count = 1,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };

	fixture_open(fixture, &options);
	fixture_turn(fixture); /* tells the shard the time */
}

static uint8_t *copy(const uint8_t *bytes, size_t size)
{
	uint8_t *copied = malloc(size ? size : 1);

	if (size)
		memcpy(copied, bytes, size);
	return copied;
}

static void ship(struct shipped *shipped, const struct record *record)
{
	struct record *kept = &shipped->records[shipped->count++];

	CU_ASSERT_FATAL(shipped->count <= RECORDS_MAX);
	*kept = *record;
	kept->key = copy(record->key, record->key_size);
	kept->value = copy(record->value, record->value_size);
}

static void forget(struct shipped *shipped)
{
	for (uint32_t i = 0; i < shipped->count; i++) {
		free((void *)(uintptr_t)shipped->records[i].key);
		free((void *)(uintptr_t)shipped->records[i].value);
	}
	free(shipped);
}

static void drain(struct unit_shipped *export, struct shipped *shipped)
{
	struct record record;

	while (unit_shipped_take(export, &record))
		ship(shipped, &record);
}

static uint32_t size_of(uint64_t number, uint64_t write)
{
	uint64_t random = number * 100 + write;

	return 9000 + (uint32_t)(unit_random(&random) % 60000);
}

static void write_large(struct fixture *fixture, uint64_t number, uint64_t write)
{
	uint64_t random = number + write;

	CU_ASSERT_EQUAL(large_put(fixture, number, write, size_of(number, write), 0, &random),
			STATUS_OK);
}

/* The scan of a live partition: between its slices values are overwritten and removed, and at the end an upload is under way.
 * Writes 1 of all keys, then 2 of some; key 1 is removed.
 */
static struct shipped *move_while_writing(struct fixture *source)
{
	struct shipped *shipped = calloc(1, sizeof(*shipped));
	struct partition *partition = fixture_partition(source);
	const struct item *items[16];
	struct unit_shipped *export;
	uint64_t write = 0;

	for (uint64_t i = 0; i < VALUES; i++)
		write_large(source, i, 1);
	export = unit_shipped_create();
	partition_begin_export(partition, &export->export, 0);
	while (!partition_export_is_done(partition)) {
		uint32_t count = partition_export_take(partition, 16, items);

		for (uint32_t i = 0; i < count; i++) {
			struct record record = record_of_item(items[i]);

			ship(shipped, &record);
		}
		if (write < VALUES / 3)
			write_large(source, write++ * 3, 2);
		drain(export, shipped);
	}
	CU_ASSERT_EQUAL(fixture_remove(source, 1), STATUS_OK);
	for (uint32_t offset = 0; offset < 40000; offset += 1000)
		(void)large_put_piece(source, 2, 7, 50000, 1000, offset);
	drain(export, shipped);
	partition_end_export(partition);
	unit_shipped_destroy(export);
	return shipped;
}

static void apply(struct fixture *target, const struct shipped *shipped, uint32_t count)
{
	struct partition *partition = fixture_partition(target);

	partition_begin_import(partition);
	for (uint32_t i = 0; i < count; i++) {
		enum status status;

		CU_ASSERT_EQUAL(
			shard_apply(target->shard, partition, &shipped->records[i], 1, &status), 1);
	}
}

static void take_over(struct fixture *target)
{
	partition_finalize_import(fixture_partition(target), 5, 0);
	shard_check_import(target->shard, fixture_partition(target));
	for (uint32_t i = 0; i < 400; i++) {
		target->now_ms += 50;
		fixture_turn(target);
	}
}

/* Values that are there, each whole; parts that belong to none are reported. */
static uint32_t count_values(struct fixture *target, uint32_t *wrong)
{
	uint64_t parts = 0;
	uint32_t values = 0;

	for (uint64_t i = 0; i < VALUES; i++) {
		const struct item *item = fixture_get(target, i);
		struct large_manifest manifest;
		bool is_right = false;

		if (!item || (item->flags & ITEM_TOMBSTONE))
			continue;
		manifest = large_manifest_of(item);
		parts += large_part_count(&manifest);
		values++;
		for (uint64_t write = 1; write <= 2; write++)
			is_right |= large_range_is(target, item, i, write, size_of(i, write),
						   (struct large_range){ 0, 1 << 20 });
		*wrong += !is_right;
	}
	*wrong += parts != large_part_total(target);
	return values;
}

static void a_copy_is_whole_and_loses_what_no_value_has(void)
{
	struct fixture source, target;
	struct partition_stats at_source, at_target;
	struct shipped *shipped;
	uint32_t wrong = 0;

	open_fixture(&source, "source");
	open_fixture(&target, "target");
	shipped = move_while_writing(&source);
	apply(&target, shipped, shipped->count);
	at_source = fixture_partition_stats(&source);
	at_target = fixture_partition_stats(&target);
	CU_ASSERT_EQUAL(at_source.items, at_target.items);
	CU_ASSERT_EQUAL(at_source.item_bytes, at_target.item_bytes);
	CU_ASSERT_EQUAL(at_source.digest, at_target.digest);
	CU_ASSERT_EQUAL(at_source.parts, at_target.parts);
	take_over(&target);
	CU_ASSERT_EQUAL(count_values(&target, &wrong), VALUES - 1);
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT(large_part_total(&target) < at_target.parts); /* of the upload */
	CU_ASSERT_EQUAL(fixture_partition_stats(&target).tombstones, 0);
	forget(shipped);
	fixture_close(&target);
	fixture_close(&source);
}

/* A source dies at any time, and an operator takes what has come. */
static void a_copy_cut_off_anywhere_has_whole_values_alone(void)
{
	struct fixture source;
	struct shipped *shipped;
	uint32_t wrong = 0, seen = 0;

	open_fixture(&source, "source");
	shipped = move_while_writing(&source);
	for (uint32_t count = 0; count < shipped->count; count += 17) {
		struct fixture target;

		open_fixture(&target, "target");
		apply(&target, shipped, count);
		take_over(&target);
		seen += count_values(&target, &wrong);
		fixture_close(&target);
	}
	CU_ASSERT(seen > 100);
	CU_ASSERT_EQUAL(wrong, 0);
	forget(shipped);
	fixture_close(&source);
}

/* Dropped slice by slice, parts and all; then it is like new. */
static void a_partition_given_away_leaves_nothing(void)
{
	struct fixture fixture;
	struct shard_stats stats;

	open_fixture(&fixture, "source");
	for (uint64_t i = 0; i < VALUES; i++)
		write_large(&fixture, i, 1);
	(void)large_put_piece(&fixture, 2, 7, 50000, 1000, 0);
	partition_freeze(fixture_partition(&fixture));
	while (!shard_drop_slice(fixture.shard, fixture_partition(&fixture), 8))
		fixture_turn(&fixture);
	for (uint32_t i = 0; i < 100; i++) {
		fixture.now_ms += 100;
		fixture_turn(&fixture);
	}
	shard_stats(fixture.shard, &stats);
	CU_ASSERT_EQUAL(stats.pool.items, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).parts, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).manifests, 0);
	CU_ASSERT_EQUAL(fixture_partition_stats(&fixture).digest, 0);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_copy_is_whole_and_loses_what_no_value_has),
		UNIT_TEST(a_copy_cut_off_anywhere_has_whole_values_alone),
		UNIT_TEST(a_partition_given_away_leaves_nothing),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("large_check", tests);
}
