/* SPDX-License-Identifier: BSD-3-Clause */
/* Pages of a partition's keys, while nothing changes and while everything does. */
#include "controlplane/admin/routes/key_json.h"
#include "controlplane/admin/routes/key_page.h"
#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#include <stdlib.h>
#include <string.h>

#define PARTITION 5u
#define EPOCH 1u
#define KEY_COUNT 20000u
#define NOW_MS UINT64_C(1000000)

static struct unit_dataplane dataplane;
static uint8_t seen[2 * KEY_COUNT];

static uint64_t key_number(const json_t *key)
{
	size_t size = 0;
	uint64_t number = UINT64_MAX;
	uint8_t *bytes = json_bytes_get(key, "key", &size);

	/* unit_dataplane_put() ends a key with its number */
	CU_ASSERT_PTR_NOT_NULL_FATAL(bytes);
	CU_ASSERT_EQUAL_FATAL(size, UNIT_KEY_SIZE);
	memcpy(&number, bytes + size - sizeof(number), sizeof(number));
	free(bytes);
	return number;
}

/* The node may list the partitions from PARTITION up to this one. */
static uint32_t last_partition;

static const struct partition *find(const void *context, const struct key_query *query,
				    uint32_t *epoch)
{
	*epoch = *(const uint32_t *)context;
	return query->cursor.partition <= last_partition
		       ? unit_dataplane_partition(&dataplane, query->cursor.partition)
		       : NULL;
}

/* Returns the page in the form that the query asks for. */
static json_t *next_page(struct key_query *query, uint32_t epoch)
{
	const struct key_source source = { find, &epoch, &dataplane.reader, NOW_MS };
	json_t *page = key_page_make(&source, query);
	size_t size;
	char *text;

	CU_ASSERT_PTR_NOT_NULL_FATAL(page);
	if (query->is_packed || query->is_count)
		return page;
	json_object_set_new(page, "next", json_null());
	text = key_json_print(page, &size);
	CU_ASSERT_PTR_NOT_NULL_FATAL(text);
	json_decref(page);
	page = json_loadb(text, size, 0, NULL);
	free(text);
	return page;
}

static void note(const json_t *page)
{
	const json_t *key;
	size_t i;

	CU_ASSERT(json_array_size(json_object_get(page, "keys")) <= KEY_PAGE_KEYS_MAX);
	json_array_foreach(json_object_get(page, "keys"), i, key) seen[key_number(key)]++;
}

static void fill(uint64_t from, uint64_t to, uint64_t expires_at_ms)
{
	for (uint64_t i = from; i < to; i++) {
		if (unit_dataplane_put(&dataplane, PARTITION, i, 0, 8, expires_at_ms))
			continue;
		unit_node_settle(&dataplane.node); /* the index grows */
		CU_ASSERT_FATAL(unit_dataplane_put(&dataplane, PARTITION, i, 0, 8, expires_at_ms));
	}
}

static void begin(void)
{
	const struct unit_node_options options = { .partition_count = 8 };

	unit_dataplane_create(&dataplane, &options);
	memset(seen, 0, sizeof(seen));
	last_partition = PARTITION;
}

static void each_key_is_in_one_page_while_others_come_and_go(void)
{
	struct key_query query = { .cursor = { .partition = PARTITION }, .prefix = "" };
	uint64_t churn = KEY_COUNT;
	uint32_t pages = 0;

	begin();
	fill(0, KEY_COUNT, 0);
	for (; query.cursor.partition == PARTITION; pages++) {
		json_t *page = next_page(&query, EPOCH);

		note(page);
		json_decref(page);
		/* others are written, removed and overwritten between the pages */
		fill(churn, churn + 100, 0);
		for (uint64_t i = 0; i < 50; i++)
			unit_dataplane_remove(&dataplane, PARTITION, churn + 2 * i);
		fill(0, 100, 0);
		churn += 100;
	}
	CU_ASSERT(pages > KEY_COUNT / KEY_PAGE_KEYS_MAX);
	CU_ASSERT_EQUAL(query.cursor.partition, PARTITION + 1);
	CU_ASSERT_EQUAL(query.cursor.end, 0);
	for (uint32_t i = 0; i < KEY_COUNT; i++)
		CU_ASSERT_EQUAL(seen[i], 1);
	unit_dataplane_destroy(&dataplane);
}

static void packed_pages_have_each_key_once_with_its_expiry(void)
{
	struct key_query query = { .cursor = { .partition = PARTITION },
				   .prefix = "",
				   .is_packed = true };
	uint32_t right = 0;

	begin();
	fill(0, KEY_COUNT, NOW_MS + 7);
	while (query.cursor.partition == PARTITION) {
		json_t *page = next_page(&query, EPOCH);
		size_t size = 0;
		uint8_t *packed = json_bytes_get(page, "packed", &size);
		struct key_entry entry;
		uint32_t entries = 0;

		for (const uint8_t *at = packed; (at = key_pack_read(at, packed + size, &entry));
		     entries++) {
			uint64_t number;

			memcpy(&number, at - sizeof(number), sizeof(number));
			right += seen[number]++ == 0 && entry.expires_at_ms == NOW_MS + 7 &&
				 entry.value_size == 8;
		}
		CU_ASSERT(entries <= KEY_PACK_COUNT_MAX);
		free(packed);
		json_decref(page);
	}
	CU_ASSERT_EQUAL(right, KEY_COUNT);
	unit_dataplane_destroy(&dataplane);
}

static void a_page_goes_on_into_the_partitions_that_the_node_may_list(void)
{
	struct key_query query = { .cursor = { .partition = PARTITION - 2 }, .prefix = "" };
	json_t *page;

	begin();
	last_partition = PARTITION + 1;
	for (uint32_t p = PARTITION - 1; p <= PARTITION + 2; p++)
		CU_ASSERT_FATAL(unit_dataplane_put(&dataplane, p, p, 0, 8, 0));
	page = next_page(&query, EPOCH);
	note(page);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(page, "keys")), 3);
	CU_ASSERT(seen[PARTITION - 1] && seen[PARTITION] && seen[PARTITION + 1]);
	CU_ASSERT_EQUAL(query.cursor.partition, PARTITION + 2);
	json_decref(page);
	unit_dataplane_destroy(&dataplane);
}

static uint64_t count(const char *prefix, size_t prefix_size)
{
	struct key_query query = { .cursor = { .partition = PARTITION },
				   .prefix = prefix,
				   .prefix_size = prefix_size,
				   .is_count = true };
	uint64_t total = 0;

	while (query.cursor.partition == PARTITION) {
		json_t *page = next_page(&query, EPOCH);

		total += (uint64_t)json_integer_value(json_object_get(page, "count"));
		json_decref(page);
	}
	return total;
}

static void keys_are_counted_by_what_they_begin_with(void)
{
	uint8_t key[UNIT_KEY_SIZE];

	begin();
	fill(0, 600, 0);
	unit_dataplane_key(key, PARTITION, 7);
	CU_ASSERT_EQUAL(count("", 0), 600);
	CU_ASSERT_EQUAL(count((const char *)key, UNIT_KEY_SIZE - sizeof(uint64_t)), 600);
	CU_ASSERT_EQUAL(count((const char *)key, UNIT_KEY_SIZE - sizeof(uint64_t) + 1),
			3); /* 7, 263, 519 */
	CU_ASSERT_EQUAL(count((const char *)key, UNIT_KEY_SIZE), 1);
	CU_ASSERT_EQUAL(count("no such key", 11), 0);
	unit_dataplane_destroy(&dataplane);
}

static void expired_items_are_left_out_and_others_tell_their_time(void)
{
	struct key_query query = { .cursor = { .partition = PARTITION }, .prefix = "" };
	const json_t *keys, *key;
	json_t *page;

	begin();
	fill(1, 2, NOW_MS);
	fill(2, 3, NOW_MS + 5000);
	page = next_page(&query, EPOCH);
	keys = json_object_get(page, "keys");
	CU_ASSERT_EQUAL_FATAL(json_array_size(keys), 1);
	key = json_array_get(keys, 0);
	CU_ASSERT_EQUAL(key_number(key), 2);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(key, "ttl_ms")), 5000);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(key, "size")), 8);
	json_decref(page);
	unit_dataplane_destroy(&dataplane);
}

/* A partition that went away and came back has its keys in other slots, and perhaps fewer slots. */
static void a_walk_begins_anew_at_another_epoch_and_stays_within_the_slots_there_are(void)
{
	struct key_query query = {
		.cursor = { .partition = PARTITION, .slot = 3, .end = 5, .epoch = EPOCH },
		.prefix = ""
	};
	json_t *page;

	begin();
	fill(0, 4, 0);
	json_decref(next_page(&query, EPOCH + 1));
	CU_ASSERT_EQUAL(query.cursor.partition, PARTITION + 1);
	query.cursor = (struct key_cursor){ PARTITION, 1000000, 2000000, EPOCH };
	json_decref(next_page(&query, EPOCH));
	CU_ASSERT_EQUAL(query.cursor.partition, PARTITION + 1);
	query.cursor = (struct key_cursor){ PARTITION, 1, 4, EPOCH + 1 };
	page = next_page(&query, EPOCH);
	note(page);
	json_decref(page);
	for (uint32_t i = 0; i < 4; i++)
		CU_ASSERT_EQUAL(seen[i], 1);
	unit_dataplane_destroy(&dataplane);
}

static void a_count_does_not_go_on_within_a_partition_that_has_moved(void)
{
	begin();
	fill(0, 4, 0);
	for (uint32_t i = 0; i < 4; i++) {
		const uint32_t slot = i / 2 * 3, epoch = EPOCH + i % 2;
		struct key_query query = { .cursor = { PARTITION, slot, 5, EPOCH },
					   .prefix = "k",
					   .prefix_size = 1,
					   .is_count = true };

		json_decref(next_page(&query, epoch));
		CU_ASSERT_EQUAL(query.is_outdated, slot > 0 && epoch != EPOCH);
	}
	unit_dataplane_destroy(&dataplane);
}

static void a_cursor_is_four_numbers(void)
{
	static const char *const others[] = {
		"", "1.2.3", "1.2.3.4.5", "1.2.3.x", "a", "1.2.3.4 "
	};
	struct key_cursor cursor = { 4095, UINT32_MAX, UINT32_MAX, UINT32_MAX }, read;
	char text[KEY_CURSOR_TEXT_SIZE];

	key_cursor_write(&cursor, text);
	CU_ASSERT_STRING_EQUAL(text, "4095.4294967295.4294967295.4294967295");
	CU_ASSERT(key_cursor_read(&read, text));
	CU_ASSERT(memcmp(&read, &cursor, sizeof(read)) == 0);
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		CU_ASSERT_FALSE(key_cursor_read(&read, others[i]));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_key_is_in_one_page_while_others_come_and_go),
		UNIT_TEST(keys_are_counted_by_what_they_begin_with),
		UNIT_TEST(expired_items_are_left_out_and_others_tell_their_time),
		UNIT_TEST(a_walk_begins_anew_at_another_epoch_and_stays_within_the_slots_there_are),
		UNIT_TEST(a_count_does_not_go_on_within_a_partition_that_has_moved),
		UNIT_TEST(a_cursor_is_four_numbers),
		UNIT_TEST(a_page_goes_on_into_the_partitions_that_the_node_may_list),
		UNIT_TEST(packed_pages_have_each_key_once_with_its_expiry),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("key_page", tests);
}
