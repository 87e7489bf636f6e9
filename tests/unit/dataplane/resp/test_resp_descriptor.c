/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands on a large value move only the bytes that they need. */
#include "tests/unit/dataplane/resp/resp_story.h"

#define SIZE 300000

static uint64_t count_of(const struct story *story, enum core_counter counter)
{
	return core_counter_read(&story->cluster.nodes[1].cores[0]->counters, counter);
}

static uint64_t moved_parts(const struct story *story)
{
	return count_of(story, COUNT_OP_GET_PART) + count_of(story, COUNT_OP_PUT_PART);
}

/* Another node owns the key k, whose value is zeros and a last 7. */
static struct story *begin_with_value(void)
{
	struct story *story = begin(2, 1);

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, 1, 9);
	check(story, array_of("SET k % EX 100", SIZE), "+OK ");
	return story;
}

static void questions_and_times_move_no_value(void)
{
	static const struct {
		const char *input, *replies;
		uint64_t part_count;
	} rows[] = {
		{ "STRLEN k\nEXPIRETIME k\nHLEN k\n", ":300000 :~ -WRONGTYPE ~", 0 },
		{ "PERSIST k\nTTL k\n", ":1 :-1 ", 0 },
		{ "EXPIRE k 50 GT\nEXPIRE k 500 GT\nTTL k\n", ":0 :1 :500 ", 0 },
		{ "EXPIREAT k 4000000000 XX\nEXPIRETIME k\n", ":1 :4000000000 ", 0 },
		{ "MULTI\nTYPE k\nEXPIRE k 7\nEXEC\nTTL k\n", "~*2 +string :1 :7 ", 0 },
		{ "EVAL \"return redis.call('expire',KEYS[1],7)\" 1 k\nTTL k\n", ":1 :7 ", 0 },
		{ "GETRANGE k -3 -1\nGETRANGE k 0 1\nGETRANGE k 9 1\n", "$3 007 $2 00 $0  ", 2 },
		{ "MULTI\nPERSIST k\nGETRANGE k -1 -1\nEXEC\nTTL k\n", "~*2 :1 $1 7 :-1 ", 1 },
	};

	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		struct story *story = begin_with_value();
		const uint64_t before = moved_parts(story);

		check(story, rows[i].input, rows[i].replies);
		CU_ASSERT_EQUAL(moved_parts(story) - before, rows[i].part_count);
		check(story, "GET k\n", "$300000 000~007 ");
		end(story);
	}
}

static void a_command_gets_the_bytes_that_it_needs(void)
{
	struct story *story = begin_with_value();

	check(story, "MULTI\nGETRANGE k 0 1\nGETRANGE k -2 -1\nEXEC\n", "~*2 $2 00 $2 07 ");
	check(story, "STRLEN k\nPERSIST k\nAPPEND k x\nGETRANGE k -2 -1\n",
	      ":300000 :1 :300001 $2 7x ");
	check(story, "EVAL \"return #redis.pcall('get',KEYS[1])\" 1 k\n", ":300001 ");
	check(story, "GETEX k EX 9\nSET k v KEEPTTL\nGET k\nTTL k\n", "$300001 0~7x +OK $1 v :9 ");
	end(story);
}

/* The other value has no time, so the condition XX does not hold for it. */
static void a_time_goes_only_to_the_value_that_was_seen(void)
{
	struct story *story = begin_with_value();
	const char *input = "EXPIRE k 5 XX\n";

	give(story, input, strlen(input));
	while (count_of(story, COUNT_OP_TTL) == 0)
		turn(story);
	CU_ASSERT_EQUAL(count_of(story, COUNT_OP_TOUCH), 0);
	interfere(story, "SET k other\n");
	check(story, "TTL k\n", ":0 :-1 ");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(questions_and_times_move_no_value),
		UNIT_TEST(a_command_gets_the_bytes_that_it_needs),
		UNIT_TEST(a_time_goes_only_to_the_value_that_was_seen),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_descriptor", tests);
}
