/* SPDX-License-Identifier: BSD-3-Clause */
/* How a node is fitted onto a machine: cores, memory, EAL arguments. */
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/migration/sync/pipe_ends.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "tests/unit/unit.h"

#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#define GIB ((uint64_t)1 << 30)

/* A machine of the test's choice and the plan for it. */
struct fixture {
	struct options options;
	struct host host;
	struct eal_plan plan;
	char line[EAL_TEXT_SIZE]; /* the arguments with spaces between */
	char *errors;
	size_t size;
	uint32_t mistakes;
};

static void fixture_init(struct fixture *f, uint32_t cpus, uint64_t huge_pages)
{
	memset(f, 0, sizeof(*f));
	options_init(&f->options);
	f->host.cpu_count = cpus;
	for (uint32_t i = 0; i < cpus; i++)
		f->host.cpus[i] = (uint16_t)i;
	f->host.memory_bytes = f->host.machine_bytes = 8 * GIB;
	f->host.huge_page_bytes = 2 << 20;
	f->host.huge_pages_free = huge_pages;
	f->options.may_get_huge_pages = huge_pages > 0; /* until memory_plan_choose_limit() decides */
}

static void set(struct fixture *f, const char *pair)
{
	CU_ASSERT_EQUAL(options_set_pair(&f->options, pair, stderr), 0);
}

/* 'extra' ends with NULL. */
static void plan(struct fixture *f, char **extra)
{
	FILE *errors = open_memstream(&f->errors, &f->size);
	int extra_count = 0;

	while (extra[extra_count])
		extra_count++;
	CU_ASSERT_EQUAL(options_check(&f->options, errors), 0);
	f->mistakes = eal_plan_make(&f->plan, &f->options, &f->host, extra_count, extra, errors);
	fclose(errors);
	for (int i = 0; i < f->plan.argc; i++) {
		strcat(f->line, f->plan.argv[i]);
		strcat(f->line, " ");
	}
	CU_ASSERT_PTR_NULL(f->plan.argv[f->plan.argc]);
}

static void fixture_fini(struct fixture *f)
{
	free(f->errors);
}

static char *no_extra[] = { NULL };

static void two_cpus_are_shared_without_huge_pages(void)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_ADAPTIVE);
	CU_ASSERT_FALSE(f.plan.huge_pages);
	CU_ASSERT_STRING_EQUAL(
		f.line, "godwitd --lcores=(0-1)@(0-1) --no-huge --no-shconf -m 8 "
			"--no-pci --iova-mode=va --no-telemetry --file-prefix=godwit-godwit ");
	fixture_fini(&f);
}

static void enough_cpus_and_huge_pages_are_used(void)
{
	struct fixture f;

	fixture_init(&f, 8, 2048);
	set(&f, "data.workers=3");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_ADAPTIVE); /* a tap wakes its workers */
	CU_ASSERT_TRUE(f.plan.huge_pages);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "--lcores=0@(0-4),1@5,2@6,3@7 --in-memory "));
	CU_ASSERT_PTR_NULL(strstr(f.line, "--no-huge"));
	fixture_fini(&f);
}

static void spinning_on_two_cpus_leaves_one_to_control(void)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "data.idle=spin");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_SPIN);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "--lcores=0@(0),1@1 "));
	fixture_fini(&f);
}

static void one_cpu_serves_all_threads(void)
{
	struct fixture f;

	fixture_init(&f, 1, 0);
	set(&f, "data.workers=2");
	set(&f, "data.idle=spin");
	plan(&f, no_extra);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "--lcores=(0-2)@(0) "));
	fixture_fini(&f);
}

static void the_operators_cores_are_kept_in_order(void)
{
	struct fixture f;

	fixture_init(&f, 4, 0);
	set(&f, "data.workers=2");
	set(&f, "data.cores=3,1");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "--lcores=0@(0,2),1@3,2@1 "));
	fixture_fini(&f);
}

static void a_cpu_the_process_may_not_use_is_named(void)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "data.cores=9");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 1);
	CU_ASSERT_STRING_EQUAL(f.errors,
			       "--set: data.cores: expected CPUs that this process may use "
			       "(0-1), not 9\n");
	fixture_fini(&f);
}

static void too_few_huge_pages_are_not_used_by_halves(void)
{
	struct fixture f;

	fixture_init(&f, 2, 557); /* 1 GiB + 91 MiB are 558 */
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_FALSE(f.plan.huge_pages);
	fixture_fini(&f);
	fixture_init(&f, 2, 558);
	plan(&f, no_extra);
	CU_ASSERT_TRUE(f.plan.huge_pages);
	fixture_fini(&f);
	fixture_init(&f, 2, 558);
	set(&f, "storage.huge_pages=off");
	plan(&f, no_extra);
	CU_ASSERT_FALSE(f.plan.huge_pages);
	fixture_fini(&f);
}

static void demanded_huge_pages_that_are_missing_are_a_mistake(void)
{
	struct fixture f;

	fixture_init(&f, 2, 100);
	set(&f, "storage.huge_pages=on");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 1);
	CU_ASSERT_STRING_EQUAL(
		f.errors,
		"--set: storage.huge_pages: 558 free huge pages are needed, there are 100: "
		"run scripts/godwit-setup hugepages 558, or lower storage.memory\n");
	fixture_fini(&f);
}

static void a_nic_needs_huge_pages_and_is_not_probed_by_the_eal(void)
{
	struct fixture f;

	fixture_init(&f, 4, 0);
	set(&f, "data.port.kind=pci");
	set(&f, "data.port.device=0000:01:00.0");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 1);
	fixture_fini(&f);
	fixture_init(&f, 4, 1024);
	set(&f, "data.port.kind=pci");
	set(&f, "data.port.device=0000:01:00.0");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "-a 0000:00:00.0 "));
	CU_ASSERT_PTR_NULL(strstr(f.line, "--no-pci"));
	fixture_fini(&f);
}

static void memory_that_may_not_be_locked_is_told(void)
{
	struct fixture f;

	for (uint64_t mib = 0; mib <= 64; mib += 8) {
		fixture_init(&f, 4, 1024);
		set(&f, "data.port.kind=pci");
		set(&f, "data.port.device=0000:01:00.0");
		f.host.nic_locks_memory = true;
		f.host.lockable_bytes = mib << 20; /* 0 = no limit */
		plan(&f, no_extra);
		CU_ASSERT_EQUAL(f.mistakes, mib == 8);
		if (f.mistakes)
			CU_ASSERT_PTR_NOT_NULL(
				strstr(f.errors, "0000:01:00.0 needs more than 9 MiB of locked "
						 "memory, and this process may lock 8 MiB: run "
						 "it as root"));
		fixture_fini(&f);
	}
}

static void a_nic_without_an_iommu_gets_physical_addresses(void)
{
	struct fixture f;

	fixture_init(&f, 4, 1024);
	set(&f, "data.port.kind=pci");
	set(&f, "data.port.device=0000:01:00.0");
	f.host.nic_needs_physical = true;
	plan(&f, no_extra);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "-a 0000:00:00.0 --iova-mode=pa "));
	fixture_fini(&f);
}

/* Items and DPDK have pages of their own then. */
static void huge_pages_of_1_GiB_are_counted_whole(void)
{
	struct fixture f;

	fixture_init(&f, 2, 2);
	f.host.huge_page_bytes = GIB;
	plan(&f, no_extra);
	CU_ASSERT_FALSE(f.plan.huge_pages);
	CU_ASSERT_EQUAL(f.plan.huge_pages_needed,
			3); /* 1 GiB of items and their headers, and DPDK */
	fixture_fini(&f);
	fixture_init(&f, 2, 3);
	f.host.huge_page_bytes = GIB;
	plan(&f, no_extra);
	CU_ASSERT_TRUE(f.plan.huge_pages);
	CU_ASSERT_EQUAL(f.plan.huge_page_bytes, GIB);
	fixture_fini(&f);
}

static void workers_are_pinned_near_the_nic(void)
{
	struct fixture f;

	fixture_init(&f, 8, 0);
	host_mark_cpus(f.host.is_isolated, "2");
	for (int cpu = 4; cpu < 8; cpu++)
		f.host.node_of[cpu] = 1;
	set(&f, "data.workers=2");
	plan(&f, no_extra);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "--lcores=0@(0-1),1@2,2@3 "));
	fixture_fini(&f);
}

static void more_memory_than_the_machine_has_is_a_mistake(void)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "storage.memory=64G");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 1);
	CU_ASSERT_STRING_EQUAL(f.errors,
			       "--set: storage.memory: this machine has 8192 MiB of memory; 65536 "
			       "MiB for items and 91 MiB for packets are more\n");
	fixture_fini(&f);
}

static void limits_of_a_container_count_like_a_smaller_machine(void)
{
	const struct cgroup_limits limits = { 200 << 20, 200, UINT64_MAX, false };
	struct fixture f;

	fixture_init(&f, 4, 0);
	set(&f, "data.port.kind=memif");
	set(&f, "data.port.device=/run/godwit.sock");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_SPIN);
	fixture_fini(&f);
	fixture_init(&f, 4, 0);
	set(&f, "data.port.kind=memif");
	set(&f, "data.port.device=/run/godwit.sock");
	host_apply_limits(&f.host, &limits);
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_ADAPTIVE);
	fixture_fini(&f);
	fixture_init(&f, 4, 0);
	host_apply_limits(&f.host, &limits);
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.plan.idle, IDLE_ADAPTIVE);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	fixture_fini(&f);
}

static void extra_arguments_come_last_and_may_not_contradict(void)
{
	char log[] = "--log-level=8", huge[] = "--no-huge", list[] = "-l0", same[] = "--lcores=0";
	char *good[] = { log, NULL };
	char *bad[] = { huge, list, same, NULL };
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "node.name=n1");
	set(&f, "dpdk.telemetry=on");
	plan(&f, good);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(f.line, "--iova-mode=va --file-prefix=godwit-n1 --log-level=8 "));
	fixture_fini(&f);
	fixture_init(&f, 2, 0);
	plan(&f, bad);
	CU_ASSERT_EQUAL(f.mistakes, 3);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "EAL argument --no-huge: godwitd decides this; set "
						"storage.huge_pages=off instead\n"));
	fixture_fini(&f);
}

/* DPDK would wait for a primary process for ever. */
static void a_node_is_no_secondary_process(void)
{
	char joined[] = "--proc-type=secondary", name[] = "--proc-type", value[] = "secondary";
	char primary[] = "--proc-type=primary";
	char *bad[] = { joined, name, value, NULL }, *good[] = { primary, NULL };
	struct fixture f;

	fixture_init(&f, 2, 0);
	plan(&f, bad);
	CU_ASSERT_EQUAL(f.mistakes, 2);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "remove this argument\n"));
	fixture_fini(&f);
	fixture_init(&f, 2, 0);
	plan(&f, good);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	fixture_fini(&f);
}

static void too_many_extra_arguments_are_refused(void)
{
	char word[] = "x";
	char *many[EAL_ARGUMENT_MAX + 1] = { NULL };
	struct fixture f;

	for (uint32_t i = 0; i < EAL_ARGUMENT_MAX; i++)
		many[i] = word;
	fixture_init(&f, 2, 0);
	plan(&f, many);
	CU_ASSERT_EQUAL(f.mistakes, 1);
	fixture_fini(&f);
}

static void the_longest_lists_fit_their_buffers(void)
{
	struct fixture f;

	fixture_init(&f, 512, 0);
	for (uint32_t i = 0; i < 512; i++)
		f.host.cpus[i] = (uint16_t)(2 * i); /* no ranges */
	set(&f, "data.workers=64");
	set(&f, "data.idle=adaptive");
	plan(&f, no_extra);
	CU_ASSERT_EQUAL(f.mistakes, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, ",1022) --no-huge"));
	fixture_fini(&f);
	f.line[0] = '\0';
	set(&f, "data.idle=spin");
	plan(&f, no_extra);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, ",894),1@896,2@898,"));
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, ",64@1022 --no-huge"));
	fixture_fini(&f);
}

static void packet_buffers_decide_the_memory_of_dpdk(void)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "data.workers=2");
	set(&f, "data.port.kind=memif");
	set(&f, "data.port.device=/run/memif.sock");
	set(&f, "data.mtu=9000");
	set(&f, "data.port.ring_size=16384");
	plan(&f, no_extra);
	/* 64 + 2 * (16 + 34,816 buffers of 9,768 bytes) */
	CU_ASSERT_PTR_NOT_NULL(strstr(f.line, "-m 746 "));
	fixture_fini(&f);
}

static void meminfo_is_understood(void)
{
	struct host host = { 0 };
	char text[64];

	host_read_meminfo(&host, "MemTotal:       24000 kB\nMemFree: 1 kB\n"
				 "HugePages_Total:     512\nHugePages_Free:      500\n"
				 "HugePages_Rsvd:       20\nHugepagesize:       2048 kB\n");
	CU_ASSERT_EQUAL(host.memory_bytes, 24000 * 1024);
	CU_ASSERT_EQUAL(host.huge_page_bytes, 2 << 20);
	CU_ASSERT_EQUAL(host.huge_pages_free, 480);
	host_read(&host);
	CU_ASSERT(host.cpu_count > 0);
	CU_ASSERT(host.memory_bytes > 0);
	host_cpu_list((const uint16_t[]){ 0, 1, 2, 5, 7, 8 }, 6, text, sizeof(text));
	CU_ASSERT_STRING_EQUAL(text, "0-2,5,7-8");
}

/* Plans the memory of a node on sockets, in a control group of 'mib' or, with 0, in none. */
static void plan_memory(struct fixture *f, uint64_t mib, const char *const *pairs)
{
	if (mib)
		host_apply_limits(&f->host,
				  &(struct cgroup_limits){ mib << 20, UINT64_MAX, UINT64_MAX,
							   f->host.groups_count_huge_pages });
	set(f, "data.port.kind=socket");
	for (; *pairs; pairs++)
		set(f, *pairs);
	CU_ASSERT_EQUAL(options_check(&f->options, stderr), 0);
	memory_plan_choose_limit(&f->options, &f->host);
	CU_ASSERT_EQUAL(memory_plan_apply(&f->options, stderr), 0);
}

/* Returns the options of such a node on a machine of 1 TiB. */
static struct options in_group(uint64_t mib, const char *const *pairs)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	f.host.memory_bytes = f.host.machine_bytes = 1024 * GIB;
	plan_memory(&f, mib, pairs);
	return f.options;
}

#define PLAN_MEMORY(f, mib, ...) plan_memory(f, mib, (const char *const[]){ __VA_ARGS__, NULL })
#define IN_GROUP(mib, ...) in_group(mib, (const char *const[]){ __VA_ARGS__, NULL })
#define AUTO "node.memory_max=auto"
#define MEMBER "cluster.listen=127.0.0.1:7800", "cluster.insecure_bus=on", "cluster.copies=2"

static void partitions_follow_workers_and_memory(void)
{
	CU_ASSERT_EQUAL(IN_GROUP(0, "data.workers=30").storage_partitions, 1024);
	CU_ASSERT_EQUAL(IN_GROUP(0, "data.workers=30", MEMBER).storage_partitions, 2048);
	CU_ASSERT_EQUAL(IN_GROUP(0, "storage.memory=15G").storage_partitions, 64);
	CU_ASSERT_EQUAL(IN_GROUP(0, "storage.memory=16G", MEMBER).storage_partitions, 128);
	CU_ASSERT_EQUAL(IN_GROUP(0, "node.memory_max=64G").storage_partitions, 512);
	CU_ASSERT_EQUAL(IN_GROUP(0, "node.memory_max=64G", "storage.memory=1G").storage_partitions,
			64);
	CU_ASSERT_EQUAL(IN_GROUP(0, "storage.memory=512G").storage_partitions, 1024);
	CU_ASSERT_EQUAL(
		IN_GROUP(0, "storage.memory=64G", "storage.partitions=64").storage_partitions, 64);
}

static void auto_takes_the_limit_of_the_control_group(void)
{
	CU_ASSERT_EQUAL(IN_GROUP(256, AUTO).node_memory_max >> 20, 243);
	CU_ASSERT(IN_GROUP(256, AUTO).storage_memory >> 20 > 180);
	CU_ASSERT(IN_GROUP(4096, AUTO).storage_memory >> 20 > 3600);
	CU_ASSERT_EQUAL(IN_GROUP(512, AUTO, "storage.memory=64M").storage_memory >> 20, 64);
	CU_ASSERT_EQUAL(IN_GROUP(0, AUTO).node_memory_max, 0);
	CU_ASSERT_EQUAL(IN_GROUP(0, AUTO).storage_memory, GIB);
	CU_ASSERT_EQUAL(IN_GROUP(256, AUTO, "storage.huge_pages=on").node_memory_max, 0);
}

#define CACHE "storage.mode=cache"
#define PORTS "memcached.listen=11211", "resp.listen=6379"

static void pools_shrink_for_a_group_that_the_node_could_fill(void)
{
	const struct options tight = IN_GROUP(512, "storage.memory=384M");
	const struct options none = IN_GROUP(4096, "storage.memory=2G", "node.memory_max=none");
	struct port_options port;

	CU_ASSERT_EQUAL(tight.node_memory_max >> 20, 486);
	CU_ASSERT_EQUAL(tight.storage_memory >> 20, 384);
	CU_ASSERT_EQUAL(none.node_memory_max >> 20, 3891);
	port_options_make(&port, &none);
	CU_ASSERT_EQUAL(port.mtu_max, 0);
	CU_ASSERT_EQUAL(IN_GROUP(512, CACHE, "storage.memory=480M").node_memory_max >> 20, 486);
	CU_ASSERT_EQUAL(IN_GROUP(512, CACHE, "storage.memory=64M").node_memory_max, 0);
}

static void options_only_lower_the_limit(void)
{
	CU_ASSERT_EQUAL(IN_GROUP(2048, CACHE).storage_memory, GIB);
	CU_ASSERT_EQUAL(IN_GROUP(2048, "node.memory_max=none").storage_memory, GIB);
	CU_ASSERT_EQUAL(IN_GROUP(256, CACHE).storage_memory >> 20, 240);
	CU_ASSERT_EQUAL(IN_GROUP(256, AUTO, "storage.memory=8G").storage_memory >> 20, 240);
	CU_ASSERT_EQUAL(IN_GROUP(256, "node.memory_max=8G").node_memory_max >> 20, 256);
	CU_ASSERT_EQUAL(IN_GROUP(256, "node.memory_max=128M").node_memory_max >> 20, 128);
}

static void a_small_machine_shrinks_no_pool(void)
{
	struct fixture f;
	struct memory_gauge_options gauge;

	fixture_init(&f, 2, 0);
	f.host.memory_bytes = f.host.machine_bytes = GIB;
	PLAN_MEMORY(&f, 0, AUTO, PORTS);
	plan(&f, no_extra);
	gauge = memory_plan_gauge(&f.options, &f.host);
	CU_ASSERT(f.mistakes == 0 && f.options.node_memory_max == 0);
	CU_ASSERT(gauge.machine_bytes == GIB && gauge.process_bytes == 0);
	CU_ASSERT_EQUAL(gauge.planned_bytes >> 20, 972);
	fixture_fini(&f);
}

static void a_store_reserves_more_than_a_cache_but_not_its_worst_case(void)
{
	const struct options cache = IN_GROUP(512, AUTO, MEMBER, PORTS, CACHE, "data.workers=2");
	const struct options store = IN_GROUP(512, AUTO, MEMBER, PORTS, "data.workers=2");

	CU_ASSERT(cache.storage_memory >> 20 > 430);
	CU_ASSERT(store.storage_memory >> 20 > 340 && store.storage_memory >> 20 < 390);
	CU_ASSERT_EQUAL(store.migration_jobs, 4);
}

static void a_spare_huge_page_changes_no_plan(void)
{
	struct fixture f;

	fixture_init(&f, 2, 1);
	PLAN_MEMORY(&f, 384, CACHE, AUTO);
	CU_ASSERT_FALSE(f.options.may_get_huge_pages);
	CU_ASSERT_EQUAL(f.options.storage_memory, IN_GROUP(384, CACHE, AUTO).storage_memory);
}

/* Plans 256 MiB of items in a group of 128 MiB, on a host with enough huge pages. */
static void plan_on_huge_pages(struct fixture *f, bool are_counted, const char *pair)
{
	fixture_init(f, 2, 1000);
	f->host.groups_count_huge_pages = are_counted;
	PLAN_MEMORY(f, 128, "storage.memory=256M", pair);
	plan(f, no_extra);
}

static void huge_pages_must_fit_a_group_that_counts_them(void)
{
	struct fixture f;

	plan_on_huge_pages(&f, false, "storage.huge_pages=on");
	CU_ASSERT(f.mistakes == 0 && f.plan.huge_pages);
	fixture_fini(&f);
	plan_on_huge_pages(&f, true, "storage.huge_pages=auto");
	CU_ASSERT(f.mistakes == 0 && !f.plan.huge_pages);
	fixture_fini(&f);
	plan_on_huge_pages(&f, true, "storage.huge_pages=on");
	CU_ASSERT_EQUAL(f.mistakes, 1);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "control group, which is 128 MiB"));
	fixture_fini(&f);
}

static void a_cache_needs_room_for_the_pools_of_its_workers(void)
{
	struct options cache = IN_GROUP(1024, AUTO, MEMBER, PORTS, CACHE, "data.workers=8");
	FILE *errors = fopen("/dev/null", "w");

	cache.node_memory_max = 243 << 20;
	CU_ASSERT_EQUAL(memory_plan_apply(&cache, errors), 1);
	fclose(errors);
}

static void jobs_follow_the_workers(void)
{
	const struct options wide = IN_GROUP(8192, AUTO, MEMBER, "data.workers=16");
	const struct options set =
		IN_GROUP(8192, AUTO, MEMBER, "data.workers=16", "migration.jobs=4");

	CU_ASSERT(wide.migration_jobs == 16 && set.migration_jobs == 4);
	CU_ASSERT_EQUAL(wide.storage_memory, set.storage_memory);
	CU_ASSERT_EQUAL(IN_GROUP(0, MEMBER, "data.workers=16", "migration.rate=1M").migration_jobs,
			4);
}

/* Release 0.5.0 set at least 28 MiB aside for each of the first four jobs. */
static void pipes_get_a_small_reserve_that_earlier_limits_hold(void)
{
	CU_ASSERT_EQUAL(sync_reserve_bytes(4, 256 << 20), 18 << 20);
	CU_ASSERT(sync_target_bytes(4, 32 * GIB) >= 100 << 20);
	for (uint32_t jobs = 1; jobs <= SYNC_JOBS_BY_WORKERS_MAX; jobs++) {
		for (uint64_t limit = 64 << 20; limit <= 1024 * GIB; limit *= 2) {
			CU_ASSERT(sync_reserve_bytes(jobs, limit) <= RTE_MIN(jobs, 4u) * 28 << 20);
			CU_ASSERT(sync_target_bytes(jobs, limit) >= jobs * PIPE_TARGET_SIZE);
			CU_ASSERT(sync_target_bytes(jobs, limit) > PIPE_TARGET_SIZE);
		}
	}
}

static uint64_t member_reserve_mib(const char *pair)
{
	struct fixture f;

	fixture_init(&f, 2, 0);
	set(&f, "node.memory_max=1G");
	set(&f, "storage.huge_pages=on"); /* Such a node reserves the worst case. */
	set(&f, "data.port.kind=socket");
	set(&f, "cluster.listen=127.0.0.1:7800");
	set(&f, pair);
	return memory_plan_reserve(&f.options) >> 20;
}

/* A job's pipes take 3.5 MiB. Streams, which moves have too, borrow from one ring. */
static void a_member_keeps_room_for_batches_and_streams(void)
{
	uint64_t usual = member_reserve_mib("migration.jobs=4");

	CU_ASSERT_EQUAL(member_reserve_mib("migration.ring=64M") - usual, 64 - 8);
	CU_ASSERT_EQUAL(usual - member_reserve_mib("migration.jobs=2"), 7);
	CU_ASSERT_EQUAL(member_reserve_mib("cluster.copies=2"), usual);
	CU_ASSERT(usual - member_reserve_mib("cluster.listen=none") >= 14 + 1024 / 64 + 16);
	/* Only the packet buffers grow with the MTU: over 2,303 of them, by 7,000 bytes each. */
	CU_ASSERT(member_reserve_mib("data.mtu=9000") - usual >= 15);
	CU_ASSERT(member_reserve_mib("data.mtu=9000") - usual <= 20);
}

static uint32_t threads_on(uint32_t cpus, uint64_t huge_pages, const char *pair)
{
	struct fixture f;

	fixture_init(&f, cpus, huge_pages);
	set(&f, "data.port.kind=pci");
	set(&f, "memcached.listen=127.0.0.1:11211");
	set(&f, pair);
	eal_plan_add_threads(&f.options, &f.host);
	return options_tcp_threads(&f.options);
}

static void memcached_threads_grow_with_the_free_cpus(void)
{
	CU_ASSERT_EQUAL(threads_on(2, 4000, "data.workers=4"), 1);
	CU_ASSERT_EQUAL(threads_on(16, 4000, "data.workers=4"), 5);
	CU_ASSERT_EQUAL(threads_on(128, 4000, "data.workers=4"), 16);
	CU_ASSERT_EQUAL(threads_on(128, 4000, "data.workers=62"), 2);
	CU_ASSERT_EQUAL(threads_on(128, 4000, "tcp.threads=3"), 3);
	CU_ASSERT_EQUAL(threads_on(128, 4000, "data.port.kind=socket"), 0);
	CU_ASSERT_EQUAL(threads_on(128, 4000, "node.memory_max=2G"), 1);
	/* One worker and one thread need 571 pages, and a second thread 14 more. */
	CU_ASSERT_EQUAL(threads_on(128, 571, "data.workers=1"), 1);
	CU_ASSERT_EQUAL(threads_on(128, 585, "data.workers=1"), 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(two_cpus_are_shared_without_huge_pages),
		UNIT_TEST(enough_cpus_and_huge_pages_are_used),
		UNIT_TEST(spinning_on_two_cpus_leaves_one_to_control),
		UNIT_TEST(one_cpu_serves_all_threads),
		UNIT_TEST(the_operators_cores_are_kept_in_order),
		UNIT_TEST(a_cpu_the_process_may_not_use_is_named),
		UNIT_TEST(too_few_huge_pages_are_not_used_by_halves),
		UNIT_TEST(demanded_huge_pages_that_are_missing_are_a_mistake),
		UNIT_TEST(a_nic_needs_huge_pages_and_is_not_probed_by_the_eal),
		UNIT_TEST(memory_that_may_not_be_locked_is_told),
		UNIT_TEST(a_nic_without_an_iommu_gets_physical_addresses),
		UNIT_TEST(huge_pages_of_1_GiB_are_counted_whole),
		UNIT_TEST(workers_are_pinned_near_the_nic),
		UNIT_TEST(more_memory_than_the_machine_has_is_a_mistake),
		UNIT_TEST(limits_of_a_container_count_like_a_smaller_machine),
		UNIT_TEST(extra_arguments_come_last_and_may_not_contradict),
		UNIT_TEST(a_node_is_no_secondary_process),
		UNIT_TEST(too_many_extra_arguments_are_refused),
		UNIT_TEST(the_longest_lists_fit_their_buffers),
		UNIT_TEST(packet_buffers_decide_the_memory_of_dpdk),
		UNIT_TEST(pools_shrink_for_a_group_that_the_node_could_fill),
		UNIT_TEST(options_only_lower_the_limit),
		UNIT_TEST(a_small_machine_shrinks_no_pool),
		UNIT_TEST(a_store_reserves_more_than_a_cache_but_not_its_worst_case),
		UNIT_TEST(a_spare_huge_page_changes_no_plan),
		UNIT_TEST(huge_pages_must_fit_a_group_that_counts_them),
		UNIT_TEST(a_cache_needs_room_for_the_pools_of_its_workers),
		UNIT_TEST(jobs_follow_the_workers),
		UNIT_TEST(pipes_get_a_small_reserve_that_earlier_limits_hold),
		UNIT_TEST(a_member_keeps_room_for_batches_and_streams),
		UNIT_TEST(meminfo_is_understood),
		UNIT_TEST(memcached_threads_grow_with_the_free_cpus),
		UNIT_TEST(partitions_follow_workers_and_memory),
		UNIT_TEST(auto_takes_the_limit_of_the_control_group),
		{ NULL, NULL },
	};

	return unit_run("eal_plan", tests);
}
