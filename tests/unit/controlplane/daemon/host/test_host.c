/* SPDX-License-Identifier: BSD-3-Clause */
/* What is read of a machine. */
#include "controlplane/daemon/host/host.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

#define MIB ((uint64_t)1 << 20)

static void lists_of_cpus_are_understood(void)
{
	static const struct {
		const char *list;
		const char *cpus;
	} cases[] = {
		{ "0-3,6\n", "0-3,6" },
		{ "5", "5" },
		{ "\n", "" },
		{ "", "" },
		{ "1,3-4,1000-2000", "1,3-4,1000-1023" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		bool marks[HOST_CPU_MAX] = { false };
		uint16_t cpus[HOST_CPU_MAX];
		uint32_t count = 0;
		char text[64];

		host_mark_cpus(marks, cases[i].list);
		for (uint16_t cpu = 0; cpu < HOST_CPU_MAX; cpu++) {
			if (marks[cpu])
				cpus[count++] = cpu;
		}
		CU_ASSERT_STRING_EQUAL(host_cpu_list(cpus, count, text, sizeof(text)),
				       cases[i].cpus);
	}
}

/* A machine whose usual page has 'usual' bytes, of which 'free' are free, and that has pages of 2 MiB and 1 GiB. */
static struct host after_reading(uint64_t usual, uint64_t free, int small, int large)
{
	struct host host = { .huge_page_bytes = usual, .huge_pages_free = free };
	char tree[] = "/tmp/godwit-pages-XXXXXX", command[512];

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(tree));
	snprintf(command, sizeof(command),
		 "cd %s && P=sys/kernel/mm/hugepages/hugepages && mkdir -p $P-2048kB $P-1048576kB "
		 "&& "
		 "echo %d >$P-2048kB/free_hugepages && echo 1 >$P-2048kB/resv_hugepages && "
		 "echo %d >$P-1048576kB/free_hugepages && echo 0 >$P-1048576kB/resv_hugepages",
		 tree, small, large);
	CU_ASSERT_EQUAL_FATAL(system(command), 0);
	host_read_huge_pages(&host, tree);
	snprintf(command, sizeof(command), "rm -r %s", tree);
	CU_ASSERT_EQUAL(system(command), 0);
	return host;
}

static void the_size_with_most_free_memory_is_used(void)
{
	struct host host = after_reading(2 * MIB, 0, 0, 4);

	CU_ASSERT_EQUAL(host.huge_page_bytes, 1024 * MIB);
	CU_ASSERT_EQUAL(host.huge_pages_free, 4);
	host = after_reading(1024 * MIB, 0, 1001, 1);
	CU_ASSERT_EQUAL(host.huge_page_bytes, 2 * MIB);
	CU_ASSERT_EQUAL(host.huge_pages_free, 1000); /* one is promised */
	host = after_reading(2 * MIB, 0, 0, 0);
	CU_ASSERT_EQUAL(host.huge_page_bytes, 2 * MIB);
	CU_ASSERT_EQUAL(host.huge_pages_free, 0);
}

/* As on a machine with isolated CPUs, which no process gets unless it asks. */
static void cpus_outside_the_affinity_may_be_named(void)
{
	struct host before, host;
	cpu_set_t all, one;

	host_read(&before);
	if (before.cpu_count < 2) {
		unit_skip("needs two CPUs");
		return;
	}
	sched_getaffinity(0, sizeof(all), &all);
	CPU_ZERO(&one);
	CPU_SET(before.cpus[0], &one);
	CU_ASSERT_EQUAL(sched_setaffinity(0, sizeof(one), &one), 0);
	host_read(&host);
	CU_ASSERT_EQUAL(host.cpu_count, 1);
	CU_ASSERT_TRUE(host_has_cpu(&host, before.cpus[1]));
	CU_ASSERT_FALSE(host_has_cpu(&host, HOST_CPU_MAX));
	sched_getaffinity(0, sizeof(one), &one);
	CU_ASSERT_EQUAL(CPU_COUNT(&one), 1); /* it is left as it was */
	sched_setaffinity(0, sizeof(all), &all);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(lists_of_cpus_are_understood),
		UNIT_TEST(the_size_with_most_free_memory_is_used),
		UNIT_TEST(cpus_outside_the_affinity_may_be_named),
		{ NULL, NULL },
	};

	return unit_run("machine", tests);
}
