/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes the numbers of Lua 5.4 behave as those of Valkey's Lua 5.1. There every number is a float,
 * so no product wraps, 10 / 2 is written as "5", and a fraction may stand for an integer.
 *
 * A script never holds one of Lua's integers. resp_lua_source.h keeps them out of its expressions,
 * and each function that it can call must return floats.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_LUA_NUMBER_H
#define DATAPLANE_RESP_RESP_LUA_NUMBER_H

#include <stdint.h>

struct lua_State;

/* If the value at 'index' is a number, replaces it by the text that tostring() gives for it. */
void resp_lua_number_to_text(struct lua_State *lua, int index);

/* The same for a command's word, which has the fewest digits that give the same number again. */
void resp_lua_number_to_word(struct lua_State *lua, int index);

/* Returns the argument at 'index', which is a number or the text of one. Raises an error if not. */
double resp_lua_number_check(struct lua_State *lua, int index);

/* Makes the function 'name' of the table on top of the stack return floats, and convert its
 * arguments. 'kinds' has a letter for each argument, and its last letter holds for all further
 * ones: 't' for a text, 'l' for a list of texts, 'n' for a number, 'i' for an integer, 'p' for an
 * integer unless it is the last argument, and '-' for anything.
 */
void resp_lua_number_adapt(struct lua_State *lua, const char *name, const char *kinds);

/* Sets tonumber(), next(), pairs() and ipairs() in the table on top of the stack. */
void resp_lua_number_set_functions(struct lua_State *lua);

/* Sets the operators in the metatable of strings, which is on top of the stack. They compute with
 * the texts of numbers, and with the marks of resp_lua_source.h. They subtract the instructions of
 * those marks from '*instructions', because the script has not written them.
 */
void resp_lua_number_set_operators(struct lua_State *lua, uint32_t *instructions);

#endif
