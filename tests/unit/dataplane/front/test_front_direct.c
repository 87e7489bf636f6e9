/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks which commands of both dialects are read directly, and that their replies stay the same. */
#include "tests/unit/dataplane/resp/resp_story.h"

#define GET(key) "*2\r\n$3\r\nGET\r\n$1\r\n" key "\r\n"

static void check_direct(struct story *story, const char *input, const char *expected,
			 uint64_t count)
{
	const uint64_t before = unit_node_counter(&story->cluster.nodes[0], "direct_reads");

	check(story, input, expected);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "direct_reads") - before,
			count);
}

static void redis_reads_directly_up_to_the_first_other_command(void)
{
	for (uint32_t workers = 1; workers <= 2; workers++) {
		struct story *story = begin(1, workers);

		check(story, "SET a 1\nSET b 2\nHSET h f v\n", "+OK +OK :1 ");
		check_direct(story, GET("a") GET("x") "SET a 3\n" GET("a"), "$1 1 $-1 +OK $1 3 ",
			     2);
		check_direct(story, array_of("mget a x b", 0), "*3 $1 3 $-1 $1 2 ", 3);
		check_direct(story, array_of("mget a h", 0), "*2 $1 3 $-1 ", 0);
		check_direct(story, GET("h"), "-WRONGTYPE~", 0);
		check_direct(story, array_of("get a b", 0), "-ERR wrong number~", 0);
		check(story, "MULTI\n", "+OK ");
		check_direct(story, GET("a") "EXEC\nSELECT 1\n", "+QUEUED *1 $1 3 +OK ", 0);
		check_direct(story, GET("a") "SELECT 0\nFLUSHALL\n", "$-1 +OK +OK ", 0);
		check(story, GET("a") GET("b"), "$-1 $-1 ");
		end(story);
	}
}

static void a_direct_read_needs_the_right_to_its_key(void)
{
	struct story *story = begin(1, 1);

	check(story, "SET a 1\nSET b 2\n", "+OK +OK ");
	use_users_file(story, "web read" SECRET "a\n");
	check_direct(story, GET("a") "AUTH web secret\n", "-NOAUTH~+OK ", 0);
	check_direct(story, GET("a") GET("b"), "$1 1 -NOPERM~", 1);
	use_users_file(story, "web read" SECRET "b\n");
	check_direct(story, GET("a"), "-NOPERM~", 0);
	end(story);
}

static void memcached_goes_on_with_requests_within_a_line(void)
{
	struct story *story = begin_in(&memcached_dialect, 2, 1);

	unit_cluster_agree(&story->cluster, wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS), 1,
			   2);
	check(story, "set a 5 0 1\r\n1\r\nset k 0 0 1\r\n2\r\n", "STORED STORED ");
	check_direct(story, "get a\r\nmg a v f\r\nmg a t\r\n",
		     "VALUE a 5 1 1 END VA 1 f5 1 HD t-1 ", 2);
	check_direct(story, "get a k\r\n", "VALUE a 5 1 1 VALUE k 0 1 2 END ", 1);
	check_direct(story, text("get a %0300d\r\n", 1), "CLIENT_ERROR~", 1);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(redis_reads_directly_up_to_the_first_other_command),
		UNIT_TEST(a_direct_read_needs_the_right_to_its_key),
		UNIT_TEST(memcached_goes_on_with_requests_within_a_line),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_direct", tests);
}
