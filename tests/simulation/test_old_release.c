/* SPDX-License-Identifier: BSD-3-Clause */
/* A node starts while node 1 announces the features of release 0.6.0. Node 0 admits it, as a member
 * of 0.7.0 does. test_old_releases.sh tries a real old release.
 */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "dataplane/wire/wire_format.h"
#include "tests/simulation/file_scenes.h"

/* Node 2 cannot reach the old member at first, so it joins through node 0. */
static void start_beside_an_old_member(struct sim *sim)
{
	struct node old;

	sim_set_pauses(sim, 100 * MS);
	prepare(sim);
	old = *cluster_self(cluster_at(sim, 1));
	old.features &= ~(uint32_t)WIRE_FEATURE_EVEN_SHARES;
	cluster_run(cluster_at(sim, 1),
		    &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &old });
	sim_prove_death(sim, 2);
	sim_crash_node(sim, 2);
	sim_run_for(sim, SECOND_US, NULL);
	sim_cut(sim, 2, 1);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT(cluster_uses_table(cluster_at(sim, 2)));
	CU_ASSERT_FALSE(cluster_has_had_lease(cluster_at(sim, 2)));
}

static bool has_node_2_ended(struct sim *sim)
{
	return !sim->servers[2].node;
}

static bool has_node_2_a_lease(struct sim *sim)
{
	return sim->servers[2].node && cluster_has_lease(cluster_at(sim, 2));
}

SCENE(a_node_exits_before_it_serves, WITH_DISKS, .copies = 2, .node_count = 3)
{
	start_beside_an_old_member(sim);
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, SECOND_US, has_node_2_ended));
	CU_ASSERT(cluster_has_lease(cluster_at(sim, 0)));
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
}

SCENE(a_node_serves_when_the_old_member_is_dead, WITH_DISKS, .copies = 2, .node_count = 3)
{
	start_beside_an_old_member(sim);
	sim_crash_node(sim, 1);
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_node_2_a_lease));
	sim_restart_node(sim, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_node_exits_before_it_serves),
		UNIT_TEST(a_node_serves_when_the_old_member_is_dead),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("old_release", tests);
}
