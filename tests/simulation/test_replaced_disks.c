/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks who saves a partition when nodes restart, also with a new disk (invariant 31). */
#include "tests/simulation/restart_scenes.h"

/* Whether the strict check would pass at any node. */
static bool may_stop_next(const struct sim *sim)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	bool passes = false;

	for (uint32_t i = 0; i < sim->node_count; i++)
		passes |= cluster_check(cluster_at(sim, i), problems) == 0;
	return passes;
}

static bool has_filed_its_partitions(const struct sim *sim, uint32_t index)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if ((serves(sim, index, p) || sim_is_backup(node_at(sim, index), p)) &&
		    sim_disk_read_row(sim->servers[index].disk, p).epoch == 0)
			return false;
	}
	return true;
}

static bool owns_what_it_lacks(const struct cluster *cluster)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if (recovery_is_lost_here(cluster, p))
			return true;
	}
	return false;
}

static void stop_and_replace_disk(struct sim *sim, uint32_t index)
{
	stop(sim, index);
	sim_wipe(sim, index);
	CU_ASSERT_FALSE(sim_disk_has_file(sim->servers[index].disk));
}

/* Each check must wait for the save, from the moment at which the partitions are back. */
static void replace_disks_in_turn(struct sim *sim)
{
	save_rarely(sim, 3600000);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		stop_and_replace_disk(sim, i);
		start_all(sim);
		RUN_UNTIL(sim, 30000, !serves_nothing(sim, i));
		RUN_UNTIL(sim, 30000, may_stop_next(sim));
		CU_ASSERT(has_filed_its_partitions(sim, i));
		come_home(sim);
	}
}

RESTART_SCENE(a_store_saves_on_each_replaced_disk, .copies = 2, .node_count = 3)
{
	replace_disks_in_turn(sim);
}

/* The table names a new owner before it holds the partition. A member of release 0.7.0 may say at
 * that moment that it is restoring.
 */
RESTART_SCENE(the_check_waits_for_a_member_that_seems_to_restore, .copies = 2, .node_count = 3)
{
	struct cluster *cluster;
	struct node self;

	save_rarely(sim, 3600000);
	stop_and_replace_disk(sim, 1);
	start_all(sim);
	cluster = sim->servers[1].node->cluster;
	RUN_UNTIL(sim, 30000, !serves_nothing(sim, 1));
	RUN_UNTIL(sim, 30000, owns_what_it_lacks(cluster));
	self = *cluster_self(cluster);
	self.health.troubles |= NODE_TROUBLE_RESTORING;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
	RUN_UNTIL(sim, 30000, may_stop_next(sim));
	CU_ASSERT(has_filed_its_partitions(sim, 1));
}

/* Only the invariant judges this scene. */
RESTART_SCENE(saved_partitions_return_to_a_file, .copies = 2, .node_count = 3)
{
	save_rarely(sim, 3600000);
	stop_and_replace_disk(sim, 1);
	come_home(sim);
}

RESTART_SCENE(partitions_that_do_not_return_are_saved_where_they_are, .copies = 2, .node_count = 3)
{
	sim->is_auto = false;
	save_rarely(sim, 3600000);
	stop_and_replace_disk(sim, 1);
	start_all(sim);
	RUN_UNTIL(sim, 30000, may_stop_next(sim));
	CU_ASSERT(serves_nothing(sim, 1));
	CU_ASSERT(has_filed_its_partitions(sim, 0) && has_filed_its_partitions(sim, 2));
}

/* The newer save would otherwise be lost with the next disk that is replaced. */
RESTART_SCENE(a_node_saves_what_others_have_saved_in_its_absence, .copies = 2, .node_count = 3)
{
	save_rarely(sim, 3600000);
	stop(sim, 1);
	save_at(sim, 0);
	save_at(sim, 2);
	come_home(sim);
	RUN_UNTIL(sim, 5000, may_stop_next(sim));
	CU_ASSERT_EQUAL(count_saves(sim, 1), 1);
}

/* A plan may level the shares of the nodes that stay, and undo that after the restart. */
RESTART_SCENE(a_move_during_a_restart_is_saved_only_if_it_lasts, .copies = 2, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];
	struct node stopped;
	uint32_t p = 0;
	uint64_t saves;

	save_rarely(sim, 3600000);
	stopped = *record_at(sim, 1);
	while (!serves(sim, 0, p))
		p++;
	stop(sim, 1);
	saves = count_all_saves(sim);
	move_to(sim, 2, p);
	run_ms(sim, 30000);
	CU_ASSERT_EQUAL(count_all_saves(sim), saves);
	CU_ASSERT_EQUAL(sim_node_remove(node_at(sim, 0), sim->now_us, stopped.name, false, error),
			0);
	RUN_UNTIL(sim, 10000, has_filed_its_partitions(sim, 0) && has_filed_its_partitions(sim, 2));
}

static void restart_in_turn_without_saves(struct sim *sim)
{
	save_rarely(sim, 3600000);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const uint64_t saves = count_all_saves(sim) - count_saves(sim, i);

		stop(sim, i);
		run_ms(sim, 4000);
		come_home(sim);
		RUN_UNTIL(sim, 1000, may_stop_next(sim));
		run_ms(sim, 3000);
		CU_ASSERT_EQUAL(count_all_saves(sim), saves);
	}
}

RESTART_SCENE(a_rolling_restart_of_a_store_causes_no_save, .copies = 2)
{
	restart_in_turn_without_saves(sim);
}

RESTART_SCENE(a_rolling_restart_of_a_cache_causes_no_save, .copies = 2, .is_cache = true)
{
	restart_in_turn_without_saves(sim);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_store_saves_on_each_replaced_disk),
		UNIT_TEST(the_check_waits_for_a_member_that_seems_to_restore),
		UNIT_TEST(saved_partitions_return_to_a_file),
		UNIT_TEST(partitions_that_do_not_return_are_saved_where_they_are),
		UNIT_TEST(a_node_saves_what_others_have_saved_in_its_absence),
		UNIT_TEST(a_move_during_a_restart_is_saved_only_if_it_lasts),
		UNIT_TEST(a_rolling_restart_of_a_store_causes_no_save),
		UNIT_TEST(a_rolling_restart_of_a_cache_causes_no_save),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replaced_disks", tests);
}
