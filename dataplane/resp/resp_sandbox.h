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
/* A script's compilation is broken off after this CPU time, unless resp_sandbox_compile() was
 * called with 'is_patient'.
 */
#define RESP_COMPILE_NS_MAX 5000000u
/* After a run, the Lua state is freed if its scripts and garbage exceed so many bytes. */
#define RESP_SANDBOX_KEPT_SIZE (4u << 20)

struct lua_State;
struct luaL_Reg;

/* A sandbox is one thread's Lua interpreter with its limits. The owner sets 'functions' and
 * 'run_size_max', and zeroes the rest.
 */
struct resp_sandbox {
	/* Scripts see these functions in the table 'redis'. */
	const struct luaL_Reg *functions;
	/* One run may allocate so many bytes. */
	size_t run_size_max;
	/* The last run of a script took so many nanoseconds of elapsed time. */
	uint64_t spent_ns;
	/* This is the last run's CPU time if that exceeded the limit, and otherwise 0. */
	uint64_t overrun_ns;
	/* The last script was stopped at a limit of time, instructions or size. */
	bool has_met_limit;
	/* The last script has used a global or a library function that the sandbox lacks. */
	bool has_missed_name;
	/* The last run failed with this message. */
	char error[224];

	/* This is the Lua interpreter, or NULL until a run creates it. */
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

/* Calls 'function' in Lua's protected mode. Returns false if it fails, with the message in the
 * sandbox's 'error'.
 */
bool resp_sandbox_run(struct resp_sandbox *sandbox, int (*function)(struct lua_State *),
		      void *context);

/* Frees the Lua interpreter, and with it all compiled scripts. */
void resp_sandbox_reset(struct resp_sandbox *sandbox);

/* ---- for the function that resp_sandbox_run() calls ---- */

void *resp_sandbox_context(struct lua_State *lua);

/* Ends a script that has used up its time. A function that may take long calls this, because it
 * counts as one instruction.
 */
void resp_sandbox_check_time(struct lua_State *lua);

/* Ends a script that exceeds one of Godwit's limits. The error's 'format' has a %d for it. */
int resp_sandbox_exceed(struct lua_State *lua, const char *format, int limit);

/* Compiles a script, and pushes it on Lua's stack. Returns false if it has pushed an error instead.
 * A compilation that exceeds RESP_COMPILE_NS_MAX sets 'overrun_ns', and fails unless 'is_patient'.
 */
bool resp_sandbox_compile(struct lua_State *lua, const char *source, size_t size, bool is_patient);

/* Calls the compiled script on top of the stack, and replaces it by its result. It can read the
 * state's globals.
 */
void resp_sandbox_call(struct lua_State *lua);

#endif
