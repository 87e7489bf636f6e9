/* SPDX-License-Identifier: BSD-3-Clause */
/* Text is printed character by character of UTF-8, each whole or as escapes. */
#include "controlplane/util/printable.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/access/access_utf8.h"

size_t printable_utf8_size(const void *bytes, size_t size)
{
	return utf8_valid_size(bytes, size);
}

void printable_mend_utf8(char *text)
{
	const char *end = text + strlen(text);

	while ((text += printable_utf8_size(text, (size_t)(end - text))) < end)
		*text = '?';
}

/* C0, DEL, or C1 in two bytes. */
static bool is_control(const unsigned char *at)
{
	return *at < 0x20 || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0);
}

/* Whether the character at 'at', which has 'size' bytes (0 = none), is printed as it is. */
static bool is_plain(const unsigned char *at, size_t size, const char *kept)
{
	return size > 0 && (!is_control(at) || (*at && *at < 0x80 && strchr(kept, *at)));
}

/* Returns how many of the bytes, from the first on, are printed as they are. */
static size_t plain_size(const unsigned char *bytes, size_t size, const char *kept)
{
	size_t at = 0;

	while (at < size) {
		if (bytes[at] >= ' ' && bytes[at] <= '~') {
			at++;
			continue;
		}
		const size_t taken = utf8_character_size(bytes + at, size - at);

		if (!is_plain(bytes + at, taken, kept))
			break;
		at += taken;
	}
	return at;
}

bool printable_is_text(const void *bytes, size_t size, const char *kept)
{
	return plain_size(bytes, size, kept) == size;
}

/* The second byte of a C1 control is no character by itself, so it is escaped in its turn. */
void printable_write(const void *bytes, size_t size, const char *kept, FILE *out)
{
	const unsigned char *at = bytes, *end = at + size;

	while (at < end) {
		const size_t plain = plain_size(at, (size_t)(end - at), kept);

		fwrite(at, 1, plain, out);
		at += plain;
		if (at < end)
			fprintf(out, "\\x%02x", *at++);
	}
}

const char *printable_ascii(char *shown, size_t shown_size, const void *bytes, size_t size)
{
	const unsigned char *text = bytes;
	size_t used = 0;

	shown[0] = '\0';
	for (size_t i = 0; i < size && used + PRINTABLE_ASCII_SIZE(1) <= shown_size; i++) {
		const bool is_shown = text[i] >= ' ' && text[i] <= '~';

		used += (size_t)snprintf(shown + used, shown_size - used,
					 is_shown ? "%c" : "\\x%02x", text[i]);
	}
	return shown;
}

void printable_vprint(FILE *out, const char *format, va_list arguments)
{
	char *text;
	int size = vasprintf(&text, format, arguments);

	if (size < 0)
		return;
	printable_write(text, (size_t)size, "", out);
	free(text);
}

void printable_print(FILE *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	printable_vprint(out, format, arguments);
	va_end(arguments);
}

void printable_line(FILE *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	printable_vprint(out, format, arguments);
	va_end(arguments);
	fputc('\n', out);
}
