/* SPDX-License-Identifier: BSD-3-Clause */
/* A converted snapshot has the same items in other partitions, and a failed conversion leaves the old one. */
#include "controlplane/snapshot/snapshot_convert.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/wire/wire_partition.h"
#include "tests/unit/unit.h"

/* The old file has so many items in each of its partitions. All partitions use the same versions. */
#define OLD_PARTITIONS 4u
#define ROW_ITEMS 300u
#define ITEMS (OLD_PARTITIONS * ROW_ITEMS)
#define OLD_ID 5u
#define OLD_EPOCH 3u
#define SAVED_MS 1000u
/* Partition 0 has flushed its first items. Partition 1 will be flushed at this time. */
#define FLUSHED_ITEMS 10u
#define FLUSH_AT_MS 5000u
/* The newest write was a delete, so no item has this version. */
#define LAST_VERSION version_make(OLD_EPOCH, 9000)

static char path[] = "/tmp/godwit-unit-convert-XXXXXX";
static uint8_t values[100000 + ITEMS];
static uint8_t room[SNAPSHOT_ROOM_BEFORE + sizeof(values) + 1024];
static uint8_t *const contents = room + SNAPSHOT_ROOM_BEFORE;

/* The key is the four bytes of '*number'. */
static struct snapshot_record item_of(const uint32_t *number)
{
	const uint32_t n = *number;

	return (struct snapshot_record){ .version = version_make(OLD_EPOCH, 1 + n % ROW_ITEMS),
					 .expires_at_ms = n % 3 == 0 ? 2000 + n : 0,
					 .client_flags = n % 5,
					 .key = (const uint8_t *)number,
					 .key_size = sizeof(*number),
					 .value = values + n,
					 .value_size = n % 100 == 50 ? 100000 : n,
					 .is_hash = n % 7 == 0 };
}

static void append(struct snapshot_file *file, struct snapshot_section section)
{
	CU_ASSERT_EQUAL_FATAL(snapshot_file_append(file, &section, contents), 0);
}

static struct snapshot_file *write_old_file(void)
{
	struct snapshot_head head = { .saved_ms = SAVED_MS, .clock.calendar_ahead_ms = 77 };
	struct snapshot_partition rows[OLD_PARTITIONS];
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_file *file;
	uint32_t size;

	unlink(path);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&file, path, problem), 0);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_begin(file, OLD_ID, false), 0);
	for (uint32_t n = 0; n < ITEMS; n++) {
		const struct snapshot_record item = item_of(&n);

		memcpy(snapshot_record_write(contents, &item), item.value, item.value_size);
		append(file,
		       (struct snapshot_section){ .kind = SNAPSHOT_ITEMS,
						  .partition = n / ROW_ITEMS,
						  .count = 1,
						  .size = (uint32_t)snapshot_record_size(&item) });
	}
	for (uint32_t p = 0; p < OLD_PARTITIONS; p++)
		rows[p] =
			(struct snapshot_partition){ .partition = p,
						     .epoch = 1,
						     .epoch_last = OLD_EPOCH,
						     .version = version_make(OLD_EPOCH, ROW_ITEMS),
						     .items = ROW_ITEMS };
	rows[0].flushed = version_make(OLD_EPOCH, FLUSHED_ITEMS);
	rows[1].flush_at_ms = FLUSH_AT_MS;
	rows[2].version = LAST_VERSION;
	head.partitions_at = snapshot_file_size(file);
	size = snapshot_partitions_write(contents, OLD_PARTITIONS, rows, OLD_PARTITIONS);
	append(file, (struct snapshot_section){
			     .kind = SNAPSHOT_PARTITIONS, .count = OLD_PARTITIONS, .size = size });
	append(file, (struct snapshot_section){ .kind = SNAPSHOT_CHANGES });
	CU_ASSERT_EQUAL_FATAL(snapshot_file_commit(file, &head, false), 0);
	return file;
}

static void open_file(struct snapshot_reader *reader, struct snapshot_info *info)
{
	CU_ASSERT_EQUAL_FATAL(snapshot_reader_open(reader, path), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL_FATAL(snapshot_reader_info(reader, info), SNAPSHOT_GOOD);
}

static bool is_below_limit(void *context, uint64_t bytes)
{
	return bytes < *(const uint64_t *)context;
}

/* Cancels when the new file has 'size_max' bytes. Closes 'file'. */
static int convert(struct snapshot_file *file, uint32_t count, bool has_slots, uint64_t size_max)
{
	struct snapshot_reader reader;
	struct snapshot_info info;
	int result;

	open_file(&reader, &info);
	result = snapshot_convert(&(struct snapshot_convert_options){ .file = file,
								      .info = &info,
								      .id = OLD_ID + 1,
								      .partition_count = count,
								      .has_slots = has_slots,
								      .goes_on = is_below_limit,
								      .context = &size_max });
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
	snapshot_file_close(file);
	return result;
}

/* Returns the item's number. */
static uint32_t check_item(const struct snapshot_record *found)
{
	struct snapshot_record item;
	uint32_t n;

	memcpy(&n, found->key, sizeof(n));
	CU_ASSERT_TRUE_FATAL(n >= FLUSHED_ITEMS && n < ITEMS);
	item = item_of(&n);
	if (n / ROW_ITEMS == 1 && item.expires_at_ms == 0)
		item.expires_at_ms = FLUSH_AT_MS;
	CU_ASSERT_EQUAL(found->expires_at_ms, item.expires_at_ms);
	CU_ASSERT_EQUAL(found->client_flags, item.client_flags);
	CU_ASSERT_EQUAL(found->is_hash, item.is_hash);
	CU_ASSERT_EQUAL_FATAL(found->value_size, item.value_size);
	CU_ASSERT_EQUAL(memcmp(found->value, item.value, item.value_size), 0);
	return n;
}

/* The versions of a partition must grow from record to record, so no two are equal. */
static void check_items(struct snapshot_reader *reader, const struct snapshot_info *info)
{
	uint64_t versions[PARTITION_COUNT_MAX] = { 0 }, counts[PARTITION_COUNT_MAX] = { 0 };
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	struct snapshot_record item;
	uint32_t seen[ITEMS] = { 0 };

	while (snapshot_reader_next(reader, &section, &buffer) == SNAPSHOT_GOOD) {
		const uint32_t p = section.partition;

		for (size_t at = 0; snapshot_record_next(buffer.bytes, section.size, &at, &item);) {
			seen[check_item(&item)]++;
			CU_ASSERT_EQUAL(wire_place_key(item.key, item.key_size,
						       info->partition_count,
						       reader->head.has_slots),
					p);
			CU_ASSERT_TRUE(item.version > LAST_VERSION && item.version > versions[p]);
			versions[p] = item.version;
		}
		counts[p] += section.count;
	}
	free(buffer.bytes);
	for (uint32_t n = 0; n < ITEMS; n++)
		CU_ASSERT_EQUAL(seen[n], n >= FLUSHED_ITEMS);
	for (uint32_t p = 0; p < info->row_count; p++) {
		CU_ASSERT_EQUAL(info->rows[p].items, counts[p]);
		CU_ASSERT_EQUAL(info->rows[p].version, versions[p] ?: LAST_VERSION);
		CU_ASSERT_EQUAL(info->rows[p].epoch_last, OLD_EPOCH);
	}
}

static void check_conversion(uint32_t count, bool has_slots)
{
	struct snapshot_reader reader;
	struct snapshot_info info;

	CU_ASSERT_EQUAL_FATAL(convert(write_old_file(), count, has_slots, UINT64_MAX), 0);
	open_file(&reader, &info);
	CU_ASSERT_EQUAL(reader.head.has_slots, has_slots);
	CU_ASSERT_EQUAL(reader.head.items, ITEMS - FLUSHED_ITEMS);
	CU_ASSERT_EQUAL(reader.head.saved_ms, SAVED_MS);
	CU_ASSERT_EQUAL(reader.head.clock.calendar_ahead_ms, 77);
	CU_ASSERT_EQUAL(info.partition_count, count);
	CU_ASSERT_EQUAL(info.row_count, count);
	CU_ASSERT_TRUE(info.is_outdated);
	check_items(&reader, &info);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
	unlink(path);
}

static void each_item_gets_its_partition_and_a_version_of_its_own(void)
{
	check_conversion(1, false);
	check_conversion(OLD_PARTITIONS, true);
	check_conversion(256, true);
	check_conversion(PARTITION_COUNT_MAX, false);
}

static void check_old_file_stays(void)
{
	struct snapshot_reader reader;
	struct snapshot_info info;

	open_file(&reader, &info);
	CU_ASSERT_EQUAL(reader.head.id, OLD_ID);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
	unlink(path);
}

static void a_cancelled_conversion_leaves_the_old_file(void)
{
	CU_ASSERT_EQUAL(convert(write_old_file(), 256, true, 300000), -ECANCELED);
	check_old_file_stays();
}

static void a_damaged_file_is_not_replaced(void)
{
	struct snapshot_file *file = write_old_file();
	int fd = open(path, O_WRONLY);

	CU_ASSERT_EQUAL(pwrite(fd, "damage", 6, 300000), 6);
	close(fd);
	CU_ASSERT_EQUAL(convert(file, 256, true, UINT64_MAX), -EBADMSG);
	check_old_file_stays();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_item_gets_its_partition_and_a_version_of_its_own),
		UNIT_TEST(a_cancelled_conversion_leaves_the_old_file),
		UNIT_TEST(a_damaged_file_is_not_replaced),
		{ NULL, NULL },
	};
	uint64_t random = 1;

	close(mkstemp(path));
	unlink(path);
	for (size_t i = 0; i < sizeof(values); i++)
		values[i] = (uint8_t)unit_random(&random);
	return unit_run("snapshot_convert", tests);
}
