/* SPDX-License-Identifier: BSD-3-Clause */
/* keys and count, page by page. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <string.h>

#define PAGES                                                                                      \
	{ .request = "GET /v1/keys?prefix=user%3A%20%C3%A4",                                       \
	  .status = 200,                                                                           \
	  .reply = "{\"keys\": [{\"key\": \"user: \u00e4\", \"size\": 3, \"ttl_ms\": null}], "     \
		   "\"next\": \"0.9.12.1\"}" },                                                    \
		{ .request = "GET /v1/keys?prefix=user%3A%20%C3%A4&after=0.9.12.1",                \
		  .status = 200,                                                                   \
		  .reply = "{\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 100}" },     \
		{ .request = "GET /v1/keys?prefix=user%3A%20%C3%A4&after=1.0.0.0",                 \
		  .status = 200,                                                                   \
		  .reply = "{\"keys\": [{\"key_base64\": \"dXNlcgob\", \"size\": 0, \"ttl_ms\": "  \
			   "7}], \"next\": null}" }

static void keys_come_page_by_page_and_steer_no_terminal(void)
{
	static const struct fake_step steps[] = { PAGES, { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys", "user: \u00e4"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "user: \u00e4\nuser\\x0a\\x1b\n");
	CU_ASSERT_EQUAL(run.paused_ms, 100);
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("-o", "json", "keys", "user: \u00e4"));
	CU_ASSERT_STRING_EQUAL(run.out, "{\"key\":\"user: \u00e4\",\"size\":3,\"ttl_ms\":null}\n"
					"{\"key_base64\":\"dXNlcgob\",\"size\":0,\"ttl_ms\":7}\n");
	ctl_run_fini(&run);
}

static void counts_are_added_up(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=&count=1",
		  .status = 200,
		  .reply = "{\"count\": 5000000000, \"next\": \"1.0.0.0\"}" },
		{ .request = "GET /v1/keys?prefix=&count=1&after=1.0.0.0",
		  .status = 200,
		  .reply = "{\"count\": 2, \"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("count"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "5000000002\n");
	ctl_run_fini(&run);
}

static void a_list_that_ends_early_is_a_failure(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=",
		  .status = 200,
		  .reply = "{\"keys\": [{\"key\": \"a\"}], \"next\": \"1.0.0.0\"}" },
		{ .request = "GET /v1/keys?prefix=&after=1.0.0.0",
		  .status = 503,
		  .reply = "{\"error\": {\"message\": \"its owner is dead\"}}" },
		{ 0 },
	};
	static const struct fake_step nothing[] = { { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_STRING_EQUAL(run.out, "a\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "its owner is dead"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, nothing, CTL_WORDS("keys", "a", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_USAGE);
	ctl_run_fini(&run);
}

static void an_empty_variable_selects_neither_all_keys_nor_none(void)
{
	static const struct fake_step nothing[] = { { 0 } };
	const char *const *const lines[] = {
		CTL_WORDS("keys", ""),
		CTL_WORDS("keys", "--"),
		CTL_WORDS("keys", "--", ""),
		CTL_WORDS("count", ""),
		CTL_WORDS("largest", ""),
		CTL_WORDS("export", ""),
		CTL_WORDS("export", "--from-partition"),
		CTL_WORDS("export", "--prefix=user:"),
		CTL_WORDS("export", "--from-partition", "4294967296"),
	};
	struct ctl_run run;

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		ctl_run_steps(&run, nothing, lines[i]);
		CU_ASSERT_EQUAL(run.code, CTL_USAGE);
		CU_ASSERT_STRING_EQUAL(run.out, "");
		ctl_run_fini(&run);
	}
}

static void a_prefix_that_looks_like_an_option_stands_behind_two_dashes(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=--wide&count=1",
		  .status = 200,
		  .reply = "{\"count\": 2, \"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("count", "--", "--wide"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "2\n");
	ctl_run_fini(&run);
}

static void a_partition_that_nobody_serves_is_not_waited_for_without_end(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=",
		  .status = 200,
		  .reply = "{\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 20000}" },
		{ .request = "GET /v1/keys?prefix=&after=1.0.0.0",
		  .status = 200,
		  .reply = "{\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 20000}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "no node has served partition 1"));
	ctl_run_fini(&run);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(keys_come_page_by_page_and_steer_no_terminal),
		UNIT_TEST(counts_are_added_up),
		UNIT_TEST(a_list_that_ends_early_is_a_failure),
		UNIT_TEST(an_empty_variable_selects_neither_all_keys_nor_none),
		UNIT_TEST(a_prefix_that_looks_like_an_option_stands_behind_two_dashes),
		UNIT_TEST(a_partition_that_nobody_serves_is_not_waited_for_without_end),
		{ NULL, NULL },
	};

	return unit_run("key_commands", tests);
}
