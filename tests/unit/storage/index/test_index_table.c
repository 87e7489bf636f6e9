/* SPDX-License-Identifier: BSD-3-Clause */
/* One table of the index: what of it is in memory, while it fills up and when entries come and go. */
#include "storage/index/index_table.h"

#include <errno.h>
#include <rte_common.h>
#include <rte_malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define ENTRY_MAX ((1u << 20) - 1)
#define MIB ((size_t)1 << 20)

static struct index_table *built_table_of(const char *name, uint32_t entry_max)
{
	struct index_table *table = index_table_create(name, entry_max);
	int error;

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	do
		error = index_table_build(table);
	while (error == -EAGAIN);
	CU_ASSERT_EQUAL_FATAL(error, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(table->memory.mapping.start);
	return table;
}

static struct index_table *built_table(void)
{
	return built_table_of("unit_table", ENTRY_MAX);
}

static size_t resident_bytes(const struct index_table *table)
{
	size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
	size_t pages = table->memory.mapping.size / page_size;
	uint8_t *map = malloc(pages);
	size_t resident = 0;

	CU_ASSERT_PTR_NOT_NULL_FATAL(map);
	CU_ASSERT_EQUAL_FATAL(mincore(table->memory.mapping.start, table->memory.mapping.size, map), 0);
	for (size_t i = 0; i < pages; i++)
		resident += map[i] & 1 ? page_size : 0;
	free(map);
	return resident;
}

static uint64_t digest_of(uint64_t number)
{
	return unit_random(&number);
}

static struct item *item_of(uint64_t number)
{
	return (struct item *)(uintptr_t)((number + 1) * 8);
}

static uint64_t count_wrong(const struct index_table *table, uint64_t first, uint64_t count)
{
	uint64_t wrong = 0;

	for (uint64_t i = first; i < first + count; i++)
		wrong += index_table_find(table, digest_of(i)) != item_of(i);
	return wrong;
}

/* Of a table of ENTRY_MAX: a bucket is a cache line. */
#define BUCKETS_MIB (RTE_CACHE_LINE_SIZE / INDEX_BUCKET_KEYS)

static void entries_become_resident_ahead_of_their_use(void)
{
	struct index_table *table = built_table();
	size_t fresh = resident_bytes(table);
	uint64_t count = ENTRY_MAX / 10 * 9;
	uint64_t late = 0, refused = 0;

	CU_ASSERT(fresh < (BUCKETS_MIB + 3) * MIB); /* and the first huge page of entries */
	CU_ASSERT_FALSE(index_table_prefault(table)); /* nothing was added */
	for (uint64_t i = 0; i < count; i++) {
		refused += index_table_add(table, digest_of(i), item_of(i)) < 0;
		if (i % 1000 == 0)
			index_table_prefault(table);
		late += table->positions.reached * sizeof(uint64_t) > table->resident_entries.resident;
	}
	CU_ASSERT_EQUAL(refused, 0);
	CU_ASSERT_EQUAL(late, 0);
	CU_ASSERT_EQUAL(count_wrong(table, 0, count), 0);
	/* a share of a bucket and 8 bytes of an entry for each key, and the table knows it */
	CU_ASSERT_EQUAL(index_table_resident_bytes(table) / MIB, BUCKETS_MIB + 8);
	if (!unit_skip_without_advice())
		CU_ASSERT_EQUAL(resident_bytes(table) / MIB, BUCKETS_MIB + 8);
	index_table_destroy(table);
}

/* However many come, with a thousand there at a time. */
static void entries_that_come_and_go_use_the_same_memory(void)
{
	struct index_table *table = built_table();
	size_t fresh = resident_bytes(table);
	uint64_t window = 1000;
	uint64_t wrong = 0;

	for (uint64_t i = 0; i < 2 * (uint64_t)ENTRY_MAX; i++) {
		wrong += index_table_add(table, digest_of(i), item_of(i)) < 0;
		if (i < window)
			continue;
		wrong += index_table_find(table, digest_of(i - window)) != item_of(i - window);
		index_table_free_position(table, index_table_remove(table, digest_of(i - window)));
	}
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT_EQUAL(table->entry_count, window);
	CU_ASSERT_EQUAL(count_wrong(table, 2 * (uint64_t)ENTRY_MAX - window, window), 0);
	CU_ASSERT(table->positions.reached < 2 * window);
	CU_ASSERT_FALSE(index_table_prefault(table));
	CU_ASSERT(resident_bytes(table) <= fresh + MIB / 16);
	index_table_destroy(table);
}

/* Also the last entries are given to keys, and what is refused then is refused for good. */
static void a_table_can_be_filled(void)
{
	struct index_table *table = built_table();
	uint64_t refused = 0;

	for (uint64_t i = 0; i < ENTRY_MAX + 1000ull; i++)
		refused += index_table_add(table, digest_of(i), item_of(i)) < 0;
	CU_ASSERT(table->entry_count > ENTRY_MAX / 100 * 97 && table->entry_count <= ENTRY_MAX);
	CU_ASSERT_EQUAL(table->entry_count + refused, ENTRY_MAX + 1000ull);
	index_table_destroy(table);
}

/* As the owner of a table finds it. */
static int32_t position_of(const struct index_table *table, uint64_t number)
{
	int32_t guess = index_buckets_guess(&table->buckets, digest_of(number));

	if (index_buckets_guessed(&table->buckets, digest_of(number), guess))
		return guess;
	return index_buckets_search(&table->buckets, digest_of(number));
}

/* Where it was found, but only while it points to what was found there. */
static void an_entry_is_updated_at_its_position(void)
{
	struct index_table *table = built_table();
	int32_t positions[3];

	CU_ASSERT(index_table_add(table, digest_of(0), item_of(0)) >= 0);
	CU_ASSERT(index_table_add(table, digest_of(1), item_of(1)) >= 0);
	for (uint32_t i = 0; i < 3; i++)
		positions[i] = position_of(table, i);
	CU_ASSERT(positions[0] >= 0 && positions[1] >= 0 && positions[0] != positions[1]);
	CU_ASSERT(positions[2] < 0);
	CU_ASSERT(index_table_update_at(&table->buckets, positions[0], item_of(0), item_of(7)));
	CU_ASSERT_FALSE(index_table_update_at(&table->buckets, positions[0], item_of(0), item_of(8)));
	CU_ASSERT_FALSE(index_table_update_at(&table->buckets, positions[1], item_of(0), item_of(8)));
	CU_ASSERT_FALSE(index_table_update_at(&table->buckets, positions[2], item_of(2), item_of(8)));
	CU_ASSERT_PTR_EQUAL(index_table_find(table, digest_of(0)), item_of(7));
	CU_ASSERT_PTR_EQUAL(index_table_find(table, digest_of(1)), item_of(1));
	index_table_destroy(table);
}

/* Keys that rte_hash moved to their other bucket, keys with the same tag and keys that are not there. */
static void the_owner_finds_what_everybody_finds(uint32_t entry_max)
{
	struct index_table *table = index_table_create("unit_owner", entry_max);
	uint32_t count = entry_max / 20 * 19;
	uint32_t wrong = 0, guessed = 0;

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	while (index_table_build(table) == -EAGAIN)
		;
	CU_ASSERT_FATAL(index_buckets_are_known(&table->buckets));
	for (uint32_t i = 0; i < count; i++)
		wrong += index_table_add(table, digest_of(i), item_of(i)) < 0;
	for (uint32_t i = 0; i < count; i++) {
		int32_t position = position_of(table, i);

		wrong += position < 0 || index_entry_item(table->entries[position]) != item_of(i);
		guessed += position == index_buckets_guess(&table->buckets, digest_of(i));
	}
	for (uint32_t i = count; i < 2 * count; i++)
		wrong += position_of(table, i) >= 0;
	for (uint32_t i = 0; i < count; i += 2)
		index_table_free_position(table, index_table_remove(table, digest_of(i)));
	for (uint32_t i = 0; i < count; i++)
		wrong += (position_of(table, i) >= 0) != i % 2;
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT(guessed > count / 2 && guessed < count);
	index_table_destroy(table);
}

static void the_owner_finds_all_in_tables_of_all_sizes(void)
{
	for (uint32_t entry_max = INDEX_TABLE_ENTRY_MIN; entry_max <= ENTRY_MAX;
	     entry_max = entry_max * 4 + 3)
		the_owner_finds_what_everybody_finds(entry_max);
}

/* Address space counts under `ulimit -v` and strict overcommit, and each worker has 16 tables. */
static void each_size_fits_a_mapping_of_about_that_size(void)
{
	for (uint32_t entry_max = INDEX_TABLE_ENTRY_MIN; entry_max <= 4 * ENTRY_MAX + 3;
	     entry_max = entry_max * 2 + 1) {
		struct index_table *table = index_table_create("unit_size", entry_max);

		CU_ASSERT_PTR_NOT_NULL_FATAL(table);
		while (index_table_build(table) == -EAGAIN)
			;
		CU_ASSERT(index_buckets_are_known(&table->buckets));
		CU_ASSERT(table->memory.mapping.size < 2 * index_table_bytes_to_build(entry_max));
		index_table_destroy(table);
	}
}

/* An entry has the upper bits of a digest, and its place tells the lower ones. */
static void digests_differ_by_entry_or_by_place(void)
{
	const uint64_t digest = UINT64_C(0x123456789abcdef1);
#ifdef __x86_64__
	struct item *last = (struct item *)((UINT64_C(1) << 47) - 8);
#else /* An emulator on x86-64 never hands out such an address, but Linux on Arm does. */
	struct item *last = (struct item *)((UINT64_C(1) << 48) - 8);
#endif
	struct index_table *table = built_table();

	CU_ASSERT_PTR_NOT_NULL_FATAL(table->entries);
	CU_ASSERT(index_table_add(table, digest, last) >= 0);
	for (uint32_t bit = 0; bit < 64; bit++) {
		bool is_kept = bit < 32 || bit >= INDEX_ENTRY_ITEM_BITS;

		CU_ASSERT_PTR_EQUAL(index_table_find(table, digest ^ UINT64_C(1) << bit),
				    is_kept ? NULL : last);
	}
	index_table_destroy(table);
}

/* An empty place of a bucket has the tag 0, and names an entry that is all zero. */
static void no_digest_is_taken_for_an_empty_place(void)
{
	static const uint64_t digests[] = { 0x1234, 0 };

	for (uint32_t i = 0; i < RTE_DIM(digests); i++) {
		const uint64_t neighbour = digests[i] | UINT64_C(1) << 63;
		struct index_table *table = built_table();

		CU_ASSERT(index_table_add(table, neighbour, item_of(0)) >= 0);
		CU_ASSERT(index_table_add(table, digests[i], item_of(1)) >= 0);
		CU_ASSERT(index_table_remove(table, neighbour) >= 0);
		index_table_update(table, digests[i], item_of(2));
		CU_ASSERT_PTR_EQUAL(index_table_find(table, digests[i]), item_of(2));
		CU_ASSERT(index_table_remove(table, digests[i]) >= 0);
		CU_ASSERT_PTR_NULL(index_table_find(table, digests[i]));
		index_table_destroy(table);
	}
}

/* A node of 64 workers has as many tables, and twice that while all of them grow; DPDK has 32 heaps. */
static void many_tables_have_memory_of_their_own(void)
{
	struct index_table *tables[100];
	uint32_t without = 0;
	char name[32];

	for (uint32_t i = 0; i < RTE_DIM(tables); i++) {
		snprintf(name, sizeof(name), "unit_many%u", i);
		tables[i] = index_table_create(name, 2000);
		CU_ASSERT_PTR_NOT_NULL_FATAL(tables[i]);
		CU_ASSERT_EQUAL_FATAL(index_table_build(tables[i]), 0);
		CU_ASSERT(index_table_add(tables[i], digest_of(i), item_of(i)) >= 0);
		without += tables[i]->memory.mapping.start == NULL;
	}
	CU_ASSERT_EQUAL(without, 0);
	/* in another order than they came */
	for (uint32_t i = 0; i < RTE_DIM(tables); i++) {
		uint32_t at = i * 37 % RTE_DIM(tables);

		CU_ASSERT_PTR_EQUAL(index_table_find(tables[at], digest_of(at)), item_of(at));
		index_table_destroy(tables[at]);
	}
	CU_ASSERT(rte_malloc_heap_get_socket(INDEX_MEMORY_HEAP) <
		  0); /* each gave all its memory back */
}

/* Builds a table in place of '*table', and returns whether the old one's memory was unmapped. */
static bool replace_table(struct index_table **table, uint32_t number, uint32_t entry_max)
{
	struct index_table *old = *table;
	uint8_t *start = old ? old->memory.start : nullptr;
	unsigned char is_resident;
	char name[32];

	snprintf(name, sizeof(name), "unit_turn%u_%u", number, entry_max);
	*table = built_table_of(name, entry_max);
	index_table_destroy(old);
	return old && mincore(start, 1, &is_resident) < 0 && errno == ENOMEM;
}

/* All tables share one heap, so each is built among what all others have left of their memory. */
static void tables_that_grow_and_shrink_in_turn_return_their_memory(void)
{
	static const uint32_t bits[] = { 10, 11, 13, 15, 17, 12, 10 };
	struct index_table *tables[64] = {};
	uint32_t returned = 0;

	for (size_t round = 0; round < RTE_DIM(bits); round++) {
		for (uint32_t i = 0; i < RTE_DIM(tables); i++)
			returned += replace_table(&tables[i], i, (1u << bits[round]) - 1);
	}
	CU_ASSERT_EQUAL(returned, (RTE_DIM(bits) - 1) * RTE_DIM(tables));
	for (uint32_t i = 0; i < RTE_DIM(tables); i++)
		index_table_destroy(tables[i]);
	CU_ASSERT(rte_malloc_heap_get_socket(INDEX_MEMORY_HEAP) < 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(entries_become_resident_ahead_of_their_use),
		UNIT_TEST(entries_that_come_and_go_use_the_same_memory),
		UNIT_TEST(a_table_can_be_filled),
		UNIT_TEST(an_entry_is_updated_at_its_position),
		UNIT_TEST(the_owner_finds_all_in_tables_of_all_sizes),
		UNIT_TEST(each_size_fits_a_mapping_of_about_that_size),
		UNIT_TEST(digests_differ_by_entry_or_by_place),
		UNIT_TEST(no_digest_is_taken_for_an_empty_place),
		UNIT_TEST(many_tables_have_memory_of_their_own),
		UNIT_TEST(tables_that_grow_and_shrink_in_turn_return_their_memory),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("index_table", tests);
}
