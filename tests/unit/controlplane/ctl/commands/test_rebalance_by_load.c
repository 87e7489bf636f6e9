/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl rebalance --by: what it asks, prints and exits with. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <string.h>

#define PLAN_TEXT                                                                                  \
	"PARTITION  FROM  TO  LOAD    COPY  NOTE\n"                                                \
	"        0  a     b   1.5K       -  changes places with its replica\n"                     \
	"        1  a     c    700  2.0KiB  -\n"                                                   \
	"\n"                                                                                       \
	"now         worker 3 of a has 1.81 times its share of the load\n"                         \
	"afterwards  the busiest worker has 1.08 times its share\n"                                \
	"moves       2, with 2.0 KiB to copy\n"
#define MAP_LOOKS 15

static const struct fake_step plan = {
	.request = "POST /v1/rebalance",
	.body = "{\"dry_run\": false, \"by\": \"load\"}",
	.status = 200,
	.reply = "{\"by\": \"load\", \"reason\": null, \"moves\": ["
		 "{\"partition\": 0, \"from\": \"a\", \"to\": \"b\", \"load\": 1500,"
		 " \"copy_bytes\": 0, \"swap\": true},"
		 "{\"partition\": 1, \"from\": \"a\", \"to\": \"c\", \"load\": 700,"
		 " \"copy_bytes\": 2048, \"swap\": false}], \"busiest\":"
		 " {\"node\": \"a\", \"worker\": 3, \"before\": 1.81, \"after\": 1.08}}",
};

static struct fake_step get(const char *request, const char *reply)
{
	return (struct fake_step){ .request = request, .status = 200, .reply = reply };
}

#define STATE(state) get("GET /v1/migrations", "{\"rebalance\": {\"state\": \"" state "\"}}")
#define OWNERS(first, second)                                                                      \
	get("GET /v1/partitions",                                                                  \
	    "{\"partitions\": [{\"owner\": \"" first "\"}, {\"owner\": \"" second "\"}]}")

static void expect(const struct fake_step *steps, const char *const *words, enum ctl_exit code,
		   const char *out)
{
	struct ctl_run run;

	ctl_run_steps(&run, steps, words);
	CU_ASSERT_EQUAL(run.code, code);
	CU_ASSERT_STRING_EQUAL(run.out, out);
	ctl_run_fini(&run);
}

static void a_plan_says_what_it_gains_and_copies(void)
{
	struct fake_step steps[2] = { plan };

	expect(steps, CTL_WORDS("rebalance", "--by", "load", "--no-wait"), CTL_OK, PLAN_TEXT);
	steps[0].body = "{\"dry_run\": true, \"by\": \"load\"}";
	expect(steps, CTL_WORDS("rebalance", "--by=load", "--dry-run"), CTL_OK, PLAN_TEXT);
}

static void a_plan_without_moves_says_why(void)
{
	struct fake_step steps[2] = { plan };

	steps[0].reply = "{\"by\": \"load\", \"busiest\": null, \"reason\": \"it is level\"}";
	expect(steps, CTL_WORDS("rebalance", "--by=load"), CTL_OK, "no moves    it is level\n");
}

static void it_waits_for_a_node_that_hears_late(void)
{
	const struct fake_step steps[] = {
		plan,          STATE("idle"),    OWNERS("a", "a"), STATE("moving"),
		STATE("idle"), OWNERS("b", "a"), STATE("idle"),    OWNERS("b", "c"),
		{ 0 },
	};

	expect(steps, CTL_WORDS("rebalance", "--by=load"), CTL_OK,
	       PLAN_TEXT "rebalanced: 2 partitions have moved\n");
}

static void a_plan_that_ends_early_is_a_no(void)
{
	struct fake_step steps[2 + 2 * MAP_LOOKS] = { plan };
	struct ctl_run run;

	for (int i = 0; i < MAP_LOOKS; i++) {
		steps[1 + 2 * i] = STATE("idle");
		steps[2 + 2 * i] = OWNERS("b", "a");
	}
	ctl_run_steps(&run, steps, CTL_WORDS("rebalance", "--by=load"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "1 of 2 partitions did not arrive"));
	ctl_run_fini(&run);
}

static void by_count_asks_what_older_nodes_know(void)
{
	struct fake_step steps[2] = { plan };

	steps[0].body = "{\"dry_run\": false}";
	steps[0].reply = "{\"moves\": []}";
	expect(steps, CTL_WORDS("rebalance", "--by=count"), CTL_OK, "balanced: nothing to move\n");
}

static void other_measures_are_refused(void)
{
	static const struct fake_step nothing[] = { { 0 } };

	expect(nothing, CTL_WORDS("rebalance", "--by"), CTL_USAGE, "");
	expect(nothing, CTL_WORDS("rebalance", "--by="), CTL_USAGE, "");
	expect(nothing, CTL_WORDS("rebalance", "--by", "size"), CTL_USAGE, "");
	expect(nothing, CTL_WORDS("rebalance", "--bye=load"), CTL_USAGE, "");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_plan_says_what_it_gains_and_copies),
		UNIT_TEST(a_plan_without_moves_says_why),
		UNIT_TEST(it_waits_for_a_node_that_hears_late),
		UNIT_TEST(a_plan_that_ends_early_is_a_no),
		UNIT_TEST(by_count_asks_what_older_nodes_know),
		UNIT_TEST(other_measures_are_refused),
		{ NULL, NULL },
	};

	return unit_run("ctl_rebalance_by_load", tests);
}
