/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks when a worker sheds its clients' datagrams, and when it stops. */
#include "dataplane/net/socket/port_backlog.h"

#include "tests/unit/unit.h"

/* The worker takes this many bytes in each millisecond. */
static constexpr uint64_t PACE = 1000;

static struct port_backlog backlog;
static uint64_t now_ms, behind_ms;

static void begin(void)
{
	backlog = (struct port_backlog){ 0 };
	behind_ms = now_ms = 5000;
}

/* The worker stays behind for 'ms', with 'queue_ms' of work in its socket. Returns in how many of
 * those milliseconds it has shed this much.
 */
static uint64_t stay_behind(uint64_t ms, uint64_t queue_ms, enum port_shedding shedding)
{
	uint64_t count = 0;

	for (const uint64_t until_ms = now_ms + ms; now_ms < until_ms; now_ms++) {
		if (port_backlog_is_due(&backlog, behind_ms, now_ms))
			port_backlog_look(&backlog, queue_ms * PACE, now_ms);
		count += port_backlog_shedding(&backlog, now_ms) == shedding;
		backlog.taken_size += PACE;
	}
	return count;
}

static void a_saturated_worker_with_a_short_queue_sheds_nothing(void)
{
	begin();
	CU_ASSERT_EQUAL(stay_behind(5000, PORT_BACKLOG_DELAY_MS_MAX, PORT_SHEDS_NOTHING), 5000);
}

static void a_queue_that_is_soon_emptied_is_served_whole(void)
{
	begin();
	for (uint32_t pause = 0; pause < 10; pause++) {
		behind_ms = now_ms += 2000;
		CU_ASSERT_EQUAL(stay_behind(PORT_BACKLOG_LOOK_MS, 2000, PORT_SHEDS_NOTHING),
				PORT_BACKLOG_LOOK_MS);
	}
}

static void a_worker_that_has_lost_its_cpu_once_sheds_nothing(void)
{
	begin();
	for (uint32_t stall = 0; stall < 10; stall++) {
		CU_ASSERT_EQUAL(stay_behind(1, 20, PORT_SHEDS_NOTHING), 1);
		now_ms += 1000;
		CU_ASSERT_EQUAL(stay_behind(100, 20, PORT_SHEDS_NOTHING), 100);
	}
}

static void a_worker_that_cannot_empty_its_queue_still_serves(void)
{
	begin();
	CU_ASSERT_EQUAL(stay_behind(5050, 2000, PORT_SHEDS_CLIENTS), 2500);
}

static void only_questions_are_shed_for_a_while_after_the_queue_was_empty(void)
{
	begin();
	CU_ASSERT_EQUAL(stay_behind(2 * PORT_BACKLOG_LOOK_MS + 1, 2000, PORT_SHEDS_CLIENTS), 1);
	behind_ms = now_ms;
	CU_ASSERT_EQUAL(stay_behind(PORT_BACKLOG_STRAIN_MS - 1, 10, PORT_SHEDS_QUESTIONS),
			PORT_BACKLOG_STRAIN_MS - 1);
	CU_ASSERT_EQUAL(stay_behind(1000, 10, PORT_SHEDS_NOTHING), 1000);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_saturated_worker_with_a_short_queue_sheds_nothing),
		UNIT_TEST(a_queue_that_is_soon_emptied_is_served_whole),
		UNIT_TEST(a_worker_that_has_lost_its_cpu_once_sheds_nothing),
		UNIT_TEST(a_worker_that_cannot_empty_its_queue_still_serves),
		UNIT_TEST(only_questions_are_shed_for_a_while_after_the_queue_was_empty),
		{ nullptr, nullptr },
	};

	return unit_run("port_backlog", tests);
}
