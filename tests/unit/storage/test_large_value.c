/* SPDX-License-Identifier: BSD-3-Clause */
/* Large values against a model: written in pieces, overwritten, touched, expired, evicted, compacted. */
#include "storage/memory/item_class.h"
#include "tests/unit/storage/large_fixture.h"

#define KEYS 40u

/* --- Layout --- */

static uint32_t block_of(uint32_t key_size, uint32_t value_size)
{
	return item_pool_block_size(
		item_size_for(key_size, value_size, (struct item_attributes){ 0 }));
}

/* Bytes of blocks for a value of 'size' under a key of 16 bytes; 0 when its parts do not tile it. */
static uint64_t stored_size(uint32_t size)
{
	const struct large_manifest manifest = large_manifest_plan(1, size);
	uint64_t stored = block_of(16, LARGE_MANIFEST_SIZE);
	uint32_t offset = 0;

	if (!large_manifest_is_valid(&manifest))
		return 0;
	for (uint32_t i = 0; i < large_part_count(&manifest); i++) {
		struct large_range range = large_part_range(&manifest, i);

		if (range.offset != offset || range.size == 0 ||
		    large_part_at(&manifest, offset) != i ||
		    large_part_at(&manifest, offset + range.size - 1) != i)
			return 0;
		offset += range.size;
		stored += block_of(LARGE_PART_KEY_SIZE, range.size);
	}
	return offset == size ? stored : 0;
}

static void parts_tile_a_value_and_waste_little(void)
{
	uint64_t random = 1, untiled = 0, wasteful = 0;

	for (uint32_t size = 1; size < 70000; size++) {
		uint64_t stored = stored_size(size);

		untiled += stored == 0;
		wasteful += size >= 20000 && (stored - size - 16) * 100 > (size + 16) * 3ul;
	}
	for (uint32_t i = 0; i < 2000; i++) {
		uint32_t size = 1 + (uint32_t)(unit_random(&random) % LARGE_VALUE_SIZE_MAX);

		untiled += stored_size(size) == 0;
	}
	CU_ASSERT(stored_size(LARGE_VALUE_SIZE_MAX) > 0);
	CU_ASSERT_EQUAL(untiled, 0);
	CU_ASSERT_EQUAL(wasteful, 0);
}

static void manifests_of_others_are_judged(void)
{
	struct large_manifest manifest = large_manifest_plan(9, 100000);
	uint8_t bytes[LARGE_MANIFEST_SIZE];
	struct large_manifest again;

	large_manifest_write(bytes, &manifest);
	again = large_manifest_read(bytes);
	CU_ASSERT_EQUAL(memcmp(&manifest, &again, sizeof(manifest)), 0);
	CU_ASSERT_TRUE(large_manifest_is_valid(&manifest));
	again.part_size = 0;
	CU_ASSERT_FALSE(large_manifest_is_valid(&again));
	again = manifest;
	again.tail_size = 0;
	CU_ASSERT_FALSE(large_manifest_is_valid(&again));
	again = manifest;
	again.size = LARGE_VALUE_SIZE_MAX + 1;
	CU_ASSERT_FALSE(large_manifest_is_valid(&again));
	again = (struct large_manifest){ .id = 9, .size = 1 << 20, .part_size = 1 };
	CU_ASSERT_FALSE(large_manifest_is_valid(&again));
}

/* --- A model --- */

/* 'size' 0: the key is absent. */
struct entry {
	uint64_t write;
	uint32_t size;
	bool is_large;
	uint64_t expires_at_ms;
};

static bool entry_is_right(struct fixture *fixture, const struct entry *entry, uint64_t number,
			   uint64_t *random)
{
	const struct item *item = fixture_get(fixture, number);
	struct large_range range;

	if (item && item_is_expired(item, fixture->now_ms))
		item = NULL;
	if (!item || entry->size == 0)
		return !item && entry->size == 0;
	if (!entry->is_large)
		return !item_is_manifest(item) && fixture_value_is(item, number, entry->write);
	range.offset = (uint32_t)(unit_random(random) % entry->size);
	range.size = 1 + (uint32_t)(unit_random(random) % 60000);
	if (unit_random(random) % 4 == 0)
		range = (struct large_range){ 0, entry->size };
	return item_is_manifest(item) &&
	       large_range_is(fixture, item, number, entry->write, entry->size, range);
}

/* TOUCH: another manifest with the same parts. */
static enum status touch(struct fixture *fixture, uint64_t number, uint64_t expires_at_ms)
{
	const struct large_manifest manifest = large_manifest_of(fixture_get(fixture, number));

	return large_publish(fixture, number, &manifest, expires_at_ms);
}

static uint64_t some_expiry(const struct fixture *fixture, uint64_t *random)
{
	return unit_random(random) % 3 ? 0 : fixture->now_ms + 1 + unit_random(random) % 20000;
}

static void change(struct fixture *fixture, struct entry *entry, uint64_t number, uint64_t write,
		   uint64_t *random)
{
	uint64_t expires_at_ms = some_expiry(fixture, random);
	enum status status = STATUS_OK;

	switch (unit_random(random) % 8) {
	case 0:
		status = fixture_remove(fixture, number);
		CU_ASSERT(status == STATUS_OK || entry->size == 0);
		*entry = (struct entry){ 0 };
		return;
	case 1:
		status = fixture_put(fixture, number, write);
		*entry = (struct entry){ .write = write, .size = 1 };
		break;
	case 2:
		if (entry->is_large) {
			status = touch(fixture, number, expires_at_ms);
			entry->expires_at_ms = expires_at_ms;
		}
		break;
	default:
		*entry = (struct entry){ write, 1 + (uint32_t)(unit_random(random) % 200000), true,
					 expires_at_ms };
		status = large_put(fixture, number, write, entry->size, expires_at_ms, random);
		break;
	}
	CU_ASSERT_EQUAL(status, STATUS_OK);
}

static void expire_entries(const struct fixture *fixture, struct entry *entries)
{
	for (uint32_t i = 0; i < KEYS; i++) {
		if (entries[i].expires_at_ms && entries[i].expires_at_ms <= fixture->now_ms)
			entries[i] = (struct entry){ 0 };
	}
}

static uint64_t parts_of(const struct entry *entries)
{
	uint64_t parts = 0;

	for (uint32_t i = 0; i < KEYS; i++) {
		struct large_manifest manifest = large_manifest_plan(1, entries[i].size);

		parts += entries[i].is_large ? large_part_count(&manifest) : 0;
	}
	return parts;
}

/* Until the sweep of expired items has passed all slots, and what was retired is free. */
static void settle(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 200; i++) {
		fixture->now_ms += 100;
		fixture_turn(fixture);
	}
}

static void random_operations_match_a_model(void)
{
	struct fixture_options options = { .memory_bytes = 24 << 20,
					   .capacity = 1,
					   .partition_count = 3,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };
	struct entry entries[KEYS] = { { 0 } };
	struct fixture fixture;
	struct shard_stats stats;
	uint64_t random = 4, wrong = 0;

	fixture_open(&fixture, &options);
	for (uint64_t step = 1; step <= 1500; step++) {
		uint64_t number = unit_random(&random) % KEYS;

		change(&fixture, &entries[number], number, step, &random);
		fixture.now_ms += unit_random(&random) % 50;
		expire_entries(&fixture, entries);
		for (uint32_t i = 0; i < 8; i++)
			fixture_turn(&fixture);
		number = unit_random(&random) % KEYS;
		wrong += !entry_is_right(&fixture, &entries[number], number, &random);
	}
	CU_ASSERT_EQUAL(wrong, 0);
	shard_stats(fixture.shard, &stats);
	CU_ASSERT(stats.relocated > 0);
	CU_ASSERT(stats.expired > 0);
	settle(&fixture);
	expire_entries(&fixture, entries);
	for (uint64_t i = 0; i < KEYS; i++)
		wrong += !entry_is_right(&fixture, &entries[i], i, &random);
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT_EQUAL(large_part_total(&fixture), parts_of(entries));
	for (uint64_t i = 0; i < KEYS; i++)
		(void)fixture_remove(&fixture, i);
	settle(&fixture);
	shard_stats(fixture.shard, &stats);
	CU_ASSERT_EQUAL(large_part_total(&fixture), 0);
	CU_ASSERT_EQUAL(stats.pool.items, 0);
	fixture_close(&fixture);
}

/* --- Eviction --- */

static void eviction_takes_a_value_whole(void)
{
	struct fixture_options options = { .memory_bytes = 8 << 20,
					   .partition_count = 2,
					   .eviction = EVICTION_ON,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };
	struct fixture fixture;
	struct shard_stats stats;
	uint64_t random = 3, parts = 0, found = 0;

	fixture_open(&fixture, &options);
	for (uint64_t i = 0; i < 400; i++) {
		enum status status =
			large_put(&fixture, i, 1, 20000 + (uint32_t)i * 100, 0, &random);

		CU_ASSERT_EQUAL(status, STATUS_OK);
		fixture_turn(&fixture);
	}
	for (uint64_t i = 0; i < 400; i++) {
		const struct item *item = fixture_get(&fixture, i);
		struct large_manifest manifest;

		if (!item)
			continue;
		found++;
		manifest = large_manifest_of(item);
		parts += large_part_count(&manifest);
		CU_ASSERT_TRUE(large_range_is(&fixture, item, i, 1, 20000 + (uint32_t)i * 100,
					      (struct large_range){ 0, UINT32_MAX / 2 }));
	}
	shard_stats(fixture.shard, &stats);
	CU_ASSERT_EQUAL(stats.evicted, 400 - found);
	CU_ASSERT_EQUAL(stats.items, found);
	CU_ASSERT(found > 80 && found < 300);
	CU_ASSERT_EQUAL(large_part_total(&fixture), parts);
	fixture_close(&fixture);
}

/* A user's key that is a part's bytes names no part. */
static void no_key_names_a_part(void)
{
	struct fixture_options options = { .memory_bytes = 4 << 20,
					   .partition_count = 1,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };
	struct fixture fixture;
	struct shard_batch batch = { .count = 1 };
	struct large_part_key bytes;
	struct large_manifest manifest;
	uint64_t random = 3;

	fixture_open(&fixture, &options);
	CU_ASSERT_EQUAL(large_put(&fixture, 1, 1, 50000, 0, &random), STATUS_OK);
	manifest = large_manifest_of(fixture_get(&fixture, 1));
	batch.keys[0] =
		large_part_key(fixture.shard, fixture_partition(&fixture), manifest.id, 0, &bytes);
	shard_lookup(fixture.shard, &batch);
	CU_ASSERT_PTR_NOT_NULL(batch.items[0]);
	batch.keys[0].digest = key_digest(&fixture.secret, bytes.bytes, sizeof(bytes.bytes));
	shard_lookup(fixture.shard, &batch);
	CU_ASSERT_PTR_NULL(batch.items[0]);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(parts_tile_a_value_and_waste_little),
		UNIT_TEST(manifests_of_others_are_judged),
		UNIT_TEST(random_operations_match_a_model),
		UNIT_TEST(eviction_takes_a_value_whole),
		UNIT_TEST(no_key_names_a_part),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("large_value", tests);
}
