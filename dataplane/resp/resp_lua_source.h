/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds what to insert into a script's text so that Lua 5.4 computes with floats only, as Valkey's
 * Lua 5.1 does. Lua has no hook for operations on numbers, but it has one for those on strings. So
 * an operation gets the string RESP_LUA_MARK, here M, as a further operand:
 *
 *     script    compiled            because Lua 5.4 would
 *     7, 0xff   7.0, 0xff.0         read integers, whose products wrap
 *     #a        M ^ #a              give an integer, as for ~a
 *     a & b     a & M & b           give an integer, as for |, ~, << and >>
 *     a % b     a % M % b           round in another way, as for ^
 *     a .. b    a + M .. b + M      write 5 as "5.0"
 *
 * No insertion changes the grouping of an expression or the number of a line. The mark is a string
 * because a script can give any name another meaning. resp_lua_number.h has the hooks.
 *
 * A scan takes linear time, and accepts any bytes; Lua's compiler judges the syntax. Any thread may
 * scan.
 */
#ifndef DATAPLANE_RESP_RESP_LUA_SOURCE_H
#define DATAPLANE_RESP_RESP_LUA_SOURCE_H

#include <stdint.h>

#define RESP_LUA_MARK "\1operand\1"

/* The caller sets 'at' and 'end' to the text, and zeroes the rest. */
struct resp_lua_source {
	const char *at;
	const char *end;
	/* The last token can be the end of an expression. */
	bool has_value;
	/* It is a literal, which cannot be called, so a '(' behind it begins the next statement. */
	bool is_literal;
	/* It is a '['. */
	bool begins_index;
	/* So many brackets are open. Lua refuses a script long before this wraps. */
	uint8_t depth;
	/* At each depth, this says whether an operand behind a '..' has begun and not ended. */
	bool is_open[UINT8_MAX + 1];
};

struct resp_lua_insertion {
	/* The text belongs before this byte of the script. */
	const char *at;
	const char *text;
};

/* Returns the next insertion. After the last one, it returns the script's end with no text. */
struct resp_lua_insertion resp_lua_source_next(struct resp_lua_source *scan);

#endif
