/* SPDX-License-Identifier: BSD-3-Clause */
/* The limits of control groups, in trees as machines and containers show them. */
#include "controlplane/daemon/host/cgroup.h"

#include <argz.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "controlplane/daemon/host/host.h"
#include "tests/unit/unit.h"

#define MIB ((uint64_t)1 << 20)
#define HUGE_PAGE (2 * MIB)

static char *tree_create(void)
{
	static char path[] = "/tmp/godwit-cgroup-XXXXXX";

	strcpy(path + strlen(path) - 6, "XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(path));
	return path;
}

static void tree_destroy(const char *tree)
{
	char command[PATH_MAX];

	snprintf(command, sizeof(command), "rm -rf '%s'", tree);
	CU_ASSERT_EQUAL(system(command), 0);
}

/* Writes 'text' into the file, and makes the folders above it. */
static void put(const char *tree, const char *name, const char *text)
{
	char path[PATH_MAX];
	FILE *file;

	snprintf(path, sizeof(path), "%s%s", tree, name);
	for (char *at = strchr(path + strlen(tree) + 1, '/'); at; at = strchr(at + 1, '/')) {
		*at = '\0';
		mkdir(path, 0700);
		*at = '/';
	}
	file = fopen(path, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(text, file);
	fclose(file);
}

static void the_smallest_limit_up_to_the_root_counts(void)
{
	char *tree = tree_create();
	struct memory_groups groups;
	struct cgroup_limits limits;

	put(tree, "/proc/self/mountinfo",
	    "22 1 0:20 / /proc rw - proc proc rw\n"
	    "30 22 0:28 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n");
	put(tree, "/proc/self/cgroup", "0::/a.slice/b.service\n");
	put(tree, "/sys/fs/cgroup/a.slice/b.service/memory.max", "max\n");
	put(tree, "/sys/fs/cgroup/a.slice/b.service/memory.high", "800000000\n");
	put(tree, "/sys/fs/cgroup/a.slice/memory.max", "300000000\n");
	put(tree, "/sys/fs/cgroup/a.slice/b.service/cpu.max", "150000 100000\n");
	put(tree, "/sys/fs/cgroup/a.slice/cpu.max", "max 100000\n");
	put(tree, "/sys/fs/cgroup/a.slice/b.service/hugetlb.2MB.max", "8388608\n");
	put(tree, "/sys/fs/cgroup/b.service/memory.max", "1\n"); /* another group */
	cgroup_limits_read(&limits, tree, HUGE_PAGE);
	CU_ASSERT_EQUAL(limits.memory_bytes, 300000000);
	CU_ASSERT_EQUAL(limits.cpu_percent, 150);
	CU_ASSERT_EQUAL(limits.huge_bytes, 8388608);
	CU_ASSERT_FALSE(limits.counts_huge_pages);
	CU_ASSERT_FATAL(cgroup_memory_groups(&groups, tree));
	CU_ASSERT_EQUAL(argz_count(groups.folders, groups.size), 3);
	CU_ASSERT_STRING_EQUAL(groups.folders + strlen(tree), "/sys/fs/cgroup/a.slice/b.service");
	free(groups.folders);
	put(tree, "/proc/self/mountinfo",
	    "30 22 0:28 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw,memory_hugetlb_accounting\n");
	put(tree, "/sys/fs/cgroup/a.slice/memory.max", "max\n");
	cgroup_limits_read(&limits, tree, HUGE_PAGE);
	CU_ASSERT_EQUAL(limits.memory_bytes, 800000000);
	CU_ASSERT_TRUE(limits.counts_huge_pages);
	tree_destroy(tree);
}

static void version_1_has_a_hierarchy_for_each_controller(void)
{
	char *tree = tree_create();
	struct cgroup_limits limits;

	put(tree, "/proc/self/mountinfo",
	    "31 30 0:29 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset\n"
	    "32 30 0:30 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n"
	    "33 30 0:31 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n");
	put(tree, "/proc/self/cgroup", "5:cpuset:/x\n4:memory:/box/1\n3:cpu,cpuacct:/box\n0::/\n");
	put(tree, "/sys/fs/cgroup/memory/box/1/memory.limit_in_bytes", "9223372036854771712\n");
	put(tree, "/sys/fs/cgroup/memory/box/memory.limit_in_bytes", "209715200\n");
	put(tree, "/sys/fs/cgroup/cpu,cpuacct/box/cpu.cfs_quota_us", "50000\n");
	put(tree, "/sys/fs/cgroup/cpu,cpuacct/box/cpu.cfs_period_us", "100000\n");
	put(tree, "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
	cgroup_limits_read(&limits, tree, HUGE_PAGE);
	CU_ASSERT_EQUAL(limits.memory_bytes, 209715200);
	CU_ASSERT_EQUAL(limits.cpu_percent, 50);
	CU_ASSERT_EQUAL(limits.huge_bytes, UINT64_MAX);
	tree_destroy(tree);
}

/* A container's mounts begin at its own group; /proc/self/cgroup names that as the host does, or as "/". */
static void a_container_sees_its_own_group_at_the_mount_point(void)
{
	static const char *const groups[] = { "4:memory:/docker/1234\n", "4:memory:/\n",
					      "4:memory:/../elsewhere\n" };
	char *tree = tree_create();
	struct cgroup_limits limits;

	put(tree, "/proc/self/mountinfo",
	    "33 30 0:31 /docker/1234 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n");
	put(tree, "/sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n");
	for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
		put(tree, "/proc/self/cgroup", groups[i]);
		cgroup_limits_read(&limits, tree, HUGE_PAGE);
		CU_ASSERT_EQUAL(limits.memory_bytes, 1000);
	}
	tree_destroy(tree);
}

static void without_control_groups_there_is_no_limit(void)
{
	char *tree = tree_create();
	struct cgroup_limits limits;

	cgroup_limits_read(&limits, tree, HUGE_PAGE);
	CU_ASSERT_EQUAL(limits.memory_bytes, UINT64_MAX);
	CU_ASSERT_EQUAL(limits.cpu_percent, UINT64_MAX);
	tree_destroy(tree);
}

static void the_smaller_of_machine_and_limit_counts(void)
{
	const struct host whole = { .cpu_count = 4,
				    .memory_bytes = 1000 * MIB,
				    .huge_page_bytes = HUGE_PAGE,
				    .huge_pages_free = 100 };
	struct host host = whole;

	host_apply_limits(&host,
			  &(struct cgroup_limits){ UINT64_MAX, UINT64_MAX, UINT64_MAX, false });
	CU_ASSERT_EQUAL(memcmp(&host, &whole, sizeof(whole)), 0);
	CU_ASSERT_EQUAL(host_cpu_time(&host), 4);
	/* LXC shows the limit as the machine's memory. */
	host_apply_limits(&host,
			  &(struct cgroup_limits){ 1000 * MIB, UINT64_MAX, UINT64_MAX, false });
	CU_ASSERT_TRUE(host.memory_is_limited);
	host_apply_limits(&host, &(struct cgroup_limits){ 200 * MIB, 250, 11 * MIB, false });
	CU_ASSERT_EQUAL(host.memory_bytes, 200 * MIB);
	CU_ASSERT_TRUE(host.memory_is_limited);
	CU_ASSERT_EQUAL(host.huge_pages_free, 5);
	CU_ASSERT_EQUAL(host_cpu_time(&host), 2);
}

static void throttled_time_is_that_of_the_group_with_the_limit(void)
{
	char *tree = tree_create();

	CU_ASSERT_DOUBLE_EQUAL(cgroup_throttled_s(tree), 0, 1e-9);
	put(tree, "/proc/self/mountinfo", "30 22 0:28 / /cg rw - cgroup2 cgroup2 rw\n");
	put(tree, "/proc/self/cgroup", "3:cpu,cpuacct:/pod\n0::/pod/box\n");
	put(tree, "/cg/pod/box/cpu.stat", "usage_usec 9000000\nthrottled_usec 0\n");
	put(tree, "/cg/pod/cpu.stat", "nr_throttled 70\nthrottled_usec 2500000\n");
	CU_ASSERT_DOUBLE_EQUAL(cgroup_throttled_s(tree), 2.5, 1e-9);
	put(tree, "/proc/self/mountinfo", "32 30 0:30 / /cpu rw - cgroup cgroup rw,cpu,cpuacct\n");
	put(tree, "/cpu/pod/cpu.stat", "nr_periods 9\nthrottled_time 1250000000\n");
	CU_ASSERT_DOUBLE_EQUAL(cgroup_throttled_s(tree), 1.25, 1e-9);
	tree_destroy(tree);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_smallest_limit_up_to_the_root_counts),
		UNIT_TEST(version_1_has_a_hierarchy_for_each_controller),
		UNIT_TEST(a_container_sees_its_own_group_at_the_mount_point),
		UNIT_TEST(without_control_groups_there_is_no_limit),
		UNIT_TEST(the_smaller_of_machine_and_limit_counts),
		UNIT_TEST(throttled_time_is_that_of_the_group_with_the_limit),
		{ NULL, NULL },
	};

	return unit_run("cgroup", tests);
}
