/* SPDX-License-Identifier: BSD-3-Clause */
/* A recalled write is dropped, and is listed until its time is over. */
#include "dataplane/replication/recall_list.h"

#include "tests/unit/unit.h"

#define NOW_MS 100000u
#define TOKEN 77u
#define SESSION 5u

struct fixture {
	struct replay_table *replay;
	struct recall_list *list;
};

static struct fixture begin(void)
{
	struct fixture fixture;

	CU_ASSERT_EQUAL_FATAL(
		replay_table_create(&fixture.replay, &(struct replay_options){ 1, 256 }), 0);
	fixture.list = recall_list_create(fixture.replay, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture.list);
	return fixture;
}

static void end(struct fixture fixture)
{
	recall_list_destroy(fixture.list);
	replay_table_destroy(fixture.replay);
}

/* Odd sequences are of partition 1. */
static bool add(struct fixture fixture, uint64_t token, uint32_t sequence, uint64_t now_ms)
{
	const struct recalled_write write = { token, SESSION, sequence, now_ms + RECALL_LIST_MS,
					      sequence % 2 };

	return recall_list_add(fixture.list, &write, now_ms);
}

static uint32_t count(struct fixture fixture, uint32_t partition)
{
	uint64_t position = recall_list_first(fixture.list, partition);
	const struct recalled_write *write;
	uint32_t found = 0;

	for (; (write = recall_list_next(fixture.list, &position)); found++)
		CU_ASSERT_EQUAL(write->sequence % 2, partition);
	return found;
}

static void the_replay_window_drops_a_recalled_write(void)
{
	const struct fixture fixture = begin();
	struct replay_ticket ticket;

	CU_ASSERT(add(fixture, TOKEN, 1, NOW_MS));
	CU_ASSERT_NOT_EQUAL(replay_begin(fixture.replay, SESSION, TOKEN, 1, NOW_MS, &ticket),
			    REPLAY_NEW);
	CU_ASSERT_EQUAL(replay_begin(fixture.replay, SESSION, TOKEN, 2, NOW_MS, &ticket),
			REPLAY_NEW);
	CU_ASSERT_FALSE(add(fixture, TOKEN + 1, 1, NOW_MS)); /* there is one window */
	end(fixture);
}

static void each_partition_has_its_own_writes(void)
{
	const struct fixture fixture = begin();

	for (uint32_t sequence = 1; sequence <= 5; sequence++)
		CU_ASSERT(add(fixture, TOKEN, sequence, NOW_MS));
	CU_ASSERT_EQUAL(count(fixture, 1), 3);
	recall_list_clear(fixture.list, 1);
	CU_ASSERT_EQUAL(count(fixture, 1), 0);
	CU_ASSERT_EQUAL(count(fixture, 0), 2);
	end(fixture);
}

static void a_full_list_forgets_nothing_before_its_time(void)
{
	const struct fixture fixture = begin();

	for (uint32_t sequence = 1; sequence <= RECALL_LIST_MAX; sequence++)
		CU_ASSERT_FATAL(add(fixture, TOKEN, sequence, NOW_MS + (sequence > 2)));
	CU_ASSERT_FALSE(add(fixture, TOKEN, RECALL_LIST_MAX + 2, NOW_MS + RECALL_LIST_MS - 1));
	CU_ASSERT(add(fixture, TOKEN, RECALL_LIST_MAX + 2, NOW_MS + RECALL_LIST_MS));
	CU_ASSERT_EQUAL(count(fixture, 0), RECALL_LIST_MAX / 2);
	CU_ASSERT_EQUAL(count(fixture, 1), RECALL_LIST_MAX / 2 - 1);
	end(fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_replay_window_drops_a_recalled_write),
		UNIT_TEST(each_partition_has_its_own_writes),
		UNIT_TEST(a_full_list_forgets_nothing_before_its_time),
		{ NULL, NULL },
	};

	return unit_run("recall_list", tests);
}
