/* SPDX-License-Identifier: BSD-3-Clause */
/* A client takes a cluster only by a majority of its given addresses. */
#include <stdio.h>

#include "tests/unit/dataplane/client/fake_strangers.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_login.h"

#define OWN wire_cluster_tag(1)
#define THIRD wire_cluster_tag(3)

static char seeds[1024];
/* The name "cache" stands for these nodes, a bit each. */
static uint32_t cache_nodes;

/* The names "first" and "again" stand for node 0, and unknown names have no address. */
static uint32_t nodes_of(const char *host)
{
	if (strcmp(host, "cache") == 0)
		return cache_nodes;
	return strcmp(host, "first") == 0 || strcmp(host, "again") == 0;
}

static void give(struct fake_server *fake, const char *host, uint32_t worker)
{
	const size_t size = strlen(seeds);

	snprintf(seeds + size, sizeof(seeds) - size, "%s%s:%u", size ? "," : "", host,
		 fake->base_port + worker);
}

/* The client will be given the addresses of the first 'given_count' nodes. */
static struct fake_server *create(uint32_t node_count, uint32_t given_count)
{
	struct fake_server *fake = fake_server_create(node_count, 2, 32);
	char host[32];

	seeds[0] = '\0';
	fake->seeds = seeds;
	fake->nodes_of = nodes_of;
	fake->tells = true;
	fake->round_trip_us = 200;
	for (uint32_t node = 0; node < given_count; node++) {
		snprintf(host, sizeof(host), "127.0.0.%u", 1 + node);
		give(fake, host, 0);
	}
	return fake;
}

/* Opens the client, which then uses all nodes that own a partition, and is idle for a minute. */
static struct fake_server *use(struct fake_server *fake)
{
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, nullptr), GODWIT_OK);
	for (uint32_t p = 0; p < fake->partition_count; p++)
		CU_ASSERT_EQUAL(set_in(fake, p), GODWIT_OK);
	fake_server_turn(fake);
	fake->now_us += 60 * SECOND_US;
	return fake;
}

/* Each letter says what answers at one node's address from now on: 'o' is the own cluster, 'x' and
 * 'y' are two others, 'n' is a node that is no member yet, and '-' is nothing. All partitions go to
 * the first node with the letter 'owner'.
 */
static void arrange(struct fake_server *fake, const char *nodes, char owner)
{
	for (uint32_t node = 0; nodes[node]; node++) {
		set_dead(fake, node, nodes[node] == '-');
		if (nodes[node] == 'n')
			replace(fake, node, WIRE_CLUSTER_NONE_YET);
		else if (nodes[node] == 'x' || nodes[node] == 'y')
			replace(fake, node, nodes[node] == 'x' ? OTHER : THIRD);
	}
	give_all_to(fake, (uint16_t)(strchr(nodes, owner) - nodes));
}

/* ---- a client that has a cluster ---- */

/* Neither the handle nor a new one may write anywhere in an outage of more than half a minute. */
static void expect_to_stay(struct fake_server *fake, const char *nodes)
{
	const uint64_t executed = fake->executed;

	arrange(fake, nodes, 'x');
	for (uint32_t i = 0; i < 30; i++)
		CU_ASSERT_NOT_EQUAL(set_in(fake, i), GODWIT_OK);
	CU_ASSERT_FALSE(writes_by_new_handle(fake, 12000));
	CU_ASSERT_EQUAL(fake->executed, executed);
	CU_ASSERT_EQUAL(fake->client->known.cluster->tag, OWN);
	fake_server_destroy(fake);
}

static void expect_to_change(struct fake_server *fake, const char *nodes)
{
	arrange(fake, nodes, 'x');
	CU_ASSERT(write_until_done(fake, 0, 0) < 2 * SECOND_US);
	CU_ASSERT_EQUAL(fake->client->known.tag, OTHER);
	fake_server_destroy(fake);
}

static struct fake_server *use_all_of(const char *nodes)
{
	return use(create((uint32_t)strlen(nodes), (uint32_t)strlen(nodes)));
}

static void strangers_at_up_to_half_of_the_given_addresses_get_no_request(void)
{
	static const char *const cases[] = { "x-", "-x", "x--", "---x", "xx--", "xn-", "xxxx----" };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		expect_to_stay(use_all_of(cases[i]), cases[i]);
}

static void strangers_of_different_clusters_do_not_add_up(void)
{
	expect_to_stay(use_all_of("xy-"), "xy-");
	expect_to_stay(use_all_of("xy"), "xy");
}

static void a_new_cluster_at_more_than_half_of_the_given_addresses_is_found(void)
{
	static const char *const cases[] = { "xx", "-xx", "yxx", "yxxx", "-------xxxxxxxxx" };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		expect_to_change(use_all_of(cases[i]), cases[i]);
}

static void a_cluster_that_answers_keeps_its_client_against_a_majority(void)
{
	struct fake_server *fake = use_all_of("xxo");

	arrange(fake, "xxo", 'o');
	for (uint32_t i = 0; i < 30; i++, fake->now_us += SECOND_US)
		CU_ASSERT_EQUAL(set_in(fake, i), GODWIT_OK);
	CU_ASSERT_EQUAL(requests_at(fake, 0) + requests_at(fake, 1), 0);
	fake_server_destroy(fake);
}

static void a_stranger_at_the_only_node_needs_a_majority_too(void)
{
	struct fake_server *fake = create(2, 2);

	give_all_to(fake, 0);
	expect_to_stay(use(fake), "x-");
}

static void a_stranger_that_has_ended_loses_its_vote(void)
{
	struct fake_server *fake = use_all_of("x--");

	arrange(fake, "x--", 'x');
	for (uint32_t i = 0; i < 3; i++)
		CU_ASSERT_NOT_EQUAL(set_in(fake, 0), GODWIT_OK);
	fake->now_us += 2 * SECOND_US;
	expect_to_stay(fake, "-x-");
}

static void a_node_has_one_vote_however_often_it_is_given(void)
{
	struct fake_server *fake = create(2, 2);

	give(fake, "127.0.0.1", 0);
	give(fake, "127.0.0.1", 1);
	give(fake, "first", 0);
	give(fake, "again", 0);
	expect_to_stay(use(fake), "x-");
	fake = create(1, 1);
	give(fake, "127.0.0.1", 1);
	expect_to_change(use(fake), "x");
}

/* The names of pods that do not run have no address. */
static void a_name_without_an_address_counts_as_silent(void)
{
	struct fake_server *fake = create(3, 0);

	cache_nodes = 0b110;
	give(fake, "first", 0);
	give(fake, "cache", 0);
	use(fake);
	cache_nodes = 0;
	expect_to_stay(fake, "x--");
}

static void a_name_counts_with_its_present_addresses(void)
{
	struct fake_server *fake = create(5, 0);

	cache_nodes = 0b00111;
	give(fake, "cache", 0);
	use(fake);
	cache_nodes = 0b11100;
	expect_to_stay(fake, "xxx--");
	fake = create(5, 0);
	cache_nodes = 0b00111;
	give(fake, "cache", 0);
	use(fake);
	cache_nodes = 0b11000;
	expect_to_change(fake, "---xx");
}

static size_t look_up_both_families(void *, const char *, bool, struct node_address *hosts, size_t)
{
	CU_ASSERT(client_address_parse("::1", 1, &hosts[0]));
	CU_ASSERT(client_address_parse("127.0.0.1", 1, &hosts[1]));
	return 2;
}

static void a_node_need_not_listen_at_both_families_of_its_name(void)
{
	struct fake_server *fake = use(create(1, 1));
	struct godwit *client = fake->client;
	struct client_world world = client->world;

	world.look_up = look_up_both_families;
	CU_ASSERT(client_seeds_read(&client->seeds, "localhost", (uint16_t)fake->base_port));
	client_seeds_look_up(&client->seeds, &world, false);
	CU_ASSERT_EQUAL(client->seeds.address_count, 2);
	client_votes_note(&client->known.votes, &client->seeds,
			  (struct client_vote){ fake->ports[0].address, OTHER, 1, CLIENT_FOREVER });
	CU_ASSERT(client_tally_is_majority(
		client_votes_count(&client->known.votes, &client->seeds, OTHER, fake->now_us)));
	fake_server_destroy(fake);
}

/* No such handle lives long enough to greet all addresses in the turns of a search. */
static void short_lived_handles_reach_a_majority_of_many_addresses(void)
{
	static const char nodes[] = "x-x-x-x-x-x-x-xx";

	for (uint32_t timeout_ms = 25; timeout_ms <= 100; timeout_ms *= 2) {
		struct fake_server *fake = use_all_of(nodes);
		uint32_t failed_ms = 0;

		arrange(fake, nodes, 'x');
		for (; failed_ms < 3000 && !writes_by_new_handle(fake, timeout_ms);
		     failed_ms += timeout_ms)
			fake->now_us += 3 * SECOND_US;
		CU_ASSERT(failed_ms >= 1000 && failed_ms < 3000);
		fake_server_destroy(fake);
	}
}

/* ---- a client that opens ---- */

/* All nodes are given, and those of the own cluster answer later than the others. */
static struct fake_server *create_as(const char *nodes)
{
	struct fake_server *fake = create((uint32_t)strlen(nodes), (uint32_t)strlen(nodes));

	arrange(fake, nodes, 'o');
	for (uint32_t i = 0; i < fake->port_count; i++)
		fake->ports[i].delay_us = nodes[fake->ports[i].node] == 'o' ? 3000 : 0;
	return fake;
}

/* Returns how long the client took to open and to write. */
static uint64_t expect_to_open(const char *nodes, struct godwit_options options)
{
	struct fake_server *fake = create_as(nodes);
	uint64_t took_us = fake->now_us;

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->known.tag, OWN);
	CU_ASSERT_FALSE(godwit_stranger(fake->client, nullptr, 0));
	for (uint32_t i = 0; i < fake->port_count; i++)
		CU_ASSERT(nodes[fake->ports[i].node] != 'x' || fake->ports[i].token == 0);
	took_us = fake->now_us - took_us;
	fake_server_destroy(fake);
	return took_us;
}

static void a_new_client_takes_a_majority_at_once_although_a_stranger_is_faster(void)
{
	static const char *const cases[] = { "o", "oo", "-oo", "xoo", "xooo", "xxxxooooo" };
	const struct godwit_options options = GODWIT_OPTIONS_INIT;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		CU_ASSERT(expect_to_open(cases[i], options) < 20000);
}

static void a_new_client_waits_briefly_for_silent_addresses(void)
{
	static const char *const cases[] = { "-o", "---o", "x-oo", "nno", "x---------oo" };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct godwit_options options = GODWIT_OPTIONS_INIT;

		CU_ASSERT(expect_to_open(cases[i], options) < 250000);
		options.connect_timeout_ms = 100;
		options.retry_interval_ms = 1000;
		expect_to_open(cases[i], options);
	}
}

static void a_new_client_takes_no_cluster_in_a_tie(void)
{
	static const char *const cases[] = { "xo", "ox", "x-o", "xyo", "xxoo" };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct fake_server *fake = create_as(cases[i]);

		CU_ASSERT_EQUAL(fake_server_open(fake, nullptr), GODWIT_NO_SERVER);
		fake_server_destroy(fake);
	}
}

static void rare_calls_fail_in_a_tie_until_the_stranger_ends(void)
{
	struct fake_server *fake = create_as("xo");
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	options.no_wait = true;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	for (uint32_t i = 0; i < 3; i++, fake->now_us += 60 * SECOND_US) {
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
		CU_ASSERT_TRUE(godwit_stranger(fake->client, nullptr, 0));
	}
	set_dead(fake, 0, true);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->known.tag, OWN);
	fake_server_destroy(fake);
}

static uint32_t wanted_tag;

static enum godwit_status note_wanted_tag(struct godwit_security *, struct godwit_ticket *ticket)
{
	wanted_tag = client_login_wanted_tag(ticket);
	*ticket = (struct godwit_ticket){ .lifetime_s = 3600, .size = 100 };
	return GODWIT_OK;
}

/* The first ticket is the stranger's, and the own nodes refuse it. */
static void a_new_client_logs_in_at_the_cluster_of_the_majority(void)
{
	struct fake_server *fake = use(create_as("xoo"));
	const struct client_world world = fake->client->world;
	struct godwit *first = fake->client;

	unit_security()->fetch = note_wanted_tag;
	fake->refusing = 0b110;
	fake->received = fake->sent = 0;
	CU_ASSERT_EQUAL(client_open_sealed(&fake->client, seeds, nullptr, &world, unit_security()),
			GODWIT_DENIED);
	CU_ASSERT_EQUAL(wanted_tag, OWN);
	godwit_close(first);
	fake_server_destroy(fake);
}

/* Another handle has chosen a cluster, which has ended before it granted a session. */
static void a_former_choice_does_not_block_the_login_at_a_single_address(void)
{
	struct fake_server *fake = use(create_as("o"));
	const struct client_world world = fake->client->world;
	struct godwit *first = fake->client;
	struct godwit_cluster *cluster;

	unit_security()->fetch = note_wanted_tag;
	fake->refusing = 0b1;
	fake->received = fake->sent = 0;
	CU_ASSERT_EQUAL_FATAL(client_cluster_create(&cluster, seeds, unit_security(), &world),
			      GODWIT_OK);
	cluster->chosen_tag = OTHER;
	CU_ASSERT_EQUAL(client_open_in(&fake->client, cluster, nullptr, &world), GODWIT_DENIED);
	CU_ASSERT_NOT_EQUAL(wanted_tag, OTHER);
	godwit_cluster_release(cluster);
	godwit_close(first);
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(strangers_at_up_to_half_of_the_given_addresses_get_no_request),
		UNIT_TEST(strangers_of_different_clusters_do_not_add_up),
		UNIT_TEST(a_new_cluster_at_more_than_half_of_the_given_addresses_is_found),
		UNIT_TEST(a_cluster_that_answers_keeps_its_client_against_a_majority),
		UNIT_TEST(a_stranger_at_the_only_node_needs_a_majority_too),
		UNIT_TEST(a_stranger_that_has_ended_loses_its_vote),
		UNIT_TEST(a_node_has_one_vote_however_often_it_is_given),
		UNIT_TEST(a_name_without_an_address_counts_as_silent),
		UNIT_TEST(a_name_counts_with_its_present_addresses),
		UNIT_TEST(a_node_need_not_listen_at_both_families_of_its_name),
		UNIT_TEST(short_lived_handles_reach_a_majority_of_many_addresses),
		UNIT_TEST(a_new_client_takes_a_majority_at_once_although_a_stranger_is_faster),
		UNIT_TEST(a_new_client_waits_briefly_for_silent_addresses),
		UNIT_TEST(a_new_client_takes_no_cluster_in_a_tie),
		UNIT_TEST(rare_calls_fail_in_a_tie_until_the_stranger_ends),
		UNIT_TEST(a_new_client_logs_in_at_the_cluster_of_the_majority),
		UNIT_TEST(a_former_choice_does_not_block_the_login_at_a_single_address),
		{ nullptr, nullptr },
	};

	return unit_run("client_votes", tests);
}
