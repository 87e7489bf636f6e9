/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs Lua scripts within limits of time, instructions and memory. Scripts get no pcall, so they
 * cannot catch the error that ends them. They get no patterns, because no hook interrupts one.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_sandbox.h"

#include <lauxlib.h>
#include <lualib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/resp/resp_lua_math.h"
#include "dataplane/resp/resp_lua_number.h"
#include "dataplane/resp/resp_lua_source.h"

#define HOOK_INSTRUCTIONS 100
#define HEAVY_SIZE 4096u
/* Lua's compiler gets a script in pieces of so many bytes, and the clock is read between them. */
#define SOURCE_PIECE_SIZE 256u
#define UNPACK_MAX 1000
#define LIST_LENGTH_MAX 10000
/* A script's CPU time is measured only after it has run this long or allocated a large block,
 * because reading that clock is a system call.
 */
#define UNTIMED_NS 100000u
#define ENVIRONMENT "environment"

static struct resp_sandbox *sandbox_of(lua_State *lua)
{
	void *sandbox;

	lua_getallocf(lua, &sandbox);
	return sandbox;
}

void *resp_sandbox_context(lua_State *lua)
{
	return sandbox_of(lua)->context;
}

/* ---- limits ---- */

/* Returns whether the script has used 'ns_max' of CPU time. Time in which its thread waited for a
 * CPU does not count.
 */
static bool is_late(struct resp_sandbox *sandbox, uint64_t ns_max)
{
	uint64_t passed_ns = core_clock_read_ns(CLOCK_MONOTONIC) - sandbox->began_ns;

	if ((passed_ns >= UNTIMED_NS || sandbox->is_heavy) && sandbox->cpu_began_ns == 0)
		sandbox->cpu_began_ns = core_clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
	if (passed_ns < ns_max)
		return false;
	passed_ns = core_clock_read_ns(CLOCK_THREAD_CPUTIME_ID) - sandbox->cpu_began_ns;
	sandbox->began_ns = core_clock_read_ns(CLOCK_MONOTONIC) - passed_ns;
	if (passed_ns >= ns_max && passed_ns > sandbox->overrun_ns)
		sandbox->overrun_ns = passed_ns;
	return passed_ns >= ns_max;
}

static void start_clock(struct resp_sandbox *sandbox)
{
	sandbox->cpu_began_ns = 0;
	sandbox->began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
}

void resp_sandbox_check_time(lua_State *lua)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);

	sandbox->has_met_limit = is_late(sandbox, RESP_SCRIPT_NS_MAX);
	if (sandbox->has_met_limit)
		luaL_error(lua, "the script took more than %d ms",
			   (int)(RESP_SCRIPT_NS_MAX / 1000000));
}

static void check_limits(lua_State *lua, lua_Debug *where)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);

	(void)where;
	sandbox->instructions += (uint32_t)lua_gethookcount(lua);
	sandbox->has_met_limit = true;
	if (sandbox->instructions > RESP_INSTRUCTIONS_MAX)
		luaL_error(lua, "the script took more than %d instructions",
			   (int)RESP_INSTRUCTIONS_MAX);
	resp_sandbox_check_time(lua);
}

int resp_sandbox_exceed(lua_State *lua, const char *format, int limit)
{
	sandbox_of(lua)->has_met_limit = true;
	return luaL_error(lua, format, limit);
}

static void set_hook(const struct resp_sandbox *sandbox)
{
	lua_sethook(sandbox->lua, check_limits, LUA_MASKCOUNT,
		    sandbox->is_heavy ? 1 : HOOK_INSTRUCTIONS);
}

static void *allocate(void *context, void *block, size_t old_size, size_t size)
{
	struct resp_sandbox *sandbox = context;
	size_t others = sandbox->size - (block ? old_size : 0);
	void *resized = NULL;

	if (size > sandbox->size_max - others)
		return NULL;
	/* After a large allocation, the limits are checked at every instruction. Lua allows
	 * lua_sethook() at any moment. It precedes realloc(), because the block may be Lua's stack.
	 */
	if (size >= HEAVY_SIZE && !sandbox->is_heavy && sandbox->lua) {
		sandbox->is_heavy = true;
		set_hook(sandbox);
	}
	if (size == 0)
		free(block);
	else
		resized = realloc(block, size);
	if (resized || size == 0)
		sandbox->size = others + size;
	return resized;
}

/* ---- what scripts see ---- */

static int refuse_change(lua_State *lua)
{
	return luaL_error(lua, "Attempt to modify a readonly table: declare variables as local");
}

/* An absent function is nil, so that a script can test for it. The error for its call is prepared. */
static int look_up(lua_State *lua)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);

	lua_pushvalue(lua, 2);
	if (lua_rawget(lua, lua_upvalueindex(1)) == LUA_TNIL)
		snprintf(sandbox->error, sizeof(sandbox->error), "Godwit's scripts have no '%.64s'",
			 lua_tostring(lua, 2) ?: "?");
	return 1;
}

/* As in Valkey, even reading an absent global is an error. */
static int look_up_global(lua_State *lua)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);

	look_up(lua);
	sandbox->has_missed_name = lua_isnil(lua, -1);
	return sandbox->has_missed_name ? luaL_error(lua, "%s", sandbox->error) : 1;
}

/* Replaces the table on top of the stack by an empty one through which it can only be read. */
static void make_read_only(lua_State *lua, lua_CFunction read)
{
	lua_pushcclosure(lua, read, 1);
	lua_newtable(lua);
	lua_newtable(lua);
	lua_rotate(lua, -3, -1);
	lua_setfield(lua, -2, "__index");
	lua_pushcfunction(lua, refuse_change);
	lua_setfield(lua, -2, "__newindex");
	lua_setmetatable(lua, -2);
}

static int unpack(lua_State *lua)
{
	lua_Integer first = luaL_optinteger(lua, 2, 1);
	lua_Integer last = luaL_optinteger(lua, 3, (lua_Integer)lua_rawlen(lua, 1));
	int count;

	luaL_checktype(lua, 1, LUA_TTABLE);
	if (first > last)
		return 0;
	if ((lua_Unsigned)last - (lua_Unsigned)first >= UNPACK_MAX)
		return resp_sandbox_exceed(lua, "unpack takes at most %d values", UNPACK_MAX);
	count = (int)(last - first) + 1;
	luaL_checkstack(lua, count, NULL);
	for (int i = 0; i < count; i++)
		lua_rawgeti(lua, 1, first + i);
	return count;
}

/* Calls the wrapped table function, unless its list is too long. A table with a few far-apart keys
 * can have a huge length, and table.insert() would move that many elements without a pause.
 */
static int call_with_list(lua_State *lua)
{
	luaL_checktype(lua, 1, LUA_TTABLE);
	if (lua_rawlen(lua, 1) > LIST_LENGTH_MAX)
		return resp_sandbox_exceed(lua, "a list may have at most %d elements",
					   LIST_LENGTH_MAX);
	resp_sandbox_check_time(lua);
	lua_pushvalue(lua, lua_upvalueindex(1));
	lua_insert(lua, 1);
	lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
	return lua_gettop(lua);
}

/* Replaces the library on top of the stack by one with only the functions in 'names'. Each is
 * called through 'wrapper', unless that is NULL.
 */
static void keep_only(lua_State *lua, const char *const *names, lua_CFunction wrapper)
{
	lua_newtable(lua);
	for (; *names; names++) {
		lua_getfield(lua, -2, *names);
		if (wrapper)
			lua_pushcclosure(lua, wrapper, 1);
		lua_setfield(lua, -2, *names);
	}
	lua_remove(lua, -2);
}

static void offer_strings_and_tables(lua_State *lua)
{
	luaL_requiref(lua, LUA_TABLIBNAME, luaopen_table, 0);
	resp_lua_number_adapt(lua, "concat", "lti");
	resp_lua_number_adapt(lua, "insert", "-p-");
	keep_only(lua, (const char *const[]){ "insert", "concat", NULL }, call_with_list);
	make_read_only(lua, look_up);
	lua_setglobal(lua, "table");
	luaL_requiref(lua, LUA_STRLIBNAME, luaopen_string, 0);
	resp_lua_number_adapt(lua, "sub", "ti");
	resp_lua_number_adapt(lua, "len", "t");
	keep_only(lua, (const char *const[]){ "sub", "len", NULL }, NULL);
	lua_pushvalue(lua, -1);
	make_read_only(lua, look_up);
	lua_setglobal(lua, "string");
	/* Methods of strings would still reach the whole library, so they are restricted too. An
	 * unknown name must give nil, because scripts test replies for 'err'.
	 */
	lua_pushliteral(lua, "");
	lua_getmetatable(lua, -1);
	lua_pushvalue(lua, -3);
	lua_setfield(lua, -2, "__index");
	resp_lua_number_set_operators(lua, &sandbox_of(lua)->instructions);
}

static void offer_redis(lua_State *lua)
{
	static const char *const levels[] = { "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE",
					      "LOG_WARNING" };

	lua_newtable(lua);
	luaL_setfuncs(lua, sandbox_of(lua)->functions, 0);
	for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
		lua_pushnumber(lua, (lua_Number)i);
		lua_setfield(lua, -2, levels[i]);
	}
	make_read_only(lua, look_up);
	lua_pushvalue(lua, -1);
	lua_setglobal(lua, "server");
	lua_setglobal(lua, "redis");
}

static int furnish(lua_State *lua)
{
	static const char *const offered[] = { "tostring", "type", "select", "assert", "error" };

	luaL_requiref(lua, LUA_GNAME, luaopen_base, 0);
	lua_newtable(lua);
	for (size_t i = 0; i < sizeof(offered) / sizeof(offered[0]); i++) {
		lua_getglobal(lua, offered[i]);
		lua_setfield(lua, -2, offered[i]);
	}
	lua_pushvalue(lua, -1);
	lua_rawseti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
	lua_register(lua, "unpack", unpack);
	resp_lua_number_set_functions(lua);
	resp_lua_number_adapt(lua, "tostring", "t");
	resp_lua_number_adapt(lua, "select", "i-");
	resp_lua_number_adapt(lua, "unpack", "-i");
	make_read_only(lua, look_up_global);
	lua_setfield(lua, LUA_REGISTRYINDEX, ENVIRONMENT);
	resp_lua_math_push(lua);
	make_read_only(lua, look_up);
	lua_setglobal(lua, "math");
	offer_redis(lua);
	offer_strings_and_tables(lua);
	return 0;
}

/* ---- runs ---- */

struct source {
	const char *at;
	struct resp_lua_insertion due;
	struct resp_lua_source scan;
	bool is_patient;
};

static const char *read_source(lua_State *lua, void *context, size_t *size)
{
	struct source *source = context;

	if (is_late(sandbox_of(lua), RESP_COMPILE_NS_MAX) && !source->is_patient)
		luaL_error(lua, "the compilation was broken off");
	if (source->at == source->due.at && source->due.text) {
		const char *text = source->due.text;

		source->due = resp_lua_source_next(&source->scan);
		*size = strlen(text);
		return text;
	}
	*size = MIN((size_t)(source->due.at - source->at), SOURCE_PIECE_SIZE);
	source->at += *size;
	return source->at - *size;
}

/* Compiles a script, and returns whether that succeeded. Lua does not check bytecode, so only text
 * is accepted.
 */
bool resp_sandbox_compile(lua_State *lua, const char *source, size_t size, bool is_patient)
{
	struct source rest = { .at = source,
			       .scan = { .at = source, .end = source + size },
			       .is_patient = is_patient };

	start_clock(sandbox_of(lua));
	rest.due = resp_lua_source_next(&rest.scan);
	return lua_load(lua, read_source, &rest, "@user_script", "t") == LUA_OK;
}

void resp_sandbox_call(lua_State *lua)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);

	/* The script gets the read-only globals again, because an earlier run may have assigned to
	 * _ENV.
	 */
	lua_getfield(lua, LUA_REGISTRYINDEX, ENVIRONMENT);
	lua_setupvalue(lua, -2, 1);
	sandbox->instructions = 0;
	start_clock(sandbox);
	set_hook(sandbox);
	lua_call(lua, 0, 1);
}

void resp_sandbox_reset(struct resp_sandbox *sandbox)
{
	lua_State *lua = sandbox->lua;

	sandbox->lua = NULL;
	if (lua)
		lua_close(lua);
}

/* Turns what a script has raised into the text of an error reply. A table brings its own code. */
static int explain_error(lua_State *lua)
{
	struct resp_sandbox *sandbox = sandbox_of(lua);
	const char *text;

	lua_pushliteral(lua, "err");
	if (lua_istable(lua, 1) && lua_rawget(lua, 1) == LUA_TSTRING)
		return 1;
	resp_lua_number_to_text(lua, 1);
	text = lua_tostring(lua, 1) ?: "the script raised an error";
	if (sandbox->error[0] && strstr(text, "attempt to call a nil value")) {
		sandbox->has_missed_name = true;
		lua_pushfstring(lua, "ERR %s: %s", text, sandbox->error);
	} else {
		lua_pushfstring(lua, "ERR %s", text);
	}
	return 1;
}

static int protect(lua_State *lua, lua_CFunction function)
{
	lua_settop(lua, 0);
	lua_pushcfunction(lua, explain_error);
	lua_pushcfunction(lua, function);
	return lua_pcall(lua, 0, 0, 1);
}

bool resp_sandbox_run(struct resp_sandbox *sandbox, lua_CFunction function, void *context)
{
	uint64_t began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
	int status;

	sandbox->context = context;
	sandbox->size_max = sandbox->size + sandbox->run_size_max;
	sandbox->has_met_limit = false;
	sandbox->has_missed_name = false;
	sandbox->error[0] = '\0';
	sandbox->overrun_ns = 0;
	sandbox->is_heavy = false;
	if (!sandbox->lua) {
#if LUA_VERSION_NUM >= 505
		sandbox->lua = lua_newstate(allocate, sandbox, luaL_makeseed(NULL));
#else
		sandbox->lua = lua_newstate(allocate, sandbox);
#endif
		if (sandbox->lua && protect(sandbox->lua, furnish) != LUA_OK)
			resp_sandbox_reset(sandbox);
	}
	status = sandbox->lua ? protect(sandbox->lua, function) : LUA_ERRMEM;
	if (status == LUA_ERRMEM) {
		sandbox->has_met_limit = true;
		snprintf(sandbox->error, sizeof(sandbox->error),
			 "ERR the script took more than %zu bytes of memory",
			 sandbox->run_size_max);
	} else if (status != LUA_OK) {
		snprintf(sandbox->error, sizeof(sandbox->error), "%s",
			 lua_tostring(sandbox->lua, -1));
	}
	if (sandbox->size > RESP_SANDBOX_KEPT_SIZE)
		resp_sandbox_reset(sandbox);
	sandbox->spent_ns = core_clock_read_ns(CLOCK_MONOTONIC) - began_ns;
	return status == LUA_OK;
}
