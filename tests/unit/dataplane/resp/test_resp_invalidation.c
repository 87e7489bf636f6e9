/* SPDX-License-Identifier: BSD-3-Clause */
/* A cache removes the key of a refused write that would have replaced any value, and no other. */
#include "tests/unit/dataplane/resp/resp_story.h"

#define WRITES "redis.call([[set]],KEYS[1],1)"
#define READS "redis.call([[get]],KEYS[1])"
#define TOO_LARGE 1100000

static struct story *begin_as(bool is_cache)
{
	struct story *story = begin(2, 1);

	story->cluster.nodes[0].route->is_cache = is_cache;
	settings_of(story)->allows_several_keys = true;
	check(story, "SELECT 3\nMSET a old k old z old\n", "+OK +OK ");
	return story;
}

static void each_refused_write_removes_its_keys_in_a_cache(void)
{
	static const struct {
		const char *words;
		int size;
		int left_count; /* of the four keys, in a cache */
	} rows[] = {
		{ "SET k %", TOO_LARGE, 3 },
		{ "SET k % XX EX 5", TOO_LARGE, 3 },
		{ "SET k % EX 5 NX", TOO_LARGE, 4 },
		{ "SET k % IFEQ other", TOO_LARGE, 4 },
		{ "SET k % EX 0", TOO_LARGE, 4 },
		{ "EVAL redis.call('set',KEYS[1],1,'nx')cjson.encode(1) 1 k", 0, 4 },
		{ "EVAL redis.call('pexpire',KEYS[1],9000)cjson.encode(1) 1 k", 0, 4 },
		{ "EVAL redis.pcall('hset',KEYS[1],1,1)cjson.encode(1) 1 k", 0, 4 },
		{ "EVAL redis.call('sunionstore',KEYS[1],'a') 1 k", 0, 3 },
		{ "RESTORE k 0 %", TOO_LARGE, 4 },
		{ "RESTORE k 0 % ABSTTL REPLACE", TOO_LARGE, 3 },
		{ "EVAL_RO " WRITES " 1 k", 0, 4 },
		{ "EVAL_RO return(redis.pcall('sunionstore',KEYS[1],'a')) 1 k", 0, 4 },
		{ "SETNX k %", TOO_LARGE, 4 },
		{ "SETEX k 5 %", TOO_LARGE, 3 },
		{ "SETEX k 0 %", TOO_LARGE, 4 },
		{ "PSETEX k soon %", TOO_LARGE, 4 },
		{ "SETEX k 5 % more", TOO_LARGE, 4 },
		{ "GETSET k % more", TOO_LARGE, 4 },
		{ "MSET k % z", TOO_LARGE, 4 },
		{ "SET k % EX", TOO_LARGE, 4 },
		{ "SET k % 5", TOO_LARGE, 4 },
		{ "SET k % EX 5 KEEPTTL", TOO_LARGE, 4 },
		{ "GETSET k %", TOO_LARGE, 3 },
		{ "MSET a h k % z h", TOO_LARGE, 1 },
		{ "APPEND k %", 1 << 20, 4 },
		{ "HSET h a %", TOO_LARGE, 4 },
		{ "HMSET h a % b %", 600000, 4 },
		{ "HSET h @", 1000, 4 },
		{ "HSET k a %", TOO_LARGE, 4 },
		{ "HMSET k a 1 b %", TOO_LARGE, 4 },
		{ "HDEL k %", TOO_LARGE, 4 },
		{ "HDEL h %", TOO_LARGE, 4 },
		{ "HSETNX h a %", 1 << 20, 4 },
		{ "EVAL " WRITES " 1 k %", TOO_LARGE, 4 },
		{ "EVAL " READS " 1 k %", TOO_LARGE, 4 },
		{ "EVAL " WRITES " 0 k %", TOO_LARGE, 4 },
		{ "EVAL redis.call('append',KEYS[1],ARGV[1]) 1 k %", 1 << 20, 4 },
		{ "EVAL redis.call('set',KEYS[1],1)redis.call('publish',1,1) 1 k", 0, 3 },
		{ "EVAL redis.call('set',KEYS[1],1)error() 1 k", 0, 4 },
		{ "EVAL " WRITES " 1 k @", 501, 4 },
		{ "EVAL redis.call('set',KEYS[1],cjson.encode(1)) 1 k", 0, 4 },
		{ "EVAL redis.call('hset',KEYS[1],unpack({},1,1200)) 1 h", 0, 4 },
		{ "EVAL repeat\tuntil(false)" WRITES " 1 k", 0, 4 },
		{ "EVAL repeat\tuntil(false)" READS " 1 k", 0, 4 },
		{ "EVAL cjson.decode(" READS ") 1 k", 0, 4 },
		{ "EVAL cjson.decode(ARGV[copy]) 1 k", 0, 4 },
		{ "EVAL redis.call(\"HSET\",KEYS[1],1,cjson.encode(1)) 1 h", 0, 4 },
		{ "EVAL redis.call(ARGV[1],KEYS[1],1)cjson.encode(1) 1 k set", 0, 3 },
		{ "EVAL return(redis.pcall('setbit',KEYS[1],1,1)) 1 k", 0, 4 },
		{ "EVAL % 1 k z", 17000, 4 },
		{ "EVAL " WRITES " 2 a k z %", TOO_LARGE, 4 },
		{ "SETRANGE k 0 new", 0, 4 },
		{ "SETRANGE k 0 %", 100000, 4 },
		{ "SETRANGE k 0 %", TOO_LARGE, 4 },
		{ "BITOP NOT k absent", 0, 3 },
		{ "COPY a k", 0, 4 },
		{ "COPY a k REPLACE", 0, 4 },
		{ "COPY k k DB 1 REPLACE", 0, 4 },
		{ "BITFIELD k GET u8 0", 0, 4 },
		{ "BITFIELD k SET u8 0 1", 0, 4 },
		{ "EVAL return(redis.pcall('setbit','other',1,1)) 1 k", 0, 4 },
		{ "RENAMENX a k", 0, 4 },
		{ "HGETDEL k FIELDS 1 f", 0, 4 },
		{ "SADD k 1", 0, 4 },
		{ "MGET k %", TOO_LARGE, 4 },
	};

	for (size_t i = 0; i < 2 * RTE_DIM(rows); i++) {
		struct story *story = begin_as(i % 2);

		check(story, "HSET h f old\n", ":1 ");
		check(story, array_of(rows[i / 2].words, rows[i / 2].size), "-ERR ~");
		check(story, "DBSIZE\n", text(":%d ", i % 2 ? rows[i / 2].left_count : 4));
		end(story);
	}
}

/* The limit is small, because building a megabyte can use up the script's time before its write. */
static void a_value_that_a_script_makes_too_large_removes_its_key(void)
{
	for (int is_cache = 0; is_cache < 2; is_cache++) {
		struct story *story = begin_as(is_cache);

		story->cluster.nodes[0].shared->large_value_size_max = 16384;
		front_host_read_core(&story->host);
		check(story,
		      array_of("EVAL redis.call('set',KEYS[1],ARGV[1]..ARGV[1]) 1 k %", 10000),
		      "-ERR ~");
		check(story, "DBSIZE\n", is_cache ? ":2 " : ":3 ");
		end(story);
	}
}

static void a_declined_transaction_removes_what_it_would_write(void)
{
	static const char *const middles[] = { "SET other %", "SADD tags k", "KEYS *" };

	for (size_t i = 0; i < 2 * RTE_DIM(middles); i++) {
		struct story *story = begin_as(i % 2);

		check(story, array_of("HSET h f %", 100000), ":1 ");
		check(story, "MULTI\nSET a new\nGET k\n", "+OK +QUEUED +QUEUED ");
		check(story, "HSET k f 1\nHSET h f 1\nHDEL h g\n", "+QUEUED +QUEUED +QUEUED ");
		check(story, array_of(middles[i / 2], TOO_LARGE), "-ERR ~");
		check(story, "RENAME k z\nEXEC\n", "+QUEUED -EXECABORT ~");
		check(story, "EXISTS h\n", ":1 ");
		check(story, "MGET a k z\n",
		      i % 2 ? "*3 $-1 $3 old $3 old " : "*3 $3 old $3 old $3 old ");
		end(story);
	}
}

static void a_refused_field_spares_the_other_fields(void)
{
	struct story *story = begin_as(true);

	check(story, "HSET h old 1\nMULTI\n", ":1 +OK ");
	check(story, array_of("HSET h data %", 1 << 20), "+QUEUED ");
	check(story, "HSET h tag 2\nEXEC\nHLEN h\n", "+QUEUED *2 -ERR hash ~ :1 :2 ");
	end(story);
}

static void only_the_write_that_is_too_much_fails(void)
{
	struct story *story = begin(2, 1);

	story->cluster.nodes[1].shared->large_value_size_max = 100;
	story->cluster.nodes[1].shared->item_value_size_max = 100;
	check(story, text("HSET k a 1\nHSET k b %0200d\nHINCRBY k a 1\n", 1), ":1 -ERR ~) :2 ");
	end(story);
}

static void keys_may_come_byte_by_byte(void)
{
	struct story *story = begin_as(true);
	const char *input = array_of("MSET a 1 k % z 2", TOO_LARGE);

	for (size_t at = 0, size; input[at]; at += size) {
		size = at == 100 ? TOO_LARGE - 100 : 1;
		send_all(story, input + at, size);
	}
	check(story, "DBSIZE\n", "-ERR string exceeds ~) :0 ");
	end(story);
}

static void a_write_that_the_owner_refuses_removes_its_key(void)
{
	struct story *story = begin_as(true);

	story->cluster.nodes[1].shared->large_value_size_max = 100;
	story->cluster.nodes[1].shared->item_value_size_max = 100;
	check(story, text("SET k %0200d\nGET k\n", 1), "-ERR string exceeds ~) $-1 ");
	check(story, text("SET k old\nGETSET k %0200d\nGET k\n", 1),
	      "+OK -ERR string exceeds ~) $-1 ");
	check(story, text("SET k old\nAPPEND k %0200d\nGET k\n", 1), "+OK -ERR ~) $3 old ");
	check(story, text("EVAL redis.call([[append]],KEYS[1],ARGV[1]) 1 k %0200d\nGET k\n", 1),
	      "-ERR ~) $3 old ");
	check(story, text("EVAL redis.call([[set]],KEYS[1],ARGV[1]) 1 k %0200d\nGET k\n", 1),
	      "-ERR ~) $-1 ");
	end(story);
}

static void a_refusal_removes_only_what_its_user_may_write(void)
{
	struct story *story = begin_as(true);

	use_users_file(story, "ann read" SECRET "*");
	check(story, "AUTH ann secret\n", "+OK ");
	check(story, set_large("k", TOO_LARGE), "-ERR ~");
	check(story, "GET k\n", "$3 old ");
	end(story);
}

static void a_delete_needs_no_room(void)
{
	struct story *story = begin_as(false);

	story->host.large_size_max = 0;
	check(story, array_of("DEL a @ z", 40000), ":2 ");
	end(story);
}

static void a_write_of_too_many_keys_removes_them(void)
{
	struct story *story = begin_as(true);

	settings_of(story)->allows_several_keys = false;
	check(story, "RENAME a z\nEXISTS a k z\n", "-CROSSSLOT ~ :3 ");
	check(story, "MSET a 1 z 2\nEXISTS a k\n", "-CROSSSLOT ~ :1 ");
	end(story);
}

static void a_script_that_has_reached_no_write_removes_nothing(void)
{
	struct story *story = begin_as(true);

	check(story, "EVAL " WRITES " 2 a k\n", "-CROSSSLOT ~");
	check(story, "MULTI\nEVAL " WRITES " 1 k\nSADD s 1\nEVAL " WRITES " 1 a\nEXEC\n",
	      "+OK +QUEUED -ERR ~+QUEUED -EXECABORT ~");
	check(story, "MULTI\nSET z new\nEVAL cjson.encode(1) 1 z\nEXEC\n",
	      "+OK +QUEUED +QUEUED *2 +OK -ERR ~");
	check(story, "MGET a k z\n", "*3 $3 old $3 old $3 new ");
	end(story);
}

static void a_declined_transaction_removes_nothing_after_a_watch(void)
{
	struct story *story = begin_as(true);

	check(story, "WATCH k\nMULTI\nDEL k\nPUBLISH free k\nDEL k\nEXEC\n", "~-EXECABORT ~");
	check(story, "WATCH k\nMULTI\nDEL k a\nEXEC\n", "+OK +OK -CROSSSLOT ~");
	check(story, "WATCH a k\nMULTI\nDEL k\nEXEC\n", "-CROSSSLOT ~-EXECABORT ~");
	check(story, array_of("WATCH k %", TOO_LARGE), "-ERR ~");
	check(story, "MULTI\nDEL k\nEXEC\nDBSIZE\n", "+OK +QUEUED -EXECABORT ~ :3 ");
	end(story);
}

static void an_error_that_finds_no_room_still_stops_its_command(void)
{
	static const char *const commands[] = {
		"SET k new EX 0\n", "EXPIRE k 0 NEVER\n", "GETDEL k a\n",
		"GETEX k PX -1\n",  "FLUSHDB NOW\n",      "DEL a\n",
		"DEL a z\n",        "FLUSHALL\n",
	};
	struct story *story = begin_as(true);
	const int64_t all = (int64_t)front_memory_limit(&story->host, FRONT_STAGE_REPLY);

	use_users_file(story, "ann write" SECRET "k");
	check(story, "AUTH ann secret\n", "+OK ");
	front_memory_count(&story->host, FRONT_SPARE, 2 * all);
	check(story, "GET\n", "-OOM ~");
	for (size_t i = 0; i < RTE_DIM(commands); i++)
		check(story, commands[i], "-~");
	check(story, "WATCH a\n", "-~");
	front_memory_count(&story->host, FRONT_SPARE, -2 * all);
	check(story, "MULTI\nDEL k\nEXEC\n", "+OK +QUEUED -EXECABORT ~");
	use_users_file(story, "bob read" SECRET "*");
	check(story, "AUTH bob secret\nMGET a k z\n", "+OK *3 $3 old $3 old $3 old ");
	end(story);
}

/* The command finds no room for its long words, and then stops at the first of them. */
static void a_delete_without_room_says_if_it_has_stopped_halfway(void)
{
	struct story *story = begin_as(false);

	story->host.large_size_max = 0;
	check(story, "*6\r\n$3\r\nDEL\r\n$1\r\nk\r\n", "");
	for (int i = 0; i < 3; i++)
		check(story, text("$1000000\r\n%01000000d\r\n", 1), "");
	check(story, "$1\r\nz\r\nMGET k z\n", "-ERR may be done or not~ *2 $-1 $3 old ");
	end(story);
}

static void a_store_runs_the_commands_beside_a_refused_script(void)
{
	struct story *story = begin_as(false);

	settings_of(story)->allows_several_keys = false;
	check(story, "MULTI\nSET a new\n", "+OK +QUEUED ");
	check(story, array_of("EVAL % 1 k", RESP_SOURCE_SIZE_MAX + 1), "+QUEUED ");
	check(story, "EXEC\nMGET a k\n", "*2 +OK -ERR a script may ~ *2 $3 new $3 old ");
	check(story, "MULTI\nSET a 1\nEVAL bad( 1 k\nEXEC\n", "+OK +QUEUED +QUEUED *2 +OK -ERR ~");
	check(story, "MULTI\nEVAL bad( 1 k\nINCR a\nEXEC\n", "+OK +QUEUED +QUEUED *2 -ERR ~ :2 ");
	check(story, "WATCH a\nMULTI\nEVAL bad( 1 k\nINCR a\nEXEC\n",
	      "+OK +OK +QUEUED +QUEUED *2 -ERR ~ :3 ");
	check(story, "MULTI\nINCR a\nEVAL return 1 k\nEXEC\n",
	      "+OK +QUEUED -CROSSSLOT ~-CROSSSLOT ~");
	check(story, "MULTI\nEVAL return 2 k k\nINCR a\nEXEC\nGET a\n",
	      "+OK +QUEUED -CROSSSLOT ~-CROSSSLOT ~ $1 3 ");
	end(story);
}

static void a_cache_runs_the_commands_beside_a_refused_script(void)
{
	static const struct {
		const char *words;
		int size;
	} rows[] = {
		{ "EVAL " WRITES " 2 absent k", 0 },
		{ "EVAL " WRITES " 1 k @", 501 },
		{ "EVAL " WRITES " 6001 @ k", 3000 },
		{ "EVAL % 1 k", RESP_SOURCE_SIZE_MAX + 1 },
		{ "EVALSHA 0123456789012345678901234567890123456789 2 k absent", 0 },
	};

	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		struct story *story = begin_as(true);

		check(story, "MULTI\nAPPEND k er\n", "+OK +QUEUED ");
		check(story, array_of(rows[i].words, rows[i].size), "+QUEUED ");
		check(story, "SET a new\nEXEC\nMGET a k z\n",
		      "+QUEUED *3 :5 -~ +OK *3 $3 new $5 older $3 old ");
		end(story);
	}
}

static void a_removal_needs_no_room(void)
{
	struct story *story = begin_as(true);
	const int64_t all = (int64_t)front_memory_limit(&story->host, FRONT_STAGE_REPLY);

	front_memory_count(&story->host, FRONT_SPARE, all);
	check(story, array_of("MSET a % z 1", 9000), "~");
	unit_cluster_advance(&story->cluster, PROXY_DEADLINE_MS);
	check(story, "GET a\nGET k\nGET z\n", "~$-1 $3 old $-1 ");
	front_memory_count(&story->host, FRONT_SPARE, -all);
	end(story);
}

static void a_write_that_has_waited_too_long_removes_its_key(void)
{
	struct story *story = begin_as(true);

	check(story, "HSET h f old\n", ":1 ");
	story->front.has_overrun = true;
	story->host.pools.time.rests_until_ms = story->host.core->now_ms + PROXY_DEADLINE_MS + 100;
	check(story, "HSET h f new\nAPPEND k new\nMULTI\nSET a new\nAPPEND a new\nEXEC\n", "");
	check(story, "EXISTS h\nEXISTS a\nGET k\n",
	      "-TRYAGAIN ~ -TRYAGAIN ~ +OK +QUEUED +QUEUED -TRYAGAIN ~ :1 :0 $3 old ");
	end(story);
}

static void short_runs_end_the_overtime_of_a_connection(void)
{
	struct story *story = begin_as(true);

	front_time_rest(&story->front, 0);
	story->host.pools.time.running = FRONT_OVERTIME;
	front_time_count(&story->front, 1);
	CU_ASSERT(story->front.has_overrun);
	for (int run = 0; run < UINT8_MAX; run++)
		front_time_count(&story->front, 1);
	CU_ASSERT_FALSE(story->front.has_overrun);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_refused_write_removes_its_keys_in_a_cache),
		UNIT_TEST(a_value_that_a_script_makes_too_large_removes_its_key),
		UNIT_TEST(a_declined_transaction_removes_what_it_would_write),
		UNIT_TEST(a_refused_field_spares_the_other_fields),
		UNIT_TEST(only_the_write_that_is_too_much_fails),
		UNIT_TEST(keys_may_come_byte_by_byte),
		UNIT_TEST(a_write_that_the_owner_refuses_removes_its_key),
		UNIT_TEST(a_refusal_removes_only_what_its_user_may_write),
		UNIT_TEST(a_delete_needs_no_room),
		UNIT_TEST(a_write_of_too_many_keys_removes_them),
		UNIT_TEST(a_delete_without_room_says_if_it_has_stopped_halfway),
		UNIT_TEST(a_store_runs_the_commands_beside_a_refused_script),
		UNIT_TEST(a_cache_runs_the_commands_beside_a_refused_script),
		UNIT_TEST(a_script_that_has_reached_no_write_removes_nothing),
		UNIT_TEST(a_declined_transaction_removes_nothing_after_a_watch),
		UNIT_TEST(an_error_that_finds_no_room_still_stops_its_command),
		UNIT_TEST(a_removal_needs_no_room),
		UNIT_TEST(a_write_that_has_waited_too_long_removes_its_key),
		UNIT_TEST(short_runs_end_the_overtime_of_a_connection),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_stale", tests);
}
