/* SPDX-License-Identifier: BSD-3-Clause */
/* A handle stays with its cluster, finds one that was created anew, and shares what it has learned. */
#include <stdio.h>
#include <unistd.h>

#include "tests/unit/dataplane/client/fake_strangers.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_login.h"

#define PARTITIONS 6u
/* With this timeout, each call that fails is one second of silence. */
#define SECOND_MS 1000u

/* Only node 0 is given. The handle has a session at each port, and has then been idle for a minute. */
static struct fake_server *open_used(uint32_t node_count, uint32_t timeout_ms, const char *name)
{
	struct fake_server *fake = fake_server_create(node_count, 2, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	char seeds[64];

	snprintf(seeds, sizeof(seeds), "%s:%u", name ? name : "127.0.0.1", fake->base_port);
	fake->seeds = seeds;
	fake->tells = true;
	options.timeout_ms = timeout_ms;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	fake->seeds = NULL;
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_EQUAL(set_in(fake, p), GODWIT_OK);
	fake->now_us += 60 * SECOND_US;
	return fake;
}

/* ---- strangers ---- */

static void expect_to_stay(uint32_t node, uint32_t tag)
{
	struct fake_server *fake = open_used(3, 0, NULL);

	replace(fake, node, tag);
	give_all_to(fake, 1);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_EQUAL(set_in(fake, (node + p) % PARTITIONS), GODWIT_OK);
	CU_ASSERT_EQUAL(requests_at(fake, node), 0);
	fake_server_destroy(fake);
}

static void a_stranger_at_a_former_address_gets_no_request(void)
{
	expect_to_stay(2, OTHER);
}

static void a_stranger_at_a_given_address_gets_no_request(void)
{
	expect_to_stay(0, OTHER);
}

static void a_node_that_may_join_any_cluster_gets_no_request(void)
{
	expect_to_stay(2, WIRE_CLUSTER_NONE_YET);
}

static void a_stranger_is_silence_and_is_named(void)
{
	struct fake_server *fake = open_used(3, 0, NULL);
	char address[GODWIT_ADDRESS_SIZE_MAX], expected[GODWIT_ADDRESS_SIZE_MAX];

	CU_ASSERT_FALSE(godwit_stranger(fake->client, address, sizeof(address)));
	replace(fake, 2, OTHER);
	set_dead(fake, 0, true);
	set_dead(fake, 1, true);
	for (uint32_t i = 0; i < 30; i++)
		CU_ASSERT_EQUAL(set_in(fake, 2), GODWIT_NO_SERVER);
	CU_ASSERT_EQUAL(requests_at(fake, 2), 0);
	snprintf(expected, sizeof(expected), "127.0.0.3:%u", fake->base_port);
	CU_ASSERT_TRUE(godwit_stranger(fake->client, address, sizeof(address)));
	CU_ASSERT_STRING_EQUAL(address, expected);
	fake_server_destroy(fake);
}

static void a_pause_of_the_own_cluster_does_not_lead_to_a_rival(void)
{
	struct fake_server *fake = open_used(3, SECOND_MS, NULL);

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	for (uint32_t i = 0; i < 8; i++)
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
	give_all_to(fake, 1);
	set_dead(fake, 1, false);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	fake_server_destroy(fake);
}

static void a_short_cut_does_not_lead_to_a_stranger_that_starts_meanwhile(void)
{
	struct fake_server *fake = open_used(3, SECOND_MS, NULL);

	fake->started_us = fake->now_us;
	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	for (uint32_t i = 0; i < 8; i++)
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	fake_server_destroy(fake);
}

/* The own cluster gets half of the present call to answer, however long ago it was silent before. */
static void an_idle_hour_is_no_silence(void)
{
	struct fake_server *fake = open_used(3, 400, NULL);
	uint64_t start_us;

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
	fake->client->known.cluster->silence.sum_us = 10 * SECOND_US;
	start_us = fake->now_us += 3600 * SECOND_US;
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT(fake->now_us >= start_us + 200000);
	fake_server_destroy(fake);
}

static void two_short_outages_do_not_add_up_with_the_time_between(void)
{
	struct fake_server *fake = open_used(3, SECOND_MS, NULL);

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
		fake->now_us += 12 * SECOND_US;
	}
	fake_server_destroy(fake);
}

static void an_old_address_of_a_name_is_not_given(void)
{
	struct fake_server *fake = open_used(2, 0, "cache");

	for (uint32_t i = 0; i < FAKE_NAME_MAX; i++)
		fake->names[i] = FAKE_NO_NODE;
	replace(fake, 0, OTHER);
	replace(fake, 1, OTHER);
	for (uint32_t i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_NO_SERVER);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	fake_server_destroy(fake);
}

/* The stranger has the only given address, and other users or another key. */
static void a_client_returns_from_a_stranger_that_refuses_it(void)
{
	struct fake_server *fake = open_used(3, 0, NULL);

	replace(fake, 0, OTHER);
	fake->refusing = 1;
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	for (uint32_t i = 0; i < 15; i++)
		CU_ASSERT_NOT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->known.tag, OTHER);
	give_all_to(fake, 1);
	set_dead(fake, 1, false);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_EQUAL(set_in(fake, p), GODWIT_OK);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	fake_server_destroy(fake);
}

/* The own cluster answers just before and after the stranger. An hour later it pauses for 5 s. */
static void a_stranger_beside_a_cluster_that_answers_begins_no_silence(void)
{
	struct fake_server *fake = open_used(3, SECOND_MS, NULL);

	fake->round_trip_us = 1000;
	CU_ASSERT_EQUAL(set_in(fake, 1), GODWIT_OK);
	replace(fake, 0, OTHER);
	give_all_to(fake, 1);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	fake->now_us += 3600 * SECOND_US;
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	for (uint32_t i = 0; i < 5; i++)
		CU_ASSERT_NOT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->known.tag, fake->cluster_tags[1]);
	fake_server_destroy(fake);
}

/* ---- a cluster that was created anew ---- */

static struct fake_server *create_anew(uint32_t node_count, uint32_t timeout_ms, const char *name)
{
	struct fake_server *fake = open_used(node_count, timeout_ms, name);

	fake_server_forget(fake, true);
	fake->now_us += SECOND_US;
	for (uint32_t node = 0; node < node_count; node++)
		replace(fake, node, OTHER);
	return fake;
}

static void a_restarted_single_node_is_found_at_once(void)
{
	for (uint32_t p = 0; p < 2; p++) {
		struct fake_server *fake = create_anew(1, 0, p ? "cache" : NULL);

		CU_ASSERT_EQUAL(write_until_done(fake, 1, 0), 0);
		fake_server_destroy(fake);
	}
}

static void a_new_cluster_at_all_addresses_serves_the_first_call(void)
{
	for (uint32_t p = 0; p < 3; p++) {
		struct fake_server *fake = create_anew(3, 0, NULL);

		CU_ASSERT(write_until_done(fake, p, 0) < SECOND_US / 2);
		fake_server_destroy(fake);
	}
}

static void a_new_cluster_at_one_address_is_found_after_a_second(void)
{
	for (uint32_t p = 0; p < 3; p++) {
		struct fake_server *fake = create_anew(3, 0, NULL);
		uint64_t took_us;

		set_dead(fake, 2, true);
		give_all_to(fake, 0);
		took_us = write_until_done(fake, p, 0);
		CU_ASSERT(took_us >= SECOND_US && took_us < 2 * SECOND_US);
		fake_server_destroy(fake);
	}
}

/* Two nodes with eight sessions end. The name then stands for a third, at whose address the handle has never had one. */
static struct fake_server *move_away(uint32_t timeout_ms, bool is_created_anew)
{
	struct fake_server *fake = fake_server_create(3, 4, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	char seeds[64];

	snprintf(seeds, sizeof(seeds), "cache:%u", fake->base_port);
	fake->seeds = seeds;
	fake->tells = true;
	options.timeout_ms = timeout_ms;
	for (uint32_t p = 0; p < fake->partition_count; p++)
		fake->owners[p] = (uint16_t)(p / 4);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	fake->seeds = NULL;
	for (uint32_t p = 0; p < fake->partition_count; p++)
		CU_ASSERT_EQUAL(set_in(fake, p), GODWIT_OK);
	fake->now_us += 60 * SECOND_US;
	set_dead(fake, 0, true);
	set_dead(fake, 1, true);
	if (is_created_anew)
		replace(fake, 2, OTHER);
	give_all_to(fake, 2);
	for (uint32_t i = 0; i < FAKE_NAME_MAX; i++)
		fake->names[i] = 2;
	return fake;
}

static const uint32_t timeouts_ms[] = { 30, 50, 100, 1000, 8000 };

static void a_new_cluster_at_a_new_address_of_the_name_is_found(void)
{
	for (uint32_t i = 0; i < sizeof(timeouts_ms) / sizeof(timeouts_ms[0]); i++) {
		struct fake_server *fake = move_away(timeouts_ms[i], true);

		CU_ASSERT(write_until_done(fake, 0, 0) < 2 * SECOND_US);
		fake_server_destroy(fake);
	}
}

static void rare_calls_find_their_cluster_at_a_new_address_of_the_name(void)
{
	for (uint32_t i = 0; i < sizeof(timeouts_ms) / sizeof(timeouts_ms[0]); i++) {
		struct fake_server *fake = move_away(timeouts_ms[i], false);
		uint32_t failures = 0;

		for (; failures < 20 && set_in(fake, 0) != GODWIT_OK; failures++)
			fake->now_us += 60 * SECOND_US;
		CU_ASSERT(failures <= 3);
		fake_server_destroy(fake);
	}
}

static void short_lived_handles_find_a_new_cluster_together(void)
{
	for (uint32_t timeout_ms = 21; timeout_ms < 4000; timeout_ms += timeout_ms / 8) {
		struct fake_server *fake = move_away(0, true);
		const uint64_t start_us = fake->now_us;

		fake->round_trip_us = 200;
		while (!writes_by_new_handle(fake, timeout_ms) &&
		       fake->now_us < start_us + 3 * SECOND_US)
			;
		CU_ASSERT(fake->now_us >= start_us + SECOND_US);
		CU_ASSERT(fake->now_us < start_us + 3 * SECOND_US);
		fake_server_destroy(fake);
	}
}

static void a_failed_open_does_not_delay_the_next_at_a_restarted_node(void)
{
	struct fake_server *fake = create_anew(1, 0, "cache");
	uint64_t start_us;

	fake->round_trip_us = 1000;
	set_dead(fake, 0, true);
	CU_ASSERT_FALSE(writes_by_new_handle(fake, 300));
	set_dead(fake, 0, false);
	start_us = fake->now_us;
	CU_ASSERT_TRUE(writes_by_new_handle(fake, 300));
	CU_ASSERT(fake->now_us < start_us + 20000);
	fake_server_destroy(fake);
}

/* A stranger has the given address. Of the known nodes, only the last one answers. */
static void greet_all_nodes_with(uint32_t timeout_ms)
{
	struct fake_server *fake = open_used(2, 0, "cache");
	struct client_nodes *nodes = &fake->client->known.cluster->nodes;
	uint32_t failures = 0;

	nodes->addresses[CLIENT_NODES_MAX - 1] = nodes->addresses[1];
	for (uint32_t i = 1; i < CLIENT_NODES_MAX - 1; i++)
		nodes->addresses[i] = fake->ports[1].address;
	nodes->count = nodes->end = CLIENT_NODES_MAX;
	replace(fake, 0, OTHER);
	give_all_to(fake, 1);
	fake->round_trip_us = 200;
	while (failures < 100 && !writes_by_new_handle(fake, timeout_ms))
		failures++;
	CU_ASSERT(failures > 0 && failures < CLIENT_NODES_MAX / 4);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	fake_server_destroy(fake);
}

static void short_lived_handles_greet_all_nodes_before_they_take_a_stranger(void)
{
	for (uint32_t timeout_ms = 10; timeout_ms <= 100; timeout_ms += 5)
		greet_all_nodes_with(timeout_ms);
}

/* The twelve given addresses are the workers of three nodes. One node lives, and the record knows of none. */
static void short_lived_handles_greet_all_seeds(void)
{
	for (uint16_t live = 0; live < 3; live++) {
		for (uint32_t timeout_ms = 10; timeout_ms <= 60; timeout_ms += 10) {
			struct fake_server *fake = fake_server_create(3, 4, 8);
			struct client_nodes *nodes;
			uint32_t failures = 0;
			char seeds[256];
			int size = 0;

			for (uint32_t i = 0; i < 12; i++)
				size += sprintf(seeds + size, "%s127.0.0.%u:%u", i ? "," : "",
						1 + i / 4, fake->base_port + i % 4);
			for (uint32_t node = 0; node < 3; node++)
				set_dead(fake, node, node != live);
			give_all_to(fake, live);
			fake->seeds = seeds;
			fake->round_trip_us = 200;
			CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
			nodes = &fake->client->known.cluster->nodes;
			nodes->count = nodes->end = 0;
			fake->now_us += 60 * SECOND_US;
			while (failures < 10 && !writes_by_new_handle(fake, timeout_ms))
				failures++;
			CU_ASSERT(failures < 4);
			fake_server_destroy(fake);
		}
	}
}

/* Each handle lives for 3 s, and a lone stranger at the only given address is taken after 10 s. */
static void handles_that_open_a_minute_apart_add_up_their_silence(void)
{
	struct fake_server *fake = open_used(3, 0, NULL);
	uint32_t failures = 0;

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	CU_ASSERT_FALSE(writes_by_new_handle(fake, 3000));
	give_all_to(fake, 0);
	do
		fake->now_us += 60 * SECOND_US;
	while (!writes_by_new_handle(fake, 3000) && ++failures < 10);
	CU_ASSERT(failures > 0 && failures < 4);
	CU_ASSERT_EQUAL(fake->client->known.cluster->tag, OTHER);
	fake_server_destroy(fake);
}

/* The cluster has recovered from a long outage unnoticed. An hour later it pauses for 5 s. */
static void a_new_handle_takes_over_no_old_silence(void)
{
	struct fake_server *fake = open_used(3, 0, NULL);

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	set_dead(fake, 2, true);
	CU_ASSERT_FALSE(writes_by_new_handle(fake, 9000));
	fake->now_us += 3600 * SECOND_US;
	CU_ASSERT_FALSE(writes_by_new_handle(fake, 5000));
	CU_ASSERT_EQUAL(fake->client->known.cluster->tag, fake->cluster_tags[1]);
	fake_server_destroy(fake);
}

static void a_pool_finds_a_new_cluster_as_soon_as_one_handle(void)
{
	struct fake_server *fake = open_used(2, SECOND_MS, "cache");
	struct godwit *pool[20];
	uint32_t failures = 0;

	for (uint32_t i = 0; i < sizeof(pool) / sizeof(pool[0]); i++)
		pool[i] = fake_server_switch(fake, NULL);
	fake->now_us += 60 * SECOND_US;
	set_dead(fake, 0, true);
	replace(fake, 1, OTHER);
	give_all_to(fake, 1);
	for (uint32_t i = 0; i < FAKE_NAME_MAX; i++)
		fake->names[i] = 1;
	for (uint32_t i = 0; i < sizeof(pool) / sizeof(pool[0]); i++) {
		pool[i] = fake_server_switch(fake, pool[i]);
		failures += set_in(fake, 0) != GODWIT_OK;
	}
	CU_ASSERT_EQUAL(failures, 1);
	for (uint32_t i = 0; i < sizeof(pool) / sizeof(pool[0]); i++)
		godwit_close(pool[i]);
	fake_server_destroy(fake);
}

static void silence_counts_once_for_all_handles_and_ends_with_an_answer(void)
{
	struct godwit_cluster cluster = { .served_us = 50 };
	struct client_silence silence = { 0 };

	client_cluster_note_silence(&cluster, 100, 100, &silence);
	client_cluster_note_silence(&cluster, 100, 120, &silence);
	client_cluster_note_silence(&cluster, 110, 130, &silence);
	client_cluster_note_silence(&cluster, 105, 125, &silence);
	client_cluster_note_silence(&cluster, 510, 510, &silence);
	client_cluster_note_silence(&cluster, 500, 520, &silence);
	CU_ASSERT(silence.first_us == 100 && silence.sum_us == 50);
	cluster.served_us = 530;
	client_cluster_note_silence(&cluster, 520, 540, &silence);
	CU_ASSERT(silence.first_us == 540 && silence.sum_us == 0);
}

static void short_and_rare_calls_find_a_new_cluster(void)
{
	struct fake_server *fake = create_anew(3, 100, NULL);

	set_dead(fake, 2, true);
	give_all_to(fake, 0);
	CU_ASSERT(write_until_done(fake, 0, 60 * SECOND_US) < 20 * 60 * SECOND_US);
	fake_server_destroy(fake);
	for (uint32_t timeout_ms = 21; timeout_ms < 400; timeout_ms += timeout_ms / 8) {
		uint32_t failed_ms = 0;

		fake = move_away(timeout_ms, true);
		for (; failed_ms < 2000 && set_in(fake, 0) != GODWIT_OK; failed_ms += timeout_ms)
			fake->now_us += 3 * SECOND_US;
		CU_ASSERT(failed_ms < 2000);
		fake_server_destroy(fake);
	}
}

static void a_rival_is_taken_after_ten_seconds(void)
{
	struct fake_server *fake = open_used(2, 0, NULL);
	uint64_t took_us;

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	give_all_to(fake, 0);
	took_us = write_until_done(fake, 0, 0);
	CU_ASSERT(took_us >= 10 * SECOND_US && took_us < 11 * SECOND_US);
	fake_server_destroy(fake);
}

/* The old cluster's node comes back, and still knows the session. */
static void the_old_cluster_gets_no_request_after_a_change(void)
{
	struct fake_server *fake = open_used(2, 0, "cache");
	uint64_t requests;

	replace(fake, 0, OTHER);
	set_dead(fake, 1, true);
	CU_ASSERT(write_until_done(fake, 0, 0) < 2 * SECOND_US);
	set_dead(fake, 1, false);
	requests = requests_at(fake, 1);
	(void)set_in(fake, 1);
	CU_ASSERT_EQUAL(requests_at(fake, 1), requests);
	fake_server_destroy(fake);
}

/* Node 1 takes a write and falls silent. The node of another cluster has never seen that write. */
static bool change_after_write(struct fake_server *fake, struct fake_port *port,
			       const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	uint8_t reply[WIRE_HEADER_SIZE + WIRE_REPLY_OP_SIZE + sizeof(uint64_t)];
	struct wire_header answer = *header;

	(void)size;
	if (port->node == 1 && bytes[WIRE_HEADER_SIZE] == WIRE_SET) {
		set_dead(fake, 1, true);
		replace(fake, 0, OTHER);
		give_all_to(fake, 0);
		return true;
	}
	if (bytes[WIRE_HEADER_SIZE] != WIRE_RECALL)
		return false;
	answer.kind = WIRE_REPLY;
	wire_header_write(reply, &answer);
	wire_put_u64(wire_reply_op_write(reply + WIRE_HEADER_SIZE, WIRE_RECALL, WIRE_OK, 0, 8),
		     60000);
	reply[WIRE_HEADER_SIZE + WIRE_AT_REPLY_FLAGS] = WIRE_REPLY_NOT_SEEN;
	fake_server_send(fake, port, reply, sizeof(reply));
	return true;
}

static void a_write_in_doubt_is_not_repeated_in_another_cluster(void)
{
	struct fake_server *fake = open_used(2, 5000, "cache");
	const uint64_t version = fake->version;

	fake->client->has_copies = true;
	fake->intercept = change_after_write;
	CU_ASSERT_EQUAL(set_in(fake, 1), GODWIT_UNKNOWN);
	CU_ASSERT(fake->client->known.tag == OTHER && fake->version == version);
	CU_ASSERT_EQUAL(set_in(fake, 1), GODWIT_OK);
	fake_server_destroy(fake);
}

/* ---- nodes that tell no cluster ---- */

static void a_node_that_tells_no_tag_gets_no_request(void)
{
	struct fake_server *fake = open_used(3, 0, NULL);
	uint64_t before;

	replace(fake, 2, WIRE_CLUSTER_UNTOLD);
	before = fake->version;
	CU_ASSERT_NOT_EQUAL(set_in(fake, 2), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->version, before);
	fake_server_destroy(fake);
}

static void a_client_that_came_before_its_cluster_learns_it(void)
{
	struct fake_server *fake = fake_server_create(1, 1, 8);

	fake->cluster_tags[0] = WIRE_CLUSTER_NONE_YET;
	give_all_to(fake, WIRE_MAP_NO_OWNER);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_UNAVAILABLE);
	fake->cluster_tags[0] = OTHER;
	give_all_to(fake, 0);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
		fake->now_us += SECOND_US;
	}
	CU_ASSERT_EQUAL(fake->client->known.cluster->tag, OTHER);
	fake_server_destroy(fake);
}

/* ---- several handles ---- */

static void a_new_handle_needs_no_given_node(void)
{
	for (uint32_t i = 0; i < 2; i++) {
		struct fake_server *fake = open_used(3, 0, NULL);
		struct godwit *first;

		replace(fake, 0, OTHER);
		set_dead(fake, 0, i);
		give_all_to(fake, 2);
		first = fake_server_switch(fake, NULL);
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
		CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
		godwit_close(first);
		fake_server_destroy(fake);
	}
}

static void an_idle_handle_follows_the_others_to_new_hosts(void)
{
	struct fake_server *fake = fake_server_create(2, 2, 8);
	struct godwit *idle, *busy;
	uint64_t start_us;

	give_all_to(fake, 0);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(set_in(fake, 1), GODWIT_OK);
	idle = fake_server_switch(fake, NULL);
	give_all_to(fake, 1);
	for (uint32_t i = 0; i < 3; i++) {
		fake->now_us += 10 * SECOND_US;
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	}
	set_dead(fake, 0, true);
	busy = fake_server_switch(fake, idle);
	start_us = fake->now_us;
	CU_ASSERT_EQUAL(set_in(fake, 1), GODWIT_OK);
	CU_ASSERT(fake->now_us - start_us < SECOND_US / 20);
	godwit_close(busy);
	fake_server_destroy(fake);
}

/* Another handle is served all the time, so no time-out begins a search. The sessions with the other dead node have no losses. */
static void short_calls_follow_another_handle_to_new_hosts(void)
{
	for (uint32_t partition = 0; partition < 8; partition++) {
		struct fake_server *fake = fake_server_create(3, 4, 8);
		struct godwit_options options = GODWIT_OPTIONS_INIT;
		struct godwit *first, *other;
		uint32_t failures = 0;

		options.timeout_ms = 30;
		for (uint32_t p = 0; p < fake->partition_count; p++)
			fake->owners[p] = (uint16_t)(p / 4);
		CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
		for (uint32_t p = 0; p < fake->partition_count; p++)
			CU_ASSERT_EQUAL(set_in(fake, p), GODWIT_OK);
		first = fake_server_switch(fake, NULL);
		give_all_to(fake, 2);
		for (uint32_t i = 0; i < 3; i++) {
			fake->now_us += SECOND_US;
			CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
		}
		set_dead(fake, 0, true);
		set_dead(fake, 1, true);
		other = fake_server_switch(fake, first);
		for (; failures < 100 && set_in(fake, partition) != GODWIT_OK; failures++)
			other->known.cluster->served_us = fake->now_us;
		CU_ASSERT(failures <= 5);
		godwit_close(other);
		fake_server_destroy(fake);
	}
}

static void a_new_handle_asks_only_one_of_its_seeds_for_the_map(void)
{
	struct fake_server *fake = fake_server_create(3, 1, 8);
	char seeds[96];

	snprintf(seeds, sizeof(seeds), "127.0.0.1:%u,127.0.0.2:%u,127.0.0.3:%u", fake->base_port,
		 fake->base_port, fake->base_port);
	fake->seeds = seeds;
	fake->round_trip_us = 1000;
	fake->ports[1].delay_us = 300;
	fake->ports[2].delay_us = 450;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->map_requests, 1);
	fake_server_destroy(fake);
}

/* Such a node is overloaded, and a search would add to its queue. */
static void timeouts_begin_no_search_while_replies_come_too_late(void)
{
	struct fake_server *fake = open_used(3, 30, NULL);
	const uint64_t map_requests = fake->map_requests;

	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	fake->round_trip_us = 40000;
	for (uint32_t i = 0; i < 100; i++)
		CU_ASSERT_NOT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->map_requests, map_requests);
	fake_server_destroy(fake);
}

/* The idle handle knows only node 0, and another thread has the record's lock during its call. */
static void a_handle_that_is_behind_the_record_does_not_change_the_cluster(void)
{
	struct fake_server *fake = fake_server_create(2, 2, 8);
	struct godwit *idle, *busy;

	give_all_to(fake, 0);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	idle = fake_server_switch(fake, NULL);
	give_all_to(fake, 1);
	for (uint32_t i = 0; i < 3; i++) {
		fake->now_us += 10 * SECOND_US;
		CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	}
	replace(fake, 0, OTHER);
	busy = fake_server_switch(fake, idle);
	idle->known.cluster->nodes_lock = getpid();
	CU_ASSERT_NOT_EQUAL(set_in(fake, 0), GODWIT_OK);
	idle->known.cluster->nodes_lock = 0;
	CU_ASSERT_EQUAL(set_in(fake, 0), GODWIT_OK);
	CU_ASSERT_EQUAL(requests_at(fake, 0), 0);
	godwit_close(busy);
	fake_server_destroy(fake);
}

static void a_new_handle_seldom_wakes_while_its_handshake_is_slow(void)
{
	struct fake_server *fake = fake_server_create(1, 1, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	const uint64_t start_us = fake->now_us;
	uint32_t wakes = 0;

	options.no_wait = true;
	options.timeout_ms = 5000;
	fake->round_trip_us = 400000;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	for (; !fake->client->fetch.via && wakes < 100; wakes++)
		client_wait(fake->client, CLIENT_FOREVER);
	CU_ASSERT(wakes < 35);
	CU_ASSERT_EQUAL(fake->now_us - start_us, 2 * fake->round_trip_us);
	fake_server_destroy(fake);
}

/* ---- tickets ---- */

static uint32_t tickets_left;

static enum godwit_status fetch_until_none_is_left(struct godwit_security *security,
						   struct godwit_ticket *ticket)
{
	(void)security;
	if (tickets_left == 0)
		return GODWIT_BUSY;
	tickets_left--;
	*ticket = (struct godwit_ticket){ .lifetime_s = 3600, .size = 100 };
	return GODWIT_OK;
}

/* A restarted node refuses the old ticket, and the next login may be slow. */
static void a_user_is_denied_only_when_a_second_ticket_is_refused(void)
{
	for (uint32_t tickets = 1; tickets <= 2; tickets++) {
		struct fake_server *fake = open_used(1, 0, NULL);
		const struct client_world world = fake->client->world;
		struct godwit *first = fake->client;
		char seed[32];

		unit_security()->fetch = fetch_until_none_is_left;
		snprintf(seed, sizeof(seed), "127.0.0.1:%u", fake->base_port);
		tickets_left = tickets;
		fake->refusing = 1;
		fake->received = fake->sent = 0;
		CU_ASSERT_EQUAL(
			client_open_sealed(&fake->client, seed, NULL, &world, unit_security()),
			tickets == 1 ? GODWIT_NO_SERVER : GODWIT_DENIED);
		godwit_close(first);
		fake_server_destroy(fake);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_stranger_at_a_former_address_gets_no_request),
		UNIT_TEST(a_stranger_at_a_given_address_gets_no_request),
		UNIT_TEST(a_node_that_may_join_any_cluster_gets_no_request),
		UNIT_TEST(a_stranger_is_silence_and_is_named),
		UNIT_TEST(a_pause_of_the_own_cluster_does_not_lead_to_a_rival),
		UNIT_TEST(a_short_cut_does_not_lead_to_a_stranger_that_starts_meanwhile),
		UNIT_TEST(an_idle_hour_is_no_silence),
		UNIT_TEST(two_short_outages_do_not_add_up_with_the_time_between),
		UNIT_TEST(an_old_address_of_a_name_is_not_given),
		UNIT_TEST(a_restarted_single_node_is_found_at_once),
		UNIT_TEST(a_new_cluster_at_all_addresses_serves_the_first_call),
		UNIT_TEST(a_new_cluster_at_one_address_is_found_after_a_second),
		UNIT_TEST(a_new_cluster_at_a_new_address_of_the_name_is_found),
		UNIT_TEST(rare_calls_find_their_cluster_at_a_new_address_of_the_name),
		UNIT_TEST(short_lived_handles_find_a_new_cluster_together),
		UNIT_TEST(a_failed_open_does_not_delay_the_next_at_a_restarted_node),
		UNIT_TEST(short_lived_handles_greet_all_nodes_before_they_take_a_stranger),
		UNIT_TEST(short_lived_handles_greet_all_seeds),
		UNIT_TEST(handles_that_open_a_minute_apart_add_up_their_silence),
		UNIT_TEST(a_new_handle_takes_over_no_old_silence),
		UNIT_TEST(a_pool_finds_a_new_cluster_as_soon_as_one_handle),
		UNIT_TEST(silence_counts_once_for_all_handles_and_ends_with_an_answer),
		UNIT_TEST(short_and_rare_calls_find_a_new_cluster),
		UNIT_TEST(a_rival_is_taken_after_ten_seconds),
		UNIT_TEST(the_old_cluster_gets_no_request_after_a_change),
		UNIT_TEST(a_node_that_tells_no_tag_gets_no_request),
		UNIT_TEST(a_client_that_came_before_its_cluster_learns_it),
		UNIT_TEST(a_new_handle_needs_no_given_node),
		UNIT_TEST(an_idle_handle_follows_the_others_to_new_hosts),
		UNIT_TEST(a_write_in_doubt_is_not_repeated_in_another_cluster),
		UNIT_TEST(a_client_returns_from_a_stranger_that_refuses_it),
		UNIT_TEST(a_stranger_beside_a_cluster_that_answers_begins_no_silence),
		UNIT_TEST(short_calls_follow_another_handle_to_new_hosts),
		UNIT_TEST(a_new_handle_asks_only_one_of_its_seeds_for_the_map),
		UNIT_TEST(timeouts_begin_no_search_while_replies_come_too_late),
		UNIT_TEST(a_handle_that_is_behind_the_record_does_not_change_the_cluster),
		UNIT_TEST(a_new_handle_seldom_wakes_while_its_handshake_is_slow),
		UNIT_TEST(a_user_is_denied_only_when_a_second_ticket_is_refused),
		{ NULL, NULL },
	};

	return unit_run("client_known", tests);
}
