/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster survives as many crashes as it says, and not one more. */
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/health/margin.h"
#include "controlplane/cluster/cluster_state.h"
#include "tests/simulation/scenes.h"

#define CALM_PAUSE_US 20000u
#define TAKEOVER_US (40 * SECOND_US)

struct plot {
	uint32_t node_count;
	uint32_t copies;
	bool is_cache;
	uint32_t witnesses;  /* bits */
	uint32_t dead_count; /* so many nodes have died before, one after the other */
	uint32_t failures;
	const char *limit;
	uint32_t crash_count;
};

static const struct cluster *find_living(const struct sim *sim)
{
	uint32_t index = 0;

	while (!sim->servers[index].node)
		index++;
	return sim->servers[index].node->cluster;
}

static bool holds_partition_0(const struct sim *sim, uint32_t index)
{
	return manager_view(migrator_manager(sim->servers[index].node->migrator), 0).is_in_step ||
	       sim_node_serves(sim->servers[index].node, 0);
}

/* The worst choice is the holders of one partition, then other nodes that take partitions, and witnesses last. */
static void crash_worst(struct sim *sim, const struct plot *plot, uint32_t count)
{
	for (uint32_t round = 0; round < 3; round++) {
		for (uint32_t i = 0; i < sim->node_count && count > 0; i++) {
			if (!sim->servers[i].node || (round == 0 && !holds_partition_0(sim, i)) ||
			    (round == 1 && plot->witnesses >> i & 1))
				continue;
			sim_crash_node(sim, i);
			count--;
		}
	}
	sim_run_for(sim, TAKEOVER_US, NULL);
}

static bool is_all_served(const struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		bool is_served = false;

		for (uint32_t i = 0; i < sim->node_count; i++) {
			struct sim_node *node = sim->servers[i].node;

			is_served |= node && sim_node_is_open(node) && sim_node_serves(node, p);
		}
		if (!is_served)
			return false;
	}
	return true;
}

static void crash_some(void *context, struct sim *sim)
{
	const struct plot *plot = context;
	struct cluster_margin margin;

	sim_set_pauses(sim, CALM_PAUSE_US);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	for (uint32_t i = 0; i < plot->dead_count; i++)
		crash_worst(sim, plot, 1);
	margin = cluster_margin(find_living(sim));
	CU_ASSERT_EQUAL(margin.failures, plot->failures);
	CU_ASSERT_STRING_EQUAL(margin.limit, plot->limit);
	crash_worst(sim, plot, plot->crash_count);
	CU_ASSERT_EQUAL(is_all_served(sim), plot->crash_count <= plot->failures);
	if (!is_all_served(sim))
		CU_ASSERT_STRING_EQUAL(cluster_margin(find_living(sim)).limit, "service");
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!sim->servers[i].node)
			sim_restart_node(sim, i);
	}
}

static void play(struct plot plot)
{
	for (plot.crash_count = plot.failures; plot.crash_count <= plot.failures + 1;
	     plot.crash_count++)
		run(&(struct sim_options){
			.seed = 1,
			.node_count = plot.node_count,
			.copies = plot.copies,
			.is_cache = plot.is_cache,
			.layout = &(struct sim_layout){ .witnesses = plot.witnesses },
			.script = &(struct sim_script){ .run = crash_some, .context = &plot } });
}

static void a_store_survives_as_many_crashes_as_it_has_backups(void)
{
	for (uint32_t copies = 1; copies <= 3; copies++)
		play((struct plot){ .node_count = 7,
				    .copies = copies,
				    .failures = copies - 1,
				    .limit = copies < 3 ? "copies" : "votes" });
}

static void three_copies_on_four_nodes_are_limited_by_votes(void)
{
	play((struct plot){ .node_count = 4, .copies = 3, .failures = 1, .limit = "votes" });
}

static void a_dead_member_has_given_up_its_vote(void)
{
	play((struct plot){
		.node_count = 4, .copies = 2, .dead_count = 1, .failures = 1, .limit = "votes" });
}

static void a_cache_needs_a_majority_and_no_copy(void)
{
	play((struct plot){ .node_count = 5, .is_cache = true, .failures = 2, .limit = "votes" });
}

static void a_cache_needs_a_node_that_takes_partitions(void)
{
	play((struct plot){ .node_count = 5,
			    .is_cache = true,
			    .copies = 2,
			    .witnesses = 0x1c,
			    .failures = 1,
			    .limit = "votes" });
	play((struct plot){ .node_count = 5,
			    .is_cache = true,
			    .copies = 2,
			    .witnesses = 0x1e,
			    .failures = 0,
			    .limit = "nodes" });
}

static void expect_no_margin_for_writes(void *context, struct sim *sim)
{
	(void)context;
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_margin(find_living(sim)).failures, 1);
	sim->servers[0].node->cluster->config.copies_min = 2;
	CU_ASSERT_EQUAL(cluster_margin(find_living(sim)).failures, 0);
	CU_ASSERT_STRING_EQUAL(cluster_margin(find_living(sim)).limit, "nodes");
}

static void writes_need_nodes_for_their_minimum_of_copies(void)
{
	run(&(struct sim_options){
		.seed = 1,
		.node_count = 3,
		.copies = 2,
		.layout = &(struct sim_layout){ .witnesses = 4 },
		.script = &(struct sim_script){ .run = expect_no_margin_for_writes } });
}

static void stall_a_worker(void *context, struct sim *sim)
{
	(void)context;
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_margin(find_living(sim)).failures, 1);
	sim_stall_worker(sim, 2, 0, 10 * SECOND_US);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(cluster_margin(find_living(sim)).failures, 0);
}

static void a_failing_member_leaves_no_margin(void)
{
	run(&(struct sim_options){ .seed = 1,
				   .node_count = 3,
				   .is_cache = true,
				   .layout = &(struct sim_layout){ 0 },
				   .script = &(struct sim_script){ .run = stall_a_worker } });
}

/* Node 0 owns all partitions. Node 1 sees the table change before any gossip about it, as a node does that has no proof of another one's end. */
static void expire_a_row(void *context, struct sim *sim)
{
	const struct cluster *cluster;
	const struct member *member;
	struct table_member *row;

	(void)context;
	sim_set_pauses(sim, CALM_PAUSE_US);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	cluster = sim->servers[1].node->cluster;
	member = membership_find(cluster_members(cluster), sim_node_id(0));
	row = (struct table_member *)(uintptr_t)cluster_table_find(cluster_table_of(cluster),
								   sim_node_id(0));
	CU_ASSERT_EQUAL(member_reported_state(cluster, member), MEMBER_ALIVE);
	row->standing = TABLE_EXPIRED;
	CU_ASSERT_EQUAL(member_reported_state(cluster, member), MEMBER_SUSPECT);
	CU_ASSERT_STRING_EQUAL(cluster_margin(cluster).text, "no partition is served at present");
	row->standing = TABLE_ACTIVE;
}

static void a_member_without_a_lease_is_not_reported_as_serving(void)
{
	run(&(struct sim_options){ .seed = 1,
				   .node_count = 3,
				   .is_cache = true,
				   .layout = &(struct sim_layout){ 0 },
				   .script = &(struct sim_script){ .run = expire_a_row } });
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_store_survives_as_many_crashes_as_it_has_backups),
		UNIT_TEST(three_copies_on_four_nodes_are_limited_by_votes),
		UNIT_TEST(a_dead_member_has_given_up_its_vote),
		UNIT_TEST(a_cache_needs_a_majority_and_no_copy),
		UNIT_TEST(a_cache_needs_a_node_that_takes_partitions),
		UNIT_TEST(writes_need_nodes_for_their_minimum_of_copies),
		UNIT_TEST(a_failing_member_leaves_no_margin),
		UNIT_TEST(a_member_without_a_lease_is_not_reported_as_serving),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("margin", tests);
}
