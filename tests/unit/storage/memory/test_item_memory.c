/* SPDX-License-Identifier: BSD-3-Clause */
/* Loans from full shards: how soon they are paid, and which pages the items have afterwards. A turn
 * stands for a millisecond.
 */
#include "storage/memory/item_memory.h"

#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "storage/shard_state.h"
#include "tests/unit/storage/large_fixture.h"

#define MIB ((size_t)1 << 20)
#define LIMIT (48 * MIB)
#define SLABS ((uint32_t)(LIMIT / ITEM_SLAB_SIZE))
#define WORKERS_MAX 8u
#define LARGE_SIZE 50000u

/* The fixture has the shard of the last key. */
static struct fixture node;
static struct shard *shards[WORKERS_MAX];
static uint64_t key_count;

static void open_node(uint32_t workers, enum eviction eviction)
{
	static const char *const names[WORKERS_MAX] = { "0", "1", "2", "3", "4", "5", "6", "7" };
	const struct item_memory_options memory = { .limit_bytes = LIMIT,
						    .shared_bytes = 2 * LIMIT };
	struct shard_options options = { .worker_count = workers,
					 .partition_count = workers,
					 .capacity_initial = 100000 / workers,
					 .eviction = eviction,
					 .value_size_max = LARGE_SIZE,
					 .period = &node.period,
					 .secret = &node.secret,
					 .partition_of = fixture_partition_of };

	node = (struct fixture){ .partition_count = workers, .now_ms = FIXTURE_NOW_MS };
	key_count = 0;
	CU_ASSERT_EQUAL_FATAL(item_memory_create(&node.memory, &memory), 0);
	options.memory = node.memory;
	for (uint32_t i = 0; i < workers; i++) {
		options.name = names[i];
		options.worker_index = i;
		CU_ASSERT_EQUAL_FATAL(shard_create(&shards[i], &options), 0);
	}
	/* From now on, each loan takes slabs. The indexes get no housekeeping, and borrow no more. */
	CU_ASSERT_FATAL(item_memory_borrow(node.memory, item_memory_spare_bytes(node.memory)));
}

static void close_node(void)
{
	for (uint32_t i = 0; i < node.partition_count; i++)
		shard_destroy(shards[i]);
	item_memory_destroy(node.memory);
}

static void run_turns(uint32_t count)
{
	for (; count > 0; count--, node.now_ms++) {
		for (uint32_t i = 0; i < node.partition_count; i++) {
			shard_background(shards[i], node.now_ms, 256);
			for (uint32_t n = 0; n < 32 && shard_is_behind(shards[i]); n++)
				shard_catch_up(shards[i]);
		}
		fixture_grace(&node);
		item_memory_housekeeping(node.memory);
	}
}

static struct key_ref key_of(uint64_t number, struct fixture_key *key)
{
	const struct key_ref ref = fixture_key(&node, number, key);

	node.shard = shards[ref.partition];
	return ref;
}

static uint32_t size_of(uint64_t number)
{
	return number % 101 == 0 ? LARGE_SIZE : 300 + 400 * (uint32_t)(number / 8 % 3);
}

static enum status try_put(uint64_t number)
{
	static uint8_t bytes[LARGE_SIZE];
	const uint32_t size = size_of(number);
	struct large_manifest manifest;
	struct shard_batch batch;
	struct fixture_key key;
	struct partition *partition;
	enum status status;
	struct item *item;

	key_of(number, &key);
	fixture_batch_one(&node, &batch, &key, number);
	partition = shard_partition(node.shard, batch.keys[0].partition);
	memset(bytes, (uint8_t)number, size);
	if (size == LARGE_SIZE) {
		status = large_parts_put(node.shard, partition, bytes, size, &manifest);
		if (status != STATUS_OK)
			return status;
		status = large_publish(&node, number, &manifest, 0);
		if (status != STATUS_OK)
			large_parts_withdraw(node.shard, partition, manifest.id,
					     large_part_count(&manifest));
		return status;
	}
	item = shard_item_create(node.shard, &batch.keys[0], size, (struct item_attributes){ 0 });
	if (!item)
		return shard_refusal(node.shard);
	memcpy(item_value_unpublished(item), bytes, size);
	return shard_put(node.shard, &batch, 0, item);
}

/* Writes about 64 KiB of new keys, and lets a turn pass. */
static void write_for_a_turn(void)
{
	for (uint32_t i = 0; i < 50; i++)
		key_count += try_put(key_count) == STATUS_OK;
	run_turns(1);
}

static void fill(void)
{
	while (item_memory_slabs_free(node.memory) > SLABS / 32)
		write_for_a_turn();
}

/* Returns how many keys are there, and checks their values. */
static uint64_t count_keys(void)
{
	static uint8_t bytes[LARGE_SIZE];
	uint64_t count = 0;

	for (uint64_t number = 0; number < key_count; number++) {
		struct fixture_key key;
		const struct key_ref ref = key_of(number, &key);
		const struct item *item = fixture_get(&node, number);
		const struct large_range all = { 0, size_of(number) };
		struct large_source source;

		if (!item)
			continue;
		source = large_read_present(item);
		CU_ASSERT_FATAL(large_read_copy(node.shard, &ref, &source, all, bytes));
		CU_ASSERT_FATAL(bytes[0] == (uint8_t)number &&
				memcmp(bytes, bytes + 1, all.size - 1) == 0);
		count++;
	}
	return count;
}

static size_t resident_bytes(size_t from)
{
	return mapping_resident_bytes(item_memory_blocks(node.memory) + from, LIMIT - from);
}

static size_t bytes_in_huge_pages(void)
{
	const uintptr_t blocks = (uintptr_t)item_memory_blocks(node.memory);
	FILE *file = fopen("/proc/self/smaps", "r");
	bool is_of_slabs = false;
	char line[512], *after;
	size_t bytes = 0;

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	while (fgets(line, sizeof(line), file)) {
		const uintptr_t start = strtoul(line, &after, 16);

		if (*after == '-')
			is_of_slabs = start - blocks < LIMIT;
		else if (is_of_slabs && strncmp(line, "AnonHugePages:", 14) == 0)
			bytes += strtoul(line + 14, NULL, 10) << 10;
	}
	fclose(file);
	return bytes;
}

/* Borrows, and returns the turns until that is paid. 'loan' is all that is borrowed then. */
static uint32_t turns_to_pay(size_t bytes, size_t loan, bool is_written)
{
	struct item_memory_stats stats;
	uint32_t turns = 0;

	item_memory_borrow_anyway(node.memory, bytes);
	for (; item_memory_is_in_debt(node.memory) && turns < 10000; turns++) {
		if (is_written)
			write_for_a_turn();
		else
			run_turns(1);
	}
	item_memory_stats(node.memory, &stats);
	CU_ASSERT(resident_bytes(0) <= LIMIT - loan);
	CU_ASSERT(stats.resident_bytes <= LIMIT - loan + ITEM_SLAB_SIZE);
	return turns;
}

/* Whether the slabs had huge pages depends on the machine. A kernel before 6.1 cannot join pages. */
static void expect_huge_pages(bool had_them, size_t bytes)
{
	struct mapping probe;

	if (!had_them || mapping_init(&probe, MAPPING_HUGE_PAGE_SIZE) != 0)
		return;
	mapping_use_huge_pages(probe.start, probe.size);
	probe.start[0] = 1;
	if (madvise(probe.start, probe.size, 25 /* MADV_COLLAPSE */) == 0)
		CU_ASSERT(bytes_in_huge_pages() >= bytes);
	mapping_fini(&probe);
}

static void a_cache_pays_with_the_end_of_its_memory(void)
{
	if (unit_skip_without_advice())
		return;
	for (uint32_t workers = 1; workers <= WORKERS_MAX; workers *= 8) {
		bool had_huge_pages;

		open_node(workers, EVICTION_ON);
		fill();
		for (uint32_t turn = 0; turn < 500; turn++)
			write_for_a_turn();
		had_huge_pages = bytes_in_huge_pages() == LIMIT;
		for (uint32_t round = 0; round < 4; round++) {
			const size_t loan = 3 * MIB * (round + 1) + ITEM_SLAB_SIZE;

			CU_ASSERT(turns_to_pay(loan, loan, round % 2) <= 30);
			run_turns(50);
			CU_ASSERT_EQUAL(resident_bytes(LIMIT - loan), 0);
			expect_huge_pages(had_huge_pages, LIMIT - loan - 4 * MIB);
			item_memory_repay(node.memory, loan);
			fill();
		}
		run_turns(50);
		expect_huge_pages(had_huge_pages, LIMIT - 2 * MIB);
		CU_ASSERT(count_keys() > 30000);
		close_node();
	}
}

/* Fills a store, and removes the oldest third of its keys. The free slabs are then the lowest. */
static uint64_t open_store_with_room(uint32_t workers)
{
	open_node(workers, EVICTION_NONE);
	fill();
	for (uint64_t number = 0; number < key_count / 3; number++) {
		struct fixture_key key;

		key_of(number, &key);
		CU_ASSERT_EQUAL_FATAL(fixture_remove(&node, number), STATUS_OK);
	}
	run_turns(200);
	return count_keys();
}

static void a_store_pays_at_once_and_then_closes_its_holes(void)
{
	if (unit_skip_without_advice())
		return;
	for (uint32_t workers = 1; workers <= WORKERS_MAX; workers *= 8) {
		const uint64_t kept = open_store_with_room(workers);
		const bool had_huge_pages = bytes_in_huge_pages() == LIMIT;
		const size_t payable =
			MIN(item_memory_slabs_free(node.memory) * (size_t)ITEM_SLAB_SIZE, 12 * MIB);
		int64_t left;

		CU_ASSERT(payable > 5 * MIB);
		item_memory_borrow_anyway(node.memory, 12 * MIB);
		CU_ASSERT(resident_bytes(0) <= LIMIT - payable + 4 * MIB);
		left = item_memory_slabs_left(node.memory);
		CU_ASSERT(turns_to_pay(0, 12 * MIB, false) <= 10);
		for (uint32_t turn = 0; turn < 200; turn++) {
			CU_ASSERT(item_memory_slabs_left(node.memory) >= left);
			run_turns(1);
		}
		CU_ASSERT_EQUAL(resident_bytes(LIMIT - 12 * MIB), 0);
		expect_huge_pages(had_huge_pages, LIMIT - 14 * MIB);
		CU_ASSERT_EQUAL(count_keys(), kept);
		close_node();
	}
}

/* The last slabs are full of parts that are not published. Those cannot move. */
static void pinned_slabs_do_not_hold_up_a_debt(void)
{
	static struct item *parts[8 * SLABS];
	uint32_t count = 0;
	bool had_huge_pages;

	if (unit_skip_without_advice())
		return;
	open_node(1, EVICTION_NONE);
	while ((parts[count] = large_part_create_blank(shards[0])) && ++count < 8 * SLABS)
		;
	run_turns(50);
	had_huge_pages = bytes_in_huge_pages() == LIMIT;
	for (uint32_t i = 0; i < count / 2; i++)
		large_part_drop_blank(shards[0], &parts[i]);
	CU_ASSERT(turns_to_pay(2 * MIB, 2 * MIB, false) <= 22);
	CU_ASSERT_EQUAL(resident_bytes(LIMIT - 2 * MIB), 2 * MIB);
	run_turns(50);
	CU_ASSERT_EQUAL(shard_background(shards[0], node.now_ms, 256), 0);
	for (uint32_t i = count / 2; i < count; i++)
		large_part_drop_blank(shards[0], &parts[i]);
	run_turns(200);
	CU_ASSERT_EQUAL(resident_bytes(LIMIT - 2 * MIB), 0);
	expect_huge_pages(had_huge_pages, LIMIT - 4 * MIB);
	close_node();
}

/* An item on a shelf has no slot, and gets one again when it leaves the shelf. */
static void a_slab_that_is_no_longer_pinned_is_emptied(void)
{
	struct fixture_key key;
	struct item *item;
	uint32_t slot, end;

	open_store_with_room(1);
	key_of(key_count - 2, &key);
	item = fixture_get(&node, key_count - 2);
	end = (uint32_t)(((uint8_t *)item - item_memory_blocks(node.memory)) / ITEM_SLAB_SIZE);
	slot = item->slot;
	item->slot = SLOT_NONE;
	item_memory_borrow_anyway(node.memory, (SLABS - end) * (size_t)ITEM_SLAB_SIZE);
	run_turns(100);
	CU_ASSERT_FALSE(item_memory_is_in_debt(node.memory));
	CU_ASSERT_PTR_NOT_NULL(item_memory_slabs(node.memory)[end].pool);
	item->slot = slot;
	for (uint32_t call = 0; call < 1u << 18; call++)
		shard_background(shards[0], node.now_ms, 256);
	run_turns(10);
	CU_ASSERT_PTR_NULL(item_memory_slabs(node.memory)[end].pool);
	close_node();
}

/* To make all of a large repayment resident at once would keep the housekeeper from its other work. */
static void a_repayment_becomes_resident_only_when_it_is_used(void)
{
	if (unit_skip_without_advice())
		return;
	open_node(1, EVICTION_ON);
	fill();
	turns_to_pay(32 * MIB, 32 * MIB, false);
	run_turns(500);
	item_memory_repay(node.memory, 32 * MIB);
	run_turns(10);
	CU_ASSERT_EQUAL(item_memory_slab_count(node.memory), SLABS);
	CU_ASSERT(resident_bytes(0) <= LIMIT - 28 * MIB);
	close_node();
}

/* That happens when a full store overwrites its items. Its index must not grow by that memory. */
static void items_that_move_to_the_overdraft_pay_no_debt(void)
{
	const struct item_memory_options options = { .limit_bytes = 32 * ITEM_SLAB_SIZE,
						     .shared_bytes = 32 * ITEM_SLAB_SIZE };
	struct item_slab *slabs[32];
	struct item_slab *overdrawn;
	struct item_memory *memory;

	CU_ASSERT_FATAL(item_memory_create(&memory, &options) == 0);
	for (uint32_t i = 0; i < 32; i++)
		CU_ASSERT_FATAL((slabs[i] = item_memory_take(memory)) != NULL);
	item_memory_borrow_anyway(memory, ITEM_SLAB_SIZE);
	overdrawn = item_memory_overdraw(memory);
	item_memory_give(memory, slabs[31]);
	item_memory_housekeeping(memory);
	CU_ASSERT_EQUAL(item_memory_slab_count(memory), 31);
	CU_ASSERT_EQUAL(item_memory_debt_bytes(memory), ITEM_SLAB_SIZE);
	CU_ASSERT(item_memory_is_in_debt(memory));
	item_memory_give(memory, slabs[0]);
	CU_ASSERT_EQUAL(item_memory_debt_bytes(memory), 0);
	CU_ASSERT_FALSE(item_memory_is_in_debt(memory));
	item_memory_give(memory, overdrawn);
	for (uint32_t i = 1; i < 31; i++)
		item_memory_give(memory, slabs[i]);
	item_memory_repay(memory, ITEM_SLAB_SIZE);
	item_memory_destroy(memory);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(items_that_move_to_the_overdraft_pay_no_debt),
		UNIT_TEST(a_cache_pays_with_the_end_of_its_memory),
		UNIT_TEST(a_store_pays_at_once_and_then_closes_its_holes),
		UNIT_TEST(pinned_slabs_do_not_hold_up_a_debt),
		UNIT_TEST(a_slab_that_is_no_longer_pinned_is_emptied),
		UNIT_TEST(a_repayment_becomes_resident_only_when_it_is_used),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("item_memory", tests);
}
