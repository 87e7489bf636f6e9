/* SPDX-License-Identifier: BSD-3-Clause */
/* What a full shard takes beyond its limit. */
#include "storage/shard_state.h"
#include "tests/unit/unit.h"

static void only_a_few_scripts_are_admitted_in_a_day(void)
{
	static struct shard shard;

	for (uint32_t day = 0; day < 2; day++) {
		uint32_t count = 0;

		for (uint32_t minute = 0; minute < 24 * 60; minute++, shard.now_ms += 60000) {
			/* Every second script finds no memory. */
			if (!shard_loan_admit_script(&shard) || minute % 2 == 0)
				continue;
			shard_loan_count_script(&shard);
			count++;
		}
		CU_ASSERT_EQUAL(count, 16);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_a_few_scripts_are_admitted_in_a_day),
		{ NULL, NULL },
	};

	return unit_run("shard_loan", tests);
}
