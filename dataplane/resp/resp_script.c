/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements EVAL, EVALSHA and SCRIPT. It converts between Lua's values, commands and replies. A
 * Lua error jumps out of these functions, so struct run owns all that they allocate.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_script.h"

#include <lauxlib.h>
#include <math.h>
#include <stdio.h>

#include "dataplane/resp/resp_lua_number.h"
#include "dataplane/resp/resp_wait.h"
#include "dataplane/wire/wire_hash.h"

#define CALL_WORDS_MAX 1024
/* Scripts pause after one has exceeded its time. The pause depends on that script's elapsed time,
 * of which at most this multiple of its CPU time counts.
 */
#define SLOWDOWN_MAX 4u
#define DEPTH_MAX 8u
#define ELEMENTS_MAX 10000u
/* Under this name Lua's registry keeps the string that a script has stored as the key's value, so
 * that it is not collected.
 */
#define ANCHOR "value"

static const char put_off[] = "TRYAGAIN the script waits to be compiled";

struct run {
	struct front_session *front;
	struct front_host *host;
	struct resp_digest digest;
	/* This is the script's text. If 'at' is NULL, the text is looked up by its digest. */
	struct resp_word source;
	/* The script is compiled only to check it, and is not kept. */
	bool is_trial;
	const struct resp_task *task;
	bool is_resp3;
	struct resp_working_copy *working;
	const uint8_t *anchored;
	/* The script's last command exists in Redis, but not in Godwit. */
	bool is_declined;
	/* This is the reply of the script's last command. */
	struct resp_reply last;
	bool fails_with_last;
	uint32_t element_count;
	struct resp_buffer result;
};

static int fail(lua_State *lua, struct resp_reply error)
{
	struct run *run = resp_sandbox_context(lua);

	resp_reply_replace(run->host, &run->last, error);
	run->fails_with_last = true;
	lua_pushnil(lua);
	return lua_error(lua);
}

/* ---- the table 'redis' ---- */

/* Replaces the value on top of the stack by a table that has it as 'field'. */
static int wrap(lua_State *lua, const char *field)
{
	lua_createtable(lua, 0, 1);
	lua_insert(lua, -2);
	lua_setfield(lua, -2, field);
	return 1;
}

/* Pushes the reply of a command for hashes, which is an array of strings and nulls in version 2 of
 * the protocol. Its last element may be such an array too.
 */
static void push_array(lua_State *lua, const uint8_t *array, const uint8_t *end)
{
	const uint8_t *at = (const uint8_t *)rawmemchr(array, '\n') + 1;

	lua_newtable(lua);
	for (int i = 1; at < end; i++) {
		uint32_t size;
		const uint8_t *bytes = wire_hash_read(&at, end, &size);

		if (bytes) {
			lua_pushlstring(lua, (const char *)bytes, size);
		} else if (*at == '*') {
			push_array(lua, at, end);
			at = end;
		} else {
			lua_pushboolean(lua, false);
			at += strlen("$-1\r\n");
		}
		lua_rawseti(lua, -2, i);
	}
}

static void push_reply(lua_State *lua, const struct resp_reply *reply)
{
	if (reply->kind == RESP_INTEGER)
		lua_pushnumber(lua, (lua_Number)reply->number);
	else if (reply->kind == RESP_ENCODED)
		push_array(lua, reply->bytes, reply->bytes + reply->size + 2);
	else if (reply->kind == RESP_NULL)
		lua_pushboolean(lua, false);
	else
		lua_pushlstring(lua, (const char *)reply->bytes, reply->size);
	if (reply->kind == RESP_STATUS || reply->kind == RESP_ERROR)
		wrap(lua, reply->kind == RESP_STATUS ? "ok" : "err");
}

/* Returns the Lua value at 'index' as a command's word. */
static struct resp_word word_at(lua_State *lua, int index)
{
	const char *text;
	size_t size;

	resp_lua_number_to_word(lua, index);
	text = luaL_checklstring(lua, index, &size);
	return (struct resp_word){ (const uint8_t *)text, (uint32_t)size };
}

static bool is_own_key(const struct run *run, struct resp_word key)
{
	return run->task->key.at && resp_word_compare(key, run->task->key) == 0;
}

/* Returns what Redis would do to the script's key by this command, which Godwit lacks. */
static enum front_write write_of_missing(const struct run *run, const struct resp_command *command)
{
	const struct resp_rule *rule = resp_rule_of_missing_write(command->words[0]);
	const uint32_t index = rule ? resp_rule_written_word(rule) : 0;

	if (!rule || index >= command->count || !is_own_key(run, command->words[index]))
		return FRONT_WRITE_DEPENDS;
	return resp_write_of(rule->verb, rule->options);
}

static struct resp_reply apply(lua_State *lua, struct run *run, struct resp_command *command)
{
	const bool may_write = !(run->task->action.options & RESP_ONLY_READS);
	struct resp_reply error = resp_command_identify(run->host, command);
	struct resp_action action;
	struct resp_word key;

	run->is_declined = resp_reply_is_limit(&error);
	if (run->is_declined && may_write)
		resp_working_copy_refuse(run->working, write_of_missing(run, command),
					 error.refusal);
	if (error.kind != RESP_NOTHING)
		return resp_count_unidentified(run->front, command, error);
	if (command->rule->verb == RESP_WAIT)
		return resp_wait_at_once(command);
	if (command->rule->verb >= RESP_EVAL || command->rule->verb == RESP_WATCH)
		return resp_refusal(FRONT_REFUSAL_MISSING,
				    "ERR a script may call only TIME and commands for its key");
	if (command->rule->verb > RESP_WATCH && !may_write)
		return resp_error("ERR Write commands are not allowed from read-only scripts.");
	error = resp_command_read(run->host, command, 0, &key, &action);
	if (error.kind != RESP_NOTHING)
		return error;
	if (resp_command_key_count(command) > 1 || !is_own_key(run, key))
		fail(lua,
		     resp_refusal(
			     FRONT_REFUSAL_MISSING,
			     "CROSSSLOT a script may use only one key, which has to be KEYS[1]"));
	if (action.verb == RESP_SET && action.value.size > front_value_size_max(run->host)) {
		resp_working_copy_refuse(run->working, resp_write_of(action.verb, action.options),
					 FRONT_REFUSAL_TOO_LARGE);
		return resp_failure(PROXY_ANSWERED, WIRE_TOO_LARGE);
	}
	if (RESP_VERB(action.verb) & RESP_COSTLY_VERBS)
		resp_sandbox_check_time(lua);
	return resp_action_apply(&action, run->working);
}

static int push_time(lua_State *lua, uint64_t now_ms)
{
	lua_createtable(lua, 2, 0);
	lua_pushfstring(lua, "%I", (lua_Integer)(now_ms / 1000));
	lua_rawseti(lua, -2, 1);
	lua_pushfstring(lua, "%I", (lua_Integer)(now_ms % 1000) * 1000);
	lua_rawseti(lua, -2, 2);
	return 1;
}

static int redis_pcall(lua_State *lua)
{
	struct run *run = resp_sandbox_context(lua);
	const int count = lua_gettop(lua);
	struct resp_word words[CALL_WORDS_MAX];
	struct resp_command command = { .words = words, .count = (uint32_t)count };

	resp_reply_replace(run->host, &run->last, resp_nothing());
	if (count < 1)
		return luaL_error(lua, "a command in a script needs a name");
	if (count > CALL_WORDS_MAX)
		return resp_sandbox_exceed(lua, "a command in a script has 1 to %d words",
					   CALL_WORDS_MAX);
	for (int i = 0; i < count; i++)
		words[i] = word_at(lua, i + 1);
	if (resp_word_is(words[0], "time"))
		return push_time(lua, front_unix_ms(run->host));
	run->last = apply(lua, run, &command);
	if (run->working->missing_size > 0)
		return fail(lua, resp_no_memory());
	push_reply(lua, &run->last);
	if (run->last.kind != RESP_ERROR && command.rule->fold == RESP_FOLD_ARRAY) {
		lua_createtable(lua, 1, 0);
		lua_insert(lua, -2);
		lua_rawseti(lua, -2, 1);
	}
	for (int i = 2; i < count; i++) {
		if (words[i].at != run->working->value.at)
			continue;
		lua_pushvalue(lua, i + 1);
		lua_setfield(lua, LUA_REGISTRYINDEX, ANCHOR);
		run->anchored = words[i].at;
	}
	return 1;
}

static int redis_call(lua_State *lua)
{
	struct run *run = resp_sandbox_context(lua);

	redis_pcall(lua);
	run->fails_with_last = run->last.kind == RESP_ERROR;
	return run->fails_with_last ? lua_error(lua) : 1;
}

static const char *text_argument(lua_State *lua)
{
	resp_lua_number_to_text(lua, 1);
	return luaL_checkstring(lua, 1);
}

/* Implements redis.error_reply(). An error must begin with a code, so a message of a single word
 * gets "ERR " before it.
 */
static int redis_error_reply(lua_State *lua)
{
	const char *text = text_argument(lua);

	lua_pushfstring(lua, "%s%s", strchr(text, ' ') ? "" : "ERR ", text + (text[0] == '-'));
	return wrap(lua, "err");
}

static int redis_status_reply(lua_State *lua)
{
	lua_pushstring(lua, text_argument(lua));
	return wrap(lua, "ok");
}

/* Implements redis.replicate_commands(), which only returns true: Godwit always replicates a
 * script's effects, and not the script.
 */
static int redis_replicate_commands(lua_State *lua)
{
	lua_pushboolean(lua, true);
	return 1;
}

/* redis.log() does nothing, because the node's log never shows what clients send. */
static int redis_log(lua_State *lua)
{
	(void)lua;
	return 0;
}

void resp_script_init(struct front_host *host)
{
	static const luaL_Reg functions[] = {
		{ "call", redis_call },
		{ "pcall", redis_pcall },
		{ "error_reply", redis_error_reply },
		{ "status_reply", redis_status_reply },
		{ "replicate_commands", redis_replicate_commands },
		{ "log", redis_log },
		{ NULL, NULL },
	};
	struct resp_sandbox *sandbox = &resp_host_of(host)->sandbox;

	sandbox->functions = functions;
	sandbox->run_size_max = (size_t)4 * front_value_size_max(host) + RESP_SCRIPT_SPARE_SIZE;
}

/* ---- results ---- */

/* Returns 'field' of the table on top of the stack, or NULL if it is no string. The table keeps the
 * string alive.
 */
static const char *text_field(lua_State *lua, const char *field)
{
	const char *text;

	lua_pushstring(lua, field);
	text = lua_rawget(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -1) : NULL;
	lua_pop(lua, 1);
	return text;
}

static struct resp_reply reply_of_table(lua_State *lua, const struct run *run)
{
	const char *error = text_field(lua, "err");
	const char *status = text_field(lua, "ok");
	int64_t count = 0;

	if (error || status)
		return resp_line(run->host, error ? RESP_ERROR : RESP_STATUS, "%.255s",
				 error ? error : status);
	for (; lua_rawgeti(lua, -1, count + 1) != LUA_TNIL; count++)
		lua_pop(lua, 1);
	lua_pop(lua, 1);
	return resp_number(RESP_ARRAY, count);
}

/* The reply for the value on top of the stack, without the elements of an array. */
static struct resp_reply reply_of(lua_State *lua, const struct run *run)
{
	switch (lua_type(lua, -1)) {
	case LUA_TSTRING:
		return resp_string(lua_tostring(lua, -1), lua_rawlen(lua, -1));
	case LUA_TNUMBER:
		return resp_integer(fabs(lua_tonumber(lua, -1)) < 0x1p63
					    ? (int64_t)lua_tonumber(lua, -1)
					    : INT64_MIN);
	case LUA_TBOOLEAN:
		return lua_toboolean(lua, -1) ? resp_integer(1) : resp_null();
	case LUA_TTABLE:
		return reply_of_table(lua, run);
	default:
		return resp_null();
	}
}

/* Pops a Lua value, and encodes it into the script's reply. A table may hold itself, or one large
 * string many times, so depth, elements and bytes are limited.
 */
static void encode(lua_State *lua, struct run *run, uint32_t depth)
{
	struct resp_sandbox *sandbox = &resp_host_of(run->host)->sandbox;
	struct resp_reply reply;

	if (depth > DEPTH_MAX || ++run->element_count > ELEMENTS_MAX ||
	    run->result.size > sandbox->run_size_max) {
		sandbox->has_met_limit = true;
		luaL_error(lua, "the script's reply is too large or too deeply nested");
	}
	reply = reply_of(lua, run);
	resp_reply_encode(run->host, &run->result, reply, run->is_resp3);
	for (int64_t i = 1; reply.kind == RESP_ARRAY && i <= reply.number; i++) {
		lua_rawgeti(lua, -1, i);
		encode(lua, run, depth + 1);
	}
	lua_pop(lua, 1);
}

/* ---- in the sandbox ---- */

/* Pushes the compiled script. The registry keeps it under its digest. */
static int compile(lua_State *lua)
{
	const struct run *run = resp_sandbox_context(lua);
	const bool is_patient = run->front->has_overrun;
	struct resp_word source = run->source;
	uint8_t copy[RESP_SOURCE_SIZE_MAX];

	lua_pushlstring(lua, run->digest.text, sizeof(run->digest.text) - 1);
	if (lua_rawget(lua, LUA_REGISTRYINDEX) == LUA_TFUNCTION)
		return 1;
	if (!source.at) {
		int32_t size =
			resp_node_find_script(resp_host_of(run->host)->node, &run->digest, copy);

		if (size < 0)
			return fail(lua,
				    resp_refusal(FRONT_REFUSAL_KINDS,
						 "NOSCRIPT No matching script. Please use EVAL."));
		source = (struct resp_word){ copy, (uint32_t)size };
	}
	if (!resp_sandbox_compile(lua, (const char *)source.at, source.size, is_patient)) {
		if (!is_patient && resp_host_of(run->host)->sandbox.overrun_ns > 0)
			return fail(lua, resp_refusal(FRONT_REFUSAL_KINDS, put_off));
		return luaL_error(lua, "Error compiling script (new function): %s",
				  lua_tostring(lua, -1));
	}
	if (run->is_trial)
		return 1;
	lua_pushvalue(lua, -1);
	lua_setfield(lua, LUA_REGISTRYINDEX, run->digest.text);
	return 1;
}

static void set_words(lua_State *lua, const char *name, const struct resp_word *words,
		      int64_t count)
{
	lua_createtable(lua, (int)count, 0);
	for (int64_t i = 0; i < count; i++) {
		lua_pushlstring(lua, (const char *)words[i].at, words[i].size);
		lua_rawseti(lua, -2, i + 1);
	}
	lua_setglobal(lua, name);
}

static int evaluate(lua_State *lua)
{
	struct run *run = resp_sandbox_context(lua);
	const struct resp_command *command = run->task->action.command;
	const int64_t key_count = run->task->action.number;
	struct resp_word *value = &run->working->value;
	uint8_t *made;

	compile(lua);
	set_words(lua, "KEYS", command->words + 3, key_count);
	set_words(lua, "ARGV", command->words + 3 + key_count, command->count - 3 - key_count);
	resp_sandbox_call(lua);
	encode(lua, run, 0);
	if (run->result.has_failed)
		return fail(lua, resp_no_memory());
	if (!value->at || value->at != run->anchored)
		return 0;
	made = resp_working_copy_allocate(run->working, value->size);
	if (!made)
		return fail(lua, resp_no_memory());
	resp_working_copy_adopt(run->working, memcpy(made, value->at, value->size), value->size,
				false);
	return 0;
}

/* ---- commands ---- */

bool resp_script_is_put_off(const struct resp_reply *reply)
{
	return reply->kind == RESP_ERROR && reply->bytes == (const uint8_t *)put_off;
}

static struct resp_reply too_long(void)
{
	static_assert(RESP_SOURCE_SIZE_MAX == 16384, "the error names the limit");
	return resp_refusal(FRONT_REFUSAL_MISSING, "ERR a script may have at most 16384 bytes");
}

/* Calls 'function' in the Lua sandbox, and charges its time to the session. Returns RESP_NOTHING if
 * it succeeds, and otherwise its error.
 */
static struct resp_reply enter(struct run *run, lua_CFunction function)
{
	struct resp_host *state = resp_host_of(run->host);
	uint32_t flushes = __atomic_load_n(&state->node->flushes, __ATOMIC_RELAXED);

	if (state->flushes != flushes)
		resp_sandbox_reset(&state->sandbox);
	state->flushes = flushes;
	if (resp_sandbox_run(&state->sandbox, function, run))
		resp_reply_replace(run->host, &run->last, resp_nothing());
	else if (!run->fails_with_last)
		resp_reply_replace(run->host, &run->last,
				   resp_line(run->host, RESP_ERROR, "%s", state->sandbox.error));
	if (state->sandbox.has_missed_name || state->sandbox.has_met_limit)
		run->last.refusal = FRONT_REFUSAL_MISSING;
	front_time_count(run->front, state->sandbox.spent_ns);
	if (state->sandbox.overrun_ns > 0 || state->sandbox.has_met_limit)
		front_time_rest(run->front, RTE_MIN(state->sandbox.spent_ns,
						    SLOWDOWN_MAX * state->sandbox.overrun_ns));
	if (state->sandbox.has_met_limit)
		front_count(&run->host->counters[DIALECT_RESP], RESP_COUNT_SCRIPTS_STOPPED);
	return run->last;
}

struct resp_reply resp_script_run(struct front_session *front, const struct resp_task *task,
				  bool is_resp3, struct resp_working_copy *working)
{
	struct front_host *host = front->host;
	struct run run = {
		.front = front, .host = host, .task = task, .is_resp3 = is_resp3, .working = working
	};
	const struct resp_word script = task->action.command->words[1];
	const struct resp_working_copy before = resp_working_copy_save(working);
	enum front_write reached;
	uint32_t missing_size;
	struct resp_reply error;

	if (task->action.options & RESP_BY_DIGEST) {
		run.digest = resp_digest_read(script);
	} else {
		run.digest = resp_digest_of(script);
		run.source = script;
	}
	front_count(&host->counters[DIALECT_RESP], RESP_COUNT_SCRIPTS);
	working->reached = FRONT_WRITE_DEPENDS;
	error = enter(&run, evaluate);
	reached = working->reached;
	if (error.kind == RESP_NOTHING) {
		resp_working_copy_reach(working, before.reached);
		resp_working_copy_commit(working, &before);
		return resp_reply_of_buffer(host, &run.result);
	}
	missing_size = working->missing_size;
	resp_working_copy_undo(working, &before);
	working->missing_size = missing_size;
	resp_working_copy_refuse(working, reached,
				 run.is_declined ? FRONT_REFUSAL_MISSING : error.refusal);
	resp_buffer_clear(host, &run.result);
	return error;
}

/* Compiles a script and sets '*digest'. Unless 'is_trial', it stores the script for the whole node.
 * Returns RESP_NOTHING on success, and otherwise the error.
 */
static struct resp_reply load(struct front_session *front, struct resp_word source,
			      struct resp_digest *digest, bool is_trial)
{
	struct front_host *host = front->host;
	struct run run = { .front = front, .host = host, .source = source, .is_trial = is_trial };
	struct resp_reply error;

	if (source.size > RESP_SOURCE_SIZE_MAX)
		return too_long();
	*digest = run.digest = resp_digest_of(source);
	if (!digest->text[0])
		return resp_error(
			"ERR scripts need SHA-1, which this host's OpenSSL does not offer");
	error = enter(&run, compile);
	if (error.kind == RESP_NOTHING && !is_trial &&
	    !resp_node_add_script(resp_host_of(host)->node, digest, source))
		return resp_no_memory();
	return error;
}

/* Returns RESP_NOTHING if the client may use scripts. */
static struct resp_reply check_access(const struct front_session *front)
{
	const struct resp_settings *settings = &resp_host_of(front->host)->node->settings;
	bool is_trusted = front->is_known || front_client_is_local(front->client, front->server);

	if (is_trusted ? settings->lets_trusted_script : settings->lets_others_script)
		return resp_nothing();
	return resp_refusal(
		FRONT_REFUSAL_FORBIDDEN,
		settings->lets_trusted_script
			? "NOPERM scripts are for clients that have logged in or come from this "
			  "host: set users.file, or resp.scripts: on"
			: "NOPERM scripts are switched off by resp.scripts");
}

bool resp_script_is_allowed(const struct front_session *front)
{
	return check_access(front).kind == RESP_NOTHING;
}

/* Returns an error if an EVAL exceeds Godwit's limits on arguments, keys or size, and otherwise
 * RESP_NOTHING.
 */
static struct resp_reply check_limits(const struct resp_command *command, int64_t key_count)
{
	if (command->count - 3 > RESP_ARGUMENTS_MAX)
		return resp_script_too_many_arguments();
	for (int64_t i = 1; i < key_count; i++) {
		if (resp_word_compare(command->words[3], command->words[3 + i]) != 0)
			return resp_refusal(
				FRONT_REFUSAL_MISSING,
				"CROSSSLOT a script may use only one key, because Godwit "
				"cannot change several keys atomically");
	}
	if (command->words[1].size > RESP_SOURCE_SIZE_MAX &&
	    !(command->rule->options & RESP_BY_DIGEST))
		return too_long();
	return resp_nothing();
}

/* Checks the permission, arguments and limits of an EVAL or EVALSHA, and sets '*key_count'. Returns
 * RESP_NOTHING if all pass, and otherwise the error.
 */
static struct resp_reply check_eval(struct front_session *front, const struct resp_command *command,
				    int64_t *key_count)
{
	struct resp_reply error = check_access(front);

	if (error.kind != RESP_NOTHING)
		return error;
	if (!resp_word_number(command->words[2], key_count))
		return resp_error(RESP_NO_INTEGER);
	if (*key_count < 0)
		return resp_error("ERR Number of keys can't be negative");
	if (*key_count > command->count - 3)
		return resp_error("ERR Number of keys can't be greater than number of args");
	return check_limits(command, *key_count);
}

bool resp_script_find_key(struct front_session *front, const struct resp_command *command,
			  const struct resp_word **key)
{
	struct resp_digest digest;
	struct resp_reply error;
	int64_t key_count = 0;

	*key = check_eval(front, command, &key_count).kind == RESP_NOTHING && key_count > 0
		       ? &command->words[3]
		       : NULL;
	if (!*key || (command->rule->options & RESP_BY_DIGEST))
		return true;
	do {
		if (!front_time_ask(front, front_waker_of_command(front)))
			return false;
		error = load(front, command->words[1], &digest, true);
	} while (resp_script_is_put_off(&error));
	if (error.kind != RESP_NOTHING)
		*key = NULL;
	resp_reply_replace(front->host, &error, resp_nothing());
	return true;
}

void resp_script_prepare(struct resp_session *session, const struct resp_command *command,
			 struct resp_task *task)
{
	struct resp_working_copy none = { .host = session->front.host };
	struct resp_digest digest;

	task->action = (struct resp_action){ .verb = RESP_EVAL,
					     .options = command->rule->options,
					     .command = command };
	task->reply = check_eval(&session->front, command, &task->action.number);
	if (task->reply.kind == RESP_NOTHING && !(command->rule->options & RESP_BY_DIGEST))
		task->reply = load(&session->front, command->words[1], &digest, false);
	if (task->reply.kind != RESP_NOTHING) {
		/* The error is counted here. Later it would count for EXEC, and the log would give
		 * the wrong advice.
		 */
		resp_count_error(&session->front, &task->reply, command->rule);
		task->reply.refusal = FRONT_REFUSAL_KINDS;
		return;
	}
	if (task->action.number > 0)
		task->key = command->words[3];
	else
		task->reply = resp_script_run(&session->front, task, session->is_resp3, &none);
}

static struct resp_reply send_known(struct front_host *host, const struct resp_command *command)
{
	struct resp_buffer buffer = { 0 };

	resp_reply_encode(host, &buffer, resp_number(RESP_ARRAY, command->count - 2), false);
	for (uint32_t i = 2; i < command->count; i++) {
		const struct resp_digest digest = resp_digest_read(command->words[i]);

		resp_reply_encode(host, &buffer,
				  resp_integer(resp_node_find_script(resp_host_of(host)->node,
								     &digest, NULL) >= 0),
				  false);
	}
	return resp_reply_of_buffer(host, &buffer);
}

struct resp_reply resp_script_manage(struct resp_session *session,
				     const struct resp_command *command)
{
	struct front_host *host = session->front.host;
	struct resp_reply reply = check_access(&session->front);
	struct resp_digest digest;

	if (reply.kind != RESP_NOTHING)
		return reply;
	if (resp_word_is(command->words[1], "exists") && command->count > 2 &&
	    command->count - 2 <= RESP_SCRIPTS_MAX)
		return send_known(host, command);
	if (resp_word_is(command->words[1], "flush") && command->count <= 3) {
		resp_node_flush_scripts(resp_host_of(host)->node, front_unix_ms(host));
		return resp_status("OK");
	}
	if (!resp_word_is(command->words[1], "load") || command->count != 3)
		return resp_error("ERR unknown subcommand or wrong number of arguments: SCRIPT has "
				  "LOAD, EXISTS and FLUSH");
	reply = load(&session->front, command->words[2], &digest, false);
	return reply.kind == RESP_NOTHING ? resp_line(host, RESP_STRING, "%s", digest.text) : reply;
}
