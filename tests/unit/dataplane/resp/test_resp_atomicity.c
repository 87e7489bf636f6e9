/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests which commands and transactions may use several keys. */
#include "tests/unit/dataplane/resp/resp_story.h"

#define MULTI(commands) "MULTI\n" commands "\nEXEC"

/* A row runs under resp.several_keys: auto in its place, and in all that follow it here. */
enum place { STORE, CLUSTER_PORT, CACHE, NOWHERE };

static const struct {
	enum place place;
	const char *commands;
} rows[] = {
	{ STORE, MULTI("DEL a\nUNLINK b\nPING\nDEL {t}a {t}b") },
	/* The keys k8 and k1306 have one hash slot. */
	{ CLUSTER_PORT, "MSET k8 1 k1306 2" },
	{ CACHE, MULTI("MSET k8 1 k1306 2") },
	{ CACHE, MULTI("SET a 1 EX 60\nSETEX b 60 2\nEXPIRE a 60\nPERSIST b\nDEL c") },
	{ CACHE, MULTI("DEL a\nDEL b\nSET a 1") },
	{ CACHE, MULTI("GET {t}a\nHGETALL {t}b\nSET {t}c 1\nSET {u}c 1\nSET {}c 1\nSET {}d 1") },
	{ NOWHERE, "MSET {t}a 1 {t}b 2" },
	{ NOWHERE, "MSET t 1 {t}b 2" },
	{ NOWHERE, MULTI("SET {t}a 1\nSET b 1\nDEL {t}c") },
	{ NOWHERE, MULTI("DECR a\nINCR b") },
	{ NOWHERE, MULTI("INCR a\nGET b") },
	{ NOWHERE, MULTI("SET a 1\nSET b 1\nHSET a f 1") },
	{ NOWHERE, MULTI("SET a 1 NX\nSET b 1") },
	{ NOWHERE, MULTI("GETSET a 1\nSET b 1") },
	{ NOWHERE, MULTI("GETDEL a\nDEL b") },
	{ NOWHERE, MULTI("DEL a\nEVAL 'return 1' 1 b") },
	{ NOWHERE, "RENAME {t}a {t}b" },
};

static struct story *begin_at(enum place place)
{
	struct story *story =
		begin_in(place == CLUSTER_PORT ? &resp_cluster_dialect : &resp_dialect, 1, 1);

	story->cluster.nodes[0].route->is_cache = place == CACHE;
	return story;
}

static bool is_refused(struct story *story, const char *commands)
{
	return strstr(replies_to(story, text("%s\n", commands)), "-CROSSSLOT") != nullptr;
}

static void by_default_only_batches_use_several_keys(void)
{
	for (enum place place = STORE; place < NOWHERE; place++) {
		struct story *story = begin_at(place);

		settings_of(story)->allows_batches = true;
		for (size_t i = 0; i < RTE_DIM(rows); i++) {
			const bool is_right =
				is_refused(story, rows[i].commands) == (place < rows[i].place);

			CU_ASSERT(is_right);
			if (!is_right)
				fprintf(stderr, "  in place %d: %s\n", place, rows[i].commands);
		}
		end(story);
	}
}

static void the_option_allows_all_or_nothing(void)
{
	for (enum place place = STORE; place < NOWHERE; place++) {
		struct story *story = begin_at(place);

		for (size_t i = 0; i < 2 * RTE_DIM(rows); i++) {
			settings_of(story)->allows_several_keys = i % 2;
			CU_ASSERT_EQUAL(is_refused(story, rows[i / 2].commands), !(i % 2));
		}
		end(story);
	}
}

/* php-redis 5 waits for its timeout if only EXEC fails. */
static void the_error_comes_at_once_and_names_the_ways_out(void)
{
	struct story *story = begin_at(STORE);

	settings_of(story)->allows_batches = true;
	check(story, "SET a 1\nMULTI\nDEL a\nDEL b\nSET a 2\nEXEC\nGET a\n",
	      "+OK +OK +QUEUED +QUEUED -CROSSSLOT ~ hash, ~resp.several_keys: on ~ "
	      "-CROSSSLOT ~ $1 1 ");
	check(story, "WATCH a\nMULTI\nDEL a\nDEL b\nEXEC\nGET a\n",
	      "+OK +OK +QUEUED -CROSSSLOT after WATCH~ $1 1 ");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(by_default_only_batches_use_several_keys),
		UNIT_TEST(the_option_allows_all_or_nothing),
		UNIT_TEST(the_error_comes_at_once_and_names_the_ways_out),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("resp_atomicity", tests);
}
