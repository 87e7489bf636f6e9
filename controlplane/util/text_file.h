/* SPDX-License-Identifier: BSD-3-Clause */
/* The rules for the small text files that people write: secrets, users and memcached's arguments. */
#ifndef CONTROLPLANE_UTIL_TEXT_FILE_H
#define CONTROLPLANE_UTIL_TEXT_FILE_H

#include <stdint.h>
#include <string.h>

#include "controlplane/util/printable.h"

/* Returns 3 if the text begins with the byte order mark of UTF-8, which is no part of it, or 0. */
static inline size_t text_file_mark_size(const char *text, size_t size)
{
	return size >= 3 && memcmp(text, "\ufeff", 3) == 0 ? 3 : 0;
}

/* Returns nullptr if the text is UTF-8 with no control characters but tabs, LF and CRLF. Otherwise
 * it returns what is wrong with line '*line', without quoting that line.
 */
[[nodiscard]] static inline const char *text_file_check(const char *text, size_t size,
							uint32_t *line)
{
	const size_t utf8_size = printable_utf8_size(text, size);

	*line = 1;
	for (size_t i = 0; i < size; i++) {
		if (i == utf8_size || text[i] == '\0')
			return "the line is not text in UTF-8: save the file as UTF-8, or convert "
			       "it with iconv";
		if (text[i] == '\r' && i + 1 < size && text[i + 1] != '\n' && text[i + 1] != '\r')
			return "the line has a CR without an LF: save the file with LF or CRLF as "
			       "line ends";
		if ((uint8_t)text[i] < ' ' && !strchr("\t\r\n", text[i]))
			return "the line has a control character, such as a terminal's colour "
			       "code: type it again";
		*line += text[i] == '\n';
	}
	return nullptr;
}

#define TEXT_FILE_PASTED                                                                           \
	"the line has a no-break space, another invisible character or a typographic quotation "   \
	"mark: type it again"

/* Whether UTF-8 has a character that web pages and word processors put in place of a blank or a
 * quotation mark, or one that cannot be seen. Names, prefixes and passwords may have any letters,
 * so no other check would refuse these.
 */
static inline bool text_file_is_pasted(const char *text, size_t size)
{
	static const char *const ranges[][2] = {
		{ "\u00a0", "\u00a0" }, /* the no-break space */
		{ "\u00ad", "\u00ad" }, /* the soft hyphen */
		{ "\u2000", "\u200f" }, /* spaces of other widths, and marks of direction */
		{ "\u2018", "\u201f" }, /* quotation marks */
		{ "\u2028", "\u202f" }, /* line separators, and the narrow no-break space */
		{ "\u205f", "\u206f" }, /* the word joiner and its like */
		{ "\u3000", "\u3000" }, /* the ideographic space */
		{ "\ufeff", "\ufeff" }, /* a byte order mark within the text */
	};

	for (size_t at = 0; at < size; at++) {
		for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
			const size_t length = strlen(ranges[i][0]);

			if (length <= size - at && memcmp(text + at, ranges[i][0], length) >= 0 &&
			    memcmp(text + at, ranges[i][1], length) <= 0)
				return true;
		}
	}
	return false;
}

#endif
