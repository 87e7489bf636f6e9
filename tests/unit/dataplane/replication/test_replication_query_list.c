/* SPDX-License-Identifier: BSD-3-Clause */
/* A queried write is dropped, and is listed until its time is over. */
#include "dataplane/replication/replication_query_list.h"

#include "tests/unit/unit.h"

#define NOW_MS 100000u
#define TOKEN 77u
#define SESSION 5u

struct fixture {
	struct replay_table *replay;
	struct query_list *list;
};

static struct fixture begin(void)
{
	struct fixture fixture;

	CU_ASSERT_EQUAL_FATAL(
		replay_table_create(&fixture.replay, &(struct replay_options){ 1, 256 }), 0);
	fixture.list = query_list_create(fixture.replay, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture.list);
	return fixture;
}

static void end(struct fixture fixture)
{
	query_list_destroy(fixture.list);
	replay_table_destroy(fixture.replay);
}

/* Odd sequences are of partition 1. */
static bool add(struct fixture fixture, uint64_t token, uint32_t sequence, uint64_t now_ms)
{
	const struct queried_write write = { token, SESSION, sequence, now_ms + QUERY_LIST_MS,
					     sequence % 2 };

	return query_list_add(fixture.list, &write, now_ms, now_ms);
}

static uint32_t count(struct fixture fixture, uint32_t partition)
{
	uint64_t position = query_list_first(fixture.list, partition);
	const struct queried_write *write;
	uint32_t found = 0;

	for (; (write = query_list_next(fixture.list, &position)); found++)
		CU_ASSERT_EQUAL(write->sequence % 2, partition);
	return found;
}

static void the_replay_window_drops_a_queried_write(void)
{
	const struct fixture fixture = begin();
	struct dedup_slot dedup_slot;

	CU_ASSERT(add(fixture, TOKEN, 1, NOW_MS));
	CU_ASSERT_NOT_EQUAL(replay_begin(fixture.replay, SESSION, TOKEN, 1, NOW_MS, &dedup_slot),
			    REPLAY_NEW);
	CU_ASSERT_EQUAL(replay_begin(fixture.replay, SESSION, TOKEN, 2, NOW_MS, &dedup_slot),
			REPLAY_NEW);
	end(fixture);
}

static enum replay_verdict judge(struct fixture fixture, uint64_t token, uint64_t now_ms)
{
	struct dedup_slot dedup_slot;
	enum replay_verdict verdict =
		replay_begin(fixture.replay, SESSION, token, 1, now_ms, &dedup_slot);

	if (verdict == REPLAY_NEW)
		replay_cancel(fixture.replay, dedup_slot);
	replay_forget(fixture.replay, SESSION, token);
	return verdict;
}

/* There is one window. The second and the third token have the same bar. */
static void a_write_that_finds_no_window_is_not_executed_when_one_is_free(void)
{
	const struct fixture fixture = begin();
	const uint64_t second = TOKEN + 1, third = second + REPLAY_BAR_COUNT;

	CU_ASSERT(add(fixture, TOKEN, 1, NOW_MS) && add(fixture, second, 1, NOW_MS));
	CU_ASSERT_EQUAL(count(fixture, 1), 2);
	replay_forget(fixture.replay, SESSION, TOKEN);
	CU_ASSERT_EQUAL(judge(fixture, second, NOW_MS), REPLAY_NO_WINDOW);
	CU_ASSERT_EQUAL(judge(fixture, third, NOW_MS), REPLAY_NEW);

	CU_ASSERT(add(fixture, TOKEN, 1, NOW_MS) && add(fixture, third, 1, NOW_MS));
	replay_forget(fixture.replay, SESSION, TOKEN);
	CU_ASSERT_EQUAL(judge(fixture, second, NOW_MS + QUERY_LIST_MS - 1), REPLAY_NO_WINDOW);
	CU_ASSERT_EQUAL(judge(fixture, third, NOW_MS + QUERY_LIST_MS - 1), REPLAY_NO_WINDOW);
	CU_ASSERT_EQUAL(judge(fixture, second, NOW_MS + QUERY_LIST_MS), REPLAY_NEW);
	end(fixture);
}

static void each_partition_has_its_own_writes(void)
{
	const struct fixture fixture = begin();

	for (uint32_t sequence = 1; sequence <= 5; sequence++)
		CU_ASSERT(add(fixture, TOKEN, sequence, NOW_MS));
	CU_ASSERT_EQUAL(count(fixture, 1), 3);
	query_list_clear(fixture.list, 1);
	CU_ASSERT_EQUAL(count(fixture, 1), 0);
	CU_ASSERT_EQUAL(count(fixture, 0), 2);
	end(fixture);
}

static void a_full_list_forgets_nothing_before_its_time(void)
{
	const struct fixture fixture = begin();

	for (uint32_t sequence = 1; sequence <= QUERY_LIST_MAX; sequence++)
		CU_ASSERT_FATAL(add(fixture, TOKEN, sequence, NOW_MS + (sequence > 2)));
	CU_ASSERT_FALSE(add(fixture, TOKEN, QUERY_LIST_MAX + 2, NOW_MS + QUERY_LIST_MS - 1));
	CU_ASSERT(add(fixture, TOKEN, QUERY_LIST_MAX + 2, NOW_MS + QUERY_LIST_MS));
	CU_ASSERT_EQUAL(count(fixture, 0), QUERY_LIST_MAX / 2);
	CU_ASSERT_EQUAL(count(fixture, 1), QUERY_LIST_MAX / 2 - 1);
	end(fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_replay_window_drops_a_queried_write),
		UNIT_TEST(a_write_that_finds_no_window_is_not_executed_when_one_is_free),
		UNIT_TEST(each_partition_has_its_own_writes),
		UNIT_TEST(a_full_list_forgets_nothing_before_its_time),
		{ NULL, NULL },
	};

	return unit_run("replication_query_list", tests);
}
