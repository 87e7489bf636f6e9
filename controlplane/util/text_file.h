/* SPDX-License-Identifier: BSD-3-Clause */
/* Recognizes what editors and web pages leave in the text files that people write. */
#ifndef CONTROLPLANE_UTIL_TEXT_FILE_H
#define CONTROLPLANE_UTIL_TEXT_FILE_H

#include <stdbool.h>
#include <string.h>

#define TEXT_FILE_PASTED                                                                           \
	"the line has a no-break space, another invisible character or a typographic quotation "   \
	"mark: type it again"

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

/* Replaces each CR that ends a line without an LF by an LF. */
static inline void text_file_mend_line_ends(char *text, size_t size)
{
	for (size_t i = 0; i < size; i++) {
		if (text[i] == '\r' && (i + 1 == size || text[i + 1] != '\n'))
			text[i] = '\n';
	}
}

#endif
