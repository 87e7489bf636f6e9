/* SPDX-License-Identifier: BSD-3-Clause */
/* Whole conversations without sockets: commands, transactions, lists of keys, and what is refused. */
#include "tests/unit/dataplane/resp/resp_story.h"
#include "dataplane/resp/resp_round.h"
#include "dataplane/resp/resp_transaction.h"

static void commands_may_come_byte_by_byte(void)
{
	struct story *story = begin(3, 2);
	const char *input =
		"*3\r\n$3\r\nsEt\r\n$0\r\n\r\n$4\r\na\r\nb\r\n*0\r\n*-10\r\n\r\nGET ''\r\nECHO "
		"\"\\x41 \\\"\"\n";

	for (const char *at = input; *at; at++)
		send_all(story, at, 1);
	expect(story, "+OK\r\n$4\r\na\r\nb\r\n$3\r\nA \"\r\n");
	end(story);
}

/* A second call on the key makes a transaction run on an image. */
static void shortcuts_do_what_images_do(void)
{
	struct story *story = begin(2, 1);
	static const char *const states[] = {
		"DEL k",        "SET k 5",           "SET k 007 PX 7000",
		"SET k x EX 9", "DEL k\nHSET k f 1", "SET k 9223372036854775807"
	};
	static const char *const commands[] = { "GET k",
						"EXISTS k",
						"TYPE k",
						"TTL k",
						"PTTL k",
						"DEL k",
						"SET k v",
						"SET k v NX PX 30",
						"SET k v XX",
						"SETNX k v",
						"SETEX k 5000000 v",
						"INCR k",
						"DECRBY k 9",
						"EXPIRE k 4",
						"PEXPIRE k -1",
						"EXPIREAT k 1",
						"GETEX k PX 50",
						"MGET k",
						"MSET k v" };
	char direct[256];

	for (size_t i = 0; i < RTE_DIM(states) * RTE_DIM(commands); i++) {
		const char *state = states[i % RTE_DIM(states)],
			   *command = commands[i / RTE_DIM(states)];

		replies_to(story, text("%s\n", state));
		snprintf(direct, sizeof(direct), "+OK +QUEUED +QUEUED *2 %.200s",
			 replies_to(story, text("EXISTS k\n%s\nGET k\nPTTL k\n", command)));
		replies_to(story, text("%s\n", state));
		check(story, text("MULTI\nEXISTS k\n%s\nEXEC\nGET k\nPTTL k\n", command), direct);
	}
	CU_ASSERT(story->front.counters->values[RESP_COUNT_STEP_WRITES] > 40);
	end(story);
}

static void a_reply_has_the_version_of_its_command(void)
{
	struct story *story = begin(2, 1);

	check(story, "GET k\nHELLO 3\nGET k\nHELLO 4\nHELLO 2\nGET k\n",
	      "$-1 %7 ~standalone~*0 _ -NOPROTO ~*14 ~*0 $-1 ");
	end(story);
}

static void large_values_come_whole_and_keep_their_order(void)
{
	struct story *story = begin(2, 2);

	for (int size = 1300; size < 500000; size = size * 3 / 2) {
		check(story, set_large("k", size), "+OK ");
		check(story,
		      "GET k\nEXPIRE k 9 NX\nGETEX k EX 5\nTTL k\nMGET k n\nSET k x\nGET k\n",
		      text("$%d %0*d :1 $%d %0*d :5 *2 $%d %0*d $-1 +OK $1 x ", size, size, 7, size,
			   size, 7, size, size, 7));
	}
	end(story);
}

static void what_is_too_large_is_skipped_and_changes_nothing(void)
{
	struct story *story = begin(1, 1);

	story->host.large_size_max = 0;
	check(story, "SET k old\n", "+OK ");
	check(story, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2000000\r\n", "");
	CU_ASSERT_EQUAL(story->host.large_size, 0);
	check(story, text("%02000000d\r\nGET k\n", 1), "-ERR string exceeds ~) $3 old ");
	check(story, "*5\r\n$3\r\nDEL\r\n", "");
	for (int i = 0; i < 3; i++)
		check(story, text("$1000000\r\n%01000000d\r\n", 1), "");
	check(story, "$1\r\nk\r\nGET k\n", "-OOM ~ $3 old ");
	check(story, set_large("k", 1000000), "+OK ");
	check(story, "MULTI\nMGET k k k k k k k k k k\nEXEC\nSTRLEN k\n",
	      "+OK +QUEUED ~OOM ~ :1000000 ");
	end(story);
}

static void a_broken_protocol_ends_the_session(void)
{
	const char *const inputs[] = { "*1048577\r\n",
				       "*-\r\n",
				       "*1\r\n$536870913\r\n",
				       "*1\r\n$99999999999999999999\r\n",
				       "*1\r\n*1\r\n",
				       "*1\r\n$1\r\nabc",
				       "*1\n",
				       "GET \"a\n",
				       text("%020000d", 1) };

	for (size_t i = 0; i < RTE_DIM(inputs); i++) {
		struct story *story = begin(1, 1);

		check(story, inputs[i], "-ERR Protocol error: ~");
		CU_ASSERT(story->front.is_over);
		end(story);
	}
}

static void the_body_of_a_web_request_is_no_command(void)
{
	struct story *story = begin(1, 1);

	check(story, "PUT / HTTP/1.1\r\nHost: localhost\r\n\r\nPING\r\n",
	      "-ERR unknown command 'PUT'~ +OK ");
	CU_ASSERT(story->front.is_over);
	end(story);
}

static void only_users_get_in(void)
{
	struct story *story = begin(1, 1);

	use_passwords(story, "user secret", "default word");
	check(story, "GET k\nHELLO 3\nAUTH secret\nHELLO 3 AUTH user word\nMULTI\n",
	      "-NOAUTH ~-NOAUTH ~-WRONGPASS ~-WRONGPASS ~-NOAUTH ~");
	check(story, "AUTH word\nGET k\n", "+OK $-1 ");
	front_session_log_out(&story->front);
	check(story, "HELLO 3 AUTH user secret SETNAME me\nCLIENT GETNAME\n", "%7 ~*0 $2 me ");
	front_session_log_out(&story->front);
	check(story, "*2\r\n$4\r\nAUTH\r\n$500000\r\n", "-NOAUTH ~");
	CU_ASSERT(story->front.is_over && story->host.large_size == 0);
	end(story);
}

static void a_user_has_only_its_keys(void)
{
	struct story *story = begin(1, 1);

	settings_of(story)->allows_several_keys = true;
	check(story, "SET b 1\n", "+OK ");
	use_users_file(story, "ann write" SECRET "a");
	check(story, "AUTH bob secret\nAUTH secret\nSET a b\nMSET a1 b a2 b\n",
	      "-WRONGPASS ~+OK +OK +OK ");
	check(story, "GET b\nMSET a 1 b 2\nDEL a b\nSELECT 1\nSET b 2\nSELECT 0\n",
	      "-NOPERM ~-NOPERM ~-NOPERM ~+OK -NOPERM ~+OK ");
	check(story, "MGET a a a a a a a a a b\n", "-NOPERM ~");
	check(story, "MULTI\nSET a 2\nINCR b\nEXEC\nGET a\n",
	      "+OK +QUEUED -NOPERM ~-EXECABORT ~$1 b ");
	check(story, "WATCH b\nMULTI\nEXEC\n", "-NOPERM ~+OK -EXECABORT ~");
	check(story, "KEYS *\nSCAN 0\nDBSIZE\nFLUSHDB\nFLUSHALL\nSCRIPT FLUSH\n",
	      "-NOPERM ~-NOPERM ~-NOPERM ~-NOPERM ~-NOPERM ~-NOPERM ~");
	check(story, "EVAL 'return redis.call(\"get\", KEYS[1])' 1 b\n", "-NOPERM ~");
	check(story, "EVAL 'return redis.call(\"get\", \"b\")' 1 a\n", "-CROSSSLOT ~");
	check(story, "EVAL 'return redis.call(\"get\", KEYS[2])' 2 a b\n", "-CROSSSLOT ~");
	check(story, "EVAL 'return redis.call(\"get\", KEYS[1])' 1 a\n", "$1 b ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_DENIED], 14);
	end(story);
}

static void a_connection_follows_the_file(void)
{
	struct story *story = begin(1, 1);

	use_users_file(story, "ann write" SECRET "*");
	check(story, "AUTH ann secret\nSET k 1\nMULTI\nINCR k\n", "+OK +OK +OK +QUEUED ");
	use_users_file(story, "ann read" SECRET "*");
	check(story, "EXEC\nGETEX k EX 1\nEVAL 'return 1' 0\nFLUSHALL\nGET k\nDBSIZE\n",
	      "-NOPERM ~-NOPERM ~-NOPERM ~-NOPERM ~$1 1 :1 ");
	check(story, "EVAL_RO 'return 1' 0\n", ":1 ");
	use_users_file(story, "ann read" SECRET);
	check(story, "EVAL_RO 'return 1' 0\nEVALSHA_RO a 0\n", "-NOPERM ~-NOPERM ~");
	use_users_file(story, "all read none *");
	check(story, "GET k\nGET k\n", "-NOAUTH Authentication required. ");
	CU_ASSERT_TRUE(story->front.is_over);
	end(story);
}

static void only_the_guests_networks_need_no_login(void)
{
	struct story *story = begin(1, 1);

	network_list_add(&story->host.core->shared->gate.guests, node_address_ipv4(0x0a000100, 0),
			 24);
	story->front.client = node_address_ipv4(0x0a000109, 40000);
	use_users_file(story, "ann write" SECRET "a");
	check(story, "SET k 1\nAUTH ann wrong\nGET k\n", "+OK -WRONGPASS ~$1 1 ");
	use_users_file(story, "all read none *");
	check(story, "GET k\nSET k 2\n", "$1 1 -NOPERM ~");

	story->front.client = node_address_ipv4(0x0a000209, 40000);
	use_users_file(story, "all write none *\nann write" SECRET "a");
	check(story, "GET k\nAUTH ann secret\nSET a 1\nGET k\n", "-NOAUTH ~+OK +OK -NOPERM ~");
	end(story);
}

static void several_keys_need_the_option(void)
{
	struct story *story = begin(3, 1);

	check(story, "MSET a 1 b 2\nMULTI\nINCR a\nINCR b\nEXEC\nEXISTS a b\n",
	      "-CROSSSLOT ~resp.several_keys~+QUEUED -CROSSSLOT ~-CROSSSLOT ~ :0 ");
	check(story, "MULTI\nMSET a 1 b 2\nINCR c\nEXEC\nMULTI\nEXISTS c\nEXEC\n",
	      "+OK -CROSSSLOT ~+QUEUED -CROSSSLOT ~resp.several_keys~+OK +QUEUED *1 :0 ");
	check(story, "MULTI\nMSET a 1 b 2\nSADD a b\nEXEC\n", "+OK -CROSSSLOT ~-ERR ~-EXECABORT ~");
	settings_of(story)->allows_several_keys = true;
	check(story, "MSET a 1 b 2\nMULTI\nINCR a\nPING\nMGET b a\nDEL a b c\nEXEC\n",
	      "+OK +OK ~ *4 :2 +PONG *2 $1 2 $1 2 :2 ");
	check(story, "WATCH a\nMULTI\nINCR b\nEXEC\nWATCH a b\nMULTI\nINCR b\nEXEC\nGET b\n",
	      "+OK +OK -CROSSSLOT ~-CROSSSLOT after WATCH~-CROSSSLOT ~-EXECABORT ~ $-1 ");
	end(story);
}

static void a_transaction_has_limits(void)
{
	struct story *story = begin(1, 1);

	story->host.large_size_max = 1u << 30;
	check(story, "MULTI\n", "+OK ");
	for (uint32_t i = 0; i < RESP_QUEUED_MAX / 4; i++)
		check(story, "INCR k\nINCR k\nINCR k\nINCR k\n",
		      "+QUEUED +QUEUED +QUEUED +QUEUED ");
	settings_of(story)->marks_exec_errors = true; /* It holds from the next MULTI on. */
	check(story, "INCR k\nEXEC\nGET k\nMULTI\n",
	      "-ERR a transaction may ~-EXECABORT ~ $-1 +OK ");
	for (uint32_t i = 0; i < RESP_QUEUED_SCRIPTS_MAX; i++)
		check(story, "EVAL '' 0\n", "+QUEUED ");
	check(story, "EVAL '' 0\nEXEC\nMULTI\nSELECT 1\nEXEC\n",
	      "-ERR a transaction may ~--1 EXECABORT ~'select'~-EXECABORT ~");
	end(story);
}

static void a_cache_misses_but_no_write_pretends(void)
{
	struct story *story = begin(1, 1);
	uint32_t partition = wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS);

	unit_cluster_agree(&story->cluster, partition, WIRE_MAP_NO_OWNER, 3);
	story->cluster.nodes[0].route->is_lost[partition] = true;
	check(story, "GET k\nMGET a k\nDBSIZE\nDEL a b c k\nFLUSHALL\n",
	      "-TRYAGAIN ~-TRYAGAIN ~-TRYAGAIN ~-ERR may be ~-ERR may be ~");
	story->cluster.nodes[0].route->is_cache = true;
	check(story, "GET k\nSTRLEN k\nTTL k\nSET k v NX\nGETDEL k\nWATCH k\nMULTI\nEXEC\n",
	      "$-1 :0 :-2 -TRYAGAIN ~-TRYAGAIN ~-TRYAGAIN ~-EXECABORT ~");
	story->cluster.nodes[0].route->replica_count = 1;
	check(story, "GET k\nHGETALL k\nEXISTS k\n", "-TRYAGAIN ~-TRYAGAIN ~-TRYAGAIN ~");
	end(story);
}

/* Libraries send no UNWATCH after a WATCH that has failed, and use the connection again. */
static void a_watch_may_follow_one_without_an_answer(void)
{
	struct story *story = begin(1, 1);
	uint32_t partition = wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS);

	unit_cluster_agree(&story->cluster, partition, WIRE_MAP_NO_OWNER, 3);
	story->cluster.nodes[0].route->is_lost[partition] = true;
	check(story, "WATCH k\nWATCH a\nMULTI\nEXEC\n", "-TRYAGAIN ~busy +OK +OK -EXECABORT ~");
	check(story, "WATCH k\nWATCH k\n", "-TRYAGAIN ~-TRYAGAIN ~");
	unit_cluster_agree(&story->cluster, partition, 0, 4);
	story->cluster.nodes[0].route->is_lost[partition] = false;
	check(story, "WATCH k\nMULTI\nINCR k\nEXEC\n", "+OK +OK +QUEUED *1 :1 ");
	end(story);
}

/* ---- room in transit ---- */

#define RIVAL_COUNT 8u

struct rival {
	struct resp_session session;
	size_t done;
	size_t heard;
	bool has_error;
};

/* Several clients of one core send the same bytes, each 64 KiB in a turn. All must hear 'expected' bytes without an error, long before
 * a wait for room would end.
 */
static void check_rivals(struct story *story, const char *input, size_t expected)
{
	static uint8_t bytes[OUTPUT_SIZE];
	struct rival rivals[RIVAL_COUNT] = { 0 };
	const size_t size = strlen(input);
	uint32_t finished = 0;

	for (struct rival *rival = rivals; rival < rivals + RIVAL_COUNT; rival++)
		front_session_init(&rival->session.front, &story->host, &resp_dialect);
	for (uint32_t i = 0; i < PROXY_DEADLINE_MS && finished < RIVAL_COUNT; i++) {
		finished = 0;
		for (struct rival *rival = rivals; rival < rivals + RIVAL_COUNT; rival++) {
			struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };

			front_session_run(&rival->session.front, (const uint8_t *)input,
					  RTE_MIN(size, rival->done + 65536), &rival->done,
					  &output);
			rival->heard += output.used;
			rival->has_error |= memchr(bytes, '-', output.used) != NULL;
			finished += rival->done == size && !rival->session.front.first &&
				    rival->session.front.need > 0;
		}
		turn(story);
		unit_cluster_advance(&story->cluster, i % 2);
	}
	CU_ASSERT_EQUAL_FATAL(finished, RIVAL_COUNT);
	for (struct rival *rival = rivals; rival < rivals + RIVAL_COUNT; rival++) {
		CU_ASSERT(rival->heard == expected && !rival->has_error);
		resp_dialect.close(&rival->session.front);
	}
}

/* Together they are three times as large as the room. */
static void large_transactions_and_commands_take_turns(void)
{
	static char input[3000000];
	struct story *story = begin(1, 1);
	char *at = stpcpy(input, "MULTI\n");

	for (uint32_t i = 0; i < 25; i++)
		at = stpcpy(at, set_large("k", 100000));
	stpcpy(at, "EXEC\n");
	check_rivals(story, input, strlen("+OK\r\n*25\r\n") + 25 * strlen("+QUEUED\r\n+OK\r\n"));
	at = stpcpy(input, "*51\r\n$4\r\nMSET\r\n");
	for (uint32_t i = 0; i < 25; i++)
		at = stpcpy(at, text("$1\r\nk\r\n$100000\r\n%0100000d\r\n", 7));
	check_rivals(story, input, strlen("+OK\r\n"));
	end(story);
}

static void large_replies_of_transactions_do_not_wait_for_each_other(void)
{
	struct story *story = begin(1, 1);
	char input[512], *at = stpcpy(input, "MULTI\n");

	settings_of(story)->allows_several_keys = true;
	for (char key[2] = "a"; key[0] < 'a' + 20; key[0]++) {
		check(story, set_large(key, 100000), "+OK ");
		at = stpcpy(at, text("GET %s\n", key));
	}
	stpcpy(at, "EXEC\n");
	check_rivals(story, input,
		     strlen("+OK\r\n*20\r\n") +
			     20 * (strlen("+QUEUED\r\n$100000\r\n\r\n") + 100000));
	end(story);
}

static void replies_that_leave_early_are_the_same(void)
{
	struct story *story = begin(3, 1);

	settings_of(story)->allows_several_keys = true;
	for (uint32_t i = 0; i < 2; i++, story->host.large_size_max = 0)
		check(story,
		      "MULTI\nMSET a 1 b 2\nGET c\nPING\nMGET d a e b\nINCR a\nDEL f a g b\nEXEC\n",
		      "+OK ~+QUEUED *6 +OK $-1 +PONG *4 $-1 $1 1 $-1 $1 2 :2 :2 ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_GET_HITS], 4);
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_GET_MISSES], 6);
	end(story);
}

/* ---- all keys ---- */

static void databases_and_long_keys_are_apart(void)
{
	struct story *story = begin(3, 2);

	check(story, "SET a 0\nSET \"\\xff\\x01a\" 0\nSELECT 1\nGET a\nSET a 1\nKEYS *\n",
	      "+OK +OK +OK $-1 +OK *1 $1 a ");
	check(story, text("SET %0300d x\nSET %0300d y\nGET %0300d\nDBSIZE\n", 1, 2, 1),
	      "+OK +OK $1 x :3 ");
	check(story, "FLUSHDB\nDBSIZE\nSELECT 0\nDBSIZE\nKEYS ??a\nFLUSHALL\nDBSIZE\n",
	      "+OK :0 +OK :2 *1 $3 \377\001a +OK :0 ");
	end(story);
}

static void options_forbid_flushing_and_listing(void)
{
	struct story *story = begin(1, 1);

	story->host.forbids_flush = story->host.forbids_listing = true;
	check(story, "SET k v\nFLUSHDB\nFLUSHALL\nSCAN 0\nKEYS *\nDBSIZE\n",
	      "+OK -NOPERM ~-NOPERM ~-NOPERM ~-NOPERM ~ :1 ");
	end(story);
}

/* The keys stand behind empty slots, which their new owner does not have. */
static void a_scan_finds_all_keys_of_a_partition_that_moves(void)
{
	struct story *story = begin(2, 1);
	const char *found;
	uint64_t cursor;
	char key[16];

	for (uint32_t i = 0; i < 60; i++)
		check(story, text("SET %s v\n", nth_key_in(2, i, key)), "+OK ");
	for (uint32_t i = 0; i < 30; i++)
		check(story, text("DEL %s\n", nth_key_in(2, i, key)), ":1 ");
	cursor = strtoull(strchr(replies_to(story, "SCAN 0 COUNT 5\n") + 3, ' '), NULL, 10);
	CU_ASSERT(cursor > 0 && cursor < UINT64_C(1) << 53);
	unit_cluster_move_data(&story->cluster, 2, 0, 1, 3);
	unit_cluster_agree(&story->cluster, 2, 1, 3);
	found = replies_to(story, text("SCAN %" PRIu64 " COUNT 100\n", cursor));
	CU_ASSERT(is_like(found, "*2 $1 0 *30 ~"));
	end(story);
}

/* ---- the step ---- */

static void a_step_begins_again_after_another_write(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET k 1\n", "+OK ");
	give_text(story, "MULTI\nINCR k\nINCR k\nEXEC\n");
	turn(story);
	interfere(story, "SET k 10\n");
	check(story, "GET k\nDEL k\n", "+OK +QUEUED +QUEUED *2 :11 :12 $2 12 :1 ");
	unit_cluster_advance(&story->cluster, RESP_BUSY_MS);
	give_text(story, "SET k mine NX GET\n");
	turn(story);
	interfere(story, "SET k other\n");
	check(story, "GET k\n", "$5 other $5 other ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_STEP_CONFLICTS], 2);
	end(story);
}

static void a_watched_key_must_not_change(void)
{
	struct story *story = begin(2, 1);

	check(story, "WATCH k\nMULTI\nSET k 1\nEXEC\nWATCH k\n", "+OK +OK +QUEUED *1 +OK +OK ");
	give_text(story, "MULTI\nSET k 2\nEXEC\n");
	turn(story);
	interfere(story, "SET k 1\n");
	check(story, "GET k\nWATCH k\nDEL k\nMULTI\nEXEC\n",
	      "+OK +QUEUED *-1 $1 1 +OK :1 +OK *-1 ");
	end(story);
}

static void steps_share_a_write_and_keep_the_expiry(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET k 0 PX 1000\n", "+OK ");
	for (uint32_t i = 1; i <= 50; i++)
		give_text(story, "SET k %u KEEPTTL\n", i);
	turn(story);
	unit_cluster_advance(&story->cluster, 40);
	check(story, "GET k\nPTTL k\n", "+OK ~ $2 50 :960 ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_STEP_WRITES], 1);
	end(story);
}

static void a_step_finishes_beside_plain_writes(void)
{
	struct story *story = begin(2, 2);

	for (int size = 1; size <= 20000; size *= 20000) {
		check(story, set_large("k", size), "+OK ");
		check(story, "EXPIRE k 9\n", ":1 ");
		give_text(story, "PERSIST k\n");
		run_beside(story, "EXPIRE k 9\n");
		expect(story, ":1\r\n");
	}
	CU_ASSERT(story->front.counters->values[RESP_COUNT_STEP_CONFLICTS] <= 2);

	/* This one reserves the busy key, and then has nothing to write. */
	give_text(story, "SET k v NX KEEPTTL\n");
	run_beside(story, "EXPIRE k 9\n");
	expect(story, "$-1\r\n");
	CU_ASSERT(unit_node_counter(&story->cluster.nodes[1], "keys_reserved") >= 3);
	end(story);
}

static void reads_between_writes_share_their_step(void)
{
	struct story *story = begin(2, 1);
	char expected[1024], *at = expected;

	check(story, "SET k 9\n", "+OK ");
	for (uint32_t i = 10; i < 60; i++) {
		give_text(story, "INCR k\nGET k\n");
		at += sprintf(at, ":%u $2 %u ", i, i);
	}
	check(story, "", expected);
	CU_ASSERT(unit_node_counter(&story->cluster.nodes[0], "forwards_sent") <= 5);
	story->cluster.nodes[1].shared->backups_min = 1;
	check(story, "INCR k\nGET k\nINCR k\nGET k\n", "-TRYAGAIN ~ $2 59 -TRYAGAIN ~ $2 59 ");
	end(story);
}

static void a_command_behind_an_update_of_its_key_joins_it(void)
{
	struct story *story = begin(2, 1);

	check(story, "HSET k f v\nEXPIRE k 9\nTTL k\n", ":1 :1 :9 ");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "forwards_sent"), 2);
	check(story, "TTL k\nHSET k g v\nDEL k\nINCR k\nGET k\n", ":9 :1 :1 :1 $1 1 ");
	check(story, "TTL k\n", ":-1 ");
	end(story);
}

#define RELEASE                                                                                    \
	"EVAL 'return redis.call(\"get\", KEYS[1]) == ARGV[1] and "                                \
	"redis.call(\"del\", KEYS[1]) or 0' 1 k "

static void a_lock_is_extended_and_released_without_a_read(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET k a NX PX 900\nSET k b KEEPTTL\n", "+OK +OK ");
	check(story, "PTTL k\n" RELEASE "b\n", ":900 :1 ");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "op_get"), 0);
	check(story, "EXISTS k\n", ":0 ");
	end(story);
}

static void a_wrong_guess_changes_no_reply(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET k a NX\nSET k b\n" RELEASE "b\n", "+OK +OK :1 ");
	check(story, "SET k a NX\nSET k b\n" RELEASE "a\n", "+OK +OK :0 ");
	check(story, "DEL k\nSET k a NX\nPERSIST k\n", ":1 +OK :0 ");
	check(story, "DEL k\nSET k a NX PX 10\n", ":1 +OK ");
	unit_cluster_advance(&story->cluster, 11);
	check(story, RELEASE "a\n", ":0 ");
	end(story);
}

/* A write joins the guessed round while the script waits for its share of the thread's time. */
static void a_script_does_not_fail_by_the_expiry_of_a_guess(void)
{
	static const char script[] = "EVAL \"return redis.call('set', KEYS[1], 'bb', 'px', "
				     "redis.call('pttl', KEYS[1]))\" 1 k\n";
	struct story *story = begin(2, 1);
	size_t done = 0;

	check(story, "SET k a NX PX 100000\n", "+OK ");
	front_session_run(&story->front, (const uint8_t *)script, strlen(script), &done,
			  &story->output);
	CU_ASSERT_PTR_NOT_NULL(story->front.first);
	story->front.has_overrun = true;
	story->host.pools.time.rests_until_ms = story->host.core->now_ms + 10;
	turn(story);
	give_text(story, "APPEND k c\n");
	pass_ms(story, 20);
	check(story, "GET k\n", "+OK :3 $3 bbc ");
	end(story);
}

static void by_connection_a_step_holds_up_later_commands(void)
{
	struct story *story = begin(3, 1);
	char key[16];

	story->front.order = FRONT_ORDER_CONNECTION;
	key_in(wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS) == 2 ? 5 : 2, key);
	story->cluster.decide = silence_node_1;
	give_text(story, "GETSET k v\nGETSET %s v\nDEL %s k %s\n", key, key, key);
	pass_ms(story, 10);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[2], "requests"), 0);
	story->cluster.decide = NULL;
	check(story, "", "$-1 $-1 :2 ");
	end(story);
}

static void a_write_without_an_answer_is_not_repeated(void)
{
	struct story *story = begin(2, 1);

	give_text(story, "MULTI\nINCR k\nINCR k\nEXEC\n");
	turn(story);
	story->cluster.decide = silence_node_1;
	pass_ms(story, PROXY_SILENCE_MS + 100);
	story->cluster.decide = NULL;
	pass_ms(story, 500);
	check(story, "", "+OK +QUEUED +QUEUED -ERR may be done or not~");
	end(story);
}

/* The last write of the second pipeline may yet be applied, so the read before it cannot wait. */
static void a_read_outlives_an_unanswered_write_unless_its_client_writes_again(void)
{
	for (int writes_again = 0; writes_again < 2; writes_again++) {
		struct story *story = begin(2, 1);

		check(story, "HSET k n 1\n", ":1 ");
		give_text(story, "HINCRBY k n 1\nHGET k n\nHLEN k\n%s",
			  writes_again ? "HINCRBY k n 1\n" : "");
		turn(story);
		story->cluster.decide = silence_node_1;
		pass_ms(story, PROXY_SILENCE_MS + 100);
		story->cluster.decide = NULL;
		pass_ms(story, 500);
		check(story, "",
		      writes_again ? "-ERR may be ~-ERR may be ~-ERR may be ~-ERR may be ~"
				   : "-ERR may be done or not~ $1 1 :1 ");
		end(story);
	}
}

/* ---- tentative rounds ---- */

static uint64_t step_writes(const struct story *story)
{
	return story->front.counters->values[RESP_COUNT_STEP_WRITES];
}

static struct story *begin_busy(void)
{
	struct story *story = begin(2, 1);

	check(story, "SET k 1\n", "+OK ");
	resp_hint_busy(&resp_host_of(&story->host)->hints,
		       core_key_hash(story->host.core->shared, (const uint8_t *)"k", 1),
		       UINT64_MAX);
	return story;
}

static void only_a_tentative_round_takes_commands_that_come_after_its_read(void)
{
	struct story *story = begin_busy();

	give_text(story, "APPEND k 2\n");
	turn(story);
	check(story, "APPEND k 3\nSTRLEN k\nTTL k\n", ":2 :3 :3 :-1 ");
	CU_ASSERT_EQUAL(step_writes(story), 1);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "op_get"), 1);

	give_text(story, "STRLEN k\n");
	turn(story);
	interfere(story, "SET k 12345\n");
	check(story, "STRLEN k\n", ":3 :5 ");
	end(story);
}

#define APPENDING_SCRIPT "EVAL \"return redis.call('append', KEYS[1], '2')\" 1 k\n"

/* The round stands still for 100 ms after its read, because a script of 'input' waits for a share
 * of the thread's time. Then a PTTL joins it.
 */
static void join_late(struct story *story, const char *input, const char *expected)
{
	size_t done = 0;

	front_session_run(&story->front, (const uint8_t *)input, strlen(input), &done,
			  &story->output);
	story->front.has_overrun = true;
	story->host.pools.time.rests_until_ms = story->host.core->now_ms + 100;
	for (uint32_t i = 0; i < 4; i++)
		turn(story);
	unit_cluster_advance(&story->cluster, 100);
	check(story, "PTTL k\n", expected);
	CU_ASSERT_EQUAL(step_writes(story), 1);
	end(story);
}

static void a_command_that_joins_late_sees_the_present_ttl(void)
{
	struct story *story = begin_busy();

	check(story, "PEXPIRE k 1000\n", ":1 ");
	join_late(story, APPENDING_SCRIPT, ":2 :900 ");
	story = begin_busy();
	join_late(story,
		  text("MULTI\nPEXPIREAT k %" PRIu64 "\n" APPENDING_SCRIPT "EXEC\n",
		       front_calendar_ms(&story->host) + 1000),
		  "~*2 :1 :2 :900 ");
	/* A new TTL counts from the round's write. */
	join_late(begin_busy(), "MULTI\nPEXPIRE k 1000\n" APPENDING_SCRIPT "EXEC\n",
		  "~*2 :1 :2 :1000 ");
}

static void a_tentative_round_without_a_write_runs_again_unreserved(void)
{
	struct story *story = begin_busy();

	check(story, "SET k 2 NX GET\n", "$1 1 ");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "op_get"), 2);
	check(story, "SET k 2 NX GET\n", "$1 1 ");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "op_get"), 3);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "keys_reserved"), 1);
	end(story);
}

static void a_refused_write_fails_no_command_before_it(void)
{
	struct story *story = begin_busy();

	story->cluster.nodes[1].shared->backups_min = 1;
	check(story, "SET k 2 NX GET\nAPPEND k 3\nGET k\n", "$1 1 -TRYAGAIN ~ $1 1 ");
	end(story);
}

/* The update outlives all its rounds, as that of a busy key does. */
static void rounds_are_tentative_again_after_a_lost_reservation(void)
{
	struct story *story = begin_busy();
	const struct resp_update *update;

	give_text(story, "APPEND k 2\n");
	turn(story);
	update =
		resp_host_of(&story->host)
			->updates[front_hash_bucket(story->front.first->hash, RESP_UPDATE_BUCKETS)];
	unit_cluster_advance(&story->cluster, WIRE_RESERVATION_MS);
	interfere(story, "SET k 1\n");
	for (uint32_t i = 0; i < 10; i++) {
		give_text(story, "APPEND k 2\n");
		turn(story);
	}
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_STEP_CONFLICTS], 1);
	CU_ASSERT_TRUE(update->round.is_tentative);
	check(story, "", "~ :12 ");
	end(story);
}

static void a_script_never_sees_the_guess_of_another_key(void)
{
	struct story *story = begin(2, 1);

	CU_ASSERT_EQUAL(wire_key_hash("k53003", 6), wire_key_hash("k9870", 5));
	check(story, "SET k53003 secret NX\n", "+OK ");
	check(story,
	      "EVAL 'return redis.call(\"get\", KEYS[1]) and redis.call(\"del\", KEYS[1]) or 0' "
	      "1 k9870\n",
	      ":0 ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_STEP_WRITES], 0);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(commands_may_come_byte_by_byte),
		UNIT_TEST(shortcuts_do_what_images_do),
		UNIT_TEST(a_reply_has_the_version_of_its_command),
		UNIT_TEST(large_values_come_whole_and_keep_their_order),
		UNIT_TEST(what_is_too_large_is_skipped_and_changes_nothing),
		UNIT_TEST(a_broken_protocol_ends_the_session),
		UNIT_TEST(the_body_of_a_web_request_is_no_command),
		UNIT_TEST(only_users_get_in),
		UNIT_TEST(a_user_has_only_its_keys),
		UNIT_TEST(a_connection_follows_the_file),
		UNIT_TEST(only_the_guests_networks_need_no_login),
		UNIT_TEST(several_keys_need_the_option),
		UNIT_TEST(a_transaction_has_limits),
		UNIT_TEST(a_cache_misses_but_no_write_pretends),
		UNIT_TEST(a_watch_may_follow_one_without_an_answer),
		UNIT_TEST(large_transactions_and_commands_take_turns),
		UNIT_TEST(large_replies_of_transactions_do_not_wait_for_each_other),
		UNIT_TEST(replies_that_leave_early_are_the_same),
		UNIT_TEST(databases_and_long_keys_are_apart),
		UNIT_TEST(options_forbid_flushing_and_listing),
		UNIT_TEST(a_scan_finds_all_keys_of_a_partition_that_moves),
		UNIT_TEST(a_step_begins_again_after_another_write),
		UNIT_TEST(a_watched_key_must_not_change),
		UNIT_TEST(steps_share_a_write_and_keep_the_expiry),
		UNIT_TEST(a_step_finishes_beside_plain_writes),
		UNIT_TEST(reads_between_writes_share_their_step),
		UNIT_TEST(a_command_behind_an_update_of_its_key_joins_it),
		UNIT_TEST(a_lock_is_extended_and_released_without_a_read),
		UNIT_TEST(a_wrong_guess_changes_no_reply),
		UNIT_TEST(a_script_does_not_fail_by_the_expiry_of_a_guess),
		UNIT_TEST(by_connection_a_step_holds_up_later_commands),
		UNIT_TEST(a_write_without_an_answer_is_not_repeated),
		UNIT_TEST(a_read_outlives_an_unanswered_write_unless_its_client_writes_again),
		UNIT_TEST(only_a_tentative_round_takes_commands_that_come_after_its_read),
		UNIT_TEST(a_command_that_joins_late_sees_the_present_ttl),
		UNIT_TEST(a_tentative_round_without_a_write_runs_again_unreserved),
		UNIT_TEST(a_refused_write_fails_no_command_before_it),
		UNIT_TEST(rounds_are_tentative_again_after_a_lost_reservation),
		UNIT_TEST(a_script_never_sees_the_guess_of_another_key),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_session", tests);
}
