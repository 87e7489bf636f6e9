/* SPDX-License-Identifier: BSD-3-Clause */
/* storage.mode: cache. The survivors take a dead owner's partitions over, and never beside it. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/recovery/contract.h"
#include "tests/simulation/scenes.h"

#define ONE_COPY_SEED 3u /* of SIM_COPIES_ANY */

/* Node 0 owns all partitions. */
static struct sim_counts play(void (*scene)(void *context, struct sim *sim), bool is_cache)
{
	const struct sim_script script = { .run = scene };

	return run(&(struct sim_options){ .seed = ONE_COPY_SEED,
					  .copies = SIM_COPIES_ANY,
					  .node_count = 3,
					  .is_cache = is_cache,
					  .script = &script });
}

static uint32_t count_served_by(const struct sim *sim, uint32_t index)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++)
		count += sim_node_serves(sim->servers[index].node, p);
	return count;
}

static bool are_all_taken(struct sim *sim)
{
	return count_served_by(sim, 1) + count_served_by(sim, 2) == sim->partition_count;
}

static bool is_known_as_lost(struct sim *sim)
{
	return sim->servers[1].node->dataplane.node.shared->route->is_lost[0];
}

static void kill_the_owner(void *context, struct sim *sim)
{
	struct partition_loss loss;

	(void)context;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim_prove_death(sim, 0);
	sim_crash_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, 2 * SECOND_US, is_known_as_lost));
	CU_ASSERT(sim_run_for(sim, 3 * SECOND_US, are_all_taken));
	CU_ASSERT(count_served_by(sim, 1) > 0 && count_served_by(sim, 2) > 0);
	CU_ASSERT_FALSE(is_known_as_lost(sim));
	for (uint32_t i = 1; i < 3; i++)
		CU_ASSERT_FALSE(sim->servers[i].node->dataplane.node.shared->route->keeps_copies);
	recovery_find_loss(sim->servers[1].node->cluster, &loss);
	CU_ASSERT_EQUAL(loss.last_ms, 0);
}

static void a_process_that_has_ended_is_succeeded_at_once(void)
{
	CU_ASSERT(play(kill_the_owner, true).takeovers > 0);
}

static void cut_the_owner_off(void *context, struct sim *sim)
{
	(void)context;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	for (uint32_t i = 1; i < 3; i++) {
		sim_cut(sim, 0, i);
		sim_cut(sim, i, 0);
	}
	CU_ASSERT(sim_run_for(sim, 5 * SECOND_US, is_known_as_lost));
	for (uint32_t i = 0; i < 150 && count_served_by(sim, 1) + count_served_by(sim, 2) == 0; i++)
		sim_run_for(sim, SECOND_US / 10, NULL);
	CU_ASSERT_EQUAL(count_served_by(sim, 0), 0);
	CU_ASSERT(sim->servers[0].node->dataplane.node.shared->route->is_lost[0]);
	CU_ASSERT_EQUAL(sim_run_for(sim, SECOND_US, are_all_taken), sim->options.is_cache);
}

static void an_owner_that_is_cut_off_is_succeeded_after_its_fence(void)
{
	CU_ASSERT(play(cut_the_owner_off, true).takeovers > 0);
}

static void a_store_waits_for_the_operator(void)
{
	CU_ASSERT_EQUAL(play(cut_the_owner_off, false).takeovers, 0);
}

static void lose_an_owner(struct sim *sim, bool is_cache, bool is_unfenced)
{
	struct cluster *owner = sim->servers[0].node->cluster;
	struct node_health health = gossip_self(owner->gossip)->health;

	owner->config.self.health.settings.is_cache = is_cache;
	owner->config.self.health.settings.is_unfenced = is_unfenced;
	recovery_announce_health(owner, &health);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 20 * SECOND_US, NULL);
}

static void lose_a_store(void *context, struct sim *sim)
{
	(void)context;
	lose_an_owner(sim, false, false);
}

static void lose_an_unfenced_cache(void *context, struct sim *sim)
{
	(void)context;
	lose_an_owner(sim, true, true);
}

static void a_node_without_a_fence_is_not_succeeded(void)
{
	CU_ASSERT_EQUAL(play(lose_an_unfenced_cache, true).takeovers, 0);
}

static void lose_a_cache(void *context, struct sim *sim)
{
	(void)context;
	lose_an_owner(sim, true, false);
}

static void a_backup_goes_first(void)
{
	const struct sim_script script = { .run = lose_a_cache };
	const struct sim_counts counts = run(&(struct sim_options){
		.seed = 1, .copies = 2, .node_count = 3, .is_cache = true, .script = &script });

	CU_ASSERT(counts.survivals > 0);
	CU_ASSERT_EQUAL(counts.takeovers + counts.losses, 0);
}

static void stop_two_and_kill_one(void *context, struct sim *sim)
{
	(void)context;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	for (uint32_t i = 3; i < 5; i++) {
		CU_ASSERT(sim_tell_to_stop(sim, i, 0));
		sim->servers[i].is_away = true;
		sim_run_for(sim, SECOND_US / 2, NULL);
	}
	sim_prove_death(sim, 0);
	sim_crash_node(sim, 0);
	CU_ASSERT(sim_run_for(sim, 8 * SECOND_US, are_all_taken));
	CU_ASSERT(!sim->servers[3].node && !sim->servers[4].node);
}

static void stopped_members_hold_up_no_takeover(void)
{
	const struct sim_script script = { .run = stop_two_and_kill_one };

	run(&(struct sim_options){ .seed = ONE_COPY_SEED,
				   .copies = SIM_COPIES_ANY,
				   .node_count = 5,
				   .is_cache = true,
				   .script = &script });
}

static void a_cache_does_not_empty_a_store(void)
{
	CU_ASSERT_EQUAL(play(lose_a_store, true).takeovers, 0);
}

/* Each survivor thinks that it is the migration target. */
static void claim_twice(void *context, struct sim *sim)
{
	struct partition_claims claims;

	(void)context;
	sim_run_for(sim, 2 * SECOND_US, NULL);
	for (uint32_t i = 1; i < 3; i++)
		sim->servers[i].node->rebalance_us = UINT64_MAX;
	sim_crash_node(sim, 0);
	sim_run_for(sim, 16 * SECOND_US, NULL);
	for (uint32_t i = 1; i < 3; i++) {
		struct sim_node *node = sim->servers[i].node;

		CU_ASSERT_EQUAL(sim_node_claim(node, sim->now_us, 0, &claims), 0);
		sim_note_takeover(sim, i, 0);
		CU_ASSERT(partition_map_owner(gossip_map(node->gossip), 0) != node->id);
		node->rebalance_us = 0;
	}
	CU_ASSERT(sim_run_for(sim, 5 * SECOND_US, are_all_taken));
}

static void of_two_targets_the_vote_chooses_one(void)
{
	play(claim_twice, true);
}

static void caches_outlive_all_faults(void)
{
	uint64_t takeovers = 0;

	for (uint64_t seed = 1; seed <= 15; seed++)
		takeovers += run(&(struct sim_options){ .seed = seed,
							.copies = SIM_COPIES_ANY,
							.is_cache = true,
							.faults = SIM_FAULT_ALL })
				     .takeovers;
	CU_ASSERT(takeovers > 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_process_that_has_ended_is_succeeded_at_once),
		UNIT_TEST(an_owner_that_is_cut_off_is_succeeded_after_its_fence),
		UNIT_TEST(a_store_waits_for_the_operator),
		UNIT_TEST(a_cache_does_not_empty_a_store),
		UNIT_TEST(a_node_without_a_fence_is_not_succeeded),
		UNIT_TEST(a_backup_goes_first),
		UNIT_TEST(stopped_members_hold_up_no_takeover),
		UNIT_TEST(of_two_targets_the_vote_chooses_one),
		UNIT_TEST(caches_outlive_all_faults),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("cache", tests);
}
