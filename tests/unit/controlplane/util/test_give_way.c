/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread's offers of its CPU, on a clock of microseconds. */
#include "controlplane/util/give_way.h"

#include <unistd.h>

#include "dataplane/core/core_clock.h"
#include "tests/unit/unit.h"

#define SECOND_US 1000000u
#define BATCH_US 20u

/* Microseconds of one second in which the thread copies, when others keep the CPU for 'taken_us' after each offer. */
static uint64_t copy_for_a_second(uint64_t taken_us)
{
	struct give_way way = { 0 };
	uint64_t copied = 0;

	for (uint64_t now = 0; now < SECOND_US; now += BATCH_US, copied += BATCH_US) {
		if (!give_way_is_due(&way, copied))
			continue;
		give_way_note(&way, copied, taken_us);
		now += taken_us;
	}
	return copied;
}

static void a_cpu_that_nobody_wants_is_the_moves(void)
{
	CU_ASSERT_EQUAL(copy_for_a_second(0), SECOND_US);
}

static void beside_a_busy_thread_a_move_keeps_its_floor(void)
{
	uint64_t copied = copy_for_a_second(4000);

	CU_ASSERT(copied >= SECOND_US * 19 / 100 && copied < SECOND_US * 21 / 100);
}

/* Returns how long the thread stays away from a CPU that others want for 'wanted_us', in turns of 700 us. */
static uint64_t stay_away(uint64_t wanted_us)
{
	uint64_t offered_us, back_us = 0;

	do {
		offered_us = back_us;
		back_us += back_us < wanted_us ? 700 : 1;
	} while (give_way_goes_on(0, offered_us, back_us));
	return back_us;
}

static void an_offer_is_repeated_while_it_is_taken(void)
{
	CU_ASSERT_EQUAL(stay_away(0), 1);
	CU_ASSERT_EQUAL(stay_away(2100), 2101);
	CU_ASSERT_EQUAL(stay_away(SECOND_US), 5600);
}

static void a_stall_of_the_machine_earns_little(void)
{
	struct give_way way = { 0 };

	give_way_note(&way, 0, SECOND_US);
	CU_ASSERT_TRUE(give_way_is_due(&way, GIVE_WAY_ABSENCE_US_MAX));
}

static void earned_time_does_not_pass_while_the_thread_does_not_run(void)
{
	struct give_way way = { 0 }, earned;

	give_way_note(&way, core_clock_read_ns(CLOCK_THREAD_CPUTIME_ID) / 1000,
		      GIVE_WAY_ABSENCE_US_MAX);
	earned = way;
	usleep(GIVE_WAY_ABSENCE_US_MAX);
	give_way_offer(&way);
	CU_ASSERT_EQUAL(way.due_cpu_us, earned.due_cpu_us);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_cpu_that_nobody_wants_is_the_moves),
		UNIT_TEST(beside_a_busy_thread_a_move_keeps_its_floor),
		UNIT_TEST(an_offer_is_repeated_while_it_is_taken),
		UNIT_TEST(a_stall_of_the_machine_earns_little),
		UNIT_TEST(earned_time_does_not_pass_while_the_thread_does_not_run),
		{ NULL, NULL },
	};

	return unit_run("give_way", tests);
}
