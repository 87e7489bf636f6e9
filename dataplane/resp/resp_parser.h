/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits the input of Redis' protocol into commands and their words: the name and the arguments. It
 * allocates nothing.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_RESP_RESP_PARSER_H
#define DATAPLANE_RESP_RESP_PARSER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A command is an array of strings, and nothing may be nested in it: *2 CRLF $3 CRLF GET CRLF $1
 * CRLF a CRLF
 */
#define RESP_WORDS_MAX (1u << 20)
#define RESP_WORD_SIZE_MAX (512u << 20)

/* Bytes of an inline command, which is one line, and of the array that it can become. */
#define RESP_LINE_SIZE_MAX 16384u
#define RESP_LINE_ARRAY_SIZE (7u * RESP_LINE_SIZE_MAX)

struct resp_word {
	const uint8_t *at;
	uint32_t size;
};

/* Where the parser stands in one command. It is all zero at the command's beginning. */
struct resp_parser {
	/* The command has so many words. A whole command with none is to be ignored. */
	uint32_t count;
	/* The lengths of so many words have been read. */
	uint32_t begun;
	/* The current word still lacks so many bytes, including its CRLF. */
	uint32_t missing;
	/* The command's longest word so far has so many bytes. */
	uint32_t size_max;
	bool is_whole;
	/* This is the error's text if the client has broken the protocol, and otherwise NULL. */
	const char *error;
};

/* Parses input until one command is whole, is malformed, or needs more bytes. Returns the bytes
 * consumed; the caller passes the rest again. The first 'words_max' words are noted in 'words',
 * which is valid only if this one call has parsed the whole command.
 */
size_t resp_parse(struct resp_parser *parser, const uint8_t *bytes, size_t size,
		  struct resp_word *words, uint32_t words_max);

/* Turns the line at 'bytes' into an array for resp_parse(), which is written to 'array'. Returns
 * how many bytes the line has; 0 if it is incomplete, or after setting '*error'.
 */
size_t resp_parse_line(const uint8_t *bytes, size_t size, uint8_t array[RESP_LINE_ARRAY_SIZE],
		       const char **error);

/* Whether the word is 'name' in any case. 'name' is in lower case. */
static inline bool resp_word_is(struct resp_word word, const char *name)
{
	for (uint32_t i = 0; i < word.size; i++) {
		uint8_t byte = word.at[i];

		if (!name[i] ||
		    (uint8_t)name[i] != (byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte))
			return false;
	}
	return !name[word.size];
}

/* Orders words by size, then by bytes. */
int resp_word_compare(struct resp_word a, struct resp_word b);

/* Reads a decimal number without a plus sign or leading zeros. */
bool resp_word_number(struct resp_word word, int64_t *number);

#endif
