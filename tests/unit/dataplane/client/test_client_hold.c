/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks in virtual time that a busy handle lets its datagrams fill, and that no other one waits. */
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

static constexpr uint32_t NODES = 3;
static constexpr uint32_t CALLERS_MAX = 400;
static constexpr uint64_t RUN_US = 10000;

/* Each caller submits its next read as soon as it has the last result. */
static struct {
	struct fake_server *fake;
	uint64_t random, began_us[CALLERS_MAX];
	/* Callers choose among the keys of this many nodes. */
	uint32_t nodes;
	bool is_over;
	uint64_t ended;
	/* No operation has taken more than this beyond its node's round trip. */
	uint64_t waited_us_max;
	uint32_t node_of[CALLERS_MAX];
} scene;

static uint64_t round_trip_us(uint32_t node)
{
	return scene.fake->round_trip_us + scene.fake->ports[node].delay_us;
}

static void submit_to(uint32_t node, godwit_callback *callback, void *context)
{
	char key[16];
	const struct godwit_operation get = { .opcode = GODWIT_OP_GET,
					      .key = key,
					      .key_size = fake_server_key_in(scene.fake, node, 0,
									     key) };

	CU_ASSERT_EQUAL_FATAL(godwit_submit(scene.fake->client, &get, callback, context),
			      GODWIT_OK);
}

static void call_again(void *context, const struct godwit_result *result)
{
	const size_t caller = (size_t)((uint64_t *)context - scene.began_us);

	if (result) {
		const uint64_t took_us = scene.fake->now_us - scene.began_us[caller];

		scene.waited_us_max =
			MAX(scene.waited_us_max, took_us - round_trip_us(scene.node_of[caller]));
		scene.ended++;
	}
	if (scene.is_over)
		return;
	scene.began_us[caller] = scene.fake->now_us;
	scene.node_of[caller] = (uint32_t)(unit_random(&scene.random) % scene.nodes);
	submit_to(scene.node_of[caller], call_again, context);
}

static void ignore(void *, const struct godwit_result *)
{
}

static void pass(uint64_t us)
{
	const uint64_t until_us = scene.fake->now_us + us;

	godwit_flush_due(scene.fake->client);
	while (scene.fake->now_us < until_us)
		client_wait(scene.fake->client, until_us);
}

/* The nodes' round trips differ a little, so their replies come one by one. */
static void begin(uint32_t callers, uint32_t trip_us)
{
	scene = (typeof(scene)){ .fake = fake_server_create(NODES, 1, 4), .nodes = NODES };
	CU_ASSERT_EQUAL_FATAL(fake_server_open(scene.fake, nullptr), GODWIT_OK);
	for (uint32_t node = 0; node < NODES; node++)
		submit_to(node, ignore, nullptr);
	fake_server_settle(scene.fake);
	scene.fake->round_trip_us = trip_us;
	for (uint32_t node = 0; node < NODES; node++)
		scene.fake->ports[node].delay_us = node * node * 7 + node * 4;
	for (uint32_t caller = 0; caller < callers; caller++)
		call_again(&scene.began_us[caller], nullptr);
	pass(RUN_US);
}

static void end(void)
{
	scene.is_over = true;
	fake_server_destroy(scene.fake);
}

static void many_callers_share_one_datagram_for_each_node(void)
{
	uint64_t requests, ended;

	begin(30, 100);
	requests = scene.fake->requests;
	ended = scene.ended;
	pass(RUN_US);
	CU_ASSERT(scene.ended - ended >= 9 * (scene.fake->requests - requests));
	CU_ASSERT(scene.waited_us_max <= round_trip_us(NODES - 1));
	end();
}

static void few_callers_never_wait(void)
{
	for (uint32_t callers = 1; callers < CLIENT_HOLD_OPERATIONS_MIN; callers += 7) {
		begin(callers, 20);
		CU_ASSERT(scene.ended > 100);
		CU_ASSERT_EQUAL(scene.waited_us_max, 0);
		end();
	}
}

static void many_callers_with_a_low_rate_never_wait(void)
{
	begin(40, 2000);
	pass(10 * RUN_US);
	CU_ASSERT(scene.ended > 1000);
	CU_ASSERT_EQUAL(scene.waited_us_max, 0);
	end();
}

static void a_long_round_trip_delays_a_busy_handle_only_by_the_limit(void)
{
	begin(CALLERS_MAX, 2000);
	pass(RUN_US);
	CU_ASSERT(scene.waited_us_max > 0 && scene.waited_us_max <= CLIENT_HOLD_US);
	end();
}

/* The callers leave the last node alone, while another one keeps asking it. */
static void a_silent_node_delays_no_send(void)
{
	begin(30, 100);
	scene.nodes = NODES - 1;
	pass(RUN_US);
	scene.fake->ports[NODES - 1].is_dead = true;
	for (uint32_t turn = 0; turn < 20; turn++) {
		if (turn == 5)
			scene.waited_us_max = 0;
		submit_to(NODES - 1, ignore, nullptr);
		pass(RUN_US);
	}
	CU_ASSERT(scene.waited_us_max <= round_trip_us(NODES - 1));
	end();
}

/* Leaves one read queued behind a request whose reply takes long. */
static void hold_one_read(void)
{
	begin(CALLERS_MAX, 2000);
	scene.is_over = true;
	while (scene.fake->client->hold.until_us != scene.fake->now_us + CLIENT_HOLD_US) {
		submit_to(0, ignore, nullptr);
		pass(1);
		submit_to(0, ignore, nullptr);
		godwit_flush_due(scene.fake->client);
	}
	submit_to(1, ignore, nullptr);
	godwit_flush_due(scene.fake->client);
}

static uint32_t queued_for(uint32_t node)
{
	return client_session_lookup(scene.fake->client, scene.fake->ports[node].address)
		->queue_count;
}

static void the_timeout_tells_of_a_datagram_that_waits(void)
{
	hold_one_read();
	CU_ASSERT(queued_for(1) > 0);
	CU_ASSERT_EQUAL(godwit_timeout_ms(scene.fake->client), 1);
	scene.fake->now_us += CLIENT_HOLD_US;
	godwit_flush_due(scene.fake->client);
	CU_ASSERT_EQUAL(queued_for(1), 0);
	end();
}

static void an_explicit_flush_sends_everything(void)
{
	hold_one_read();
	godwit_flush(scene.fake->client);
	CU_ASSERT_EQUAL(queued_for(1), 0);
	end();
}

static void a_blocking_call_never_waits(void)
{
	char key[16];
	uint64_t began_us;

	hold_one_read();
	began_us = scene.fake->now_us;
	godwit_get(scene.fake->client, key, fake_server_key_in(scene.fake, 0, 0, key), nullptr);
	CU_ASSERT_EQUAL(scene.fake->now_us - began_us, round_trip_us(0));
	end();
}

static void a_probe_never_waits(void)
{
	struct godwit *client;

	hold_one_read();
	client = scene.fake->client;
	client_probe(client, client_session_lookup(client, scene.fake->ports[2].address),
		     TAILQ_FIRST(&client->live));
	CU_ASSERT(queued_for(2) > 0);
	godwit_flush_due(client);
	CU_ASSERT_EQUAL(queued_for(2), 0);
	end();
}

/* Sends 1,000 writes of 100 bytes to a node that takes long requests. Returns the bytes in flight. */
static uint32_t send_writes(uint32_t window_lack, uint32_t *longest)
{
	static const uint8_t value[100];
	char key[16];
	struct godwit_operation set = {
		.opcode = GODWIT_OP_SET, .key = key, .value = value, .value_size = sizeof(value)
	};
	struct client_session *session;
	const struct client_request *request;
	uint32_t bytes = 0;

	begin(0, 100);
	set.key_size = fake_server_key_in(scene.fake, 0, 0, key);
	session = client_session_lookup(scene.fake->client, scene.fake->ports[0].address);
	session->long_size_max = WIRE_LONG_SIZE;
	session->pace.window -= window_lack;
	for (uint32_t i = 0; i < 1000; i++)
		godwit_submit(scene.fake->client, &set, ignore, nullptr);
	godwit_flush_due(scene.fake->client);
	*longest = 0;
	TAILQ_FOREACH (request, &session->flight, link) {
		bytes += request->size;
		*longest = MAX(*longest, request->size);
		CU_ASSERT(!request->cut || request->reply_size_max <= CLIENT_PATH_SIZE_MIN);
	}
	end();
	return bytes;
}

static void writes_share_long_requests_within_the_same_window(void)
{
	uint32_t longest;
	const uint32_t short_bytes = send_writes(1, &longest);

	CU_ASSERT(longest <= FAKE_DATAGRAM_MAX);
	CU_ASSERT(send_writes(0, &longest) <= short_bytes + WIRE_LONG_SIZE);
	CU_ASSERT(longest > 2 * FAKE_DATAGRAM_MAX);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(many_callers_share_one_datagram_for_each_node),
		UNIT_TEST(few_callers_never_wait),
		UNIT_TEST(many_callers_with_a_low_rate_never_wait),
		UNIT_TEST(a_long_round_trip_delays_a_busy_handle_only_by_the_limit),
		UNIT_TEST(a_silent_node_delays_no_send),
		UNIT_TEST(the_timeout_tells_of_a_datagram_that_waits),
		UNIT_TEST(an_explicit_flush_sends_everything),
		UNIT_TEST(a_blocking_call_never_waits),
		UNIT_TEST(a_probe_never_waits),
		UNIT_TEST(writes_share_long_requests_within_the_same_window),
		{ nullptr, nullptr },
	};

	return unit_run("client_hold", tests);
}
