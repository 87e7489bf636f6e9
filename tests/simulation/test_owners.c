/* SPDX-License-Identifier: BSD-3-Clause */
/* Invariants 19 and 20 in fixed scenes: two nodes never answer for one partition, and a cache never returns an overwritten value. */
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "tests/simulation/target_failpoint.h"
#include "tests/simulation/scenes.h"

#define TAKEOVER_US_MAX (30 * SECOND_US)
#define CALM_PAUSE_US 20000u

/* Caches, of which node 0 owns all partitions. The nodes of 'away' (bits) are no members at first. */
static void play(void (*scene)(void *context, struct sim *sim), uint32_t node_count, uint32_t away)
{
	run(&(struct sim_options){ .seed = 1,
				   .node_count = node_count,
				   .is_cache = true,
				   .layout = &(struct sim_layout){ .away = away },
				   .script = &(struct sim_script){ .run = scene } });
}

/* The clients write every key. */
static void warm_up(struct sim *sim)
{
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim_set_pauses(sim, CALM_PAUSE_US);
}

static bool is_taken_over(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (sim->owners[p] >> 32 == 0)
			return false;
	}
	return true;
}

static void await_takeover(struct sim *sim)
{
	CU_ASSERT(sim_run_for(sim, TAKEOVER_US_MAX, is_taken_over));
	sim_run_for(sim, 2 * SECOND_US, NULL);
}

/* ---- two owners ---- */

static void mute_the_owner(void *context, struct sim *sim)
{
	(void)context;
	warm_up(sim);
	sim->servers[0].defects = SIM_DEFECT_BUS_OUT;
	sim_run_for(sim, (SIM_FENCE_MS + 2 * CLUSTER_TICK_MS) * MS, NULL);
	CU_ASSERT_FALSE(sim_node_is_open(sim->servers[0].node));
	await_takeover(sim);
	sim_repair(sim);
}

static void a_node_that_only_receives_stops_serving(void)
{
	play(mute_the_owner, 11, 0);
	play(mute_the_owner, SIM_NODE_MAX, 0);
}

/* A node of a group hears enough others to think that all is well. */
static void cut_ten_off(void *context, struct sim *sim)
{
	uint32_t group = 1;

	(void)context;
	warm_up(sim);
	/* Which nodes vote depends on the order of their joins. */
	for (uint32_t i = 1; i < sim->node_count && __builtin_popcount(group) < 10; i++)
		group |= sim_find_minority(sim, group | 1u << i);
	CU_ASSERT_EQUAL(__builtin_popcount(group), 10);
	sim_cut_group_off(sim, group);
	CU_ASSERT_EQUAL(sim->cutoff.minority, group);
	await_takeover(sim);
}

static void a_large_minority_stops_serving(void)
{
	play(cut_ten_off, SIM_NODE_MAX, 0);
}

static void join_the_cut_off_owner(void *context, struct sim *sim)
{
	(void)context;
	warm_up(sim);
	sim_cut_group_off(sim, 0x19);
	CU_ASSERT_EQUAL(sim->cutoff.minority, 0x19);
	sim_restart_node(sim, 3);
	sim_restart_node(sim, 4);
	await_takeover(sim);
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[0].node, 4), MEMBER_ALIVE);
}

static void nodes_that_join_a_minority_make_no_majority(void)
{
	play(join_the_cut_off_owner, 5, 0x18);
}

static void join_the_founder(void *context, struct sim *sim)
{
	(void)context;
	warm_up(sim);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim_restart_node(sim, i);
	while (!sim_are_all_joined(sim) && sim->now_us < TAKEOVER_US_MAX) {
		sim_run_for(sim, MS, NULL);
		CU_ASSERT_FATAL(sim_node_is_open(sim->servers[0].node));
	}
	CU_ASSERT(sim_are_all_joined(sim));
}

static void a_node_serves_on_while_twenty_join_it(void)
{
	play(join_the_founder, SIM_NODE_MAX, (1u << SIM_NODE_MAX) - 2);
}

/* The two others own nothing, so nothing but the lack of a majority stands against their removal. */
static void remove_the_majority(void *context, struct sim *sim)
{
	struct sim_node *node = sim->servers[0].node;
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	warm_up(sim);
	sim_cut_group_off(sim, 1);
	for (uint32_t step = 0; step < 100; step++) {
		sim_run_for(sim, 250 * MS, NULL);
		CU_ASSERT(sim_node_remove(node, sim->now_us, "node-1", false, error) != 0);
		CU_ASSERT(sim_node_remove(node, sim->now_us, "node-2", false, error) != 0);
	}
	CU_ASSERT_EQUAL(sim_node_sees(node, 2), MEMBER_DEAD);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "cluster remove node-2 --is-off"));
	await_takeover(sim);
}

static void a_minority_cannot_remove_the_others(void)
{
	play(remove_the_majority, 3, 0);
}

/* Four members are cut in halves. The node that joins one half counts three of five nodes on its side, itself among them. */
static void remove_at_a_new_node(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	warm_up(sim);
	sim_cut_group_off(sim, 0x13);
	sim_restart_node(sim, 4);
	for (uint32_t step = 0; step < 60; step++) {
		sim_run_for(sim, 250 * MS, NULL);
		CU_ASSERT(sim_node_remove(sim->servers[4].node, sim->now_us, "node-2", false,
					  error) != 0);
	}
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[4].node, 2), MEMBER_DEAD);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "cluster remove node-2 --is-off"));
	sim_mend(sim);
}

static void a_new_node_cannot_remove_the_other_half(void)
{
	play(remove_at_a_new_node, 5, 0x10);
}

/* Node 2 starts again at once. Returns whether it serves before half of its earlier lease is over. */
static bool serves_soon_after_restart(struct sim *sim, bool is_elsewhere)
{
	warm_up(sim);
	CU_ASSERT(sim_node_is_open(sim->servers[2].node));
	sim_crash_node(sim, 2);
	sim->homes[2] += is_elsewhere;
	sim_restart_node(sim, 2);
	sim_run_for(sim, SIM_FENCE_MS / 2 * MS, NULL);
	return sim_node_is_open(sim->servers[2].node);
}

static void restart_in_place(void *context, struct sim *sim)
{
	(void)context;
	CU_ASSERT(serves_soon_after_restart(sim, false));
}

static void a_node_at_the_same_address_serves_at_once(void)
{
	play(restart_in_place, 3, 0);
}

/* Nobody can tell whether the process at the earlier address still runs. */
static void restart_elsewhere(void *context, struct sim *sim)
{
	(void)context;
	CU_ASSERT_FALSE(serves_soon_after_restart(sim, true));
}

static void a_node_at_another_address_waits_for_its_earlier_lease(void)
{
	play(restart_elsewhere, 3, 0);
}

/* ---- old values ---- */

static void crash_and_restart(struct sim *sim, uint32_t nodes)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (nodes >> i & 1)
			sim_crash_node(sim, i);
	}
	sim_mend(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_restart_node(sim, i);
}

static void forget_a_takeover(void *context, struct sim *sim)
{
	(void)context;
	warm_up(sim);
	sim_cut_group_off(sim, 1);
	await_takeover(sim);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	sim->faults |= SIM_FAULT_MAJORITY;
	crash_and_restart(sim, 6);
}

static void a_cache_is_empty_when_its_takeover_may_be_forgotten(void)
{
	play(forget_a_takeover, 3, 0);
}

static void forget_a_failover(void *context, struct sim *sim)
{
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(are_all_copied(sim));
	forget_a_takeover(context, sim);
}

static void a_store_reports_a_takeover_that_was_forgotten(void)
{
	for (uint32_t copies = 2; copies <= 3; copies++) {
		const struct sim_options options = { .seed = 1,
						     .node_count = 3,
						     .copies = copies,
						     .layout = &(struct sim_layout){ 0 },
						     .script = &(struct sim_script){
							     .run = forget_a_failover } };

		CU_ASSERT(run(&options).told > 0);
	}
}

/* The faults that make a node take a partition without the other end of its move. */
static void a_cache_returns_no_old_value_after_a_fault_at_the_hand_over(void)
{
	for (uint64_t seed = 1; seed <= TARGET_FAILPOINT_COUNT; seed++) {
		struct sim_options options = { .seed = seed, .is_cache = true };

		target_failpoint_choose(&options);
		if (target_failpoint_loses_an_end(seed))
			run(&options);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_node_that_only_receives_stops_serving),
		UNIT_TEST(a_large_minority_stops_serving),
		UNIT_TEST(nodes_that_join_a_minority_make_no_majority),
		UNIT_TEST(a_node_serves_on_while_twenty_join_it),
		UNIT_TEST(a_minority_cannot_remove_the_others),
		UNIT_TEST(a_new_node_cannot_remove_the_other_half),
		UNIT_TEST(a_node_at_the_same_address_serves_at_once),
		UNIT_TEST(a_node_at_another_address_waits_for_its_earlier_lease),
		UNIT_TEST(a_cache_is_empty_when_its_takeover_may_be_forgotten),
		UNIT_TEST(a_store_reports_a_takeover_that_was_forgotten),
		UNIT_TEST(a_cache_returns_no_old_value_after_a_fault_at_the_hand_over),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("owners", tests);
}
