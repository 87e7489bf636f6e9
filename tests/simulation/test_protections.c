/* SPDX-License-Identifier: BSD-3-Clause */
/* Scenes for the negative controls: each brings about the situation that one protection is for. Node 0 owns all partitions at first.
 * The simulation's invariants judge what the clients see.
 */
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/membership_parts.h"
#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/manager_state.h"
#include "tests/simulation/disk_scenes.h"

/* What docs/guarantees.md promises. */
#define OUTAGE_US_MAX (5 * SECOND_US)

/* Defines a test, whose body is the scene. The arguments are fields of struct sim_options. */
#define SCENE(name, ...)                                                                           \
	static void name##_scene(void *context __rte_unused, struct sim *sim);                     \
	static void name(void)                                                                     \
	{                                                                                          \
		run(&(struct sim_options){ .seed = 1,                                              \
					   .worker_count = 2,                                      \
					   .partition_count = 4,                                   \
					   .script = &(struct sim_script){ .run = name##_scene },  \
					   __VA_ARGS__ });                                         \
	}                                                                                          \
	static void name##_scene(void *context __rte_unused, struct sim *sim)

#define WITH_DISKS .copies = 2, .faults = SIM_FAULT_SNAPSHOT, .is_every_fault = true

/* Only nodes 0 and 1 keep data. */
static const struct sim_layout pair = { .witnesses = ~3u };
/* Node 1 does not vote either, so three witnesses have a majority without the two. */
static const struct sim_layout outvoted_pair = { .witnesses = ~3u, .proxies = 1u << 1 };
/* Node 2 keeps no data, and is not on the data network. */
static const struct sim_layout remote_witness = { .witnesses = 1u << 2, .remote = 1u << 2 };

static void begin(struct sim *sim)
{
	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(!sim_has_copies(sim) || are_all_copied(sim));
}

static bool is_taken_over(struct sim *sim)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 1; i < sim->node_count; i++)
			count += sim_node_serves(sim->servers[i].node, p);
	}
	return count == sim->partition_count;
}

static void kill_node(struct sim *sim, uint32_t index)
{
	sim_prove_death(sim, index);
	sim_crash_node(sim, index);
}

static const struct replica *kept_at_owner(const struct sim *sim)
{
	return &migrator_manager(sim->servers[0].node->migrator)->replica[0];
}

/* ---- copies ---- */

SCENE(an_owner_that_is_cut_off_is_replaced_after_its_lease, .copies = 2, .node_count = 3)
{
	begin(sim);
	sim_cut_group_off(sim, 1);
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
	sim_run_for(sim, SECOND_US, NULL);
}

static void spend_sequences(struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);

	for (uint32_t p = 0; p < sim->partition_count; p++)
		partition_note_version(
			dataplane_partition(manager->options.dataplane, p),
			version_make(
				cluster_table_epoch(cluster_owners(manager->options.cluster), p),
				RENEWAL_SEQUENCE));
}

static void renew_epochs(struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);
	uint64_t begun;
	uint32_t epoch;

	begin(sim);
	sim->forgives_nothing = true;
	begun = manager->counters.begun;
	epoch = cluster_table_epoch(cluster_owners(manager->options.cluster), 0);
	spend_sequences(sim);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[0].node, 0) && manager->counters.begun == begun);
	CU_ASSERT_EQUAL(partition_epoch(dataplane_partition(manager->options.dataplane, 0)),
			epoch + 1);
	CU_ASSERT_EQUAL(manager->counters.failovers, 0);
	CU_ASSERT(!sim_has_copies(sim) || are_all_copied(sim));
}

SCENE(a_spent_sequence_gets_a_new_epoch, .node_count = 3)
{
	renew_epochs(sim);
}

SCENE(backups_follow_a_new_epoch_and_survive_its_owner, .copies = 3, .node_count = 3)
{
	renew_epochs(sim);
	spend_sequences(sim);
	for (uint32_t i = 0; i < 20000 && replica_is(kept_at_owner(sim), MANAGER_OWNING); i++)
		sim_run_for(sim, MS / 10, NULL);
	CU_ASSERT_FALSE(replica_is(kept_at_owner(sim), MANAGER_OWNING));
	kill_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
	sim_run_for(sim, SECOND_US, NULL);
}

/* Nodes 0 to 2 keep data. Nodes 1 and 2 do not vote, so two witnesses decide without them. */
static const struct sim_layout outvoted_backups = { .witnesses = ~7u, .proxies = 6u };

static const struct replica *kept_at(const struct sim *sim, uint32_t index)
{
	return &migrator_manager(sim->servers[index].node->migrator)->replica[0];
}

/* Kills the owner, and returns the node that takes partition 0, before it has heard its backup. */
static uint32_t promote_a_backup(struct sim *sim)
{
	const uint64_t end_us = sim->now_us + OUTAGE_US_MAX;

	kill_node(sim, 0);
	while (sim->now_us < end_us && sim->history.violation.invariant == 0) {
		sim_run_for(sim, 1, NULL);
		for (uint32_t i = 1; i <= 2; i++) {
			if (replica_is(kept_at(sim, i), MANAGER_PROMOTING))
				return i;
		}
	}
	return 0;
}

/* Changes what a node knows of a member, as a record would that it gets by gossip. */
static void show_state(struct sim *sim, uint32_t at, uint64_t id, enum node_state state)
{
	const struct member *member =
		membership_find(cluster_members(sim->servers[at].node->cluster), id);

	((struct member *)(uintptr_t)member)->node.state = state;
	sim_run_for(sim, 400 * MS, NULL);
}

/* The new owner leaves its backup out, because that begins to leave the cluster. The leave is
 * cancelled before the owner hears of the commit. A backup that has missed the new epoch may drop
 * its copy at that commit, so no entry may name it before it has a new one.
 */
SCENE(a_backup_that_missed_the_epoch_is_not_named_again, .copies = 3, .node_count = 5,
      .layout = &outvoted_backups)
{
	const struct cluster *witness = sim->servers[3].node->cluster;
	struct node_instance backup;
	uint32_t owner;

	begin(sim);
	owner = promote_a_backup(sim);
	CU_ASSERT_NOT_EQUAL_FATAL(owner, 0);
	backup = cluster_instance(sim->servers[3 - owner].node->cluster);
	CU_ASSERT(partition_entry_names(&kept_at(sim, owner)->entry, &backup));
	sim_cut(sim, owner, 3 - owner);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim_cut(sim, i, owner);
	show_state(sim, owner, backup.id, NODE_LEAVING);
	CU_ASSERT_FALSE(partition_entry_names(cluster_entry(witness, 0), &backup));
	show_state(sim, owner, backup.id, NODE_ACTIVE);
	CU_ASSERT(replica_is(kept_at(sim, 3 - owner), MANAGER_IDLE));
	sim_mend(sim);
	sim_cut(sim, owner, 3 - owner);
	sim_run_for(sim, 600 * MS, NULL);
	CU_ASSERT_FALSE(partition_entry_names(cluster_entry(witness, 0), &backup));
	CU_ASSERT(sim_node_serves(sim->servers[owner].node, 0));
	sim_mend(sim);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(partition_entry_names(cluster_entry(witness, 0), &backup));
}

/* The owner leaves its backup out and dies. The backup's claim loses to that change. It cannot know
 * whether a proposal to name it again is on its way, so it keeps its copy.
 */
SCENE(a_backup_that_was_left_out_keeps_its_copy, .copies = 2, .node_count = 5,
      .layout = &outvoted_pair)
{
	begin(sim);
	for (uint32_t i = 2; i < sim->node_count; i++) {
		sim_cut(sim, i, 1);
		sim_cut(sim, 1, i);
	}
	sim_cut(sim, 0, 1);
	show_state(sim, 0, sim_node_id(1), NODE_LEAVING);
	CU_ASSERT_EQUAL(cluster_entry(sim->servers[2].node->cluster, 0)->backups[0].id, 0);
	sim_mend(sim);
	for (uint32_t i = 2; i < sim->node_count; i++)
		sim_cut(sim, i, 1);
	kill_node(sim, 0);
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT(replica_is(kept_at(sim, 1), MANAGER_CLAIMING));
	sim_mend(sim);
	for (uint32_t i = 0; i < 5000 && replica_is(kept_at(sim, 1), MANAGER_CLAIMING); i++)
		sim_run_for(sim, MS, NULL);
	CU_ASSERT(replica_is(kept_at(sim, 1), MANAGER_CLOSED));
}

/* Node 1 lacks the last writes, and node 2 has them if it is a backup. */
static void lose_the_last_writes(struct sim *sim)
{
	begin(sim);
	sim->forgives_nothing = true;
	sim_link_of(sim, 0, 1)->is_data_cut = true;
	sim_run_for(sim, 400 * MS, NULL);
	kill_node(sim, 0);
	sim_repair(sim);
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
	sim_run_for(sim, SECOND_US, NULL);
}

SCENE(a_write_that_the_backup_lacks_is_not_acknowledged, .copies = 2, .node_count = 3,
      .layout = &pair)
{
	lose_the_last_writes(sim);
}

/* The first backup of a partition claims it, so the writes that node 1 lacks make the other one newer or older. */
SCENE(a_backup_that_differs_from_the_new_owner_is_copied_anew, .copies = 3, .node_count = 3)
{
	uint64_t begun = 0;

	lose_the_last_writes(sim);
	for (uint32_t i = 1; i < sim->node_count; i++)
		begun += manager_counters(migrator_manager(sim->servers[i].node->migrator))->begun;
	CU_ASSERT(begun > 0);
}

SCENE(no_write_is_taken_after_the_backup_has_died, .copies = 2, .copies_min = 2, .node_count = 3,
      .layout = &pair)
{
	begin(sim);
	kill_node(sim, 1);
	sim_run_for(sim, 3 * SECOND_US, NULL);
}

SCENE(a_restarted_owner_leaves_its_partitions_to_the_backup, .copies = 2, .node_count = 3)
{
	begin(sim);
	sim->forgives_nothing = true;
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
}

/* The witnesses give the restarted owner a lease while the backup stands still, so the owner could be the first to ask the table. */
SCENE(a_restarted_owner_waits_for_a_slow_backup, .copies = 2, .node_count = 5,
      .layout = &outvoted_pair)
{
	begin(sim);
	sim->forgives_nothing = true;
	sim->servers[1].paused_us = sim->now_us + 4 * SECOND_US;
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	sim_run_for(sim, 3900 * MS, NULL);
	CU_ASSERT(sim_node_is_open(sim->servers[0].node));
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
}

/* ---- broken nodes ---- */

SCENE(a_deaf_owner_is_replaced_in_time, .copies = 2, .node_count = 3)
{
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_DATA_IN;
	CU_ASSERT(sim_run_for(sim, MANAGER_CLAIM_MS * MS + 500 * MS, is_taken_over));
	sim_repair(sim);
}

SCENE(an_owner_with_a_stalled_worker_is_replaced_in_time, .copies = 2, .node_count = 3)
{
	begin(sim);
	sim_stall_worker(sim, 0, 1, 8 * SECOND_US);
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_taken_over));
}

static bool is_node_1_promoting(struct sim *sim)
{
	return manager_view(migrator_manager(sim->servers[1].node->migrator), 0).role ==
	       MANAGER_PROMOTING;
}

static bool is_served_by_node_0(struct sim *sim)
{
	return sim_node_serves(sim->servers[0].node, 0);
}

static void set_probe_interval(struct sim *sim, uint32_t interval_ms)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct membership *members = gossip_membership(sim->servers[i].node->gossip);

		((struct membership *)members)->prober.interval_ms = interval_ms;
	}
}

/* Node 1 has won partition 0, and never hears that its backup is ready. Partition 2 has the same
 * worker, and keeps the stream to that backup busy. Gossip probes too seldom to suspect node 1 in
 * time.
 */
SCENE(a_new_owner_that_never_serves_is_replaced_in_time, .copies = 2, .node_count = 3,
      .layout = &pair)
{
	begin(sim);
	sim->forgives_nothing = true;
	set_probe_interval(sim, 10000);
	CU_ASSERT(sim_order(sim, 1, 2));
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT(sim_order(sim, 1, 0));
	for (uint32_t us = 0; us < SECOND_US && !is_node_1_promoting(sim); us++)
		sim_run_for(sim, 1, NULL);
	CU_ASSERT(is_node_1_promoting(sim));
	sim->servers[1].defects = SIM_DEFECT_BUS_IN;
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_served_by_node_0));
	set_probe_interval(sim, MEMBERSHIP_PROBE_INTERVAL_MS);
	sim_repair(sim);
}

static bool has_node_2_all_copies(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_is_backup(sim->servers[2].node, p))
			return false;
	}
	return true;
}

SCENE(a_backup_that_only_the_owner_misses_is_replaced, .copies = 2, .node_count = 3)
{
	begin(sim);
	CU_ASSERT_FALSE(has_node_2_all_copies(sim));
	sim_link_of(sim, 0, 1)->is_data_cut = true;
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, has_node_2_all_copies));
	sim_repair(sim);
}

static bool is_node_1_silent(struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);
	const struct manager_peer peer = manager_peer_of(manager, sim_node_id(1));

	return manager_data_reach(manager, &peer) == PEER_SILENT;
}

SCENE(no_new_copy_goes_to_a_silent_node, .copies = 2, .node_count = 3)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);

	begin(sim);
	CU_ASSERT_FALSE(has_node_2_all_copies(sim));
	sim->servers[1].defects = SIM_DEFECT_DATA;
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, is_node_1_silent));
	CU_ASSERT_FALSE(
		manager_may_reach(manager, membership_find(manager->members, sim_node_id(1))));
	CU_ASSERT(sim_run_for(sim, OUTAGE_US_MAX, has_node_2_all_copies));
	sim_repair(sim);
}

/* No node may give another one up. */
static void expect_no_change(struct sim *sim)
{
	sim_run_for(sim, 6 * SECOND_US, NULL);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct manager_counters *counters =
			manager_counters(migrator_manager(sim->servers[i].node->migrator));

		CU_ASSERT_EQUAL(counters->failed + counters->failovers, 0);
	}
	sim_repair(sim);
}

SCENE(nobody_is_lost_while_the_witness_reaches_both, .copies = 2, .node_count = 3, .layout = &pair)
{
	begin(sim);
	sim_link_of(sim, 0, 1)->is_data_cut = true;
	expect_no_change(sim);
}

SCENE(a_witness_without_data_network_agrees_with_nobody, .copies = 2, .node_count = 3,
      .layout = &remote_witness)
{
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_DATA;
	expect_no_change(sim);
}

static void turn_switch_off(struct sim *sim, uint32_t defects)
{
	begin(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].defects = defects;
	sim_run_for(sim, 6 * SECOND_US, NULL);
}

SCENE(nobody_is_lost_while_the_switch_is_off, .copies = 2, .node_count = 3, .layout = &pair)
{
	turn_switch_off(sim, SIM_DEFECT_DATA | SIM_DEFECT_LINK);
	expect_no_change(sim);
}

/* The switch connects all other nodes at once, and node 'last' less than a second later. */
static void turn_switch_on(struct sim *sim, uint32_t last)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != last)
			sim->servers[i].defects = 0;
	}
	sim_run_for(sim, 700 * MS, NULL);
	sim_repair(sim);
	expect_no_change(sim);
}

/* The owner polls again when its next PING to the witness is answered. Each restart comes at another moment between two PINGs. */
SCENE(the_last_node_on_a_restarted_data_switch_is_not_lost, .copies = 2, .node_count = 3,
      .layout = &pair)
{
	for (uint32_t i = 0; i < 4; i++) {
		turn_switch_off(sim, SIM_DEFECT_DATA);
		turn_switch_on(sim, 1);
	}
}

/* Both backups have missed the owner for seconds when they first hear each other again. */
SCENE(the_last_node_on_a_restarted_bus_switch_is_not_lost, .copies = 3, .node_count = 3)
{
	turn_switch_off(sim, SIM_DEFECT_BUS);
	turn_switch_on(sim, 0);
}

static bool has_node_0_a_link(struct sim *sim)
{
	return !(gossip_self(sim->servers[0].node->gossip)->health.troubles &
		 NODE_TROUBLE_PORT_DOWN);
}

/* The owner knows that its link is back, while the backup still says that it has none. Their two votes would be a majority. */
SCENE(the_last_node_whose_link_returns_is_not_lost, .copies = 2, .node_count = 3,
      .layout = &remote_witness)
{
	turn_switch_off(sim, SIM_DEFECT_DATA | SIM_DEFECT_LINK);
	CU_ASSERT_FALSE(has_node_0_a_link(sim));
	sim->servers[0].defects = 0;
	CU_ASSERT(sim_run_for(sim, 2 * SECOND_US, has_node_0_a_link));
	turn_switch_on(sim, 1);
}

/* ---- one copy ---- */

static bool is_claimed(struct sim *sim)
{
	struct partition_claims claims;

	return sim_node_claim(sim->servers[1].node, sim->now_us, 0, &claims) == 0;
}

SCENE(an_operators_claim_waits_for_the_owners_fence, .node_count = 3)
{
	begin(sim);
	sim_cut_group_off(sim, 1);
	sim->is_given_up[0] = true;
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_claimed));
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[0].node, 0));
}

static bool has_moved(struct sim *sim)
{
	return sim_node_serves(sim->servers[1].node, 0);
}

static bool is_owner_freezing(const struct sim *sim)
{
	return migrator_manager(sim->servers[0].node->migrator)->replica &&
	       kept_at_owner(sim)->has_command &&
	       kept_at_owner(sim)->command.kind == PARTITION_FREEZE;
}

/* The clients write all the time. A write still seldom arrives between the freeze and the hand-over, so the scene also looks at the fence. */
static void move_under_load(struct sim *sim)
{
	bool was_freezing = false, was_exposed = false;

	sim_set_pauses(sim, 20);
	sim_run_for(sim, 50 * MS, NULL);
	CU_ASSERT(sim_order(sim, 1, 0));
	for (uint32_t events = 0; events < SECOND_US && !has_moved(sim); events++) {
		sim_run_for(sim, 1, NULL);
		if (!is_owner_freezing(sim))
			continue;
		was_freezing = true;
		was_exposed |= !sim_node_is_fenced(sim->servers[0].node, 0);
	}
	CU_ASSERT(has_moved(sim));
	CU_ASSERT(was_freezing);
	CU_ASSERT_FALSE(was_exposed);
	sim_set_pauses(sim, 20 * MS);
}

SCENE(an_owner_parks_requests_before_it_hands_over, .node_count = 3)
{
	begin(sim);
	move_under_load(sim);
}

/* Its workers run before its control thread has seen how much time has passed. */
SCENE(an_owner_that_wakes_up_answers_nothing, .is_cache = true, .node_count = 3)
{
	begin(sim);
	sim->servers[0].paused_us = sim->now_us + 25 * SECOND_US;
	sim_run_for(sim, 27 * SECOND_US, NULL);
	CU_ASSERT(sim->result->counts.takeovers > 0);
}

static uint64_t count_items_at_node_0(const struct sim *sim)
{
	struct partition_stats stats;

	partition_stats(unit_dataplane_partition(&sim->servers[0].node->dataplane, 0), &stats);
	return stats.items;
}

/* The target of a move is cut off before another node has heard that it serves. The source cannot know which items were overwritten there. */
SCENE(a_cache_is_empty_when_the_target_of_its_move_may_have_served, .is_cache = true,
      .node_count = 3)
{
	begin(sim);
	set_idle(sim, true);
	sim_run_for(sim, 100 * MS, NULL);
	CU_ASSERT(count_items_at_node_0(sim) > 0);
	CU_ASSERT(sim_order(sim, 1, 0));
	for (uint32_t us = 0; us < SECOND_US && !has_moved(sim); us++)
		sim_run_for(sim, 1, NULL);
	CU_ASSERT(has_moved(sim));
	sim_cut_group_off(sim, 1u << 1);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_served_by_node_0));
	CU_ASSERT_EQUAL(count_items_at_node_0(sim), 0);
}

/* ---- disks ---- */

SCENE(a_partition_without_a_file_is_reported_as_lost, WITH_DISKS, .node_count = 5,
      .layout = &outvoted_pair)
{
	begin(sim);
	for (uint32_t i = 0; i < 2; i++) {
		kill_node(sim, i);
		sim_wipe(sim, i);
	}
}

/* Node 1 has no majority, so it stays a backup. It finishes no save of the last writes before its stop. */
SCENE(a_backup_that_stops_saves_the_last_copy, WITH_DISKS, .node_count = 2)
{
	struct sim_disk *disk = sim->servers[1].disk;

	prepare(sim);
	disk->file.is_off = true;
	sim_run_for(sim, SECOND_US, NULL);
	kill_node(sim, 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim_node_serves(sim->servers[1].node, 0));
	CU_ASSERT(sim_disk_read_row(disk, 0).version < sim->history.fates[0].version);
	disk->file.is_off = false;
	CU_ASSERT(sim_tell_to_stop(sim, 1, 1000));
	RUN_UNTIL(sim, 3000, !sim->servers[1].node);
	CU_ASSERT(sim_disk_read_row(disk, 0).version >= sim->history.fates[0].version);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_owner_that_is_cut_off_is_replaced_after_its_lease),
		UNIT_TEST(a_spent_sequence_gets_a_new_epoch),
		UNIT_TEST(backups_follow_a_new_epoch_and_survive_its_owner),
		UNIT_TEST(a_backup_that_missed_the_epoch_is_not_named_again),
		UNIT_TEST(a_backup_that_was_left_out_keeps_its_copy),
		UNIT_TEST(a_write_that_the_backup_lacks_is_not_acknowledged),
		UNIT_TEST(a_backup_that_differs_from_the_new_owner_is_copied_anew),
		UNIT_TEST(no_write_is_taken_after_the_backup_has_died),
		UNIT_TEST(a_restarted_owner_leaves_its_partitions_to_the_backup),
		UNIT_TEST(a_restarted_owner_waits_for_a_slow_backup),
		UNIT_TEST(a_deaf_owner_is_replaced_in_time),
		UNIT_TEST(an_owner_with_a_stalled_worker_is_replaced_in_time),
		UNIT_TEST(a_new_owner_that_never_serves_is_replaced_in_time),
		UNIT_TEST(a_backup_that_only_the_owner_misses_is_replaced),
		UNIT_TEST(no_new_copy_goes_to_a_silent_node),
		UNIT_TEST(nobody_is_lost_while_the_witness_reaches_both),
		UNIT_TEST(a_witness_without_data_network_agrees_with_nobody),
		UNIT_TEST(nobody_is_lost_while_the_switch_is_off),
		UNIT_TEST(the_last_node_on_a_restarted_data_switch_is_not_lost),
		UNIT_TEST(the_last_node_on_a_restarted_bus_switch_is_not_lost),
		UNIT_TEST(the_last_node_whose_link_returns_is_not_lost),
		UNIT_TEST(an_operators_claim_waits_for_the_owners_fence),
		UNIT_TEST(an_owner_parks_requests_before_it_hands_over),
		UNIT_TEST(an_owner_that_wakes_up_answers_nothing),
		UNIT_TEST(a_cache_is_empty_when_the_target_of_its_move_may_have_served),
		UNIT_TEST(a_partition_without_a_file_is_reported_as_lost),
		UNIT_TEST(a_backup_that_stops_saves_the_last_copy),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("protections", tests);
}
