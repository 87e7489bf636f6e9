/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that are replaced while they are read: readers finish, and the memory comes back. */
#include "storage/large_read.h"

#include "storage/shard_state.h"
#include "tests/unit/storage/large_fixture.h"

#define MEMORY (16u << 20)
#define TOTAL 900000u /* two are within an eighth of the memory, three are not */
#define PIECE 1400u

static struct fixture fixture;
static uint64_t random_state = 1;

static void begin(void)
{
	const struct fixture_options options = { .memory_bytes = MEMORY,
						 .partition_count = 1,
						 .value_size_max = LARGE_FIXTURE_SIZE_MAX };

	fixture_open(&fixture, &options);
	fixture_turn(&fixture);
}

static void pass(uint64_t ms)
{
	fixture.now_ms += ms;
	for (uint32_t i = 0; i < 100; i++)
		fixture_turn(&fixture);
}

static void put(uint64_t number, uint64_t write)
{
	CU_ASSERT_EQUAL_FATAL(large_put(&fixture, number, write, TOTAL, 0, &random_state),
			      STATUS_OK);
	pass(2);
}

static struct item *item_of(uint64_t number)
{
	struct shard_batch batch;
	struct fixture_key key;

	fixture_batch_one(&fixture, &batch, &key, number);
	return batch.items[0];
}

/* Whether the piece at 'offset' of 'version' is given, as a worker would; it must be that of 'write'. */
static bool get(uint64_t number, uint64_t version, uint64_t write, uint32_t offset)
{
	const struct large_range range = { offset,
					   TOTAL - offset < PIECE ? TOTAL - offset : PIECE };
	struct fixture_key key;
	const struct key_ref ref = fixture_key(&fixture, number, &key);
	struct large_source source = large_read_present(item_of(number));
	uint8_t got[PIECE], wanted[PIECE];

	if (source.version != version &&
	    !large_read_replaced(fixture.shard, &ref, version, offset, &source))
		return false;
	CU_ASSERT(large_read_copy(fixture.shard, &ref, &source, range, got));
	large_fill(wanted, number, write, offset, range.size);
	CU_ASSERT_EQUAL(memcmp(got, wanted, range.size), 0);
	return true;
}

static bool get_rest(uint64_t number, uint64_t version, uint64_t write)
{
	for (uint32_t offset = PIECE; offset < TOTAL; offset += PIECE) {
		if (!get(number, version, write, offset))
			return false;
	}
	return true;
}

/* Stores write 1, begins to read it, and stores write 2. Returns the version that is being read. */
static uint64_t replace_under_reader(uint64_t number)
{
	uint64_t version;

	put(number, 1);
	version = item_of(number)->version;
	CU_ASSERT(get(number, version, 1, 0));
	put(number, 2);
	return version;
}

static uint64_t items_in_memory(void)
{
	struct shard_stats stats;

	pass(2); /* frees what was retired */
	pass(2);
	shard_stats(fixture.shard, &stats);
	return stats.pool.items;
}

static void a_reader_finishes_and_the_memory_comes_back(void)
{
	uint64_t version, parts;

	begin();
	version = replace_under_reader(1);
	parts = large_part_total(&fixture);
	for (uint64_t write = 3; write < 30; write++)
		put(1, write);
	CU_ASSERT(parts < TOTAL / LARGE_PART_SIZE + 3); /* scans see one value */
	CU_ASSERT_EQUAL(items_in_memory(), 2 * parts + 1);
	CU_ASSERT(get_rest(1, version, 1));
	pass(LARGE_READ_IDLE_MS);
	CU_ASSERT_FALSE(get(1, version, 1, PIECE));
	CU_ASSERT_EQUAL(items_in_memory(), parts + 1);
	fixture_close(&fixture);
}

static void no_read_begins_with_a_replaced_value_unless_it_was_offered(void)
{
	struct fixture_key key;
	struct key_ref ref;
	uint64_t version;

	begin();
	ref = fixture_key(&fixture, 1, &key);
	version = replace_under_reader(1);
	CU_ASSERT_FALSE(get(1, version, 1, 0));
	put(2, 1);
	CU_ASSERT_FALSE(get(2, version, 1, PIECE));
	version = item_of(1)->version;
	large_read_offer(fixture.shard, &ref, item_of(1));
	put(1, 3);
	CU_ASSERT(get(1, version, 2, 0));
	CU_ASSERT(get_rest(1, version, 2));
	fixture_close(&fixture);
}

static void a_new_expiry_does_not_disturb_a_reader(void)
{
	struct large_manifest manifest;
	uint64_t version;

	begin();
	put(1, 1);
	version = item_of(1)->version;
	manifest = large_manifest_of(item_of(1));
	CU_ASSERT(get(1, version, 1, 0));
	CU_ASSERT_EQUAL(large_publish(&fixture, 1, &manifest, FIXTURE_NOW_MS * 2), STATUS_OK);
	CU_ASSERT(get(1, version, 1, PIECE));
	put(1, 2);
	CU_ASSERT(get_rest(1, version, 1));
	fixture_close(&fixture);
}

static void only_finished_readers_make_room_for_others(void)
{
	uint64_t versions[4];

	begin();
	for (uint32_t i = 0; i < 3; i++)
		versions[i] = replace_under_reader(i);
	CU_ASSERT_EQUAL(large_reads_bytes(fixture.shard->reads), 2 * TOTAL);
	CU_ASSERT_FALSE(get_rest(2, versions[2], 1));
	CU_ASSERT(get_rest(1, versions[1], 1));
	versions[3] = replace_under_reader(3);
	CU_ASSERT(get_rest(3, versions[3], 1));
	CU_ASSERT(get_rest(0, versions[0], 1));
	CU_ASSERT_EQUAL(large_reads_bytes(fixture.shard->reads), 2 * TOTAL);
	fixture_close(&fixture);
}

static void a_reader_that_never_ends_is_given_up(void)
{
	uint64_t version, began_ms;

	begin();
	version = replace_under_reader(1);
	began_ms = fixture.now_ms;
	while (get(1, version, 1, PIECE) && fixture.now_ms < began_ms + 2 * LARGE_READ_KEPT_MS_MAX)
		pass(LARGE_READ_IDLE_MS / 2);
	CU_ASSERT_EQUAL(fixture.now_ms - began_ms, LARGE_READ_KEPT_MS_MAX);
	fixture_close(&fixture);
}

static void a_full_node_lets_writes_wait_but_not_long(void)
{
	enum status status = STATUS_OK;
	uint64_t version, number = 2;

	begin();
	version = replace_under_reader(1);
	while (status == STATUS_OK)
		status = large_put(&fixture, number++, 1, TOTAL / 2, 0, &random_state);
	CU_ASSERT_EQUAL(status, STATUS_RETRY);
	pass(LARGE_READ_SHORTAGE_MS);
	CU_ASSERT(get(1, version, 1, PIECE));
	CU_ASSERT_EQUAL(large_put(&fixture, number, 1, TOTAL / 2, 0, &random_state), STATUS_OK);
	CU_ASSERT_FALSE(get(1, version, 1, PIECE));
	fixture_close(&fixture);
}

/* As a snapshot reads: no grace period ends between finding and copying. */
static void parts_that_were_found_outlive_their_value(void)
{
	static struct item *parts[LARGE_PARTS_MAX];
	static uint8_t got[TOTAL], wanted[TOTAL];
	struct large_manifest manifest;

	begin();
	put(1, 1);
	manifest = large_manifest_of(item_of(1));
	CU_ASSERT(large_parts_find(fixture.shard, fixture_partition(&fixture), &manifest, parts));
	CU_ASSERT_EQUAL(large_put(&fixture, 1, 2, TOTAL, 0, &random_state), STATUS_OK);
	CU_ASSERT(large_parts_copy(&manifest, parts, (struct large_range){ 0, TOTAL }, got));
	large_fill(wanted, 1, 1, 0, TOTAL);
	CU_ASSERT_EQUAL(memcmp(got, wanted, TOTAL), 0);
	CU_ASSERT_FALSE(
		large_parts_find(fixture.shard, fixture_partition(&fixture), &manifest, parts));
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_reader_finishes_and_the_memory_comes_back),
		UNIT_TEST(no_read_begins_with_a_replaced_value_unless_it_was_offered),
		UNIT_TEST(a_new_expiry_does_not_disturb_a_reader),
		UNIT_TEST(only_finished_readers_make_room_for_others),
		UNIT_TEST(a_reader_that_never_ends_is_given_up),
		UNIT_TEST(a_full_node_lets_writes_wait_but_not_long),
		UNIT_TEST(parts_that_were_found_outlive_their_value),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("large_read", tests);
}
