/* SPDX-License-Identifier: BSD-3-Clause */
/* Invariant 21 in scripts: all items are saved, partitions change their owners, and nodes crash. Node 0 owns all partitions at first. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/recovery/recovery_state.h"
#include "tests/simulation/disk_scenes.h"
#include "controlplane/migration/copies/manager_state.h"

#define NODE_COUNT 5u
#define JOINER 4u

/* Ticks for which a stuck disk works on one step of a save. No script lasts so long. */
#define STUCK_TICKS (1u << 30)

struct scene {
	void (*change)(struct sim *sim);
	void (*crash)(struct sim *sim);
	uint64_t pause_us; /* between the two */
	bool is_auto;      /* a node that joins gets its share */
};

static struct snapshot_status status_of(const struct sim *sim, uint32_t index)
{
	struct snapshot_status status;

	snapshot_scheduler_status(sim->servers[index].node->snapshots->scheduler, &status);
	return status;
}

static void order_save(struct sim *sim, uint32_t index)
{
	snapshot_scheduler_order(sim->servers[index].node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US / 4, NULL);
}

/* Clients write for a while. Then they rest, and all nodes save. */
static void save_all(struct sim *sim)
{
	uint32_t saved = 0;

	prepare(sim);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			order_save(sim, i);
		for (uint32_t key = 0; key < sim->history.key_count; key++)
			saved += sim->servers[i].disk->saved[key].version != 0 &&
				 sim->history.keys[key].partition == 0;
	}
	CU_ASSERT(saved > 0);
}

static void run_scene(void *context, struct sim *sim)
{
	const struct scene *scene = context;

	save_all(sim);
	scene->change(sim);
	sim_run_for(sim, scene->pause_us, NULL);
	scene->crash(sim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim->servers[i].disk->ticks_max = sim->servers[i].disk->ticks_left = 0;
		sim->servers[i].disk->file.is_off = sim->servers[i].disk->holds_scans = false;
	}
}

static struct sim_counts play(struct scene scene, uint32_t copies)
{
	const struct sim_script script = { .run = run_scene, .context = &scene };

	return run(&(struct sim_options){
		.seed = 7,
		.copies = copies,
		.node_count = NODE_COUNT,
		.partition_count = 8,
		.faults = SIM_FAULT_SNAPSHOT,
		.is_every_fault = true,
		.is_auto = scene.is_auto,
		.script = &script,
		.layout = &(struct sim_layout){ .away = scene.is_auto ? 1u << JOINER : 0 } });
}

static void play_with_all_copies(struct scene scene)
{
	for (uint32_t copies = 1; copies <= 3; copies++)
		play(scene, copies);
}

/* ---- changes ---- */

static void move_to(struct sim *sim, uint32_t index)
{
	CU_ASSERT(sim_order(sim, index, 0));
	for (uint32_t i = 0; i < 500 && !sim_node_serves(sim->servers[index].node, 0); i++)
		sim_run_for(sim, SECOND_US / 100, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[index].node, 0));
	sim_run_for(sim, SECOND_US / 10, NULL);
}

static void move(struct sim *sim)
{
	move_to(sim, 1);
}

/* The source saves twice while the target cannot save. */
static void move_and_save(struct sim *sim)
{
	uint64_t saves;

	sim->servers[1].disk->ticks_max = STUCK_TICKS;
	move_to(sim, 1);
	saves = status_of(sim, 0).saves;
	order_save(sim, 0);
	order_save(sim, 0);
	CU_ASSERT(status_of(sim, 0).saves >= saves + 2);
	CU_ASSERT(sim_disk_read_row(sim->servers[1].disk, 0).epoch <
		  cluster_entry(sim->servers[1].node->cluster, 0)->epoch);
}

static void move_twice(struct sim *sim)
{
	sim->servers[2].disk->ticks_max = STUCK_TICKS;
	move_and_save(sim);
	move_to(sim, 2);
	order_save(sim, 0);
}

/* Node 0 begins a save and reads its items. The scan does not end until its disk's 'holds_scans' is cleared. */
static void begin_long_scan(struct sim *sim)
{
	struct sim_disk *disk = sim->servers[0].disk;

	snapshot_scheduler_order(sim->servers[0].node->snapshots->scheduler);
	disk->holds_scans = true;
	sim_run_for(sim, SECOND_US / 4, NULL);
	CU_ASSERT(disk->file.next_fd >= 0);
}

static void move_during_a_save(struct sim *sim)
{
	sim->servers[1].disk->ticks_max = STUCK_TICKS;
	begin_long_scan(sim);
	move_to(sim, 1);
	sim->servers[0].disk->holds_scans = false;
}

static void join(struct sim *sim)
{
	sim_restart_node(sim, JOINER);
}

static void leave(struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[0].node, sim->now_us, true, error), 0);
}

static void stop(struct sim *sim)
{
	CU_ASSERT(sim_tell_to_stop(sim, 0, 30000));
}

/* The backups take over and cannot save. The former owner returns, and saves. */
static void fail_over(struct sim *sim)
{
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].disk->ticks_max = STUCK_TICKS;
	sim_prove_death(sim, 0);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	order_save(sim, 0);
}

/* ---- crashes ---- */

static void crash_joiner(struct sim *sim)
{
	sim_crash_node(sim, JOINER);
}

static void crash_target(struct sim *sim)
{
	sim_crash_node(sim, 1);
}

/* The target has a majority without the source, and must wait for it all the same. */
static void crash_both_and_start_target(struct sim *sim)
{
	sim_crash_node(sim, 0);
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(sim_node_is_open(sim->servers[1].node));
}

/* Whether clients know of a write that no file has. */
static bool has_unsaved_write(const struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint64_t saved = 0;

		for (uint32_t i = 0; i < sim->node_count; i++)
			saved = RTE_MAX(saved, sim_disk_read_row(sim->servers[i].disk, p).version);
		if (saved < sim->history.fates[p].version)
			return true;
	}
	return false;
}

/* Clients write while no save ends. */
static void write_and_crash_all(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].disk->holds_scans = true;
	set_idle(sim, false);
	sim_run_for(sim, SECOND_US / 2, NULL);
	CU_ASSERT(has_unsaved_write(sim));
	crash_all(sim);
}

/* ---- tests ---- */

/* A leave or a stop takes about 0.2 s here, so the short pauses end within it. */
static void the_power_fails_at_any_moment_of_a_change(void)
{
	static const uint64_t pauses_us[] = { 2000, 20000, 110000, 300000, 1200000, 2300000 };
	static void (*const changes[])(struct sim *sim) = { move, join, leave, stop };

	for (uint32_t i = 0; i < RTE_DIM(changes) * RTE_DIM(pauses_us); i++) {
		const struct scene scene = { changes[i % RTE_DIM(changes)], crash_all,
					     pauses_us[i / RTE_DIM(changes)],
					     changes[i % RTE_DIM(changes)] == join };

		play_with_all_copies(scene);
	}
	/* Clients that write after the change lose those writes, and invariant 17 demands a report.
	 * The simulation follows versions only with two copies or more.
	 */
	for (uint32_t i = 0; i < RTE_DIM(changes); i++) {
		const struct scene scene = { changes[i], write_and_crash_all, SECOND_US,
					     changes[i] == join };

		for (uint32_t copies = 2; copies <= 3; copies++)
			CU_ASSERT(play(scene, copies).told > 0);
	}
}

static void the_joining_node_alone_crashes(void)
{
	play((struct scene){ join, crash_joiner, 1500000, true }, 1);
}

static void the_source_saves_again_before_the_target_has(void)
{
	play_with_all_copies((struct scene){ move_and_save, crash_all, 5 * SECOND_US, false });
	play((struct scene){ move_and_save, crash_target, 5 * SECOND_US, false }, 1);
}

static void a_partition_moves_twice(void)
{
	play_with_all_copies((struct scene){ move_twice, crash_all, SECOND_US, false });
}

static void a_partition_leaves_during_a_save(void)
{
	play_with_all_copies((struct scene){ move_during_a_save, crash_all, SECOND_US, false });
}

static void the_power_fails_after_a_failover(void)
{
	play((struct scene){ fail_over, crash_all, SECOND_US, false }, 2);
	play((struct scene){ fail_over, crash_all, SECOND_US, false }, 3);
}

static void a_restarted_target_waits_for_the_file_of_its_source(void)
{
	play((struct scene){ move_and_save, crash_both_and_start_target, 5 * SECOND_US, false }, 1);
}

static void leave_beside_failing_disks(struct sim *sim)
{
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].disk->file.is_off = true;
	leave(sim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_PTR_NOT_NULL(sim->servers[0].node);
}

static void a_node_does_not_leave_before_the_others_have_saved(void)
{
	play_with_all_copies((struct scene){ leave_beside_failing_disks, crash_all, 0, false });
}

static bool has_node_0_left(struct sim *sim)
{
	return sim->servers[0].is_away;
}

/* A periodic save writes the members too, and would hide that no note has done so. */
static void restart_without_periodic_saves(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].disk->interval_ms = 0;
	crash_all(sim);
	start_all(sim);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0));
}

static void leave_for_good(struct sim *sim)
{
	restart_without_periodic_saves(sim);
	leave(sim);
	CU_ASSERT(sim_run_for(sim, 20 * SECOND_US, has_node_0_left));
}

static void remove_node_0(struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	restart_without_periodic_saves(sim);
	sim_prove_death(sim, 0);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(sim->servers[1].node, sim->now_us, "node-0", false, error),
			0);
}

static void stop_and_remove_node_0(struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	restart_without_periodic_saves(sim);
	stop(sim);
	sim->servers[0].is_away = true;
	for (uint32_t i = 0; i < 2000 && sim->servers[0].node; i++)
		sim_run_for(sim, SECOND_US / 100, NULL);
	sim_run_for(sim, SECOND_US / 5, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(sim->servers[1].node, sim->now_us, "node-0", false, error),
			0);
}

static void crash_all_and_serve_without_node_0(struct sim *sim)
{
	const struct member *former;

	CU_ASSERT_PTR_NULL(sim->servers[0].node);
	crash_all(sim);
	sim->servers[0].instance++; /* a return that was planned for it does not happen */
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim_restart_node(sim, i);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	former = membership_find(gossip_membership(sim->servers[1].node->gossip), sim_node_id(0));
	CU_ASSERT(!former || !member_may_serve_again(former));
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		bool is_served = false;

		for (uint32_t i = 1; i < sim->node_count; i++)
			is_served |= sim_node_serves(sim->servers[i].node, p);
		CU_ASSERT(is_served);
	}
}

static void nobody_waits_for_a_former_member_after_a_power_failure(void)
{
	play_with_all_copies((struct scene){ leave_for_good, crash_all_and_serve_without_node_0,
					     SECOND_US / 5, false });
	play((struct scene){ stop_and_remove_node_0, crash_all_and_serve_without_node_0,
			     SECOND_US / 5, false },
	     2);
	play((struct scene){ remove_node_0, crash_all_and_serve_without_node_0, SECOND_US / 2,
			     false },
	     2);
}

static void move_one_by_one(struct sim *sim)
{
	for (uint32_t p = 0; p < 4; p++) {
		CU_ASSERT(sim_order(sim, 1, p));
		sim_run_for(sim, SECOND_US, NULL);
	}
	CU_ASSERT(status_of(sim, 1).partitions > 0);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	order_save(sim, 0);
	CU_ASSERT_EQUAL(recovery_of(sim->servers[0].node->cluster)->offers.ranks[0], 0);
}

static void the_target_saves_while_more_arrives_and_the_source_then_lets_go(void)
{
	play((struct scene){ move_one_by_one, crash_all, 0, false }, 1);
}

/* The migration target keeps its whole copy of an owner that is cut off. That owner takes further
 * writes, and saves them.
 */
static void cut_the_owner_off(struct sim *sim)
{
	const struct replica_manager *move_target =
		migrator_manager(sim->servers[1].node->migrator);

	CU_ASSERT(sim_order(sim, 1, 0));
	while ((!move_target->replica ||
		replica_proposal_is(&move_target->replica[0], PROPOSAL_NONE)) &&
	       sim->now_us < 30 * SECOND_US)
		sim_run_for(sim, 1, NULL); /* one event */
	sim_cut(sim, 1, 0); /* so the copy gets whole, and the owner does not hear that */
	sim_run_for(sim, 10 * MS, NULL);
	sim_cut_group_off(sim, 1u << 0);
	set_idle(sim, false);
	sim_run_for(sim, SECOND_US / 2, NULL);
	order_save(sim, 0);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(manager_view(move_target, 0).role, MANAGER_CLOSED);
}

static void crash_source(struct sim *sim)
{
	sim_crash_node(sim, 0);
}

static void a_target_gives_way_to_a_newer_file(void)
{
	play((struct scene){ cut_the_owner_off, crash_source, 0, false }, 1);
}

/* ---- somebody touches the only file that has a previously owned partition ---- */

static void disturb(struct sim *sim, enum snapshot_presence presence)
{
	uint64_t saves = status_of(sim, 0).saves;

	sim->servers[0].disk->file.presence = presence;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT(status_of(sim, 0).saves > saves);
	crash_all(sim);
}

static void change_the_file(struct sim *sim)
{
	disturb(sim, SNAPSHOT_IS_CHANGED);
}

static void set_its_mode_while_the_node_waits(struct sim *sim)
{
	crash_all(sim);
	sim_restart_node(sim, 0);
	disturb(sim, SNAPSHOT_IS_TOUCHED);
}

static void a_file_that_is_saved_again_keeps_previously_owned_partitions(void)
{
	play((struct scene){ move_and_save, change_the_file, 0, false }, 1);
	play((struct scene){ move_and_save, set_its_mode_while_the_node_waits, 0, false }, 1);
}

/* ---- a crash during a save ---- */

static void write_during_a_save(struct sim *sim)
{
	uint64_t writes = sim->history.writes;

	begin_long_scan(sim);
	set_idle(sim, false);
	sim_run_for(sim, SECOND_US / 2, NULL);
	CU_ASSERT(sim->history.writes > writes);
}

static void expect_report_after_crash(struct sim *sim)
{
	struct partition_loss loss;

	sim_crash_node(sim, 0);
	sim->servers[0].disk->holds_scans = false;
	sim_restart_node(sim, 0);
	CU_ASSERT_FATAL(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	recovery_find_loss(sim->servers[0].node->cluster, &loss);
	CU_ASSERT(loss.causes & LOSS_OLDER_FILE);
}

static void writes_during_a_save_are_reported_as_lost(void)
{
	play((struct scene){ write_during_a_save, expect_report_after_crash, 0, false }, 1);
}

/* Clients write between the scan and the end of the file. The node crashes as soon as that file is in place. */
static void write_behind_the_scan(struct sim *sim)
{
	uint64_t saves = status_of(sim, 0).saves;

	write_during_a_save(sim);
	sim->servers[0].disk->holds_scans = false;
	for (uint32_t i = 0; i < 1000 && status_of(sim, 0).saves == saves; i++)
		sim_run_for(sim, 1000, NULL);
}

static void a_new_file_that_lacks_writes_says_so_from_the_start(void)
{
	play((struct scene){ write_behind_the_scan, expect_report_after_crash, 0, false }, 1);
}

/* Only the backup of partition 0 saves the last writes. Its next instance reaches nobody. */
static void stop_backup_after_crash(struct sim *sim)
{
	uint32_t backup = 1;

	while (!sim_is_backup(sim->servers[backup].node, 0))
		backup++;
	sim->servers[0].disk->ticks_max = STUCK_TICKS;
	set_idle(sim, false);
	sim_run_for(sim, SECOND_US, NULL);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	sim_crash_node(sim, 0);
	CU_ASSERT(sim_tell_to_stop(sim, backup, 0));
	for (uint32_t i = 0; i < 30 && sim->servers[backup].node; i++)
		sim_run_for(sim, SECOND_US / 10, NULL);
	sim_run_for(sim, SECOND_US / 10, NULL);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim_cut(sim, backup, i);
		sim_cut(sim, i, backup);
	}
}

static void start_owner_with_one_copy(struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL(
		placement_set_copies(
			sim->servers[sim_node_is_open(sim->servers[1].node) ? 1 : 2].node->cluster,
			1, error),
		0);
	sim_run_for(sim, SECOND_US, NULL);
	sim->servers[0].disk->ticks_max = sim->servers[0].disk->ticks_left = 0;
	sim_restart_node(sim, 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[0].node, 0));
}

static void a_backup_is_awaited_although_copies_were_switched_off(void)
{
	play((struct scene){ stop_backup_after_crash, start_owner_with_one_copy, 8 * SECOND_US,
			     false },
	     2);
}

/* Node 0 keeps running, and its file has values that clients have overwritten since. */
static void lose_the_other_voters(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	order_save(sim, 0);
	sim_run_for(sim, SECOND_US, NULL);
	sim->servers[0].disk->file.is_off = true;
	sim_run_for(sim, SECOND_US, NULL);
	for (uint32_t i = 1; i < sim->node_count; i++) {
		sim_crash_node(sim, i);
		sim_wipe(sim, i);
	}
	start_all(sim);
	sim->servers[0].disk->file.is_off = false;
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0));
}

static void a_cache_does_not_load_the_items_that_it_has_deleted_in_a_new_era(void)
{
	const struct sim_counts counts = run(&(struct sim_options){
		.seed = 1,
		.node_count = 3,
		.is_cache = true,
		.faults = SIM_FAULT_SNAPSHOT,
		.is_every_fault = true,
		.script = &(struct sim_script){ .run = lose_the_other_voters } });

	CU_ASSERT_EQUAL(counts.eras, 1);
	CU_ASSERT_EQUAL(counts.restored, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_power_fails_at_any_moment_of_a_change),
		UNIT_TEST(a_cache_does_not_load_the_items_that_it_has_deleted_in_a_new_era),
		UNIT_TEST(the_joining_node_alone_crashes),
		UNIT_TEST(the_source_saves_again_before_the_target_has),
		UNIT_TEST(a_partition_moves_twice),
		UNIT_TEST(a_partition_leaves_during_a_save),
		UNIT_TEST(the_power_fails_after_a_failover),
		UNIT_TEST(a_restarted_target_waits_for_the_file_of_its_source),
		UNIT_TEST(a_node_does_not_leave_before_the_others_have_saved),
		UNIT_TEST(nobody_waits_for_a_former_member_after_a_power_failure),
		UNIT_TEST(the_target_saves_while_more_arrives_and_the_source_then_lets_go),
		UNIT_TEST(a_target_gives_way_to_a_newer_file),
		UNIT_TEST(a_file_that_is_saved_again_keeps_previously_owned_partitions),
		UNIT_TEST(writes_during_a_save_are_reported_as_lost),
		UNIT_TEST(a_new_file_that_lacks_writes_says_so_from_the_start),
		UNIT_TEST(a_backup_is_awaited_although_copies_were_switched_off),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("saved_items", tests);
}
