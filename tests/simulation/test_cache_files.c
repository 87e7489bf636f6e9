/* SPDX-License-Identifier: BSD-3-Clause */
/* A cache with snapshots never brings an old value back (invariant 20). The clients check that, and
 * the scenes count the partitions that come from a file.
 */
#include "tests/simulation/quiet_scenes.h"

#define CACHE_WITH_DISKS WITH_DISKS, .is_cache = true, .node_count = 3

/* Without time for a hand-over, each node saves what it has. */
static void stop_all_at_once(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(sim_tell_to_stop(sim, i, 0));
	RUN_UNTIL(sim, 10000, !node_at(sim, 0) && !node_at(sim, 1) && !node_at(sim, 2));
}

/* Returns how many partitions have come from a file. */
static uint64_t start_and_settle(struct sim *sim)
{
	const uint64_t before = sim->result->counts.restored;

	start_all(sim);
	run_ms(sim, 20000);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	return sim->result->counts.restored - before;
}

SCENE(a_cache_uses_the_files_of_a_clean_stop, CACHE_WITH_DISKS, .copies = 2)
{
	prepare(sim);
	stop_all_at_once(sim);
	CU_ASSERT_EQUAL(start_and_settle(sim), PARTITIONS);
}

/* Nothing is written after the start, but the next process cannot know that. */
SCENE(a_cache_uses_its_file_only_once, CACHE_WITH_DISKS)
{
	prepare(sim);
	let_clients_rest(sim);
	stop_all_at_once(sim);
	CU_ASSERT_EQUAL(start_and_settle(sim), PARTITIONS);
	crash_all(sim);
	CU_ASSERT_EQUAL(start_and_settle(sim), 0);
}

SCENE(a_crashed_cache_drops_its_items_and_keeps_its_cluster, CACHE_WITH_DISKS)
{
	uint64_t cluster_id;

	prepare(sim);
	cluster_id = gossip_cluster_id(node_at(sim, 0)->gossip);
	let_clients_rest(sim);
	save_at(sim, 0);
	crash_all(sim);
	set_idle(sim, false);
	CU_ASSERT_EQUAL(start_and_settle(sim), 0);
	CU_ASSERT_EQUAL(gossip_cluster_id(node_at(sim, 0)->gossip), cluster_id);
	CU_ASSERT_EQUAL(sim->result->counts.eras, 0);
}

/* Node 0 stops cleanly with all partitions. Others take them over, take writes, and crash. */
SCENE(a_cache_does_not_use_a_partition_that_another_node_has_owned, CACHE_WITH_DISKS)
{
	prepare(sim);
	CU_ASSERT(sim_tell_to_stop(sim, 0, 0));
	RUN_UNTIL(sim, 10000, !node_at(sim, 0));
	RUN_UNTIL(sim, 60000, served_version(sim) != 0);
	run_ms(sim, 1000);
	crash_all(sim);
	CU_ASSERT_EQUAL(start_and_settle(sim), 0);
}

/* Node 0 stops cleanly. A new era follows, so nobody knows who has owned its partitions meanwhile. */
SCENE(a_cache_does_not_use_its_file_in_a_new_era, CACHE_WITH_DISKS)
{
	prepare(sim);
	stop_all_at_once(sim);
	sim_wipe(sim, 1);
	sim_wipe(sim, 2);
	CU_ASSERT_EQUAL(start_and_settle(sim), 0);
	CU_ASSERT_EQUAL(sim->result->counts.eras, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_cache_uses_the_files_of_a_clean_stop),
		UNIT_TEST(a_cache_uses_its_file_only_once),
		UNIT_TEST(a_crashed_cache_drops_its_items_and_keeps_its_cluster),
		UNIT_TEST(a_cache_does_not_use_a_partition_that_another_node_has_owned),
		UNIT_TEST(a_cache_does_not_use_its_file_in_a_new_era),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("cache_files", tests);
}
