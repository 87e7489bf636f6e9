/* SPDX-License-Identifier: BSD-3-Clause */
/* A cluster's life with its table: nodes that die and are replaced, proxies, elections and broken links. */
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/health/margin.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "tests/simulation/disk_scenes.h"
#include "tests/simulation/cluster_scenes.h"
#include "tests/simulation/copy_failpoint.h"
#include "tests/unit/map_count.h"
#include "controlplane/health/findings.h"
#include "controlplane/table/table_message.h"

#define CALM_PAUSE_US 20000u

static uint32_t find_running(const struct sim *sim)
{
	uint32_t index = 0;

	while (!sim->servers[index].node)
		index++;
	return index;
}

static bool votes(const struct sim *sim, uint32_t index)
{
	return raft_voters_find(&cluster_raft(cluster_at(sim, find_leader(sim)))->saved.base.voters,
				sim_node_id(index)) < RAFT_VOTER_COUNT_MAX;
}

static bool is_cut_off(const struct sim *sim, uint32_t index)
{
	return (sim->cutoff.group >> index & 1) || sim->servers[index].defects != 0;
}

static bool is_all_served(struct sim *sim)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 0; i < sim->node_count; i++)
			count += sim->servers[i].node && !is_cut_off(sim, i) &&
				 sim_node_serves(sim->servers[i].node, p);
	}
	return count == sim->partition_count;
}

static bool survives_a_failure(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node && cluster_margin(cluster_at(sim, i)).failures == 0)
			return false;
	}
	return true;
}

static void begin(struct sim *sim)
{
	sim_set_pauses(sim, CALM_PAUSE_US);
	sim_run_for(sim, 5 * SECOND_US, NULL);
}

static void kill_node(struct sim *sim, uint32_t index)
{
	sim_prove_death(sim, index);
	sim_crash_node(sim, index);
}

/* Whether all running nodes that have no fault keep their leases for that long. */
static bool healthy_serve_for(struct sim *sim, uint64_t duration_us)
{
	bool do_all = true;

	for (uint64_t end_us = sim->now_us + duration_us;
	     sim->now_us < end_us && sim->history.violation.invariant == 0;) {
		sim_run_for(sim, 10 * MS, NULL);
		for (uint32_t i = 0; i < sim->node_count; i++)
			do_all &= !sim->servers[i].node || sim->servers[i].is_away ||
				  is_cut_off(sim, i) || sim_node_is_open(sim->servers[i].node);
	}
	return do_all;
}

/* ---- deaths ---- */

/* The simulation has 21 names, so the test with real nodes goes on to twenty deaths. */
SCENE(leaders_die_in_a_row_and_are_replaced_under_new_names, .copies = 2,
      .node_count = SIM_NODE_MAX, .is_auto = true, .partition_count = 4,
      .layout = &(struct sim_layout){ .away = ~7u })
{
	begin(sim);
	sim->forgives_nothing = true;
	for (uint32_t next = 3; next < sim->node_count; next++) {
		uint32_t leader = find_leader(sim);

		if (next % 2 == 0)
			sim_prove_death(sim, leader);
		sim_crash_node(sim, leader);
		CU_ASSERT_FATAL(
			sim_run_for(sim, (next % 2 == 0 ? 1 : 5) * SECOND_US, is_all_served));
		sim->first_seed = find_running(sim);
		sim_restart_node(sim, next);
		sim_run_for(sim, 4 * SECOND_US, NULL);
		CU_ASSERT_FATAL(sim_run_for(sim, 20 * SECOND_US, survives_a_failure));
	}
	CU_ASSERT_EQUAL(sim->result->counts.eras, 0);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim->first_seed = find_running(sim);
		sim_restart_node(sim, i);
	}
}

static bool has_new_leader(struct sim *sim)
{
	return cluster_raft(cluster_at(sim, 1))->role == RAFT_LEADER ||
	       cluster_raft(cluster_at(sim, 2))->role == RAFT_LEADER;
}

/* The leader's last heartbeats arrive after the proof of its end, and before the other two reach each other. */
SCENE(a_late_heartbeat_does_not_delay_the_election, .node_count = 3)
{
	struct node_instance instance;

	begin(sim);
	CU_ASSERT_EQUAL_FATAL(find_leader(sim), 0);
	instance = (struct node_instance){ sim_node_id(0),
					   gossip_self(sim->servers[0].node->gossip)->generation };
	sim_cut(sim, 1, 2);
	sim_cut(sim, 2, 1);
	for (uint32_t i = 1; i < 3; i++)
		cluster_prove_end(cluster_at(sim, i), &instance);
	sim_run_for(sim, 250 * MS, NULL);
	sim_crash_node(sim, 0);
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, 600 * MS, has_new_leader));
	sim->first_seed = 1;
	sim_restart_node(sim, 0);
}

SCENE(a_cluster_that_was_shrunk_by_stops_fails_over, .copies = 2, .node_count = 5, .is_auto = true)
{
	begin(sim);
	for (uint32_t i = 3; i < 5; i++) {
		CU_ASSERT(sim_tell_to_stop(sim, i, 10000));
		sim->servers[i].is_away = true;
		sim_run_for(sim, 4 * SECOND_US, NULL);
		CU_ASSERT_PTR_NULL_FATAL(sim->servers[i].node);
	}
	CU_ASSERT_EQUAL(count_findings(cluster_at(sim, 0), "stopped"), 2);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, survives_a_failure));
	sim->forgives_nothing = true;
	kill_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, SECOND_US, is_all_served));
}

SCENE(the_last_node_serves_on_when_the_others_stop_at_once, .node_count = 3)
{
	begin(sim);
	for (uint32_t i = 1; i < 3; i++) {
		CU_ASSERT(sim_tell_to_stop(sim, i, 0));
		sim->servers[i].is_away = true;
		sim_run_for(sim, 200 * MS, NULL);
		CU_ASSERT_PTR_NULL(sim->servers[i].node);
	}
	CU_ASSERT(healthy_serve_for(sim, 10 * SECOND_US));
}

SCENE(a_node_leaves_beside_a_dead_member, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	begin(sim);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[0].node, sim->now_us, true, error), 0);
	sim->servers[0].is_away = true;
	/* The simulation may start node 0 again after its leave. */
	for (uint32_t i = 0; i < 700 && (!has_a_node_left(sim) || !sim->servers[0].node); i++) {
		sim_run_for(sim, 10 * MS, NULL);
		CU_ASSERT(sim_node_is_open(sim->servers[1].node));
	}
	CU_ASSERT(has_a_node_left(sim));
}

/* Node 2 owns nothing, so only the cut keeps it from leaving at once. */
SCENE(a_node_that_is_cut_off_leaves_only_when_the_others_hear_it, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	begin(sim);
	sim_cut_group_off(sim, 1u << 2);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[2].node, sim->now_us, true, error), 0);
	sim_run_for(sim, 60 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim->result->counts.departures, 0);
	sim_mend(sim);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim->result->counts.departures, 1);
}

/* Its routes would otherwise tell the first clients that waiting is of no use. */
SCENE(a_node_that_has_just_joined_does_not_count_as_cut_off, .node_count = 3)
{
	begin(sim);
	sim_crash_node(sim, 2);
	sim_restart_node(sim, 2);
	while (!gossip_is_joined(sim->servers[2].node->gossip))
		sim_run_for(sim, 1, NULL);
	sim_cut_group_off(sim, 1u << 2);
	CU_ASSERT_FALSE(cluster_sees_majority(cluster_at(sim, 2)));
	CU_ASSERT_FALSE(cluster_at(sim, 2)->is_cut_off);
	sim_run_for(sim, (MEMBERSHIP_MAJORITY_WINDOW_MS + 500) * MS, NULL);
	CU_ASSERT(cluster_at(sim, 2)->is_cut_off);
}

static void take_late_ask(struct sim *sim, const struct table_member *member, uint64_t asked_ms)
{
	const struct table_packet ask = { .kind = TABLE_ASK,
					  .raft.from = { member->instance.id, member->storage_id },
					  .member = *member,
					  .asked_ms = asked_ms };
	uint8_t bytes[TABLE_PACKET_SIZE_MAX];

	CU_ASSERT_EQUAL(table_node_take(cluster_at(sim, 1)->table.node,
					cluster_now(cluster_at(sim, 1)), bytes,
					table_packet_encode(&ask, bytes)),
			0);
	sim_run_for(sim, 5 * MS, NULL);
}

SCENE(late_asks_make_no_voter_of_a_node_that_has_left, .node_count = 2)
{
	char error[CLUSTER_ERROR_SIZE];
	struct table_member member;

	begin(sim);
	member = *cluster_table_find(cluster_table_of(cluster_at(sim, 0)), sim_node_id(0));
	member.version = 0;
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[0].node, sim->now_us, true, error), 0);
	while (sim->servers[0].node && sim->now_us < 30 * SECOND_US)
		sim_run_for(sim, 100 * MS, NULL);
	RUN_UNTIL(sim, 200,
		  !cluster_table_find(cluster_table_of(cluster_at(sim, 1)), sim_node_id(0)));
	for (uint64_t asked_ms = 1; asked_ms <= 3; asked_ms++)
		take_late_ask(sim, &member, asked_ms);
	CU_ASSERT_PTR_NULL(
		cluster_table_find(cluster_table_of(cluster_at(sim, 1)), sim_node_id(0)));
	CU_ASSERT_EQUAL(cluster_raft(cluster_at(sim, 1))->saved.base.voters.count, 1);
}

SCENE(dead_proxies_stop_nothing, .is_cache = true, .node_count = 7,
      .layout = &(struct sim_layout){ .proxies = 0x78 })
{
	begin(sim);
	for (uint32_t i = 3; i < 7; i++) {
		CU_ASSERT_FALSE(votes(sim, i));
		sim_crash_node(sim, i);
	}
	CU_ASSERT(healthy_serve_for(sim, 20 * SECOND_US));
	kill_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, is_all_served));
}

SCENE(the_only_node_that_may_vote_does_not_leave, .node_count = 3,
      .layout = &(struct sim_layout){ .proxies = 0x6 })
{
	char error[CLUSTER_ERROR_SIZE];

	begin(sim);
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		sim_order(sim, 1, p);
		sim_run_for(sim, 200 * MS, NULL);
	}
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[0].node, sim->now_us, true, error), -EPERM);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "may vote"));
}

SCENE(only_a_dead_member_that_holds_nothing_is_forgotten, .node_count = 5, .forget_ms = 30000)
{
	begin(sim);
	sim_crash_node(sim, 0);
	sim_crash_node(sim, 4);
	sim_run_for(sim, 28 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 4), MEMBER_DEAD);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 4), MEMBER_REMOVED);
	CU_ASSERT_PTR_NULL(
		cluster_table_find(cluster_table_of(cluster_at(sim, 1)), sim_node_id(4)));
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 0), MEMBER_DEAD);
}

SCENE(a_dead_member_is_forgotten_although_all_others_restart_meanwhile, .copies = 2,
      .node_count = 5, .is_auto = true, .forget_ms = 40000)
{
	begin(sim);
	kill_node(sim, 4);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	for (uint32_t i = 0; i < 4; i++) {
		kill_node(sim, i);
		sim_restart_node(sim, i);
		sim_run_for(sim, 7 * SECOND_US, NULL);
	}
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 4), MEMBER_DEAD);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 4), MEMBER_REMOVED);
}

/* Node 0 gives its vote up when it stops, so node 1 is the only voter when it dies. */
SCENE(a_node_goes_on_when_the_last_voter_is_off, .node_count = 2, .faults = SIM_FAULT_SNAPSHOT,
      .is_every_fault = true)
{
	char error[CLUSTER_ERROR_SIZE];

	prepare(sim);
	CU_ASSERT(sim_tell_to_stop(sim, 0, 0));
	sim_run_for(sim, 500 * MS, NULL);
	sim_crash_node(sim, 1);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_is_open(sim->servers[0].node));
	CU_ASSERT(has_finding(cluster_at(sim, 0), "voters_away"));
	CU_ASSERT_EQUAL(sim_node_remove(sim->servers[0].node, sim->now_us, "node-1", true, error),
			0);
	sim_wipe(sim, 1);
	CU_ASSERT(sim_run_for(sim, 15 * SECOND_US, is_all_served));
}

/* ---- faults of the network ---- */

SCENE(healthy_nodes_serve_on_while_a_leader_that_is_cut_off_is_replaced, .copies = 2,
      .node_count = 7, .is_auto = true)
{
	uint32_t leader;

	begin(sim);
	leader = find_leader(sim);
	CU_ASSERT(partition_map_count_owned(gossip_map(cluster_at(sim, leader)->gossip),
					    sim_node_id(leader)) > 0);
	sim->forgives_nothing = true;
	sim_cut_group_off(sim, 1u << leader);
	CU_ASSERT(healthy_serve_for(sim, 5 * SECOND_US));
	CU_ASSERT(is_all_served(sim));
	CU_ASSERT(healthy_serve_for(sim, 15 * SECOND_US));
}

SCENE(a_leader_whose_data_port_is_dead_loses_its_partitions, .copies = 2, .node_count = 3)
{
	begin(sim);
	CU_ASSERT_EQUAL(find_leader(sim), 0);
	sim->forgives_nothing = true;
	sim->servers[0].defects = SIM_DEFECT_DATA;
	CU_ASSERT(sim_run_for(sim, 5 * SECOND_US, is_all_served));
	sim_repair(sim);
}

SCENE(a_broken_link_to_the_leader_costs_no_lease, .node_count = 7)
{
	uint32_t leader;

	begin(sim);
	leader = find_leader(sim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i == leader)
			continue;
		sim_cut(sim, leader, i);
		sim_cut(sim, i, leader);
		CU_ASSERT(healthy_serve_for(sim, 8 * SECOND_US));
		sim_mend(sim);
	}
}

SCENE(an_order_from_a_node_that_was_cut_off_overrides_no_later_one, .copies = 2, .node_count = 5)
{
	char error[CLUSTER_ERROR_SIZE];

	begin(sim);
	sim_cut_group_off(sim, 1u << 4);
	CU_ASSERT_EQUAL(placement_set_copies(cluster_at(sim, 4), 1, error), 0);
	CU_ASSERT_EQUAL(cluster_backups_wanted(cluster_at(sim, 4)), 1);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(placement_set_copies(cluster_at(sim, 1), 3, error), 0);
	sim_run_for(sim, SECOND_US, NULL);
	sim_mend(sim);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_backups_wanted(cluster_at(sim, 4)), 2);
}

/* The owner reaches nodes 5 and 6, so gossip finds it alive. */
static void cut_owner_from_voters(struct sim *sim)
{
	for (uint32_t i = 1; i < 5; i++) {
		sim_cut(sim, 0, i);
		sim_cut(sim, i, 0);
	}
	sim->cutoff.group = 1;
}

SCENE(an_owner_that_reaches_no_voter_is_replaced_by_its_backups, .copies = 2, .node_count = 7,
      .layout = &(struct sim_layout){ .proxies = 0x60, .witnesses = 0x1e })
{
	begin(sim);
	sim->forgives_nothing = true;
	cut_owner_from_voters(sim);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, is_all_served));
}

static bool has_node_0_a_share(struct sim *sim)
{
	return partition_map_count_owned(gossip_map(cluster_at(sim, 1)->gossip), sim_node_id(0)) >
	       0;
}

SCENE(a_cache_goes_on_when_only_a_data_port_is_dead, .is_cache = true, .node_count = 3,
      .is_auto = true)
{
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_DATA;
	CU_ASSERT(sim_run_for(sim, 25 * SECOND_US, is_all_served));
	CU_ASSERT_EQUAL(sim_node_sees(sim->servers[1].node, 0), MEMBER_ALIVE);
	CU_ASSERT(healthy_serve_for(sim, 20 * SECOND_US));
	CU_ASSERT_FALSE(has_node_0_a_share(sim));
	sim_repair(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_node_0_a_share));
}

SCENE(caches_that_all_miss_each_other_serve_on, .is_cache = true, .node_count = 3)
{
	begin(sim);
	for (uint32_t from = 0; from < 3; from++) {
		for (uint32_t to = 0; to < 3; to++)
			sim_link_of(sim, from, to)->is_data_cut = true;
	}
	CU_ASSERT(healthy_serve_for(sim, 25 * SECOND_US));
	sim_repair(sim);
}

/* ---- losses ---- */

#define WITH_DISKS .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true

static bool reports_loss(const struct sim *sim)
{
	struct partition_loss loss;

	recovery_find_loss(cluster_at(sim, 1), &loss);
	return loss.last_ms != 0;
}

static void hold_snapshots(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].node->snapshots->tick_us = UINT64_MAX;
}

SCENE(a_loss_and_its_acceptance_outlive_a_power_failure, WITH_DISKS, .node_count = 3)
{
	prepare(sim);
	sim_crash_node(sim, 0);
	sim_wipe(sim, 0);
	sim_restart_node(sim, 0);
	CU_ASSERT_FATAL(sim_run_for(sim, 10 * SECOND_US, is_all_served));
	set_idle(sim, true);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(reports_loss(sim));
	hold_snapshots(sim);
	recovery_accept_losses(cluster_at(sim, 2));
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->history.fates[p].must_be_told = false;
	sim_run_for(sim, 200 * MS, NULL);
	crash_all(sim);
	start_all(sim);
	CU_ASSERT_FATAL(sim_run_for(sim, 20 * SECOND_US, is_all_served));
	CU_ASSERT_FALSE(reports_loss(sim));
}

SCENE(a_member_that_died_before_the_last_save_holds_up_no_restart, WITH_DISKS, .copies = 2,
      .node_count = 4, .is_auto = true)
{
	prepare(sim);
	kill_node(sim, 3);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	crash_all(sim);
	for (uint32_t i = 0; i < 3; i++)
		sim_restart_node(sim, i);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, is_all_served));
}

/* Node 2 dies together with the others, so its file may be the newest. */
SCENE(every_member_tells_that_an_owner_waits_for_a_file, WITH_DISKS, .copies = 2, .node_count = 4,
      .layout = &(struct sim_layout){ .witnesses = 0x8 })
{
	prepare(sim);
	crash_all(sim);
	for (uint32_t i = 0; i < 4; i++) {
		if (i != 2)
			sim_restart_node(sim, i);
	}
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(has_finding(cluster_at(sim, 0), "awaited"));
	CU_ASSERT(has_finding(cluster_at(sim, 3), "awaited"));
}

/* Whether node 0, which had all partitions, can give one to node 1. */
static bool moves_a_partition(struct sim *sim, uint32_t partition)
{
	CU_ASSERT(sim_order(sim, 1, partition));
	sim_run_for(sim, 3 * SECOND_US, NULL);
	return sim_node_serves(sim->servers[1].node, partition);
}

SCENE(two_nodes_move_partitions_although_their_disks_fail, WITH_DISKS, .node_count = 2)
{
	begin(sim);
	sim->servers[0].disk->next_save = CLUSTER_SAVE_LEFT_OLD_FILE;
	CU_ASSERT(moves_a_partition(sim, 0));
	CU_ASSERT_FALSE(votes(sim, 0));
	sim->servers[1].disk->next_save = CLUSTER_SAVE_REMOVED_FILE;
	CU_ASSERT(moves_a_partition(sim, 1));
	CU_ASSERT(has_finding(cluster_at(sim, 0), "votes_unsaved"));
	for (uint32_t i = 0; i < 2; i++)
		sim->servers[i].disk->next_save = CLUSTER_SAVED;
	for (uint32_t i = 0; i < 2; i++) {
		sim_crash_node(sim, i);
		sim_restart_node(sim, i);
		sim_run_for(sim, 5 * SECOND_US, NULL);
	}
}

SCENE(a_voter_whose_disk_hangs_is_replaced_and_reported, WITH_DISKS, .node_count = 6)
{
	uint32_t voter = 2;

	begin(sim);
	while (!votes(sim, voter) || voter == find_leader(sim))
		voter++;
	sim->servers[voter].disk->is_hanging = true;
	CU_ASSERT(moves_a_partition(sim, 0));
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_FALSE(votes(sim, voter));
	CU_ASSERT(has_finding(cluster_at(sim, 0), "votes_unsaved"));
	sim->servers[voter].disk->is_hanging = false;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "votes_unsaved"));
}

static bool is_loss_in_table(const struct sim *sim, uint32_t partition)
{
	return partition_set_has(&cluster_table_of(cluster_at(sim, 0))->loss.partitions, partition);
}

SCENE(a_partition_is_served_only_when_the_table_has_its_loss, .node_count = 3)
{
	begin(sim);
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	while (!sim_node_serves(sim->servers[0].node, 0) && sim->now_us < 30 * SECOND_US)
		sim_run_for(sim, 1, NULL); /* one event */
	CU_ASSERT(is_loss_in_table(sim, 0));
	recovery_note_loss(cluster_at(sim, 0), 0, LOSS_UNFINISHED_MOVE, 0);
	cluster_publish(cluster_at(sim, 0));
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[0].node, 0));
	CU_ASSERT(sim_run_for(sim, 200 * MS, is_all_served));
}

static void many_findings_of_one_kind_hide_no_other(void)
{
	static struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	struct findings findings = { .problems = problems };
	uint32_t hints = 0;

	cluster_check_found(&findings, "no_majority", "first");
	for (uint32_t i = 0; i < 100; i++)
		cluster_check_found(&findings, "member_dead", "node %u", i);
	cluster_check_notice(&findings, "items_lost", "last");
	CU_ASSERT_EQUAL_FATAL(findings.count, CLUSTER_PROBLEM_COUNT_MAX);
	CU_ASSERT_STRING_EQUAL(problems[0].text, "first");
	CU_ASSERT_STRING_EQUAL(problems[CLUSTER_PROBLEM_COUNT_MAX - 1].text, "last");
	for (uint32_t i = 0; i < findings.count; i++)
		hints += strstr(problems[i].text, "left out") != NULL;
	CU_ASSERT_EQUAL(hints, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(leaders_die_in_a_row_and_are_replaced_under_new_names),
		UNIT_TEST(a_late_heartbeat_does_not_delay_the_election),
		UNIT_TEST(a_cluster_that_was_shrunk_by_stops_fails_over),
		UNIT_TEST(the_last_node_serves_on_when_the_others_stop_at_once),
		UNIT_TEST(a_node_leaves_beside_a_dead_member),
		UNIT_TEST(a_node_that_is_cut_off_leaves_only_when_the_others_hear_it),
		UNIT_TEST(a_node_that_has_just_joined_does_not_count_as_cut_off),
		UNIT_TEST(late_asks_make_no_voter_of_a_node_that_has_left),
		UNIT_TEST(dead_proxies_stop_nothing),
		UNIT_TEST(only_a_dead_member_that_holds_nothing_is_forgotten),
		UNIT_TEST(a_dead_member_is_forgotten_although_all_others_restart_meanwhile),
		UNIT_TEST(a_voter_whose_disk_hangs_is_replaced_and_reported),
		UNIT_TEST(a_node_goes_on_when_the_last_voter_is_off),
		UNIT_TEST(healthy_nodes_serve_on_while_a_leader_that_is_cut_off_is_replaced),
		UNIT_TEST(a_leader_whose_data_port_is_dead_loses_its_partitions),
		UNIT_TEST(a_broken_link_to_the_leader_costs_no_lease),
		UNIT_TEST(an_owner_that_reaches_no_voter_is_replaced_by_its_backups),
		UNIT_TEST(a_cache_goes_on_when_only_a_data_port_is_dead),
		UNIT_TEST(caches_that_all_miss_each_other_serve_on),
		UNIT_TEST(a_loss_and_its_acceptance_outlive_a_power_failure),
		UNIT_TEST(two_nodes_move_partitions_although_their_disks_fail),
		UNIT_TEST(an_order_from_a_node_that_was_cut_off_overrides_no_later_one),
		UNIT_TEST(the_only_node_that_may_vote_does_not_leave),
		UNIT_TEST(a_member_that_died_before_the_last_save_holds_up_no_restart),
		UNIT_TEST(every_member_tells_that_an_owner_waits_for_a_file),
		UNIT_TEST(many_findings_of_one_kind_hide_no_other),
		UNIT_TEST(a_partition_is_served_only_when_the_table_has_its_loss),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("lifecycle", tests);
}
