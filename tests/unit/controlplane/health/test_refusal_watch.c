/* SPDX-License-Identifier: BSD-3-Clause */
/* Which refused commands a node names, and for how long. */
#include "controlplane/health/refusal_watch.h"

#include <string.h>

#include "tests/unit/unit.h"

static void only_repeated_refusals_are_named(void)
{
	struct refusal_watch watch = { 0 };

	refusal_watch_note(&watch, NODE_REFUSAL_MISSING, "config", 9, 0);
	refusal_watch_note(&watch, NODE_REFUSAL_MISSING, "zadd", 2, 0);
	CU_ASSERT_EQUAL(refusal_watch_list(&watch, 0).count, 0);
	refusal_watch_note(&watch, NODE_REFUSAL_MISSING, "zadd", 1, 5);
	CU_ASSERT_EQUAL(refusal_watch_list(&watch, REFUSAL_WATCH_QUIET_MS).count, 1);
	refusal_watch_note(&watch, NODE_REFUSAL_MISSING, "zadd", 1, REFUSAL_WATCH_QUIET_MS + 5);
	CU_ASSERT_EQUAL(refusal_watch_list(&watch, REFUSAL_WATCH_QUIET_MS + 5).count, 0);
	for (char name[2] = "a"; name[0] <= 'z'; name[0]++)
		refusal_watch_note(&watch, NODE_REFUSAL_DENIED, name, 3, 1000000);
	CU_ASSERT_EQUAL(refusal_watch_list(&watch, 1000000).count, NODE_REFUSALS_MAX);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_repeated_refusals_are_named),
		{ NULL, NULL },
	};

	return unit_run("refusal_watch", tests);
}
