/* SPDX-License-Identifier: BSD-3-Clause */
/* Points of a run whose latencies change from interval to interval. */
#include <stdlib.h>

#include "dataplane/loadgen/load_timeline.h"
#include "tests/unit/unit.h"

static void test_each_point_has_its_own_latencies(void)
{
	struct histogram *all = calloc(1, sizeof(*all));
	struct timeline *timeline = timeline_create(3);

	histogram_record(all, 100, 98);
	histogram_record(all, 900, 2);
	timeline_add(timeline, all, 0, 0.5);
	timeline_add(timeline, all, 0, 0.75);
	histogram_record(all, 200, 10);
	timeline_add(timeline, all, 0, 1.0);
	timeline_add(timeline, all, 0, 1.5); /* there is no room */
	CU_ASSERT_EQUAL(timeline->count, 3);

	CU_ASSERT_EQUAL(timeline->points[0].from_seconds, 0.0);
	CU_ASSERT_EQUAL(timeline->points[0].seconds, 0.5);
	CU_ASSERT_EQUAL(timeline->points[0].ops, 100);
	CU_ASSERT_EQUAL(timeline->points[0].p50_ns, 100);
	CU_ASSERT_EQUAL(timeline->points[0].p99_ns, 900);
	CU_ASSERT_EQUAL(timeline->points[0].max_ns, 900);

	CU_ASSERT_EQUAL(timeline->points[1].ops, 0);
	CU_ASSERT_EQUAL(timeline->points[1].max_ns, 0);

	CU_ASSERT_EQUAL(timeline->points[2].from_seconds, 0.75);
	CU_ASSERT_EQUAL(timeline->points[2].seconds, 0.25);
	CU_ASSERT_EQUAL(timeline->points[2].ops, 10);
	CU_ASSERT_EQUAL(timeline->points[2].max_ns, 200);
	free(timeline);
	free(all);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_each_point_has_its_own_latencies),
		{ NULL, NULL },
	};

	return unit_run("load_timeline", tests);
}
