/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's share of a move, on a clock of nanoseconds. */
#include "dataplane/core/core_move_share.h"

#include "tests/unit/unit.h"

#define SECOND_NS UINT64_C(1000000000)
#define TURN_NS 500u

/* Nanoseconds of one second that go to a move whose steps take 'step_ns'. */
static uint64_t work_for_a_second(bool is_idle, uint64_t step_ns, uint64_t *slice_ns_max)
{
	struct move_share share;
	uint64_t worked = 0;

	*slice_ns_max = 0;
	move_share_init(&share, SECOND_NS, MOVE_SLICE_NS);
	for (uint64_t now = 1; now < SECOND_NS; now += TURN_NS) {
		uint64_t spent = 0;

		if (!move_share_is_due(&share, now, is_idle))
			continue;
		do
			spent += step_ns;
		while (move_share_has_room(&share, spent, step_ns));
		move_share_charge(&share, now, now + spent);
		now += spent;
		worked += spent;
		*slice_ns_max = spent > *slice_ns_max ? spent : *slice_ns_max;
	}
	return worked;
}

static void an_idle_worker_gives_its_time_in_short_slices(void)
{
	uint64_t slice_ns;

	CU_ASSERT(work_for_a_second(true, 700, &slice_ns) > SECOND_NS * 7 / 10);
	CU_ASSERT_EQUAL(slice_ns, 2800);
}

static void a_worker_that_is_never_idle_gives_three_percent(void)
{
	for (uint64_t step_ns = 300; step_ns < 3000; step_ns *= 2) {
		uint64_t slice_ns, worked = work_for_a_second(false, step_ns, &slice_ns);

		CU_ASSERT(worked > SECOND_NS * 29 / 1000 && worked < SECOND_NS * 31 / 1000);
	}
}

static void time_without_a_cpu_is_not_held_against_the_move(void)
{
	struct move_share share;

	move_share_init(&share, SECOND_NS, MOVE_SLICE_NS);
	move_share_charge(&share, 0, SECOND_NS);
	CU_ASSERT_FALSE(move_share_is_due(&share, SECOND_NS + 100000, false));
	CU_ASSERT_TRUE(move_share_is_due(&share, SECOND_NS + 200000, false));
}

/* The share of a CPU that a move gets beside a thread that needs 'percent' of it, and keeps it for 'turn_max' at most. */
static double share_beside(uint64_t percent, uint64_t turn_max, uint64_t *backlog)
{
	uint64_t moved = 0, now = 0, served = 0;

	while (now < SECOND_NS) {
		uint64_t away = MIN(now * percent / 100 - served, turn_max);
		uint64_t turn = move_share_turn(MOVE_ROUND_NS, away);

		served += away;
		moved += turn;
		now += away + turn;
	}
	*backlog = now * percent / 100 - served;
	return (double)moved / (double)now;
}

static void a_move_takes_what_others_leave_of_a_shared_cpu(void)
{
	uint64_t backlog;

	for (uint64_t percent = 10; percent <= 90; percent += 10) {
		CU_ASSERT_DOUBLE_EQUAL(share_beside(percent, 700000, &backlog),
				       1 - (double)percent / 100, 0.01);
		CU_ASSERT(backlog <= MOVE_ROUND_NS);
	}
	CU_ASSERT_DOUBLE_EQUAL(share_beside(200, 3000000, &backlog), 0.03, 0.002);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_idle_worker_gives_its_time_in_short_slices),
		UNIT_TEST(a_worker_that_is_never_idle_gives_three_percent),
		UNIT_TEST(time_without_a_cpu_is_not_held_against_the_move),
		UNIT_TEST(a_move_takes_what_others_leave_of_a_shared_cpu),
		{ NULL, NULL },
	};

	return unit_run("core_move_share", tests);
}
