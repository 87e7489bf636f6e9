/* SPDX-License-Identifier: BSD-3-Clause */
/* Replies of all sizes come and go in any order, and stay what they were. */
#include "dataplane/replication/replication_reply_hold.h"

#include <string.h>

#include "tests/unit/unit.h"

#define RING_SIZE 65536u
#define FRAME_MAX 1500u

static void fill(struct held_reply *held, uint64_t number)
{
	held->turn = number;
	for (uint32_t i = 0; i < held->size; i++)
		held->frame[i] = (uint8_t)(number * 7 + i);
}

static bool is_filled(const struct held_reply *held, uint64_t number)
{
	for (uint32_t i = 0; i < held->size; i++) {
		if (held->frame[i] != (uint8_t)(number * 7 + i))
			return false;
	}
	return held->turn == number;
}

static void replies_leave_in_their_order(void)
{
	struct reply_hold *hold = reply_hold_create(RING_SIZE, FRAME_MAX);
	uint64_t random = 1, first = 0, last = 0;

	CU_ASSERT_PTR_NULL(reply_hold_first(hold));
	for (uint32_t round = 0; round < 20000; round++) {
		uint32_t size = (uint32_t)(unit_random(&random) % FRAME_MAX);
		struct held_reply *held = reply_hold_add(hold, size);

		if (held) {
			CU_ASSERT_EQUAL(held->size, size);
			fill(held, last++);
		}
		while ((!held || unit_random(&random) % 3 == 0) &&
		       (held = reply_hold_first(hold)) != NULL) {
			CU_ASSERT_TRUE_FATAL(is_filled(held, first++));
			reply_hold_remove(hold, held);
		}
		CU_ASSERT_EQUAL_FATAL(hold->count, last - first);
	}
	CU_ASSERT(last > 15000);
	reply_hold_destroy(hold);
}

/* Every third is removed, wherever it is; the others are met in order. */
static void any_reply_may_leave_first(void)
{
	struct reply_hold *hold = reply_hold_create(RING_SIZE, FRAME_MAX);
	uint64_t random = 2, last = 0, left = 0;

	for (uint32_t round = 0; round < 500; round++) {
		struct held_reply *held;
		uint64_t before = 0;

		while (reply_hold_has_room(hold, reply_hold_entry_size(FRAME_MAX))) {
			held = reply_hold_add(hold, (uint32_t)(unit_random(&random) % FRAME_MAX));
			CU_ASSERT_PTR_NOT_NULL_FATAL(held);
			fill(held, ++last);
			left++;
		}
		for (held = reply_hold_first(hold); held;) {
			struct held_reply *next = reply_hold_next(held);

			CU_ASSERT_TRUE_FATAL(held->turn > before && is_filled(held, held->turn));
			before = held->turn;
			if (unit_random(&random) % 3 == 0 || held == reply_hold_first(hold)) {
				reply_hold_remove(hold, held);
				left--;
			}
			held = next;
		}
		CU_ASSERT_EQUAL_FATAL(hold->count, left);
	}
	CU_ASSERT(last > 5000);
	reply_hold_destroy(hold);
}

static uint32_t fill_up(struct reply_hold *hold, struct block_pool *pool, uint64_t size_max)
{
	for (uint32_t i = 0; i < 20; i++) {
		while (reply_hold_add(hold, 1000))
			;
		reply_hold_fit(hold, pool, size_max);
		block_pool_grow(pool);
	}
	return hold->count;
}

static void holds_share_a_pool_and_keep_their_own(void)
{
	struct block_pool pool = { .count_max = 64 };
	struct reply_hold *first = reply_hold_create(RING_SIZE, FRAME_MAX);
	struct reply_hold *second = reply_hold_create(RING_SIZE, FRAME_MAX);
	uint32_t own = fill_up(first, &pool, 0);

	CU_ASSERT_EQUAL(pool.made, 0);
	CU_ASSERT(fill_up(first, &pool, 500000) > 450 && first->count < 550);
	CU_ASSERT(fill_up(first, &pool, UINT32_MAX) > 1900);
	CU_ASSERT_EQUAL(pool.made, 64);
	CU_ASSERT_EQUAL(fill_up(second, &pool, UINT32_MAX), own);
	while (first->count > 0)
		reply_hold_remove(first, reply_hold_first(first));
	reply_hold_fit(first, &pool, 0);
	CU_ASSERT_EQUAL(pool.lent, 0);
	CU_ASSERT(fill_up(second, &pool, UINT32_MAX) > 1900);
	CU_ASSERT_EQUAL(fill_up(first, &pool, UINT32_MAX), own);
	reply_hold_destroy(first);
	reply_hold_destroy(second);
	block_pool_free(&pool);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(replies_leave_in_their_order),
		UNIT_TEST(any_reply_may_leave_first),
		UNIT_TEST(holds_share_a_pool_and_keep_their_own),
		{ NULL, NULL },
	};

	return unit_run("replication_reply_hold", tests);
}
