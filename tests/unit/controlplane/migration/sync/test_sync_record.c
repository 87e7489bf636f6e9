/* SPDX-License-Identifier: BSD-3-Clause */
/* Batches of records and their acknowledgements: round trips, truncation, corruption. */
#include "controlplane/migration/window/sync_batch.h"
#include "storage/record.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <string.h>

#define FRAME_SIZE 65536u

static const struct sync_batch batch_ids = {
	.job = 7, .attempt = 2, .partition = 63, .first = 5
};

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

	sync_batch_writer_init(&writer, bytes, FRAME_SIZE);
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT(sync_batch_writer_add(&writer, &records[i]));
	return sync_batch_writer_finish(&writer, &batch_ids);
}

static int decode_batch(struct sync_batch *batch, const uint8_t *bytes, size_t size)
{
	struct sync_frame frame;
	int result = sync_frame_decode(&frame, bytes, size);

	return result != 0 ? result : sync_batch_decode(batch, &frame);
}

static void test_records_come_back_equal(void)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);
	struct sync_batch batch;
	struct record record;
	size_t offset = 0;

	CU_ASSERT_EQUAL_FATAL(decode_batch(&batch, bytes, size), 0);
	CU_ASSERT_EQUAL(batch.job, 7);
	CU_ASSERT_EQUAL(batch.attempt, 2);
	CU_ASSERT_EQUAL(batch.partition, 63);
	CU_ASSERT_EQUAL(batch.first, 5);
	CU_ASSERT_EQUAL(batch.count, 3);
	CU_ASSERT_EQUAL(batch.first + batch.count, 8);

	CU_ASSERT_FATAL(sync_batch_next(&batch, &offset, &record));
	CU_ASSERT_EQUAL(record.version, 1);
	CU_ASSERT_EQUAL(record.expires_at_ms, UINT64_C(0xfedcba987654));
	CU_ASSERT(record.key_size == 5 && memcmp(record.key, "apple", 5) == 0);
	CU_ASSERT(record.value_size == 3 && memcmp(record.value, "red", 3) == 0);
	CU_ASSERT_FALSE(record.is_tombstone);
	CU_ASSERT_FATAL(sync_batch_next(&batch, &offset, &record));
	CU_ASSERT_EQUAL(record.version, UINT64_MAX);
	CU_ASSERT(record.key_size == 4 && memcmp(record.key, "pear", 4) == 0);
	CU_ASSERT(record.is_tombstone);
	CU_ASSERT_FATAL(sync_batch_next(&batch, &offset, &record));
	CU_ASSERT_EQUAL(record.value_size, 0);
	CU_ASSERT_FALSE(record.is_tombstone);
	CU_ASSERT_FALSE(sync_batch_next(&batch, &offset, &record));
}

static size_t write_one(uint8_t *bytes, const struct record *record)
{
	struct sync_batch_writer writer;

	sync_batch_writer_init(&writer, bytes, FRAME_SIZE);
	CU_ASSERT(sync_batch_writer_add(&writer, record));
	return sync_batch_writer_finish(&writer, &batch_ids);
}

static void test_client_flags_stand_behind_the_value(void)
{
	uint8_t *record_at, bytes[FRAME_SIZE];
	struct record record = item("apple", "red", 1);
	struct sync_batch batch;
	size_t offset = 0;
	size_t size;

	record.client_flags = 0x01020304;
	size = write_one(bytes, &record);
	record_at = bytes + SYNC_FRAME_HEADER_SIZE + SYNC_BATCH_HEADER_SIZE;
	CU_ASSERT_EQUAL(record_at[15], 7); /* of the value */
	CU_ASSERT_EQUAL(record_at[17], 2);
	CU_ASSERT_EQUAL(memcmp(record_at + SYNC_RECORD_HEADER_SIZE, "applered\1\2\3\4", 12), 0);
	CU_ASSERT_EQUAL_FATAL(decode_batch(&batch, bytes, size), 0);
	CU_ASSERT_FATAL(sync_batch_next(&batch, &offset, &record));
	CU_ASSERT_EQUAL(record.client_flags, 0x01020304);
	CU_ASSERT(record.value_size == 3 && memcmp(record.value, "red", 3) == 0);
	CU_ASSERT_FALSE(sync_batch_next(&batch, &offset, &record));
}

static void test_marks_travel_with_their_record(void)
{
	struct record record = item("apple", "red", 1), read;
	uint8_t plain[FRAME_SIZE], bytes[FRAME_SIZE];
	size_t size = write_one(plain, &record);
	struct sync_batch_writer writer;
	struct sync_batch batch;

	for (record.marks = 0; record.marks <= ITEM_USE; record.marks++) {
		size_t offset = 0;

		sync_batch_writer_init(&writer, bytes, FRAME_SIZE);
		CU_ASSERT(sync_batch_writer_add(&writer, &record));
		CU_ASSERT_EQUAL(sync_batch_writer_finish(&writer, &batch_ids), size);
		CU_ASSERT_EQUAL_FATAL(decode_batch(&batch, bytes, size), 0);
		CU_ASSERT_FATAL(sync_batch_next(&batch, &offset, &read));
		CU_ASSERT(read.marks == record.marks && read.value_size == 3);
	}
}

static void test_the_largest_record_fits_the_smallest_buffer(void)
{
	static uint8_t bytes[SYNC_BATCH_FRAME_SIZE_MIN];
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
	struct sync_batch batch;
	size_t size;

	memset(value, 'v', sizeof(value));
	sync_batch_writer_init(&writer, bytes, sizeof(bytes));
	CU_ASSERT(sync_batch_writer_add(&writer, &record));
	CU_ASSERT_FALSE(sync_batch_writer_add(&writer, &small));
	size = sync_batch_writer_finish(&writer, &batch_ids);
	CU_ASSERT_EQUAL(size, sizeof(bytes));
	CU_ASSERT_EQUAL(decode_batch(&batch, bytes, size), 0);
	CU_ASSERT_EQUAL(batch.count, 1);
	CU_ASSERT_FATAL(sync_batch_next(&batch, &(size_t){ 0 }, &small));
	CU_ASSERT(small.has_xmeta && small.value_size == ITEM_BODY_SIZE_MAX);
}

static void test_a_batch_cut_at_any_byte_is_refused(void)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);
	struct sync_batch batch;

	for (size_t cut = 0; cut < size; cut++)
		CU_ASSERT_NOT_EQUAL(decode_batch(&batch, bytes, cut), 0);
	for (size_t cut = 0; cut < size - SYNC_FRAME_HEADER_SIZE; cut++) {
		uint8_t copy[1024];

		memcpy(copy, bytes, size);
		CU_ASSERT_EQUAL(
			decode_batch(&batch, copy, sync_frame_seal(copy, SYNC_FRAME_BATCH, cut)),
			-EINVAL);
	}
}

/* Changes the byte at 'at' of the payload to 'to', seals the frame anew and decodes it. */
static int decode_changed(size_t at, uint8_t to)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);
	struct sync_batch batch;

	bytes[SYNC_FRAME_HEADER_SIZE + at] = to;
	size = sync_frame_seal(bytes, SYNC_FRAME_BATCH, size - SYNC_FRAME_HEADER_SIZE);
	return decode_batch(&batch, bytes, size);
}

static void test_malformed_records_are_refused(void)
{
	const size_t first = SYNC_BATCH_HEADER_SIZE;
	const size_t second = first + SYNC_RECORD_HEADER_SIZE + 8;

	CU_ASSERT_EQUAL(decode_changed(0, 0), 0);
	CU_ASSERT_EQUAL(decode_changed(7, 0), -EINVAL);             /* job 0 */
	CU_ASSERT_EQUAL(decode_changed(11, 0), -EINVAL);            /* attempt 0 */
	CU_ASSERT_EQUAL(decode_changed(12, 0x10), -EINVAL);         /* partition 4,096 + 63 */
	CU_ASSERT_EQUAL(decode_changed(23, 0), -EINVAL);            /* first 0 */
	CU_ASSERT_EQUAL(decode_changed(27, 2), -EINVAL);            /* one record too many */
	CU_ASSERT_EQUAL(decode_changed(27, 4), -EINVAL);            /* one too few */
	CU_ASSERT_EQUAL(decode_changed(27, 0), -EINVAL);            /* none */
	CU_ASSERT_EQUAL(decode_changed(first + 7, 0), -EINVAL);     /* version 0 */
	CU_ASSERT_EQUAL(decode_changed(first + 14, 0xff), -EINVAL); /* value too long */
	CU_ASSERT_EQUAL(decode_changed(first + 16, 0), -EINVAL);    /* no key */
	CU_ASSERT_EQUAL(decode_changed(first + 16, 251), -EINVAL);  /* key too long */
	CU_ASSERT_EQUAL(decode_changed(first + 17, 4), -EINVAL);    /* unknown flag */
	CU_ASSERT_EQUAL(decode_changed(first + 17, 2), -EINVAL);    /* no room for client flags */
	CU_ASSERT_EQUAL(decode_changed(first + 17, 32),
			-EINVAL); /* no room for extended metadata */
	CU_ASSERT_EQUAL(decode_changed(first + 17, 1), -EINVAL);    /* a tombstone with a value */
	CU_ASSERT_EQUAL(decode_changed(second + 13, 1), -EINVAL);   /* a tombstone that expires */
	CU_ASSERT_EQUAL(decode_changed(second + 17, 0), 0);         /* an item, as good as any */
}

static void test_random_records_are_refused(void)
{
	uint64_t seed = 3;

	for (uint32_t i = 0; i < 20000; i++) {
		uint8_t bytes[256];
		struct sync_batch batch;
		size_t size = SYNC_FRAME_HEADER_SIZE + unit_random(&seed) % 200;

		for (size_t b = 0; b < sizeof(bytes); b++)
			bytes[b] = (uint8_t)unit_random(&seed);
		sync_frame_seal(bytes, SYNC_FRAME_BATCH, size - SYNC_FRAME_HEADER_SIZE);
		CU_ASSERT_EQUAL(decode_batch(&batch, bytes, size), -EINVAL);
	}
}

/* ---- acknowledgements ---- */

/* Reads 'ack' back from a frame whose payload is 'more' bytes longer than it was written. */
static int pass_ack(struct sync_ack ack, int more, struct sync_ack *back)
{
	uint8_t bytes[2 * SYNC_ACK_FRAME_SIZE] = { 0 };
	size_t size = (size_t)((int)SYNC_ACK_FRAME_SIZE + more);
	struct sync_frame frame;

	sync_ack_encode(&ack, bytes);
	if (more != 0)
		sync_frame_seal(bytes, SYNC_FRAME_ACK, size - SYNC_FRAME_HEADER_SIZE);
	CU_ASSERT_EQUAL_FATAL(sync_frame_decode(&frame, bytes, size), 0);
	return sync_ack_decode(back, &frame);
}

static void test_an_ack_comes_back_equal_also_with_later_fields(void)
{
	const struct sync_ack ack = { UINT64_MAX, UINT64_MAX - 1, 4095, MIGRATION_OUT_OF_MEMORY };
	struct sync_ack back;

	for (int more = 0; more <= 8; more += 8) {
		CU_ASSERT_EQUAL(pass_ack(ack, more, &back), 0);
		CU_ASSERT(back.job == ack.job && back.batch == ack.batch);
		CU_ASSERT(back.partition == ack.partition && back.reason == ack.reason);
	}
	CU_ASSERT_EQUAL(pass_ack((struct sync_ack){ .job = 1, .reason = 999 }, 0, &back), 0);
	CU_ASSERT_EQUAL(back.reason, MIGRATION_OTHER);
}

static void test_a_malformed_ack_is_refused(void)
{
	struct sync_ack back;

	CU_ASSERT_EQUAL(pass_ack((struct sync_ack){ .job = 1 }, -1, &back), -EINVAL);
	CU_ASSERT_EQUAL(pass_ack((struct sync_ack){ .job = 0 }, 0, &back), -EINVAL);
	CU_ASSERT_EQUAL(pass_ack((struct sync_ack){ .job = 1, .partition = 4096 }, 0, &back),
			-EINVAL);
}

static void test_kinds_of_frames_are_not_mixed_up(void)
{
	uint8_t bytes[FRAME_SIZE];
	size_t size = write_three(bytes);
	struct sync_frame frame;
	struct sync_batch batch;
	struct sync_ack ack;

	CU_ASSERT_EQUAL_FATAL(sync_frame_decode(&frame, bytes, size), 0);
	CU_ASSERT_EQUAL(sync_ack_decode(&ack, &frame), -EINVAL);
	sync_frame_seal(bytes, SYNC_FRAME_ACK, size - SYNC_FRAME_HEADER_SIZE);
	CU_ASSERT_EQUAL(decode_batch(&batch, bytes, size), -EINVAL);
	sync_frame_seal(bytes, (enum sync_frame_kind)3, size - SYNC_FRAME_HEADER_SIZE);
	CU_ASSERT_EQUAL(sync_frame_decode(&frame, bytes, size), -EINVAL);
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
		UNIT_TEST(test_an_ack_comes_back_equal_also_with_later_fields),
		UNIT_TEST(test_a_malformed_ack_is_refused),
		UNIT_TEST(test_kinds_of_frames_are_not_mixed_up),
		{ NULL, NULL },
	};

	return unit_run("sync_record", tests);
}
