/* SPDX-License-Identifier: BSD-3-Clause */
/* Converts between numbers and texts as Valkey's scripts do. Integers keep all their 64 bits. */
#include "dataplane/resp/resp_lua_number.h"

#include <ctype.h>
#include <float.h>
#include <lauxlib.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_SIZE 48u

static bool is_float(lua_State *lua, int index)
{
	return lua_type(lua, index) == LUA_TNUMBER && !lua_isinteger(lua, index);
}

void resp_lua_number_to_text(lua_State *lua, int index)
{
	char text[TEXT_SIZE];

	if (!is_float(lua, index))
		return;
	snprintf(text, sizeof(text), "%.14g", lua_tonumber(lua, index));
	lua_pushstring(lua, text);
	lua_replace(lua, index);
}

/* Writes a finite number with the fewest digits, and with an exponent where Valkey has one. */
static void write_shortest(double number, char text[TEXT_SIZE])
{
	int precision = isnormal(number) ? DBL_DIG - 1 : 0, exponent, decimals;
	char *end;

	for (;; precision++) {
		snprintf(text, TEXT_SIZE, "%#.*e", precision, number);
		if (precision >= DBL_DECIMAL_DIG - 1 || strtod(text, NULL) == number)
			break;
	}
	end = strchr(text, 'e');
	exponent = (int)strtol(end + 1, NULL, 10);
	for (; end[-1] == '0'; end--)
		precision--;
	decimals = precision - exponent;
	if (decimals <= 0 && decimals >= -7) {
		memmove(end - precision - 1, end - precision, (size_t)precision);
		sprintf(end - 1, "%.*s", -decimals, "0000000");
	} else if (decimals > 0 && (decimals < 7 || abs(exponent) < 4)) {
		snprintf(text, TEXT_SIZE, "%.*f", decimals, number);
	} else {
		sprintf(end - (precision == 0), "e%+d", exponent);
	}
}

void resp_lua_number_to_word(lua_State *lua, int index)
{
	char text[TEXT_SIZE];
	double number;

	if (!is_float(lua, index))
		return;
	number = lua_tonumber(lua, index);
	if (fabs(number) <= 0x1p62 && number == trunc(number))
		snprintf(text, sizeof(text), "%lld", (long long)number);
	else if (isfinite(number))
		write_shortest(number, text);
	else
		snprintf(text, sizeof(text), "%g", number);
	lua_pushstring(lua, text);
	lua_replace(lua, index);
}

/* Implements __index of a view whose upvalue is a list. */
static int read_as_text(lua_State *lua)
{
	lua_gettable(lua, lua_upvalueindex(1));
	resp_lua_number_to_text(lua, 2);
	return 1;
}

static int read_length(lua_State *lua)
{
	lua_len(lua, lua_upvalueindex(1));
	return 1;
}

/* Replaces a list by a view that shows its floats as texts. The script's own list is unchanged. */
static void view_as_texts(lua_State *lua, int index)
{
	static const luaL_Reg methods[] = { { "__index", read_as_text },
					    { "__len", read_length },
					    { NULL, NULL } };

	lua_newtable(lua);
	lua_newtable(lua);
	lua_pushvalue(lua, index);
	luaL_setfuncs(lua, methods, 1);
	lua_setmetatable(lua, -2);
	lua_replace(lua, index);
}

static void convert(lua_State *lua, int index, char kind)
{
	if (kind == 't')
		resp_lua_number_to_text(lua, index);
	if (kind == 'l')
		view_as_texts(lua, index);
	if (kind == 'n')
		luaL_checknumber(lua, index);
	if ((kind == 'n' || kind == 'i') && lua_type(lua, index) == LUA_TSTRING &&
	    lua_stringtonumber(lua, lua_tostring(lua, index)) > 0)
		lua_replace(lua, index);
	if (kind == 'i' && is_float(lua, index)) {
		lua_pushnumber(lua, trunc(lua_tonumber(lua, index)));
		lua_replace(lua, index);
	}
}

/* Its upvalues are the function and its kinds of arguments. */
static int call_adapted(lua_State *lua)
{
	const char *kind = lua_tostring(lua, lua_upvalueindex(2));

	for (int i = 1; i <= lua_gettop(lua); i++, kind += kind[1] != '\0')
		convert(lua, i, *kind);
	lua_pushvalue(lua, lua_upvalueindex(1));
	lua_insert(lua, 1);
	lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
	return lua_gettop(lua);
}

void resp_lua_number_adapt(lua_State *lua, const char *name, const char *kinds)
{
	lua_getfield(lua, -1, name);
	lua_pushstring(lua, kinds);
	lua_pushcclosure(lua, call_adapted, 2);
	lua_setfield(lua, -2, name);
}

int resp_lua_number_parse(lua_State *lua)
{
	const lua_Integer base = luaL_optinteger(lua, 2, 10);
	const char *text;
	size_t size;
	char *end;

	luaL_checkany(lua, 1);
	if (base == 10) {
		lua_settop(lua, 1);
	} else {
		resp_lua_number_to_text(lua, 1);
		luaL_checkstring(lua, 1);
	}
	lua_tocfunction(lua, lua_upvalueindex(1))(lua);
	if (!lua_isnil(lua, -1) || lua_type(lua, 1) != LUA_TSTRING)
		return 1;
	text = lua_tolstring(lua, 1, &size);
	/* Unlike Lua 5.4, the C library also reads "inf", and "0x" before the digits of base 16. */
	if (base == 10)
		lua_pushnumber(lua, strtod(text, &end));
	else
		lua_pushinteger(lua, (lua_Integer)strtoull(text, &end, (int)base));
	while (end > text && isspace((unsigned char)*end))
		end++;
	if (end == text || end != text + size)
		lua_pushnil(lua);
	return 1;
}
