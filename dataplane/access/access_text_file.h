/* SPDX-License-Identifier: BSD-3-Clause */
/* The rules for the small text files that people write: secrets, users and memcached's arguments. */
#ifndef DATAPLANE_ACCESS_ACCESS_TEXT_FILE_H
#define DATAPLANE_ACCESS_ACCESS_TEXT_FILE_H

#include <ctype.h>
#include <stdint.h>
#include <string.h>

#include "dataplane/access/access_utf8.h"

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
	const size_t utf8_size = utf8_valid_size(text, size);

	*line = 1;
	for (size_t i = 0; i < size; i++) {
		if (i == utf8_size || text[i] == '\0')
			return "the line is not text in UTF-8: save the file as UTF-8, or convert "
			       "it with iconv";
		if (text[i] == '\r' && i + 1 < size && text[i + 1] != '\n' && text[i + 1] != '\r')
			return "the line has a CR without an LF: save the file with LF or CRLF as "
			       "line ends";
		if (iscntrl((uint8_t)text[i]) && !strchr("\t\r\n", text[i]))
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
 * so no other check would refuse these. The closing single quotation mark is also the apostrophe
 * of names, and passes.
 */
static inline bool text_file_is_pasted(const char *text, size_t size)
{
	static const char *const characters[] = { "\u00a0", "\u200b", "\u202f", "\ufeff",
						  "\u2018", "\u201c", "\u201d", "\u201e" };

	for (size_t i = 0; i < sizeof(characters) / sizeof(characters[0]); i++) {
		if (memmem(text, size, characters[i], strlen(characters[i])))
			return true;
	}
	return false;
}

#endif
