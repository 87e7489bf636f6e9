/* SPDX-License-Identifier: BSD-3-Clause */
/* A transaction frees its lock only after it has written the key "k", which another node owns. */
#include "dataplane/resp/resp_unlock.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define SCRIPT "EVAL 'return redis.call(\"del\", KEYS[1])' 1 "

static uint32_t partition_of(const char *key)
{
	return wire_partition_of(key, strlen(key), UNIT_CLUSTER_PARTITIONS);
}

static uint64_t version_of_lock(const struct story *story)
{
	return partition_version(shard_partition(story->host.core->shard, partition_of("lock")));
}

/* Takes the lock by 'take', and sends the transaction while the owner of "k" hears nothing. */
static struct story *begin_stuck(const char *take, const char *commands, bool keeps_order)
{
	struct story *story = begin(2, 1);
	uint64_t version;

	CU_ASSERT_FATAL(partition_of("lock") != partition_of("k"));
	unit_cluster_agree(&story->cluster, partition_of("lock"), 0, 3);
	settings_of(story)->allows_several_keys = true;
	story->front.order = keeps_order ? FRONT_ORDER_CONNECTION : FRONT_ORDER_KEY;
	check(story, text("%s\nEXISTS lock\n", take), "~ :1 ");
	version = version_of_lock(story);
	story->cluster.decide = silence_node_1;
	give_text(story, "MULTI\n%s\nEXEC\n", commands);
	pass_ms(story, 20);
	CU_ASSERT_EQUAL(version_of_lock(story), version);
	story->cluster.decide = NULL;
	return story;
}

static void finish(struct story *story, const char *replies)
{
	pass_ms(story, 500);
	check(story, "EXISTS lock\n", text("+OK ~%s :0 ", replies));
	end(story);
}

static void each_kind_of_unlock_waits_for_the_write(void)
{
	static const char *const rows[][2] = {
		{ "SET k 1\nDEL lock", "*2 +OK :1" },
		{ "HSET k f 1\nUNLINK lock\nEXPIRE k 60\nPING", "*4 :1 :1 :1 +PONG" },
		{ "GET lock\nINCR k\nGETDEL lock\nGET b", "*4 $1 1 :1 $1 1 $-1" },
		{ "SET k 1\n" SCRIPT "lock", "*2 +OK :1" },
		{ "SET k 1\nPEXPIRE lock 1", "*2 +OK :1" },
		{ "SET k 1\nEXPIREAT lock 1", "*2 +OK :1" },
		{ "SET k 1\nDEL lock a b c d e f", "*2 +OK :1" },
		{ "DEL k lock", "*1 :1" },
		{ "EXISTS lock\n" SCRIPT "k\nDEL lock\nDEL b", "*4 :1 :0 :1 :0" },
	};

	for (size_t i = 0; i < 2 * RTE_DIM(rows); i++)
		finish(begin_stuck("SET lock 1", rows[i / 2][0], i % 2), rows[i / 2][1]);
	finish(begin_stuck("HSET lock f 1", "SET k 1\nHDEL lock f", false), "*2 +OK :1");
}

static void an_unlock_waits_also_for_later_writes(void)
{
	finish(begin_stuck("SET lock 1", "DEL lock\nDEL k\nHSET k f 1", false), "*3 :1 :0 :1");
}

static void an_ordered_connection_keeps_its_order(void)
{
	finish(begin_stuck("SET lock 1", "DEL k\nSET lock 2 PX 1", true), "*2 :0 +OK");
	finish(begin_stuck("SET lock 1", "HSET k f 1\nHDEL k g\nSET lock 2 PX 1", true),
	       "*3 :1 :0 +OK");
}

static void an_unlock_among_many_reads_waits_for_the_writes_before_it(void)
{
	finish(begin_stuck("SET lock 1",
			   "DEL x\nMGET y y y y y y y y y\nSET k 1\nDEL lock a b c d e f", false),
	       "$-1 +OK :1");
}

static void an_unlock_holds_up_no_long_reply(void)
{
	struct story *story = begin(2, 1);
	const int count = 38, size = 100000;
	uint64_t peak_size = 0;
	const char *replies;

	story->host.large_size_max = 400000;
	settings_of(story)->allows_several_keys = true;
	for (int i = 0; i < count; i++)
		check(story, set_large((char[]){ (char)('0' + i), 0 }, size), "+OK ");
	check(story, "MULTI\nDEL a\n", "+OK +QUEUED ");
	for (int i = 0; i < count; i++)
		check(story, text("GET %c\n", '0' + i), "+QUEUED ");
	give_text(story, "SET k 1\nEXEC\n");
	for (int i = 0; i < 2000; i++) {
		turn(story);
		peak_size = RTE_MAX(peak_size, story->host.large_size);
	}
	CU_ASSERT(peak_size < 4 * story->host.large_size_max);
	replies = replies_to(story, "");
	CU_ASSERT(is_like(replies, "+QUEUED *40 :0 ~7 +OK "));
	CU_ASSERT(strlen(replies) > (size_t)(count * size));
	end(story);
}

static void leave_during(const char *commands)
{
	struct story *story = begin_stuck("SET lock 1", commands, false);
	const uint64_t version = version_of_lock(story);

	story->front.has_left = true;
	for (uint32_t ms = 0; ms < 500; ms++) {
		resp_dialect.leave(&story->front);
		front_host_turn(&story->host);
		unit_node_receive(&story->cluster.nodes[0], 0, NULL, NULL, 0);
		unit_cluster_pump(&story->cluster);
		unit_cluster_advance(&story->cluster, 1);
	}
	CU_ASSERT(version_of_lock(story) > version);
	end(story);
}

static void a_client_that_leaves_still_frees_its_lock(void)
{
	leave_during("SET k 1\nDEL lock");
	leave_during("HSET k f 1\n" SCRIPT "lock");
}

static void many_deletes_take_few_round_trips(void)
{
	struct story *story = begin(2, 1);

	settings_of(story)->allows_several_keys = true;
	give_text(story, "MULTI\nSET k 1\nDEL");
	for (uint32_t i = 0; i < 40; i++)
		give_text(story, " key%u", i);
	give_text(story, "\nEXEC\n");
	pass_ms(story, RESP_UNLOCKS_IN_TURN + 3);
	expect(story, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:0\r\n");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_kind_of_unlock_waits_for_the_write),
		UNIT_TEST(an_unlock_waits_also_for_later_writes),
		UNIT_TEST(an_ordered_connection_keeps_its_order),
		UNIT_TEST(an_unlock_among_many_reads_waits_for_the_writes_before_it),
		UNIT_TEST(an_unlock_holds_up_no_long_reply),
		UNIT_TEST(a_client_that_leaves_still_frees_its_lock),
		UNIT_TEST(many_deletes_take_few_round_trips),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_unlock", tests);
}
