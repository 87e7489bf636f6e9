/* SPDX-License-Identifier: BSD-3-Clause */
/* A Lua state in which scripts reach nothing outside, leave nothing behind, and end within limits. */
#ifndef DATAPLANE_RESP_RESP_SANDBOX_H
#define DATAPLANE_RESP_RESP_SANDBOX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RESP_INSTRUCTIONS_MAX 10000u
#define RESP_SCRIPT_NS_MAX 2000000u
/* A compilation that is not patient is broken off after this time. */
#define RESP_COMPILE_NS_MAX 5000000u
/* Bytes of compiled scripts and garbage that a state keeps between two runs. */
#define RESP_SANDBOX_KEPT_SIZE (4u << 20)

struct lua_State;
struct luaL_Reg;

/* Thread safety: one thread. The owner sets the first two members, and the rest to zero. */
struct resp_sandbox {
	const struct luaL_Reg *functions; /* of the table 'redis' */
	size_t run_size_max;              /* bytes that one run may add to the state */
	uint64_t spent_ns;                /* by the last run */
	uint64_t overrun_ns;              /* its CPU time if that was too long, else 0 */
	bool has_met_limit;               /* in the last run */
	bool has_missed_name; /* the last run has used a name that scripts do not have */
	char error[224];      /* of the last run */

	struct lua_State *lua; /* is made by the first run */
	void *context;
	size_t size;
	size_t size_max;
	uint32_t instructions;
	uint64_t began_ns;
	uint64_t cpu_began_ns;
	bool is_heavy; /* the run has large strings or tables, so a single instruction may take long */
};

/* Calls 'function' in protected mode. False: it has raised 'error'. */
bool resp_sandbox_run(struct resp_sandbox *sandbox, int (*function)(struct lua_State *),
		      void *context);

/* Frees the state, and with it all compiled scripts. */
void resp_sandbox_reset(struct resp_sandbox *sandbox);

/* ---- within such a function ---- */

void *resp_sandbox_context(struct lua_State *lua);

/* Ends a script that has used up its time. A function that may take long calls this, because it counts as one instruction. */
void resp_sandbox_check_time(struct lua_State *lua);

/* Ends a script that exceeds one of Godwit's limits. The error's 'format' has a %d for it. */
int resp_sandbox_exceed(struct lua_State *lua, const char *format, int limit);

/* Pushes the compiled source. False: it has pushed an error instead. A long compilation sets 'overrun_ns', also if it is patient. */
bool resp_sandbox_compile(struct lua_State *lua, const char *source, size_t size, bool is_patient);

/* Calls the compiled script on top of the stack, and replaces it by its result. It can read the state's globals. */
void resp_sandbox_call(struct lua_State *lua);

#endif
