/* SPDX-License-Identifier: BSD-3-Clause */
/* Each wait of a change ends when its reason has ended, and not before. The scenes allow less time
 * than the wait's upper bound, and also play the fault that the wait covers.
 */
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/placement/balance/planner.h"
#include "tests/simulation/restart_scenes.h"

static uint32_t plan_number(const struct sim *sim)
{
	return placement_plan(cluster_at(sim, find_leader(sim)))->number;
}

static uint32_t find_follower(const struct sim *sim, uint32_t other_than)
{
	uint32_t i = 0;

	while (i == find_leader(sim) || i == other_than)
		i++;
	return i;
}

static bool is_all_saved(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i) && has_finding(cluster_at(sim, i), "unsaved"))
			return false;
	}
	return true;
}

static void leave(struct sim *sim, uint32_t index)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL(cluster_order_leave(cluster_at(sim, index), true, error), 0);
}

/* ---- plans ---- */

RESTART_SCENE(a_plan_comes_at_once_if_all_members_answer, .copies = 2)
{
	const uint32_t before = plan_number(sim);

	/* The next periodic tick is as far away as it can be. */
	run_ms(sim, CLUSTER_TICK_MS + 1 -
			    cluster_now(cluster_at(sim, find_leader(sim))) % CLUSTER_TICK_MS);
	leave(sim, find_follower(sim, SIM_NODE_MAX));
	RUN_UNTIL(sim, 40, plan_number(sim) != before);
}

RESTART_SCENE(nodes_that_stop_together_cause_no_plan, .copies = 2)
{
	const uint32_t before = plan_number(sim), leader = find_leader(sim);

	CU_ASSERT(sim_tell_to_stop(sim, leader, HANDOVER_MS));
	run_ms(sim, 50);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(i == leader || sim_tell_to_stop(sim, i, HANDOVER_MS));
	run_ms(sim, 120);
	CU_ASSERT_EQUAL(placement_plan(cluster_at(sim, leader))->number, before);
}

RESTART_SCENE(a_plan_waits_while_a_member_is_missing, .copies = 2, .node_count = 5)
{
	const uint32_t missing = find_follower(sim, SIM_NODE_MAX);
	uint32_t before;

	stop(sim, missing);
	run_ms(sim, 10000);
	before = plan_number(sim);
	CU_ASSERT(sim_tell_to_stop(sim, find_follower(sim, missing), HANDOVER_MS));
	run_ms(sim, PLANNER_SETTLE_MS - 100);
	CU_ASSERT_EQUAL(plan_number(sim), before);
	RUN_UNTIL(sim, 500, plan_number(sim) != before);
}

RESTART_SCENE(a_member_that_was_silent_waits_for_its_plan, .copies = 2)
{
	const uint32_t silent = find_follower(sim, SIM_NODE_MAX);
	uint32_t before;

	sim_crash_node(sim, silent);
	run_ms(sim, 15000);
	before = plan_number(sim);
	sim_restart_node(sim, silent);
	run_ms(sim, PLANNER_SETTLE_MS - 100);
	CU_ASSERT_EQUAL(plan_number(sim), before);
	RUN_UNTIL(sim, 1500, plan_number(sim) != before);
}

/* ---- stops ---- */

static bool have_all_ended(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i))
			return false;
	}
	return true;
}

static void stop_cache_in_turn(struct sim *sim)
{
	let_clients_rest(sim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		CU_ASSERT(sim_tell_to_stop(sim, i, HANDOVER_MS));
		run_ms(sim, 2000);
	}
	CU_ASSERT_FALSE(have_all_ended(sim));
	RUN_UNTIL(sim, 1500, have_all_ended(sim));
}

static void the_last_node_of_a_cache_waits_briefly_for_a_restart(void)
{
	play(stop_cache_in_turn, (struct sim_options){ .node_count = 3,
						       .partition_count = 8,
						       .is_cache = true,
						       .keeps_votes = true });
}

/* The first node has handed its partitions over, and keeps replicas for nodes that then end. */
RESTART_SCENE(a_node_keeps_no_replicas_for_members_that_have_ended, .copies = 2, .node_count = 5)
{
	CU_ASSERT(sim_tell_to_stop(sim, 0, HANDOVER_MS));
	RUN_UNTIL(sim, 1000,
		  cluster_table_count_owned(cluster_owners(cluster_at(sim, 0)), sim_node_id(0)) ==
			  0);
	CU_ASSERT_FATAL(cluster_intent(cluster_at(sim, 0))->is_keeping);
	for (uint32_t i = 1; i < sim->node_count; i++) {
		cluster_say_goodbye(cluster_at(sim, i));
		sim_crash_node(sim, i);
	}
	RUN_UNTIL(sim, 2500, have_all_ended(sim));
}

/* ---- leaves ---- */

RESTART_SCENE(a_leave_without_clients_waits_for_no_timer, .copies = 2)
{
	let_clients_rest(sim);
	run_ms(sim, 1000);
	leave(sim, 3);
	RUN_UNTIL(sim, 450, has_a_node_left(sim));
	CU_ASSERT(is_all_saved(sim));
}

static uint32_t request_interval_ms;

static struct client_activity read_endless_client(void *context)
{
	const struct sim_node *node = context;

	return (struct client_activity){ .request_count = node->now_us / MS / request_interval_ms,
					 .gap_ms = request_interval_ms };
}

/* The client sends a request at this interval, and never reads the map again. */
static void leave_with_one_client(struct sim *sim, uint32_t interval_ms)
{
	request_interval_ms = interval_ms;
	cluster_at(sim, 3)->options.host.read_clients = read_endless_client;
	run_ms(sim, 1000);
	leave(sim, 3);
	run_ms(sim, 5000);
	CU_ASSERT_FALSE(has_a_node_left(sim));
	RUN_UNTIL(sim, 2000, has_a_node_left(sim));
}

RESTART_SCENE(a_busy_client_keeps_its_time_to_follow, .copies = 2)
{
	leave_with_one_client(sim, 1);
}

RESTART_SCENE(a_slow_client_keeps_its_time_to_follow, .copies = 2)
{
	leave_with_one_client(sim, 450);
}

static void lose_datagram(void *, const struct node_address *, const uint8_t *, size_t)
{
}

RESTART_SCENE(members_learn_of_a_leave_whose_datagrams_are_lost, .copies = 2)
{
	struct cluster *cluster = cluster_at(sim, 3);

	leave(sim, 3);
	RUN_UNTIL(sim, 3000,
		  cluster_intent(cluster)->is_retired && !cluster_is_leave_ordered(cluster));
	CU_ASSERT_FATAL(cluster_is_in(cluster, CLUSTER_LEAVING));
	cluster->options.host.send = lose_datagram;
	RUN_UNTIL(sim, 100, has_a_node_left(sim));
	run_ms(sim, 1000);
	for (uint32_t i = 0; i < 3; i++)
		CU_ASSERT(member_has_left(
			membership_find(cluster_members(cluster_at(sim, i)), sim_node_id(3))));
}

static void note_answer(void *context, enum cluster_outcome)
{
	*(bool *)context = true;
}

/* The operator's next question comes only after the node has left. */
RESTART_SCENE(a_node_that_has_left_waits_to_tell_its_operator, .copies = 2)
{
	struct cluster *cluster = cluster_at(sim, 3);
	bool is_answered = false;

	let_clients_rest(sim);
	run_ms(sim, 1000);
	leave(sim, 3);
	cluster_await_order(cluster, &(struct cluster_order){ .kind = CLUSTER_ORDER_LEAVE },
			    note_answer, &is_answered);
	run_ms(sim, 800);
	CU_ASSERT_FATAL(is_answered && !has_a_node_left(sim));
	CU_ASSERT(cluster_is_in(cluster, CLUSTER_LEFT));
	is_answered = false;
	cluster_await_order(cluster, &(struct cluster_order){ .kind = CLUSTER_ORDER_WATCH },
			    note_answer, &is_answered);
	RUN_UNTIL(sim, 110, is_answered);
	RUN_UNTIL(sim, 10, has_a_node_left(sim));
}

/* ---- saves ---- */

RESTART_SCENE(a_node_saves_once_as_soon_as_its_share_has_come, .copies = 2)
{
	uint64_t saves;

	save_rarely(sim, 0);
	stop(sim, 3);
	run_ms(sim, 5000);
	sim_wipe(sim, 3);
	start_all(sim);
	RUN_UNTIL(sim, 10000, !serves_nothing(sim, 3));
	saves = count_saves(sim, 3);
	RUN_UNTIL(sim, 10000, is_at_home(sim));
	RUN_UNTIL(sim, 500, is_all_saved(sim));
	run_ms(sim, 5000);
	CU_ASSERT(count_saves(sim, 3) <= saves + 1);
}

/* Each move sends a copy, as a repair does, because the target has no replica yet. */
RESTART_SCENE(moves_by_hand_share_a_save, .copies = 2)
{
	uint32_t moved = 0;
	uint64_t saves;

	save_rarely(sim, 0);
	saves = count_saves(sim, 3);
	for (uint32_t p = 0; p < PARTITIONS && moved < 3; p++) {
		const struct partition_goal holders = holders_of(sim, p);

		if (partition_goal_names(&holders, sim_node_id(3)))
			continue;
		move_to(sim, 3, p);
		run_ms(sim, 300);
		moved++;
	}
	CU_ASSERT_EQUAL(moved, 3);
	RUN_UNTIL(sim, 3000, count_saves(sim, 3) > saves && is_all_saved(sim));
	CU_ASSERT_EQUAL(count_saves(sim, 3), saves + 1);
}

/* ---- repairs ---- */

static bool does_table_name(const struct sim *sim, uint32_t at, uint32_t index)
{
	return node_at(sim, at) &&
	       cluster_table_names(cluster_owners(cluster_at(sim, at)), sim_node_id(index));
}

RESTART_SCENE(a_repair_begins_when_the_table_has_the_failover, .copies = 2)
{
	const uint32_t crashed = find_follower(sim, SIM_NODE_MAX),
		       other = find_follower(sim, crashed);
	const struct replica_manager *manager = migrator_manager(node_at(sim, other)->migrator);
	const struct node_instance instance = cluster_instance(cluster_at(sim, crashed));
	const uint64_t begun = manager_counters(manager)->begun;

	sim_crash_node(sim, crashed);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i))
			cluster_prove_end(cluster_at(sim, i), &instance);
	}
	while (does_table_name(sim, other, crashed) && sim->history.violation.invariant == 0) {
		CU_ASSERT_FATAL(manager_counters(manager)->begun == begun);
		sim_run_for(sim, 1, NULL);
	}
	RUN_UNTIL(sim, 150, count_fewest_copies(sim) == 2);
}

/* ---- starts ---- */

static uint32_t count_members(const struct sim *sim)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += node_at(sim, i) && cluster_is_in(cluster_at(sim, i), CLUSTER_MEMBER);
	return count;
}

RESTART_SCENE(a_stopped_cluster_goes_on_as_soon_as_all_members_are_back, .copies = 2)
{
	stop_all(sim, 0);
	start_all(sim);
	RUN_UNTIL(sim, 500, count_members(sim) == sim->node_count);
}

RESTART_SCENE(a_node_looks_for_its_cluster_while_a_member_is_silent, .copies = 2)
{
	stop_all(sim, 0);
	start_all(sim);
	cut_off(sim, 3);
	run_ms(sim, JOIN_FOUND_MS - 200);
	CU_ASSERT_EQUAL(count_members(sim), 0);
	sim_mend(sim);
	RUN_UNTIL(sim, 10000, count_members(sim) == sim->node_count);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_plan_comes_at_once_if_all_members_answer),
		UNIT_TEST(nodes_that_stop_together_cause_no_plan),
		UNIT_TEST(a_plan_waits_while_a_member_is_missing),
		UNIT_TEST(a_member_that_was_silent_waits_for_its_plan),
		UNIT_TEST(the_last_node_of_a_cache_waits_briefly_for_a_restart),
		UNIT_TEST(a_node_keeps_no_replicas_for_members_that_have_ended),
		UNIT_TEST(a_leave_without_clients_waits_for_no_timer),
		UNIT_TEST(a_busy_client_keeps_its_time_to_follow),
		UNIT_TEST(a_slow_client_keeps_its_time_to_follow),
		UNIT_TEST(members_learn_of_a_leave_whose_datagrams_are_lost),
		UNIT_TEST(a_node_that_has_left_waits_to_tell_its_operator),
		UNIT_TEST(a_node_saves_once_as_soon_as_its_share_has_come),
		UNIT_TEST(moves_by_hand_share_a_save),
		UNIT_TEST(a_repair_begins_when_the_table_has_the_failover),
		UNIT_TEST(a_stopped_cluster_goes_on_as_soon_as_all_members_are_back),
		UNIT_TEST(a_node_looks_for_its_cluster_while_a_member_is_silent),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("waits", tests);
}
