/* SPDX-License-Identifier: BSD-3-Clause */
/* The pieces of JSON from a stream: blanks, texts and bare words. jansson would keep a whole line, three times, and cannot say which
 * member is wrong.
 */
#ifndef CONTROLPLANE_CTL_JSON_SCAN_H
#define CONTROLPLANE_CTL_JSON_SCAN_H

#include "controlplane/ctl/bulk/text_input.h"

#define JSON_SCAN_PROBLEM_SIZE 320u
#define JSON_SCAN_WORD_SIZE 64u

struct json_scan {
	uint64_t line;                        /* of the next byte, from 1 */
	char problem[JSON_SCAN_PROBLEM_SIZE]; /* after a call that has returned false */
	struct text_input input;
};

/* Memory that grows to the longest text that was read into it. Zeroed at first; the owner frees 'bytes'. */
struct json_scan_text {
	uint8_t *bytes;
	size_t size;
	size_t room;
};

void json_scan_init(struct json_scan *scan, int fd);

/* Skips blanks. Returns the next byte, which is not taken, or TEXT_INPUT_END. */
static inline int json_scan_peek(struct json_scan *scan)
{
	for (;; scan->input.at++) {
		int c = text_input_peek(&scan->input);

		if (c > ' ' || (c != ' ' && c != '\n' && c != '\r' && c != '\t'))
			return c;
		scan->line += c == '\n';
	}
}

/* Takes the byte that was peeked at. */
static inline void json_scan_take(struct json_scan *scan)
{
	scan->input.at++;
}

/* Skips all before the line with this number. False: the input has fewer lines. */
bool json_scan_skip_to(struct json_scan *scan, uint64_t line);

/* Returns the first quotation mark, backslash or control character, or 'end'. If a byte before that
 * is not ASCII, it sets the high bit in one of the bytes of '*all'.
 */
const uint8_t *json_scan_end_of_run(const uint8_t *at, const uint8_t *end, uint64_t *all);

/* Reads the text whose quotation mark is next. One of more than 'size_max' bytes is not read to its end, and 'text->size' is above that. */
bool json_scan_text(struct json_scan *scan, struct json_scan_text *text, size_t size_max);

/* Reads what stands without quotation marks, such as 1.5 or null, as far as it fits. */
void json_scan_word(struct json_scan *scan, char word[JSON_SCAN_WORD_SIZE]);

/* These write the problem and return false. The second shows what stands in place of 'wanted'. */
bool json_scan_fail(struct json_scan *scan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
bool json_scan_expected(struct json_scan *scan, const char *wanted);

#endif
