/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters that move partitions by their load. */
#include <inttypes.h>
#include <math.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/placement/contract.h"
#include "dataplane/wire/wire_partition.h"
#include "tests/simulation/sim_balance.h"
#include "tests/simulation/scenes.h"
#include "tests/unit/map_count.h"

#define ZIPF_KEYS 1000000u

static void faults_during_moves_by_load_lose_nothing(void)
{
	uint64_t planned = 0, made = 0;

	for (uint64_t seed = 1; seed <= 24; seed++) {
		struct sim_options options = { .seed = seed,
					       .copies = 1 + (uint32_t)(seed % 3),
					       .faults = SIM_FAULT_ALL };
		struct sim_counts counts;

		sim_balance_choose(&options);
		counts = run(&options);
		planned += counts.load_planned;
		made += counts.load_moves;
	}
	CU_ASSERT(made > 24 && made < planned);
}

/* ---- scenes: the defaults, and each node has its share by count at first ---- */

struct scene {
	struct sim_load load;
	void (*play)(struct sim_load *load, struct sim *sim);
};

static void wait_s(struct sim *sim, uint32_t seconds)
{
	sim_run_for(sim, seconds * SECOND_US, NULL);
}

static void begin_scene(void *context, struct sim *sim)
{
	struct scene *scene = context;

	sim_set_pauses(sim, 50000);
	wait_s(sim, sim_has_copies(sim) ? 20 : 3);
	CU_ASSERT_FATAL(sim_run_for(sim, 60 * SECOND_US, sim_is_settled));
	scene->play(&scene->load, sim);
}

static struct sim_options stage(uint32_t node_count, uint32_t partition_count, uint32_t copies)
{
	return (struct sim_options){ .seed = 1,
				     .node_count = node_count,
				     .partition_count = partition_count,
				     .worker_count = 1,
				     .copies = copies,
				     .is_auto = true,
				     .balance = BALANCE_LOAD,
				     .balancing = { 20000, partition_count, SIM_LOAD_FLOOR } };
}

static struct sim_counts play(void (*what)(struct sim_load *load, struct sim *sim),
			      struct sim_options options)
{
	struct scene scene = { .play = what };
	const struct sim_script script = { .context = &scene,
					   .run = begin_scene,
					   .watch = sim_load_watch };

	options.script = &script;
	return run(&options);
}

static uint64_t planned(const struct sim *sim)
{
	return sim->result->counts.load_planned;
}

static struct partition_map map_of(const struct sim *sim)
{
	return *gossip_map(sim->servers[1].node->gossip);
}

/* The busiest node's load, as a multiple of the mean. */
static double busiest(const struct sim_load *load, const struct sim *sim)
{
	double most = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		double sum = 0;

		for (uint32_t p = 0; sim->servers[i].node && p < sim->partition_count; p++)
			sum += sim_node_serves(sim->servers[i].node, p) ? load->rates[p] : 0;
		most = fmax(most, sum);
	}
	return most * sim_member_count(sim) / SIM_LOAD;
}

/* Other keys for each 'kind'. Returns a bound of busiest() that no placement beats. */
static double set_zipf(struct sim_load *load, const struct sim *sim, uint64_t kind)
{
	double sum = 0, bound = 1;

	memset(load->rates, 0, sizeof(load->rates));
	for (uint64_t rank = ZIPF_KEYS; rank > 0; rank--) {
		const uint64_t key[] = { kind, rank };
		double weight = pow((double)rank, -0.99);

		load->rates[wire_partition_of(key, sizeof(key), sim->partition_count)] += weight;
		sum += weight;
		load->hottest.size = sizeof(key);
		memcpy(load->hottest.bytes, key, sizeof(key));
	}
	load->hottest_per_s = SIM_LOAD / sum;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		load->rates[p] *= SIM_LOAD / sum;
		bound = fmax(bound, load->rates[p] * sim->node_count / SIM_LOAD);
	}
	return bound;
}

static uint64_t failures(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->client_count; i++)
		count += sim->clients[i].counts.failed + sim->clients[i].counts.unknown;
	return count;
}

static void change_the_hot_keys(struct sim_load *load, struct sim *sim)
{
	for (uint64_t kind = 0; kind < 2; kind++) {
		double best = set_zipf(load, sim, 2 * sim->options.seed + kind),
		       before = busiest(load, sim);
		uint64_t first = planned(sim), last;

		wait_s(sim, 30);
		last = planned(sim);
		wait_s(sim, 25);
		printf("seed %" PRIu64 ", %u copies: the busiest node had %.2f times the mean, and "
		       "%.2f after %" PRIu64 " moves: %.3f of the bound\n",
		       sim->options.seed, sim->options.copies, before, busiest(load, sim),
		       last - first, busiest(load, sim) / best);
		CU_ASSERT(before > 1.15 * best);
		CU_ASSERT(busiest(load, sim) <= 1.15 * best);
		CU_ASSERT_EQUAL(planned(sim), last);
		CU_ASSERT_EQUAL(failures(sim), 0);
	}
}

/* ZIPF_SEEDS=N tries more. */
static void sixteen_nodes_follow_a_zipf_load(void)
{
	const char *seeds = getenv("ZIPF_SEEDS");

	for (uint32_t seed = 1; seed <= (seeds ? strtoul(seeds, NULL, 10) : 1); seed++) {
		struct sim_options options = stage(16, 256, 2 - seed % 2);

		options.seed = seed;
		play(change_the_hot_keys, options);
	}
}

static void flicker(struct sim_load *load, struct sim *sim)
{
	static const uint32_t periods_s[] = { 2, 15 };

	sim_load_skew(load, sim, 0, 0);
	wait_s(sim, 30);
	for (uint32_t i = 0; i < 2 * RTE_DIM(periods_s); i++) {
		uint32_t period_s = periods_s[i / 2];

		/* the load of one node comes and goes, or two nodes take turns */
		for (uint32_t second = 0; second < 30; second += 2 * period_s) {
			sim_load_skew(load, sim, 0, 0.6);
			wait_s(sim, period_s);
			sim_load_skew(load, sim, 1, i % 2 * 0.6);
			wait_s(sim, period_s);
		}
	}
}

static void a_load_that_is_even_or_flickers_moves_nothing(void)
{
	CU_ASSERT_EQUAL(play(flicker, stage(16, 256, 1)).load_planned, 0);
	CU_ASSERT_EQUAL(play(flicker, stage(3, 64, 2)).load_planned, 0);
}

static bool finds(const struct sim *sim, uint32_t node, const char *text)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];

	return cluster_advise(sim->servers[node].node->cluster, problems) == 1 &&
	       problems[0].is_notice && strstr(problems[0].text, text);
}

static void ask_for_one_key(struct sim_load *load, struct sim *sim)
{
	struct balance_answer answer;

	sim_load_skew(load, sim, 0, 0);
	load->hottest = (struct node_key){ 6, "ho\0t\n\xff" };
	load->hottest_per_s = 1.5 * SIM_LOAD;
	load->rates[wire_partition_of(load->hottest.bytes, 6, sim->partition_count)] +=
		load->hottest_per_s;
	wait_s(sim, 40);
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(finds(sim, i, "\"ho\\x00t\\x0a\\xff\""));
	CU_ASSERT(sim_ask_planner(sim, false, &answer) && answer.finding == BALANCE_HOT_KEY);
	sim_load_skew(load, sim, 0, 0);
	wait_s(sim, 8);
	CU_ASSERT_FALSE(finds(sim, 1, "key"));
}

static void one_hot_key_is_named_and_moves_nothing(void)
{
	CU_ASSERT_EQUAL(play(ask_for_one_key, stage(3, 64, 1)).load_planned, 0);
}

static uint64_t copies_begun(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += manager_counters(migrator_manager(sim->servers[i].node->migrator))->begun;
	return count;
}

/* Returns how many of node 0's partitions have a copy at 'index'. */
static uint32_t count_shared(const struct sim *sim, uint32_t index)
{
	const struct sim_node *owner = sim->servers[0].node;
	const struct node_instance instance = {
		sim_node_id(index), gossip_self(sim->servers[index].node->gossip)->generation
	};
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++)
		count += sim_node_serves(owner, p) &&
			 partition_entry_names(cluster_entry(owner->cluster, p), &instance);
	return count;
}

/* Each other node is to take up to six partitions of node 0. Whether it has so many backups of them depends on when it has joined. */
static void level_by_swaps(struct sim_load *load, struct sim *sim)
{
	uint64_t begun = copies_begun(sim);

	if (count_shared(sim, 1) < 6 || count_shared(sim, 2) < 6)
		return;
	sim_load_skew(load, sim, 0, 0.5);
	wait_s(sim, 50);
	CU_ASSERT(busiest(load, sim) < 1.1);
	CU_ASSERT_EQUAL(copies_begun(sim), begun);
}

static void with_backups_nothing_is_copied_then_or_later(void)
{
	struct sim_options options = stage(3, 64, 2);
	uint32_t played = 0;

	for (; options.seed <= 8 && played < 2; options.seed++)
		played += play(level_by_swaps, options).load_planned > 0;
	CU_ASSERT_EQUAL(played, 2);
	CU_ASSERT(play(level_by_swaps, stage(3, 64, 3)).load_planned > 0);
}

static void level_when_asked(struct sim_load *load, struct sim *sim)
{
	struct balance_answer answer;
	double promised;

	sim_load_skew(load, sim, 0, 0.6);
	wait_s(sim, 30);
	CU_ASSERT_FATAL(sim_ask_planner(sim, true, &answer) && answer.number == 0);
	CU_ASSERT_DOUBLE_EQUAL(answer.facts->before.level, busiest(load, sim), 0.03);
	promised = answer.facts->after.level;
	wait_s(sim, 2);
	CU_ASSERT_EQUAL(planned(sim), 0);
	CU_ASSERT(sim_ask_planner(sim, false, &answer) && answer.number != 0);
	CU_ASSERT_FALSE(sim_ask_planner(sim, false, &answer));
	wait_s(sim, 3);
	CU_ASSERT(planned(sim) > TABLE_PIECE_MAX && promised < 1.06);
	CU_ASSERT_DOUBLE_EQUAL(busiest(load, sim), promised, 0.03);
	CU_ASSERT(sim_ask_planner(sim, true, &answer) && answer.finding == BALANCE_LEVEL);
}

static void by_count_only_an_operator_moves_partitions_by_load(void)
{
	struct sim_options options = stage(3, 256, 1);

	options.balance = BALANCE_COUNT;
	play(level_when_asked, options);
}

static uint32_t planner_of(const struct sim *sim)
{
	uint32_t i = 0;

	while (sim_node_id(i) != placement_planner(sim->servers[0].node->cluster)->id)
		i++;
	return i;
}

/* The load always goes to one node, whatever that gives away. */
static void chase(struct sim_load *load, struct sim *sim)
{
	const struct partition_map first = map_of(sim);

	for (uint32_t round = 0; round < 9; round++) {
		struct partition_map map;

		sim_load_skew(load, sim, round % 3, 0.9);
		wait_s(sim, 26);
		map = map_of(sim);
		for (uint32_t p = 0; p < sim->partition_count; p++) {
			uint32_t moves =
				partition_map_epoch(&map, p) - partition_map_epoch(&first, p);

			CU_ASSERT(moves <= 2 &&
				  (moves == 0 ||
				   partition_map_owner(&map, p) != partition_map_owner(&first, p)));
		}
	}
}

static void no_partition_goes_back_or_round(void)
{
	struct sim_options options = stage(3, 64, 1);

	options.balancing.moves_per_hour = 1000;
	CU_ASSERT(play(chase, options).load_moves > 64);
}

static void spend_the_moves(struct sim_load *load, struct sim *sim)
{
	uint32_t planner = planner_of(sim);

	sim_load_skew(load, sim, (planner + 1) % 3, 0.9);
	wait_s(sim, 60);
	CU_ASSERT_EQUAL(planned(sim), 5);
	sim_crash_node(sim, planner);
	sim_restart_node(sim, planner);
	wait_s(sim, 60);
	CU_ASSERT_NOT_EQUAL(planner_of(sim), planner);
	CU_ASSERT_STRING_EQUAL(balancer_view(sim->servers[planner_of(sim)].node->balancer).state,
			       balance_finding_text(BALANCE_SPENT));
}

static void the_limit_of_an_hour_outlasts_the_planner(void)
{
	struct sim_options options = stage(3, 64, 1);

	options.balancing.moves_per_hour = 5;
	CU_ASSERT_EQUAL(play(spend_the_moves, options).load_planned, 5);
}

static void join_afterwards(struct sim_load *load, struct sim *sim)
{
	struct partition_map before, after;

	sim_load_skew(load, sim, 0, 0.9);
	wait_s(sim, 30);
	before = map_of(sim);
	CU_ASSERT(partition_map_count_owned(&before, sim_node_id(0)) < 10);
	sim_crash_node(sim, 0);
	sim_restart_node(sim, 0);
	wait_s(sim, 10);
	sim_restart_node(sim, 3);
	wait_s(sim, 10);
	after = map_of(sim);
	CU_ASSERT_EQUAL(partition_map_count_owned(&after, sim_node_id(3)), 16);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT(partition_map_owner(&after, p) == partition_map_owner(&before, p) ||
			  partition_map_owner(&after, p) == sim_node_id(3));
	for (uint32_t i = 0; i < 4; i++)
		sim_node_rebalance(sim->servers[i].node, sim->now_us);
	wait_s(sim, 5);
	after = map_of(sim);
	CU_ASSERT_EQUAL(partition_map_count_owned(&after, sim_node_id(0)), 16);
}

static const struct sim_layout fourth_away = { .away = 1u << 3 };

static void a_restart_or_join_undoes_no_move_but_an_operator_can(void)
{
	struct sim_options options = stage(4, 64, 1);

	options.layout = &fourth_away;
	play(join_afterwards, options);
}

/* Copies of the partitions of node 0 take minutes, until its limit is lifted. */
static void slow_down(const struct sim *sim)
{
	struct sim_node *source = sim->servers[0].node;

	for (uint32_t i = 0; i < 200 * sim->partition_count; i++) {
		if (sim_node_serves(source, i % sim->partition_count))
			CU_ASSERT(unit_dataplane_put(&source->dataplane, i % sim->partition_count,
						     i, 1, 1000, 0));
	}
	migrator_set_rate(source->migrator, 2000);
}

static void begin_slow_moves(struct sim_load *load, struct sim *sim)
{
	struct sim_node *source = sim->servers[0].node;

	slow_down(sim);
	sim_load_skew(load, sim, 0, 0.9);
	wait_s(sim, 30);
	CU_ASSERT(sim_is_balancing(sim) && !migrator_is_decided(source->migrator));
}

static void leave_meanwhile(struct sim_load *load, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	begin_slow_moves(load, sim);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[2].node, sim->now_us, true, error), 0);
	for (uint32_t i = 0; i < 60 && sim->result->counts.departures == 0; i++)
		sim_run_for(sim, SECOND_US / 10, NULL);
	CU_ASSERT_EQUAL(sim->result->counts.departures, 1);
	migrator_set_rate(sim->servers[0].node->migrator, 0);
}

static void join_meanwhile(struct sim_load *load, struct sim *sim)
{
	struct partition_map map;

	begin_slow_moves(load, sim);
	sim_restart_node(sim, 3);
	wait_s(sim, 1);
	migrator_set_rate(sim->servers[0].node->migrator, 0);
	wait_s(sim, 5);
	map = map_of(sim);
	CU_ASSERT_EQUAL(partition_map_count_owned(&map, sim_node_id(3)), 4);
}

static void die_meanwhile(struct sim_load *load, struct sim *sim)
{
	begin_slow_moves(load, sim);
	sim_crash_node(sim, 2);
	wait_s(sim, 8);
	CU_ASSERT_FALSE(sim_is_balancing(sim));
	CU_ASSERT_TRUE(migrator_is_idle(sim->servers[0].node->migrator));
	migrator_set_rate(sim->servers[0].node->migrator, 0);
}

static void cancel_meanwhile(struct sim_load *load, struct sim *sim)
{
	begin_slow_moves(load, sim);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim_cancel(sim, 0, p);
	wait_s(sim, 1);
	migrator_set_rate(sim->servers[0].node->migrator, 0);
	wait_s(sim, 7);
	CU_ASSERT_FALSE(sim_is_balancing(sim));
}

static void moves_by_load_give_way(void)
{
	struct sim_options options = stage(4, 16, 1);

	options.layout = &fourth_away;
	CU_ASSERT_EQUAL(play(leave_meanwhile, options).load_moves, 0);
	CU_ASSERT_EQUAL(play(join_meanwhile, options).load_moves, 0);
	CU_ASSERT_EQUAL(play(die_meanwhile, options).load_moves, 0);
	CU_ASSERT_EQUAL(play(cancel_meanwhile, options).load_moves, 0);
}

/* Moves by load have shifted the shares. A rebalance is asked of all nodes but one, and then a node leaves. */
static void leave_after_a_partial_request(struct sim_load *load, struct sim *sim)
{
	char error[CLUSTER_ERROR_SIZE];

	sim_load_skew(load, sim, 1, 0.9);
	wait_s(sim, 30);
	CU_ASSERT(sim->result->counts.load_moves > 0);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim_node_rebalance(sim->servers[i].node, sim->now_us);
	CU_ASSERT_EQUAL(sim_node_leave(sim->servers[1].node, sim->now_us, true, error), 0);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, has_a_node_left));
}

static void a_node_leaves_although_one_has_missed_a_request(void)
{
	play(leave_after_a_partial_request, stage(4, 16, 2));
}

static void repair_first(struct sim_load *load, struct sim *sim)
{
	struct sim_node *owner = sim->servers[0].node;

	CU_ASSERT_EQUAL(sim_count_copies(sim, 0), 1);
	slow_down(sim);
	CU_ASSERT_EQUAL(placement_set_copies(owner->cluster, 2, (char[CLUSTER_ERROR_SIZE]){ 0 }),
			0);
	sim_load_skew(load, sim, 1, 0.9);
	wait_s(sim, 40);
	CU_ASSERT_EQUAL(planned(sim), 0);
	migrator_set_rate(owner->migrator, 0);
	wait_s(sim, 30);
}

static void missing_copies_are_made_first(void)
{
	struct sim_options options = stage(3, 16, SIM_COPIES_ANY);

	options.seed = 3; /* one copy at first */
	CU_ASSERT(play(repair_first, options).load_moves > 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(faults_during_moves_by_load_lose_nothing),
		UNIT_TEST(sixteen_nodes_follow_a_zipf_load),
		UNIT_TEST(a_load_that_is_even_or_flickers_moves_nothing),
		UNIT_TEST(one_hot_key_is_named_and_moves_nothing),
		UNIT_TEST(with_backups_nothing_is_copied_then_or_later),
		UNIT_TEST(by_count_only_an_operator_moves_partitions_by_load),
		UNIT_TEST(no_partition_goes_back_or_round),
		UNIT_TEST(the_limit_of_an_hour_outlasts_the_planner),
		UNIT_TEST(a_restart_or_join_undoes_no_move_but_an_operator_can),
		UNIT_TEST(moves_by_load_give_way),
		UNIT_TEST(a_node_leaves_although_one_has_missed_a_request),
		UNIT_TEST(missing_copies_are_made_first),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("balance", tests);
}
