/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds the library 'math' from the C library. Lua 5.4's own returns integers, loses the sign of
 * zero, and rounds some results in another way than Valkey's.
 */
#include "dataplane/resp/resp_lua_math.h"

#include <lauxlib.h>
#include <limits.h>
#include <lualib.h>
#include <math.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/resp/resp_lua_number.h"

constexpr double RADIANS_PER_DEGREE = M_PI / 180;

static double to_degrees(double radians)
{
	return radians / RADIANS_PER_DEGREE;
}

static double to_radians(double degrees)
{
	return degrees * RADIANS_PER_DEGREE;
}

static double scale(double number, double exponent)
{
	return ldexp(number, (int)fmin(fmax(exponent, INT_MIN), INT_MAX));
}

/* A function has either one or two arguments. */
static const struct function {
	const char *name;
	double (*of_one)(double);
	double (*of_two)(double, double);
} functions[] = {
	{ "abs", .of_one = fabs },    { "acos", .of_one = acos },   { "asin", .of_one = asin },
	{ "atan", .of_one = atan },   { "atan2", .of_two = atan2 }, { "ceil", .of_one = ceil },
	{ "cos", .of_one = cos },     { "cosh", .of_one = cosh },   { "deg", .of_one = to_degrees },
	{ "exp", .of_one = exp },     { "floor", .of_one = floor }, { "fmod", .of_two = fmod },
	{ "ldexp", .of_two = scale }, { "log", .of_one = log },     { "log10", .of_one = log10 },
	{ "mod", .of_two = fmod },    { "pow", .of_two = pow },     { "rad", .of_one = to_radians },
	{ "sin", .of_one = sin },     { "sinh", .of_one = sinh },   { "sqrt", .of_one = sqrt },
	{ "tan", .of_one = tan },     { "tanh", .of_one = tanh },
};

/* Its upvalue is an index into 'functions'. */
static int call_function(lua_State *lua)
{
	const struct function *function = &functions[lua_tointeger(lua, lua_upvalueindex(1))];
	const double first = resp_lua_number_check(lua, 1);

	if (function->of_one)
		lua_pushnumber(lua, function->of_one(first));
	else
		lua_pushnumber(lua, function->of_two(first, resp_lua_number_check(lua, 2)));
	return 1;
}

static int split_fraction(lua_State *lua)
{
	double whole;
	const double fraction = modf(resp_lua_number_check(lua, 1), &whole);

	lua_pushnumber(lua, whole);
	lua_pushnumber(lua, fraction);
	return 2;
}

static int split_exponent(lua_State *lua)
{
	int exponent;

	lua_pushnumber(lua, frexp(resp_lua_number_check(lua, 1), &exponent));
	lua_pushnumber(lua, exponent);
	return 2;
}

/* Implements math.random() by Lua's own function, which is its upvalue. That would answer a limit of
 * 0 with 64 random bits, so a single limit gets its lower one.
 */
static int draw(lua_State *lua)
{
	if (lua_gettop(lua) == 1) {
		lua_pushinteger(lua, 1);
		lua_insert(lua, 1);
	}
	lua_pushvalue(lua, lua_upvalueindex(1));
	lua_insert(lua, 1);
	lua_call(lua, lua_gettop(lua) - 1, 1);
	return 1;
}

/* Pushes a table with the parts of Lua's own library that scripts get. */
static void push_borrowed(lua_State *lua)
{
	static const char *const names[] = { "huge", "pi", "min", "max", "random" };

	luaL_requiref(lua, LUA_MATHLIBNAME, luaopen_math, 0);
	/* Lua's own seed would repeat within a second. */
	lua_getfield(lua, -1, "randomseed");
	lua_pushinteger(lua, (lua_Integer)core_clock_read_ns(CLOCK_MONOTONIC));
	lua_pushinteger(lua, (lua_Integer)(uintptr_t)lua);
	lua_call(lua, 2, 0);
	lua_newtable(lua);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		lua_getfield(lua, -2, names[i]);
		lua_setfield(lua, -2, names[i]);
	}
	lua_remove(lua, -2);
	resp_lua_number_adapt(lua, "min", "n");
	resp_lua_number_adapt(lua, "max", "n");
	lua_getfield(lua, -1, "random");
	lua_pushcclosure(lua, draw, 1);
	lua_setfield(lua, -2, "random");
	resp_lua_number_adapt(lua, "random", "i");
}

void resp_lua_math_push(lua_State *lua)
{
	static const luaL_Reg splitters[] = { { "modf", split_fraction },
					      { "frexp", split_exponent },
					      { nullptr, nullptr } };

	push_borrowed(lua);
	luaL_setfuncs(lua, splitters, 0);
	for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
		lua_pushinteger(lua, (lua_Integer)i);
		lua_pushcclosure(lua, call_function, 1);
		lua_setfield(lua, -2, functions[i].name);
	}
}
