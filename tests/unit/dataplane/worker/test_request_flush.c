/* SPDX-License-Identifier: BSD-3-Clause */
/* FLUSH as clients meet it: for every operation after it the partition is empty, on each worker, now or when the time has come. */
#include "dataplane/wire/wire_partition.h"
#include "tests/unit/dataplane/worker/story.h"

static void add(struct unit_datagram *datagram, uint8_t opcode, const char *value)
{
	struct wire_request_op op = unit_operation(opcode, "k", value);

	unit_request_add(datagram, &op);
}

/* One datagram, one batch: the keys were looked up before the flush. */
static void a_flush_holds_for_what_follows_in_its_datagram(void)
{
	static const uint8_t statuses[] = { WIRE_OK,        WIRE_OK,        WIRE_NOT_FOUND,
					    WIRE_NOT_FOUND, WIRE_NOT_FOUND, WIRE_NOT_FOUND,
					    WIRE_OK,        WIRE_OK,        WIRE_EXISTS_ALREADY };
	struct unit_datagram datagram;
	struct story story;

	story_begin(&story);
	simple(&story, WIRE_SET, "k", "before");
	unit_request_begin(&datagram, &story.client);
	add(&datagram, WIRE_GET, NULL);
	add(&datagram, WIRE_FLUSH, NULL);
	add(&datagram, WIRE_GET, NULL);
	add(&datagram, WIRE_REPLACE, "x");
	add(&datagram, WIRE_APPEND, "x");
	add(&datagram, WIRE_DELETE, NULL);
	add(&datagram, WIRE_ADD, "after");
	add(&datagram, WIRE_GET, NULL);
	add(&datagram, WIRE_ADD, "x");
	CU_ASSERT_TRUE_FATAL(ask(&story, &datagram));
	CU_ASSERT_EQUAL_FATAL(story.reply_count, sizeof(statuses));
	for (size_t i = 0; i < sizeof(statuses); i++)
		CHECK_STATUS(story.replies[i], statuses[i]);
	CU_ASSERT_TRUE(story.replies[1].version > story.replies[0].version);
	CU_ASSERT_TRUE(story.replies[6].version > story.replies[1].version);
	check_value(story.replies[7], "after");
	check_value(simple(&story, WIRE_GET, "k", NULL), "after");
	story_end(&story);
}

static void a_flush_may_wait(void)
{
	struct wire_request_op flush = unit_operation(WIRE_FLUSH, "k", NULL);
	struct story story;

	story_begin(&story);
	simple(&story, WIRE_SET, "k", "v");
	flush.flags = WIRE_HAS_TTL | WIRE_TTL_SECONDS;
	flush.ttl_ms = 2;
	CHECK_STATUS(one(&story, flush), WIRE_OK);
	unit_node_advance(&story.node, 1999);
	check_value(simple(&story, WIRE_GET, "k", NULL), "v");
	unit_node_advance(&story.node, 1);
	CHECK_STATUS(simple(&story, WIRE_ADD, "k", "new"), WIRE_OK);
	check_value(simple(&story, WIRE_GET, "k", NULL), "new");
	unit_node_advance(&story.node, 2000);
	check_value(simple(&story, WIRE_GET, "k", NULL), "new");
	story_end(&story);
}

static uint8_t status_from(struct unit_node *node, struct unit_client *client, uint32_t worker,
			   const struct wire_request_op *op)
{
	struct unit_datagram datagram;
	struct wire_reply_op reply = { .status = UINT8_MAX };
	uint8_t payload[2048];
	size_t size;

	unit_request_begin(&datagram, client);
	unit_request_add(&datagram, op);
	size = unit_exchange(node, client, worker, &datagram, payload);
	CU_ASSERT_TRUE_FATAL(size > WIRE_HEADER_SIZE);
	wire_reply_op_read(payload + WIRE_HEADER_SIZE, payload + size, &reply);
	return reply.status;
}

/* Who reads without asking the owner sees the flush as well, also one that its owner has not carried out yet. */
static void other_workers_see_the_flush(void)
{
	const struct unit_node_options options = { .worker_count = 2 };
	struct unit_client client = { .ipv4 = 0x0a010102, .port = 40000 };
	uint32_t owner = wire_partition_of("k", 1, 64) % 2, other = 1 - owner;
	struct wire_request_op set = unit_operation(WIRE_SET, "k", "v");
	struct wire_request_op get = unit_operation(WIRE_GET, "k", NULL);
	struct wire_request_op flush = unit_operation(WIRE_FLUSH, "k", NULL);
	struct unit_node node;

	unit_node_create(&node, &options);
	CU_ASSERT_TRUE_FATAL(unit_client_hello(&node, &client, 0));
	CU_ASSERT_EQUAL(status_from(&node, &client, owner, &set), WIRE_OK);
	CU_ASSERT_EQUAL(status_from(&node, &client, other, &get), WIRE_OK);
	CU_ASSERT_EQUAL(status_from(&node, &client, owner, &flush), WIRE_OK);
	CU_ASSERT_EQUAL(status_from(&node, &client, other, &get), WIRE_NOT_FOUND);
	CU_ASSERT_EQUAL(status_from(&node, &client, owner, &set), WIRE_OK);
	CU_ASSERT_EQUAL(status_from(&node, &client, other, &get), WIRE_OK);
	flush.flags = WIRE_HAS_TTL;
	flush.ttl_ms = 100;
	CU_ASSERT_EQUAL(status_from(&node, &client, owner, &flush), WIRE_OK);
	CU_ASSERT_EQUAL(status_from(&node, &client, other, &get), WIRE_OK);
	node.cores[other]->now_ms += 100;
	CU_ASSERT_EQUAL(status_from(&node, &client, other, &get), WIRE_NOT_FOUND);
	CU_ASSERT_EQUAL(status_from(&node, &client, owner, &get),
			WIRE_OK); /* its clock is behind */
	unit_node_destroy(&node);
}

static void every_partition_has_a_key(void)
{
	static uint8_t keys[4096][WIRE_PARTITION_KEY_SIZE];

	for (uint32_t count = 1; count <= 4096; count *= 2) {
		wire_partition_keys(keys, count, false);
		for (uint32_t p = 0; p < count; p++)
			CU_ASSERT_EQUAL(wire_partition_of(keys[p], sizeof(keys[p]), count), p);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_flush_holds_for_what_follows_in_its_datagram),
		UNIT_TEST(a_flush_may_wait),
		UNIT_TEST(other_workers_see_the_flush),
		UNIT_TEST(every_partition_has_a_key),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("request_flush", tests);
}
