/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes the numbers of Lua 5.4 behave as scripts for Valkey expect. Valkey has Lua 5.1, where 10 / 2
 * is written as "5", and a fraction may be given where an integer is needed.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_LUA_NUMBER_H
#define DATAPLANE_RESP_RESP_LUA_NUMBER_H

struct lua_State;

/* If the value at 'index' is a float, replaces it by the text that tostring() gives for it. */
void resp_lua_number_to_text(struct lua_State *lua, int index);

/* The same for a command's word, which has the fewest digits that give the same number again. */
void resp_lua_number_to_word(struct lua_State *lua, int index);

/* Makes the function 'name' of the table on top of the stack convert its arguments. 'kinds' has
 * a letter for each argument, and its last letter holds for all further ones:
 * 't' for a text, 'l' for a list of texts, 'n' for a number, 'i' for an integer, '-' for anything.
 */
void resp_lua_number_adapt(struct lua_State *lua, const char *name, const char *kinds);

/* Implements tonumber(). Its upvalue is Lua's own, which is asked first. */
int resp_lua_number_parse(struct lua_State *lua);

#endif
