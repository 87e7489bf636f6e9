/* SPDX-License-Identifier: BSD-3-Clause */
/* Texts are copied run by run between their escapes, and checked for UTF-8 at their end. */
#include "controlplane/ctl/bulk/json_scan.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/util/printable.h"
#include "dataplane/wire/wire_codec.h"

#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))
#define ROOM_MIN 256u
/* Bytes of the input that a message shows. */
#define SAMPLE_SIZE 24u

void json_scan_init(struct json_scan *scan, int fd)
{
	scan->line = 1;
	scan->problem[0] = '\0';
	text_input_init(&scan->input, fd);
}

bool json_scan_skip_to(struct json_scan *scan, uint64_t line)
{
	struct text_input *input = &scan->input;
	bool is_in_line = false;

	while (scan->line < line && text_input_fill(input)) {
		const uint8_t *found = memchr(input->at, '\n', (size_t)(input->end - input->at));

		input->at = found ? found + 1 : input->end;
		scan->line += found != NULL;
		is_in_line = !found;
	}
	return scan->line + is_in_line >= line; /* the last line may lack its end */
}

/* ---- problems ---- */

bool json_scan_fail(struct json_scan *scan, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(scan->problem, sizeof(scan->problem), format, arguments);
	va_end(arguments);
	return false;
}

/* Returns the end of a message about input that begins with 'sample' where JSON should stand. */
static const char *advice_for(const char *sample)
{
	static const struct {
		const char *start;
		const char *advice;
	} rows[] = {
		{ "\x1f\x8b", ": the input is compressed; pipe it through zcat" },
		{ "\x28\xb5\x2f\xfd", ": the input is compressed; pipe it through zstdcat" },
		{ "\xfd\x37zXZ", ": the input is compressed; pipe it through xzcat" },
		{ "BZh", ": the input is compressed; pipe it through bzcat" },
		{ "\x89Godwit",
		  ": the input is a snapshot; pipe it through godwitctl snapshot export -" },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (strncmp(sample, rows[i].start, strlen(rows[i].start)) == 0)
			return rows[i].advice;
	}
	if (printable_utf8_size(sample, strlen(sample)) == 0)
		return ": the input is not UTF-8; convert it with iconv, as in iconv -f UTF-16 -t "
		       "UTF-8";
	return (uint8_t)sample[0] > 0x7f ? ": JSON has only ASCII outside its strings" : "";
}

bool json_scan_expected(struct json_scan *scan, const char *wanted)
{
	char sample[SAMPLE_SIZE + 1] = "", shown[PRINTABLE_ASCII_SIZE(SAMPLE_SIZE)];
	int c = text_input_peek(&scan->input);

	if (c == TEXT_INPUT_END)
		return json_scan_fail(scan, "expected %s, but the input ends: it is cut off",
				      wanted);
	if (c == '\n' || c == '\r')
		return json_scan_fail(scan, "expected %s, but the line ends", wanted);
	if (c == 0)
		return json_scan_fail(scan,
				      "expected %s, not a zero byte: the input is damaged, or is "
				      "not UTF-8; convert UTF-16 with iconv -f UTF-16 -t UTF-8",
				      wanted);
	for (size_t i = 0; i < SAMPLE_SIZE && c > 0 && c != '\n' && c != '\r'; i++) {
		sample[i] = (char)c;
		json_scan_take(scan);
		c = text_input_peek(&scan->input);
	}
	return json_scan_fail(scan, "expected %s, not '%s'%s", wanted,
			      printable_ascii(shown, sizeof(shown), sample, strlen(sample)),
			      advice_for(sample));
}

/* ---- words ---- */

static bool is_in_word(int c)
{
	return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '.' ||
	       c == '-' || c == '+';
}

void json_scan_word(struct json_scan *scan, char word[JSON_SCAN_WORD_SIZE])
{
	struct text_input *input = &scan->input;
	size_t size = 0;

	while (size < JSON_SCAN_WORD_SIZE - 1 && is_in_word(text_input_peek(input))) {
		const uint8_t *at = input->at, *end = input->end;

		while (size < JSON_SCAN_WORD_SIZE - 1 && at < end && is_in_word(*at))
			word[size++] = (char)*at++;
		input->at = at;
	}
	word[size] = '\0';
}

/* ---- texts ---- */

static bool append(struct json_scan *scan, struct json_scan_text *text, const uint8_t *bytes,
		   size_t size)
{
	if (!text->bytes || text->size + size > text->room) {
		size_t room = MAX((text->size + size) / 2 * 3, ROOM_MIN);
		uint8_t *larger = realloc(text->bytes, room);

		if (!larger)
			return json_scan_fail(scan, "there is no memory to read it");
		text->bytes = larger;
		text->room = room;
	}
	memcpy(text->bytes + text->size, bytes, size);
	text->size += size;
	return true;
}

static bool take_if(struct json_scan *scan, int wanted)
{
	if (text_input_peek(&scan->input) != wanted)
		return false;
	json_scan_take(scan);
	return true;
}

static bool read_unit(struct json_scan *scan, uint32_t *unit)
{
	*unit = 0;
	for (int i = 0; i < 4; i++, json_scan_take(scan)) {
		int c = text_input_peek(&scan->input);

		if (c == TEXT_INPUT_END || !isxdigit(c))
			return json_scan_expected(scan, "four hexadecimal digits after \\u");
		*unit = *unit << 4 | (uint32_t)(c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10);
	}
	return true;
}

/* JSON escapes a character beyond 16 bits as a pair of surrogates. */
static bool is_high_surrogate(uint32_t unit)
{
	return unit >> 10 == 0xd800 >> 10;
}

static bool is_low_surrogate(uint32_t unit)
{
	return unit >> 10 == 0xdc00 >> 10;
}

/* After "\u". */
static bool read_code(struct json_scan *scan, uint32_t *code)
{
	uint32_t second = 0;

	if (!read_unit(scan, code))
		return false;
	if (!is_high_surrogate(*code) && !is_low_surrogate(*code))
		return true;
	if (!is_high_surrogate(*code) || !take_if(scan, '\\') || !take_if(scan, 'u') ||
	    !read_unit(scan, &second) || !is_low_surrogate(second))
		return json_scan_fail(scan,
				      "\\u%04x is half of a character: write bytes that are not "
				      "text in base64",
				      *code);
	*code = 0x10000 + ((*code & 0x3ff) << 10) + (second & 0x3ff);
	return true;
}

/* Writes a character, which takes up to 4 bytes, and returns its end. */
static uint8_t *write_utf8(uint8_t *at, uint32_t code)
{
	static const uint8_t leads[] = { 0, 0xc0, 0xe0, 0xf0 };
	int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);

	*at++ = (uint8_t)(leads[more] | code >> 6 * more);
	while (more-- > 0)
		*at++ = (uint8_t)(0x80 | (code >> 6 * more & 0x3f));
	return at;
}

/* After the backslash. */
static bool read_escape(struct json_scan *scan, struct json_scan_text *text)
{
	static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
	int c = text_input_peek(&scan->input);
	const char *found = c > 0 ? strchr(letters, c) : NULL;
	uint8_t bytes[4];
	uint32_t code;

	if (!found && c != 'u')
		return json_scan_expected(scan, "one of \" \\ / b f n r t u after a backslash");
	json_scan_take(scan);
	if (found)
		code = (uint8_t)meanings[found - letters];
	else if (!read_code(scan, &code))
		return false;
	return append(scan, text, bytes, (size_t)(write_utf8(bytes, code) - bytes));
}

static bool check_utf8(struct json_scan *scan, const struct json_scan_text *text)
{
	size_t good = printable_utf8_size(text->bytes, text->size);

	return good == text->size ||
	       json_scan_fail(scan,
			      "byte %zu (0x%02x) is not UTF-8: save the input as UTF-8, and write "
			      "bytes that are not text in base64",
			      good + 1, text->bytes[good]);
}

static bool fail_for_control(struct json_scan *scan, int c)
{
	if (c == '\n' || c == '\r')
		return json_scan_fail(scan, "the line ends within the text: it is cut off, lacks a "
					    "quotation mark, or has a line break in place of \\n");
	if (c == TEXT_INPUT_END || c == 0)
		return json_scan_expected(scan, "the rest of the text");
	return json_scan_fail(scan, "the text has a control character: write it as \\u%04x", c);
}

/* Skips blocks of 16 bytes in which all are ASCII and none ends a run. */
static const uint8_t *skip_plain_blocks(const uint8_t *at, const uint8_t *end)
{
	for (; end - at >= 16; at += 16) {
		int8_t bytes __attribute__((vector_size(16)));
		uint64_t found[2];

		memcpy(&bytes, at, sizeof(bytes));
		bytes = (bytes < ' ') | (bytes == '"') | (bytes == '\\');
		memcpy(found, &bytes, sizeof(found));
		if (found[0] | found[1])
			break;
	}
	return at;
}

/* Behind the plain blocks, it looks at eight bytes at once. */
const uint8_t *json_scan_end_of_run(const uint8_t *at, const uint8_t *end, uint64_t *all)
{
	for (at = skip_plain_blocks(at, end); end - at >= 8; at += 8) {
		uint64_t bytes = __builtin_bswap64(wire_get_u64(at)); /* the first is the lowest */
		/* a byte that is too low borrows; what that does to later ones does not matter */
		uint64_t found =
			((bytes - EACH_BYTE(' ')) | ((bytes ^ EACH_BYTE('"')) - EACH_BYTE(1)) |
			 ((bytes ^ EACH_BYTE('\\')) - EACH_BYTE(1))) &
			~bytes & EACH_BYTE(0x80);

		*all |= bytes;
		if (found)
			return at + __builtin_ctzll(found) / 8;
	}
	for (; at < end && *at >= ' ' && *at != '"' && *at != '\\'; at++)
		*all |= *at;
	return at;
}

bool json_scan_text(struct json_scan *scan, struct json_scan_text *text, size_t size_max)
{
	struct text_input *input = &scan->input;
	uint64_t all = 0;

	json_scan_take(scan);
	for (text->size = 0; text->size <= size_max;) {
		const uint8_t *run = input->at, *at = json_scan_end_of_run(run, input->end, &all);
		int c;

		input->at = at;
		if (!append(scan, text, run, (size_t)(at - run)))
			return false;
		c = text_input_peek(input);
		if (c < ' ')
			return fail_for_control(scan, c);
		if (take_if(scan, '"'))
			return !(all & EACH_BYTE(0x80)) || check_utf8(scan, text);
		if (take_if(scan, '\\') && !read_escape(scan, text))
			return false;
	}
	return true;
}
