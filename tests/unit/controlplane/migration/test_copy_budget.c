/* SPDX-License-Identifier: BSD-3-Clause */
/* A node that copies partitions and serves requests, on a clock of its own. */
#include "controlplane/migration/copy_budget.h"
#include "tests/unit/unit.h"

#define SLICE_US 300u

/* What a thread does that copies whenever it may. */
struct node {
	struct copy_budget budget;
	struct copy_load load;
	uint64_t now_ms;
	uint64_t slices;
};

static void start(struct node *node, uint32_t share_permille)
{
	*node = (struct node){ .now_ms = 1000000, .load = { .requests = 7, .cpu_us = 123456789 } };
	copy_budget_init(&node->budget, share_permille, node->now_ms);
	copy_budget_rest(&node->budget, &node->load, node->now_ms - 5000);
}

/* Microseconds that the copies take in 'ms'; 'jobs' of them go on side by side. */
static uint64_t run(struct node *node, uint32_t ms, uint32_t jobs, bool is_asked)
{
	uint64_t began_us = node->load.cpu_us;

	for (uint32_t i = 0; i < ms; i++) {
		node->now_ms++;
		node->load.requests += is_asked;
		for (uint32_t job = 0; job < jobs; job++) {
			copy_budget_charge(&node->budget, &node->load, node->now_ms);
			if (!copy_budget_is_open(&node->budget, node->now_ms))
				continue;
			node->load.cpu_us += SLICE_US;
			node->slices++;
		}
	}
	return node->load.cpu_us - began_us;
}

static void test_nothing_holds_a_copy_back_while_nobody_asks(void)
{
	struct node node;

	start(&node, 500);
	CU_ASSERT_EQUAL(run(&node, 100, 3, false), UINT64_C(100) * 3 * SLICE_US);
	CU_ASSERT_FALSE(copy_budget_is_serving(&node.budget));
}

static void test_jobs_share_one_budget(void)
{
	for (uint32_t jobs = 1; jobs <= 8; jobs *= 2) {
		struct node node;
		uint64_t used_us;

		start(&node, 200);
		run(&node, 2000, jobs, true);
		used_us = run(&node, 10000, jobs, true);
		/* all that ask in one millisecond get a slice */
		CU_ASSERT(used_us <= 2000000 + (jobs + 1) * SLICE_US);
		CU_ASSERT(used_us >= 1990000);
	}
}

/* Each turn costs other threads their CPU. */
static void test_copies_come_in_few_turns_with_pauses(void)
{
	uint32_t turns = 0;
	bool was_open = false;
	struct node node;

	start(&node, 100);
	run(&node, 100, 1, true);
	for (uint32_t i = 0; i < 1000; i++) {
		bool is_open = run(&node, 1, 1, true) > 0;

		turns += is_open && !was_open;
		was_open = is_open;
	}
	CU_ASSERT(turns >= 50);
	CU_ASSERT(turns <= 100);
}

static void test_requests_find_a_small_share_from_the_start(void)
{
	struct node node;

	start(&node, 100);
	run(&node, 100, 4, false);
	CU_ASSERT(run(&node, 20, 4, true) < 20000 * 30 / 100);
	CU_ASSERT(copy_budget_is_serving(&node.budget));
	/* a worker without a CPU sees none for a while */
	run(&node, 500, 4, false);
	CU_ASSERT(copy_budget_is_serving(&node.budget));
	run(&node, 600, 4, false);
	CU_ASSERT_FALSE(copy_budget_is_serving(&node.budget));
}

/* The thread is busy with other things that are charged, too: writes that follow the copy, say. */
/* So that nobody looks in vain. */
static void test_it_says_how_long_it_is_closed(void)
{
	uint64_t closed_ms, waited_ms = 0;
	struct node node;

	start(&node, 100);
	CU_ASSERT_EQUAL(copy_budget_closed_ms(&node.budget, node.now_ms), 0);
	run(&node, 100, 1, true);
	while (copy_budget_is_open(&node.budget, node.now_ms))
		run(&node, 1, 1, true);
	closed_ms = copy_budget_closed_ms(&node.budget, node.now_ms);
	CU_ASSERT(closed_ms > 1);
	while (!copy_budget_is_open(&node.budget, node.now_ms)) {
		node.now_ms++;
		waited_ms++;
	}
	CU_ASSERT_EQUAL(waited_ms, closed_ms);
	CU_ASSERT_EQUAL(copy_budget_closed_ms(&node.budget, node.now_ms), 0);
}

static void test_something_is_copied_however_busy_the_thread_is(void)
{
	struct node node;

	start(&node, 500);
	run(&node, 10, 1, true);
	node.slices = 0;
	for (uint32_t i = 0; i < 1000; i++) {
		run(&node, 1, 1, true);
		node.load.cpu_us += 900;
	}
	CU_ASSERT(node.slices >= 15);
}

static void test_what_was_done_between_two_moves_is_not_charged(void)
{
	struct node node;

	start(&node, 100);
	run(&node, 100, 1, true);
	node.now_ms += 60000;
	node.load.cpu_us += 50000000;
	node.load.requests += 1000;
	copy_budget_rest(&node.budget, &node.load, node.now_ms);
	copy_budget_charge(&node.budget, &node.load, node.now_ms);
	CU_ASSERT(copy_budget_is_open(&node.budget, node.now_ms));
	/* but that somebody asks is known from the first slice on */
	CU_ASSERT(copy_budget_is_serving(&node.budget));
}

static void test_a_limit_of_0_is_none(void)
{
	struct node node;

	start(&node, 0);
	CU_ASSERT_EQUAL(run(&node, 100, 3, true), UINT64_C(100) * 3 * SLICE_US);
	CU_ASSERT_FALSE(copy_budget_is_limited(&node.budget));
	CU_ASSERT(copy_budget_is_serving(&node.budget));
}

static void test_a_small_limit_holds(void)
{
	struct node node;

	start(&node, 20);
	run(&node, 1000, 2, true);
	CU_ASSERT(run(&node, 10000, 2, true) <= 200000 + 3 * SLICE_US);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_nothing_holds_a_copy_back_while_nobody_asks),
		UNIT_TEST(test_jobs_share_one_budget),
		UNIT_TEST(test_copies_come_in_few_turns_with_pauses),
		UNIT_TEST(test_requests_find_a_small_share_from_the_start),
		UNIT_TEST(test_it_says_how_long_it_is_closed),
		UNIT_TEST(test_something_is_copied_however_busy_the_thread_is),
		UNIT_TEST(test_what_was_done_between_two_moves_is_not_charged),
		UNIT_TEST(test_a_limit_of_0_is_none),
		UNIT_TEST(test_a_small_limit_holds),
		{ NULL, NULL },
	};

	return unit_run("copy_budget", tests);
}
