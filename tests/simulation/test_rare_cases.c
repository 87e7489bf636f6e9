/* SPDX-License-Identifier: BSD-3-Clause */
/* What random seeds meet too seldom to show a protection: each case is made by a script, or is a seed that has met it. */
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_state.h"
#include "tests/simulation/copy_failpoint.h"
#include "tests/simulation/scenes.h"
#include "tests/simulation/sim_balance.h"

static void play(void (*scene)(void *context, struct sim *sim))
{
	run(&(struct sim_options){
		.seed = 7, .node_count = 3, .script = &(struct sim_script){ .run = scene } });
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
	play(vote_after_a_claim);
}

/* The operator's claim accepts a loss, but ends without one because the owner votes. The owner is removed later. */
static void remove_after_a_claim_has_ended(void *context, struct sim *sim)
{
	struct sim_node *node = sim->servers[1].node;
	struct vote_packet votes = { 0 };
	struct partition_claims claims;
	struct partition_loss loss;

	(void)context;
	sim_crash_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_claim(node, sim->now_us, 0, &claims), 0);
	votes.lives = membership_lives(cluster_members(node->cluster));
	cluster_hear_votes(node->cluster,
			   &(struct gossip_action){ .id = sim_node_id(0), .votes = &votes });
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(node, sim->now_us, "node-0", true, claims.error), 0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	cluster_find_loss(node->cluster, &loss);
	CU_ASSERT(partition_set_has(&loss.partitions, 0));
}

static void a_claim_that_has_ended_hides_no_later_loss(void)
{
	play(remove_after_a_claim_has_ended);
}

/* Node 0 takes two partitions from a node that stood still, and the plan gives them back in turn. Each would keep the closed lane of the
 * other in use.
 */
static void partitions_do_not_return_over_a_closed_lane(void)
{
	run(&(struct sim_options){ .seed = 210081017,
				   .copies = SIM_COPIES_ANY,
				   .is_filling = true,
				   .faults = SIM_FAULT_ALL });
}

/* Node 1 takes the owner for dead, and saves its backups. Its file is then newer than the owner's, in the same epoch. */
static void an_owner_saves_for_a_leaving_backup_with_a_newer_file(void)
{
	run(&(struct sim_options){
		.seed = 241028249, .copies = 2, .node_count = 3, .faults = SIM_FAULT_ALL });
}

/* The source of a move crashes with the majority, while the target has all items and waits for its commit. */
static void an_heir_keeps_its_items_in_a_new_era(void)
{
	struct sim_options options = { .seed = 243019005,
				       .is_unequal = true,
				       .faults = SIM_FAULT_ALL };

	sim_balance_choose(&options);
	run(&options);
}

/* Only the two nodes that crash know the entry which names the third one as a backup. So its copy is not used, and every member reports the loss. */
static void a_backup_that_a_new_era_forgets_is_reported_as_lost(void)
{
	run(&(struct sim_options){
		.seed = 244032030, .copies = 2, .node_count = 3, .faults = SIM_FAULT_ALL });
}

/* The cache returns with other workers, and one of them has too few slabs for the sizes of its items. */
static void a_cache_starts_with_the_part_of_its_file_that_fits(void)
{
	struct sim_options options = {
		.seed = 244011004, .node_count = 3, .is_unequal = true, .faults = SIM_FAULT_ALL
	};

	sim_balance_choose(&options);
	run(&options);
}

/* One of two nodes restarts without a disk, and the other is told to leave before the first has its vote again. */
static void a_restarted_voter_gets_its_vote_while_the_other_leaves(void)
{
	run(&(struct sim_options){ .seed = 252071109,
				   .copies = SIM_COPIES_ANY,
				   .node_count = 3,
				   .is_sealing = true,
				   .faults = SIM_FAULT_ALL });
}

/* The heir is stopped before its claim is committed, and saves its copy. The owner crashes, and is back before the heir. */
static void an_owner_waits_for_the_file_of_a_stopped_heir(void)
{
	run(&(struct sim_options){ .seed = 252033145, .node_count = 3, .faults = SIM_FAULT_ALL });
}

/* One of three voters that are left gets a heartbeat of the leader after the proof of its end. */
static void a_late_heartbeat_does_not_delay_the_election(void)
{
	struct sim_options options = { .seed = 253050249, .node_count = 4 };

	copy_failpoint_choose(&options);
	run(&options);
}

/* Seeds seal only with --seal. These have one to three copies. */
static void sealed_nodes_keep_the_invariants(void)
{
	for (uint32_t seed = 1; seed <= 6; seed++)
		run(&(struct sim_options){ .seed = seed,
					   .copies = 1 + seed % 3,
					   .is_sealing = true,
					   .faults = SIM_FAULT_ALL });
}

/* ---- beside a member of release 0.2.0 ---- */

ALSO_BY_VOTES(a_claim_ends_when_the_owner_votes)

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_claim_ends_when_the_owner_votes_by_votes),
		UNIT_TEST(a_claim_that_has_ended_hides_no_later_loss),
		UNIT_TEST(partitions_do_not_return_over_a_closed_lane),
		UNIT_TEST(an_owner_saves_for_a_leaving_backup_with_a_newer_file),
		UNIT_TEST(an_heir_keeps_its_items_in_a_new_era),
		UNIT_TEST(a_backup_that_a_new_era_forgets_is_reported_as_lost),
		UNIT_TEST(a_cache_starts_with_the_part_of_its_file_that_fits),
		UNIT_TEST(a_restarted_voter_gets_its_vote_while_the_other_leaves),
		UNIT_TEST(an_owner_waits_for_the_file_of_a_stopped_heir),
		UNIT_TEST(a_late_heartbeat_does_not_delay_the_election),
		UNIT_TEST(sealed_nodes_keep_the_invariants),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("rare cases", tests);
}
