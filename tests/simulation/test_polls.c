/* SPDX-License-Identifier: BSD-3-Clause */
/* Polls in situations that the faults of broken_node.c do not bring about. Node 0 owns all partitions, and is the broken one. */
#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/replication/replication_core.h"
#include "tests/simulation/scenes.h"

static void play_with_copies(uint64_t seed, uint32_t node_count, uint32_t copies,
			     const struct sim_layout *layout,
			     void (*story)(void *context, struct sim *sim))
{
	run(&(struct sim_options){ .seed = seed,
				   .copies = copies,
				   .node_count = node_count,
				   .layout = layout,
				   .script = &(struct sim_script){ .run = story } });
}

static void play(uint64_t seed, uint32_t node_count, const struct sim_layout *layout,
		 void (*story)(void *context, struct sim *sim))
{
	play_with_copies(seed, node_count, 2, layout, story);
}

static void begin(struct sim *sim)
{
	sim_set_pauses(sim, SECOND_US / 10);
	sim_run_for(sim, 4 * SECOND_US, NULL);
	CU_ASSERT(are_all_copied(sim));
	sim->forgives_nothing = true;
}

static bool is_taken_over(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_node_serves(sim->servers[1].node, p) &&
		    !sim_node_serves(sim->servers[2].node, p))
			return false;
	}
	return true;
}

static void die(struct sim *sim)
{
	sim_crash_node(sim, 0);
	sim_repair(sim);
	CU_ASSERT(sim_run_for(sim, 15 * SECOND_US, is_taken_over));
}

/* As a burst of evictions does. */
static void overflow_streams(struct sim *sim)
{
	const struct unit_node *node = &sim->servers[0].node->dataplane.node;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		struct copy_outs *outs = &node->cores[p % sim->worker_count]->replication->out[p];

		for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
			while (out->feed.partition && !out->feed.is_broken)
				replication_feed_check(&out->feed);
		}
	}
}

static void overflow_while_deaf(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_DATA_IN;
	sim_run_for(sim, SECOND_US / 10, NULL);
	overflow_streams(sim);
	CU_ASSERT(sim_run_for(sim, 5 * SECOND_US, is_taken_over));
	die(sim);
}

static void a_stream_that_overflows_is_no_refusal(void)
{
	play(1, 3, NULL, overflow_while_deaf);
}

static void overflow_while_healthy(void *context, struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);
	uint64_t failed;

	(void)context;
	begin(sim);
	failed = manager_counters(manager)->failed;
	overflow_streams(sim);
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_EQUAL(manager_counters(manager)->failed - failed, sim->partition_count);
	CU_ASSERT(are_all_copied(sim));
}

static void a_backup_that_answers_after_an_overflow_is_copied_anew(void)
{
	play(1, 2, NULL, overflow_while_healthy);
}

static void cut_data_cable(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_DATA;
	CU_ASSERT(sim_run_for(sim, 5 * SECOND_US, is_taken_over));
	die(sim);
}

static void a_witness_without_data_network_abstains(void)
{
	static const struct sim_layout layout = { .witnesses = 1u << 3, .remote = 1u << 3 };

	play(1, 4, &layout, cut_data_cable);
}

static uint64_t awaited_by_owner(struct sim *sim)
{
	return manager_find_awaited(migrator_manager(sim->servers[0].node->migrator), 0);
}

/* For cluster check. With a broken bus the stream is silent, too, but the data network is not the
 * cause.
 */
static void lose_copies(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	CU_ASSERT_EQUAL(awaited_by_owner(sim), 0);
	sim_link_of(sim, 0, 1)->is_data_cut = true;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(awaited_by_owner(sim), 0); /* it may be a stall that is not noticed yet */
	sim_run_for(sim, 2 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(awaited_by_owner(sim), gossip_self(sim->servers[1].node->gossip)->id);
	sim->servers[0].defects = SIM_DEFECT_BUS;
	sim_run_for(sim, 6 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(awaited_by_owner(sim), 0);
	sim_repair(sim);
}

static void an_owner_names_the_backup_that_writes_wait_for(void)
{
	play(1, 2, NULL, lose_copies);
}

/* The owner's streams work, so it is never quiet. Only gossip tells that something is wrong. */
static void cut_bus_cable(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	sim->servers[0].defects = SIM_DEFECT_BUS;
	CU_ASSERT(sim_run_for(sim, 6 * SECOND_US, is_taken_over));
	die(sim);
}

static void an_owner_without_bus_is_replaced_though_it_sends(void)
{
	play(1, 3, NULL, cut_bus_cable);
}

static bool is_served_again(struct sim *sim)
{
	return sim_node_serves(sim->servers[0].node, 0);
}

static uint64_t count_given_up(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct manager_counters *counters =
			manager_counters(migrator_manager(sim->servers[i].node->migrator));

		count += counters->failed + counters->failovers;
	}
	return count;
}

/* No two ports of a switch come back in the same moment. For a while they have the defects 'left'. */
static void restart_switch(struct sim *sim, uint32_t defects, uint32_t left)
{
	uint32_t last = sim_below(sim, 2);
	uint64_t given_up;

	begin(sim);
	given_up = count_given_up(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].defects = defects;
	sim_run_for(sim, 4 * SECOND_US + sim_below(sim, SECOND_US), NULL);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].defects = i == last ? defects : left;
	sim_run_for(sim, SECOND_US / 2, NULL);
	sim->servers[last].defects = left;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim_repair(sim);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_given_up(sim), given_up);
}

static void restart_switch_with_links(void *context, struct sim *sim)
{
	(void)context;
	restart_switch(sim, SIM_DEFECT_DATA, 0);
}

static void restart_switch_without_links(void *context, struct sim *sim)
{
	(void)context;
	restart_switch(sim, SIM_DEFECT_DATA | SIM_DEFECT_LINK,
		       sim_below(sim, 2) ? SIM_DEFECT_DATA : 0);
}

static void restart_switch_of_bus(void *context, struct sim *sim)
{
	(void)context;
	restart_switch(sim, SIM_DEFECT_BUS, 0);
}

static void a_switch_that_comes_back_costs_no_copy(void)
{
	static const struct sim_layout layout = { .witnesses = 1u << 2, .remote = 1u << 2 };

	for (uint64_t seed = 1; seed <= 6; seed++) {
		play(seed, 3, &(struct sim_layout){ .witnesses = 1u << 2 },
		     restart_switch_with_links);
		play(seed, 3, &layout, restart_switch_without_links);
		play(seed, 3, NULL, restart_switch_of_bus);
	}
}

/* Runs until the table of the node 'at' shows that partition 0 has moved to node 1. */
static void run_until_swapped(struct sim *sim, uint32_t at)
{
	const struct cluster *cluster = sim->servers[at].node->cluster;
	const uint64_t target = cluster_self_id(sim->servers[1].node->cluster);

	for (uint32_t us = 0; us < SECOND_US && cluster_entry(cluster, 0)->owner.id != target; us++)
		sim_run_for(sim, 1, NULL);
	CU_ASSERT_EQUAL(cluster_entry(cluster, 0)->owner.id, target);
}

static bool knows_that_the_source_moves(struct sim *sim)
{
	const struct membership *members = cluster_members(sim->servers[1].node->cluster);

	return node_is_migrating(&membership_find(members, sim_node_id(0))->node, 0);
}

/* The target is not released, and wins no vote without a witness. The source counts as dead. */
static void cut_off_the_source(void *context, struct sim *sim)
{
	const struct cluster *cluster = sim->servers[1].node->cluster;
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count;

	(void)context;
	begin(sim);
	/* A swap can be faster than gossip. This one waits until the target has the source's mark. */
	sim_link_of(sim, 0, 1)->is_data_cut = true;
	CU_ASSERT(sim_order(sim, 1, 0));
	CU_ASSERT(sim_run_for(sim, SECOND_US, knows_that_the_source_moves));
	sim_link_of(sim, 0, 1)->is_data_cut = false;
	run_until_swapped(sim, 1);
	sim->servers[0].defects = SIM_DEFECT_BUS;
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(recovery_is_lost_here(cluster, 0));
	CU_ASSERT_PTR_NOT_NULL(recovery_find_possible_holder(cluster, 0));
	count = cluster_check(cluster, problems);
	CU_ASSERT_PTR_NOT_NULL(cluster_problem_find(problems, count, "unserved"));
	CU_ASSERT_PTR_NULL(cluster_problem_find(problems, count, "awaited"));
	CU_ASSERT_FALSE(recovery_lacks_items(cluster, 0));
	sim_repair(sim);
}

static void a_successor_that_has_all_is_not_told_to_accept_a_loss(void)
{
	for (uint64_t seed = 1; seed <= 20; seed++)
		play(seed, 2, NULL, cut_off_the_source);
}

static void take_back_from_the_target(void *context, struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);
	uint64_t now_ms;

	(void)context;
	begin(sim);
	CU_ASSERT(sim_order(sim, 1, 0));
	run_until_swapped(sim, 0);
	sim->servers[1].defects = SIM_DEFECT_BUS | SIM_DEFECT_DATA_IN;
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(is_served_again(sim));
	CU_ASSERT_EQUAL(manager_counters(manager)->failovers, 0);
	CU_ASSERT_EQUAL(manager_failovers(manager, &now_ms)->count, 0);
	sim_repair(sim);
}

static void a_partition_that_is_taken_back_is_no_failover(void)
{
	play(1, 3, &(struct sim_layout){ .witnesses = 1u << 2 }, take_back_from_the_target);
}

static void go_deaf_on_slow_links(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].queue_us = 350000;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim->servers[0].defects = SIM_DEFECT_DATA_IN;
	CU_ASSERT(sim_run_for(sim, 8 * SECOND_US, is_taken_over));
	die(sim);
}

static void polls_are_won_on_slow_links(void)
{
	play(1, 3, NULL, go_deaf_on_slow_links);
}

/* The move's target is a backup, and the other backup falls silent for the owner alone. */
static void move_beside_a_silent_backup(void *context, struct sim *sim)
{
	const struct partition_entry *entry;
	uint32_t backups[2], count = 0, spare = 0;

	(void)context;
	begin(sim);
	for (uint32_t i = 1; i < sim->node_count; i++) {
		if (sim_is_backup(sim->servers[i].node, 0))
			backups[count++ % 2] = i;
		else
			spare = i;
	}
	CU_ASSERT_EQUAL_FATAL(count, 2);
	sim_link_of(sim, 0, backups[1])->is_data_cut = true;
	CU_ASSERT(sim_order(sim, backups[0], 0));
	sim_run_for(sim, 4 * SECOND_US, NULL);
	entry = cluster_entry(sim->servers[spare].node->cluster, 0);
	CU_ASSERT_EQUAL(entry->owner.id, sim_node_id(backups[0]));
	sim_repair(sim);
}

static void a_move_keeps_no_silent_backup_from_being_replaced(void)
{
	play_with_copies(1, 4, 3, NULL, move_beside_a_silent_backup);
}

static uint64_t count_bus_packets(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += gossip_counters(sim->servers[i].node->gossip)->packets_out;
	return count;
}

/* The packets on the bus in a second, for each node. */
static uint64_t measure_bus(struct sim *sim)
{
	uint64_t before = count_bus_packets(sim), packets;

	sim_run_for(sim, SECOND_US, NULL);
	packets = (count_bus_packets(sim) - before) / sim->node_count;
	printf("# each node sends %" PRIu64 " packets a second\n", packets);
	return packets;
}

#define LARGE_NODE_COUNT 13u

static void play_large(void (*story)(void *context, struct sim *sim))
{
	run(&(struct sim_options){ .seed = 1,
				   .copies = 2,
				   .node_count = LARGE_NODE_COUNT,
				   .partition_count = 16,
				   .is_auto = true,
				   .script = &(struct sim_script){ .run = story } });
}

/* A poll of all members takes ten rounds a second, with a question and an answer for each. */
#define POLL_PACKETS (2 * 10 * (LARGE_NODE_COUNT - 1))

static void fail_data_switch(void *context, struct sim *sim)
{
	(void)context;
	begin(sim);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].defects = SIM_DEFECT_DATA;
	sim_run_for(sim, 7 * SECOND_US, NULL);
	CU_ASSERT(measure_bus(sim) < POLL_PACKETS / 2);
	sim_repair(sim);
}

static void nobody_polls_while_the_data_switch_is_off(void)
{
	play_large(fail_data_switch);
}

static void silence_voters(void *context, struct sim *sim)
{
	const struct raft_voters *voters;

	(void)context;
	begin(sim);
	voters = &cluster_raft(sim->servers[0].node->cluster)->saved.base.voters;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (raft_voters_find(voters, sim_node_id(i)) < voters->count)
			sim->servers[i].defects = SIM_DEFECT_BUS | SIM_DEFECT_DATA;
	}
	sim_run_for(sim, 7 * SECOND_US, NULL);
	CU_ASSERT(measure_bus(sim) < POLL_PACKETS / 4);
	sim_repair(sim);
}

static void nobody_polls_while_the_voters_are_silent(void)
{
	play_large(silence_voters);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_stream_that_overflows_is_no_refusal),
		UNIT_TEST(a_backup_that_answers_after_an_overflow_is_copied_anew),
		UNIT_TEST(a_witness_without_data_network_abstains),
		UNIT_TEST(an_owner_names_the_backup_that_writes_wait_for),
		UNIT_TEST(an_owner_without_bus_is_replaced_though_it_sends),
		UNIT_TEST(a_switch_that_comes_back_costs_no_copy),
		UNIT_TEST(a_successor_that_has_all_is_not_told_to_accept_a_loss),
		UNIT_TEST(a_partition_that_is_taken_back_is_no_failover),
		UNIT_TEST(polls_are_won_on_slow_links),
		UNIT_TEST(a_move_keeps_no_silent_backup_from_being_replaced),
		UNIT_TEST(nobody_polls_while_the_data_switch_is_off),
		UNIT_TEST(nobody_polls_while_the_voters_are_silent),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("polls", tests);
}
