/* SPDX-License-Identifier: BSD-3-Clause */
/* What a shard's room predicts is what happens when the shard is filled. */
#include "storage/index/room.h"

#include "storage/index/index_buckets.h"
#include "storage/shard_copy.h"
#include "tests/unit/storage/shard_fixture.h"

/* A key has 16 bytes, and a value 60 on average. */
#define ITEM_BYTES 76u

/* Fills the shard from 'first' on. Returns how many items it took. */
static uint64_t fill(struct fixture *fixture, uint64_t first, uint64_t count_max)
{
	uint64_t count = 0;

	for (uint32_t retries = 0; count < count_max && retries < 1000;) {
		enum status status = fixture_put(fixture, first + count, 0);

		if (status == STATUS_NO_SPACE)
			break;
		retries = status == STATUS_OK ? 0 : retries + 1;
		count += status == STATUS_OK;
		fixture->now_ms += retries > 0;
		if (count % 16 == 0 || retries > 0)
			fixture_turn(fixture);
	}
	return count;
}

static enum room_limit try(struct room room, uint64_t count)
{
	return room_take(&room, room_need_of(count, count * ITEM_BYTES), ROOM_FOR_REFILL);
}

/* The prediction lets all tables double at their mean fill, so it can miss half of one doubling of the
 * buckets. That is 5 % of these small items, and twice as much where a bucket has 128 bytes.
 */
#define ERROR_PERCENT (3 + 5 * sizeof(struct index_bucket) / 64)

/* The prediction is made after the first 1,000 items, and has to hold to within 8 %. It may promise
 * ERROR_PERCENT too much for items that nobody has announced.
 */
static void expect_limit_of(size_t memory_kb, size_t shared_kb, enum room_limit limit,
			    bool is_announced)
{
	struct fixture fixture;
	struct room room, full;
	uint64_t count, bytes;

	fixture_open(&fixture, &(struct fixture_options){ .memory_bytes = memory_kb << 10,
							  .shared_bytes = shared_kb << 10,
							  .capacity = 4095,
							  .partition_count = 4 });
	fill(&fixture, 0, 1000);
	shard_room(&fixture.shard, 1, NULL, &room);
	CU_ASSERT_EQUAL(room_first_limit(&room, ROOM_FOR_OWNER, &bytes), limit);
	if (is_announced)
		shard_expect(fixture.shard, room_need_of(1, shared_kb << 10));
	count = fill(&fixture, 1000, UINT64_MAX);
	shard_room(&fixture.shard, 1, NULL, &full);
	if (is_announced) {
		CU_ASSERT_EQUAL(try(room, count * 92 / 100), ROOM_NO_LIMIT);
		CU_ASSERT_NOT_EQUAL(try(room, count * 108 / 100), ROOM_NO_LIMIT);
	} else {
		CU_ASSERT(bytes > (full.used_bytes - room.used_bytes) * 92 / 100);
		CU_ASSERT(bytes <
			  (full.used_bytes - room.used_bytes) * (100 + ERROR_PERCENT) / 100);
	}
	CU_ASSERT_EQUAL(shard_find_limit(fixture.shard, ROOM_FOR_WRITES), limit);
	fixture_close(&fixture);
}

static void expect_limit(size_t memory_kb, size_t shared_kb, enum room_limit limit)
{
	expect_limit_of(memory_kb, shared_kb, limit, false);
	expect_limit_of(memory_kb, shared_kb, limit, true);
}

static void memory_is_the_limit_without_a_limit_of_the_process(void)
{
	expect_limit(16384, 0, ROOM_MEMORY);
}

static void the_index_takes_its_growth_from_the_items(void)
{
	for (size_t shared_kb = 16000; shared_kb <= 32000; shared_kb += 2000)
		expect_limit(32768, shared_kb, ROOM_PROCESS);
}

static void a_new_copy_leaves_two_reserves(void)
{
	const struct room empty = { .free_bytes = 16 << 20,
				    .spare_bytes = ROOM_ANY,
				    .capacity = 65535,
				    .entries_max = 1 << 28 };
	struct room room = empty;

	CU_ASSERT_EQUAL(room_take(&room, (struct room_need){ 15 << 20, 10 }, ROOM_FOR_COPY),
			ROOM_MEMORY);
	CU_ASSERT_TRUE(room_equals(&room, &empty));
	CU_ASSERT_EQUAL(room_take(&room, (struct room_need){ 14 << 20, 10 }, ROOM_FOR_COPY),
			ROOM_NO_LIMIT);
	CU_ASSERT_EQUAL(room_take(&room, (struct room_need){ 2 << 20, 10 }, ROOM_FOR_OWNER),
			ROOM_NO_LIMIT);
	CU_ASSERT_EQUAL(room_take(&room, (struct room_need){ 0, 1 << 28 }, ROOM_FOR_OWNER),
			ROOM_WORKER);
}

static uint64_t fill_as_backup(struct fixture *fixture, uint64_t count)
{
	while (shard_find_limit(fixture->shard, ROOM_FOR_WRITES) == ROOM_NO_LIMIT) {
		CU_ASSERT_EQUAL_FATAL(fill(fixture, count, 16), 16);
		count += 16;
	}
	return count;
}

static void an_open_reserve_takes_writes_up_to_its_last_quarter(void)
{
	struct fixture fixture;
	uint64_t count;

	fixture_open(&fixture,
		     &(struct fixture_options){ .memory_bytes = 16 << 20, .partition_count = 4 });
	count = fill_as_backup(&fixture, 0);
	shard_open_reserve(fixture.shard, true);
	CU_ASSERT_EQUAL(shard_find_limit(fixture.shard, ROOM_FOR_WRITES), ROOM_NO_LIMIT);
	CU_ASSERT_EQUAL(shard_find_limit(fixture.shard, ROOM_FOR_COPY), ROOM_MEMORY);
	shard_open_reserve(fixture.shard, false);
	CU_ASSERT_EQUAL(shard_find_limit(fixture.shard, ROOM_FOR_WRITES), ROOM_MEMORY);
	shard_open_reserve(fixture.shard, true);
	fill_as_backup(&fixture, count);
	CU_ASSERT_EQUAL(item_memory_slabs_left(fixture.memory), 3);
	fixture_close(&fixture);
}

static void everything_fits_a_cache_and_a_node_that_says_nothing(void)
{
	const struct room_need need = { UINT32_MAX, UINT32_MAX };
	struct room unknown = { 0 }, cache = { .capacity = 1023, .evicts = true };

	CU_ASSERT_EQUAL(room_take(&unknown, need, ROOM_FOR_COPY), ROOM_NO_LIMIT);
	CU_ASSERT_EQUAL(room_take(&cache, need, ROOM_FOR_COPY), ROOM_NO_LIMIT);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(memory_is_the_limit_without_a_limit_of_the_process),
		UNIT_TEST(the_index_takes_its_growth_from_the_items),
		UNIT_TEST(a_new_copy_leaves_two_reserves),
		UNIT_TEST(an_open_reserve_takes_writes_up_to_its_last_quarter),
		UNIT_TEST(everything_fits_a_cache_and_a_node_that_says_nothing),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("room", tests);
}
