/* SPDX-License-Identifier: BSD-3-Clause */
/* The estimate of a hand-over's time. */
#include "controlplane/migration/handover_time.h"

#include "tests/unit/unit.h"

#define PLAN_MS 1700u

static const struct handover_load ten_gb = { .bytes = 8500000000, .items = 10000000 };

/* A thousand items, a megabyte of work, every 'gap_ms'. */
static void send_batches(struct handover_speed *speed, uint32_t count, uint64_t gap_ms,
			 bool is_measured)
{
	for (uint32_t i = 0; i < count; i++) {
		const struct handover_load sent = { .bytes = speed->sent.bytes + 850000,
						    .items = speed->sent.items + 1000 };

		handover_speed_look(speed, &sent, speed->looked_ms + gap_ms, is_measured);
	}
}

static void without_moves_a_gigabyte_takes_a_second(void)
{
	const struct handover_speed speed = { 0 };
	const struct handover_load scattered = { .bytes = 100, .items = 1, .partitions = 4096 };

	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AT_BEST), PLAN_MS + 10000);
	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AS_USUAL), PLAN_MS + 100000);
	CU_ASSERT_EQUAL(handover_time_ms(&speed, &scattered, 0, HANDOVER_AT_BEST), PLAN_MS + 4096);
}

static void a_limit_of_the_rate_counts_when_it_is_lower(void)
{
	const struct handover_speed speed = { 0 };

	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 85000000, HANDOVER_AT_BEST),
			PLAN_MS + 100000);
	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 85000000000, HANDOVER_AT_BEST),
			PLAN_MS + 10000);
}

static void measured_moves_replace_the_assumption_and_fade(void)
{
	struct handover_speed speed = { 0 };

	send_batches(&speed, 200, 10, true);
	CU_ASSERT_DOUBLE_EQUAL((double)handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AT_BEST),
			       PLAN_MS + 100000, 10);
	send_batches(&speed, 200000, 2, true);
	CU_ASSERT_DOUBLE_EQUAL((double)handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AT_BEST),
			       PLAN_MS + 20000, 10);
}

static void pauses_and_moves_that_were_held_back_do_not_count(void)
{
	struct handover_speed speed = { 0 };

	send_batches(&speed, 200, 10, false);
	send_batches(&speed, 200, 5000, true);
	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AT_BEST), PLAN_MS + 10000);
}

static void copies_of_nearly_empty_partitions_do_not_count(void)
{
	struct handover_speed speed = { 0 };

	for (uint64_t i = 1; i <= 256; i++)
		handover_speed_look(&speed,
				    &(struct handover_load){ .bytes = 500 * i, .items = 10 * i },
				    10 * i, true);
	CU_ASSERT_EQUAL(handover_time_ms(&speed, &ten_gb, 0, HANDOVER_AT_BEST), PLAN_MS + 10000);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(without_moves_a_gigabyte_takes_a_second),
		UNIT_TEST(a_limit_of_the_rate_counts_when_it_is_lower),
		UNIT_TEST(measured_moves_replace_the_assumption_and_fade),
		UNIT_TEST(pauses_and_moves_that_were_held_back_do_not_count),
		UNIT_TEST(copies_of_nearly_empty_partitions_do_not_count),
		{ NULL, NULL },
	};

	return unit_run("handover_time", tests);
}
