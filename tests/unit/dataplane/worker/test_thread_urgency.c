/* SPDX-License-Identifier: BSD-3-Clause */
/* What the kernel says of a thread that asked to be urgent. */
#include "dataplane/worker/thread_urgency.h"

#include <rte_lcore.h>
#include <sched.h>
#include <string.h>

#include "tests/unit/unit.h"

static bool set_policy(int policy, int priority)
{
	return sched_setscheduler(0, policy, &(struct sched_param){ priority }) == 0;
}

/* False on a machine with one CPU. */
static bool leave_cpu_of_other_lcore(void)
{
	cpu_set_t cpus = rte_lcore_cpuset(1);
	cpu_set_t all;

	memset(&all, 0xff, sizeof(all));
	CPU_XOR(&cpus, &cpus, &all);
	return sched_setaffinity(0, sizeof(cpus), &cpus) == 0;
}

static void not_beside_another_lcore(void)
{
	const cpu_set_t cpus = rte_lcore_cpuset(1);

	CU_ASSERT_EQUAL(sched_setaffinity(0, sizeof(cpus), &cpus), 0);
	CU_ASSERT_FALSE(thread_urgency_begin());
	CU_ASSERT_NOT_EQUAL(sched_getscheduler(0), SCHED_RR);
}

static void alone_and_with_the_right(void)
{
	bool may =
		leave_cpu_of_other_lcore() && set_policy(SCHED_RR, 1) && set_policy(SCHED_OTHER, 0);

	CU_ASSERT_EQUAL(thread_urgency_begin(), may);
	CU_ASSERT_EQUAL(sched_getscheduler(0) == SCHED_RR, may);
	thread_urgency_end();
	CU_ASSERT_EQUAL(sched_getscheduler(0), SCHED_OTHER);
}

static void the_operators_policy_stays(void)
{
	leave_cpu_of_other_lcore();
	CU_ASSERT(set_policy(SCHED_BATCH, 0));
	CU_ASSERT_FALSE(thread_urgency_begin());
	CU_ASSERT_EQUAL(sched_getscheduler(0), SCHED_BATCH);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(not_beside_another_lcore),
		UNIT_TEST(alone_and_with_the_right),
		UNIT_TEST(the_operators_policy_stays),
		{ NULL, NULL },
	};

	unit_eal_init_lcores(2);
	return unit_run("thread_urgency", tests);
}
