/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds where the operands of the operator '..' end in a script's text, so that the sandbox can
 * convert them. It takes linear time, and accepts any bytes; Lua's compiler judges the syntax.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_RESP_RESP_LUA_OPERAND_H
#define DATAPLANE_RESP_RESP_LUA_OPERAND_H

#include <stdbool.h>
#include <stdint.h>

/* The caller sets 'at' and 'end' to the text, and zeroes the rest. */
struct resp_lua_operands {
	const char *at;
	const char *end;
	/* The last token can be the end of an expression. */
	bool has_value;
	/* It is a literal, which cannot be called, so a '(' behind it begins the next statement. */
	bool is_literal;
	/* So many brackets are open. Lua refuses a script long before this wraps. */
	uint8_t depth;
	/* At each depth, this says whether an operand behind a '..' has begun and not ended. */
	bool is_open[UINT8_MAX + 1];
};

/* Returns the place behind the next operand, or NULL if there is none. */
const char *resp_lua_operand_next(struct resp_lua_operands *scan);

#endif
