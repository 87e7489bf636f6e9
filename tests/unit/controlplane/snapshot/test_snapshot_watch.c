/* SPDX-License-Identifier: BSD-3-Clause */
/* However often the file is disturbed, the node looks on and knows of it. */
#include "controlplane/snapshot/snapshot_watch.h"

#include <string.h>

#include "controlplane/snapshot/snapshot_advice.h"
#include "tests/unit/unit.h"

static void only_the_save_waits(void)
{
	static const uint32_t waits_ms[] = { 0,    0,    0,    0,     0,     1000,
					     2000, 4000, 8000, 16000, 30000, 30000 };
	struct snapshot_watch watch = { .presence = SNAPSHOT_IS_INTACT };
	uint64_t now_ms = 1000;

	for (size_t i = 0; i < sizeof(waits_ms) / sizeof(waits_ms[0]); i++) {
		uint64_t found_ms = now_ms;

		CU_ASSERT_TRUE(snapshot_watch_see(&watch, SNAPSHOT_IS_OTHER, true, now_ms));
		while (!snapshot_watch_is_repair_due(&watch, now_ms)) {
			CU_ASSERT_PTR_NOT_NULL(watch.trouble);
			CU_ASSERT_EQUAL_FATAL(watch.look_at_ms, now_ms + SNAPSHOT_LOOK_MS);
			now_ms = watch.look_at_ms;
			CU_ASSERT_FALSE(
				snapshot_watch_see(&watch, SNAPSHOT_IS_OTHER, true, now_ms));
		}
		CU_ASSERT_EQUAL(now_ms - found_ms, waits_ms[i]);
		snapshot_watch_saved(&watch, true);
		CU_ASSERT_PTR_NULL(watch.trouble);
	}
	snapshot_watch_see(&watch, SNAPSHOT_IS_INTACT, true, now_ms);
	snapshot_watch_see(&watch, SNAPSHOT_IS_MISSING, true, now_ms);
	CU_ASSERT_TRUE(snapshot_watch_is_repair_due(&watch, now_ms));
}

static void news_is_told_and_does_not_put_the_save_off(void)
{
	struct snapshot_watch watch = { .repairs = SNAPSHOT_PROMPT_REPAIRS };

	CU_ASSERT_TRUE(snapshot_watch_see(&watch, SNAPSHOT_IS_CHANGED, true, 0));
	CU_ASSERT_TRUE(snapshot_watch_see(&watch, SNAPSHOT_IS_MISSING, true, 500));
	CU_ASSERT_STRING_EQUAL(watch.trouble, "the file is gone");
	CU_ASSERT_TRUE(snapshot_watch_is_repair_due(&watch, 1000));
	snapshot_watch_saved(&watch, false);
	CU_ASSERT_FALSE(snapshot_watch_is_repair_due(&watch, 1000));
	CU_ASSERT_STRING_EQUAL(watch.trouble, "the file is gone");
}

static void a_link_or_a_first_start_is_no_trouble(void)
{
	struct snapshot_watch watch = { .presence = SNAPSHOT_IS_MISSING };

	CU_ASSERT_FALSE(snapshot_watch_see(&watch, SNAPSHOT_IS_MISSING, true, 0));
	CU_ASSERT_FALSE(snapshot_watch_is_repair_due(&watch, 0));
	snapshot_watch_saved(&watch, true);
	CU_ASSERT_TRUE(snapshot_watch_see(&watch, SNAPSHOT_IS_TOUCHED, true, 0));
	CU_ASSERT_TRUE(snapshot_watch_is_repair_due(&watch, 0));
	CU_ASSERT_PTR_NULL(watch.trouble);
}

static void only_a_full_disk_needs_room(void)
{
	for (int error = 1; error < 200; error++)
		CU_ASSERT_EQUAL(strstr(snapshot_remedy(-error), "room") != NULL,
				error == ENOSPC || error == EDQUOT);
	CU_ASSERT_PTR_NOT_NULL(strstr(snapshot_remedy(-EACCES), "chown"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_the_save_waits),
		UNIT_TEST(news_is_told_and_does_not_put_the_save_off),
		UNIT_TEST(a_link_or_a_first_start_is_no_trouble),
		UNIT_TEST(only_a_full_disk_needs_room),
		{ NULL, NULL },
	};

	return unit_run("snapshot_watch", tests);
}
