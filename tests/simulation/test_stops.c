/* SPDX-License-Identifier: BSD-3-Clause */
/* These scenes show when a node ends that is stopped, leaves or is removed, and what others see. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/join/contract.h"
#include "tests/simulation/quiet_scenes.h"

/* This is why the cluster of each node has ended its process. */
static enum cluster_end ends[SIM_NODE_MAX];
static bool may_move;

static void note_end(void *context, uint32_t index, enum cluster_end end)
{
	struct server *server = sim_server_of(context, index);

	CU_ASSERT_FALSE(server->has_left);
	server->has_left = true;
	ends[index] = end;
}

static bool has_ended(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].has_left;
}

static void hold_nodes(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct sim_node *node = node_at(sim, i);

		if (!node)
			continue;
		node->options.host.ended = note_end;
		if (!may_move)
			node->rebalance_us = node->now_us + 200 * MS;
	}
}

/* While the scene lasts, a node that has ended stays up so that it can be asked, and no partition
 * moves unless the scene sets 'may_move'.
 */
static void take_charge(struct sim *sim)
{
	may_move = false;
	set_watch(sim, hold_nodes);
	/* The scenes count their times from a tick of the clusters. */
	run_ms(sim, 2000 - sim->now_us / MS % 1000);
}

static const struct node *seen_by(const struct sim *sim, uint32_t index, uint32_t other)
{
	return &membership_find(cluster_members(cluster_at(sim, index)), sim_node_id(other))->node;
}

static bool turns_away(const struct sim *sim, uint32_t index)
{
	return node_at(sim, index)->dataplane.node.shared->route->turns_away;
}

QUIET_SCENE(a_removed_node_ends, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	take_charge(sim);
	CU_ASSERT_EQUAL(cluster_remove(cluster_at(sim, 0), "node-2", error), -EBUSY);
	cut_off(sim, 2);
	run_ms(sim, 12000);
	CU_ASSERT_EQUAL(cluster_remove(cluster_at(sim, 0), "node-2", error), 0);
	sim_mend(sim);
	RUN_UNTIL(sim, 20000, has_ended(sim, 2));
	CU_ASSERT_EQUAL(ends[2], CLUSTER_END_EXCLUDED);
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 2)));
}

QUIET_SCENE(a_node_without_partitions_leaves, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	take_charge(sim);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), true, error), 0);
	run_ms(sim, 4000);
	CU_ASSERT_TRUE(has_ended(sim, 1));
	CU_ASSERT_EQUAL(ends[1], CLUSTER_END_LEFT);
	CU_ASSERT_EQUAL(membership_live_count(gossip_membership(node_at(sim, 0)->gossip)), 2);
}

QUIET_SCENE(a_node_that_nobody_can_relieve_stops_at_once, .node_count = 2,
	    .layout = &(struct sim_layout){ .away = 1u << 1 })
{
	take_charge(sim);
	cluster_stop(cluster_at(sim, 0), 60000, true);
	CU_ASSERT_TRUE(has_ended(sim, 0));
	CU_ASSERT_EQUAL(ends[0], CLUSTER_END_LEFT);
	CU_ASSERT_PTR_NOT_NULL(cluster_stop_obstacle(cluster_at(sim, 0)));
	/* What is under way meanwhile is answered. */
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
	sim_start_node(sim, 1);
	hold_nodes(sim);
	cluster_stop(cluster_at(sim, 1), 60000, true);
	CU_ASSERT_TRUE(has_ended(sim, 1));
	CU_ASSERT_PTR_NULL(cluster_stop_obstacle(cluster_at(sim, 1)));
}

QUIET_SCENE(a_node_that_stops_hands_over_first_and_the_last_one_serves_on, .node_count = 2)
{
	take_charge(sim);
	cluster_stop(cluster_at(sim, 0), 60000, true);
	run_ms(sim, 20000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	CU_ASSERT_TRUE(serves(sim, 0, 0));
	CU_ASSERT_EQUAL(seen_by(sim, 1, 0)->state, NODE_LEAVING);
	may_move = true;
	run_ms(sim, 4000);
	CU_ASSERT_TRUE(has_ended(sim, 0));
	CU_ASSERT_PTR_NULL(cluster_stop_obstacle(cluster_at(sim, 0)));
	sim_crash_node(sim, 0);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 0), MEMBER_LEFT);
	CU_ASSERT_TRUE(seen_by(sim, 1, 0)->is_returning);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 1)));
	sim_restart_node(sim, 0);
	run_ms(sim, 4000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 0), MEMBER_ALIVE);
	CU_ASSERT_FALSE(seen_by(sim, 1, 0)->is_returning);
}

QUIET_SCENE(a_node_whose_time_is_over_says_goodbye_and_the_last_one_serves_on, .node_count = 2)
{
	take_charge(sim);
	cluster_stop(cluster_at(sim, 0), 3000, true);
	run_ms(sim, 2900);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	run_ms(sim, 300);
	CU_ASSERT_TRUE(has_ended(sim, 0));
	CU_ASSERT_PTR_NOT_NULL(cluster_stop_obstacle(cluster_at(sim, 0)));
	cluster_say_goodbye(cluster_at(sim, 0));
	run_ms(sim, 1);
	sim_crash_node(sim, 0);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 0), MEMBER_LEFT);
	run_ms(sim, 20000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 1)));
	/* Its data is gone, and it takes the partitions back, empty. */
	sim_restart_node(sim, 0);
	run_ms(sim, 4000);
	CU_ASSERT_TRUE(serves(sim, 0, 0));
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 0), 2);
}

QUIET_SCENE(when_all_are_told_to_stop_none_waits, .node_count = 3)
{
	take_charge(sim);
	for (uint32_t i = 0; i < 3; i++) {
		cluster_stop(cluster_at(sim, i), 60000, true);
		run_ms(sim, 300);
	}
	run_ms(sim, 700);
	for (uint32_t i = 0; i < 3; i++)
		CU_ASSERT_TRUE(has_ended(sim, i));
}

/* Two restarts in a row, and the first one is not back yet. */
QUIET_SCENE(who_stopped_a_moment_ago_is_waited_for, .node_count = 2)
{
	take_charge(sim);
	cluster_stop(cluster_at(sim, 1), 60000, true);
	run_ms(sim, 4000);
	CU_ASSERT_TRUE(has_ended(sim, 1));
	sim_crash_node(sim, 1);
	cluster_stop(cluster_at(sim, 0), 60000, true);
	run_ms(sim, 4000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	sim_restart_node(sim, 1);
	run_ms(sim, 12000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	sim_crash_node(sim, 1);
	run_ms(sim, 43000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	run_ms(sim, 1200);
	CU_ASSERT_TRUE(has_ended(sim, 0));
}

QUIET_SCENE(for_nothing_nobody_is_waited_for, .node_count = 2)
{
	take_charge(sim);
	cluster_stop(cluster_at(sim, 1), 60000, false);
	run_ms(sim, 4000);
	sim_crash_node(sim, 1);
	cluster_stop(cluster_at(sim, 0), 60000, false);
	CU_ASSERT_TRUE(has_ended(sim, 0));
}

QUIET_SCENE(who_is_cut_off_cannot_hand_over, .node_count = 3)
{
	take_charge(sim);
	cut_off(sim, 0);
	cluster_stop(cluster_at(sim, 0), 60000, true);
	run_ms(sim, 59000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	run_ms(sim, 1200);
	CU_ASSERT_TRUE(has_ended(sim, 0));
	CU_ASSERT_PTR_NOT_NULL(cluster_stop_obstacle(cluster_at(sim, 0)));
}

QUIET_SCENE(a_stop_cannot_be_taken_back_but_become_for_good, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	take_charge(sim);
	cluster_stop(cluster_at(sim, 0), 60000, true);
	run_ms(sim, 500);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 0), false, error), -EPERM);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), true, error), -EBUSY);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "node-0 is stopping"));
	CU_ASSERT_TRUE(seen_by(sim, 1, 0)->is_returning);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 0), true, error), 0);
	run_ms(sim, 500);
	CU_ASSERT_FALSE(seen_by(sim, 1, 0)->is_returning);
	CU_ASSERT_EQUAL(seen_by(sim, 1, 0)->state, NODE_LEAVING);
}

QUIET_SCENE(who_leaves_and_is_told_to_stop_has_its_time, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	take_charge(sim);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 0), true, error), 0);
	run_ms(sim, 10000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	cluster_stop(cluster_at(sim, 0), 2000, true);
	run_ms(sim, 1000);
	CU_ASSERT_FALSE(has_ended(sim, 0));
	CU_ASSERT_FALSE(gossip_self(node_at(sim, 0)->gossip)->is_returning);
	run_ms(sim, 900);
	CU_ASSERT_TRUE(raft_is_voter(cluster_raft(cluster_at(sim, 0))));
	run_ms(sim, 400); /* It resigns only when its time is over, and that takes an election. */
	CU_ASSERT_TRUE(has_ended(sim, 0));
}

static struct client_activity read_steady_clients(void *context)
{
	return (struct client_activity){ .request_count =
						 ((const struct sim_node *)context)->now_us };
}

/* Those that are sent away had forwarded requests under way, which the others answer only to
 * members.
 */
QUIET_SCENE(clients_are_sent_away_before_the_others_forget_the_node, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	take_charge(sim);
	cluster_at(sim, 1)->options.host.read_clients = read_steady_clients;
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), true, error), 0);
	run_ms(sim, 100);
	CU_ASSERT_FALSE(turns_away(sim, 1));
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), false, error), 0);
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), true, error), 0);
	RUN_UNTIL(sim, 2000, turns_away(sim, 1));
	CU_ASSERT_EQUAL(cluster_leave(cluster_at(sim, 1), false, error), -EPERM);
	run_ms(sim, 200);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 0), 1), MEMBER_ALIVE);
	run_ms(sim, 3000);
	CU_ASSERT_TRUE(has_ended(sim, 1));
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 0), 1), MEMBER_LEFT);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_removed_node_ends),
		UNIT_TEST(a_node_without_partitions_leaves),
		UNIT_TEST(a_node_that_nobody_can_relieve_stops_at_once),
		UNIT_TEST(a_node_that_stops_hands_over_first_and_the_last_one_serves_on),
		UNIT_TEST(a_node_whose_time_is_over_says_goodbye_and_the_last_one_serves_on),
		UNIT_TEST(when_all_are_told_to_stop_none_waits),
		UNIT_TEST(who_stopped_a_moment_ago_is_waited_for),
		UNIT_TEST(for_nothing_nobody_is_waited_for),
		UNIT_TEST(who_is_cut_off_cannot_hand_over),
		UNIT_TEST(a_stop_cannot_be_taken_back_but_become_for_good),
		UNIT_TEST(who_leaves_and_is_told_to_stop_has_its_time),
		UNIT_TEST(clients_are_sent_away_before_the_others_forget_the_node),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("stops", tests);
}
