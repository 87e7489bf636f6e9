/* SPDX-License-Identifier: BSD-3-Clause */
/* Which partitions count as one failover, and which failovers are kept. */
#include "controlplane/migration/copies/failover_log.h"

#include "tests/unit/unit.h"

static void expect(const struct failover *failover, const char *from, uint32_t partitions,
		   uint64_t at_ms)
{
	CU_ASSERT_STRING_EQUAL(failover->from, from);
	CU_ASSERT_EQUAL(failover->partitions, partitions);
	CU_ASSERT_EQUAL(failover->at_ms, at_ms);
}

static void two_nodes_that_fail_at_once_are_two_failovers(void)
{
	struct failover_log log = { 0 };

	for (uint64_t i = 0; i < 5; i++)
		failover_log_note(&log, i % 2 ? "c" : "b", 1000 + i);
	CU_ASSERT_EQUAL(log.count, 2);
	expect(&log.failovers[0], "c", 2, 1001);
	expect(&log.failovers[1], "b", 3, 1000);
}

static void the_latest_are_kept(void)
{
	const uint64_t apart_ms = FAILOVER_LOG_SAME_MS + 1;
	struct failover_log log = { 0 };

	for (uint64_t i = 1; i <= 20; i++)
		failover_log_note(&log, "b", i * apart_ms);
	CU_ASSERT_EQUAL_FATAL(log.count, FAILOVER_LOG_KEPT);
	for (uint32_t i = 0; i < log.count; i++)
		expect(&log.failovers[i], "b", 1, (20 - i) * apart_ms);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(two_nodes_that_fail_at_once_are_two_failovers),
		UNIT_TEST(the_latest_are_kept),
		{ NULL, NULL },
	};

	return unit_run("failover_log", tests);
}
