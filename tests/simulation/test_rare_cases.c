/* SPDX-License-Identifier: BSD-3-Clause */
/* What random seeds meet too seldom to show a protection: each case is made by a script. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/recovery/recovery_state.h"
#include "tests/simulation/cluster_scenes.h"
#include "tests/simulation/copy_failpoint.h"
#include "tests/simulation/file_scenes.h"
#include "tests/simulation/scenes.h"

static void play(void (*scene)(void *context, struct sim *sim))
{
	run(&(struct sim_options){
		.seed = 7, .node_count = 3, .script = &(struct sim_script){ .run = scene } });
}

/* The operator's claim accepts a loss, but ends without one because a note of the owner arrives. The owner is removed later. */
static void remove_after_a_claim_has_ended(void *context, struct sim *sim)
{
	struct sim_node *node;
	struct note_packet notes = { 0 };
	struct partition_claims claims;
	struct partition_loss loss;

	(void)context;
	sim_crash_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	node = sim->servers[find_leader(sim)].node; /* It takes the partitions after a removal. */
	CU_ASSERT_EQUAL(sim_node_claim(node, sim->now_us, 0, &claims), 0);
	cluster_upper(node->cluster)
		->act(node->cluster, &(struct gossip_action){ .kind = GOSSIP_NOTES_TOLD,
							      .id = sim_node_id(0),
							      .notes = &notes });
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(node, sim->now_us, "node-0", true, claims.error), 0);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	recovery_find_loss(node->cluster, &loss);
	CU_ASSERT(partition_set_has(&loss.partitions, 0));
}

static void a_claim_that_has_ended_hides_no_later_loss(void)
{
	play(remove_after_a_claim_has_ended);
}

static bool is_import_known(struct sim *sim)
{
	return node_is_importing(
		&membership_find(cluster_members(sim->servers[2].node->cluster), sim_node_id(1))
			 ->node,
		0);
}

/* Both ends of a move crash, and only the owner returns. The scene plays the part of snapshot/, whose load fails after the claim. */
SCENE(a_claim_outlasts_a_failed_load, .copies = 1, .node_count = 5)
{
	struct partition_claims claims;
	struct sim_node *owner;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	sim_crash_node(sim, 0);
	CU_ASSERT_FATAL(sim_order(sim, 1, 0) && sim_run_for(sim, SECOND_US, is_import_known));
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	owner = sim->servers[0].node;
	CU_ASSERT_PTR_NOT_NULL_FATAL(recovery_find_possible_holder(owner->cluster, 0));
	CU_ASSERT_EQUAL(sim_node_claim(owner, sim->now_us, 0, &claims), 0);
	sim->is_given_up[0] = sim->is_loss_accepted[0] = true;
	recovery_at(owner->cluster, 0)->source = RECOVERY_TO_BE_LOADED;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(recovery_stage(owner->cluster, 0), RECOVERY_CLEARED);
	recovery_forget_snapshot(owner->cluster, 0);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(owner, 0));
}

static bool does_node_1_serve(struct sim *sim)
{
	return sim_node_serves(sim->servers[1].node, 0);
}

/* Node 0 has just closed its streams from node 1. After a hand-over it would be a backup on such a
 * stream, and take the partition back.
 */
SCENE(partitions_do_not_return_over_a_closed_stream, .copies = 2, .node_count = 3)
{
	struct node_instance instance = { .id = sim_node_id(1) };

	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_FATAL(sim_node_serves(sim->servers[0].node, 0));
	instance.generation = gossip_self(sim->servers[1].node->gossip)->generation;
	manager_note_closed(
		(struct replica_manager *)migrator_manager(sim->servers[0].node->migrator),
		&instance);
	CU_ASSERT(sim_order(sim, 1, 0));
	CU_ASSERT_FALSE(sim_run_for(sim, 2 * SECOND_US, does_node_1_serve));
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, does_node_1_serve));
}

/* Returns the rank of a partition in the node's file. */
static uint64_t filed_rank(const struct sim *sim, uint32_t index, uint32_t partition)
{
	return recovery_of(cluster_at(sim, index))->offers.ranks[partition];
}

/* The owner saves, clients write, and the backup saves. Both files are of the present epoch, so only
 * their versions show that the owner has to save again.
 */
SCENE(an_owner_saves_for_a_leaving_backup_with_a_newer_file, .copies = 2, .node_count = 2,
      .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true)
{
	char error[CLUSTER_ERROR_SIZE];
	uint64_t saved_version;

	sim_set_pauses(sim, 20 * MS);
	prepare(sim);
	/* Both nodes restart without periodic saves. */
	for (uint32_t i = 0; i < 2; i++) {
		sim->servers[i].disk->interval_ms = 0;
		sim_crash_node(sim, i);
		sim_restart_node(sim, i);
		sim_run_for(sim, 10 * SECOND_US, NULL);
	}
	CU_ASSERT_FATAL(sim_node_serves(sim->servers[0].node, 0) && are_all_copied(sim));
	save_at(sim, 0);
	saved_version = served_version(sim);
	RUN_UNTIL(sim, 10000, served_version(sim) > saved_version);
	let_clients_rest(sim);
	save_at(sim, 1);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT_EQUAL(version_epoch(filed_rank(sim, 0, p)),
				cluster_entry(cluster_at(sim, 0), p)->epoch);
	CU_ASSERT(filed_rank(sim, 1, 0) > filed_rank(sim, 0, 0));
	CU_ASSERT_PTR_NOT_NULL(recovery_find_unsaved(sim->servers[1].node->cluster));
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[1].node, sim->now_us, true, error), 0);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, has_a_node_left));
}

SCENE(a_leaving_node_that_is_stopped_with_its_copies_is_expected_back, .copies = 2, .node_count = 3,
      .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true)
{
	char error[CLUSTER_ERROR_SIZE];
	const struct member *member;

	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL_FATAL(sim_node_leave(sim->servers[0].node, sim->now_us, true, error), 0);
	sim_node_say_goodbye(sim->servers[0].node, sim->now_us);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 100 * MS, NULL);
	member = membership_find(cluster_members(sim->servers[1].node->cluster), sim_node_id(0));
	CU_ASSERT(member_state(member) == MEMBER_LEFT && member_may_serve_again(member));
}

static const struct replica *find_replica(const struct sim *sim, uint32_t index)
{
	return &migrator_manager(sim->servers[index].node->migrator)->replica[0];
}

/* Returns the node to which node 0 sends a copy of partition 0 that is in this state, or 0. */
static uint32_t find_copy(const struct sim *sim, enum sent_state state)
{
	for (uint32_t i = 1; i < sim->node_count; i++) {
		const struct sent_copy *copy =
			sending_find((struct replica *)find_replica(sim, 0), sim_node_id(i));

		if (copy && copy->state == state)
			return i;
	}
	return 0;
}

static bool is_copy_being_checked(struct sim *sim)
{
	return find_copy(sim, SENT_CHECKING) != 0;
}

/* The owner loses the bus just before it can name its new backup, and then the data network. That node keeps its copy, because it may be named yet. */
SCENE(an_unnamed_copy_of_an_expired_owner_holds_up_no_leave, .copies = 2, .node_count = 5,
      .partition_count = 1)
{
	char error[CLUSTER_ERROR_SIZE];
	uint32_t backup;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	backup = find_copy(sim, SENT_NEEDED);
	sim_prove_death(sim, backup);
	sim_crash_node(sim, backup);
	sim_restart_node(sim, backup);
	step_until(sim, is_copy_being_checked);
	backup = find_copy(sim, SENT_CHECKING);
	sim->servers[0].defects = SIM_DEFECT_BUS;
	sim_run_for(sim, 100 * MS, NULL);
	sim->servers[0].defects |= SIM_DEFECT_DATA;
	sim_run_for(sim, 25 * SECOND_US, NULL);
	CU_ASSERT(replica_is(find_replica(sim, backup), MANAGER_CLOSED));
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[backup].node, sim->now_us, true, error), 0);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, has_a_node_left));
	sim_repair(sim);
}

/* Only the two nodes that crash know the entry which names the third one as a backup. So its copy is not used, and the loss is reported. */
SCENE(a_backup_that_a_new_era_forgets_is_reported_as_lost, .copies = 2, .node_count = 3,
      .partition_count = 1, .faults = SIM_FAULT_MAJORITY, .is_every_fault = true)
{
	struct partition_loss loss;
	uint32_t backup;

	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	backup = 3 - find_copy(sim, SENT_NEEDED);
	CU_ASSERT(sim_order(sim, backup, 0));
	step_until(sim, is_copy_being_checked);
	sim->servers[backup].defects = SIM_DEFECT_BUS_IN;
	sim_run_for(sim, 500 * MS, NULL);
	CU_ASSERT_EQUAL(cluster_entry(cluster_at(sim, 0), 0)->backups[0].id, sim_node_id(backup));
	CU_ASSERT_NOT_EQUAL(cluster_entry(cluster_at(sim, backup), 0)->backups[0].id,
			    sim_node_id(backup));
	sim_crash_node(sim, 0);
	sim_crash_node(sim, 3 - backup);
	sim_run_for(sim, SECOND_US, NULL);
	sim_repair(sim);
	start_all(sim);
	sim_run_for(sim, 60 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim->result->counts.eras, 1);
	recovery_find_loss(cluster_at(sim, backup), &loss);
	CU_ASSERT(partition_set_has(&loss.partitions, 0));
}

/* The nodes return as caches, which have too few slabs for all sizes of their items. */
SCENE(a_cache_starts_with_the_part_of_its_file_that_fits, WITH_DISKS, .node_count = 3,
      .worker_count = 2)
{
	prepare(sim);
	let_clients_rest(sim);
	save_at(sim, 0);
	sim->history.is_evicting = true;
	crash_all(sim);
	start_all(sim);
	CU_ASSERT(sim->servers[0].node->snapshots->is_loaded_in_part);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0));
}

static bool is_settled_with_an_old_copy(struct sim *sim)
{
	const struct replica *replica = migrator_manager(sim->servers[1].node->migrator)->replica;

	return replica && replica->spare.kind == SPARE_OLD && replica_is(replica, MANAGER_IDLE) &&
	       sim_is_settled(sim);
}

/* The backup returns with fewer slabs than its owner's items come to have sizes. */
SCENE(a_cluster_settles_with_the_old_copy_of_a_backup_that_is_too_small, .copies = 2,
      .node_count = 3, .partition_count = 1, .layout = &(struct sim_layout){ .witnesses = 4u })
{
	sim_run_for(sim, 3 * SECOND_US, NULL);
	let_clients_rest(sim);
	for (uint32_t key = 0; key < sim->history.key_count; key++) {
		if (sim->history.keys[key].is_counter)
			continue;
		CU_ASSERT(sim_client_try(&sim->clients[0], sim->now_us, SIM_REMOVE, key, 0));
		sim_plan_client(sim, 0);
		sim_run_for(sim, 20 * MS, NULL);
		RUN_UNTIL(sim, 100, sim->clients[0].state == SIM_CLIENT_RESTING);
	}
	sim->history.is_evicting = true;
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_count_copies(sim, 0), 2);
	sim_set_pauses(sim, 100 * MS);
	set_idle(sim, false);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_settled_with_an_old_copy));
}

/* One answer tells the client of a newer map and sends it to another node. Its next read may be
 * forwarded and tell it nothing, so it has to take that map.
 */
SCENE(a_client_that_is_redirected_takes_the_map, .copies = 2, .node_count = 3, .partition_count = 4,
      .is_auto = true, .faults = SIM_FAULT_REBIRTH, .is_every_fault = true)
{
	struct sim_client *client = &sim->clients[0];
	uint64_t redirected;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	let_clients_rest(sim);
	client->options.shares_reads = true;
	redirected = client->counts.redirected;
	for (uint32_t key = 0; key < sim->history.key_count; key++) {
		for (uint32_t p = 0; p < sim->partition_count; p++)
			client->owners[p] =
				(uint32_t)((sim->owners[p] >> 32) + 1) % sim->node_count;
		client->map_version = 0;
		sim_client_verify(client, sim->now_us, key);
		sim_plan_client(sim, 0);
		sim_run_for(sim, 100 * MS, NULL);
		for (uint32_t p = 0; p < sim->partition_count; p++)
			CU_ASSERT_EQUAL(client->owners[p], sim->owners[p] >> 32);
	}
	CU_ASSERT(client->counts.redirected > redirected);
}

/* Seeds seal only with --seal. These have one to three copies. */
static void sealed_nodes_keep_the_invariants(void)
{
	uint64_t sealed = 0;

	for (uint32_t seed = 1; seed <= 6; seed++)
		sealed += run(&(struct sim_options){ .seed = seed,
						     .copies = 1 + seed % 3,
						     .is_sealing = true,
						     .faults = SIM_FAULT_ALL })
				  .sealed;
	CU_ASSERT(sealed > 0);
}

/* Node 1 is cut off with the last copies. Node 2 knows only an earlier instance of it, as it would
 * after a restart from a snapshot.
 */
SCENE(the_last_copy_of_an_unknown_instance_is_not_removed, .copies = 2, .node_count = 5,
      .partition_count = 4, .layout = &(struct sim_layout){ .witnesses = ~3u, .proxies = 2u })
{
	char error[CLUSTER_ERROR_SIZE] = "";
	struct member *known;

	sim_set_pauses(sim, 100 * MS);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	sim_cut_group_off(sim, 1u << 1);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(cluster_has_lease(cluster_at(sim, 2)));
	known = (struct member *)(uintptr_t)membership_find(cluster_members(cluster_at(sim, 2)),
							    sim_node_id(1));
	known->node.generation--;
	CU_ASSERT(sim_node_remove(sim->servers[2].node, sim->now_us, "node-1", false, error) < 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "may have the last copy"));
	known->node.generation++;
	sim_mend(sim);
	sim_restart_node(sim, 0);
}

static void cut_links_of(struct sim *sim, uint32_t index)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim_cut(sim, i, index);
		sim_cut(sim, index, i);
	}
}

/* Two voters are removed as off for good, and start again while the survivor hears nothing. They go on as a majority of the earlier era. */
static void restart_removed_voters(void *context __rte_unused, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	prepare(sim);
	let_clients_rest(sim);
	sim_crash_node(sim, 1);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	for (uint32_t i = 1; i <= 2; i++) {
		CU_ASSERT(sim_node_remove(sim->servers[0].node, sim->now_us,
					  i == 1 ? "node-1" : "node-2", true, error) == 0);
		sim->servers[i].off_instance = sim->servers[i].instance;
	}
	sim_run_for(sim, 20 * SECOND_US, NULL);
	cut_links_of(sim, 0);
	sim_restart_node(sim, 1);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(sim_is_stranded(sim, 1) && sim_is_stranded(sim, 2));
}

static void removed_voters_that_go_on_alone_report_a_fork(void)
{
	const struct sim_options options = {
		WITH_DISKS,
		.seed = 1,
		.copies = 2,
		.node_count = 3,
		.script = &(struct sim_script){ .run = restart_removed_voters },
	};

	CU_ASSERT(run(&options).stranded > 0);
}

/* Node 2 has just become a voter when the only node that knows it loses its disk. That node begins an era with one that was cut off. */
static void forget_a_voter(void *context __rte_unused, struct sim *sim)
{
	sim_set_pauses(sim, 100 * MS);
	prepare(sim);
	/* Node 1 has no vote, so node 0 is a majority by itself. */
	cut_links_of(sim, 1);
	sim_restart_node(sim, 2);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(raft_is_voter(cluster_raft(cluster_at(sim, 2))));
	sim_crash_node(sim, 0);
	sim_wipe(sim, 0);
	sim_mend(sim);
	cut_links_of(sim, 2);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 40 * SECOND_US, NULL);
	CU_ASSERT(sim_is_stranded(sim, 2));
}

static void a_voter_that_a_new_era_never_knew_reports_a_fork(void)
{
	const struct sim_options options = {
		WITH_DISKS,
		.seed = 1,
		.copies = 2,
		.node_count = 3,
		.is_cache = true,
		.layout = &(struct sim_layout){ .proxies = 1u << 1, .away = 1u << 2 },
		.script = &(struct sim_script){ .run = forget_a_voter },
	};

	CU_ASSERT_EQUAL(run(&options).stranded, 1);
}

/* One of two voters is removed as off for good. The other one goes on and loses its disk, and then the first returns with its files. */
SCENE(a_removed_voter_continues_a_cluster_that_has_forgotten_all, WITH_DISKS, .copies = 1,
      .node_count = 2, .is_cache = true)
{
	char error[CLUSTER_ERROR_SIZE];

	sim_set_pauses(sim, 100 * MS);
	prepare(sim);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(sim_node_remove(sim->servers[1].node, sim->now_us, "node-0", true, error) == 0);
	sim->servers[0].off_instance = sim->servers[0].instance;
	sim->servers[0].remover = 1;
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->is_given_up[p] = true;
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, does_node_1_serve));
	sim_crash_node(sim, 1);
	sim_wipe(sim, 1);
	CU_ASSERT(sim->result->counts.forgotten_epochs > 0);
	start_all(sim);
}

/* Node 1 has heard an offer of node 3, and passes the partition just when that node has left. */
SCENE(a_partition_that_was_passed_to_a_node_that_has_left_is_served, .copies = 1, .node_count = 4,
      .partition_count = 1)
{
	char error[CLUSTER_ERROR_SIZE];
	struct partition_loss loss;
	struct cluster *cluster;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	cluster = cluster_at(sim, 1);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[3].node, sim->now_us, true, error), 0);
	CU_ASSERT_FATAL(sim_run_for(sim, 30 * SECOND_US, has_a_node_left));
	sim_cut_group_off(sim, 1u << 3); /* The simulator starts it again soon. */
	sim_crash_node(sim, 0);
	sim->is_given_up[0] = true;
	sim_run_for(sim, 30 * SECOND_US, NULL);
	cluster_propose(cluster, &(struct table_command){
					 .verb = TABLE_PASS_VACANT,
					 .instance = cluster_instance(cluster),
					 .epoch = cluster_entry(cluster, 0)->epoch,
					 .change = cluster_entry(cluster, 0)->change,
					 .next = { .epoch = cluster_entry(cluster, 0)->epoch + 2,
						   .owner.id = sim_node_id(3) } });
	cluster_send_proposals(cluster);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[1].node, 0) ||
		  sim_node_serves(sim->servers[2].node, 0));
	recovery_find_loss(cluster, &loss);
	CU_ASSERT(partition_set_has(&loss.partitions, 0));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_claim_that_has_ended_hides_no_later_loss),
		UNIT_TEST(a_claim_outlasts_a_failed_load),
		UNIT_TEST(a_leaving_node_that_is_stopped_with_its_copies_is_expected_back),
		UNIT_TEST(partitions_do_not_return_over_a_closed_stream),
		UNIT_TEST(an_owner_saves_for_a_leaving_backup_with_a_newer_file),
		UNIT_TEST(a_backup_that_a_new_era_forgets_is_reported_as_lost),
		UNIT_TEST(a_cache_starts_with_the_part_of_its_file_that_fits),
		UNIT_TEST(a_cluster_settles_with_the_old_copy_of_a_backup_that_is_too_small),
		UNIT_TEST(a_client_that_is_redirected_takes_the_map),
		UNIT_TEST(sealed_nodes_keep_the_invariants),
		UNIT_TEST(an_unnamed_copy_of_an_expired_owner_holds_up_no_leave),
		UNIT_TEST(the_last_copy_of_an_unknown_instance_is_not_removed),
		UNIT_TEST(removed_voters_that_go_on_alone_report_a_fork),
		UNIT_TEST(a_voter_that_a_new_era_never_knew_reports_a_fork),
		UNIT_TEST(a_removed_voter_continues_a_cluster_that_has_forgotten_all),
		UNIT_TEST(a_partition_that_was_passed_to_a_node_that_has_left_is_served),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("rare cases", tests);
}
