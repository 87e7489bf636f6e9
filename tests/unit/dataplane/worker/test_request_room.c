/* SPDX-License-Identifier: BSD-3-Clause */
/* A full store takes each write that does not enlarge its item, and does not grow by that. */
#include "storage/memory/item_pool.h"
#include "storage/index/room.h"
#include "storage/shard_copy.h"
#include "storage/shard_state.h"
#include "tests/unit/dataplane/worker/story.h"

#define VALUE_SIZE 1000u

static struct story story;

/* Repeats the write after RETRY, as a client does. */
static uint8_t write_key(uint8_t opcode, uint32_t number, uint32_t size)
{
	char key[16], value[VALUE_SIZE + 301] = { 0 };
	uint8_t status = WIRE_RETRY;

	snprintf(key, sizeof(key), "k%06u", number);
	memset(value, 'v', size);
	for (uint32_t i = 0; i < 100 && status == WIRE_RETRY; i++) {
		if (i > 0 || number % 8 == 0)
			unit_node_settle_once(&story.node);
		status = with_ttl(&story, opcode, key, size ? value : NULL, 900000).status;
	}
	return status;
}

/* Returns the number of the first key that finds no room. */
static uint32_t fill_from(uint32_t number)
{
	while (write_key(WIRE_SET, number, VALUE_SIZE) == WIRE_OK)
		number++;
	return number;
}

static uint32_t count_refused(uint8_t opcode, uint32_t count, uint32_t size)
{
	uint32_t refused = 0;

	for (uint32_t i = 0; i < count; i++)
		refused += write_key(opcode, i, size) != WIRE_OK;
	return refused;
}

static void a_full_store_renews_and_replaces_all_its_items(void)
{
	uint32_t count;

	story_begin_sized(&story, 1u << 20);
	count = fill_from(0);
	CU_ASSERT_EQUAL(count_refused(WIRE_TOUCH, count, 0), 0);
	CU_ASSERT_EQUAL(count_refused(WIRE_GET_AND_TOUCH, count, 0), 0);
	CU_ASSERT_EQUAL(count_refused(WIRE_SET, count, VALUE_SIZE), 0);
	CU_ASSERT_EQUAL(write_key(WIRE_SET, 0, VALUE_SIZE + 300), WIRE_NO_SPACE);
	story_end(&story);
}

static void new_keys_do_not_get_what_was_borrowed(void)
{
	uint32_t count;

	story_begin_sized(&story, 1u << 20);
	count = fill_from(0);
	for (uint32_t round = 0; round < 3; round++) {
		CU_ASSERT_EQUAL(count_refused(WIRE_TOUCH, count, 0), 0);
		CU_ASSERT_EQUAL(fill_from(count), count);
	}
	CHECK_STATUS(simple(&story, WIRE_DELETE, "k000001", NULL), WIRE_OK);
	CU_ASSERT_EQUAL(write_key(WIRE_SET, 1, VALUE_SIZE), WIRE_OK);
	story_end(&story);
}

/* The smaller items take more slabs than a loan has, so the slabs of the larger ones must come free meanwhile. */
static void all_items_shrink_and_the_loan_is_repaid(void)
{
	uint32_t count;

	story_begin_sized(&story, 8u << 20);
	count = fill_from(0);
	CU_ASSERT_EQUAL(count_refused(WIRE_SET, count, VALUE_SIZE - 150), 0);
	unit_node_settle(&story.node);
	CU_ASSERT(item_memory_slabs_left(shard_memory(story.node.cores[0]->shard)) >= 0);
	CU_ASSERT(fill_from(count) > count + count / 20);
	story_end(&story);
}

/* A replica takes the parts of other owners' uploads beyond its limit, as this test does. */
static void uploads_of_other_owners_do_not_use_up_the_loan(void)
{
	struct item *parts[1024];
	struct shard *shard;
	uint32_t count;

	story_begin_sized(&story, 1u << 20);
	shard = story.node.cores[0]->shard;
	count = fill_from(0);
	for (uint32_t i = 0; i < count && !shard_loan_is_open(shard); i++)
		write_key(WIRE_SET, i, VALUE_SIZE - 200);
	CU_ASSERT(shard_loan_is_open(shard));
	item_pool_allow_overdraft(shard->pool, true);
	for (uint32_t i = 0; i < RTE_DIM(parts); i++)
		parts[i] = large_part_create_blank(shard);
	item_pool_allow_overdraft(shard->pool, false);
	CU_ASSERT_EQUAL(write_key(WIRE_SET, 1, VALUE_SIZE / 2), WIRE_OK);
	/* Each slab keeps one part, which compaction cannot move yet. */
	for (uint32_t i = 0; i < RTE_DIM(parts); i++) {
		if (i % 8 != 0)
			large_part_drop_blank(shard, &parts[i]);
	}
	CU_ASSERT_EQUAL(write_key(WIRE_SET, 2, VALUE_SIZE / 4), WIRE_RETRY);
	CU_ASSERT(unit_node_counter(&story.node, "writes_awaiting_memory") >= 100);
	for (uint32_t i = 0; i < RTE_DIM(parts); i++)
		large_part_drop_blank(shard, &parts[i]);
	CU_ASSERT_EQUAL(write_key(WIRE_SET, 2, VALUE_SIZE / 4), WIRE_OK);
	story_end(&story);
}

/* Each item fills its block, so a first time to live needs a larger one. */
static void first_times_to_live_borrow_no_more_than_a_load_may(void)
{
	const uint32_t head_size =
		item_size_for(sizeof("k000000") - 1, 0, (struct item_attributes){ 0 });
	const uint32_t size = item_pool_block_size(VALUE_SIZE) - head_size;
	const int64_t reserve = (int64_t)room_bytes_reserved(8u << 20, ROOM_FOR_WRITES);
	char key[16], value[2 * VALUE_SIZE] = { 0 };
	struct wire_reply_op reply;
	uint32_t count = 0;

	story_begin_sized(&story, 8u << 20);
	memset(value, 'v', size);
	do {
		unit_node_settle_once(&story.node);
		snprintf(key, sizeof(key), "k%06u", count++);
	} while (simple(&story, WIRE_SET, key, value).status == WIRE_OK);
	for (count = 0; write_key(WIRE_TOUCH, count, 0) == WIRE_OK;)
		count++;
	CU_ASSERT(count > 0);
	snprintf(key, sizeof(key), "k%06u", count);
	reply = with_ttl(&story, WIRE_GET_AND_TOUCH, key, NULL, 900000);
	CHECK_STATUS(reply, WIRE_NO_SPACE);
	CU_ASSERT_EQUAL(reply.value_size, size);
	CU_ASSERT(item_memory_slabs_left(shard_memory(story.node.cores[0]->shard)) *
			  ITEM_SLAB_SIZE >
		  -reserve);
	story_end(&story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_full_store_renews_and_replaces_all_its_items),
		UNIT_TEST(new_keys_do_not_get_what_was_borrowed),
		UNIT_TEST(all_items_shrink_and_the_loan_is_repaid),
		UNIT_TEST(uploads_of_other_owners_do_not_use_up_the_loan),
		UNIT_TEST(first_times_to_live_borrow_no_more_than_a_load_may),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("request_room", tests);
}
