/* SPDX-License-Identifier: BSD-3-Clause */
/* Several threads save each item once, and they pause only when requests need their CPUs. */
#include "controlplane/snapshot/snapshot_items.h"

#include <stdlib.h>
#include <unistd.h>

#include "storage/snapshot/snapshot_reader.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define PARTITIONS 8u
#define ITEMS 2000u

static struct unit_dataplane node;
static uint64_t clock_ms = 1;
static uint32_t thread_count;

static uint64_t now_ms(void *context)
{
	(void)context;
	return clock_ms;
}

/* Each thread of a save asks for the time before it scans. It waits here for up to a minute until all threads have done so. */
static uint64_t meet_other_threads(void *context)
{
	static _Thread_local bool is_counted;

	if (is_counted || gettid() == getpid())
		return now_ms(context);
	is_counted = true;
	__atomic_fetch_add(&thread_count, 1, __ATOMIC_RELAXED);
	for (int ms = 0;
	     ms < 60000 && __atomic_load_n(&thread_count, __ATOMIC_RELAXED) < SNAPSHOT_SCANNERS_MAX;
	     ms++)
		usleep(1000);
	return now_ms(context);
}

static struct world world;

static void save_to(const char *path)
{
	static struct snapshot_plan plan = { .count = PARTITIONS };
	struct snapshot_save_options options = { .dataplane = &node.dataplane,
						 .world = &world,
						 .partition_count = PARTITIONS,
						 .saved_ms = 1 };
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_save *save;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		plan.rows[p] =
			(struct snapshot_partition){ .partition = p, .epoch = 1, .epoch_last = 1 };
	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&options.file, path, problem), 0);
	CU_ASSERT_EQUAL_FATAL(snapshot_save_begin(&save, &options, &plan), 0);
	CU_ASSERT_EQUAL_FATAL(snapshot_save_wait(save)->error, 0);
	CU_ASSERT_EQUAL(thread_count, SNAPSHOT_SCANNERS_MAX);
	snapshot_save_confirm(save, NULL, 0);
	CU_ASSERT_EQUAL(snapshot_save_wait(save)->error, 0);
	snapshot_save_destroy(save);
	snapshot_file_close(options.file);
}

static void expect_all_items(const char *path)
{
	static struct snapshot_reader reader;
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	uint32_t counts[PARTITIONS] = { 0 };

	CU_ASSERT_EQUAL_FATAL(snapshot_reader_open(&reader, path), SNAPSHOT_GOOD);
	while (snapshot_reader_next(&reader, &section, &buffer) == SNAPSHOT_GOOD &&
	       section.kind == SNAPSHOT_ITEMS)
		counts[section.partition % PARTITIONS] += section.count;
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_EQUAL(counts[p], ITEMS);
	free(buffer.bytes);
	snapshot_reader_close(&reader);
}

static void four_threads_save_each_item_once(void)
{
	char folder[] = "/tmp/godwit-items-XXXXXX", path[64];

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/snapshot", folder);
	unit_dataplane_create(&node, &(struct unit_node_options){ .partition_count = PARTITIONS });
	CU_ASSERT_EQUAL_FATAL(reader_registry_create(&node.dataplane.readers), 0);
	node.dataplane.options.shared_cpus = 32;
	node.dataplane.memory = node.node.memory;
	for (uint32_t i = 0; i < PARTITIONS * ITEMS; i++) {
		CU_ASSERT_FATAL(unit_dataplane_put(&node, i % PARTITIONS, i, 0, 500, 0));
		unit_dataplane_turn(&node);
	}
	save_to(path);
	expect_all_items(path);
	unlink(path);
	rmdir(folder);
	reader_registry_destroy(node.dataplane.readers);
	unit_dataplane_destroy(&node);
}

/* The node's one worker gets 'requests' between two looks. */
static bool pauses(uint32_t cpus, uint32_t thread, uint64_t requests)
{
	const struct snapshot_save_options options = { .dataplane = &node.dataplane,
						       .world = &world };
	const struct snapshot_items items = { .options = &options };
	struct cpu_look look = { 0 };

	node.dataplane.options.shared_cpus = cpus;
	clock_ms = 1000;
	snapshot_items_must_pause(&items, &look, thread);
	clock_ms += CPU_LOOK_MS;
	core_count_add(&node.node.cores[0]->counters, COUNT_REQUESTS, requests);
	return snapshot_items_must_pause(&items, &look, thread);
}

static void only_a_thread_without_a_free_cpu_pauses(void)
{
	unit_dataplane_create(&node, &(struct unit_node_options){ 0 });
	CU_ASSERT_FALSE(pauses(2, 0, 1));
	CU_ASSERT_TRUE(pauses(2, 0, 100));
	CU_ASSERT_FALSE(pauses(4, 1, 100));
	CU_ASSERT_TRUE(pauses(4, 2, 100));
	node.dataplane.options.are_workers_apart = true;
	CU_ASSERT_FALSE(pauses(1, 0, 100));
	unit_dataplane_destroy(&node);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(four_threads_save_each_item_once),
		UNIT_TEST(only_a_thread_without_a_free_cpu_pauses),
		{ NULL, NULL },
	};

	world_os_init(&world);
	world.now_ms = meet_other_threads;
	unit_eal_init();
	return unit_run("snapshot_items", tests);
}
