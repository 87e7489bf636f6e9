/* SPDX-License-Identifier: BSD-3-Clause */
/* From one data plane to a file, and from there into another one. */
#include "controlplane/snapshot/snapshot_load.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <urcu-qsbr.h>

#include "controlplane/snapshot/snapshot_save.h"
#include "dataplane/inspect/inspect_shard.h"
#include "storage/large_value.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define PARTITIONS 8u
#define ITEMS 4000u

static char path[] = "/tmp/godwit-unit-snapshot-XXXXXX";
static struct world world;
static int signal_none;

static void open_dataplane(struct unit_dataplane *dataplane, uint32_t workers, size_t memory)
{
	unit_dataplane_create(dataplane,
			      &(struct unit_node_options){ .worker_count = workers,
							   .partition_count = PARTITIONS,
							   .memory_limit_bytes = memory });
	CU_ASSERT_EQUAL_FATAL(reader_registry_create(&dataplane->dataplane.readers), 0);
}

static void close_dataplane(struct unit_dataplane *dataplane)
{
	reader_registry_destroy(dataplane->dataplane.readers);
	unit_dataplane_destroy(dataplane);
}

static struct snapshot_file *open_place(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_file *file;

	unlink(path);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&file, path, problem), 0);
	return file;
}

static void pause_shortly(void)
{
	const struct timespec pause = { 0, 100000 };

	nanosleep(&pause, NULL);
}

/* The calling thread is the owner of all partitions, and writes nothing meanwhile. */
static void save(struct unit_dataplane *dataplane, uint64_t *items)
{
	static struct snapshot_plan plan;
	struct snapshot_file *file = open_place();
	const struct snapshot_save_options options = { .file = file,
						       .saved_ms = world_unix_ms(&world),
						       .dataplane = &dataplane->dataplane,
						       .world = &world,
						       .partition_count = PARTITIONS,
						       .is_last = true };
	struct snapshot_progress progress = { 0 };
	struct snapshot_save *saving;

	plan.count = PARTITIONS;
	for (uint32_t p = 0; p < PARTITIONS; p++)
		plan.rows[p] =
			(struct snapshot_partition){ .partition = p, .epoch = 3, .epoch_last = 3 };
	CU_ASSERT_EQUAL_FATAL(snapshot_save_begin(&saving, &options, &plan), 0);
	while (progress.state != SNAPSHOT_SAVE_ASKING) {
		pause_shortly();
		snapshot_save_progress(saving, &progress);
	}
	snapshot_save_plan(saving)->rows[7].epoch = 0; /* it has moved meanwhile */
	snapshot_save_confirm(saving, NULL, 0);
	CU_ASSERT_EQUAL(snapshot_save_wait(saving)->error, 0);
	CU_ASSERT_EQUAL(snapshot_save_plan(saving)->count, 7);
	*items = snapshot_save_wait(saving)->head.items;
	snapshot_save_destroy(saving);
	snapshot_file_close(file);
}

static void turn(void *context)
{
	struct unit_dataplane *dataplane = context;

	dataplane->node.cores[0]->now_ms += 50; /* so that patience ends soon */
	unit_dataplane_turn(dataplane);
}

static enum snapshot_outcome load(struct unit_dataplane *dataplane, struct snapshot_loaded *loaded,
				  char problem[SNAPSHOT_PROBLEM_SIZE])
{
	struct snapshot_reader reader;
	struct snapshot_info info;
	struct snapshot_load_options options = { .reader = &reader,
						 .item_ms = world_unix_ms(&world),
						 .info = &info,
						 .dataplane = &dataplane->dataplane,
						 .world = &world,
						 .signal = &signal_none,
						 .wait = turn,
						 .context = dataplane };
	enum snapshot_outcome outcome = snapshot_reader_open(&reader, path);

	CU_ASSERT_EQUAL_FATAL(outcome, SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL_FATAL(snapshot_reader_info(&reader, &info), SNAPSHOT_GOOD);
	outcome = snapshot_load(&options, loaded);
	strcpy(problem, reader.problem);
	snapshot_reader_close(&reader);
	snapshot_info_free(&info);
	return outcome;
}

static void finalize(struct unit_dataplane *dataplane, uint32_t partition)
{
	struct partition_command command = { .kind = PARTITION_FINALIZE,
					     .partition = partition,
					     .epoch = 4 };

	CU_ASSERT_EQUAL(dataplane_submit(&dataplane->dataplane, &command), 0);
	while (!partition_command_is_done(&command))
		unit_dataplane_turn(dataplane);
	CU_ASSERT_TRUE(command.is_ok);
}

/* ---- */

static uint32_t size_of(uint64_t number)
{
	return number % 50 == 0 ? VALUE_SIZE_MAX : (uint32_t)(number % 300);
}

static void fill(struct unit_dataplane *dataplane)
{
	for (uint64_t i = 0; i < ITEMS; i++) {
		uint64_t expires_at_ms = i % 7 == 0 ? world_unix_ms(&world) + 3600000 : 0;

		CU_ASSERT_TRUE_FATAL(unit_dataplane_put(dataplane, (uint32_t)i % PARTITIONS, i, 1,
							size_of(i), expires_at_ms));
	}
	for (uint64_t i = 0; i < ITEMS; i += 9)
		CU_ASSERT_TRUE(unit_dataplane_remove(dataplane, (uint32_t)i % PARTITIONS, i));
}

static void check_item(const struct unit_dataplane *dataplane, uint64_t i)
{
	const struct item *item = unit_dataplane_get(dataplane, (uint32_t)i % PARTITIONS, i);

	if (i % 9 == 0 || i % PARTITIONS == 7) {
		CU_ASSERT_PTR_NULL(item);
		return;
	}
	CU_ASSERT_PTR_NOT_NULL_FATAL(item);
	CU_ASSERT_TRUE(unit_dataplane_value_is(item, i, 1, size_of(i)));
	CU_ASSERT_EQUAL(item_has_expiry(item), i % 7 == 0);
}

/* Equal digests: each item has its version. */
static void check_partition(const struct unit_dataplane *before, struct unit_dataplane *after,
			    uint32_t partition)
{
	struct partition_stats old, new;

	finalize(after, partition);
	partition_stats(unit_dataplane_partition(before, partition), &old);
	partition_stats(unit_dataplane_partition(after, partition), &new);
	CU_ASSERT_EQUAL(new.items, old.items);
	CU_ASSERT_EQUAL(new.item_bytes, old.item_bytes);
	CU_ASSERT_EQUAL(new.digest, old.digest);
	CU_ASSERT_EQUAL(new.tombstones, 0);
}

/* The other data plane has another number of workers. */
static void what_was_saved_is_loaded(void)
{
	static struct unit_dataplane before, after;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];
	uint64_t items;

	open_dataplane(&before, 3, 0);
	fill(&before);
	save(&before, &items);
	open_dataplane(&after, 2, 0);
	CU_ASSERT_EQUAL(load(&after, &loaded, problem), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(loaded.items, items);
	CU_ASSERT_EQUAL(loaded.expired, 0);
	for (uint32_t p = 0; p < PARTITIONS - 1; p++)
		check_partition(&before, &after, p);
	for (uint64_t i = 0; i < ITEMS; i++)
		check_item(&after, i);
	close_dataplane(&after);
	close_dataplane(&before);
}

static void what_does_not_fit_is_refused(void)
{
	static struct unit_dataplane dataplane;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];

	open_dataplane(&dataplane, 1, 1u << 20);
	CU_ASSERT_EQUAL(load(&dataplane, &loaded, problem), SNAPSHOT_NONE);
	CU_ASSERT_PTR_NOT_NULL(strstr(problem, "storage.memory"));
	close_dataplane(&dataplane);
}

static void a_damaged_one_is_refused(void)
{
	static struct unit_dataplane dataplane;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];
	int fd = open(path, O_WRONLY);

	CU_ASSERT_EQUAL(pwrite(fd, "?", 1, 300000), 1);
	close(fd);
	open_dataplane(&dataplane, 2, 0);
	CU_ASSERT_EQUAL(load(&dataplane, &loaded, problem), SNAPSHOT_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(problem, "damaged"));
	close_dataplane(&dataplane);
}

/* ---- records that were made by hand ---- */

struct written {
	struct snapshot_file *file;
	struct snapshot_head head;
	struct snapshot_partition row;
};

static void begin_file(struct written *written)
{
	*written = (struct written){ .file = open_place(), .row = { .epoch = 1, .epoch_last = 1 } };
	CU_ASSERT_EQUAL(snapshot_file_begin(written->file, 5, false), 0);
}

static void add_record(struct written *written, const struct snapshot_record *record)
{
	size_t size = snapshot_record_size(record);
	uint8_t *bytes = malloc(SNAPSHOT_ROOM_BEFORE + size + SNAPSHOT_ROOM_BEHIND);
	uint8_t *contents = bytes + SNAPSHOT_ROOM_BEFORE;
	struct snapshot_section section = { .kind = SNAPSHOT_ITEMS,
					    .size = (uint32_t)size,
					    .count = 1 };

	memcpy(snapshot_record_write(contents, record), record->value, record->value_size);
	CU_ASSERT_EQUAL(snapshot_file_append(written->file, &section, contents), 0);
	written->row.items++;
	if (record->version > written->row.version)
		written->row.version = record->version;
	free(bytes);
}

static void end_file(struct written *written)
{
	uint8_t bytes[SNAPSHOT_ROOM_BEFORE + 8 + SNAPSHOT_PARTITION_SIZE + SNAPSHOT_ROOM_BEHIND];
	struct snapshot_section section = { .kind = SNAPSHOT_PARTITIONS, .count = 1 };

	written->head.partitions_at = snapshot_file_size(written->file);
	section.size = snapshot_partitions_write(bytes + SNAPSHOT_ROOM_BEFORE, PARTITIONS,
						 &written->row, 1);
	CU_ASSERT_EQUAL(snapshot_file_append(written->file, &section, bytes + SNAPSHOT_ROOM_BEFORE),
			0);
	CU_ASSERT_EQUAL(snapshot_file_commit(written->file, &written->head, false), 0);
	snapshot_file_close(written->file);
}

static struct snapshot_record record_of_number(uint8_t key[UNIT_KEY_SIZE], uint64_t number)
{
	unit_dataplane_key(key, 0, number);
	return (struct snapshot_record){ .version = number + 10,
					 .key = key,
					 .key_size = UNIT_KEY_SIZE,
					 .value = (const uint8_t *)"value",
					 .value_size = 5 };
}

static void expired_and_flushed_items_are_left_out(void)
{
	static struct unit_dataplane dataplane;
	struct snapshot_record record;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];
	uint8_t key[UNIT_KEY_SIZE];
	struct written written;

	begin_file(&written);
	for (uint64_t i = 0; i < 6; i++) {
		record = record_of_number(key, i);
		record.client_flags = (uint32_t)i;
		record.expires_at_ms = i == 4 ? world_unix_ms(&world) - 1 : 0;
		add_record(&written, &record);
	}
	written.row.flushed = 12;
	written.row.flush_at_ms = world_unix_ms(&world) + 3600000;
	end_file(&written);
	open_dataplane(&dataplane, 1, 0);
	CU_ASSERT_EQUAL(load(&dataplane, &loaded, problem), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(loaded.items, 2);
	CU_ASSERT_EQUAL(loaded.expired, 1);
	finalize(&dataplane, 0);
	for (uint64_t i = 0; i < 6; i++)
		CU_ASSERT_EQUAL(unit_dataplane_get(&dataplane, 0, i) != NULL, i == 3 || i == 5);
	CU_ASSERT_EQUAL(item_client_flags(unit_dataplane_get(&dataplane, 0, 5)), 5);
	CU_ASSERT_EQUAL(partition_flush_at_ms(unit_dataplane_partition(&dataplane, 0)),
			written.row.flush_at_ms);
	close_dataplane(&dataplane);
}

static void check_large(const struct unit_dataplane *dataplane, uint64_t number,
			const uint8_t *value, uint32_t size)
{
	const struct item *item = unit_dataplane_get(dataplane, 0, number);
	struct large_manifest manifest;
	uint8_t *read = malloc(size);

	CU_ASSERT_TRUE_FATAL(item && item_is_manifest(item));
	manifest = large_manifest_of(item);
	CU_ASSERT_EQUAL_FATAL(manifest.size, size);
	CU_ASSERT_TRUE(large_value_read(dataplane_shard(&dataplane->dataplane, 0),
					unit_dataplane_partition(dataplane, 0), &manifest,
					(struct large_range){ 0, size }, read));
	CU_ASSERT_EQUAL(memcmp(read, value, size), 0);
	free(read);
}

/* Their parts are made anew, and claimed by the check of the partition. */
static void large_values_are_whole(void)
{
	static const uint32_t sizes[] = { 8193, 8164 * 3, 100000, 1u << 20 };
	static struct unit_dataplane dataplane;
	static uint8_t value[1u << 20];
	struct snapshot_record record;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];
	uint8_t key[UNIT_KEY_SIZE];
	struct written written;
	uint64_t random = 1, items;

	for (uint32_t i = 0; i < sizeof(value); i++)
		value[i] = (uint8_t)unit_random(&random);
	begin_file(&written);
	for (uint64_t i = 0; i < 4; i++) {
		record = record_of_number(key, i);
		record.value = value;
		record.value_size = sizes[i];
		add_record(&written, &record);
	}
	end_file(&written);
	for (uint32_t round = 0; round < 2; round++) {
		open_dataplane(&dataplane, 1, 0);
		CU_ASSERT_EQUAL(load(&dataplane, &loaded, problem), SNAPSHOT_GOOD);
		finalize(&dataplane, 0);
		for (uint32_t i = 0; i < 1000; i++)
			unit_dataplane_turn(&dataplane);
		for (uint64_t i = 0; i < 4; i++)
			check_large(&dataplane, i, value, sizes[i]);
		save(&dataplane, &items);
		CU_ASSERT_EQUAL(items, 4);
		close_dataplane(&dataplane);
	}
	unlink(path);
}

/* Returns the id that a value of three parts has after a load, and checks the value. */
static uint64_t load_large_with_id(uint64_t parts_id, uint64_t flushed)
{
	static struct unit_dataplane dataplane;
	static const uint8_t value[20000] = { 1, 2, 3 };
	struct snapshot_record record;
	struct snapshot_loaded loaded;
	char problem[SNAPSHOT_PROBLEM_SIZE];
	uint8_t key[UNIT_KEY_SIZE];
	struct written written;
	uint64_t id;

	begin_file(&written);
	record = record_of_number(key, 90);
	record.value = value;
	record.value_size = sizeof(value);
	record.parts_id = parts_id;
	add_record(&written, &record);
	written.row.flushed = flushed;
	end_file(&written);
	open_dataplane(&dataplane, 1, 0);
	CU_ASSERT_EQUAL(load(&dataplane, &loaded, problem), SNAPSHOT_GOOD);
	finalize(&dataplane, 0);
	check_large(&dataplane, 90, value, sizeof(value));
	id = large_manifest_of(unit_dataplane_get(&dataplane, 0, 90)).id;
	close_dataplane(&dataplane);
	unlink(path);
	return id;
}

/* The value has version 100. Its parts must be newer than the last flush, and older than itself. */
static void a_large_value_keeps_its_id_if_its_parts_can_follow_that(void)
{
	CU_ASSERT_EQUAL(load_large_with_id(50, 0), 50);
	CU_ASSERT_EQUAL(load_large_with_id(0, 0), 100);
	CU_ASSERT_EQUAL(load_large_with_id(50, 60), 100);
	CU_ASSERT_EQUAL(load_large_with_id(99, 0), 100);
	CU_ASSERT_EQUAL(load_large_with_id(200, 0), 100);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_was_saved_is_loaded),
		UNIT_TEST(what_does_not_fit_is_refused),
		UNIT_TEST(a_damaged_one_is_refused),
		UNIT_TEST(expired_and_flushed_items_are_left_out),
		UNIT_TEST(large_values_are_whole),
		UNIT_TEST(a_large_value_keeps_its_id_if_its_parts_can_follow_that),
		{ NULL, NULL },
	};
	int fd = mkstemp(path);

	close(fd);
	unlink(path);
	world_os_init(&world);
	unit_eal_init();
	return unit_run("snapshot_load", tests);
}
