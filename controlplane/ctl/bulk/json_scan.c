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
#define DEPTH_MAX 64u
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

/* What it means when this stands where it does not belong. */
static const char *advice_for(const char *sample)
{
	static const struct {
		const char *start;
		const char *advice;
	} rows[] = {
		{ "'", "JSON has double quotation marks; in Python, print with json.dumps()" },
		{ "\xe2\x80\x9c", "these quotation marks are typographic; JSON has plain ones" },
		{ "\xe2\x80\x9e", "these quotation marks are typographic; JSON has plain ones" },
		{ "\"{",
		  "the line is quoted, as a cell of CSV or by jq without -r; save it as it is" },
		{ "\x1f\x8b", "the input is compressed; pipe it through zcat" },
		{ "\x28\xb5\x2f\xfd", "the input is compressed; pipe it through zstdcat" },
		{ "\xfd\x37zXZ", "the input is compressed; pipe it through xzcat" },
		{ "\x89Godwit",
		  "the input is a snapshot; pipe it through godwitctl snapshot export -" },
		{ "BZh", "the input is compressed; pipe it through bzcat" },
		{ "PK\x03\x04", "the input is a ZIP file or a workbook, not JSON" },
		{ "\xff\xfe", "the input changes to UTF-16 here; save all of it as UTF-8" },
		{ "\x1b[", "the text has colours; write it without, as with jq -M" },
		{ "\xc2\xa0", "that is a no-break space" },
		{ "#", "JSON has no comments" },
		{ "//", "JSON has no comments" },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (strncmp(sample, rows[i].start, strlen(rows[i].start)) == 0)
			return rows[i].advice;
	}
	return NULL;
}

bool json_scan_expected(struct json_scan *scan, const char *wanted)
{
	char sample[SAMPLE_SIZE + 1] = "";
	int c = text_input_peek(&scan->input);
	const char *advice;

	if (c == TEXT_INPUT_END)
		return json_scan_fail(scan, "expected %s, but the input ends: it is cut off",
				      wanted);
	if (c == 0)
		return json_scan_fail(scan,
				      "expected %s, not a zero byte: the input is damaged, or is "
				      "neither UTF-8 nor UTF-16",
				      wanted);
	for (size_t i = 0; i < SAMPLE_SIZE && c > 0 && c != '\n' && c != '\r'; i++) {
		sample[i] = (char)c;
		json_scan_take(scan);
		c = text_input_peek(&scan->input);
	}
	advice = advice_for(sample);
	return json_scan_fail(scan, "expected %s, not '%s'%s%s", wanted, sample, advice ? ": " : "",
			      advice ? advice : "");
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

/* After "\u". */
static bool read_code(struct json_scan *scan, uint32_t *code)
{
	uint32_t second = 0;

	if (!read_unit(scan, code))
		return false;
	if (!text_is_first_half(*code) && !text_is_second_half(*code))
		return true;
	if (!text_is_first_half(*code) || !take_if(scan, '\\') || !take_if(scan, 'u') ||
	    !read_unit(scan, &second) || !text_is_second_half(second))
		return json_scan_fail(scan,
				      "\\u%04x is half of a character: write bytes that are not "
				      "text in base64",
				      *code);
	*code = text_join_halves(*code, second);
	return true;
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
	return append(scan, text, bytes, (size_t)(text_utf8_write(bytes, code) - bytes));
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

/* ---- values that nobody needs ---- */

static bool skip_plain(struct json_scan *scan, struct json_scan_text *text, size_t size_max)
{
	char word[JSON_SCAN_WORD_SIZE];

	if (json_scan_peek(scan) == '"')
		return json_scan_text(scan, text, size_max) &&
		       (text->size <= size_max ||
			json_scan_fail(scan, "a text has more than %zu bytes", size_max));
	json_scan_word(scan, word);
	return word[0] || json_scan_expected(scan, "a value");
}

/* It ends with its line at the latest: a bracket that is missing must not swallow the lines behind it. */
bool json_scan_skip_value(struct json_scan *scan, struct json_scan_text *text, size_t size_max)
{
	uint64_t line = 0;
	char ends[DEPTH_MAX];
	size_t depth = 0;

	do {
		int c = json_scan_peek(scan);

		if (depth == 0)
			line = scan->line;
		if (scan->line != line) {
			scan->line = line;
			return json_scan_fail(scan,
					      "a member that is left out does not end in its line");
		}
		if (c == '{' || c == '[') {
			if (depth == DEPTH_MAX)
				return json_scan_fail(scan, "it has more than %u levels",
						      DEPTH_MAX);
			ends[depth++] = c == '{' ? '}' : ']';
			json_scan_take(scan);
		} else if (depth > 0 && (c == ends[depth - 1] || c == ',' || c == ':')) {
			depth -= c == ends[depth - 1];
			json_scan_take(scan);
		} else if (!skip_plain(scan, text, size_max)) {
			return false;
		}
	} while (depth > 0);
	return true;
}
