/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes, reads and computes numbers as Valkey's scripts do. */
#include "dataplane/resp/resp_lua_number.h"

#include <ctype.h>
#include <float.h>
#include <lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/resp/resp_lua_source.h"

#define TEXT_SIZE 48u
/* A mark costs so many instructions, and the operation on its box one more than that on a number. */
constexpr uint32_t MARK_INSTRUCTIONS = 3;
constexpr uint32_t BOX_INSTRUCTIONS = 1;

/* ---- writing ---- */

void resp_lua_number_to_text(lua_State *lua, int index)
{
	char text[TEXT_SIZE];

	if (lua_type(lua, index) != LUA_TNUMBER)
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

	if (lua_type(lua, index) != LUA_TNUMBER)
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

/* ---- reading ---- */

/* Converts the value at 'index', and returns whether it is a number or the text of one. Lua 5.4's
 * own conversion would wrap a long hexadecimal text, and refuse "inf".
 */
static bool read_number(lua_State *lua, int index, int base, double *number)
{
	const char *text;
	char *end;

	if (lua_type(lua, index) != LUA_TSTRING) {
		*number = lua_tonumber(lua, index);
		return lua_type(lua, index) == LUA_TNUMBER;
	}
	text = lua_tostring(lua, index);
	*number = base == 10 ? strtod(text, &end) : (double)strtoull(text, &end, base);
	while (end > text && isspace((unsigned char)*end))
		end++;
	return end > text && *end == '\0';
}

double resp_lua_number_check(lua_State *lua, int index)
{
	double number;

	if (!read_number(lua, index, 10, &number))
		luaL_typeerror(lua, index, "number");
	return number;
}

static int to_number(lua_State *lua)
{
	const double base = lua_isnoneornil(lua, 2) ? 10 : trunc(resp_lua_number_check(lua, 2));
	double number;

	luaL_checkany(lua, 1);
	luaL_argcheck(lua, base >= 2 && base <= 36, 2, "base out of range");
	if (base != 10) {
		resp_lua_number_to_text(lua, 1);
		luaL_checkstring(lua, 1);
	}
	if (read_number(lua, 1, (int)base, &number))
		lua_pushnumber(lua, number);
	else
		lua_pushnil(lua);
	return 1;
}

/* ---- functions ---- */

static void replace_by_float(lua_State *lua, int index, double number)
{
	lua_pushnumber(lua, number);
	lua_replace(lua, index);
}

static void make_float(lua_State *lua, int index)
{
	if (lua_isinteger(lua, index))
		replace_by_float(lua, index, lua_tonumber(lua, index));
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
	const bool is_integer = kind == 'i' || (kind == 'p' && index < lua_gettop(lua));
	double number;

	if (kind == 't')
		resp_lua_number_to_text(lua, index);
	else if (kind == 'l')
		view_as_texts(lua, index);
	else if (kind == 'n')
		replace_by_float(lua, index, resp_lua_number_check(lua, index));
	else if (is_integer && read_number(lua, index, 10, &number))
		replace_by_float(lua, index, trunc(number));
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
	luaL_checkstack(lua, 1, nullptr);
	for (int i = lua_gettop(lua); i > 0; i--)
		make_float(lua, i);
	return lua_gettop(lua);
}

void resp_lua_number_adapt(lua_State *lua, const char *name, const char *kinds)
{
	lua_getfield(lua, -1, name);
	lua_pushstring(lua, kinds);
	lua_pushcclosure(lua, call_adapted, 2);
	lua_setfield(lua, -2, name);
}

/* Implements next(). A table keeps a whole number as an integer key, and lua_next() needs that. */
static int next_pair(lua_State *lua)
{
	int is_whole = false;
	lua_Integer key = 0;

	luaL_checktype(lua, 1, LUA_TTABLE);
	lua_settop(lua, 2);
	if (lua_type(lua, 2) == LUA_TNUMBER)
		key = lua_tointegerx(lua, 2, &is_whole);
	if (is_whole) {
		lua_pushinteger(lua, key);
		lua_replace(lua, 2);
	}
	if (!lua_next(lua, 1)) {
		lua_pushnil(lua);
		return 1;
	}
	make_float(lua, 2);
	return 2;
}

static int next_element(lua_State *lua)
{
	const double index = luaL_checknumber(lua, 2) + 1;

	lua_pushnumber(lua, index);
	lua_pushnumber(lua, index);
	return lua_gettable(lua, 1) == LUA_TNIL ? 0 : 2;
}

static int iterate_pairs(lua_State *lua)
{
	luaL_checktype(lua, 1, LUA_TTABLE);
	lua_pushcfunction(lua, next_pair);
	lua_pushvalue(lua, 1);
	lua_pushnil(lua);
	return 3;
}

static int iterate_elements(lua_State *lua)
{
	luaL_checktype(lua, 1, LUA_TTABLE);
	lua_pushcfunction(lua, next_element);
	lua_pushvalue(lua, 1);
	lua_pushnumber(lua, 0);
	return 3;
}

void resp_lua_number_set_functions(lua_State *lua)
{
	static const luaL_Reg functions[] = { { "tonumber", to_number },
					      { "next", next_pair },
					      { "pairs", iterate_pairs },
					      { "ipairs", iterate_elements },
					      { nullptr, nullptr } };

	luaL_setfuncs(lua, functions, 0);
}

/* ---- operators ---- */

enum operator_upvalue : int { UPVALUE_OPERATION = 1, UPVALUE_MARK, UPVALUE_INSTRUCTIONS };

static void refund(lua_State *lua, uint32_t count)
{
	uint32_t *instructions = lua_touserdata(lua, lua_upvalueindex(UPVALUE_INSTRUCTIONS));

	*instructions -= MIN(*instructions, count);
}

/* An operand is a number, its text, or a box. Boxes are the only userdata of the sandbox. */
static double read_operand(lua_State *lua, int index)
{
	const double *box = lua_touserdata(lua, index);
	double number;

	if (box) {
		refund(lua, BOX_INSTRUCTIONS);
		return *box;
	}
	if (!read_number(lua, index, 10, &number))
		luaL_error(lua, "attempt to perform arithmetic on a %s value",
			   luaL_typename(lua, index));
	return number;
}

/* Turns the result on top of the stack into a float. Only a bitwise operator gives an integer that
 * this would round, and a script must not lose bits silently.
 */
static int return_float(lua_State *lua)
{
	lua_pushnumber(lua, lua_tonumber(lua, -1));
	if (lua_isinteger(lua, -2) && !lua_rawequal(lua, -1, -2))
		return luaL_error(lua, "the result of a bitwise operator does not fit a float");
	return 1;
}

/* Implements an operation between the mark and the value at 'index'. In 'a % M % b', the first
 * operation puts 'a' into a box. The box has the strings' metatable, so the second one comes to
 * operate() too, with both numbers.
 */
static int apply_mark(lua_State *lua, int operation, int index)
{
	double *box;

	refund(lua, MARK_INSTRUCTIONS);
	if (operation == LUA_OPADD) {
		resp_lua_number_to_text(lua, index);
		lua_settop(lua, index);
		return 1;
	}
	/* Only the operands in 'M ^ #a' and 'M ^ ~a' are integers. */
	if (lua_isinteger(lua, index)) {
		lua_settop(lua, index);
		return return_float(lua);
	}
	box = lua_newuserdatauv(lua, sizeof(*box), 0);
	*box = read_operand(lua, index);
	lua_getmetatable(lua, lua_upvalueindex(UPVALUE_MARK));
	lua_setmetatable(lua, -2);
	return 1;
}

/* Returns a % b by Lua 5.1's formula. Compilers fuse its product and its difference on aarch64, so
 * Valkey rounds once there, and twice on x86.
 */
static double modulo(double a, double b)
{
#ifdef __aarch64__
	return fma(-floor(a / b), b, a);
#else
	const volatile double multiple = floor(a / b) * b;

	return a - multiple;
#endif
}

/* Implements each operator of strings and boxes. Lua passes the operand of a unary one twice. */
static int operate(lua_State *lua)
{
	const int operation = (int)lua_tointeger(lua, lua_upvalueindex(UPVALUE_OPERATION));
	const int mark_index = operation == LUA_OPPOW ? 1 : 2;
	double a, b;

	if (lua_rawequal(lua, mark_index, lua_upvalueindex(UPVALUE_MARK)))
		return apply_mark(lua, operation, 3 - mark_index);
	a = read_operand(lua, 1);
	b = read_operand(lua, 2);
	if (operation == LUA_OPMOD || operation == LUA_OPPOW) {
		lua_pushnumber(lua, operation == LUA_OPMOD ? modulo(a, b) : pow(a, b));
		return 1;
	}
	lua_pushnumber(lua, a);
	lua_pushnumber(lua, b);
	lua_arith(lua, operation);
	return return_float(lua);
}

void resp_lua_number_set_operators(lua_State *lua, uint32_t *instructions)
{
	static const struct {
		const char *name;
		int operation;
	} operators[] = {
		{ "__add", LUA_OPADD }, { "__sub", LUA_OPSUB },   { "__mul", LUA_OPMUL },
		{ "__div", LUA_OPDIV }, { "__idiv", LUA_OPIDIV }, { "__mod", LUA_OPMOD },
		{ "__pow", LUA_OPPOW }, { "__unm", LUA_OPUNM },   { "__band", LUA_OPBAND },
		{ "__bor", LUA_OPBOR }, { "__bxor", LUA_OPBXOR }, { "__shl", LUA_OPSHL },
		{ "__shr", LUA_OPSHR },
	};

	for (size_t i = 0; i < sizeof(operators) / sizeof(operators[0]); i++) {
		lua_pushinteger(lua, operators[i].operation);
		lua_pushliteral(lua, RESP_LUA_MARK);
		lua_pushlightuserdata(lua, instructions);
		lua_pushcclosure(lua, operate, UPVALUE_INSTRUCTIONS);
		lua_setfield(lua, -2, operators[i].name);
	}
}
