/* SPDX-License-Identifier: BSD-3-Clause */
/* Stores that name no number in cluster.copies create a cluster with two copies, and change no
 * existing one. test_defaults.sh and test_two_releases.sh try real nodes.
 */
#include "tests/simulation/cluster_scenes.h"

#include "controlplane/cluster/cluster_state.h"
#include "controlplane/table/cluster_table.h"

constexpr uint32_t DEFAULT_COPIES = 2;

/* Every node gets the configuration and the first record that a start without the option gives. */
static void leave_the_option_out(struct sim *sim)
{
	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, 10 * SECOND_US, nullptr);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct cluster *cluster = cluster_at(sim, i);
		struct node self = *cluster_self(cluster);

		cluster->config.default_copies = DEFAULT_COPIES;
		self.backups = 0;
		cluster_run(cluster,
			    &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
	}
}

static void expect_lasting_copies(struct sim *sim, uint32_t copies)
{
	sim_run_for(sim, 10 * SECOND_US, nullptr);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT_EQUAL(cluster_table_of(cluster_at(sim, i))->copies, copies);
}

SCENE(a_cluster_with_one_copy_keeps_it, .copies = 1, .node_count = 3)
{
	leave_the_option_out(sim);
	expect_lasting_copies(sim, 1);
}

SCENE(a_cluster_with_three_copies_keeps_them, .copies = 3, .node_count = 3)
{
	leave_the_option_out(sim);
	expect_lasting_copies(sim, 3);
}

/* Node 0 is the founder. Another node makes a table only from snapshots that have none. */
SCENE(only_the_table_of_a_new_cluster_gets_the_default, .copies = 1, .node_count = 3)
{
	struct cluster_table *table = cluster_table_create(0);

	leave_the_option_out(sim);
	cluster_found_copies(cluster_at(sim, 0), table);
	CU_ASSERT_EQUAL(table->copies, DEFAULT_COPIES);
	cluster_found_copies(cluster_at(sim, 1), table);
	CU_ASSERT_EQUAL(table->copies, 1);
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_cluster_with_one_copy_keeps_it),
		UNIT_TEST(a_cluster_with_three_copies_keeps_them),
		UNIT_TEST(only_the_table_of_a_new_cluster_gets_the_default),
		{},
	};

	unit_eal_init();
	return unit_run("default copies", tests);
}
