/* SPDX-License-Identifier: BSD-3-Clause */
/* Whole clusters that follow the plan in their table. */
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/snapshot/scheduler_state.h"
#include "tests/simulation/file_scenes.h"
#include "tests/unit/map_count.h"

static const struct sim_layout fourth_away = { .away = 1u << 3 };

static void wait_s(struct sim *sim, uint32_t seconds)
{
	sim_run_for(sim, seconds * SECOND_US, NULL);
}

static void begin(struct sim *sim)
{
	sim_set_pauses(sim, 50000);
	wait_s(sim, 6);
}

static uint32_t owned_by(const struct sim *sim, uint32_t index)
{
	return partition_map_count_owned(gossip_map(sim->servers[index].node->gossip),
					 sim_node_id(index));
}

static uint32_t held_by(const struct sim *sim, uint32_t index)
{
	uint32_t count = owned_by(sim, index);

	for (uint32_t p = 0; p < sim->partition_count; p++)
		count += sim_is_backup(sim->servers[index].node, p);
	return count;
}

static uint64_t copies_begun(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			count += manager_counters(migrator_manager(sim->servers[i].node->migrator))
					 ->begun;
	}
	return count;
}

static bool stays_calm(struct sim *sim)
{
	uint64_t index = cluster_raft(cluster_at(sim, find_leader(sim)))->saved.base.index;

	wait_s(sim, 15);
	return cluster_raft(cluster_at(sim, find_leader(sim)))->saved.base.index == index;
}

/* Gives each partition of the node so many items of 1,000 bytes. Each 'round' has other keys. */
static void fill(const struct sim *sim, uint32_t index, uint32_t count, uint32_t round)
{
	struct sim_node *node = sim->servers[index].node;

	for (uint32_t i = 0; i < count * sim->partition_count; i++) {
		if (sim_node_serves(node, i % sim->partition_count))
			CU_ASSERT_FATAL(unit_dataplane_put(&node->dataplane,
							   i % sim->partition_count,
							   round << 16 | i, 1, 1000, 0));
	}
}

static void set_rate(const struct sim *sim, uint64_t bytes_per_s)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node)
			migrator_set_rate(sim->servers[i].node->migrator, bytes_per_s);
	}
}

SCENE(a_node_that_joins_gets_its_share_by_one_copy_each, .copies = 2, .node_count = 4,
      .partition_count = 64, .worker_count = 1, .is_auto = true, .layout = &fourth_away)
{
	uint64_t begun;

	begin(sim);
	begun = copies_begun(sim);
	sim_restart_node(sim, 3);
	RUN_UNTIL(sim, 1000, has_finding(cluster_at(sim, 0), "no_share"));
	wait_s(sim, 5);
	for (uint32_t i = 0; i < 4; i++)
		CU_ASSERT(owned_by(sim, i) == 16 && held_by(sim, i) == 32);
	CU_ASSERT_EQUAL(copies_begun(sim) - begun, 32);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "no_share"));
	CU_ASSERT(stays_calm(sim));
}

#define JOIN_WITH_DISKS                                                                            \
	.faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true, .node_count = 4,                     \
	.partition_count = 64, .worker_count = 1, .is_auto = true, .layout = &fourth_away

static uint64_t saves_at(const struct sim *sim, uint32_t index)
{
	struct snapshot_status status;

	snapshot_scheduler_status(sim->servers[index].node->snapshots->scheduler, &status);
	return status.saves;
}

static bool has_first_partition(struct sim *sim)
{
	return owned_by(sim, 3) > 0;
}

/* Node 3 has owned a part of its share for some seconds, and the rest is still on its way. Returns how often that node has saved. */
static uint64_t join_slowly(struct sim *sim)
{
	uint64_t saves;

	prepare(sim);
	begin(sim);
	for (uint32_t i = 0; i < 3; i++) {
		/* A new owner would also save when a periodic save of the former one is due. */
		sim->servers[i].node->snapshots->scheduler->options.interval_ms = 0;
		fill(sim, i, 20, 1);
		save_at(sim, i);
	}
	set_rate(sim, 2000);
	sim->servers[3].disk->interval_ms = 0;
	sim_restart_node(sim, 3);
	CU_ASSERT(sim_run_for(sim, 60 * SECOND_US, has_first_partition));
	saves = saves_at(sim, 3);
	wait_s(sim, 4);
	CU_ASSERT(owned_by(sim, 3) < 16);
	CU_ASSERT_EQUAL(saves_at(sim, 3), saves);
	return saves;
}

static void expect_one_save(struct sim *sim)
{
	uint64_t saves = join_slowly(sim);

	set_rate(sim, 0);
	wait_s(sim, 10);
	CU_ASSERT_EQUAL(owned_by(sim, 3), 16);
	CU_ASSERT_EQUAL(saves_at(sim, 3), saves + 1);
}

SCENE(the_moves_of_a_join_share_one_save, JOIN_WITH_DISKS, .copies = 1)
{
	expect_one_save(sim);
}

SCENE(a_join_with_replicas_is_saved_once, JOIN_WITH_DISKS, .copies = 2)
{
	expect_one_save(sim);
}

static void expect_save_after_failure(struct sim *sim)
{
	uint64_t saves = join_slowly(sim);
	uint32_t giver = 0;

	for (uint32_t i = 1; i < 3; i++)
		giver = owned_by(sim, i) < owned_by(sim, giver) ? i : giver;
	set_rate(sim, 500);
	sim_crash_node(sim, giver);
	wait_s(sim, 8);
	CU_ASSERT(placement_expects_moves(cluster_at(sim, 3)));
	CU_ASSERT(saves_at(sim, 3) > saves);
	set_rate(sim, 0);
}

SCENE(no_save_waits_for_a_plan_when_a_former_owner_has_failed, JOIN_WITH_DISKS, .copies = 1)
{
	expect_save_after_failure(sim);
}

SCENE(a_join_with_replicas_is_saved_when_a_former_owner_has_failed, JOIN_WITH_DISKS, .copies = 2)
{
	expect_save_after_failure(sim);
}

SCENE(an_earlier_request_does_not_count_for_a_node_that_has_missed_it, .node_count = 3)
{
	uint32_t leader, other, requests;

	begin(sim);
	leader = find_leader(sim);
	other = (leader + 1) % 3;
	requests = placement_plan(cluster_at(sim, leader))->requests;
	sim_cut_group_off(sim, 1u << other);
	placement_ask_for_plan(cluster_at(sim, leader), true);
	wait_s(sim, 1);
	placement_ask_for_plan(cluster_at(sim, other), true);
	sim_mend(sim);
	wait_s(sim, 3);
	CU_ASSERT_EQUAL(placement_plan(cluster_at(sim, leader))->requests, requests + 2);
}

SCENE(nobody_lacks_a_share_where_there_are_too_few_partitions, .node_count = 5,
      .partition_count = 4, .is_auto = true)
{
	begin(sim);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "no_share"));
}

SCENE(backups_are_level_again_after_a_death, .copies = 3, .node_count = 7, .partition_count = 32,
      .is_auto = true)
{
	begin(sim);
	sim_crash_node(sim, find_leader(sim));
	wait_s(sim, 20);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(!sim->servers[i].node ||
			  (held_by(sim, i) == 16 && owned_by(sim, i) - 5 <= 1));
}

SCENE(a_move_by_hand_stays_and_its_backup_finds_another_zone, .copies = 2, .node_count = 4,
      .partition_count = 8, .is_auto = true,
      .layout = &(struct sim_layout){ .zones = { 1, 1, 2, 2 } })
{
	uint32_t partition = 0;

	begin(sim);
	while (!sim_node_serves(sim->servers[0].node, partition))
		partition++;
	CU_ASSERT(sim_order(sim, 1, partition));
	wait_s(sim, 1);
	CU_ASSERT(has_finding(cluster_at(sim, 0), "copies_in_one_zone"));
	wait_s(sim, 8);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "copies_in_one_zone"));
	CU_ASSERT(stays_calm(sim) && sim_node_serves(sim->servers[1].node, partition));
}

static bool is_any_in_one_zone(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		const struct cluster_table *table = cluster_table_of(cluster_at(sim, 0));
		const struct partition_entry *entry = &table->entries[p];

		if (entry->backups[0].id != 0 && entry->backups[1].id == 0 &&
		    cluster_table_find(table, entry->owner.id)->zone ==
			    cluster_table_find(table, entry->backups[0].id)->zone)
			return true;
	}
	return false;
}

SCENE(copies_stay_in_two_zones_while_both_move, .copies = 2, .node_count = 6, .partition_count = 64,
      .is_auto = true,
      .layout = &(struct sim_layout){ .zones = { 1, 2, 1, 2, 1, 2 }, .away = 0x3c })
{
	begin(sim);
	for (uint32_t i = 2; i < 6; i++)
		sim_restart_node(sim, i);
	CU_ASSERT_FALSE(sim_run_for(sim, 10 * SECOND_US, is_any_in_one_zone));
	for (uint32_t i = 0; i < 6; i++)
		CU_ASSERT(owned_by(sim, i) - 10 <= 1 && held_by(sim, i) - 21 <= 1);
}

SCENE(without_auto_rebalance_one_request_at_any_node_is_enough, .node_count = 4,
      .partition_count = 64)
{
	begin(sim);
	CU_ASSERT_EQUAL(owned_by(sim, 0), 64);
	sim_node_rebalance(sim->servers[2].node, sim->now_us);
	CU_ASSERT(sim_node_is_rebalancing(sim->servers[2].node));
	wait_s(sim, 3);
	for (uint32_t i = 0; i < 4; i++)
		CU_ASSERT(owned_by(sim, i) == 16 && !sim_node_is_rebalancing(sim->servers[i].node));
}

static void begin_slow_rebalance(struct sim *sim)
{
	begin(sim);
	fill(sim, 0, 100, 0);
	set_rate(sim, 2000);
	sim_node_rebalance(sim->servers[0].node, sim->now_us);
	wait_s(sim, 1);
	CU_ASSERT(placement_moves_left(cluster_at(sim, 0)) > 0);
}

SCENE(a_move_that_the_operator_cancels_is_not_begun_again, .node_count = 2, .partition_count = 4)
{
	uint32_t partition = 0;

	begin_slow_rebalance(sim);
	while (partition < 4 && !sim_cancel(sim, 1, partition))
		partition++;
	set_rate(sim, 0);
	wait_s(sim, 3);
	CU_ASSERT(stays_calm(sim) && owned_by(sim, 1) == 1);
	CU_ASSERT_FALSE(sim_node_is_rebalancing(sim->servers[0].node));
}

SCENE(moves_that_are_under_way_go_on_when_a_node_joins, .node_count = 4, .partition_count = 16,
      .layout = &fourth_away)
{
	begin_slow_rebalance(sim);
	sim_restart_node(sim, 3);
	wait_s(sim, 4);
	CU_ASSERT_EQUAL(migrator_ended(sim->servers[1].node->migrator) +
				migrator_ended(sim->servers[2].node->migrator),
			0);
	set_rate(sim, 0);
	wait_s(sim, 5);
	for (uint32_t i = 0; i < 4; i++)
		CU_ASSERT_EQUAL(owned_by(sim, i), 4);
}

/* Returns the first partition that node 0 owns. */
static uint32_t find_first_of_node_0(const struct sim *sim)
{
	uint32_t partition = 0;

	while (!sim_node_serves(sim->servers[0].node, partition))
		partition++;
	return partition;
}

/* Node 1 imports a partition, as if a plan that is outdated by now had begun that. */
static void import_unplanned(struct sim *sim)
{
	char error[MIGRATOR_ERROR_SIZE];

	CU_ASSERT_EQUAL(
		migrator_import(sim->servers[1].node->migrator, find_first_of_node_0(sim), error),
		0);
	wait_s(sim, 1);
	CU_ASSERT_EQUAL(owned_by(sim, 1), 5);
	wait_s(sim, 10);
}

#define FOUR_EACH .copies = 2, .node_count = 4, .partition_count = 16, .is_auto = true

SCENE(uneven_shares_are_corrected_without_a_change_of_members, FOUR_EACH)
{
	begin(sim);
	import_unplanned(sim);
	for (uint32_t i = 0; i < 4; i++)
		CU_ASSERT_EQUAL(owned_by(sim, i), 4);
	CU_ASSERT(stays_calm(sim));
}

SCENE(a_move_by_hand_stays_until_a_rebalance, FOUR_EACH)
{
	begin(sim);
	CU_ASSERT(sim_order(sim, 1, find_first_of_node_0(sim)));
	wait_s(sim, 20);
	CU_ASSERT_EQUAL(owned_by(sim, 1), 5);
	sim_node_rebalance(sim->servers[2].node, sim->now_us);
	wait_s(sim, 5);
	import_unplanned(sim);
	CU_ASSERT_EQUAL(owned_by(sim, 1), 4);
}

SCENE(shares_are_corrected_only_if_all_members_want_it, FOUR_EACH)
{
	begin(sim);
	prevent_corrections(sim, 1);
	wait_s(sim, 2);
	sim_node_rebalance(sim->servers[0].node, sim->now_us);
	wait_s(sim, 2);
	import_unplanned(sim);
	CU_ASSERT_EQUAL(owned_by(sim, 1), 5);
}

SCENE(no_later_plan_undoes_a_cancel, .node_count = 4, .partition_count = 16, .is_auto = true,
      .layout = &fourth_away)
{
	uint32_t partition = 0;

	begin(sim);
	for (uint32_t i = 0; i < 3; i++)
		fill(sim, i, 20, 1);
	set_rate(sim, 2000);
	sim_restart_node(sim, 3);
	wait_s(sim, 3);
	sim_node_rebalance(sim->servers[0].node, sim->now_us);
	wait_s(sim, 1);
	while (partition < 16 && !sim_cancel(sim, 3, partition))
		partition++;
	set_rate(sim, 0);
	wait_s(sim, 20);
	CU_ASSERT_EQUAL(owned_by(sim, 3), 3);
}

SCENE(a_plan_whose_leader_dies_between_two_pieces_is_made_again, .copies = 2, .node_count = 5,
      .partition_count = 64)
{
	uint32_t leader;

	begin(sim);
	leader = find_leader(sim);
	sim_node_rebalance(sim->servers[leader].node, sim->now_us);
	for (uint32_t i = 0; i < 10000 && placement_plan(cluster_at(sim, leader))->next == 0; i++)
		sim_run_for(sim, 1, NULL);
	CU_ASSERT_NOT_EQUAL(placement_plan(cluster_at(sim, leader))->next, 0);
	sim_prove_death(sim, leader);
	sim_crash_node(sim, leader);
	wait_s(sim, 15);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(i == leader || owned_by(sim, i) == 16);
}

/* The items are not written by clients, so the planner knows their sizes only by the reports about idle partitions. */
SCENE(a_node_that_fills_up_is_relieved_for_good, .node_count = 3, .partition_count = 32,
      .worker_count = 1, .is_auto = true, .is_filling = true, .balance = BALANCE_COUNT,
      .balancing.lasting_ms = 20000)
{
	uint32_t full, owned;

	begin(sim);
	full = (find_leader(sim) + 1) % 3;
	owned = owned_by(sim, full);
	for (uint32_t round = 0; round < 40 && owned_by(sim, full) == owned; round++) {
		fill(sim, full, 50, round);
		wait_s(sim, 1);
	}
	wait_s(sim, 10);
	CU_ASSERT(owned_by(sim, full) < owned && owned_by(sim, full) >= owned - 3);
	CU_ASSERT(stays_calm(sim));
	/* So the partitions do not come back when their items expire. */
	CU_ASSERT_FALSE(placement_plan(cluster_at(sim, full))->keeps_even);
}

static void expect_relief_only_after_restore(struct sim *sim)
{
	uint32_t full, owned, round = 0;
	const struct room *room;

	full = (find_leader(sim) + 1) % 3;
	owned = owned_by(sim, full);
	room = &gossip_self(sim->servers[full].node->gossip)->health.room;
	for (; round < 40 && room->used_bytes <= 9 * room->free_bytes; round++) {
		restore_notice_give(sim->servers[full].node->cluster);
		fill(sim, full, 50, round);
		wait_s(sim, 1);
	}
	wait_s(sim, 10);
	CU_ASSERT_EQUAL(owned_by(sim, full), owned);
	wait_s(sim, 15);
	CU_ASSERT(owned_by(sim, full) < owned);
}

SCENE(a_node_is_relieved_only_after_a_restore, .node_count = 3, .partition_count = 32,
      .worker_count = 1, .is_auto = true, .is_filling = true, .balance = BALANCE_COUNT,
      .balancing.lasting_ms = 20000)
{
	begin(sim);
	expect_relief_only_after_restore(sim);
}

/* A restore pins no partition while a member leaves. Node 3 cannot finish leaving here, because the
 * others cannot save what it has given them.
 */
SCENE(relief_waits_for_a_restore_also_while_a_member_leaves, .node_count = 4, .partition_count = 32,
      .worker_count = 1, .is_auto = true, .is_filling = true, .balance = BALANCE_COUNT,
      .balancing.lasting_ms = 20000, .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true)
{
	char error[CLUSTER_ERROR_SIZE];

	prepare(sim);
	begin(sim);
	save_at(sim, 3);
	for (uint32_t i = 0; i < 3; i++)
		sim->servers[i].disk->file.is_off = true;
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[3].node, sim->now_us, true, error), 0);
	wait_s(sim, 5);
	expect_relief_only_after_restore(sim);
	CU_ASSERT(sim->servers[3].node && cluster_self(cluster_at(sim, 3))->state == NODE_LEAVING);
	for (uint32_t i = 0; i < 3; i++)
		sim->servers[i].disk->file.is_off = false;
}

/* The plan takes all backups from node 2, as one that makes room for a restore might. */
SCENE(backups_are_levelled_only_after_a_restore, .copies = 2, .node_count = 3,
      .partition_count = 16, .worker_count = 1, .is_auto = true)
{
	static struct partition_goal goals[PARTITION_COUNT_MAX];
	struct cluster *leader;
	struct table_plan head;

	begin(sim);
	leader = cluster_at(sim, find_leader(sim));
	head = *placement_plan(leader);
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_is_backup(sim->servers[2].node, p))
			continue;
		goals[p].nodes[0] = cluster_table_owner(cluster_owners(leader), p);
		goals[p].nodes[1] = sim_node_id(goals[p].nodes[0] == sim_node_id(0) ? 1 : 0);
	}
	restore_notice_give(leader);
	placement_enter_plan(leader, &head, goals);
	wait_s(sim, 12);
	CU_ASSERT_EQUAL(held_by(sim, 2), owned_by(sim, 2));
	wait_s(sim, 13);
	CU_ASSERT(held_by(sim, 2) > owned_by(sim, 2));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_node_that_joins_gets_its_share_by_one_copy_each),
		UNIT_TEST(the_moves_of_a_join_share_one_save),
		UNIT_TEST(a_join_with_replicas_is_saved_once),
		UNIT_TEST(a_join_with_replicas_is_saved_when_a_former_owner_has_failed),
		UNIT_TEST(no_save_waits_for_a_plan_when_a_former_owner_has_failed),
		UNIT_TEST(an_earlier_request_does_not_count_for_a_node_that_has_missed_it),
		UNIT_TEST(nobody_lacks_a_share_where_there_are_too_few_partitions),
		UNIT_TEST(backups_are_level_again_after_a_death),
		UNIT_TEST(a_move_by_hand_stays_and_its_backup_finds_another_zone),
		UNIT_TEST(copies_stay_in_two_zones_while_both_move),
		UNIT_TEST(without_auto_rebalance_one_request_at_any_node_is_enough),
		UNIT_TEST(a_move_that_the_operator_cancels_is_not_begun_again),
		UNIT_TEST(moves_that_are_under_way_go_on_when_a_node_joins),
		UNIT_TEST(uneven_shares_are_corrected_without_a_change_of_members),
		UNIT_TEST(a_move_by_hand_stays_until_a_rebalance),
		UNIT_TEST(shares_are_corrected_only_if_all_members_want_it),
		UNIT_TEST(no_later_plan_undoes_a_cancel),
		UNIT_TEST(a_plan_whose_leader_dies_between_two_pieces_is_made_again),
		UNIT_TEST(a_node_that_fills_up_is_relieved_for_good),
		UNIT_TEST(a_node_is_relieved_only_after_a_restore),
		UNIT_TEST(relief_waits_for_a_restore_also_while_a_member_leaves),
		UNIT_TEST(backups_are_levelled_only_after_a_restore),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("goals", tests);
}
