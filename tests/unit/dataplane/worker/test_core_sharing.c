/* SPDX-License-Identifier: BSD-3-Clause */
/* When a worker sleeps between packets, and when it may interrupt others. */
#include "dataplane/worker/core_sharing.h"

#include "tests/unit/unit.h"

enum { MOVING = 1, ASKED = 2 };

struct worker {
	struct core_sharing sharing;
	uint64_t now_ms;
	uint64_t requests;
};

static void pass(struct worker *worker, uint32_t ms, unsigned what, uint32_t asleep_percent)
{
	for (uint32_t i = 0; i < ms; i++) {
		worker->requests += (what & ASKED) != 0;
		worker->sharing.slept_ns += asleep_percent * 10000;
		core_sharing_step(&worker->sharing, ++worker->now_ms, what & MOVING,
				  worker->requests);
	}
}

static void sharing_needs_a_move_and_requests(void)
{
	for (unsigned what = 0; what <= (MOVING | ASKED); what++) {
		struct worker worker = { 0 };

		pass(&worker, 50, what, 90);
		CU_ASSERT_EQUAL(worker.sharing.is_on, what == (MOVING | ASKED));
		CU_ASSERT_EQUAL(worker.sharing.is_urgent, what == (MOVING | ASKED));
	}
}

static void expect_end_after(uint32_t ms, unsigned what_stays)
{
	struct worker worker = { 0 };

	pass(&worker, 53, MOVING | ASKED, 90);
	pass(&worker, ms - 1, what_stays, 90);
	CU_ASSERT(worker.sharing.is_on && worker.sharing.is_urgent);
	pass(&worker, 1, what_stays, 90);
	CU_ASSERT(!worker.sharing.is_on && !worker.sharing.is_urgent);
}

static void sharing_ends_after_the_last_move_or_request(void)
{
	expect_end_after(CORE_SHARING_AFTER_MOVE_MS, ASKED);
	expect_end_after(CORE_SHARING_AFTER_REQUEST_MS, MOVING);
}

static void a_worker_that_hardly_sleeps_is_not_urgent(void)
{
	struct worker worker = { 0 };

	pass(&worker, 5000, MOVING | ASKED, 90);
	pass(&worker, 2 * CORE_SHARING_PERIOD_MS, MOVING | ASKED, 24);
	CU_ASSERT(worker.sharing.is_on && !worker.sharing.is_urgent);
	pass(&worker, 2 * CORE_SHARING_PERIOD_MS, MOVING | ASKED, 25);
	CU_ASSERT(worker.sharing.is_urgent);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(sharing_needs_a_move_and_requests),
		UNIT_TEST(sharing_ends_after_the_last_move_or_request),
		UNIT_TEST(a_worker_that_hardly_sleeps_is_not_urgent),
		{ NULL, NULL },
	};

	return unit_run("core_sharing", tests);
}
