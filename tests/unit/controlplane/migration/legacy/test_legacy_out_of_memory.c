/* SPDX-License-Identifier: BSD-3-Clause */
/* Whatever allocation fails while the jobs are made: they say so, and give back what they had taken. */
#include "tests/unit/failing_memory.h"

#include "controlplane/migration/legacy/migration_jobs.h"
#include "tests/unit/unit.h"

static void the_migrations(void)
{
	static struct partition_map map;
	static struct partition_set held;
	struct migration_jobs_options options = { .self = 1,
						  .generation = 1,
						  .source_max = 2,
						  .target_max = 2,
						  .map = &map,
						  .held = &held };
	uint32_t count = 0, failed;

	partition_map_init(&map, 8);
	migration_options_default(&options.migration);
	do {
		struct migration_jobs *jobs = NULL;
		int result;

		memory_count();
		memory_fail_after(count++, false);
		result = migration_jobs_create(&jobs, &options, 1000);
		failed = memory_fail_no_more();
		if (result == 0)
			migration_jobs_destroy(jobs);
		CU_ASSERT_EQUAL(memory_left_over(), 0);
		CU_ASSERT_EQUAL(result, failed > 0 ? -ENOMEM : 0);
	} while (failed > 0);
	CU_ASSERT(count > 1 || !MEMORY_CAN_FAIL);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_migrations),
		{ NULL, NULL },
	};

	return unit_run("legacy_out_of_memory", tests);
}
