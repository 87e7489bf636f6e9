/* SPDX-License-Identifier: BSD-3-Clause */
/* The partition map: each operation goes where its key is served, also while the map changes. */
#include <stdio.h>

#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_opcode.h"
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

#define KEY_COUNT 300u

static char key_names[KEY_COUNT][8];
static struct godwit_key keys[KEY_COUNT];
static struct godwit_pair pairs[KEY_COUNT];
static struct godwit_result results[KEY_COUNT];

static void name_keys(void)
{
	for (uint32_t i = 0; i < KEY_COUNT; i++) {
		snprintf(key_names[i], sizeof(key_names[i]), "key%04u", i);
		keys[i] = (struct godwit_key){ key_names[i], 7 };
		pairs[i] = (struct godwit_pair){ key_names[i], 7, key_names[i], 7 };
	}
}

static struct fake_server *open_cluster(uint32_t nodes, uint32_t workers, uint32_t partitions)
{
	struct fake_server *fake = fake_server_create(nodes, workers, partitions);

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	return fake;
}

static void each_worker_gets_the_keys_of_its_partitions(void)
{
	struct fake_server *fake = open_cluster(1, 2, 64);

	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	CU_ASSERT_EQUAL(fake->misrouted, 0);
	CU_ASSERT(fake->ports[0].requests > 0 && fake->ports[1].requests > 0);
	CU_ASSERT_EQUAL(fake->client->stats.sessions_opened, 2);
	fake_server_destroy(fake);
}

static void each_node_gets_the_keys_it_owns(void)
{
	struct fake_server *fake = open_cluster(3, 2, 64);

	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	CU_ASSERT_EQUAL(fake->misrouted, 0);
	CU_ASSERT_EQUAL(fake->client->stats.redirects, 0);
	for (uint32_t i = 0; i < fake->port_count; i++)
		CU_ASSERT(fake->ports[i].requests > 0);
	fake_server_destroy(fake);
}

/* Returns how many datagrams a batch of the first 'count' keys takes. */
static uint64_t datagrams_to_read(struct fake_server *fake, uint32_t count)
{
	const uint64_t before = fake->requests;

	CU_ASSERT_EQUAL_FATAL(godwit_get_many(fake->client, keys, count, results), count);
	for (uint32_t i = 0; i < count; i++)
		CU_ASSERT_NSTRING_EQUAL(results[i].value, key_names[i], 7);
	return fake->requests - before;
}

static void a_small_batch_of_reads_takes_one_datagram_for_each_node(void)
{
	struct fake_server *fake = fake_server_create(2, 3, 64);

	fake->features = WIRE_HELLO_SHARES_READS;
	fake->tells = true;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, 60, 0, results), 60);
	CU_ASSERT(datagrams_to_read(fake, KEY_COUNT) >= 6 && fake->misrouted == 0);
	CU_ASSERT_EQUAL(datagrams_to_read(fake, 60), 2);
	CU_ASSERT_EQUAL(godwit_get(fake->client, "key0001", 6, NULL), GODWIT_NOT_FOUND);
	CU_ASSERT_EQUAL(godwit_get(fake->client, key_names, 250, NULL), GODWIT_NOT_FOUND);
	CU_ASSERT_EQUAL(godwit_get(fake->client, "", 0, NULL), GODWIT_INVALID_ARGUMENT);
	fake->doubts = true;
	CU_ASSERT_EQUAL(datagrams_to_read(fake, 60), 6);
	CU_ASSERT(fake->client->stats.redirects == 0 && fake->map_requests == 1);
	fake->lose = 2;
	CU_ASSERT_EQUAL(datagrams_to_read(fake, 60), 6);
	fake_server_destroy(fake);
}

/* The keys are absent, so the replies are short, but the client expects values of 64 bytes. */
static void reads_share_a_long_reply_unless_the_path_loses(void)
{
	struct fake_server *fake = fake_server_create(1, 1, 64);

	fake->long_size_max = WIRE_LONG_SIZE;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	godwit_get_many(fake->client, keys, 60, results);
	CU_ASSERT_EQUAL(fake->requests, 1);
	client_pace_on_loss(&fake->client->map.home->pace, fake->now_us, fake->now_us);
	godwit_get_many(fake->client, keys, 60, results);
	CU_ASSERT_EQUAL(fake->requests, 1 + 4);
	fake_server_destroy(fake);
}

static void a_large_map_comes_in_pages(void)
{
	struct fake_server *fake = fake_server_create(3, 1, 4096);

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->map_requests, 6); /* 708 owners fit 1,448 - 8 - 3 * 8 bytes */
	CU_ASSERT_EQUAL(memcmp(fake->client->map.owners, fake->owners, 4096 * sizeof(uint16_t)), 0);
	CU_ASSERT_EQUAL(fake->client->stats.maps_fetched, 1);
	fake_server_destroy(fake);
}

static void pages_survive_loss_and_disorder(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	options.connect_timeout_ms = 20000;
	for (uint64_t seed = 1; seed <= 10; seed++) {
		struct fake_server *fake = fake_server_create(3, 1, 1024);

		fake->random = seed;
		fake->map_room = 200;
		fake->drop_percent = 20;
		fake->duplicate_percent = 20;
		fake->delay_percent = 20;
		CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
		CU_ASSERT_EQUAL(
			memcmp(fake->client->map.owners, fake->owners, 1024 * sizeof(uint16_t)), 0);
		fake_server_destroy(fake);
	}
}

static void move_all_to(struct fake_server *fake, uint16_t node)
{
	for (uint32_t p = 0; p < fake->partition_count; p++)
		fake->owners[p] = node;
	fake->map_version++;
}

/* The old owner names the new one; its reply's map version makes the client fetch the map and go
 * direct.
 */
static void a_moved_partition_is_followed(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);
	uint64_t requests;

	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	fake->now_us += 100000;
	move_all_to(fake, 1);
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	CU_ASSERT(fake->client->stats.redirects > 0);
	CU_ASSERT_EQUAL(godwit_get(fake->client, "key0000", 7, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->map.version, 2);
	requests = fake->ports[0].requests;
	fake->client->stats.redirects = 0;
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	CU_ASSERT_EQUAL(fake->ports[0].requests, requests);
	CU_ASSERT_EQUAL(fake->client->stats.redirects, 0);
	fake_server_destroy(fake);
}

static void writes_follow_too_and_are_executed_once(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 0, 0, key);
	struct godwit_result result;

	CU_ASSERT_EQUAL(godwit_increment_initial(fake->client, key, size, 1, 1, 0, NULL),
			GODWIT_OK);
	fake->owners[0] = 1;
	fake->map_version++;
	CU_ASSERT_EQUAL(godwit_increment(fake->client, key, size, 1, &result), GODWIT_OK);
	CU_ASSERT_EQUAL(result.number, 2);
	CU_ASSERT_EQUAL(fake->client->stats.redirects, 1);
	fake_server_destroy(fake);
}

/* Loses the first transmission; the partition has moved when the second one comes. */
static bool swallow_then_move(struct fake_server *fake, struct fake_port *port,
			      const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	(void)port, (void)header, (void)bytes, (void)size;
	if (fake->countdown == 0)
		return false;
	fake->countdown--;
	move_all_to(fake, 1);
	return true;
}

/* A node that says NOT_OWNER, even to a copy, says of all of them that it did not execute them. */
static void a_repeated_write_follows_when_its_node_disowns_it(void)
{
	struct fake_server *fake = open_cluster(2, 1, 1);
	uint64_t executed;

	godwit_get(fake->client, "a", 1, NULL);
	fake->intercept = swallow_then_move;
	fake->countdown = 1;
	executed = fake->executed;
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL), GODWIT_OK);
	CU_ASSERT_PTR_NOT_NULL(fake_server_find(fake, "a", 1));
	CU_ASSERT_EQUAL(fake->executed, executed + 1);
	CU_ASSERT_EQUAL(fake->client->stats.redirects, 1);
	fake_server_destroy(fake);
}

static void without_an_owner_the_cluster_says_unavailable(void)
{
	struct fake_server *fake = fake_server_create(1, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 3, 0, key);

	fake->owners[3] = WIRE_MAP_NO_OWNER;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_UNAVAILABLE);
	CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_UNAVAILABLE);
	size = fake_server_key_in(fake, 2, 0, key);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

/* Two nodes that name one another. */
static bool point_to_the_other(struct fake_server *fake, struct fake_port *port,
			       const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	uint8_t owner[WIRE_OWNER_SIZE] = { 0 };

	wire_put_u32(owner, 0x7f000001 + (port->node ^ 1));
	wire_put_u16(owner + 4, (uint16_t)fake->base_port);
	fake_server_refuse(fake, port, header, bytes, size, WIRE_NOT_OWNER, owner, sizeof(owner));
	return true;
}

static void nodes_that_never_agree_are_asked_with_pauses(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);

	fake->intercept = point_to_the_other;
	CU_ASSERT_EQUAL(godwit_get(fake->client, "a", 1, NULL), GODWIT_NOT_OWNER);
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL), GODWIT_NOT_OWNER);
	/* Each call sends a burst of four every 20 ms. */
	CU_ASSERT(fake->requests < 2 * 4 * (GODWIT_TIMEOUT_MS_DEFAULT / 20 + 2));
	CU_ASSERT(fake->map_requests <= 2 * (GODWIT_TIMEOUT_MS_DEFAULT / 20 + 2));
	fake_server_destroy(fake);
}

/* The node that owns everything dies; another takes over, and tells so when asked. */
static void reads_leave_a_dead_node_for_its_successor(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 1, 0, key); /* node 1 */

	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake->ports[1].is_dead = true;
	move_all_to(fake, 0);
	CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->map.version, 2);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "y", 1, 0, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

/* Each read is cancelled before the client has repeated it often enough to doubt the node. */
static void reads_that_are_cancelled_early_leave_a_dead_node_too(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);
	struct godwit_completion done = { .result.status = GODWIT_CLOSED };
	char text[16];
	const struct godwit_key key = { text, fake_server_key_in(fake, 1, 0, text) };

	CU_ASSERT_EQUAL(godwit_set(fake->client, text, key.key_size, "x", 1, 0, NULL), GODWIT_OK);
	fake->ports[1].is_dead = true;
	move_all_to(fake, 0);
	for (uint64_t tag = 0; tag < 30 && done.result.status == GODWIT_CLOSED; tag++) {
		const uint64_t end_us = fake->now_us + 10000;

		CU_ASSERT_EQUAL_FATAL(godwit_enqueue_gets(fake->client, &key, 1, tag, NULL), 1);
		while (godwit_pending(fake->client) > 0 && fake->now_us < end_us)
			client_wait(fake->client, end_us);
		godwit_cancel_tags(fake->client, &tag, 1);
		CU_ASSERT_EQUAL_FATAL(godwit_collect(fake->client, &done, 1), 1);
	}
	CU_ASSERT_EQUAL(done.result.status, GODWIT_OK);
	fake_server_destroy(fake);
}

/* The handle has sessions with three nodes. Two of them give their partitions away and end, and a minute passes. */
static struct fake_server *outlive_two_nodes(void)
{
	struct fake_server *fake = open_cluster(3, 1, 8);
	char key[16];

	for (uint32_t node = 1; node < 3; node++) {
		size_t size = fake_server_key_in(fake, node, 0, key);

		fake->boot_id++; /* each node has its own */
		CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_NOT_FOUND);
	}
	move_all_to(fake, 0);
	fake->now_us += 100000;
	godwit_get_many(fake->client, keys, KEY_COUNT, results);
	godwit_get_many(fake->client, keys, KEY_COUNT, results);
	CU_ASSERT_EQUAL(fake->client->map.version, 2);
	fake->ports[1].is_dead = fake->ports[2].is_dead = true;
	fake->now_us += 60000000;
	return fake;
}

/* Returns the maps that the handle has fetched meanwhile. */
static uint64_t read_for(struct fake_server *fake, uint64_t duration_us)
{
	uint64_t maps = fake->client->stats.maps_fetched;

	for (uint64_t end_us = fake->now_us + duration_us; fake->now_us < end_us;
	     fake->now_us += 5000)
		CU_ASSERT_EQUAL(godwit_get(fake->client, "k", 1, NULL), GODWIT_NOT_FOUND);
	return fake->client->stats.maps_fetched - maps;
}

static void nodes_that_have_ended_long_ago_delay_no_search(void)
{
	struct fake_server *fake = outlive_two_nodes();

	for (uint32_t i = 0; i < 6; i++) {
		client_map_want(fake->client, NULL, true);
		CU_ASSERT_EQUAL(read_for(fake, 30000), 1);
	}
	fake_server_destroy(fake);
}

static void a_map_that_lacks_an_owner_is_fetched_again(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 1);

	fake->owners[0] = WIRE_MAP_NO_OWNER;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	fake->owners[0] = 1;
	fake->forwards = true;
	CU_ASSERT_EQUAL(read_for(fake, 3000000), 1);
	CU_ASSERT(fake->ports[1].requests > 0);
	fake_server_destroy(fake);
}

static void a_former_session_stays_while_its_writes_may_be_queried(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	options.timeout_ms = 20000;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results);
	move_all_to(fake, 0);
	client_map_want(fake->client, client_session_lookup(fake->client, fake->ports[0].address),
			true);
	read_for(fake, 100000);
	for (uint32_t i = 0; i < 2; i++) {
		fake->now_us += 15000000;
		client_map_want(fake->client,
				client_session_lookup(fake->client, fake->ports[0].address), true);
		read_for(fake, 10000);
		CU_ASSERT_EQUAL(fake->goodbyes, i);
	}
	fake_server_destroy(fake);
}

static void greetings_of_nodes_that_have_ended_start_no_further_search(void)
{
	struct fake_server *fake = outlive_two_nodes();

	for (uint32_t i = 0; i < 2; i++) {
		client_map_want(fake->client, NULL, true);
		read_for(fake, 30000);
	}
	CU_ASSERT_EQUAL(read_for(fake, 3000000), 0);
	fake_server_destroy(fake);
}

/* It was stopped, and had told who has its partitions while the client asked nothing. */
static void a_write_after_a_pause_is_not_sent_to_a_node_that_is_gone(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 1, 0, key);

	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake->now_us += 5000000;
	fake->ports[1].is_dead = true;
	move_all_to(fake, 0);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "y", 1, 0, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

/* Each of them waits for a probe, but not for the time-out of the probe before. */
static void writes_after_short_pauses_are_not_delayed(void)
{
	struct fake_server *fake = open_cluster(2, 1, 8);

	for (uint32_t i = 0; i < 4; i++) {
		uint64_t begin_us = fake->now_us += 400000;

		CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL), GODWIT_OK);
		CU_ASSERT(fake->now_us - begin_us < 20000);
	}
	fake_server_destroy(fake);
}

/* A worker whose port is never reached: what waits for its session goes to whoever the new map
 * names.
 */
static void what_waits_for_a_dead_node_is_routed_anew(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 1, 0, key);

	fake->ports[1].is_dead = true;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_NO_SERVER);
	move_all_to(fake, 0);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

/* ---- addresses of the map that are not reached from here ---- */

/* All is node 1's, which only the other nodes reach. */
static struct fake_server *open_behind_a_relay(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);

	fake->ports[1].is_dead = true;
	fake->forwards = true;
	move_all_to(fake, 1);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	return fake;
}

static void who_is_not_reached_is_asked_through_another(void)
{
	struct fake_server *fake = open_behind_a_relay();
	uint64_t begin_us = fake->now_us;

	CU_ASSERT_EQUAL(godwit_increment_initial(fake->client, "n", 1, 1, 1, 0, NULL), GODWIT_OK);
	CU_ASSERT(fake->now_us - begin_us <= 140000); /* three HELLOs */
	begin_us = fake->now_us;
	for (int i = 0; i < 100; i++)
		CU_ASSERT_EQUAL(godwit_increment(fake->client, "n", 1, 1, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	CU_ASSERT_EQUAL(fake->now_us, begin_us);
	CU_ASSERT_EQUAL(fake_server_find(fake, "n", 1)->value_size, 3);
	CU_ASSERT_EQUAL(memcmp(fake_server_find(fake, "n", 1)->value, "101", 3), 0);
	CU_ASSERT_EQUAL(fake->client->stats.operations, 101 + 2 * KEY_COUNT);
	/* When it can be reached, it is asked directly. */
	fake->ports[1].is_dead = false;
	fake->now_us += 2000000;
	godwit_get(fake->client, "n", 1, NULL);
	fake->now_us += 1000;
	for (int i = 0; i < 10; i++)
		godwit_get(fake->client, "n", 1, NULL);
	CU_ASSERT(fake->ports[1].requests > 5);
	fake_server_destroy(fake);
}

/* The node itself is reached by another address than its own: there is no reason to wait. */
static void a_node_behind_another_address_is_asked_there(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);
	uint64_t begin_us = fake->now_us;

	fake->ports[1].is_dead = true;
	fake->forwards = true;
	fake->tells = true;
	fake->tells_node = 1;
	move_all_to(fake, 1);
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->now_us, begin_us);
	fake_server_destroy(fake);
}

static bool swallow_all(struct fake_server *fake, struct fake_port *port,
			const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	(void)port, (void)header, (void)size;
	fake->countdown += wire_opcode_rule(bytes[WIRE_HEADER_SIZE])->is_write;
	return true;
}

static bool ask_to_wait_once(struct fake_server *fake, struct fake_port *port,
			     const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	if (fake->intercepted)
		return false;
	fake_server_refuse(fake, port, header, bytes, size, WIRE_RETRY, NULL, 0);
	return true;
}

/* The node looks for the owner's station first. */
static void writes_go_through_another_once_it_found_the_way(void)
{
	struct fake_server *fake = open_behind_a_relay();

	fake->intercept = ask_to_wait_once;
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(fake->intercepted, 1);
	fake_server_destroy(fake);
}

/* The owner is gone: no write is put in doubt by sending it there through another. */
static void a_write_waits_until_the_way_is_known(void)
{
	struct fake_server *fake = open_behind_a_relay();

	fake->intercept = swallow_all;
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL), GODWIT_NO_SERVER);
	CU_ASSERT_EQUAL(fake->countdown, 0);
	CU_ASSERT(fake->intercepted > 0);
	fake_server_destroy(fake);
}

/* ---- a node that is cut off ---- */

static bool be_cut_off(struct fake_server *fake, struct fake_port *port,
		       const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	if (!(fake->split >> port->node & 1))
		return false;
	fake_server_refuse(fake, port, header, bytes, size, WIRE_UNAVAILABLE, NULL, 0);
	return true;
}

static void another_node_is_asked_when_one_may_not_serve(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);
	char key[16];
	size_t size = fake_server_key_in(fake, 0, 0, key);

	for (uint32_t p = 0; p < 8; p++)
		fake->owners[p] = p == 7; /* so that the client knows of node 1 */
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake->boot_id++; /* of the node that is greeted from now on */
	move_all_to(fake, 1);
	fake->split = 1;
	fake->intercept = be_cut_off;
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->map.version, 2);
	fake_server_destroy(fake);
}

/* Node 0 and 'partner' are cut off. The handle has a session with the third node, or has only seen it in a map. */
static void leave_a_minority(uint32_t partner, bool has_session)
{
	struct fake_server *fake = fake_server_create(3, 1, 8);
	enum godwit_status status = GODWIT_UNAVAILABLE;
	uint32_t third = 3 - partner;
	uint64_t end_us;
	char key[16];
	size_t size;

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	for (uint32_t node = 0; node < 3; node++) {
		size = fake_server_key_in(fake, node, 0, key);
		if (node != third || has_session)
			CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL),
					GODWIT_NOT_FOUND);
		fake->boot_id++; /* each node has its own */
	}
	move_all_to(fake, (uint16_t)third);
	fake->split = 1u | 1u << partner;
	fake->intercept = be_cut_off;
	size = fake_server_key_in(fake, 0, 0, key);
	for (end_us = fake->now_us + 3000000; status != GODWIT_OK && fake->now_us < end_us;
	     fake->now_us += 100000)
		status = godwit_set(fake->client, key, size, "x", 1, 0, NULL);
	CU_ASSERT_EQUAL(status, GODWIT_OK);
	fake_server_destroy(fake);
}

static void a_handle_does_not_stay_with_a_minority_of_two(void)
{
	for (uint32_t partner = 1; partner <= 2; partner++) {
		leave_a_minority(partner, true);
		leave_a_minority(partner, false);
	}
}

static bool hold_requests(struct fake_server *fake, struct fake_port *port,
			  const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	if (!(fake->split >> port->node & 1))
		return false;
	if (fake->countdown)
		fake_server_refuse(fake, port, header, bytes, size, WIRE_RETRY, NULL, 0);
	return true;
}

/* Node 0 and 'partner' are cut off but do not know it: they give their old map, and hold requests or put them off. */
static void wait_at_a_minority(uint32_t partner, bool has_session, bool puts_off)
{
	struct fake_server *fake = fake_server_create(3, 1, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	uint32_t third = 3 - partner;
	char key[16];
	size_t size;

	options.timeout_ms = 3000;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	for (uint32_t node = 0; node < 3; node++) {
		size = fake_server_key_in(fake, node, 0, key);
		if (node != third || has_session)
			CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL),
					GODWIT_NOT_FOUND);
		fake->boot_id++; /* each node has its own */
	}
	move_all_to(fake, (uint16_t)third);
	fake->split = 1u | 1u << partner;
	fake->intercept = hold_requests;
	fake->countdown = puts_off;
	size = fake_server_key_in(fake, 0, 0, key);
	CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_NOT_FOUND);
	/* The minority's map does not replace the newer one. */
	for (uint32_t i = 0; i < 10; i++) {
		client_map_want(fake->client, NULL, true);
		fake->now_us += 50000;
		CU_ASSERT_EQUAL(godwit_get(fake->client, key, size, NULL), GODWIT_NOT_FOUND);
		CU_ASSERT_EQUAL(fake->client->map.version, 2);
	}
	fake_server_destroy(fake);
}

static void a_handle_does_not_wait_at_a_minority_of_two(void)
{
	for (uint32_t i = 0; i < 8; i++)
		wait_at_a_minority(1 + (i & 1), i & 2, i & 4);
}

/* After a restart with other numbers of partitions and workers, and a younger map. */
/* What node 0 refuses is answered when the test says so. */
static struct wire_header late_header;
static uint8_t late_bytes[FAKE_DATAGRAM_MAX];
static size_t late_size;

static bool refuse_the_second_late(struct fake_server *fake, struct fake_port *port,
				   const struct wire_header *header, const uint8_t *bytes,
				   size_t size)
{
	if (port->node != 0 || fake->intercepted != 1)
		return be_cut_off(fake, port, header, bytes, size);
	late_header = *header;
	late_size = size;
	memcpy(late_bytes, bytes, size);
	return true;
}

static void note(void *context, const struct godwit_result *result)
{
	*(enum godwit_status *)context = result->status;
}

static void submit_get(struct fake_server *fake, const char *key, size_t size,
		       enum godwit_status *status)
{
	const struct godwit_operation get = { .opcode = GODWIT_OP_GET,
					      .key = key,
					      .key_size = size };

	*status = GODWIT_CLOSED;
	CU_ASSERT_EQUAL(godwit_submit(fake->client, &get, note, status), GODWIT_OK);
	godwit_flush(fake->client);
	fake_server_turn(fake);
}

static void what_is_refused_after_the_new_map_goes_where_it_says(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 8);
	enum godwit_status first, second;
	char key[16];
	size_t size = fake_server_key_in(fake, 0, 0, key);

	for (uint32_t p = 0; p < 8; p++)
		fake->owners[p] = p == 7;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, key, size, "x", 1, 0, NULL), GODWIT_OK);
	fake->boot_id++;
	move_all_to(fake, 1);
	fake->split = 1;
	fake->intercepted = 0;
	fake->intercept = refuse_the_second_late;
	submit_get(fake, key, size, &first);
	submit_get(fake, key, size, &second);
	while (fake->client->map.version != 2)
		client_wait(fake->client, fake->now_us + 1000);
	fake_server_refuse(fake, &fake->ports[0], &late_header, late_bytes, late_size,
			   WIRE_UNAVAILABLE, NULL, 0);
	fake_server_settle(fake);
	CU_ASSERT_EQUAL(first, GODWIT_OK);
	CU_ASSERT_EQUAL(second, GODWIT_OK);
	fake_server_destroy(fake);
}

static void a_cluster_made_anew_is_learned(void)
{
	struct fake_server *fake = open_cluster(1, 2, 64);

	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	fake->now_us += 1000000;
	fake_server_forget(fake, true);
	fake->map_version = 0;
	fake->worker_count = 1;
	fake->partition_count = 16;
	fake->ports[1].is_dead = true;
	godwit_set_many(fake->client, pairs, KEY_COUNT, 0,
			results); /* half of it goes to the dead port */
	CU_ASSERT_EQUAL(fake->client->map.partition_count, 16);
	CU_ASSERT_EQUAL(fake->client->map.version, 0);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	CU_ASSERT_EQUAL(godwit_get_many(fake->client, keys, KEY_COUNT, results), KEY_COUNT);
	fake_server_destroy(fake);
}

static void malformed_maps_are_ignored(void)
{
	struct fake_server *fake = open_cluster(1, 1, 8);
	struct client_session *session =
		client_session_lookup(fake->client, fake->ports[0].address);
	struct wire_header header = { .session_id = session->id,
				      .token = session->token,
				      .map_version = 9 };
	uint8_t body[WIRE_MAP_REPLY_BODY_SIZE + WIRE_MAP_NODE_SIZE + 16] = { 0 };
	struct client_map_fetch *fetch = &fake->client->fetch;

	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body,
					    sizeof(body))); /* not asked */
	fake->client->fetch.not_before_us = 0;
	client_map_want(fake->client, NULL, false);
	client_map_tick(fake->client);
	header.sequence = fetch->sequence;
	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body,
					    sizeof(body))); /* all zero */
	wire_put_u16(body, 8);
	wire_put_u16(body + 4, 8);
	wire_put_u16(body + 6, 1);
	wire_put_u32(body + 8, 0x7f000001);
	wire_put_u16(body + 12, (uint16_t)fake->base_port);
	wire_put_u16(body + 14, 1);
	CU_ASSERT_FALSE(
		client_map_on_reply(fake->client, session, &header, body, sizeof(body) - 1));
	header.sequence++;
	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body, sizeof(body)));
	header.sequence--;
	header.token++;
	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body, sizeof(body)));
	header.token--;
	wire_put_u16(body + 2, 1); /* not the page that was asked for */
	wire_put_u16(body + 4, 7);
	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body, sizeof(body)));
	wire_put_u16(body + 2, 0);
	wire_put_u16(body + 4, 8);
	CU_ASSERT_EQUAL(fake->client->map.version, 1);
	CU_ASSERT_TRUE(client_map_on_reply(fake->client, session, &header, body, sizeof(body)));
	CU_ASSERT_EQUAL(fake->client->map.version, 9);
	CU_ASSERT_FALSE(client_map_on_reply(fake->client, session, &header, body,
					    sizeof(body))); /* twice */
	fake_server_destroy(fake);
}

/* The map changes between two of its pages: it is read again from the start. */
static void a_map_that_changes_while_it_is_read_is_read_again(void)
{
	struct fake_server *fake = open_cluster(2, 1, 64);

	fake->map_room = 8 + 16 + 2 * 20;
	fake->client->fetch.not_before_us = 0;
	client_map_want(fake->client, NULL, true);
	client_map_tick(fake->client);
	fake_server_turn(fake);
	while (fake->client->fetch.next == 0)
		godwit_process(fake->client);
	move_all_to(fake, 1);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	while (fake->client->fetch.is_wanted) {
		fake_server_turn(fake);
		godwit_process(fake->client);
	}
	CU_ASSERT_EQUAL(fake->client->map.version, 2);
	CU_ASSERT_EQUAL(memcmp(fake->client->map.owners, fake->client->map.owners + 1, 126), 0);
	fake_server_destroy(fake);
}

/* Its other ports answer, but perhaps with an old map. */
static void a_node_with_a_silent_port_is_not_asked_for_the_map(void)
{
	for (uint32_t silent = 0; silent < 6; silent++) {
		struct fake_server *fake = open_cluster(3, 2, 64);
		struct godwit *client = fake->client;

		CU_ASSERT_EQUAL(godwit_set_many(client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
		for (uint32_t i = 0; i < fake->port_count; i++) {
			struct client_session *at =
				client_session_lookup(client, fake->ports[i].address);

			at->boot_id = fake->ports[i].node;
			at->losses_in_row = i == silent ? 3 : 0;
		}
		client->fetch.not_before_us = 0;
		client_map_want(client, NULL, true);
		client_map_tick(client);
		CU_ASSERT_NOT_EQUAL(client->fetch.via->boot_id, fake->ports[silent].node);
		fake_server_destroy(fake);
	}
}

static bool is_queried_at_last;

/* Node 0 takes the write and falls silent. Node 1 puts the RECALL off, and is replaced by node 2 meanwhile. */
static bool put_query_off(struct fake_server *fake, struct fake_port *port,
			  const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	if (port->node == 1)
		fake_server_refuse(fake, port, header, bytes, size, WIRE_RETRY, NULL, 0);
	if (port->node == 0 && fake->owners[0] == 0)
		move_all_to(fake, 1);
	if (port->node == 1 && --fake->countdown == 0) {
		move_all_to(fake, 2);
		fake->map_version--; /* its replies tell of no newer map */
	}
	is_queried_at_last |= port->node == 2 && bytes[WIRE_HEADER_SIZE] == WIRE_RECALL;
	return true;
}

static void a_query_that_is_put_off_looks_for_a_newer_owner(void)
{
	struct fake_server *fake = fake_server_create(3, 1, 64);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	char key[16];
	size_t size = fake_server_key_in(fake, 0, 0, key);

	options.timeout_ms = 3000;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set_many(fake->client, pairs, KEY_COUNT, 0, results), KEY_COUNT);
	for (uint32_t i = 0; i < fake->port_count; i++)
		client_session_lookup(fake->client, fake->ports[i].address)->boot_id = i;
	fake->client->has_copies = true;
	fake->intercept = put_query_off;
	fake->countdown = 10;
	godwit_set(fake->client, key, size, "x", 1, 0, NULL);
	CU_ASSERT_TRUE(is_queried_at_last);
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_worker_gets_the_keys_of_its_partitions),
		UNIT_TEST(each_node_gets_the_keys_it_owns),
		UNIT_TEST(a_small_batch_of_reads_takes_one_datagram_for_each_node),
		UNIT_TEST(reads_share_a_long_reply_unless_the_path_loses),
		UNIT_TEST(a_large_map_comes_in_pages),
		UNIT_TEST(pages_survive_loss_and_disorder),
		UNIT_TEST(a_moved_partition_is_followed),
		UNIT_TEST(writes_follow_too_and_are_executed_once),
		UNIT_TEST(a_repeated_write_follows_when_its_node_disowns_it),
		UNIT_TEST(a_handle_does_not_stay_with_a_minority_of_two),
		UNIT_TEST(a_handle_does_not_wait_at_a_minority_of_two),
		UNIT_TEST(without_an_owner_the_cluster_says_unavailable),
		UNIT_TEST(nodes_that_never_agree_are_asked_with_pauses),
		UNIT_TEST(reads_leave_a_dead_node_for_its_successor),
		UNIT_TEST(reads_that_are_cancelled_early_leave_a_dead_node_too),
		UNIT_TEST(nodes_that_have_ended_long_ago_delay_no_search),
		UNIT_TEST(a_map_that_lacks_an_owner_is_fetched_again),
		UNIT_TEST(a_former_session_stays_while_its_writes_may_be_queried),
		UNIT_TEST(greetings_of_nodes_that_have_ended_start_no_further_search),
		UNIT_TEST(a_write_after_a_pause_is_not_sent_to_a_node_that_is_gone),
		UNIT_TEST(writes_after_short_pauses_are_not_delayed),
		UNIT_TEST(what_waits_for_a_dead_node_is_routed_anew),
		UNIT_TEST(who_is_not_reached_is_asked_through_another),
		UNIT_TEST(a_node_behind_another_address_is_asked_there),
		UNIT_TEST(writes_go_through_another_once_it_found_the_way),
		UNIT_TEST(a_write_waits_until_the_way_is_known),
		UNIT_TEST(another_node_is_asked_when_one_may_not_serve),
		UNIT_TEST(what_is_refused_after_the_new_map_goes_where_it_says),
		UNIT_TEST(a_cluster_made_anew_is_learned),
		UNIT_TEST(malformed_maps_are_ignored),
		UNIT_TEST(a_map_that_changes_while_it_is_read_is_read_again),
		UNIT_TEST(a_node_with_a_silent_port_is_not_asked_for_the_map),
		UNIT_TEST(a_query_that_is_put_off_looks_for_a_newer_owner),
		{ NULL, NULL },
	};

	name_keys();
	return unit_run("client_map", tests);
}
