/* SPDX-License-Identifier: BSD-3-Clause */
/* Which repeated lines pass, and when their omission is reported. */
#include "controlplane/util/log_limit.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define START_MS 123456u

static struct log_limit limit;

/* Offers 'count' lines that have a rising number between 'head' and 'tail'. Returns how many pass. */
static uint32_t offer(const char *head, const char *tail, uint32_t count, uint64_t now_ms)
{
	uint32_t passed = 0;

	for (uint32_t i = 0; i < count; i++) {
		char line[128];

		snprintf(line, sizeof(line), "09:10:00.%03uZ %s%u%s\n", i % 1000, head, i, tail);
		passed += log_limit_pass(&limit, line, now_ms);
	}
	return passed;
}

static void a_flood_about_one_subject_does_not_hide_another(void)
{
	memset(&limit, 0, sizeof(limit));
	CU_ASSERT_EQUAL(offer("warning bus: refused reason=short from=", "", 9000, START_MS),
			LOG_LIMIT_LINES);
	CU_ASSERT_EQUAL(offer("warning bus: refused reason=key from=", "", 1, START_MS), 1);
	CU_ASSERT_EQUAL(offer("warning dpdk: says text=\"queue ", "\"", 20, START_MS), 20);
	CU_ASSERT_EQUAL(offer("debug bus: refused reason=short from=", "", 9000, START_MS), 9000);
}

static void a_flood_about_many_subjects_slows_to_the_same_rate(void)
{
	const char *head = "info move: failed partition=";

	memset(&limit, 0, sizeof(limit));
	CU_ASSERT_EQUAL(offer(head, "", 4096, START_MS), LOG_LIMIT_KIND_LINES);
	CU_ASSERT_EQUAL(offer(head, "", 4096, START_MS + LOG_LIMIT_WINDOW_MS - 1), 0);
	CU_ASSERT_EQUAL(offer(head, "", 4096, START_MS + LOG_LIMIT_WINDOW_MS), LOG_LIMIT_LINES);
	CU_ASSERT_EQUAL(offer(head, "", 4096, START_MS + 1000 * LOG_LIMIT_WINDOW_MS),
			LOG_LIMIT_KIND_LINES);
}

static void an_omission_is_reported_once_whatever_else_is_logged(void)
{
	uint64_t due_ms = START_MS + LOG_LIMIT_WINDOW_MS;
	struct log_omission omission;

	memset(&limit, 0, sizeof(limit));
	offer("info move: failed partition=1 attempt=", "", LOG_LIMIT_LINES + 7, START_MS);
	CU_ASSERT_EQUAL(offer("info node: message ", "", 200, START_MS), 200);
	CU_ASSERT_TRUE(log_limit_has_omission(&limit));
	CU_ASSERT_FALSE(log_limit_take_omission(&limit, due_ms - 1, &omission));
	CU_ASSERT_TRUE_FATAL(log_limit_take_omission(&limit, due_ms, &omission));
	CU_ASSERT_EQUAL(omission.count, 7);
	CU_ASSERT_STRING_EQUAL(omission.kind, "info move: failed");
	CU_ASSERT_FALSE(log_limit_has_omission(&limit));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_flood_about_one_subject_does_not_hide_another),
		UNIT_TEST(a_flood_about_many_subjects_slows_to_the_same_rate),
		UNIT_TEST(an_omission_is_reported_once_whatever_else_is_logged),
		{ NULL, NULL },
	};

	return unit_run("log_limit", tests);
}
