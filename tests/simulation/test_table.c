/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's table over a cluster's life: scenes, and random faults. TABLE_SEEDS=FIRST..LAST chooses other seeds for the latter. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/table/table_leader.h"
#include "tests/simulation/table_harness.h"
#include "tests/unit/unit.h"

#define NEVER UINT64_MAX
#define LEASE_MS TABLE_HARNESS_LEASE_MS
#define BIT(site) (UINT64_C(1) << (site))

static bool gets_well(struct table_harness *h)
{
	bool is_well = table_harness_run_until(h, 60000, table_harness_is_well) != NEVER;

	if (!is_well)
		table_harness_print(h);
	return is_well;
}

static void begin(struct table_harness *h, uint32_t count)
{
	table_harness_found(h, count);
	CU_ASSERT_TRUE_FATAL(gets_well(h));
}

/* A cluster of 'count' nodes that is well, and 'spare' hosts more. */
static struct table_harness *cluster_of(uint32_t count, uint32_t spare, bool has_disks)
{
	struct table_harness *h = table_harness_create(1, count + spare);

	for (uint32_t i = 0; i < h->site_count; i++)
		h->sites[i].has_disk = has_disks;
	begin(h, count);
	return h;
}

static void finish(struct table_harness *h)
{
	if (h->violation)
		printf("the harness finds that %s\n", h->violation);
	CU_ASSERT_PTR_NULL(h->violation);
	table_harness_destroy(h);
}

static const struct cluster_table *table_at(struct table_harness *h, uint32_t site)
{
	return table_node_table(h->sites[site].node);
}

static const struct raft_base *base_at(struct table_harness *h, uint32_t site)
{
	return &table_node_raft(h->sites[site].node)->saved.base;
}

static bool votes(struct table_harness *h, uint32_t site)
{
	return raft_voters_find(&base_at(h, table_harness_leader(h))->voters, site + 1) <
	       RAFT_VOTER_COUNT_MAX;
}

/* The first node but the leader that votes, or the first that does not. */
static uint32_t find_follower(struct table_harness *h, bool is_voter)
{
	uint32_t site = 0;

	while (site == table_harness_leader(h) || votes(h, site) != is_voter)
		site++;
	return site;
}

/* The era in which a cluster is founded has the term 1. */
static bool is_in_later_era(struct table_harness *h, uint32_t site)
{
	return base_at(h, site)->era.number > 1;
}

/* How the leader's table sees the instance that runs on that host. */
static enum table_standing standing_of(struct table_harness *h, uint32_t site)
{
	uint32_t leader = table_harness_leader(h);

	return leader < h->site_count
		       ? cluster_table_standing_of(table_at(h, leader), &h->sites[site].instance)
		       : 0;
}

/* Returns the milliseconds until that instance has the standing. */
static uint64_t time_standing(struct table_harness *h, uint32_t site, enum table_standing standing)
{
	for (uint64_t passed_ms = 0; passed_ms < 30000; passed_ms++) {
		if (standing_of(h, site) == standing)
			return passed_ms;
		table_harness_run(h, 1);
	}
	return NEVER;
}

static bool is_within(uint64_t value, uint64_t least, uint64_t most)
{
	if (value < least || value > most)
		printf("%" PRIu64 " is not within %" PRIu64 "..%" PRIu64 "\n", value, least, most);
	return value >= least && value <= most;
}

static uint32_t owner_of(struct table_harness *h, uint32_t partition)
{
	return (uint32_t)h->served[partition].owner.id - 1;
}

static void restart(struct table_harness *h, uint32_t site)
{
	table_harness_kill(h, site, true);
	table_harness_start(h, site);
}

/* Repeats a command every 100 ms, as a replica manager would. Returns the milliseconds until the
 * proposer's table has it.
 */
static uint64_t time_write(struct table_harness *h, uint32_t site)
{
	uint64_t version = table_at(h, site)->copies_version;

	for (uint64_t passed_ms = 0; passed_ms < 20000; passed_ms++) {
		if (table_at(h, site)->copies_version != version)
			return passed_ms;
		if (passed_ms % 100 == 0)
			table_harness_write(h, site);
		table_harness_run(h, 1);
	}
	return NEVER;
}

/* Whether all running nodes on side 0 keep their leases for that long. */
static bool all_serve_for(struct table_harness *h, uint64_t duration_ms)
{
	bool do_all = true;

	for (uint64_t passed_ms = 0; passed_ms < duration_ms; passed_ms += 5) {
		table_harness_run(h, 5);
		for (uint32_t i = 0; i < h->site_count; i++) {
			const struct table_site *site = &h->sites[i];

			if (site->node && site->side == 0 && !site->is_deaf && !site->is_mute)
				do_all &= table_harness_is_serving(h, i);
		}
	}
	return do_all;
}

/* ---- voters ---- */

static void twenty_leaders_die_in_a_row_and_are_replaced_under_new_names(void)
{
	struct table_harness *h = cluster_of(3, 20, false);
	const struct raft_term era = base_at(h, 0)->era;

	for (uint32_t death = 0; death < 20; death++) {
		table_harness_kill(h, table_harness_leader(h), death % 2 == 0);
		table_harness_start(h, 3 + death);
		CU_ASSERT_TRUE_FATAL(gets_well(h));
	}
	CU_ASSERT_EQUAL(raft_term_compare(base_at(h, 22)->era, era), 0);
	finish(h);
}

static void five_nodes_shrink_to_two_by_deaths_alone(void)
{
	struct table_harness *h = cluster_of(5, 0, false);

	for (uint32_t site = 0; site < 3; site++) {
		table_harness_kill(h, site, false);
		table_harness_run(h, 2 * LEASE_MS);
	}
	CU_ASSERT_TRUE(gets_well(h));
	CU_ASSERT_EQUAL(base_at(h, 4)->voters.count, 3);
	finish(h);
}

static void proxies_never_vote_and_may_all_die(void)
{
	struct table_harness *h = table_harness_create(1, 7);

	for (uint32_t site = 3; site < 7; site++)
		h->sites[site].is_proxy = true;
	begin(h, 7);
	CU_ASSERT_EQUAL(base_at(h, 0)->voters.count, 3);
	for (uint32_t site = 3; site < 7; site++)
		table_harness_kill(h, site, false);
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static void voters_spread_over_zones_and_prefer_disks(void)
{
	struct table_harness *h = table_harness_create(1, 12);

	for (uint32_t site = 0; site < 12; site++) {
		h->sites[site].zone = site < 8 ? 1 : 2 + site % 2;
		h->sites[site].has_disk = site == 7;
	}
	begin(h, 7);
	for (uint32_t site = 7; site < 12; site++)
		table_harness_start(h, site);
	table_harness_run(h, 10000);
	CU_ASSERT_TRUE(votes(h, 7));
	for (uint32_t site = 0; site < 8; site++)
		h->sites[site].side = 1;
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static bool is_first_released(struct table_harness *h)
{
	return !table_node_is_needed(h->sites[0].node);
}

static void a_leader_that_stops_gives_its_vote_up_first(void)
{
	struct table_harness *h = cluster_of(2, 0, false);

	CU_ASSERT_TRUE(table_node_is_needed(h->sites[0].node));
	table_node_set_may_vote(h->sites[0].node, false);
	table_harness_touch(h, 0);
	CU_ASSERT_TRUE(table_harness_run_until(h, 1000, is_first_released) != NEVER);
	table_harness_kill(h, 0, false);
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static bool is_first_released_as_member(struct table_harness *h)
{
	return base_at(h, 0)->voters.count > 0 && is_first_released(h);
}

/* The second host's disk is slow, so the restarted node has the table before it is replaced. */
static void a_node_that_has_lost_its_votes_stays_until_its_place_is_free(void)
{
	struct table_harness *h = cluster_of(2, 0, true);

	table_harness_kill(h, 0, false);
	table_harness_wipe(h, 0);
	h->sites[1].save_ms = 200;
	table_harness_start(h, 0);
	table_node_set_may_vote(h->sites[0].node, false);
	table_harness_touch(h, 0);
	CU_ASSERT_TRUE(table_harness_run_until(h, 8 * LEASE_MS, is_first_released_as_member) !=
		       NEVER);
	CU_ASSERT_EQUAL(base_at(h, 1)->voters.count, 1);
	table_harness_kill(h, 0, false);
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static void a_voter_that_stops_beside_a_dead_one_leaves_a_quorum(void)
{
	struct table_harness *h = cluster_of(3, 0, false);

	table_harness_kill(h, 2, false);
	table_node_set_may_vote(h->sites[0].node, false);
	table_harness_touch(h, 0);
	CU_ASSERT_TRUE(table_harness_run_until(h, 2 * LEASE_MS, is_first_released) != NEVER);
	table_harness_kill(h, 0, false);
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static void give_up_all_votes(struct table_harness *h)
{
	for (uint32_t site = 0; site < h->site_count; site++) {
		table_node_set_may_vote(h->sites[site].node, false);
		table_harness_touch(h, site);
	}
	table_harness_run(h, 2 * LEASE_MS);
}

static void voters_that_all_stop_together_keep_their_votes(void)
{
	for (uint32_t count = 2; count <= RAFT_VOTER_COUNT_MAX; count++) {
		struct table_harness *h = cluster_of(count, 0, true);
		const struct raft_voters voters = base_at(h, 0)->voters;

		give_up_all_votes(h);
		for (uint32_t site = 0; site < count; site++) {
			CU_ASSERT_FALSE(cluster_table_find(table_at(h, 0), site + 1)->may_vote);
			CU_ASSERT_TRUE(raft_voters_equal(&base_at(h, site)->voters, &voters));
		}
		finish(h);
	}
}

static void a_majority_begins_again_after_all_voters_have_stopped(void)
{
	for (uint32_t seed = 0; seed < 60; seed++) {
		uint32_t count = 3 + seed % 3, first = seed / 3 % count;
		struct table_harness *h = table_harness_create(seed, count);

		for (uint32_t site = 0; site < count; site++)
			h->sites[site].has_disk = true;
		begin(h, count);
		give_up_all_votes(h);
		for (uint32_t site = 0; site < count; site++)
			table_harness_kill(h, site, false);
		for (uint32_t i = 0; i <= count / 2; i++)
			table_harness_start(h, (first + i) % count);
		CU_ASSERT_TRUE(gets_well(h));
		CU_ASSERT_FALSE(is_in_later_era(h, first));
		finish(h);
	}
}

static void a_silent_voter_of_three_is_dropped_only_when_it_is_retired(void)
{
	struct table_harness *h = cluster_of(3, 0, true);
	uint32_t leader = table_harness_leader(h), silent = find_follower(h, true);

	table_harness_kill(h, silent, false);
	table_harness_run(h, 60000);
	CU_ASSERT_EQUAL(standing_of(h, silent), TABLE_EXPIRED);
	CU_ASSERT_TRUE(votes(h, silent));
	table_harness_propose(h, leader,
			      &(struct table_command){ .verb = TABLE_RETIRE,
						       .instance = h->sites[silent].instance });
	CU_ASSERT_TRUE(all_serve_for(h, 1000));
	CU_ASSERT_FALSE(votes(h, silent));
	CU_ASSERT_EQUAL(base_at(h, leader)->voters.count, 2);
	finish(h);
}

/* A proxy takes no partitions, so setting that field on a running host keeps it from taking any more. */
static void give_all_partitions_to(struct table_harness *h, uint32_t taker)
{
	for (uint32_t site = 0; site < h->site_count; site++)
		h->sites[site].is_proxy = site != taker;
	for (uint32_t p = 0; p < TABLE_HARNESS_PARTITIONS; p++) {
		uint32_t owner = owner_of(h, p);

		if (owner == taker)
			continue;
		h->sites[owner].is_proxy = false;
		restart(h, owner);
		h->sites[owner].is_proxy = true;
		table_harness_run(h, 3000);
		CU_ASSERT_EQUAL_FATAL(owner_of(h, p), taker);
	}
}

/* ---- elections and leases ---- */

static void a_killed_leader_is_replaced_at_once(void)
{
	struct table_harness *h = cluster_of(7, 0, true);
	uint32_t proposer = 0;

	while (votes(h, proposer))
		proposer++;
	table_harness_kill(h, table_harness_leader(h), true);
	CU_ASSERT_TRUE(time_write(h, proposer) < 300);
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	finish(h);
}

static void no_healthy_node_loses_its_lease_when_the_leader_is_cut_off(void)
{
	for (uint32_t fault = 0; fault < 3; fault++) {
		struct table_harness *h = cluster_of(7, 0, true);
		uint32_t leader = table_harness_leader(h);

		h->sites[leader].side = fault == 0;
		h->sites[leader].is_deaf = fault == 1;
		h->sites[leader].is_mute = fault == 2;
		CU_ASSERT_TRUE(time_write(h, (leader + 1) % 7) < 3000);
		CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
		CU_ASSERT_FALSE(table_harness_is_serving(h, leader));
		CU_ASSERT_FALSE(votes(h, leader));
		finish(h);
	}
}

/* The first bit of 'directions' cuts the way to the leader, and the second the way back. */
static void cut_link_to_leader(bool is_voter, uint32_t directions)
{
	struct table_harness *h = cluster_of(7, 0, true);
	uint32_t leader = table_harness_leader(h), member = find_follower(h, is_voter);
	const struct raft_term term = table_node_raft(h->sites[leader].node)->saved.term;
	uint64_t version = cluster_table_find(table_at(h, leader), member + 1)->version;
	uint64_t slowest_ms = 0;

	h->sites[member].cut_links = directions & 1 ? BIT(leader) : 0;
	h->sites[leader].cut_links = directions & 2 ? BIT(member) : 0;
	CU_ASSERT_TRUE(all_serve_for(h, 4 * LEASE_MS));
	for (uint32_t i = 0; i < 20; i++) {
		uint64_t took_ms = time_write(h, member);

		slowest_ms = MAX(slowest_ms, took_ms);
		CU_ASSERT_TRUE(all_serve_for(h, 5 + 70 * (uint64_t)i));
	}
	printf("a %s with a cut link %s the leader commits within %" PRIu64 " ms\n",
	       is_voter ? "voter" : "member",
	       directions == 1   ? "to"
	       : directions == 2 ? "from"
				 : "to and from",
	       slowest_ms);
	CU_ASSERT_TRUE(slowest_ms <= 4 * TABLE_ASK_MS);
	/* The member was never suspended, and there was no election. */
	CU_ASSERT_EQUAL(cluster_table_find(table_at(h, leader), member + 1)->version, version);
	CU_ASSERT_EQUAL(raft_term_compare(table_node_raft(h->sites[leader].node)->saved.term, term),
			0);
	finish(h);
}

static void a_member_whose_link_to_the_leader_is_cut_serves_and_commits(void)
{
	for (uint32_t directions = 1; directions <= 3; directions++) {
		cut_link_to_leader(false, directions);
		cut_link_to_leader(true, directions);
	}
}

static uint64_t count_datagrams_of_a_write(struct table_harness *h, uint32_t site)
{
	uint64_t before = h->datagrams;

	table_harness_write(h, site);
	return h->datagrams - before;
}

static void a_member_sends_no_commands_while_its_asks_go_unanswered(void)
{
	struct table_harness *h = cluster_of(7, 0, false);
	uint32_t member = find_follower(h, false);

	CU_ASSERT(count_datagrams_of_a_write(h, member) > 0);
	h->sites[member].is_deaf = true;
	table_harness_run(h, LEASE_MS + 1);
	CU_ASSERT_EQUAL(count_datagrams_of_a_write(h, member), 0);
	h->sites[member].is_deaf = false;
	table_harness_run(h, 2 * (uint64_t)TABLE_ASK_MS);
	CU_ASSERT(count_datagrams_of_a_write(h, member) > 0);
	finish(h);
}

static void a_node_that_cannot_hear_does_not_depose_the_leader(void)
{
	struct table_harness *h = cluster_of(3, 0, false);
	uint32_t leader = table_harness_leader(h);
	const struct raft *raft = table_node_raft(h->sites[leader].node);
	const struct raft_term term = raft->saved.term;

	h->sites[(leader + 1) % 3].is_deaf = true;
	table_harness_run(h, 2 * RAFT_ELECTION_MS);
	h->sites[(leader + 1) % 3].is_deaf = false;
	table_harness_run(h, 2 * RAFT_ELECTION_MS);
	CU_ASSERT_EQUAL(raft_term_compare(raft->saved.term, term), 0);
	finish(h);
}

/* The harness checks that the two owners never serve together. */
static void a_cut_off_owner_with_a_slow_clock_stops_before_another_begins(void)
{
	struct table_harness *h = cluster_of(5, 0, false);
	uint32_t owner = owner_of(h, 0);

	h->sites[owner].is_slow = true;
	table_harness_run(h, 3000);
	h->sites[owner].side = 1;
	table_harness_run(h, LEASE_MS + table_lease_wait_ms(LEASE_MS) + 3000);
	CU_ASSERT_NOT_EQUAL(owner_of(h, 0), owner);
	h->sites[owner].side = 0;
	CU_ASSERT_TRUE(gets_well(h));
	finish(h);
}

static void leases_last_while_commands_are_committed_steadily(void)
{
	struct table_harness *h = cluster_of(9, 0, false);
	bool do_all_serve = true;

	for (uint32_t i = 0; i < 400; i++) {
		table_harness_write(h, table_harness_leader(h));
		do_all_serve &= all_serve_for(h, 100);
	}
	CU_ASSERT_TRUE(do_all_serve);
	finish(h);
}

/* The harness checks that the earlier instance has stopped serving before another node takes its
 * partitions.
 */
static void a_later_instance_elsewhere_suspends_the_earlier_one_and_waits_for_it(void)
{
	struct table_harness *h = cluster_of(7, 1, false);
	uint32_t earlier = find_follower(h, false);
	uint64_t wait_ms = table_lease_wait_ms(LEASE_MS);

	h->sites[earlier].is_slow = true;
	table_harness_run(h, 3000);
	h->sites[earlier].side = 1;
	table_harness_start_elsewhere(h, 7, earlier);
	CU_ASSERT_TRUE(is_within(time_standing(h, earlier, TABLE_SUSPENDED), 1, TABLE_ASK_MS));
	CU_ASSERT_TRUE(table_harness_is_serving(h, earlier));
	CU_ASSERT_TRUE(
		is_within(time_standing(h, 7, TABLE_ACTIVE), wait_ms, wait_ms + 2 * TABLE_ASK_MS));
	CU_ASSERT_FALSE(table_harness_is_serving(h, earlier));
	h->sites[earlier].side = 0;
	table_harness_run(h, 2 * LEASE_MS);
	CU_ASSERT_FALSE(table_harness_is_serving(h, earlier));
	CU_ASSERT_TRUE(table_harness_is_serving(h, 7));
	finish(h);
}

static void an_earlier_instance_that_is_still_heard_gives_way_to_a_later_one(void)
{
	struct table_harness *h = cluster_of(7, 1, false);
	uint32_t earlier = find_follower(h, false);
	uint64_t wait_ms = table_lease_wait_ms(LEASE_MS);

	table_harness_start_elsewhere(h, 7, earlier);
	CU_ASSERT_TRUE(is_within(time_standing(h, earlier, TABLE_SUSPENDED), 1, TABLE_ASK_MS));
	CU_ASSERT_TRUE(
		is_within(time_standing(h, 7, TABLE_ACTIVE), wait_ms, wait_ms + 2 * TABLE_ASK_MS));
	table_harness_run(h, 2 * LEASE_MS);
	CU_ASSERT_FALSE(table_harness_is_serving(h, earlier));
	CU_ASSERT_TRUE(table_harness_is_serving(h, 7));
	finish(h);
}

static void an_unfit_node_expires_and_returns_as_the_same_instance(void)
{
	for (uint32_t role = 0; role < 3; role++) {
		struct table_harness *h = cluster_of(7, 0, false);
		uint32_t unfit = role == 2 ? table_harness_leader(h) : find_follower(h, role == 1);
		uint64_t wait_ms = table_lease_wait_ms(LEASE_MS);
		/* The leader suspends a member that has been silent for so long. */
		uint64_t silence_ms = LEASE_MS * 7 / 10;

		table_harness_run(h, 3000);
		table_node_set_fit(h->sites[unfit].node, false);
		CU_ASSERT_EQUAL(table_node_answered_ms(h->sites[unfit].node), 0);
		CU_ASSERT_TRUE(is_within(time_standing(h, unfit, TABLE_SUSPENDED),
					 silence_ms - 3 * TABLE_ASK_MS, silence_ms));
		CU_ASSERT_TRUE(is_within(time_standing(h, unfit, TABLE_EXPIRED), wait_ms - 10,
					 wait_ms + 200));
		table_harness_run(h, 3000);
		CU_ASSERT_FALSE(table_harness_is_serving(h, unfit) || votes(h, unfit));
		for (uint32_t p = 0; p < TABLE_HARNESS_PARTITIONS; p++)
			CU_ASSERT_NOT_EQUAL(owner_of(h, p), unfit);
		table_node_set_fit(h->sites[unfit].node, true);
		table_harness_touch(h, unfit);
		CU_ASSERT_TRUE(
			is_within(time_standing(h, unfit, TABLE_ACTIVE), 1, 2 * TABLE_ASK_MS));
		CU_ASSERT_TRUE(gets_well(h));
		finish(h);
	}
}

static bool have_all_the_leaders_table(struct table_harness *h)
{
	uint64_t version = table_at(h, h->site_count - 1)->copies_version;

	for (uint32_t site = 0; site < h->site_count; site++) {
		if (table_at(h, site)->copies_version != version)
			return false;
	}
	return true;
}

static void every_commit_reaches_a_thousand_nodes_at_once(void)
{
	struct table_harness *h = cluster_of(1000, 0, false);
	uint64_t took_ms = 0, datagrams;

	for (uint32_t i = 0; i < 5; i++) {
		uint64_t begin_us = h->now_us;

		CU_ASSERT_TRUE(time_write(h, 999) != NEVER);
		table_harness_run_until(h, 5000, have_all_the_leaders_table);
		took_ms = MAX(took_ms, (h->now_us - begin_us) / 1000);
		table_harness_run(h, 110 * (uint64_t)i);
	}
	datagrams = h->datagrams;
	table_harness_run(h, 2000);
	datagrams = (h->datagrams - datagrams) / 2;
	printf("1,000 nodes: all know a change after %" PRIu64 " ms; %" PRIu64
	       " datagrams a second at rest\n",
	       took_ms, datagrams);
	/* The proposal, the entry, its acceptance and the commit each take up to half a millisecond. */
	CU_ASSERT_TRUE(took_ms <= 2);
	CU_ASSERT_TRUE(datagrams < 5000);
	finish(h);
}

/* ---- memory ---- */

static void nodes_without_disks_restart_one_after_the_other_and_forget_nothing(void)
{
	for (uint32_t count = 2; count <= 6; count++) {
		struct table_harness *h = cluster_of(count, 0, false);

		for (uint32_t site = 0; site < count; site++) {
			restart(h, site);
			CU_ASSERT_TRUE_FATAL(
				table_harness_run_until(h, 4000, table_harness_is_well) != NEVER);
		}
		CU_ASSERT_FALSE(is_in_later_era(h, 0));
		finish(h);
	}
}

static void a_power_failure_forgets_no_committed_command(void)
{
	struct table_harness *h = cluster_of(3, 0, true);
	uint32_t leader = table_harness_leader(h);
	uint64_t version;

	h->save_max_us = 200000;
	CU_ASSERT_TRUE(time_write(h, leader) != NEVER);
	version = table_at(h, leader)->copies_version;
	for (uint32_t site = 0; site < 3; site++)
		table_harness_kill(h, site, false);
	table_harness_run(h, 1000);
	for (uint32_t site = 0; site < 3; site++)
		table_harness_start(h, site);
	CU_ASSERT_TRUE_FATAL(gets_well(h));
	CU_ASSERT_EQUAL(table_at(h, 0)->copies_version, version);
	CU_ASSERT_FALSE(is_in_later_era(h, 0));
	finish(h);
}

/* Seven nodes whose saves take that long, just after a command was proposed. */
static struct table_harness *write_to_slow_disks(uint64_t save_ms)
{
	struct table_harness *h = cluster_of(7, 0, true);

	table_harness_run(h, 3000);
	for (uint32_t site = 0; site < 7; site++)
		h->sites[site].save_ms = save_ms;
	table_harness_write(h, find_follower(h, false));
	return h;
}

static uint32_t count_nodes_with_write(struct table_harness *h)
{
	uint32_t count = 0;

	for (uint32_t site = 0; site < h->site_count; site++)
		count += table_at(h, site)->copies_version != 0;
	return count;
}

static void slow_saves_delay_a_commit_and_cost_no_lease(void)
{
	struct table_harness *h = write_to_slow_disks(20000);

	CU_ASSERT_TRUE(all_serve_for(h, 20000));
	CU_ASSERT_EQUAL(count_nodes_with_write(h), 0);
	CU_ASSERT_TRUE(all_serve_for(h, RAFT_HEARTBEAT_MS + 10));
	CU_ASSERT_EQUAL(count_nodes_with_write(h), 7);
	CU_ASSERT_TRUE(all_serve_for(h, 30000));
	finish(h);
}

static void saves_that_never_end_commit_nothing_and_cost_no_lease(void)
{
	struct table_harness *h = write_to_slow_disks(NEVER);

	CU_ASSERT_TRUE(all_serve_for(h, 120000));
	CU_ASSERT_EQUAL(count_nodes_with_write(h), 0);
	finish(h);
}

static void an_election_succeeds_on_disks_that_are_slower_than_it(void)
{
	for (uint32_t fast = 0; fast < 2; fast++) {
		struct table_harness *h = cluster_of(5, 0, true);

		table_harness_run(h, 3000);
		table_harness_kill(h, table_harness_leader(h), true);
		for (uint32_t site = 2 * fast; site < 5; site++)
			h->sites[site].save_ms = 3000;
		CU_ASSERT_TRUE(table_harness_run_until(h, 120000, table_harness_is_well) != NEVER);
		finish(h);
	}
}

static void a_majority_that_loses_its_memory_begins_an_era_when_all_have_answered(void)
{
	struct table_harness *h = cluster_of(3, 0, false);
	uint32_t epoch = h->served[0].epoch;

	table_harness_kill(h, 0, true);
	table_harness_kill(h, 1, true);
	table_harness_start(h, 0);
	CU_ASSERT_EQUAL(table_harness_run_until(h, 30000, table_harness_is_well), NEVER);
	table_harness_start(h, 1);
	CU_ASSERT_TRUE_FATAL(gets_well(h));
	CU_ASSERT_TRUE(is_in_later_era(h, 0));
	CU_ASSERT_TRUE(h->served[0].epoch >= epoch + TABLE_ERA_EPOCHS);
	finish(h);
}

/* Only the proxy remembers, and its table is from before node 4 joined and took the partitions. Node 4 is cut off with a fresh lease. */
static void a_new_era_waits_for_the_leases_that_it_has_forgotten(void)
{
	struct table_harness *h = table_harness_create(1, 5);

	h->sites[3].is_proxy = h->sites[4].is_proxy = true;
	begin(h, 4);
	h->sites[3].side = 1;
	table_harness_start(h, 4);
	table_harness_run(h, 2000);
	give_all_partitions_to(h, 4);
	h->sites[4].side = 2;
	h->sites[4].is_slow = true;
	for (uint32_t site = 0; site < 3; site++) {
		table_harness_kill(h, site, true);
		h->sites[site].is_proxy = false;
	}
	h->sites[4].is_proxy = true;
	for (uint32_t site = 0; site < 3; site++)
		table_harness_start(h, site);
	h->sites[3].side = 0;
	table_harness_run(h, 30000);
	h->sites[4].side = 0;
	CU_ASSERT_TRUE(gets_well(h));
	CU_ASSERT_TRUE(is_in_later_era(h, 0));
	finish(h);
}

/* Nodes 0 to 2 give their votes to the others, and only node 0 has a disk. */
static void former_voters_begin_no_era_while_one_has_its_file(void)
{
	struct table_harness *h = table_harness_create(1, 6);

	h->sites[0].has_disk = true;
	begin(h, 3);
	for (uint32_t site = 0; site < 3; site++) {
		table_harness_start(h, 3 + site);
		table_harness_run(h, 3000);
		table_node_set_may_vote(h->sites[site].node, false);
		table_harness_run(h, 3000);
	}
	for (uint32_t site = 0; site < 3; site++) {
		CU_ASSERT_FALSE(votes(h, site));
		table_harness_kill(h, site, false);
	}
	for (uint32_t site = 0; site < 3; site++) {
		h->sites[site].side = 1;
		table_harness_start(h, site);
	}
	table_harness_run(h, 60000);
	CU_ASSERT_EQUAL(raft_term_compare(base_at(h, 0)->era, base_at(h, 3)->era), 0);
	CU_ASSERT_EQUAL(base_at(h, 0)->voters.count, 3);
	CU_ASSERT_TRUE(raft_voters_equal(&base_at(h, 0)->voters, &base_at(h, 3)->voters));
	finish(h);
}

/* ---- voters that are off ---- */

/* 'count' voters with disks, and a proxy behind them. */
static struct table_harness *voters_and_proxy(uint32_t count)
{
	struct table_harness *h = table_harness_create(1, count + 1);

	for (uint32_t site = 0; site < count; site++)
		h->sites[site].has_disk = true;
	h->sites[count].is_proxy = true;
	begin(h, count + 1);
	table_harness_run(h, 1000);
	return h;
}

static void declare_all_but_the_first_off(uint32_t count, bool is_at_proxy)
{
	struct table_harness *h = voters_and_proxy(count);

	for (uint32_t site = 1; site < count; site++)
		table_harness_kill(h, site, false);
	table_harness_run(h, 60000);
	CU_ASSERT_FALSE(table_harness_is_serving(h, 0));
	for (uint32_t site = 1; site < count; site++)
		table_harness_declare_off(h, is_at_proxy ? count : 0, site);
	CU_ASSERT_TRUE(gets_well(h));
	/* One of two has every committed command, but one of three may not. */
	CU_ASSERT_EQUAL(is_in_later_era(h, 0), count == 3);
	finish(h);
}

static void a_minority_serves_when_the_others_are_declared_off_at_any_one_node(void)
{
	for (uint32_t count = 2; count <= 3; count++) {
		declare_all_but_the_first_off(count, false);
		declare_all_but_the_first_off(count, true);
	}
}

/* The last voter hears the proxy's asks. It cannot reach the proxy, which alone has the last commit. */
static void a_node_with_an_older_table_does_not_act_on_a_declaration(void)
{
	struct table_harness *h = voters_and_proxy(3);
	uint32_t last = find_follower(h, true);
	uint64_t version;

	h->sites[last].side = 1;
	CU_ASSERT_TRUE(time_write(h, 3) != NEVER);
	version = table_at(h, 3)->copies_version;
	for (uint32_t site = 0; site < 3; site++) {
		if (site == last)
			continue;
		table_harness_kill(h, site, false);
		table_harness_declare_off(h, 3, site);
	}
	h->sites[last].side = 0;
	h->sites[last].cut_links = BIT(3);
	table_harness_run(h, 60000);
	CU_ASSERT_FALSE(is_in_later_era(h, last) || table_harness_is_serving(h, last));
	h->sites[last].cut_links = 0;
	CU_ASSERT_TRUE(gets_well(h));
	CU_ASSERT_TRUE(is_in_later_era(h, last));
	CU_ASSERT_EQUAL(table_at(h, last)->copies_version, version);
	finish(h);
}

static void only_the_node_at_which_all_voters_are_declared_off_goes_on_alone(void)
{
	struct table_harness *h = table_harness_create(1, 4);
	uint32_t epoch;

	h->sites[2].is_proxy = h->sites[3].is_proxy = true;
	begin(h, 4);
	epoch = h->served[0].epoch;
	table_harness_kill(h, 0, false);
	table_harness_kill(h, 1, false);
	h->sites[2].is_proxy = false;
	table_node_set_may_vote(h->sites[2].node, true);
	table_harness_declare_off(h, 2, 0);
	table_harness_run(h, 60000);
	CU_ASSERT_FALSE(is_in_later_era(h, 2) || table_harness_is_serving(h, 2));
	h->sites[3].side = 1;
	table_harness_declare_off(h, 2, 1);
	table_harness_run(h, table_lease_wait_ms(LEASE_MS));
	CU_ASSERT_TRUE(is_in_later_era(h, 2));
	CU_ASSERT_FALSE(table_harness_is_serving(h, 2));
	table_harness_run(h, 1000);
	CU_ASSERT_TRUE(table_harness_is_serving(h, 2));
	table_harness_run(h, 60000);
	CU_ASSERT_FALSE(is_in_later_era(h, 3) || table_harness_is_serving(h, 3));
	h->sites[3].side = 0;
	CU_ASSERT_TRUE(gets_well(h));
	CU_ASSERT_TRUE(h->served[0].epoch > epoch + TABLE_ERA_EPOCHS);
	finish(h);
}

/* ---- random faults ---- */

/* When no node remembers a cluster any more, a new one is founded. That is no matter of the table. */
static bool does_another_remember(struct table_harness *h, uint32_t except)
{
	for (uint32_t site = 0; site < h->site_count; site++) {
		if (site != except && h->sites[site].node && !h->sites[site].has_disk &&
		    table_at(h, site)->partition_count > 0)
			return true;
		if (site != except && h->sites[site].file_size > 100 && h->sites[site].file)
			return true;
	}
	return false;
}

static void end_process(struct table_harness *h, uint32_t site)
{
	if (!h->sites[site].node || !does_another_remember(h, site))
		return;
	table_harness_kill(h, site, table_harness_draw(h, 2));
	if (table_harness_draw(h, 4) == 0)
		table_harness_wipe(h, site);
}

static void heal(struct table_harness *h)
{
	h->loss_percent = 0;
	for (uint32_t site = 0; site < h->site_count; site++) {
		h->sites[site].side = 0;
		h->sites[site].cut_links = 0;
		h->sites[site].is_deaf = h->sites[site].is_mute = false;
	}
}

static void start_all(struct table_harness *h)
{
	for (uint32_t site = 0; site < h->site_count; site++) {
		if (!h->sites[site].node)
			table_harness_start(h, site);
	}
}

/* Cuts one link of that host, in one direction or in both. */
static void cut_link(struct table_harness *h, uint32_t site)
{
	uint32_t other = table_harness_draw(h, h->site_count);
	uint32_t directions = 1 + table_harness_draw(h, 3);

	h->sites[site].cut_links |= directions & 1 ? BIT(other) : 0;
	h->sites[other].cut_links |= directions & 2 ? BIT(site) : 0;
}

static void cause_fault(struct table_harness *h)
{
	uint32_t leader = table_harness_leader(h);
	uint32_t site = leader < h->site_count && table_harness_draw(h, 3) == 0
				? leader
				: table_harness_draw(h, h->site_count);

	switch (table_harness_draw(h, 14)) {
	case 0:
	case 1:
		end_process(h, site);
		break;
	case 2: /* a power failure on one side */
		for (uint32_t i = 0; i < h->site_count; i++) {
			if (h->sites[i].side == h->sites[site].side && table_harness_draw(h, 4) > 0)
				end_process(h, i);
		}
		break;
	case 3:
		start_all(h);
		break;
	case 4:
		if (!h->sites[site].node)
			table_harness_start(h, site);
		break;
	case 5:
		for (uint32_t i = 0; i < h->site_count; i++)
			h->sites[i].side = table_harness_draw(h, 2);
		break;
	case 6:
		h->sites[site].side = table_harness_draw(h, 3);
		break;
	case 7:
		*(table_harness_draw(h, 2) ? &h->sites[site].is_deaf : &h->sites[site].is_mute) =
			true;
		break;
	case 8:
		h->loss_percent = table_harness_draw(h, 30);
		h->sites[site].is_slow = table_harness_draw(h, 2);
		break;
	case 9:
		heal(h);
		break;
	case 10:
	case 11:
		cut_link(h, site);
		break;
	default:
		if (h->sites[site].node)
			table_harness_write(h, site);
		break;
	}
}

/* Returns whether a new era has begun. */
static bool run_seed(uint64_t seed)
{
	static const uint32_t sizes[] = { 2, 3, 3, 4, 5, 6, 7, 9, 13, 21 };
	struct table_harness *h = table_harness_create(seed, sizes[seed % 10]);
	uint32_t disk_percent = 50 * table_harness_draw(h, 3);
	bool is_well, has_new_era;

	h->delay_max_us = 1u << (8 + table_harness_draw(h, 8));
	h->save_max_us = 1u << (8 + table_harness_draw(h, 10));
	for (uint32_t site = 0; site < h->site_count; site++) {
		h->sites[site].zone = table_harness_draw(h, 3);
		h->sites[site].has_disk = table_harness_draw(h, 100) < disk_percent;
		h->sites[site].is_proxy = site > 0 && table_harness_draw(h, 6) == 0;
	}
	begin(h, h->site_count);
	for (uint32_t i = 0; i < 40; i++) {
		cause_fault(h);
		table_harness_run(h, table_harness_draw(h, 1u << table_harness_draw(h, 16)));
	}
	heal(h);
	start_all(h);
	is_well = gets_well(h);
	has_new_era = is_well && is_in_later_era(h, 0);
	if (!is_well || h->violation)
		printf("seed %" PRIu64 ": %s\n", seed,
		       h->violation ? h->violation : "the cluster does not get well");
	CU_ASSERT_TRUE(is_well);
	CU_ASSERT_PTR_NULL(h->violation);
	table_harness_destroy(h);
	return has_new_era;
}

static void the_table_outlives_random_faults(void)
{
	const char *seeds = getenv("TABLE_SEEDS");
	char *end = NULL;
	uint64_t first = seeds ? strtoull(seeds, &end, 10) : 1;
	uint64_t last = seeds ? strtoull(end + strspn(end, "."), NULL, 10) : 100;
	uint32_t eras = 0;

	for (uint64_t seed = first; seed <= last; seed++)
		eras += run_seed(seed);
	printf("%" PRIu64 " seeds, %u with a new era\n", last + 1 - first, eras);
	CU_ASSERT_TRUE(seeds || eras > 0);
}

/* The voter is behind at most of its proposals, because their way takes as long as a commit. The
 * leader sends each commit to every member once anyway, and a few more because datagrams overtake.
 */
static void proposals_of_a_voter_cause_no_catch_ups(void)
{
	struct table_harness *h = cluster_of(2, 0, true);
	const uint32_t other = 1 - table_harness_leader(h);
	uint64_t entries = base_at(h, other)->index;

	h->delay_max_us = 20000;
	h->catch_ups = 0;
	for (uint32_t i = 0; i < 1000; i++) {
		table_harness_write(h, other);
		table_harness_run(h, 10);
	}
	entries = base_at(h, other)->index - entries;
	printf("# %" PRIu64 " entries, and %" PRIu64 " catch-ups\n", entries, h->catch_ups);
	CU_ASSERT(entries >= 100 && h->catch_ups < entries * 7 / 4);
	finish(h);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(twenty_leaders_die_in_a_row_and_are_replaced_under_new_names),
		UNIT_TEST(five_nodes_shrink_to_two_by_deaths_alone),
		UNIT_TEST(proxies_never_vote_and_may_all_die),
		UNIT_TEST(voters_spread_over_zones_and_prefer_disks),
		UNIT_TEST(a_leader_that_stops_gives_its_vote_up_first),
		UNIT_TEST(a_node_that_has_lost_its_votes_stays_until_its_place_is_free),
		UNIT_TEST(a_voter_that_stops_beside_a_dead_one_leaves_a_quorum),
		UNIT_TEST(voters_that_all_stop_together_keep_their_votes),
		UNIT_TEST(a_majority_begins_again_after_all_voters_have_stopped),
		UNIT_TEST(a_silent_voter_of_three_is_dropped_only_when_it_is_retired),
		UNIT_TEST(a_killed_leader_is_replaced_at_once),
		UNIT_TEST(no_healthy_node_loses_its_lease_when_the_leader_is_cut_off),
		UNIT_TEST(a_member_whose_link_to_the_leader_is_cut_serves_and_commits),
		UNIT_TEST(a_member_sends_no_commands_while_its_asks_go_unanswered),
		UNIT_TEST(a_node_that_cannot_hear_does_not_depose_the_leader),
		UNIT_TEST(a_cut_off_owner_with_a_slow_clock_stops_before_another_begins),
		UNIT_TEST(leases_last_while_commands_are_committed_steadily),
		UNIT_TEST(a_later_instance_elsewhere_suspends_the_earlier_one_and_waits_for_it),
		UNIT_TEST(an_earlier_instance_that_is_still_heard_gives_way_to_a_later_one),
		UNIT_TEST(an_unfit_node_expires_and_returns_as_the_same_instance),
		UNIT_TEST(every_commit_reaches_a_thousand_nodes_at_once),
		UNIT_TEST(nodes_without_disks_restart_one_after_the_other_and_forget_nothing),
		UNIT_TEST(a_power_failure_forgets_no_committed_command),
		UNIT_TEST(slow_saves_delay_a_commit_and_cost_no_lease),
		UNIT_TEST(an_election_succeeds_on_disks_that_are_slower_than_it),
		UNIT_TEST(saves_that_never_end_commit_nothing_and_cost_no_lease),
		UNIT_TEST(a_majority_that_loses_its_memory_begins_an_era_when_all_have_answered),
		UNIT_TEST(a_new_era_waits_for_the_leases_that_it_has_forgotten),
		UNIT_TEST(former_voters_begin_no_era_while_one_has_its_file),
		UNIT_TEST(a_minority_serves_when_the_others_are_declared_off_at_any_one_node),
		UNIT_TEST(a_node_with_an_older_table_does_not_act_on_a_declaration),
		UNIT_TEST(only_the_node_at_which_all_voters_are_declared_off_goes_on_alone),
		UNIT_TEST(proposals_of_a_voter_cause_no_catch_ups),
		UNIT_TEST(the_table_outlives_random_faults),
		{ NULL, NULL },
	};

	return unit_run("table", tests);
}
