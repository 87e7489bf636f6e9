/* SPDX-License-Identifier: BSD-3-Clause */
/* Items and the index in one limit: slabs are set aside for tables, and come back. */
#include "storage/memory/resident_range.h"
#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

#define MIB ((size_t)1 << 20)
#define SLABS_PER_MIB ((uint32_t)(MIB / ITEM_SLAB_SIZE))

static struct item_memory *memory_of(size_t limit_bytes, size_t shared_bytes)
{
	const struct item_memory_options options = { .limit_bytes = limit_bytes,
						     .shared_bytes = shared_bytes };
	struct item_memory *memory;

	CU_ASSERT_EQUAL_FATAL(item_memory_create(&memory, &options), 0);
	return memory;
}

/* Takes all that are free, writes to them, and gives them back. Returns how many. */
static uint32_t use_all_slabs(struct item_memory *memory)
{
	struct item_slab *slabs[16 * SLABS_PER_MIB + 1];
	uint32_t count = 0;

	while ((slabs[count] = item_memory_take(memory))) {
		size_t number = (size_t)(slabs[count++] - item_memory_slabs(memory));

		memset(item_memory_blocks(memory) + number * ITEM_SLAB_SIZE, 1, ITEM_SLAB_SIZE);
	}
	while (item_memory_housekeeping(memory))
		;
	for (uint32_t i = 0; i < count; i++)
		item_memory_give(memory, slabs[i * 37 % count]);
	return count;
}

static size_t resident_of(const struct item_memory *memory)
{
	return mapping_resident_bytes(item_memory_blocks(memory), 16 * MIB);
}

static void what_the_slabs_leave_is_borrowed_first(void)
{
	struct item_memory *memory = memory_of(16 * MIB, 20 * MIB);

	CU_ASSERT(item_memory_borrow(memory, 4 * MIB));
	CU_ASSERT_EQUAL(item_memory_slab_count(memory), 16 * SLABS_PER_MIB);
	CU_ASSERT(item_memory_borrow(memory, 1));
	CU_ASSERT_EQUAL(item_memory_slab_count(memory), 16 * SLABS_PER_MIB - 1);
	CU_ASSERT_FALSE(item_memory_borrow(memory, 16 * MIB));
	CU_ASSERT_EQUAL(use_all_slabs(memory), 16 * SLABS_PER_MIB - 1);
	item_memory_repay(memory, 4 * MIB + 1);
	CU_ASSERT_EQUAL(use_all_slabs(memory), 16 * SLABS_PER_MIB);
	item_memory_destroy(memory);
}

static void slabs_that_are_set_aside_are_not_resident(void)
{
	struct item_memory *memory = memory_of(16 * MIB, 13 * MIB);

	CU_ASSERT_EQUAL(use_all_slabs(memory), 13 * SLABS_PER_MIB);
	CU_ASSERT_EQUAL(resident_of(memory), 13 * MIB);
	CU_ASSERT(item_memory_borrow(memory, 5 * MIB)); /* of those that were used */
	CU_ASSERT_EQUAL(resident_of(memory), 8 * MIB);
	CU_ASSERT_EQUAL(use_all_slabs(memory), 8 * SLABS_PER_MIB);
	CU_ASSERT_EQUAL(resident_of(memory), 8 * MIB);
	item_memory_repay(memory, 5 * MIB);
	CU_ASSERT_EQUAL(use_all_slabs(memory), 13 * SLABS_PER_MIB);
	CU_ASSERT_EQUAL(resident_of(memory), 13 * MIB);
	item_memory_destroy(memory);
}

static void a_debt_is_paid_slab_by_slab(void)
{
	struct item_memory *memory = memory_of(MIB, MIB);
	struct item_slab *slabs[SLABS_PER_MIB];

	for (uint32_t i = 0; i < SLABS_PER_MIB; i++)
		slabs[i] = item_memory_take(memory);
	item_memory_borrow_anyway(memory, 3 * ITEM_SLAB_SIZE);
	for (uint32_t i = 0; i < SLABS_PER_MIB; i++) {
		CU_ASSERT_EQUAL(item_memory_is_in_debt(memory), i < 3);
		CU_ASSERT_EQUAL(item_memory_slab_count(memory), SLABS_PER_MIB - (i < 3 ? i : 3));
		item_memory_give(memory, slabs[SLABS_PER_MIB - 1 - i]);
		item_memory_housekeeping(memory);
	}
	item_memory_destroy(memory);
}

static void a_range_is_made_resident_only_up_to_its_end(void)
{
	struct resident_range range;
	struct mapping mapping;

	if (unit_skip_without_advice())
		return;
	CU_ASSERT_EQUAL_FATAL(mapping_init(&mapping, 4 * MIB), 0);
	resident_range_init(&range, mapping.start, 4 * MIB, 0, MIB);
	resident_range_resize(&range, 3 * MIB);
	CU_ASSERT(resident_range_advance(&range, 4 * MIB));
	CU_ASSERT_FALSE(resident_range_advance(&range, 4 * MIB));
	CU_ASSERT_EQUAL(resident_range_bytes(&range), 3 * MIB);
	CU_ASSERT_EQUAL(mapping_resident_bytes(mapping.start, 4 * MIB), 3 * MIB);
	mapping_fini(&mapping);
}

static void the_lead_follows_the_pace(void)
{
	struct resident_range range;
	struct mapping mapping;

	CU_ASSERT_EQUAL_FATAL(mapping_init(&mapping, 32 * MIB), 0);
	resident_range_init(&range, mapping.start, 32 * MIB, 0, 2 * MIB);
	for (size_t used = 0; used <= 5 * MIB; used += ITEM_SLAB_SIZE)
		resident_range_advance(&range, used);
	CU_ASSERT_EQUAL(resident_range_bytes(&range), 6 * MIB);
	resident_range_advance(&range, 6 * MIB);
	CU_ASSERT_EQUAL(resident_range_bytes(&range), 10 * MIB);
	mapping_fini(&mapping);
}

/* Of 39 slabs the table borrows 5, its items take 8, and the next table would need 15. */
static void open_cramped(struct fixture *fixture, enum eviction eviction)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = 39 * ITEM_SLAB_SIZE,
							 .shared_bytes = 39 * ITEM_SLAB_SIZE,
							 .capacity = 16383,
							 .table_count = 1,
							 .partition_count = 4,
							 .eviction = eviction });
}

static void pass_turn(struct fixture *fixture)
{
	fixture->now_ms += 2;
	fixture_turn(fixture);
}

/* With an empty value: 32 bytes. */
static enum status put_small(struct fixture *fixture, uint64_t number)
{
	struct shard_batch batch;
	struct fixture_key key;
	enum status status;
	struct item *item;

	fixture_batch_one(fixture, &batch, &key, number);
	item = shard_item_create(fixture->shard, &batch.keys[0], 0, (struct item_attributes){ 0 });
	if (!item)
		return shard_refusal(fixture->shard);
	status = shard_put(fixture->shard, &batch, 0, item);
	if (status != STATUS_OK)
		shard_item_discard(fixture->shard, item);
	return status;
}

static uint64_t capacity_of(const struct fixture *fixture)
{
	struct shard_stats stats;

	shard_stats(fixture->shard, &stats);
	return stats.index_capacity;
}

#define OTHERS_BYTES (18u * ITEM_SLAB_SIZE)

static void a_store_whose_table_cannot_grow_refuses_until_it_can(void)
{
	struct fixture fixture;
	uint64_t count = 0;
	struct room room;

	open_cramped(&fixture, EVICTION_NONE);
	/* A tight index holds nothing in advance for its next table. */
	index_expect(fixture.shard->index, 1, true);
	CU_ASSERT_FATAL(item_memory_borrow(fixture.memory, OTHERS_BYTES));
	for (uint32_t turn = 0; turn < 17000; turn++) {
		count += put_small(&fixture, count) == STATUS_OK;
		pass_turn(&fixture);
	}
	CU_ASSERT_EQUAL(put_small(&fixture, count), STATUS_NO_SPACE);
	CU_ASSERT(count >= 16384 / 32 * 30 && count <= 16384 / 32 * 31);
	shard_room(&fixture.shard, 1, NULL, &room);
	CU_ASSERT_NOT_EQUAL(room_take(&room, (struct room_need){ 32, 1 }, ROOM_FOR_WRITES),
			    ROOM_NO_LIMIT);
	item_memory_repay(fixture.memory, OTHERS_BYTES);
	for (uint32_t turn = 0; turn < 2000; turn++)
		pass_turn(&fixture);
	CU_ASSERT_EQUAL(capacity_of(&fixture), 32767);
	CU_ASSERT_EQUAL(put_small(&fixture, count), STATUS_OK);
	fixture_close(&fixture);
}

static void a_cache_whose_table_cannot_grow_evicts(void)
{
	struct fixture fixture;
	uint64_t refused = 0, count = 0;
	enum status status;

	open_cramped(&fixture, EVICTION_ON);
	fixture_block_tables("unit", 1, true);
	for (; count < 50000; count++) {
		refused += put_small(&fixture, count) != STATUS_OK;
		pass_turn(&fixture);
	}
	CU_ASSERT_EQUAL(refused, 0);
	CU_ASSERT_EQUAL(capacity_of(&fixture), 16383);
	CU_ASSERT(fixture_items(&fixture) > 14000);
	do /* writes that outrun the eviction are repeated */
		status = put_small(&fixture, count++);
	while (status == STATUS_OK);
	CU_ASSERT_EQUAL(status, STATUS_RETRY);
	fixture_close(&fixture);
	fixture_block_tables("unit", 1, false);
}

/* Eviction keeps up, but no grace period ends, so the evicted entries do not become free. */
static void a_cache_waits_for_the_entries_that_it_has_evicted(void)
{
	struct fixture fixture;
	uint64_t count = 0;
	enum status status;

	open_cramped(&fixture, EVICTION_ON);
	fixture_block_tables("unit", 1, true);
	for (; count < 20000; count++) {
		CU_ASSERT_EQUAL_FATAL(put_small(&fixture, count), STATUS_OK);
		pass_turn(&fixture);
	}
	do {
		shard_background(fixture.shard, fixture.now_ms, FIXTURE_WORK_MAX);
		status = put_small(&fixture, ++count);
	} while (status == STATUS_OK);
	CU_ASSERT_EQUAL(status, STATUS_RETRY);
	pass_turn(&fixture);
	pass_turn(&fixture);
	pass_turn(&fixture);
	CU_ASSERT_EQUAL(put_small(&fixture, count), STATUS_OK);
	fixture_close(&fixture);
	fixture_block_tables("unit", 1, false);
}

/* Fills the partition with 'count' keys. Returns how many were stored. */
static uint32_t fill_partition(struct fixture *fixture, uint32_t partition, uint32_t count)
{
	struct fixture_key key;
	uint32_t stored = 0;

	for (uint64_t number = 0; count > 0; number++) {
		if (fixture_key(fixture, number, &key).partition != partition)
			continue;
		count--;
		stored += put_small(fixture, number) == STATUS_OK;
		if (count % 64 == 0)
			fixture_turn(fixture);
	}
	return stored;
}

static void drop_partition(struct fixture *fixture, uint32_t partition)
{
	while (!shard_drop_slice(fixture->shard, shard_partition(fixture->shard, partition), 1024))
		fixture_turn(fixture);
	for (uint32_t turn = 0; turn < 1000; turn++) {
		fixture->now_ms++;
		fixture_turn(fixture);
	}
}

static uint64_t entries_max_of(const struct fixture *fixture)
{
	struct room room;

	shard_room(&fixture->shard, 1, NULL, &room);
	return room.entries_max;
}

/* Together they have twice as many keys as the shard has slots. */
static void partitions_that_pass_through_give_their_slots_back(void)
{
	struct fixture fixture;
	uint64_t entries_max;

	fixture_open(&fixture, &(struct fixture_options){ .memory_bytes = MIB,
							  .capacity = 32768,
							  .partition_count = 16 });
	fixture.shard->slots.chunk_max = 100000 / SLOT_CHUNK_SLOTS;
	entries_max = entries_max_of(&fixture);
	CU_ASSERT(16 * 16000 > 2 * entries_max);
	for (uint32_t p = 0; p < 16; p++) {
		CU_ASSERT_EQUAL(fill_partition(&fixture, p, 16000), 16000);
		drop_partition(&fixture, p);
	}
	/* Each partition keeps its first chunk. */
	CU_ASSERT_EQUAL(entries_max_of(&fixture), entries_max - 16 * SLOT_CHUNK_SLOTS);
	CU_ASSERT_EQUAL(shard_find_limit(fixture.shard, ROOM_FOR_COPY), ROOM_NO_LIMIT);
	fixture_close(&fixture);
}

static void an_old_scan_does_not_see_the_next_user_of_its_slots(void)
{
	const struct item *found[1];
	struct partition_scan scan;
	struct fixture fixture;

	fixture_open(&fixture, &(struct fixture_options){ .memory_bytes = MIB,
							  .capacity = 32768,
							  .partition_count = 2 });
	CU_ASSERT_EQUAL(fill_partition(&fixture, 0, 5000), 5000);
	partition_scan_open(fixture_partition(&fixture), &scan);
	drop_partition(&fixture, 0);
	CU_ASSERT_EQUAL(fill_partition(&fixture, 1, 5000), 5000);
	CU_ASSERT_EQUAL(partition_scan_next(fixture_partition(&fixture), &scan, 5000, found, 1), 0);
	CU_ASSERT_EQUAL(scan.next, 5000);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_the_slabs_leave_is_borrowed_first),
		UNIT_TEST(slabs_that_are_set_aside_are_not_resident),
		UNIT_TEST(a_debt_is_paid_slab_by_slab),
		UNIT_TEST(a_range_is_made_resident_only_up_to_its_end),
		UNIT_TEST(the_lead_follows_the_pace),
		UNIT_TEST(a_store_whose_table_cannot_grow_refuses_until_it_can),
		UNIT_TEST(a_cache_whose_table_cannot_grow_evicts),
		UNIT_TEST(a_cache_waits_for_the_entries_that_it_has_evicted),
		UNIT_TEST(partitions_that_pass_through_give_their_slots_back),
		UNIT_TEST(an_old_scan_does_not_see_the_next_user_of_its_slots),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("shard_limit", tests);
}
