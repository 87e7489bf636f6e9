/* SPDX-License-Identifier: BSD-3-Clause */
/* Batches of records: round trips, truncation, corruption. */
#include "controlplane/migration/sync/sync_record.h"
#include "storage/record.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <string.h>

#define FRAME_SIZE 65536u

static struct record found[3];

static int decode(const uint8_t *bytes, size_t size, uint32_t count)
{
	return sync_records_read(bytes, size, found, count) ? 0 : -EINVAL;
}

static struct record item(const char *key, const char *value, uint64_t version)
{
	return (struct record){ .version = version,
				.expires_at_ms = UINT64_C(0xfedcba987654),
				.key = (const uint8_t *)key,
				.key_size = (uint8_t)strlen(key),
				.value = (const uint8_t *)value,
				.value_size = (uint16_t)strlen(value) };
}

static struct record tombstone(const char *key, uint64_t version)
{
	return (struct record){ .version = version,
				.key = (const uint8_t *)key,
				.key_size = (uint8_t)strlen(key),
				.is_tombstone = true };
}

/* A frame of an item, a tombstone and an item with an empty value. */
static size_t write_three(uint8_t *bytes)
{
	struct record records[] = { item("apple", "red", 1), tombstone("pear", UINT64_MAX),
				    item("plum", "", 3) };
	struct sync_batch_writer writer;

	writer = (struct sync_batch_writer){ .bytes = bytes, .size_max = FRAME_SIZE };
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT(sync_batch_writer_add(&writer, &records[i]));
	return writer.size;
}

static void test_records_come_back_equal(void)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);
	struct record record;

	CU_ASSERT_EQUAL_FATAL(decode(bytes, size, 3), 0);

	record = found[0];
	CU_ASSERT_EQUAL(record.version, 1);
	CU_ASSERT_EQUAL(record.expires_at_ms, UINT64_C(0xfedcba987654));
	CU_ASSERT(record.key_size == 5 && memcmp(record.key, "apple", 5) == 0);
	CU_ASSERT(record.value_size == 3 && memcmp(record.value, "red", 3) == 0);
	CU_ASSERT_FALSE(record.is_tombstone);
	record = found[1];
	CU_ASSERT_EQUAL(record.version, UINT64_MAX);
	CU_ASSERT(record.key_size == 4 && memcmp(record.key, "pear", 4) == 0);
	CU_ASSERT(record.is_tombstone);
	record = found[2];
	CU_ASSERT_EQUAL(record.value_size, 0);
	CU_ASSERT_FALSE(record.is_tombstone);
}

static size_t write_one(uint8_t *bytes, const struct record *record)
{
	struct sync_batch_writer writer;

	writer = (struct sync_batch_writer){ .bytes = bytes, .size_max = FRAME_SIZE };
	CU_ASSERT(sync_batch_writer_add(&writer, record));
	return writer.size;
}

static void test_client_flags_stand_behind_the_value(void)
{
	uint8_t *record_at, bytes[FRAME_SIZE];
	struct record record = item("apple", "red", 1);
	size_t size;

	record.client_flags = 0x01020304;
	size = write_one(bytes, &record);
	record_at = bytes;
	CU_ASSERT_EQUAL(record_at[15], 7); /* of the value */
	CU_ASSERT_EQUAL(record_at[17], 2);
	CU_ASSERT_EQUAL(memcmp(record_at + SYNC_RECORD_HEADER_SIZE, "applered\1\2\3\4", 12), 0);
	CU_ASSERT_EQUAL_FATAL(decode(bytes, size, 1), 0);
	record = found[0];
	CU_ASSERT_EQUAL(record.client_flags, 0x01020304);
	CU_ASSERT(record.value_size == 3 && memcmp(record.value, "red", 3) == 0);
}

static void test_marks_travel_with_their_record(void)
{
	struct record record = item("apple", "red", 1), read;
	uint8_t plain[FRAME_SIZE], bytes[FRAME_SIZE];
	size_t size = write_one(plain, &record);
	struct sync_batch_writer writer;

	for (record.marks = 0; record.marks <= ITEM_USE; record.marks++) {

		writer = (struct sync_batch_writer){ .bytes = bytes, .size_max = FRAME_SIZE };
		CU_ASSERT(sync_batch_writer_add(&writer, &record));
		CU_ASSERT_EQUAL(writer.size, size);
		CU_ASSERT_EQUAL_FATAL(decode(bytes, size, 1), 0);
		read = found[0];
		CU_ASSERT(read.marks == record.marks && read.value_size == 3);
	}
}

static void test_the_largest_record_fits_the_smallest_buffer(void)
{
	static uint8_t bytes[SYNC_RECORD_SIZE_MAX];
	static uint8_t value[ITEM_BODY_SIZE_MAX];
	uint8_t key[KEY_SIZE_MAX] = { 1 };
	struct record record = { .version = 1,
				 .key = key,
				 .key_size = KEY_SIZE_MAX,
				 .value = value,
				 .value_size = ITEM_BODY_SIZE_MAX,
				 .has_xmeta = true,
				 .client_flags = 1 };
	struct record small = item("k", "", 2);
	struct sync_batch_writer writer;
	size_t size;

	memset(value, 'v', sizeof(value));
	writer = (struct sync_batch_writer){ .bytes = bytes, .size_max = sizeof(bytes) };
	CU_ASSERT(sync_batch_writer_add(&writer, &record));
	CU_ASSERT_FALSE(sync_batch_writer_add(&writer, &small));
	size = writer.size;
	CU_ASSERT_EQUAL(size, sizeof(bytes));
	CU_ASSERT_EQUAL(decode(bytes, size, 1), 0);
	small = found[0];
	CU_ASSERT(small.has_xmeta && small.value_size == ITEM_BODY_SIZE_MAX);
}

static void test_a_batch_cut_at_any_byte_is_refused(void)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);

	for (size_t cut = 0; cut < size; cut++)
		CU_ASSERT_NOT_EQUAL(decode(bytes, cut, 3), 0);
	CU_ASSERT_NOT_EQUAL(decode(bytes, size, 2), 0);
}

/* Changes the byte at 'at' of the payload to 'to', and decodes it. */
static int decode_changed(size_t at, uint8_t to)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);

	bytes[at] = to;
	return decode(bytes, size, 3);
}

static void test_malformed_records_are_refused(void)
{
	const size_t second = SYNC_RECORD_HEADER_SIZE + 8;

	CU_ASSERT_EQUAL(decode_changed(7, 0), -EINVAL);     /* version 0 */
	CU_ASSERT_EQUAL(decode_changed(14, 0xff), -EINVAL); /* value too long */
	CU_ASSERT_EQUAL(decode_changed(16, 0), -EINVAL);    /* no key */
	CU_ASSERT_EQUAL(decode_changed(16, 251), -EINVAL);  /* key too long */
	CU_ASSERT_EQUAL(decode_changed(17, 4), -EINVAL);    /* unknown flag */
	CU_ASSERT_EQUAL(decode_changed(17, 2), -EINVAL);    /* no room for client flags */
	CU_ASSERT_EQUAL(decode_changed(17, 32), -EINVAL);   /* no room for extended metadata */
	CU_ASSERT_EQUAL(decode_changed(17, 1), -EINVAL);    /* a tombstone with a value */
	CU_ASSERT_EQUAL(decode_changed(second + 13, 1), -EINVAL);   /* a tombstone that expires */
	CU_ASSERT_EQUAL(decode_changed(second + 17, 0), 0);         /* an item, as good as any */
}

static void test_random_records_are_refused(void)
{
	uint64_t seed = 3;

	for (uint32_t i = 0; i < 20000; i++) {
		uint8_t bytes[256];
		size_t size = unit_random(&seed) % 200;

		for (size_t b = 0; b < sizeof(bytes); b++)
			bytes[b] = (uint8_t)unit_random(&seed);
		CU_ASSERT_EQUAL(decode(bytes, size, 3), -EINVAL);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_records_come_back_equal),
		UNIT_TEST(test_client_flags_stand_behind_the_value),
		UNIT_TEST(test_marks_travel_with_their_record),
		UNIT_TEST(test_the_largest_record_fits_the_smallest_buffer),
		UNIT_TEST(test_a_batch_cut_at_any_byte_is_refused),
		UNIT_TEST(test_malformed_records_are_refused),
		UNIT_TEST(test_random_records_are_refused),
		{ NULL, NULL },
	};

	return unit_run("sync_record", tests);
}
