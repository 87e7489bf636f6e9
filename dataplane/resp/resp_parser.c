/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits the input of Redis' protocol into commands and their words: the name and the arguments.
 * Lengths are read and checked before the bytes that they announce are looked at.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/resp/resp_parser.h"

#include <ctype.h>
#include <string.h>

#include "dataplane/wire/decimal.h"

#define PROTOCOL "ERR Protocol error: "
#define DIGITS_MAX 10
/* When an inline command becomes an array, each head such as "$00003" CRLF has so many bytes. The
 * fixed size lets it be filled in after its word is copied.
 */
#define HEAD_SIZE 8u

/* ---- arrays ---- */

/* Skips an array's negative length, as Redis does. 'at' is behind the minus sign. Returns the byte
 * behind the CRLF, or NULL if the line is incomplete or it has set the parser's error.
 */
static __attribute__((noinline, cold)) const uint8_t *
skip_negative(struct resp_parser *parser, const uint8_t *at, const uint8_t *end)
{
	const uint8_t *digits = at;

	while (at < end && isdigit(*at) && at - digits < DIGITS_MAX)
		at++;
	if (at == end || (at + 1 == end && *at == '\r'))
		return NULL;
	if (at > digits && at[0] == '\r' && at[1] == '\n')
		return at + 2;
	parser->error = PROTOCOL "invalid multibulk length";
	return NULL;
}

/* Reads "*N" or "$N" with its CRLF. Returns the byte behind them; NULL if they are incomplete, or
 * after setting the error.
 */
static inline const uint8_t *read_head(struct resp_parser *parser, const uint8_t *at,
				       const uint8_t *end, uint8_t mark, uint32_t *result)
{
	uint32_t max = mark == '*' ? RESP_WORDS_MAX : RESP_WORD_SIZE_MAX;
	const uint8_t *digits;
	uint64_t number = 0;

	if (at == end)
		return NULL;
	if (*at != mark) {
		parser->error = PROTOCOL "expected '$': a command is an array of strings";
		return NULL;
	}
	for (digits = ++at; at < end && (uint8_t)(*at - '0') <= 9 && at - digits < DIGITS_MAX; at++)
		number = number * 10 + (uint8_t)(*at - '0');
	if (at == end || (at + 1 == end && *at == '\r'))
		return NULL;
	if (at == digits || number > max || at[0] != '\r' || at[1] != '\n') {
		if (mark == '*' && *digits == '-')
			return skip_negative(parser, digits + 1, end);
		parser->error = mark == '*' ? PROTOCOL "invalid multibulk length"
					    : PROTOCOL "invalid bulk length";
		return NULL;
	}
	*result = (uint32_t)number;
	return at + 2;
}

size_t resp_parse(struct resp_parser *restrict parser, const uint8_t *bytes, size_t size,
		  struct resp_word *restrict words, uint32_t words_max)
{
	const uint8_t *end = bytes + size;
	const uint8_t *at =
		parser->count > 0 ? bytes : read_head(parser, bytes, end, '*', &parser->count);

	if (!at)
		return 0;
	while (parser->missing > 0 || parser->begun < parser->count) {
		if (parser->missing == 0) {
			struct resp_word word = { 0 };

			word.at = read_head(parser, at, end, '$', &word.size);
			if (!word.at)
				return (size_t)(at - bytes);
			if (parser->begun < words_max)
				words[parser->begun] = word;
			if (word.size > parser->size_max)
				parser->size_max = word.size;
			parser->begun++;
			parser->missing = word.size + 2;
			at = word.at;
		}
		if ((size_t)(end - at) < parser->missing) {
			/* The CRLF behind a word is consumed only as a whole. */
			end -= (size_t)(end - at) == parser->missing - 1;
			parser->missing -= (uint32_t)(end - at);
			return (size_t)(end - bytes);
		}
		at += parser->missing;
		parser->missing = 0;
		if (at[-2] != '\r' || at[-1] != '\n') {
			parser->error = PROTOCOL "a string does not end where its length says";
			return (size_t)(at - bytes);
		}
	}
	parser->is_whole = true;
	return (size_t)(at - bytes);
}

/* ---- lines ---- */

struct line {
	const uint8_t *at;
	const uint8_t *end;
	uint8_t *out;
};

static int hex_value(uint8_t digit)
{
	return digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10;
}

/* Reads what follows a backslash between double quotes. */
static uint8_t read_escape(struct line *line)
{
	static const uint8_t meanings[UINT8_MAX + 1] = {
		['n'] = '\n', ['r'] = '\r', ['t'] = '\t', ['b'] = '\b', ['a'] = '\a'
	};
	uint8_t byte = *line->at++;

	if (byte != 'x' || line->end - line->at < 2 || !isxdigit(line->at[0]) ||
	    !isxdigit(line->at[1]))
		return meanings[byte] ? meanings[byte] : byte;
	line->at += 2;
	return (uint8_t)(hex_value(line->at[-2]) * 16 + hex_value(line->at[-1]));
}

/* Copies one word without its quotes. Returns false if a quote is not closed, or the word goes on
 * behind it.
 */
static bool copy_word(struct line *line)
{
	uint8_t quote = 0;

	while (line->at < line->end && (quote || !isspace(*line->at))) {
		uint8_t byte = *line->at++;

		if (quote && byte == quote)
			return line->at == line->end || isspace(*line->at);
		if (!quote && (byte == '"' || byte == '\''))
			quote = byte;
		else if (quote && byte == '\\' && line->at < line->end &&
			 (quote == '"' || *line->at == quote))
			*line->out++ = read_escape(line);
		else
			*line->out++ = byte;
	}
	return !quote;
}

static void write_head(uint8_t *at, uint8_t mark, size_t number)
{
	at[0] = mark;
	for (uint32_t i = HEAD_SIZE - 3; i > 0; i--, number /= 10)
		at[i] = (uint8_t)('0' + number % 10);
	at[HEAD_SIZE - 2] = '\r';
	at[HEAD_SIZE - 1] = '\n';
}

size_t resp_parse_line(const uint8_t *bytes, size_t size, uint8_t array[RESP_LINE_ARRAY_SIZE],
		       const char **error)
{
	struct line line = {
		bytes, memchr(bytes, '\n', size < RESP_LINE_SIZE_MAX ? size : RESP_LINE_SIZE_MAX),
		array + HEAD_SIZE
	};
	size_t count = 0;

	if (!line.end) {
		if (size >= RESP_LINE_SIZE_MAX)
			*error = PROTOCOL "too big inline request";
		return 0;
	}
	while (line.at < line.end) {
		uint8_t *head = line.out;

		if (isspace(*line.at)) {
			line.at++;
			continue;
		}
		line.out += HEAD_SIZE;
		if (!copy_word(&line)) {
			*error = PROTOCOL "unbalanced quotes in request";
			return 0;
		}
		write_head(head, '$', (size_t)(line.out - head) - HEAD_SIZE);
		line.out = mempcpy(line.out, "\r\n", 2);
		count++;
	}
	write_head(array, '*', count);
	return (size_t)(line.end + 1 - bytes);
}

/* ---- words ---- */

int resp_word_compare(struct resp_word a, struct resp_word b)
{
	if (a.size != b.size)
		return a.size < b.size ? -1 : 1;
	return memcmp(a.at, b.at, a.size);
}

bool resp_word_number(struct resp_word word, int64_t *number)
{
	return decimal_read(word.at, word.size, number) &&
	       (word.size == 1 || word.at[word.at[0] == '-'] != '0');
}
