/* SPDX-License-Identifier: BSD-3-Clause */
/* A stop is never worse than a crash, and old state never wins over newer state. `simulate --procedures` tries further moments. */
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/old_state.h"
#include "tests/simulation/cluster_scenes.h"
#include "tests/simulation/disk_scenes.h"
#include "tests/simulation/procedures.h"
#include "tests/simulation/sim_clones.h"

#define WITH_DISKS .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true
#define STORE_OF(count) .node_count = (count), .copies = 2, .is_auto = true, .partition_count = 16
#define HANDOVER_MS 60000u

static void begin(struct sim *sim)
{
	sim_set_pauses(sim, 100 * MS);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
}

/* The node stays down afterwards. */
static void stop(struct sim *sim, uint32_t index, uint32_t within_ms)
{
	CU_ASSERT(sim_tell_to_stop(sim, index, within_ms));
	sim->servers[index].is_away = true;
}

static bool does_node_0_serve_all(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_node_serves(sim->servers[0].node, p))
			return false;
	}
	return true;
}

static uint32_t count_voters(const struct sim *sim)
{
	return cluster_raft(cluster_at(sim, 0))->saved.base.voters.count;
}

/* A procedure with clones has met its situation if one of them has called a member. Some rounds cut
 * the clones off, so further rounds run until then.
 */
static void try_rounds(enum procedure procedure, enum procedure_fault fault, uint64_t rounds)
{
	bool is_met = procedure < PROCEDURE_CLONE_SNAPSHOTS;

	for (uint64_t round = 1; round <= (is_met ? rounds : rounds + 5); round++) {
		struct sim_options options = { .seed = procedures_seed(procedure, fault, round) };

		procedures_choose(&options);
		is_met |= run(&options).clone_calls > 0;
	}
	CU_ASSERT(is_met);
}

/* ---- stops ---- */

/* Two of five voters stop, and a third one crashes. test_voter_choice.c has the exact moment of the decision. */
SCENE(the_leader_does_not_rely_on_stopping_voters, STORE_OF(5), WITH_DISKS)
{
	begin(sim);
	sim->forgives_nothing = true;
	CU_ASSERT_EQUAL(count_voters(sim), 5);
	stop(sim, 3, HANDOVER_MS);
	stop(sim, 4, HANDOVER_MS);
	sim_run_for(sim, 30 * MS, NULL);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	for (uint32_t i = 0; i < 5; i++)
		CU_ASSERT(i < 3 ? cluster_has_lease(cluster_at(sim, i)) : !sim->servers[i].node);
	start_all(sim);
}

SCENE(a_crash_during_a_hand_over_stops_nothing, STORE_OF(3))
{
	begin(sim);
	sim->forgives_nothing = true;
	stop(sim, 2, HANDOVER_MS);
	RUN_UNTIL(sim, 200,
		  !partition_set_is_empty(&cluster_self(cluster_at(sim, 2))->migrating_partitions));
	sim_crash_node(sim, 1);
	CU_ASSERT(sim_run_for(sim, 20 * SECOND_US, does_node_0_serve_all));
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_PTR_NULL(sim->servers[2].node);
	CU_ASSERT(does_node_0_serve_all(sim));
}

SCENE(stopping_nodes_wait_for_a_majority_that_stands_still, STORE_OF(5))
{
	begin(sim);
	sim->forgives_nothing = true;
	for (uint32_t i = 0; i < 3; i++)
		sim->servers[i].paused_us = sim->now_us + 30 * SECOND_US;
	stop(sim, 3, HANDOVER_MS);
	stop(sim, 4, HANDOVER_MS);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[3].node && sim->servers[4].node);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(!sim->servers[3].node && !sim->servers[4].node);
}

SCENE(the_last_node_waits_for_one_that_restarts_slowly, STORE_OF(2))
{
	begin(sim);
	sim->forgives_nothing = true;
	stop(sim, 0, HANDOVER_MS);
	sim_run_for(sim, 70 * SECOND_US, NULL);
	stop(sim, 1, HANDOVER_MS);
	sim_run_for(sim, 40 * SECOND_US, NULL);
	sim_restart_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, 15 * SECOND_US, does_node_0_serve_all));
}

SCENE(a_node_saves_before_it_waits, STORE_OF(3), WITH_DISKS)
{
	struct snapshot_status before, after;

	sim->servers[0].disk->interval_ms = 0;
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	begin(sim);
	sim_crash_node(sim, 1);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 40 * SECOND_US, NULL);
	snapshot_scheduler_status(sim->servers[0].node->snapshots->scheduler, &before);
	CU_ASSERT(sim_tell_to_stop(sim, 0, HANDOVER_MS));
	sim_run_for(sim, 5 * SECOND_US, NULL);
	snapshot_scheduler_status(sim->servers[0].node->snapshots->scheduler, &after);
	CU_ASSERT_EQUAL(after.saves, before.saves + 1);
}

SCENE(a_whole_cluster_stops_at_once_and_keeps_its_voters, STORE_OF(3), WITH_DISKS)
{
	begin(sim);
	for (uint32_t i = 0; i < 3; i++)
		stop(sim, i, HANDOVER_MS);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(!sim->servers[0].node && !sim->servers[1].node && !sim->servers[2].node);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_voters(sim), 3);
	start_all(sim);
}

/* The others end without a good-bye of node 2, which a real node says only after its save. */
SCENE(the_last_node_of_a_whole_stop_tells_the_others_before_it_ends, STORE_OF(3), WITH_DISKS)
{
	begin(sim);
	stop(sim, 0, HANDOVER_MS);
	stop(sim, 1, HANDOVER_MS);
	sim_run_for(sim, SECOND_US / 20, NULL);
	stop(sim, 2, HANDOVER_MS);
	/* Node 2 may end as soon as the others have, which is 150 ms from now at the earliest. */
	sim_run_for(sim, SECOND_US * 14 / 100, NULL);
	CU_ASSERT(sim->servers[2].node && !cluster_at(sim, 2)->is_ended);
	for (uint32_t i = 0; i < 2; i++)
		CU_ASSERT(!sim->servers[i].node || cluster_stop_obstacle(cluster_at(sim, i)));
	sim_run_for(sim, 3 * SECOND_US, NULL);
	start_all(sim);
}

SCENE(two_nodes_with_disks_stop_together_and_the_third_serves, STORE_OF(3), WITH_DISKS)
{
	begin(sim);
	stop(sim, 1, 0);
	stop(sim, 2, 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(sim_node_is_open(sim->servers[0].node));
	start_all(sim);
}

/* Node 2 has no partitions, so it resigns before node 1 has noticed that its disk hangs. */
SCENE(no_election_depends_on_a_hanging_disk, .node_count = 3, WITH_DISKS)
{
	char error[CLUSTER_ERROR_SIZE];

	begin(sim);
	sim->servers[1].disk->is_hanging = true;
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[2].node, sim->now_us, true, error), 0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(does_node_0_serve_all(sim));
	CU_ASSERT_EQUAL(sim->result->counts.departures, 1);
	sim->servers[1].disk->is_hanging = false;
}

SCENE(a_leader_that_keeps_its_vote_is_replaced_at_once, STORE_OF(3), WITH_DISKS)
{
	uint32_t leader;

	begin(sim);
	leader = find_leader(sim);
	stop(sim, leader, 0);
	sim_run_for(sim, 300 * MS, NULL);
	CU_ASSERT_PTR_NULL(sim->servers[leader].node);
	CU_ASSERT(find_leader(sim) < sim->node_count);
	start_all(sim);
}

static void a_stopped_node_returns_as_a_voter(void)
{
	try_rounds(PROCEDURE_REBOOT, PROCEDURE_CRASH, 2);
}

/* ---- old state ---- */

SCENE(a_snapshot_begins_no_era_before_its_members_are_heard_or_removed, STORE_OF(3), WITH_DISKS)
{
	char error[CLUSTER_ERROR_SIZE], names[CLUSTER_VOTERS_TEXT_SIZE];

	begin(sim);
	for (uint32_t i = 3; i-- > 0;) {
		stop(sim, i, HANDOVER_MS);
		sim_run_for(sim, 10 * SECOND_US, NULL);
	}
	sim->servers[0].disk->votes.cluster_id = 0;
	sim_restart_node(sim, 0);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_is_open(sim->servers[0].node));
	CU_ASSERT_EQUAL(cluster_name_absent_voters(cluster_at(sim, 0), names), 1);
	CU_ASSERT_STRING_EQUAL(names, "node-2");
	CU_ASSERT_EQUAL(sim_node_remove(sim->servers[0].node, sim->now_us, "node-2", true, error),
			0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_node_is_open(sim->servers[0].node));
}

/* The two members that do not vote are the only ones with a table afterwards, and the silent one may have the later. */
SCENE(empty_voters_begin_no_era_before_the_other_members_are_heard, STORE_OF(7))
{
	char names[CLUSTER_VOTERS_TEXT_SIZE];
	uint32_t silent = 0, voter = 0;

	begin(sim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (raft_is_voter(cluster_raft(cluster_at(sim, i))))
			sim_crash_node(sim, voter = i);
		else
			silent = i;
	}
	sim->servers[silent].paused_us = sim->now_us + 40 * SECOND_US;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!sim->servers[i].node)
			sim_restart_node(sim, i);
	}
	sim_run_for(sim, 35 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_is_open(sim->servers[voter].node));
	CU_ASSERT_EQUAL(cluster_name_absent_voters(cluster_at(sim, voter), names), 1);
	CU_ASSERT_STRING_EQUAL(names, cluster_self(cluster_at(sim, silent))->name);
	sim_run_for(sim, 25 * SECOND_US, NULL);
	CU_ASSERT(sim_node_is_open(sim->servers[voter].node));
}

static void an_old_snapshot_overrules_nobody(void)
{
	try_rounds(PROCEDURE_RESTORE_SNAPSHOT, PROCEDURE_NO_FAULT, 1);
}

static void an_old_image_gives_way_to_its_cluster(void)
{
	try_rounds(PROCEDURE_RESTORE_IMAGE, PROCEDURE_NO_FAULT, 2);
}

static void clones_displace_no_member(void)
{
	try_rounds(PROCEDURE_CLONE_SNAPSHOTS, PROCEDURE_NO_FAULT, 1);
	try_rounds(PROCEDURE_CLONE_IMAGES, PROCEDURE_NO_FAULT, 2);
}

static void members_that_have_stood_still_admit_no_clone(void)
{
	try_rounds(PROCEDURE_CLONE_IMAGES, PROCEDURE_PAUSE_OF_ALL, 4);
}

static const struct member *node_2_at_node_0(const struct sim *sim)
{
	return membership_find(cluster_members(cluster_at(sim, 0)), sim_node_id(2));
}

static void run_with_clones(struct sim *sim, uint64_t duration_us)
{
	const uint64_t end_us = sim->now_us + duration_us;

	while (sim->now_us < end_us && sim->history.violation.invariant == 0) {
		sim_clones_run(sim);
		sim_run_for(sim, 1, NULL);
	}
}

/* Node 2 is replaced by its clone while it is cut off. Then a clone of node 0 asks it to be admitted. */
SCENE(a_replaced_member_ends_before_it_admits_clones, STORE_OF(3), WITH_DISKS)
{
	const struct node_address elsewhere = node_address_ipv4(0x0a00c801, 7800);
	struct node_instance caller = { .id = sim_node_id(0) };
	struct sim_disk *copy = sim_disk_create(1, 0, 0);

	begin(sim);
	sim_disk_copy(copy, sim->servers[2].disk, true);
	sim_cut_group_off(sim, 1u << 2);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	sim_clones_start(sim, &sim->servers[2].node->options, copy, true);
	run_with_clones(sim, 10 * SECOND_US);
	CU_ASSERT(node_2_at_node_0(sim)->node.generation >
		  cluster_self(cluster_at(sim, 2))->generation);
	sim_mend(sim);
	caller.generation = cluster_self(cluster_at(sim, 0))->generation + 1;
	CU_ASSERT(old_state_is_namesake(cluster_at(sim, 2), caller, &elsewhere));
	run_with_clones(sim, 300 * MS);
	CU_ASSERT_PTR_NULL(sim->servers[2].node);
	sim_clones_end();
	sim_disk_destroy(copy);
}

static bool is_node_2_suspected(struct sim *sim)
{
	return member_state(node_2_at_node_0(sim)) == MEMBER_SUSPECT;
}

/* Such a node may be the clone of a dead member, which the clones of the living ones call. */
SCENE(a_node_without_a_lease_guards_the_name_of_a_suspect, STORE_OF(3))
{
	const struct node_address elsewhere = node_address_ipv4(0x0a00c803, 7800);
	struct cluster *cluster = sim->servers[0].node->cluster;
	struct node_instance clone = { .id = sim_node_id(2) };

	begin(sim);
	sim->servers[2].paused_us = sim->now_us + 2 * SECOND_US;
	CU_ASSERT(sim_run_for(sim, 2 * SECOND_US, is_node_2_suspected));
	clone.generation = node_2_at_node_0(sim)->node.generation + 1;
	cluster->lease.was_held = false;
	CU_ASSERT(old_state_is_namesake(cluster, clone, &elsewhere));
	cluster->lease.was_held = true;
}

static void every_procedure_survives_every_fault(void)
{
	for (uint32_t i = 0; i < PROCEDURE_COUNT * PROCEDURE_FAULT_COUNT; i++)
		try_rounds(i % PROCEDURE_COUNT, i / PROCEDURE_COUNT, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_crash_during_a_hand_over_stops_nothing),
		UNIT_TEST(stopping_nodes_wait_for_a_majority_that_stands_still),
		UNIT_TEST(the_last_node_waits_for_one_that_restarts_slowly),
		UNIT_TEST(a_node_saves_before_it_waits),
		UNIT_TEST(a_whole_cluster_stops_at_once_and_keeps_its_voters),
		UNIT_TEST(the_last_node_of_a_whole_stop_tells_the_others_before_it_ends),
		UNIT_TEST(two_nodes_with_disks_stop_together_and_the_third_serves),
		UNIT_TEST(no_election_depends_on_a_hanging_disk),
		UNIT_TEST(a_leader_that_keeps_its_vote_is_replaced_at_once),
		UNIT_TEST(a_stopped_node_returns_as_a_voter),
		UNIT_TEST(a_snapshot_begins_no_era_before_its_members_are_heard_or_removed),
		UNIT_TEST(empty_voters_begin_no_era_before_the_other_members_are_heard),
		UNIT_TEST(an_old_snapshot_overrules_nobody),
		UNIT_TEST(an_old_image_gives_way_to_its_cluster),
		UNIT_TEST(the_leader_does_not_rely_on_stopping_voters),
		UNIT_TEST(clones_displace_no_member),
		UNIT_TEST(members_that_have_stood_still_admit_no_clone),
		UNIT_TEST(a_replaced_member_ends_before_it_admits_clones),
		UNIT_TEST(a_node_without_a_lease_guards_the_name_of_a_suspect),
		UNIT_TEST(every_procedure_survives_every_fault),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("procedures", tests);
}
