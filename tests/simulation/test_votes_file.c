/* SPDX-License-Identifier: BSD-3-Clause */
/* A cache with a majority serves, whichever of its nodes have restarted. Clients check every answer
 * meanwhile, so a second owner or an old value fails a scene.
 */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/join/contract.h"
#include "tests/simulation/quiet_scenes.h"

/* Defines a test whose scene begins with a balanced cache. */
#define CACHE_SCENE(name, ...)                                                                     \
	static void name##_scene(struct sim *sim);                                                 \
	static void name(void)                                                                     \
	{                                                                                          \
		play(name##_scene, (struct sim_options){ __VA_ARGS__ });                           \
	}                                                                                          \
	static void name##_scene(struct sim *sim)

/* A cache takes the partitions of a lost host over within this time after a start. */
#define TAKEOVER_MS 30000u

struct cache_scene {
	void (*play)(struct sim *sim);
};

static void begin_scene(void *context, struct sim *sim)
{
	const struct cache_scene *scene = context;

	sim_set_pauses(sim, 100 * MS);
	run_ms(sim, 10000);
	CU_ASSERT(sim_run_for(sim, 10 * SECOND_US, sim_is_settled));
	scene->play(sim);
}

static void play(void (*scene)(struct sim *sim), struct sim_options options)
{
	options.seed = options.seed ?: 1;
	options.node_count = options.node_count ?: 3;
	options.copies = options.copies ?: 2;
	options.partition_count = PARTITIONS;
	options.worker_count = 1;
	options.is_cache = options.is_auto = true;
	options.script = &(struct sim_script){ .context = &(struct cache_scene){ scene },
					       .run = begin_scene,
					       .starts_stopped_nodes = true };
	run(&options);
}

/* Counts the partitions that running nodes other than 'except' serve. */
static uint32_t count_served(const struct sim *sim, uint32_t except)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		for (uint32_t p = 0; i != except && node_at(sim, i) && p < PARTITIONS; p++)
			count += serves(sim, i, p);
	}
	return count;
}

static void restart_all_but(struct sim *sim, uint32_t except)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != except && node_at(sim, i))
			sim_crash_node(sim, i);
	}
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != except)
			sim_restart_node(sim, i);
	}
}

static void expect_service_without(struct sim *sim, uint32_t absent)
{
	const struct cluster *cluster = cluster_at(sim, (absent + 1) % sim->node_count);

	RUN_UNTIL(sim, TAKEOVER_MS, count_served(sim, absent) == PARTITIONS);
	run_ms(sim, 3000);
	CU_ASSERT_FALSE(has_finding(cluster, "unserved"));
	CU_ASSERT(cluster_uses_table(cluster) && cluster_raft(cluster)->saved.base.era.number == 1);
}

/* ---- hosts that stay away ---- */

static void cut_the_power(struct sim *sim)
{
	const uint32_t off = (uint32_t)sim->options.seed % sim->node_count;

	for (uint32_t i = 0; sim->servers[off].disk && i < sim->node_count; i++)
		save_at(sim, i);
	cut_off(sim, off);
	sim_crash_node(sim, off);
	restart_all_but(sim, off);
	expect_service_without(sim, off);
	CU_ASSERT(has_finding(cluster_at(sim, (off + 1) % sim->node_count), "member_dead"));
}

static void a_host_may_stay_off_after_a_power_cut(void)
{
	for (uint32_t seed = 1; seed <= 6; seed++)
		play(cut_the_power, (struct sim_options){ .seed = seed,
							  .copies = 1 + seed % 2,
							  .keeps_votes = true });
}

static void a_host_with_a_snapshot_may_stay_off_too(void)
{
	for (uint32_t seed = 1; seed <= 3; seed++)
		play(cut_the_power, (struct sim_options){ .seed = seed, WITH_DISKS });
}

/* The others cannot tell it from a host that is off. It serves until its lease ends, and keeps its items for the repair. */
static void restart_beside_an_isolated_node(struct sim *sim)
{
	const uint32_t isolated = (uint32_t)sim->options.seed % sim->node_count;

	cut_off(sim, isolated);
	restart_all_but(sim, isolated);
	CU_ASSERT_FALSE(serves_nothing(sim, isolated));
	expect_service_without(sim, isolated);
	CU_ASSERT(serves_nothing(sim, isolated));
}

static void a_host_that_is_only_cut_off_brings_no_old_value_back(void)
{
	for (uint32_t seed = 1; seed <= 6; seed++)
		play(restart_beside_an_isolated_node, (struct sim_options){ .seed = seed,
									    .copies = 1 + seed % 2,
									    .keeps_votes = true });
}

CACHE_SCENE(a_node_may_restart_beside_a_dead_host, .keeps_votes = true)
{
	cut_off(sim, 2);
	sim_crash_node(sim, 2);
	expect_service_without(sim, 2);
	run_ms(sim, 10000);
	sim_crash_node(sim, 1);
	sim_restart_node(sim, 1);
	expect_service_without(sim, 2);
}

CACHE_SCENE(a_host_may_stay_off_after_a_stop_of_all_nodes, .keeps_votes = true)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		CU_ASSERT(sim_tell_to_stop(sim, i, 60000));
	RUN_UNTIL(sim, 10000, !node_at(sim, 0) && !node_at(sim, 1) && !node_at(sim, 2));
	cut_off(sim, 0);
	restart_all_but(sim, 0);
	expect_service_without(sim, 0);
}

/* A voter that is stopped keeps its vote. */
CACHE_SCENE(a_power_cut_may_follow_the_stop_of_a_node, .keeps_votes = true)
{
	CU_ASSERT(sim_tell_to_stop(sim, 1, 60000));
	RUN_UNTIL(sim, 10000, !node_at(sim, 1));
	run_ms(sim, 2000);
	cut_off(sim, 0);
	sim_crash_node(sim, 0);
	restart_all_but(sim, 0);
	expect_service_without(sim, 0);
}

CACHE_SCENE(two_of_five_hosts_may_stay_off, .node_count = 5, .copies = 3, .keeps_votes = true)
{
	cut_off(sim, 3);
	cut_off(sim, 4);
	crash_all(sim);
	for (uint32_t i = 0; i < 3; i++)
		sim_restart_node(sim, i);
	expect_service_without(sim, 4);
}

CACHE_SCENE(a_minority_serves_nothing, .keeps_votes = true)
{
	crash_all(sim);
	sim_restart_node(sim, 0);
	run_ms(sim, TAKEOVER_MS);
	CU_ASSERT(serves_nothing(sim, 0));
	CU_ASSERT(is_told(cluster_at(sim, 0), "voters_away", "node-1"));
	sim_restart_node(sim, 1);
	expect_service_without(sim, 2);
}

/* ---- hosts that have left ---- */

static void retire(struct sim *sim, uint32_t index)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL(sim_node_leave(node_at(sim, index), sim->now_us, true, error), 0);
	RUN_UNTIL(sim, 20000, !node_at(sim, index));
	sim->servers[index].instance++; /* The simulation does not bring it back by itself. */
	run_ms(sim, 1000);
}

CACHE_SCENE(a_retired_host_keeps_nobody_waiting, .node_count = 4, .keeps_votes = true)
{
	retire(sim, 3);
	restart_all_but(sim, 3);
	expect_service_without(sim, 3);
	RUN_UNTIL(sim, 10000, sim_is_settled(sim));
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "member_dead"));
	sim_restart_node(sim, 3);
	CU_ASSERT_FALSE(cluster_remembers(cluster_at(sim, 3)));
}

/* Every simulated node has all others as its seeds. */
static void retire_a_seed(struct sim *sim)
{
	cluster_at(sim, 1)->config.expected = 3;
	run_ms(sim, 1000);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 1), "seed_no_member"));
	retire(sim, 3);
	CU_ASSERT_EQUAL(has_finding(cluster_at(sim, 1), "seed_no_member"),
			!sim->options.keeps_votes);
}

static void only_a_cache_without_the_file_warns_of_a_retired_seed(void)
{
	play(retire_a_seed, (struct sim_options){ .node_count = 4 });
	play(retire_a_seed, (struct sim_options){ .node_count = 4, .keeps_votes = true });
}

/* Node 3 has never been a member. A name may give a former address for a while. */
CACHE_SCENE(a_silent_seed_is_reported_unless_dns_may_lag, .node_count = 4,
	    .layout = &(struct sim_layout){ .away = 1u << 3 })
{
	cluster_at(sim, 1)->config.expected = cluster_at(sim, 2)->config.expected = 3;
	cluster_at(sim, 2)->config.has_seed_names = true;
	run_ms(sim, 30000);
	CU_ASSERT(has_finding(cluster_at(sim, 1), "seed_no_member"));
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 2), "seed_no_member"));
	CU_ASSERT(cluster_needs_seeds(cluster_at(sim, 2)));
	run_ms(sim, 35000);
	CU_ASSERT(has_finding(cluster_at(sim, 2), "seed_no_member"));
	sim_restart_node(sim, 3);
	run_ms(sim, 3000);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 1), "seed_no_member"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_host_may_stay_off_after_a_power_cut),
		UNIT_TEST(a_host_with_a_snapshot_may_stay_off_too),
		UNIT_TEST(a_host_that_is_only_cut_off_brings_no_old_value_back),
		UNIT_TEST(a_node_may_restart_beside_a_dead_host),
		UNIT_TEST(a_host_may_stay_off_after_a_stop_of_all_nodes),
		UNIT_TEST(a_power_cut_may_follow_the_stop_of_a_node),
		UNIT_TEST(two_of_five_hosts_may_stay_off),
		UNIT_TEST(a_minority_serves_nothing),
		UNIT_TEST(a_retired_host_keeps_nobody_waiting),
		UNIT_TEST(only_a_cache_without_the_file_warns_of_a_retired_seed),
		UNIT_TEST(a_silent_seed_is_reported_unless_dns_may_lag),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("votes_file", tests);
}
