/* SPDX-License-Identifier: BSD-3-Clause */
/* Swaps whose last writes do not arrive in time, so that the source takes the partition back. */
#include "controlplane/placement/contract.h"
#include "tests/simulation/file_scenes.h"
#include "tests/unit/map_count.h"

#define NEWCOMER 3u
#define VIEW_MAX 64u

static const struct sim_layout fourth_away = { .away = 1u << NEWCOMER };

#define FOUR_NODES .node_count = 4, .worker_count = 1, .layout = &fourth_away

static struct migrator *migrator_of(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node->migrator;
}

/* Returns how many of the node's last jobs at that end have failed by a take-back. */
static uint32_t count_taken_back(const struct sim *sim, uint32_t index, bool is_source)
{
	struct migration_past past[MIGRATOR_PAST_MAX];
	uint32_t count = 0;

	for (uint32_t i = migrator_past(migrator_of(sim, index), past, MIGRATOR_PAST_MAX); i-- > 0;)
		count += past[i].is_source == is_source && past[i].reason == MIGRATION_TAKEN_BACK;
	return count;
}

static uint32_t sum_taken_back(const struct sim *sim, bool is_source)
{
	uint32_t sum = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		sum += sim->servers[i].node ? count_taken_back(sim, i, is_source) : 0;
	return sum;
}

/* Returns a partition whose swap has just been offered, or the number of partitions. */
static uint32_t find_offered(const struct sim *sim)
{
	struct migration_view views[VIEW_MAX];

	for (uint32_t i = 0; i < sim->node_count; i++) {
		uint32_t count = sim->servers[i].node
					 ? migrator_list(migrator_of(sim, i), views, VIEW_MAX)
					 : 0;

		while (count-- > 0) {
			if (views[count].is_source && views[count].phase == SOURCE_FENCING)
				return views[count].partition;
		}
	}
	return sim->partition_count;
}

/* Waits for the next offer, and cuts the data network. Returns false if no offer comes. */
static bool cut_at_next_offer(struct sim *sim)
{
	const uint64_t end_us = sim->now_us + 20 * SECOND_US;

	while (find_offered(sim) == sim->partition_count && sim->now_us < end_us &&
	       sim->history.violation.invariant == 0)
		sim_run_for(sim, 1, NULL);
	if (find_offered(sim) == sim->partition_count)
		return false;
	for (uint32_t i = 0; i < sim->node_count * sim->node_count; i++)
		sim_link_of(sim, i / sim->node_count, i % sim->node_count)->is_split = true;
	return true;
}

/* The cut is longer than a swap waits for the last writes, but shorter than a lease. */
static bool spoil_next_swap(struct sim *sim)
{
	if (!cut_at_next_offer(sim))
		return false;
	sim_run_for(sim, 700 * MS, NULL);
	sim_mend(sim);
	return true;
}

static void join_with_take_backs(struct sim *sim)
{
	sim_set_pauses(sim, 500);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	if (!sim->is_auto) {
		sim_node_rebalance(sim->servers[0].node, sim->now_us);
		sim_run_for(sim, 3 * SECOND_US, NULL);
	}
	sim_restart_node(sim, NEWCOMER);
	if (!sim->is_auto) {
		sim_run_for(sim, 3 * SECOND_US, NULL);
		sim_node_rebalance(sim->servers[0].node, sim->now_us);
	}
	for (uint32_t i = 0; i < 8 && sum_taken_back(sim, true) == 0; i++)
		CU_ASSERT_FATAL(spoil_next_swap(sim));
	CU_ASSERT_FATAL(sum_taken_back(sim, true) > 0);
	/* The target has ended its import, so that other partitions get a turn. */
	sim_run_for(sim, 300 * MS, NULL);
	CU_ASSERT(sum_taken_back(sim, false) > 0);
	sim_set_pauses(sim, 50000);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	sim_check_shares(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT_EQUAL(partition_map_count_owned(gossip_map(sim->servers[i].node->gossip),
							  sim_node_id(i)),
				sim->partition_count / sim->node_count);
}

SCENE(a_join_goes_on_after_a_take_back, FOUR_NODES, .partition_count = 16, .copies = 2,
      .is_auto = true)
{
	join_with_take_backs(sim);
}

SCENE(a_join_without_corrections_goes_on_after_a_take_back, FOUR_NODES, .partition_count = 16,
      .copies = 2, .is_auto = true)
{
	prevent_corrections(sim, 0);
	join_with_take_backs(sim);
}

SCENE(a_join_with_three_copies_goes_on_after_a_take_back, FOUR_NODES, .partition_count = 16,
      .copies = 3, .is_auto = true)
{
	join_with_take_backs(sim);
}

SCENE(a_rebalance_that_was_asked_for_goes_on_after_a_take_back, FOUR_NODES, .partition_count = 16,
      .copies = 2)
{
	join_with_take_backs(sim);
}

/* The plan changes its mind between the swap and the take-back, and wants the source to stay. */
SCENE(no_goal_is_entered_for_a_source_that_is_to_stay, .node_count = 3, .worker_count = 1,
      .partition_count = 1, .copies = 2)
{
	struct cluster *leader;
	uint64_t version;

	sim_set_pauses(sim, 500);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	leader = cluster_at(sim, find_leader(sim));
	placement_set_goal(leader, 0,
			   &(struct partition_goal){ .nodes = { sim_node_id(1), sim_node_id(0) },
						     .moves_owner = true });
	CU_ASSERT_FATAL(cut_at_next_offer(sim));
	sim_run_for(sim, 200 * MS, NULL);
	CU_ASSERT_EQUAL_FATAL(cluster_entry(leader, 0)->owner.id, sim_node_id(1));
	placement_set_goal(leader, 0,
			   &(struct partition_goal){ .nodes = { sim_node_id(0), sim_node_id(1) },
						     .moves_owner = true });
	sim_run_for(sim, 500 * MS, NULL);
	sim_mend(sim);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_taken_back(sim, 0, true), 1);
	version = cluster_table_of(leader)->plan_version;
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_table_of(leader)->plan_version, version);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0));
}

/* Node 0 has founded the cluster, and owns its only partition. */
SCENE(a_move_by_hand_pauses_longer_after_each_take_back_and_ends, .node_count = 3,
      .worker_count = 1, .partition_count = 1, .copies = 2)
{
	uint64_t offered_us = 0;
	uint32_t count = 0;

	sim_set_pauses(sim, 500);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	CU_ASSERT_FATAL(sim_order(sim, 1, 0));
	for (; count < 10 && spoil_next_swap(sim); count++) {
		CU_ASSERT(count == 0 || sim->now_us >= offered_us + (SECOND_US << (count - 1)));
		CU_ASSERT_PTR_NULL(placement_goal(cluster_at(sim, 0), 0));
		offered_us = sim->now_us;
	}
	CU_ASSERT_EQUAL(count, 5);
	CU_ASSERT_EQUAL(count_taken_back(sim, 1, false), 1);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0));
}

/* Nodes join and leave under all faults, and invariant 32 judges the shares afterwards. */
static void shares_are_even_after_all_faults(void)
{
	uint64_t moves = 0;

	for (uint64_t seed = 1; seed <= 12; seed++)
		moves += run(&(struct sim_options){ .seed = seed,
						    .faults = SIM_FAULT_ALL,
						    .copies = 2,
						    .is_planned = true })
				 .moves;
	CU_ASSERT(moves > 100);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_join_goes_on_after_a_take_back),
		UNIT_TEST(a_join_without_corrections_goes_on_after_a_take_back),
		UNIT_TEST(a_join_with_three_copies_goes_on_after_a_take_back),
		UNIT_TEST(a_rebalance_that_was_asked_for_goes_on_after_a_take_back),
		UNIT_TEST(no_goal_is_entered_for_a_source_that_is_to_stay),
		UNIT_TEST(a_move_by_hand_pauses_longer_after_each_take_back_and_ends),
		UNIT_TEST(shares_are_even_after_all_faults),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("take_backs", tests);
}
