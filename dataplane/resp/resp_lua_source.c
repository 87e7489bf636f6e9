/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a script into tokens. Only arithmetic, indexing and calls bind more tightly than '..', so
 * its operand ends where any other token follows a value.
 */
#include "dataplane/resp/resp_lua_source.h"

#include <ctype.h>
#include <stddef.h>
#include <string.h>

#define MARK "'" RESP_LUA_MARK "'"
/* A float holds every numeral of so many characters exactly, be it decimal or hexadecimal. */
constexpr ptrdiff_t EXACT_NUMERAL_LENGTH_MAX = 15;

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

static bool is_hexadecimal(const char *at, const char *end)
{
	return begins_with(at, end, "0x") || begins_with(at, end, "0X");
}

static const char *skip_numeral(const char *at, const char *end)
{
	const char *exponent = is_hexadecimal(at, end) ? "pP" : "eE";

	do {
		at++;
	} while (at < end && (is_of_name(*at) || *at == '.' ||
			      (is_among(*at, "+-") && is_among(at[-1], exponent))));
	return at;
}

static const char *skip_value(const char *at, const char *end)
{
	if (is_among(*at, "'\""))
		return skip_string(at, end);
	if (long_bracket_size(at, end, '[') > 0)
		return skip_long_string(at, end);
	if (begins_with(at, end, "..."))
		return at + 3;
	if (isdigit((unsigned char)at[*at == '.' && at + 1 < end]))
		return skip_numeral(at, end);
	while (at < end && is_of_name(*at))
		at++;
	return at;
}

/* Returns whether a token is a numeral that Lua 5.4 takes for an integer. */
static bool is_integer(const char *at, const char *end)
{
	const bool has_prefix = end - at > 2 && is_hexadecimal(at, end);

	for (at += has_prefix ? 2 : 0; at < end; at++) {
		if (!(has_prefix ? isxdigit((unsigned char)*at) : isdigit((unsigned char)*at)))
			return false;
	}
	return true;
}

/* Returns whether a token is a keyword that an expression follows. */
static bool leads_expression(const char *at, const char *end)
{
	static const char *const keywords[] = { "and", "elseif", "if",    "in",   "not",
						"or",  "return", "until", "while" };

	for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++) {
		if (*at == *keywords[i] && (size_t)(end - at) == strlen(keywords[i]) &&
		    begins_with(at, end, keywords[i]))
			return true;
	}
	return false;
}

/* Each take_ function moves the scan behind a token, and returns its insertion, if it has one.
 *
 * The numeral in KEYS[1] stays an integer. The script cannot compute with it, and a float would
 * cost one more instruction.
 */
static struct resp_lua_insertion take_value(struct resp_lua_source *scan, const char *token,
					    const char *end)
{
	const bool is_index = scan->begins_index && begins_with(end, scan->end, "]") &&
			      end - token <= EXACT_NUMERAL_LENGTH_MAX;

	scan->at = end;
	scan->is_literal = !scan->has_value && is_among(*token, "'\"[.0123456789");
	scan->has_value = !leads_expression(token, end);
	scan->begins_index = false;
	return (struct resp_lua_insertion){ end,
					    is_integer(token, end) && !is_index ? ".0" : nullptr };
}

static struct resp_lua_insertion take_symbol(struct resp_lua_source *scan, const char *token)
{
	static const struct {
		const char *symbol;
		/* One of these precedes the symbol, as it is a binary or a unary operator. */
		const char *binary, *unary;
	} symbols[] = {
		{ .symbol = ".." },
		{ .symbol = "~=" },
		{ .symbol = "#!" },
		{ .symbol = "#", .unary = MARK "^" },
		{ .symbol = "~", .binary = "~" MARK, .unary = MARK "^" },
		{ .symbol = "%", .binary = "%" MARK },
		{ .symbol = "^", .binary = "^" MARK },
		{ .symbol = "&", .binary = "&" MARK },
		{ .symbol = "|", .binary = "|" MARK },
		{ .symbol = "<<", .binary = "<<" MARK },
		{ .symbol = ">>", .binary = ">>" MARK },
	};
	struct resp_lua_insertion insertion = { .at = token };

	scan->at = token + 1;
	for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
		if (*token != *symbols[i].symbol ||
		    !begins_with(token, scan->end, symbols[i].symbol))
			continue;
		scan->at = token + strlen(symbols[i].symbol);
		insertion.text = scan->has_value ? symbols[i].binary : symbols[i].unary;
		break;
	}
	scan->is_literal = false;
	scan->begins_index = *token == '[';
	scan->has_value = is_among(*token, ")]}");
	if (scan->has_value)
		scan->depth--;
	else if (is_among(*token, "([{"))
		scan->depth++;
	else if (begins_with(token, scan->end, ".."))
		scan->is_open[scan->depth] = true;
	return insertion;
}

static bool ends_operand(const struct resp_lua_source *scan, const char *token)
{
	if (begins_with(token, scan->end, ".."))
		return !begins_with(token, scan->end, "...");
	return scan->is_open[scan->depth] &&
	       (token == scan->end || !is_among(*token, "+-*/%^.:([{'\"") ||
		begins_with(token, scan->end, "::") || (*token == '(' && scan->is_literal));
}

struct resp_lua_insertion resp_lua_source_next(struct resp_lua_source *scan)
{
	struct resp_lua_insertion insertion;

	do {
		const char *token = skip_blanks(scan->at, scan->end), *end;

		if (scan->has_value && ends_operand(scan, token)) {
			/* A '..' would end the operand again. Other operators need the value. */
			scan->has_value = !begins_with(token, scan->end, "..");
			scan->is_open[scan->depth] = false;
			return (struct resp_lua_insertion){ scan->at, " +" MARK " " };
		}
		if (token == scan->end)
			return (struct resp_lua_insertion){ .at = token };
		end = skip_value(token, scan->end);
		insertion = end > token ? take_value(scan, token, end) : take_symbol(scan, token);
	} while (!insertion.text);
	return insertion;
}
