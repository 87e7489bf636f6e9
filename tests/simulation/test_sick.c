/* SPDX-License-Identifier: BSD-3-Clause */
/* Scenes with nodes that are sick or slow, and with copies that were left out. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/health/contract.h"
#include "controlplane/join/join_state.h"
#include "controlplane/migration/move/move_state.h"
#include "controlplane/migration/migrator_state.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/replication/replication_state.h"
#include "storage/shard_state.h"
#include "tests/simulation/scenes.h"
#include "tests/simulation/sick_node.h"

/* Defines a test whose body begins in a settled cluster. The arguments are its sim_options. */
#define SCENE(name, ...)                                                                           \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play((struct sim_options){ __VA_ARGS__ }, name##_scene);                           \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

/* Defines a test whose scene depends on random losses, so that it is judged by many seeds. */
#define CHANCE_SCENE(name, ...)                                                                    \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play_by_chance((struct sim_options){ __VA_ARGS__ }, name##_scene);                 \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

static const struct sim_layout pair = { .witnesses = 1u << 2 };

static void begin_scene(void *context, struct sim *sim)
{
	void (**scene)(struct sim *) = context;

	sick_node_prepare(sim);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	(*scene)(sim);
}

static void complete_options(struct sim_options *options, const struct sim_script *script)
{
	options->seed = options->seed ?: 1;
	options->node_count = options->node_count ?: 3;
	options->partition_count = 16;
	options->worker_count = options->worker_count ?: 1;
	options->faults |= SIM_FAULT_SICK;
	options->is_every_fault = options->is_auto = true;
	options->script = script;
}

static void play(struct sim_options options, void (*scene)(struct sim *sim))
{
	const struct sim_script script = { .context = &scene, .run = begin_scene };

	complete_options(&options, &script);
	run(&options);
}

/* Two of ten seeds may miss what is promised about sick nodes, but none may violate another invariant. */
static void play_by_chance(struct sim_options options, void (*scene)(struct sim *sim))
{
	const struct sim_script script = { .context = &scene, .run = begin_scene };
	uint32_t misses = 0;

	complete_options(&options, &script);
	for (options.seed = 1; options.seed <= 10; options.seed++) {
		struct sim_result result;

		simulate(&options, &result);
		if (result.violation.invariant == 0)
			continue;
		printf("# seed %" PRIu64 ": %s\n", options.seed, result.violation.story);
		CU_ASSERT_EQUAL(result.violation.invariant, SICK_NODE_INVARIANT);
		misses++;
	}
	CU_ASSERT(misses <= 2);
}

static struct cluster *cluster_at(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node->cluster;
}

static uint32_t count_owned(const struct sim *sim, uint32_t index)
{
	return partition_set_count(sim->servers[index].node->held);
}

/* Whether the check at node 0 has one cause, and that has these words. */
static bool is_only_problem(const struct sim *sim, const char *words)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	const uint32_t count = cluster_check(cluster_at(sim, 0), problems);
	bool has_other = false;

	for (uint32_t i = 0; i < count; i++) {
		printf("# %s\n", problems[i].text);
		has_other |= !problems[i].cause && !strstr(problems[i].text, words);
	}
	return count > 0 && !has_other;
}

/* ---- the promise of progress ---- */

static void run_sick_nodes(uint64_t first, uint64_t last)
{
	for (uint64_t seed = first; seed <= last; seed++) {
		struct sim_options options = { .seed = seed, .is_sealing = true };

		sick_node_choose(&options);
		run(&options);
	}
}

/* In this seed, work meets the dead flow to one peer later than that to the other. */
static void a_healthy_end_does_not_give_way_first(void)
{
	struct sim_options options = { .seed = 12000102 };

	sick_node_choose(&options);
	run(&options);
}

static void senders_fall_back(void)
{
	run_sick_nodes(SIM_LOSES_FULL_FRAMES, SIM_LOSES_SERIES);
}

static void a_lossy_node_is_left_out_and_returns(void)
{
	run_sick_nodes(SIM_LOSES_INBOUND, SIM_LOSES_BOTH_WAYS);
	run_sick_nodes(SICK_NODE_COUNT + SIM_LOSES_INBOUND, SICK_NODE_COUNT + SIM_LOSES_OUTBOUND);
}

static void a_delay_excuses_no_loss(void)
{
	run_sick_nodes(SIM_LOSES_WITH_DELAY, SIM_LOSES_WITH_DELAY);
}

static void a_node_with_dead_flows_is_left_out(void)
{
	run_sick_nodes(SIM_LOSES_A_FLOW, SIM_LOSES_A_FLOW);
}

static bool has_alarm(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_ids_count(&cluster_self(cluster_at(sim, i))->health.failing) > 0)
			return true;
	}
	return false;
}

/* Drops the flow by which node 0 reaches a partition of node 1, of the highest workers. */
static void kill_flow(struct sim *sim)
{
	uint32_t flow = 0;

	for (uint32_t key = 0; key < sim->history.key_count; key++) {
		const uint32_t p = sim->history.keys[key].partition;

		if (partition_set_has(sim->servers[1].node->held, p))
			flow = RTE_MAX(flow, SIM_FLOW(p % sim->worker_counts[0],
						      p % sim->worker_counts[1]));
	}
	sim->servers[0].sickness = (struct sim_sickness){ .dead_flows = flow, .spared_nodes = ~2u };
	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].gone = ~1u;
		sim->clients[i].refuge = 0;
	}
	sim_set_pauses(sim, 10 * MS);
}

static void expect_one_end_to_give_way(struct sim *sim)
{
	kill_flow(sim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT((count_owned(sim, 0) == 0) != (count_owned(sim, 1) == 0));
	sim_set_pauses(sim, 100 * MS);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT((count_owned(sim, 0) == 0) != (count_owned(sim, 1) == 0));
	sim_mend(sim);
	sick_node_prepare(sim);
}

static void one_end_of_a_dead_flow_gives_way(void)
{
	play((struct sim_options){ .copies = 1, .worker_count = 2 }, expect_one_end_to_give_way);
	play((struct sim_options){ .copies = 2, .worker_count = 2, .layout = &pair },
	     expect_one_end_to_give_way);
	for (uint64_t seed = 1; seed <= 4; seed++)
		play((struct sim_options){ .seed = seed, .copies = 2, .is_unequal = true },
		     expect_one_end_to_give_way);
}

static struct peer_link *link_of(const struct sim *sim, uint32_t from, uint32_t to)
{
	const struct sim_node *node = sim->servers[from].node;
	const uint64_t id = cluster_self_id(cluster_at(sim, to));

	return sickness_link_to(node->cluster, &node->dataplane.dataplane,
				membership_find(cluster_members(node->cluster), id));
}

SCENE(the_end_with_more_dead_flows_gives_way, .copies = 2, .node_count = 5, .worker_count = 2)
{
	struct sim_node *node = sim->servers[2].node;
	struct node_health swamped = { 0 };

	/* The node is needed until the flows are found. */
	node->cluster->config.copies_min = 5;
	sim->servers[2].sickness =
		(struct sim_sickness){ .dead_flows = SIM_FLOW(1, 1), .spared_nodes = ~3u };
	peer_flow_report(&link_of(sim, 2, 0)->flow_test, (struct peer_flow){ 1, 1 });
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(peer_flow_is_dead(&link_of(sim, 2, 1)->flow_test));
	node->cluster->config.copies_min = 1;
	sickness_look(node->cluster, &node->dataplane.dataplane, migrator_trials(node->migrator),
		      true, &swamped);
	CU_ASSERT(swamped.is_sick);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT_EQUAL(count_owned(sim, i) == 0, i == 2);
	CU_ASSERT(is_only_problem(sim, "The likely cause is a firewall"));
}

static uint32_t find_sick_nodes(const struct sim *sim)
{
	uint32_t nodes = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		nodes |= (uint32_t)cluster_self(cluster_at(sim, i))->health.is_sick << i;
	return nodes;
}

/* Drops one flow from node 'from' to each of 'nodes', and lets that node test it. */
static void kill_flows(struct sim *sim, uint32_t from, uint32_t nodes, struct peer_flow flow)
{
	sim->servers[from].sickness =
		(struct sim_sickness){ .dead_flows = SIM_FLOW(flow.from, flow.to),
				       .spared_nodes = ~nodes };
	for (uint32_t to = 0; to < sim->node_count; to++) {
		if (nodes >> to & 1)
			peer_flow_report(&link_of(sim, from, to)->flow_test, flow);
	}
}

/* The healthy node 5 is in as many bad pairs as each faulty node. */
SCENE(a_zone_with_dead_flows_gives_way, .copies = 2, .node_count = 6, .worker_count = 2,
      .layout = &(struct sim_layout){ .zones = { 1, 1, 2, 2, 3, 3 } })
{
	kill_flows(sim, 0, 1u << 2 | 1u << 5, (struct peer_flow){ 1, 1 });
	kill_flows(sim, 1, 1u << 3 | 1u << 5, (struct peer_flow){ 1, 0 });
	sim_run_for(sim, 15 * SECOND_US, NULL);
	for (uint32_t second = 0; second < 10; second++) {
		CU_ASSERT_EQUAL(find_sick_nodes(sim), 1u << 0 | 1u << 1);
		sim_run_for(sim, SECOND_US, NULL);
	}
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT_EQUAL(count_owned(sim, i) == 0, i < 2);
	sim_mend(sim);
	sick_node_prepare(sim);
}

static uint32_t bit_of_higher_id(uint32_t a, uint32_t b)
{
	return 1u << (sim_node_id(a) > sim_node_id(b) ? a : b);
}

static void expect_only_the_first_to_give_way(struct sim *sim)
{
	kill_flows(sim, 0, 1u << 1, (struct peer_flow){ 1, 1 });
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(find_sick_nodes(sim), bit_of_higher_id(0, 1));
	kill_flows(sim, 3, 1u << 4, (struct peer_flow){ 1, 1 });
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(peer_flow_is_dead(&link_of(sim, 3, 4)->flow_test));
	CU_ASSERT_EQUAL(find_sick_nodes(sim), bit_of_higher_id(0, 1));
	sim->servers[0].sickness = (struct sim_sickness){ 0 };
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(find_sick_nodes(sim), bit_of_higher_id(3, 4));
	sim_mend(sim);
}

/* A zone that has all nodes counts as none. */
static void two_separate_faults_cost_one_node(void)
{
	static const struct sim_layout layouts[] = { { .zones = { 0 } },
						     { .zones = { 1, 1, 1, 1, 1 } },
						     { .zones = { 1, 2, 3, 4, 5 } } };

	for (uint32_t i = 0; i < RTE_DIM(layouts); i++)
		play((struct sim_options){ .copies = 2,
					   .node_count = 5,
					   .worker_count = 2,
					   .layout = &layouts[i] },
		     expect_only_the_first_to_give_way);
}

static bool has_any_symptom(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (cluster_self(cluster_at(sim, i))->health.paths.symptoms[0] != PEER_SOUND)
			return true;
	}
	return false;
}

SCENE(a_stalled_worker_is_no_dead_flow, .copies = 1, .worker_count = 2)
{
	sim_stall_worker(sim, 2, 1, 12 * SECOND_US);
	peer_flow_report(&link_of(sim, 0, 2)->flow_test, (struct peer_flow){ 1, 1 });
	CU_ASSERT_FALSE(sim_run_for(sim, 3 * SECOND_US, has_any_symptom));
	/* The verdict must come before the node is declared dead, as with a long cluster.probe_ms. */
	link_of(sim, 0, 2)->flow_test.first_ms -= 2000;
	CU_ASSERT_FALSE(sim_run_for(sim, 20 * SECOND_US, has_any_symptom));
}

/* Of two nodes neither can give way, so sim_check_outcomes() meets errors that last. */
SCENE(lasting_errors_fail_the_check, .copies = 1, .node_count = 2, .worker_count = 2)
{
	kill_flow(sim);
	sim_run_for(sim, 60 * SECOND_US, NULL);
	CU_ASSERT(has_alarm(sim));
	sim_mend(sim);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT_FALSE(has_alarm(sim));
}

static bool is_last_named(struct sim *sim)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	const uint32_t count = cluster_check(cluster_at(sim, 0), problems);

	return count > 0 && strcmp(problems[count - 1].kind, "requests_failing") == 0 &&
	       strstr(problems[count - 1].text, " to node-2");
}

SCENE(a_flapping_port_is_named, .copies = 2)
{
	sim_set_pauses(sim, 10 * MS);
	sim->servers[2].sickness.flap_us = 300 * MS;
	CU_ASSERT(sim_run_for(sim, 15 * SECOND_US, is_last_named));
}

SCENE(a_stuttering_node_is_named, .copies = 2)
{
	for (uint32_t i = 0; i < sim->client_count; i++)
		sim->clients[i].gone = 1u << 2;
	sim_set_pauses(sim, 10 * MS);
	for (uint32_t turn = 0; turn < 24; turn++) {
		sim->servers[2].paused_us = sim->now_us + 400 * MS;
		sim_run_for(sim, 500 * MS, NULL);
	}
	CU_ASSERT(is_last_named(sim));
}

static void a_slow_node_keeps_its_copies(void)
{
	run_sick_nodes(SIM_IS_NARROW, SIM_IS_FULL);
}

static void a_sick_node_stops_in_time(void)
{
	run_sick_nodes(SIM_SICKNESS_COUNT, SICK_NODE_COUNT - 1);
}

/* Gives a stream of node 0 one datagram of several frames, and returns its partition. */
static uint32_t add_long_datagram(struct sim *sim)
{
	const struct sim_node *node = sim->servers[0].node;
	const uint32_t partition = partition_set_next(node->held, 0);
	struct copy_outs *outs = &sim_node_core_of(node, partition)->replication->out[partition];

	for (uint32_t i = 0; i < 100; i++)
		replication_feed_check(&outs->slots[outs->slot_end - 1].feed);
	return partition;
}

SCENE(a_lost_series_holds_no_stream_up, .copies = 2, .layout = &pair)
{
	const struct sim_node *node = sim->servers[0].node;
	const uint32_t partition = add_long_datagram(sim);

	sim_make_sick(sim, 1, SIM_LOSES_SERIES);
	sick_node_expect_calm(sim, 5 * SECOND_US);
	CU_ASSERT_EQUAL(manager_find_awaited(migrator_manager(node->migrator), partition), 0);
	CU_ASSERT_EQUAL(
		nodes_symptom(cluster_self(node->cluster), cluster_self(cluster_at(sim, 1))),
		PEER_LOSES_SERIES);
}

SCENE(senders_try_full_frames_again, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_FULL_FRAMES);
	sim_run_for(sim, 6 * SECOND_US, NULL);
	CU_ASSERT(is_only_problem(sim, "node-2 loses full-size frames"));
	sim_mend(sim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_FALSE(sim->servers[0].node->dataplane.node.shared->has_fallen_back);
}

SCENE(senders_fall_back_in_a_slower_tunnel, .copies = 2)
{
	sim->servers[2].sickness = (struct sim_sickness){ .size_max = 1300, .queued_us = 8000 };
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(is_only_problem(sim, "node-2 loses full-size frames"));
}

/* The link's traffic could fill a queue this long, so the delay is put down to congestion. */
SCENE(senders_fall_back_behind_a_queue, .copies = 2)
{
	sim->servers[2].sickness = (struct sim_sickness){ .size_max = 1300, .queued_us = 50000 };
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[0].node->dataplane.node.shared->has_fallen_back);
}

SCENE(an_hour_of_slight_loss_changes_nothing, .copies = 2)
{
	sim->servers[2].sickness =
		(struct sim_sickness){ .inbound_percent = 1, .outbound_percent = 1 };
	/* An alarm would last for five seconds. */
	for (uint32_t second = 0; second < 3600 && !has_alarm(sim); second += 2)
		sick_node_expect_calm(sim, 2 * SECOND_US);
	CU_ASSERT_FALSE(has_alarm(sim));
}

SCENE(an_hour_of_full_links_changes_nothing, .copies = 2)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		sim->servers[i].sickness =
			(struct sim_sickness){ .inbound_percent = 10, .queued_us = 100000 };
		sick_node_expect_calm(sim, 1200 * SECOND_US);
	}
}

static void expect_no_new_copy(struct sim *sim, struct sim_sickness sickness, uint32_t seconds)
{
	uint64_t begun[3];

	for (uint32_t i = 0; i < RTE_DIM(begun); i++) {
		begun[i] = manager_counters(sim->servers[i].node->migrator->manager)->begun;
		sim->servers[i].sickness = sickness;
	}
	sick_node_expect_calm(sim, seconds * SECOND_US);
	for (uint32_t i = 0; i < RTE_DIM(begun); i++) {
		if (manager_counters(sim->servers[i].node->migrator->manager)->begun != begun[i])
			sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
					    "a new copy begins");
	}
}

/* In about one run of 30, so many losses come in a row that a node seems dead. */
CHANCE_SCENE(a_few_losses_in_a_row_begin_no_new_copy, .copies = 2)
{
	expect_no_new_copy(sim, (struct sim_sickness){ .inbound_percent = 15, .queued_us = 100000 },
			   120);
}

/* A full queue of bytes still has room for small probes, but for no long datagram. */
SCENE(a_starved_stream_begins_no_new_copy, .copies = 2)
{
	add_long_datagram(sim);
	expect_no_new_copy(sim, (struct sim_sickness){ .size_max = 800, .queued_us = 50000 }, 10);
}

SCENE(a_short_stall_begins_no_new_copy, .copies = 2)
{
	add_long_datagram(sim);
	expect_no_new_copy(sim, (struct sim_sickness){ .size_max = 800 }, 2);
}

SCENE(losses_behind_a_queue_leave_no_node_out, .copies = 2)
{
	sim->servers[2].sickness =
		(struct sim_sickness){ .inbound_percent = 20, .queued_us = 15000 };
	sick_node_expect_calm(sim, 30 * SECOND_US);
}

SCENE(nobody_is_left_out_if_all_are_sick, .copies = 2)
{
	for (uint32_t percent = 3; percent <= 16; percent += percent < 6 ? 1 : 5) {
		for (uint32_t i = 0; i < sim->node_count; i++)
			sim->servers[i].sickness.inbound_percent = percent;
		sick_node_expect_calm(sim, 60 * SECOND_US);
	}
}

SCENE(a_node_that_writes_need_is_not_left_out, .copies = 2, .copies_min = 2, .layout = &pair)
{
	cluster_at(sim, 1)->config.copies_min = 2;
	sim->servers[1].sickness.inbound_percent = 15;
	sick_node_expect_calm(sim, 40 * SECOND_US);
}

SCENE(a_swamped_node_does_not_become_sick, .copies = 2)
{
	struct sim_node *node = sim->servers[2].node;
	struct node_health swamped = { 0 }, calm = { 0 };

	/* The node is needed until the others have accused it. */
	node->cluster->config.copies_min = 3;
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	node->cluster->config.copies_min = 1;
	sickness_look(node->cluster, &node->dataplane.dataplane, migrator_trials(node->migrator),
		      true, &swamped);
	sickness_look(node->cluster, &node->dataplane.dataplane, migrator_trials(node->migrator),
		      false, &calm);
	CU_ASSERT(calm.is_sick && !swamped.is_sick);
}

SCENE(a_lossy_rack_stays_left_out, .copies = 2, .node_count = 12)
{
	for (uint32_t i = 7; i < sim->node_count; i++)
		sim->servers[i].sickness.inbound_percent = 25;
	sim_run_for(sim, 30 * SECOND_US, NULL);
	for (uint32_t second = 0; second < 10; second++) {
		sim_run_for(sim, SECOND_US, NULL);
		for (uint32_t i = 0; i < sim->node_count; i++)
			CU_ASSERT_EQUAL(cluster_self(cluster_at(sim, i))->health.is_sick, i >= 7);
	}
	/* The blame of the stopped rack must not hide the next fault. */
	for (uint32_t i = 7; i < sim->node_count; i++)
		sim_crash_node(sim, i);
	sim_make_sick(sim, 2, SIM_LOSES_FULL_FRAMES);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	for (uint32_t i = 0; i < 7; i++)
		CU_ASSERT_EQUAL(node_symptom_towards(cluster_self(cluster_at(sim, i)),
						     cluster_self(cluster_at(sim, 2))),
				i == 2 ? PEER_SOUND : PEER_LOSES_FULL_FRAMES);
}

SCENE(a_sick_node_hands_its_only_copies_over, .copies = 1)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_owned(sim, 2), 0);
	CU_ASSERT_FALSE(member_may_take_over(
		cluster_at(sim, 0),
		membership_find(cluster_members(cluster_at(sim, 0)), sim_node_id(2))));
}

SCENE(a_sick_node_is_one_problem, .copies = 2, .layout = &pair)
{
	sim_make_sick(sim, 1, SIM_LOSES_INBOUND);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_count_uncopied(cluster_at(sim, 0), sim_node_id(0)),
			sim->partition_count);
	CU_ASSERT(is_only_problem(sim, "node-1 loses many frames"));
}

/* In about one run of 20, it takes longer to find out which node loses the frames. */
CHANCE_SCENE(a_sick_leader_steps_down, .copies = 2)
{
	CU_ASSERT_EQUAL(cluster_raft(cluster_at(sim, 1))->leader, sim_node_id(0));
	sim->servers[0].sickness.inbound_percent = 15;
	sim_run_for(sim, 15 * SECOND_US, NULL);
	if (cluster_raft(cluster_at(sim, 1))->leader == sim_node_id(0))
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "the sick node still leads");
}

SCENE(a_new_replica_on_a_slow_link_is_kept, .copies = 2)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[0].node->migrator);
	const uint64_t failed = manager_counters(manager)->failed;

	sim_prove_death(sim, 2);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 500 * MS, NULL);
	sim->servers[1].queue_us = 600000;
	sim_run_for(sim, 30 * SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT_NOT_EQUAL(cluster_entry(cluster_at(sim, 0), p)->backups[0].id, 0);
	CU_ASSERT(manager_counters(manager)->failed - failed < sim->partition_count);
	sim_repair(sim);
}

static bool is_last_sick(struct sim *sim)
{
	return cluster_self(cluster_at(sim, 2))->health.is_sick;
}

static bool has_last_a_copy(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
			if (partition_entry_instance(cluster_entry(cluster_at(sim, 0), p), i)->id ==
			    sim_node_id(2))
				return true;
		}
	}
	return false;
}

static void expect_return_only_after_repair(struct sim *sim)
{
	CU_ASSERT_FALSE(sim_run_for(sim, 40 * SECOND_US, has_last_a_copy));
	CU_ASSERT(is_last_sick(sim));
	sim_mend(sim);
	for (uint32_t i = 0; i < 2; i++)
		sim_break(sim, 2, i);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_last_a_copy));
}

static void expect_last_to_begin_no_copy(struct sim *sim)
{
	const struct replica_manager *manager = migrator_manager(sim->servers[2].node->migrator);
	uint32_t invited = 0;

	CU_ASSERT(count_owned(sim, 2) > 0);
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (partition_set_has(sim->servers[2].node->held, p))
			sim_order(sim, cluster_own_entry(cluster_at(sim, 0), p)->epoch != 0, p);
	}
	for (uint32_t turn = 0; turn < 3000; turn++) {
		sim_run_for(sim, MS, NULL);
		invited += manager->sending_count;
	}
	CU_ASSERT_EQUAL(invited, 0);
}

SCENE(a_sick_owner_begins_no_copy, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	/* sim_run_for() looks too seldom, because the owner then lets go within milliseconds. */
	RUN_UNTIL(sim, 15000, is_last_sick(sim));
	expect_last_to_begin_no_copy(sim);
}

static bool is_last_port_down(struct sim *sim)
{
	return cluster_self(cluster_at(sim, 2))->health.troubles & NODE_TROUBLE_PORT_DOWN;
}

/* Such an owner does not let go by itself, so its replicas wait for the end of its lease. */
SCENE(an_owner_without_a_link_begins_no_copy, .copies = 2)
{
	sim->servers[2].defects = SIM_DEFECT_DATA | SIM_DEFECT_LINK;
	CU_ASSERT(sim_run_for(sim, 3 * SECOND_US, is_last_port_down));
	expect_last_to_begin_no_copy(sim);
	sim_repair(sim);
}

static bool is_last_replaced(struct sim *sim)
{
	uint32_t served = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		served += i == 2 ? 0 : count_owned(sim, i);
	return served == sim->partition_count;
}

static void expect_quick_failover(struct sim *sim)
{
	uint64_t failovers = 0;
	uint32_t owned;

	sim_make_sick(sim, 2, SIM_LOSES_BOTH_WAYS);
	owned = count_owned(sim, 2);
	CU_ASSERT(sim_run_for(sim, 15 * SECOND_US, is_last_sick));
	CU_ASSERT(sim_run_for(sim, 500 * MS, is_last_replaced));
	for (uint32_t i = 0; i < sim->node_count; i++)
		failovers += manager_counters(sim->servers[i].node->migrator->manager)->failovers;
	CU_ASSERT(owned > 0 && failovers == owned);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(
		cluster_table_find(cluster_table_of(cluster_at(sim, 0)), sim_node_id(2))->failures >
		0);
	sim_mend(sim);
}

static void a_sick_owner_lets_go_at_once(void)
{
	for (uint32_t copies = 2; copies <= 3; copies++) {
		play((struct sim_options){ .copies = copies }, expect_quick_failover);
		play((struct sim_options){ .copies = copies, .node_count = 6, .worker_count = 2 },
		     expect_quick_failover);
	}
}

SCENE(a_restart_is_no_repair, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	sim_crash_node(sim, 2);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	sim_restart_node(sim, 2);
	expect_return_only_after_repair(sim);
}

SCENE(another_death_is_no_repair, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	sim_prove_death(sim, 1);
	sim_crash_node(sim, 1);
	expect_return_only_after_repair(sim);
}

/* Breaks the channels of the nodes from 'first' on, and asks for full syncs to node 2. */
static void stall_syncs(struct sim *sim, uint32_t first)
{
	for (uint32_t a = first; a < sim->node_count; a++) {
		for (uint32_t b = 0; b < a; b++)
			sim_link_of(sim, a, b)->is_broken = sim_link_of(sim, b, a)->is_broken =
				true;
	}
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (cluster_own_entry(cluster_at(sim, 2), p)->epoch == 0)
			sim_order(sim, 2, p);
	}
}

SCENE(a_node_whose_syncs_stall_is_left_out, .copies = 2)
{
	stall_syncs(sim, 2);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, is_last_sick));
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(is_only_problem(sim, "node-2 stalls copies on the bus"));
	expect_return_only_after_repair(sim);
}

SCENE(nobody_is_left_out_if_all_syncs_stall, .copies = 2)
{
	stall_syncs(sim, 0);
	CU_ASSERT_FALSE(sim_run_for(sim, 60 * SECOND_US, is_last_sick));
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_break(sim, i, (i + 1) % sim->node_count);
}

/* ---- stops ---- */

static bool has_last_ended(struct sim *sim)
{
	return !sim->servers[2].node;
}

/* Full syncs stand still, as TCP does on a path that loses full frames. */
static void stop_without_channels(struct sim *sim, bool must_end)
{
	for (uint32_t i = 0; i < 2; i++)
		sim_link_of(sim, 2, i)->is_broken = sim_link_of(sim, i, 2)->is_broken = true;
	sim_order(sim, 1, 0);
	sim_run_for(sim, 100 * MS, NULL);
	CU_ASSERT(sim_tell_to_stop(sim, 2, 600000));
	CU_ASSERT_EQUAL(sim_run_for(sim, 17 * SECOND_US, has_last_ended), must_end);
	for (uint32_t i = 0; i < 2; i++)
		sim_break(sim, 2, i);
}

/* Gives all partitions to one node, and their replicas to another. The third needs full syncs. */
static void gather(struct sim *sim, uint32_t owner, uint32_t backup)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		sim_order(sim, backup, p);
		sim_run_for(sim, 100 * MS, NULL);
		sim_order(sim, owner, p);
		sim_run_for(sim, 100 * MS, NULL);
	}
}

SCENE(a_stop_without_progress_ends, .copies = 2)
{
	gather(sim, 2, 0);
	stop_without_channels(sim, true);
}

SCENE(a_stop_with_last_copies_waits, .copies = 1)
{
	stop_without_channels(sim, false);
}

SCENE(a_stop_waits_for_replicas_that_may_lag, .copies = 2)
{
	gather(sim, 2, 0);
	cluster_at(sim, 2)->config.acknowledges_locally = true;
	stop_without_channels(sim, false);
}

SCENE(a_stop_outlasts_no_stalled_sync_of_others, .copies = 2)
{
	gather(sim, 0, 2);
	sim_link_of(sim, 0, 1)->is_broken = sim_link_of(sim, 1, 0)->is_broken = true;
	CU_ASSERT(sim_tell_to_stop(sim, 2, 600000));
	CU_ASSERT_FALSE(sim_run_for(sim, 30 * SECOND_US, has_last_ended));
	CU_ASSERT(sim_run_for(sim, 150 * SECOND_US, has_last_ended));
	sim_break(sim, 0, 1);
}

/* ---- old copies ---- */

/* Breaks the link between the two nodes with data, and returns the one that goes on. */
static uint32_t break_link(struct sim *sim)
{
	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->history.fates[p].kept_version =
			sim->options.is_cache ? 0 : sim->history.fates[p].version;
	sim_cut(sim, 0, 1);
	sim_cut(sim, 1, 0);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_owned(sim, 0) * count_owned(sim, 1), 0);
	sim->forgives_nothing = false;
	return count_owned(sim, 0) == 0;
}

SCENE(an_old_copy_outlives_the_end_that_went_on, .copies = 2, .layout = &pair)
{
	sim_crash_node(sim, break_link(sim));
}

SCENE(an_old_copy_behind_a_broken_link_is_awaited, .copies = 2, .layout = &pair)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_restart_node(sim, alone);
	sim_run_for(sim, 60 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_owned(sim, alone), 0);
	CU_ASSERT_PTR_NOT_NULL(recovery_find_awaited_offer(cluster_at(sim, alone), 0));
}

SCENE(a_stop_saves_the_last_old_copy, .copies = 2, .layout = &pair, .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = break_link(sim);
	const uint64_t instance = sim->servers[1 - alone].instance;

	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_tell_to_stop(sim, 1 - alone, 5000));
	for (uint32_t i = 0; i < 300 && sim->servers[1 - alone].node; i++)
		sim_run_for(sim, 100 * MS, NULL);
	CU_ASSERT_PTR_NULL(sim->servers[1 - alone].node);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_NOT_EQUAL(sim->servers[1 - alone].instance, instance);
}

static uint32_t count_shelved(const struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++)
		count += manager->replica[p].spare.kind == SPARE_SHELVED;
	return count;
}

/* Repairs the link, but holds all batches up. Returns the node that has gone on. */
static uint32_t begin_new_copies(struct sim *sim)
{
	const uint32_t alone = break_link(sim);

	sim_mend(sim);
	sim_link_of(sim, alone, 1 - alone)->free_us = sim->now_us + 9 * SECOND_US;
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT(count_shelved(sim, 1 - alone) > 0);
	return alone;
}

/* Takes all free memory of the node for a moment, and returns the bytes of its old copies. */
static uint64_t squeeze_old_copies(struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);
	uint64_t bytes = UINT64_MAX;

	/* Slabs that become free meanwhile are taken too, while an old copy is left. After that, a
	 * cache's replica could get no memory at all, and would be given up after COPY_PATIENCE_MS.
	 */
	for (uint32_t i = 0; i < 10 && bytes > 0; i++) {
		sim_squeeze(sim, index, 0);
		sim_run_for(sim, 50 * MS, NULL);
		bytes = 0;
		for (uint32_t p = 0; p < sim->partition_count; p++)
			bytes += spare_room_of(manager, &manager->replica[p]).bytes;
	}
	sim_relieve(sim, index);
	return bytes;
}

SCENE(a_node_that_evicts_shelves_while_it_has_room, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	uint32_t other, shelved;

	for (uint32_t i = 0; i < 2; i++)
		sim->servers[i].node->dataplane.node.cores[0]->shard->policy = EVICTION_ON;
	other = 1 - begin_new_copies(sim);
	shelved = count_shelved(sim, other);
	squeeze_old_copies(sim, other);
	CU_ASSERT(count_shelved(sim, other) < shelved);
}

/* Gives only one partition its replica back, and moves none. Returns the node with the old copies. */
static uint32_t return_one_copy(struct sim *sim)
{
	const uint32_t alone = break_link(sim);
	struct replica_manager *owner = sim->servers[alone].node->migrator->manager;

	owner->options.sending_max = 1;
	owner->options.giving_max = 0;
	sim_mend(sim);
	for (uint32_t ms = 0; ms < 60000 && owner->sending_count == 0; ms++)
		sim_run_for(sim, MS, NULL);
	owner->options.sending_max = 0;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[1 - alone].node->migrator->manager->spare.bytes > 0);
	CU_ASSERT_EQUAL(count_owned(sim, 1 - alone), 0);
	return 1 - alone;
}

static void return_the_rest(struct sim *sim, uint32_t owner)
{
	struct manager_options *options = &sim->servers[owner].node->migrator->manager->options;

	options->sending_max = options->giving_max = 1;
}

SCENE(old_copies_give_way_to_writes, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t other = return_one_copy(sim);

	/* The other catch-ups may still come. */
	CU_ASSERT(squeeze_old_copies(sim, other) > 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(squeeze_old_copies(sim, other), 0);
	return_the_rest(sim, 1 - other);
}

SCENE(one_full_worker_makes_room_short, .copies = 2, .layout = &pair, .worker_count = 2)
{
	struct unit_dataplane *data = &sim->servers[0].node->dataplane;
	struct slot_space *slots = &data->node.cores[1]->shard->slots;
	const uint32_t chunk_max = slots->chunk_max;

	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_FALSE(spare_room_is_short(&data->dataplane, ROOM_FOR_WRITES));
	slots->chunk_max = 0;
	CU_ASSERT(spare_room_is_short(&data->dataplane, ROOM_FOR_WRITES));
	slots->chunk_max = chunk_max;
}

/* The owner does not hear of the lack, so the copy is not dismissed. */
SCENE(one_lack_of_memory_costs_one_shelf, .copies = 2, .layout = &pair)
{
	const uint32_t other = 1 - begin_new_copies(sim), shelved = count_shelved(sim, other);
	const struct sim_node *node = sim->servers[other].node;
	const struct replica *replica = node->migrator->manager->replica;
	uint32_t p = sim->partition_count - 1;

	while (p > 0 &&
	       (replica[p].spare_bytes == 0 || !replica_is(&replica[p], MANAGER_FOLLOWING)))
		p--;
	replication_apply_note_starved(node->dataplane.node.cores[0]->replication->apply, p);
	sim_run_for(sim, 500 * MS, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, other), shelved - 1);
}

SCENE(a_full_node_without_writes_keeps_its_old_copies, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	const uint32_t alone = break_link(sim);

	CU_ASSERT(squeeze_old_copies(sim, 1 - alone) > 0);
	sim_crash_node(sim, alone);
}

SCENE(a_last_copy_does_not_give_way, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	spare_room_make(sim->servers[1 - alone].node->migrator->manager, NULL, true);
	CU_ASSERT(squeeze_old_copies(sim, 1 - alone) > 0);
}

/* A store would keep them at first, as old_copies_give_way_to_writes shows. */
SCENE(old_copies_give_way_to_eviction, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t other = return_one_copy(sim);

	sim->servers[other].node->dataplane.node.cores[0]->shard->policy = EVICTION_ON;
	CU_ASSERT_EQUAL(squeeze_old_copies(sim, other), 0);
	return_the_rest(sim, 1 - other);
}

SCENE(an_old_copy_outlives_an_unfinished_new_one, .copies = 2, .layout = &pair)
{
	sim_crash_node(sim, begin_new_copies(sim));
}

SCENE(an_old_copy_comes_back_without_a_majority, .copies = 2, .layout = &pair)
{
	const uint32_t alone = begin_new_copies(sim);

	sim->servers[2].paused_us = sim->now_us + 60 * SECOND_US;
	sim_crash_node(sim, alone);
	sim_run_for(sim, 59 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, 1 - alone), 0);
}

SCENE(a_stop_saves_an_old_copy_from_its_shelf, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = begin_new_copies(sim);
	const struct cluster *cluster = cluster_at(sim, 1 - alone);

	sim_stall_worker(sim, 1 - alone, 0, 40 * SECOND_US);
	sim_prove_death(sim, alone);
	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(recovery_awaits_old_copy(cluster));
	CU_ASSERT(sim_tell_to_stop(sim, 1 - alone, 40000));
	/* A node that loses its majority only now has no other reason to wait. */
	join_of(cluster)->leaving.saw_majority = true;
	sim->servers[2].paused_us = sim->now_us + 30 * SECOND_US;
	sim_run_for(sim, 19 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[1 - alone].node && count_shelved(sim, 1 - alone) > 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(!sim->servers[1 - alone].node ||
		  !cluster_intent(cluster_at(sim, 1 - alone))->is_stopping);
}

SCENE(a_new_copy_in_step_clears_the_shelf, .copies = 2, .layout = &pair)
{
	const uint32_t alone = begin_new_copies(sim);

	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, 1 - alone), 0);
}

/* Returns the bytes of the smallest copy that does not fit. */
static uint64_t find_misfit(const struct room *room, enum room_use use)
{
	for (uint64_t bytes = 0;; bytes += 8) {
		struct room left = *room;

		if (room_take(&left, room_need_of(1, bytes), use) != ROOM_NO_LIMIT)
			return bytes;
	}
}

/* Offers a new copy for an old one, and returns its partition. Beside the old copies, the new one
 * lacks that share of their bytes. With a share of 0 its items are empty.
 */
static const struct replica *invite(struct sim *sim, uint32_t percent, uint64_t items)
{
	const uint32_t other = 1 - break_link(sim);
	struct replica_manager *manager = sim->servers[other].node->migrator->manager;
	struct replica *replica = manager->replica;
	struct room room;
	uint64_t bytes;

	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	while (replica < manager->replica + sim->partition_count - 1 &&
	       replica->spare.kind != SPARE_OLD)
		replica++;
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
	bytes = find_misfit(&room, refill_covers(manager, replica->partition) ? ROOM_FOR_REFILL
									      : ROOM_FOR_COPY);
	backup_hear(
		manager, replica, sim_node_id(1 - other),
		&(struct copy_note){
			.kind = COPY_NOTE_INVITE,
			.partition = replica->partition,
			.copy = 1,
			.kind_of_copy = COPY_BACKUP,
			.epoch = cluster_entry(cluster_at(sim, other), replica->partition)->epoch,
			.items = items,
			.bytes = percent > 0 ? bytes + manager->spare.bytes * percent / 100 : 0 });
	sim_run_for(sim, SECOND_US, NULL);
	return replica;
}

SCENE(an_old_copy_goes_if_only_one_copy_fits, .copies = 2, .layout = &pair, .is_filling = true)
{
	const struct replica *replica = invite(sim, 1, 1);

	CU_ASSERT(replica->spare.kind == SPARE_NONE);
}

SCENE(an_old_copy_stays_if_the_new_one_cannot_fit, .copies = 2, .layout = &pair, .is_filling = true)
{
	const struct replica *replica = invite(sim, 110, 1);

	CU_ASSERT_EQUAL(replica->move->target.obstacle, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
}

SCENE(an_old_copy_stays_if_the_index_cannot_take_the_new_one, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	const struct replica *replica;

	for (uint32_t i = 0; i < 2; i++) {
		struct shard *shard = sim->servers[i].node->dataplane.node.cores[0]->shard;

		shard->slots.chunk_max = 3 * shard->owned_count;
	}
	replica = invite(sim, 0, (uint64_t)2 * sim->partition_count * SLOT_CHUNK_SLOTS);
	CU_ASSERT_EQUAL(replica->move->target.obstacle, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
}

SCENE(an_old_copy_goes_before_an_older_file, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
}

SCENE(a_newer_file_goes_before_an_old_copy, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	sim_crash_node(sim, break_link(sim));
}

SCENE(a_cache_keeps_no_old_copy, .copies = 2, .layout = &pair, .is_cache = true)
{
	const uint32_t alone = break_link(sim);

	CU_ASSERT_FALSE(cluster_self(cluster_at(sim, 1 - alone))->health.has_old_copies);
	sim_crash_node(sim, alone);
}

SCENE(an_old_copy_goes_when_it_is_replaced, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT_EQUAL(sim_count_copies(sim, p), 2);
}

/* ---- polls ---- */

static uint64_t count_bus_packets(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += gossip_counters(sim->servers[i].node->gossip)->packets_out;
	return count;
}

/* The nodes stand still in turn, as they do when they share too few CPUs. */
SCENE(polls_calm_down_under_overload, .copies = 2, .node_count = 16)
{
	const uint64_t before = count_bus_packets(sim);
	uint64_t packets;

	for (uint32_t turn = 0; turn < 160; turn++) {
		sim->servers[turn % sim->node_count].paused_us = sim->now_us + 700 * MS;
		sick_node_expect_calm(sim, 125 * MS);
	}
	packets = (count_bus_packets(sim) - before) / sim->node_count / 20;
	printf("# each node sends %" PRIu64 " packets a second\n", packets);
	/* A poll of all members takes ten rounds a second, with a question and an answer for each. */
	CU_ASSERT(packets < 2 * 10 * (sim->node_count - 1) / 2);
}

SCENE(missing_answers_count_only_on_a_path_with_loss, .copies = 2)
{
	for (uint32_t percent = 0; percent <= 20; percent += 20) {
		for (uint32_t i = 0; i < sim->node_count; i++)
			sim->servers[i].sickness.inbound_percent = percent;
		for (uint32_t second = 0; second < 15; second++) {
			link_of(sim, 0, 1)->work[0].counts.forwarded += 1000;
			sim_run_for(sim, SECOND_US, NULL);
		}
		CU_ASSERT_EQUAL(has_alarm(sim), percent > 0);
	}
}

SCENE(lost_pings_on_a_full_path_begin_no_new_copy, .copies = 2)
{
	const struct sim_sickness full = { .size_max = 800, .queued_us = 50000 };

	add_long_datagram(sim);
	expect_no_new_copy(sim, full, 5);
	for (uint32_t i = 0; i < 6; i++) {
		struct peer_link *link = link_of(sim, i % 3, (i + 1 + i / 3) % 3);

		link->first = link->asked + 1;
		link->first_ms = link->asked_ms;
		link->asked += PEER_LINK_URGENT_MISSED_MAX / 2 + 2;
		CU_ASSERT_EQUAL(peer_link_reach(link), PEER_UNSURE);
	}
	expect_no_new_copy(sim, full, 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(senders_fall_back),
		UNIT_TEST(a_healthy_end_does_not_give_way_first),
		UNIT_TEST(a_lossy_node_is_left_out_and_returns),
		UNIT_TEST(a_delay_excuses_no_loss),
		UNIT_TEST(a_node_with_dead_flows_is_left_out),
		UNIT_TEST(one_end_of_a_dead_flow_gives_way),
		UNIT_TEST(the_end_with_more_dead_flows_gives_way),
		UNIT_TEST(a_zone_with_dead_flows_gives_way),
		UNIT_TEST(two_separate_faults_cost_one_node),
		UNIT_TEST(a_stalled_worker_is_no_dead_flow),
		UNIT_TEST(lasting_errors_fail_the_check),
		UNIT_TEST(missing_answers_count_only_on_a_path_with_loss),
		UNIT_TEST(lost_pings_on_a_full_path_begin_no_new_copy),
		UNIT_TEST(a_flapping_port_is_named),
		UNIT_TEST(a_stuttering_node_is_named),
		UNIT_TEST(a_slow_node_keeps_its_copies),
		UNIT_TEST(a_sick_node_stops_in_time),
		UNIT_TEST(a_lost_series_holds_no_stream_up),
		UNIT_TEST(senders_try_full_frames_again),
		UNIT_TEST(senders_fall_back_in_a_slower_tunnel),
		UNIT_TEST(senders_fall_back_behind_a_queue),
		UNIT_TEST(an_hour_of_slight_loss_changes_nothing),
		UNIT_TEST(an_hour_of_full_links_changes_nothing),
		UNIT_TEST(a_few_losses_in_a_row_begin_no_new_copy),
		UNIT_TEST(a_starved_stream_begins_no_new_copy),
		UNIT_TEST(a_short_stall_begins_no_new_copy),
		UNIT_TEST(losses_behind_a_queue_leave_no_node_out),
		UNIT_TEST(nobody_is_left_out_if_all_are_sick),
		UNIT_TEST(a_node_that_writes_need_is_not_left_out),
		UNIT_TEST(a_swamped_node_does_not_become_sick),
		UNIT_TEST(a_lossy_rack_stays_left_out),
		UNIT_TEST(a_sick_node_hands_its_only_copies_over),
		UNIT_TEST(a_sick_node_is_one_problem),
		UNIT_TEST(a_sick_leader_steps_down),
		UNIT_TEST(a_new_replica_on_a_slow_link_is_kept),
		UNIT_TEST(a_sick_owner_begins_no_copy),
		UNIT_TEST(an_owner_without_a_link_begins_no_copy),
		UNIT_TEST(a_sick_owner_lets_go_at_once),
		UNIT_TEST(a_restart_is_no_repair),
		UNIT_TEST(another_death_is_no_repair),
		UNIT_TEST(a_node_whose_syncs_stall_is_left_out),
		UNIT_TEST(nobody_is_left_out_if_all_syncs_stall),
		UNIT_TEST(a_stop_without_progress_ends),
		UNIT_TEST(a_stop_with_last_copies_waits),
		UNIT_TEST(a_stop_waits_for_replicas_that_may_lag),
		UNIT_TEST(a_stop_outlasts_no_stalled_sync_of_others),
		UNIT_TEST(an_old_copy_outlives_the_end_that_went_on),
		UNIT_TEST(an_old_copy_behind_a_broken_link_is_awaited),
		UNIT_TEST(a_stop_saves_the_last_old_copy),
		UNIT_TEST(a_node_that_evicts_shelves_while_it_has_room),
		UNIT_TEST(old_copies_give_way_to_writes),
		UNIT_TEST(one_full_worker_makes_room_short),
		UNIT_TEST(one_lack_of_memory_costs_one_shelf),
		UNIT_TEST(an_old_copy_stays_if_the_index_cannot_take_the_new_one),
		UNIT_TEST(a_full_node_without_writes_keeps_its_old_copies),
		UNIT_TEST(a_last_copy_does_not_give_way),
		UNIT_TEST(old_copies_give_way_to_eviction),
		UNIT_TEST(an_old_copy_outlives_an_unfinished_new_one),
		UNIT_TEST(an_old_copy_comes_back_without_a_majority),
		UNIT_TEST(a_stop_saves_an_old_copy_from_its_shelf),
		UNIT_TEST(a_new_copy_in_step_clears_the_shelf),
		UNIT_TEST(an_old_copy_goes_if_only_one_copy_fits),
		UNIT_TEST(an_old_copy_stays_if_the_new_one_cannot_fit),
		UNIT_TEST(an_old_copy_goes_before_an_older_file),
		UNIT_TEST(a_newer_file_goes_before_an_old_copy),
		UNIT_TEST(a_cache_keeps_no_old_copy),
		UNIT_TEST(an_old_copy_goes_when_it_is_replaced),
		UNIT_TEST(polls_calm_down_under_overload),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("sick", tests);
}
