/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl's commands on a cluster: what they ask, print and exit with, however the node answers. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <string.h>

#define JOINING "{\"cluster\": {\"phase\": \"joining\"}}"
#define MEMBER "{\"cluster\": {\"phase\": \"member\", \"alive\": 3}}"
#define REFUSED "{\"error\": {\"message\": \"this node is in a cluster already\"}}"
#define PARTITIONS                                                                                 \
	"{\"partitions\": [{\"partition\": 0, \"owner\": \"a\", \"epoch\": 2, \"state\": "         \
	"\"owned\", \"importer\": null}, {\"partition\": 1, \"owner\": \"b\", \"epoch\": 1, "      \
	"\"state\": \"migrating\", \"importer\": \"a\"}]}"
#define LOAD                                                                                       \
	"{\"partitions\": [{\"partition\": 0, \"operations_per_s\": 1500, \"bytes_per_s\": 2048,"  \
	" \"load\": 1502}, {\"partition\": 1, \"operations_per_s\": null}]}"

static const struct fake_step nothing[] = { { 0 } };

/* `cluster check` also asks for the findings on security. */
#define ALL_SECURITY { .request = "GET /v1/security", .status = 200, .reply = "{}" }

/* ---- looking ---- */

#define SICK                                                                                       \
	"{\"cluster\": {\"name\": \"c\", \"id\": \"0f\", \"phase\": \"member\", \"alive\": 1,"     \
	" \"suspect\": 2, \"dead\": 3, \"partitions\": 64, \"map_version\": \"9\"},"               \
	" \"node\": {\"name\": \"a\", \"generation\": \"5\", \"control\": \"10.0.0.1:7800\","      \
	" \"partitions\": 21, \"sees_majority\": false, \"serving\": false},"                      \
	" \"bus\": {\"port\": 7800}, \"problems\": [{\"kind\": \"minority\", \"text\": \"no "      \
	"majority\"}, {\"kind\": \"dead\", \"text\": \"b is dead\"}]}"

static void status_shows_the_cluster_and_what_is_wrong(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = SICK },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "status"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(
		run.out, "cluster     c, id 0f, this node is member\n"
			 "nodes       1 alive, 2 suspect, 3 dead\n"
			 "partitions  64, 21 of this node, map version 9\n"
			 "node        a, generation 5, bus 10.0.0.1:7800, does not see a majority, "
			 "does not serve\n"
			 "problem     no majority\n"
			 "problem     b is dead\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "status", "-o", "json"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"map_version\": \"9\""));
	ctl_run_fini(&run);
}

static void status_of_a_node_without_bus_says_so(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster",
		  .status = 200,
		  .reply = "{\"node\": {\"name\": \"a\", \"sees_majority\": true, \"serving\": "
			   "true}}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "status"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "bus off, sees a majority, serves\n"));
	ctl_run_fini(&run);
}

static void check_exits_with_no_when_something_is_wrong(void)
{
	static const struct fake_step sick[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = SICK },
		ALL_SECURITY,
		{ 0 },
	};
	static const struct fake_step well[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = "{\"problems\": []}" },
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, sick, CTL_WORDS("cluster", "check"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "problem     no majority\nproblem     b is dead\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, sick, CTL_WORDS("cluster", "check", "--output=json"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"kind\": \"minority\""));
	ctl_run_fini(&run);
	ctl_run_steps(&run, well, CTL_WORDS("cluster", "check"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "all is well\n");
	ctl_run_fini(&run);
}

/* 'line' is NULL if the status must not speak of voters. */
static void expect_voters(const char *reply, const char *line)
{
	const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = reply },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "status"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, line ? line : "\nnode "));
	CU_ASSERT_EQUAL(strstr(run.out, "voters") != NULL, line != NULL);
	ctl_run_fini(&run);
}

static void status_names_the_voters_and_their_leader(void)
{
	expect_voters("{\"table\": {\"voters\": [\"a\", \"b\", \"c\"], \"leader\": \"b\"}}",
		      "\nvoters      a, b, c; b leads\n");
	expect_voters("{\"table\": {\"voters\": [\"a\", 7], \"leader\": null}}",
		      "\nvoters      a, ?; none leads\n");
	expect_voters("{\"table\": {\"voters\": [\"a\"]}, \"node\": {\"sees_majority\": true}}",
		      "a; none leads, or this node does not hear it\n");
	expect_voters("{\"table\": null}", NULL);
	expect_voters(MEMBER, NULL);
}

static void expect_all_advice(const char *text)
{
	static const char *const parts[] = { "b stays empty", "a: a port is open",
					     "1 more failure; why", "of a (1 node) may fail",
					     "node b has used 7 %" };

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
		CU_ASSERT_PTR_NOT_NULL(strstr(text, parts[i]));
}

static void check_tells_every_reader_all_and_advice_fails_nothing(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster",
		  .status = 200,
		  .reply = "{\"problems\": [], \"advice\": [{\"kind\": \"stays_empty\", \"text\": "
			   "\"b stays empty\"}], \"survives\": {\"failures\": 1, \"text\": \"why\", "
			   "\"zones\": [{\"nodes\": [\"a\"], \"text\": \"may fail\"}]}, "
			   "\"room\": {\"fills_first\": \"b\", \"fill_percent\": 7}}" },
		{ .request = "GET /v1/security",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"a\", \"findings\": [{\"kind\": \"port_open\", "
			   "\"text\": \"a port is open\"}]}]}" },
		{ 0 },
	};
	struct ctl_run run;
	json_t *list;

	for (int is_strict = 0; is_strict <= 1; is_strict++) {
		const char *strict = is_strict ? "--strict" : NULL;

		ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", strict));
		CU_ASSERT_EQUAL(run.code, CTL_OK);
		CU_ASSERT_STRING_EQUAL(run.out, "all is well\n");
		expect_all_advice(run.err);
		ctl_run_fini(&run);
		ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", "--wide", strict));
		CU_ASSERT_EQUAL(run.code, CTL_OK);
		expect_all_advice(run.out);
		ctl_run_fini(&run);
		ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", "-ojson", strict));
		CU_ASSERT_EQUAL(run.code, CTL_OK);
		expect_all_advice(run.out);
		list = json_loads(run.out, 0, NULL);
		CU_ASSERT_EQUAL(json_array_size(list), 5);
		for (size_t i = 0; i < json_array_size(list); i++)
			CU_ASSERT(json_is_true(json_object_get(json_array_get(list, i), "advice")));
		json_decref(list);
		ctl_run_fini(&run);
	}
}

static void check_waits_shortly_for_a_member_that_has_just_joined(void)
{
	static const char fenced[] =
		"{\"problems\": [{\"kind\": \"member_fenced\", \"text\": \"b waits\"}]}";
	static const struct fake_step passing[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = fenced, .times = 2 },
		{ .request = "GET /v1/cluster", .status = 200, .reply = "{\"problems\": []}" },
		ALL_SECURITY,
		{ 0 },
	};
	static const struct fake_step staying[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = fenced, .times = 24 },
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, passing, CTL_WORDS("cluster", "check"));
	CU_ASSERT_STRING_EQUAL(run.out, "all is well\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, staying, CTL_WORDS("cluster", "check"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_EQUAL(run.paused_ms, 3105);
	ctl_run_fini(&run);
}

#define MOVING(count, bytes)                                                                       \
	"{\"problems\": [{\"kind\": \"rebalancing\", \"weight\": \"wait\", \"text\": \"" count     \
	" move to n2\"}], \"progress\": {\"kind\": \"join\", \"node\": \"n2\", \"bytes\": " bytes  \
	", \"bytes_expected\": 4096, \"bytes_per_s\": 1024, \"eta_ms\": 2500, "                    \
	"\"partitions_left\": " count "}}"
#define ANSWER(text, ...) { .request = "GET /v1/cluster", .status = 200, .reply = text, __VA_ARGS__ }
/* A node of release 0.7.0 gives no weight. */
#define NOTICE "{\"problems\": [{\"kind\": \"k\", \"text\": \"n1 is late\", \"notice\": true}]}"

static void a_wait_prints_each_change_once_and_ends_with_the_first_pass(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster",
		  .status = 503,
		  .reply = "{\"error\": {\"message\": \"it starts\", \"phase\": \"starting\"}}",
		  .times = 3 },
		ANSWER(MOVING("12", "0"), .times = 3),
		ANSWER(MOVING("9", "1024"), .times = 30),
		ANSWER(NOTICE, .times = 2),
		ANSWER("{\"problems\": [], \"progress\": null}"),
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", "--strict", "--wait", "10m"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "all is well\n");
	CU_ASSERT_STRING_EQUAL(strstr(run.err, " answered") ?: "",
			       " answered 503: it starts\n"
			       "wait        12 move to n2\n"
			       "progress    join of n2: 1.0 KiB of 4.0 KiB at 1.0 KiB/s, 9 partitions "
			       "and about 3s left\n"
			       "notice      n1 is late\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps,
		      CTL_WORDS("cluster", "check", "--wait=10m", "--strict", "--wide", "-ojson"));
	CU_ASSERT_STRING_EQUAL(run.out, "[]\n");
	ctl_run_fini(&run);
}

static void a_rate_that_is_not_known_is_left_out(void)
{
	static const struct fake_step steps[] = {
		ANSWER("{\"problems\": [{\"kind\": \"rebalancing\", \"text\": \"moving\"}], "
		       "\"progress\": {\"kind\": \"join\", \"bytes\": 1024, \"bytes_expected\": "
		       "4096, \"bytes_per_s\": 0, \"eta_ms\": null, \"partitions_left\": 9}}",
		       .times = 30),
		ANSWER("{\"problems\": []}"),
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", "--strict", "--wait", "1m"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "join: 1.0 KiB of 4.0 KiB, 9 partitions left\n"));
	ctl_run_fini(&run);
}

static void a_wait_that_is_over_says_what_is_still_wrong(void)
{
	static const struct fake_step notice[] = { ANSWER(NOTICE), ALL_SECURITY, { 0 } };
	static const struct fake_step gone[] = { ANSWER(SICK, .answer = FAKE_GONE), { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, notice, CTL_WORDS("cluster", "check", "--wait", "10m"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_EQUAL(run.paused_ms, 0);
	ctl_run_fini(&run);
	ctl_run_steps(&run, notice, CTL_WORDS("cluster", "check", "--strict", "--wait", "0"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "notice      n1 is late\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "still fails"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, gone, CTL_WORDS("cluster", "check", "--wait", "20s"));
	CU_ASSERT_EQUAL(run.code, CTL_UNREACHABLE);
	CU_ASSERT(run.paused_ms >= 20000 && run.paused_ms <= 20200);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "does not answer after 20s"));
	ctl_run_fini(&run);
}

static void a_wait_ends_at_once_at_a_refusal_or_a_bad_time(void)
{
	static const struct fake_step refused[] = {
		{ .request = "GET /v1/cluster", .status = 401, .reply = "{}" },
		{ 0 },
	};
	static const char *const times[] = { nullptr, "soon", "-1", "1m30s", "--strict" };
	struct ctl_run run;

	ctl_run_steps(&run, refused, CTL_WORDS("cluster", "check", "--wait", "1s"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "--token-file"));
	ctl_run_fini(&run);
	for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
		ctl_run_steps(&run, nothing, CTL_WORDS("cluster", "check", "--wait", times[i]));
		CU_ASSERT_EQUAL(run.code, CTL_USAGE);
		CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "--wait needs a time with one number"));
		ctl_run_fini(&run);
	}
}

static void a_claim_returns_when_the_partition_is_served(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/partitions/claim", "{\"partition\": 3, \"accept_data_loss\": true}",
		  200, "{\"claimed\": 1, \"claims_pending\": 1}", 0, 0 },
		{ "GET /v1/cluster", NULL, 200, "{\"claims_pending\": 1}", 0, 2 },
		{ "GET /v1/cluster", NULL, 200, "{\"claims_pending\": 0}", 0, 0 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("partition", "claim", "3", "--accept-data-loss"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "claimed: 1\n");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "the cluster at 127.0.0.1:"));
	CU_ASSERT_PTR_NULL(strstr(run.err, "a majority of the voters"));
	ctl_run_fini(&run);
}

static void lost_items_can_be_left_out_of_the_check(void)
{
	static const struct fake_step lost[] = {
		{ .request = "GET /v1/cluster",
		  .status = 200,
		  .reply = "{\"problems\": [{\"kind\": \"items_lost\", \"text\": \"b lost 5\"}]}" },
		ALL_SECURITY,
		{ 0 },
	};
	static const struct fake_step sick[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = SICK },
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, lost, CTL_WORDS("cluster", "check"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	ctl_run_fini(&run);
	ctl_run_steps(&run, lost, CTL_WORDS("cluster", "check", "--accept-data-loss"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "all is well\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, sick, CTL_WORDS("cluster", "check", "--accept-data-loss"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	ctl_run_fini(&run);
}

static void nodes_are_listed_with_a_mark_at_the_one_asked(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/nodes",
		  .status = 200,
		  .reply =
			  "{\"self\": \"a\", \"nodes\": [{\"name\": \"a\", \"state\": \"alive\","
			  " \"says\": \"leaving\", \"control\": \"10.0.0.1:7800\", \"data\":"
			  " \"10.0.1.1:7700\", \"workers\": 2, \"weight\": 100, \"partitions\": 40,"
			  " \"importing\": 1, \"migrating\": 2, \"items\": 12000, \"item_bytes\":"
			  " 2048, \"operations_per_s\": 7}, {\"name\": \"b\", \"state\": "
			  "\"dead\","
			  " \"says\": \"ready\"}]}" },
		{ .request = "GET /v1/load",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"a\", \"operations_per_s\": 1500}]}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("nodes"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(
		run.out, "NODE  STATE    DATA           OWNS  IN  OUT  ITEMS   BYTES  OPS/S\n"
			 "a     leaving  10.0.1.1:7700    40   1    2  12.0K  2.0KiB   1.5K\n"
			 "b     dead     -                 0   -    -      -       -      -\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("nodes", "-ojson"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"operations_per_s\": 1500"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"self\": \"a\""));
	ctl_run_fini(&run);
}

static void wide_nodes_have_their_release_and_port(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/nodes",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"new\"}, {\"name\": \"silent\"}]}" },
		{ .request = "GET /v1/load", .status = 200, .reply = "{}" },
		{ .request = "GET /v1/overview",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"silent\", \"error\": \"no answer\"},"
			   " {\"name\": \"new\","
			   " \"error\": null, \"release\": \"0.7.0\", \"port_kind\": "
			   "\"af_xdp\"}]}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("nodes", "--wide"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "WEIGHT  BUS  RELEASE  PORT\nnew "));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "0.7.0    af_xdp\nsilent "));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "-    -        -\n"));
	ctl_run_fini(&run);
}

static void no_old_secrets_are_reported_only_if_all_nodes_have_looked(void)
{
	static const struct {
		const char *reply;
		enum ctl_exit code;
		const char *text;
	} rows[] = {
		{ "{\"secrets_unchecked\": [], \"history_s\": 90, \"old_secret_users\": [\"web\"]}",
		  CTL_OK,
		  "no connection or session has an old secret\nthe nodes know an old secret of the "
		  "user web\nthe nodes do not know programs that "
		  "are not connected now, and may have forgotten sessions that have been idle for "
		  "over 1m 30s\n" },
		{ "{\"secrets_unchecked\": [], \"history_s\": 90, \"old_secret_users\": []}",
		  CTL_OK, "no node knows an old secret" },
		{ "{\"secrets_unchecked\": [], \"history_s\": 9000, \"silent_with_old_secret\": "
		  "[{\"address\": \"10.0.0.7:1\", \"secret\": \"old\", \"idle_s\": 7200}]}",
		  CTL_OK, "10.0.0.7:1  -     old " },
		{ "{\"with_old_secret\": [{\"secret\": \"removed\"}]}", CTL_OK,
		  "whose secret was removed are denied" },
		{ "{\"secrets_unchecked\": [\"b\"], \"history_s\": 9, \"nodes\": [{\"name\": "
		  "\"b\", "
		  "\"gap\": \"does not answer\"}]}",
		  CTL_ERROR, "because node b does not answer" },
		/* This is what a node of release 0.7.0 says, whatever its data port has. */
		{ "{\"with_old_secret\": [], \"secrets_unchecked\": []}", CTL_ERROR,
		  "release 0.7.0" },
		{ "{\"by_requests\": []}", CTL_ERROR, "cannot tell who has an old secret" },
	};
	struct ctl_run run;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct fake_step steps[] = {
			{ .request = "GET /v1/clients", .status = 200, .reply = rows[i].reply },
			{ 0 },
		};

		ctl_run_steps(&run, steps, CTL_WORDS("clients", "--old-secrets"));
		CU_ASSERT_EQUAL(run.code, rows[i].code);
		CU_ASSERT_PTR_NOT_NULL(
			strstr(run.code == CTL_OK ? run.out : run.err, rows[i].text));
		ctl_run_fini(&run);
	}
}

static void a_shortened_list_of_old_secrets_says_so(void)
{
	static const struct {
		const char *counts;
		const char *remark;
	} rows[] = {
		{ "\"with_old_secret_count\": 1", "" },
		{ "\"with_old_secret_count\": 30, \"silent_with_old_secret_count\": 2",
		  "these are 1 of 32 rows; --all shows up to 5,000\n" },
		{ "\"with_old_secret_count\": 4096, \"has_dropped_clients\": true",
		  "these are 1 of at least 4096 rows; --all shows up to 5,000\n"
		  "a node has more clients than it can tell apart, so some may be missing\n" },
	};
	char reply[256];
	const struct fake_step steps[] = {
		{ .request = "GET /v1/clients", .status = 200, .reply = reply },
		{ 0 },
	};
	struct ctl_run run;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(reply, sizeof(reply), "{\"with_old_secret\": [{}], %s}", rows[i].counts);
		ctl_run_steps(&run, steps, CTL_WORDS("clients", "--old-secrets"));
		CU_ASSERT_STRING_EQUAL(run.err, rows[i].remark);
		ctl_run_fini(&run);
	}
}

static void partitions_are_listed_all_or_of_one_node(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/partitions", .status = 200, .reply = PARTITIONS },
		{ .request = "GET /v1/load", .status = 200, .reply = LOAD },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("partitions"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out,
			       "PARTITION  OWNER  EPOCH  STATE      MOVES-TO  OPS/S  BYTES/S\n"
			       "        0  a          2  owned      -          1.5K   2.0KiB\n"
			       "        1  b          1  migrating  a             -        -\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("partitions", "--of", "a"));
	CU_ASSERT_STRING_EQUAL(run.out,
			       "PARTITION  OWNER  EPOCH  STATE  MOVES-TO  OPS/S  BYTES/S\n"
			       "        0  a          2  owned  -          1.5K   2.0KiB\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("partitions", "-o", "json"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"load\": 1502"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"importer\": \"a\""));
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("partitions", "--of", "a", "-o", "json"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"owner\": \"a\""));
	CU_ASSERT_PTR_NULL(strstr(run.out, "\"owner\": \"b\""));
	ctl_run_fini(&run);
}

static void partitions_are_listed_when_their_load_is_not_known(void)
{
	static const int statuses[] = { 404, 503, 504 };
	struct ctl_run run;

	for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++) {
		const struct fake_step steps[] = {
			{ .request = "GET /v1/partitions", .status = 200, .reply = PARTITIONS },
			{ .request = "GET /v1/load", .status = statuses[i], .reply = "{}" },
			{ 0 },
		};

		ctl_run_steps(&run, steps, CTL_WORDS("partitions", "-ojson"));
		CU_ASSERT_EQUAL(run.code, CTL_OK);
		CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"load\": null"));
		CU_ASSERT_STRING_EQUAL(run.err, "");
		ctl_run_fini(&run);
	}
}

static void a_node_without_partitions_is_not_one_that_is_not_there(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/partitions", .status = 200, .reply = PARTITIONS },
		{ .request = "GET /v1/load", .status = 200, .reply = LOAD },
		{ .request = "GET /v1/nodes",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"a\"}, {\"name\": \"new\"}]}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("partitions", "--of", "new"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out,
			       "PARTITION  OWNER  EPOCH  STATE  MOVES-TO  OPS/S  BYTES/S\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("partitions", "--of", "nobody"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "");
	CU_ASSERT_STRING_EQUAL(run.err,
			       "godwitctl: no node 'nobody': godwitctl nodes lists them\n");
	ctl_run_fini(&run);
}

/* ---- wrong usage ---- */

static void words_that_are_too_many_or_missing_are_refused_before_anything_is_sent(void)
{
	static const char *const lines[][6] = {
		{ "cluster", "status", "x" },
		{ "cluster", "check", "x" },
		{ "cluster", "key", "x" },
		{ "cluster", "create", "x" },
		{ "cluster", "join" },
		{ "cluster", "leave", "now" },
		{ "cluster", "leave", "--cancel", "--no-wait" },
		{ "cluster", "remove" },
		{ "cluster", "remove", "a", "b" },
		{ "cluster", "reload-keys", "x" },
		{ "nodes", "x" },
		{ "partitions", "x" },
		{ "partitions", "--of" },
		{ "partitions", "--of", "a", "b" },
		{ "partition", "claim" },
		{ "partition", "claim", "x", "--accept-data-loss" },
		{ "partition", "claim", "-1", "--accept-data-loss" },
		{ "partition", "claim", "7x", "--accept-data-loss" },
		{ "partition", "claim", "1", "2", "--accept-data-loss" },
		{ "partition", "claim", "99999999999999999999", "--accept-data-loss" },
		{ "partition", "claim", "--of", "--accept-data-loss" },
	};
	struct ctl_run run;

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		ctl_run_steps(&run, nothing, lines[i]);
		CU_ASSERT_EQUAL(run.code, CTL_USAGE);
		CU_ASSERT_STRING_EQUAL(run.out, "");
		CU_ASSERT_EQUAL(strncmp(run.err, "godwitctl: ", 11), 0);
		CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "\nusage: godwitctl "));
		ctl_run_fini(&run);
	}
}

/* ---- forming ---- */

static void keys_are_64_hexadecimal_digits_and_never_the_same(void)
{
	struct ctl_run a, b;

	ctl_run_steps(&a, nothing, CTL_WORDS("cluster", "key"));
	ctl_run_steps(&b, nothing, CTL_WORDS("cluster", "key"));
	CU_ASSERT_EQUAL(a.out_size, 65);
	CU_ASSERT_EQUAL(strspn(a.out, "0123456789abcdef"), 64);
	CU_ASSERT_EQUAL(a.out[64], '\n');
	CU_ASSERT_STRING_NOT_EQUAL(a.out, b.out);
	ctl_run_fini(&a);
	ctl_run_fini(&b);
}

static void create_says_done_only_when_it_is(void)
{
	static const struct fake_step done[] = {
		{ "POST /v1/cluster/create", "{}", 200, "{\"phase\": \"member\"}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step refused[] = {
		{ "POST /v1/cluster/create", "{}", 409, REFUSED, 0, 0 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, done, CTL_WORDS("cluster", "create"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "created: this node is the first member\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, refused, CTL_WORDS("cluster", "create"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "answered 409: this node is in a cluster already"));
	ctl_run_fini(&run);
}

#define JOIN_STEP                                                                                  \
	{                                                                                          \
		"POST /v1/cluster/join", "{\"seeds\": [\"10.0.0.1:7800\", \"10.0.0.2:7800\"]}",    \
			200, "{\"phase\": \"joining\"}", 0, 0                                      \
	}
#define LOOK(status_, reply_, answer_, times_)                                                     \
	{                                                                                          \
		"GET /v1/cluster", NULL, status_, reply_, answer_, times_                          \
	}
#define JOIN CTL_WORDS("cluster", "join", "10.0.0.1:7800", "10.0.0.2:7800")

static void join_waits_until_the_node_is_a_member(void)
{
	static const struct fake_step steps[] = {
		JOIN_STEP,
		LOOK(200, JOINING, FAKE_REPLY, 3),
		LOOK(200, MEMBER, FAKE_REPLY, 1),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, JOIN);
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "joined: 3 nodes alive\n");
	CU_ASSERT_EQUAL(run.paused_ms, 600);
	ctl_run_fini(&run);
}

static void join_tells_why_it_was_refused_and_when_it_takes_too_long(void)
{
	static const struct fake_step refused[] = {
		JOIN_STEP,
		LOOK(200,
		     "{\"cluster\": {\"phase\": \"waiting\", \"join_reason\": \"another key\"}}",
		     FAKE_REPLY, 1),
		{ 0 },
	};
	static const struct fake_step endless[] = {
		JOIN_STEP,
		LOOK(200, JOINING, FAKE_REPLY, 150),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, refused, JOIN);
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_STRING_EQUAL(run.err, "godwitctl: not joined: another key\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, endless, JOIN);
	CU_ASSERT_EQUAL(run.code, CTL_UNKNOWN);
	CU_ASSERT_EQUAL(run.paused_ms, 30000);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "no member answered within 30 s"));
	ctl_run_fini(&run);
}

/* Joining has begun: "nothing was done" would be wrong. */
static void join_is_in_doubt_when_the_node_falls_silent_meanwhile(void)
{
	static const struct fake_step steps[] = {
		JOIN_STEP,
		LOOK(200, JOINING, FAKE_GONE, 1),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, JOIN);
	CU_ASSERT_EQUAL(run.code, CTL_UNKNOWN);
	CU_ASSERT_STRING_EQUAL(run.out, "");
	ctl_run_fini(&run);
}

/* ---- leaving ---- */

#define LEAVE_STEP                                                                                 \
	{                                                                                          \
		"POST /v1/cluster/leave", "{\"cancel\": false}", 200, "{}", 0, 0                   \
	}

#define WATCH(status_, phase, answer_, times_)                                                     \
	LOOK(status_, "{\"cluster\": {\"phase\": \"" phase "\"}, \"has_waited\": true}", answer_,  \
	     times_)

static void leave_ends_with_the_last_answer_of_the_node(void)
{
	static const struct fake_step steps[] = {
		LEAVE_STEP,
		WATCH(200, "leaving", FAKE_REPLY, 2),
		WATCH(200, "left", FAKE_REPLY, 1),
		LOOK(503, "{\"error\": {\"message\": \"busy\", \"phase\": \"stopping\"}}",
		     FAKE_REPLY, 3),
		LOOK(503, "{\"error\": {\"message\": \"busy\", \"phase\": \"stopping\"}}",
		     FAKE_GONE, 1),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "leave"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "left: the node has given everything away and ended\n");
	CU_ASSERT_STRING_EQUAL(run.err, "");
	CU_ASSERT_EQUAL(run.paused_ms,
			4 * 40); /* It pauses only while the node writes its files. */
	ctl_run_fini(&run);
}

static void leave_does_not_take_a_crash_for_its_end(void)
{
	static const struct fake_step steps[] = { LEAVE_STEP,
						  WATCH(200, "leaving", FAKE_GONE, 1),
						  { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "leave"));
	CU_ASSERT_EQUAL(run.code, CTL_UNKNOWN);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "ended before it said that it had left"));
	ctl_run_fini(&run);
}

static void leave_takes_one_look_without_an_answer_for_none(void)
{
	static const struct fake_step steps[] = {
		LEAVE_STEP,
		WATCH(0, "", FAKE_CLOSE, 2),
		WATCH(200, "left", FAKE_GONE, 1),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "leave"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	ctl_run_fini(&run);
}

static void leave_tells_when_the_node_stays_or_does_not_tell(void)
{
	static const struct fake_step cancelled[] = {
		LEAVE_STEP,
		WATCH(200, "member", FAKE_REPLY, 1),
		{ 0 },
	};
	static const struct fake_step refused[] = {
		LEAVE_STEP,
		LOOK(401, REFUSED, FAKE_REPLY, 1),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, cancelled, CTL_WORDS("cluster", "leave"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.err, "godwitctl: the node stays: leaving was cancelled\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, refused, CTL_WORDS("cluster", "leave"));
	CU_ASSERT_EQUAL(run.code, CTL_ERROR);
	CU_ASSERT_STRING_EQUAL(
		run.err,
		"godwitctl: cannot see how far the node is: run godwitctl cluster status\n");
	ctl_run_fini(&run);
}

static void leave_can_be_begun_only_and_cancelled(void)
{
	static const struct fake_step begin[] = { LEAVE_STEP, { 0 } };
	static const struct fake_step cancel[] = {
		{ "POST /v1/cluster/leave", "{\"cancel\": true}", 200, "{}", 0, 0 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, begin, CTL_WORDS("cluster", "leave", "--no-wait"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	ctl_run_fini(&run);
	ctl_run_steps(&run, cancel, CTL_WORDS("cluster", "leave", "--cancel"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	ctl_run_fini(&run);
}

static void remove_and_reload_keys_send_what_they_say(void)
{
	static const struct fake_step removed[] = {
		{ "POST /v1/cluster/remove", "{\"node\": \"b\"}", 200, "{}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step unknown[] = {
		{ "POST /v1/cluster/remove", "{\"node\": \"c\"}", 404,
		  "{\"error\": {\"message\": \"no node is called c\"}}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step reloaded[] = {
		{ "POST /v1/cluster/reload-keys", "{}", 200, "{}", 0, 0 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, removed, CTL_WORDS("cluster", "remove", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "removed: b\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, unknown, CTL_WORDS("cluster", "remove", "c"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "");
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "answered 404: no node is called c\n"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, reloaded, CTL_WORDS("cluster", "reload-keys"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	ctl_run_fini(&run);
}

/* ---- claims ---- */

static void a_claim_is_sent_only_by_someone_who_accepts_the_loss(void)
{
	static const struct fake_step one[] = {
		{ "POST /v1/partitions/claim", "{\"partition\": 7, \"accept_data_loss\": true}",
		  200, "{\"claimed\": 1}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step all[] = {
		{ "POST /v1/partitions/claim", "{\"of\": \"b\", \"accept_data_loss\": true}", 200,
		  "{\"claimed\": 21}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step alive[] = {
		{ "POST /v1/partitions/claim", "{\"of\": \"b\", \"accept_data_loss\": true}", 409,
		  "{\"error\": {\"message\": \"b is alive\"}}", 0, 0 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, nothing, CTL_WORDS("partition", "claim", "7"));
	CU_ASSERT_EQUAL(run.code, CTL_USAGE);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "add --accept-data-loss if you accept that"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, one, CTL_WORDS("partition", "claim", "7", "--accept-data-loss"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "claimed: 1\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, all,
		      CTL_WORDS("partition", "claim", "--accept-data-loss", "--of", "b", "-ojson"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out, "{\n  \"claimed\": 21\n}\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, alive,
		      CTL_WORDS("partition", "claim", "--accept-data-loss", "--of", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	CU_ASSERT_STRING_EQUAL(run.out, "");
	ctl_run_fini(&run);
}

static void a_claim_waits_as_long_as_the_node_says(void)
{
	static const struct fake_step steps[] = {
		{ "POST /v1/partitions/claim", "{\"of\": \"b\", \"accept_data_loss\": true}", 409,
		  "{\"error\": {\"message\": \"b may still serve for 7 s\", \"retry_after_s\": 7}}",
		  0, 0 },
		{ "POST /v1/partitions/claim", "{\"of\": \"b\", \"accept_data_loss\": true}", 200,
		  "{\"claimed\": 21}", 0, 0 },
		{ 0 },
	};
	static const struct fake_step endless[] = {
		{ "POST /v1/partitions/claim", "{\"of\": \"b\", \"accept_data_loss\": true}", 409,
		  "{\"error\": {\"message\": \"not yet\", \"retry_after_s\": 100}}", 0, 4 },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps,
		      CTL_WORDS("partition", "claim", "--accept-data-loss", "--of", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_EQUAL(run.paused_ms, 7000);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "b may still serve for 7 s"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "waiting for 7 s"));
	CU_ASSERT_STRING_EQUAL(run.out, "claimed: 21\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, endless,
		      CTL_WORDS("partition", "claim", "--accept-data-loss", "--of", "b"));
	CU_ASSERT_EQUAL(run.code, CTL_NO);
	ctl_run_fini(&run);
}

/* A node that dies while it claims may have done so. */
static void what_was_sent_and_not_answered_is_in_doubt(void)
{
	static const struct fake_step claim[] = {
		{ "POST /v1/partitions/claim", "{\"partition\": 7, \"accept_data_loss\": true}", 0,
		  NULL, FAKE_CLOSE, 0 },
		{ 0 },
	};
	static const struct fake_step look[] = { LOOK(0, NULL, FAKE_CLOSE, 1), { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, claim, CTL_WORDS("partition", "claim", "7", "--accept-data-loss"));
	CU_ASSERT_EQUAL(run.code, CTL_UNKNOWN);
	ctl_run_fini(&run);
	ctl_run_steps(&run, look, CTL_WORDS("cluster", "status"));
	CU_ASSERT_EQUAL(run.code, CTL_UNREACHABLE);
	ctl_run_fini(&run);
}

/* No terminal is steered by what a node answers; scripts get all of it, in JSON. */
static void what_a_node_answers_is_printed_safely(void)
{
	static const char problem[] = "{\"problems\": [{\"text\": \"\\u001b[2J\\n\\u009b\"}]}";
	static const char refusal[] = "{\"error\": {\"message\": \"\\u001b]0;owned\\u0007\\n\"}}";
	const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster", .status = 200, .reply = problem },
		ALL_SECURITY,
		{ .request = NULL }
	};
	const struct fake_step refused[] = {
		{ .request = "GET /v1/cluster", .status = 400, .reply = refusal },
		{ .request = NULL }
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check"));
	CU_ASSERT_STRING_EQUAL(run.out, "problem     \\x1b[2J\\x0a\\xc2\\x9b\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check", "--output", "json"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\\u001B[2J\\n"));
	ctl_run_fini(&run);
	ctl_run_steps(&run, refused, CTL_WORDS("cluster", "check"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "answered 400: \\x1b]0;owned\\x07\\x0a\n"));
	ctl_run_fini(&run);
}

static void effects_stand_under_their_cause(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/cluster",
		  .status = 200,
		  .reply = "{\"problems\": [{\"kind\": \"x\", \"text\": \"one\", \"cause\": \"y\"},"
			   "{\"kind\": \"y\", \"text\": \"two\"}, {\"kind\": \"y\", \"text\": "
			   "\"three\"}]}" },
		ALL_SECURITY,
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("cluster", "check"));
	CU_ASSERT_STRING_EQUAL(run.out, "problem     two\n  related   one\nproblem     three\n");
	ctl_run_fini(&run);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(status_shows_the_cluster_and_what_is_wrong),
		UNIT_TEST(status_of_a_node_without_bus_says_so),
		UNIT_TEST(check_exits_with_no_when_something_is_wrong),
		UNIT_TEST(lost_items_can_be_left_out_of_the_check),
		UNIT_TEST(nodes_are_listed_with_a_mark_at_the_one_asked),
		UNIT_TEST(wide_nodes_have_their_release_and_port),
		UNIT_TEST(no_old_secrets_are_reported_only_if_all_nodes_have_looked),
		UNIT_TEST(a_shortened_list_of_old_secrets_says_so),
		UNIT_TEST(partitions_are_listed_all_or_of_one_node),
		UNIT_TEST(partitions_are_listed_when_their_load_is_not_known),
		UNIT_TEST(a_node_without_partitions_is_not_one_that_is_not_there),
		UNIT_TEST(words_that_are_too_many_or_missing_are_refused_before_anything_is_sent),
		UNIT_TEST(keys_are_64_hexadecimal_digits_and_never_the_same),
		UNIT_TEST(create_says_done_only_when_it_is),
		UNIT_TEST(join_waits_until_the_node_is_a_member),
		UNIT_TEST(join_tells_why_it_was_refused_and_when_it_takes_too_long),
		UNIT_TEST(join_is_in_doubt_when_the_node_falls_silent_meanwhile),
		UNIT_TEST(leave_ends_with_the_last_answer_of_the_node),
		UNIT_TEST(leave_does_not_take_a_crash_for_its_end),
		UNIT_TEST(leave_takes_one_look_without_an_answer_for_none),
		UNIT_TEST(leave_tells_when_the_node_stays_or_does_not_tell),
		UNIT_TEST(leave_can_be_begun_only_and_cancelled),
		UNIT_TEST(remove_and_reload_keys_send_what_they_say),
		UNIT_TEST(a_claim_is_sent_only_by_someone_who_accepts_the_loss),
		UNIT_TEST(check_tells_every_reader_all_and_advice_fails_nothing),
		UNIT_TEST(a_wait_prints_each_change_once_and_ends_with_the_first_pass),
		UNIT_TEST(a_rate_that_is_not_known_is_left_out),
		UNIT_TEST(a_wait_that_is_over_says_what_is_still_wrong),
		UNIT_TEST(a_wait_ends_at_once_at_a_refusal_or_a_bad_time),
		UNIT_TEST(check_waits_shortly_for_a_member_that_has_just_joined),
		UNIT_TEST(a_claim_returns_when_the_partition_is_served),
		UNIT_TEST(a_claim_waits_as_long_as_the_node_says),
		UNIT_TEST(what_was_sent_and_not_answered_is_in_doubt),
		UNIT_TEST(what_a_node_answers_is_printed_safely),
		UNIT_TEST(status_names_the_voters_and_their_leader),
		UNIT_TEST(effects_stand_under_their_cause),
		{ NULL, NULL },
	};

	return unit_run("ctl_cluster_commands", tests);
}
