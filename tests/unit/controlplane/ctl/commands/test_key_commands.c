/* SPDX-License-Identifier: BSD-3-Clause */
/* keys and count, page by page. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <string.h>

#define USERS "GET /v1/keys?prefix=user%3A%20%C3%A4&packed=1"
/* The node that is asked adds this to the pages of its own partitions. */
#define OWN "{\"cluster_id\": \"1\", "
/* This is the packed key "a". */
#define KEY_A "\"packed_base64\": \"AAAAAAAAAAEAAAAAAAAAAAAAAAEBYQ==\", "

#define PAGES                                                                                      \
	{ .request = USERS,                                                                        \
	  .status = 200,                                                                           \
	  .reply = OWN "\"packed_base64\": \"AAAAAAAAAAEAAAAAAAAAAAAAAAMIdXNlcjogw6Q=\", "         \
		       "\"next\": \"0.9.12.1\"}" },                                                \
		{ .request = USERS "&after=0.9.12.1",                                              \
		  .status = 200,                                                                   \
		  .reply = OWN "\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 100}" },  \
		{ .request = USERS "&after=1.0.0.0",                                               \
		  .status = 200,                                                                   \
		  .reply = "{\"packed_base64\": \"AAAAAAAAAAEAAAAAAAAD7wAAAAAGdXNlcgob\", "        \
			   "\"now_ms\": 1000, \"next\": null}" }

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
					"{\"key\":\"user\\n\\u001B\",\"size\":0,\"ttl_ms\":7}\n");
	ctl_run_fini(&run);
}

/* The search for the owners fails, and is not tried again. */
static void pages_are_relayed_if_the_owners_cannot_be_found(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=&packed=1",
		  .status = 200,
		  .reply = "{" KEY_A "\"next\": \"1.0.0.0\"}" },
		{ .request = "GET /v1/cluster", .status = 403, .reply = "{}" },
		{ .request = "GET /v1/keys?prefix=&packed=1&after=1.0.0.0",
		  .status = 200,
		  .reply = "{" KEY_A "\"next\": \"2.0.0.0\"}" },
		{ .request = "GET /v1/keys?prefix=&packed=1&after=2.0.0.0",
		  .status = 200,
		  .reply = "{" KEY_A "\"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "a\na\na\n");
	CU_ASSERT_STRING_EQUAL(run.err, "");
	ctl_run_fini(&run);
}

static void a_page_that_is_cut_off_is_a_failure(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=&packed=1",
		  .status = 200,
		  .reply = "{\"packed_base64\": \"AAAA\", \"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "cannot be read"));
	ctl_run_fini(&run);
}

static void counts_are_added_up(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/keys?prefix=&packed=1&count=1",
		  .status = 200,
		  .reply = OWN "\"count\": 5000000000, \"next\": \"1.0.0.0\"}" },
		{ .request = "GET /v1/keys?prefix=&packed=1&count=1&after=1.0.0.0",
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
		{ .request = "GET /v1/keys?prefix=&packed=1",
		  .status = 200,
		  .reply = OWN KEY_A "\"next\": \"1.0.0.0\"}" },
		{ .request = "GET /v1/keys?prefix=&packed=1&after=1.0.0.0",
		  .status = 503,
		  .reply = "{\"error\": {\"message\": \"its owner is dead\"}}",
		  .times = 2 },
		{ 0 },
	};
	static const struct fake_step nothing[] = { { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("--timeout", "200ms", "keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_STRING_EQUAL(run.out, "a\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "its owner is dead"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, nothing, CTL_WORDS("keys", "a", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_USAGE);
	ctl_run_fini(&run);
}

#define KEYS "GET /v1/keys?prefix=&packed=1"
#define COUNT "GET /v1/keys?prefix=a&packed=1&count=1"

static void a_list_whose_node_is_gone_says_that_it_is_not_complete(void)
{
	static const struct fake_step steps[] = {
		{ .request = KEYS,
		  .status = 200,
		  .reply = OWN KEY_A "\"next\": \"1.0.0.0\"}",
		  .answer = FAKE_GONE },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "not complete: it ends after 1 keys"));
	ctl_run_fini(&run);
}

static void an_interrupted_partition_is_listed_from_its_start(void)
{
	static const struct fake_step steps[] = {
		{ .request = KEYS, .status = 200, .reply = OWN KEY_A "\"next\": \"1.9.12.1\"}" },
		{ .request = KEYS "&after=1.9.12.1", .status = 504, .reply = "{}" },
		{ .request = KEYS "&after=1.0.0.0", .status = 503, .reply = "{}", .times = 3 },
		{ .request = KEYS "&after=1.0.0.0",
		  .status = 200,
		  .reply = OWN KEY_A "\"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("--timeout", "30s", "keys"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "a\na\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "partition 1, whose keys are read again"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("--timeout", "30s", "-o", "json", "largest"));
	CU_ASSERT_STRING_EQUAL(run.out, "{\"key\":\"a\",\"size\":1,\"ttl_ms\":null}\n");
	ctl_run_fini(&run);
}

static void an_interrupted_count_counts_no_key_twice(void)
{
	static const struct fake_step steps[] = {
		{ .request = COUNT,
		  .status = 200,
		  .reply = OWN "\"count\": 5, \"next\": \"1.9.12.1\"}" },
		{ .request = COUNT "&after=1.9.12.1", .status = 503, .reply = "{}" },
		{ .request = COUNT,
		  .status = 200,
		  .reply = OWN "\"count\": 4, \"next\": \"1.8.12.2\"}" },
		{ .request = COUNT "&after=1.8.12.2", .status = 410, .reply = "{}" },
		{ .request = COUNT,
		  .status = 200,
		  .reply = OWN "\"count\": 6, \"next\": \"2.0.0.0\"}" },
		{ .request = COUNT "&after=2.0.0.0", .status = 503, .reply = "{}" },
		{ .request = COUNT "&after=2.0.0.0",
		  .status = 200,
		  .reply = OWN "\"count\": 1, \"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("count", "a"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "7\n");
	ctl_run_fini(&run);
}

static void a_partition_is_not_listed_again_without_end(void)
{
	static const struct fake_step steps[] = {
		{ .request = KEYS, .status = 200, .reply = OWN KEY_A "\"next\": \"1.9.12.1\"}" },
		{ .request = KEYS "&after=1.9.12.1", .status = 503, .reply = "{}" },
		{ .request = KEYS "&after=1.0.0.0",
		  .status = 200,
		  .reply = OWN KEY_A "\"next\": \"1.9.12.1\"}" },
		{ .request = KEYS "&after=1.9.12.1", .status = 503, .reply = "{}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("--timeout", "200ms", "keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "partition 1 fails again and again"));
	ctl_run_fini(&run);
}

static void a_list_does_not_go_on_in_another_cluster(void)
{
	static const struct fake_step steps[] = {
		{ .request = KEYS, .status = 200, .reply = OWN KEY_A "\"next\": \"1.0.0.0\"}" },
		{ .request = KEYS "&after=1.0.0.0", .answer = FAKE_CLOSE },
		{ .request = KEYS "&after=1.0.0.0",
		  .status = 200,
		  .reply = "{\"cluster_id\": \"2\", " KEY_A "\"next\": null}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("keys"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_STRING_EQUAL(run.out, "a\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "another cluster"));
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
		{ .request = "GET /v1/keys?prefix=--wide&packed=1&count=1",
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
		{ .request = "GET /v1/keys?prefix=&packed=1",
		  .status = 200,
		  .reply = OWN "\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 20000}" },
		{ .request = "GET /v1/keys?prefix=&packed=1&after=1.0.0.0",
		  .status = 200,
		  .reply = OWN "\"keys\": [], \"next\": \"1.0.0.0\", \"retry_after_ms\": 20000}" },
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
		UNIT_TEST(pages_are_relayed_if_the_owners_cannot_be_found),
		UNIT_TEST(a_page_that_is_cut_off_is_a_failure),
		UNIT_TEST(counts_are_added_up),
		UNIT_TEST(a_list_that_ends_early_is_a_failure),
		UNIT_TEST(a_list_whose_node_is_gone_says_that_it_is_not_complete),
		UNIT_TEST(an_interrupted_partition_is_listed_from_its_start),
		UNIT_TEST(an_interrupted_count_counts_no_key_twice),
		UNIT_TEST(a_partition_is_not_listed_again_without_end),
		UNIT_TEST(a_list_does_not_go_on_in_another_cluster),
		UNIT_TEST(an_empty_variable_selects_neither_all_keys_nor_none),
		UNIT_TEST(a_prefix_that_looks_like_an_option_stands_behind_two_dashes),
		UNIT_TEST(a_partition_that_nobody_serves_is_not_waited_for_without_end),
		{ NULL, NULL },
	};

	return unit_run("key_commands", tests);
}
