/* SPDX-License-Identifier: BSD-3-Clause */
/* What a client keeps under way: on slow, lossy and narrow paths, and with a small socket. */
#include <stdio.h>

#include "dataplane/wire/wire_partition.h"
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

#define COUNT 600u

static char names[COUNT][8];
static uint8_t value[FAKE_VALUE_MAX];
static struct godwit_operation operations[COUNT];
static struct godwit_result results[COUNT];

static void describe(enum godwit_opcode opcode, uint32_t value_size)
{
	for (uint32_t i = 0; i < COUNT; i++) {
		snprintf(names[i], sizeof(names[i]), "k%u", i);
		operations[i] = (struct godwit_operation){ .opcode = opcode,
							   .key = names[i],
							   .key_size = strlen(names[i]),
							   .value = value,
							   .value_size = value_size,
							   .has_initial = true,
							   .delta = 1 };
	}
}

static struct fake_server *open_fake(uint32_t node_count, const struct godwit_options *options)
{
	struct fake_server *fake = fake_server_create(node_count, 1, 64);

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, options), GODWIT_OK);
	return fake;
}

static struct client_session *session_of(struct fake_server *fake)
{
	return client_session_lookup(fake->client, fake->ports[0].address);
}

static void ignore(void *context, const struct godwit_result *result)
{
	(void)context, (void)result;
}

/* ---- the round trip ---- */

static void a_distant_node_is_opened_and_gets_each_request_once(void)
{
	for (uint32_t ms = 21; ms < 260; ms += 40) {
		struct fake_server *fake = fake_server_create(1, 1, 64);
		uint64_t round_trip_us = 0;

		fake->round_trip_us = ms * 1000;
		CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
		for (uint32_t i = 0; i < 20; i++)
			CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL),
					GODWIT_OK);
		CU_ASSERT_EQUAL(fake->client->stats.retransmissions, 0);
		CU_ASSERT_EQUAL(godwit_ping(fake->client, NULL, &round_trip_us), GODWIT_OK);
		CU_ASSERT_EQUAL(round_trip_us, fake->round_trip_us);
		fake_server_destroy(fake);
	}
}

/* As when replies begin to wait for a backup. Afterwards a loss costs one retry interval again. */
static void repetitions_follow_a_round_trip_that_changes(void)
{
	for (uint32_t ms = 21; ms < 260; ms += 40) {
		struct fake_server *fake = open_fake(1, NULL);
		uint64_t before;

		fake->round_trip_us = ms * 1000;
		for (uint32_t i = 0; i < 20; i++)
			godwit_set(fake->client, "a", 1, "x", 1, 0, NULL);
		before = fake->client->stats.retransmissions;
		for (uint32_t i = 0; i < 50; i++)
			CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "x", 1, 0, NULL),
					GODWIT_OK);
		CU_ASSERT_EQUAL(fake->client->stats.retransmissions, before);
		fake->round_trip_us = 0;
		for (uint32_t i = 0; i < 50; i++)
			godwit_set(fake->client, "a", 1, "x", 1, 0, NULL);
		CU_ASSERT_EQUAL(client_pace_patience_us(&session_of(fake)->pace, 0), 20000);
		fake_server_destroy(fake);
	}
}

static void a_node_that_pauses_gets_one_repetition_for_each_wait(void)
{
	struct fake_server *fake = open_fake(1, NULL);

	describe(GODWIT_OP_SET, 1000);
	godwit_execute(fake->client, operations, 1, results);
	fake->round_trip_us = 100000;
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, 30, results), 30);
	CU_ASSERT_EQUAL(fake->client->stats.retransmissions, 2); /* after 20 and 60 ms */
	CU_ASSERT_EQUAL(session_of(fake)->pace.window, 64);
	fake_server_destroy(fake);
}

/* ---- the window ---- */

static void the_losses_of_a_flight_halve_the_window_and_replies_open_it(void)
{
	struct fake_server *fake = open_fake(1, NULL);
	uint64_t begin_us = fake->now_us;

	describe(GODWIT_OP_SET, 1000);
	fake->intercept = fake_server_swallow;
	fake->countdown = 10;
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, 20, results), 20);
	CU_ASSERT_EQUAL(fake->client->stats.retransmissions, 10);
	CU_ASSERT_EQUAL(fake->now_us - begin_us, 20000);
	CU_ASSERT_EQUAL_FATAL(session_of(fake)->pace.window, 32);
	for (uint32_t i = 0; i < 64; i++)
		godwit_submit(fake->client, &operations[i], ignore, NULL);
	godwit_flush(fake->client);
	CU_ASSERT_EQUAL(session_of(fake)->outstanding, 32);
	for (uint32_t i = 0; i < 3; i++)
		godwit_execute(fake->client, operations, COUNT, results);
	CU_ASSERT_EQUAL(session_of(fake)->pace.window, 64);
	fake_server_destroy(fake);
}

static void a_flight_that_is_lost_whole_is_made_good_after_one_wait(void)
{
	struct fake_server *fake = open_fake(1, NULL);
	uint64_t begin_us = fake->now_us;

	describe(GODWIT_OP_SET, 1000);
	fake->intercept = fake_server_swallow;
	fake->countdown = 40;
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, 40, results), 40);
	CU_ASSERT_EQUAL(fake->now_us - begin_us, 20000);
	CU_ASSERT_EQUAL(fake->executed, 40);
	fake_server_destroy(fake);
}

/* ---- the socket ---- */

/* The fake node aborts if the client's socket drops a reply. */
static void replies_fit_a_small_socket(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;

	options.socket_buffer_bytes = 16384;
	fake = open_fake(3, &options);
	describe(GODWIT_OP_SET, 1000);
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), COUNT);
	describe(GODWIT_OP_GET, 0);
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), COUNT);
	CU_ASSERT_EQUAL(fake->client->stats.retransmissions, 0);
	CU_ASSERT_EQUAL(fake->client->charged, 0);
	fake_server_destroy(fake);
}

static void a_dead_node_leaves_the_socket_to_the_others(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;
	size_t served = 0;

	options.socket_buffer_bytes = 16384;
	fake = open_fake(2, &options);
	describe(GODWIT_OP_SET, 1000);
	godwit_execute(fake->client, operations, COUNT, results);
	fake->ports[1].is_dead = true;
	describe(GODWIT_OP_GET, 0);
	for (uint32_t i = 0; i < COUNT; i++)
		served += fake->owners[wire_partition_of(names[i], strlen(names[i]), 64)] == 0;
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), served);
	fake_server_destroy(fake);
}

static bool put_off_at_second_node(struct fake_server *fake, struct fake_port *port,
				   const struct wire_header *header, const uint8_t *bytes,
				   size_t size)
{
	uint8_t wait_us[4];

	wire_put_u32(wait_us, 10000);
	if (port->node == 1)
		fake_server_refuse(fake, port, header, bytes, size, WIRE_RETRY, wait_us, 4);
	return port->node == 1;
}

static void a_node_that_puts_writes_off_leaves_the_socket_to_the_others(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;
	size_t served = 0;

	options.socket_buffer_bytes = 65536;
	options.in_flight_max = 32;
	fake = open_fake(2, &options);
	fake->intercept = put_off_at_second_node;
	describe(GODWIT_OP_SET, 1000);
	for (uint32_t i = 0; i < COUNT; i++)
		served += fake->owners[wire_partition_of(names[i], strlen(names[i]), 64)] == 0;
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), served);
	CU_ASSERT_EQUAL(fake->client->charged, 0);
	fake_server_destroy(fake);
}

/* ---- the path ---- */

static void writes_find_a_narrow_path_before_they_are_sent(void)
{
	for (uint32_t size = 548; size < FAKE_DATAGRAM_MAX; size += 183) {
		struct fake_server *fake = fake_server_create(1, 1, 64);

		*(size % 2 ? &fake->request_size_max : &fake->reply_size_max) = size;
		CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
		describe(GODWIT_OP_INCREMENT, 0);
		CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), COUNT);
		CU_ASSERT_EQUAL(fake->executed, COUNT);
		CU_ASSERT_EQUAL(fake->client->stats.retransmissions, 0);
		CU_ASSERT(session_of(fake)->path.size_max <= size);
		CU_ASSERT(session_of(fake)->path.size_max + 8 > size);
		fake_server_destroy(fake);
	}
}

static void writes_under_way_survive_a_path_that_narrows_and_widens(void)
{
	struct fake_server *fake = open_fake(1, NULL);

	describe(GODWIT_OP_SET, 100);
	godwit_execute(fake->client, operations, COUNT, results);
	fake->request_size_max = 1000;
	describe(GODWIT_OP_APPEND, 100);
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, COUNT, results), COUNT);
	for (uint32_t i = 0; i < COUNT; i++)
		CU_ASSERT_EQUAL(fake_server_find(fake, names[i], strlen(names[i]))->value_size,
				200);
	CU_ASSERT_EQUAL(godwit_append(fake->client, "k1", 2, value, 1000, NULL), GODWIT_TOO_LARGE);
	fake->request_size_max = 0;
	fake->now_us += 5000000;
	for (uint32_t i = 0; i < 2; i++) /* the search runs beside these */
		godwit_get(fake->client, "k1", 2, NULL);
	CU_ASSERT_EQUAL(godwit_append(fake->client, "k1", 2, value, 1000, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

static void a_path_may_narrow_and_grow_longer_at_once(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;

	options.timeout_ms = 4000;
	fake = open_fake(1, &options);
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, value, 100, 0, NULL), GODWIT_OK);
	fake->request_size_max = 1000;
	fake->round_trip_us = 200000;
	CU_ASSERT_EQUAL(godwit_append(fake->client, "a", 1, value, 1200, NULL), GODWIT_TOO_LARGE);
	CU_ASSERT(session_of(fake)->path.size_max <= 1000);
	fake_server_destroy(fake);
}

/* The write gets through, its reply does not, and then the path narrows. */
static bool execute_and_narrow(struct fake_server *fake, struct fake_port *port,
			       const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	fake->intercept = NULL;
	fake->reply_size_max = 1;
	fake_server_execute(fake, port, header, bytes, size);
	fake->reply_size_max = 0;
	fake->request_size_max = 600;
	return true;
}

static void a_fence_gets_the_reply_of_a_write_that_was_executed(void)
{
	struct fake_server *fake = open_fake(1, NULL);

	godwit_set(fake->client, "a", 1, "x", 1, 0, NULL);
	fake->intercept = execute_and_narrow;
	CU_ASSERT_EQUAL(godwit_append(fake->client, "a", 1, value, 590, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake_server_find(fake, "a", 1)->value_size, 591);
	CU_ASSERT_EQUAL(fake->replayed, 1);
	fake_server_destroy(fake);
}

static void a_write_follows_its_partition_when_the_fence_is_refused(void)
{
	struct fake_server *fake = open_fake(2, NULL);
	uint32_t partition = wire_partition_of("a", 1, 64);

	godwit_set(fake->client, "a", 1, "x", 1, 0, NULL);
	fake->request_size_max = 1000;
	fake->owners[partition] ^= 1;
	fake->map_version++;
	describe(GODWIT_OP_APPEND, 500);
	for (uint32_t i = 0; i < 2; i++) {
		operations[i].key = "a";
		operations[i].key_size = 1;
	}
	CU_ASSERT_EQUAL(godwit_execute(fake->client, operations, 2, results), 2);
	CU_ASSERT_EQUAL(fake_server_find(fake, "a", 1)->value_size, 1001);
	fake_server_destroy(fake);
}

static void a_slow_pong_leaves_the_sizes_of_a_search_in_order(void)
{
	struct fake_server *fake = open_fake(1, NULL);
	struct client_session *session = session_of(fake);
	const struct wire_header pong = { .token = session->nonce };

	session->path.state = CLIENT_PATH_SEARCHING;
	session->path.failed = 752;
	client_path_on_pong(fake->client, session, &pong, 992);
	CU_ASSERT_EQUAL(session->path.passed, 992);
	CU_ASSERT_EQUAL(session->path.failed, FAKE_DATAGRAM_MAX);
	fake_server_destroy(fake);
}

static void a_long_map_comes_by_a_narrow_path(void)
{
	struct fake_server *fake = fake_server_create(2, 1, 4096);

	fake->reply_size_max = 700;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(fake->client->map.partition_count, 4096);
	fake_server_destroy(fake);
}

static void loss_alone_narrows_no_path(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;

	options.timeout_ms = 10000;
	fake = open_fake(1, &options);
	fake->drop_percent = 20;
	for (uint32_t i = 0; i < 1000; i++)
		CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, value, 1200, 0, NULL), GODWIT_OK);
	CU_ASSERT_EQUAL(session_of(fake)->path.size_max, FAKE_DATAGRAM_MAX);
	fake_server_destroy(fake);
}

/* A full link loses long datagrams, too. PINGs must not fill it more. */
static void searches_grow_rare_while_loss_goes_on(void)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct fake_server *fake;
	uint64_t began_us;

	options.timeout_ms = 10000;
	fake = open_fake(1, &options);
	fake->drop_percent = 40;
	began_us = fake->now_us;
	while (fake->now_us < began_us + 60000000)
		godwit_set(fake->client, "a", 1, value, 1200, 0, NULL);
	CU_ASSERT(session_of(fake)->path.sequence < 60); /* rounds */
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_distant_node_is_opened_and_gets_each_request_once),
		UNIT_TEST(repetitions_follow_a_round_trip_that_changes),
		UNIT_TEST(a_node_that_pauses_gets_one_repetition_for_each_wait),
		UNIT_TEST(the_losses_of_a_flight_halve_the_window_and_replies_open_it),
		UNIT_TEST(a_flight_that_is_lost_whole_is_made_good_after_one_wait),
		UNIT_TEST(replies_fit_a_small_socket),
		UNIT_TEST(a_dead_node_leaves_the_socket_to_the_others),
		UNIT_TEST(a_node_that_puts_writes_off_leaves_the_socket_to_the_others),
		UNIT_TEST(writes_find_a_narrow_path_before_they_are_sent),
		UNIT_TEST(writes_under_way_survive_a_path_that_narrows_and_widens),
		UNIT_TEST(a_path_may_narrow_and_grow_longer_at_once),
		UNIT_TEST(a_fence_gets_the_reply_of_a_write_that_was_executed),
		UNIT_TEST(a_write_follows_its_partition_when_the_fence_is_refused),
		UNIT_TEST(a_slow_pong_leaves_the_sizes_of_a_search_in_order),
		UNIT_TEST(a_long_map_comes_by_a_narrow_path),
		UNIT_TEST(loss_alone_narrows_no_path),
		UNIT_TEST(searches_grow_rare_while_loss_goes_on),
		{ NULL, NULL },
	};

	return unit_run("client_pace", tests);
}
