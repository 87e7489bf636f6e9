/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks in virtual time that a silent node gets few datagrams, and that nothing waits long for that. */
#include "dataplane/wire/wire_hello.h"
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

static constexpr uint32_t NODES = 3;
static constexpr uint64_t MS = 1000;
static constexpr uint64_t SECOND = 1000 * MS;

/* In ten seconds each node gets one datagram in about 320 ms, and a few PINGs with them. */
static constexpr uint64_t RARE_MAX = NODES * 40;

static struct fake_server *fake;
static uint32_t answered;

static void count(void *, const struct godwit_result *result)
{
	answered += result->status == GODWIT_NOT_FOUND;
}

static void submit_read(uint32_t node)
{
	char key[16];
	const struct godwit_operation get = { .opcode = GODWIT_OP_GET,
					      .key = key,
					      .key_size = fake_server_key_in(fake, node, 0, key) };

	CU_ASSERT_EQUAL_FATAL(godwit_submit(fake->client, &get, count, nullptr), GODWIT_OK);
}

/* Returns how many datagrams of any kind the client has sent meanwhile. */
static uint64_t pass(uint64_t us)
{
	const uint64_t until_us = fake->now_us + us;
	const uint64_t before = fake->client->stats.datagrams_sent;

	godwit_flush(fake->client);
	while (fake->now_us < until_us)
		client_wait(fake->client, until_us);
	return fake->client->stats.datagrams_sent - before;
}

static void set_silent(uint32_t nodes)
{
	for (uint32_t node = 0; node < NODES; node++)
		fake->ports[node].is_dead = node < nodes;
}

/* The client has a session with each node, and then the first 'silent' ones stop answering. */
static void begin(uint32_t timeout_ms, uint32_t silent)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	fake = fake_server_create(NODES, 1, 4);
	fake->features = WIRE_FEATURE_COPIES;
	options.timeout_ms = timeout_ms;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	for (uint32_t node = 0; node < NODES; node++)
		submit_read(node);
	pass(SECOND);
	answered = 0;
	set_silent(silent);
}

static void end_session(uint32_t node)
{
	client_session_leave(fake->client,
			     client_session_lookup(fake->client, fake->ports[node].address));
}

static void all_kinds_of_datagrams_to_silent_nodes_become_rare(void)
{
	begin(20000, NODES);
	submit_read(0);
	pass(2 * SECOND);
	CU_ASSERT(pass(10 * SECOND) <= RARE_MAX);
	fake_server_destroy(fake);
}

static void the_pause_outlasts_its_operation(void)
{
	uint64_t first, later = 0;

	begin(1000, NODES);
	submit_read(0);
	first = pass(2 * SECOND);
	for (uint32_t call = 0; call < 10; call++) {
		submit_read(0);
		later += pass(2 * SECOND);
	}
	CU_ASSERT(later <= 10 * first / 2);
	fake_server_destroy(fake);
}

static void an_idle_handle_sends_nothing(void)
{
	begin(1000, NODES);
	submit_read(0);
	pass(2 * SECOND);
	CU_ASSERT_EQUAL(godwit_timeout_ms(fake->client), -1);
	CU_ASSERT_EQUAL(pass(10 * SECOND), 0);
	fake_server_destroy(fake);
}

static void handshakes_with_a_silent_node_become_rare(void)
{
	begin(20000, NODES);
	end_session(0);
	submit_read(0);
	pass(2 * SECOND);
	CU_ASSERT(pass(10 * SECOND) <= RARE_MAX);
	fake_server_destroy(fake);
}

/* The other nodes are still asked for the map every 160 ms, and one other node may be dead too. */
static void a_failover_is_noticed_as_soon_after_a_long_silence(void)
{
	for (uint32_t silent = 1; silent < NODES; silent++) {
		for (uint64_t silence_us = SECOND; silence_us < 5 * SECOND;
		     silence_us += 370 * MS) {
			begin(20000, silent);
			submit_read(0);
			pass(silence_us);
			fake->owners[0] = NODES - 1;
			fake->map_version++;
			pass(silent == 1 ? 340 * MS : 500 * MS);
			CU_ASSERT_EQUAL(answered, 1);
			fake_server_destroy(fake);
		}
	}
}

static void a_busy_handle_notices_at_once_that_its_node_is_back(void)
{
	for (uint32_t calls = 100; calls < 200; calls += 5) {
		begin(20000, NODES);
		if (calls % 2)
			end_session(0);
		for (uint32_t call = 0; call < calls + 9; call++) {
			if (call == calls)
				set_silent(0);
			submit_read(0);
			pass(20 * MS);
		}
		CU_ASSERT_EQUAL(answered, calls + 9);
		fake_server_destroy(fake);
	}
}

static void an_idle_handle_ends_the_handshakes_of_its_search(void)
{
	begin(1000, NODES);
	end_session(2);
	submit_read(0);
	pass(3 * SECOND);
	CU_ASSERT_EQUAL(pass(10 * SECOND), 0);
	fake_server_destroy(fake);
}

/* Requests expire meanwhile, which must not put off the search. */
static void a_busy_handle_follows_a_failover_within_one_search(void)
{
	for (uint32_t calls = 100; calls < 300; calls += 7) {
		begin(1000, 1);
		for (uint32_t call = 0; call < calls + 17; call++) {
			if (call == calls) {
				fake->owners[0] = 1;
				fake->map_version++;
			}
			submit_read(0);
			pass(10 * MS);
		}
		CU_ASSERT_EQUAL(fake->client->map.version, fake->map_version);
		fake_server_destroy(fake);
	}
}

/* A route is down for a moment, and comes back through a tunnel. */
static void a_path_that_is_narrow_after_a_silence_is_soon_found(void)
{
	static const uint8_t value[1100];
	char key[16];
	size_t key_size;

	for (uint32_t silent_calls = 10; silent_calls <= 60; silent_calls += 25) {
		begin(1000, 0);
		key_size = fake_server_key_in(fake, 0, 0, key);
		godwit_set(fake->client, key, key_size, value, sizeof(value), GODWIT_NO_TTL,
			   nullptr);
		fake->request_size_max = fake->reply_size_max = 1000;
		for (uint32_t call = 0; call < silent_calls + 80; call++) {
			set_silent(call < silent_calls ? NODES : 0);
			submit_read(0);
			pass(10 * MS);
		}
		CU_ASSERT(client_session_lookup(fake->client, fake->ports[0].address)
				  ->path.size_max <= 1000);
		fake_server_destroy(fake);
	}
}

static void an_answer_ends_the_pause(void)
{
	begin(20000, NODES);
	submit_read(0);
	pass(5 * SECOND);
	set_silent(0);
	pass(SECOND);
	CU_ASSERT_EQUAL(answered, 1);
	fake->lose = 2;
	submit_read(0);
	pass(61 * MS);
	CU_ASSERT_EQUAL(answered, 2);
	fake_server_destroy(fake);
}

static void pauses_vary_and_have_a_limit(void)
{
	struct client_backoff first = { 0 }, second = { 0 };

	for (uint32_t i = 0; i < 100; i++) {
		client_backoff_on_send(&first, 0, 20 * MS, 0);
		client_backoff_on_send(&second, 0, 20 * MS, 160 * MS - 1);
	}
	CU_ASSERT_EQUAL(first.paused_until_us, 240 * MS);
	CU_ASSERT_EQUAL(second.paused_until_us, 400 * MS - 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(all_kinds_of_datagrams_to_silent_nodes_become_rare),
		UNIT_TEST(the_pause_outlasts_its_operation),
		UNIT_TEST(an_idle_handle_sends_nothing),
		UNIT_TEST(handshakes_with_a_silent_node_become_rare),
		UNIT_TEST(a_failover_is_noticed_as_soon_after_a_long_silence),
		UNIT_TEST(a_busy_handle_notices_at_once_that_its_node_is_back),
		UNIT_TEST(an_idle_handle_ends_the_handshakes_of_its_search),
		UNIT_TEST(a_busy_handle_follows_a_failover_within_one_search),
		UNIT_TEST(a_path_that_is_narrow_after_a_silence_is_soon_found),
		UNIT_TEST(an_answer_ends_the_pause),
		UNIT_TEST(pauses_vary_and_have_a_limit),
		{ nullptr, nullptr },
	};

	return unit_run("client_backoff", tests);
}
