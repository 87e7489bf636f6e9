/* SPDX-License-Identifier: BSD-3-Clause */
/* These scenes show what JSON, metrics and cluster check tell an operator about the voters. */
#include "controlplane/admin/cluster_json.h"
#include "controlplane/admin/routes/metrics_health.h"
#include "controlplane/bus/bus_transport.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/health/margin.h"
#include "tests/simulation/quiet_scenes.h"

static void count_no_bus(void *context __rte_unused, struct bus_counters *counters)
{
	*counters = (struct bus_counters){ 0 };
}

/* JSON and metrics include the counters of the bus, which a simulated node lacks. */
static struct cluster *cluster_to_show(const struct sim *sim, uint32_t index)
{
	cluster_at(sim, index)->options.host.count_bus = count_no_bus;
	return cluster_at(sim, index);
}

/* Compares a member of the node's /v1/cluster, or a member of that if 'inner' is not NULL, with
 * JSON text.
 */
static bool json_is(const struct sim *sim, uint32_t index, const char *outer, const char *inner,
		    const char *text)
{
	json_t *all = cluster_json(cluster_to_show(sim, index)),
	       *wanted = json_loads(text, JSON_DECODE_ANY, NULL);
	const json_t *value = json_object_get(all, outer);
	bool is_equal = json_equal(inner ? json_object_get(value, inner) : value, wanted);

	json_decref(wanted);
	json_decref(all);
	return is_equal;
}

/* Returns -1 if the node's /metrics lack it. */
static int64_t metric(const struct sim *sim, uint32_t index, const char *name)
{
	struct metrics_text text = { .buffer = evbuffer_new() };
	const char *line;
	char start[64];
	int64_t value;

	CU_ASSERT_PTR_NOT_NULL_FATAL(text.buffer);
	metrics_health_write(cluster_to_show(sim, index), NULL, &text);
	evbuffer_add(text.buffer, "", 1);
	snprintf(start, sizeof(start), "\ngodwit_%s ", name);
	line = strstr((const char *)evbuffer_pullup(text.buffer, -1), start);
	value = line ? strtoll(line + strlen(start), NULL, 10) : -1;
	evbuffer_free(text.buffer);
	return value;
}

QUIET_SCENE(json_and_metrics_show_the_table, .node_count = 4,
	    .layout = &(struct sim_layout){ .proxies = 1u << 2, .away = 1u << 3 })
{
	char text[128];
	int64_t version;

	run_ms(sim, 3000);
	version = metric(sim, 0, "table_version");
	snprintf(text, sizeof(text),
		 "{\"voters\": [\"node-0\", \"node-1\"], \"leader\": \"node-0\", \"era\": 1, "
		 "\"version\": %d}",
		 (int)version);
	for (uint32_t i = 0; i < 3; i++) {
		CU_ASSERT_TRUE(json_is(sim, i, "table", NULL, text));
		CU_ASSERT_EQUAL(metric(sim, i, "table_voters"), 2);
		CU_ASSERT_EQUAL(metric(sim, i, "table_voters_alive"), 2);
		CU_ASSERT_EQUAL(metric(sim, i, "table_era"), 1);
		CU_ASSERT_EQUAL(metric(sim, i, "table_is_voter"), i != 2);
		CU_ASSERT_EQUAL(metric(sim, i, "table_is_leader"), i == 0);
	}
	move_to(sim, 1, 3);
	CU_ASSERT_EQUAL(metric(sim, 1, "table_version"), version + 1);
	sim_crash_node(sim, 0);
	run_ms(sim, 20000);
	CU_ASSERT_TRUE(json_is(sim, 1, "table", "leader", "null"));
	CU_ASSERT_EQUAL(metric(sim, 1, "table_voters"), 2);
	CU_ASSERT_EQUAL(metric(sim, 1, "table_voters_alive"), 1);
	sim_restart_node(sim, 3);
	CU_ASSERT_TRUE(json_is(sim, 3, "table", NULL, "null"));
}

/* The last 'variant' nodes never vote. In a cache, the copies set no limit. */
QUIET_SCENES(the_margin_counts_voters_and_not_members, 4, .node_count = 5, .is_cache = true,
	     .layout = &(struct sim_layout){ .proxies = ~0u << (5 - variant) })
{
	const int64_t failures = (5 - variant - 1) / 2;

	run_ms(sim, 3000);
	for (uint32_t i = 0; i < 5; i++) {
		CU_ASSERT_EQUAL(metric(sim, i, "survivable_failures"), failures);
		CU_ASSERT_TRUE(json_is(sim, i, "survives", "failures",
				       (const char *[]){ "0", "1", "2" }[failures]));
		CU_ASSERT_TRUE(json_is(sim, i, "survives", "limit", "\"votes\""));
	}
	if (variant == 0 || variant == 2) {
		sim_crash_node(sim, 4); /* a voter of five, or a proxy */
		RUN_UNTIL(sim, 20000, sim_node_sees(node_at(sim, 0), 4) == MEMBER_DEAD);
		CU_ASSERT_EQUAL(metric(sim, 0, "survivable_failures"), 1);
	}
}

QUIET_SCENE(a_dead_member_is_forgotten_in_time_if_it_holds_nothing, .node_count = 5,
	    .forget_ms = 30000)
{
	sim_crash_node(sim, 0);
	sim_crash_node(sim, 4);
	run_ms(sim, 29000);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 4), MEMBER_DEAD);
	run_ms(sim, 20000);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 4), MEMBER_REMOVED);
	CU_ASSERT_EQUAL(sim_node_sees(node_at(sim, 1), 0), MEMBER_DEAD);
}

QUIET_SCENE(the_check_tells_that_voters_change_while_a_node_is_admitted, .node_count = 4,
	    .layout = &(struct sim_layout){ .away = 1u << 3 })
{
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "voters_changing"));
	sim_restart_node(sim, 3);
	RUN_UNTIL(sim, 3000, has_finding(cluster_at(sim, 0), "voters_changing"));
	run_ms(sim, 3000);
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "voters_changing"));
	CU_ASSERT_EQUAL(metric(sim, 0, "table_voters"), 4);
}

QUIET_SCENE(the_check_names_the_voters_that_a_majority_lacks, .node_count = 3)
{
	cut_off(sim, 1);
	cut_off(sim, 2);
	run_ms(sim, 30000);
	CU_ASSERT_TRUE(is_told(cluster_at(sim, 0), "voters_away", "node-1"));
	CU_ASSERT_TRUE(is_told(cluster_at(sim, 0), "voters_away", "node-2"));
	CU_ASSERT_FALSE(is_told(cluster_at(sim, 0), "voters_away", "node-0"));
	sim_mend(sim);
	cut_off(sim, 2);
	RUN_UNTIL(sim, 30000, !has_finding(cluster_at(sim, 0), "voters_away"));
}

QUIET_SCENE(the_check_tells_of_a_new_era_until_the_leases_are_over, .node_count = 3)
{
	int64_t era = metric(sim, 0, "table_era");

	for (uint32_t i = 1; i < 3; i++) {
		sim_crash_node(sim, i);
		sim_restart_node(sim, i);
	}
	RUN_UNTIL(sim, 20000, has_finding(cluster_at(sim, 0), "new_era"));
	CU_ASSERT_TRUE(metric(sim, 0, "table_era") > era);
	run_ms(sim, 2 * SIM_FENCE_MS + 1000 +
			    200); /* what the finding says, and the leader's next look */
	CU_ASSERT_FALSE(has_finding(cluster_at(sim, 0), "new_era"));
	run_ms(sim, 1000);
	CU_ASSERT_TRUE(cluster_is_serving(cluster_at(sim, 0)));
}

QUIET_SCENE(a_node_that_cannot_save_its_votes_is_reported_and_does_not_vote, .node_count = 4,
	    WITH_DISKS)
{
	prepare(sim);
	CU_ASSERT_EQUAL(metric(sim, 0, "table_voters"), 4);
	sim->servers[3].disk->next_save = CLUSTER_SAVE_LEFT_OLD_FILE;
	move_to(sim, 1, 3);
	run_ms(sim, 10000);
	CU_ASSERT_TRUE(is_told(cluster_at(sim, 0), "votes_unsaved", "node-3 cannot save"));
	CU_ASSERT_EQUAL(cluster_margin(cluster_at(sim, 0)).failures, 0);
	/* The voters stand in the order in which they got their votes. */
	CU_ASSERT_TRUE(json_is(sim, 0, "table", "voters", "[\"node-0\", \"node-1\", \"node-2\"]") ||
		       json_is(sim, 0, "table", "voters", "[\"node-0\", \"node-2\", \"node-1\"]"));
	sim->servers[3].disk->next_save = CLUSTER_SAVED;
	sim_crash_node(sim, 3);
	sim_restart_node(sim, 3);
	RUN_UNTIL(sim, 20000,
		  cluster_raft(cluster_at(sim, 0))->saved.base.voters.count == 4 &&
			  !has_finding(cluster_at(sim, 0), "votes_unsaved"));
	CU_ASSERT_EQUAL(metric(sim, 0, "table_voters"), 4);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(json_and_metrics_show_the_table),
		UNIT_TEST(the_margin_counts_voters_and_not_members),
		UNIT_TEST(a_dead_member_is_forgotten_in_time_if_it_holds_nothing),
		UNIT_TEST(the_check_tells_that_voters_change_while_a_node_is_admitted),
		UNIT_TEST(the_check_names_the_voters_that_a_majority_lacks),
		UNIT_TEST(the_check_tells_of_a_new_era_until_the_leases_are_over),
		UNIT_TEST(a_node_that_cannot_save_its_votes_is_reported_and_does_not_vote),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("voter_reports", tests);
}
