/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a script into tokens. Only arithmetic, indexing and calls bind more tightly than '..', so
 * an operand ends where any other token follows a value.
 */
#include "dataplane/resp/resp_lua_operand.h"

#include <ctype.h>
#include <string.h>

static bool begins_with(const char *at, const char *end, const char *text)
{
	return (size_t)(end - at) >= strlen(text) && memcmp(at, text, strlen(text)) == 0;
}

static bool is_among(char byte, const char *bytes)
{
	return byte != '\0' && strchr(bytes, byte);
}

static bool is_of_name(char byte)
{
	return isalnum((unsigned char)byte) || byte == '_';
}

/* Returns the size of a long bracket such as "[==[" or "]]" at 'at', or 0. */
static size_t long_bracket_size(const char *at, const char *end, char bracket)
{
	const char *last = at;

	if (at == end || *last++ != bracket)
		return 0;
	while (last < end && *last == '=')
		last++;
	return last < end && *last == bracket ? (size_t)(last + 1 - at) : 0;
}

/* Each skip_ function returns the place behind what begins at 'at'. */
static const char *skip_long_string(const char *at, const char *end)
{
	const size_t size = long_bracket_size(at, end, '[');

	for (; at < end; at++) {
		if (long_bracket_size(at, end, ']') == size)
			return at + size;
	}
	return end;
}

static const char *skip_string(const char *at, const char *end)
{
	const char quote = *at++;

	while (at < end && *at != quote)
		at += *at == '\\' && at + 1 < end ? 2 : 1;
	return at < end ? at + 1 : end;
}

static const char *skip_comment(const char *at, const char *end)
{
	if (long_bracket_size(at + 2, end, '[') > 0)
		return skip_long_string(at + 2, end);
	while (at < end && !is_among(*at, "\r\n"))
		at++;
	return at;
}

static const char *skip_blanks(const char *at, const char *end)
{
	while (at < end && (isspace((unsigned char)*at) || begins_with(at, end, "--")))
		at = *at == '-' ? skip_comment(at, end) : at + 1;
	return at;
}

/* The sign of an exponent counts as an operator, which does not change where the operand ends. */
static const char *skip_value(const char *at, const char *end)
{
	const bool is_number = isdigit((unsigned char)*at);

	if (is_among(*at, "'\""))
		return skip_string(at, end);
	if (long_bracket_size(at, end, '[') > 0)
		return skip_long_string(at, end);
	if (begins_with(at, end, "..."))
		return at + 3;
	while (at < end && (is_of_name(*at) || (is_number && *at == '.')))
		at++;
	return at;
}

static void take_token(struct resp_lua_operands *scan, const char *token)
{
	scan->at = skip_value(token, scan->end);
	scan->is_literal =
		scan->at > token && !scan->has_value && is_among(*token, "'\"[.0123456789");
	if (scan->at > token) {
		scan->has_value = scan->at - token != 3 || !begins_with(token, scan->end, "not");
		return;
	}
	scan->at++;
	scan->has_value = is_among(*token, ")]}");
	if (scan->has_value) {
		scan->depth--;
	} else if (is_among(*token, "([{")) {
		scan->depth++;
	} else if (begins_with(token, scan->end, "..")) {
		scan->is_open[scan->depth] = true;
		scan->at++;
	}
}

static bool ends_operand(const struct resp_lua_operands *scan, const char *token)
{
	if (begins_with(token, scan->end, ".."))
		return !begins_with(token, scan->end, "...");
	return scan->is_open[scan->depth] &&
	       (token == scan->end || !is_among(*token, "+-*/%^.:([{'\"") ||
		begins_with(token, scan->end, "::") || (*token == '(' && scan->is_literal));
}

const char *resp_lua_operand_next(struct resp_lua_operands *scan)
{
	for (;;) {
		const char *token = skip_blanks(scan->at, scan->end);

		if (scan->has_value && ends_operand(scan, token)) {
			scan->has_value = scan->is_open[scan->depth] = false;
			return scan->at;
		}
		if (token == scan->end)
			return NULL;
		take_token(scan, token);
	}
}
