/* SPDX-License-Identifier: BSD-3-Clause */
/* New copies keep to their rate, and to their share of the time while there are requests. */
#include "dataplane/replication/legacy/copy_pace.h"

#include "tests/unit/unit.h"

#define TURNS_PER_MS 10u
#define TURN_BYTES 1000u

/* Turns of one second in which a copy went on. */
static uint32_t count_turns(uint64_t bytes_per_s, uint32_t share_permille, bool has_requests)
{
	struct copy_pace pace = { 0 };
	uint64_t due_us = 0;
	uint32_t turns = 0;

	copy_pace_set(&pace, bytes_per_s, share_permille);
	for (uint32_t turn = 0; turn < 1000 * TURNS_PER_MS; turn++) {
		uint64_t now_ms = 5000 + turn / TURNS_PER_MS;

		if (!copy_pace_allows(&pace, due_us, has_requests ? now_ms / 10 : 0, now_ms))
			continue;
		copy_pace_charge(&pace, &due_us, TURN_BYTES, now_ms);
		turns++;
	}
	return turns;
}

static void the_share_counts_only_while_there_are_requests(void)
{
	CU_ASSERT_EQUAL(count_turns(0, 100, true), 100 * TURNS_PER_MS);
	CU_ASSERT_EQUAL(count_turns(0, 800, true), 800 * TURNS_PER_MS);
	CU_ASSERT_EQUAL(count_turns(0, 100, false), 1000 * TURNS_PER_MS);
	CU_ASSERT_EQUAL(count_turns(0, 0, true), 1000 * TURNS_PER_MS);
}

static void the_rate_always_counts(void)
{
	CU_ASSERT_EQUAL(count_turns(50000, 0, false), 50);
	CU_ASSERT_EQUAL(count_turns(4000000, 0, true), 4000);
	CU_ASSERT_EQUAL(count_turns(4000000, 500, true) / TURNS_PER_MS, 400);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_share_counts_only_while_there_are_requests),
		UNIT_TEST(the_rate_always_counts),
		{ NULL, NULL },
	};

	return unit_run("copy_pace", tests);
}
