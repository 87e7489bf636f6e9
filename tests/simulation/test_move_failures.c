/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions move while nodes die and links break. What was acknowledged is at one of the two
 * ends, and only one of them serves it.
 */
#include "controlplane/recovery/contract.h"
#include "tests/simulation/move_scenes.h"
#include "tests/unit/controlplane/cluster/proposals.h"

/* Node 1 is getting P from node 0, and 'who' has come to that state. */
static void move_until(struct sim *sim, uint32_t who, const char *state, uint32_t writes_per_ms)
{
	fill(sim);
	items.writes_per_ms = writes_per_ms;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, who, state);
}

QUIET_SCENES(a_target_that_dies_costs_nothing, 3, THREE_NODES)
{
	static const char *const states[] = { "marking", "copying", "verifying" };

	move_until(sim, 0, states[variant], 2);

	sim_crash_node(sim, 1);
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(find_server(sim), 0);
	run_to_death(sim, 1);
	run_to_rest(sim);
	CU_ASSERT_FALSE(last_at(sim, 0).is_ok);
	expect_owner(sim, 0, 1);
}

/* With the old votes the target has the promises for epoch 2. No operator is needed. */
QUIET_SCENES(an_owner_that_hears_nothing_of_its_target_takes_the_partition_back, 2, THREE_NODES)
{
	static const char *const states[] = { "fencing", "committing" };

	move_until(sim, 0, states[variant], 2);

	sim_crash_node(sim, 1);
	run_ms(sim, 300);
	CU_ASSERT_EQUAL(find_server(sim), NODES);
	run_ms(sim, 700);
	CU_ASSERT_EQUAL(find_server(sim), 0);
	run_to_death(sim, 1);
	run_to_rest(sim);
	CU_ASSERT_FALSE(last_at(sim, 0).is_ok);
	expect_owner(sim, 0, 2);
}

QUIET_SCENE(a_source_that_dies_before_all_was_sent_leaves_nothing_at_the_target, THREE_NODES)
{
	move_until(sim, 0, "copying", 0);
	sim_crash_node(sim, 0);
	run_to_death(sim, 0);
	run_to_rest(sim);
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(last_at(sim, 1).reason, MIGRATION_PEER_DEAD);
	expect_empty(sim, 1);
	CU_ASSERT_EQUAL(owner_at(sim, 1, P), sim_node_id(0));
}

QUIET_SCENE(a_source_that_dies_when_it_has_handed_over_is_succeeded, THREE_NODES)
{
	move_until(sim, 1, "finalizing", 2);
	sim_crash_node(sim, 0);
	run_ms(sim, ELECTION_MS);
	CU_ASSERT_EQUAL(find_server(sim), 1);
	expect_values(sim, 1);
	sim_restart_node(sim, 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, sim_are_all_joined(sim));
	run_to_rest(sim);
	CU_ASSERT_TRUE(last_at(sim, 1).is_ok);
	expect_owner(sim, 1, 2);
}

/* The source may be alive behind a broken link, and may have taken more writes. */
static void leave_a_whole_target(struct sim *sim)
{
	move_until(sim, 1, "verified", 0);
	run_ms(sim, 1); /* the check arrives */
	CU_ASSERT_FALSE(migrator_has_move_in_doubt(migrator_at(sim, 1)));
	sim_crash_node(sim, 0);
	run_to_death(sim, 0);
	run_ms(sim, 2 * SIM_FENCE_MS);
	CU_ASSERT_EQUAL(find_server(sim), NODES);
	CU_ASSERT_TRUE(migrator_has_move_in_doubt(migrator_at(sim, 1)));
	CU_ASSERT_TRUE(view_at(sim, 1).is_in_doubt);
	CU_ASSERT_TRUE(migrator_has_unfenced_copy(migrator_at(sim, 1), P));
}

static uint32_t losses_at(struct sim *sim, uint32_t peer)
{
	struct partition_loss loss;

	recovery_find_loss(cluster_at(sim, peer), &loss);
	return loss.causes;
}

QUIET_SCENE(a_whole_target_of_a_dead_source_waits_for_the_operator, THREE_NODES)
{
	char error[MIGRATOR_ERROR_SIZE];

	leave_a_whole_target(sim);
	CU_ASSERT_EQUAL(migrator_claim(migrator_at(sim, 1), P, error), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT_EQUAL(losses_at(sim, 1), 0);
}

QUIET_SCENE(a_whole_target_succeeds_a_source_that_comes_back_empty, THREE_NODES)
{
	leave_a_whole_target(sim);
	sim_restart_node(sim, 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, sim_are_all_joined(sim));
	run_to_rest(sim);
	expect_owner(sim, 1, epoch_at(sim, 1, P));
	CU_ASSERT_TRUE(losses_at(sim, 1) & LOSS_UNFINISHED_MOVE);
	CU_ASSERT_TRUE(last_at(sim, 1).is_ok);
}

/* The old process may only be cut off. */
QUIET_SCENE(a_target_waits_out_the_fence_of_a_source_that_starts_elsewhere, THREE_NODES)
{
	move_until(sim, 1, "verified", 0);
	run_ms(sim, 1); /* the check arrives */
	sim_crash_node(sim, 0);
	sim->homes[0]++;
	sim_restart_node(sim, 0);
	run_ms(sim, 2 * SIM_FENCE_MS);
	/* The table admits the new instance only when the earlier one has expired. */
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(find_server(sim), NODES);
	run_to_rest(sim);
	run_ms(sim, 10); /* the migration target serves when the table has the possible loss */
	expect_owner(sim, 1, epoch_at(sim, 1, P));
}

QUIET_SCENE(a_cut_link_delays_and_loses_nothing, THREE_NODES)
{
	uint32_t cuts = 0;

	fill(sim);
	items.writes_per_ms = 1;
	for (uint32_t move = 1; move <= 30; move++) {
		CU_ASSERT_EQUAL(import(sim, move % 2, P), 0);
		/* The cuts together are shorter than any wait that would end the attempt. */
		for (uint32_t i = 0; i < 3 && !is_at_rest(sim); i++, cuts++) {
			run_ms(sim, sim_below(sim, 12));
			sim_cut(sim, 0, 1);
			sim_cut(sim, 1, 0);
			run_ms(sim, sim_below(sim, 100));
			sim_mend(sim);
			sim_reconnect(sim, &(struct sim_event){ .from = 0, .node = 1 });
			sim_reconnect(sim, &(struct sim_event){ .from = 1, .node = 0 });
		}
		run_to_rest(sim);
		expect_owner(sim, move % 2, move + 1);
	}
	CU_ASSERT(cuts > 60);
}

/* There is no stream, so writes wait. */
QUIET_SCENE(without_the_data_network_a_partition_moves_cold, THREE_NODES)
{
	fill(sim);
	cut_data_network(sim);
	run_ms(sim, 10000);
	items.writes_per_ms = 2;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 0, "copying");
	CU_ASSERT_EQUAL(data_at(sim, 0)->dataplane.access[P], PARTITION_WRITES_FENCED);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migrations_out_started"), 1);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_deltas_sent"), 0);
}

QUIET_SCENE(data_that_another_node_claimed_is_dropped, THREE_NODES)
{
	fill(sim);
	propose_as_target(cluster_at(sim, 2), P, 2);
	RUN_UNTIL(sim, WAIT_MS_MAX, epoch_at(sim, 2, P) == 2);
	recovery_hold(cluster_at(sim, 2), P, true);
	run_ms(sim, 1000);
	CU_ASSERT(is_at_rest(sim));
	expect_empty(sim, 0);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_forgotten"), 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_target_that_dies_costs_nothing),
		UNIT_TEST(an_owner_that_hears_nothing_of_its_target_takes_the_partition_back),
		UNIT_TEST(a_source_that_dies_before_all_was_sent_leaves_nothing_at_the_target),
		UNIT_TEST(a_source_that_dies_when_it_has_handed_over_is_succeeded),
		UNIT_TEST(a_whole_target_of_a_dead_source_waits_for_the_operator),
		UNIT_TEST(a_whole_target_succeeds_a_source_that_comes_back_empty),
		UNIT_TEST(a_target_waits_out_the_fence_of_a_source_that_starts_elsewhere),
		UNIT_TEST(a_cut_link_delays_and_loses_nothing),
		UNIT_TEST(without_the_data_network_a_partition_moves_cold),
		UNIT_TEST(data_that_another_node_claimed_is_dropped),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("move_failures", tests);
}
