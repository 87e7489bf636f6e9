/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition alone: slots taken, published and given back; versions; the bound of a scan. */
#include "storage/partition.h"

#include <stdlib.h>
#include <string.h>

#include "storage/memory/database.h"
#include "storage/index/index_table.h"
#include "storage/memory/slot_space.h"
#include "storage/base/version.h"
#include "tests/unit/unit.h"

#define SLOT_MAX 4000u

struct fixture {
	struct slot_space space;
	/* A table that has only entries. A key's position is its slot, and only the first partition has keys. */
	struct index_tables tables;
	struct index_table table;
	uint64_t entries[SLOT_MAX];
	struct partition *first;
	struct partition *second;
	struct item items[SLOT_MAX];
};

/* A partition reads the first two bytes of a key, which for the last item lie behind the struct. */
static struct fixture *open_fixture(void)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture) + 2);

	CU_ASSERT_EQUAL_FATAL(slot_space_init(&fixture->space, SLOT_MAX, SLOT_MAX, 2), 0);
	fixture->table.entries = fixture->entries;
	fixture->tables.by_name[0] = &fixture->table;
	fixture->first = partition_create(7, 0, &fixture->space, &fixture->tables);
	fixture->second = partition_create(9, 1, &fixture->space, &fixture->tables);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture->first);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture->second);
	return fixture;
}

static void close_fixture(struct fixture *fixture)
{
	partition_destroy(fixture->first);
	partition_destroy(fixture->second);
	slot_space_fini(&fixture->space);
	free(fixture);
}

static uint32_t publish(struct fixture *fixture, struct item *item)
{
	item->slot = partition_slot_take(fixture->first);
	if (item->slot == SLOT_NONE)
		return SLOT_NONE;
	fixture->entries[item->slot] = index_entry_make(0, item);
	partition_slot_link(fixture->first, item, index_locator(&fixture->tables, 0, (int32_t)item->slot));
	partition_note_put(fixture->first, item, NULL);
	return item->slot;
}

static void replace(struct fixture *fixture, struct item *item, const struct item *old)
{
	item->slot = old->slot;
	fixture->entries[item->slot] = index_entry_make(0, item);
	partition_note_put(fixture->first, item, old);
}

/* Counts the items of a whole scan, 'slot_max' slots and 'item_max' items a step. */
static uint32_t scan_count(const struct partition *partition, uint32_t slot_max, uint32_t item_max)
{
	const struct item *items[64];
	struct partition_scan scan;
	uint32_t count = 0;

	partition_scan_open(partition, &scan);
	while (!partition_scan_is_done(&scan)) {
		uint32_t before = scan.next;
		uint32_t found = partition_scan_next(partition, &scan, slot_max, items, item_max);

		CU_ASSERT(found <= item_max);
		CU_ASSERT(scan.next - before <= slot_max);
		count += found;
	}
	return count;
}

static void published_items_are_scanned_in_slot_order(void)
{
	struct fixture *fixture = open_fixture();
	const struct item *found[8];
	struct partition_scan scan;

	for (uint32_t i = 0; i < 5; i++)
		CU_ASSERT_EQUAL(publish(fixture, &fixture->items[i]), i);
	partition_scan_open(fixture->first, &scan);
	CU_ASSERT_EQUAL(partition_scan_next(fixture->first, &scan, 100, found, 3), 3);
	CU_ASSERT_FALSE(partition_scan_is_done(&scan));
	CU_ASSERT_PTR_EQUAL(found[0], &fixture->items[0]);
	CU_ASSERT_PTR_EQUAL(found[2], &fixture->items[2]);
	CU_ASSERT_EQUAL(partition_scan_next(fixture->first, &scan, 100, found, 3), 2);
	CU_ASSERT(partition_scan_is_done(&scan));
	CU_ASSERT_PTR_EQUAL(found[1], &fixture->items[4]);
	CU_ASSERT_EQUAL(scan_count(fixture->second, 10, 10), 0);
	close_fixture(fixture);
}

/* The slots of the second table's items stand alone, and in runs of several lengths. */
static bool is_in_second_table(uint32_t slot)
{
	return slot % 7 == 0 || slot % 100 >= 30 + slot / 20;
}

/* The steps begin and end anywhere in a chunk. Items that came after the scan was opened share its last chunk. */
static void a_scan_of_one_table_finds_each_of_its_items_once(void)
{
	static const uint32_t limits[] = { 1, 5, 63, 64 };
	constexpr uint32_t count = 1000;
	struct fixture *fixture = open_fixture();
	struct partition_scan opened;

	fixture->tables.name_bits = 1;
	fixture->tables.by_name[1] = &fixture->table;
	for (uint32_t slot = 0; slot < count + 20; slot++) {
		struct item *item = &fixture->items[slot];

		if (slot == count)
			partition_scan_open(fixture->first, &opened);
		CU_ASSERT_EQUAL_FATAL(publish(fixture, item), slot);
		if (is_in_second_table(slot))
			partition_slot_link(fixture->first, item,
					    index_locator(&fixture->tables, 1, (int32_t)slot));
	}
	for (uint32_t slot = 0; slot < count; slot += 3) {
		if (!is_in_second_table(slot))
			partition_slot_release(fixture->first, &fixture->items[slot], 1);
	}
	for (uint32_t n = 0; n < RTE_DIM(limits) * RTE_DIM(limits); n++) {
		const uint32_t slot_max = 3 * limits[n / RTE_DIM(limits)];
		const uint32_t item_max = limits[n % RTE_DIM(limits)];
		struct partition_scan scan = opened;

		while (!partition_scan_is_done(&scan)) {
			const struct item *items[64];
			const uint32_t first = scan.next;
			const uint32_t found = partition_scan_next_in_table(
				fixture->first, &scan, 1, slot_max, items, item_max);
			uint32_t seen = 0;

			CU_ASSERT_FATAL(scan.next > first && scan.next - first <= slot_max);
			CU_ASSERT(found <= item_max && scan.next <= count);
			for (uint32_t slot = first; slot < scan.next; slot++) {
				if (is_in_second_table(slot))
					CU_ASSERT_FATAL(seen < found &&
							items[seen++] == &fixture->items[slot]);
			}
			CU_ASSERT_EQUAL(seen, found);
		}
	}
	close_fixture(fixture);
}

static void a_taken_slot_is_empty_until_published(void)
{
	struct fixture *fixture = open_fixture();
	uint32_t slot = partition_slot_take(fixture->first);

	CU_ASSERT_EQUAL(scan_count(fixture->first, 10, 10), 0);
	partition_slot_return(fixture->first, slot);
	CU_ASSERT_EQUAL(scan_count(fixture->first, 10, 10), 0);
	CU_ASSERT_EQUAL(partition_slot_take(fixture->first), slot);
	close_fixture(fixture);
}

static void released_slots_are_used_again(void)
{
	struct fixture *fixture = open_fixture();
	struct partition_stats stats;

	for (uint32_t i = 0; i < 100; i++)
		publish(fixture, &fixture->items[i]);
	for (uint32_t i = 0; i < 100; i += 2)
		partition_slot_release(fixture->first, &fixture->items[i], 1);
	CU_ASSERT_EQUAL(scan_count(fixture->first, 7, 5), 50);
	for (uint32_t i = 0; i < 100; i += 2)
		CU_ASSERT(publish(fixture, &fixture->items[i]) < 100);
	partition_stats(fixture->first, &stats);
	CU_ASSERT_EQUAL(stats.slots, 100);
	CU_ASSERT_EQUAL(stats.items, 100);
	CU_ASSERT_EQUAL(scan_count(fixture->first, 1, 1), 100);
	close_fixture(fixture);
}

/* What a partition once held costs later walks nothing. */
static void an_emptied_partition_begins_anew(void)
{
	struct fixture *fixture = open_fixture();
	const struct item *found[8];
	struct partition_stats stats;
	struct partition_scan scan;

	for (uint32_t i = 0; i < 2000; i++)
		publish(fixture, &fixture->items[i]);
	partition_scan_open(fixture->first, &scan);
	for (uint32_t i = 0; i < 2000; i++)
		partition_slot_release(fixture->first, &fixture->items[i], 1);
	partition_stats(fixture->first, &stats);
	CU_ASSERT_EQUAL(stats.slots, 0);
	CU_ASSERT_EQUAL(publish(fixture, &fixture->items[0]), 0);
	CU_ASSERT_EQUAL(partition_slot_take(fixture->first), 1);
	/* The scan that was under way finds the new item, and no other. */
	CU_ASSERT_EQUAL(partition_scan_next(fixture->first, &scan, 2000, found, 8), 1);
	CU_ASSERT(partition_scan_is_done(&scan));
	CU_ASSERT_EQUAL(scan_count(fixture->first, 10, 10), 1);
	close_fixture(fixture);
}

/* Two partitions share the space; when it is used up, both are told, and neither gets the other's
 * slots.
 */
static void the_space_ends_cleanly(void)
{
	struct fixture *fixture = open_fixture();
	uint32_t used = 0;

	while (used < SLOT_MAX && publish(fixture, &fixture->items[used]) != SLOT_NONE)
		used++;
	CU_ASSERT_EQUAL(used, SLOT_MAX); /* what was promised */
	while (partition_slot_take(fixture->first) != SLOT_NONE)
		used++;
	CU_ASSERT(used <= SLOT_MAX + 2 * SLOT_CHUNK_SLOTS);
	CU_ASSERT_EQUAL(partition_slot_take(fixture->second), SLOT_NONE);
	CU_ASSERT_EQUAL(partition_slot_take(fixture->first), SLOT_NONE);
	CU_ASSERT_EQUAL(scan_count(fixture->first, 64, 64), SLOT_MAX);
	partition_slot_release(fixture->first, &fixture->items[17], 1);
	CU_ASSERT_EQUAL(partition_slot_take(fixture->first), 17);
	close_fixture(fixture);
}

#define MINUTE_MS UINT64_C(65536)
#define NOW_MS UINT64_C(1700000000000)

static uint32_t count_expired(const struct fixture *fixture, uint64_t now_ms)
{
	const struct item *found[8];
	struct partition_scan scan;

	partition_scan_open(fixture->first, &scan);
	return partition_scan_next_expired(fixture->first, &scan, now_ms, 100, found, 8);
}

static void items_that_cannot_be_expired_are_left_out(void)
{
	struct fixture *fixture = open_fixture();
	_Alignas(8) uint8_t bytes[ITEM_HEADER_SIZE + ITEM_EXPIRY_SIZE] = { 0 };
	struct item *expiring = (struct item *)(void *)bytes;

	item_lay_out(expiring, 0, 0, (struct item_attributes){ .expires_at_ms = NOW_MS });
	publish(fixture, &fixture->items[0]);
	publish(fixture, expiring);
	publish(fixture, &fixture->items[2]);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS - 20 * MINUTE_MS), 0);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS - MINUTE_MS), 0);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS), 1);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS + 20 * MINUTE_MS), 1);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS + 30000 * MINUTE_MS), 1);
	/* Replaced by one without an expiry. */
	replace(fixture, &fixture->items[3], expiring);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS), 0);
	CU_ASSERT_EQUAL(scan_count(fixture->first, 100, 8), 3);
	close_fixture(fixture);
}

static void the_sweep_follows_each_change_of_an_expiry(void)
{
	/* The fourth falls into the minute that stands for "never". */
	static const uint64_t expiries_ms[] = { NOW_MS,
						NOW_MS + 50 * MINUTE_MS,
						NOW_MS + 10 * MINUTE_MS,
						(NOW_MS >> 32 << 32) + (UINT64_C(1) << 32),
						NOW_MS + 5 * MINUTE_MS };
	_Alignas(8) uint8_t bytes[RTE_DIM(expiries_ms)][24] = { 0 };
	struct fixture *fixture = open_fixture();
	struct item *old = &fixture->items[0];

	publish(fixture, old);
	for (size_t i = 0; i < RTE_DIM(expiries_ms); i++) {
		struct item *item = (struct item *)(void *)bytes[i];

		item_lay_out(item, 0, 0, (struct item_attributes){ .expires_at_ms = expiries_ms[i] });
		replace(fixture, item, old);
		old = item;
		for (uint64_t now_ms = NOW_MS - 9 * MINUTE_MS; now_ms < expiries_ms[i];
		     now_ms += 1000 * MINUTE_MS)
			count_expired(fixture, now_ms);
		CU_ASSERT_EQUAL(count_expired(fixture, expiries_ms[i] - 2 * MINUTE_MS), 0);
		CU_ASSERT_EQUAL(count_expired(fixture, expiries_ms[i]), 1);
	}
	/* The next key in this slot has no expiry. */
	partition_slot_release(fixture->first, old, 1);
	CU_ASSERT_EQUAL(publish(fixture, &fixture->items[1]), old->slot);
	CU_ASSERT_EQUAL(count_expired(fixture, NOW_MS + 5 * MINUTE_MS), 0);
	close_fixture(fixture);
}

static void bytes_follow_replacement_and_release(void)
{
	struct fixture *fixture = open_fixture();
	struct item *small = &fixture->items[0];
	struct item *large = &fixture->items[1];
	struct partition_stats stats;

	item_lay_out(small, 10, 20, (struct item_attributes){ 0 });
	item_lay_out(large, 10, 300, (struct item_attributes){ 0 });
	publish(fixture, small);
	replace(fixture, large, small);
	partition_stats(fixture->first, &stats);
	CU_ASSERT_EQUAL(stats.item_bytes, 310);
	CU_ASSERT_EQUAL(stats.items, 1);
	partition_slot_release(fixture->first, large, 1);
	partition_stats(fixture->first, &stats);
	CU_ASSERT_EQUAL(stats.item_bytes, 0);
	CU_ASSERT_EQUAL(stats.items, 0);
	close_fixture(fixture);
}

/* Makes an item with the key of a script, which takes the room of 16 of the fixture's items. */
static struct item *with_script_key(struct fixture *fixture, size_t number, uint64_t expires_at_ms)
{
	struct item *item = &fixture->items[16 * number];

	item_lay_out(item, DATABASE_SCRIPT_KEY_SIZE, 0,
		     (struct item_attributes){ .expires_at_ms = expires_at_ms });
	memset(item->bytes, 'a', DATABASE_SCRIPT_KEY_SIZE);
	memset(item->bytes, DATABASE_MARK, 2);
	return item;
}

static bool has_counts(const struct fixture *fixture, uint64_t items, uint64_t client_items)
{
	struct partition_stats stats;

	partition_stats(fixture->first, &stats);
	return stats.items == items && stats.client_items == client_items;
}

static void scripts_are_not_counted_for_users(void)
{
	struct fixture *fixture = open_fixture();
	struct item *script = with_script_key(fixture, 1, 1000);
	struct item *loaded_again = with_script_key(fixture, 2, 2000);
	struct item *without_expiry = with_script_key(fixture, 3, 0);

	publish(fixture, &fixture->items[0]);
	publish(fixture, script);
	CU_ASSERT_TRUE(has_counts(fixture, 2, 1));
	replace(fixture, loaded_again, script);
	CU_ASSERT_TRUE(has_counts(fixture, 2, 1));
	replace(fixture, without_expiry, loaded_again);
	CU_ASSERT_TRUE(has_counts(fixture, 2, 2));
	replace(fixture, script, without_expiry);
	CU_ASSERT_TRUE(has_counts(fixture, 2, 1));
	partition_slot_release(fixture->first, script, 1);
	CU_ASSERT_TRUE(has_counts(fixture, 1, 1));
	publish(fixture, script);
	partition_flush(fixture->first, 2, 0);
	publish(fixture, &fixture->items[1]);
	CU_ASSERT_TRUE(has_counts(fixture, 1, 1));
	close_fixture(fixture);
}

static void versions_grow_across_epochs(void)
{
	struct fixture *fixture = open_fixture();
	struct partition_stats stats;
	uint64_t before, after;

	CU_ASSERT_EQUAL(partition_number(fixture->first), 7);
	CU_ASSERT_EQUAL(partition_version_next(fixture->first), version_make(0, 1));
	partition_set_epoch(fixture->first, 3);
	CU_ASSERT_EQUAL(partition_epoch(fixture->first), 3);
	before = partition_version_next(fixture->first);
	CU_ASSERT_EQUAL(before, version_make(3, 1));
	after = partition_version_next(fixture->first);
	CU_ASSERT(version_is_newer(after, before));
	partition_set_epoch(fixture->first, 4);
	CU_ASSERT_EQUAL(partition_version_next(fixture->first), version_make(4, 1));
	partition_stats(fixture->first, &stats);
	CU_ASSERT_EQUAL(stats.version_last, version_make(4, 1));
	close_fixture(fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(published_items_are_scanned_in_slot_order),
		UNIT_TEST(a_scan_of_one_table_finds_each_of_its_items_once),
		UNIT_TEST(a_taken_slot_is_empty_until_published),
		UNIT_TEST(released_slots_are_used_again),
		UNIT_TEST(an_emptied_partition_begins_anew),
		UNIT_TEST(the_space_ends_cleanly),
		UNIT_TEST(items_that_cannot_be_expired_are_left_out),
		UNIT_TEST(the_sweep_follows_each_change_of_an_expiry),
		UNIT_TEST(bytes_follow_replacement_and_release),
		UNIT_TEST(scripts_are_not_counted_for_users),
		UNIT_TEST(versions_grow_across_epochs),
		{ NULL, NULL },
	};

	return unit_run("partition", tests);
}
