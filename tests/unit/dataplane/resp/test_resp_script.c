/* SPDX-License-Identifier: BSD-3-Clause */
/* Scripts: what they can do, who may run them, and each of their limits. */
#include <lua.h>
#include <openssl/evp.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/unit/dataplane/resp/resp_story.h"

#define WRITE "redis.call('set', KEYS[1], 'new') "

static bool is_cpu_time_still;

/* This replaces the C library's function, so that a slow machine need not meet the time limit. */
int clock_gettime(clockid_t id, struct timespec *time)
{
	if (id != CLOCK_THREAD_CPUTIME_ID || !is_cpu_time_still)
		return (int)syscall(SYS_clock_gettime, id, time);
	*time = (struct timespec){ .tv_sec = 1 };
	return 0;
}

/* Runs a script that writes first. It must fail with this error, and write nothing. */
static void check_stopped(struct story *story, const char *script, const char *error)
{
	check(story, text("EVAL \"" WRITE "%s\" 1 k\n", script), error);
	check(story, "GET k\n", "$-1 ");
}

static void values_pass_between_lua_and_commands(void)
{
	struct story *story = begin(2, 1);

	check(story,
	      "EVAL \"redis.call('set', KEYS[1], ARGV[1] / 2, unpack(ARGV, 2)) return "
	      "{redis.call('incr', KEYS[1]), 2.9, false, {true}, nil, 1}\" 1 k 10 EX 7\nTTL k\n",
	      "*4 :6 :2 $-1 *1 :1 :7 ");
	check(story, "EVAL \"" WRITE "return redis.pcall('incr', KEYS[1])\" 1 k\nGET k\n",
	      "-ERR value is not ~ $3 new ");
	check(story, "EVAL \"return redis.status_reply('a\\\\r\\\\nb')\" 0\n", "+a  b ");
	end(story);
}

static void a_script_has_one_key(void)
{
	struct story *story = begin(1, 1);

	check_stopped(story, "redis.pcall('get', 'other')", "-CROSSSLOT ~");
	check_stopped(story, "redis.call('flushall')", "-ERR a script may call only ~");
	check_stopped(story, "redis.call('sadd', KEYS[1], 1, 2)", "-ERR unknown command ~");
	check(story, "EVAL '' 2 a b\nEVAL \"redis.call('get', 'a')\" 0\n",
	      "-CROSSSLOT ~-CROSSSLOT ~");
	end(story);
}

static void instructions_are_limited(void)
{
	struct story *story = begin(1, 1);

	is_cpu_time_still = true;
	check(story, "EVAL 'for i = 1, 9000 do end return 1' 0\n", ":1 ");
	/* A round has five instructions of the script's own. Those of the marks do not count. */
	check(story, "EVAL 'local t = {{}} for i = 1, 1900 do local n = #t[1] % i + i end' 0\n",
	      "$-1 ");
	check_stopped(story, "for i = 1, 2100 do local n = i % i % i % i % i end",
		      "-ERR ~more than 10000 instructions ");
	check_stopped(story, "for i = 1, 11000 do end", "-ERR ~more than 10000 instructions ");
	CU_ASSERT_EQUAL(story->front.counters->values[RESP_COUNT_SCRIPTS_STOPPED], 2);
	is_cpu_time_still = false;
	end(story);
}

static void time_is_limited(void)
{
	struct story *story = begin(1, 1);

	check_stopped(
		story,
		"local s = '1' for i = 1, 19 do s = s .. s end for i = 1, 500 do tonumber(s) end",
		"-ERR ~more than 2 ms ");
	end(story);
}

/* Lua's compiler walks the whole chain for each further condition. */
static void a_long_compilation_waits_for_its_turn(void)
{
	static char chain[16000];
	struct story *story = begin(1, 1);

	for (char *at = chain; at + sizeof(" or a") < chain + sizeof(chain);)
		at = stpcpy(at, " or a");
	for (int has_key = 0; has_key < 2; has_key++) {
		const char *source = text("local a = 7 return a%s", chain);
		const struct resp_digest digest = resp_digest_of(
			(struct resp_word){ (const uint8_t *)source, (uint32_t)strlen(source) });
		const uint64_t rest_end_ms = story->host.core->now_ms + 100;

		resp_sandbox_reset(&resp_host_of(&story->host)->sandbox);
		story->front.has_overrun = false;
		story->host.pools.time.rests_until_ms = rest_end_ms;
		check(story,
		      has_key ? text("EVALSHA %s 1 k\n", digest.text)
			      : text("EVAL \"local a = 7 return a%s\" 0\n", chain),
		      ":7 ");
		CU_ASSERT(story->host.core->now_ms >= rest_end_ms);
		CU_ASSERT(story->host.pools.time.rests_until_ms > rest_end_ms);
	}
	end(story);
}

static void the_check_of_a_queued_script_waits_for_its_turn_and_loads_nothing(void)
{
	const struct resp_digest digest =
		resp_digest_of((struct resp_word){ (const uint8_t *)"return", 6 });
	struct story *story = begin(1, 1);
	const uint64_t rest_end_ms = story->host.core->now_ms + 100;

	story->front.has_overrun = true;
	story->host.pools.time.rests_until_ms = rest_end_ms;
	check(story, "WATCH k\nMULTI\nEVAL return 1 k\nDISCARD\n", "+OK +OK +QUEUED +OK ");
	CU_ASSERT(story->host.core->now_ms >= rest_end_ms);
	check(story, text("EVALSHA %s 0\n", digest.text), "-NOSCRIPT ~");
	end(story);
}

static void a_missing_command_names_its_substitute(void)
{
	struct story *story = begin(1, 1);

	check(story, "MULTI\nSELECT 0\nEXEC\nZADD z 1 a\n", "+OK +QUEUED *1 +OK -ERR unknown~");
	settings_of(story)->marks_missing_types = true;
	check(story, "ZADD z 1 a\nZCARD z\n", "-NOTYPE unknown~ -ERR unknown~");
	check(story, "HRANDFIELD h\nSETRANGE k 0 a\nRENAMENX a b\n",
	      "-ERR unknown command 'HRANDFIELD': use HKEYS~: use APPEND~: use RENAME~");
	end(story);
}

static void the_log_names_only_commands_of_redis(void)
{
	struct story *story = begin(1, 1);
	const struct client_refusal *note =
		&story->host.refusals[DIALECT_RESP][FRONT_REFUSAL_COMMAND];

	check(story, "secret\n", "-ERR unknown~");
	CU_ASSERT(note->count == 1 && !note->command);
	note = &story->host.refusals[DIALECT_RESP][FRONT_REFUSAL_MISSING];
	check(story, "ZAdd a 1 b\n", "-ERR unknown~");
	CU_ASSERT(note->command && strcmp(note->command, "zadd") == 0);
	check(story, "EVAL \"redis.call('LPUSH', KEYS[1], 1, 2)\" 1 k\n", "-ERR unknown~");
	CU_ASSERT(note->count == 2 && note->command && strcmp(note->command, "lpush") == 0);
	end(story);
}

/* One instruction asks for all of it, so that the time does not run out first. */
static void memory_is_limited(void)
{
	struct story *story = begin(1, 1);
	const char *script = "local s = redis.call('getdel', KEYS[1]) return "
			     "#(s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s.."
			     "s..s..s..s..s..s)";

	check(story, set_large("k", 200000), "+OK ");
	check(story, text("EVAL \"%s\" 1 k\nSTRLEN k\n", script), "-ERR ~bytes of memory :200000 ");
	end(story);
}

static void replies_are_limited(void)
{
	struct story *story = begin(1, 1);

	check_stopped(story, "local t = {} t[1] = t return t", "-ERR ~too deeply nested ");
	check_stopped(story, "local t = 1 for i = 1, 7 do t = {t, t, t, t, t} end return t",
		      "-ERR ~too large~");
	check_stopped(story, "unpack({}, 1, 1001)", "-ERR ~at most 1000 values ");
	end(story);
}

static void sources_are_limited_in_size_and_number(void)
{
	struct story *story = begin(1, 1);
	const char *digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

	check(story, text("*3\r\n$4\r\nEVAL\r\n$16384\r\n%16384s\r\n$1\r\n0\r\n", ""), "$-1 ");
	check(story, text("*3\r\n$4\r\nEVAL\r\n$16385\r\n%16385s\r\n$1\r\n0\r\n", ""),
	      "-ERR ~16384 bytes ");
	for (uint32_t i = 1; i <= RESP_SCRIPTS_MAX; i++)
		check(story, text("SCRIPT LOAD 'return %u'\n", i), "$40 ~");
	/* Another thread has not compiled it yet. */
	resp_sandbox_reset(&resp_host_of(&story->host)->sandbox);
	check(story, text("EVALSHA %s 0\nEVAL 'return 0' 0\nSCRIPT EXISTS %s\n", digest, digest),
	      ":1 :0 *1 :0 ");
	check(story, text("SCRIPT FLUSH\nEVALSHA %s 1 k\n", digest), "+OK -NOSCRIPT ~");
	end(story);
}

static void a_script_reaches_nothing_and_leaves_nothing(void)
{
	struct story *story = begin(1, 1);
	static const char *const names[] = {
		"string.rep", "table.sort",    "string.find",  "os",           "io",     "load",
		"dofile",     "pcall",         "setmetatable", "getmetatable", "rawset", "_G",
		"print",      "collectgarbage"
	};

	for (size_t i = 0; i < RTE_DIM(names); i++)
		check(story, text("EVAL 'return %s()' 0\n", names[i]), "-ERR ~scripts have no ~");
	check_stopped(story, "return ('a'):rep(3)", "-ERR ~attempt to call a nil value~");
	check_stopped(story, "math.randomseed(1)", "-ERR ~scripts have no 'randomseed' ");
	check_stopped(story, "math.random(0)", "-ERR ~interval is empty~");
	check_stopped(story, "x = 1", "-ERR ~readonly~");
	check_stopped(story, "redis.call = 1", "-ERR ~readonly~");
	check_stopped(story, "math.floor = 1", "-ERR ~readonly~");
	check(story, "EVAL \"\\x1bLua\" 0\n", "-ERR ~attempt to load a binary chunk~");
	for (int i = 0; i < 2; i++)
		check(story, "EVAL 'local n = #ARGV _ENV = nil return n' 0\n", ":0 ");
	end(story);
}

static void a_new_state_has_new_random_numbers(void)
{
	struct story *story = begin(1, 1);
	char seen[50][32];

	for (size_t i = 0; i < RTE_DIM(seen); i++) {
		snprintf(seen[i], sizeof(seen[i]), "%.31s",
			 replies_to(story, "SCRIPT FLUSH\nEVAL 'return math.random(2^53)' 0\n"));
		for (size_t k = 0; k < i; k++)
			CU_ASSERT_FATAL(strcmp(seen[i], seen[k]) != 0);
	}
	end(story);
}

static void strangers_may_not_run_scripts(void)
{
	struct story *story = begin(1, 1);

	story->front.server = node_address_ipv4(0x0a000001, 6379);
	story->front.client = node_address_ipv4(0x0a000001, 40000);
	check(story, "EVAL 'return 1' 0\n", ":1 ");
	story->front.client = node_address_ipv4(0x0a000002, 40000);
	check(story, "EVAL 'return 1' 0\nSCRIPT LOAD ''\nMULTI\nEVALSHA a 1 k\nEXEC\n",
	      "-NOPERM ~-NOPERM ~*1 -NOPERM ~");
	check(story, "MULTI\nSET other 1\nEVALSHA a 1 k\nEXEC\n",
	      "+OK +QUEUED +QUEUED *2 +OK -NOPERM ~");
	story->front.is_known = true;
	check(story, "EVAL 'return 1' 0\n", ":1 ");
	settings_of(story)->lets_trusted_script = false;
	check(story, "EVAL 'return 1' 0\n", "-NOPERM scripts are switched off~");
	check(story, "EVAL_RO 'return 1' 0\nEVALSHA_RO a 1 k\n", "-NOPERM ~-NOPERM ~");
	end(story);
}

static void a_list_with_far_apart_keys_is_not_moved(void)
{
	struct story *story = begin(1, 1);
	char list[512], *at = stpcpy(list, "table.insert({");

	for (int bit = 15; bit >= 0; bit--)
		at += sprintf(at, "[%d] = 1, ", 1 << bit);
	stpcpy(at, "}, 1, 0)");
	/* Lua 5.5 searches for the length at random places, and so finds a short list. */
	if (LUA_VERSION_NUM >= 505)
		check(story, text("EVAL \"%s return 1\" 0\n", list), ":1 ");
	else
		check_stopped(story, list, "-ERR ~at most 10000 elements ");
	end(story);
}

static void a_loaded_script_is_found_in_the_cluster(void)
{
	const struct resp_digest digest =
		resp_digest_of((struct resp_word){ (const uint8_t *)"return 7", 8 });
	struct story *story = begin(3, 1);
	struct resp_node *node = resp_host_of(&story->host)->node;

	check(story, "SCRIPT LOAD 'return 7'\nDBSIZE\nFLUSHDB\n", "$40 ~ :0 +OK ");
	/* This makes the node one that has never seen the script. */
	resp_node_flush_scripts(node, 0);
	check(story, text("MULTI\nEVALSHA %s 1 k\nEXEC\n", digest.text), "+OK +QUEUED *1 :7 ");
	resp_node_flush_scripts(node, 0);
	check(story, text("SCRIPT EXISTS %040d x %s\n", 0, digest.text), "*3 :0 :0 :1 ");
	check(story, text("SCRIPT FLUSH\nEVALSHA %s 0\n", digest.text), "+OK -NOSCRIPT ~");
	end(story);
}

static void without_sha1_the_key_of_a_queued_script_does_not_count(void)
{
	struct story *story = begin(1, 1);

	CU_ASSERT_TRUE(EVP_set_default_properties(NULL, "provider=absent"));
	check(story, "MULTI\nINCR a\nEVAL return 1 k\nEXEC\n",
	      "+OK +QUEUED +QUEUED *2 :1 -ERR scripts need SHA-1~");
	CU_ASSERT_TRUE(EVP_set_default_properties(NULL, ""));
	end(story);
}

static void large_replies_leave_one_by_one_beside_a_refused_script(void)
{
	struct story *story = begin(2, 1);
	const int count = 38, size = 100000;
	uint64_t peak_size = 0;
	const char *replies;

	story->cluster.nodes[0].route->is_cache = true;
	story->host.large_size_max = 400000;
	settings_of(story)->allows_several_keys = true;
	for (int i = 0; i < count; i++)
		check(story, set_large((char[]){ (char)('0' + i), 0 }, size), "+OK ");
	check(story, "MULTI\nEVAL redis.call([[del]],KEYS[1]) 2 a k\n", "+OK +QUEUED ");
	for (int i = 0; i < count; i++)
		check(story, text("GET %c\n", '0' + i), "+QUEUED ");
	give_text(story, "EXEC\n");
	for (int i = 0; i < 2000; i++) {
		turn(story);
		peak_size = RTE_MAX(peak_size, story->host.large_size);
	}
	CU_ASSERT(peak_size < 2 * story->host.large_size_max);
	replies = replies_to(story, "");
	CU_ASSERT(is_like(replies, "*39 -CROSSSLOT ~") && strlen(replies) > (size_t)(count * size));
	end(story);
}

/* The expression must give this text. Its word(n) returns what a command gets for 'n'. */
static void check_value(struct story *story, const char *expression, const char *value)
{
	char expected[64];

	snprintf(expected, sizeof(expected), "$%zu %s ", strlen(value), value);
	check(story,
	      text("EVAL \"local function word(n) redis.call('set', KEYS[1], n) "
		   "return redis.call('getdel', KEYS[1]) end return %s\" 1 k\n",
		   expression),
	      expected);
}

static void numbers_are_written_and_read_as_by_valkey(void)
{
	static const char *const rows[][2] = {
		{ "word(19.99)", "19.99" },
		{ "word(0.1 + 0.2)", "0.30000000000000004" },
		{ "word(1e18)", "1000000000000000000" },
		{ "word(2^64)", "18446744073709552000" },
		{ "word(-1e-7)", "-1e-7" },
		{ "word(0.00005)", "0.00005" },
		{ "word(1.5e300)", "1.5e+300" },
		{ "word(1e6 / 3)", "3.333333333333333e+5" },
		{ "word(1 / 0)", "inf" },
		{ "tostring(10 * 1.5)", "15" },
		{ "tostring(1 / 3)", "0.33333333333333" },
		{ "tostring(tonumber(false, 10))", "nil" },
		{ "tostring(tonumber('1.5', 10))", "1.5" },
		{ "tostring(tonumber(10, 16))", "16" },
		{ "tostring(tonumber('-inf'))", "-inf" },
		{ "tostring(tonumber('1x'))", "nil" },
		{ "table.concat({4 / 2, 0.5, '1.0'}, ':')", "2:0.5:1.0" },
		{ "string.sub(246 / 2, 1, 5 / 2)", "12" },
		{ "10 / 2 .. ':' .. 1 + 2^3 -- a .. b", "5:9" },
		{ "'007'..[=[a]]..b]=]..'..'--[[']]..1e+2", "007a]]..b..100" },
		{ "2. .. ({'x' .. 6 / 2})[1]:sub(2) .. -#'ab' / 1", "23-2" },
		{ "'' .. 2 / 1 == '2' and 'same' .. 1.0 or 'other'", "same1" },
		{ "(function(...) local a = 1.0 .. ... return a end)(2.0)", "12" },
		{ "(function(_ENV) return a .. 2.0 end)({a = 'x'})", "x2" },
		{ "(function() local a = 1.0 .. 'x' (type)(a) return a end)()", "1x" },
		{ "'x' .. (function() return tonumber end)'a'('2.0')", "x2" },
		{ "tostring(tonumber('abcdef0000000000000010', 16))", "1.844674407371e+19" },
		{ "tostring(tonumber('0x1f', 16))", "31" },
		{ "math.mod(-7, 3) .. ':' .. math.mod('5.5', 2)", "-1:1.5" },
	};
	struct story *story = begin(1, 1);

	for (size_t i = 0; i < RTE_DIM(rows); i++)
		check_value(story, rows[i][0], rows[i][1]);
	check_stopped(story, "return 'a' .. false", "-ERR ~attempt to concatenate a boolean~");
	check_stopped(story, "return 'a' .. [[", "-ERR Error compiling~");
	end(story);
}

/* Each source gives 2. An integer that is squared six times would wrap to 0. */
static void no_product_wraps(void)
{
	static const char *const sources[] = {
		"2",
		"0x2",
		"'2'",
		"-'-2'",
		"'5' // '2'",
		"#'ab'",
		"#{1, 1}",
		"('ab'):len()",
		"tonumber('2')",
		"tonumber('10', 2)",
		"select('#', 1, 1)",
		"redis.LOG_NOTICE",
		"redis.call('incrby', KEYS[1], 2), redis.call('del', KEYS[1])",
		"math.floor(2.5)",
		"math.ceil(1.5)",
		"math.abs('-2')",
		"math.max('1', '2')",
		"math.modf(2.5)",
		"math.fmod('5', '3')",
		"select(2, math.frexp(2))",
		"math.random(2, 2)",
		"next({[2] = 1})",
		"next({1, 1}, 1)",
		"pairs({})({[2] = 1})",
		"ipairs({})({1, 1}, 1)",
		"(function() for i = 2, 2 do return i end end)()",
		"6 & 3",
		"2 | 0",
		"3 ~ 1",
		"~-3",
		"1 << 1",
		"4 >> 1",
	};
	struct story *story = begin(1, 1);

	for (size_t i = 0; i < RTE_DIM(sources); i++) {
		char square[256];

		snprintf(square, sizeof(square),
			 "(function(n) for _ in ipairs({1, 2, 3, 4, 5, 6}) do n = n * n end "
			 "return word(n) end)(%s)",
			 sources[i]);
		check_value(story, square, "18446744073709552000");
	}
	end(story);
}

static void operators_compute_as_in_valkey(void)
{
	static const char *const rows[][2] = {
		{ "word(4611686018427387904 * 4)", "18446744073709552000" },
		{ "word(0xffffffffffffffff + '0x10000000000000000')", "36893488147419103000" },
		{ "word(9007199254740993)", "9007199254740992" },
		{ "word(25e-2 + 0xe+1 + .5 + 0x1p-1)", "16.25" },
		{ "word(({[9007199254740993] = 1})[9007199254740992])", "1" },
		{ "tostring(1 % 0 ~= 1 % 0)", "true" },
		{ "tostring(5 % math.huge == 5)", "false" },
		{ "-7 % 3 .. 2 * 7 % 4 * 3 .. 7 % -2 ^ 2", "26-1" },
		{ "12 / #'abc' .. 2 ^ #'abc' .. -#'ab' .. 2 ^ 3 ^ 2", "48-2512" },
		{ "tostring(math.ceil(-0.5))", "-0" },
		{ "word(1 | 6 & 3 << 1 ~ 8)", "15" },
		{ "word(nil or ~1 * 2)", "-4" },
		{ "redis.status_reply(7).ok .. redis.error_reply(7).err", "7ERR 7" },
	};
	struct story *story = begin(1, 1);

	for (size_t i = 0; i < RTE_DIM(rows); i++)
		check_value(story, rows[i][0], rows[i][1]);
	check_stopped(story, "return 1 << 60 | 1", "-ERR ~does not fit a float ");
	check_stopped(story, "return 1.5 & 1", "-ERR ~no integer representation ");
	check_stopped(story, "\\nreturn 1 % {}",
		      "-ERR user_script:2: ~arithmetic on a table value ");
	check_stopped(story, "return 'x' * 2", "-ERR ~arithmetic on a string value ");
	check_stopped(story, "return math.tointeger(2)", "-ERR ~scripts have no 'tointeger' ");
	check_stopped(story, "return 0x", "-ERR ~malformed number~");
	end(story);
}

static void a_script_can_test_for_a_function_and_raise_its_own_code(void)
{
	struct story *story = begin(1, 1);

	check(story, "EVAL 'return {(table.unpack or unpack)({1, server.absent or 2})}' 0\n",
	      "*2 :1 :2 ");
	check_stopped(story, "if not redis.absent then error(redis.error_reply('LIMIT met')) end",
		      "-LIMIT met ");
	check_stopped(story, "error(math)", "-ERR the script raised an error ");
	CU_ASSERT_EQUAL(story->host.refusals[DIALECT_RESP][FRONT_REFUSAL_MISSING].count, 0);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(values_pass_between_lua_and_commands),
		UNIT_TEST(a_script_has_one_key),
		UNIT_TEST(instructions_are_limited),
		UNIT_TEST(time_is_limited),
		UNIT_TEST(a_long_compilation_waits_for_its_turn),
		UNIT_TEST(the_check_of_a_queued_script_waits_for_its_turn_and_loads_nothing),
		UNIT_TEST(a_missing_command_names_its_substitute),
		UNIT_TEST(the_log_names_only_commands_of_redis),
		UNIT_TEST(memory_is_limited),
		UNIT_TEST(replies_are_limited),
		UNIT_TEST(sources_are_limited_in_size_and_number),
		UNIT_TEST(a_script_reaches_nothing_and_leaves_nothing),
		UNIT_TEST(a_new_state_has_new_random_numbers),
		UNIT_TEST(strangers_may_not_run_scripts),
		UNIT_TEST(a_list_with_far_apart_keys_is_not_moved),
		UNIT_TEST(a_loaded_script_is_found_in_the_cluster),
		UNIT_TEST(without_sha1_the_key_of_a_queued_script_does_not_count),
		UNIT_TEST(large_replies_leave_one_by_one_beside_a_refused_script),
		UNIT_TEST(numbers_are_written_and_read_as_by_valkey),
		UNIT_TEST(no_product_wraps),
		UNIT_TEST(operators_compute_as_in_valkey),
		UNIT_TEST(a_script_can_test_for_a_function_and_raise_its_own_code),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_script", tests);
}
