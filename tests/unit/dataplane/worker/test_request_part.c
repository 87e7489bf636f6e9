/* SPDX-License-Identifier: BSD-3-Clause */
/* Values in parts: lost, repeated, reordered, out of range, of another size, never finished. */
#include <stdlib.h>

#include "dataplane/wire/wire_part.h"
#include "storage/shard_state.h"
#include "tests/unit/dataplane/worker/story.h"

#define TOTAL 50000u
#define PART_SIZE 1200u
#define PART_COUNT ((TOTAL + PART_SIZE - 1) / PART_SIZE)

static uint8_t byte_at(uint32_t offset, uint32_t seed)
{
	return (uint8_t)(offset * 31 + (offset >> 8) + seed);
}

static struct wire_reply_op put_sized(struct story *story, const char *key, uint32_t total,
				      uint32_t offset, uint32_t part_size, uint32_t size)
{
	struct wire_request_op op = unit_operation(WIRE_PUT_PART, key, NULL);
	const struct wire_put_part part = { 7, total, offset, (uint16_t)part_size };
	uint8_t value[WIRE_PUT_PART_SIZE + PART_SIZE + 1];

	wire_put_part_write(value, &part);
	for (uint32_t i = 0; i < size; i++)
		value[WIRE_PUT_PART_SIZE + i] = byte_at(offset + i, 0);
	op.value = value;
	op.value_size = WIRE_PUT_PART_SIZE + size;
	return one(story, op);
}

static struct wire_reply_op put(struct story *story, const char *key, uint32_t number)
{
	uint32_t offset = number * PART_SIZE;
	uint32_t left = TOTAL - offset;

	return put_sized(story, key, TOTAL, offset, PART_SIZE, left < PART_SIZE ? left : PART_SIZE);
}

static struct wire_reply_op publish(struct story *story, uint8_t opcode, const char *key)
{
	struct wire_request_op op = unit_operation(opcode, key, NULL);
	const struct wire_upload upload = { 7, TOTAL };
	uint8_t value[WIRE_UPLOAD_SIZE];

	wire_upload_write(value, &upload);
	op.flags = WIRE_UPLOAD;
	op.value = value;
	op.value_size = sizeof(value);
	return one(story, op);
}

static struct wire_request_op part_of(const char *key, uint64_t version, uint32_t offset,
				      uint32_t size, uint8_t value[WIRE_GET_PART_SIZE])
{
	struct wire_request_op op = unit_operation(WIRE_GET_PART, key, NULL);
	const struct wire_get_part part = { offset, size };

	wire_get_part_write(value, &part);
	op.value = value;
	op.value_size = WIRE_GET_PART_SIZE;
	op.flags = version ? WIRE_HAS_VERSION : 0;
	op.version = version;
	return op;
}

static struct wire_reply_op get(struct story *story, const char *key, uint64_t version,
				uint32_t offset, uint32_t size)
{
	uint8_t value[WIRE_GET_PART_SIZE];

	return one(story, part_of(key, version, offset, size, value));
}

/* Whether the answer has bytes from 'offset' on; how many. */
static uint32_t check_bytes(struct wire_reply_op reply, uint32_t total, uint32_t offset)
{
	uint32_t wrong = 0, size = reply.value_size - WIRE_PART_TOTAL_SIZE;

	CHECK_STATUS(reply, WIRE_OK);
	CU_ASSERT_FATAL(reply.value_size >= WIRE_PART_TOTAL_SIZE);
	CU_ASSERT_EQUAL(wire_get_u32(reply.value), total);
	for (uint32_t i = 0; i < size; i++)
		wrong += reply.value[WIRE_PART_TOTAL_SIZE + i] != byte_at(offset + i, 0);
	CU_ASSERT_EQUAL(wrong, 0);
	return size;
}

static void check_whole(struct story *story, const char *key)
{
	struct wire_reply_op reply = simple(story, WIRE_GET, key, NULL);
	uint64_t version = reply.version;

	CHECK_STATUS(reply, WIRE_TOO_LARGE);
	CU_ASSERT_EQUAL(reply.value_size, 0);
	for (uint32_t offset = 0; offset < TOTAL;)
		offset += check_bytes(get(story, key, version, offset, 0), TOTAL, offset);
}

static void put_all(struct story *story, const char *key)
{
	for (uint32_t i = 0; i < PART_COUNT; i++)
		CHECK_STATUS(put(story, key, i), WIRE_OK);
}

static void parts_may_come_in_any_order_and_twice(void)
{
	struct story story;
	struct wire_reply_op reply;
	uint8_t order[PART_COUNT];
	uint64_t random = 5;

	story_begin(&story);
	for (uint32_t i = 0; i < PART_COUNT; i++)
		order[i] = (uint8_t)i;
	for (uint32_t i = 0; i < PART_COUNT; i++) {
		uint32_t chosen = i + (uint32_t)(unit_random(&random) % (PART_COUNT - i));
		uint8_t number = order[chosen];

		order[chosen] = order[i];
		if (i == PART_COUNT - 1) {
			reply = publish(&story, WIRE_SET, "k");
			CHECK_STATUS(reply, WIRE_NO_UPLOAD);
			CU_ASSERT_EQUAL_FATAL(reply.value_size, WIRE_MISSING_SIZE);
			CU_ASSERT(wire_get_u32(reply.value) <= number * PART_SIZE);
		}
		CHECK_STATUS(put(&story, "k", number), WIRE_OK);
		CHECK_STATUS(put(&story, "k", number), WIRE_OK);
	}
	CHECK_STATUS(simple(&story, WIRE_GET, "k", NULL), WIRE_NOT_FOUND);
	CHECK_STATUS(publish(&story, WIRE_SET, "k"), WIRE_OK);
	check_whole(&story, "k");
	CHECK_STATUS(put(&story, "k", 0), WIRE_OK); /* late */
	check_whole(&story, "k");
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "status_no_upload"), 1);
	story_end(&story);
}

static void parts_that_make_no_sense_are_refused(void)
{
	struct story story;

	story_begin(&story);
	CHECK_STATUS(put(&story, "k", 0), WIRE_OK);
	CHECK_STATUS(put_sized(&story, "k", TOTAL, PART_SIZE, PART_SIZE, PART_SIZE - 1),
		     WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "k", TOTAL, PART_SIZE, PART_SIZE, PART_SIZE + 1),
		     WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "k", TOTAL, 1, PART_SIZE, PART_SIZE), WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "k", TOTAL, PART_COUNT * PART_SIZE, PART_SIZE, PART_SIZE),
		     WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "k", TOTAL + 1, PART_SIZE, PART_SIZE, PART_SIZE),
		     WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "other", TOTAL, PART_SIZE, PART_SIZE, PART_SIZE),
		     WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "k", 0, 0, PART_SIZE, 0), WIRE_BAD_REQUEST);
	CHECK_STATUS(put_sized(&story, "huge", UINT32_MAX, 0, PART_SIZE, PART_SIZE),
		     WIRE_BAD_REQUEST); /* the upload is another key's */
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "status_bad_request"), 8);
	story_end(&story);
}

static void what_is_never_finished_is_not_kept(void)
{
	struct story story;
	struct shard_stats stats;

	story_begin(&story);
	for (uint32_t i = 1; i < PART_COUNT; i++)
		CHECK_STATUS(put(&story, "k", i), WIRE_OK);
	unit_node_advance(&story.node, 6000);
	unit_node_settle(&story.node);
	CHECK_STATUS(publish(&story, WIRE_SET, "k"), WIRE_NO_UPLOAD);
	shard_stats(story.node.cores[0]->shard, &stats);
	CU_ASSERT_EQUAL(stats.pool.items, 0);
	CU_ASSERT_EQUAL(stats.items, 0);
	story_end(&story);
}

static void only_a_piece_that_waits_for_memory_is_counted(void)
{
	struct item *parts[1024];
	struct shard *shard;
	struct story story;
	uint32_t count = 0;

	story_begin_sized(&story, 4u << 20);
	shard = story.node.cores[0]->shard;
	shard->policy = EVICTION_ON;
	CHECK_STATUS(put_sized(&story, "k", 800 * PART_SIZE, 0, PART_SIZE, PART_SIZE), WIRE_OK);
	/* This piece is too far ahead of the missing ones. */
	CHECK_STATUS(put_sized(&story, "k", 800 * PART_SIZE, 700 * PART_SIZE, PART_SIZE, PART_SIZE),
		     WIRE_RETRY);
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "writes_awaiting_memory"), 0);
	while (count < RTE_DIM(parts) && (parts[count] = large_part_create_blank(shard)))
		count++;
	CHECK_STATUS(put_sized(&story, "k", 800 * PART_SIZE, 30 * PART_SIZE, PART_SIZE, PART_SIZE),
		     WIRE_RETRY);
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "writes_awaiting_memory"), 1);
	while (count > 0)
		large_part_drop_blank(shard, &parts[--count]);
	story_end(&story);
}

static void a_write_that_does_not_happen_ends_the_upload(void)
{
	struct story story;
	struct shard_stats stats;

	story_begin(&story);
	CHECK_STATUS(simple(&story, WIRE_SET, "k", "here"), WIRE_OK);
	put_all(&story, "k");
	CHECK_STATUS(publish(&story, WIRE_ADD, "k"), WIRE_EXISTS_ALREADY);
	check_value(simple(&story, WIRE_GET, "k", NULL), "here");
	unit_node_settle(&story.node);
	shard_stats(story.node.cores[0]->shard, &stats);
	CU_ASSERT_EQUAL(stats.pool.items, 1);
	story_end(&story);
}

static void other_operations_meet_a_large_value(void)
{
	struct story story;
	struct wire_reply_op reply;
	uint64_t version;

	story_begin(&story);
	put_all(&story, "k");
	version = publish(&story, WIRE_SET, "k").version;
	reply = simple(&story, WIRE_APPEND, "k", "x");
	CHECK_STATUS(reply, WIRE_TOO_LARGE);
	CU_ASSERT_EQUAL(reply.version, version);
	CHECK_STATUS(increment(&story, "k", 1), WIRE_NOT_A_NUMBER);
	CHECK_STATUS(with_ttl(&story, WIRE_GET_AND_TOUCH, "k", NULL, 50), WIRE_TOO_LARGE);
	CHECK_STATUS(simple(&story, WIRE_EXISTS, "k", NULL), WIRE_OK);
	CHECK_STATUS(with_ttl(&story, WIRE_TOUCH, "k", NULL, 5000), WIRE_OK);
	check_number(simple(&story, WIRE_TTL, "k", NULL), 5000);
	CHECK_STATUS(get(&story, "k", version, 0, 0), WIRE_VERSION_MISMATCH);
	check_whole(&story, "k");
	unit_node_advance(&story.node, 5000);
	CHECK_STATUS(get(&story, "k", 0, 0, 0), WIRE_NOT_FOUND);
	CHECK_STATUS(simple(&story, WIRE_GET, "k", NULL), WIRE_NOT_FOUND);
	story_end(&story);
}

static void parts_of_any_value_can_be_read(void)
{
	struct story story;
	struct wire_reply_op reply;

	story_begin(&story);
	CHECK_STATUS(get(&story, "k", 0, 0, 0), WIRE_NOT_FOUND);
	CHECK_STATUS(simple(&story, WIRE_SET, "k", "0123456789"), WIRE_OK);
	reply = get(&story, "k", 0, 3, 4);
	CHECK_STATUS(reply, WIRE_OK);
	CU_ASSERT_EQUAL_FATAL(reply.value_size, 8);
	CU_ASSERT_EQUAL(wire_get_u32(reply.value), 10);
	CU_ASSERT_EQUAL(memcmp(reply.value + 4, "3456", 4), 0);
	CU_ASSERT_EQUAL(get(&story, "k", 0, 8, 100).value_size, 4 + 2);
	CU_ASSERT_EQUAL(get(&story, "k", 0, 10, 0).value_size, 4);
	CHECK_STATUS(get(&story, "k", 0, 11, 0), WIRE_BAD_REQUEST);
	CHECK_STATUS(get(&story, "k", 0, UINT32_MAX, UINT32_MAX), WIRE_BAD_REQUEST);
	story_end(&story);
}

/* Replies may not be written over operations whose values are still to be read. */
static void parts_share_a_datagram(void)
{
	static const uint32_t offsets[] = { 0, 20000, 49000, 7 };
	struct unit_datagram datagram;
	struct story story;
	uint8_t values[4][WIRE_GET_PART_SIZE];
	uint32_t sizes = 0;

	story_begin(&story);
	put_all(&story, "k");
	publish(&story, WIRE_SET, "k");
	unit_request_begin(&datagram, &story.client);
	for (uint32_t i = 0; i < 4; i++) {
		struct wire_request_op op = part_of("k", 0, offsets[i], 600, values[i]);

		unit_request_add(&datagram, &op);
	}
	CU_ASSERT_TRUE_FATAL(ask(&story, &datagram));
	CU_ASSERT_EQUAL_FATAL(story.reply_count, 4);
	for (uint32_t i = 0; i < 4; i++) {
		if (story.replies[i].status == WIRE_OK)
			sizes += check_bytes(story.replies[i], TOTAL, offsets[i]);
		else
			CHECK_STATUS(story.replies[i], WIRE_TOO_LARGE);
	}
	CU_ASSERT(sizes > 1100);
	story_end(&story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(parts_may_come_in_any_order_and_twice),
		UNIT_TEST(parts_that_make_no_sense_are_refused),
		UNIT_TEST(what_is_never_finished_is_not_kept),
		UNIT_TEST(only_a_piece_that_waits_for_memory_is_counted),
		UNIT_TEST(a_write_that_does_not_happen_ends_the_upload),
		UNIT_TEST(other_operations_meet_a_large_value),
		UNIT_TEST(parts_of_any_value_can_be_read),
		UNIT_TEST(parts_share_a_datagram),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("request_part", tests);
}
