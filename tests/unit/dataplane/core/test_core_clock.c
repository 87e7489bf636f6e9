/* SPDX-License-Identifier: BSD-3-Clause */
/* A core's clock follows a simulated system clock and counter, and never goes back. */
#include "dataplane/core/core_clock.h"
#include "tests/unit/unit.h"

#define SECOND_NS UINT64_C(1000000000)
#define TSC_HZ (2 * SECOND_NS)

static uint64_t monotonic_ns = 1000 * SECOND_NS;

/* This replaces the C library's function, so that time passes only when a test says so. */
int clock_gettime(clockid_t id, struct timespec *time)
{
	const uint64_t ns = monotonic_ns + (id == CLOCK_REALTIME ? 1700000000 * SECOND_NS : 0);

	*time = (struct timespec){ (time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS) };
	return 0;
}

static uint64_t read_tsc(void)
{
	return monotonic_ns * (TSC_HZ / SECOND_NS);
}

static void it_tells_unix_milliseconds(void)
{
	struct core_clock clock;

	core_clock_init(&clock, CLOCK_MONOTONIC, core_clock_epoch(), read_tsc(), TSC_HZ);
	for (int i = 0; i < 1000; i++) {
		uint64_t system_ms = core_clock_read_ns(CLOCK_REALTIME) / 1000000;

		/* The conversion of the counter may round down. */
		CU_ASSERT_TRUE(system_ms - core_clock_now_ms(&clock, read_tsc()) <= 1);
		monotonic_ns += 3000000;
	}
}

static void it_never_goes_back(void)
{
	struct core_clock clock;
	uint64_t tsc = read_tsc();
	uint64_t hz = TSC_HZ;
	uint64_t last_ms;

	/* a counter said to run at half its rate makes the clock run ahead until the next anchor */
	core_clock_init(&clock, CLOCK_MONOTONIC, core_clock_epoch(), tsc, hz / 2);
	last_ms = core_clock_now_ms(&clock, tsc);
	for (uint64_t step = 0; step < 300; step++) {
		uint64_t now_ms = core_clock_now_ms(&clock, tsc + step * hz / 100);

		CU_ASSERT_TRUE(now_ms >= last_ms);
		last_ms = now_ms;
	}
}

static void it_starts_where_it_is_told(void)
{
	struct core_clock clock;
	uint64_t tsc = read_tsc();
	uint64_t epoch_ns = UINT64_C(4000000000) * 1000000000 - core_clock_read_ns(CLOCK_MONOTONIC);

	core_clock_init(&clock, CLOCK_MONOTONIC, epoch_ns, tsc, TSC_HZ);
	CU_ASSERT_TRUE(core_clock_now_ms(&clock, tsc) - UINT64_C(4000000000000) < 1000);
	CU_ASSERT_TRUE(core_clock_now_ms(&clock, tsc + TSC_HZ / 2) - UINT64_C(4000000000500) <
		       1000);
}

/* The thread was away for 10 ms between its two readings: its clock must not be ahead by that. */
static void a_pause_between_two_readings_is_no_time(void)
{
	uint64_t hz = TSC_HZ;
	struct core_clock clock;
	uint64_t now_ms;

	core_clock_init(&clock, CLOCK_MONOTONIC, core_clock_epoch(), read_tsc(), hz);
	clock.anchor_tsc -= hz + hz / 20; /* as if that had been a second ago */
	clock.anchor_ns -= 1050000000;
	core_clock_now_ms(&clock, read_tsc() - hz / 100);
	now_ms = core_clock_now_ms(&clock, read_tsc());
	CU_ASSERT_TRUE(now_ms <= core_clock_read_ns(CLOCK_REALTIME) / 1000000 + 2);
	CU_ASSERT_TRUE(read_tsc() - clock.anchor_tsc < hz / 10); /* read anew, and believed */
}

/* The counter has stood still, as of a machine that was frozen: after some calls that is believed. */
static void a_jump_is_believed_in_the_end(void)
{
	uint64_t hz = TSC_HZ;
	struct core_clock clock;

	core_clock_init(&clock, CLOCK_MONOTONIC, core_clock_epoch(), read_tsc(), hz);
	clock.anchor_tsc -= hz + hz / 20;
	clock.anchor_ns -= 3000000000;
	for (uint32_t i = 0; i <= CORE_CLOCK_DOUBTS_MAX; i++)
		core_clock_now_ms(&clock, read_tsc());
	CU_ASSERT_TRUE(core_clock_now_ms(&clock, read_tsc()) + 2 >=
		       core_clock_read_ns(CLOCK_REALTIME) / 1000000);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(it_tells_unix_milliseconds),
		UNIT_TEST(it_never_goes_back),
		UNIT_TEST(it_starts_where_it_is_told),
		UNIT_TEST(a_pause_between_two_readings_is_no_time),
		UNIT_TEST(a_jump_is_believed_in_the_end),
		{ NULL, NULL },
	};

	return unit_run("core_clock", tests);
}
