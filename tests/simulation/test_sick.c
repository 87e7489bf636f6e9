/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks which sick or slow nodes are left out, how they stop, and that polls calm down. */
#include "tests/simulation/sick_scenes.h"

/* Defines a test whose scene depends on random losses, so that it is judged by many seeds. */
#define CHANCE_SCENE(name, ...)                                                                    \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play_by_chance((struct sim_options){ __VA_ARGS__ }, name##_scene);                 \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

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
	const uint64_t begun = manager_counters(manager)->begun;

	sim_prove_death(sim, 2);
	sim_crash_node(sim, 2);
	RUN_UNTIL(sim, 1000, manager_counters(manager)->begun > begun);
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
		UNIT_TEST(polls_calm_down_under_overload),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("sick", tests);
}
