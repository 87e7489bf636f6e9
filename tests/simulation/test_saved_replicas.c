/* SPDX-License-Identifier: BSD-3-Clause */
/* A store saves its replicas, so saved items outlive the loss of any one disk (invariant 31). */
#include "controlplane/recovery/contract.h"
#include "tests/simulation/quiet_scenes.h"

#define THREE_WITH_REPLICAS WITH_DISKS, .copies = 2, .node_count = 3, .is_auto = true
#define LOST 2u

struct versions {
	uint64_t of[PARTITIONS];
};

static struct versions find_served_versions(const struct sim *sim)
{
	struct versions versions = { 0 };

	for (uint32_t i = 0; i < sim->node_count; i++) {
		for (uint32_t p = 0; node_at(sim, i) && p < PARTITIONS; p++) {
			if (serves(sim, i, p))
				versions.of[p] = partition_version(
					unit_dataplane_partition(&node_at(sim, i)->dataplane, p));
		}
	}
	return versions;
}

/* Clients write until the shares are even. Then they rest, and no node saves by a schedule. */
static struct versions write_and_rest(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].disk->interval_ms = 0;
	prepare(sim);
	crash_all(sim);
	start_all(sim);
	run_ms(sim, 20000);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	sim_accept_losses(sim, 0);
	run_ms(sim, 5000);
	let_clients_rest(sim);
	return find_served_versions(sim);
}

static void save_all(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		save_at(sim, i);
}

static void expect_versions(struct sim *sim, const struct versions *saved)
{
	struct versions served;

	run_ms(sim, 40000);
	served = find_served_versions(sim);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT(saved->of[p] != 0 && served.of[p] >= saved->of[p]);
}

static void expect_no_dated_file(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT_EQUAL(snapshot_restore_orphans(node_at(sim, i)->snapshots->restore), 0);
}

SCENE(saved_items_outlive_a_power_cut_and_a_lost_disk, THREE_WITH_REPLICAS)
{
	const struct versions saved = write_and_rest(sim);

	save_all(sim);
	crash_all(sim);
	sim_wipe(sim, LOST);
	start_all(sim);
	expect_versions(sim, &saved);
	expect_no_dated_file(sim);
}

SCENE(saved_items_outlive_a_host_that_stays_off, THREE_WITH_REPLICAS)
{
	const struct versions saved = write_and_rest(sim);
	const struct node lost = *record_at(sim, LOST);
	char error[CLUSTER_ERROR_SIZE];

	save_all(sim);
	crash_all(sim);
	sim_wipe(sim, LOST);
	sim_restart_node(sim, 0);
	sim_restart_node(sim, 1);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(sim_node_remove(node_at(sim, 0), sim->now_us, lost.name, true, error), 0);
	expect_versions(sim, &saved);
}

/* No save has the last writes before the nodes are told to stop. */
SCENE(a_stop_of_all_nodes_leaves_each_write_on_two_disks, THREE_WITH_REPLICAS)
{
	const struct versions written = write_and_rest(sim);

	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(sim_tell_to_stop(sim, i, 60000));
	RUN_UNTIL(sim, 10000, !node_at(sim, 0) && !node_at(sim, 1) && !node_at(sim, 2));
	sim_wipe(sim, LOST);
	start_all(sim);
	expect_versions(sim, &written);
}

/* Only node 0 has saved the last writes, so the others pass their partitions to it. */
SCENE(a_newer_replica_wins_and_leaves_no_dated_file, THREE_WITH_REPLICAS)
{
	const struct versions written = write_and_rest(sim);
	struct partition_set held = { { 0 } };
	struct versions served;

	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if (sim_is_backup(node_at(sim, 0), p))
			partition_set_add(&held, p);
	}
	save_at(sim, 0);
	crash_all(sim);
	start_all(sim);
	/* Each of the others looks at its partitions again only after node 0 has reported the loss. */
	for (uint32_t ms = 0; ms < 20000; ms++) {
		for (uint32_t i = 1; i < sim->node_count; i++) {
			for (uint32_t p = 0; p < PARTITIONS; p++) {
				if (recovery_stage(cluster_at(sim, i), p) == RECOVERY_PASSING)
					node_at(sim, i)->snapshots->tick_us =
						sim->now_us + SECOND_US;
			}
		}
		run_ms(sim, 1);
	}
	served = find_served_versions(sim);
	CU_ASSERT_FALSE(partition_set_is_empty(&held));
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT(!partition_set_has(&held, p) || served.of[p] >= written.of[p]);
	expect_no_dated_file(sim);
}

/* Node 0 owns everything, and node 2 joins with a disk that finishes no save. */
SCENE(the_check_waits_until_a_new_replica_is_saved, WITH_DISKS, .copies = 3, .node_count = 3,
      .layout = &(struct sim_layout){ .away = 1u << 2 })
{
	prepare(sim);
	sim->servers[2].disk->holds_scans = true;
	sim_restart_node(sim, 2);
	run_ms(sim, 15000);
	CU_ASSERT(sim_is_backup(node_at(sim, 2), 0) && serves_nothing(sim, 2));
	CU_ASSERT(has_finding(cluster_at(sim, 0), "unsaved"));
	sim->servers[2].disk->holds_scans = false;
	RUN_UNTIL(sim, 10000, !has_finding(cluster_at(sim, 0), "unsaved"));
	CU_ASSERT(sim_disk_read_row(sim->servers[2].disk, 0).epoch != 0);
}

static uint32_t count_files_with(const struct sim *sim, uint32_t partition, uint64_t version)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += sim_disk_read_row(sim->servers[i].disk, partition).version >= version;
	return count;
}

/* Node 0 owns everything, and node 1 has the replicas. The next one cannot save them for a while, so
 * node 1 must stay, and keep them in its file.
 */
SCENE(a_node_leaves_only_when_the_new_replicas_are_saved, WITH_DISKS, .copies = 2, .node_count = 3,
      .layout = &(struct sim_layout){ .away = 1u << 2 })
{
	char error[CLUSTER_ERROR_SIZE];
	struct versions saved;

	prepare(sim);
	let_clients_rest(sim);
	saved = find_served_versions(sim);
	save_at(sim, 1);
	save_at(sim, 0);
	sim_restart_node(sim, 2);
	run_ms(sim, 3000);
	sim->servers[2].disk->holds_scans = true;
	CU_ASSERT_EQUAL(sim_node_leave(node_at(sim, 1), sim->now_us, true, error), 0);
	run_ms(sim, 15000);
	CU_ASSERT_FATAL(node_at(sim, 1) && sim_is_backup(node_at(sim, 2), 0));
	save_at(sim, 1);
	CU_ASSERT_EQUAL(count_files_with(sim, 0, saved.of[0]), 2);
	sim->servers[2].disk->holds_scans = false;
	RUN_UNTIL(sim, 10000, !node_at(sim, 1));
	CU_ASSERT_EQUAL(count_files_with(sim, 0, saved.of[0]), 2);
}

/* Node 1 has no successor, so it still has its old copies when it ends. */
SCENE(a_node_that_has_left_saves_no_copy, WITH_DISKS, .copies = 2, .node_count = 2)
{
	char error[CLUSTER_ERROR_SIZE];

	prepare(sim);
	CU_ASSERT(sim_is_backup(node_at(sim, 1), 0));
	CU_ASSERT_EQUAL(sim_node_leave(node_at(sim, 1), sim->now_us, true, error), 0);
	RUN_UNTIL(sim, 20000, !node_at(sim, 1));
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_EQUAL(sim_disk_read_row(sim->servers[1].disk, p).epoch, 0);
}

/* Node 1 returns without its data network, so node 0 has no replica. Only node 1 has a second file. */
SCENE(a_file_keeps_a_partition_that_lacks_a_replica, WITH_DISKS, .copies = 2, .node_count = 3,
      .layout = &(struct sim_layout){ .witnesses = 1u << 2 })
{
	struct versions saved;

	prepare(sim);
	let_clients_rest(sim);
	saved = find_served_versions(sim);
	save_at(sim, 1);
	sim_crash_node(sim, 1);
	sim->servers[1].defects = SIM_DEFECT_DATA | SIM_DEFECT_LINK;
	run_ms(sim, 10000);
	save_at(sim, 0);
	sim_restart_node(sim, 1);
	run_ms(sim, 10000);
	CU_ASSERT_FALSE(sim_is_backup(node_at(sim, 1), 0));
	save_at(sim, 1);
	CU_ASSERT_EQUAL(count_files_with(sim, 0, saved.of[0]), 2);
	sim_repair(sim);
}

/* Node 0 saves while the table still names its last process, because it waits for node 1. */
SCENE(a_partition_that_waits_for_its_recovery_is_no_replica, WITH_DISKS, .copies = 2,
      .node_count = 3, .layout = &(struct sim_layout){ .witnesses = 1u << 2 })
{
	prepare(sim);
	let_clients_rest(sim);
	save_at(sim, 0);
	crash_all(sim);
	sim_restart_node(sim, 0);
	sim_restart_node(sim, 2);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(
		sim_node_claim(node_at(sim, 0), sim->now_us, 1, &(struct partition_claims){}), 0);
	sim->is_given_up[1] = sim->is_loss_accepted[1] = true;
	RUN_UNTIL(sim, 30000, serves(sim, 0, 1));
	save_at(sim, 0);
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	CU_ASSERT_PTR_NOT_NULL(snapshot_restore_row(node_at(sim, 0)->snapshots->restore, 0));
	start_all(sim);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(saved_items_outlive_a_power_cut_and_a_lost_disk),
		UNIT_TEST(saved_items_outlive_a_host_that_stays_off),
		UNIT_TEST(a_stop_of_all_nodes_leaves_each_write_on_two_disks),
		UNIT_TEST(a_newer_replica_wins_and_leaves_no_dated_file),
		UNIT_TEST(the_check_waits_until_a_new_replica_is_saved),
		UNIT_TEST(a_node_leaves_only_when_the_new_replicas_are_saved),
		UNIT_TEST(a_node_that_has_left_saves_no_copy),
		UNIT_TEST(a_file_keeps_a_partition_that_lacks_a_replica),
		UNIT_TEST(a_partition_that_waits_for_its_recovery_is_no_replica),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("saved_replicas", tests);
}
