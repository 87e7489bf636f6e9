/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions move between healthy nodes, and moves are refused, queued and cancelled. */
#include "tests/simulation/move_scenes.h"

QUIET_SCENE(a_partition_moves_while_it_is_written, THREE_NODES)
{
	fill(sim);
	items.writes_per_ms = 5;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	CU_ASSERT_TRUE(partition_set_has(&record_at(sim, 1)->importing_partitions, P));
	run_to_state(sim, 0, "copying");
	CU_ASSERT_TRUE(partition_set_has(&record_at(sim, 0)->migrating_partitions, P));
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT_TRUE(last_at(sim, 0).is_ok);
	CU_ASSERT_TRUE(last_at(sim, 0).is_source);
	CU_ASSERT_TRUE(last_at(sim, 1).is_ok);
	CU_ASSERT_EQUAL(last_at(sim, 1).peer, sim_node_id(0));
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migrations_out_done"), 1);
	CU_ASSERT_EQUAL(counter_at(sim, 1, "migrations_in_done"), 1);
	CU_ASSERT(counter_at(sim, 0, "migration_deltas_sent") > 0);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_bytes_sent"),
			counter_at(sim, 1, "migration_bytes_received"));
}

SCENE(the_source_answers_reads_while_it_copies, THREE_NODES, .partition_count = 1)
{
	struct core_counters before, after;

	run_ms(sim, 1000);
	migrator_set_rate(migrator_at(sim, 0), 100);
	CU_ASSERT(sim_order(sim, 1, 0));
	run_ms(sim, 200);
	dataplane_counters(&data_at(sim, 0)->dataplane, &before);
	run_ms(sim, 500);
	dataplane_counters(&data_at(sim, 0)->dataplane, &after);
	CU_ASSERT(counter_at(sim, 0, "migration_items_sent") > 0 && serves(sim, 0, 0));
	CU_ASSERT(after.values[COUNT_OP_GET] > before.values[COUNT_OP_GET]);
	CU_ASSERT_EQUAL(after.values[COUNT_REQUESTS_PARKED], before.values[COUNT_REQUESTS_PARKED]);
	migrator_set_rate(migrator_at(sim, 0), 0);
	run_ms(sim, 1000);
	CU_ASSERT(serves(sim, 1, 0));
}

QUIET_SCENE(it_moves_on_and_back_and_loses_nothing, THREE_NODES)
{
	fill(sim);
	items.writes_per_ms = 3;
	for (uint32_t i = 1; i <= 9; i++) {
		CU_ASSERT_EQUAL(import(sim, i % NODES, P), 0);
		run_to_rest(sim);
		expect_owner(sim, i % NODES, i + 1);
	}
}

QUIET_SCENE(all_partitions_move_at_once_up_to_the_limit, THREE_NODES)
{
	fill(sim);
	for (uint32_t p = 0; p < 4; p++)
		CU_ASSERT_EQUAL(import(sim, 1, p), 0);
	/* A rate for each move limits them to migration.jobs. */
	migrator_set_rate(migrator_at(sim, 1), 1 << 20);
	CU_ASSERT_EQUAL(import(sim, 1, 4), ENOSPC);
	migrator_set_rate(migrator_at(sim, 1), 0);
	CU_ASSERT_EQUAL(migrator_imports_max(migrator_at(sim, 1)), 32);
	CU_ASSERT_EQUAL(import(sim, 1, 5), 0);
	/* The source has no room for a fifth one either: node 2 waits until it has. */
	CU_ASSERT_EQUAL(import(sim, 2, 4), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(owner_at(sim, 0, 0), sim_node_id(1));
	CU_ASSERT_EQUAL(owner_at(sim, 0, 4), sim_node_id(2));
	CU_ASSERT_EQUAL(owner_at(sim, 0, 5), sim_node_id(1));
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(what_cannot_be_is_refused_and_changes_nothing, THREE_NODES)
{
	struct migrator *migrator = migrator_at(sim, 1);
	char error[MIGRATOR_ERROR_SIZE];

	CU_ASSERT_EQUAL(import(sim, 1, PARTITIONS), ENOENT);
	CU_ASSERT_EQUAL(import(sim, 0, P), EALREADY);
	CU_ASSERT_EQUAL(migrator_cancel(migrator, P, error), -ENOENT);
	CU_ASSERT_EQUAL(migrator_claim(migrator, P, error), -ENOENT);
	CU_ASSERT_TRUE(migrator_is_idle(migrator));
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	CU_ASSERT_EQUAL(import(sim, 1, P), EBUSY);
	CU_ASSERT_EQUAL(migrator_claim(migrator, P, error), -EBUSY);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), EALREADY);
}

QUIET_SCENE(what_a_dead_node_owns_is_not_imported, THREE_NODES)
{
	char error[MIGRATOR_ERROR_SIZE];

	sim_crash_node(sim, 0);
	run_to_death(sim, 0);
	CU_ASSERT_EQUAL(migrator_import(migrator_at(sim, 1), P, error), -EHOSTDOWN);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "node-0"));
	CU_ASSERT_TRUE(migrator_is_idle(migrator_at(sim, 1)));
}

QUIET_SCENE(a_cancelled_job_leaves_everything_as_it_was, THREE_NODES)
{
	char error[MIGRATOR_ERROR_SIZE];

	fill(sim);
	for (uint32_t who = 0; who < 2; who++) {
		CU_ASSERT_EQUAL(import(sim, 1, P), 0);
		run_to_state(sim, 0, "copying");
		CU_ASSERT_EQUAL(migrator_cancel(migrator_at(sim, who), P, error), 0);
		run_to_rest(sim);
		expect_owner(sim, 0, 1);
		CU_ASSERT_EQUAL(last_at(sim, 0).reason, MIGRATION_CANCELLED);
		CU_ASSERT_EQUAL(last_at(sim, 1).reason, MIGRATION_CANCELLED);
		CU_ASSERT_FALSE(last_at(sim, 1).is_ok);
	}
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(a_target_without_memory_gives_up_and_says_so, THREE_NODES, .is_filling = true)
{
	sim_squeeze(sim, 2, 16);
	for (uint64_t number = 0; number < KEYS; number++) {
		CU_ASSERT_TRUE_FATAL(unit_dataplane_put(data_at(sim, 0), P, number, 1, 1000, 0));
		unit_dataplane_turn(data_at(sim, 0));
	}
	CU_ASSERT_EQUAL(import(sim, 2, P), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(last_at(sim, 2).reason, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT_EQUAL(last_at(sim, 0).reason, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT_EQUAL(find_server(sim), 0);
	expect_empty(sim, 2);
	/* It is as good as new, for a partition that fits. */
	CU_ASSERT_EQUAL(import(sim, 2, 0), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(owner_at(sim, 0, 0), sim_node_id(2));
}

/* It moves some 700 KB. */
QUIET_SCENE(a_running_copy_takes_on_a_new_rate, THREE_NODES)
{
	fill(sim);
	migrator_set_rate(migrator_at(sim, 0), 10000);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 0, "copying");
	run_ms(sim, 20000);
	CU_ASSERT_STRING_EQUAL(view_at(sim, 0).state, "copying");
	migrator_set_rate(migrator_at(sim, 0), 0);
	run_ms(sim, 1000);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(a_third_node_waits_for_its_turn, THREE_NODES)
{
	fill(sim);
	items.writes_per_ms = 1;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 0, "copying");
	CU_ASSERT_EQUAL(import(sim, 2, P), 0);
	run_to_rest(sim);
	CU_ASSERT(counter_at(sim, 0, "migration_refused_busy") > 0);
	/* When its turn comes, the partition is another node's: the plan has to be made anew. */
	expect_owner(sim, 1, 2);
	CU_ASSERT_EQUAL(last_at(sim, 2).reason, MIGRATION_SUPERSEDED);
}

QUIET_SCENE(a_node_that_stops_keeps_what_is_undecided, THREE_NODES)
{
	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 0, "copying");
	CU_ASSERT_FALSE(migrator_is_decided(migrator_at(sim, 0)));
	migrator_stop(migrator_at(sim, 0));
	migrator_run(migrator_at(sim, 0));
	CU_ASSERT_TRUE(migrator_is_decided(migrator_at(sim, 0)));
	run_ms(sim, 50);
	CU_ASSERT_EQUAL(import(sim, 0, P), EALREADY);
	CU_ASSERT_EQUAL(last_at(sim, 1).reason, MIGRATION_CANCELLED);
	expect_owner(sim, 0, 1);
	/* It begins nothing any more. */
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_ms(sim, 500);
	CU_ASSERT_TRUE(migrator_is_idle(migrator_at(sim, 0)));
}

QUIET_SCENE(the_list_follows_the_manager_without_a_run_of_the_migrator, THREE_NODES)
{
	struct migrator *source = migrator_at(sim, 0);
	char error[MIGRATOR_ERROR_SIZE];
	struct migration_view view;

	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 0, "copying");
	move_source_cancel(source->manager, P);
	CU_ASSERT_EQUAL(migrator_list(source, &view, 1), 0);
	CU_ASSERT_EQUAL(migrator_cancel(source, P, error), -ENOENT);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(last_at(sim, 0).reason, MIGRATION_CANCELLED);
	expect_owner(sim, 0, 1);
}

/* Its clock went back: it outbids its earlier instance when it joins. */
QUIET_SCENE(a_later_generation_makes_new_machines, THREE_NODES)
{
	const uint64_t earlier = record_at(sim, 1)->generation;

	fill(sim);
	sim_crash_node(sim, 1);
	sim->servers[1].clock.wall_ms = -60000;
	sim_restart_node(sim, 1);
	RUN_UNTIL(sim, WAIT_MS_MAX, sim_are_all_joined(sim));
	CU_ASSERT(record_at(sim, 1)->generation > earlier);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
}

static uint64_t sum_ms(const struct migrator_phase *phases, uint32_t count)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < count; i++)
		sum += phases[i].ms;
	return sum;
}

QUIET_SCENE(each_phase_counts_once_for_a_move, THREE_NODES)
{
	const struct migrator_phases *source, *target;

	fill(sim);
	source = migrator_phases(migrator_at(sim, 0));
	target = migrator_phases(migrator_at(sim, 1));
	CU_ASSERT_EQUAL(sum_ms(source->source, SOURCE_STATE_COUNT), 0);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(source->source[SOURCE_COPYING].count, 1);
	CU_ASSERT_TRUE(source->source[SOURCE_COPYING].ms > 0);
	CU_ASSERT_EQUAL(target->target[TARGET_RECEIVING].count, 1);
	CU_ASSERT_EQUAL(source->source[SOURCE_DONE].count, 0);
	CU_ASSERT_EQUAL(sum_ms(source->target, TARGET_STATE_COUNT), 0);
	CU_ASSERT_TRUE(sum_ms(source->source, SOURCE_STATE_COUNT) >= last_at(sim, 0).took_ms);
	CU_ASSERT_EQUAL(import(sim, 0, P), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(target->source[SOURCE_COPYING].count, 1);
	CU_ASSERT_EQUAL(source->target[TARGET_RECEIVING].count, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_partition_moves_while_it_is_written),
		UNIT_TEST(the_source_answers_reads_while_it_copies),
		UNIT_TEST(it_moves_on_and_back_and_loses_nothing),
		UNIT_TEST(all_partitions_move_at_once_up_to_the_limit),
		UNIT_TEST(what_cannot_be_is_refused_and_changes_nothing),
		UNIT_TEST(what_a_dead_node_owns_is_not_imported),
		UNIT_TEST(a_cancelled_job_leaves_everything_as_it_was),
		UNIT_TEST(a_target_without_memory_gives_up_and_says_so),
		UNIT_TEST(a_running_copy_takes_on_a_new_rate),
		UNIT_TEST(a_third_node_waits_for_its_turn),
		UNIT_TEST(a_node_that_stops_keeps_what_is_undecided),
		UNIT_TEST(the_list_follows_the_manager_without_a_run_of_the_migrator),
		UNIT_TEST(a_later_generation_makes_new_machines),
		UNIT_TEST(each_phase_counts_once_for_a_move),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("moves", tests);
}
