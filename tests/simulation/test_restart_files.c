/* SPDX-License-Identifier: BSD-3-Clause */
/* Follows the copies that a node keeps in its files over a restart (invariant 26). They shorten its
 * catch-up, and are the last resort of a recovery.
 */
#include "tests/simulation/restart_scenes.h"

/* ---- kept copies ---- */

/* Returns the partitions (bits) of which the node has items. */
static uint32_t find_filled(const struct sim *sim, uint32_t index)
{
	uint32_t filled = 0;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		filled |= (uint32_t)(dataplane_room_needed(
					     &node_at(sim, index)->dataplane.dataplane, p)
					     .entries > 0)
			  << p;
	return filled;
}

/* Starts node 1, and returns the partitions that it has loaded. All of them have to catch up. */
static uint32_t return_and_catch_up(struct sim *sim)
{
	uint32_t loaded;

	scene_of(sim)->caught_up[1] = 0;
	sim_restart_node(sim, 1);
	loaded = find_filled(sim, 1);
	come_home(sim);
	CU_ASSERT_EQUAL(scene_of(sim)->caught_up[1], loaded);
	return loaded;
}

RESTART_SCENE(a_node_that_was_not_awaited_catches_up_from_its_file, .copies = 2)
{
	uint32_t filled;

	let_clients_rest(sim);
	filled = find_filled(sim, 1);
	stop(sim, 1);
	set_idle(sim, false);
	run_ms(sim, 3000);
	CU_ASSERT(filled != 0 && return_and_catch_up(sim) == filled);
}

RESTART_SCENE(a_node_that_has_crashed_catches_up_from_its_snapshot, .copies = 2)
{
	save_at(sim, 1);
	sim_crash_node(sim, 1);
	run_ms(sim, 10000);
	CU_ASSERT(return_and_catch_up(sim) != 0);
}

RESTART_SCENE(a_cut_or_old_file_counts_as_far_as_it_goes, .copies = 2, .is_cache = true)
{
	struct sim_disk *disk = sim->servers[1].disk;
	size_t size;
	char *old;

	disk->writes_kept = true;
	stop(sim, 1);
	size = disk->kept_size;
	old = malloc(size);
	CU_ASSERT_FATAL(old && disk->kept_bytes);
	memcpy(old, disk->kept_bytes, size);
	disk->kept_size--;
	CU_ASSERT(return_and_catch_up(sim) != 0);
	run_ms(sim, 10000);
	stop(sim, 1);
	free(disk->kept_bytes);
	disk->kept_bytes = old;
	disk->kept_size = size;
	CU_ASSERT(return_and_catch_up(sim) != 0);
}

RESTART_SCENE(the_file_of_another_cluster_is_left_out, .copies = 2, .is_cache = true)
{
	struct sim_disk *disk = sim->servers[1].disk;
	struct snapshot_section section = { 0 };

	disk->writes_kept = true;
	stop(sim, 1);
	for (size_t at = KEPT_MAGIC_SIZE; at < disk->kept_size;
	     at += SNAPSHOT_SECTION_HEAD_SIZE + section.size) {
		uint8_t *head = (uint8_t *)disk->kept_bytes + at;

		CU_ASSERT_FATAL(snapshot_section_read(&section, head));
		section.file++;
		snapshot_section_seal(head, &section, head + SNAPSHOT_SECTION_HEAD_SIZE);
	}
	CU_ASSERT(section.size > 0 && return_and_catch_up(sim) == 0);
}

static uint32_t count_drops(const struct sim *sim, uint32_t index)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		count += dataplane_drops(&node_at(sim, index)->dataplane.dataplane, p);
	return count;
}

/* Node 1 gets no invitation without its data network, so it keeps what it has loaded. */
RESTART_SCENE(kept_copies_give_way_when_room_is_short, .copies = 2, .is_filling = true)
{
	uint32_t drops;

	stop(sim, 1);
	sim->servers[1].defects = SIM_DEFECT_DATA | SIM_DEFECT_LINK;
	sim_restart_node(sim, 1);
	run_ms(sim, 15000);
	CU_ASSERT(find_filled(sim, 1) != 0);
	sim_squeeze(sim, 1, 0);
	RUN_UNTIL(sim, 100, find_filled(sim, 1) == 0);
	/* A recovery may fill such a partition next, so it must not be dropped a second time. */
	run_ms(sim, 50);
	drops = count_drops(sim, 1);
	run_ms(sim, 1000);
	CU_ASSERT_EQUAL(count_drops(sim, 1), drops);
	sim_relieve(sim, 1);
	sim_repair(sim);
	come_home(sim);
}

/* The other holder loses its disk, so the partitions come from the snapshot of the awaited node. */
RESTART_SCENE(kept_copies_give_way_to_a_recovery, .copies = 2, .away_ms = AWAY_MS, .node_count = 3)
{
	save_at(sim, 1);
	stop_and_be_awaited(sim, 1);
	sim_crash_node(sim, 2);
	sim_wipe(sim, 2);
	start_all(sim);
	CU_ASSERT(find_filled(sim, 1) != 0);
	CU_ASSERT(sim_run_for(sim, 60 * SECOND_US, sim_is_settled));
	CU_ASSERT(has_finding(cluster_at(sim, 0), "items_lost"));
}

/* ---- what the files are good for ---- */

static uint64_t find_served_version(const struct sim *sim, uint32_t partition)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i) && serves(sim, i, partition))
			return partition_version(
				unit_dataplane_partition(&node_at(sim, i)->dataplane, partition));
	}
	return 0;
}

/* Clients write after the last saves. Then node 1 stops, and node 0 crashes during the wait. */
static void crash_during_wait(struct sim *sim, uint64_t versions[PARTITIONS], bool writes_kept)
{
	save_rarely(sim, 300000);
	sim->servers[1].disk->writes_kept = writes_kept;
	let_clients_rest(sim);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		versions[p] = find_served_version(sim, p);
	stop_and_be_awaited(sim, 1);
	sim_crash_node(sim, 0);
}

/* Starts node 'first', and later the other one. Returns how many partitions have lost writes. */
static uint32_t count_setbacks(struct sim *sim, uint32_t first, const uint64_t versions[PARTITIONS])
{
	uint32_t count = 0;

	sim_restart_node(sim, first);
	run_ms(sim, 8000);
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 60 * SECOND_US, sim_is_settled));
	CU_ASSERT(has_finding(cluster_at(sim, 2), "items_lost"));
	for (uint32_t p = 0; p < PARTITIONS; p++)
		count += find_served_version(sim, p) < versions[p];
	set_idle(sim, false);
	return count;
}

#define THREE_THAT_WAIT .copies = 2, .away_ms = AWAY_MS, .node_count = 3

RESTART_SCENE(the_copies_of_an_awaited_node_are_a_last_resort, THREE_THAT_WAIT)
{
	uint64_t versions[PARTITIONS];

	crash_during_wait(sim, versions, false);
	CU_ASSERT_EQUAL(count_setbacks(sim, 1, versions), 0);
}

RESTART_SCENE(the_copies_in_a_kept_file_are_a_last_resort, THREE_THAT_WAIT)
{
	uint64_t versions[PARTITIONS];

	crash_during_wait(sim, versions, true);
	CU_ASSERT_EQUAL(count_setbacks(sim, 1, versions), 0);
}

RESTART_SCENE(a_crashed_owner_waits_for_the_copies_of_a_stopped_node, THREE_THAT_WAIT)
{
	uint64_t versions[PARTITIONS];

	crash_during_wait(sim, versions, false);
	CU_ASSERT_EQUAL(count_setbacks(sim, 0, versions), 0);
}

RESTART_SCENE(a_copy_that_lacks_items_is_no_last_resort, THREE_THAT_WAIT)
{
	struct sim_disk *disk = sim->servers[1].disk;
	struct snapshot_section section;
	uint64_t versions[PARTITIONS];
	size_t end = KEPT_MAGIC_SIZE;

	crash_during_wait(sim, versions, true);
	for (size_t at = end, size; at < disk->kept_size; at += size) {
		CU_ASSERT_FATAL(snapshot_section_read(&section, (uint8_t *)disk->kept_bytes + at));
		size = SNAPSHOT_SECTION_HEAD_SIZE + section.size;
		memmove(disk->kept_bytes + end, disk->kept_bytes + at, size);
		end += section.kind == SNAPSHOT_ITEMS ? 0 : size;
	}
	disk->kept_size = end;
	CU_ASSERT(count_setbacks(sim, 1, versions) > 0);
}

static void forget_stop(struct cluster_snapshot *snapshot)
{
	snapshot->latest = snapshot->state;
	snapshot->latest_size = snapshot->state_size;
}

RESTART_SCENE(copies_do_not_override_a_snapshot_that_was_put_back, THREE_THAT_WAIT)
{
	uint64_t versions[PARTITIONS];

	crash_during_wait(sim, versions, true);
	sim->servers[1].disk->edit_kept = forget_stop;
	CU_ASSERT(count_setbacks(sim, 1, versions) > 0);
}

/* The kept file gets the next generation, so the snapshot is that of an earlier stop. */
RESTART_SCENE(copies_do_not_override_the_snapshot_of_an_earlier_stop, THREE_THAT_WAIT)
{
	struct sim_disk *disk = sim->servers[1].disk;
	struct snapshot_section section;
	uint64_t versions[PARTITIONS];

	crash_during_wait(sim, versions, true);
	for (size_t at = KEPT_MAGIC_SIZE; at < disk->kept_size;
	     at += SNAPSHOT_SECTION_HEAD_SIZE + section.size) {
		uint8_t *head = (uint8_t *)disk->kept_bytes + at;
		uint8_t *contents = head + SNAPSHOT_SECTION_HEAD_SIZE;
		struct kept_end end;

		CU_ASSERT_FATAL(snapshot_section_read(&section, head));
		if (section.kind != SNAPSHOT_CHANGES)
			continue;
		memcpy(&end, contents, sizeof(end));
		end.generation++;
		memcpy(contents, &end, sizeof(end));
		snapshot_section_seal(head, &section, contents);
	}
	CU_ASSERT(count_setbacks(sim, 1, versions) > 0);
}

RESTART_SCENE(an_awaited_node_saves_only_at_its_stop, THREE_THAT_WAIT)
{
	save_rarely(sim, 300000);
	stop_and_be_awaited(sim, 1);
	come_home(sim);
	run_ms(sim, 30000);
	CU_ASSERT_EQUAL(count_saves(sim, 1), 0);
}

RESTART_SCENE(a_failover_to_a_restarted_node_leaves_no_dated_file, THREE_THAT_WAIT)
{
	save_rarely(sim, 300000);
	for (uint32_t i = 0; i < sim->node_count; i += 2) {
		stop(sim, i);
		come_home(sim);
	}
	sim_crash_node(sim, 1);
	run_ms(sim, 10000);
	start_all(sim);
	RUN_UNTIL(sim, 10000, snapshot_restore_is_done(node_at(sim, 1)->snapshots->restore));
	CU_ASSERT_EQUAL(snapshot_restore_orphans(node_at(sim, 1)->snapshots->restore), 0);
}

/* The owner of partition 0 swaps places with its replica, notes the new epoch in its file, and
 * crashes before its next save. The file's table is older, so the row counts as no saved replica.
 */
RESTART_SCENE(a_replica_of_the_present_epoch_leaves_no_dated_file, THREE_THAT_WAIT)
{
	uint32_t former = 0, owner = 0, epoch;
	const struct snapshot_partition *row;

	save_rarely(sim, 300000);
	while (!serves(sim, former, 0))
		former++;
	while (sim_node_id(owner) != holders_of(sim, 0).nodes[1])
		owner++;
	save_at(sim, former);
	move_to(sim, owner, 0);
	epoch = epoch_at(sim, owner, 0);
	RUN_UNTIL(sim, 1000, sim_disk_read_row(sim->servers[former].disk, 0).epoch_last == epoch);
	sim_crash_node(sim, former);
	sim_restart_node(sim, former);
	row = snapshot_restore_row(node_at(sim, former)->snapshots->restore, 0);
	CU_ASSERT(row && row->epoch_last == epoch && row->items > 0);
	RUN_UNTIL(sim, 10000, !snapshot_restore_row(node_at(sim, former)->snapshots->restore, 0));
	CU_ASSERT_EQUAL(epoch_at(sim, former, 0), epoch);
	RUN_UNTIL(sim, 10000, snapshot_restore_is_done(node_at(sim, former)->snapshots->restore));
	CU_ASSERT_EQUAL(snapshot_restore_orphans(node_at(sim, former)->snapshots->restore), 0);
}

/* A partition has a home only once one of its holders has gone away. Others may change their owner
 * for the shares' sake during the stop, and need not change back.
 */
static bool has_own_partitions_back(const struct sim *sim, uint32_t index)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		const struct partition_goal holders = holders_of(sim, p);
		const struct partition_goal *home = &scene_of(sim)->homes[p];

		if (partition_goal_names(home, sim_node_id(index)) &&
		    !partition_goal_equals(&holders, home))
			return false;
	}
	return true;
}

static void restart_with_only_saved_replicas(struct sim *sim, uint32_t index)
{
	save_rarely(sim, 300000);
	stop(sim, index);
	start_all(sim);
	RUN_UNTIL(sim, 30000, has_own_partitions_back(sim, index));
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
}

static bool keeps_file_at_start(struct sim *sim, uint32_t index)
{
	start_all(sim);
	CU_ASSERT(snapshot_restore_is_done(node_at(sim, index)->snapshots->restore));
	run_ms(sim, 15000);
	return snapshot_restore_orphans(node_at(sim, index)->snapshots->restore) > 0;
}

RESTART_SCENE(saved_replicas_are_set_aside_after_a_claim, .copies = 2, .node_count = 5)
{
	struct partition_claims claims;
	uint32_t owner = 0, replica = 0, other = 0;

	while (sim_node_id(owner) != scene_of(sim)->homes[0].nodes[0])
		owner++;
	while (sim_node_id(replica) != scene_of(sim)->homes[0].nodes[1])
		replica++;
	while (other == owner || other == replica)
		other++;
	restart_with_only_saved_replicas(sim, owner);
	sim_crash_node(sim, owner);
	sim_crash_node(sim, replica);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(sim_node_claim(node_at(sim, other), sim->now_us, 0, &claims), 0);
	sim->is_given_up[0] = sim->is_loss_accepted[0] = true;
	run_ms(sim, 15000);
	CU_ASSERT(keeps_file_at_start(sim, owner));
}

RESTART_SCENE(saved_replicas_are_not_set_aside_after_a_power_cut, .copies = 2)
{
	restart_with_only_saved_replicas(sim, 1);
	crash_all(sim);
	CU_ASSERT_FALSE(keeps_file_at_start(sim, 1));
}

/* A replica that stops at about the same time as its owner may save the partition too. */
static void stop_all_in_turn(struct sim *sim)
{
	for (uint32_t gap_ms = 50; gap_ms <= 3200; gap_ms *= 2) {
		for (uint32_t i = 0; i < sim->node_count; i++) {
			CU_ASSERT(sim_tell_to_stop(sim, i, HANDOVER_MS));
			run_ms(sim, gap_ms);
		}
		RUN_UNTIL(sim, 10000, any_running(sim) == sim->node_count);
		start_all(sim);
		CU_ASSERT(sim_run_for(sim, 60 * SECOND_US, sim_is_settled));
		run_ms(sim, 5000);
		for (uint32_t i = 0; i < sim->node_count; i++) {
			CU_ASSERT_EQUAL(
				snapshot_restore_orphans(node_at(sim, i)->snapshots->restore), 0);
		}
	}
}

RESTART_SCENE(stops_in_turn_leave_no_dated_file, .copies = 2, .node_count = 3)
{
	stop_all_in_turn(sim);
}

RESTART_SCENE(stops_in_turn_leave_no_dated_file_with_three_copies, .copies = 3)
{
	stop_all_in_turn(sim);
}

RESTART_SCENE(stops_in_turn_leave_no_dated_file_with_one_copy, .node_count = 3)
{
	stop_all_in_turn(sim);
}

RESTART_SCENE(stops_in_turn_leave_no_dated_file_in_a_cache, .copies = 2, .is_cache = true)
{
	stop_all_in_turn(sim);
}

/* Such a row outranks the items that older files have of the partition. */
QUIET_SCENE(a_partition_without_writes_stays_filed_until_its_owner_saves, WITH_DISKS,
	    .node_count = 3)
{
	save_at(sim, 0);
	move_to(sim, 1, 0);
	save_at(sim, 0);
	CU_ASSERT(sim_disk_read_row(sim->servers[1].disk, 0).epoch == 0);
	CU_ASSERT(sim_disk_read_row(sim->servers[0].disk, 0).epoch != 0);
}

QUIET_SCENE(a_partition_without_writes_stays_in_a_file_that_is_rewritten, WITH_DISKS,
	    .node_count = 3)
{
	struct sim_disk *disk = sim->servers[0].disk;

	save_at(sim, 0);
	move_to(sim, 1, 0);
	save_at(sim, 0);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_crash_node(sim, i);
	sim_restart_node(sim, 0);
	disk->file.presence = SNAPSHOT_IS_TOUCHED;
	RUN_UNTIL(sim, 10000, disk->file.presence == SNAPSHOT_IS_INTACT);
	CU_ASSERT(sim_disk_read_row(disk, 0).epoch != 0);
	start_all(sim);
}

static bool knows_instance(const struct sim *sim, uint32_t index, uint32_t other)
{
	return membership_find(cluster_members(cluster_at(sim, index)), sim_node_id(other))
		       ->node.generation == record_at(sim, other)->generation;
}

QUIET_SCENE(a_move_does_not_hold_up_a_recovery, WITH_DISKS, .node_count = 3)
{
	move_to(sim, 1, 0);
	save_at(sim, 1);
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	RUN_UNTIL(sim, 5000, knows_instance(sim, 2, 1));
	CU_ASSERT(sim_order(sim, 2, 0));
	RUN_UNTIL(sim, 7000, serves(sim, 1, 0));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_node_that_was_not_awaited_catches_up_from_its_file),
		UNIT_TEST(a_node_that_has_crashed_catches_up_from_its_snapshot),
		UNIT_TEST(a_cut_or_old_file_counts_as_far_as_it_goes),
		UNIT_TEST(the_file_of_another_cluster_is_left_out),
		UNIT_TEST(kept_copies_give_way_when_room_is_short),
		UNIT_TEST(kept_copies_give_way_to_a_recovery),
		UNIT_TEST(the_copies_of_an_awaited_node_are_a_last_resort),
		UNIT_TEST(the_copies_in_a_kept_file_are_a_last_resort),
		UNIT_TEST(a_crashed_owner_waits_for_the_copies_of_a_stopped_node),
		UNIT_TEST(a_copy_that_lacks_items_is_no_last_resort),
		UNIT_TEST(copies_do_not_override_a_snapshot_that_was_put_back),
		UNIT_TEST(copies_do_not_override_the_snapshot_of_an_earlier_stop),
		UNIT_TEST(an_awaited_node_saves_only_at_its_stop),
		UNIT_TEST(a_failover_to_a_restarted_node_leaves_no_dated_file),
		UNIT_TEST(a_replica_of_the_present_epoch_leaves_no_dated_file),
		UNIT_TEST(saved_replicas_are_set_aside_after_a_claim),
		UNIT_TEST(saved_replicas_are_not_set_aside_after_a_power_cut),
		UNIT_TEST(stops_in_turn_leave_no_dated_file),
		UNIT_TEST(stops_in_turn_leave_no_dated_file_with_three_copies),
		UNIT_TEST(stops_in_turn_leave_no_dated_file_with_one_copy),
		UNIT_TEST(stops_in_turn_leave_no_dated_file_in_a_cache),
		UNIT_TEST(a_partition_without_writes_stays_filed_until_its_owner_saves),
		UNIT_TEST(a_partition_without_writes_stays_in_a_file_that_is_rewritten),
		UNIT_TEST(a_move_does_not_hold_up_a_recovery),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("restart_files", tests);
}
