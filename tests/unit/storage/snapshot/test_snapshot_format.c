/* SPDX-License-Identifier: BSD-3-Clause */
/* The bytes of a snapshot: what this release writes, and what it makes of those of later ones. */
#include "storage/snapshot/snapshot_format.h"

#include <string.h>

#include "tests/unit/unit.h"

/* ---- records ---- */

static const uint8_t *bytes_of(const char *text)
{
	return (const uint8_t *)text;
}

static size_t write_record(uint8_t *bytes, const struct snapshot_record *record)
{
	uint8_t *value = snapshot_record_write(bytes, record);

	if (record->value)
		memcpy(value, record->value, record->value_size);
	return snapshot_record_size(record);
}

static void records_come_back_equal(void)
{
	static const struct snapshot_record records[] = {
		{ .version = 1, .key = (const uint8_t *)"a", .key_size = 1 },
		{ .version = UINT64_MAX,
		  .expires_at_ms = UINT64_C(1) << 47,
		  .key = (const uint8_t *)"\0b",
		  .key_size = 2,
		  .value = (const uint8_t *)"value",
		  .value_size = 5 },
		{ .version = 3,
		  .client_flags = UINT32_MAX,
		  .key = (const uint8_t *)"c",
		  .key_size = 1,
		  .value = (const uint8_t *)"\0",
		  .value_size = 1 },
		{ .version = 4,
		  .expires_at_ms = 5,
		  .client_flags = 6,
		  .parts_id = 2,
		  .key = (const uint8_t *)"d",
		  .key_size = 1 },
	};
	uint8_t bytes[256];
	size_t size = 0, offset = 0;
	struct snapshot_record read;

	for (uint32_t i = 0; i < 4; i++)
		size += write_record(bytes + size, &records[i]);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_TRUE_FATAL(snapshot_record_next(bytes, size, &offset, &read));
		CU_ASSERT_EQUAL(read.version, records[i].version);
		CU_ASSERT_EQUAL(read.expires_at_ms, records[i].expires_at_ms);
		CU_ASSERT_EQUAL(read.client_flags, records[i].client_flags);
		CU_ASSERT_EQUAL(read.parts_id, records[i].parts_id);
		CU_ASSERT_EQUAL_FATAL(read.key_size, records[i].key_size);
		CU_ASSERT_EQUAL(memcmp(read.key, records[i].key, read.key_size), 0);
		CU_ASSERT_EQUAL_FATAL(read.value_size, records[i].value_size);
		CU_ASSERT_TRUE(read.value_size == 0 ||
			       memcmp(read.value, records[i].value, read.value_size) == 0);
	}
	CU_ASSERT_EQUAL(offset, size);
	CU_ASSERT_FALSE(snapshot_record_next(bytes, size, &offset, &read));
}

/* A later release may add fields between those that are known and the key. */
static void fields_of_later_releases_are_skipped(void)
{
	const struct snapshot_record record = { .version = 7,
						.expires_at_ms = 8,
						.key = bytes_of("key"),
						.key_size = 3,
						.value = bytes_of("value"),
						.value_size = 5 };
	uint8_t bytes[128];
	size_t size = write_record(bytes, &record), offset = 0;
	struct snapshot_record read;

	memmove(bytes + 30, bytes + 24, size - 24);
	memset(bytes + 24, 0xee, 6);
	bytes[5] = 30;
	bytes[6] |= 0x80;
	CU_ASSERT_TRUE_FATAL(snapshot_record_next(bytes, size + 6, &offset, &read));
	CU_ASSERT_EQUAL(offset, size + 6);
	CU_ASSERT_EQUAL(read.expires_at_ms, 8);
	CU_ASSERT_EQUAL(memcmp(read.key, "keyvalue", 8), 0);
}

static void a_record_cut_at_any_byte_is_refused(void)
{
	const struct snapshot_record record = { .version = 7,
						.expires_at_ms = 8,
						.client_flags = 9,
						.key = bytes_of("key"),
						.key_size = 3,
						.value = bytes_of("value"),
						.value_size = 5 };
	uint8_t bytes[128];
	size_t size = write_record(bytes, &record);
	struct snapshot_record read;

	for (size_t cut = 0; cut < size; cut++) {
		size_t offset = 0;

		CU_ASSERT_FALSE(snapshot_record_next(bytes, cut, &offset, &read));
		CU_ASSERT_EQUAL(offset, 0);
	}
}

/* ---- heads ---- */

static const struct snapshot_head example = { .id = 11,
					      .saved_ms = 12,
					      .size = 4096,
					      .partitions_at = 1024,
					      .items = 13,
					      .memory = 14,
					      .release = "0.1.0" };

static void a_head_says_what_it_is(void)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	struct snapshot_head head;

	snapshot_head_write(bytes, &example);
	CU_ASSERT_EQUAL(snapshot_head_read(&head, bytes, sizeof(bytes)), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(head.version, 1);
	CU_ASSERT_EQUAL(head.head_size, SNAPSHOT_HEAD_SIZE);
	CU_ASSERT_EQUAL(head.id, 11);
	CU_ASSERT_EQUAL(head.saved_ms, 12);
	CU_ASSERT_EQUAL(head.size, 4096);
	CU_ASSERT_EQUAL(head.partitions_at, 1024);
	CU_ASSERT_EQUAL(head.items, 13);
	CU_ASSERT_EQUAL(head.memory, 14);
	CU_ASSERT_STRING_EQUAL(head.release, "0.1.0");
	for (uint32_t bit = 0; bit < 8 * SNAPSHOT_HEAD_SIZE; bit++) {
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
		CU_ASSERT_EQUAL(snapshot_head_read(&head, bytes, sizeof(bytes)),
				bit < 64 ? SNAPSHOT_FOREIGN : SNAPSHOT_DAMAGED);
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	CU_ASSERT_EQUAL(snapshot_head_read(&head, bytes, 100), SNAPSHOT_DAMAGED);
	CU_ASSERT_EQUAL(snapshot_head_read(&head, bytes, 7), SNAPSHOT_FOREIGN);
}

/* ---- partitions ---- */

static void partitions_come_back_equal(void)
{
	static const struct snapshot_partition rows[] = {
		{ .partition = 0, .epoch = 1, .epoch_last = 1, .version = 5 },
		{ .partition = 7,
		  .epoch = 2,
		  .epoch_last = 9,
		  .version = 6,
		  .flushed = 3,
		  .flush_at_ms = 4,
		  .items = 8 },
	};
	static struct snapshot_partition read[PARTITION_COUNT_MAX];
	uint8_t contents[256];
	struct snapshot_section section = { .count = 2 };
	uint32_t partition_count;

	section.size = snapshot_partitions_write(contents, 8, rows, 2);
	CU_ASSERT_TRUE_FATAL(snapshot_partitions_read(contents, &section, &partition_count, read));
	CU_ASSERT_EQUAL(partition_count, 8);
	CU_ASSERT_EQUAL(read[1].partition, 7);
	CU_ASSERT_EQUAL(read[1].epoch, 2);
	CU_ASSERT_EQUAL(read[1].epoch_last, 9);
	CU_ASSERT_EQUAL(read[1].version, 6);
	CU_ASSERT_EQUAL(read[1].flushed, 3);
	CU_ASSERT_EQUAL(read[1].flush_at_ms, 4);
	CU_ASSERT_EQUAL(read[1].items, 8);
	section.count = 3;
	CU_ASSERT_FALSE(snapshot_partitions_read(contents, &section, &partition_count, read));
	section.count = 2;
	contents[8 + SNAPSHOT_PARTITION_SIZE] = 0; /* the same partition twice */
	CU_ASSERT_FALSE(snapshot_partitions_read(contents, &section, &partition_count, read));
}

/* The first scan ends last, so it has the higher version, but it may lack the writes from 10 on. */
static void a_scan_that_began_later_ranks_higher(void)
{
	const struct snapshot_partition rows[] = {
		{ .epoch = 1, .version = version_make(1, 40), .version_lag = 30 },
		{ .partition = 1, .epoch = 1, .version = version_make(1, 20), .saved_ms = 7 },
	};
	static struct snapshot_partition read[PARTITION_COUNT_MAX];
	uint8_t contents[256];
	struct snapshot_section section = { .count = 2 };
	uint32_t partition_count;

	section.size = snapshot_partitions_write(contents, 8, rows, 2);
	CU_ASSERT_TRUE_FATAL(snapshot_partitions_read(contents, &section, &partition_count, read));
	CU_ASSERT_EQUAL(read[0].version, rows[0].version);
	CU_ASSERT_EQUAL(read[1].saved_ms, 7);
	CU_ASSERT(snapshot_partition_rank(&read[0]) < snapshot_partition_rank(&read[1]));
	contents[8 + SNAPSHOT_LAGGING_PARTITION_SIZE - 1] = 0xff; /* a lag above the version */
	CU_ASSERT_FALSE(snapshot_partitions_read(contents, &section, &partition_count, read));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(records_come_back_equal),
		UNIT_TEST(fields_of_later_releases_are_skipped),
		UNIT_TEST(a_record_cut_at_any_byte_is_refused),
		UNIT_TEST(a_head_says_what_it_is),
		UNIT_TEST(partitions_come_back_equal),
		UNIT_TEST(a_scan_that_began_later_ranks_higher),
		{ NULL, NULL },
	};

	return unit_run("storage_snapshot_format", tests);
}
