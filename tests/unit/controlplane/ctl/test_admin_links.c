/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks when a command keeps its connection, and which requests it sends again. */
#include <string.h>

#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#define SAVE CTL_WORDS("snapshot", "save")
#define CREATE CTL_WORDS("cluster", "create")

static constexpr char SAVING[] = "{\"nodes\": [{\"state\": \"saving\"}]}";
static constexpr char SAVED[] = "{\"nodes\": []}";
static constexpr char LATER[] = "{\"error\": {\"message\": \"later\", \"retry_after_s\": 1}}";

static void expect_run(const struct fake_step *steps, const char *const *words, enum ctl_exit code,
		       uint32_t connections)
{
	struct ctl_run run;

	ctl_run_steps(&run, steps, words);
	CU_ASSERT_EQUAL(run.code, code);
	CU_ASSERT_EQUAL(run.connections, connections);
	ctl_run_fini(&run);
}

static void a_command_asks_all_on_one_connection(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/snapshot", "{}", 200, SAVING, FAKE_KEEP, 1 },
		{ "GET /v1/snapshot", nullptr, 200, SAVING, FAKE_KEEP, 3 },
		{ "GET /v1/snapshot", nullptr, 200, SAVED, FAKE_KEEP, 1 },
		{},
	};

	expect_run(steps, SAVE, CTL_OK, 1);
}

static void a_question_is_repeated_if_its_kept_connection_fails(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/snapshot", "{}", 200, SAVING, FAKE_KEEP, 1 },
		{ .request = "GET /v1/snapshot", .answer = FAKE_CLOSE },
		{ "GET /v1/snapshot", nullptr, 200, SAVED, FAKE_KEEP, 1 },
		{},
	};

	expect_run(steps, SAVE, CTL_OK, 2);
}

static void a_question_is_repeated_only_once(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/snapshot", "{}", 200, SAVING, FAKE_KEEP, 1 },
		{ .request = "GET /v1/snapshot", .answer = FAKE_CLOSE, .times = 2 },
		{},
	};

	expect_run(steps, SAVE, CTL_UNREACHABLE, 2);
}

static void an_order_is_not_repeated_if_its_kept_connection_fails(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/cluster/create", "{}", 409, LATER, FAKE_KEEP, 1 },
		{ .request = "POST /v1/cluster/create", .body = "{}", .answer = FAKE_CLOSE },
		{},
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CREATE);
	CU_ASSERT_EQUAL(run.code, CTL_UNKNOWN);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "closed the connection before it answered"));
	ctl_run_fini(&run);
}

static void an_order_avoids_a_connection_that_the_node_has_closed(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/cluster/create", "{}", 409, LATER, FAKE_DROP, 1 },
		{ "POST /v1/cluster/create", "{}", 200, "{}", FAKE_KEEP, 1 },
		{},
	};

	expect_run(steps, CREATE, CTL_OK, 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_command_asks_all_on_one_connection),
		UNIT_TEST(a_question_is_repeated_if_its_kept_connection_fails),
		UNIT_TEST(a_question_is_repeated_only_once),
		UNIT_TEST(an_order_is_not_repeated_if_its_kept_connection_fails),
		UNIT_TEST(an_order_avoids_a_connection_that_the_node_has_closed),
		{},
	};

	return unit_run("admin_links", tests);
}
