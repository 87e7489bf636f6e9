/* SPDX-License-Identifier: BSD-3-Clause */
/* Results that are collected as an array: each comes once, with its value, also at the end of a handle. */
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

static struct fake_server *open_with(uint32_t pending_max)
{
	struct fake_server *fake = fake_server_create(1, 1, 8);
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	options.pending_max = pending_max;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, "a", 1, "apple", 5, GODWIT_NO_TTL, NULL),
			GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_set(fake->client, "e", 1, "", 0, GODWIT_NO_TTL, NULL), GODWIT_OK);
	return fake;
}

static void each_result_comes_once_with_its_tag(void)
{
	static const struct godwit_key keys[] = { { "a", 1 }, { "e", 1 }, { "none", 4 } };
	struct fake_server *fake = open_with(0);
	struct godwit_completion done[3];
	enum godwit_status refusal = GODWIT_BUSY;

	CU_ASSERT_EQUAL(godwit_enqueue_gets(fake->client, keys, 3, UINT64_MAX - 2, &refusal), 3);
	CU_ASSERT_EQUAL(refusal, GODWIT_OK);
	fake_server_settle(fake);
	CU_ASSERT_EQUAL_FATAL(godwit_collect(fake->client, done, 2), 2);

	/* Other calls leave the values alone. */
	CU_ASSERT_EQUAL(godwit_get(fake->client, "a", 1, NULL), GODWIT_OK);
	CU_ASSERT(done[0].tag == UINT64_MAX - 2 && done[0].result.value_size == 5 &&
		  memcmp(done[0].result.value, "apple", 5) == 0);
	CU_ASSERT(done[1].result.status == GODWIT_OK && done[1].result.value &&
		  done[1].result.value_size == 0);
	CU_ASSERT_EQUAL(godwit_timeout_ms(fake->client), 0);
	CU_ASSERT_EQUAL(godwit_collect(fake->client, done, 3), 1);
	CU_ASSERT(done[0].tag == UINT64_MAX && done[0].result.status == GODWIT_NOT_FOUND);
	CU_ASSERT_EQUAL(godwit_collect(fake->client, done, 3), 0);
	CU_ASSERT_EQUAL(godwit_timeout_ms(fake->client), -1);
	fake_server_destroy(fake);
}

static void the_first_refusal_ends_a_batch(void)
{
	static const struct godwit_key keys[] = { { "a", 1 }, { "", 0 }, { "e", 1 } };
	struct fake_server *fake = open_with(0);
	enum godwit_status refusal;

	CU_ASSERT_EQUAL(godwit_enqueue_gets(fake->client, keys, 3, 0, &refusal), 1);
	CU_ASSERT(refusal == GODWIT_INVALID_ARGUMENT && godwit_pending(fake->client) == 1);
	CU_ASSERT_EQUAL(godwit_enqueue(fake->client, NULL, 1, 0, &refusal), 0);
	CU_ASSERT_EQUAL(refusal, GODWIT_INVALID_ARGUMENT);
	fake_server_destroy(fake);
}

static void results_count_as_pending_until_they_are_collected(void)
{
	static const struct godwit_key keys[] = { { "a", 1 }, { "a", 1 }, { "a", 1 } };
	struct fake_server *fake = open_with(2);
	struct godwit_completion done;
	enum godwit_status refusal;

	CU_ASSERT_EQUAL(godwit_enqueue_gets(fake->client, keys, 3, 0, &refusal), 2);
	CU_ASSERT_EQUAL(refusal, GODWIT_BUSY);
	fake_server_settle(fake);
	CU_ASSERT_EQUAL(godwit_enqueue_gets(fake->client, keys, 3, 0, NULL), 0);
	CU_ASSERT_EQUAL(godwit_collect(fake->client, &done, 1), 1);
	CU_ASSERT_EQUAL(godwit_enqueue_gets(fake->client, keys, 3, 0, NULL), 1);
	fake_server_destroy(fake);
}

static void cancelling_tells_which_writes_were_sent(void)
{
	static const struct godwit_operation operations[] = {
		{ .opcode = GODWIT_OP_DELETE, .key = "a", .key_size = 1 },
		{ .opcode = GODWIT_OP_GET, .key = "e", .key_size = 1 },
		{ .opcode = GODWIT_OP_DELETE, .key = "e", .key_size = 1 },
	};
	struct fake_server *fake = open_with(0);
	struct godwit_completion done[4];

	fake->lose = 1;
	CU_ASSERT_EQUAL(godwit_enqueue(fake->client, operations, 2, 0, NULL), 2);
	godwit_flush(fake->client);
	CU_ASSERT_EQUAL(godwit_enqueue(fake->client, operations + 2, 1, 2, NULL), 1);
	godwit_cancel(fake->client);
	CU_ASSERT_EQUAL_FATAL(godwit_collect(fake->client, done, 4), 3);
	CU_ASSERT(done[0].tag == 0 && done[0].result.status == GODWIT_UNKNOWN);
	CU_ASSERT(done[1].tag == 1 && done[1].result.status == GODWIT_CLOSED);
	CU_ASSERT(done[2].tag == 2 && done[2].result.status == GODWIT_CLOSED);
	CU_ASSERT_EQUAL(godwit_exists(fake->client, "e", 1, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

static void cancelling_by_tag_leaves_the_others_alone(void)
{
	static const struct godwit_operation operations[] = {
		{ .opcode = GODWIT_OP_DELETE, .key = "x", .key_size = 1 },
		{ .opcode = GODWIT_OP_GET, .key = "a", .key_size = 1 },
		{ .opcode = GODWIT_OP_DELETE, .key = "e", .key_size = 1 },
		{ .opcode = GODWIT_OP_GET, .key = "e", .key_size = 1 },
	};
	struct fake_server *fake = open_with(0);
	struct godwit_completion done[2];

	fake->lose = 1;
	CU_ASSERT_EQUAL(godwit_enqueue(fake->client, operations, 2, 10, NULL), 2);
	godwit_flush(fake->client);
	CU_ASSERT_EQUAL(godwit_enqueue(fake->client, operations + 2, 2, 2, NULL), 2);
	godwit_cancel_tags(fake->client, (const uint64_t[]){ 2, 7, 10 }, 3);
	CU_ASSERT_EQUAL(godwit_pending(fake->client), 2);
	CU_ASSERT_EQUAL_FATAL(godwit_collect(fake->client, done, 2), 2);
	CU_ASSERT(done[0].tag == 10 && done[0].result.status == GODWIT_UNKNOWN);
	CU_ASSERT(done[1].tag == 2 && done[1].result.status == GODWIT_CLOSED);
	for (uint32_t i = 0; i < 2; i++) {
		while (godwit_collect(fake->client, done, 1) == 0)
			client_wait(fake->client, CLIENT_FOREVER);
		CU_ASSERT_EQUAL(done[0].result.status, GODWIT_OK);
	}
	CU_ASSERT_EQUAL(godwit_exists(fake->client, "e", 1, NULL), GODWIT_OK);
	fake_server_destroy(fake);
}

static bool swallow_parts(struct fake_server *fake, struct fake_port *port,
			  const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	(void)fake, (void)port, (void)header, (void)size;
	return bytes[WIRE_HEADER_SIZE] == WIRE_GET_PART;
}

/* The touch of a large value is done, and its read is not. Another write is already known to be in doubt. */
static void cancelling_does_not_call_an_executed_write_unsent(void)
{
	static const struct godwit_operation touch = { .opcode = GODWIT_OP_GET_AND_TOUCH,
						       .key = "a",
						       .key_size = 1 };
	struct fake_server *fake = open_with(0);
	struct godwit *client = fake->client;
	struct godwit_completion done[2];

	fake->intercept = swallow_parts;
	CU_ASSERT_EQUAL_FATAL(godwit_enqueue(client, &touch, 1, 0, NULL), 1);
	client_transfer_touch_first(TAILQ_FIRST(&client->live));
	while (fake->intercepted == 0 && godwit_pending(client))
		client_wait(client, CLIENT_FOREVER);
	CU_ASSERT_EQUAL_FATAL(godwit_enqueue(client, &touch, 1, 1, NULL), 1);
	client_complete_later(client, TAILQ_LAST(&client->live, client_operation_list),
			      GODWIT_UNKNOWN);
	godwit_cancel(client);
	CU_ASSERT_EQUAL_FATAL(godwit_collect(client, done, 2), 2);
	CU_ASSERT_EQUAL(done[0].result.status, GODWIT_UNKNOWN);
	CU_ASSERT_EQUAL(done[1].result.status, GODWIT_UNKNOWN);
	fake_server_destroy(fake);
}

static bool refuse_parts(struct fake_server *fake, struct fake_port *port,
			 const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	if (bytes[WIRE_HEADER_SIZE] != WIRE_GET_PART)
		return false;
	fake_server_refuse(fake, port, header, bytes, size, WIRE_UNAVAILABLE, NULL, 0);
	return true;
}

static void a_failed_read_does_not_hide_its_executed_touch(void)
{
	static const struct godwit_operation touch = {
		.opcode = GODWIT_OP_GET_AND_TOUCH, .key = "a", .key_size = 1, .ttl_ms = 60000
	};
	struct fake_server *fake = open_with(0);
	struct godwit_completion done;

	fake->intercept = refuse_parts;
	CU_ASSERT_EQUAL_FATAL(godwit_enqueue(fake->client, &touch, 1, 0, NULL), 1);
	client_transfer_touch_first(TAILQ_FIRST(&fake->client->live));
	while (godwit_collect(fake->client, &done, 1) == 0)
		client_wait(fake->client, CLIENT_FOREVER);
	CU_ASSERT(fake_server_find(fake, "a", 1)->expires_us != 0);
	CU_ASSERT_EQUAL(done.result.status, GODWIT_UNKNOWN);
	fake_server_destroy(fake);
}

/* The parts of a value stand between the operations, and are freed with theirs. */
static void cancelling_by_tag_passes_the_parts_of_large_values(void)
{
	static const struct godwit_operation touch = { .opcode = GODWIT_OP_GET_AND_TOUCH,
						       .key = "a",
						       .key_size = 1 };
	struct fake_server *fake = open_with(0);
	struct godwit *client = fake->client;
	struct client_operation *reads[3];
	struct godwit_completion done[3];

	fake->intercept = swallow_parts;
	for (uint32_t i = 0; i < 3; i++) {
		CU_ASSERT_EQUAL_FATAL(godwit_enqueue(client, &touch, 1, i, NULL), 1);
		reads[i] = TAILQ_LAST(&client->live, client_operation_list);
		client_transfer_touch_first(reads[i]);
	}
	while (fake->intercepted == 0 && godwit_pending(client))
		client_wait(client, CLIENT_FOREVER);
	CU_ASSERT_FATAL(TAILQ_NEXT(reads[0], live_link)->part_of != NULL);
	godwit_cancel_tags(client, (const uint64_t[]){ 0, 2 }, 2);
	CU_ASSERT(godwit_pending(client) == 1 && TAILQ_FIRST(&client->live) == reads[1]);
	CU_ASSERT_EQUAL_FATAL(godwit_collect(client, done, 3), 2);
	CU_ASSERT(done[0].tag == 0 && done[1].tag == 2);
	fake_server_destroy(fake);
}

/* The application always leaves some results for later, while their values fill many blocks. */
static void values_outlive_the_blocks_of_earlier_results(void)
{
	constexpr uint32_t KEYS = 50;
	constexpr uint32_t BACKLOG = 30;
	constexpr uint32_t ROOM = 7;
	struct fake_server *fake = open_with(0);
	struct godwit_completion done[ROOM];
	uint8_t value[FAKE_VALUE_MAX];
	uint64_t next = 0;

	for (uint8_t key = 0; key < KEYS; key++)
		CU_ASSERT_EQUAL(godwit_set(fake->client, &key, 1, memset(value, key, sizeof(value)),
					   key * 23u, GODWIT_NO_TTL, NULL),
				GODWIT_OK);
	for (uint32_t round = 0; round < 200; round++) {
		for (; next < BACKLOG + round * ROOM; next++) {
			const uint8_t key = (uint8_t)(next % KEYS);

			godwit_enqueue_gets(fake->client, &(struct godwit_key){ &key, 1 }, 1, next,
					    NULL);
		}
		fake_server_settle(fake);
		CU_ASSERT_EQUAL_FATAL(godwit_collect(fake->client, done, ROOM), ROOM);
		for (uint32_t i = 0; i < ROOM; i++) {
			const struct godwit_result *result = &done[i].result;

			memset(value, (int)(done[i].tag % KEYS), sizeof(value));
			CU_ASSERT_FATAL(result->value_size == done[i].tag % KEYS * 23 &&
					memcmp(result->value, value, result->value_size) == 0);
		}
	}
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_result_comes_once_with_its_tag),
		UNIT_TEST(the_first_refusal_ends_a_batch),
		UNIT_TEST(results_count_as_pending_until_they_are_collected),
		UNIT_TEST(cancelling_tells_which_writes_were_sent),
		UNIT_TEST(cancelling_by_tag_leaves_the_others_alone),
		UNIT_TEST(cancelling_does_not_call_an_executed_write_unsent),
		UNIT_TEST(a_failed_read_does_not_hide_its_executed_touch),
		UNIT_TEST(cancelling_by_tag_passes_the_parts_of_large_values),
		UNIT_TEST(values_outlive_the_blocks_of_earlier_results),
		{ NULL, NULL },
	};

	return unit_run("client_collect", tests);
}
