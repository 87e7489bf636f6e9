/* SPDX-License-Identifier: BSD-3-Clause */
/* What is said to words that are no command. */
#include "controlplane/ctl/commands/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/unit.h"

/* Up to two words. */
static void check(const char *first, const char *second, const char *expected)
{
	char *argv[] = { (char *)(uintptr_t)first, (char *)(uintptr_t)second, NULL };
	char hint[SUGGESTION_SIZE] = "";
	bool is_there = suggestion_for(hint, second ? 2 : 1, argv);

	if (!strstr(hint, expected))
		fprintf(stderr, "%s %s: '%s'\n", first, second ? second : "", hint);
	CU_ASSERT_EQUAL(is_there, expected[0] != '\0');
	CU_ASSERT_PTR_NOT_NULL(strstr(hint, expected));
}

static void names_of_other_servers_are_known(void)
{
	check("del", NULL, "'delete'");
	check("DEL", "key", "'delete'");
	check("incr", "key", "'increment'");
	check("decr", "key", "'increment KEY -1'");
	check("stats", NULL, "'counters'");
	check("expire", NULL, "'touch KEY TIME'");
	check("flushall", NULL, "'godwitctl flush' deletes all items");
	check("flush_all", NULL, "'godwitctl flush' deletes all items");
	check("scan", "0", "'keys'");
	check("user", "list", "users.file");
	check("cluster", "nodes", "'nodes'");
	check("cluster", "slots", "'partitions'");
	check("cluster", "add", "godwitctl host add");
	check("auth", "secret", "--token-file");
}

static void slips_find_the_nearest_name(void)
{
	check("gte", "key", "'get'");
	check("GET", "key", "'get'");
	check("staus", NULL, "'status'");
	check("partitons", NULL, "'partitions'");
	check("cluster", "chekc", "'cluster check'");
	check("host", "ad", "'host add'");
	check("get-and-tuoch", NULL, "'get-and-touch'");
}

static void what_is_like_nothing_gets_no_hint(void)
{
	check("frobnicate", NULL, "");
	check("cluster", "append", "");
	check("x", NULL, "");
	check("", NULL, "");
	check("a-word-that-is-longer-than-every-name-of-a-command", "and another one", "");
	check("del rm", NULL, "");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(names_of_other_servers_are_known),
		UNIT_TEST(slips_find_the_nearest_name),
		UNIT_TEST(what_is_like_nothing_gets_no_hint),
		{ NULL, NULL },
	};

	return unit_run("ctl_suggestion", tests);
}
