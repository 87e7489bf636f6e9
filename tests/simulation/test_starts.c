/* SPDX-License-Identifier: BSD-3-Clause */
/* These scenes show when a node that starts or returns may create a cluster, and when it may serve
 * its partitions: with their items, from its file, or empty.
 */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/daemon/cluster_dispatch.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/wire/wire_format.h"
#include "storage/base/version.h"
#include "tests/simulation/quiet_scenes.h"

/* Others may take the partitions of a silent node after an election, its suspension and its lease.
 */
#define OWNER_GONE_MS 18000u

/* Starts a node, which does not join yet. The caller may change the returned configuration. */
static struct cluster_config *start_founder(struct sim *sim, uint32_t index, uint32_t expected)
{
	struct cluster_config *config;

	sim_start_node(sim, index);
	config = &cluster_at(sim, index)->config;
	config->may_found = true;
	config->expected = expected;
	return config;
}

/* All nodes end, so the epochs of the next cluster begin anew. */
static void forget_cluster(struct sim *sim)
{
	crash_all(sim);
	memset(sim->epochs, 0, sizeof(sim->epochs));
}

static void fail_exchange(void *context, uint32_t from, uint32_t to, enum sim_purpose purpose,
			  uint32_t round, const uint8_t *bytes __rte_unused,
			  size_t size __rte_unused)
{
	const struct sim_event event = { .kind = EVENT_UNANSWERED,
					 .node = from,
					 .from = to,
					 .partition = purpose,
					 .number = round };

	sim_push(context, event, MS, NULL, 0);
}

static bool refuse_routes(void *context __rte_unused, struct route_table *table)
{
	route_table_destroy(table);
	return false;
}

QUIET_SCENE(routes_that_the_workers_have_not_taken_are_given_again, .node_count = 3)
{
	struct cluster *cluster = cluster_at(sim, 1);
	const struct cluster_host host = cluster->options.host;
	const struct core_shared *shared = node_at(sim, 1)->dataplane.node.shared;

	cluster->options.host.set_routes = refuse_routes;
	move_to(sim, 2, 0);
	run_ms(sim, 3000);
	CU_ASSERT_EQUAL(shared->route->epochs[0], 1);
	cluster->options.host = host;
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(shared->route->epochs[0], 2);
}

QUIET_SCENE(the_founder_serves_and_those_that_join_serve_nothing, .node_count = 3)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		CU_ASSERT_TRUE(serves(sim, 0, p));
		CU_ASSERT_EQUAL(epoch_at(sim, 2, p), 1);
	}
	CU_ASSERT_TRUE(serves_nothing(sim, 1));
}

QUIET_SCENE(a_founder_that_members_call_creates_no_second_cluster, .node_count = 3)
{
	uint64_t id = gossip_cluster_id(node_at(sim, 0)->gossip);

	sim_crash_node(sim, 0);
	start_founder(sim, 0, 0);
	node_at(sim, 0)->options.host.ask = fail_exchange;
	sim_node_join(node_at(sim, 0));
	run_ms(sim, 60000);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, 0)), CLUSTER_JOINING);
	node_at(sim, 0)->options.host = sim_network_host(sim);
	RUN_UNTIL(sim, 10000, cluster_phase(cluster_at(sim, 0)) == CLUSTER_MEMBER);
	CU_ASSERT_EQUAL(gossip_cluster_id(node_at(sim, 0)->gossip), id);
}

/* Nodes 0 and 1 each find enough nodes with node 2. One of them has an older list that lacks the
 * other.
 */
QUIET_SCENES(of_two_founders_one_is_enough_that_knows_the_other, 2, .node_count = 3)
{
	const struct node_address third = record_at(sim, 2)->control;
	const uint32_t blind = variant;

	forget_cluster(sim);
	for (uint32_t i = 0; i < 3; i++) {
		struct cluster_config *config = start_founder(sim, i, i < 2 ? 2 : 0);

		config->may_found = i < 2;
		if (i != !blind) {
			config->seeds[0] = third;
			config->seed_count = i == blind;
		}
		sim_node_join(node_at(sim, i));
		/* A node that has since ended has called each of them, so both may found. */
		join_of(cluster_at(sim, i))->policy.is_listed = true;
		join_of(cluster_at(sim, i))->policy.roll.could_found = true;
	}
	run_ms(sim, 30000);
	CU_ASSERT_NOT_EQUAL(cluster_at(sim, 0)->intent.is_founder,
			    cluster_at(sim, 1)->intent.is_founder);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, !blind)), CLUSTER_MEMBER);
}

static uint32_t find_founder(const struct sim *sim)
{
	uint32_t index = 0;

	while (index < sim->node_count && !cluster_at(sim, index)->intent.is_founder)
		index++;
	return index;
}

QUIET_SCENE(the_check_of_a_new_cluster_waits_a_while_for_the_expected_nodes, .node_count = 3)
{
	uint32_t founder;

	forget_cluster(sim);
	for (uint32_t i = 0; i < 3; i++) {
		start_founder(sim, i, 3);
		sim_node_join(node_at(sim, i));
	}
	RUN_UNTIL(sim, 10000, find_founder(sim) < 3);
	founder = find_founder(sim) % 3;
	sim_crash_node(sim, (founder + 1) % 3);
	sim_crash_node(sim, (founder + 2) % 3);
	run_ms(sim, 4000);
	CU_ASSERT(has_finding(cluster_at(sim, founder), "voters_changing"));
	run_ms(sim, 2000);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, founder), "voters_changing"));
}

/* A member that its seeds no longer name calls once, and then ends. */
QUIET_SCENE(a_caller_that_is_gone_holds_no_roll_call_up_for_ever, .node_count = 3)
{
	const struct node_address gone = record_at(sim, 1)->control;

	forget_cluster(sim);
	start_founder(sim, 0, 1)->seed_count = 0;
	sim_node_join(node_at(sim, 0));
	cluster_hear_members(cluster_at(sim, 0), &gone);
	run_ms(sim, 30000);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, 0)), CLUSTER_JOINING);
	run_ms(sim, 15000);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, 0)), CLUSTER_MEMBER);
}

QUIET_SCENE(a_new_instance_takes_back_what_the_earlier_one_had_in_the_next_epoch, .node_count = 3)
{
	sim_crash_node(sim, 0);
	run_ms(sim, 1000);
	sim_restart_node(sim, 0);
	RUN_UNTIL(sim, 5000, serves(sim, 0, 0));
	/* A majority knows it by then. */
	CU_ASSERT_EQUAL(epoch_at(sim, 0, 0), 2);
	CU_ASSERT_TRUE(epoch_at(sim, 1, 0) == 2 || epoch_at(sim, 2, 0) == 2);
}

QUIET_SCENE(a_node_that_is_cut_off_serves_nothing_until_it_has_a_lease_again, .node_count = 3)
{
	cut_off(sim, 0);
	run_ms(sim, 9000);
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_TRUE(serves_nothing(sim, 0));
	sim_mend(sim);
	RUN_UNTIL(sim, 20000, serves(sim, 0, 1));
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(epoch_at(sim, 0, 1), 1);
}

QUIET_SCENE(the_operator_gives_up_what_a_dead_node_had, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), 2, error), -EBUSY);
	sim_crash_node(sim, 0);
	run_ms(sim, OWNER_GONE_MS);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), PARTITIONS, error), -EINVAL);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), 2, error), 0);
	CU_ASSERT_FALSE(serves(sim, 1, 2));
	run_ms(sim, 1000);
	CU_ASSERT_TRUE(serves(sim, 1, 2));
	CU_ASSERT_EQUAL(epoch_at(sim, 2, 2), 2);
	/* Not while there are others of it. */
	CU_ASSERT_EQUAL(cluster_remove(cluster_at(sim, 1), "node-0", error), -EBUSY);
}

/* Of five, node 1 comes back without data while node 0, which was giving partition 3 to it, is cut
 * off.
 */
static void lose_a_target_in_doubt(struct sim *sim)
{
	const struct partition_set none = { { 0 } };
	struct partition_set migrating = none;

	partition_set_add(&migrating, 3);
	move_to(sim, 1, 3);
	move_to(sim, 1, 4);
	cluster_announce(cluster_at(sim, 0), &none, &migrating);
	run_ms(sim, 1000);
	sim_crash_node(sim, 1);
	cut_off(sim, 0);
	run_ms(sim, 12000);
	sim_restart_node(sim, 1);
	RUN_UNTIL(sim, 20000, serves(sim, 1, 4));
}

QUIET_SCENE(what_a_dead_member_may_bring_is_not_taken_back_empty, .node_count = 5)
{
	const struct partition_set none = { { 0 } };

	lose_a_target_in_doubt(sim);
	run_ms(sim, 20000);
	/* Nobody can bring the other one. */
	CU_ASSERT_TRUE(serves(sim, 1, 4));
	CU_ASSERT_FALSE(serves(sim, 1, 3));
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 3), 2);
	CU_ASSERT_TRUE(has_finding(cluster_at(sim, 1), "awaited"));
	/* It comes back, and cannot: its mark goes. */
	sim_mend(sim);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 3), 2);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 1), "awaited"));
	cluster_announce(cluster_at(sim, 0), &none, &none);
	run_ms(sim, 2000);
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 3), 3);
	CU_ASSERT_TRUE(serves(sim, 1, 3));
}

QUIET_SCENE(the_mark_of_an_instance_that_is_over_means_nothing, .node_count = 5)
{
	lose_a_target_in_doubt(sim);
	sim_crash_node(sim, 0);
	sim_mend(sim);
	sim_restart_node(sim, 0);
	run_ms(sim, 5000);
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 3), 3);
	CU_ASSERT_TRUE(serves(sim, 1, 3));
}

QUIET_SCENE(the_operator_gives_up_what_a_dead_member_may_bring, .node_count = 5)
{
	char error[CLUSTER_ERROR_SIZE];

	lose_a_target_in_doubt(sim);
	/* By its owner alone, and nothing that it has. */
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 2), 3, error), -EBUSY);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), 4, error), -EBUSY);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), 3, error), 0);
	run_ms(sim, 2000);
	CU_ASSERT_EQUAL(epoch_at(sim, 2, 3), 3);
	CU_ASSERT_TRUE(serves(sim, 1, 3));
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 1), "awaited"));
}

/* Node 1 takes partition 2 while its owner is cut off: it and node 2 are the majority that knows.
 * Then node 1 forgets, and node 2 is cut off, so that node 1 and the owner, which never heard, see
 * a majority.
 */
static void let_half_of_a_majority_forget(struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	cut_off(sim, 0);
	run_ms(sim, OWNER_GONE_MS);
	CU_ASSERT_EQUAL_FATAL(recovery_claim(cluster_at(sim, 1), 2, error), 0);
	run_ms(sim, 1000);
	CU_ASSERT_TRUE_FATAL(serves(sim, 1, 2));
	sim_mend(sim);
	cut_off(sim, 2);
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	run_ms(sim, 30000);
}

QUIET_SCENE(who_forgot_what_it_confirmed_waits_for_those_that_know, .node_count = 3)
{
	let_half_of_a_majority_forget(sim);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, 1)), CLUSTER_MEMBER);
	/* A voter that has lost its memory is not part of a majority. */
	CU_ASSERT_FALSE(cluster_sees_majority(cluster_at(sim, 1)));
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 1)));
	CU_ASSERT_EQUAL(cluster_fence_waits_for(cluster_at(sim, 1)), 1);
	/* The owner has not forgotten, but node 1 has nothing to tell it. */
	CU_ASSERT_FALSE(cluster_sees_majority(cluster_at(sim, 0)));
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(cluster_fence_waits_for(cluster_at(sim, 0)), 1);
	sim_mend(sim);
	run_ms(sim, 20000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 1)));
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(cluster_fence_waits_for(cluster_at(sim, 1)), 0);
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 2), 3);
	CU_ASSERT_TRUE(serves(sim, 1, 2));
	CU_ASSERT_FALSE(serves(sim, 0, 2));
}

QUIET_SCENE(a_node_that_waits_for_a_dead_member_logs_the_command_that_removes_it, .node_count = 3)
{
	char *text = NULL;
	uint32_t lines = 0;
	size_t size;
	FILE *stream = open_memstream(&text, &size);

	let_half_of_a_majority_forget(sim);
	CU_ASSERT_PTR_NOT_NULL_FATAL(stream);
	for (uint32_t i = 0; i < 3; i++)
		node_at(sim, i)->log =
			(struct log){ stream, LOG_LEVEL_WARNING, &node_at(sim, i)->world };
	run_ms(sim, 30000);
	for (uint32_t i = 0; i < 3; i++)
		node_at(sim, i)->log.stream = sim->log.stream;
	fclose(stream);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "nodes=\"node-2\""));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "command=\"godwitctl cluster remove NAME --is-off\""));
	for (const char *at = text; (at = strstr(at, "waits for voters")); at++)
		lines++;
	CU_ASSERT_TRUE(lines <= 4); /* two nodes wait */
	free(text);
}

QUIET_SCENE(a_voter_is_waited_for_until_the_operator_says_that_it_is_off, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	let_half_of_a_majority_forget(sim);
	CU_ASSERT_TRUE(is_told(cluster_at(sim, 0), "voters_away", "do not answer: node-2."));
	CU_ASSERT_EQUAL(cluster_remove(cluster_at(sim, 0), "node-2", error), -EAGAIN);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "godwitctl cluster remove node-2 --is-off"));
	CU_ASSERT_EQUAL(cluster_give_up(cluster_at(sim, 0), "node-2", error), 0);
	RUN_UNTIL(sim, 20000,
		  cluster_is_serving(cluster_at(sim, 0)) && cluster_is_serving(cluster_at(sim, 1)));
}

QUIET_SCENE(when_all_are_back_there_is_nobody_left_to_wait_for, .node_count = 3)
{
	let_half_of_a_majority_forget(sim);
	sim_crash_node(sim, 2);
	sim_mend(sim);
	sim_restart_node(sim, 2);
	RUN_UNTIL(sim, 20000, sim_are_all_joined(sim));
}

/* These scenes play the part of snapshot/ themselves. This is their file, which has no items. */
static struct cluster_snapshot kept;

static void save(struct sim *sim, uint32_t index)
{
	static uint8_t state[8192];
	int size = cluster_give_state(cluster_at(sim, index), false, GOSSIP_EXTENT_ALL, state,
				      sizeof(state));

	CU_ASSERT_TRUE_FATAL(size > 0);
	kept = (struct cluster_snapshot){
		.cluster_id = gossip_cluster_id(node_at(sim, index)->gossip),
		.state = state,
		.state_size = (uint32_t)size,
		.latest = state,
		.latest_size = (uint32_t)size,
	};
}

static void restart_with_file(struct sim *sim, uint32_t index)
{
	sim_start_node(sim, index);
	cluster_at(sim, index)->config.snapshot = &kept;
	sim_node_join(node_at(sim, index));
}

QUIET_SCENE(what_was_kept_is_served_with_its_data, .node_count = 3)
{
	save(sim, 0);
	sim_crash_node(sim, 0);
	run_ms(sim, 1000);
	restart_with_file(sim, 0);
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_WAITS);
	run_ms(sim, 5000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_TRUE(serves_nothing(sim, 0));
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_IS_GOOD);
	CU_ASSERT_EQUAL(recovery_snapshot_epoch(cluster_at(sim, 0), 2, 1), 2);
	sim->servers[0].defects = SIM_DEFECT_BUS_OUT;
	CU_ASSERT_EQUAL(recovery_take_snapshot(cluster_at(sim, 0), 2, 2), 0);
	run_ms(sim, 1000);
	CU_ASSERT_FALSE(serves(sim, 0, 2)); /* no majority knows */
	sim_repair(sim);
	run_ms(sim, 1000);
	CU_ASSERT_TRUE(serves(sim, 0, 2));
	CU_ASSERT_EQUAL(epoch_at(sim, 1, 2), 2);
	/* The others had no data in the snapshot. */
	CU_ASSERT_FALSE(serves(sim, 0, 3));
	recovery_forget_snapshot(cluster_at(sim, 0), 3);
	run_ms(sim, 1000);
	CU_ASSERT_TRUE(serves(sim, 0, 3));
	CU_ASSERT_FALSE(serves(sim, 0, 4));
}

/* The test plays the part of snapshot/, which forgets a partition after a failed load, and tries a
 * forced one again without a pause. Partition 2 is claimed just before it is forgotten, 3 just
 * afterwards, and 4 not at all.
 */
QUIET_SCENE(a_claim_at_the_end_of_a_failed_load_forces_the_next_load, .node_count = 3)
{
	char error[CLUSTER_ERROR_SIZE];

	save(sim, 0);
	sim_crash_node(sim, 0);
	run_ms(sim, 1000);
	restart_with_file(sim, 0);
	run_ms(sim, 5000);
	for (uint32_t p = 2; p <= 4; p++) {
		recovery_offer_snapshot(cluster_at(sim, 0), p, version_make(1, 1));
		recovery_forget_snapshot(cluster_at(sim, 0), p);
		run_ms(sim, 1000);
		CU_ASSERT_TRUE_FATAL(recovery_wants_snapshot(cluster_at(sim, 0), p));
	}
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 0), 2, error), 0);
	for (uint32_t p = 2; p <= 4; p++)
		recovery_forget_snapshot(cluster_at(sim, 0), p);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 0), 3, error), 0);
	run_ms(sim, 1000);
	CU_ASSERT_TRUE(recovery_is_forced(cluster_at(sim, 0), 2));
	CU_ASSERT_TRUE(recovery_is_forced(cluster_at(sim, 0), 3));
	CU_ASSERT_FALSE(recovery_is_forced(cluster_at(sim, 0), 4));
	CU_ASSERT_TRUE(serves_nothing(sim, 0));
}

/* Partition 3 is another node's by now; 4 was, and has come back. */
QUIET_SCENE(what_another_node_has_had_since_is_old, .node_count = 3)
{
	save(sim, 0);
	move_to(sim, 1, 3);
	move_to(sim, 1, 4);
	move_to(sim, 0, 4);
	run_ms(sim, 1000);
	sim_crash_node(sim, 0);
	run_ms(sim, 1000);
	restart_with_file(sim, 0);
	run_ms(sim, 5000);
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_IS_GOOD);
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 3, 1, 1),
			RECOVERY_SNAPSHOT_IS_OLD);
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 4, 1, 1),
			RECOVERY_SNAPSHOT_IS_LAST);
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 4, 1, 3),
			RECOVERY_SNAPSHOT_IS_GOOD);
	CU_ASSERT_EQUAL(recovery_take_snapshot(cluster_at(sim, 0), 3, 3), -ESTALE);
	kept.cluster_id++;
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_IS_FOREIGN);
}

/* Node 1 still has the instance in which it got partition 3 from node 0, which is dead and may have
 * more.
 */
QUIET_SCENE(what_a_dead_member_may_bring_is_not_served_from_disk, .node_count = 5)
{
	char error[CLUSTER_ERROR_SIZE];

	lose_a_target_in_doubt(sim);
	save(sim, 1);
	sim_crash_node(sim, 1);
	restart_with_file(sim, 1);
	run_ms(sim, 20000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 1)));
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 1), 3, 2, 2),
			RECOVERY_SNAPSHOT_WAITS);
	CU_ASSERT_EQUAL(recovery_claim(cluster_at(sim, 1), 3, error), 0);
	RUN_UNTIL(sim, CLUSTER_TICK_MS,
		  recovery_judge_snapshot(cluster_at(sim, 1), 3, 2, 2) ==
			  RECOVERY_SNAPSHOT_IS_GOOD);
}

QUIET_SCENE(a_cluster_survives_that_all_its_nodes_end, .node_count = 3, WITH_DISKS)
{
	uint64_t id = gossip_cluster_id(node_at(sim, 0)->gossip);

	prepare(sim);
	crash_all(sim);
	start_founder(sim, 0, 0);
	sim_node_join(node_at(sim, 0));
	node_at(sim, 0)->snapshots->tick_us = UINT64_MAX; /* It takes nothing from its file. */
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(cluster_phase(cluster_at(sim, 0)), CLUSTER_MEMBER);
	CU_ASSERT_EQUAL(gossip_cluster_id(node_at(sim, 0)->gossip), id);
	CU_ASSERT_FALSE(cluster_is_serving(cluster_at(sim, 0)));
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_WAITS);
	sim_restart_node(sim, 1);
	sim_restart_node(sim, 2);
	RUN_UNTIL(sim, 20000,
		  sim_are_all_joined(sim) && recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1) !=
						     RECOVERY_SNAPSHOT_WAITS);
	for (uint32_t i = 0; i < 3; i++) {
		CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, i)));
		CU_ASSERT_EQUAL(gossip_cluster_id(node_at(sim, i)->gossip), id);
	}
	CU_ASSERT_EQUAL(recovery_judge_snapshot(cluster_at(sim, 0), 2, 1, 1),
			RECOVERY_SNAPSHOT_IS_GOOD);
}

/* Nodes that have the table may hold the only copies of items. */
QUIET_SCENE(a_node_with_the_table_stays_beside_an_old_release, .node_count = 3)
{
	struct node old = *record_at(sim, 2);

	old.features &= ~(uint32_t)WIRE_FEATURE_EVEN_SHARES;
	cluster_run(cluster_at(sim, 2),
		    &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &old });
	run_ms(sim, 120000);
	CU_ASSERT_FALSE(cluster_at(sim, 0)->is_ended || cluster_at(sim, 1)->is_ended);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(routes_that_the_workers_have_not_taken_are_given_again),
		UNIT_TEST(the_founder_serves_and_those_that_join_serve_nothing),
		UNIT_TEST(a_founder_that_members_call_creates_no_second_cluster),
		UNIT_TEST(of_two_founders_one_is_enough_that_knows_the_other),
		UNIT_TEST(the_check_of_a_new_cluster_waits_a_while_for_the_expected_nodes),
		UNIT_TEST(a_caller_that_is_gone_holds_no_roll_call_up_for_ever),
		UNIT_TEST(a_new_instance_takes_back_what_the_earlier_one_had_in_the_next_epoch),
		UNIT_TEST(a_node_that_is_cut_off_serves_nothing_until_it_has_a_lease_again),
		UNIT_TEST(the_operator_gives_up_what_a_dead_node_had),
		UNIT_TEST(what_a_dead_member_may_bring_is_not_taken_back_empty),
		UNIT_TEST(the_mark_of_an_instance_that_is_over_means_nothing),
		UNIT_TEST(the_operator_gives_up_what_a_dead_member_may_bring),
		UNIT_TEST(who_forgot_what_it_confirmed_waits_for_those_that_know),
		UNIT_TEST(a_node_that_waits_for_a_dead_member_logs_the_command_that_removes_it),
		UNIT_TEST(a_voter_is_waited_for_until_the_operator_says_that_it_is_off),
		UNIT_TEST(when_all_are_back_there_is_nobody_left_to_wait_for),
		UNIT_TEST(what_was_kept_is_served_with_its_data),
		UNIT_TEST(a_claim_at_the_end_of_a_failed_load_forces_the_next_load),
		UNIT_TEST(what_another_node_has_had_since_is_old),
		UNIT_TEST(what_a_dead_member_may_bring_is_not_served_from_disk),
		UNIT_TEST(a_cluster_survives_that_all_its_nodes_end),
		UNIT_TEST(a_node_with_the_table_stays_beside_an_old_release),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("starts", tests);
}
