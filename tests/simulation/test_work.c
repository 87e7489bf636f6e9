/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks what the members report while partitions change their owners, after every event. */
#include "tests/simulation/restart_scenes.h"

/* So many looks have found a node that the table names, and that does not serve yet. */
static uint32_t caught_count;
static uint32_t unserved_count;
static uint32_t awaited_count;

static void look_at_new_owners(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct cluster *cluster = node_at(sim, i) ? cluster_at(sim, i) : nullptr;
		bool is_caught = false;

		for (uint32_t p = 0; cluster && cluster_is_serving(cluster) && p < PARTITIONS; p++)
			is_caught |= recovery_is_lost_here(cluster, p);
		if (!is_caught)
			continue;
		caught_count++;
		unserved_count += has_finding(cluster, "unserved");
		recovery_announce_health(cluster, &(struct node_health){});
		awaited_count += has_finding(cluster, "awaited") ||
				 (cluster_self(cluster)->health.troubles & NODE_TROUBLE_RESTORING);
	}
}

static void watch_new_owners(struct sim *sim, uint32_t seconds)
{
	const uint64_t end_us = sim->now_us + seconds * SECOND_US;

	caught_count = unserved_count = awaited_count = 0;
	while (sim->now_us < end_us && sim->history.violation.invariant == 0) {
		sim_run_for(sim, 1, nullptr);
		look_at_new_owners(sim);
	}
	CU_ASSERT(caught_count > 0);
}

static void hand_over_and_return(struct sim *sim)
{
	CU_ASSERT(sim_tell_to_stop(sim, 1, HANDOVER_MS));
	watch_new_owners(sim, 5);
	CU_ASSERT_EQUAL(unserved_count, 0);
	CU_ASSERT_EQUAL(awaited_count, 0);
	start_all(sim);
}

RESTART_SCENE(a_swap_is_no_outage, .copies = 2)
{
	hand_over_and_return(sim);
}

RESTART_SCENE(a_hand_over_of_a_single_copy_is_no_outage, .copies = 1)
{
	hand_over_and_return(sim);
}

RESTART_SCENE(a_failover_is_an_outage_but_awaits_no_snapshot, .copies = 2)
{
	sim_crash_node(sim, 1);
	RUN_UNTIL(sim, 5000, has_finding(cluster_at(sim, 0), "unserved"));
	watch_new_owners(sim, 10);
	CU_ASSERT_EQUAL(awaited_count, 0);
	start_all(sim);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_swap_is_no_outage),
		UNIT_TEST(a_hand_over_of_a_single_copy_is_no_outage),
		UNIT_TEST(a_failover_is_an_outage_but_awaits_no_snapshot),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("work", tests);
}
