/* SPDX-License-Identifier: BSD-3-Clause */
/* memcached's commands that are about the server: lists of keys, and what is forbidden or refused. */
#include "tests/unit/dataplane/memcached/memcached_story.h"

#define KEY_COUNT 1800u

/* All that is told to 'input', however many turns it takes. */
static const char *ask(struct story *story, const char *input)
{
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 10000 && (story->input_size > 0 || story->session.front.first);
	     i++)
		turn(story);
	return said(story);
}

static uint32_t count_of(const char *text, const char *part)
{
	uint32_t count = 0;

	for (; (text = strstr(text, part)) != NULL; text++)
		count++;
	return count;
}

/* Keys whose lines are long. Returns how many of them node A owns. */
static uint32_t fill(struct story *story)
{
	char key[251], line[300];
	uint32_t own = 0;

	for (uint32_t i = 0; i < KEY_COUNT; i++) {
		memset(key, '%', 250);
		key[snprintf(key, sizeof(key), "%u", i)] = '%';
		key[250] = '\0';
		snprintf(line, sizeof(line), "set %s 0 0 1\r\nx\r\n", key);
		talk(story, line, "STORED\r\n");
		own += route_is_own(story->host.core->route,
				    wire_partition_of(key, 250, UNIT_CLUSTER_PARTITIONS));
	}
	return own;
}

static void keys_of_any_bytes_stay_one_word(void)
{
	struct story *story = begin(1, 1);
	const char *text;

	talk(story, "ms YS0lDQpFTkQg/wA= 2 b\r\nxy\r\n", "HD\r\n"); /* "a-%\r\nEND \xff\0" */
	text = ask(story, "lru_crawler metadump all\r\n");
	CU_ASSERT_PTR_EQUAL(strstr(text, "key=a-%25%0D%0AEND%20%FF%00 exp=-1 la=0 cas="), text);
	CU_ASSERT_STRING_EQUAL(strstr(text, " fetch"), " fetch=no cls=1 size=13\nEND\r\n");
	talk(story, "lru_crawler mgdump all\r\n", "mg YS0lDQpFTkQg/wA= b\r\nEN\r\n");
	talk(story, "stats cachedump 1 0\r\n", "END\r\n");
	end(story);
}

static void a_list_keeps_its_place_among_commands(void)
{
	struct story *story = begin(1, 2);

	talk(story,
	     "set a 0 0 2\r\nxy\r\nstats cachedump 1 0\r\ndelete a\r\nstats cachedump 1 0\r\n",
	     "STORED\r\nITEM a [2 b; 0 s]\r\nEND\r\nDELETED\r\nEND\r\n");
	talk(story, "set b 0 0 1\r\nx\r\nlru_crawler metadump 2\r\nstats cachedump 2 0\r\n",
	     "STORED\r\nEND\r\nEND\r\n");
	talk(story, "flush_all\r\nlru_crawler metadump all\r\n", "OK\r\nEND\r\n");
	end(story);
}

static void a_node_lists_each_of_its_keys_once(void)
{
	struct story *story = begin(2, 2);
	uint32_t own;

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p / 2 % 2), 2);
	unit_cluster_introduce(&story->cluster);
	own = fill(story);
	/* as when a partition has moved, and its items are not yet dropped */
	unit_cluster_agree(&story->cluster, 0, 1, 3);
	CU_ASSERT(count_of(ask(story, "lru_crawler metadump all\r\n"), "key=") < own);
	unit_cluster_agree(&story->cluster, 0, 0, 4);
	CU_ASSERT(own > 0 && own < KEY_COUNT);
	CU_ASSERT_EQUAL(count_of(ask(story, "lru_crawler metadump all\r\n"), "key="), own);
	CU_ASSERT_EQUAL(count_of(ask(story, "stats cachedump 1 70\r\n"), "ITEM "), 70);
	end(story);
}

static void a_list_comes_in_pieces_and_waits_for_its_reader(void)
{
	static const char line[] = "lru_crawler metadump all\r\n";
	struct story *story = begin(1, 1);
	size_t done = 0;

	fill(story);
	give(story, line, strlen(line));
	story->host.pools.queues[FRONT_BRIEF_TIME].used = FRONT_TURN_NS - 1;
	story->host.pools.queues[FRONT_TIME].used = FRONT_TURN_NS;
	CU_ASSERT_TRUE(front_session_run(
		&story->session.front, story->input, strlen(line), &done,
		&(struct front_output){ .bytes = story->bytes, .size = HEARD_SIZE }));
	CU_ASSERT_TRUE(story->session.front.waiter && story->session.listing.is_open);
	for (uint32_t i = 0; i < 1000; i++) {
		front_host_turn(&story->host);
		front_session_run(&story->session.front, story->input, done, &done, &story->output);
	}
	CU_ASSERT(story->output.used > 0 && story->output.used <= OUTPUT_SIZE);
	CU_ASSERT_TRUE(!story->session.front.waiter && story->session.listing.is_open);
	end(story); /* the client has gone */
}

static void what_is_forbidden_is_not_done(void)
{
	static const char flushq[BINARY_HEADER_SIZE] = { (char)BINARY_REQUEST, BINARY_FLUSHQ };
	struct story *story = begin(1, 1);

	story->host.forbids_flush = true;
	story->host.forbids_listing = true;
	talk(story, "set a 0 0 1\r\nx\r\nflush_all\r\nflush_all 1 noreply\r\n",
	     "STORED\r\nCLIENT_ERROR flush_all not allowed\r\n");
	talk(story, "stats cachedump 1 0\r\nlru_crawler metadump all\r\n",
	     "CLIENT_ERROR stats cachedump not allowed\r\nERROR metadump not allowed\r\n");
	story->session.parser.dialect = MEMCACHED_DIALECT_BINARY;
	give(story, flushq, sizeof(flushq));
	turn(story);
	CU_ASSERT_EQUAL(heard(story), BINARY_HEADER_SIZE + strlen("Auth failure."));
	CU_ASSERT_EQUAL(said(story)[BINARY_AT_STATUS + 1], BINARY_AUTH_FAILED);
	story->session.parser.dialect = MEMCACHED_DIALECT_TEXT;
	talk(story, "get a\r\n", "VALUE a 0 1\r\nx\r\nEND\r\n");
	CU_ASSERT_EQUAL(story->host.refusals[DIALECT_MEMCACHED][FRONT_REFUSAL_FORBIDDEN].count, 5);
	end(story);
}

static void refusals_are_noted_also_when_nobody_is_told(void)
{
	struct story *story = begin(1, 1);
	const struct client_refusal *noted =
		&story->host.refusals[DIALECT_MEMCACHED][FRONT_REFUSAL_COMMAND];

	story->session.front.client = node_address_ipv4(0x0a000001, 4000);
	talk(story,
	     "cache_memlimit 64 noreply\r\nincr a x noreply\r\nverbosity 1 noreply\r\nmn\r\n",
	     "MN\r\n");
	talk(story, "secret\r\n", "ERROR\r\n");
	CU_ASSERT_STRING_EQUAL(noted->answer, "ERROR\r\n");
	talk(story, "GET / HTTP/1.1\r\n", "");
	CU_ASSERT_EQUAL(noted->count, 4);
	CU_ASSERT_EQUAL(address_cell_read(&noted->client).port, 4000);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_ERRORS], 4);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(keys_of_any_bytes_stay_one_word),
		UNIT_TEST(a_list_keeps_its_place_among_commands),
		UNIT_TEST(a_node_lists_each_of_its_keys_once),
		UNIT_TEST(a_list_comes_in_pieces_and_waits_for_its_reader),
		UNIT_TEST(what_is_forbidden_is_not_done),
		UNIT_TEST(refusals_are_noted_also_when_nobody_is_told),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("memcached_server", tests);
}
