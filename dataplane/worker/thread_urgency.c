/* SPDX-License-Identifier: BSD-3-Clause */
/* SCHED_RR, and back. */
#include "dataplane/worker/thread_urgency.h"

#include <rte_lcore.h>
#include <sched.h>

static bool is_alone_on_its_cpus(void)
{
	cpu_set_t own;

	if (sched_getaffinity(0, sizeof(own), &own) != 0)
		return false;
	for (unsigned lcore = 0; lcore < RTE_MAX_LCORE; lcore++) {
		cpu_set_t both;

		if (lcore == rte_lcore_id() || rte_lcore_has_role(lcore, ROLE_OFF))
			continue;
		both = rte_lcore_cpuset(lcore);
		CPU_AND(&both, &both, &own);
		if (CPU_COUNT(&both) > 0)
			return false;
	}
	return true;
}

bool thread_urgency_begin(void)
{
	const struct sched_param lowest = { .sched_priority = 1 };

	return sched_getscheduler(0) == SCHED_OTHER && is_alone_on_its_cpus() &&
	       sched_setscheduler(0, SCHED_RR, &lowest) == 0;
}

void thread_urgency_end(void)
{
	const struct sched_param none = { 0 };

	sched_setscheduler(0, SCHED_OTHER, &none);
}
