/* SPDX-License-Identifier: BSD-3-Clause */
/* What a snapshot must have by the time of a crash, and which file counts afterwards. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"
#include "tests/simulation/file_scenes.h"

/* The node starts again with storage.snapshot_interval_ms: 0, so that no periodic save hides a missing one. */
static void end_periodic_saves(struct sim *sim, uint32_t index)
{
	sim->servers[index].disk->interval_ms = 0;
	sim_crash_node(sim, index);
	sim_restart_node(sim, index);
	sim_run_for(sim, 6 * SECOND_US, NULL);
}

SCENE(a_member_that_has_just_joined_is_missed_after_a_power_failure, WITH_DISKS, .node_count = 4,
      .layout = &(struct sim_layout){ .away = 1u << 3 })
{
	prepare(sim);
	let_clients_rest(sim);
	for (uint32_t i = 0; i < 3; i++)
		end_periodic_saves(sim, i);
	sim_restart_node(sim, 3);
	sim_run_for(sim, SECOND_US, NULL);
	crash_all(sim);
	for (uint32_t i = 0; i < 3; i++)
		sim_restart_node(sim, i);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(has_finding(cluster_at(sim, 0), "member_dead"));
}

/* Node 1 gets a partition each second, and then crashes. It must have saved the first one, with the writes that it took itself. */
SCENE(a_node_saves_while_partitions_keep_arriving, WITH_DISKS, .node_count = 3)
{
	uint64_t version;

	prepare(sim);
	end_periodic_saves(sim, 1);
	CU_ASSERT(sim_order(sim, 1, 0));
	sim_run_for(sim, SECOND_US, NULL);
	let_clients_rest(sim);
	version = served_version(sim);
	CU_ASSERT(version > sim_disk_read_row(sim->servers[0].disk, 0).version);
	for (uint32_t p = 1; p < 5; p++) {
		CU_ASSERT(sim_order(sim, 1, p));
		sim_run_for(sim, SECOND_US, NULL);
	}
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	CU_ASSERT_EQUAL(served_version(sim), version);
}

static bool is_file_in_place(struct sim *sim)
{
	return sim->servers[0].disk->file.next_fd < 0;
}

/* The node crashes before it can add a mark to the new file. */
SCENE(a_crash_right_after_a_save_reports_the_writes_behind_its_scan, WITH_DISKS, .node_count = 3)
{
	struct partition_loss loss;

	prepare(sim);
	sim->servers[0].disk->holds_scans = true;
	save_at(sim, 0);
	let_clients_rest(sim);
	CU_ASSERT_FALSE(is_file_in_place(sim));
	sim->servers[0].disk->holds_scans = false;
	step_until(sim, is_file_in_place);
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	recovery_find_loss(cluster_at(sim, 0), &loss);
	CU_ASSERT(loss.causes & LOSS_OLDER_FILE);
}

static bool has_move_target_bid(struct sim *sim)
{
	const struct replica_manager *move_target =
		migrator_manager(sim->servers[1].node->migrator);

	return move_target->replica &&
	       !replica_proposal_is(&move_target->replica[0], PROPOSAL_NONE);
}

static void restart_owner_elsewhere(struct sim *sim, struct sim_disk *disk)
{
	sim_crash_node(sim, 0);
	sim_mend(sim);
	sim->servers[0].disk = disk;
	sim->homes[0]++;
	sim_restart_node(sim, 0);
}

/* The migration target has a complete copy when its owner is cut off. The owner saves further
 * writes. It is started on a host that lacks its disk, and then with the disk, all before its first
 * process has expired. A claim that the migration target had sent in between would be committed
 * then.
 */
SCENE(an_owner_that_first_starts_without_its_disk_keeps_its_saved_items, WITH_DISKS,
      .node_count = 5)
{
	struct sim_disk *own = sim->servers[0].disk, *empty = sim_disk_create(1, 0, 0);
	uint64_t version;

	prepare(sim);
	CU_ASSERT(sim_order(sim, 1, 0));
	step_until(sim, has_move_target_bid);
	sim_cut(sim, 1, 0);
	sim_run_for(sim, 10 * MS, NULL);
	sim_cut_group_off(sim, 1u << 0);
	sim_run_for(sim, SECOND_US / 2, NULL);
	let_clients_rest(sim);
	save_at(sim, 0);
	version = served_version(sim);
	restart_owner_elsewhere(sim, empty);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	restart_owner_elsewhere(sim, own);
	sim_disk_destroy(empty);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(version != 0 && served_version(sim) == version);
}

/* Partition 0 goes to node 1 and back, and only node 1 saves it meanwhile. */
SCENE(a_store_restores_the_newest_file, WITH_DISKS, .node_count = 3, .copies = 2)
{
	prepare(sim);
	for (uint32_t i = 0; i < 2; i++) {
		save_at(sim, i);
		sim->servers[i].node->snapshots->tick_us = UINT64_MAX;
		CU_ASSERT(sim_order(sim, 1 - i, 0));
		sim_run_for(sim, SECOND_US, NULL);
	}
	crash_all(sim);
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	CU_ASSERT_EQUAL(sim->result->counts.restored, sim->partition_count);
}

/* Node 0 crashes with the only file of partition 0. */
static void crash_after_a_save(struct sim *sim)
{
	prepare(sim);
	let_clients_rest(sim);
	save_at(sim, 0);
	sim_crash_node(sim, 0);
}

static bool has_judged_its_file(struct sim *sim)
{
	return snapshot_restore_is_done(sim->servers[0].node->snapshots->restore);
}

static bool returns_and_keeps_its_file(struct sim *sim)
{
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_judged_its_file));
	return snapshot_restore_orphans(sim->servers[0].node->snapshots->restore) > 0;
}

static void fail_over_and_move(struct sim *sim)
{
	crash_after_a_save(sim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_order(sim, sim_node_serves(sim->servers[1].node, 0) ? 2 : 1, 0));
	sim_run_for(sim, 2 * SECOND_US, NULL);
}

SCENE(a_crash_without_a_loss_sets_no_file_aside, WITH_DISKS, .node_count = 3, .copies = 2)
{
	fail_over_and_move(sim);
	CU_ASSERT_FALSE(returns_and_keeps_its_file(sim));
}

static bool is_claimed(struct sim *sim)
{
	struct partition_claims claims;

	return sim_node_claim(sim->servers[1].node ?: sim->servers[2].node, sim->now_us, 0,
			      &claims) == 0;
}

static void give_the_partition_up(struct sim *sim)
{
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_claimed));
	sim->is_given_up[0] = sim->is_loss_accepted[0] = true;
	sim_run_for(sim, 10 * SECOND_US, NULL);
}

/* With one copy, the claim takes the very next epoch. */
SCENE(a_file_is_set_aside_after_a_claim_of_the_only_copy, WITH_DISKS, .node_count = 3)
{
	uint32_t epoch;

	crash_after_a_save(sim);
	epoch = sim->epochs[0];
	give_the_partition_up(sim);
	CU_ASSERT_EQUAL(sim->epochs[0], epoch + 1);
	CU_ASSERT(returns_and_keeps_its_file(sim));
}

SCENE(a_file_is_set_aside_after_a_claim_with_replicas, WITH_DISKS, .node_count = 5, .copies = 2)
{
	uint64_t replica;

	crash_after_a_save(sim);
	replica = partition_entry_instance(cluster_entry(cluster_at(sim, 1), 0), 1)->id;
	for (uint32_t i = 1; i < sim->node_count; i++) {
		if (cluster_self_id(cluster_at(sim, i)) == replica)
			sim_crash_node(sim, i);
	}
	give_the_partition_up(sim);
	CU_ASSERT(returns_and_keeps_its_file(sim));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_member_that_has_just_joined_is_missed_after_a_power_failure),
		UNIT_TEST(a_node_saves_while_partitions_keep_arriving),
		UNIT_TEST(a_crash_right_after_a_save_reports_the_writes_behind_its_scan),
		UNIT_TEST(an_owner_that_first_starts_without_its_disk_keeps_its_saved_items),
		UNIT_TEST(a_store_restores_the_newest_file),
		UNIT_TEST(a_crash_without_a_loss_sets_no_file_aside),
		UNIT_TEST(a_file_is_set_aside_after_a_claim_of_the_only_copy),
		UNIT_TEST(a_file_is_set_aside_after_a_claim_with_replicas),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("files", tests);
}
