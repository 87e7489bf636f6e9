/* SPDX-License-Identifier: BSD-3-Clause */
/* What random seeds meet too seldom to show a protection: each case is made by a script. */
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_state.h"
#include "tests/simulation/sim_state.h"
#include "tests/unit/unit.h"

#define SECOND_US UINT64_C(1000000)
#define SEED 7u

static void run(void (*scene)(void *context, struct sim *sim), uint32_t node_count)
{
	const struct sim_script script = { .run = scene };
	struct sim_result result;

	sim_run(&(struct sim_options){ .seed = SEED, .node_count = node_count, .script = &script },
		&result);
	if (result.violation.invariant != 0)
		printf("%s\n", result.violation.story);
	CU_ASSERT_EQUAL(result.violation.invariant, 0);
}

/* Node 0 counts as dead at node 1. An operator gives up one of its partitions there, and then a vote of it arrives. */
static void vote_after_a_claim(void *context, struct sim *sim)
{
	struct cluster *cluster = sim->servers[1].node->cluster;
	const struct partition_map *map = gossip_map(cluster->gossip);
	const struct vote_packet votes = { .lives = membership_lives(cluster_members(cluster)) };

	(void)context;
	sim_run_for(sim, SECOND_US, NULL);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_EQUAL_FATAL(sim_node_sees(sim->servers[1].node, 0), MEMBER_DEAD);
	cluster_force_vacancy(cluster, 0);
	CU_ASSERT_EQUAL(cluster_vacancy(cluster, 0), CLUSTER_VACANCY_FORCED);
	cluster_hear_votes(cluster,
			   &(struct gossip_action){ .id = sim_node_id(0), .votes = &votes });
	CU_ASSERT_EQUAL(cluster_vacancy(cluster, 0), CLUSTER_NO_VACANCY);

	/* A ballot that was won meanwhile has deposed the owner all the same. */
	cluster_fill_vacancy(cluster, 0, partition_map_epoch(map, 0) + 1, CLUSTER_VACANCY_FORCED);
	CU_ASSERT_EQUAL(partition_map_owner(map, 0), sim_node_id(1));
}

static void a_claim_ends_when_the_owner_votes(void)
{
	run(vote_after_a_claim, 3);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_claim_ends_when_the_owner_votes),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("rare cases", tests);
}
