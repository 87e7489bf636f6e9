/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs Lua scripts within limits of time, instructions and memory. A script reaches nothing
 * outside, and leaves nothing behind.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SANDBOX_H
#define DATAPLANE_RESP_RESP_SANDBOX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RESP_INSTRUCTIONS_MAX 10000u
#define RESP_SCRIPT_NS_MAX 2000000u
/* A compilation without 'is_patient' is broken off after this time. */
#define RESP_COMPILE_NS_MAX 5000000u
/* Bytes of compiled scripts and garbage that a state keeps between two runs. */
#define RESP_SANDBOX_KEPT_SIZE (4u << 20)

struct lua_State;
struct luaL_Reg;

/* Thread safety: one thread. The owner sets the first two members, and the rest to zero. */
struct resp_sandbox {
	/* Scripts see these functions in the table 'redis'. */
	const struct luaL_Reg *functions;
	/* One run may allocate so many bytes. */
	size_t run_size_max;
	/* The last run took so long. */
	uint64_t spent_ns;
	/* This is the last run's CPU time if that exceeded the limit, and otherwise 0. */
	uint64_t overrun_ns;
	/* The last run was stopped at a limit. */
	bool has_met_limit;
	/* The last run has used a name that scripts do not have. */
	bool has_missed_name;
	/* The last run failed with this message. */
	char error[224];

	/* The first run creates this state. */
	struct lua_State *lua;
	void *context;
	size_t size;
	size_t size_max;
	uint32_t instructions;
	uint64_t began_ns;
	uint64_t cpu_began_ns;
	/* The run has large strings or tables, so a single instruction may take long. */
	bool is_heavy;
};

/* Calls 'function' in protected mode. Returns false if it has raised 'error'. */
bool resp_sandbox_run(struct resp_sandbox *sandbox, int (*function)(struct lua_State *),
		      void *context);

/* Frees the state, and with it all compiled scripts. */
void resp_sandbox_reset(struct resp_sandbox *sandbox);

/* ---- for the function that resp_sandbox_run() calls ---- */

void *resp_sandbox_context(struct lua_State *lua);

/* Ends a script that has used up its time. A function that may take long calls this, because it
 * counts as one instruction.
 */
void resp_sandbox_check_time(struct lua_State *lua);

/* Ends a script that exceeds one of Godwit's limits. The error's 'format' has a %d for it. */
int resp_sandbox_exceed(struct lua_State *lua, const char *format, int limit);

/* Pushes the compiled source. Returns false if it has pushed an error instead. A long compilation
 * sets 'overrun_ns', also if it is patient.
 */
bool resp_sandbox_compile(struct lua_State *lua, const char *source, size_t size, bool is_patient);

/* Calls the compiled script on top of the stack, and replaces it by its result. It can read the
 * state's globals.
 */
void resp_sandbox_call(struct lua_State *lua);

#endif
