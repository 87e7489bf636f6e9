/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives scripts the library 'math' of Valkey's Lua 5.1, which takes and returns floats.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_LUA_MATH_H
#define DATAPLANE_RESP_RESP_LUA_MATH_H

struct lua_State;

/* Pushes the library, newly seeded. It lacks randomseed(), because scripts share one generator. */
void resp_lua_math_push(struct lua_State *lua);

#endif
