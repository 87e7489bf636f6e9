/* SPDX-License-Identifier: BSD-3-Clause */
/* What the gauge counts, and what it borrows for that. */
#include <errno.h>
#include <malloc.h>

#include "storage/memory/index_spare.h"
#include "storage/memory/item_memory.h"
#include "tests/unit/gauge_files.h"

/* The plan leaves 16 MiB for the program, beside the margin. */
#define SHARED_MIB 64u

static struct gauge_files files;
static uint32_t trim_count;
static uint32_t promised_mib;

/* This replaces the function of the C library. */
int malloc_trim(size_t pad)
{
	(void)pad;
	trim_count++;
	return 0;
}

static int64_t room_mib(void)
{
	return memory_gauge_measure(files.gauge).room_bytes / (1 << 20);
}

static void memory_is_short_when_half_of_the_margin_is_used(void)
{
	gauge_files_open(&files, 0, NULL);
	gauge_files_set_resident(&files, 80);
	CU_ASSERT_EQUAL(room_mib(), 10);
	gauge_files_set_resident(&files, 95);
	CU_ASSERT_EQUAL(memory_gauge_ask(files.gauge).room_bytes, GAUGE_MIB(10));
	CU_ASSERT_EQUAL(room_mib(), -5);
	CU_ASSERT_EQUAL(memory_gauge_ask(files.gauge).over_bytes, 0);
	gauge_files_set_resident(&files, 103);
	CU_ASSERT_EQUAL(memory_gauge_measure(files.gauge).over_bytes, GAUGE_MIB(3));
	gauge_files_close(&files);
}

static void version_2_counts_sockets_and_no_cached_files(void)
{
	gauge_files_open(&files, 100, (const char *const[]){ "memory.stat", NULL });
	gauge_files_set_resident(&files, 40);
	CU_ASSERT_EQUAL(room_mib(), 50);
	gauge_files_put(&files, "memory.stat",
			"anon 33554432\nfile 900000000\nkernel 507340032\nkernel_stack 1048576\n"
			"pagetables 2097152\nsock 16777216\nshmem 8388608\nfile_dirty 5000000\n"
			"anon_thp 33554432\ninactive_anon 33554432\nactive_anon 8388608\n"
			"slab_reclaimable 500000000\n"
			"slab_unreclaimable 4194304\nslab 504194304\n");
	CU_ASSERT_EQUAL(room_mib(), 90 - (32 + 1 + 2 + 16 + 8 + 4));
	gauge_files_close(&files);
}

static void version_1_has_files_for_the_kernel(void)
{
	gauge_files_open(&files, 160,
			 (const char *const[]){ "memory.stat", "memory.kmem.usage_in_bytes",
						"memory.kmem.tcp.usage_in_bytes", NULL });
	gauge_files_put(&files, "memory.stat",
			"cache 900000000\nrss 1048576\nshmem 8388608\ntotal_cache 900000000\n"
			"total_rss 33554432\ntotal_shmem 8388608\ninactive_anon 1048576\n"
			"total_inactive_anon 67108864\ntotal_active_anon 8388608\n");
	gauge_files_put(&files, "memory.kmem.usage_in_bytes", "4194304\n");
	gauge_files_put(&files, "memory.kmem.tcp.usage_in_bytes", "16777216\n");
	CU_ASSERT_EQUAL(room_mib(), 150 - (64 + 8 + 4 + 16));
	/* So much can only be the cached names of files. */
	gauge_files_put(&files, "memory.kmem.usage_in_bytes", "104857600\n");
	CU_ASSERT_EQUAL(room_mib(), 150 - (64 + 8 + 11 + 16));
	gauge_files_close(&files);
}

static void other_processes_of_a_large_group_cost_nothing(void)
{
	gauge_files_open(&files, 4096, (const char *const[]){ "memory.stat", NULL });
	gauge_files_set_resident(&files, 40);
	gauge_files_put(&files, "memory.stat", "anon 3000000000\nsock 100000000\n");
	CU_ASSERT_EQUAL(room_mib(), 50);
	gauge_files_close(&files);
}

static void an_idle_node_measures_more_often_the_fuller_its_group_is(void)
{
	gauge_files_open(&files, 100, (const char *const[]){ "memory.stat", NULL });
	gauge_files_put(&files, "memory.stat", "active_anon 10485760\n");
	memory_gauge_measure(files.gauge);
	CU_ASSERT_EQUAL(memory_gauge_patience_ms(files.gauge), 360);
	gauge_files_put(&files, "memory.stat", "active_anon 200000000\n");
	memory_gauge_measure(files.gauge);
	CU_ASSERT_EQUAL(memory_gauge_patience_ms(files.gauge), 50);
	gauge_files_close(&files);

	gauge_files_open(&files, 0, NULL);
	gauge_files_set_resident(&files, 80);
	memory_gauge_measure(files.gauge);
	CU_ASSERT_EQUAL(memory_gauge_patience_ms(files.gauge), UINT64_MAX);
	gauge_files_close(&files);
}

static void a_gauge_needs_the_resident_size(void)
{
	const struct memory_gauge_options options = { .process_bytes = 1, .process_folder = "/no" };

	CU_ASSERT_EQUAL(memory_gauge_create(&files.gauge, &options, &files.bell), -ENOENT);
}

/* Returns the MiB that the items have after the housekeeper has looked at that time. */
static uint32_t settle(struct item_memory *memory, uint32_t resident_mib, uint32_t covered_mib,
		       uint64_t now_ms)
{
	gauge_files_set_resident(&files, resident_mib);
	CU_ASSERT(memory_gauge_is_due(files.gauge, now_ms));
	memory_gauge_settle(
		files.gauge, memory,
		(struct memory_borrowers){ GAUGE_MIB(covered_mib), GAUGE_MIB(promised_mib) },
		now_ms);
	CU_ASSERT_FALSE(memory_gauge_is_due(files.gauge, now_ms + 1));
	return item_memory_slab_count(memory) / ((1u << 20) / ITEM_SLAB_SIZE);
}

static void the_items_give_way_at_once_and_get_their_memory_back_later(void)
{
	const struct item_memory_options options = { .limit_bytes = GAUGE_MIB(SHARED_MIB),
						     .shared_bytes = GAUGE_MIB(SHARED_MIB) };
	struct item_memory *memory;

	gauge_files_open(&files, 0, NULL);
	CU_ASSERT_FATAL(item_memory_create(&memory, &options) == 0);
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1000), SHARED_MIB);
	/* The index has borrowed these 10 MiB by itself. */
	CU_ASSERT_EQUAL(settle(memory, 26, 10, 1010), SHARED_MIB);
	CU_ASSERT_EQUAL(settle(memory, 46, 0, 1020), SHARED_MIB - 30);
	CU_ASSERT_EQUAL(settle(memory, 1000, 0, 1030), SHARED_MIB / 8);
	CU_ASSERT_EQUAL(settle(memory, 20, 0, 2000), SHARED_MIB / 8);
	CU_ASSERT_EQUAL(settle(memory, 26, 0, 2500), SHARED_MIB / 8);
	CU_ASSERT_EQUAL(settle(memory, 20, 0, 3000), SHARED_MIB - 10);
	item_memory_destroy(memory);
	gauge_files_close(&files);
}

static void connections_cannot_take_the_memory_for_the_next_table(void)
{
	const struct item_memory_options options = { .limit_bytes = GAUGE_MIB(SHARED_MIB),
						     .shared_bytes = GAUGE_MIB(SHARED_MIB) };
	struct item_memory *memory;

	gauge_files_open(&files, 0, NULL);
	CU_ASSERT_FATAL(item_memory_create(&memory, &options) == 0);
	item_memory_index_spare(memory)->bytes = GAUGE_MIB(7);
	settle(memory, 80, 0, 1000);
	CU_ASSERT_EQUAL(room_mib(), 3);
	item_memory_destroy(memory);
	gauge_files_close(&files);
}

static void other_processes_delay_clients_only_for_a_while(void)
{
	const struct item_memory_options options = { .limit_bytes = GAUGE_MIB(SHARED_MIB),
						     .shared_bytes = GAUGE_MIB(SHARED_MIB) };
	struct item_memory *memory;

	gauge_files_open(&files, 100, (const char *const[]){ "memory.stat", NULL });
	CU_ASSERT_FATAL(item_memory_create(&memory, &options) == 0);
	settle(memory, 16, 0, 1000);
	gauge_files_put(&files, "memory.stat", "active_anon 125829120\n");
	settle(memory, 16, 0, 10000);
	CU_ASSERT(room_mib() == -30 && !memory_gauge_limit(files.gauge).is_exhausted);
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 11000), SHARED_MIB / 8);
	CU_ASSERT(room_mib() == 10 && memory_gauge_limit(files.gauge).is_exhausted);
	/* A crowd is still slowed down. */
	gauge_files_put(&files, "memory.stat", "active_anon 125829120\nsock 15728640\n");
	CU_ASSERT_EQUAL(room_mib(), -5);
	gauge_files_put(&files, "memory.stat", "active_anon 83886080\n");
	settle(memory, 16, 0, 12000);
	CU_ASSERT(room_mib() == 10 && !memory_gauge_limit(files.gauge).is_exhausted);
	/* The memory of the process itself is never excused. */
	settle(memory, 95, 0, 30000);
	CU_ASSERT(room_mib() == -5 && memory_gauge_limit(files.gauge).is_exhausted);
	item_memory_destroy(memory);
	gauge_files_close(&files);
}

static void the_heap_is_trimmed_once_after_connections_have_freed_memory(void)
{
	const struct item_memory_options options = { .limit_bytes = GAUGE_MIB(SHARED_MIB),
						     .shared_bytes = GAUGE_MIB(SHARED_MIB) };
	struct item_memory *memory;

	gauge_files_open(&files, 0, NULL);
	CU_ASSERT_FATAL(item_memory_create(&memory, &options) == 0);
	settle(memory, 16, 0, 1000);
	trim_count = 0;
	memory_gauge_note_freed(files.gauge);
	for (uint64_t now_ms = 2000; now_ms < 60000; now_ms += 1000)
		settle(memory, 46, 0, now_ms);
	CU_ASSERT_EQUAL(trim_count, 1);
	item_memory_destroy(memory);
	gauge_files_close(&files);
}

/* ---- the kernel's limits ---- */

#define SLABS_PER_MIB ((1u << 20) / ITEM_SLAB_SIZE)

static struct item_slab *slabs[400 * SLABS_PER_MIB];
static uint32_t slab_count;

/* Opens the gauge of a node without node.memory_max on a machine of 8 GiB, and returns 256 MiB for its items. */
static struct item_memory *open_in_group(struct memory_gauge_options options, uint32_t group_mib)
{
	const struct item_memory_options items = { .limit_bytes = GAUGE_MIB(256),
						   .shared_bytes = GAUGE_MIB(8192) };
	struct item_memory *memory;

	options.machine_bytes = options.machine_bytes ?: GAUGE_MIB(8192);
	gauge_files_open_as(&files, options, group_mib,
			    (const char *const[]){ "memory.stat", "status", NULL });
	CU_ASSERT_FATAL(item_memory_create(&memory, &items) == 0);
	return memory;
}

/* Takes slabs until that function has no more, and returns the MiB of all that are taken. */
static uint32_t take_all(struct item_memory *memory,
			 struct item_slab *(*take)(struct item_memory *))
{
	while (slab_count < sizeof(slabs) / sizeof(slabs[0]) && (slabs[slab_count] = take(memory)))
		slab_count++;
	return slab_count / SLABS_PER_MIB;
}

static void close_in_group(struct item_memory *memory)
{
	while (slab_count > 0)
		item_memory_give(memory, slabs[--slab_count]);
	item_memory_destroy(memory);
	gauge_files_close(&files);
}

static const struct memory_gauge_options store = { .is_store = true };

static void the_items_follow_the_limit_of_the_group(void)
{
	struct item_memory *memory = open_in_group(store, 0);

	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1000), 256);
	CU_ASSERT(memory_gauge_is_ample(files.gauge) && !item_memory_is_tight(memory));
	CU_ASSERT_EQUAL(memory_gauge_limit(files.gauge).kind, LIMIT_OF_MACHINE);
	gauge_files_limit_group(&files, 100);
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1100), SHARED_MIB);
	CU_ASSERT_EQUAL(memory_gauge_limit(files.gauge).kind, LIMIT_OF_GROUP);
	CU_ASSERT_EQUAL(memory_gauge_limit(files.gauge).bytes, GAUGE_MIB(100));
	/* Under half of the planned limit, the margin is 10 MiB and the reserve 12.5. */
	gauge_files_limit_group(&files, 50);
	CU_ASSERT_EQUAL(settle(memory, 12, 0, 1200), 27);
	gauge_files_limit_group(&files, 200);
	settle(memory, 16, 0, 2000);
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 3000), 164);
	close_in_group(memory);
}

static void a_throttling_limit_counts_too(void)
{
	struct item_memory *memory = open_in_group(store, 200);

	gauge_files_put(&files, "memory.high", "110380000\n");
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1000), SHARED_MIB);
	close_in_group(memory);
}

static void only_the_process_counts_against_the_machine(void)
{
	struct item_memory *memory = open_in_group(
		(struct memory_gauge_options){ .is_store = true, .machine_bytes = 110380000 }, 0);

	gauge_files_put(&files, "memory.stat", "active_anon 100000000\n");
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1000), SHARED_MIB);
	CU_ASSERT_EQUAL(settle(memory, 26, 0, 1010), SHARED_MIB - 10);
	close_in_group(memory);
}

static void a_neighbour_does_not_use_up_the_reserve(void)
{
	struct item_memory *memory = open_in_group(store, 100);

	CU_ASSERT_EQUAL(settle(memory, 6, 0, 1000), SHARED_MIB);
	gauge_files_put(&files, "memory.stat", "active_anon 16777216\n");
	CU_ASSERT_EQUAL(settle(memory, 6, 0, 1010), SHARED_MIB - 10);
	close_in_group(memory);
}

static void neighbours_do_not_keep_the_clients_of_a_store_out(void)
{
	struct item_memory *memory = open_in_group(store, 100);

	settle(memory, 16, 0, 1000);
	gauge_files_put(&files, "memory.stat", "active_anon 110000000\n");
	settle(memory, 16, 0, 2000);
	CU_ASSERT(room_mib() < 0);
	settle(memory, 16, 0, 12000);
	CU_ASSERT(room_mib() > 0);
	close_in_group(memory);
}

static void the_group_with_the_least_room_counts(void)
{
	struct gauge_files service, slice;
	struct memory_files *figures;
	char folders[2 * sizeof(service.folder)];

	gauge_files_open(&service, 100, (const char *const[]){ "memory.stat", NULL });
	gauge_files_open(&slice, 200, (const char *const[]){ "memory.stat", NULL });
	const int size = sprintf(folders, "%s%c%s", service.folder, '\0', slice.folder) + 1;

	CU_ASSERT_FATAL(memory_figures_open(&figures, service.folder,
					    (struct memory_groups){ folders, (size_t)size },
					    false) == 0);
	CU_ASSERT(memory_figures_read(figures).group_limit_bytes < GAUGE_MIB(110));
	gauge_files_put(&slice, "memory.stat", "active_anon 157286400\n");
	memory_figures_follow_limits(figures);
	CU_ASSERT_EQUAL(memory_figures_read(figures).group_bytes, GAUGE_MIB(150));
	memory_figures_close(figures);
	gauge_files_close(&service);
	gauge_files_close(&slice);
}

/* The ceiling of that group is 104 MiB. */
static void a_load_may_fill_the_group_and_clients_are_served_afterwards(void)
{
	struct item_memory *memory = open_in_group(store, 100);

	CU_ASSERT_EQUAL(settle(memory, 10, 0, 1000), SHARED_MIB);
	CU_ASSERT_FALSE(memory_gauge_set_loading(files.gauge, true));
	CU_ASSERT_EQUAL(settle(memory, 10, 0, 1001), 91);
	CU_ASSERT_TRUE(memory_gauge_set_loading(files.gauge, true));
	CU_ASSERT_EQUAL(take_all(memory, item_memory_take), 91);
	memory_gauge_set_loading(files.gauge, false);
	settle(memory, 101, 0, 1002);
	CU_ASSERT_EQUAL(item_memory_debt_bytes(memory) >> 20, 91 - SHARED_MIB);
	CU_ASSERT(memory_gauge_ask(files.gauge).room_bytes > 0);
	CU_ASSERT_EQUAL(memory_gauge_ask(files.gauge).over_bytes, 0);
	gauge_files_set_resident(&files, 105);
	CU_ASSERT(memory_gauge_measure(files.gauge).over_bytes > 0 && room_mib() < 0);
	close_in_group(memory);
}

static void the_overdraft_ends_at_the_ceiling(void)
{
	struct item_memory *memory = open_in_group(store, 100);

	settle(memory, 16, 0, 1000);
	CU_ASSERT_EQUAL(take_all(memory, item_memory_take), SHARED_MIB);
	settle(memory, 16 + SHARED_MIB, 0, 1010);
	CU_ASSERT_EQUAL(take_all(memory, item_memory_overdraw), 104 - 16);
	close_in_group(memory);
}

static void a_store_owes_less_than_its_overdraft_holds(void)
{
	struct item_memory *memory = open_in_group(store, 400);

	settle(memory, 16, 0, 1000);
	CU_ASSERT_EQUAL(take_all(memory, item_memory_take), 256);
	gauge_files_limit_group(&files, 100);
	settle(memory, 16 + 256, 0, 1100);
	CU_ASSERT_EQUAL(item_memory_debt_bytes(memory) >> 20, 64);
	close_in_group(memory);
}

static void items_on_huge_pages_leave_the_group_to_the_index(void)
{
	struct item_memory *memory =
		open_in_group((struct memory_gauge_options){ .has_huge_pages = true }, 100);

	gauge_files_put(&files, "status", "VmRSS:\t 1 kB\nHugetlbPages:\t  262144 kB\n");
	CU_ASSERT_EQUAL(settle(memory, 56, 40, 1000), 256);
	CU_ASSERT_FALSE(item_memory_index_spare(memory)->is_growth_barred);
	promised_mib = SHARED_MIB - 40 + 1;
	CU_ASSERT_EQUAL(settle(memory, 56, 40, 1010), 256);
	CU_ASSERT_TRUE(item_memory_index_spare(memory)->is_growth_barred);
	promised_mib = 0;
	close_in_group(memory);
}

static void huge_pages_count_where_the_kernel_charges_them(void)
{
	struct item_memory *memory =
		open_in_group((struct memory_gauge_options){ .has_huge_pages = true,
							     .groups_count_huge_pages = true },
			      100);

	gauge_files_put(&files, "status", "VmRSS:\t 1 kB\nHugetlbPages:\t   20480 kB\n");
	CU_ASSERT_EQUAL(settle(memory, 16, 0, 1000), SHARED_MIB - 20);
	close_in_group(memory);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(memory_is_short_when_half_of_the_margin_is_used),
		UNIT_TEST(version_2_counts_sockets_and_no_cached_files),
		UNIT_TEST(version_1_has_files_for_the_kernel),
		UNIT_TEST(other_processes_of_a_large_group_cost_nothing),
		UNIT_TEST(an_idle_node_measures_more_often_the_fuller_its_group_is),
		UNIT_TEST(a_gauge_needs_the_resident_size),
		UNIT_TEST(the_items_give_way_at_once_and_get_their_memory_back_later),
		UNIT_TEST(connections_cannot_take_the_memory_for_the_next_table),
		UNIT_TEST(other_processes_delay_clients_only_for_a_while),
		UNIT_TEST(the_heap_is_trimmed_once_after_connections_have_freed_memory),
		UNIT_TEST(the_items_follow_the_limit_of_the_group),
		UNIT_TEST(a_throttling_limit_counts_too),
		UNIT_TEST(only_the_process_counts_against_the_machine),
		UNIT_TEST(a_neighbour_does_not_use_up_the_reserve),
		UNIT_TEST(neighbours_do_not_keep_the_clients_of_a_store_out),
		UNIT_TEST(the_group_with_the_least_room_counts),
		UNIT_TEST(a_load_may_fill_the_group_and_clients_are_served_afterwards),
		UNIT_TEST(the_overdraft_ends_at_the_ceiling),
		UNIT_TEST(a_store_owes_less_than_its_overdraft_holds),
		UNIT_TEST(items_on_huge_pages_leave_the_group_to_the_index),
		UNIT_TEST(huge_pages_count_where_the_kernel_charges_them),
		{ NULL, NULL },
	};

	return unit_run("memory_gauge", tests);
}
