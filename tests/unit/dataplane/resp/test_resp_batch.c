/* SPDX-License-Identifier: BSD-3-Clause */
/* If the cluster fails a write of a transaction or command, the reply is one error. It says "not done" only if that is true. */
#include "tests/unit/dataplane/resp/resp_story.h"

#define NOT_DONE "-TRYAGAIN not done~"
#define UNKNOWN "-ERR may be done or not: read before you repeat it"
#define FULL "-OOM command not allowed~names."
#define PARTLY_FULL "-OOM some writes found no room~before you repeat it"

/* Node 0 owns the key "own". Node 1 owns "k" and "far". */
static struct story *begin_with_two_owners(void)
{
	struct story *story = begin(2, 1);
	const uint32_t own = wire_partition_of("own", 3, UNIT_CLUSTER_PARTITIONS);
	const uint32_t far = wire_partition_of("far", 3, UNIT_CLUSTER_PARTITIONS);

	CU_ASSERT_FATAL(own != far && own != wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS));
	unit_cluster_agree(&story->cluster, own, 0, 3);
	unit_cluster_agree(&story->cluster, far, 1, 3);
	settings_of(story)->allows_several_keys = true;
	return story;
}

/* The reply of EXEC must be 'expected', and nothing more. */
static void check_exec(struct story *story, const char *commands, const char *expected)
{
	char pattern[256];

	replies_to(story, text("MULTI\n%s\n", commands));
	snprintf(pattern, sizeof(pattern), "%s +PONG ", expected);
	check(story, "EXEC\nPING\n", pattern);
}

static void a_refused_write_makes_exec_one_error(void)
{
	static const char *const rows[][2] = {
		{ "SET k 1", NOT_DONE "copies_min" },
		{ "SET k 1\nINCR k", NOT_DONE "copies_min" },
		{ "SET k 1\nHSET far f 1\nGET own\nPING", NOT_DONE "copies_min" },
		{ "MSET k 1 far 1\nEVAL_RO return 1 own", NOT_DONE "copies_min" },
		{ "SET own 1\nSET k 1", UNKNOWN },
		{ "SET k 1\nGET far\nINCR own", UNKNOWN },
		{ "DEL own\nMSET k 1 far 1", UNKNOWN },
		{ "MSET own 1 k 1", UNKNOWN },
		{ "SET own 1\nEVAL return(redis.call([[incr]],KEYS[1])) 1 k", UNKNOWN },
		{ "SET own 1\nGET k", "*2 +OK $-1" },
	};
	struct story *story = begin_with_two_owners();

	story->cluster.nodes[1].shared->backups_min = 1;
	for (size_t i = 0; i < 2 * RTE_DIM(rows); i++) {
		story->front.order = i % 2 ? FRONT_ORDER_CONNECTION : FRONT_ORDER_KEY;
		check_exec(story, rows[i / 2][0], rows[i / 2][1]);
	}
	check(story, "MSET k 1 far 1\nMSET own 1 k 1\n", NOT_DONE "copies_min " UNKNOWN " ");
	end(story);
}

static void a_silent_owner_fails_exec_only_by_its_writes(void)
{
	struct story *story = begin_with_two_owners();

	story->cluster.decide = silence_node_1;
	check_exec(story, "SET own 1\nSET k 1", UNKNOWN);
	check_exec(story, "SET own 1\nGET k", "*2 +OK " NOT_DONE "busy");
	end(story);
}

static void the_errors_of_redis_stay_in_the_array(void)
{
	struct story *story = begin_with_two_owners();

	check_exec(story, "SET own a\nINCR own\nHSET k f 1\nAPPEND k a\nSET far 1 EX 0",
		   "*5 +OK -ERR value is not ~ :1 -WRONGTYPE ~ -ERR invalid expire ~");
	end(story);
}

static void a_full_store_says_whether_other_writes_are_done(void)
{
	struct story *story = begin_with_two_owners();
	uint32_t refused = 0;

	check(story, "SET own 1\n", "+OK ");
	for (uint32_t i = 0; i < 30000 && refused < 50; i++) {
		const char *reply = replies_to(story, text("SET %u %01000d\n", i, 1));

		refused = is_like(reply, FULL " ") ? refused + 1 : 0;
		for (uint32_t node = 0; node < 2; node++)
			unit_node_settle_once(&story->cluster.nodes[node]);
	}
	CU_ASSERT_EQUAL_FATAL(refused, 50);
	for (int i = 0; i < 3; i++) {
		static const char *const rows[][2] = { { "", FULL },
						       { "GET own\n", FULL },
						       { "DEL own\n", PARTLY_FULL } };
		char commands[1100];

		sprintf(commands, "%sSET k %01000d", rows[i][0], 1);
		check_exec(story, commands, rows[i][1]);
	}
	check(story, text("MSET k %01000d far %01000d\n", 1, 1), FULL " ");
	/* The key is deleted for its memory, which the next value of that size gets. */
	check(story, "DEL 0\n", ":1 ");
	for (uint32_t i = 0; i < 20; i++)
		unit_node_settle_once(&story->cluster.nodes[i % 2]);
	check(story, text("MSET 0 %01000d k %01000d far %01000d\n", 2, 1, 1), PARTLY_FULL " ");
	end(story);
}

static void a_lack_of_memory_sends_no_array_ahead_of_plain_writes(void)
{
	struct story *story = begin_with_two_owners();
	const uint64_t size = story->host.large_size_max / 4 * 3;

	story->cluster.nodes[1].shared->backups_min = 1;
	story->host.large_size += size;
	check_exec(story, "INCR own\nEXISTS far\nSET k 1", UNKNOWN);
	CU_ASSERT_FALSE(story->front.has_left);
	story->host.large_size -= size;
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_refused_write_makes_exec_one_error),
		UNIT_TEST(a_silent_owner_fails_exec_only_by_its_writes),
		UNIT_TEST(the_errors_of_redis_stay_in_the_array),
		UNIT_TEST(a_full_store_says_whether_other_writes_are_done),
		UNIT_TEST(a_lack_of_memory_sends_no_array_ahead_of_plain_writes),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_batch", tests);
}
