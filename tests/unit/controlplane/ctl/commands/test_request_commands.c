/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl latency, slow, hot, memory, largest and top: what they ask, and what people read. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/text/screen.h"
#include "controlplane/ctl/text/table.h"

#define GET(path, text) { .request = "GET " path, .status = 200, .reply = (text) }

/* ---- latency ---- */

#define TIMES(name, count)                                                                         \
	"{\"name\": \"" name "\", \"count\": " count ", \"mean_us\": 1.25, \"p50_us\": 0.96, "     \
	"\"p90_us\": 12.3, \"p99_us\": 1234.5, \"p999_us\": 2500000}"

static void latency_shows_recent_times_or_all(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/latency",
		    "{\"recent\": {\"ms\": 7000, \"times\": [" TIMES("all", "5") ", " TIMES(
			    "parked", "1") "]}, "
					   "\"total\": {\"times\": [" TIMES("all", "99") "]}}"),
		{ 0 }
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("latency"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(run.out,
			       "last 7s\n"
			       "OPERATION             COUNT   MEAN    P50   P90    P99  P99.9\n"
			       "all                       5  1.2us  1.0us  12us  1.2ms   2.5s\n"
			       "(waiting-for-a-move)      1  1.2us  1.0us  12us  1.2ms   2.5s\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("latency", "--total"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\nall           99 "));
	ctl_run_fini(&run);
}

static void an_idle_node_says_so(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/latency", "{\"recent\": {\"ms\": 7000, \"times\": []}}"), { 0 }
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("latency"));
	CU_ASSERT_STRING_EQUAL(run.out,
			       "last 7s\nno requests; --total shows all since the node started\n");
	ctl_run_fini(&run);
}

static void times_have_two_figures(void)
{
	static const struct {
		double us;
		const char *text;
	} rows[] = { { 0, "0.0us" },    { 0.14, "0.1us" },  { 9.94, "9.9us" },
		     { 9.96, "10us" },  { 999.4, "999us" }, { 999.6, "1.0ms" },
		     { 12345, "12ms" }, { 999600, "1.0s" }, { 5e9, "5000s" } };
	char text[TABLE_NUMBER_SIZE];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		CU_ASSERT_STRING_EQUAL(table_latency(text, rows[i].us), rows[i].text);
}

/* ---- slow ---- */

#define SLOW                                                                                       \
	"{\"limit_us\": 10000, \"requests\": ["                                                    \
	" {\"at_unix_ms\": 1764000000123, \"us\": 25000, \"requests\": 3, \"node\": \"a\","        \
	"  \"cause\": \"move\", \"client\": \"10.77.0.1:4000\", \"operation\": \"get\","           \
	"  \"key_base64\": \"dXNlcgob\"},"                                                         \
	" {\"at_unix_ms\": 1764000000000, \"us\": 10001, \"requests\": 1, \"node\": \"b\","        \
	"  \"cause\": \"worker\", \"client\": null, \"operation\": null}],"                        \
	" \"nodes\": [{\"name\": \"a\", \"error\": null}, {\"name\": \"c\", \"error\": \"old\"}]}"

static void slow_shows_who_waited_why(void)
{
	static const struct fake_step steps[] = { GET("/v1/slow", SLOW), { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("slow"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(
		run.out,
		"no answer from c: old\n"
		"WHEN             TOOK  COUNT  NODE  CAUSE  CLIENT     OP   KEY\n"
		"11-24T16:00:00Z  25ms      3  a     move   10.77.0.1  get  user\\x0a\\x1b\n"
		"11-24T16:00:00Z  10ms      1  b     busy   -          -    -\n");
	ctl_run_fini(&run);
}

static void the_limit_is_set_in_microseconds(void)
{
	static const struct fake_step steps[] = {
		{ .request = "POST /v1/slow",
		  .body = "{\"clear\": false, \"limit_us\": 500}",
		  .status = 200,
		  .reply = "{\"limit_us\": 500, \"requests\": []}" },
		{ 0 },
	};
	static const struct fake_step clear[] = {
		{ .request = "POST /v1/slow",
		  .body = "{\"clear\": true, \"limit_us\": 0}",
		  .status = 200,
		  .reply = "{\"limit_us\": 0, \"requests\": []}" },
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("slow", "--limit", "500us"));
	CU_ASSERT_STRING_EQUAL(run.out, "no request took 500us or longer\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, clear, CTL_WORDS("slow", "--clear", "--limit", "0"));
	CU_ASSERT_STRING_EQUAL(run.out, "slow requests are not noted; --limit 10ms begins it\n");
	ctl_run_fini(&run);
}

static void wrong_arguments_ask_nobody(void)
{
	static const struct fake_step nothing[] = { { 0 } };
	static const char *const words[][4] = {
		{ "slow", "--limit", "fast" },
		{ "slow", "--limit" },
		{ "slow", "--limit", "-5us" },
		{ "slow", "--limit", "30d" },
		{ "latency", "get" },
		{ "hot", "20" },
		{ "memory", "64" },
		{ "top", "--interval" },
		{ "largest", "a", "b" },
	};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		struct ctl_run run;

		ctl_run_steps(&run, nothing, words[i]);
		CU_ASSERT_EQUAL(run.code, CTL_USAGE);
		CU_ASSERT_STRING_EQUAL(run.out, "");
		CU_ASSERT_PTR_NOT_NULL(strstr(run.err, "usage: godwitctl "));
		ctl_run_fini(&run);
	}
}

/* ---- hot keys ---- */

#define HOT                                                                                        \
	"{\"operations_per_s\": 20000.0, \"keys\": ["                                              \
	" {\"key\": \"page:1\", \"per_second\": 15000.0, \"partition\": 7, \"node\": \"a\"},"      \
	" {\"key\": \"a\\tb\", \"per_second\": 40.0, \"partition\": 12, \"node\": \"b\"}]}"

static void hot_keys_have_their_share(void)
{
	static const struct fake_step steps[] = { GET("/v1/hot", HOT), { 0 } };
	static const struct fake_step none[] = { GET("/v1/hot", "{\"keys\": []}"), { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("hot"));
	CU_ASSERT_STRING_EQUAL(run.out, "OPS/S  SHARE  PARTITION  NODE  KEY\n"
					"15.0K  75.0%          7  a     page:1\n"
					"   40   0.2%         12  b     a\\x09b\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, none, CTL_WORDS("hot", "--all"));
	CU_ASSERT_STRING_EQUAL(run.out,
			       "no key stands out: none had a thousandth of the last requests, or "
			       "admin.hot_keys is off\n");
	ctl_run_fini(&run);
}

/* ---- memory ---- */

#define MEMORY                                                                                     \
	"{\"nodes\": ["                                                                            \
	" {\"name\": \"a\", \"error\": null, \"data_bytes\": 1048576, \"overhead_bytes\": 524288," \
	"  \"free_bytes\": 1073741824, \"index_bytes\": 262144, \"packet_bytes\": 1048576,"        \
	"  \"resident_bytes\": 5242880, \"partitions\": ["                                         \
	"   {\"partition\": 3, \"items\": 10, \"bytes\": 1000}, {\"partition\": 4}]},"             \
	" {\"name\": \"b\", \"error\": null, \"free_bytes\": 1073741824}]}"

static void memory_is_told_by_kind_and_by_partition(void)
{
	static const struct fake_step steps[] = { GET("/v1/memory", MEMORY), { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("memory"));
	CU_ASSERT_STRING_EQUAL(
		run.out, "NODE    DATA  OVERHEAD    FREE     INDEX  PACKETS   OTHER  RESIDENT\n"
			 "a     1.0MiB  512.0KiB  1.0GiB  256.0KiB   1.0MiB  2.2MiB    5.0MiB\n"
			 "b         0B        0B  1.0GiB        0B       0B      0B        0B\n"
			 "all   1.0MiB  512.0KiB  2.0GiB  256.0KiB   1.0MiB  2.2MiB    5.0MiB\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, steps, CTL_WORDS("memory", "--partitions"));
	CU_ASSERT_STRING_EQUAL(run.out, "PARTITION  NODE  ITEMS   DATA  PER-ITEM\n"
					"        3  a        10  1000B      100B\n"
					"        4  a         0     0B        0B\n");
	ctl_run_fini(&run);
}

static void other_memory_is_told_where_a_node_knows_it(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/memory",
		    "{\"nodes\": [{\"name\": \"a\", \"error\": null, \"data_bytes\": 100,"
		    " \"ready_bytes\": 200, \"program_bytes\": 300, \"heap_bytes\": 350,"
		    " \"resident_bytes\": 1000}]}"),
		{ 0 }
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("memory"));
	CU_ASSERT_STRING_EQUAL(run.out,
			       "NODE  DATA  OVERHEAD  FREE  INDEX  PACKETS  OTHER  RESIDENT\n"
			       "a     100B        0B    0B     0B       0B   900B     1000B\n"
			       "\n"
			       "OTHER-OF  READY  PROGRAM  HEAP  UNKNOWN\n"
			       "a          200B     300B  350B      50B\n");
	ctl_run_fini(&run);
}

static void the_largest_items_are_found_on_all_pages(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/keys?prefix=&packed=1",
		    "{\"cluster_id\": \"1\", \"next\": \"1.0.0.0\", \"packed_base64\": "
		    "\"AAAAAAAAAAEAAAAAAAAAAAAAAAoBYQAAAAAAAAABAAAAAAAAAAAAAAgAAWI=\"}"),
		GET("/v1/keys?prefix=&packed=1&after=1.0.0.0",
		    "{\"packed_base64\": \"AAAAAAAAAAEAAAAAAAAAAAAAASwBYw==\", \"next\": null}"),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("largest"));
	CU_ASSERT_STRING_EQUAL(run.out, "   2.0KiB  b\n"
					"     300B  c\n"
					"      10B  a\n");
	ctl_run_fini(&run);
}

/* ---- top ---- */

static const struct fake_step top_steps[] = {
	GET("/v1/cluster", "{\"cluster\": {\"name\": \"main\", \"alive\": 2, \"suspect\": 0, "
			   "\"dead\": 1}, \"problems\": [{\"text\": \"c is dead\"}]}"),
	GET("/v1/nodes",
	    "{\"nodes\": [{\"name\": \"a\", \"state\": \"alive\", \"partitions\": 32},"
	    " {\"name\": \"b\", \"state\": \"alive\", \"partitions\": 31, \"items\": 7},"
	    " {\"name\": \"c\", \"state\": \"dead\", \"partitions\": 1, \"items\": 9}]}"),
	GET("/v1/overview", "{\"nodes\": [{\"name\": \"a\", \"error\": null, \"state\": \"ready\","
			    " \"operations_per_s\": 1500.0, \"hit_ratio\": 0.987, \"p50_us\": 2.5,"
			    " \"p99_us\": 140.0, \"items\": 12000, \"allocated_bytes\": 1048576,"
			    " \"limit_bytes\": 4194304, \"busy_share\": 0.5, \"sessions\": 3,"
			    " \"workers\": [{\"busy_share\": 0}, {\"busy_share\": 0.5,"
			    " \"operations_per_s\": 1500.0, \"mean_burst\": 2.5}]},"
			    " {\"name\": \"b\", \"error\": \"it is older\"}],"
			    " \"cluster\": {\"items\": 12000}}"),
	GET("/v1/migrations",
	    "{\"jobs\": [{\"partition\": 7, \"from\": \"a\", \"to\": \"b\", \"phase\": \"copying\","
	    " \"bytes\": 1, \"bytes_expected\": 2, \"bytes_per_s\": 1, \"eta_ms\": 1}]}"),
	GET("/v1/hot", HOT),
	{ 0 },
};

static void top_shows_the_cluster_at_a_glance(void)
{
	struct ctl_run run;

	ctl_run_steps(&run, top_steps, CTL_WORDS("top"));
	CU_ASSERT_EQUAL(run.code, CTL_OK);
	CU_ASSERT_STRING_EQUAL(
		run.out,
		"main: 2 alive, 0 suspect, 1 dead\n"
		"1.5K operations/s, 12.0K items, 1.0 MiB of 4.0 MiB used\n"
		"no answer from b: it is older\n"
		"1 problem, see godwitctl cluster check\n"
		"\n"
		"NODE  STATE      OWNS  OPS/S  HITS    P50    P99  ITEMS  MEMORY  FULL  BUSY\n"
		"a     alive        32   1.5K   99%  2.5us  140us  12.0K  1.0MiB   25%   50%\n"
		"b     no-answer    31      -     -      -      -      -       -     -     -\n"
		"c     dead          1      -     -      -      -      -       -     -     -\n"
		"\n"
		"1 partition on the way\n"
		"PARTITION  FROM  TO  PHASE    COPIED        DONE  RATE  LEFT  NOTE\n"
		"        7  a     b   copying  [#####-----]   50%  1B/s   1ms  -\n"
		"\n"
		"OPS/S  SHARE  PARTITION  NODE  KEY\n"
		"15.0K  75.0%          7  a     page:1\n"
		"   40   0.2%         12  b     a\\x09b\n"
		"\n"
		"WORKER  BUSY  OPS/S  BURST\n"
		"a/1      50%   1.5K    2.5\n"
		"a/0       0%      0      -\n");
	ctl_run_fini(&run);
	ctl_run_steps(&run, top_steps, CTL_WORDS("top", "--once", "-o", "json"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"overview\": {"));
	ctl_run_fini(&run);
}

static void top_shows_no_latency_of_an_idle_node(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/cluster", "{}"),
		GET("/v1/nodes", "{\"nodes\": [{\"name\": \"a\", \"state\": \"alive\"}]}"),
		GET("/v1/overview",
		    "{\"nodes\": [{\"name\": \"a\", \"p50_us\": 0, \"p99_us\": 0}]}"),
		GET("/v1/migrations", "{}"),
		GET("/v1/hot", "{}"),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("top"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\na     alive     0      0     -    -    -  "));
	ctl_run_fini(&run);
}

#define TOLD(from, partitions, ms_ago)                                                             \
	"{\"from\": \"" from "\", \"partitions\": " #partitions ", \"ms_ago\": " #ms_ago "}"
#define TOLD_BY_A TOLD("c", 3, 7500) "," TOLD("d", 1, 8000) "," TOLD("c", 9, 50000)
#define TOLD_BY_B TOLD("c", 4, 7000) "," TOLD("e", 5, 55000)

static void top_has_one_line_for_each_of_the_last_failovers(void)
{
	static const struct fake_step steps[] = {
		GET("/v1/cluster", "{}"),
		GET("/v1/nodes", "{}"),
		GET("/v1/overview",
		    "{\"nodes\": [{\"name\": \"a\", \"failovers\": [" TOLD_BY_A "]},"
		    " {\"name\": \"b\", \"failovers\": [" TOLD_BY_B "]}]}"),
		GET("/v1/migrations", "{}"),
		GET("/v1/hot", "{}"),
		{ 0 },
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("top"));
	CU_ASSERT_PTR_NOT_NULL(strstr(run.out,
				      "used\n"
				      "failover 7s ago: 2 nodes took over 7 partitions from c\n"
				      "failover 8s ago: a took over 1 partition from d\n"
				      "failover 50s ago: a took over 9 partitions from c\n\n"));
	ctl_run_fini(&run);
}

static void a_page_is_cut_to_the_terminal(void)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	screen_write(out, "first\n\u00e4\u00f6\u00fcxyz\nthird\n", 2, 4);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, "\033[Hfirs\033[K\r\n\u00e4\u00f6\u00fcx\033[K\033[J");
	free(text);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(latency_shows_recent_times_or_all),
		UNIT_TEST(an_idle_node_says_so),
		UNIT_TEST(times_have_two_figures),
		UNIT_TEST(slow_shows_who_waited_why),
		UNIT_TEST(the_limit_is_set_in_microseconds),
		UNIT_TEST(wrong_arguments_ask_nobody),
		UNIT_TEST(hot_keys_have_their_share),
		UNIT_TEST(memory_is_told_by_kind_and_by_partition),
		UNIT_TEST(other_memory_is_told_where_a_node_knows_it),
		UNIT_TEST(the_largest_items_are_found_on_all_pages),
		UNIT_TEST(top_shows_the_cluster_at_a_glance),
		UNIT_TEST(top_shows_no_latency_of_an_idle_node),
		UNIT_TEST(top_has_one_line_for_each_of_the_last_failovers),
		UNIT_TEST(a_page_is_cut_to_the_terminal),
		{ 0 },
	};

	return unit_run("request_commands", tests);
}
