/* SPDX-License-Identifier: BSD-3-Clause */
/* These scenes check the order of the steps by which a cluster switches from the votes of release 0.2.0 to the table. */
#include "controlplane/cluster/cluster_state.h"
#include "tests/simulation/disk_scenes.h"

#define NODE_COUNT 3u
#define CALM_PAUSE_US 20000u
#define SWITCH_US_MAX (10 * SECOND_US)

static void play(void (*scene)(void *context, struct sim *sim), uint64_t faults)
{
	run(&(struct sim_options){ .seed = 1,
				   .node_count = NODE_COUNT,
				   .copies = 2,
				   .way = SIM_WAY_SWITCH,
				   .is_auto = true,
				   .faults = faults,
				   .is_every_fault = true,
				   .layout = &(struct sim_layout){ 0 },
				   .script = &(struct sim_script){ .run = scene } });
}

static bool has_announced(const struct sim *sim, uint32_t index)
{
	return gossip_self(sim->servers[index].node->gossip)->way != NODE_WAY_VOTES;
}

static uint32_t count_table_users(const struct sim *sim)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < NODE_COUNT; i++)
		count += sim->servers[i].node && cluster_uses_table(sim->servers[i].node->cluster);
	return count;
}

static bool do_all_use_the_table(struct sim *sim)
{
	return count_table_users(sim) == NODE_COUNT;
}

/* Returns the node with the lowest id, which begins the switch. */
static uint32_t find_first(void)
{
	uint32_t first = 0;

	for (uint32_t i = 1; i < NODE_COUNT; i++) {
		if (sim_node_id(i) < sim_node_id(first))
			first = i;
	}
	return first;
}

/* Runs until the first node has announced the switch. No other node has heard of it by then. */
static void begin_switch(struct sim *sim)
{
	uint64_t end_us;

	sim_set_pauses(sim, CALM_PAUSE_US);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT(are_all_copied(sim));
	sim_offer_table(sim);
	end_us = sim->now_us + SWITCH_US_MAX;
	while (!has_announced(sim, find_first()) && sim->now_us < end_us &&
	       sim->history.violation.invariant == 0)
		sim_run_for(sim, 1, NULL); /* one event */
	CU_ASSERT(has_announced(sim, find_first()));
}

static void cut_a_member_off(void *context, struct sim *sim)
{
	(void)context;
	begin_switch(sim);
	sim_cut_group_off(sim, 1u << (find_first() + 1) % NODE_COUNT);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_table_users(sim), 0);
	sim_mend(sim);
	CU_ASSERT(sim_run_for(sim, 3 * SWITCH_US_MAX, do_all_use_the_table));
}

static void the_switch_waits_for_the_votes_of_all_members(void)
{
	play(cut_a_member_off, 0);
}

/* The two survivors are a majority and have the backups, so only the end of their votes keeps them from taking over. */
static void kill_an_owner(void *context, struct sim *sim)
{
	const struct partition_map *map = gossip_map(sim->servers[find_first()].node->gossip);
	uint32_t victim = (find_first() + 1) % NODE_COUNT, owned;

	(void)context;
	begin_switch(sim);
	owned = partition_map_count_owned(map, sim_node_id(victim));
	CU_ASSERT(owned > 0);
	sim_crash_node(sim, victim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(partition_map_count_owned(map, sim_node_id(victim)), owned);
	sim_restart_node(sim, victim);
	CU_ASSERT(sim_run_for(sim, 3 * SWITCH_US_MAX, do_all_use_the_table));
}

static void no_partition_changes_hands_during_the_switch(void)
{
	play(kill_an_owner, 0);
}

static void watch_the_disks(void *context, struct sim *sim)
{
	bool is_any_unsaved = false;
	uint64_t end_us;

	(void)context;
	prepare(sim);
	for (uint32_t i = 0; i < NODE_COUNT; i++)
		CU_ASSERT_PTR_NULL(sim->servers[i].disk->votes.bytes);
	sim_offer_table(sim);
	end_us = sim->now_us + SWITCH_US_MAX;
	while (!do_all_use_the_table(sim) && sim->now_us < end_us &&
	       sim->history.violation.invariant == 0) {
		sim_run_for(sim, 1, NULL); /* one event */
		for (uint32_t i = 0; i < NODE_COUNT; i++)
			is_any_unsaved |=
				has_announced(sim, i) && !sim->servers[i].disk->votes.bytes;
	}
	CU_ASSERT(do_all_use_the_table(sim));
	CU_ASSERT_FALSE(is_any_unsaved);
}

static void a_member_notes_the_switch_on_disk_before_it_announces_it(void)
{
	play(watch_the_disks, SIM_FAULT_SNAPSHOT);
}

/* All nodes can switch from their start on, while they still take their partitions from their snapshots. */
static void start_all_with_the_new_release(void *context, struct sim *sim)
{
	struct partition_loss loss;

	(void)context;
	prepare(sim);
	set_idle(sim, true);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	for (uint32_t i = 0; i < NODE_COUNT; i++)
		CU_ASSERT(sim_tell_to_stop(sim, i, 0));
	sim_run_for(sim, 200 * MS, NULL);
	sim_offer_table(sim);
	for (uint32_t i = 0; i < NODE_COUNT; i++) {
		CU_ASSERT_PTR_NULL(sim->servers[i].node);
		sim_restart_node(sim, i);
		sim->servers[i].disk->ticks_max = sim_below(sim, 8);
		sim_run_for(sim, 1 + sim_below(sim, 200 * MS), NULL);
	}
	CU_ASSERT(sim_run_for(sim, 3 * SWITCH_US_MAX, do_all_use_the_table));
	sim_run_for(sim, 5 * SECOND_US, NULL);
	cluster_find_loss(sim->servers[0].node->cluster, &loss);
	CU_ASSERT_EQUAL(loss.last_ms, 0);
	set_idle(sim, false);
}

static void snapshots_are_taken_whole_during_the_switch(void)
{
	for (uint64_t seed = 1; seed <= 12; seed++)
		run(&(struct sim_options){
			.seed = seed,
			.node_count = NODE_COUNT,
			.copies = 1 + seed % 2,
			.way = SIM_WAY_SWITCH,
			.is_auto = true,
			.faults = SIM_FAULT_SNAPSHOT,
			.is_every_fault = true,
			.layout = &(struct sim_layout){ 0 },
			.script = &(struct sim_script){ .run = start_all_with_the_new_release } });
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_switch_waits_for_the_votes_of_all_members),
		UNIT_TEST(no_partition_changes_hands_during_the_switch),
		UNIT_TEST(a_member_notes_the_switch_on_disk_before_it_announces_it),
		UNIT_TEST(snapshots_are_taken_whole_during_the_switch),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("switch", tests);
}
