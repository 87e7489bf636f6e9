/* SPDX-License-Identifier: BSD-3-Clause */
/* What a backup can say about the writes of a dead owner. */
#include "dataplane/replication/replication_answer_log.h"

#include "tests/unit/unit.h"

#define PLACES 4u

/* Complete since 100 ms; write n has tag and version n, and came at 100 + n. */
static void fill(struct answer_log *log, struct logged_answer *places, uint8_t count)
{
	answer_log_init(log, places, PLACES);
	CU_ASSERT_EQUAL(answer_log_reach_ms(log, false, 1000), 0);
	answer_log_confirm(log, 100);
	for (uint8_t n = 1; n <= count; n++)
		answer_log_add(
			log, &(struct logged_answer){ .tag = n, .version = n, .at_ms = 100u + n });
}

static void it_reaches_back_to_the_oldest_answer_that_is_kept(void)
{
	struct logged_answer places[PLACES];
	struct answer_log log;

	fill(&log, places, 3);
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, false, 1000), 900);
	fill(&log, places, 6);
	CU_ASSERT_PTR_NULL(answer_log_find(&log, 2));
	CU_ASSERT_PTR_NOT_NULL(answer_log_find(&log, 3));
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, false, 1000), 897);
	answer_log_clear(&log);
	CU_ASSERT_PTR_NULL(answer_log_find(&log, 3));
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, false, 1000), 0);
}

static void a_record_without_its_answer_may_be_of_any_write(void)
{
	struct logged_answer places[PLACES];
	struct answer_log log;

	fill(&log, places, 2);
	log.open_removal_ms = 500;
	answer_log_close(&log, 3);
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, false, 1000), 900);
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, true, 1000), 500);
	log.open_write_ms = 600;
	answer_log_close(&log, 4);
	CU_ASSERT_EQUAL(answer_log_reach_ms(&log, false, 1000), 400);
}

static void an_answer_without_its_write_is_forgotten(void)
{
	struct logged_answer places[PLACES];
	struct answer_log log;

	fill(&log, places, 3);
	answer_log_close(&log, 2);
	CU_ASSERT_PTR_NOT_NULL(answer_log_find(&log, 2));
	CU_ASSERT_PTR_NULL(answer_log_find(&log, 3));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(it_reaches_back_to_the_oldest_answer_that_is_kept),
		UNIT_TEST(a_record_without_its_answer_may_be_of_any_write),
		UNIT_TEST(an_answer_without_its_write_is_forgotten),
		{ 0 },
	};

	return unit_run("answer log", tests);
}
