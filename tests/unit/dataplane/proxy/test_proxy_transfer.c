/* SPDX-License-Identifier: BSD-3-Clause */
/* Large values of the control thread: stored and read on any node, with losses and moves on the way. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "dataplane/proxy/proxy.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_partition.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

#define SIZE 200000u

enum { A, B };

struct story {
	struct unit_cluster cluster;
	struct proxy_control *client;
	bool has_gone;
	bool wants_only_size;
	uint64_t now_ms;
	uint32_t calls;
	struct proxy_control_answer answer;
	uint8_t *bytes; /* of the answer */
	uint64_t random;
	uint32_t loses; /* one of so many frames between nodes; 0 = none */
};

static enum unit_fate decide(struct unit_cluster *cluster, uint32_t from, uint32_t to,
			     const uint8_t *frame, size_t size)
{
	struct story *story = cluster->context;

	(void)from;
	(void)to;
	(void)frame;
	(void)size;
	return story->loses && unit_random(&story->random) % story->loses == 0 ? UNIT_LOSE
									       : UNIT_DELIVER;
}

static struct story *story_begin(uint32_t node_count)
{
	struct story *story = calloc(1, sizeof(*story));

	unit_cluster_create(&story->cluster, node_count, 2);
	unit_cluster_introduce(&story->cluster);
	story->cluster.context = story;
	story->cluster.decide = decide;
	story->random = 3;
	story->now_ms = 1000;
	CU_ASSERT_EQUAL_FATAL(proxy_control_create(&story->client, story->cluster.nodes[A].shared),
			      0);
	return story;
}

static void story_end(struct story *story)
{
	proxy_control_destroy(story->client);
	unit_cluster_destroy(&story->cluster);
	free(story->bytes);
	free(story);
}

static void done(void *context, const struct proxy_control_answer *answer)
{
	struct story *story = context;

	story->calls++;
	story->answer = *answer;
	free(story->bytes);
	story->bytes = malloc(answer->value_size + 1);
	if (answer->value)
		memcpy(story->bytes, answer->value, answer->value_size);
}

static bool has_gone(void *context)
{
	return ((struct story *)context)->has_gone;
}

static int send_op(struct story *story, const struct wire_request_op *op)
{
	return proxy_control_send(story->client, op, story->now_ms,
				  &(struct proxy_control_caller){ done, has_gone, story, NULL,
								  story->wants_only_size });
}

/* Of the largest value in one SET. */
static uint32_t small_size(uint32_t key_size)
{
	uint32_t head = WIRE_REQUEST_OP_SIZE + key_size;

	return UNIT_NODE_DATAGRAM_MAX - WIRE_HEADER_SIZE -
	       (head > WIRE_REPLY_OP_SIZE ? head : WIRE_REPLY_OP_SIZE);
}

static void fill(uint8_t *bytes, uint32_t size, uint32_t seed)
{
	for (uint32_t i = 0; i < size; i++)
		bytes[i] = (uint8_t)(i * 31 + (i >> 8) + seed);
}

static struct wire_request_op set_of(const char *key, const uint8_t *bytes, uint32_t size)
{
	struct wire_request_op op = unit_operation(WIRE_SET, key, NULL);

	op.value = bytes;
	op.value_size = size;
	return op;
}

static void turn(struct story *story)
{
	story->now_ms++;
	unit_cluster_advance(&story->cluster, 1);
	for (uint32_t i = 0; i < story->cluster.node_count; i++)
		unit_node_unpark(&story->cluster.nodes[i]);
	unit_cluster_pump(&story->cluster);
	proxy_control_poll(story->client, story->now_ms);
}

static enum wire_status ask(struct story *story, struct wire_request_op op)
{
	story->calls = 0;
	CU_ASSERT_EQUAL_FATAL(send_op(story, &op), 0);
	for (uint32_t i = 0; i < 20000 && story->calls == 0; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->calls, 1);
	CU_ASSERT_EQUAL(story->answer.outcome, PROXY_ANSWERED);
	return (enum wire_status)story->answer.status;
}

static void check_value(struct story *story, const char *key, const uint8_t *bytes, uint32_t size)
{
	CU_ASSERT_EQUAL(ask(story, unit_operation(WIRE_GET, key, NULL)), WIRE_OK);
	CU_ASSERT_EQUAL_FATAL(story->answer.value_size, size);
	CU_ASSERT_EQUAL(memcmp(story->bytes, bytes, size), 0);
	CU_ASSERT(story->answer.version > 0);
}

/* A key of partition 1. */
static const char *key_of_one(char key[16])
{
	for (uint32_t i = 0;; i++) {
		snprintf(key, 16, "key%u", i);
		if (wire_partition_of(key, strlen(key), UNIT_CLUSTER_PARTITIONS) == 1)
			return key;
	}
}

/* Polls once after the request, and then only while the bell rings. No time passes. */
static void ask_by_bell(struct story *story, struct wire_request_op op)
{
	struct bell *bell = &story->cluster.nodes[A].shared->control_bell;

	CU_ASSERT_EQUAL_FATAL(bell_open(bell), 0);
	story->calls = 0;
	CU_ASSERT_EQUAL_FATAL(send_op(story, &op), 0);
	do {
		proxy_control_poll(story->client, story->now_ms);
		unit_node_unpark(&story->cluster.nodes[A]);
	} while (bell_reset(bell));
	bell_close(bell);
	CU_ASSERT_EQUAL_FATAL(story->calls, 1);
	CU_ASSERT_EQUAL(story->answer.status, WIRE_OK);
}

static void no_value_waits_for_a_timer(void)
{
	static const uint32_t sizes[] = { 10, 9000, SIZE };
	struct story *story = story_begin(1);
	uint8_t *bytes = malloc(SIZE);

	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		fill(bytes, sizes[i], i);
		ask_by_bell(story, set_of("key", bytes, sizes[i]));
		ask_by_bell(story, unit_operation(WIRE_GET, "key", NULL));
		CU_ASSERT_EQUAL_FATAL(story->answer.value_size, sizes[i]);
		CU_ASSERT_EQUAL(memcmp(story->bytes, bytes, sizes[i]), 0);
	}
	free(bytes);
	story_end(story);
}

static void values_of_any_size_come_back(void)
{
	static const uint32_t sizes[] = { 0, 10, 1300, 1400, 9000, SIZE };
	struct story *story = story_begin(1);
	uint8_t *bytes = malloc(SIZE);

	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		fill(bytes, sizes[i], i);
		CU_ASSERT_EQUAL(ask(story, set_of("k", bytes, sizes[i])), WIRE_OK);
		check_value(story, "k", bytes, sizes[i]);
	}
	story->wants_only_size = true;
	CU_ASSERT_EQUAL(ask(story, unit_operation(WIRE_GET, "k", NULL)), WIRE_OK);
	CU_ASSERT(story->answer.value_size == SIZE && !story->answer.value);
	CU_ASSERT_EQUAL(ask(story, unit_operation(WIRE_DELETE, "k", NULL)), WIRE_OK);
	CU_ASSERT_EQUAL(ask(story, unit_operation(WIRE_GET, "k", NULL)), WIRE_NOT_FOUND);
	free(bytes);
	story_end(story);
}

/* A SET whose last 4 bytes are client flags. */
static struct wire_request_op set_with_flags(const char *key, uint8_t *bytes, uint32_t size,
					     uint32_t client_flags)
{
	struct wire_request_op op = set_of(key, bytes, size + WIRE_CLIENT_FLAGS_SIZE);

	wire_put_u32(bytes + size, client_flags);
	op.flags |= WIRE_CLIENT_FLAGS;
	return op;
}

static struct wire_request_op get_with_flags(const char *key)
{
	struct wire_request_op op = unit_operation(WIRE_GET, key, NULL);

	op.flags |= WIRE_CLIENT_FLAGS;
	return op;
}

static void client_flags_come_back_with_values_of_any_size(void)
{
	struct story *story = story_begin(1);
	uint32_t small = small_size(1);
	const uint32_t sizes[] = { 0, 10, small - 5, small - 4, small - 3, small, small + 1, SIZE };
	uint8_t *bytes = malloc(SIZE + WIRE_CLIENT_FLAGS_SIZE);

	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		fill(bytes, sizes[i], i);
		CU_ASSERT_EQUAL(ask(story, set_with_flags("k", bytes, sizes[i], 0x80000000 + i)),
				WIRE_OK);
		CU_ASSERT_EQUAL(ask(story, get_with_flags("k")), WIRE_OK);
		CU_ASSERT_EQUAL(story->answer.client_flags, 0x80000000 + i);
		CU_ASSERT_EQUAL_FATAL(story->answer.value_size, sizes[i]);
		CU_ASSERT_EQUAL(memcmp(story->bytes, bytes, sizes[i]), 0);
		check_value(story, "k", bytes, sizes[i]);
		CU_ASSERT_EQUAL(story->answer.client_flags, 0);
	}
	free(bytes);
	story_end(story);
}

/* The time to live takes room in the datagram. */
static void the_largest_small_value_may_expire(void)
{
	struct story *story = story_begin(1);
	uint32_t size = small_size(16);
	uint8_t *bytes = malloc(size);
	struct wire_request_op op;

	fill(bytes, size, 1);
	op = set_of("a key of 16 byte", bytes, size);
	op.flags |= WIRE_HAS_TTL;
	op.ttl_ms = 60000;
	CU_ASSERT_EQUAL(ask(story, op), WIRE_OK);
	check_value(story, "a key of 16 byte", bytes, size);
	free(bytes);
	story_end(story);
}

static void another_node_has_them_though_frames_are_lost(void)
{
	struct story *story = story_begin(2);
	uint8_t *bytes = malloc(SIZE);
	char key[16];

	key_of_one(key);
	unit_cluster_agree(&story->cluster, 1, B, 2);
	fill(bytes, SIZE, 1);
	story->loses = 50;
	CU_ASSERT_EQUAL(ask(story, set_of(key, bytes, SIZE)), WIRE_OK);
	check_value(story, key, bytes, SIZE);
	free(bytes);
	story_end(story);
}

static void a_move_in_the_middle_costs_time_alone(void)
{
	struct story *story = story_begin(2);
	uint8_t *bytes = malloc(SIZE);
	struct wire_request_op op;
	char key[16];

	key_of_one(key);
	unit_node_fill_offers(&story->cluster.nodes[A]);
	fill(bytes, SIZE, 2);
	op = set_of(key, bytes, SIZE);
	CU_ASSERT_EQUAL_FATAL(send_op(story, &op), 0);
	for (uint32_t i = 0; i < 5; i++)
		turn(story);
	unit_cluster_agree(&story->cluster, 1, B, 2);
	for (uint32_t i = 0; i < 5000 && story->calls == 0; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->calls, 1);
	CU_ASSERT_EQUAL(story->answer.status, WIRE_OK);
	check_value(story, key, bytes, SIZE);
	free(bytes);
	story_end(story);
}

static void what_is_too_large_is_not_sent(void)
{
	struct story *story = story_begin(1);
	uint32_t size = proxy_control_value_size_max(story->client, 1);
	uint8_t *bytes = calloc(1, size + 1);
	struct wire_request_op op = set_of("k", bytes, size + 1);

	CU_ASSERT_EQUAL(send_op(story, &op), -EMSGSIZE);
	for (uint32_t i = 0; i < PROXY_CONTROL_UPLOADS_MAX; i++) {
		op.value_size = 5000;
		CU_ASSERT_EQUAL(send_op(story, &op), 0);
	}
	CU_ASSERT_EQUAL(send_op(story, &op), -EAGAIN);
	for (uint32_t i = 0; i < 200; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->calls, PROXY_CONTROL_UPLOADS_MAX);
	CU_ASSERT_EQUAL(send_op(story, &op), 0);
	free(bytes);
	story_end(story); /* with a value under way, which is told to be not applied */
}

/* Stores a value under a key of B's, and begins to read it. */
static struct story *begin_reading(char key[16], uint8_t *bytes, uint32_t size)
{
	struct story *story = story_begin(2);
	const struct wire_request_op get = unit_operation(WIRE_GET, key_of_one(key), NULL);

	unit_cluster_agree(&story->cluster, 1, B, 2);
	fill(bytes, size, 1);
	CU_ASSERT_EQUAL(ask(story, set_of(key, bytes, size)), WIRE_OK);
	story->calls = 0;
	CU_ASSERT_EQUAL(send_op(story, &get), 0);
	for (uint32_t i = 0; i < 4; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->calls, 0);
	return story;
}

static void count_write(void *context, const struct proxy_control_answer *answer)
{
	*(uint32_t *)context += answer->status == WIRE_OK;
}

static void a_reader_finishes_though_each_turn_brings_a_new_value(void)
{
	static uint8_t bytes[SIZE];
	uint32_t writes = 0;
	const struct proxy_control_caller writer = { .done = count_write, .context = &writes };
	char key[16];
	struct story *story = begin_reading(key, bytes, SIZE);
	const struct wire_request_op set = set_of(key, bytes + 1, 3000);

	for (uint32_t i = 0; i < 100 && story->calls == 0; i++) {
		CU_ASSERT_EQUAL(proxy_control_send(story->client, &set, story->now_ms, &writer), 0);
		turn(story);
	}
	CU_ASSERT(writes > 1);
	CU_ASSERT_EQUAL_FATAL(story->answer.value_size, SIZE);
	CU_ASSERT_EQUAL(memcmp(story->bytes, bytes, SIZE), 0);
	check_value(story, key, bytes + 1, 3000);
	story_end(story);
}

/* Returns the milliseconds until the read is answered. Each part comes within its own time, but all of them would take 13 seconds. */
static uint64_t read_slowly(bool has_caller_gone)
{
	static uint8_t bytes[4 * SIZE];
	char key[16];
	struct story *story = begin_reading(key, bytes, sizeof(bytes));
	uint64_t ms = 0;

	story->has_gone = has_caller_gone;
	for (; story->calls == 0 && ms < 20000; ms += 400) {
		story->now_ms += 399;
		unit_cluster_advance(&story->cluster, 399);
		turn(story);
	}
	CU_ASSERT_EQUAL(story->answer.outcome, PROXY_NOT_APPLIED);
	CU_ASSERT_FALSE(proxy_control_poll(story->client, story->now_ms));
	story_end(story);
	return ms;
}

static void a_read_ends_at_its_deadline_or_when_its_caller_has_gone(void)
{
	CU_ASSERT(labs((long)read_slowly(false) - PROXY_CONTROL_LARGE_MS_MAX) <= 400);
	CU_ASSERT(labs((long)read_slowly(true) - PROXY_CONTROL_GONE_MS) <= 600);
}

static void a_lowered_limit_leaves_values_readable(void)
{
	static uint8_t bytes[SIZE];
	struct story *story = story_begin(1);

	fill(bytes, SIZE, 1);
	CU_ASSERT_EQUAL(ask(story, set_of("k", bytes, SIZE)), WIRE_OK);
	story->cluster.nodes[A].shared->large_value_size_max = SIZE / 10;
	check_value(story, "k", bytes, SIZE);
	story_end(story);
}

/* The nodes of a story begin with the same MTU. */
static void narrow(struct story *story, uint32_t node)
{
	struct core_shared *shared = story->cluster.nodes[node].shared;

	long_datagram_set_sizes(shared, 512);
	unit_cluster_agree(&story->cluster, 1, B, 2);
}

static void members_may_have_different_mtus(void)
{
	static const uint32_t sizes[] = { 1000, 467, 472, 473, 477, SIZE };
	static uint8_t bytes[SIZE];
	char key[16];

	fill(bytes, SIZE, 1);
	for (uint32_t node = A; node <= B; node++) {
		struct story *story = story_begin(2);

		unit_cluster_agree(&story->cluster, 1, B, 2);
		CU_ASSERT_EQUAL(ask(story, set_of(key_of_one(key), bytes, 1000)), WIRE_OK);
		narrow(story, node);
		check_value(story, key, bytes, 1000); /* one item, but two replies */
		for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
			CU_ASSERT_EQUAL(ask(story, set_of(key, bytes, sizes[i])), WIRE_OK);
			check_value(story, key, bytes, sizes[i]);
		}
		story_end(story);
	}
}

static void a_key_that_leaves_no_room_for_parts_makes_a_value_too_large(void)
{
	static uint8_t bytes[SIZE];
	struct story *story = story_begin(2);
	char key[KEY_SIZE_MAX + 1] = { 0 };

	memset(key, 'k', KEY_SIZE_MAX);
	narrow(story, A);
	CU_ASSERT_EQUAL(ask(story, set_of(key, bytes, SIZE)), WIRE_TOO_LARGE);
	CU_ASSERT_EQUAL(ask(story, set_of(key, bytes, 100)), WIRE_OK);
	story_end(story);
}

static void a_write_goes_on_when_a_smaller_mtu_appears(void)
{
	static uint8_t bytes[SIZE];
	struct story *story = story_begin(2);
	char key[16];
	const struct wire_request_op op = set_of(key_of_one(key), bytes, SIZE);

	unit_node_fill_offers(&story->cluster.nodes[A]);
	fill(bytes, SIZE, 1);
	CU_ASSERT_EQUAL(send_op(story, &op), 0);
	for (uint32_t i = 0; i < 3; i++)
		turn(story);
	narrow(story, B);
	for (uint32_t i = 0; i < 1000 && story->calls == 0; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->answer.status, WIRE_OK);
	check_value(story, key, bytes, SIZE);
	story_end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(no_value_waits_for_a_timer),
		UNIT_TEST(values_of_any_size_come_back),
		UNIT_TEST(client_flags_come_back_with_values_of_any_size),
		UNIT_TEST(the_largest_small_value_may_expire),
		UNIT_TEST(another_node_has_them_though_frames_are_lost),
		UNIT_TEST(a_move_in_the_middle_costs_time_alone),
		UNIT_TEST(what_is_too_large_is_not_sent),
		UNIT_TEST(a_reader_finishes_though_each_turn_brings_a_new_value),
		UNIT_TEST(a_read_ends_at_its_deadline_or_when_its_caller_has_gone),
		UNIT_TEST(a_lowered_limit_leaves_values_readable),
		UNIT_TEST(members_may_have_different_mtus),
		UNIT_TEST(a_key_that_leaves_no_room_for_parts_makes_a_value_too_large),
		UNIT_TEST(a_write_goes_on_when_a_smaller_mtu_appears),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("core_transfer", tests);
}
