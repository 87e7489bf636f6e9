/* SPDX-License-Identifier: BSD-3-Clause */
/* RENAME beside other clients' commands, with its reservations and after it has lost them. */
#include "tests/unit/dataplane/resp/resp_story.h"

/* The owners forget them, as after a move or a failover. */
static void lose_reservations(struct story *story)
{
	for (uint32_t node = 0; node < story->cluster.node_count; node++) {
		for (uint32_t i = 0; i < RESERVATION_SLOTS; i++)
			story->cluster.nodes[node].cores[0]->reservations.slots[i].until_ms = 0;
	}
}

static void a_rename_that_fails_keeps_the_old_key(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET a 1\nRENAME a a\nRENAME a k\n", "+OK +OK -CROSSSLOT ~resp.several_keys~");
	settings_of(story)->allows_several_keys = true;
	story->cluster.nodes[1].shared->backups_min = 1;
	check(story, "RENAME a k\nMULTI\nRENAME a k\nEXEC\nMGET a k\n",
	      "-TRYAGAIN ~ +OK -ERR ~-EXECABORT ~ *2 $1 1 $-1 ");
	end(story);
}

static void a_rename_loses_no_write_of_another_client(void)
{
	struct story *story = begin(2, 1);

	settings_of(story)->allows_several_keys = true;
	for (int turns = 0; turns < 24; turns++) {
		const char *found;

		check(story, "SET k 5\n", "+OK ");
		give_text(story, "RENAME k n\n");
		for (int i = 0; i < turns; i++)
			turn(story);
		lose_reservations(story);
		interfere(story, "INCR k\n");
		found = replies_to(story, "MGET k n\n");
		CU_ASSERT(is_like(found, "+OK *2 $-1 $1 6 ") ||
			  is_like(found, "+OK *2 $1 1 $1 5 "));
		unit_cluster_advance(&story->cluster, RESP_BUSY_MS);
	}
	end(story);
}

/* The other client does what a whole RENAME and a later write do. */
static void a_slow_rename_spares_the_result_of_a_faster_one(void)
{
	struct story *story = begin(2, 1);

	settings_of(story)->allows_several_keys = true;
	for (int i = 0; i < 32; i++) {
		check(story, i % 2 ? "SET k 5\nDEL n\n" : "SET k 5\nSET n 1\n", "+OK ~");
		give_text(story, "RENAME k n\n");
		for (int turns = 0; turns < i / 2; turns++)
			turn(story);
		lose_reservations(story);
		interfere(story, "SET n 5\nDEL k\nSET n 6\n");
		check(story, "MGET k n\n", "~ *2 $-1 $1 6 ");
		unit_cluster_advance(&story->cluster, RESP_BUSY_MS);
	}
	end(story);
}

/* Serves a second client too, until both have their replies. The clock stands still, so no
 * reservation may have to run out. Returns the second client's replies.
 */
static const char *race(struct story *story, const char *input)
{
	static uint8_t bytes[OUTPUT_SIZE];
	struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
	struct resp_session other;
	size_t done = 0;

	front_session_init(&other.front, &story->host, &resp_dialect);
	for (uint32_t i = 0; i < 100; i++) {
		front_session_run(&other.front, (const uint8_t *)input, strlen(input), &done,
				  &output);
		turn(story);
	}
	CU_ASSERT_FATAL(!other.front.first && !story->front.first);
	resp_dialect.close(&other.front);
	bytes[output.used] = '\0';
	return (const char *)bytes;
}

static void a_race_ends_as_if_one_command_came_first(void)
{
	/* Each outcome has the rival's reply, and then those of RENAME k n and MGET a k n. */
	static const struct {
		const char *rival;
		const char *outcomes[2];
	} rows[] = {
		{ "RENAME k a\n",
		  { "-ERR no such key\r\n+OK *3 $1 1 $-1 $1 5 ",
		    "+OK\r\n-ERR no such key *3 $1 5 $-1 $1 9 " } },
		{ "RENAME k n\n",
		  { "-ERR no such key\r\n+OK *3 $1 1 $-1 $1 5 ",
		    "+OK\r\n-ERR no such key *3 $1 1 $-1 $1 5 " } },
		{ "RENAME n k\n",
		  { "+OK\r\n+OK *3 $1 1 $1 5 $-1 ", "+OK\r\n+OK *3 $1 1 $-1 $1 9 " } },
		{ "RENAME a k\n",
		  { "+OK\r\n+OK *3 $-1 $1 1 $1 5 ", "+OK\r\n+OK *3 $-1 $-1 $1 1 " } },
		{ "DEL k\n",
		  { ":0\r\n+OK *3 $1 1 $-1 $1 5 ", ":1\r\n-ERR no such key *3 $1 1 $-1 $1 9 " } },
		{ "GETDEL k\n",
		  { "$-1\r\n+OK *3 $1 1 $-1 $1 5 ",
		    "$1\r\n5\r\n-ERR no such key *3 $1 1 $-1 $1 9 " } },
		{ "APPEND k 0\n",
		  { ":1\r\n+OK *3 $1 1 $1 0 $1 5 ", ":2\r\n+OK *3 $1 1 $-1 $2 50 " } },
	};

	for (size_t i = 0; i < 16 * RTE_DIM(rows); i++) {
		struct story *story = begin(2, 1);
		const char *found;

		settings_of(story)->allows_several_keys = true;
		check(story, "MSET a 1 k 5 n 9\n", "+OK ");
		give_text(story, "RENAME k n\n");
		for (size_t turns = 0; turns < i % 16; turns++)
			turn(story);
		found = race(story, rows[i / 16].rival);
		found = text("%s%s", found, replies_to(story, "MGET a k n\n"));
		CU_ASSERT(is_like(found, rows[i / 16].outcomes[0]) ||
			  is_like(found, rows[i / 16].outcomes[1]));
		end(story);
	}
}

static void a_rename_that_loses_its_key_does_not_succeed(void)
{
	for (int has_target = 0; has_target < 2; has_target++) {
		struct story *story = begin(2, 1);

		settings_of(story)->allows_several_keys = true;
		check(story, has_target ? "MSET k 5 n 9\n" : "SET k 5\n", "+OK ");
		give_text(story, "RENAME k n\n");
		for (int i = 0; i < 50 && !(story->resp.batch && story->resp.batch->carried); i++)
			turn(story);
		lose_reservations(story);
		interfere(story, "DEL k\n");
		check(story, "GET n\n",
		      has_target ? "-ERR may be done ~ $1 5 " : "-ERR no such key $-1 ");
		end(story);
	}
}

static void a_rename_follows_the_commands_before_it(void)
{
	struct story *story = begin(2, 1);

	settings_of(story)->allows_several_keys = true;
	check(story, "APPEND k 1\nAPPEND n 2\nRENAME k n\nMGET k n\n", ":1 :1 +OK *2 $-1 $1 1 ");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_rename_that_fails_keeps_the_old_key),
		UNIT_TEST(a_rename_loses_no_write_of_another_client),
		UNIT_TEST(a_slow_rename_spares_the_result_of_a_faster_one),
		UNIT_TEST(a_race_ends_as_if_one_command_came_first),
		UNIT_TEST(a_rename_that_loses_its_key_does_not_succeed),
		UNIT_TEST(a_rename_follows_the_commands_before_it),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_rename", tests);
}
