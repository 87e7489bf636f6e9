/* SPDX-License-Identifier: BSD-3-Clause */
/* Claims of partitions and removals of members, by a node that does not know all that has happened. */
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"
#include "tests/simulation/file_scenes.h"

static bool has_owner_handed_over(struct sim *sim)
{
	return manager_view(migrator_manager(sim->servers[0].node->migrator), 0).role ==
	       MANAGER_CLOSED;
}

/* The owner does not hear that its migration target has taken the partition, and claims it back
 * while it still has a lease.
 */
static void deafen_the_former_owner(void *context __rte_unused, struct sim *sim)
{
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim_order(sim, 1, 0));
	step_until(sim, has_owner_handed_over);
	sim->servers[0].defects = SIM_DEFECT_BUS_IN;
	sim_run_for(sim, 100 * MS, NULL);
	sim->servers[0].defects = SIM_DEFECT_BUS;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0));
	CU_ASSERT(sim_node_is_open(sim->servers[0].node));
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[0].node, 0));
	sim_repair(sim);
}

/* Whether the owner gets as far as its claim depends on the seed. */
static void a_former_owner_does_not_serve_beside_its_target(void)
{
	for (uint32_t seed = 1; seed <= 6; seed++)
		run(&(struct sim_options){
			.seed = seed,
			.node_count = 3,
			.script = &(struct sim_script){ .run = deafen_the_former_owner } });
}

static bool is_claimed_at_node_2(struct sim *sim)
{
	struct partition_claims claims;

	return sim_node_claim(sim->servers[2].node, sim->now_us, 0, &claims) == 0;
}

/* Node 1 gets the partition, and dies before it has saved it. */
SCENE(a_claim_finds_the_items_in_the_file_of_a_former_owner, WITH_DISKS, .node_count = 3)
{
	uint64_t version;

	prepare(sim);
	let_clients_rest(sim);
	save_at(sim, 0);
	version = served_version(sim);
	sim->servers[1].disk->file.is_off = true;
	CU_ASSERT(sim_order(sim, 1, 0));
	sim_run_for(sim, SECOND_US, NULL);
	sim_crash_node(sim, 1);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_claimed_at_node_2));
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(version != 0 && served_version(sim) == version);
}

/* The claim waits for the offer of node 3. Meanwhile one note of the owner gets through, which is too little for gossip to see it alive. */
SCENE(a_waiting_claim_ends_when_the_owner_is_heard, WITH_DISKS, .node_count = 5)
{
	const struct note_packet packet = { .note_count = 1,
					    .notes = { { .kind = COPY_NOTE_SEARCH, .copy = 1 } } };
	uint64_t version;

	prepare(sim);
	let_clients_rest(sim);
	version = served_version(sim);
	sim_cut_group_off(sim, 1u << 0);
	sim_cut(sim, 3, 2);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_claimed_at_node_2));
	sim_run_for(sim, SECOND_US, NULL);
	sim_link_of(sim, 0, 2)->is_cut = false;
	cluster_tell_notes(cluster_at(sim, 0), sim_node_id(2), &packet);
	sim_run_for(sim, 10 * MS, NULL);
	sim_cut(sim, 0, 2);
	sim_run_for(sim, RECOVERY_OFFERS_MS * MS, NULL);
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	CU_ASSERT(version != 0 && served_version(sim) == version);
}

static bool has_node_2_left(struct sim *sim)
{
	return !sim->servers[2].node || cluster_is_in(cluster_at(sim, 2), CLUSTER_LEFT);
}

/* Node 2 owns nothing yet when it is told to stop, because its claim waits for the offer of node 3. */
SCENE(a_leave_waits_for_a_recovery, WITH_DISKS, .node_count = 5)
{
	prepare(sim);
	sim_crash_node(sim, 0);
	sim_cut(sim, 3, 2);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_claimed_at_node_2));
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT(recovery_is_under_way(cluster_at(sim, 2)) && sim_tell_to_stop(sim, 2, 60000));
	CU_ASSERT_FALSE(sim_run_for(sim, RECOVERY_OFFERS_MS * MS - 2 * SECOND_US, has_node_2_left));
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_node_2_left));
	CU_ASSERT(cluster_table_owner(cluster_owners(cluster_at(sim, 1)), 0) != sim_node_id(0));
}

/* Node 3 counts as dead, and returns to the majority just when the leader is cut off. That leader answers a new node until it steps
 * down, but cannot get it a lease.
 */
SCENE(a_node_that_joins_a_cut_off_leader_removes_nobody, .node_count = 5,
      .layout = &(struct sim_layout){ .away = 1u << 4 })
{
	char error[CLUSTER_ERROR_SIZE];

	sim_set_pauses(sim, 100 * MS);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	sim_cut_group_off(sim, 1u << 3);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	sim_mend(sim);
	sim->first_seed = find_leader(sim);
	sim_cut_group_off(sim, 1u << sim->first_seed | 1u << 4);
	sim_restart_node(sim, 4);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[4].node, 3), MEMBER_DEAD);
	CU_ASSERT(sim_node_is_open(sim->servers[3].node));
	CU_ASSERT(sim_node_remove(sim->servers[4].node, sim->now_us, "node-3", false, error) != 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_former_owner_does_not_serve_beside_its_target),
		UNIT_TEST(a_claim_finds_the_items_in_the_file_of_a_former_owner),
		UNIT_TEST(a_waiting_claim_ends_when_the_owner_is_heard),
		UNIT_TEST(a_node_that_joins_a_cut_off_leader_removes_nobody),
		UNIT_TEST(a_leave_waits_for_a_recovery),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("claims", tests);
}
