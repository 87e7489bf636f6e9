/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters with copies and snapshots: a sample of seeds, and scripts for what seeds have found. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/recovery/recovery_state.h"
#include "dataplane/replication/replication_state.h"
#include "tests/simulation/broken_node.h"
#include "tests/simulation/disk_scenes.h"
#include "tests/simulation/sim_checks_saved.h"

static void files_count_and_losses_are_told(void)
{
	uint64_t restored = 0, told = 0;

	/* Few seeds lose a write, so the sample goes on until one has. */
	for (uint64_t seed = 1; seed <= (told > 0 ? 8 : 100); seed++) {
		const struct sim_counts counts =
			run(&(struct sim_options){ .seed = seed,
						   .copies = 2 + seed % 2,
						   .faults = SIM_FAULT_DISKS,
						   .is_every_fault = true });

		restored += counts.restored;
		told += counts.told;
	}
	CU_ASSERT(restored > 0);
	CU_ASSERT(told > 0);
}

static void a_broken_node_costs_nothing_with_or_without_its_disk(void)
{
	for (uint64_t seed = 1; seed <= 14; seed++) {
		struct sim_options options = { .seed = seed,
					       .faults = seed % 2 ? SIM_FAULT_SNAPSHOT
								  : SIM_FAULT_WIPE,
					       .is_every_fault = true };

		broken_node_choose(&options);
		run(&options);
	}
}

/* Runs seeds with all faults until so many of them have taken a partition from a file. */
static void restore_under_all_faults(uint32_t copies, uint32_t count)
{
	for (uint64_t seed = 1; seed <= 100 && count > 0; seed++) {
		const struct sim_options options = { .seed = seed,
						     .copies = copies,
						     .faults = SIM_FAULT_ALL };

		count -= run(&options).restored > 0;
	}
	CU_ASSERT_EQUAL(count, 0);
}

static void three_copies_are_restored_under_all_faults(void)
{
	restore_under_all_faults(3, 1);
}

static void two_copies_are_restored_under_all_faults(void)
{
	restore_under_all_faults(2, 5);
}

/* ---- scripts: node 0 owns all partitions at first ---- */

static const struct sim_layout with_witness = { .witnesses = 1u << 2 };

static struct sim_options stage(const struct sim_script *script, uint32_t node_count,
				const struct sim_layout *layout)
{
	return (struct sim_options){ .seed = 7,
				     .copies = 2,
				     .node_count = node_count,
				     .faults = SIM_FAULT_SNAPSHOT,
				     .is_every_fault = true,
				     .script = script,
				     .layout = layout };
}

static struct sim_counts play_in(void (*scene)(void *context, struct sim *sim), uint32_t node_count,
				 const struct sim_layout *layout)
{
	const struct sim_script script = { .run = scene };
	const struct sim_options options = stage(&script, node_count, layout);

	return run(&options);
}

static struct sim_counts play(void (*scene)(void *context, struct sim *sim), uint32_t node_count)
{
	return play_in(scene, node_count, NULL);
}

static void stop_at_once(struct sim *sim, uint32_t index)
{
	CU_ASSERT(sim_tell_to_stop(sim, index, 0));
	/* It waits until it no longer votes, for two seconds at most. */
	for (uint32_t ms = 0; ms < 2200 && sim->servers[index].node; ms++)
		sim_run_for(sim, MS, NULL);
	CU_ASSERT_PTR_NULL(sim->servers[index].node);
}

/* This grows with each write that has changed something, unlike the removal of an absent key. */
static uint64_t sum_told_versions(const struct sim *sim)
{
	uint64_t sum = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++)
		sum += sim->history.fates[p].version;
	return sum;
}

/* The first writes after a save are acknowledged before anything can be added to the file. */
static void crash_after_first_writes(void *context, struct sim *sim)
{
	uint64_t versions;

	(void)context;
	prepare(sim);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	snapshot_scheduler_order(sim->servers[0].node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US / 5, NULL);
	versions = sum_told_versions(sim);
	set_idle(sim, false);
	for (uint32_t i = 0; i < 1000 && sum_told_versions(sim) == versions; i++)
		sim_run_for(sim, 100, NULL);
	crash_all(sim);
}

static void the_first_write_after_a_save_is_told_as_lost(void)
{
	CU_ASSERT(play(crash_after_first_writes, 2).told > 0);
}

/* Node 0 has the file of a stop. Node 1 takes over, and crashes before any file knows that. */
static void forget_a_failover(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].disk->ticks_max = UINT16_MAX;
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	stop_at_once(sim, 0);
	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].gone = 1u << 0;
		sim->clients[i].refuge = 1;
	}
	set_idle(sim, false);
	sim_run_for(sim, 900000, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0));
	crash_all(sim);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].disk->ticks_max = 0;
}

static void a_failover_that_all_have_forgotten_is_told(void)
{
	CU_ASSERT(play(forget_a_failover, 2).told > 0);
}

static void expect_no_report(struct sim *sim)
{
	struct partition_loss loss;

	CU_ASSERT_FATAL(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	recovery_find_loss(sim->servers[0].node->cluster, &loss);
	CU_ASSERT_EQUAL(loss.last_ms, 0);
}

static void stop_all_twice(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	for (uint32_t round = 0; round < 2; round++) {
		for (uint32_t i = 0; i < sim->node_count; i++)
			stop_at_once(sim, i);
		expect_no_report(sim);
	}
}

static void a_cluster_that_is_stopped_tells_no_loss(void)
{
	CU_ASSERT(play(stop_all_twice, 3).restored > 0);
	CU_ASSERT(play_in(stop_all_twice, 3, &with_witness).restored > 0);
}

/* Node 1 is stopped when its claim of a partition of node 0 has just begun, and its workers are slow. */
static void stop_during_a_claim(void *context, struct sim *sim)
{
	bool is_claiming = false;
	uint32_t served = 0;

	(void)context;
	prepare(sim);
	stop_at_once(sim, 0);
	for (uint32_t i = 0; i < 100000 && !is_claiming; i++) {
		sim_run_for(sim, 20, NULL);
		is_claiming = join_of(sim->servers[1].node->cluster)->is_claiming;
	}
	CU_ASSERT(is_claiming);
	for (uint32_t worker = 0; worker < sim->worker_count; worker++)
		sim_stall_worker(sim, 1, worker, 900 * MS);
	stop_at_once(sim, 1);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		served += sim->history.fates[p].server == sim_node_id(1);
	CU_ASSERT(served > 0);
	stop_at_once(sim, 2);
	expect_no_report(sim);
}

static void a_stop_during_a_claim_tells_no_loss(void)
{
	play(stop_during_a_claim, 3);
}

static bool is_restored(struct sim *sim)
{
	return sim_node_serves(sim->servers[0].node, 0);
}

static bool is_taking(struct sim *sim)
{
	return sim->servers[0].taken & 1;
}

/* A save keeps node 0 from looking at what it has restored. Meanwhile it serves a partition, hands it over, and is its backup. */
static void move_during_a_save(void *context, struct sim *sim)
{
	struct server *owner = sim_server_of(sim, 0);

	(void)context;
	prepare(sim);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	/* The owner saves last, so that it takes the partitions from its own file. */
	snapshot_scheduler_order(owner->node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US / 4, NULL);
	crash_all(sim);
	set_idle(sim, false);
	start_all(sim);
	for (uint32_t i = 0; i < 200000 && !is_taking(sim); i++)
		sim_run_for(sim, 50, NULL);
	owner->node->snapshots->tick_us = UINT64_MAX;
	CU_ASSERT_FATAL(sim_run_for(sim, SECOND_US, is_restored));
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT(sim_order(sim, 1, 0));
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT(sim_is_backup(owner->node, 0));
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	owner->node->snapshots->tick_us = 0;
	sim_run_for(sim, SECOND_US / 5, NULL);
	sim_prove_death(sim, 1);
	sim_crash_node(sim, 1);
}

static void a_restore_drops_no_backup(void)
{
	play(move_during_a_save, 2);
}

/* Node 1 has loaded partitions that it does not own, and waits what becomes of them. Then it has the last copy of another one. */
static void stop_during_a_restore(void *context, struct sim *sim)
{
	struct sim_node *backup;

	(void)context;
	prepare(sim);
	CU_ASSERT(sim_order(sim, 1, 0));
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim_order(sim, 0, 0));
	sim->servers[1].node->snapshots->tick_us = UINT64_MAX;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	backup = sim->servers[1].node;
	/* One step after the join gives the saved replicas to the replica manager. */
	backup->snapshots->tick_us = UINT64_MAX;
	for (uint32_t i = 0; i < 200000 && !gossip_is_joined(backup->gossip); i++)
		sim_run_for(sim, 20, NULL);
	snapshot_restore_step(backup->snapshots->restore, true);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_is_backup(backup, 1));
	CU_ASSERT_FALSE(snapshot_restore_is_done(backup->snapshots->restore));
	sim_prove_death(sim, 0);
	sim_crash_node(sim, 0);
	sim_run_for(sim, SECOND_US / 10, NULL);
	stop_at_once(sim, 1);
}

static void a_node_that_is_still_restoring_saves_its_last_copies(void)
{
	play(stop_during_a_restore, 2);
}

/* Node 1 never comes back with its file, so only the witness could have known of the failover. */
static void give_up_the_target(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	forget_a_failover(context, sim);
	sim_wipe(sim, 1);
	sim_restart_node(sim, 0);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_give_up(sim->servers[0].node->cluster, "node-1", error), 0);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_restored));
}

static void a_failover_to_a_member_that_is_given_up_is_told(void)
{
	CU_ASSERT(play_in(give_up_the_target, 3, &with_witness).told > 0);
}

static void hold_snapshots(struct sim *sim, uint32_t index, bool is_held)
{
	sim->servers[index].node->snapshots->tick_us = is_held ? UINT64_MAX : 0;
}

static bool is_passed(struct sim *sim)
{
	return partition_map_owner(gossip_map(sim->servers[2].node->gossip), 0) == sim_node_id(1);
}

/* Nodes 0, 1 and 2 have ever newer files of partition 0, and node 3 knows that node 0 owns it. */
static void save_three_ages(struct sim *sim)
{
	prepare(sim);
	for (uint32_t i = 0; i < 3; i++) {
		hold_snapshots(sim, i, true);
		CU_ASSERT(sim_order(sim, (i + 1) % 3, 0));
		sim_run_for(sim, 4 * SECOND_US, NULL);
	}
	snapshot_scheduler_order(sim->servers[3].node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US, NULL);
}

/* Node 0 has not heard of node 2's file, and gives the partition to node 1. Node 2 has dropped what it loaded by then. */
static void pass_a_partition_twice(void *context, struct sim *sim)
{
	struct sim_node *newest;
	uint64_t version;

	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	start_all(sim);
	for (uint32_t i = 0; i < 3; i++)
		hold_snapshots(sim, i, true);
	newest = sim->servers[2].node;
	version = recovery_of(newest->cluster)->offers.ranks[0];
	recovery_offer_snapshot(newest->cluster, 0, 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	hold_snapshots(sim, 0, false);
	for (uint32_t i = 0; i < 500 && !is_passed(sim); i++) {
		sim->servers[1].watched_us = sim->now_us;
		sim_run_for(sim, SECOND_US / 100, NULL);
	}
	CU_ASSERT(is_passed(sim));
	recovery_offer_snapshot(newest->cluster, 0, version);
	cluster_exchange(newest->cluster, &gossip_self(sim->servers[1].node->gossip)->control,
			 GOSSIP_SCOPE_ALL,
			 (struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
	hold_snapshots(sim, 2, false);
	sim_run_for(sim, SECOND_US / 2, NULL);
	hold_snapshots(sim, 1, false);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(newest, 0));
}

static void a_partition_is_passed_on_until_it_reaches_the_newest_file(void)
{
	play(pass_a_partition_twice, 4);
}

/* The member with the newest file has offered it, and loses it before node 0 judges. */
static void lose_the_newest_file(void *context, struct sim *sim)
{
	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	start_all(sim);
	hold_snapshots(sim, 0, true);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	sim_crash_node(sim, 2);
	sim_wipe(sim, 2);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	hold_snapshots(sim, 0, false);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0));
}

static void the_second_newest_file_counts_when_the_newest_is_gone(void)
{
	play(lose_the_newest_file, 4);
}

static bool is_passed_to_node_2(struct sim *sim)
{
	return cluster_table_owner(cluster_owners(sim->servers[3].node->cluster), 0) ==
	       sim_node_id(2);
}

/* Node 2 is passed partition 0 for its file, and loses that before it has loaded it. Node 1 has the
 * next best file, and is away by then.
 */
static void lose_the_file_after_the_pass(void *context, struct sim *sim)
{
	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	start_all(sim);
	hold_snapshots(sim, 1, true);
	hold_snapshots(sim, 2, true);
	CU_ASSERT_FATAL(sim_run_for(sim, 20 * SECOND_US, is_passed_to_node_2));
	sim_crash_node(sim, 2);
	sim_wipe(sim, 2);
	sim_run_for(sim, 30 * SECOND_US, NULL); /* Another node takes its vote. */
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(cluster_has_lease(sim->servers[2].node->cluster));
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(i == 1 || !sim_node_serves(sim->servers[i].node, 0));
	sim_restart_node(sim, 1);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0));
}

static void a_pass_does_not_end_the_wait_for_a_member_that_goes_later(void)
{
	play(lose_the_file_after_the_pass, 5);
}

/* Node 0 has only the oldest file, and node 1 the next one. Node 2 has the newest, and stays away. */
static void claim_without_the_newest_file(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != 2)
			sim_restart_node(sim, i);
	}
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[1].node, 0));
	sim_forget_disk(sim, 2);
	CU_ASSERT_EQUAL(recovery_claim(sim->servers[0].node->cluster, 0, error), 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0));
}

static void a_claim_holds_for_the_node_that_is_passed_the_partition(void)
{
	play(claim_without_the_newest_file, 5);
}

/* Node 0 hears no offer until it has found that no instance has partition 0. */
static void miss_the_offers(void *context, struct sim *sim)
{
	struct sim_node *owner;

	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	start_all(sim);
	owner = sim->servers[0].node;
	for (uint32_t i = 0; i < 200000 && recovery_stage(owner->cluster, 0) == RECOVERY_IDLE;
	     i++) {
		gossip_free_offers(owner->cluster->gossip);
		sim_run_for(sim, 100, NULL);
	}
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[2].node, 0));
}

static void a_member_that_has_just_come_back_is_asked_for_its_file(void)
{
	play(miss_the_offers, 4);
}

static void set_apart(struct sim *sim, uint32_t index)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i == index)
			continue;
		sim_cut(sim, i, index);
		sim_cut(sim, index, i);
	}
}

static bool is_node_2_about_to_take(struct sim *sim)
{
	const struct sim_node *node = sim->servers[2].node;
	const struct partition *partition = unit_dataplane_partition(&node->dataplane, 0);

	return recovery_is_lost_here(node->cluster, 0) && !partition_is_importing(partition) &&
	       partition_epoch(partition) > partition_map_epoch(gossip_map(node->gossip), 0);
}

/* Node 2 is about to serve the newest file when it is cut off. An operator gives it up, and it is back before anybody serves. */
static void interrupt_a_restore(void *context, struct sim *sim)
{
	struct partition_claims claims;
	struct sim_node *newest;

	(void)context;
	save_three_ages(sim);
	crash_all(sim);
	start_all(sim);
	newest = sim->servers[2].node;
	for (uint32_t i = 0; i < 2000000 && !is_node_2_about_to_take(sim); i++) {
		/* Its worker has to finish the partition before the next step of the restore. */
		sim_turn_in(sim, 2, MS);
		sim_run_for(sim, 1, NULL); /* one event */
	}
	CU_ASSERT(is_node_2_about_to_take(sim));
	for (uint32_t i = 0; i < 3; i++)
		hold_snapshots(sim, i, true);
	set_apart(sim, 2);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_claim(sim->servers[3].node, sim->now_us, 0, &claims), 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(partition_map_owner(gossip_map(sim->servers[3].node->gossip), 0) != newest->id);
	sim_mend(sim);
	sim_run_for(sim, 12 * SECOND_US, NULL);
	for (uint32_t i = 0; i < 3; i++)
		hold_snapshots(sim, i, false);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(newest, 0));
}

static void a_file_is_on_offer_until_it_is_taken(void)
{
	play(interrupt_a_restore, 4);
}

/* The same, but the two have saved after the vote. Their files have newer items than the backup, which must therefore not take over. */
static void save_a_vote_against_the_backup(void *context, struct sim *sim)
{
	uint32_t backup, other;

	(void)context;
	prepare(sim);
	backup = sim_is_backup(sim->servers[1].node, 0) ? 1 : 2;
	other = 3 - backup;
	set_apart(sim, backup);
	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].gone = 1u << backup;
		sim->clients[i].refuge = 0;
	}
	sim_run_for(sim, 8 * SECOND_US, NULL);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US / 5, NULL);
	snapshot_scheduler_order(sim->servers[0].node->snapshots->scheduler);
	snapshot_scheduler_order(sim->servers[other].node->snapshots->scheduler);
	sim_run_for(sim, SECOND_US / 2, NULL);
	sim_crash_node(sim, 0);
	sim_crash_node(sim, other);
	sim_mend(sim);
	sim_restart_node(sim, 0);
	sim_restart_node(sim, other);
	sim_run_for(sim, 10 * SECOND_US, NULL);
}

static void a_saved_vote_outlives_the_crash_of_a_majority(void)
{
	CU_ASSERT(play(save_a_vote_against_the_backup, 3).restored > 0);
}

/* The survivor sees both processes end while it is in step, so there was no time for a vote. */
static void kill_two_of_three(void *context, struct sim *sim)
{
	const uint32_t *survivor = context;

	prepare(sim);
	for (uint32_t i = 1; i < 3; i++) {
		sim_prove_death(sim, (*survivor + i) % 3);
		sim_crash_node(sim, (*survivor + i) % 3);
	}
	sim_run_for(sim, 5 * SECOND_US, NULL);
	for (uint32_t i = 1; i < 3; i++)
		sim_restart_node(sim, (*survivor + i) % 3);
	expect_no_report(sim);
}

static void the_last_of_three_copies_tells_no_loss(void)
{
	for (uint32_t survivor = 0; survivor < 2; survivor++) {
		const struct sim_script script = { .run = kill_two_of_three, .context = &survivor };
		struct sim_options options = stage(&script, 3, NULL);

		options.copies = 3;
		run(&options);
	}
}

/* Two of the first three nodes end at once, and start from files that know nothing of the last moments. */
static void leave_only(struct sim *sim, uint32_t survivor)
{
	sim_repair(sim);
	for (uint32_t i = 0; i < 3; i++) {
		if (i == survivor)
			continue;
		sim_prove_death(sim, i);
		sim_crash_node(sim, i);
	}
	sim_run_for(sim, SECOND_US, NULL);
	for (uint32_t i = 0; i < 3; i++)
		sim_restart_node(sim, i);
}

/* The witness takes the place of node 1, which does not hear that. */
static void move_to_the_witness(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	hold_snapshots(sim, 0, true);
	hold_snapshots(sim, 2, true);
	sim->servers[1].defects = SIM_DEFECT_BUS_IN;
	CU_ASSERT(sim_order(sim, 2, 0));
	sim_run_for(sim, SECOND_US / 2, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[2].node, 0));
	leave_only(sim, 1);
}

static void a_forgotten_move_to_a_witness_is_told(void)
{
	CU_ASSERT(play_in(move_to_the_witness, 3, &with_witness).told > 0);
}

static struct sim_counts play_with_three_copies(void (*scene)(void *context, struct sim *sim),
						uint32_t node_count)
{
	const struct sim_script script = { .run = scene };
	struct sim_options options = stage(&script, node_count, NULL);

	options.copies = 3;
	return run(&options);
}

/* Node 1 is let go without a successor, and does not hear that. Then it stays. */
static void leave_and_stay(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	prepare(sim);
	hold_snapshots(sim, 0, true);
	hold_snapshots(sim, 2, true);
	sim->servers[1].defects = SIM_DEFECT_BUS_IN;
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[1].node, sim->now_us, true, error), 0);
	sim_run_for(sim, SECOND_US / 2, NULL);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[1].node, sim->now_us, false, error), 0);
	leave_only(sim, 1);
}

static void a_forgotten_leave_is_told(void)
{
	CU_ASSERT(play_with_three_copies(leave_and_stay, 3).told > 0);
}

/* Node 1 refuses its copy of partition 0, as without memory, and does not hear that it is let go. */
static void refuse_a_copy(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	hold_snapshots(sim, 0, true);
	hold_snapshots(sim, 2, true);
	sim->servers[1].defects = SIM_DEFECT_BUS_IN;
	replication_apply_stop(sim->servers[1].node->dataplane.node.cores[0]->replication->apply,
			       0);
	sim_run_for(sim, SECOND_US / 2, NULL);
	leave_only(sim, 1);
}

static void a_forgotten_refusal_is_told(void)
{
	CU_ASSERT(play_with_three_copies(refuse_a_copy, 3).told > 0);
}

static void kill_all_but_the_owner(void *context, struct sim *sim)
{
	(void)context;
	prepare(sim);
	leave_only(sim, 0);
	expect_no_report(sim);
}

static void an_owner_that_sees_the_others_end_tells_no_loss(void)
{
	play(kill_all_but_the_owner, 3);
	play_in(kill_all_but_the_owner, 3, &with_witness);
}

static void kill_two_after_a_removal(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	prepare(sim);
	sim_crash_node(sim, 3);
	sim->servers[3].is_away = true;
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(sim->servers[0].node, sim->now_us, "node-3", true, error),
			0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	leave_only(sim, 1);
	expect_no_report(sim);
}

static void a_member_that_has_long_gone_causes_no_report(void)
{
	play_with_three_copies(kill_two_after_a_removal, 4);
}

/* No file has the votes, so the owner does not know after its crash that node 1 is in step. */
static void remove_after_a_crash(void *context, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE] = "";

	(void)context;
	prepare(sim);
	sim_cut(sim, 0, 1);
	sim_cut(sim, 1, 0);
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_node_remove(sim->servers[0].node, sim->now_us, "node-1", false, error) != 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "last copy"));
}

static void a_node_that_has_just_started_does_not_remove_the_last_copy(void)
{
	play(remove_after_a_crash, 2);
}

/* After a loss that is told, the check is made to believe that a move loses a write. */
static void feign_a_second_loss(void *context, struct sim *sim)
{
	crash_after_first_writes(context, sim);
	start_all(sim);
	CU_ASSERT_FATAL(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim->history.violation.invariant, 0);
	sim->history.fates[0].version = UINT64_MAX;
	CU_ASSERT(sim_order(sim, 1, 0));
	sim_run_for(sim, 3 * SECOND_US, NULL);
}

static void an_earlier_report_hides_no_loss_from_the_check(void)
{
	const struct sim_script script = { .run = feign_a_second_loss };
	const struct sim_options options = stage(&script, 2, NULL);
	struct sim_result result;

	sim_run(&options, &result);
	CU_ASSERT_EQUAL(result.violation.invariant, 17);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(files_count_and_losses_are_told),
		UNIT_TEST(a_broken_node_costs_nothing_with_or_without_its_disk),
		UNIT_TEST(three_copies_are_restored_under_all_faults),
		UNIT_TEST(two_copies_are_restored_under_all_faults),
		UNIT_TEST(the_first_write_after_a_save_is_told_as_lost),
		UNIT_TEST(a_failover_that_all_have_forgotten_is_told),
		UNIT_TEST(a_cluster_that_is_stopped_tells_no_loss),
		UNIT_TEST(a_restore_drops_no_backup),
		UNIT_TEST(a_node_that_is_still_restoring_saves_its_last_copies),
		UNIT_TEST(a_failover_to_a_member_that_is_given_up_is_told),
		UNIT_TEST(a_partition_is_passed_on_until_it_reaches_the_newest_file),
		UNIT_TEST(the_second_newest_file_counts_when_the_newest_is_gone),
		UNIT_TEST(a_pass_does_not_end_the_wait_for_a_member_that_goes_later),
		UNIT_TEST(a_claim_holds_for_the_node_that_is_passed_the_partition),
		UNIT_TEST(a_member_that_has_just_come_back_is_asked_for_its_file),
		UNIT_TEST(a_file_is_on_offer_until_it_is_taken),
		UNIT_TEST(a_saved_vote_outlives_the_crash_of_a_majority),
		UNIT_TEST(the_last_of_three_copies_tells_no_loss),
		UNIT_TEST(a_forgotten_move_to_a_witness_is_told),
		UNIT_TEST(a_forgotten_leave_is_told),
		UNIT_TEST(a_forgotten_refusal_is_told),
		UNIT_TEST(an_owner_that_sees_the_others_end_tells_no_loss),
		UNIT_TEST(a_member_that_has_long_gone_causes_no_report),
		UNIT_TEST(a_node_that_has_just_started_does_not_remove_the_last_copy),
		UNIT_TEST(an_earlier_report_hides_no_loss_from_the_check),
		UNIT_TEST(a_stop_during_a_claim_tells_no_loss),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("disks", tests);
}
